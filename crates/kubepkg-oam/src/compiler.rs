//! The entry point: a registry and a target, checked once, compile any number of applications.

use crate::compile::{self, Session};
use crate::definition::Position;
use crate::document::{Application, Component, Parameters};
use crate::error::{Error, Result};
use crate::format::Format;
use crate::options::Options;
use crate::output::Build;
use crate::peers::Endpoint;
use crate::registry::Registry;
use crate::source::Source;

/// Compiles applications for one cluster and environment.
#[derive(Clone, Debug)]
pub struct Compiler {
    registry: Registry,
    options: Options,
    warnings: Vec<String>,
}

impl Compiler {
    /// Checks the registry, the options and every capability of the profile.
    ///
    /// # Errors
    /// A rule lowers into an unregistered type, or an option or capability is invalid.
    pub fn new(registry: Registry, mut options: Options) -> Result<Self> {
        let (catalog, mut errors) = (registry.catalog(), Error::default());
        errors.collect(catalog.check_targets());
        errors.collect(options.validate());
        let mut warnings = errors
            .collect(compile::evaluate_profile(catalog, &mut options))
            .unwrap_or_default();
        let entries = compile::check_policy_entries(catalog, &options.policy, &mut warnings);
        errors.collect(options.format.refuses(entries, &mut warnings));
        options.naming = options.naming.or_else(|| catalog.naming.clone());
        errors.or(Self {
            registry,
            options,
            warnings,
        })
    }

    /// Compiles an application.
    ///
    /// # Errors
    /// Every problem that was found, up to 200.
    pub fn compile(&self, application: &Application) -> Result<Build> {
        compile::run(self.session(), application.clone())
    }

    /// Parses a file, substitutes parameters, applies a raw rule if one claims its kind, and compiles it.
    ///
    /// Without `parameters`, `${...}` is ordinary text.
    ///
    /// # Errors
    /// Every problem that was found, up to 200.
    pub fn compile_source(
        &self,
        source: &Source,
        parameters: Option<&Parameters>,
    ) -> Result<Build> {
        let (source, mut value) = source.document()?;
        let mut session = self.session();
        if source.format() == Format::V1
            && let Ok((_, typed)) = source.clone().with_format(Format::V2).document()
            && typed != value
        {
            let problem = format!(
                "{}: an unquoted key is read as a number or boolean",
                source.name()
            );
            source
                .format()
                .corrects(&problem, &mut session.state.warnings);
        }
        let locate = |error| source.locate(error);
        if let Some(parameters) = parameters {
            parameters.apply(&mut value).map_err(locate)?;
        }
        if let Some((_, lowered)) = self
            .raw_session(|mut session| session.lower_raw(&value))
            .map_err(locate)?
        {
            let several = |_| {
                locate(Error::new(
                    "the document lowers to several applications; a build takes one",
                ))
            };
            [value] = lowered.try_into().map_err(several)?;
        }
        if value["kind"]
            .as_str()
            .and_then(|kind| self.registry.catalog().get(Position::Document, kind))
            .is_none()
        {
            Application::expect_kind(&value).map_err(locate)?;
        }
        let (application, errors) = Application::read(&source, value);
        if application.kind.is_empty() || application.name.is_empty() {
            return Err(errors);
        }
        compile::run(Session { errors, ..session }, application)
    }

    /// Replaces each document that a raw rule claims by the applications that the rule returns, each
    /// with the rule's identity. Other documents pass through unchanged. The naming hook is not asked.
    ///
    /// # Errors
    /// A rule fails, or two documents or generated names collide.
    pub fn lower_raw(&self, documents: &[Source]) -> Result<Vec<(Source, Option<String>)>> {
        self.raw_session(|session| session.lower_raw_sources(documents))
    }

    /// Where a component would accept connections, regardless of its traits and the environment policy.
    ///
    /// # Errors
    /// The component is invalid.
    pub fn endpoints(&self, application: &str, component: &Component) -> Result<Vec<Endpoint>> {
        let entry = self
            .registry
            .catalog()
            .get(Position::Component, &component.type_name);
        if entry.is_some_and(|(definition, _)| definition.carries_objects) {
            return Ok(Vec::new());
        }
        let alone = component.member(&component.type_name, component.properties.clone());
        let build = compile::run(
            Session {
                enforces: false,
                ..self.session()
            },
            Application::new(application, vec![alone]),
        )?;
        Ok(build
            .units()
            .flat_map(|unit| unit.endpoints.clone())
            .collect())
    }

    fn session(&self) -> Session<'_> {
        let mut session = Session::new(self.registry.catalog(), &self.options);
        session.state.warnings.clone_from(&self.warnings);
        session
    }

    fn raw_session<T>(&self, run: impl FnOnce(Session<'_>) -> T) -> T {
        run(Session::new(
            self.registry.catalog(),
            &Options {
                naming: None,
                namespace: None,
                ..self.options.clone()
            },
        ))
    }
}
