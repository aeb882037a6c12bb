//! Checks whether a token is usable, and enforces its usage limits.

use super::lockout::Lock;
use crate::decide::prelude::*;
use crate::record::token_info::{InvalidTokenInfo, read_date};
use crate::record::{InfoValue, TokenInfo};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum UnusableReason {
    RealmMismatch,
    Inactive,
    /// Too many failures.
    Locked,
    /// The token's scope excludes this entry point.
    OutOfScope,
    NotYetValid,
    CountExceeded,
    SuccessCountExceeded,
    Expired,
}

impl UnusableReason {
    /// Returns the login's failure reason, or `None` for an out-of-scope token, which is treated as absent.
    #[must_use]
    pub const fn reason(self) -> Option<FailureReason> {
        match self {
            Self::RealmMismatch => Some(FailureReason::TokenRealmMismatch),
            Self::Inactive => Some(FailureReason::TokenDisabled),
            Self::Locked => Some(FailureReason::TokenLocked),
            Self::OutOfScope => None,
            Self::NotYetValid => Some(FailureReason::TokenNotYetValid),
            Self::CountExceeded => Some(FailureReason::TokenUseLimit),
            Self::SuccessCountExceeded => Some(FailureReason::TokenSuccessLimit),
            Self::Expired => Some(FailureReason::TokenExpired),
        }
    }

    /// Returns true if the attempt still increments the token's fail counter.
    #[must_use]
    pub const fn counts_as_failure(self) -> bool {
        match self {
            Self::RealmMismatch | Self::Inactive | Self::OutOfScope => false,
            Self::Locked
            | Self::NotYetValid
            | Self::CountExceeded
            | Self::SuccessCountExceeded
            | Self::Expired => true,
        }
    }
}

/// The login's time, realm and entry point, checked against the token's limits.
#[derive(Clone, Copy, Debug)]
pub struct UsageContext<'a> {
    /// Cluster time.
    pub now: UnixMillis,
    pub realm: Option<&'a RealmName>,
    /// The entry point, which the token's scope may exclude.
    pub entry: EntryPoint,
}

/// Returns the first reason the token cannot be used, if any.
///
/// # Errors
/// Fails if the token info contains an invalid limit. The token must then be treated as unusable.
pub fn find_unusable_reason(
    token: &TokenV1,
    usage: &UsageV1,
    context: UsageContext<'_>,
) -> Result<Option<UnusableReason>, InvalidTokenInfo> {
    let is_other_realm = |realm: &RealmName| !token.is_valid_in(realm);
    if context.realm.is_some_and(is_other_realm) {
        return Ok(Some(UnusableReason::RealmMismatch));
    }
    if !token.is_usable() {
        return Ok(Some(UnusableReason::Inactive));
    }
    if Lock::from_usage(token.fail_count_max, usage, context.now) != Lock::Unlocked {
        return Ok(Some(UnusableReason::Locked));
    }
    if !is_in_scope(&token.info, context.entry.rules().token_scope)? {
        return Ok(Some(UnusableReason::OutOfScope));
    }
    if read_date(&token.info, "validity_period_start")?.is_some_and(|start| context.now < start) {
        return Ok(Some(UnusableReason::NotYetValid));
    }
    find_exceeded_limit(token, usage, context.now)
}

/// Checks that all limits in the token info can be read. A token with an invalid limit is unusable.
pub(crate) fn check_limits(info: &TokenInfo) -> Result<(), InvalidTokenInfo> {
    UsageLimits::from_info(info)?;
    read_date(info, "validity_period_start")?;
    read_date(info, "validity_period_end")?;
    is_in_scope(info, "").map(drop)
}

pub(crate) fn find_exceeded_limit(
    token: &TokenV1,
    usage: &UsageV1,
    now: UnixMillis,
) -> Result<Option<UnusableReason>, InvalidTokenInfo> {
    let is_reached =
        |max: Option<u64>, count: Option<u32>| max.is_some_and(|max| u64::from(count.unwrap_or(0)) >= max);
    let limits = UsageLimits::from_info(&token.info)?;
    if is_reached(limits.attempts, usage.count_auth) {
        return Ok(Some(UnusableReason::CountExceeded));
    }
    if is_reached(limits.successes, usage.count_auth_success) {
        return Ok(Some(UnusableReason::SuccessCountExceeded));
    }
    let expired = read_date(&token.info, "validity_period_end")?.is_some_and(|end| now > end);
    Ok(expired.then_some(UnusableReason::Expired))
}

/// How many times a token may be used.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct UsageLimits {
    /// The maximum number of login attempts (`count_auth_max`).
    pub attempts: Option<u64>,
    /// The maximum number of successful logins (`count_auth_success_max`).
    pub successes: Option<u64>,
}

impl UsageLimits {
    /// Reads the limits from the token info. Fails if one is not a number.
    pub fn from_info(info: &TokenInfo) -> Result<Self, InvalidTokenInfo> {
        Ok(Self {
            attempts: token_info::limit(info, "count_auth_max")?,
            successes: token_info::limit(info, "count_auth_success_max")?,
        })
    }

    /// Records a successful login. Each counter is incremented only if the token has a limit for it.
    pub fn count_success(self, usage: &mut UsageV1) {
        if self.successes.is_some() {
            increment(&mut usage.count_auth_success);
        }
        self.count_attempt(usage);
    }

    /// Increments the attempt counter if the token limits the number of login attempts.
    pub fn count_attempt(self, usage: &mut UsageV1) {
        if self.attempts.is_some() {
            increment(&mut usage.count_auth);
        }
    }
}

pub fn increment(counter: &mut Option<u32>) {
    *counter = Some(counter.unwrap_or(0).saturating_add(1));
}

/// The JSON structure of a token's `scope`.
#[derive(serde::Deserialize)]
struct Scope {
    path: Option<Vec<String>>,
}

/// Returns the top-level path segments that a scope allows. An empty list allows all.
///
/// # Errors
/// Fails if `json` is not an object or `path` is not a list of strings.
pub fn scope_paths(json: &str) -> Result<Vec<String>, InvalidTokenInfo> {
    serde_json::from_str::<Scope>(json).map(|scope| scope.path.unwrap_or_default()).map_err(|_| {
        InvalidTokenInfo { key: "scope", expected: "a JSON object whose 'path' is a list of strings" }
    })
}

fn is_in_scope(info: &TokenInfo, area: &str) -> Result<bool, InvalidTokenInfo> {
    let paths = match info.get("scope") {
        Some(InfoValue::Json(json) | InfoValue::Text(json)) if !json.is_empty() => scope_paths(json)?,
        _ => return Ok(true),
    };
    Ok(paths.is_empty() || paths.iter().any(|path| path == area))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn scope_restricts_entry_points() {
        let info = |json: &str| TokenInfo::from([("scope".into(), InfoValue::Json(json.into()))]);
        for (json, area, expected) in [
            (r#"{"path":["userservice"]}"#, "userservice", Some(true)),
            (r#"{"path":["userservice"]}"#, "validate", Some(false)),
            (r#"{"path":["userservice","validate"]}"#, "validate", Some(true)),
            (r#"{"path":[]}"#, "validate", Some(true)),
            (r#"{"other":1}"#, "validate", Some(true)),
            (r#"{"path":"validate"}"#, "validate", None),
            (r#"["validate"]"#, "userservice", None),
            ("{", "validate", None),
        ] {
            assert_eq!(is_in_scope(&info(json), area).ok(), expected, "{json} in {area}");
        }
        assert_eq!(is_in_scope(&TokenInfo::new(), "validate"), Ok(true));
    }

    #[test]
    fn invalid_validity_date_is_an_error() {
        let read = |value: InfoValue| read_date(&TokenInfo::from([("k".into(), value)]), "k");
        assert_eq!(read(InfoValue::Text("".into())), Ok(None));
        assert_eq!(
            read(InfoValue::Text("21/11/26 20:30".into())),
            Ok(Some(UnixMillis::from_seconds(1_795_293_000)))
        );
        assert!(read(InfoValue::Text("never".into())).is_err());
        assert!(read(InfoValue::Integer(5)).is_err());
    }
}
