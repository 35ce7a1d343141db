//! Decides which PackageSource a Package gets from the repositories. No client, no clock.

use kube::{Resource, ResourceExt};
use kubepkg_api::v1::{Package, PackageSource};
use kubepkg_api::{ApiGroup, Kind, PackageSourceSpec};
use kubepkg_plan::{Source, Supply, Terms};

use super::state::State;
use crate::package::Selection;

/// What happens to one Package.
#[derive(Debug)]
pub(super) struct Decision {
    /// What the Package controller is told.
    pub(super) selection: Selection,
    /// The new value of its `spec.version`.
    pub(super) constraint: Option<String>,
    /// The PackageSource to create, or to replace if it has a resource version.
    pub(super) source: Option<PackageSource>,
}

pub(super) fn decide(
    supply: &Supply<'_>,
    state: &State,
    package: &Package,
    forecast: kubepkg_plan::Selection<'_>,
    group: &ApiGroup,
) -> Decision {
    let name = package.name_any();
    let keep = |selection| Decision {
        selection,
        constraint: None,
        source: None,
    };
    let outage = supply
        .outage(&name)
        .and_then(|outage| state.subscriptions.get(&outage.repository));
    let source = match forecast.source {
        _ if forecast.is_held => return keep(Selection::Held(forecast.available)),
        _ if outage.is_some_and(|subscription| subscription.pending) => {
            return keep(Selection::Loading);
        }
        Err(_) if state.subscriptions.is_empty() => return keep(Selection::NoRepositories),
        Err(why) => return keep(Selection::Unavailable(why)),
        Ok(source) => source,
    };
    let mut terms = Terms::of(&package.spec);
    terms.version = forecast.constraint.clone().unwrap_or(terms.version);
    let mark = |object: &mut _| supply.mark(object, source, &terms, forecast.requested_after);
    Decision {
        source: source
            .repository
            .and_then(|_| source_for(supply, package, source, mark, group)),
        selection: Selection::Selected(source.digest(), forecast.available),
        constraint: forecast.constraint,
    }
}

/// The PackageSource to write, unless it is up to date.
fn source_for(
    supply: &Supply<'_>,
    package: &Package,
    source: Source<'_>,
    mark: impl FnOnce(&mut PackageSource),
    group: &ApiGroup,
) -> Option<PackageSource> {
    let name = package.name_any();
    let existing = supply
        .view
        .sources
        .get(&name)
        .map(|existing| &existing.metadata);
    let mut object = PackageSource::new(group, &name, PackageSourceSpec::default());
    object.metadata = existing.cloned().unwrap_or(object.metadata);
    mark(&mut object);
    if let Some(owner) = package.owner_ref(group) {
        let owners = object.owner_references_mut();
        if !owners.iter().any(|other| other.uid == owner.uid) {
            owners.retain(|other| other.kind != owner.kind);
            owners.push(owner);
        }
    }
    (existing != Some(&object.metadata)).then(|| {
        object.spec = source.spec.clone();
        object
    })
}

#[cfg(test)]
mod tests {
    use kube::api::ObjectMeta;
    use kubepkg_api::keys;
    use kubepkg_repo::{Accepted, Admission, Index, IndexBuilder};
    use serde_json::{Value, from_value, json};

    use super::super::state::Subscription;
    use super::*;

    fn accepted(name: &str, version: &str) -> Accepted {
        let mut builder = IndexBuilder::default();
        let source = json!({ "metadata": { "name": "app" }, "spec": { "version": version } });
        builder.insert("test", from_value(source).unwrap()).unwrap();
        let text = builder.build(jiff::Timestamp::UNIX_EPOCH, None).unwrap();
        Accepted::trusted(name, 0, Index::parse(text.as_bytes()).unwrap())
    }

    /// `vendor` has app 1.0.0 and outranks `community`, which has 2.0.0.
    fn state(change_vendor: impl FnOnce(&mut Subscription)) -> State {
        let mut subscriptions = [("vendor", 10, "1.0.0"), ("community", 0, "2.0.0")].map(
            |(name, priority, version)| {
                (
                    name.to_owned(),
                    Subscription {
                        priority,
                        accepted: Some(accepted(name, version)),
                        ..Subscription::default()
                    },
                )
            },
        );
        change_vendor(&mut subscriptions[0].1);
        State {
            listed: true,
            subscriptions: subscriptions.into(),
        }
    }

    fn run(
        state: &State,
        spec: &Value,
        existing: Option<&ObjectMeta>,
    ) -> Result<PackageSource, Selection> {
        let package =
            from_value(json!({ "metadata": { "name": "app", "uid": "1" }, "spec": spec })).unwrap();
        let mut view = kubepkg_plan::Snapshot::default();
        view.packages.insert("app".to_owned(), package);
        view.sources.extend(existing.map(|metadata| {
            let source = json!({ "metadata": metadata, "spec": { "version": "1.0.0" } });
            ("app".to_owned(), from_value(source).unwrap())
        }));
        let (catalog, outages) = (state.catalog(Admission::default()), state.outages());
        let supply = Supply::new(&view, Some(&catalog), &outages);
        let forecast = supply.forecast().remove("app").unwrap();
        let decision = decide(
            &supply,
            state,
            &view.packages["app"],
            forecast,
            &ApiGroup::default(),
        );
        decision.source.ok_or(decision.selection)
    }

    #[test]
    fn writes_an_owned_source_once() {
        let state = state(|_| ());
        let mut source = run(&state, &json!({}), None).unwrap();
        assert_eq!(source.spec.version, "1.0.0");
        assert_eq!(source.labels()[keys::REPOSITORY_LABEL], "vendor");
        assert!(matches!(
            run(&state, &json!({}), Some(&source.metadata)),
            Err(Selection::Selected(..))
        ));

        source.owner_references_mut()[0].uid = "an earlier Package".to_owned();
        let adopted = run(&state, &json!({}), Some(&source.metadata)).unwrap();
        assert!(matches!(adopted.owner_references(), [owner] if owner.uid == "1"));
    }

    #[test]
    fn hand_written_source_wins() {
        assert!(matches!(
            run(&state(|_| ()), &json!({}), Some(&ObjectMeta::default())),
            Err(Selection::Selected(..))
        ));
    }

    #[test]
    fn waits_only_for_repositories_that_could_supply_the_package() {
        let loading = state(|vendor| vendor.pending = true);
        assert_eq!(run(&loading, &json!({}), None), Err(Selection::Loading));
        assert!(run(&loading, &json!({ "repository": "community" }), None).is_ok());
        let outranked = state(|vendor| (vendor.pending, vendor.priority) = (true, -1));
        assert_eq!(
            run(&outranked, &json!({}), None).unwrap().spec.version,
            "2.0.0"
        );
    }

    #[test]
    fn repository_that_is_down_after_a_restart_still_shadows() {
        let down = state(|vendor| (vendor.accepted, vendor.established) = (None, true));
        assert!(matches!(
            run(&down, &json!({}), None),
            Err(Selection::Unavailable(_))
        ));

        let never_loaded = state(|vendor| vendor.accepted = None);
        assert_eq!(
            run(&never_loaded, &json!({}), None).unwrap().spec.version,
            "2.0.0"
        );
        // A cluster restored without status knows the origin from the source's label alone.
        let installed = run(&state(|_| ()), &json!({}), None).unwrap();
        assert!(matches!(
            run(&never_loaded, &json!({}), Some(&installed.metadata)),
            Err(Selection::Selected(..))
        ));
    }

    #[test]
    fn only_a_new_or_lost_index_triggers_selection() {
        let mut subscription = Subscription::default();
        assert!(subscription.finish(Some(accepted("main", "1.0.0"))));
        assert!(!subscription.finish(Some(accepted("main", "1.0.0"))));
        assert!(subscription.finish(Some(accepted("main", "1.0.1"))));
        assert!(subscription.finish(None));
        assert!(!subscription.finish(None));
    }
}
