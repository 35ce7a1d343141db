//! The releases of a project whose files are downloaded from a Git host, read from the repository's tags.

use kubepkg_api::Version;
use url::Url;

use crate::version;

/// The address at which Git's HTTP protocol lists the references of the repository that a file belongs to.
///
/// GitHub, Gitea and Forgejo put the owner and the name first; GitLab ends a path of any length with `/-/`.
pub(super) fn references_url(file: &str) -> Option<String> {
    let mut url = Url::parse(file).ok()?;
    let segments: Vec<String> = url.path_segments()?.map(str::to_owned).collect();
    let end = segments.iter().position(|segment| segment == "-");
    let (repository, _) = segments
        .split_at_checked(end.unwrap_or(2))
        .filter(|(_, rest)| !rest.is_empty())?;
    if let Some("raw.githubusercontent.com" | "codeload.github.com") = url.host_str() {
        url.set_host(Some("github.com")).ok()?;
    }
    url.set_path(&format!("{}.git/info/refs", repository.join("/")));
    url.set_query(Some("service=git-upload-pack"));
    Some(url.into())
}

/// The newest stable version among the tags that are named like that of `current` in the address `file`.
pub(super) fn newest(references: &str, file: &str, current: &str) -> Option<String> {
    let tags = references.split(" refs/tags/").skip(1);
    let tags: Vec<&str> = tags
        .filter_map(|rest| rest.split(['\n', '\0', '^']).next())
        .collect();
    // A repository may release several things, each with its own prefix.
    let pattern = tags
        .iter()
        .filter(|tag| file.contains(**tag) || file.contains(&tag.replace('/', "%2F")))
        .filter_map(|tag| version::replace(tag, current, "\0"))
        .max_by_key(String::len)?;
    let (prefix, suffix) = pattern.split_once('\0')?;
    let versions = tags
        .iter()
        .filter_map(|tag| tag.strip_prefix(prefix)?.strip_suffix(suffix))
        .filter(|text| !text.contains(['-', 'v']));
    let parsed = versions.filter_map(|text| Some((Version::parse_published(text).ok()?, text)));
    parsed.max().map(|(_, text)| text.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn finds_the_repository_of_a_file() {
        for (file, repository) in [
            (
                "https://github.com/o/r/releases/download/v1.0.0/a.yaml",
                "https://github.com/o/r",
            ),
            (
                "https://raw.githubusercontent.com/o/r/v1.0.0/a.yaml",
                "https://github.com/o/r",
            ),
            (
                "https://git.example/a/b/r/-/raw/v1.0.0/a.yaml",
                "https://git.example/a/b/r",
            ),
        ] {
            let expected = format!("{repository}.git/info/refs?service=git-upload-pack");
            assert_eq!(references_url(file), Some(expected));
        }
        assert_eq!(references_url("https://example.org/v1.0.0/a.yaml"), None);
    }

    #[test]
    fn takes_the_newest_stable_tag_with_the_same_prefix() {
        let tags =
            "v1.2.0 v1.10.0 v1.10.0^{} v1.9.0 v2.0.0-rc.1 client/v1.2.0 client/v3.0.0 latest";
        let lines = tags
            .split(' ')
            .map(|tag| format!("003f0123 refs/tags/{tag}\n"));
        let references = lines.collect::<Vec<_>>().concat();
        let newest = |file| newest(&references, file, "1.2.0");
        assert_eq!(newest("/o/r/v1.2.0/a.yaml").unwrap(), "1.10.0");
        assert_eq!(newest("/o/r/client/v1.2.0/a.yaml").unwrap(), "3.0.0");
        assert_eq!(newest("/o/r/main/a-1.2.0.yaml"), None);
    }
}
