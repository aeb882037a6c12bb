//! Scope-specific wording for a policy's user, realm, client and time conditions.

use tessera_core::policy::condition::user_list::with_group_names;
use tessera_core::policy::{Policy, PolicyFields, Scope};

use crate::components::role::holder_label;
use crate::prelude::*;

/// The sentence fragments displayed around the condition inputs. `None` means that the scope ignores the condition.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ConditionLabels {
    pub(crate) user: &'static str,
    pub(crate) realm: Option<&'static str>,
    pub(crate) client: Option<&'static str>,

    pub(crate) end: &'static str,
    pub(crate) user_placeholder: &'static str,
    pub(crate) client_placeholder: &'static str,
}

pub(crate) fn is_admin_scope(scope: &str) -> bool {
    Scope::named(scope).is_some_and(Scope::applies_to_administrators)
}

/// Returns true if an empty user field matches all users in this scope.
pub(crate) fn defaults_to_all_users(scope: &str) -> bool {
    Scope::named(scope).is_some_and(Scope::empty_means_wildcard)
}

pub(crate) fn condition_labels(language: Language, scope: &str) -> ConditionLabels {
    let say = |text| language.say(text);
    let (any_user, no_user) = (say(msg::policy_any_user), say(msg::policy_no_user_yet));
    let (logs_in, end) = match scope {
        "authentication" | "authorization" => (say(msg::policy_logs_in_from), say(msg::policy_text)),
        "enrollment" => (say(msg::policy_gets_token_from), say(msg::policy_text_label)),
        "selfservice" => (say(msg::policy_manages_their_tokens_from), say(msg::policy_text_title)),
        "admin" => (say(msg::policy_text_text), say(msg::policy_text_2)),
        scope if is_admin_scope(scope) => (say(msg::policy_works_from), say(msg::policy_text_2)),
        _ => (say(msg::policy_from), ":"),
    };
    let prefix = match scope {
        "authentication" | "authorization" | "selfservice" => say(msg::policy_when),
        "enrollment" => say(msg::policy_when_prefix),
        scope if is_admin_scope(scope) => say(msg::policy_when_prefix),
        _ => say(msg::policy_for),
    };
    let is_global = is_admin_scope(scope) && scope != "admin";
    let realm = if scope == "admin" { say(msg::policy_works_in) } else { say(msg::policy_in) };
    ConditionLabels {
        user: prefix,
        realm: (!is_global).then_some(realm),
        client: (scope != "admin").then_some(logs_in),

        end,
        user_placeholder: match scope {
            "admin" => say(msg::policy_any_administrator),
            scope if defaults_to_all_users(scope) => any_user,
            _ => no_user,
        },
        client_placeholder: if scope == "notification" {
            say(msg::policy_nowhere_yet)
        } else {
            say(msg::policy_anywhere)
        },
    }
}

/// Returns preset time windows, each as a policy `time` value and a label.
pub(crate) fn time_window_presets(language: Language) -> [(&'static str, &'static str); 4] {
    [
        ("* * * * * *;", language.say(msg::policy_at_any_time)),
        ("* 8-17 * * 1-5 *", language.say(msg::policy_on_weekdays_from_08)),
        ("* 20-23,0-5 * * * *", language.say(msg::policy_at_night_from_20)),
        ("* * * * 0,6 *", language.say(msg::policy_on_weekends)),
    ]
}

/// Returns true if `text` contains only wildcards and separators.
pub(crate) fn is_wildcard(text: &str) -> bool {
    text.contains('*') && text.chars().all(|c| matches!(c, '*' | ' ' | ';'))
}

pub(crate) fn conditions_summary(language: Language, policy: &Policy) -> String {
    let PolicyFields { scope, user, realm, client, time, .. } = &policy.fields;
    let (scope, time) = (&**scope, &**time);
    let is_for_admins = is_admin_scope(scope);
    let mut text = match (is_wildcard(user), is_for_admins) {
        (true, false) => language.say(msg::policy_all_users).to_owned(),
        (true, true) => language.say(msg::policy_every_administrator).to_owned(),
        (false, _) if user.is_empty() => language.say(msg::policy_no_users).to_owned(),
        (false, _) => policy
            .role
            .as_ref()
            .map_or_else(|| with_group_names(user), |role| holder_label(language, &role.holder)),
    };
    let show_realm = !is_wildcard(realm) && (!is_for_admins || scope == "admin");
    if show_realm {
        text.push_str(&match is_for_admins {
            true => say!(language, policy_for_realm, realm),
            false => say!(language, policy_in_realm, realm),
        });
    }
    if !is_wildcard(client) && scope != "admin" {
        text.push_str(&say!(language, policy_from_client, client));
    }
    if !is_wildcard(time) {
        let preset = time_window_presets(language).into_iter().find(|(stored, _)| *stored == time);
        text.push_str(", ");
        text.push_str(preset.map_or(language.say(msg::policy_at_certain_times), |(_, name)| name));
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn summarizes_conditions() {
        let policy = |scope: &str, user: &str, realm: &str, client: &str, time: &str| {
            let mut policy = Policy::compile("p".into(), std::sync::Arc::default());
            let [scope, user, realm, client, time] = [scope, user, realm, client, time].map(Box::from);
            policy.fields =
                PolicyFields { active: true, action: "".into(), scope, user, realm, client, time };
            policy
        };
        let any_time = "* * * * * *;";
        for (policy, english, german) in [
            (policy("authentication", "*", "*", "*", any_time), "all users", "alle Benutzer"),
            (
                policy("authentication", "*", "office", "10.0.0.0/8", "* 8-17 * * 1-5 *"),
                "all users in office, from 10.0.0.0/8, on weekdays from 08:00 to 18:00",
                "alle Benutzer aus office, von 10.0.0.0/8, werktags von 8 bis 18 Uhr",
            ),
            (policy("admin", "eve", "office", "*", any_time), "eve, for office", "eve, für office"),
            (
                policy("system", "*", "office", "*", "1 2 3 4 5 *"),
                "every administrator, at certain times",
                "alle Administratoren, zu bestimmten Zeiten",
            ),
            (policy("audit", "", "*", "*", any_time), "no users", "keine Benutzer"),
        ] {
            assert_eq!(conditions_summary(Language::En, &policy), english);
            assert_eq!(conditions_summary(Language::De, &policy), german);
        }
    }
}
