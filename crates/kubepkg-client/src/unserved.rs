//! Marks the objects of a diff whose API neither the cluster nor the plan provides.

use kubepkg_backend::{ObjectAction, ObjectChange};

use crate::plan::Proposal;
use crate::preview::PackageDiff;

pub(crate) fn mark(diffs: &mut [PackageDiff], proposal: &Proposal) {
    let all = diffs.iter().flat_map(|diff| &diff.objects);
    let crds: Vec<_> = all
        .filter(|it| it.kind == "CustomResourceDefinition")
        .cloned()
        .collect();
    let is_known = diffs.iter().all(|diff| diff.error.is_none());
    for object in diffs.iter_mut().flat_map(|diff| &mut diff.objects) {
        let Some(api) = object.unserved.as_deref().filter(|_| is_known) else {
            continue;
        };
        let is_of_group = |crd: &str| crd.split_once('.').is_some_and(|it| it.1 == object.group);
        // An operator of the plan may create the CRDs that its package declares.
        let is_declared = proposal.packages().iter().any(|package| {
            let mut declared = package.source.crds.iter();
            package.source.provides.contains(&format!("api:{api}"))
                || declared.any(|name| is_of_group(name) && name.starts_with(&stem(&object.kind)))
        });
        if !is_declared
            && !crds
                .iter()
                .any(|crd| is_of_group(&crd.name) && adds(crd, api, &object.kind))
        {
            object.warning = Some(format!(
                "will fail, unless a hook or an operator adds the API first: the cluster does not serve {} in {api}",
                object.kind
            ));
        }
    }
}

/// What a kind has in common with its plural.
fn stem(kind: &str) -> String {
    kind.to_lowercase().trim_end_matches('y').to_owned()
}

fn adds(crd: &ObjectChange, api: &str, kind: &str) -> bool {
    let served = format!(
        "spec.versions[name={}].served",
        api.rsplit('/').next().unwrap_or(api)
    );
    let sets = |path: &str, value: serde_json::Value| {
        crd.fields
            .iter()
            .any(|field| field.path == path && field.after.as_ref() == Some(&value))
    };
    sets(&served, true.into())
        && (crd.action == ObjectAction::Update || sets("spec.names.kind", kind.into()))
}
