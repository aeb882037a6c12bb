//! Gives each action the value that LinOTP read from it.

use percent_encoding::{NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};
use tessera_core::policy::action_syntax::{RawValue, parse_items, replace_legacy_names};
use tessera_core::policy::validate::check_action;
use tessera_core::policy::value::{ActionValue as _, ValueType};
use tessera_core::policy::{Scope, catalogue};

use crate::keys::Key;
use crate::policies::{can_change_verdict, format_action};
use crate::report::{Direction, Entry, Logins};

/// LinOTP turns these actions on if they are present, even with a false value.
const ON_IF_PRESENT: [&str; 5] =
    ["passthru", "autosms", "trigger_sms", "mfa_passOnNoToken", "forwardtoken:no_failcounter_forwarding"];

#[derive(Default)]
pub(super) struct Actions {
    pub(super) text: String,
    pub(super) items: Vec<(Box<str>, RawValue)>,
}

/// Returns the supported actions. `logins` is `None` for an inactive policy.
pub(super) fn translate(
    scope: Scope,
    text: &str,
    key: &Key,
    logins: Option<&Logins>,
    entry: &mut Entry,
) -> Result<Actions, String> {
    let text = decrypt_secrets(text, key)?;
    let text = replace_legacy_names(&text).unwrap_or(text);
    let original = parse_items(&text).map_err(|_| "the actions cannot be parsed")?;
    let mut items = Vec::new();
    for (name, value) in &original {
        // In this scope, the wildcard stands for the actions that only need to be present.
        if scope == Scope::Authorization && &**name == "*" {
            let names = ["authorize", "detail_on_success", "detail_on_fail"].into_iter();
            let missing = names.filter(|name| original.iter().all(|(other, _)| &**other != *name));
            items.extend(missing.map(|name| (Box::from(name), RawValue::On)));
            continue;
        }
        let value = old_meaning(scope, name, value, entry);
        let logins = logins.filter(|_| can_change_verdict(scope, name)).cloned();
        if matches!(scope, Scope::Ocra | Scope::Ocra2) || check_action(scope, name, &value).is_ok() {
            if let Some(logins) = logins.filter(|_| ON_IF_PRESENT.contains(&&**name) && value.is_false()) {
                entry
                    .note(format!("{name} is false, which LinOTP read as true"))
                    .affect(Direction::MayReject, logins);
            }
            items.push((name.clone(), value));
            continue;
        }
        if text.contains("forward_server") {
            // Do not report the action's name, which could be the remainder of a secret that contains a comma.
            entry.mark_partial("one of the other actions in this forward_server policy is not supported");
        } else {
            entry.mark_partial(format!("the action {name} or its value is not supported"));
        }
        if let Some(logins) = logins {
            entry.affect(Direction::Either, logins);
        }
    }
    let rewritten: Vec<_> = items.iter().map(|(name, value)| format_action(name, value)).collect();
    Ok(Actions { text: if items == original { text } else { rewritten.join(", ") }, items })
}

fn old_meaning(scope: Scope, name: &str, value: &RawValue, entry: &mut Entry) -> RawValue {
    if (scope, name) == (Scope::Authorization, "authorize") {
        // As a prohibition, it would admit all the users whom the policy does not match.
        if bool::read(value) != Some(true) {
            entry.note("authorize is turned on, because LinOTP ignored its value");
        }
        return RawValue::On;
    }
    let is_switch = matches!(scope, Scope::Authentication | Scope::Enrollment)
        && catalogue::find(scope, name).is_some_and(|action| action.kind == ValueType::Bool);
    if let RawValue::Text(word) = value
        && is_switch
        && ["yes", "on"].contains(&word.trim().to_lowercase().as_str())
    {
        if ON_IF_PRESENT.contains(&name) {
            return RawValue::On;
        }
        entry.note(format!("{name} is turned off, because LinOTP read '{word}' as false"));
        return RawValue::Off;
    }
    value.clone()
}

/// Replaces each `encsecret=` with a plaintext `secret=`, which the server then encrypts with its own key.
fn decrypt_secrets(action: &str, key: &Key) -> Result<String, String> {
    let mut parts = action.split("encsecret=");
    let mut result = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let end = part.find(|c: char| !c.is_ascii_hexdigit() && c != '%' && c != ':');
        let (encrypted, rest) = part.split_at(end.unwrap_or(part.len()));
        let secret = key.decrypt_joined(&percent_decode_str(encrypted).decode_utf8_lossy());
        let secret = secret.ok_or("the secret of the forwarding target cannot be decrypted")?;
        result.push_str(&format!("secret={}{rest}", utf8_percent_encode(&secret, NON_ALPHANUMERIC)));
    }
    Ok(result)
}
