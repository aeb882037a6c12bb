//! Reads the definition of a resolver: parameters with LinOTP's names, decrypting the secret ones.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use tessera_core::facts::ResolverRef;
use tessera_core::fields::{self, Field};
use tessera_core::record::{Parameter, ResolverV1};
use tessera_core::resolver_failure::FailureCause;
use tessera_core::resolver_name::is_active_directory;
use tessera_core::secret::{Keyring, Purpose, SealError, SecretText};
use tessera_core::settings::parse_word;

use super::ResolverError;

/// Stands for the node's root directory in a file name.
const ROOT_PLACEHOLDER: &str = "%(here)s";

/// The file a parameter names; a relative name is relative to the node's root directory.
pub(super) fn file_path(root_dir: &Path, name: &str) -> PathBuf {
    root_dir.join(name.trim().replace(ROOT_PLACEHOLDER, &root_dir.to_string_lossy()))
}

/// Why a definition cannot be used.
#[derive(Debug, thiserror::Error)]
pub(crate) enum DefinitionError {
    #[error("missing parameter {0}")]
    Missing(&'static str),
    #[error("parameter {parameter}: {problem}")]
    Invalid { parameter: &'static str, problem: String },
    #[error("parameter {0} cannot be opened with the keys of this node")]
    Sealed(&'static str, #[source] SealError),
}

impl DefinitionError {
    pub(super) fn invalid(parameter: &'static str, problem: impl Into<String>) -> Self {
        Self::Invalid { parameter, problem: problem.into() }
    }
}

/// A definition with the keys its secrets are sealed under.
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

    /// Attributes that policies use.
    pub(super) const fn attributes(&self) -> &'a [Box<str>] {
        self.attributes
    }

    /// Whether the core expects the status of each account from this resolver.
    pub(super) fn has_account_status(&self) -> bool {
        is_active_directory(self.stored)
    }

    /// Name of the resolver.
    pub(crate) const fn name(&self) -> &'a str {
        self.name
    }

    /// The default of a parameter, from the field table.
    fn default(&self, parameter: &str) -> &'static str {
        fields::by_key(fields::resolver::fields(self.stored.kind), parameter).map_or("", Field::default_value)
    }

    /// A parameter, trimmed; empty if it is absent.
    pub(crate) fn text(&self, parameter: &'static str) -> &'a str {
        match self.stored.parameters.get(parameter) {
            Some(Parameter::Plain(text)) => text.trim(),
            Some(Parameter::Secret(_)) | None => "",
        }
    }

    /// A parameter that may not be empty.
    pub(crate) fn required(&self, parameter: &'static str) -> Result<&'a str, DefinitionError> {
        Some(self.text(parameter)).filter(|text| !text.is_empty()).ok_or(DefinitionError::Missing(parameter))
    }

    /// A switch; a value that is neither on nor off counts as absent.
    pub(crate) fn switch(&self, parameter: &'static str) -> bool {
        parse_word(self.text(parameter)).or_else(|| parse_word(self.default(parameter))).unwrap_or(false)
    }

    /// A limit; 0 and negative values mean none.
    pub(crate) fn limit(&self, parameter: &'static str) -> Result<i32, DefinitionError> {
        let text = match self.text(parameter) {
            "" => self.default(parameter),
            text => text,
        };
        text.parse::<i32>()
            .map(|number| number.max(0))
            .map_err(|_| DefinitionError::invalid(parameter, format!("'{text}' is not a whole number")))
    }

    /// A secret parameter; empty if it is absent.
    pub(crate) fn secret(&self, parameter: &'static str) -> Result<SecretText, DefinitionError> {
        let sealed = match self.stored.parameters.get(parameter) {
            Some(Parameter::Secret(sealed)) => sealed,
            Some(Parameter::Plain(text)) => return Ok(SecretText::from(&**text)),
            None => return Ok(SecretText::from("")),
        };
        let opened = self
            .keyring
            .open(Purpose::Resolver, &format!("{}/{parameter}", self.name), sealed)
            .map_err(|error| DefinitionError::Sealed(parameter, error))?;
        Ok(SecretText::new(String::from_utf8_lossy(&opened).into_owned()))
    }

    /// The error as users of the resolver see it.
    pub(crate) fn unusable(&self, error: DefinitionError) -> ResolverError {
        let cause = match error {
            DefinitionError::Invalid { parameter: "BINDPW", .. } => FailureCause::CredentialsRefused,
            DefinitionError::Invalid { parameter: "CACERTIFICATE", .. } => FailureCause::CertificateInvalid,
            DefinitionError::Invalid { .. } | DefinitionError::Missing(_) | DefinitionError::Sealed(..) => {
                FailureCause::Other
            }
        };
        ResolverError::Misconfigured { resolver: self.name.to_owned(), cause, source: Arc::new(error) }
    }
}
