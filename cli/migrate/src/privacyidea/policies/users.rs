//! Builds the user column from a policy's logins, resolvers and attribute conditions.

use tessera_core::policy::condition::user::UserCondition;

use super::actions::{self, Actions};
use super::attributes::Filter;
use super::name_lists::is_unrestricted;
use crate::database::Row;
use crate::names::{resolver_name, split_list};

/// The regex flags for included and for excluded logins. Without one, the resolver decides whether case matters.
#[derive(Clone, Copy, Default)]
pub(super) struct CaseFlags {
    included: &'static str,
    excluded: &'static str,
}

impl CaseFlags {
    /// The old server compared the name as typed, so users could choose their policies. Tessera compares the stored name,
    /// and lets another case match only where that restricts the user.
    pub(super) fn new(policy: &Row, actions: &Actions) -> Self {
        if policy.flag("user_case_insensitive") {
            return Self { included: "(?i)", excluded: "(?i)" };
        }
        if !actions::decide_logins(policy.text("scope"), actions) {
            return Self::default();
        }
        // A token's PIN may be empty.
        let may_admit = |(name, value): (&String, &String)| {
            actions::is_permissive(name, value)
                || value == "tokenpin"
                || matches!(name.as_str(), "setrealm" | "set_realm")
        };
        let only_admits = actions.iter().all(|(name, value)| actions::is_permissive(name, value));
        Self {
            included: if actions.iter().any(may_admit) { "(?-i)" } else { "" },
            excluded: if only_admits { "" } else { "(?-i)" },
        }
    }
}

/// `filters` has one item for each resolver, or one for all. An empty result matches no user.
pub(super) fn column(
    logins: &str,
    filters: &[(Option<&str>, Filter)],
    case: CaseFlags,
) -> Result<String, String> {
    let (mut exclusions, mut patterns) = (Vec::new(), Vec::new());
    for login in split_list(if is_unrestricted(logins) { "*" } else { logins }) {
        match login.strip_prefix(['!', '-']) {
            // An exclusion is never a pattern.
            Some(name) => exclusions.push(format!("!{}", pattern(&regex::escape(name), case.excluded))),
            None => patterns.push(pattern(login, case.included)),
        }
    }
    let mut inclusions = Vec::new();
    for (resolver, filter) in filters {
        let selector = |login: &str| match resolver.map(resolver_name) {
            None => login.to_owned(),
            Some(resolver) if login == "*" => format!("{resolver}:"),
            Some(resolver) => format!("{login}.{resolver}:"),
        };
        exclusions.extend(filter.none_of.iter().map(|test| format!("!{}{test}", selector("*"))));
        for login in &patterns {
            inclusions.extend(filter.any_of.iter().map(|test| selector(login) + test));
        }
    }
    if inclusions.is_empty() {
        return Ok(String::new());
    }
    let column = [exclusions, inclusions].concat().join(", ");
    UserCondition::parse(&column).map_err(|error| format!("a user condition has no equivalent: {error}"))?;
    Ok(column)
}

/// Rewrites a regular expression, because `*`, `@`, `#` and `:` have a different meaning in a user column.
fn pattern(login: &str, flags: &str) -> String {
    if login == "*" {
        return login.to_owned();
    }
    let mut result = String::new();
    let (mut is_escaped, mut is_in_class, mut follows_dot) = (false, false, false);
    for c in login.replace("(?:", "(").chars() {
        match c {
            '*' if follows_dot => result.push(c),
            // "One or more", made optional. `{0,}` would split the column.
            '*' if !is_escaped && !is_in_class => result.push_str("+??"),
            '*' | '@' | '#' | ':' => {
                result += &format!("{}x{:x}", if is_escaped { "" } else { "\\" }, u32::from(c));
            }
            _ => result.push(c),
        }
        if !is_escaped && matches!(c, '[' | ']') {
            is_in_class = c == '[';
        }
        (follows_dot, is_escaped) = (c == '.' && !is_escaped, c == '\\' && !is_escaped);
    }
    // The old server adds the anchors without parentheses, so that `a|b` also matches `anna`.
    if result.contains('|') {
        result = format!(".*(^{result}$).*");
    }
    format!("{flags}{result}")
}
