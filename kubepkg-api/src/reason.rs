//! Why a condition has its status: every reason the operator writes, with its exact text.

use std::fmt;
use std::str::FromStr;

/// A text that is none of the reasons of its kind.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("unknown reason {text:?}")]
pub struct UnknownReason {
    /// What was given.
    pub text: String,
}

macro_rules! reasons {
    ($(#[$doc:meta])* $name:ident { $($(#[$variant_doc:meta])* $variant:ident => $good:literal),+ $(,)? }) => {
        $(#[$doc])*
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
        #[non_exhaustive]
        pub enum $name {
            $($(#[$variant_doc])* $variant),+
        }

        impl $name {
            /// Every reason of the kind, in the order of the reference.
            pub const ALL: &'static [Self] = &[$(Self::$variant),+];

            /// The reason as conditions carry it.
            pub const fn as_str(self) -> &'static str {
                match self {
                    $(Self::$variant => stringify!($variant)),+
                }
            }

            /// The status of the condition that carries this reason.
            pub const fn status(self) -> bool {
                match self {
                    $(Self::$variant => $good),+
                }
            }
        }

        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.pad(self.as_str())
            }
        }

        impl FromStr for $name {
            type Err = UnknownReason;

            fn from_str(text: &str) -> Result<Self, Self::Err> {
                match text {
                    $(stringify!($variant) => Ok(Self::$variant),)+
                    _ => Err(UnknownReason { text: text.to_owned() }),
                }
            }
        }
    };
}

reasons! {
    /// Reasons of a Package's `Ready` condition.
    PackageReason {
        /// The revision is applied and every component is ready.
        ReconciliationSucceeded => true,
        /// The package runs a revision that was restored on request.
        RolledBack => true,
        /// A revision is being applied, or something is waited for.
        Progressing => false,
        /// There is no PackageSource, and no repository is in use.
        PackageSourceNotFound => false,
        /// No repository offers a version that is wanted, or the indexes are not loaded yet.
        VersionNotAvailable => false,
        /// The PackageSource has no variant of that name.
        VariantNotFound => false,
        /// The PackageSource's version does not satisfy the Package's constraint.
        VersionMismatch => false,
        /// A requirement is missing or not ready; the message names it.
        RequirementsNotMet => false,
        /// Packages that require this one ask for different variants or values.
        ConflictingRequirements => false,
        /// An installed package matches an entry of `conflicts`, in either direction.
        Conflict => false,
        /// A CRD of the package is owned by another package.
        CRDOwnershipConflict => false,
        /// The desired state cannot be built from what is written.
        InvalidConfiguration => false,
        /// A chart could not be fetched; nothing was changed, and the fetch is retried.
        FetchFailed => false,
        /// The latest revision failed and was not rolled back.
        UpgradeFailed => false,
        /// The latest revision failed and the package was rolled back to the one before.
        UpgradeRolledBack => false,
        /// The requested revision could not be restored.
        RollbackFailed => false,
        /// A new CRD schema would drop a stored version or a field that existing objects use; nothing was changed.
        UnsafeCRDUpgrade => false,
        /// The package needs a new revision to become ready, but is suspended.
        Suspended => false,
        /// A gate of the distribution holds the next revision back; it is asked again.
        Gated => false,
    }
}

reasons! {
    /// Reasons of a Package's `Drifted` condition.
    DriftReason {
        /// The message names the objects and fields that differ.
        DriftDetected => true,
        /// The last check restored the fields that the message names.
        DriftCorrected => false,
        /// The objects match again.
        NoDrift => false,
        /// The objects cannot be read; the status is Unknown.
        DriftCheckFailed => false,
    }
}

reasons! {
    /// Reasons of a Package's `Healthy` condition.
    HealthReason {
        /// Every Deployment, StatefulSet and DaemonSet has its pods.
        WorkloadsAvailable => true,
        /// The message names the workloads that lack available pods.
        WorkloadUnavailable => false,
        /// The workloads cannot be watched; the status is Unknown.
        HealthUnknown => false,
    }
}

reasons! {
    /// Reasons of a PackageSource's `Ready` condition.
    PackageSourceReason {
        /// Every variant is valid.
        Valid => true,
        /// The message names the invalid field.
        InvalidConfiguration => false,
    }
}

reasons! {
    /// Reasons of a Repository's `Expiring` condition.
    ExpiryReason {
        /// The accepted index expires soon or has expired.
        IndexExpiring => true,
        /// The accepted root expires soon or has expired.
        RootExpiring => true,
        /// Neither expires soon.
        NotExpiring => false,
    }
}

reasons! {
    /// Reasons of a Repository's `Ready` condition.
    RepositoryReason {
        /// The index is loaded and accepted.
        IndexLoaded => true,
        /// The index, its signature or a root could not be fetched.
        FetchFailed => false,
        /// What was fetched is not an index or root.
        InvalidIndex => false,
        /// The index is not trusted, expired, or older than the accepted one.
        IndexRefused => false,
    }
}

reasons! {
    /// Reasons of a Cluster's `Ready` condition.
    ClusterReason {
        /// The member answers and runs kubepkg.
        Reachable => true,
        /// The member does not answer, or does not run kubepkg.
        Unreachable => false,
        /// The credentials reach another cluster than before.
        WrongCluster => false,
        /// The member is registered under another name too.
        Duplicate => false,
    }
}

reasons! {
    /// Reasons of a PackageSet's `Ready` condition.
    PackageSetReason {
        /// The selector selects nothing.
        NoClusters => false,
        /// Every package is ready in every cluster.
        AllReady => true,
        /// Some clusters are not ready yet.
        Progressing => false,
        /// A label selector is invalid.
        InvalidSelector => false,
        /// A member has an object of the same name that the set does not manage.
        Conflict => false,
        /// The set is deleted and its objects are being removed.
        Deleting => false,
    }
}

reasons! {
    /// Reasons of a PackageSet's `RolloutPaused` condition.
    RolloutReason {
        /// A cluster that took the change failed.
        ClusterFailed => true,
        /// The rollout continues.
        Rolling => false,
        /// A user paused it.
        Requested => true,
        /// The canary selector matches none of the selected clusters.
        NoCanary => true,
        /// A member has a change that this hub did not make.
        ForeignChange => true,
    }
}

impl PackageReason {
    /// Whether nothing changes until a user edits an object, which kstatus calls Stalled. The operator
    /// retries all other unready states by itself.
    pub const fn is_stalled(self) -> bool {
        matches!(
            self,
            Self::PackageSourceNotFound
                | Self::VariantNotFound
                | Self::VersionMismatch
                | Self::Conflict
                | Self::CRDOwnershipConflict
                | Self::InvalidConfiguration
                | Self::RollbackFailed
                | Self::UnsafeCRDUpgrade
                | Self::Suspended
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn texts_and_reasons_agree() {
        for reason in PackageReason::ALL {
            assert_eq!(reason.as_str().parse(), Ok(*reason));
        }
        assert_eq!(PackageReason::ALL.len(), 19);
        assert_eq!(
            PackageReason::CRDOwnershipConflict.to_string(),
            "CRDOwnershipConflict"
        );
        assert_eq!(
            "Nope".parse::<RepositoryReason>(),
            Err(UnknownReason {
                text: "Nope".into()
            })
        );
    }

    #[test]
    fn two_reasons_of_a_package_are_good() {
        let good: Vec<PackageReason> = PackageReason::ALL
            .iter()
            .copied()
            .filter(|reason| reason.status())
            .collect();
        assert_eq!(
            good,
            [
                PackageReason::ReconciliationSucceeded,
                PackageReason::RolledBack
            ]
        );
        assert!(good.iter().all(|reason| !reason.is_stalled()));
        assert!(
            !PackageReason::UpgradeFailed.is_stalled(),
            "a failure is retried"
        );
    }
}
