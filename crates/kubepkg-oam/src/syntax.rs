//! The syntax of Kubernetes names, image references and network ranges.

use std::net::IpAddr;

use kubepkg_syntax::ImageRef;

/// A check that explains why it rejects a text.
pub(crate) type Syntax = fn(&str) -> Result<(), String>;

pub(crate) fn require(valid: bool, text: &str, expected: &str) -> Result<(), String> {
    if valid {
        Ok(())
    } else {
        Err(format!("{text:?} is not a valid {expected}"))
    }
}

/// Whether `text` is alphanumeric at both ends and has only `inner` besides.
fn is_word(text: &str, inner: &str) -> bool {
    let alphanumeric = |c: char| c.is_ascii_alphanumeric();
    text.starts_with(alphanumeric)
        && text.ends_with(alphanumeric)
        && text.chars().all(|c| alphanumeric(c) || inner.contains(c))
}

fn is_lower_word(text: &str, inner: &str) -> bool {
    is_word(text, inner) && !text.contains(|c: char| c.is_ascii_uppercase())
}

pub(crate) fn label(text: &str) -> Result<(), String> {
    let expected = "DNS-1123 label (at most 63 lowercase letters, digits and inner hyphens)";
    require(text.len() <= 63 && is_lower_word(text, "-"), text, expected)
}

pub(crate) fn namespace(text: &str) -> Result<(), String> {
    label(text).map_err(|problem| format!("namespace {problem}"))
}

pub(crate) fn service_name(text: &str) -> Result<(), String> {
    let expected =
        "DNS-1035 label (a letter, then at most 62 lowercase letters, digits and inner hyphens)";
    require(
        label(text).is_ok() && text.starts_with(char::is_alphabetic),
        text,
        expected,
    )
}

/// A CloudNativePG Cluster's name, to which the operator appends Service suffixes.
pub(crate) fn cluster_name(text: &str) -> Result<(), String> {
    service_name(text)?;
    require(
        text.len() <= 50,
        text,
        "Cluster name (at most 50 characters)",
    )
}

/// The subdomain rule without its length limit.
pub(crate) fn subdomain_characters(text: &str) -> Result<(), String> {
    let expected = "DNS-1123 subdomain (lowercase letters, digits, inner hyphens and dots)";
    require(
        text.split('.').all(|part| is_lower_word(part, "-")),
        text,
        expected,
    )
}

pub(crate) fn subdomain(text: &str) -> Result<(), String> {
    subdomain_characters(text)?;
    require(
        text.len() <= 253,
        text,
        "DNS-1123 subdomain (at most 253 characters)",
    )
}

pub(crate) fn hostname(text: &str) -> Result<(), String> {
    subdomain(text.strip_prefix("*.").unwrap_or(text))
}

pub(crate) fn label_value(text: &str) -> Result<(), String> {
    let expected = "label value (at most 63 letters, digits and inner '-', '_' or '.')";
    require(
        text.is_empty() || text.len() <= 63 && is_word(text, "-_."),
        text,
        expected,
    )
}

pub(crate) fn qualified_name(text: &str) -> Result<(), String> {
    let (prefix, name) = text
        .split_once('/')
        .map_or((Ok(()), text), |(prefix, name)| (subdomain(prefix), name));
    let valid = prefix.is_ok() && !name.is_empty() && label_value(name).is_ok();
    require(valid, text, "key (a name such as team or example.org/team)")
}

pub(crate) fn port_name(text: &str) -> Result<(), String> {
    let valid = text.len() <= 15
        && is_lower_word(text, "-")
        && text.contains(char::is_alphabetic)
        && !text.contains("--");
    require(
        valid,
        text,
        "port name (at most 15 lowercase letters, digits and hyphens, with a letter)",
    )
}

pub(crate) fn data_key(text: &str) -> Result<(), String> {
    let valid = (1..=253).contains(&text.len())
        && text
            .chars()
            .all(|c| c.is_ascii_alphanumeric() || "-_.".contains(c))
        && text != "."
        && !text.starts_with("..");
    require(
        valid,
        text,
        "data key (at most 253 letters, digits, '-', '_' and '.')",
    )
}

/// An image reference with a digest, or with a tag other than `latest`.
pub(crate) fn image(text: &str) -> Result<(), String> {
    let is_tag =
        |tag: &str| tag.len() <= 128 && data_key(tag).is_ok() && !tag.starts_with(['.', '-']);
    let is_digest = |digest: &str| {
        digest.split_once(':').is_some_and(|(algorithm, hex)| {
            matches!((algorithm, hex.len()), ("sha256", 64) | ("sha512", 128))
                && hex.chars().all(|c| c.is_ascii_hexdigit())
        })
    };
    let ImageRef {
        registry,
        path,
        tag,
        digest,
        ..
    } = ImageRef::split(text);
    let valid = registry.is_none_or(|host| is_word(host, "-.:"))
        && path.split('/').all(|part| is_lower_word(part, "-_."))
        && tag.is_none_or(is_tag)
        && digest.is_none_or(is_digest);
    let problem = match (tag, digest) {
        _ if !valid => "not a valid image reference",
        (None, None) => "no tag or digest; pin a version",
        (Some("latest"), None) => "the :latest tag is not allowed; pin a version",
        _ => return Ok(()),
    };
    Err(format!("image {text:?} rejected: {problem}"))
}

/// An IP range in CIDR notation.
#[derive(Clone, Copy)]
pub(crate) struct Cidr {
    address: u128,
    host_bits: u32,
    width: u32,
}

impl Cidr {
    pub(crate) fn parse(text: &str) -> Option<Self> {
        let (address, prefix) = text.split_once('/')?;
        let (address, width) = match address.parse().ok()? {
            IpAddr::V4(address) => (address.to_bits().into(), 32_u32),
            IpAddr::V6(address) => (address.to_bits(), 128),
        };
        let host_bits = width.checked_sub(prefix.parse().ok()?)?;
        Some(Self {
            address,
            host_bits,
            width,
        })
    }

    pub(crate) fn strictly_contains(self, other: Self) -> bool {
        let difference = (self.address ^ other.address).checked_shr(self.host_bits);
        self.width == other.width
            && other.host_bits < self.host_bits
            && difference.unwrap_or(0) == 0
    }
}

/// The host and port of a URL, or of a bare endpoint, as an HTTP client reads them.
pub(crate) fn url_host(text: &str) -> Option<String> {
    let scheme = if text.contains("://") { "" } else { "https://" };
    let url = url::Url::parse(&format!("{scheme}{text}")).ok()?;
    url.has_host()
        .then(|| url[url::Position::BeforeHost..url::Position::AfterPort].to_owned())
}

/// Refuses a URL with user information, without repeating it.
pub(crate) fn no_credentials(text: &str) -> Result<(), String> {
    let rest = text.split_once("://").map_or(text, |(_, rest)| rest);
    match rest.split(['/', '?', '#']).next() {
        Some(authority) if authority.contains('@') => {
            Err("must not contain a user name or password".to_owned())
        }
        _ => Ok(()),
    }
}

pub(crate) fn url(text: &str, schemes: &[&str]) -> Result<(), String> {
    match text.split_once("://") {
        Some((scheme, _)) if schemes.contains(&scheme) && url_host(text).is_some() => {
            if scheme == "ssh" {
                Ok(())
            } else {
                no_credentials(text)
            }
        }
        _ => Err(format!(
            "must be a URL that starts with {}://",
            schemes.join(":// or ")
        )),
    }
}
