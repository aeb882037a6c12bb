//! Conversion between a policy's action string and form fields.

use tessera_texts::Text;

use super::action_syntax::{RawValue, parse_items, quoted, split};
use super::catalogue;
use super::scope::Scope;
use super::value::{ActionValue as _, ValueType};

/// Form values for boolean actions.
const ON: &str = "true";
const OFF: &str = "false";

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Entry {
    /// The action name, including any sub-key.
    pub key: String,
    /// `true` or `false` for boolean actions, otherwise the unquoted value.
    pub value: String,
}

/// A value that cannot be represented in an action string, even with quotes.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}: a value cannot contain both single and double quotes")]
pub struct UnquotableValue(pub String);

/// Returns an action's value type. Unknown actions are treated as booleans.
fn kind(scope: Option<Scope>, key: &str) -> ValueType {
    scope.and_then(|scope| catalogue::find(scope, key)).map_or(ValueType::Bool, |definition| definition.kind)
}

#[must_use]
pub fn value(scope: Option<Scope>, key: &str, raw: &RawValue) -> String {
    let is_known = scope.is_some_and(|scope| catalogue::find(scope, key).is_some());
    match (kind(scope, key), raw) {
        (ValueType::Bool, RawValue::Text(text))
            if !is_known || (bool::read(raw) != Some(true) && !raw.is_false()) =>
        {
            text.to_string()
        }
        (ValueType::Bool, _) => if bool::read(raw) == Some(true) { ON } else { OFF }.to_owned(),
        (ValueType::Int, RawValue::On) => "1".to_owned(),
        (ValueType::Int, RawValue::Off) => "0".to_owned(),
        (ValueType::Text | ValueType::Set | ValueType::IntOrDuration, RawValue::On) => String::new(),
        (ValueType::Text | ValueType::Set | ValueType::IntOrDuration, RawValue::Off) => OFF.to_owned(),
        (_, RawValue::Text(text)) => text.to_string(),
    }
}

/// Parses an action string into form entries, in order.
pub fn entries(scope: Option<Scope>, column: &str) -> Result<Vec<Entry>, Text> {
    let items = parse_items(column)?.into_iter();
    Ok(items.map(|(key, raw)| Entry { value: value(scope, &key, &raw), key: key.into() }).collect())
}

/// Builds an action string from form entries. Unchanged entries keep their formatting from `previous`.
pub fn to_action_string(
    scope: Option<Scope>,
    previous: &str,
    actions: &[Entry],
) -> Result<String, UnquotableValue> {
    let mut previous_items: Vec<(Entry, &str)> = Vec::new();
    for piece in split(previous).unwrap_or_default() {
        let entry = entries(scope, piece).unwrap_or_default().pop();
        previous_items.extend(entry.map(|entry| (entry, piece.trim())));
    }
    let texts = actions.iter().map(|entry| match previous_items.iter().find(|(known, _)| known == entry) {
        Some((_, text)) => Ok((*text).to_owned()),
        None => format_item(scope, entry),
    });
    Ok(texts.collect::<Result<Vec<_>, _>>()?.join(", "))
}

fn format_item(scope: Option<Scope>, Entry { key, value }: &Entry) -> Result<String, UnquotableValue> {
    match (kind(scope, key), value.as_str()) {
        (ValueType::Bool, ON) => return Ok(key.clone()),
        (ValueType::Bool, OFF) => return Ok(format!("{key}={OFF}")),
        _ => {}
    }
    let expected =
        if value.eq_ignore_ascii_case(OFF) { RawValue::Off } else { RawValue::Text(value.as_str().into()) };
    let round_trips = |text: &String| matches!(parse_items(text).as_deref(), Ok([(name, parsed)]) if **name == **key && *parsed == expected);
    let candidates = [quoted(value), value.clone(), format!("\"{value}\""), format!("'{value}'")];
    let mut texts = candidates.into_iter().map(|candidate| format!("{key}={candidate}"));
    texts.find(round_trips).ok_or_else(|| UnquotableValue(key.clone()))
}

#[cfg(test)]
mod tests {
    use super::*;

    const AUTHENTICATION_SCOPE: Option<Scope> = Some(Scope::Authentication);

    fn entry(key: &str, value: &str) -> Entry {
        Entry { key: key.to_owned(), value: value.to_owned() }
    }

    #[test]
    fn form_values_are_formatted_by_action_type() {
        let column = "autosms, passthru=no, !trigger_sms, otppin=password, smstext='a, b', nosuch, other=5";
        let expected = [
            entry("autosms", "true"),
            entry("passthru", "false"),
            entry("trigger_sms", "false"),
            entry("otppin", "password"),
            entry("smstext", "a, b"),
            entry("nosuch", "true"),
            entry("other", "5"),
        ];
        assert_eq!(entries(AUTHENTICATION_SCOPE, column).unwrap(), expected);
        assert_eq!(entries(Some(Scope::Enrollment), "maxtoken").unwrap(), [entry("maxtoken", "1")]);
        assert!(entries(AUTHENTICATION_SCOPE, "smstext='").is_err());
    }

    #[test]
    fn unchanged_entries_keep_formatting() {
        let previous = "autosms=1,  smstext='a, b' ,passthru=no, smstext.x=\"y\"";
        let same = entries(AUTHENTICATION_SCOPE, previous).unwrap();
        assert_eq!(
            to_action_string(AUTHENTICATION_SCOPE, previous, &same).unwrap(),
            "autosms=1, smstext='a, b', passthru=no, smstext.x=\"y\""
        );
        let mut other = same;
        other.remove(2);
        other.push(entry("otppin", "1"));
        if let Some(sms) = other.first_mut() {
            sms.value = "false".to_owned();
        }
        let expected = "autosms=false, smstext='a, b', smstext.x=\"y\", otppin=1";
        assert_eq!(to_action_string(AUTHENTICATION_SCOPE, previous, &other).unwrap(), expected);
    }

    #[test]
    fn values_round_trip_or_are_rejected() {
        for value in
            ["plain", "a, b", "say \"x\", y", "it's", " outer ", "", "a=b", "x \"y\" 'z'", "false", "\"x\""]
        {
            let actions = [entry("smstext", value), entry("autosms", "true")];
            let text = to_action_string(AUTHENTICATION_SCOPE, "", &actions).unwrap();
            assert_eq!(entries(AUTHENTICATION_SCOPE, &text).unwrap(), actions, "{text}");
        }
        let both = [entry("smstext", "it's \"x\"")];
        assert_eq!(
            to_action_string(AUTHENTICATION_SCOPE, "", &both),
            Err(UnquotableValue("smstext".to_owned()))
        );
    }
}
