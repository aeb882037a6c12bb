//! The value of `radius_reply`: `Session-Timeout=3600; Class={groups:vpn-*}`.

use super::action_syntax::RawValue;
use super::value::{ActionValue, ValueType};
use crate::algo::radius::dictionary::ReplyAttribute;
use crate::user::UserEntry;
use crate::wildcard::matches_pattern;

/// Placeholder for the short names of a user's groups.
const GROUPS: &str = "groups";
/// The LDAP attribute that lists a user's groups.
const MEMBER_OF: &str = "memberOf";

/// The attributes that a policy sends to RADIUS clients.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RadiusReply(pub(crate) Vec<Template>);

/// A reply attribute and its value, which may contain one placeholder.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Template {
    pub(crate) name: String,
    pub(crate) attribute: ReplyAttribute,
    /// The text before the placeholder.
    text: String,
    placeholder: Option<Placeholder>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
struct Placeholder {
    field: String,
    /// A lowercase wildcard pattern that filters the values.
    pattern: String,
    after: String,
}

impl ActionValue for RadiusReply {
    const KIND: ValueType = ValueType::Text;

    fn read(raw: &RawValue) -> Option<Self> {
        Self::parse(&Box::<str>::read(raw)?).ok()
    }
}

impl RadiusReply {
    /// Parses the attribute list. On failure, returns a description of the expected input.
    pub(super) fn parse(text: &str) -> Result<Self, String> {
        // `;;` is an escaped semicolon.
        let text = text.replace(";;", "\0");
        let pairs = text.split(';').filter(|pair| !pair.trim().is_empty());
        pairs.map(|pair| Template::parse(&pair.replace('\0', ";"))).collect::<Result<_, _>>().map(Self)
    }

    /// Returns the user attributes that must be fetched from the resolver.
    pub(super) fn fields(&self) -> impl Iterator<Item = &str> {
        let fields = self.0.iter().filter_map(|template| Some(template.placeholder.as_ref()?.field.as_str()));
        fields.map(|field| if field == GROUPS { MEMBER_OF } else { field })
    }
}

impl Template {
    fn parse(pair: &str) -> Result<Self, String> {
        let (name, value) = pair.split_once('=').ok_or("a list such as 'Filter-Id=staff; Class={groups}'")?;
        let (name, value) = (name.trim(), value.trim());
        let attribute = ReplyAttribute::find(name).ok_or_else(|| {
            let known: Vec<&str> = ReplyAttribute::names().collect();
            format!("26.VENDOR.TYPE or one of {} instead of {name}", known.join(", "))
        })?;
        let (text, placeholder) = match value.split_once('{') {
            None => {
                attribute.encode(value).map_err(|expected| format!("{expected} for {name}"))?;
                (value, None)
            }
            Some((text, rest)) => {
                let closed =
                    rest.split_once('}').filter(|(inside, _)| !inside.is_empty() && !rest.contains('{'));
                let (inside, after) =
                    closed.ok_or_else(|| format!("one placeholder in {name}, such as {{groups}}"))?;
                let (field, pattern) = inside.split_once(':').unwrap_or((inside, "*"));
                let (field, pattern) = (field.trim().to_owned(), pattern.trim().to_lowercase());
                (text, Some(Placeholder { field, pattern, after: after.to_owned() }))
            }
        };
        Ok(Self { name: name.to_owned(), attribute, text: text.to_owned(), placeholder })
    }

    /// Expands the template once for each matching value of the user's attribute.
    pub(crate) fn values(&self, user: Option<&UserEntry>) -> Vec<String> {
        let Some(Placeholder { field, pattern, after }) = &self.placeholder else {
            return vec![self.text.clone()];
        };
        let values_of = |field: &str| user.and_then(|user| user.values(field));
        let mut found: Vec<String> = match field.as_str() {
            GROUPS => values_of(GROUPS)
                .or(values_of(MEMBER_OF))
                .unwrap_or_default()
                .iter()
                .map(|group| short_name(group))
                .collect(),
            _ => values_of(field).unwrap_or_default().to_vec(),
        };
        found.retain(|value| !value.is_empty() && matches_pattern(pattern, &value.to_lowercase()));
        found.iter().map(|value| format!("{}{value}{after}", self.text)).collect()
    }
}

/// Returns the unescaped value of a DN's first component (RFC 4514 section 2.4).
fn short_name(group: &str) -> String {
    let Some((_, value)) = group.split_once('=') else { return group.to_owned() };
    let (mut rest, mut name) = (value.as_bytes(), Vec::new());
    let hex = |digits: &[u8]| u8::from_str_radix(str::from_utf8(digits).ok()?, 16).ok();
    loop {
        let (byte, tail) = match rest {
            [] | [b',', ..] => return String::from_utf8_lossy(&name).into_owned(),
            [b'\\', high, low, tail @ ..] if high.is_ascii_hexdigit() => {
                (hex(&[*high, *low]).unwrap_or(b'?'), tail)
            }
            [b'\\', byte, tail @ ..] | [byte, tail @ ..] => (*byte, tail),
        };
        name.push(byte);
        rest = tail;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn placeholders_expand_per_attribute_value() {
        let mut user =
            UserEntry::new("1".into(), "eva".to_owned(), [("phone".to_owned(), String::new())].into());
        let groups = [r"CN=VPN\, old,DC=example", r"CN=Lu\C4\8Di\C4\87", "cn=vpn; Class={phone},dc=example"];
        user.multi_valued.insert(MEMBER_OF.to_owned(), groups.map(str::to_owned).into());
        for (text, expected) in [
            ("Class={groups}", &["VPN, old", "Lučić", "vpn; Class={phone}"][..]),
            ("class = OU={groups:lu*};;; Idle-Timeout=5;", &["OU=Lučić;", "5"]),
            ("26.9.1={memberOf:*old,dc=example}", &[groups[0]]),
            ("Class=a{phone}; Class={room}", &[]),
        ] {
            let RadiusReply(templates) = RadiusReply::parse(text).unwrap();
            let values: Vec<String> =
                templates.iter().flat_map(|template| template.values(Some(&user))).collect();
            assert_eq!(values, expected, "{text}");
        }
    }

    #[test]
    fn errors_describe_expected_input() {
        for (text, expected) in [
            ("staff", "a list such as"),
            ("State=1", "instead of State"),
            ("26.0.80=1", "instead of 26.0.80"),
            ("Session-Timeout=1h", "a number"),
            ("26.9.2:ipaddr=::1", "an IPv4 address"),
            ("Class=", "a non-empty string"),
            ("Class={a}{b}", "one placeholder"),
            ("Class={a", "one placeholder"),
            (&format!("Cisco-AVPair={}", "x".repeat(248)), "a shorter string"),
        ] {
            assert!(RadiusReply::parse(text).unwrap_err().contains(expected), "{text}");
        }
    }
}
