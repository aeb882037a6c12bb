//! The value of `radius_reply`: `Session-Timeout=3600; Class={groups:vpn-*}`.

use std::net::Ipv4Addr;

use super::action_syntax::RawValue;
use super::value::{ActionValue, ValueType};
use crate::algo::radius::data_type::DataType;
use crate::algo::radius::reply_attribute::ReplyAttribute;
use crate::text::wildcard::matches_pattern;
use crate::user::UserEntry;

/// Placeholder for the names of a user's groups.
const GROUPS: &str = "groups";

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
    /// If set, all values are joined into one attribute.
    separator: Option<String>,
    text_after: String,
}

/// The values that result from expanding a template for one user.
#[derive(Debug)]
pub(crate) struct Expansion {
    pub(crate) values: Vec<String>,
    /// Values that were left out because the RADIUS client would split them.
    pub(crate) omitted: Vec<String>,
}

impl ActionValue for RadiusReply {
    const KIND: ValueType = ValueType::Text;

    fn read(raw: &RawValue) -> Option<Self> {
        Self::parse(&Box::<str>::read(raw)?).ok()
    }
}

impl RadiusReply {
    /// Parses the attribute list. On failure, returns a description of the expected input.
    pub(crate) fn parse(text: &str) -> Result<Self, String> {
        // `;;` is an escaped semicolon. A semicolon used as a list separator (`|join=;`) does not need to be escaped.
        let text = text.replace(";;", "\0").replace("|join=;", "|join=\0");
        let pairs = text.split(';').filter(|pair| !pair.trim().is_empty());
        pairs.map(|pair| Template::parse(&pair.replace('\0', ";"))).collect::<Result<_, _>>().map(Self)
    }

    /// Returns the user attributes that must be fetched from the resolver.
    pub(crate) fn fields(&self) -> impl Iterator<Item = &str> {
        self.0.iter().filter_map(Template::field).filter(|field| *field != GROUPS)
    }
}

impl Template {
    fn parse(pair: &str) -> Result<Self, String> {
        let (name, value) = pair.split_once('=').ok_or("a list such as 'Filter-Id=staff; Class={groups}'")?;
        let (name, value) = (name.trim(), value.trim());
        let attribute = ReplyAttribute::find(name).ok_or_else(|| ReplyAttribute::expected_name(name))?;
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
                (text, Some(Placeholder::parse(inside, after, attribute)?))
            }
        };
        Ok(Self { name: name.to_owned(), attribute, text: text.to_owned(), placeholder })
    }

    fn field(&self) -> Option<&str> {
        Some(&self.placeholder.as_ref()?.field)
    }

    pub(crate) fn needs_groups(&self) -> bool {
        self.field() == Some(GROUPS)
    }

    /// Expands the template once for each matching group or value of the user's attribute, or once for all of them.
    pub(crate) fn expand(&self, user: Option<&UserEntry>, groups: &[String]) -> Expansion {
        let Some(placeholder @ Placeholder { field, pattern, .. }) = &self.placeholder else {
            return Expansion { values: vec![self.text.clone()], omitted: Vec::new() };
        };
        let all = if field == GROUPS {
            groups
        } else {
            user.and_then(|user| user.values(field)).unwrap_or_default()
        };
        let matching =
            all.iter().filter(|value| !value.is_empty() && matches_pattern(pattern, &value.to_lowercase()));
        let (omitted, mut found): (Vec<String>, Vec<String>) =
            matching.cloned().partition(|value| self.would_be_split(placeholder, value));
        if let Some(separator) = &placeholder.separator
            && !found.is_empty()
        {
            found = vec![found.join(separator)];
        }
        let values = found.iter().map(|value| {
            let value = format!("{}{value}{}", self.text, placeholder.text_after);
            let address =
                numeric_address(&value).filter(|_| self.attribute.data_type == DataType::Ipv4Address);
            address.map_or(value, |address| address.to_string())
        });
        Expansion { values: values.collect(), omitted }
    }

    /// Returns true if the RADIUS client could read part of the value as a separate list item. RADIUS clients have no
    /// way to escape a separator, so a group named `x;admins` would otherwise grant the group `admins`.
    fn would_be_split(&self, placeholder: &Placeholder, value: &str) -> bool {
        // ocserv splits an `OU=` value at semicolons, so the semicolon acts as a separator even if the policy does not
        // join multiple values.
        let implied = self.text.eq_ignore_ascii_case("OU=").then_some(";");
        let closing_quote = placeholder.text_after.chars().next().filter(|next| matches!(next, '"' | '\''));
        placeholder.separator.as_deref().into_iter().chain(implied).any(|separator| {
            let delimiters = if separator.trim().is_empty() { separator } else { separator.trim() };
            value.chars().any(|c| delimiters.contains(c) || c.is_control() || Some(c) == closing_quote)
        })
    }
}

impl Placeholder {
    /// Parses `field[:pattern][|join=separator]`.
    fn parse(text: &str, after: &str, attribute: ReplyAttribute) -> Result<Self, &'static str> {
        let (selector, separator) = text.split_once("|join=").unzip();
        if let Some(separator) = separator {
            if !attribute.data_type.is_string() {
                return Err("a string attribute for a joined list");
            }
            if separator.is_empty() || !separator.chars().all(|c| c == ' ' || c.is_ascii_punctuation()) {
                return Err("punctuation or a space after join=");
            }
        }
        let selector = selector.unwrap_or(text);
        let (field, pattern) = selector.split_once(':').unwrap_or((selector, "*"));
        Ok(Self {
            field: field.trim().to_owned(),
            pattern: pattern.trim().to_lowercase(),
            separator: separator.map(str::to_owned),
            text_after: after.to_owned(),
        })
    }
}

/// Parses an address that is stored as a number: signed in Active Directory, unsigned in SQL databases. Small numbers
/// are rejected, because they are more likely IDs than addresses in 0.0.0.0/8.
fn numeric_address(text: &str) -> Option<Ipv4Addr> {
    let octets = text.parse().map(i32::to_be_bytes).or_else(|_| text.parse().map(u32::to_be_bytes)).ok()?;
    (!matches!(octets, [0, ..])).then(|| octets.into())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn placeholders_expand_per_attribute_value() {
        let mut user =
            UserEntry::new("1".into(), "eva".to_owned(), [("phone".to_owned(), String::new())].into());
        let groups = ["VPN, old", "Lučić", "vpn; Class={phone}"].map(str::to_owned);
        let dn = r"CN=VPN\, old,DC=example";
        user.multi_valued.insert("memberOf".to_owned(), vec![dn.to_owned(), "CN=other".to_owned()]);
        user.attributes.insert("groups".to_owned(), "not,the,list".to_owned());
        for (text, expected) in [
            ("Class={groups}", &["VPN, old", "Lučić", "vpn; Class={phone}"][..]),
            ("class = OU={groups:lu*};;; Idle-Timeout=5;", &["OU=Lučić;", "5"]),
            ("26.9.1={memberOf:*old,dc=example}", &[dn]),
            ("Class=OU={groups|join=;}; Idle-Timeout=5", &["OU=VPN, old;Lučić", "5"]),
            ("Class=OU={groups:vpn*|join=;;};;", &["OU=VPN, old;"]),
            ("Class=OU={groups}", &["OU=VPN, old", "OU=Lučić"]),
            ("Filter-Id={groups|join=, }", &["Lučić, vpn; Class={phone}"]),
            ("Filter-Id={groups|join= }", &["Lučić"]),
            ("Class=OU={groups:none|join=;}", &[]),
            ("Class=a{phone}; Class={room}", &[]),
        ] {
            let RadiusReply(templates) = RadiusReply::parse(text).unwrap();
            let values: Vec<String> =
                templates.iter().flat_map(|template| template.expand(Some(&user), &groups).values).collect();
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
            ("80=1", "reserved for the RADIUS protocol"),
            ("Service-Type=Boss", "Administrative-User"),
            ("Tunnel-Type:32=VLAN", "tag up to 31"),
            ("Tunnel-Type:1=16777216", "24 bits"),
            ("Framed-IP-Address=3232235786", "an IPv4 address"),
            ("Class={groups|join=}", "punctuation"),
            ("Class={groups|join=and}", "punctuation"),
            ("Idle-Timeout={groups|join=,}", "string attribute"),
            ("Class=", "a non-empty string"),
            ("Class={a}{b}", "one placeholder"),
            ("Class={a", "one placeholder"),
            (&format!("Cisco-AVPair={}", "x".repeat(248)), "a shorter string"),
        ] {
            assert!(RadiusReply::parse(text).unwrap_err().contains(expected), "{text}");
        }
    }
}
