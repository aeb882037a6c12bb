//! Converts provider settings between JSON and form fields.

use serde_json::{Map, Value, json};
use tessera_core::configuration::fields::is_set;
use tessera_core::configuration::fields::provider::{OAUTH_CLIENT_SECRET, OAUTH_URL, key_of};
use tessera_core::configuration::fields::transport::{Encryption, tls_switch};
use tessera_core::configuration::fields::{Field, FieldType, Presence, Role};
use tessera_core::message::provider_class::ProviderClass;
use tessera_core::secret::url_password::{SECRET_MASK, with_masked_password};

use super::fields::{ENCRYPTION, fields_of};
use super::form::{self, FormValues};
use crate::admin::forms::switch_value;
use crate::prelude::*;

pub(crate) fn default_config(kind: ProviderClass) -> Value {
    match kind {
        ProviderClass::HttpSms => json!({ "SMS_PHONENUMBER_KEY": "phone", "SMS_TEXT_KEY": "sms" }),
        ProviderClass::RestSms => json!({
            "PAYLOAD": { "text": "<message>", "to": "<phone>" }, "SMS_PHONENUMBER_KEY": "to", "SMS_TEXT_KEY": "text",
        }),
        ProviderClass::SmtpEmail => json!({ "START_TLS": true }),
        ProviderClass::SmtpSms => json!({ "start_tls": true }),
        ProviderClass::SmppSms => json!({ "use_ssl": true }),
        ProviderClass::TwilioSms
        | ProviderClass::VonageSms
        | ProviderClass::DeviceSms
        | ProviderClass::FileSms
        | ProviderClass::CustomVoice
        | ProviderClass::DefaultPush => json!({}),
    }
}

pub(crate) struct Draft {
    /// The settings as JSON, including newly entered passwords. Stored passwords are masked with asterisks.
    pub(crate) config: String,
    pub(crate) problem: Option<Refusal>,
    values: FormValues,
    /// Whether the raw JSON was edited.
    pub(crate) is_raw_edit: bool,
}

impl Draft {
    /// Reads a submitted form. The raw JSON takes precedence over the fields if it was edited.
    pub(crate) fn read(kind: ProviderClass, params: &Params) -> Self {
        let submitted = params.text("config").unwrap_or_default();
        let original = params.text("seen").and_then(|original| serde_json::from_str(original).ok());
        let original: Value = original.unwrap_or_else(|| json!({}));
        let text: Option<Value> = serde_json::from_str(submitted).ok();
        let is_raw_edit = text.as_ref() != Some(&original) && !submitted.trim().is_empty();
        let (config, displayed, problem) = match text {
            Some(text) if is_raw_edit => (text.to_string(), text, None),
            // Keep invalid JSON as it is, so that validation later reports the syntax error and its position.
            None if is_raw_edit => (submitted.to_owned(), original, None),
            Some(_) | None => {
                let (form_values, problem) = apply_fields(kind, original, params);
                (form_values.to_string(), form_values, problem)
            }
        };
        let mut form_values = form(kind, &without_passwords(&displayed));
        let pretty_json =
            serde_json::from_str(submitted).map(|text: Value| pretty_json(&without_passwords(&text)));
        form_values.json = pretty_json.unwrap_or_else(|_| redact_secret_lines(submitted));
        Self { config, problem, values: form_values, is_raw_edit }
    }

    /// Returns the submitted values without passwords, for redisplay. Later edits are compared against `stored`.
    pub(crate) fn redisplay(self, stored: &Value) -> FormValues {
        let json = if self.is_raw_edit { self.values.json } else { pretty_json(stored) };
        FormValues { json, original_json: stored.to_string(), ..self.values }
    }
}

pub(crate) fn form(kind: ProviderClass, config: &Value) -> FormValues {
    let value = |field: &Field| {
        let text = text(kind, config, field);
        match (field.is_secret(), text.as_str()) {
            (false, _) => form::Value::Text(text),
            (true, "")
                if find(config, field.key).is_some()
                    && fits_login_method(field, is_set(config, OAUTH_URL.key)) =>
            {
                form::Value::MustReenter
            }
            (true, "") => form::Value::Text(text),
            (true, _) => form::Value::Stored,
        }
    };
    FormValues {
        values: fields_of(kind).map(|field| (field.key, value(&field))).collect(),
        json: pretty_json(config),
        original_json: config.to_string(),
    }
}

/// Returns the first setting without which the provider cannot deliver. The API accepts such settings, as LinOTP's does.
pub(crate) fn missing_setting(kind: ProviderClass, config: &str) -> Option<&'static str> {
    let config: Value = serde_json::from_str(config).ok()?;
    // The default sender is an address at example.com.
    let is_required = |field: &Field| {
        field.presence == Presence::Required
            || (kind == ProviderClass::SmtpEmail && field.role == Some(Role::Sender))
    };
    let is_empty =
        |field: &Field| find(&config, field.key).is_none_or(|value| to_plain_text(value).trim().is_empty());
    fields_of(kind).filter(is_required).find(is_empty).map(|field| field.key)
}

/// Returns true if the login method needs this secret field: the client secret for OAuth, or the password otherwise.
fn fits_login_method(secret: &Field, uses_oauth: bool) -> bool {
    (secret.key == OAUTH_CLIENT_SECRET.key) == uses_oauth
}

fn pretty_json(config: &Value) -> String {
    serde_json::to_string_pretty(config).unwrap_or_default()
}

/// Looks up a value by its dot-separated path.
fn find<'c>(config: &'c Value, name: &str) -> Option<&'c Value> {
    name.split('.').try_fold(config, |parent, part| parent.get(part)).filter(|value| !value.is_null())
}

fn is_flag_enabled(config: &Value, name: &str) -> bool {
    match config.get(name) {
        Some(Value::Bool(on)) => *on,
        Some(Value::String(text)) => text.trim().eq_ignore_ascii_case("true"),
        _ => false,
    }
}

fn to_plain_text(value: &Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), str::to_owned)
}

fn text(kind: ProviderClass, config: &Value, field: &Field) -> String {
    match (field.value_type, find(config, field.key)) {
        _ if field.key == ENCRYPTION => match Encryption::of(kind, config) {
            Encryption::Implicit => "tls".to_owned(),
            Encryption::StartTls => "starttls".to_owned(),
            Encryption::None => "none".to_owned(),
        },
        _ if tls_switch(kind) == Some(field.key) => {
            switch_value(Encryption::of(kind, config) != Encryption::None).to_owned()
        }
        (FieldType::Switch, _) => switch_value(is_flag_enabled(config, field.key)).to_owned(),
        // HTTP methods and authentication schemes are case-insensitive.
        (FieldType::Choice(all), Some(value)) => {
            let value = to_plain_text(value);
            let choice = all.iter().find(|choice| choice.eq_ignore_ascii_case(&value));
            choice.map_or(value, |choice| (*choice).to_owned())
        }
        (FieldType::Choice(_), None) => field.default_value().to_owned(),
        (_, None) => String::new(),
        (FieldType::Mapping, Some(Value::Object(members))) => {
            let lines: Vec<String> =
                members.iter().map(|(name, value)| format!("{name}: {}", to_plain_text(value))).collect();
            lines.join("\n")
        }
        (FieldType::Json, Some(value)) if !value.is_string() => pretty_json(value),
        (_, Some(value)) => to_plain_text(value),
    }
}

/// Applies the form fields to the settings. Unchanged values keep their original JSON representation.
fn apply_fields(kind: ProviderClass, mut config: Value, params: &Params) -> (Value, Option<Refusal>) {
    let mut problem = None;
    for field in fields_of(kind) {
        let Some(input) = params.text(field.key) else { continue };
        let input = input.replace("\r\n", "\n");
        let input = input.trim();
        if field.is_secret() {
            let has_account =
                params.text(key_of(kind, Role::Account)).is_none_or(|account| !account.trim().is_empty());
            let uses_oauth = params
                .text(OAUTH_URL.key)
                .map_or(is_set(&config, OAUTH_URL.key), |url| !url.trim().is_empty());
            let is_needed = fits_login_method(&field, uses_oauth) && (uses_oauth || has_account);
            match (input, is_needed) {
                ("", true) => {}
                ("", false) => set_at_path(&mut config, field.key, None),
                _ => set_at_path(&mut config, field.key, Some(Value::from(input))),
            }
            continue;
        }
        if input == text(kind, &config, &field).trim() {
            continue;
        }
        if field.key == ENCRYPTION {
            set_at_path(
                &mut config,
                key_of(kind, Role::StartTls),
                (input != "tls").then_some(Value::Bool(input == "starttls")),
            );
            set_at_path(
                &mut config,
                key_of(kind, Role::ImplicitTls),
                (input == "tls").then_some(Value::Bool(true)),
            );
            continue;
        }
        let value = read(&field, input, find(&config, field.key)).unwrap_or_else(|refusal| {
            problem.get_or_insert(refusal);
            Some(Value::String(redact_secret_lines(input)))
        });
        set_at_path(&mut config, field.key, value);
    }
    (config, problem)
}

/// Parses a submitted value. Returns `None` if the field was cleared.
fn read(field: &Field, input: &str, before: Option<&Value>) -> Result<Option<Value>, Refusal> {
    if input.is_empty() {
        return Ok(None);
    }
    Ok(Some(match field.value_type {
        FieldType::Switch => Value::Bool(input == switch_value(true)),
        FieldType::Number => Value::from(
            input
                .parse::<u16>()
                .map_err(|_| invalid_param(field.key, text!(provider_expected_whole_number_up)))?,
        ),
        FieldType::Mapping => {
            let mut members = Map::new();
            for line in input.lines().filter(|line| !line.trim().is_empty()) {
                let (name, value) = line
                    .split_once(':')
                    .ok_or_else(|| invalid_param(field.key, text!(provider_each_line_needs_name)))?;
                let (name, value) = (name.trim(), value.trim());
                let existing = before
                    .and_then(|before| before.get(name))
                    .filter(|existing| to_plain_text(existing) == value);
                members.insert(name.to_owned(), existing.cloned().unwrap_or_else(|| Value::from(value)));
            }
            Value::Object(members)
        }
        FieldType::Json => serde_json::from_str(input).map_err(|error| {
            let (line, column) = (error.line(), error.column());
            invalid_param(field.key, format!("invalid JSON (line {line}, column {column})"))
        })?,
        FieldType::Text | FieldType::Multiline | FieldType::Choice(_) | FieldType::Secret => {
            Value::from(input)
        }
    }))
}

/// Sets or removes the value at a dot-separated path.
fn set_at_path(config: &mut Value, name: &str, value: Option<Value>) {
    let (parent, name) = match name.split_once('.') {
        Some((object, member)) => {
            let Some(config) = config.as_object_mut() else { return };
            (config.entry(object).or_insert_with(|| json!({})), member)
        }
        None => (config, name),
    };
    let Some(members) = parent.as_object_mut() else { return };
    match value {
        Some(value) => drop(members.insert(name.to_owned(), value)),
        None => drop(members.remove(name)),
    }
}

/// Clears newly entered passwords, which must not be sent back to the browser. Stored values arrive masked, so the rest
/// is the administrator's own input, which has to survive a test or an error.
fn without_passwords(config: &Value) -> Value {
    clear_passwords(config, false)
}

fn clear_passwords(value: &Value, in_secret: bool) -> Value {
    match value {
        Value::Object(members) => members
            .iter()
            .map(|(name, member)| (name.clone(), clear_passwords(member, in_secret || is_secret(name))))
            .collect(),
        Value::Array(elements) => {
            elements.iter().map(|element| clear_passwords(element, in_secret)).collect()
        }
        Value::String(_) | Value::Number(_) if in_secret && value != SECRET_MASK => "".into(),
        Value::String(text) if text.contains("PRIVATE KEY-----") => "".into(),
        Value::String(text) => with_masked_password(text).unwrap_or_else(|| text.clone()).into(),
        Value::Null | Value::Bool(_) | Value::Number(_) => value.clone(),
    }
}

fn is_secret(name: &str) -> bool {
    let name = name.to_lowercase().replace(['-', '_'], "");
    ["passw", "pwd", "secret", "token", "authorization", "apikey", "xauth"]
        .iter()
        .any(|part| name.contains(part))
}

/// Redacts unparsable text by removing the value from every line that contains the name of a secret setting.
fn redact_secret_lines(text: &str) -> String {
    let line = |line: &str| match line.split_once(':') {
        Some((name, value)) if is_secret(line) && !value.contains(SECRET_MASK) => format!("{name}: "),
        _ => line.to_owned(),
    };
    text.lines().map(line).collect::<Vec<_>>().join("\n")
}

#[cfg(test)]
mod tests {
    use tessera_api_http::params::{BodyKind, decode};

    use super::*;

    fn submit(kind: ProviderClass, original: &Value, fields: &[(&str, &str)]) -> Draft {
        let config = pretty_json(original).replace('\n', "\r\n");
        let mut body = form_urlencoded::Serializer::new(String::new());
        body.append_pair("seen", &original.to_string());
        if fields.iter().all(|(name, _)| *name != "config") {
            body.append_pair("config", &config);
        }
        body.extend_pairs(fields);
        Draft::read(kind, &decode(None, BodyKind::Form, body.finish().as_bytes()).unwrap())
    }

    fn config(draft: &Draft) -> Value {
        serde_json::from_str(&draft.config).unwrap()
    }

    #[test]
    fn unedited_form_changes_nothing() {
        let original = json!({
            "URL": "https://gw.example/", "USERNAME": "otp", "PASSWORD": SECRET_MASK, "MSISDN": "True", "HTTP_Method": "get",
            "PARAMETER": {"a": 1, "b": "x: y"}, "HEADERS": {"Authorization": SECRET_MASK}, "SERVER_CERTIFICATE": false, "own": [1],
        });
        let form = form(ProviderClass::HttpSms, &original);
        let fields: Vec<(&str, &str)> = form
            .values
            .iter()
            .map(|(name, value)| match value {
                form::Value::Text(text) => (*name, text.as_str()),
                form::Value::Stored | form::Value::MustReenter => (*name, ""),
            })
            .collect();
        let draft = submit(ProviderClass::HttpSms, &original, &fields);
        assert_eq!((config(&draft), draft.problem), (original, None));
    }

    #[test]
    fn edited_json_overrides_fields() {
        let original =
            json!({"START_TLS": true, "SMTP_USER": "otp", "SMTP_PASSWORD": SECRET_MASK, "SMTP_PORT": 25});
        let fields = [
            ("SMTP_SERVER", " mail.example "),
            ("encryption", "tls"),
            ("SMTP_PORT", "465"),
            ("SMTP_USER", "otp"),
            ("SMTP_PASSWORD", ""),
        ];
        let expected = json!({
            "SMTP_SERVER": "mail.example", "USE_SSL": true, "SMTP_PORT": 465, "SMTP_USER": "otp", "SMTP_PASSWORD": SECRET_MASK,
        });
        assert_eq!(config(&submit(ProviderClass::SmtpEmail, &original, &fields)), expected);
        let without_account = [("SMTP_USER", ""), ("SMTP_PASSWORD", "")];
        let no_auth = json!({"START_TLS": true, "SMTP_PORT": 25});
        assert_eq!(config(&submit(ProviderClass::SmtpEmail, &original, &without_account)), no_auth);
        let text = [("SMTP_PORT", "465"), ("config", r#"{"SMTP_SERVER": "other"}"#)];
        assert_eq!(
            config(&submit(ProviderClass::SmtpEmail, &original, &text)),
            json!({"SMTP_SERVER": "other"})
        );
    }

    #[test]
    fn keeps_only_the_secret_of_the_chosen_login_method() {
        let url = "https://login.example/token";
        let original = json!({"SMTP_PASSWORD": SECRET_MASK, "OAUTH_CLIENT_SECRET": SECRET_MASK});
        for (url, expected) in [
            (url, json!({"OAUTH_URL": url, "OAUTH_CLIENT_SECRET": SECRET_MASK})),
            ("", json!({"SMTP_PASSWORD": SECRET_MASK})),
        ] {
            let fields = [("OAUTH_URL", url), ("SMTP_PASSWORD", ""), ("OAUTH_CLIENT_SECRET", "")];
            assert_eq!(config(&submit(ProviderClass::SmtpEmail, &original, &fields)), expected);
        }
    }

    #[test]
    fn supports_nested_settings() {
        let fields = [("twilioConfig.accountSid", "AC1"), ("twilioConfig.authToken", "geheim")];
        let expected = json!({"twilioConfig": {"accountSid": "AC1", "authToken": "geheim"}});
        assert_eq!(config(&submit(ProviderClass::CustomVoice, &json!({}), &fields)), expected);
    }

    #[test]
    fn never_echoes_passwords() {
        let original = json!({"URL": "https://gw.example/", "USERNAME": "me"});
        for fields in [
            vec![("USERNAME", "me"), ("PASSWORD", "geheim")],
            vec![("HEADERS", "X-Token: geheim\nX-Id: 7"), ("URL", "https://me:geheim@gw.example/")],
            vec![("HEADERS", "X-Token: geheim\nno colon")],
            vec![("config", r#"{"PASSWORD": "geheim"}"#)],
            vec![("config", "{\n\"PASSWORD\": \"geheim\",\n\"URL\"")],
        ] {
            let draft = submit(ProviderClass::HttpSms, &original, &fields);
            assert!(!format!("{:?}", draft.values).contains("geheim"), "{fields:?}: {:?}", draft.values);
        }
        let submitted =
            submit(ProviderClass::HttpSms, &original, &[("USERNAME", "me"), ("PASSWORD", "geheim")]);
        assert_eq!(submitted.values.values.get("PASSWORD"), Some(&form::Value::MustReenter));
        assert!(submitted.config.contains("geheim"));
    }

    #[test]
    fn reports_and_preserves_invalid_input() {
        for (name, text, problem) in [("PAYLOAD", "{\"to\":", "column"), ("HEADERS", "no colon", "colon")] {
            let draft = submit(ProviderClass::RestSms, &json!({}), &[(name, text)]);
            assert!(draft.problem.unwrap().to_string().contains(problem), "{name}");
            assert_eq!(draft.values.values.get(name), Some(&form::Value::Text(text.to_owned())));
        }
    }
}
