//! Follows the chain of roots from the pinned keys, or from the root accepted last, to the current root.

use kubepkg_api::v1::RepositoryStatus;

use crate::download::{Downloads, ROOT_FILE, root_file};
use crate::load_error::LoadError;
use crate::root::{Role, Root};

/// How many versions one refresh follows at most.
const MAX_STEPS: i32 = 1024;

/// The root that the status records, if it was reached from these pinned keys.
pub(crate) fn recorded(status: &RepositoryStatus, pinned: &Role) -> Option<Root> {
    let root = Root::parse(status.root.as_bytes()).ok()?;
    (status.trust_digest == Some(pinned.digest()) && status.root_digest == Some(root.digest()))
        .then_some(root)
}

/// Returns the current root, having verified every version after `trusted`.
pub(crate) async fn follow(
    downloads: &mut Downloads<'_>,
    pinned: &Role,
    mut trusted: Option<Root>,
    status: &RepositoryStatus,
) -> Result<Root, LoadError> {
    let latest = fetch(downloads, ROOT_FILE).await?;
    let start = trusted.as_ref().map_or(0, Root::version);
    let accepted = status.root_version.max(start);
    if latest.version() < accepted {
        return Err(LoadError::RootRollback {
            offered: latest.version(),
            accepted,
        });
    }
    if latest.version() - start > MAX_STEPS {
        return Err(LoadError::ChainTooLong {
            version: latest.version(),
            limit: MAX_STEPS,
        });
    }
    for version in start.saturating_add(1)..latest.version() {
        let name = root_file(version);
        let root = fetch(downloads, &name).await?;
        if root.version() != version {
            return Err(LoadError::Sequence(
                downloads.location(&name),
                root.version(),
            ));
        }
        check_link(
            downloads.location(&name),
            &root,
            trusted.as_ref(),
            pinned,
            status,
        )?;
        trusted = Some(root);
    }
    check_link(
        downloads.location(ROOT_FILE),
        &latest,
        trusted.as_ref(),
        pinned,
        status,
    )?;
    Ok(latest)
}

async fn fetch(downloads: &mut Downloads<'_>, name: &str) -> Result<Root, LoadError> {
    let bytes = downloads
        .get(name)
        .await?
        .ok_or_else(|| LoadError::NoRoot(downloads.location(name)))?;
    Root::parse(&bytes).map_err(|error| LoadError::Root(downloads.location(name), error))
}

/// A root must agree with the accepted one, and be signed both by its predecessor's root keys and by its own.
fn check_link(
    url: String,
    root: &Root,
    previous: Option<&Root>,
    pinned: &Role,
    status: &RepositoryStatus,
) -> Result<(), LoadError> {
    if root.version() == status.root_version
        && status
            .root_digest
            .as_ref()
            .is_some_and(|digest| *digest != root.digest())
    {
        return Err(LoadError::Fork(root.version()));
    }
    for signer in [previous, Some(root)] {
        let role = signer.map_or(pinned, Root::root_role);
        let missing = root.missing_signatures(role);
        if missing > 0 {
            let keys = match signer {
                Some(signer) => format!("the root keys of version {}", signer.version()),
                None => "the pinned root keys".to_owned(),
            };
            return Err(LoadError::Untrusted {
                url,
                keys,
                valid: role.threshold() - missing,
                needed: role.threshold(),
            });
        }
    }
    Ok(())
}
