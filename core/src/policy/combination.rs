//! How several policies with the same action combine, and therefore what a false value means.
//!
//! Requests, explanations, the editor and the doctor all take this from here, so that they agree.

use super::action_syntax::{ActionMap, RawValue};
use super::catalogue::{self, admin, authentication, authorization, cluster, enrollment, selfservice};
use super::scope::Scope;
use super::value::{ActionValue as _, ValueType};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Combination {
    /// The most specific policy supplies the value, which may be false. In a tie, the first by name does.
    Value,
    /// Any matching policy turns the action on, and no other policy can turn it off.
    Additive,
    /// The action admits a user or waives a factor. False is a prohibition, which only a more specific policy overrides.
    Admission,
}

/// Returns true if a scope and a name identify one of the listed actions.
macro_rules! is_one_of {
    ($scope:ident, $name:ident, [$($action:expr),+ $(,)?]) => {
        [$(($action.scope, $action.name)),+].contains(&($scope, $name))
    };
}

impl Combination {
    #[must_use]
    pub fn of(scope: Scope, name: &str) -> Self {
        let is_flag = || catalogue::find(scope, name).is_some_and(|action| action.kind == ValueType::Bool);
        if is_admission(scope, name) {
            Self::Admission
        } else if name == "*"
            || is_in_wildcard(scope, name)
            || matches!(scope, Scope::Selfservice | Scope::Reporting) && is_flag()
        {
            Self::Additive
        } else {
            Self::Value
        }
    }
}

pub(super) fn is_admission(scope: Scope, name: &str) -> bool {
    is_one_of!(
        scope,
        name,
        [
            authorization::AUTHORIZE,
            authentication::PASSTHRU,
            authentication::PASS_ON_NO_TOKEN,
            authentication::TRIGGER_SMS,
            authentication::AUTH_CACHE,
            enrollment::AUTOENROLLMENT,
            enrollment::AUTOASSIGNMENT,
            enrollment::AUTOASSIGNMENT_WITHOUT_PASSWORD,
            enrollment::AUTOASSIGNMENT_FORWARD,
            selfservice::MFA_PASS_ON_NO_TOKEN,
        ]
    )
}

/// Returns true for an action that can make a login harder than it is without a policy.
pub(crate) fn is_restriction(scope: Scope, name: &str) -> bool {
    is_one_of!(
        scope,
        name,
        [
            authorization::TOKENTYPE,
            authorization::SERIAL,
            authentication::OTPPIN,
            authentication::FIDO2_USER_VERIFICATION,
            selfservice::MFA_LOGIN,
        ]
    )
}

/// Returns what joins the values of an action that adds up among policies with a priority.
#[must_use]
pub fn list_separator(scope: Scope, name: &str) -> Option<&'static str> {
    if is_one_of!(scope, name, [authorization::SERIAL]) {
        return Some("|");
    }
    is_one_of!(scope, name, [authorization::TOKENTYPE, authentication::CHALLENGE_RESPONSE]).then_some(" ")
}

/// Returns true if `*` turns the action on unless the same policy sets it to false.
pub(crate) fn is_in_wildcard(scope: Scope, name: &str) -> bool {
    scope.applies_to_administrators()
        || is_one_of!(
            scope,
            name,
            [
                authorization::AUTHORIZE,
                authorization::DETAIL_ON_SUCCESS,
                authorization::DETAIL_ON_FAIL,
                authentication::PASSTHRU,
                authentication::TRIGGER_SMS,
                authentication::AUTOSMS,
                authentication::NO_FAILCOUNTER_FORWARDING,
            ]
        )
}

/// Returns true if the action is needed before the user is known, so that users and realms do not limit it.
pub(super) fn precedes_sign_in(scope: Scope, name: &str) -> bool {
    is_one_of!(
        scope,
        name,
        [
            selfservice::MFA_LOGIN,
            selfservice::MFA_3_FIELDS,
            selfservice::HELPDESK_TEXT,
            selfservice::FOOTER_TEXT,
            selfservice::IMPRINT_URL,
            selfservice::PRIVACY_NOTICE_URL,
        ]
    )
}

/// Returns false if this value of an action cannot change any request. `policy` has all actions of its policy.
#[must_use]
pub fn has_effect(scope: Scope, policy: &ActionMap, name: &str, value: &RawValue) -> bool {
    if is_one_of!(scope, name, [authentication::QRTOKEN_PAIRING_CERT])
        || (scope, name) == (Scope::Selfservice, "*")
    {
        return false;
    }
    if bool::read(value) == Some(true) || is_one_of!(scope, name, [selfservice::MFA_LOGIN]) {
        return true;
    }
    // Every other permission in the scope implies these.
    let is_implied = is_one_of!(scope, name, [admin::SHOW, cluster::READ]);
    let is_exception = name != "*" && policy.has_wildcard() && is_in_wildcard(scope, name) && !is_implied;
    match Combination::of(scope, name) {
        Combination::Value => true,
        Combination::Additive => is_exception,
        Combination::Admission => {
            is_exception
                || value.is_false()
                || catalogue::find(scope, name).is_some_and(|action| action.kind != ValueType::Bool)
        }
    }
}
