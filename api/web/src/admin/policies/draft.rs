//! Parses the policy form. Values come from the guided editor, unless the corresponding raw text field was edited.

use tessera_api_http::params::Params;
use tessera_core::decide::system::policy::{PolicyField, PreviewPolicy, SetPolicy};
use tessera_core::policy::catalogue::{self, AllowedValues};
use tessera_core::policy::condition::client::RequestClient;
use tessera_core::policy::form::{Entry, entries, to_action_string};
use tessera_core::policy::import_export::export;
use tessera_core::policy::value::ValueType;
use tessera_core::policy::{Policy, PolicyFields, Scope};

/// The menu option that reveals a free-text input.
pub(crate) const OTHER_OPTION: &str = "…";

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct FieldError {
    /// The invalid policy field, or `None` if the error is in the dry run's client address.
    pub(crate) field: Option<PolicyField>,
    pub(crate) reason: String,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Draft {
    pub(crate) policy: SetPolicy,
    /// The stored policy as it was when the form was opened.
    pub(crate) original: String,
    pub(crate) is_new: bool,
    /// Whether the last action in the list has just been added.
    pub(crate) has_new_action: bool,
    pub(crate) action_query: String,
    /// The user and client address for the dry run.
    pub(crate) user: String,
    pub(crate) client: String,
    pub(crate) errors: Vec<FieldError>,
}

fn to_request(name: &str, fields: &PolicyFields) -> SetPolicy {
    let some = |text: &str| Some(text.to_owned());
    SetPolicy {
        name: some(name),
        scope: some(&fields.scope),
        action: some(&fields.action),
        user: some(&fields.user),
        realm: some(&fields.realm),
        client: some(&fields.client),
        time: some(&fields.time),
        active: some(if fields.active { "True" } else { "False" }),
        ..SetPolicy::default()
    }
}

impl Draft {
    pub(crate) fn from_policy(policy: &Policy) -> Self {
        Self {
            policy: to_request(policy.name.as_str(), &policy.fields),
            original: export([policy]),
            ..Self::default()
        }
    }

    pub(crate) fn copy(fields: &PolicyFields, name: &str) -> Self {
        Self { policy: to_request(name, fields), is_new: true, ..Self::default() }
    }

    /// Creates a draft with the given action. It applies to all users if that is the scope's default.
    pub(crate) fn from_template(scope: &str, action: &str, name: &str) -> Self {
        let empty_means_all = Scope::named(scope).is_some_and(Scope::empty_means_wildcard);
        let fields = PolicyFields {
            active: true,
            scope: scope.into(),
            action: action.into(),
            realm: "*".into(),
            user: if empty_means_all { "*".into() } else { "".into() },
            client: "*".into(),
            time: "* * * * * *;".into(),
        };
        Self::copy(&fields, name)
    }

    /// Reads a submitted form. `name` is set when an existing policy is being edited.
    pub(crate) fn from_form(params: &Params, name: Option<&str>) -> Self {
        let form = FormFields(params);
        let text = |name: &str| params.text(name).unwrap_or_default().to_owned();
        let mut errors = Vec::new();
        let scope = form.text("scope", |value| value);
        let parsed_scope = Scope::named(&scope);
        let empty_means_all = parsed_scope.is_some_and(Scope::empty_means_wildcard);
        let or_wildcard =
            |submitted: Option<&str>, value: String, fill_empty: bool| match submitted.map(str::trim) {
                None => value,
                Some("") if fill_empty => "*".to_owned(),
                Some(submitted) => submitted.to_owned(),
            };
        let action =
            form.text("action", |value| match to_action_string(parsed_scope, &value, &form.actions()) {
                Ok(column) => column,
                Err(problem) => {
                    let position = Some(PolicyField::Action(problem.0.as_str().into()));
                    errors.push(FieldError { field: position, reason: problem.to_string() });
                    value
                }
            });
        let client = text("try_client");
        if RequestClient::parse(&client).is_none() {
            let reason = format!("'{}' is not a valid IP address or nas:IDENTIFIER", client.trim());
            errors.push(FieldError { field: None, reason });
        }
        let policy = SetPolicy {
            name: Some(name.map_or_else(|| text("name").trim().to_owned(), str::to_owned)),
            action: Some(action),
            user: Some(form.text("user", |value| or_wildcard(params.text("who"), value, empty_means_all))),
            realm: Some(form.text("realm", |value| form.selected_value("where", "wheres").unwrap_or(value))),
            client: Some(
                form.text("client", |value| or_wildcard(params.text("from"), value, scope != "notification")),
            ),
            time: Some(form.text("time", |value| form.selected_value("when", "whens").unwrap_or(value))),
            active: Some(form.text("active", |value| value)),
            scope: Some(scope),
            ..SetPolicy::default()
        };

        Self {
            policy,
            original: text("seen"),
            is_new: name.is_none(),
            has_new_action: params.has("add"),
            action_query: text("find"),
            user: text("try_user"),
            client,
            errors,
        }
    }

    pub(crate) fn name(&self) -> String {
        self.policy.name.clone().unwrap_or_default()
    }

    pub(crate) fn dry_run(&self) -> PreviewPolicy {
        PreviewPolicy {
            policy: self.policy.clone(),
            is_new: self.is_new,
            user: self.user.clone(),
            client: RequestClient::parse(&self.client).unwrap_or_default(),
        }
    }
}

struct FormFields<'a>(&'a Params);

/// Converts the CRLF line endings that browsers submit.
fn normalize_newlines(text: &str) -> String {
    text.replace("\r\n", "\n")
}

impl FormFields<'_> {
    /// Returns the contents of the raw text field if the user edited that field. Otherwise calls `sentence` to get the
    /// guided editor's value.
    fn text(&self, name: &str, sentence: impl FnOnce(String) -> String) -> String {
        let read = |prefix: &str| self.0.text(&format!("{prefix}.{name}")).map(normalize_newlines);
        let original = read("s").unwrap_or_default();
        match read("t") {
            Some(typed) if typed != original => typed,
            Some(_) | None => sentence(original),
        }
    }

    /// Returns the selected option, or the free-text value if "other" was selected.
    fn selected_value(&self, menu: &str, field: &str) -> Option<String> {
        let chosen = self.0.text(menu)?;
        let text = if chosen == OTHER_OPTION { self.0.text(field).unwrap_or_default() } else { chosen };
        Some(text.trim().to_owned())
    }

    /// Returns the action list, updated if the add or remove button was clicked.
    fn actions(&self) -> Vec<Entry> {
        let drop_index = self.0.text("drop").and_then(|position| position.parse().ok());
        let fields = self.0.iter().filter_map(|(name, value)| {
            let (position, key) = name.strip_prefix("do.")?.split_once('.')?;
            Some((
                position.parse::<usize>().ok()?,
                Entry { key: key.to_owned(), value: normalize_newlines(value) },
            ))
        });
        let mut fields: Vec<_> = fields.filter(|(position, _)| Some(*position) != drop_index).collect();
        fields.sort_by_key(|(position, _)| *position);
        let scope = self.0.text("s.scope").and_then(Scope::named);
        let added =
            self.0.text("add").map(|key| Entry { key: key.to_owned(), value: initial_value(scope, key) });
        fields.into_iter().map(|(_, entry)| entry).chain(added).collect()
    }
}

fn initial_value(scope: Option<Scope>, key: &str) -> String {
    let Some(definition) = scope.and_then(|scope| catalogue::find(scope, key)) else {
        return "true".to_owned();
    };
    match (definition.values, definition.kind) {
        (AllowedValues::OneOf(list), _) => list.first().copied().unwrap_or_default().to_owned(),
        (AllowedValues::Range(least, _), _) => least.max(1).to_string(),
        (AllowedValues::ListOf(_), _) | (AllowedValues::Any, ValueType::Text | ValueType::Set) => {
            String::new()
        }
        (AllowedValues::Any, ValueType::Bool) => "true".to_owned(),
        (AllowedValues::Any, ValueType::Int) => "1".to_owned(),
        (AllowedValues::Any, ValueType::IntOrDuration) => "1d".to_owned(),
    }
}

/// Returns the policy's actions, or none if they are invalid.
pub(crate) fn actions_of(policy: &Policy) -> Vec<Entry> {
    entries(policy.scope, &policy.fields.action).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use tessera_api_http::params::{BodyKind, decode};

    use super::*;

    /// Submits the form for `otppin=1, smstext='a, b'` in realm `office`, with `changes` applied.
    fn submit(changes: &[(&str, &str)]) -> Draft {
        let mut fields = vec![
            ("who", ""),
            ("where", "office"),
            ("wheres", ""),
            ("from", ""),
            ("when", "* * * * * *;"),
            ("whens", ""),
            ("do.0.otppin", "1"),
            ("do.1.smstext", "a, b"),
        ];
        for (name, value) in [
            ("scope", "authentication"),
            ("action", "otppin=1, smstext='a, b'"),
            ("user", "*"),
            ("realm", "office"),
            ("client", "*"),
            ("time", "* * * * * *;"),
            ("active", "True"),
        ] {
            fields.push((&*Box::leak(format!("s.{name}").into_boxed_str()), value));
            fields.push((&*Box::leak(format!("t.{name}").into_boxed_str()), value));
        }
        fields.retain(|(name, _)| !changes.iter().any(|(changed, _)| changed == name));
        fields.extend(changes);
        let mut form = form_urlencoded::Serializer::new(String::new());
        form.extend_pairs(fields);
        Draft::from_form(&decode(None, BodyKind::Form, form.finish().as_bytes()).unwrap(), Some("p"))
    }

    #[test]
    fn preserves_unedited_fields() {
        let policy = submit(&[]).policy;
        assert_eq!(policy.action.as_deref(), Some("otppin=1, smstext='a, b'"));
        assert_eq!((policy.user.as_deref(), policy.realm.as_deref()), (Some("*"), Some("office")));
        assert_eq!((policy.client.as_deref(), policy.active.as_deref()), (Some("*"), Some("True")));
    }

    #[test]
    fn raw_text_overrides_sentence_editor() {
        let action = |changes: &[(&str, &str)]| submit(changes).policy.action.unwrap();
        assert_eq!(action(&[("do.0.otppin", "2")]), "otppin=2, smstext='a, b'");
        assert_eq!(action(&[("drop", "0")]), "smstext='a, b'");
        assert_eq!(action(&[("add", "autosms")]), "otppin=1, smstext='a, b', autosms");
        assert_eq!(action(&[("do.0.otppin", "2"), ("t.action", "passthru")]), "passthru");
        let policy =
            submit(&[("who", "eve"), ("where", OTHER_OPTION), ("wheres", "a, b"), ("from", "10.0.0.0/8")])
                .policy;
        assert_eq!((policy.user.as_deref(), policy.realm.as_deref()), (Some("eve"), Some("a, b")));
        assert_eq!(policy.client.as_deref(), Some("10.0.0.0/8"));
        let both = submit(&[("do.1.smstext", "it's \"x\"")]);
        assert_eq!(
            both.errors.first().map(|error| &error.field),
            Some(&Some(PolicyField::Action("smstext".into())))
        );
        assert_eq!(submit(&[("try_client", "vpn")]).errors.len(), 1);
        assert!(submit(&[("try_client", "10.0.0.1 nas:vpn")]).dry_run().client.nas.is_some());
    }
}
