//! Request parameters.
//!
//! The query string and form are merged, and the query string wins. A JSON body replaces both. `name[]` is a list.
//! Control parameters, which apply to every endpoint, are stored separately. Values may be passwords, so `Debug` prints
//! only names.

mod decode;
mod spelling;

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::fmt;
use std::str::FromStr;
use tessera_core::operation;
use tessera_proto::{Operation, Param, ParamType};

use percent_encoding::percent_decode_str;
use tessera_core::decide::directory::user::UserParams;
use tessera_core::decision::Refusal;
use tessera_core::secret::SecretText;
use tessera_core::settings::parse_bool;
use tessera_texts::text;

use crate::endpoint_doc::Doc;

pub use self::decode::{BodyKind, DecodeError, decode};

/// Requests with more parameters than this are rejected as too large.
pub const MAX_PARAMETERS: usize = 1000;

#[derive(Clone, PartialEq, Eq)]
enum Value {
    Text(String),
    List(Vec<String>),
}

/// Parameters that the pipeline handles for every endpoint.
#[derive(Clone, Default, PartialEq, Eq, derive_more::Debug)]
#[debug("Control")]
pub struct ControlParams {
    /// The HTTP status to use for errors, as requested by the client.
    pub httperror: Option<String>,
    last_httperror: Option<String>,
    /// The client's address according to a trusted caller.
    pub client: Option<String>,
    /// The CSRF token, sent as a field because HTML forms cannot set headers.
    pub csrf_token: Option<String>,
    /// The cookie value echoed by `/userservice` and `/admin/getsession` clients. Other clients send arbitrary values.
    pub session: Option<String>,
}

#[derive(Clone, Default)]
pub struct Params {
    entries: Vec<(String, Value)>,
    /// Uploaded files: field name, file name, content.
    files: Vec<(String, String, Vec<u8>)>,
    control: ControlParams,
    /// Whether any parameter was not valid UTF-8 and was decoded as Latin-1.
    latin1: bool,
    /// Whether any text contains U+FFFD, left by an upstream program that failed to decode it.
    garbled: bool,
    /// The names of which a later value was dropped.
    repeated: BTreeSet<String>,
    /// The names that a JSON body set to null or to a list with an empty element, as an unset variable would.
    blank: Vec<String>,
    /// Why a part of the request was not read at all.
    unread: Option<Cow<'static, str>>,
    /// The number of leading entries that came from the URL.
    query_len: usize,
    /// The endpoint's description, used to catch undocumented parameters.
    doc: Option<&'static Doc>,
}

impl fmt::Debug for Params {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.entries.iter().map(|(name, _)| name)).finish()
    }
}

/// Removes one layer of percent-encoding. Returns `None` if the result is not UTF-8.
#[must_use]
pub fn decode_again(text: &str, plus_is_space: bool) -> Option<SecretText> {
    let encoded = SecretText::new(if plus_is_space { text.replace('+', " ") } else { text.to_owned() });
    percent_decode_str(encoded.expose()).decode_utf8().ok().map(Cow::into_owned).map(SecretText::new)
}

impl Params {
    #[must_use]
    pub const fn control(&self) -> &ControlParams {
        &self.control
    }

    /// Returns true if this server or an upstream program found invalid UTF-8 in a value. Such a value may be used in
    /// comparisons but must not be stored.
    #[must_use]
    pub const fn has_invalid_utf8(&self) -> bool {
        self.latin1 || self.garbled
    }

    /// Returns true if any value was decoded as Latin-1.
    #[must_use]
    pub const fn is_latin1(&self) -> bool {
        self.latin1
    }

    /// Returns true if the parameter was sent more than once, or as a list.
    #[must_use]
    pub fn is_repeated(&self, name: &str) -> bool {
        self.repeated.contains(name)
            || self.entries.iter().any(|(known, value)| matches!(value, Value::List(_)) && known == name)
    }

    /// Returns true if the parameter came from the URL. Only valid until a parameter is taken out.
    #[must_use]
    pub fn is_in_query(&self, name: &str) -> bool {
        self.entries.iter().take(self.query_len).any(|(known, _)| known == name)
    }

    /// Lowercases all names. If two collide, the first wins.
    #[must_use]
    pub fn lowercased(mut self) -> Self {
        let mut seen: BTreeSet<String> = BTreeSet::new();
        self.entries.retain_mut(|(name, _)| {
            *name = name.to_lowercase();
            seen.insert(name.clone())
        });
        self
    }

    /// Undoes a second layer of percent-encoding where `is_encoded(name, value)` returns true. Leaves values that
    /// would not decode to UTF-8 unchanged.
    pub fn undo_double_encoding(&mut self, is_encoded: impl Fn(&str, &str) -> bool, plus_is_space: bool) {
        for (name, value) in &mut self.entries {
            let Value::Text(text) = value else { continue };
            if text.contains(['%', '+'])
                && is_encoded(name, text)
                && let Some(decoded) = decode_again(text, plus_is_space)
            {
                drop(SecretText::new(std::mem::replace(text, decoded.expose().to_owned())));
            }
        }
    }

    /// Attaches the endpoint's documentation. Debug builds then panic when a handler reads an undocumented parameter,
    /// so the documentation cannot go stale.
    pub const fn set_endpoint_doc(&mut self, doc: &'static Doc) {
        self.doc = Some(doc);
    }

    pub(crate) fn is_documented(&self, name: &str) -> bool {
        self.doc.is_none_or(|doc| doc.has_param(name))
    }

    fn value(&self, name: &str) -> Option<&Value> {
        debug_assert!(self.is_documented(name), "parameter '{name}' is not documented");
        self.entries.iter().find(|(known, _)| known == name).map(|(_, value)| value)
    }

    /// Returns a parameter, which may be empty. For a list, returns the first element.
    #[must_use]
    pub fn text(&self, name: &str) -> Option<&str> {
        let sent = self.value(name);
        // `client` is stored separately because the pipeline also reads it as the client's address.
        if name == "client"
            && let Some(client) = &self.control.client
        {
            return Some(client);
        }
        match sent? {
            Value::Text(text) => Some(text),
            Value::List(list) => list.first().map(String::as_str),
        }
    }

    /// Returns a parameter unless it is missing or empty.
    #[must_use]
    pub fn non_empty(&self, name: &str) -> Option<&str> {
        self.text(name).filter(|text| !text.is_empty())
    }

    /// Returns an owned copy of a parameter unless it is missing or empty.
    #[must_use]
    pub fn get_owned(&self, name: &str) -> Option<String> {
        self.non_empty(name).map(str::to_owned)
    }

    /// Returns true if the parameter is `word`, in any case.
    #[must_use]
    pub fn equals(&self, name: &str, word: &str) -> bool {
        self.text(name).is_some_and(|text| text.eq_ignore_ascii_case(word))
    }

    /// Returns the transaction ID from `state`, `transactionid` or privacyIDEA's `transaction_id`.
    pub fn transaction(&self) -> Option<&str> {
        ["state", "transactionid", "transaction_id"].into_iter().find_map(|name| self.non_empty(name))
    }

    /// Returns the content of a file uploaded under this field name.
    #[must_use]
    pub fn file(&self, name: &str) -> Option<&[u8]> {
        self.files.iter().find(|(known, _, _)| known == name).map(|(_, _, content)| content.as_slice())
    }

    /// Returns true if the parameter was sent at all.
    #[must_use]
    pub fn has(&self, name: &str) -> bool {
        self.value(name).is_some()
    }

    /// Returns a required parameter, which may be empty.
    pub fn required(&self, name: &'static str) -> Result<&str, Refusal> {
        self.text(name).ok_or(Refusal::MissingParameter(name))
    }

    /// Moves a secret out of the parameters, so that no extra copy of the plaintext is made. The parameter stays,
    /// with an empty value.
    pub fn take_secret(&mut self, name: &str) -> Option<SecretText> {
        self.take_text(name).map(SecretText::new)
    }

    fn take_text(&mut self, name: &str) -> Option<String> {
        let (_, value) = self.entries.iter_mut().find(|(known, _)| known == name)?;
        match value {
            Value::Text(text) => Some(std::mem::take(text)),
            Value::List(list) => list.first_mut().map(std::mem::take),
        }
    }

    pub(crate) fn remove(&mut self, name: &str) {
        self.entries.retain(|(known, _)| known != name);
    }

    /// Removes an uploaded file from the parameters and returns its name and content.
    pub fn take_file(&mut self, field: &str) -> Option<(String, Vec<u8>)> {
        let at = self.files.iter().position(|(known, _, _)| known == field)?;
        let (_, name, content) = self.files.swap_remove(at);
        Some((name, content))
    }

    /// Returns a list parameter. A plain value yields one element, or none if it is empty.
    #[must_use]
    pub fn list(&self, name: &str) -> Vec<String> {
        match self.value(name) {
            Some(Value::List(list)) => list.clone(),
            Some(Value::Text(text)) if !text.is_empty() => vec![text.clone()],
            Some(Value::Text(_)) | None => Vec::new(),
        }
    }

    /// Reads an operation. Its secrets are moved out of the parameters.
    pub fn parse<O: Operation>(&mut self) -> Result<O, Refusal> {
        operation::read(|&Param { name, kind, .. }| match kind {
            ParamType::Secret => self.take_text(name).map(Into::into),
            // The pipeline keeps `client` apart from the other parameters.
            ParamType::Text if name == "client" => self.text(name).map(Into::into),
            // A text that is a comma-separated list may also be sent as a list.
            ParamType::Text | ParamType::File => self.has(name).then(|| self.list(name).join(",").into()),
            // A form sends an empty element for a list that may have none.
            ParamType::List => self
                .has(name)
                .then(|| self.list(name).into_iter().filter(|text| !text.trim().is_empty()).collect()),
            // A bare `dry_run` must not apply the change.
            ParamType::Flag if name == "dry_run" && self.text(name) == Some("") => Some(true.into()),
            ParamType::Flag | ParamType::Number | ParamType::OneOf(_) => self.non_empty(name).map(Into::into),
        })
    }

    /// Parses a boolean. An empty parameter is treated as absent.
    pub fn flag(&self, name: &str) -> Result<Option<bool>, Refusal> {
        let Some(text) = self.non_empty(name) else { return Ok(None) };
        parse_bool(text).map(Some).ok_or_else(|| invalid_param(name, "expected true or false"))
    }

    /// Parses a boolean, treating a missing or invalid value as false.
    #[must_use]
    pub fn is_set(&self, name: &str) -> bool {
        self.text(name).and_then(parse_bool).unwrap_or(false)
    }

    /// Parses a number. An empty parameter is treated as absent.
    pub fn number<T: FromStr>(&self, name: &str) -> Result<Option<T>, Refusal> {
        let Some(text) = self.non_empty(name) else { return Ok(None) };
        text.trim().parse().map(Some).map_err(|_| invalid_param(name, text!(error_expected_whole_number)))
    }

    /// Iterates over the parameters in request order. Lists yield their first element.
    pub fn iter(&self) -> impl Iterator<Item = (&str, &str)> {
        self.entries.iter().map(|(name, value)| {
            let text = match value {
                Value::Text(text) => text.as_str(),
                Value::List(list) => list.first().map_or("", String::as_str),
            };
            (name.as_str(), text)
        })
    }

    /// Returns true if there are no parameters apart from control parameters.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }
}

/// Returns a parameter of an operation unless it is empty, which is how a form leaves one out.
#[must_use]
pub fn filled(text: Option<String>) -> Option<String> {
    text.filter(|text| !text.is_empty())
}

/// Builds an invalid-parameter error. Never echoes the value, which may be a secret.
pub fn invalid_param(name: &str, problem: impl Into<tessera_texts::Text>) -> Refusal {
    Refusal::invalid(name, problem)
}

/// Reads the parameters that select a user, also accepting lowercase parameter names.
pub(crate) fn user_params(params: &Params) -> UserParams {
    UserParams {
        user: params.text("user").unwrap_or_default().to_owned(),
        realm: params.get_owned("realm"),
        res_conf: params.get_owned("resConf").or_else(|| params.get_owned("resconf")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn form(body: &str) -> Params {
        decode(None, BodyKind::Form, body.as_bytes()).unwrap()
    }

    #[test]
    fn empty_and_missing_parameters_are_distinguished() {
        let params = form("realm=&user=alice");
        assert_eq!(params.text("realm"), Some(""));
        assert_eq!(params.non_empty("realm"), None);
        assert_eq!(params.required("realm"), Ok(""));
        assert_eq!(params.required("pass"), Err(Refusal::MissingParameter("pass")));
    }

    #[test]
    fn repeats_are_noticed_across_query_and_body() {
        for (query, body, expected) in
            [("a=1", "b=1", false), ("a=1&a=1", "", true), ("a=1", "%61=2", true), ("a=1", "a[]=2", true)]
        {
            let params = decode(Some(query), BodyKind::Form, body.as_bytes()).unwrap();
            assert_eq!(params.is_repeated("a"), expected, "{query} {body}");
        }
    }

    #[test]
    fn names_are_case_sensitive_unless_lowercased() {
        let params = form("OtpLen=8&otplen=6");
        assert_eq!(params.text("OTPLEN"), None);
        assert_eq!(params.number::<u32>("otplen"), Ok(Some(6)));
        assert_eq!(params.lowercased().number::<u32>("otplen"), Ok(Some(8)));
    }

    #[test]
    fn numbers_and_flags_are_checked() {
        let params = form("a=+7&b=seven&c=YES&d=2&e=");
        assert_eq!(params.number::<u32>("a"), Ok(Some(7)));
        assert!(params.number::<u32>("b").is_err());
        assert_eq!(params.number::<u32>("e"), Ok(None));
        assert_eq!(params.flag("c"), Ok(Some(true)));
        assert!(params.flag("d").is_err());
        assert!(!params.is_set("d"));
    }

    #[test]
    fn a_strict_endpoint_loses_no_restriction() {
        let params = vec![tessera_proto::SetApplication::description().params.as_slice()];
        let known = &Doc::new("", &[]).with_params(params.leak());
        for (groups, is_taken) in [("[]", true), (r#"["a"]"#, true), ("null", false), (r#"[" "]"#, false)] {
            let body = format!(r#"{{"name": "a", "realm": null, "groups": {groups}}}"#);
            let params = decode(None, BodyKind::Json, body.as_bytes()).unwrap();
            assert_eq!(params.refuse_dropped(known).is_ok(), is_taken, "{groups}");
        }
        let both = decode(Some("dry_run=true"), BodyKind::Json, br#"{"name": "a"}"#).unwrap();
        assert!(both.refuse_dropped(known).is_err());
        let twice = decode(None, BodyKind::Json, br#"{"name": "a", "name": "b"}"#).unwrap();
        assert!(twice.refuse_dropped(known).is_err() && twice.text("name") == Some("b"));
        let nested = br#"{"name": "a", "groups": [{"id": 1, "id": 2}]}"#;
        let refusal = decode(None, BodyKind::Json, nested).unwrap().refuse_dropped(known).unwrap_err();
        assert!(refusal.to_string().contains("'id' twice"), "{refusal}");
        let file =
            "--b\r\nContent-Disposition: form-data; name=\"realm\"; filename=\"r\"\r\n\r\nlab\r\n--b--";
        for (kind, body, is_taken) in [
            (BodyKind::None, "", true),
            (BodyKind::None, r#"{"dry_run": true}"#, false),
            (BodyKind::Form, "groups[]=a&groups[]=b", true),
            (BodyKind::Form, "realm[]=a&realm[]=b", false),
            (BodyKind::Form, "dry_run=false&dry_run=true", false),
            (BodyKind::Multipart("b".to_owned()), file, false),
        ] {
            let params = decode(Some("name=a"), kind, body.as_bytes()).unwrap();
            assert_eq!(params.refuse_dropped(known).is_ok(), is_taken, "{body}");
        }
    }

    #[test]
    fn a_strict_endpoint_takes_a_document_as_a_file_or_as_text_but_not_both() {
        const KNOWN: Doc =
            Doc::new("", &[]).with_params(&[&[crate::endpoint_doc::required("file", ParamType::File, "")]]);
        let body = b"--b\r\nContent-Disposition: form-data; name=file; filename=a\r\n\r\n{}\r\n--b--";
        for (query, is_taken) in [(None, true), (Some("file={}"), false)] {
            let params = decode(query, BodyKind::Multipart("b".to_owned()), body).unwrap();
            assert_eq!(params.refuse_dropped(&KNOWN).is_ok(), is_taken, "{query:?}");
        }
    }

    #[test]
    fn debug_output_shows_names_only() {
        assert_eq!(format!("{:?}", form("pass=hunter2&client=10.0.0.1")), r#"["pass"]"#);
    }
}
