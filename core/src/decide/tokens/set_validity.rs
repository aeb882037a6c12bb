//! `admin/setValidity`: sets the validity period and usage limits of tokens.

use crate::decide::prelude::*;
use crate::decide::rights::require_permission_for_tokens;
use crate::decide::rights::token_selection::audit_tokens;
use crate::decide::stored::tokens::change_token;
use crate::policy::catalogue::admin;
use crate::record::InfoValue;
use crate::time::validity_date::format_validity;

/// The parameter value that removes a limit.
const UNLIMITED: &str = "unlimited";

/// Dates are stored with a two-digit year, in which 69 and above mean the 1900s.
pub const VALID_YEARS: std::ops::RangeInclusive<i16> = 1970..=2068;

/// Maps parameter names to token info keys.
const LIMITS: [(&str, &str); 4] = [
    ("countAuthMax", "count_auth_max"),
    ("countAuthSuccessMax", "count_auth_success_max"),
    ("validityPeriodStart", "validity_period_start"),
    ("validityPeriodEnd", "validity_period_end"),
];

/// Sets usage limits, which requires the `set` permission on each token.
///
/// Unknown serials are ignored. If the caller is restricted to certain realms, an unknown serial is denied instead, so
/// that the caller cannot discover which serials exist.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SetValidity {
    /// `tokens`: serials, without wildcards.
    pub serials: Vec<String>,
    /// All request parameters. Names are case-insensitive and unknown ones are ignored.
    pub parameters: BTreeMap<String, String>,
}

/// Parses `unlimited`, which removes the limit, or else a login count or a Unix timestamp.
fn parse_limit(name: &str, value: &str) -> Result<Option<InfoValue>, Refusal> {
    if value.eq_ignore_ascii_case(UNLIMITED) {
        return Ok(None);
    }
    let invalid = |problem: &str| {
        Refusal::invalid(name, text!(error_value_neither_problem_nor, value, problem, unlimited = UNLIMITED))
    };
    if !name.starts_with("validity") {
        let count: u32 = value.parse().map_err(|_| invalid("a number of logins"))?;
        return Ok(Some(InfoValue::Integer(count.into())));
    }
    let instant = value.parse().map(UnixMillis::from_seconds).ok();
    let instant = instant.filter(|at| VALID_YEARS.contains(&at.to_civil().year()));
    let instant = instant.ok_or_else(|| invalid("a number of seconds since 1970, up to the year 2068"))?;
    Ok(Some(InfoValue::Text(format_validity(instant).into())))
}

impl Request for SetValidity {
    type Reply = ();

    fn decide(&self, cx: &mut Context<'_>) -> Result<(), Stop> {
        if self.serials.is_empty() {
            return Err(Refusal::MissingParameter("tokens").into());
        }
        let mut limits = Vec::new();
        for (given, value) in &self.parameters {
            if let Some(&(name, key)) = LIMITS.iter().find(|(known, _)| known.eq_ignore_ascii_case(given)) {
                limits.push((key, parse_limit(name, value.trim())?));
            }
        }
        let mut serials: Vec<Serial> =
            self.serials.iter().map(|serial| Serial::from(serial.as_str())).collect();
        require_permission_for_tokens(cx, &admin::SET, &serials)?;
        serials.retain(|serial| cx.view.token(serial).is_some());
        audit_tokens(cx, &serials)?;
        if serials.is_empty() {
            cx.audit.serial = self.serials.join(" ").into();
        }
        for serial in &serials {
            change_token(cx, serial, |token| {
                for (key, value) in &limits {
                    token.info.remove(*key);
                    token.info.extend(value.clone().map(|value| ((*key).into(), value)));
                }
            });
        }
        let names: Vec<&str> = limits.iter().map(|(key, _)| *key).collect();
        cx.audit.action_detail = names.join(", ").into();
        cx.audit.success = !serials.is_empty();
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::decide::fixtures::{add_policy, add_token, root_admin};
    use crate::decide::test_state::TestState;

    fn params(parameters: &[(&str, &str)]) -> BTreeMap<String, String> {
        parameters.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect()
    }

    fn text(state: &TestState, key: &str) -> Option<InfoValue> {
        state.token("A1").info.get(key).cloned()
    }

    #[test]
    fn limits_are_set_and_removed() {
        let mut state = TestState::with_users();
        add_token(&mut state, "A1", None, &[]);
        let set = SetValidity {
            serials: vec!["A1".into(), "NOPE".into()],
            parameters: params(&[
                ("countAuthMax", "7"),
                // Computed with `date -u -d '2026-12-01 23:59:30' +%s`.
                ("validityPeriodEnd", "1796169570"),
                ("tokens", "A1"),
            ]),
        };
        assert_eq!(state.run(&set), Ok(()));
        assert_eq!(text(&state, "count_auth_max"), Some(InfoValue::Integer(7)));
        assert_eq!(text(&state, "validity_period_end"), Some(InfoValue::Text("01/12/26 23:59".into())));
        let row = state.last_audit();
        assert_eq!((&*row.serial, row.success), ("A1", true));
        let remove = SetValidity { parameters: params(&[("VALIDITYPERIODEND", "Unlimited")]), ..set };
        assert_eq!(state.run(&remove), Ok(()));
        assert_eq!(text(&state, "validity_period_end"), None);
        assert_eq!(text(&state, "count_auth_max"), Some(InfoValue::Integer(7)));
    }

    #[test]
    fn one_forbidden_token_fails_the_whole_request() {
        let mut state = TestState::with_users();
        state.caller.administrator = Some(root_admin());
        add_token(&mut state, "A1", None, &["corp"]);
        add_token(&mut state, "L1", None, &["lab"]);
        add_policy(&mut state, "p", "admin", "set", "corp");
        let limit = |serials: &[&str]| SetValidity {
            serials: serials.iter().map(|serial| (*serial).to_owned()).collect(),
            parameters: params(&[("countAuthMax", "7")]),
        };
        for forbidden in [&["A1", "L1"][..], &["L1"], &["A1", "NOPE"]] {
            assert!(matches!(state.run(&limit(forbidden)), Err(Refusal::NotAllowed(_))), "{forbidden:?}");
            assert_eq!(text(&state, "count_auth_max"), None);
        }
        assert_eq!(state.run(&limit(&["A1"])), Ok(()));
        assert_eq!(text(&state, "count_auth_max"), Some(InfoValue::Integer(7)));
        add_policy(&mut state, "p", "admin", "enable, show", "corp");
        assert!(matches!(state.run(&limit(&["A1"])), Err(Refusal::NotAllowed(_))));
    }

    #[test]
    fn rejects_invalid_limits() {
        for (name, value) in [
            ("countAuthMax", "-1"),
            ("countAuthSuccessMax", ""),
            ("validityPeriodStart", "01/12/26 23:59"),
            // The year 2100 would be read back as 2000.
            ("validityPeriodEnd", "4102444800"),
        ] {
            assert!(parse_limit(name, value).is_err(), "{name}={value}");
        }
        let mut state = TestState::with_users();
        assert_eq!(state.run(&SetValidity::default()), Err(Refusal::MissingParameter("tokens")));
    }
}
