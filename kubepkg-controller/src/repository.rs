//! The Repository controller: keeps every index loaded, and gives each Package a PackageSource from them.
//!
//! `subscribe` runs one `refresh` task per Repository and publishes what they accept as a `state::State`.
//! `select` applies the pure rules in `decide` whenever that state, a Package, a PackageSource or a revision changes.
//! Indexes live in memory only; what protects against rollback is in the Repository's status.

mod context;
mod decide;
mod demand;
mod refresh;
mod select;
mod state;
mod subscribe;

pub use self::context::{Context, Observer};

/// Runs the controller until `shutdown` completes.
pub async fn run(context: Context, shutdown: impl Future<Output = ()>) {
    let (state, changes) = tokio::sync::watch::channel(state::State::default());
    tokio::select! {
        // A fixed order keeps simulated runs reproducible.
        biased;
        () = shutdown => {}
        () = Box::pin(subscribe::run(&context, &state)) => {}
        () = Box::pin(select::run(&context, changes)) => {}
    }
}
