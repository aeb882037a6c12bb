//! Translates the actions of a policy.

use std::collections::{BTreeMap, BTreeSet};

use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use tessera_core::policy::Scope;
use tessera_core::policy::condition::pattern::UnanchoredRegex;

use super::name_lists::{is_pattern, list_matches};
use crate::privacyidea::servers::Servers;
use crate::privacyidea::token_types::{TYPES, policy_type, tessera_type};

pub(super) const PUSH_WAIT_MAX: u32 = 60;

/// Maps action names to values. A switch has an empty value.
pub(super) type Actions = BTreeMap<String, String>;

/// Actions whose value carries over unchanged: the old scope, the new scope, and a list of `name` or `old>new`.
const EQUIVALENTS: [(&str, Scope, &str); 7] = [
    (
        "admin",
        Scope::Admin,
        "enable disable reset resync set assign unassign losttoken copytokenpin copytokenuser getserial userlist \
         triggerchallenge delete>remove setpin>setOTPPIN tokenlist>show tokenrealms>manageToken \
         importtokens>import getchallenges>checkstatus",
    ),
    ("admin", Scope::Audit, "auditlog>view"),
    // Tessera's `write` also allows editing policies, so only `policywrite` may map to it.
    ("admin", Scope::System, "configread>read policyread>read resolverread>read policywrite>write"),
    (
        "user",
        Scope::Selfservice,
        "assign unassign delete disable enable resync reset setpin>setOTPPIN setdescription>setDescription \
         auditlog>history",
    ),
    (
        "authentication",
        Scope::Authentication,
        "smsautosend>autosms webauthn_user_verification_requirement>fido2_user_verification_requirement",
    ),
    ("authorization", Scope::Authorization, "setrealm add_user_in_response>detail_on_success"),
    (
        "enrollment",
        Scope::Enrollment,
        "max_token_per_user>maxtoken max_token_per_realm>tokencount otp_pin_random \
         losttoken_PW_length>lostTokenPWLen losttoken_PW_contents>lostTokenPWContents \
         losttoken_valid>lostTokenValid webauthn_relying_party_id>fido2_rp_id \
         webauthn_relying_party_name>fido2_rp_name \
         webauthn_user_verification_requirement>fido2_user_verification_requirement",
    ),
];

fn equivalents(old_scope: &str) -> impl Iterator<Item = (&'static str, Scope, &'static str)> {
    EQUIVALENTS.iter().filter(move |row| row.0 == old_scope).flat_map(|(_, scope, names)| {
        names
            .split(' ')
            .map(|name| name.split_once('>').unwrap_or((name, name)))
            .map(|(old, new)| (old, *scope, new))
    })
}

/// Parses an action column, in which `\,` is a literal comma. Wildcards and exclusions in permissions are expanded.
pub(super) fn parse(scope: &str, column: &str) -> Actions {
    let mut actions = Actions::new();
    for item in column.replace("\\,", "\0").split(',').filter(|item| !item.trim().is_empty()) {
        let (name, value) = item.split_once('=').unwrap_or((item, ""));
        let value = value.trim();
        let value = value.strip_prefix('\'').and_then(|rest| rest.strip_suffix('\'')).unwrap_or(value);
        let value = if value.eq_ignore_ascii_case("true") { "" } else { value };
        actions.insert(name.trim().to_owned(), value.replace('\0', ","));
    }
    if matches!(scope, "admin" | "user") {
        let enroll = TYPES.iter().map(|(name, _)| format!("enroll{}", name.to_uppercase()));
        let rights = equivalents(scope).map(|(name, ..)| name.to_owned()).chain(enroll);
        let (granted, denied): (Vec<_>, Vec<_>) = rights
            .partition(|right| actions.is_empty() || list_matches(actions.keys().map(String::as_str), right));
        actions
            .retain(|name, _| !name.starts_with(['!', '-']) && !is_pattern(name) && !denied.contains(name));
        for right in granted {
            actions.entry(right).or_default();
        }
    } else if actions.is_empty() {
        // A policy without actions turns on every switch of its scope.
        actions.insert("*".to_owned(), String::new());
    }
    actions
}

/// Returns Tessera's actions as scope, name and value, or `None` if there is no equivalent. The list is empty if the
/// action describes what Tessera does by default.
pub(super) fn translate(
    scope: &str,
    name: &str,
    value: &str,
    servers: &Servers,
) -> Option<Vec<(Scope, String, String)>> {
    use Scope::{Admin, Authentication, Authorization, Enrollment, Selfservice};
    let position = |choices: &[&str]| choices.iter().position(|choice| *choice == value);
    if let Some((_, scope, name)) = equivalents(scope).find(|(old, ..)| *old == name) {
        return one(scope, name, value);
    }
    match (scope, name) {
        ("authentication", _) => authentication(name, value, servers),
        ("enrollment", "push_registration_url" | "edupush_registration_url") => Some(
            [
                one(Authentication, "pushtoken_pairing_callback_url", value)?,
                one(Enrollment, "push_app", "privacyidea")?,
            ]
            .concat(),
        ),
        ("authorization", "authorized") => {
            one(Authorization, "authorize", if value == "deny_access" { "false" } else { "" })
        }
        ("authorization", "serial") => {
            let expression = value.split_whitespace().collect::<Vec<_>>().join("|");
            UnanchoredRegex::parse(&expression).ok().and_then(|_| one(Authorization, name, &expression))
        }
        ("authorization", "tokentype") => one(Authorization, name, &token_types(value)),
        ("authorization", "no_detail_on_fail" | "no_detail_on_success") => Some(Vec::new()),
        ("enrollment", "encrypt_pin") => one(Enrollment, "otp_pin_encrypt", "1"),
        ("enrollment", "autoassignment") if value == "userstore" => one(Enrollment, name, ""),
        ("enrollment", "tokenlabel" | "tokenissuer") => one(
            Enrollment,
            name,
            &template(value, &[("{user}", "<u>"), ("{realm}", "<r>"), ("{serial}", "<s>")])?,
        ),
        ("enrollment", _) => one(
            Enrollment,
            &format!("maxtoken{}", policy_type(name.strip_suffix("_max_token_per_user")?)?),
            value,
        ),
        ("user", "otp_pin_minlength" | "otp_pin_maxlength" | "otp_pin_contents" | "totp_timestep") => {
            one(Selfservice, name, value)
        }
        ("user", "hotp_otplen" | "totp_otplen") => one(Selfservice, &name.replace("hotp", "hmac"), value),
        ("user", "hotp_hashlib" | "totp_hashlib") => {
            let number = position(&["sha1", "sha256", "sha512"])? + 1;
            one(Selfservice, &name.replace("hotp", "hmac"), &number.to_string())
        }
        ("user", _) => {
            one(Selfservice, &format!("enroll{}", policy_type(name.strip_prefix("enroll")?)?), value)
        }
        ("admin", _) => one(Admin, &format!("init{}", policy_type(name.strip_prefix("enroll")?)?), value),
        ("webui", "login_mode") if value == "userstore" => Some(Vec::new()),
        ("webui", "login_mode") if value != "disable" => one(Selfservice, "mfa_login", ""),
        _ => None,
    }
}

fn one(scope: Scope, name: &str, value: &str) -> Option<Vec<(Scope, String, String)>> {
    Some(vec![(scope, name.to_owned(), value.to_owned())])
}

fn authentication(name: &str, value: &str, servers: &Servers) -> Option<Vec<(Scope, String, String)>> {
    use Scope::{Authentication, Authorization};
    let position = |choices: &[&str]| choices.iter().position(|choice| *choice == value);
    match name {
        "otppin" => one(Authentication, name, &position(&["tokenpin", "userstore", "none"])?.to_string()),
        "challenge_response" => one(Authentication, name, &token_types(&value.to_lowercase())),
        "passthru" if matches!(value, "" | "userstore") => one(Authentication, name, ""),
        "passthru" => {
            let (address, secret) = servers.radius(value)?;
            let url = format!("radius://{address}/?secret={}", utf8_percent_encode(secret, NON_ALPHANUMERIC));
            Some(
                [
                    one(Authentication, "forward_server", &url)?,
                    one(Authentication, "forward_on_no_token", "")?,
                ]
                .concat(),
            )
        }
        "smstext" | "emailtext" | "emailsubject" => {
            one(Authentication, name, &template(value, &[("{otp}", "<otp>"), ("{serial}", "<serial>")])?)
        }
        "push_require_presence" => one(Authentication, "push_confirmation", "presence"),
        "push_code_to_phone" => one(Authentication, "push_confirmation", "code"),
        "set_realm" => one(Authorization, "setrealm", value),
        // The old server takes even `passOnNoToken=False` as on, which its author cannot have meant.
        "passOnNoToken" if value.is_empty() => one(Authentication, name, ""),
        "auth_cache" => one(Authentication, name, &auth_cache(value)?),
        "push_wait" | "edupush_wait" => {
            one(Authentication, "push_wait", &value.parse::<u32>().ok()?.min(PUSH_WAIT_MAX).to_string())
        }
        "push_allow_polling" | "edupush_allow_polling" if value == "allow" => Some(Vec::new()),
        "push_ssl_verify" | "edupush_ssl_verify" if value == "1" => Some(Vec::new()),
        "webauthn_usernameless_authn" => Some(Vec::new()),
        "disabled_token_types" => {
            let disabled: Vec<_> = value.split_whitespace().filter_map(tessera_type).collect();
            let others: BTreeSet<_> =
                TYPES.iter().map(|row| row.1).filter(|name| !disabled.contains(name)).collect();
            one(Authorization, "tokentype", &Vec::from_iter(others).join(" ").to_uppercase())
        }
        _ => None,
    }
}

/// Unknown types stay in the list, where they match no token. Dropping them could leave the list empty, which would
/// lift the restriction.
fn token_types(list: &str) -> String {
    // The old server compares names literally, so that `HOTP`, `hmac` and `*` are unknown too.
    let known = |name: &str| policy_type(name).filter(|_| !name.contains(char::is_uppercase));
    let types = list.split_whitespace().map(|name| known(name).unwrap_or_else(|| format!("old_{name}")));
    types.collect::<Vec<_>>().join(" ")
}

fn template(text: &str, placeholders: &[(&str, &str)]) -> Option<String> {
    let text = placeholders.iter().fold(text.to_owned(), |text, (old, new)| text.replace(old, new));
    // Tessera cannot quote a value that contains both kinds of quotation marks.
    let is_unsupported =
        text.contains('{') || text.starts_with("file:") || (text.contains('"') && text.contains('\''));
    (!is_unsupported).then_some(text)
}

/// Returns true if the action admits users or waives a factor.
pub(super) fn is_permissive(name: &str, value: &str) -> bool {
    matches!(
        (name, value),
        ("passthru" | "passOnNoToken" | "passOnNoUser" | "auth_cache" | "autoassignment", _)
            | ("otppin", "none")
            | ("authorized", "grant_access")
    )
}

/// Translates `4h`, `4h/3` (reuses) or `4h/5m` (idle time). Tessera has no idle time, so the shorter time counts.
fn auth_cache(value: &str) -> Option<String> {
    const DAY: u64 = 86_400;
    let seconds = |text: &str| {
        let units = [('s', 1), ('m', 60), ('h', 3600), ('d', DAY), ('y', 365 * DAY)];
        units.iter().find_map(|(unit, size)| {
            Some(text.strip_suffix(*unit)?.parse::<u64>().ok()?.saturating_mul(*size).min(DAY))
        })
    };
    let (time, limit) = value.split_once('/').unwrap_or((value, "0"));
    Some(match limit.parse::<u32>() {
        Ok(0) => format!("{}s", seconds(time)?),
        Ok(reuses) => format!("{}s/{reuses}", seconds(time)?),
        Err(_) => format!("{}s", seconds(time)?.min(seconds(limit)?)),
    })
}

pub(super) fn decide_logins(scope: &str, actions: &Actions) -> bool {
    matches!(scope, "authentication" | "authorization") || actions.contains_key("autoassignment")
}
