//! Trying a package before it is published: `kubepkg test`.
//!
//! Two looks at each version. The first ([`check`]) renders the charts and hands every object to an API server of its
//! own, so that one refusal does not hide the next. The second ([`run()`]) is the life of the package in a sandbox, by
//! the operator: installed, upgraded version by version, rolled back, removed; then nothing may be left.
//!
//! What breaks is a [`Finding`]: which object, from which line of which template, by which rule, and what to do.

mod check;
mod finding;
mod junit;
mod objects;
mod package;
mod run;

pub(crate) use finding::{Case, Finding};
pub(crate) use junit::junit;
pub(crate) use package::{Charts, Tried};
pub(crate) use run::{Settings, run};
