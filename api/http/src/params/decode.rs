//! Decodes parameters from the query string and body.
//!
//! Multipart bodies are parsed here, because `multer` takes a file with a Latin-1 name for a text field, and misreads
//! the fields without a body that Werkzeug sends.

use std::borrow::Cow;

use percent_encoding::percent_decode;
use tessera_core::text::charset::decode_utf8_or_windows_1252;
use tessera_core::text::repeated_key::check_unique_keys;
use tessera_core::user::user_input::is_garbled;
use zeroize::Zeroizing;

use super::{MAX_PARAMETERS, Params, Value};

/// The encoding of a request body.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum BodyKind {
    /// No body, or one that carries no parameters.
    None,
    /// `application/x-www-form-urlencoded`.
    Form,
    /// `application/json`; the query string is then ignored.
    Json,
    /// `multipart/form-data` with this boundary.
    Multipart(String),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum DecodeError {
    #[error("the body is not a JSON object")]
    Json,
    #[error("the body is not a multipart form")]
    Multipart,
    /// More than [`MAX_PARAMETERS`] parameters.
    #[error("too many parameters")]
    TooManyParameters,
}

impl BodyKind {
    #[must_use]
    pub fn from_content_type(content_type: Option<&str>) -> Self {
        let Some(header) = content_type else { return Self::None };
        let (mime, attributes) = header.split_once(';').unwrap_or((header, ""));
        let mime = mime.trim();
        if mime.eq_ignore_ascii_case("application/x-www-form-urlencoded") {
            return Self::Form;
        }
        match mime.to_ascii_lowercase().as_str() {
            "application/json" => Self::Json,
            "multipart/form-data" => boundary(attributes).map_or(Self::None, Self::Multipart),
            other if other.starts_with("application/") && other.ends_with("+json") => Self::Json,
            _ => Self::None,
        }
    }
}

fn boundary(attributes: &str) -> Option<String> {
    attributes.split(';').find_map(|attribute| {
        let (name, value) = attribute.split_once('=')?;
        let value = value.trim().trim_matches('"');
        let is_valid = !value.is_empty() && value.len() <= 70;
        (name.trim().eq_ignore_ascii_case("boundary") && is_valid).then(|| value.to_owned())
    })
}

/// Reads the parameters of a request.
///
/// # Errors
/// If the body does not match its type, or there are too many parameters.
pub fn decode(query: Option<&str>, kind: BodyKind, body: &[u8]) -> Result<Params, DecodeError> {
    let mut params = Params::default();
    if matches!(kind, BodyKind::Json) {
        let has_query = query.is_some_and(|query| !query.is_empty());
        params.unread = has_query.then_some("has both a query string and a JSON body; send one".into());
    } else {
        params.parse_urlencoded(query.unwrap_or_default().as_bytes())?;
    }
    params.query_len = params.entries.len();
    match kind {
        BodyKind::Json => params.parse_json(body)?,
        BodyKind::None if body.is_empty() => {}
        BodyKind::None => {
            params.unread = Some("has a body whose Content-Type is neither JSON nor a form".into());
        }
        BodyKind::Form => params.parse_urlencoded(body)?,
        BodyKind::Multipart(boundary) => params.parse_multipart(body, &boundary)?,
    }
    if params.has_invalid_utf8() {
        // Matches LinOTP, whose fallback parser lets the last value win.
        params.control.httperror = params.control.last_httperror.take();
    }
    Ok(params)
}

impl Params {
    fn parse_urlencoded(&mut self, text: &[u8]) -> Result<(), DecodeError> {
        for pair in text.split(|byte| *byte == b'&').filter(|pair| !pair.is_empty()) {
            let mut parts = pair.splitn(2, |byte| *byte == b'=');
            let name = self.decode_form_text(parts.next().unwrap_or_default());
            let value = self.decode_form_text(parts.next().unwrap_or_default());
            self.add(&name, value.into_owned())?;
        }
        Ok(())
    }

    /// Decodes a form name or value, borrowing when there is nothing to unescape.
    fn decode_form_text<'a>(&mut self, bytes: &'a [u8]) -> Cow<'a, str> {
        if bytes.iter().any(|byte| matches!(byte, b'+' | b'%')) {
            return self.decode_text(&form_decode(bytes)).into();
        }
        std::str::from_utf8(bytes).map_or_else(|_| self.decode_text(bytes).into(), Cow::Borrowed)
    }

    /// Decodes UTF-8, falling back to Latin-1 and recording that it did.
    fn decode_text(&mut self, bytes: &[u8]) -> String {
        let (text, is_utf8) = utf8_or_latin1(bytes);
        self.latin1 |= !is_utf8;
        text
    }

    /// Adds a parameter. A replacement character (U+FFFD) indicates that the sending program had already failed to
    /// decode the text.
    fn add(&mut self, name: &str, value: String) -> Result<(), DecodeError> {
        self.garbled |= is_garbled(name) || is_garbled(&value);
        match name.strip_suffix("[]") {
            Some(list) => self.append(list, value),
            None => self.insert(name, Value::Text(value)),
        }
    }

    fn append(&mut self, name: &str, element: String) -> Result<(), DecodeError> {
        if let Some((_, Value::List(list))) =
            self.entries.iter_mut().find(|(known, value)| known == name && matches!(value, Value::List(_)))
        {
            list.push(element);
            return if list.len() > MAX_PARAMETERS { Err(DecodeError::TooManyParameters) } else { Ok(()) };
        }
        if self.entries.extract_if(.., |(known, _)| known == name).count() > 0 {
            self.repeated.insert(name.to_owned());
        }
        self.insert(name, Value::List(vec![element]))
    }

    fn insert(&mut self, name: &str, value: Value) -> Result<(), DecodeError> {
        if let Some(slot) = self.control_slot(name) {
            if let Value::Text(text) = value {
                slot.get_or_insert_with(|| text.clone());
                if name == "httperror" {
                    self.control.last_httperror = Some(text);
                }
            }
            return Ok(());
        }
        if self.entries.iter().any(|(known, _)| known == name) {
            self.repeated.insert(name.to_owned());
            return Ok(());
        }
        if self.entries.len() >= MAX_PARAMETERS {
            return Err(DecodeError::TooManyParameters);
        }
        self.entries.push((name.to_owned(), value));
        Ok(())
    }

    fn control_slot(&mut self, name: &str) -> Option<&mut Option<String>> {
        match name {
            "httperror" => Some(&mut self.control.httperror),
            "client" => Some(&mut self.control.client),
            "session" => Some(&mut self.control.session),
            "csrf_token" => Some(&mut self.control.csrf_token),
            _ => None,
        }
    }

    fn parse_json(&mut self, body: &[u8]) -> Result<(), DecodeError> {
        let body = Zeroizing::new(self.decode_text(body));
        // The last value of a key wins, as in LinOTP.
        let object: serde_json::Map<_, _> = serde_json::from_str(&body).map_err(|_| DecodeError::Json)?;
        if let Err(repeat) = check_unique_keys(body.as_bytes()) {
            self.unread = Some(repeat.to_string().into());
        }
        for (name, value) in object {
            if let serde_json::Value::Array(elements) = value {
                let elements: Vec<String> = elements.into_iter().map(json_text).collect();
                let name = name.strip_suffix("[]").unwrap_or(&name);
                self.blank
                    .extend(elements.iter().any(|text| text.trim().is_empty()).then(|| name.to_owned()));
                self.insert(name, Value::List(elements))?;
            } else if value.is_null() {
                self.blank.push(name);
            } else {
                self.insert(&name, Value::Text(json_text(value)))?;
            }
        }
        Ok(())
    }

    fn parse_multipart(&mut self, body: &[u8], boundary: &str) -> Result<(), DecodeError> {
        let delimiter = format!("--{boundary}");
        let (_, mut rest) = split_once(body, delimiter.as_bytes()).ok_or(DecodeError::Multipart)?;
        let separator = format!("\r\n{delimiter}");
        while !rest.starts_with(b"--") {
            let (_, part) = split_once(rest, b"\r\n").ok_or(DecodeError::Multipart)?;
            let (part, next) = split_once(part, separator.as_bytes()).ok_or(DecodeError::Multipart)?;
            // A part without a blank line has no body, which RFC 2046 section 5.1.1 allows.
            let (head, content) = split_once(part, b"\r\n\r\n").unwrap_or((part, b""));
            // Only the file's content matters, so its name may be in any encoding.
            let (head, is_utf8) = utf8_or_latin1(head);
            match parse_part_header(&head) {
                Some((name, None)) => {
                    self.latin1 |= !is_utf8;
                    let value = self.decode_text(content);
                    self.add(&name, value)?;
                }
                Some((name, Some(_))) if self.files.iter().any(|(known, _, _)| *known == name) => {
                    self.unread = Some("has two files of one name".into());
                }
                Some((_, Some(_))) if self.files.len() >= MAX_PARAMETERS => {
                    return Err(DecodeError::TooManyParameters);
                }
                Some((name, Some(file))) => self.files.push((name, file, content.to_vec())),
                None => self.unread = Some("has a part without a name".into()),
            }
            rest = next;
        }
        Ok(())
    }
}

/// Decodes `+` and percent escapes in a form name or value.
fn form_decode(text: &[u8]) -> Zeroizing<Vec<u8>> {
    let text: Zeroizing<Vec<u8>> =
        Zeroizing::new(text.iter().map(|byte| if *byte == b'+' { b' ' } else { *byte }).collect());
    // Preallocate, because reallocation would leave copies of a password in memory.
    let mut decoded = Zeroizing::new(Vec::with_capacity(text.len()));
    decoded.extend(percent_decode(&text));
    decoded
}

/// Decodes UTF-8, or Latin-1 for old clients. The returned boolean is true if the input was valid UTF-8.
fn utf8_or_latin1(bytes: &[u8]) -> (String, bool) {
    match std::str::from_utf8(bytes) {
        Ok(text) => (text.to_owned(), true),
        Err(_) => (decode_utf8_or_windows_1252(bytes), false),
    }
}

/// Converts a JSON value to a string the way LinOTP does.
fn json_text(value: serde_json::Value) -> String {
    match value {
        serde_json::Value::String(text) => text,
        serde_json::Value::Bool(true) => "True".to_owned(),
        serde_json::Value::Bool(false) => "False".to_owned(),
        serde_json::Value::Null => String::new(),
        other @ (serde_json::Value::Number(_)
        | serde_json::Value::Array(_)
        | serde_json::Value::Object(_)) => other.to_string(),
    }
}

fn split_once<'a>(bytes: &'a [u8], separator: &[u8]) -> Option<(&'a [u8], &'a [u8])> {
    let at = bytes.windows(separator.len()).position(|window| window == separator)?;
    let (before, rest) = bytes.split_at_checked(at)?;
    rest.split_at_checked(separator.len()).map(|(_, after)| (before, after))
}

/// Returns a part's field name and file name, if any. Files are not parameters (RFC 7578 section 4.2).
fn parse_part_header(head: &str) -> Option<(String, Option<String>)> {
    let disposition = head.lines().find_map(|line| {
        let (name, value) = line.split_once(':')?;
        name.trim().eq_ignore_ascii_case("content-disposition").then_some(value)
    })?;
    let (mut name, mut file) = (None, None);
    for attribute in disposition.split(';') {
        let Some((key, value)) = attribute.split_once('=') else { continue };
        let value = || value.trim().trim_matches('"').to_owned();
        match key.trim().to_ascii_lowercase().as_str() {
            "name" => name = Some(value()),
            "filename" | "filename*" => file = Some(value()),
            _ => {}
        }
    }
    name.map(|name| (name, file))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn form(query: &str, body: &str) -> Params {
        decode(Some(query), BodyKind::Form, body.as_bytes()).unwrap()
    }

    #[test]
    fn query_string_and_first_value_take_precedence() {
        let params = form("user=query&user=second", "user=form&pass=1%2B2+3");
        assert_eq!(params.text("user"), Some("query"));
        assert_eq!(params.text("pass"), Some("1+2 3"));
    }

    #[test]
    fn json_body_replaces_query_string() {
        let body = br#"{"user": "alice", "otplen": 8, "enable": true, "serial": ["A", "B"], "x": null, "o": {"a": 1}}"#;
        let params = decode(Some("user=query&pass=1"), BodyKind::Json, body).unwrap();
        assert_eq!(params.text("user"), Some("alice"));
        assert_eq!(params.text("pass"), None);
        assert_eq!(params.text("otplen"), Some("8"));
        assert_eq!(params.flag("enable"), Ok(Some(true)));
        assert_eq!(params.list("serial"), ["A", "B"]);
        assert!(!params.has("x"));
        assert_eq!(params.text("o"), Some(r#"{"a":1}"#));
    }

    #[test]
    fn parses_booleans() {
        for (text, value) in [
            ("1", Some(true)),
            ("Yes", Some(true)),
            ("TRUE", Some(true)),
            ("0", Some(false)),
            ("no", Some(false)),
            ("False", Some(false)),
            ("on", None),
            ("", None),
            ("2", None),
        ] {
            assert_eq!(form("", &format!("a={text}")).flag("a").ok().flatten(), value, "{text}");
        }
    }

    #[test]
    fn malformed_json_is_refused() {
        for body in ["", "{", "[]", "\"text\"", "{\"a\":1} x", "nul"] {
            assert_eq!(
                decode(None, BodyKind::Json, body.as_bytes()).err(),
                Some(DecodeError::Json),
                "{body}"
            );
        }
    }

    #[test]
    fn bracket_suffix_denotes_a_list() {
        let params = form("serial[]=A", "serial[]=B&serial%5B%5D=C&realm=r");
        assert_eq!(params.list("serial"), ["A", "B", "C"]);
        assert_eq!(params.list("realm"), ["r"]);
        assert_eq!(params.list("missing"), Vec::<String>::new());
    }

    #[test]
    fn control_parameters_are_stored_separately() {
        let params = form("session=x&httperror=403&client=10.0.0.1&csrf_token=t", "key=v");
        assert_eq!(params.iter().collect::<Vec<_>>(), [("key", "v")]);
        assert_eq!(params.control().httperror.as_deref(), Some("403"));
        assert_eq!(params.control().client.as_deref(), Some("10.0.0.1"));
        assert_eq!(params.control().csrf_token.as_deref(), Some("t"));
    }

    #[test]
    fn last_httperror_parameter_wins_even_with_invalid_utf8() {
        let params = form("httperror=400&httperror=404&user=%ff", "pass=1");
        assert!(params.has_invalid_utf8());
        assert_eq!(params.control().httperror.as_deref(), Some("404"));
        let complete = form("httperror=400&httperror=404&user=%c3%bc", "pass=1");
        assert!(!complete.has_invalid_utf8());
        assert_eq!(complete.text("user"), Some("ü"));
        assert_eq!(complete.control().httperror.as_deref(), Some("400"));
    }

    /// `ü` is 0xfc in ISO 8859-1 and `€` 0x80 in Windows-1252.
    #[test]
    fn latin1_is_decoded_from_every_source() {
        let multipart = b"--x\r\nContent-Disposition: form-data; name=pass\r\n\r\nh\xfch\xfc\x80\r\n--x--";
        let cases: [(Option<&str>, BodyKind, &[u8]); 4] = [
            (Some("pass=h%FCh%fc%80"), BodyKind::None, b""),
            (None, BodyKind::Form, b"pass=h\xfch%fc\x80"),
            (None, BodyKind::Json, b"{\"pass\": \"h\xfch\xfc\x80\"}"),
            (None, BodyKind::Multipart("x".to_owned()), multipart),
        ];
        for (query, kind, body) in cases {
            let params = decode(query, kind, body).unwrap();
            assert_eq!(
                (params.text("pass"), params.has_invalid_utf8()),
                (Some("h\u{fc}h\u{fc}\u{20ac}"), true)
            );
        }
        let mixed = form("user=m%C3%BCller&pass=h%FC", "");
        assert_eq!((mixed.text("user"), mixed.text("pass")), (Some("m\u{fc}ller"), Some("h\u{fc}")));
    }

    /// Old browsers and Windows send file names without percent-encoding. File content is treated as bytes.
    #[test]
    fn file_names_may_use_any_encoding() {
        let part = |head: &[u8], content: &[u8]| {
            [b"--x\r\nContent-Disposition: form-data; ", head, b"\r\n\r\n", content, b"\r\n"].concat()
        };
        let file = part(b"name=\"file\"; filename=\"schl\xfcssel.csv\"", b"\xfc");
        let lost = part(b"name=\"file\"; filename=\"schl\xef\xbf\xbdssel.csv\"", b"\xef\xbf\xbd");
        let field = part(b"name=\"realm\"", b"b\xfcro");
        let name = part(b"name=\"b\xfcro\"", b"1");
        for (parts, is_invalid) in [(&file, false), (&lost, false), (&field, true), (&name, true)] {
            let body = [parts.as_slice(), b"--x--"].concat();
            let params = decode(None, BodyKind::Multipart("x".to_owned()), &body).unwrap();
            assert_eq!(params.has_invalid_utf8(), is_invalid, "{}", String::from_utf8_lossy(parts));
        }
        let body = [file, b"--x--".to_vec()].concat();
        let mut params = decode(None, BodyKind::Multipart("x".to_owned()), &body).unwrap();
        assert_eq!(params.take_file("file"), Some(("schl\u{fc}ssel.csv".to_owned(), vec![0xfc])));
    }

    /// Reallocating the buffer would leave a copy of a password in freed memory.
    #[test]
    fn decode_buffer_is_preallocated() {
        for text in ["secret+password".to_owned(), "%41".repeat(100), "a%fc".repeat(1000)] {
            assert_eq!(form_decode(text.as_bytes()).capacity(), text.len());
        }
    }

    #[test]
    fn replacement_character_is_not_treated_as_latin1() {
        let lost = form("", "pass=h%EF%BF%BD");
        assert_eq!((lost.has_invalid_utf8(), lost.is_latin1()), (true, false));
        let old = form("", "pass=h%FC");
        assert_eq!((old.has_invalid_utf8(), old.is_latin1()), (true, true));
    }

    /// RFC 2046 section 5.1.1: `body-part := MIME-part-headers [CRLF *OCTET]`. Werkzeug writes empty fields this way.
    #[test]
    fn multipart_fields_need_no_body() {
        let head = "Content-Disposition: form-data; name";
        let body = format!(
            "--x\r\n{head}=\"realm\"\r\n\r\n--x\r\n{head}=\"a\"\r\n--x\r\n{head}=\"user\"\r\n\r\nalice\r\n--x--"
        );
        let params = decode(None, BodyKind::Multipart("x".to_owned()), body.as_bytes()).unwrap();
        assert_eq!(params.iter().collect::<Vec<_>>(), [("realm", ""), ("a", ""), ("user", "alice")]);
    }

    #[test]
    fn multipart_fields_are_parameters_and_files_are_not() {
        let body = "preamble\r\n--xyz\r\nContent-Disposition: form-data; name=\"type\"\r\n\r\npskc\r\n\
            --xyz\r\ncontent-disposition: form-data; name=\"file\"; filename=\"a.xml\"\r\n\
            Content-Type: text/xml\r\n\r\n<a/>\r\n--xyz--\r\n";
        let kind = BodyKind::from_content_type(Some("multipart/form-data; boundary=xyz"));
        let mut params = decode(Some("realm=r"), kind.clone(), body.as_bytes()).unwrap();
        assert_eq!(params.iter().collect::<Vec<_>>(), [("realm", "r"), ("type", "pskc")]);
        assert_eq!(params.take_file("type"), None);
        assert_eq!(params.take_file("file"), Some(("a.xml".to_owned(), b"<a/>".to_vec())));
        assert_eq!(params.take_file("file"), None);
        for broken in ["", "--xyz", "--xyz\r\n", "--xyz\r\nContent-Disposition: form-data; name=a\r\n\r\nb"] {
            assert_eq!(
                decode(None, kind.clone(), broken.as_bytes()).err(),
                Some(DecodeError::Multipart),
                "{broken}"
            );
        }
    }

    #[test]
    fn the_number_of_parameters_is_bounded() {
        let long_query: String = (0..=MAX_PARAMETERS).map(|i| format!("p{i}=&")).collect();
        assert_eq!(
            decode(Some(&long_query), BodyKind::None, b"").err(),
            Some(DecodeError::TooManyParameters)
        );
        let list: String = (0..=MAX_PARAMETERS).map(|_| "p[]=&").collect();
        assert_eq!(decode(Some(&list), BodyKind::None, b"").err(), Some(DecodeError::TooManyParameters));
    }

    #[test]
    fn body_kind_is_derived_from_content_type() {
        for (header, kind) in [
            (None, BodyKind::None),
            (Some("application/x-www-form-urlencoded; charset=utf-8"), BodyKind::Form),
            (Some("Application/JSON"), BodyKind::Json),
            (Some("application/vnd.api+json"), BodyKind::Json),
            (Some("multipart/form-data; boundary=\"a b\""), BodyKind::Multipart("a b".to_owned())),
            (Some("multipart/form-data"), BodyKind::None),
            (Some("text/plain"), BodyKind::None),
        ] {
            assert_eq!(BodyKind::from_content_type(header), kind, "{header:?}");
        }
    }
}
