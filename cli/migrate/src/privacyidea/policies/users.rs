//! Builds the user column from a policy's logins, resolvers and attribute conditions.

use tessera_core::policy::condition::user::UserCondition;

use super::attributes::Filter;
use super::conditions::is_unrestricted;
use crate::names::{resolver_name, split_list};

/// `filters` has one item for each resolver, or one for all. An empty result matches no user.
pub(super) fn column(
    logins: &str,
    filters: &[(Option<&str>, Filter)],
    ignore_case: bool,
) -> Result<String, String> {
    let (mut exclusions, mut patterns) = (Vec::new(), Vec::new());
    for login in split_list(if is_unrestricted(logins) { "*" } else { logins }) {
        match login.strip_prefix(['!', '-']) {
            // An exclusion is never a pattern.
            Some(name) => exclusions.push(format!("!{}", pattern(&regex::escape(name), ignore_case))),
            None => patterns.push(pattern(login, ignore_case)),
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
fn pattern(login: &str, ignore_case: bool) -> String {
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
    if ignore_case {
        format!("(?i){result}")
    } else if login.contains(char::is_uppercase) {
        format!("(?-i){result}")
    } else {
        result
    }
}
