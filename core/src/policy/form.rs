//! Conversion between a policy's action string and form fields.

use super::catalogue;
use super::items::{ItemsError, Written, pieces, quoted, split};
use super::scope::Scope;
use super::value::{ActionValue as _, Kind};

/// Form values for boolean actions.
const ON: &str = "true";
const OFF: &str = "false";

/// An action and its form value.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Entry {
    /// The action name, including any sub-key.
    pub key: String,
    /// `true` or `false` for boolean actions, otherwise the unquoted value.
    pub value: String,
}

/// A value that the grammar cannot express.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}: a value cannot contain both single and double quotes")]
pub struct Inexpressible(pub String);

/// Returns an action's value type. Unknown actions are treated as booleans.
fn kind(scope: Option<Scope>, key: &str) -> Kind {
    scope.and_then(|scope| catalogue::find(scope, key)).map_or(Kind::Bool, |definition| definition.kind)
}

/// Converts a raw value to its form value.
#[must_use]
pub fn value(scope: Option<Scope>, key: &str, written: &Written) -> String {
    let is_known = scope.is_some_and(|scope| catalogue::find(scope, key).is_some());
    match (kind(scope, key), written) {
        (Kind::Bool, Written::Text(text)) if !is_known => text.to_string(),
        (Kind::Bool, _) => if bool::read(written) == Some(true) { ON } else { OFF }.to_owned(),
        (Kind::Int, Written::On) => "1".to_owned(),
        (Kind::Int, Written::Off) => "0".to_owned(),
        (Kind::Text | Kind::Set | Kind::IntOrDuration, Written::On) => String::new(),
        (Kind::Text | Kind::Set | Kind::IntOrDuration, Written::Off) => OFF.to_owned(),
        (_, Written::Text(text)) => text.to_string(),
    }
}

/// Parses an action string into form entries, in order.
pub fn entries(scope: Option<Scope>, column: &str) -> Result<Vec<Entry>, ItemsError> {
    let pieces = pieces(column)?.into_iter();
    Ok(pieces.map(|(key, written)| Entry { value: value(scope, &key, &written), key: key.into() }).collect())
}

/// Builds an action string from form entries. Unchanged entries keep their formatting from `previous`.
pub fn column(scope: Option<Scope>, former: &str, wanted: &[Entry]) -> Result<String, Inexpressible> {
    let mut kept: Vec<(Entry, &str)> = Vec::new();
    for piece in split(former).unwrap_or_default() {
        let entry = entries(scope, piece.text).unwrap_or_default().pop();
        kept.extend(entry.map(|entry| (entry, piece.text.trim())));
    }
    let texts = wanted.iter().map(|entry| match kept.iter().find(|(known, _)| known == entry) {
        Some((_, text)) => Ok((*text).to_owned()),
        None => item(scope, entry),
    });
    Ok(texts.collect::<Result<Vec<_>, _>>()?.join(", "))
}

fn item(scope: Option<Scope>, Entry { key, value }: &Entry) -> Result<String, Inexpressible> {
    match (kind(scope, key), value.as_str()) {
        (Kind::Bool, ON) => return Ok(key.clone()),
        (Kind::Bool, OFF) => return Ok(format!("{key}={OFF}")),
        _ => {}
    }
    let expected =
        if value.eq_ignore_ascii_case(OFF) { Written::Off } else { Written::Text(value.as_str().into()) };
    let is_read_back = |text: &String| matches!(pieces(text).as_deref(), Ok([(name, read)]) if **name == **key && *read == expected);
    let ways = [quoted(value), value.clone(), format!("\"{value}\""), format!("'{value}'")];
    let mut texts = ways.into_iter().map(|way| format!("{key}={way}"));
    texts.find(is_read_back).ok_or_else(|| Inexpressible(key.clone()))
}

#[cfg(test)]
mod tests {
    use super::*;

    const LOGIN: Option<Scope> = Some(Scope::Authentication);

    fn entry(key: &str, value: &str) -> Entry {
        Entry { key: key.to_owned(), value: value.to_owned() }
    }

    #[test]
    fn a_form_shows_values_by_their_type() {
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
        assert_eq!(entries(LOGIN, column).unwrap(), expected);
        assert_eq!(entries(Some(Scope::Enrollment), "maxtoken").unwrap(), [entry("maxtoken", "1")]);
        assert!(entries(LOGIN, "smstext='").is_err());
    }

    #[test]
    fn what_is_not_changed_stays_as_it_is_written() {
        let former = "autosms=1,  smstext='a, b' ,passthru=no, smstext.x=\"y\"";
        let same = entries(LOGIN, former).unwrap();
        assert_eq!(
            column(LOGIN, former, &same).unwrap(),
            "autosms=1, smstext='a, b', passthru=no, smstext.x=\"y\""
        );
        let mut other = same;
        other.remove(2);
        other.push(entry("otppin", "1"));
        if let Some(sms) = other.first_mut() {
            sms.value = "false".to_owned();
        }
        let expected = "autosms=false, smstext='a, b', smstext.x=\"y\", otppin=1";
        assert_eq!(column(LOGIN, former, &other).unwrap(), expected);
    }

    #[test]
    fn every_text_is_read_back_or_refused() {
        for value in
            ["plain", "a, b", "say \"x\", y", "it's", " outer ", "", "a=b", "x \"y\" 'z'", "false", "\"x\""]
        {
            let wanted = [entry("smstext", value), entry("autosms", "true")];
            let text = column(LOGIN, "", &wanted).unwrap();
            assert_eq!(entries(LOGIN, &text).unwrap(), wanted, "{text}");
        }
        let both = [entry("smstext", "it's \"x\"")];
        assert_eq!(column(LOGIN, "", &both), Err(Inexpressible("smstext".to_owned())));
    }
}
