//! Writes the manifests of an image to a mirror that may forbid moving tags, or delete what has no tag.

use kubepkg_source::{Manifest, OciReference, Remote};

use super::error::BundleError;
use super::graph::Graph;
use super::mirror::Mirror;

/// Not `sha256-HEX`, which the distribution specification reserves for lists of referrers.
const KEEP_TAG: &str = "kubepkg-";

fn tagged(reference: &OciReference, tag: String) -> OciReference {
    let mut reference = reference.clone();
    (reference.tag, reference.digest) = (tag, String::new());
    reference
}

/// Pushes each manifest that the mirror lacks, under a tag of its own that never moves.
pub(super) async fn push_manifests(
    remote: &Remote,
    mirror: &Mirror,
    graph: &Graph,
) -> Result<(), BundleError> {
    let image = mirror.reference(&graph.name)?;
    for manifest in graph.manifests.iter().rev() {
        let target = tagged(&image, format!("{KEEP_TAG}{}", manifest.digest().hex()));
        if Box::pin(remote.head_manifest(&target)).await?.as_ref() == Some(manifest.digest()) {
            continue;
        }
        let put = || Box::pin(remote.put_manifest(&target, manifest));
        match put().await {
            Err(error)
                if !error.is_transient()
                    && manifest.index().is_some()
                    && !graph.other_platforms.is_empty() =>
            {
                // Distribution 2 accepts an index only if it has every listed manifest, but a plain blob counts.
                for other in &graph.other_platforms {
                    Box::pin(remote.put_blob(&target, other.bytes().clone())).await?;
                }
                put().await.map_err(|error| {
                    BundleError::PartialImage(graph.name.clone(), Box::new(error))
                })?;
            }
            // Images that share a manifest push it in parallel, and an immutable tag refuses the second.
            Err(_)
                if Box::pin(remote.head_manifest(&target)).await?.as_ref()
                    == Some(manifest.digest()) => {}
            result => result?,
        }
    }
    Ok(())
}

/// Points an image's own tag at its manifest. Returns a warning if the tag named another one.
pub(super) async fn move_tag(
    remote: &Remote,
    image: OciReference,
    manifest: &Manifest,
) -> Result<Option<String>, BundleError> {
    let (target, digest) = (tagged(&image, image.tag.clone()), manifest.digest());
    let earlier = Box::pin(remote.head_manifest(&target)).await?;
    if earlier.as_ref() == Some(digest) {
        return Ok(None);
    }
    let advice = "run the operator with --pin-images so that each package gets its own image";
    match (
        Box::pin(remote.put_manifest(&target, manifest)).await,
        earlier,
    ) {
        (Ok(()), None) => Ok(None),
        (Ok(()), Some(earlier)) => Ok(Some(format!(
            "tag {target} moved from {earlier} to {digest}; {advice}"
        ))),
        (Err(error), Some(earlier)) if !error.is_transient() => Ok(Some(format!(
            "the mirror refused to move tag {target} from {earlier} to {digest}; {advice}"
        ))),
        (Err(error), _) => Err(error.into()),
    }
}
