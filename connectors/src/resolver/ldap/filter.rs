//! LDAP search filters. All external input is escaped (RFC 4515) to prevent filter injection.

use std::collections::BTreeMap;
use std::time::{SystemTime, UNIX_EPOCH};

use data_encoding::HEXLOWER;
use ldap3::ldap_escape;
use tessera_core::decision::facts::SearchTerm;

use super::super::ANY_FIELD;

pub(super) const LOGIN_PLACEHOLDER: &str = "%s";
/// Placeholder for the current time, used to filter out expired accounts.
const NOW_PLACEHOLDER: &str = "%(now)s";
/// The Unix epoch in Active Directory time, which counts 100 ns units since 1601.
const AD_EPOCH: u64 = 116_444_736_000_000_000;

/// Minimum length of a binary ID in bytes, which is the size of a UUID (RFC 4122).
const BINARY_ID_MIN: usize = 16;

#[derive(Clone, Debug)]
pub(super) struct Filters {
    /// `LDAPFILTER`: finds one user.
    pub(super) user: String,
    /// `LDAPSEARCHFILTER`: conditions that every user must meet, without the enclosing `(&…)`.
    pub(super) list: String,
    /// Whether the directory is Active Directory, which has its own time format.
    pub(super) active_directory: bool,
}

impl Filters {
    pub(super) fn for_login(&self, login: &str) -> String {
        // Substitute the time before the login name, so that a time placeholder inside the login name is not expanded.
        self.with_current_time(&self.user).replace(LOGIN_PLACEHOLDER, &ldap_escape(login))
    }

    pub(super) fn for_any_login(&self) -> String {
        self.with_current_time(&self.user).replace(LOGIN_PLACEHOLDER, "*")
    }

    /// Builds the listing filter with additional conditions.
    pub(super) fn list_filter(&self, conditions: &str) -> String {
        format!("(&{}{conditions})", self.with_current_time(&self.list))
    }

    /// Returns true if the listing filter explicitly asks for computer accounts.
    pub(super) fn selects_computers(&self) -> bool {
        let filter = self.list.to_ascii_lowercase();
        let is_negated = |prefix: &str| prefix.ends_with("(!") || prefix.ends_with("(!(|");
        ["(objectclass=computer)", "(objectcategory=computer)"]
            .into_iter()
            .any(|condition| filter.split_once(condition).is_some_and(|(prefix, _)| !is_negated(prefix)))
    }

    fn with_current_time(&self, filter: &str) -> String {
        if !filter.contains(NOW_PLACEHOLDER) {
            return filter.to_owned();
        }
        let seconds = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_secs();
        let now = if self.active_directory {
            // LinOTP adds 86,400 units of 100 ns. The offset is negligible, but is kept so that results match.
            seconds.saturating_mul(10_000_000).saturating_add(AD_EPOCH).saturating_add(86_400)
        } else {
            seconds
        };
        filter.replace(NOW_PLACEHOLDER, &now.to_string())
    }
}

pub(super) fn equality_filter(attribute: &str, value: &str) -> String {
    format!("({attribute}={})", ldap_escape(value))
}

/// Builds an equality filter for a user ID. Long hex strings also match the binary value that they encode.
pub(super) fn id_filter(attribute: &str, id: &str) -> String {
    match HEXLOWER.decode(id.as_bytes()) {
        Ok(bytes) if bytes.len() >= BINARY_ID_MIN && std::str::from_utf8(&bytes).is_err() => {
            format!("(|{}{})", equality_filter(attribute, id), binary_equality_filter(attribute, &bytes))
        }
        _ => equality_filter(attribute, id),
    }
}

/// Strips whitespace between a filter's conditions, since other LDAP clients accept filters that contain it.
pub(super) fn strip_whitespace(filter: &str) -> String {
    let mut compact = String::with_capacity(filter.len());
    let mut rest = filter.trim();
    while let Some(ch) = rest.chars().next() {
        let tail = rest.trim_start();
        let at_boundary =
            compact.ends_with(')') || ["(&", "(|", "(!"].iter().any(|start| compact.ends_with(start));
        if tail.len() < rest.len() && at_boundary && tail.starts_with(['(', ')']) {
            rest = tail;
            continue;
        }
        compact.push(ch);
        rest = rest.get(ch.len_utf8()..).unwrap_or_default();
    }
    compact
}

/// Builds an equality filter for a binary value.
pub(super) fn binary_equality_filter(attribute: &str, value: &[u8]) -> String {
    let escaped: String = value.iter().map(|byte| format!("\\{byte:02x}")).collect();
    format!("({attribute}={escaped})")
}

/// Builds the conditions of a search. `*` is a wildcard, and unknown fields are ignored.
pub(super) fn conditions(terms: &[SearchTerm], attributes: &BTreeMap<String, String>) -> String {
    let mut all = String::new();
    for term in terms {
        let pattern = to_filter_pattern(&term.pattern);
        if pattern.is_empty() {
            continue;
        }
        if term.field == ANY_FIELD {
            let mut any: Vec<String> =
                attributes.values().map(|attribute| format!("({attribute}={pattern})")).collect();
            any.sort_unstable();
            any.dedup();
            all.push_str(&format!("(|{})", any.concat()));
        } else if let Some(attribute) = attributes.get(&term.field) {
            all.push_str(&format!("({attribute}={pattern})"));
        } else {
            tracing::debug!(field = %term.field, "LDAP resolver is ignoring an unknown search field");
        }
    }
    all
}

/// Escapes everything except `*`, and collapses consecutive wildcards.
fn to_filter_pattern(text: &str) -> String {
    let mut pattern = String::new();
    for (count, part) in text.split('*').enumerate() {
        if count > 0 && !pattern.ends_with('*') {
            pattern.push('*');
        }
        pattern.push_str(&ldap_escape(part));
    }
    pattern
}

#[cfg(test)]
mod tests {
    use ldap3::parse_filter;

    use super::*;

    fn filters() -> Filters {
        let user = "(&(|(uid=%s)(mail=%s))(expires>=%(now)s))".to_owned();
        Filters { user, list: "(uid=*)(objectClass=person)".to_owned(), active_directory: false }
    }

    /// Escaping follows RFC 4515, section 3.
    #[test]
    fn login_is_always_escaped() {
        let expected = "(uid=a\\2ab\\29\\28uid=\\2a)(mail=a\\2ab\\29\\28uid=\\2a)";
        assert!(filters().for_login("a*b)(uid=*").contains(expected));
        for login in ["*", ")(uid=*", "\\", "a\0b", "%(now)s", "%s", "ärger", "", "\u{7f}\u{1}", "a)(|(x=*"]
        {
            let filter = filters().for_login(login);
            assert!(parse_filter(&filter).is_ok(), "{filter}");
            let count_parens = |text: &str| text.matches('(').count();
            // The parentheses in the time placeholder are escaped too.
            assert_eq!(count_parens(&filter), count_parens(&filters().for_login("x")), "{filter}");
        }
    }

    #[test]
    fn search_pattern_is_escaped_except_for_wildcards() {
        let attributes = BTreeMap::from([("username", "uid"), ("email", "mail"), ("login", "uid")])
            .into_iter()
            .map(|(field, attribute)| (field.to_owned(), attribute.to_owned()))
            .collect();
        let conditions = |field: &str, pattern: &str| {
            conditions(&[SearchTerm { field: field.into(), pattern: pattern.into() }], &attributes)
        };
        assert_eq!(conditions("username", "*)(mail=*"), "(uid=*\\29\\28mail=*)");
        assert_eq!(conditions("username", "a**b*"), "(uid=a*b*)");
        assert_eq!(conditions("searchTerm", "x*"), "(|(mail=x*)(uid=x*))");
        assert_eq!(conditions("userPassword", "*"), "");
        assert_eq!(conditions("username", ""), "");
    }

    #[test]
    fn computer_accounts_match_only_with_an_explicit_condition() {
        for (list, expected) in [
            ("(objectClass=user)", false),
            ("(objectClass=user)(!(objectClass=computer))", false),
            ("(|(objectCategory=person)(objectCategory=Computer))", true),
        ] {
            assert_eq!(
                Filters { list: list.to_owned(), ..filters() }.selects_computers(),
                expected,
                "{list}"
            );
        }
    }

    #[test]
    fn only_long_ids_are_treated_as_binary() {
        for (id, filter) in [
            ("1098", "(nr=1098)"),
            ("00ff", "(nr=00ff)"),
            ("6ccd780c-baba-1026-9564-5b8c656024db", "(nr=6ccd780c-baba-1026-9564-5b8c656024db)"),
            // This hex string happens to decode to valid text.
            ("61616161616161616161616161616161", "(nr=61616161616161616161616161616161)"),
            (
                "00ff102030405060708090a0b0c0d0e0",
                "(|(nr=00ff102030405060708090a0b0c0d0e0)\
                 (nr=\\00\\ff\\10\\20\\30\\40\\50\\60\\70\\80\\90\\a0\\b0\\c0\\d0\\e0))",
            ),
        ] {
            assert_eq!(id_filter("nr", id), filter);
        }
    }

    /// libldap accepts this whitespace, although RFC 4515 does not.
    #[test]
    fn whitespace_between_conditions_is_ignored() {
        for (filter, compact) in [
            ("(&(uid=%s) (objectClass=x))", "(&(uid=%s)(objectClass=x))"),
            (" (& (cn=A & B\\29 ) \n (! (uid=%s) ) ) ", "(&(cn=A & B\\29 )(!(uid=%s)))"),
            ("(expires>=%(now)s)", "(expires>=%(now)s)"),
            ("(cn= a b )", "(cn= a b )"),
            ("(uid=*) (objectClass=person)", "(uid=*)(objectClass=person)"),
        ] {
            assert_eq!(strip_whitespace(filter), compact);
        }
    }

    #[test]
    fn time_uses_the_directory_format() {
        let now = |active_directory| -> u64 {
            let list = "(x>=%(now)s)".to_owned();
            let text = Filters { active_directory, list, ..filters() }.list_filter("");
            text.trim_matches(|c: char| !c.is_ascii_digit()).parse().unwrap()
        };
        // The constants are 2020-01-01 in Unix seconds and in 100 ns units since 1601 (as shown by `w32tm`).
        assert!(now(false) > 1_577_836_800 && now(false) < 1_577_836_800 * 4);
        assert!(now(true) > 132_223_104_000_000_000 && now(true) < 132_223_104_000_000_000 * 2);
    }
}
