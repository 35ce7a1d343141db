//! Fills the graph by listing. After that, only passes update its revisions.

use std::collections::BTreeMap;

use kube::ResourceExt;
use kube::api::ListParams;
use kubepkg_api::v1::{Package, PackageRevision, PackageSource};
use kubepkg_plan::Record;

use crate::package::cache::Versions;
use crate::package::context::Context;
use crate::package::error::Error;
use crate::package::observe::list;
use crate::package::stored::Stored;

pub(super) async fn revisions(ctx: &Context) -> Result<(), Error> {
    let mut all = BTreeMap::<String, (Vec<Record>, Versions)>::new();
    list(ctx, ListParams::default(), |revision: PackageRevision| {
        let (deployed, versions) = all.entry(revision.spec.package.clone()).or_default();
        versions.revisions.extend(
            u64::try_from(revision.spec.revision)
                .ok()
                .zip(revision.resource_version()),
        );
        deployed.push(Stored::read(revision).summary());
    })
    .await?;
    for (name, (revisions, versions)) in all {
        ctx.cache.finish(&name, versions);
        ctx.relations
            .with(|graph| graph.update(&name, |node| node.set_revisions(revisions)));
    }
    Ok(())
}

pub(super) async fn everything(ctx: &Context) -> Result<(), Error> {
    let (mut packages, mut sources) = (BTreeMap::new(), BTreeMap::new());
    list(ctx, ListParams::default(), |package: Package| {
        packages.insert(package.name_any(), package);
    })
    .await?;
    list(ctx, ListParams::default(), |source: PackageSource| {
        sources.insert(source.name_any(), source);
    })
    .await?;
    ctx.relations.with(|graph| {
        for name in graph.names().iter().chain(packages.keys()) {
            graph.update(name, |node| {
                node.set_package(packages.get(name));
                node.set_source(sources.get(name));
            });
        }
    });
    revisions(ctx).await
}
