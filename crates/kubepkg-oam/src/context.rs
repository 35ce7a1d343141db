//! What the compiler offers to handlers and rules: the target environment, capabilities and names.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use crate::claims::{Claims, Space};
use crate::document::{Application, Component, EnvironmentPolicy};
use crate::error::{Claimant, Error, Result};
use crate::kinds::{Kinds, Scope};
use crate::naming::{NameRequest, NameRole, NameSpec};
use crate::options::Options;
use crate::output::Unit;
use crate::peers::Endpoint;
use crate::syntax;

/// What accumulates over one compilation.
#[derive(Debug, Default)]
pub(crate) struct State {
    pub claims: Claims,
    pub consumed: BTreeSet<String>,
    pub warnings: Vec<String>,
    pub bundle_name: String,
    /// The hook's answers for shared objects, by kind and default.
    shared_names: BTreeMap<(String, String), (String, bool)>,
    /// For each component type, how many components of this lowering round have each identity.
    pub identities: BTreeMap<String, BTreeMap<String, usize>>,
}

/// Who is asking.
#[derive(Clone, Debug, Default)]
pub(crate) struct Site {
    pub description: String,
    pub component: Option<String>,
    pub trait_type: Option<String>,
    /// The group that new units join.
    pub group: String,
    pub is_rule: bool,
    pub is_sealed: bool,
}

impl Site {
    pub(crate) fn new(description: impl Into<String>) -> Self {
        Self {
            description: description.into(),
            ..Self::default()
        }
    }

    pub(crate) fn component(name: &str) -> Self {
        Self {
            component: Some(name.to_owned()),
            ..Self::new(format!("component {name:?}"))
        }
    }
}

/// The compilation that a handler or rule runs in.
#[derive(Debug)]
pub struct Context<'a> {
    pub(crate) options: &'a Options,
    pub(crate) kinds: &'a Kinds,
    pub(crate) document: &'a Application,
    pub(crate) state: &'a mut State,
    pub(crate) site: Site,
    /// Collects what a component handler reports besides objects.
    pub(crate) unit: Unit,
}

impl<'a> Context<'a> {
    /// The application as lowered so far.
    pub fn application(&self) -> &'a Application {
        self.document
    }

    /// The application's namespace.
    pub fn namespace(&self) -> &'a str {
        self.options
            .namespace
            .as_deref()
            .or(self.document.namespace.as_deref())
            .unwrap_or("default")
    }

    /// The namespace of an object with the given scope.
    pub fn namespace_of(&self, scope: Scope) -> Option<&'a str> {
        match scope {
            Scope::Cluster => None,
            Scope::Namespace => Some(self.namespace()),
            Scope::Flux => self
                .options
                .flux_namespace
                .as_deref()
                .or(Some(self.namespace())),
        }
    }

    /// The identifier of the target cluster; `local` unless the options set one.
    pub fn cluster_id(&self) -> &'a str {
        self.options.cluster_id.as_deref().unwrap_or("local")
    }

    /// The environment policy, for its defaults. The compiler enforces its limits on every object.
    pub fn policy(&self) -> &'a EnvironmentPolicy {
        &self.options.policy
    }

    /// The rendering of a capability, which is then recorded as consumed.
    pub fn capability(&mut self, key: &str) -> Option<&'a Value> {
        let rendering = self.options.profile.renderings.get(key)?;
        self.state.consumed.insert(key.to_owned());
        Some(rendering)
    }

    /// Reports a problem that does not stop the build.
    pub fn warn(&mut self, message: &str) {
        self.state
            .warnings
            .push(format!("{}: {message}", self.site.description));
    }

    /// Whether the format corrects `problem`. If not, it becomes a warning.
    pub(crate) fn corrects(&mut self, problem: &str) -> bool {
        let problem = format!("{}: {problem}", self.site.description);
        self.options
            .format
            .corrects(&problem, &mut self.state.warnings)
    }

    /// In a component handler, declares where the component accepts connections.
    pub fn declare_endpoint(&mut self, endpoint: Endpoint) {
        self.unit.endpoints.push(endpoint);
    }

    /// Resolves a name and claims it for the caller.
    ///
    /// # Errors
    /// The name is invalid for its role, or has another owner.
    pub fn resolve_name(&mut self, spec: &NameSpec) -> Result<String> {
        let (name, from_hook) = self.choose(spec, self.site.component.as_deref())?;
        self.claim(spec, &name, from_hook)?;
        Ok(name)
    }

    /// Like [`Self::resolve_name`], for an object that a trait generates. If a rule emitted the
    /// trait and already resolved the name, the two share the claim.
    ///
    /// # Errors
    /// The name is invalid, or has another owner.
    pub fn resolve_generated_name(&mut self, spec: &NameSpec) -> Result<String> {
        let space = self.space(spec);
        match &spec.authored {
            Some(name)
                if self.site.is_sealed
                    && self
                        .state
                        .claims
                        .take_over(space, name, self.site.component.as_deref()) =>
            {
                Ok(name.clone())
            }
            _ => self.resolve_name(spec),
        }
    }

    /// Resolves the name of the object of a kind component that a rule is about to emit.
    ///
    /// # Errors
    /// As [`Self::resolve_name`].
    pub fn resolve_member_name(&mut self, member: &mut Component, spec: &NameSpec) -> Result<()> {
        member.object_name = Some(self.resolve_name(spec)?);
        Ok(())
    }

    /// Resolves the name of a component that several components share, and whose content `identity`
    /// determines. The flag is true if it has been emitted already and must only be referred to.
    ///
    /// # Errors
    /// The name is invalid, or is taken for another identity.
    pub fn resolve_shared_name(
        &mut self,
        spec: &NameSpec,
        identity: &str,
    ) -> Result<(String, bool)> {
        let key = (spec.kind.clone(), spec.default_name());
        let known = self
            .state
            .shared_names
            .get(&key)
            .filter(|_| spec.authored.is_none())
            .cloned();
        let (name, from_hook) = known.map_or_else(|| self.choose(spec, None), Ok)?;
        if spec.authored.is_none() {
            self.state
                .shared_names
                .insert(key, (name.clone(), from_hook));
        }
        let adopted = self.reserve(&name, Some(identity))?;
        if !adopted {
            let document = Site::new("the document");
            let site = if spec.authored.is_some() {
                &self.site
            } else {
                &document
            };
            let (space, claimant) = (self.space(spec), claimant(site, spec, from_hook));
            self.state.claims.claim(space, &name, claimant, false)?;
        }
        Ok((name, adopted))
    }

    /// Reserves `BASE-SUFFIX`, shortened to 253 characters, as the name of a component to emit.
    ///
    /// # Errors
    /// The name is invalid or taken.
    pub fn generate_name(&mut self, base: &str, suffix: &str) -> Result<String> {
        let spec = NameSpec {
            role: None,
            ..NameSpec::new(NameRole::Generated, "", base).suffix(suffix)
        };
        let (name, _) = self.choose(&spec, None)?;
        self.reserve(&name, None).map(|_| name)
    }

    fn reserve(&mut self, name: &str, identity: Option<&str>) -> Result<bool> {
        let owner = [
            self.namespace(),
            &self.document.name,
            &self.site.description,
        ];
        self.state.claims.reserve(owner, name, identity)
    }

    /// Returns the name, and whether the hook chose it.
    pub(crate) fn choose(
        &self,
        spec: &NameSpec,
        component: Option<&str>,
    ) -> Result<(String, bool)> {
        let role = spec.role.unwrap_or(NameRole::Generated);
        if let Some(name) = &spec.authored {
            role.syntax(false)(name).map_err(|problem| Error::at(&spec.property, problem))?;
            return Ok((name.clone(), false));
        }
        let invalid = |from: &str, problem| {
            let hint = if spec.property.is_empty() {
                String::new()
            } else {
                format!("; set {}", spec.property)
            };
            Error::new(format!(
                "{from} for role {:?}: {problem}{hint}",
                role.as_str()
            ))
        };
        if !spec.suffix.is_empty() {
            syntax::subdomain_characters(&format!("{}{}", spec.base, spec.suffix))
                .map_err(|problem| invalid("default name", problem))?;
        }
        let default = spec.default_name();
        let request = NameRequest {
            application: &self.document.name,
            component,
            role,
            kind: &spec.kind,
            default: &default,
        };
        let answer = spec
            .role
            .and(self.options.naming.as_ref())
            .and_then(|hook| hook.name(&request));
        let (from_hook, name) = (answer.is_some(), answer.unwrap_or(default));
        let from = if from_hook {
            "name returned by the Naming hook"
        } else {
            "default name"
        };
        role.syntax(!from_hook)(&name).map_err(|problem| invalid(from, problem))?;
        Ok((name, from_hook))
    }

    pub(crate) fn claim(&mut self, spec: &NameSpec, name: &str, from_hook: bool) -> Result<()> {
        let space = self.space(spec);
        self.state.claims.claim(
            space,
            name,
            claimant(&self.site, spec, from_hook),
            self.site.is_rule,
        )
    }

    fn space(&self, spec: &NameSpec) -> Space {
        match spec.role {
            Some(NameRole::Bundle | NameRole::Group) => Space::Document("bundle"),
            Some(NameRole::HookGroup) => Space::Document("hook-group prefix"),
            Some(NameRole::Layout) => Space::Document("layout Kustomization"),
            Some(NameRole::SubApplication) => Space::Units(self.site.group.clone()),
            _ => Space::Objects {
                kind: spec.kind.clone(),
                namespace: self.namespace_of(spec.scope).map(str::to_owned),
            },
        }
    }

    /// Whether another component of the same type has the same identity.
    pub(crate) fn is_shared(
        &mut self,
        component: &Component,
        identity: fn(&Value) -> String,
    ) -> bool {
        let counts = self
            .state
            .identities
            .entry(component.type_name.clone())
            .or_insert_with(|| {
                let mut counts = BTreeMap::new();
                for other in self
                    .document
                    .components
                    .iter()
                    .filter(|other| other.type_name == component.type_name)
                {
                    *counts.entry(identity(&other.properties)).or_default() += 1;
                }
                counts
            });
        counts.get(&identity(&component.properties)) > Some(&1)
    }
}

fn claimant(site: &Site, spec: &NameSpec, from_hook: bool) -> Claimant {
    let role = spec.role.map(NameRole::as_str);
    let property = spec.authored.as_ref().map(|_| spec.property.clone());
    let what = role.map_or_else(
        || "its own object".to_owned(),
        |role| format!("role {role:?}"),
    );
    let how = match &property {
        Some(property) if spec.role == Some(NameRole::Object) => {
            format!("set by properties.{property}")
        }
        Some(property) => format!("set by {property}"),
        None if from_hook => "returned by the Naming hook".to_owned(),
        None => "its default".to_owned(),
    };
    let description = format!("{} ({what}, {how})", site.description);
    Claimant {
        component: site.component.clone(),
        trait_type: site.trait_type.clone(),
        role,
        property,
        from_hook,
        description,
    }
}
