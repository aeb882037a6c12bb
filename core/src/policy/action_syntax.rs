//! The grammar of the action field.
//!
//! ```text
//! action = [ item ] *( "," [ item ] )
//! item   = key | "!" key | key "=" value
//! ```

use std::collections::BTreeMap;

use tessera_texts::{Text, text};

/// The value of an action as written. Its meaning depends on the action's type.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RawValue {
    /// The key appears without a value.
    On,
    /// `!key`, or the value `false` (case-insensitive).
    Off,
    /// Any other value, without the quotes around it.
    Text(Box<str>),
}

impl RawValue {
    /// Returns true for an explicit false. An empty or misspelled value turns nothing on, but prohibits nothing either.
    #[must_use]
    pub fn is_false(&self) -> bool {
        match self {
            Self::On => false,
            Self::Off => true,
            Self::Text(text) => {
                ["0", "no", "off", "false"].iter().any(|word| text.trim().eq_ignore_ascii_case(word))
            }
        }
    }
}

/// A parsed action field: values by key.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ActionMap(BTreeMap<Box<str>, RawValue>);

impl ActionMap {
    pub fn parse(text: &str) -> Result<Self, Text> {
        let mut items = Self::default();
        for (key, written) in parse_items(text)? {
            if items.0.get(&key).is_some_and(|earlier| *earlier != written) {
                return Err(text!(error_name_appears_twice_with, name = key));
            }
            items.0.insert(key, written);
        }
        Ok(items)
    }

    /// Parses an action field that may repeat keys, as in scope `reporting`. The first value wins.
    pub fn parse_allowing_duplicates(text: &str) -> Result<Self, Text> {
        let mut items = Self::default();
        for (key, written) in parse_items(text)? {
            items.0.entry(key).or_insert(written);
        }
        Ok(items)
    }

    /// Looks up a key literally, without treating `*` as a wildcard.
    #[must_use]
    pub fn get(&self, key: &str) -> Option<&RawValue> {
        self.0.get(key)
    }

    /// Returns true if `*` is present and not false. It matches every action name but supplies no value.
    #[must_use]
    pub fn has_wildcard(&self) -> bool {
        self.get("*").is_some_and(|value| !value.is_false())
    }

    /// Iterates in key order.
    pub fn iter(&self) -> impl Iterator<Item = (&str, &RawValue)> {
        self.0.iter().map(|(key, written)| (&**key, written))
    }

    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

/// Parses the items in their original order.
pub fn parse_items(text: &str) -> Result<Vec<(Box<str>, RawValue)>, Text> {
    let mut found = Vec::new();
    for piece in split(text)? {
        let (key, value) = split_unquoted(piece, '=')?;
        let (key, value) = (key.trim(), value.map(str::trim));
        if key.is_empty() {
            continue;
        }
        found.push(match value {
            Some(value) => (key.into(), parse_value(value)),
            None => match key.strip_prefix('!') {
                Some(rest) if !rest.is_empty() && !rest.starts_with(char::is_whitespace) => {
                    (rest.into(), RawValue::Off)
                }
                _ => (key.into(), RawValue::On),
            },
        });
    }
    Ok(found)
}

/// Splits at commas outside of quotes. The items keep their surrounding whitespace.
pub(super) fn split(text: &str) -> Result<Vec<&str>, Text> {
    let (mut items, mut rest) = (Vec::new(), Some(text));
    while let Some(text) = rest {
        let (item, after) = split_unquoted(text, ',')?;
        items.push(item);
        rest = after;
    }
    Ok(items)
}

/// Returns the text before the first `separator` outside of quotes and, if there is one, the text after it.
fn split_unquoted(text: &str, separator: char) -> Result<(&str, Option<&str>), Text> {
    let mut quote: Option<char> = None;
    let parts = text.split_once(|c: char| {
        match quote {
            Some(open) if open == c => quote = None,
            None if matches!(c, '"' | '\'') => quote = Some(c),
            Some(_) | None => {}
        }
        quote.is_none() && c == separator
    });
    match (parts, quote) {
        (Some((before, after)), _) => Ok((before, Some(after))),
        (None, Some(open)) => Err(text!(error_unclosed_quote_quote_use, quote = open)),
        (None, None) => Ok((text, None)),
    }
}

/// Parses a trimmed value, removing one enclosing pair of quotes.
fn parse_value(value: &str) -> RawValue {
    let between = |quote: char| {
        let inner = value.strip_prefix(quote)?.strip_suffix(quote)?;
        (!inner.contains(quote)).then_some(inner)
    };
    let inner = between('"').or_else(|| between('\'')).unwrap_or(value);
    if inner.eq_ignore_ascii_case("false") { RawValue::Off } else { RawValue::Text(inner.into()) }
}

/// Replaces legacy self-service action names and removes duplicates. Returns `None` if there are no legacy names or the
/// field is invalid.
#[must_use]
pub fn replace_legacy_names(action: &str) -> Option<String> {
    const LEGACY_NAMES: [(&str, &str); 2] =
        [("webprovisionGOOGLE", "enrollHMAC"), ("webprovisionGOOGLEtime", "enrollTOTP")];
    let items = parse_items(action).ok()?;
    let is_legacy = |key: &str| LEGACY_NAMES.iter().any(|(legacy, _)| *legacy == key);
    if !items.iter().any(|(key, _)| is_legacy(key)) {
        return None;
    }
    let mut new_items: Vec<(&str, &RawValue)> = Vec::new();
    for (key, written) in &items {
        let name =
            LEGACY_NAMES.iter().find(|(legacy, _)| **legacy == **key).map_or(&**key, |(_, present)| present);
        if !new_items.iter().any(|(earlier, _)| *earlier == name) {
            new_items.push((name, written));
        }
    }
    let texts: Vec<String> = new_items
        .into_iter()
        .map(|(key, written)| match written {
            RawValue::On => key.to_owned(),
            RawValue::Off => format!("{key}=false"),
            RawValue::Text(text) if text.contains('"') => format!("{key}={}", quoted(text)),
            RawValue::Text(text) => format!("{key}=\"{text}\""),
        })
        .collect();
    Some(texts.join(", "))
}

/// Quotes a value as needed so that it parses back unchanged.
#[must_use]
pub fn quoted(value: &str) -> String {
    let plain = !value.contains([',', '"', '\'']) && value.trim() == value;
    match value.contains('"') {
        false if plain => value.to_owned(),
        false => format!("\"{value}\""),
        true => format!("'{value}'"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn text(value: &str) -> RawValue {
        RawValue::Text(value.into())
    }

    #[track_caller]
    fn check(action: &str, expected: &[(&str, RawValue)]) {
        let items = ActionMap::parse(action).unwrap_or_else(|error| panic!("{action}: {error}"));
        let expected: BTreeMap<Box<str>, RawValue> =
            expected.iter().map(|(key, written)| ((*key).into(), written.clone())).collect();
        assert_eq!(items.0, expected, "{action}");
    }

    #[test]
    fn actions_are_split_at_commas_outside_quotes() {
        check(", otppin=  3 , ", &[("otppin", text("3"))]);
        check("!delete", &[("delete", RawValue::Off)]);
        check(
            "voice_message=\"Sir, your otp is {otp}\",",
            &[("voice_message", text("Sir, your otp is {otp}"))],
        );
        check(
            "a=blablub,b=\"bla blub\",c=\",;'_\", d='\",\",,\"'",
            &[("a", text("blablub")), ("b", text("bla blub")), ("c", text(",;'_")), ("d", text("\",\",,\""))],
        );
        check(
            " f = 'bla blub, ' ,a=c,,d=b       n,,e='b       n'",
            &[
                ("f", text("bla blub, ")),
                ("a", text("c")),
                ("d", text("b       n")),
                ("e", text("b       n")),
            ],
        );
        check(
            "a=ur=asdad, !b,, pp='1,0', k='abc = 1' ppp = '1 ,0'",
            &[
                ("a", text("ur=asdad")),
                ("b", RawValue::Off),
                ("pp", text("1,0")),
                ("k", text("'abc = 1' ppp = '1 ,0'")),
            ],
        );
        check("f =,", &[("f", text(""))]);
        check("t,f = v,,,", &[("t", RawValue::On), ("f", text("v"))]);
        check("a==b", &[("a", text("=b"))]);
        check("=a", &[]);
        check("x='false'", &[("x", RawValue::Off)]);
        check("del=1, del=1", &[("del", text("1"))]);
    }

    #[test]
    fn parses_edge_cases() {
        check("!key=5", &[("!key", text("5"))]);
        check("! key", &[("! key", RawValue::On)]);
        check("!", &[("!", RawValue::On)]);
        check("k=FALSE,l=True", &[("k", RawValue::Off), ("l", text("True"))]);
        check("k=\"\"", &[("k", text(""))]);
        check("k=a \"b\" c", &[("k", text("a \"b\" c"))]);
        check("k=\"a\" b", &[("k", text("\"a\" b"))]);
        check("k=a\\\"b\\\"c", &[("k", text("a\\\"b\\\"c"))]);
        check("*", &[("*", RawValue::On)]);
        check("", &[]);
        check(",,,", &[]);
        assert!(ActionMap::parse("a, *").unwrap().has_wildcard());
        assert!(!ActionMap::parse("a*").unwrap().has_wildcard());
    }

    #[test]
    fn reports_syntax_errors() {
        for (action, error) in [
            ("delete=\"12 ,  3", text!(error_unclosed_quote_quote_use, quote = '"')),
            ("It's=1", text!(error_unclosed_quote_quote_use, quote = '\'')),
            ("smstext=It's <otp>", text!(error_unclosed_quote_quote_use, quote = '\'')),
            ("a=1,a=2", text!(error_name_appears_twice_with, name = "a")),
            ("a, a=true", text!(error_name_appears_twice_with, name = "a")),
            ("a, !a", text!(error_name_appears_twice_with, name = "a")),
            ("a='b\"c'd\"", text!(error_unclosed_quote_quote_use, quote = '"')),
            ("a=x\"'\"'\"", text!(error_unclosed_quote_quote_use, quote = '\'')),
            ("a=\"'\"x'y'\"z\"'", text!(error_unclosed_quote_quote_use, quote = '\'')),
        ] {
            assert_eq!(ActionMap::parse(action), Err(error), "{action}");
        }
    }

    #[test]
    fn replaces_legacy_selfservice_names() {
        for (before, after) in [
            (
                "reset, webprovisionGOOGLE, enrollTOTP, webprovisionGOOGLEtime",
                Some("reset, enrollHMAC, enrollTOTP"),
            ),
            (
                "webprovisionGOOGLE, footer_text='a, b', !reset",
                Some("enrollHMAC, footer_text=\"a, b\", reset=false"),
            ),
            ("reset, enrollHMAC", None),
            ("webprovisionGOOGLE='", None),
        ] {
            assert_eq!(replace_legacy_names(before).as_deref(), after, "{before}");
        }
    }

    #[test]
    fn quoted_values_round_trip() {
        for value in ["plain", "with blank", " outer ", "a,b", "say \"x\"", "it's", "", "a=b"] {
            let action = format!("k={},l", quoted(value));
            assert_eq!(ActionMap::parse(&action).unwrap().get("k"), Some(&text(value)), "{action}");
        }
    }
}
