//! Versions of the compiler's output, which keep published packages reproducible.

use crate::error::Result;

/// A recipe's `spec.format`. A correction that changes the output applies only from a new format on.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum Format {
    /// The original output, with a warning for what format 2 corrects or refuses.
    V1,
    /// The current output.
    #[default]
    V2,
}

impl Format {
    /// Whether to correct `problem`. If not, it becomes a warning.
    pub(crate) fn corrects(self, problem: &str, warnings: &mut Vec<String>) -> bool {
        if self == Self::V1 {
            warnings.push(format!(
                "{problem}; spec.format: 2 in the recipe corrects this"
            ));
        }
        self > Self::V1
    }

    /// The result of a check that only warns in format 1.
    pub(crate) fn refuses(self, result: Result<()>, warnings: &mut Vec<String>) -> Result<()> {
        match result {
            Err(error) if self == Self::V1 => {
                warnings.extend(error.diagnostics().iter().map(ToString::to_string));
                Ok(())
            }
            result => result,
        }
    }
}
