//! Reads [`Overrides`] from values files and from Helm's `--set` syntax.

use std::path::Path;

use kubepkg_helm::{SetError, Values};
use serde_json::{Map, Value};

use crate::error::ClientError;
use crate::files;
use crate::values::Overrides;

impl Overrides {
    /// Merges a values file for one component; `-` is standard input.
    ///
    /// # Errors
    /// The file cannot be read, is larger than 16 MiB, or is not a YAML mapping.
    pub fn read(&mut self, component: &str, path: &Path) -> Result<(), ClientError> {
        self.merge(component, Map::new());
        for (number, document) in files::documents(path, &files::bytes(path)?)? {
            let Value::Object(values) = document else {
                return Err(files::invalid(path, number, "values must be a mapping"));
            };
            self.merge(component, values);
        }
        Ok(())
    }

    /// Applies `COMPONENT.KEY=VALUE`, with the syntax and types of `helm --set`.
    ///
    /// # Errors
    /// [`ClientError::Assignment`].
    pub fn set(&mut self, assignment: &str) -> Result<(), ClientError> {
        self.assign(assignment, kubepkg_helm::set)
    }

    /// Like [`Overrides::set`], but every value is a string.
    ///
    /// # Errors
    /// [`ClientError::Assignment`].
    pub fn set_string(&mut self, assignment: &str) -> Result<(), ClientError> {
        self.assign(assignment, kubepkg_helm::set_string)
    }

    /// Applies `KEY=VALUE` to one component. A key may also start with the component's name.
    ///
    /// # Errors
    /// [`ClientError::Assignment`].
    pub fn set_in(
        &mut self,
        component: &str,
        assignment: &str,
        as_string: bool,
    ) -> Result<(), ClientError> {
        let parse = if as_string {
            kubepkg_helm::set_string
        } else {
            kubepkg_helm::set
        };
        if assignment.starts_with(&format!("{component}.")) {
            return self.assign(assignment, parse);
        }
        let mut values = Values::from_json(self.0.get(component).cloned().unwrap_or_default());
        if parse(&mut values, assignment).is_err() || !assignment.contains('=') {
            let key = assignment.split('=').next().unwrap_or_default();
            return Err(ClientError::Assignment(key.to_owned()));
        }
        self.0.insert(component.to_owned(), values.into_json());
        Ok(())
    }

    fn assign(
        &mut self,
        assignment: &str,
        parse: fn(&mut Values, &str) -> Result<(), SetError>,
    ) -> Result<(), ClientError> {
        let mut values = Values::from(self.0.clone());
        if parse(&mut values, assignment).is_err()
            || !assignment.contains('=')
            || !values.as_map().values().all(Value::is_object)
        {
            return Err(ClientError::Assignment(
                assignment.split('=').next().unwrap_or_default().to_owned(),
            ));
        }
        self.0.clone_from(values.as_map());
        Ok(())
    }
}
