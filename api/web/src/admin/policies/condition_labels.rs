//! Scope-specific wording for a policy's user, realm, client and time conditions.

use tessera_api_http::language::Language;
use tessera_api_http::say;
use tessera_core::policy::condition::user_list::with_group_names;

use super::model::Policy;
use crate::components::role::holder_label;

/// The sentence fragments displayed around the condition inputs. `None` means that the scope ignores the condition.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ConditionLabels {
    pub(crate) user: &'static str,
    pub(crate) realm: Option<&'static str>,
    pub(crate) client: Option<&'static str>,
    pub(crate) time: &'static str,
    pub(crate) end: &'static str,
    pub(crate) user_placeholder: &'static str,
    pub(crate) client_placeholder: &'static str,
}

pub(crate) fn is_admin_scope(scope: &str) -> bool {
    ["admin", "system", "audit", "cluster", "monitoring", "reporting.access", "tools"].contains(&scope)
}

/// Returns true if an empty user field matches all users in this scope.
pub(crate) fn defaults_to_all_users(scope: &str) -> bool {
    ["admin", "authentication", "authorization", "enrollment", "selfservice"].contains(&scope)
}

pub(crate) fn condition_labels(language: Language, scope: &str) -> ConditionLabels {
    let say = |english, german| language.say(english, german);
    let (any_user, no_user) = (say("any user", "ein Benutzer"), say("no user yet", "noch niemand"));
    let (logs_in, end) = match scope {
        "authentication" | "authorization" => (say(" logs in from ", " von "), say(":", " anmeldet:")),
        "enrollment" => (say(" gets a token from ", " von "), say(":", " ein Token bekommt:")),
        "selfservice" => {
            (say(" manages their tokens from ", " von "), say(":", " um die eigenen Token kümmert:"))
        }
        "admin" => (say("", ""), say(":", " arbeitet:")),
        scope if is_admin_scope(scope) => (say(" works from ", " von "), say(":", " arbeitet:")),
        _ => (say(", from ", ", von "), ":"),
    };
    let prefix = match scope {
        "authentication" | "authorization" | "selfservice" => say("When ", "Wenn sich "),
        "enrollment" => say("When ", "Wenn "),
        scope if is_admin_scope(scope) => say("When ", "Wenn "),
        _ => say("For ", "Für "),
    };
    let is_global = is_admin_scope(scope) && scope != "admin";
    let realm = if scope == "admin" { say(" works in ", " in ") } else { say(" in ", " aus ") };
    ConditionLabels {
        user: prefix,
        realm: (!is_global).then_some(realm),
        client: (scope != "admin").then_some(logs_in),
        time: " ",
        end,
        user_placeholder: match scope {
            "admin" => say("any administrator", "irgendein Administrator"),
            scope if defaults_to_all_users(scope) => any_user,
            _ => no_user,
        },
        client_placeholder: if scope == "notification" {
            say("nowhere yet", "noch nirgends")
        } else {
            say("anywhere", "überall")
        },
    }
}

/// Returns preset time windows, each as a policy `time` value and a label.
pub(crate) fn time_window_presets(language: Language) -> [(&'static str, &'static str); 4] {
    [
        ("* * * * * *;", language.say("at any time", "zu jeder Zeit")),
        ("* 8-17 * * 1-5 *", language.say("on weekdays from 08:00 to 18:00", "werktags von 8 bis 18 Uhr")),
        ("* 20-23,0-5 * * * *", language.say("at night from 20:00 to 06:00", "nachts von 20 bis 6 Uhr")),
        ("* * * * 0,6 *", language.say("on weekends", "am Wochenende")),
    ]
}

/// Returns true if `text` contains only wildcards and separators.
pub(crate) fn is_wildcard(text: &str) -> bool {
    text.contains('*') && text.chars().all(|c| matches!(c, '*' | ' ' | ';'))
}

pub(crate) fn summarize(language: Language, policy: &Policy) -> String {
    let Policy { scope, user, realm, client, time, .. } = policy;
    let is_for_admins = is_admin_scope(scope);
    let mut text = match (is_wildcard(user), is_for_admins) {
        (true, false) => language.say("all users", "alle Benutzer").to_owned(),
        (true, true) => language.say("every administrator", "alle Administratoren").to_owned(),
        (false, _) if user.is_empty() => language.say("no users", "keine Benutzer").to_owned(),
        (false, _) => policy
            .role
            .as_ref()
            .map_or_else(|| with_group_names(user), |role| holder_label(language, &role.holder)),
    };
    let show_realm = !is_wildcard(realm) && (!is_for_admins || scope == "admin");
    if show_realm {
        text.push_str(&match is_for_admins {
            true => say!(language, ", for {realm}", ", für {realm}"),
            false => say!(language, " in {realm}", " aus {realm}"),
        });
    }
    if !is_wildcard(client) && scope != "admin" {
        text.push_str(&say!(language, ", from {client}", ", von {client}"));
    }
    if !is_wildcard(time) {
        let preset = time_window_presets(language).into_iter().find(|(stored, _)| stored == time);
        text.push_str(", ");
        text.push_str(
            preset.map_or(language.say("at certain times", "zu bestimmten Zeiten"), |(_, name)| name),
        );
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn summarizes_conditions() {
        let policy = |scope: &str, user: &str, realm: &str, client: &str, time: &str| Policy {
            scope: scope.to_owned(),
            user: user.to_owned(),
            realm: realm.to_owned(),
            client: client.to_owned(),
            time: time.to_owned(),
            ..Policy::default()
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
            assert_eq!(summarize(Language::English, &policy), english);
            assert_eq!(summarize(Language::German, &policy), german);
        }
    }
}
