//! The configuration fields of each kind of resolver and provider.
//!
//! The tables in [`resolver`] and [`provider`] are the single source of keys, types and defaults for validation, the
//! connectors, the admin forms, the CLI's prompts and configuration files. Keys are LinOTP's, and words are ours.

pub mod ignored_settings;
pub mod number_format;
pub mod provider;
pub mod proxy;
#[cfg(test)]
mod reference;
pub mod resolver;
pub mod resolver_type;
pub mod secret_masking;
pub mod transport;

use serde_json::Value;
use tessera_texts::Label;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FieldType {
    /// One line of text.
    Text,
    /// Several lines of text, such as a PEM certificate.
    Multiline,
    Number,
    Switch,
    /// A value that is stored encrypted and never shown.
    Secret,
    /// A JSON object whose values are strings.
    Mapping,
    Json,
    /// A text field for which forms suggest these values.
    Choice(&'static [&'static str]),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Presence {
    Required,
    MayBeEmpty,
    /// The field is optional and falls back to this default, which may be empty.
    Optional(&'static str),
}

/// What a field is for, independent of its key, which varies by resolver or provider type.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    /// The host name or URL of the server.
    Server,
    Account,
    Password,
    Sender,
    StartTls,
    /// The setting that enables implicit TLS, as opposed to STARTTLS.
    ImplicitTls,
    CaCertificate,
    ClientCertificate,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Field {
    /// The parameter name. Nested provider settings use dot notation.
    pub key: &'static str,
    /// The field's name in a configuration file, which follows the command's option. Empty if only `--set` reaches it.
    pub word: &'static str,
    pub value_type: FieldType,
    /// Whether the field is required and, if it is optional, its default value.
    pub presence: Presence,
    /// The field's role, if other resolver or provider types have an equivalent field.
    pub role: Option<Role>,
    /// Whether the field is rarely changed. Forms collapse such fields, and the CLI does not prompt for them.
    pub is_advanced: bool,
    /// Whether changing the field could leak the provider's secrets, as with the server address, proxy or TLS settings.
    pub is_destination: bool,
    pub label: Label,
    /// An explanation or example; may be empty.
    pub help: Label,
    /// Further Markdown text for the manual's reference pages; may be empty. Forms do not show it.
    pub details: &'static str,
}

impl Field {
    const fn new(key: &'static str, value_type: FieldType, label: Label) -> Self {
        Self {
            key,
            word: "",
            value_type,
            presence: Presence::Optional(""),
            role: None,
            is_advanced: false,
            is_destination: false,
            label,
            help: Label::EMPTY,
            details: "",
        }
    }

    const fn required(self) -> Self {
        Self { presence: Presence::Required, ..self }
    }

    const fn may_be_empty(self) -> Self {
        Self { presence: Presence::MayBeEmpty, ..self }
    }

    const fn with_default(self, default: &'static str) -> Self {
        Self { presence: Presence::Optional(default), ..self }
    }

    const fn role(self, role: Role) -> Self {
        let is_destination =
            matches!(role, Role::Server | Role::StartTls | Role::ImplicitTls | Role::CaCertificate);
        let word = match role {
            Role::Server => "server",
            Role::Account => "account",
            Role::Password => "secret",
            Role::Sender => "from",
            Role::CaCertificate => "ca_certificate",
            Role::ClientCertificate => "client_certificate",
            Role::StartTls | Role::ImplicitTls => "",
        };
        Self { role: Some(role), word, is_destination, ..self }
    }

    const fn word(self, word: &'static str) -> Self {
        Self { word, ..self }
    }

    const fn mark_as_destination(self) -> Self {
        Self { is_destination: true, ..self }
    }

    const fn advanced(self) -> Self {
        Self { is_advanced: true, ..self }
    }

    const fn help(self, help: Label) -> Self {
        Self { help, ..self }
    }

    const fn details(self, details: &'static str) -> Self {
        Self { details, ..self }
    }

    /// Returns the word, or else the key.
    #[must_use]
    pub const fn name(&self) -> &'static str {
        if self.word.is_empty() { self.key } else { self.word }
    }

    /// Returns the command's option for a plain value.
    #[must_use]
    pub fn option(&self) -> String {
        format!("--{}", self.word.replace('_', "-"))
    }

    /// Returns the default value, or an empty string if there is none.
    #[must_use]
    pub const fn default_value(&self) -> &'static str {
        if let Presence::Optional(default) = self.presence { default } else { "" }
    }

    /// Returns true if the value must never be shown.
    #[must_use]
    pub const fn is_secret(&self) -> bool {
        matches!(self.value_type, FieldType::Secret)
    }
}

#[must_use]
pub fn by_key(fields: &'static [Field], key: &str) -> Option<&'static Field> {
    fields.iter().find(|field| field.key == key)
}

#[must_use]
pub fn by_role(fields: &'static [Field], role: Role) -> Option<&'static Field> {
    fields.iter().find(|field| field.role == Some(role))
}

/// Returns true if `config` has a non-empty value for `key`.
#[must_use]
pub fn is_set(config: &Value, key: &str) -> bool {
    config.get(key).is_some_and(|value| !is_empty(value))
}

fn is_empty(value: &Value) -> bool {
    value.is_null() || value.as_str().is_some_and(|text| text.trim().is_empty())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::configuration::fields::secret_masking::mask;
    use crate::message::provider_class::ProviderClass;
    use crate::resolver::resolver_name::KINDS;

    #[test]
    fn keys_words_and_roles_are_unique_and_credential_fields_are_paired() {
        let resolvers = KINDS.map(|(kind, ..)| resolver::fields(kind));
        for fields in ProviderClass::all().map(provider::fields).chain(resolvers) {
            for field in fields {
                assert_eq!(by_key(fields, field.key), Some(field));
                assert_eq!(
                    fields.iter().filter(|other| other.name() == field.name()).count(),
                    1,
                    "{field:?}"
                );
                assert!(field.role.is_none_or(|role| by_role(fields, role) == Some(field)), "{field:?}");
            }
            assert_eq!(by_role(fields, Role::Password).is_some(), by_role(fields, Role::Account).is_some());
        }
    }

    #[test]
    fn replies_mask_exactly_the_secret_and_free_form_fields_of_providers() {
        for field in ProviderClass::all().flat_map(provider::fields) {
            let is_hidden = !mask(&mut serde_json::json!({ field.key: "value" })).is_empty();
            let is_free_form = matches!(field.value_type, FieldType::Mapping | FieldType::Json);
            assert_eq!(field.is_secret() || is_free_form, is_hidden, "{}", field.key);
        }
    }
}
