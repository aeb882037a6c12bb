//! Import and export of policies as text files.
//!
//! Unknown keys are errors. If a misspelled `realm` or `active` were ignored, the policy would apply to all users.

use std::collections::BTreeMap;

use tessera_texts::{Text, text};

use super::set::Policy;
use super::validate::normalize_active;
use crate::record::PolicyV1;

/// The keys of a section, in the order in which they are written.
const KEYS: [&str; 8] = ["action", "scope", "realm", "user", "time", "client", "active", "name"];

#[must_use]
pub fn export<'a, P: IntoIterator<Item = &'a Policy>>(policies: P) -> String {
    let mut file = String::new();
    for policy in policies {
        let fields = &policy.fields;
        let active = if fields.active { "True" } else { "False" };
        let name = policy.name.as_str();
        file.push_str(&format!("[{name}]\n"));
        let values = [
            &*fields.action,
            &fields.scope,
            &fields.realm,
            &fields.user,
            &fields.time,
            &fields.client,
            active,
            name,
        ];
        for (key, value) in KEYS.iter().zip(values) {
            file.push_str(&format!("{key} = {}\n", quoted(value)));
        }
    }
    file
}

/// Quotes a value if necessary.
fn quoted(value: &str) -> String {
    let needs_quotes = value.is_empty()
        || value.trim() != value
        || value.starts_with(['"', '\''])
        || value.contains([',', '#', '\n', '\r']);
    let lines = value.contains(['\n', '\r']);
    match (needs_quotes, value.contains('"'), value.contains('\'')) {
        (false, ..) => value.to_owned(),
        (true, false, _) if !lines => format!("\"{value}\""),
        (true, true, false) if !lines => format!("'{value}'"),
        _ if value.contains("'''") || value.ends_with('\'') => format!("\"\"\"{value}\"\"\""),
        _ => format!("'''{value}'''"),
    }
}

/// Parses a policy file, preserving the order of the policies.
pub fn import(file: &str) -> Result<Vec<(String, PolicyV1)>, Text> {
    // A file without any LF uses classic Mac line endings.
    let line_end = if file.contains('\n') { '\n' } else { '\r' };
    let mut reader = Reader { rest: file.trim_start_matches('\u{feff}'), line: 0, line_end, key: "" };
    let mut sections: Vec<(String, BTreeMap<&str, String>)> = Vec::new();
    while let Some(line) = reader.next_line() {
        let text = line.trim();
        if text.is_empty() || text.starts_with(['#', ';']) {
            continue;
        }
        if let Some(name) = parse_section_header(text) {
            let name = name.trim().to_owned();
            if sections.iter().any(|(earlier, _)| *earlier == name) {
                return Err(text!(error_line_line_name_appears, line = reader.line, name));
            }
            sections.push((name, BTreeMap::new()));
            continue;
        }
        let Some((key, value)) = text.split_once('=') else {
            return Err(text!(error_line_line_expected_name, line = reader.line));
        };
        let key = key.trim();
        let line = reader.line;
        reader.key = key;
        let value = reader.value(value.trim())?;
        let Some((_, keys)) = sections.last_mut() else {
            return Err(text!(error_line_line_expected_name_section, line));
        };
        let known = KEYS.iter().find(|known| known.eq_ignore_ascii_case(key));
        let key =
            *known.ok_or_else(|| text!(error_line_line_unknown_key, line, key, known = KEYS.join(", ")))?;
        let value = match key {
            "active" => normalize_active(&value)
                .map_err(|problem| text!(error_line_line_problem, line, problem))?
                .to_owned(),
            _ => value,
        };
        if keys.insert(key, value).is_some() {
            return Err(text!(error_line_line_name_appears, line, name = key));
        }
    }
    if sections.is_empty() {
        return Err(text!(error_file_contains_no_policies));
    }
    sections.into_iter().map(|(name, keys)| record(&name, &keys).map(|record| (name, record))).collect()
}

fn parse_section_header(text: &str) -> Option<&str> {
    let (name, rest) = text.strip_prefix('[')?.split_once(']')?;
    let rest = rest.trim();
    (rest.is_empty() || rest.starts_with('#')).then_some(name)
}

fn record(policy: &str, keys: &BTreeMap<&str, String>) -> Result<PolicyV1, Text> {
    let required = |key: &'static str| {
        let missing = || text!(error_policy_policy_no_key, policy, key);
        keys.get(key).map(|value| value.as_str().into()).ok_or_else(missing)
    };
    let or = |key: &str, fallback: &str| -> Box<str> {
        keys.get(key).map(String::as_str).filter(|value| !value.trim().is_empty()).unwrap_or(fallback).into()
    };
    Ok(PolicyV1 {
        action: required("action")?,
        scope: required("scope")?,
        active: or("active", "True"),
        realm: or("realm", "*"),
        user: or("user", "*"),
        time: or("time", "*"),
        client: or("client", "*"),
    })
}

struct Reader<'a> {
    rest: &'a str,
    line: usize,
    line_end: char,
    /// The key of the current value.
    key: &'a str,
}

impl<'a> Reader<'a> {
    fn next_line(&mut self) -> Option<&'a str> {
        if self.rest.is_empty() {
            return None;
        }
        let (line, rest) = self.rest.split_once(self.line_end).unwrap_or((self.rest, ""));
        self.rest = rest;
        self.line += 1;
        Some(line.strip_suffix('\r').unwrap_or(line))
    }

    /// Parses a value. Triple-quoted values may span several lines.
    fn value(&mut self, text: &'a str) -> Result<String, Text> {
        for quotes in ["'''", "\"\"\""] {
            if let Some(rest) = text.strip_prefix(quotes) {
                return self.read_multiline(rest, quotes);
            }
        }
        // This may begin either a comment or the value.
        if text.starts_with('#') {
            return Err(text!(error_line_line_quote_value, line = self.line));
        }
        let is_curly = |c: char| matches!(c, '\u{2018}'..='\u{201f}' | '\u{ab}' | '\u{bb}');
        if text.starts_with(is_curly) && text.ends_with(is_curly) {
            return Err(text!(error_line_line_use_straight, line = self.line));
        }
        if text.starts_with(['"', '\'']) {
            self.quoted(text)
        } else {
            self.strip_comment(text).map(str::to_owned)
        }
    }

    fn read_multiline(&mut self, first: &'a str, quotes: &str) -> Result<String, Text> {
        let start_line = self.line;
        let mut value = String::new();
        let mut line = first;
        loop {
            if let Some((end, after)) = line.rsplit_once(quotes) {
                value.push_str(end);
                return self.expect_line_end(after, value);
            }
            value.push_str(line);
            value.push('\n');
            line =
                self.next_line().ok_or_else(|| text!(error_line_line_quotation_marks, line = start_line))?;
        }
    }

    /// Parses one or more comma-separated quoted values and joins them.
    fn quoted(&self, text: &str) -> Result<String, Text> {
        let mut values: Vec<&str> = Vec::new();
        let mut rest = text;
        loop {
            let (value, after) = self.parse_element(rest)?;
            values.push(value);
            match after.trim_start().strip_prefix(',') {
                Some(next) => rest = next.trim_start(),
                None => return self.expect_line_end(after, values.join(", ")),
            }
        }
    }

    fn parse_element<'t>(&self, text: &'t str) -> Result<(&'t str, &'t str), Text> {
        for quote in ['"', '\''] {
            if let Some(rest) = text.strip_prefix(quote) {
                return rest
                    .split_once(quote)
                    .ok_or_else(|| text!(error_line_line_quotation_marks, line = self.line));
            }
        }
        let text = self.strip_comment(text)?;
        let (value, after) = text.find(',').and_then(|end| text.split_at_checked(end)).unwrap_or((text, ""));
        Ok((value.trim(), after))
    }

    /// Strips a trailing comment from an unquoted value.
    fn strip_comment<'t>(&self, text: &'t str) -> Result<&'t str, Text> {
        // These values can have a `#` after a space, as in `alice, #department == sales`.
        let takes_hash_signs = ["user", "action"].iter().any(|name| name.eq_ignore_ascii_case(self.key));
        let mut before_signs = text.match_indices('#').filter_map(|(at, _)| text.get(..at));
        match before_signs.find(|before| before.is_empty() || before.ends_with(char::is_whitespace)) {
            Some(_) if takes_hash_signs => Err(text!(error_line_line_quote_value, line = self.line)),
            before => Ok(before.unwrap_or(text).trim()),
        }
    }

    fn expect_line_end(&self, rest: &str, value: String) -> Result<String, Text> {
        let rest = rest.trim();
        if rest.starts_with('#') && self.key.eq_ignore_ascii_case("user") {
            // This may be a condition, without which the policy would apply to more users.
            Err(text!(error_line_line_quote_value, line = self.line))
        } else if rest.is_empty() || rest.starts_with('#') {
            Ok(value)
        } else {
            Err(text!(error_line_line_quotation_marks, line = self.line))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::text::charset::decode_text;
    use crate::user::PolicyName;
    use std::sync::Arc;

    const EXAMPLE: &str = r#"
[otppin_vpn]
name = otppin_vpn
realm = "r1,r2"
active = True
client = "10.0.0.0/8, -10.1.1.1"
user = *
time = * * * * * *;
action = 'smstext="Hello, <otp>", otppin=1'
scope = authentication
"#;

    fn import_single(file: &str) -> PolicyV1 {
        let policies = import(file).unwrap_or_else(|error| panic!("{file}: {error}"));
        assert_eq!(policies.len(), 1);
        policies.into_iter().next().unwrap().1
    }

    #[test]
    fn imports_all_columns() {
        let policy = import_single(EXAMPLE);
        assert_eq!(&*policy.realm, "r1,r2");
        assert_eq!(&*policy.client, "10.0.0.0/8, -10.1.1.1");
        assert_eq!(&*policy.action, "smstext=\"Hello, <otp>\", otppin=1");
        assert_eq!((&*policy.scope, &*policy.user, &*policy.active), ("authentication", "*", "True"));
        assert_eq!(&*policy.time, "* * * * * *;");
    }

    fn compile_policy(name: &str, record: PolicyV1) -> Policy {
        Policy::compile(PolicyName::from(name), Arc::new(record))
    }

    #[test]
    fn export_round_trips() {
        for action in [
            "otppin=1",
            "otppin=1, autosms",
            "smstext=\"a, b\"",
            "smstext='a, b'",
            "smstext=\"it's\", emailtext='say \"x\"'",
            "smstext=\"a # b\"",
            " autosms ",
            "'autosms'=1",
            "smstext=\"two\nlines\"",
            "smstext='two\nlines'",
            "a=\"x\", b='y'",
        ] {
            let record = PolicyV1 {
                action: action.into(),
                scope: "authentication".into(),
                realm: "r1, r2".into(),
                user: "#mobile".into(),
                client: "10.0.0.0/8".into(),
                time: "* 8-17 * * * *; -* 12 * * * *".into(),
                active: "False".into(),
            };
            let before = compile_policy("p", record);
            let file = export([&before]);
            assert_eq!(compile_policy("p", import_single(&file)).fields, before.fields, "{file}");
        }
        assert_eq!(export([]), "");
    }

    #[test]
    fn missing_values_get_defaults() {
        let file = "# policies\n[a]\r\naction = 'max_count_dpw=3' # three\nscope = gettoken # old\nclient = None\n\
                    realm = \"\"\nuser = \"local:\", koelbel\n";
        let policy = import_single(file);
        assert_eq!(&*policy.action, "max_count_dpw=3");
        assert_eq!((&*policy.client, &*policy.realm, &*policy.user), ("None", "*", "local:, koelbel"));
        assert_eq!((&*policy.active, &*policy.time), ("True", "*"));
        assert_eq!(
            &*import_single("[a]\naction = otppin=1, autosms\nscope=x\nrealm = r1, r2").realm,
            "r1, r2"
        );
    }

    #[test]
    fn a_comment_takes_nothing_from_a_value() {
        for line in [
            "user = *@office #email == alice@example.com",
            "user = \"*@office\" #email == alice@example.com",
            "User = alice, #department == sales",
            "user = alice,\t#department == sales",
            "user = \"alice\", #department == sales",
            "user = \"alice\", *@office #mobile, bob",
            "action = smstext=Ticket #4 code <otp>",
        ] {
            assert_eq!(
                import(&format!("[a]\n{line}")),
                Err(text!(error_line_line_quote_value, line = 2)),
                "{line}"
            );
        }
        let policy = import_single(
            "[a]\nscope = x\naction = \"smstext=Ticket #4\" # why\nuser = *@office#mobile\nrealm = \"a\", b # not c, d",
        );
        assert_eq!(
            [&*policy.action, &*policy.user, &*policy.realm],
            ["smstext=Ticket #4", "*@office#mobile", "a, b"]
        );
    }

    /// If the capitalized keys `Realm` or `Active` were ignored, the policy would apply to all users.
    #[test]
    fn keys_and_booleans_are_case_insensitive() {
        for active in ["False", "false", "no", "OFF", "0"] {
            let file =
                format!("[a]\nAction = otppin=1\nSCOPE = x\nRealm = office\nUser = eve\nActive = {active}\n");
            let policy = import_single(&file);
            assert_eq!(
                (&*policy.realm, &*policy.user, &*policy.active),
                ("office", "eve", "False"),
                "{active}"
            );
        }
        let error = import("[a]\naction = x\nscope = x\nactive = nein").unwrap_err().to_string();
        assert_eq!(error, "line 4: active: 'nein' is not a boolean; use True or False");
        let error = import("[a]\nrealms = x").unwrap_err().to_string();
        let known = "action, scope, realm, user, time, client, active, name";
        assert_eq!(error, format!("line 2: unknown key 'realms', expected one of {known}"));
    }

    #[test]
    fn accepts_different_encodings_and_line_endings() {
        let plain = "[a]\naction = smstext=grüße\nscope = authentication\nrealm = \"r1, r2\"\nactive = no\n";
        let expected = import(plain).unwrap();
        let utf16 = |text: &str, bytes: fn(u16) -> [u8; 2]| -> Vec<u8> {
            text.encode_utf16().flat_map(bytes).collect()
        };
        let with_bom = format!("\u{feff}{plain}");
        for (file, expected_error) in [
            (plain.as_bytes().to_vec(), "plain"),
            (with_bom.clone().into_bytes(), "with a BOM"),
            (utf16(&with_bom, u16::to_le_bytes), "UTF-16, little endian"),
            (utf16(&with_bom, u16::to_be_bytes), "UTF-16, big endian"),
            (plain.replace('\n', "\r\n").into_bytes(), "Windows"),
            (plain.replace('\n', "\r").into_bytes(), "Macintosh"),
            (plain.replace('\n', " \u{a0}\n\n").replace(" = ", "\t=\u{a0} ").into_bytes(), "whitespace"),
            (format!("; policies\n# of today\n{plain}").into_bytes(), "comments"),
        ] {
            assert_eq!(import(&decode_text(file, "").unwrap()).as_ref(), Ok(&expected), "{expected_error}");
        }
    }

    #[test]
    fn errors_report_line_numbers() {
        for (file, error) in [
            ("", text!(error_file_contains_no_policies)),
            ("# nothing\n", text!(error_file_contains_no_policies)),
            ("action = a", text!(error_line_line_expected_name_section, line = 1)),
            ("[a]\nscope = x", text!(error_policy_policy_no_key, policy = "a", key = "action")),
            ("[a]\naction = x", text!(error_policy_policy_no_key, policy = "a", key = "scope")),
            ("[a]\nnonsense", text!(error_line_line_expected_name, line = 2)),
            ("[a]\naction = \"x", text!(error_line_line_quotation_marks, line = 2)),
            ("[a]\naction = \"x\" y", text!(error_line_line_quotation_marks, line = 2)),
            ("[a]\naction = '''x\n", text!(error_line_line_quotation_marks, line = 2)),
            ("[a]\nuser = #mobile", text!(error_line_line_quote_value, line = 2)),
            ("[a]\n[a]", text!(error_line_line_name_appears, line = 2, name = "a")),
            ("[a]\nuser = x\nUser = y", text!(error_line_line_name_appears, line = 3, name = "user")),
            (
                "[a]\nrelam = x",
                text!(error_line_line_unknown_key, line = 2, key = "relam", known = KEYS.join(", ")),
            ),
            (
                "[a]\n\nrealm: x = y",
                text!(error_line_line_unknown_key, line = 3, key = "realm: x", known = KEYS.join(", ")),
            ),
            ("[a]\nrealm = “office”", text!(error_line_line_use_straight, line = 2)),
        ] {
            assert_eq!(import(file), Err(error), "{file}");
        }
    }
}
