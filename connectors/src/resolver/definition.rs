//! Reads a resolver definition. Parameters use LinOTP's names, and secret ones are decrypted.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use tessera_core::configuration::fields::{self, Field};
use tessera_core::record::{Parameter, ResolverV1};
use tessera_core::resolver::failure::FailureCause;
use tessera_core::resolver::resolver_name::{ResolverRef, is_active_directory};
use tessera_core::secret::{Keyring, Purpose, SealError, SecretText};
use tessera_core::settings::parse_bool;
use zeroize::Zeroizing;

use super::ResolverError;

/// Placeholder for the node's root directory in a file name.
const ROOT_PLACEHOLDER: &str = "%(here)s";

/// Resolves a file name relative to the node's root directory.
pub(crate) fn file_path(root_dir: &Path, name: &str) -> PathBuf {
    // The root directory may itself be relative, so it must not be put in front twice.
    let (name, root) = (name.trim(), root_dir.to_string_lossy());
    let path = name.replace(ROOT_PLACEHOLDER, &root);
    if name.starts_with(ROOT_PLACEHOLDER) { path.into() } else { root_dir.join(path) }
}

#[derive(Debug, thiserror::Error)]
pub(crate) enum DefinitionError {
    #[error("missing parameter {0}")]
    Missing(&'static str),
    #[error("parameter {parameter}: {problem}")]
    Invalid { parameter: &'static str, problem: String },
    #[error("failed to decrypt parameter {0} with this node's keys")]
    Sealed(&'static str, #[source] SealError),
}

impl DefinitionError {
    pub(super) fn invalid(parameter: &'static str, problem: impl Into<String>) -> Self {
        Self::Invalid { parameter, problem: problem.into() }
    }
}

/// A resolver definition and the keyring that decrypts its secrets.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Definition<'a> {
    name: &'a str,
    stored: &'a ResolverV1,
    keyring: &'a Keyring,
    attributes: &'a [Box<str>],
}

impl<'a> Definition<'a> {
    pub(crate) fn new(name: &'a str, resolver: &'a ResolverRef, keyring: &'a Keyring) -> Self {
        Self { name, stored: &resolver.definition, keyring, attributes: &resolver.attributes }
    }

    /// Returns the user attributes that policies refer to.
    pub(super) const fn attributes(&self) -> &'a [Box<str>] {
        self.attributes
    }

    /// Returns whether the definition names an attribute that is specific to Active Directory.
    pub(super) fn has_ad_attributes(&self) -> bool {
        is_active_directory(self.stored)
    }

    pub(crate) const fn name(&self) -> &'a str {
        self.name
    }

    fn default_value(&self, parameter: &str) -> &'static str {
        let kind = self.stored.kind;
        let default =
            fields::by_key(fields::resolver::fields(kind), parameter).map_or("", Field::default_value);
        fields::resolver::implied_value(kind, parameter).unwrap_or(default)
    }

    /// Returns the trimmed parameter, or an empty string if it is absent.
    pub(crate) fn text(&self, parameter: &'static str) -> &'a str {
        match self.stored.parameters.get(parameter) {
            Some(Parameter::Plain(text)) => text.trim(),
            Some(Parameter::Secret(_)) | None => "",
        }
    }

    /// Returns a parameter that must not be empty.
    pub(crate) fn required(&self, parameter: &'static str) -> Result<&'a str, DefinitionError> {
        Some(self.text(parameter)).filter(|text| !text.is_empty()).ok_or(DefinitionError::Missing(parameter))
    }

    /// Reads a boolean. An invalid value is treated as absent.
    pub(crate) fn flag(&self, parameter: &'static str) -> bool {
        parse_bool(self.text(parameter))
            .or_else(|| parse_bool(self.default_value(parameter)))
            .unwrap_or(false)
    }

    /// Reads a limit. Zero and negative values mean unlimited.
    pub(crate) fn limit(&self, parameter: &'static str) -> Result<i32, DefinitionError> {
        let text = match self.text(parameter) {
            "" => self.default_value(parameter),
            text => text,
        };
        text.parse::<i32>()
            .map(|number| number.max(0))
            .map_err(|_| DefinitionError::invalid(parameter, format!("'{text}' is not a whole number")))
    }

    /// Reads a JSON object of strings, which may be absent.
    pub(super) fn mapping(
        &self,
        parameter: &'static str,
    ) -> Result<BTreeMap<String, String>, DefinitionError> {
        match self.text(parameter) {
            "" => Ok(BTreeMap::new()),
            text => serde_json::from_str(text).map_err(|_| {
                DefinitionError::invalid(parameter, "expected a JSON object whose values are strings")
            }),
        }
    }

    /// Decrypts a secret parameter. Returns an empty secret if it is absent.
    pub(crate) fn secret(&self, parameter: &'static str) -> Result<SecretText, DefinitionError> {
        Ok(SecretText::new(String::from_utf8_lossy(&self.secret_bytes(parameter)?).into_owned()))
    }

    pub(super) fn secret_bytes(
        &self,
        parameter: &'static str,
    ) -> Result<Zeroizing<Vec<u8>>, DefinitionError> {
        match self.stored.parameters.get(parameter) {
            Some(Parameter::Secret(sealed)) => self
                .keyring
                .open(Purpose::Resolver, &format!("{}/{parameter}", self.name), sealed)
                .map_err(|error| DefinitionError::Sealed(parameter, error)),
            Some(Parameter::Plain(text)) => Ok(Zeroizing::new(text.as_bytes().to_vec())),
            None => Ok(Zeroizing::default()),
        }
    }

    pub(crate) fn misconfigured(&self, error: DefinitionError) -> ResolverError {
        let cause = match error {
            DefinitionError::Invalid { parameter: "BINDPW", .. } => FailureCause::CredentialsRefused,
            DefinitionError::Invalid { parameter: "CACERTIFICATE", .. } => FailureCause::CertificateInvalid,
            DefinitionError::Invalid { .. } | DefinitionError::Missing(_) | DefinitionError::Sealed(..) => {
                FailureCause::Other
            }
        };
        ResolverError { is_misconfigured: true, ..ResolverError::unavailable(self.name, cause, error) }
    }
}
