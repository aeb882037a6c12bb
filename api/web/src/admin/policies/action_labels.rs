//! Sentence templates for policy actions. Actions without a template are shown by name.

use crate::prelude::*;

/// The accepted spellings of one action value, and the label shown for it.
type ValueLabel = (&'static [&'static str], Label);

/// Scope, action, a sentence template with `___` as the placeholder for the value, and the labels of its values.
type Phrase = (&'static str, &'static str, Label, &'static [ValueLabel]);

const AUTHENTICATION: &str = "authentication";
const AUTHORIZATION: &str = "authorization";
const ENROLLMENT: &str = "enrollment";
const SELFSERVICE: &str = "selfservice";

const ON: &[&str] = &["true"];
const OFF: &[&str] = &["false"];

const PIN_MODE_LABELS: &[ValueLabel] = &[
    (&["0", "token_pin"], msg::action_token_pin_then_code),
    (&["1", "password"], msg::action_their_password_then_code),
    (&["2", "only_otp"], msg::action_only_code),
    (&["3", "ignore_pin"], msg::action_any_pin_then_code),
];
const CAN_LOG_IN_LABELS: &[ValueLabel] = &[(ON, msg::action_can_log_in), (OFF, msg::action_cannot_log_in)];
const SENT_LABELS: &[ValueLabel] = &[(ON, msg::action_sent), (OFF, msg::action_not_sent)];
const DISCLOSURE_LABELS: &[ValueLabel] = &[(ON, msg::action_told), (OFF, msg::action_not_told)];
const ASSIGNMENT_LABELS: &[ValueLabel] =
    &[(ON, msg::action_assigned_token), (OFF, msg::action_not_assigned_token)];
const AUTHORIZE_LABELS: &[ValueLabel] =
    &[(ON, msg::action_may_log_in_and), (OFF, msg::action_may_not_log_in)];
const PERMISSION_LABELS: &[ValueLabel] = &[(ON, msg::action_may), (OFF, msg::action_may_not)];

const PHRASES: &[Phrase] = &[
    (AUTHENTICATION, "otppin", msg::action_users_enter, PIN_MODE_LABELS),
    (AUTHENTICATION, "passthru", msg::action_users_without_token_with, CAN_LOG_IN_LABELS),
    (AUTHENTICATION, "passOnNoToken", msg::action_users_without_token_with_any, CAN_LOG_IN_LABELS),
    (AUTHENTICATION, "challenge_response", msg::action_challenge_response_enabled_for, &[]),
    (AUTHENTICATION, "lock_ends", msg::action_locked_tokens_unlocked_after, &[]),
    (AUTHENTICATION, "smstext", msg::action_sms_text, &[]),
    (AUTHENTICATION, "autosms", msg::action_right_after_login_next, SENT_LABELS),
    (AUTHENTICATION, "sms_provider", msg::action_sms_messages_sent_via, &[]),
    (AUTHENTICATION, "emailtext", msg::action_email_text, &[]),
    (AUTHENTICATION, "emailsubject", msg::action_email_subject, &[]),
    (AUTHENTICATION, "email_provider", msg::action_emails_sent_via, &[]),
    (AUTHENTICATION, "forward_server", msg::action_logins_forwarded, &[]),
    (AUTHENTICATION, "forward_timeout", msg::action_forwarded_logins_wait_up, &[]),
    (AUTHORIZATION, "authorize", msg::action_they, AUTHORIZE_LABELS),
    (AUTHORIZATION, "tokentype", msg::action_they_log_in_with, &[]),
    (AUTHORIZATION, "setrealm", msg::action_they_looked_up_in, &[]),
    (AUTHORIZATION, "detail_on_success", msg::action_client_who_logged_in, DISCLOSURE_LABELS),
    (AUTHORIZATION, "detail_on_fail", msg::action_client_why_login_failed, DISCLOSURE_LABELS),
    (ENROLLMENT, "maxtoken", msg::action_each_user_can_up, &[]),
    (ENROLLMENT, "tokencount", msg::action_realm_can_up_active, &[]),
    (ENROLLMENT, "otp_pin_random", msg::action_new_tokens_get_random, &[]),
    (ENROLLMENT, "tokenlabel", msg::action_token_label_in_app, &[]),
    (ENROLLMENT, "tokenissuer", msg::action_issuer_shown_in_app, &[]),
    (ENROLLMENT, "autoassignment", msg::action_user_without_token_who, ASSIGNMENT_LABELS),
    (SELFSERVICE, "otp_pin_minlength", msg::action_pins_must_at_least, &[]),
    (SELFSERVICE, "otp_pin_maxlength", msg::action_pins_can_at_most, &[]),
    (SELFSERVICE, "otp_pin_contents", msg::action_pins_must_contain, &[]),
    (SELFSERVICE, "fresh_factor", msg::action_changes_require_second_factor, &[]),
    (SELFSERVICE, "helpdesk_text", msg::action_help_desk_contact, &[]),
    (ENROLLMENT, "fido2_rp_id", msg::action_passkeys_registered_for, &[]),
    (SELFSERVICE, "footer_text", msg::action_page_footer, &[]),
];

/// Scope, action and what it means when it is on, for switches that have no sentence template.
const SWITCHES: &[(&str, &str, Label)] = &[
    (SELFSERVICE, "mfa_login", msg::action_portal_requires_second_factor),
    (SELFSERVICE, "mfa_passOnNoToken", msg::action_users_without_token_sign),
    ("reporting", "token_total", msg::action_reports_record_number_tokens),
];

/// Scope, action and a verb phrase for each permission.
const RIGHTS: &[(&str, &str, Label)] = &[
    ("admin", "show", msg::action_view_tokens),
    ("admin", "enable", msg::action_enable_tokens),
    ("admin", "disable", msg::action_disable_tokens),
    ("admin", "remove", msg::action_delete_tokens),
    ("admin", "reset", msg::action_unlock_tokens),
    ("admin", "resync", msg::action_resync_tokens),
    ("admin", "assign", msg::action_assign_tokens),
    ("admin", "unassign", msg::action_unassign_tokens),
    ("admin", "losttoken", msg::action_replace_lost_tokens),
    ("admin", "copytokenpin", msg::action_copy_pin_from_one),
    ("admin", "copytokenuser", msg::action_copy_owner_from_one),
    ("admin", "unpair", msg::action_unpair_tokens),
    ("admin", "totp_lookup", msg::action_look_up_when_code),
    ("admin", "tokenowner", msg::action_look_up_token_owners),
    ("admin", "checkstatus", msg::action_view_pending_challenges),
    ("admin", "set", msg::action_change_token_settings),
    ("admin", "setOTPPIN", msg::action_set_pins),
    ("admin", "setMOTPPIN", msg::action_set_device_pins_motp),
    ("admin", "setOCRAPIN", msg::action_set_device_pins_signing),
    ("admin", "manageToken", msg::action_move_tokens_other_realms),
    ("admin", "import", msg::action_import_token_files),
    ("admin", "getserial", msg::action_find_token_by_code),
    ("admin", "userlist", msg::action_view_users),
    ("admin", "getotp", msg::action_retrieve_token_codes),
    ("admin", "*", msg::action_fully_manage_tokens_and),
    ("system", "read", msg::common_view_settings_and_policies),
    ("system", "write", msg::common_change_settings_and_policies),
    ("system", "*", msg::action_view_and_change_settings),
    ("audit", "view", msg::common_view_audit_log),
    ("tools", "migrate_resolver", msg::action_move_tokens_between_resolvers),
    ("tools", "import_users", msg::action_import_users),
    ("cluster", "read", msg::action_view_nodes_and_keys),
    ("cluster", "backup", msg::action_take_backups),
    ("cluster", "members", msg::common_add_and_remove_nodes),
    ("cluster", "keys", msg::action_rotate_cluster_key),
    ("cluster", "maintenance", msg::action_take_snapshots_and_set),
    ("monitoring", "config", msg::action_view_configuration_statistics),
    ("monitoring", "license", msg::action_view_subscription),
    ("monitoring", "storageEncryption", msg::action_view_encryption_status),
    ("monitoring", "tokens", msg::action_view_token_counts),
    ("monitoring", "userinfo", msg::action_view_user_counts),
    ("monitoring", "activeUsers", msg::action_view_number_users_with),
    ("reporting.access", "maximum", msg::action_view_peak_token_counts),
    ("reporting.access", "period", msg::action_view_reports_for_period),
    ("reporting.access", "show", msg::action_view_reports),
    ("reporting.access", "delete_all", msg::action_delete_all_reports),
    ("reporting.access", "delete_before", msg::action_delete_old_reports),
    (SELFSERVICE, "assign", msg::action_claim_unassigned_token),
    (SELFSERVICE, "unassign", msg::action_unassign_their_tokens),
    (SELFSERVICE, "delete", msg::action_delete_their_tokens),
    (SELFSERVICE, "disable", msg::action_disable_their_tokens),
    (SELFSERVICE, "enable", msg::action_enable_their_tokens),
    (SELFSERVICE, "resync", msg::action_resync_their_tokens),
    (SELFSERVICE, "verify", msg::action_test_their_tokens),
    (SELFSERVICE, "reset", msg::action_unlock_their_tokens),
    (SELFSERVICE, "setOTPPIN", msg::action_set_their_pin),
    (SELFSERVICE, "setDescription", msg::action_rename_their_tokens),
    (SELFSERVICE, "setMOTPPIN", msg::action_set_device_pin_their),
    (SELFSERVICE, "history", msg::action_view_their_token_history),
    (SELFSERVICE, "getserial", msg::action_find_token_by_code),
];

/// Permissions whose names end in a token type.
const PER_TYPE_RIGHTS: [(&str, &str, Label); 2] =
    [("admin", "init", msg::action_enroll_tokens), (SELFSERVICE, "enroll", msg::action_set_up_their_own)];

/// Describes a permission as a verb phrase.
pub(crate) fn permission_label(language: Language, scope: &str, action: &str) -> Option<String> {
    let say = |text| language.say(text);
    if let Some((.., text)) = RIGHTS.iter().find(|(of, name, _)| (*of, *name) == (scope, action)) {
        return Some(say(*text).to_owned());
    }
    if action == "*" {
        return Some(language.say(msg::action_do_everything_in_scope).to_owned());
    }
    PER_TYPE_RIGHTS.iter().filter(|(of, ..)| *of == scope).find_map(|(_, prefix, text)| {
        let kind = action.strip_prefix(prefix)?;
        let is_type =
            !kind.is_empty() && kind.bytes().all(|byte| byte.is_ascii_uppercase() || byte.is_ascii_digit());
        is_type.then(|| format!("{} ({kind})", say(*text)))
    })
}

/// Returns the phrase "may ..." or "may not ...", which is displayed after a username.
pub(crate) fn grant_phrase(
    language: Language,
    scope: &str,
    action: &str,
    is_granted: bool,
) -> Option<String> {
    let right = match (scope, action) {
        (AUTHORIZATION, "authorize") => language.say(msg::action_log_in).to_owned(),
        _ => permission_label(language, scope, action)?,
    };
    Some(match is_granted {
        true => say!(language, action_may_right, right),
        false => say!(language, action_may_not_right, right),
    })
}

/// A sentence, split at its placeholder.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Sentence {
    pub(crate) before: String,
    pub(crate) after: String,
    /// Selectable values with their labels; empty for free text. The current value keeps its stored spelling.
    pub(crate) values: Vec<(String, &'static str)>,
}

impl Sentence {
    /// Returns the sentence for an action and its current value, or `None` if there is no template.
    pub(crate) fn for_action(language: Language, scope: &str, action: &str, current: &str) -> Option<Self> {
        let (text, values) = match permission_label(language, scope, action) {
            Some(right) => (say!(language, action_they_right, right), PERMISSION_LABELS),
            None => {
                let (.., text, values) =
                    PHRASES.iter().find(|(of, name, ..)| (*of, *name) == (scope, action))?;
                (language.say(*text).to_owned(), *values)
            }
        };
        let (before, after) = text.split_once("___")?;
        let value = |(aliases, text): &ValueLabel| {
            let stored = aliases.iter().find(|value| **value == current).or(aliases.first());
            (stored.copied().unwrap_or_default().to_owned(), language.say(*text))
        };
        let values = values.iter().map(value).collect();
        Some(Self { before: capitalize(before), after: after.to_owned(), values })
    }
}

pub(crate) fn action_sentence(language: Language, scope: &str, action: &str, value: &str) -> String {
    let Some(Sentence { before, after, values }) = Sentence::for_action(language, scope, action, value)
    else {
        let switch = SWITCHES.iter().find(|(of, name, _)| (*of, *name) == (scope, action));
        let label = switch.map_or(action, |(.., text)| language.say(*text));
        return if value == "true" { label.to_owned() } else { format!("{action}: {value}") };
    };
    let label = values.iter().find(|(known, _)| known == value).map_or(value, |(_, text)| *text);
    let label = match values.is_empty() && value.contains(' ') {
        true => say!(language, action_value, value),
        false => label.to_owned(),
    };
    format!("{before}{label}{after}")
}

pub(crate) fn capitalize(text: &str) -> String {
    let mut letters = text.chars();
    letters.next().map_or_else(String::new, |first| first.to_uppercase().chain(letters).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn describes_actions_as_sentences() {
        let (english, german) = (Language::En, Language::De);
        for (language, scope, action, value, expected) in [
            (english, "authentication", "otppin", "1", "Users enter their password, then the code"),
            (english, "authentication", "otppin", "password", "Users enter their password, then the code"),
            (german, "authentication", "otppin", "2", "Benutzer geben nur den Code ein"),
            (german, "enrollment", "maxtoken", "3", "Jeder Benutzer hat höchstens 3 Token"),
            (english, "authentication", "smstext", "Hello, <otp>", "The SMS text is “Hello, <otp>”"),
            (english, "admin", "enable", "true", "They may enable tokens"),
            (german, "admin", "enable", "false", "Token aktivieren dürfen sie nicht"),
            (english, "admin", "initHMAC", "true", "They may enroll tokens (HMAC)"),
            (english, "audit", "*", "true", "They may do everything in this scope"),
            (english, "authentication", "qrtanurl", "https://a", "qrtanurl: https://a"),
            (english, "selfservice", "mfa_login", "true", "The portal requires a second factor"),
            (english, "selfservice", "mfa_login", "false", "mfa_login: false"),
            (english, "authentication", "nosuch", "true", "nosuch"),
        ] {
            assert_eq!(action_sentence(language, scope, action, value), expected);
        }
    }

    #[test]
    fn every_phrase_has_one_placeholder() {
        for (.., phrase, _) in PHRASES {
            for text in Language::ALL.map(|language| language.say(*phrase)) {
                assert_eq!(text.matches("___").count(), 1, "{text}");
            }
        }
    }
}
