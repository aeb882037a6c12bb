//! What it means to leave out an action. An action that is not listed here may change any login.

use super::source::SourcePolicy;
use crate::report::{Direction, Entry, Logins};

/// Login actions that only change texts, hints and details of replies.
const HARMLESS: &str = "challenge_text_header challenge_text_footer smstext smspostchecktext emailtext emailsubject \
    preferred_client_mode client_mode_per_user hide_specific_error_message add_resolver_in_response \
    add_user_in_response require_auth_for_resolver_details push_text_on_mobile push_title_on_mobile \
    push_code_to_phone_message webauthn_timeout webauthn_allowed_transports enroll_via_multichallenge_text";

/// Actions that only offer another way to log in.
const CONVENIENCES: &str = "passOnNoUser passOnNoToken passthru passthru_assign passthru_ignore_rollout_state \
    passonnotoken_ignore_rollout_state auth_cache autoassignment reset_all_user_tokens resync_via_multichallenge \
    remember_device remember_device_max_devices remember_device_validity emailautosend smsautosend push_wait \
    push_ssl_verify passkey_trigger_by_pin webauthn_usernameless_realm_policy u2f_facets";

/// Actions that only reject logins.
const RESTRICTIONS: &str = "auth_max_fail auth_max_success last_auth tokeninfo api_key_required \
    application_tokentype disabled_token_types increase_failcounter_on_challenge push_allow_polling u2f_req \
    webauthn_req webauthn_authenticator_selection_list passkey_allowed_authenticator_device_types \
    passkey_enforce_user_handle";

/// The token types that an action concerns, by the start of its name.
const TOKEN_TYPES: [(&str, &[&str]); 9] = [
    ("push_", &["push"]),
    ("edupush_", &["edupush"]),
    ("webauthn_", &["webauthn", "passkey"]),
    ("passkey_", &["passkey"]),
    ("u2f_", &["u2f"]),
    ("sms", &["sms"]),
    ("email", &["email"]),
    ("question_", &["question"]),
    ("indexedsecret_", &["indexedsecret"]),
];

/// Records the effect of leaving out one of the policy's actions.
pub(super) fn announce(policy: &SourcePolicy<'_>, name: &str, value: &str, entry: &mut Entry) {
    let is_in = |list: &str| list.split(' ').any(|known| known == name.strip_prefix("edu").unwrap_or(name));
    if !policy.is_active || is_in(HARMLESS) || name.ends_with("challenge_text") {
        return;
    }
    if !matches!(policy.scope, "authentication" | "authorization") && name != "autoassignment" {
        entry.weakens_security |= is_protective(policy.scope, name);
        return;
    }
    let direction = if is_in(CONVENIENCES) || (name, value) == ("authorized", "grant_access") {
        Direction::MayReject
    } else if is_in(RESTRICTIONS) {
        Direction::MayAccept
    } else {
        Direction::Either
    };
    let types: Vec<&str> = match name {
        "disabled_token_types" => value.split_whitespace().collect(),
        _ => TOKEN_TYPES
            .iter()
            .filter(|(prefix, _)| name.starts_with(prefix))
            .flat_map(|row| row.1)
            .copied()
            .collect(),
    };
    let only_locked_tokens = name == "reset_all_user_tokens";
    entry.affect(direction, Logins { only_locked_tokens, ..policy.logins_with(&types) });
}

/// Returns true if an action that has no part in logins restricts something else.
pub(super) fn is_protective(scope: &str, name: &str) -> bool {
    match scope {
        "hardening" | "conditional_access" => true,
        "webui" => name == "login_mode",
        _ => ["pin_", "max_", "verify", "force", "_req", "require"].iter().any(|part| name.contains(part)),
    }
}
