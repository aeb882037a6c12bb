//! How a sentence about a policy begins: who, from where and when. It depends on the scope.

use tessera_api_http::language::Language;
use tessera_api_http::say;

use super::view::Policy;

/// What stands before each blank, and behind the last one. A scope that does not look at a condition has no blank for it.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Lead {
    pub(crate) user: &'static str,
    pub(crate) realm: Option<&'static str>,
    pub(crate) client: Option<&'static str>,
    pub(crate) time: &'static str,
    pub(crate) end: &'static str,
    /// What an empty text for users stands for.
    pub(crate) nobody_named: &'static str,
    /// What an empty text for addresses stands for.
    pub(crate) anywhere: &'static str,
}

/// Whether the users of a scope are administrators.
pub(crate) fn is_about_administrators(scope: &str) -> bool {
    ["admin", "system", "audit", "cluster", "monitoring", "reporting.access", "tools"].contains(&scope)
}

/// Whether an empty text for users stands for everybody.
pub(crate) fn knows_everybody(scope: &str) -> bool {
    ["admin", "authentication", "authorization", "enrollment", "selfservice"].contains(&scope)
}

/// The beginning in a scope.
pub(crate) fn lead(language: Language, scope: &str) -> Lead {
    let say = |english, german| language.say(english, german);
    let (anybody, nobody) = (say("anybody", "irgendjemand"), say("nobody yet", "noch niemand"));
    let (logs_in, end) = match scope {
        "authentication" | "authorization" => (say(" logs in from ", " von "), say(":", " anmeldet:")),
        "enrollment" => (say(" gets a token from ", " von "), say(":", " ein Token bekommt:")),
        "selfservice" => {
            (say(" looks after their tokens from ", " von "), say(":", " um die eigenen Token kümmert:"))
        }
        "admin" => (say("", ""), say(":", " arbeitet:")),
        scope if is_about_administrators(scope) => (say(" works from ", " von "), say(":", " arbeitet:")),
        _ => (say(", from ", ", von "), ":"),
    };
    let begins = match scope {
        "authentication" | "authorization" | "selfservice" => say("When ", "Wenn sich "),
        "enrollment" => say("When ", "Wenn "),
        scope if is_about_administrators(scope) => say("When ", "Wenn "),
        _ => say("For ", "Für "),
    };
    let is_global = is_about_administrators(scope) && scope != "admin";
    let realm = if scope == "admin" { say(" works in ", " in ") } else { say(" in ", " aus ") };
    Lead {
        user: begins,
        realm: (!is_global).then_some(realm),
        client: (scope != "admin").then_some(logs_in),
        time: " ",
        end,
        nobody_named: match scope {
            "admin" => say("any administrator", "irgendein Administrator"),
            scope if knows_everybody(scope) => anybody,
            _ => nobody,
        },
        anywhere: if scope == "notification" {
            say("nowhere yet", "noch nirgends")
        } else {
            say("anywhere", "überall")
        },
    }
}

/// Times that many want, as they are stored, with their names.
pub(crate) fn times(language: Language) -> [(&'static str, &'static str); 4] {
    [
        ("* * * * * *;", language.say("at any time", "zu jeder Zeit")),
        ("* 8-17 * * 1-5 *", language.say("on weekdays from 8 to 18", "werktags von 8 bis 18 Uhr")),
        ("* 20-23,0-5 * * * *", language.say("at night from 20 to 6", "nachts von 20 bis 6 Uhr")),
        ("* * * * 0,6 *", language.say("at the weekend", "am Wochenende")),
    ]
}

/// Whether a text puts no limit: only stars and what separates them.
pub(crate) fn is_open(text: &str) -> bool {
    text.contains('*') && text.chars().all(|letter| matches!(letter, '*' | ' ' | ';'))
}

/// Whom a policy is for, from where and when, in a few words.
pub(crate) fn whom(language: Language, policy: &Policy) -> String {
    let Policy { scope, user, realm, client, time, .. } = policy;
    let about_administrators = is_about_administrators(scope);
    let mut text = match (is_open(user), about_administrators) {
        (true, false) => language.say("everybody", "alle").to_owned(),
        (true, true) => language.say("every administrator", "alle Administratoren").to_owned(),
        (false, _) if user.is_empty() => language.say("nobody", "niemand").to_owned(),
        (false, _) => user.clone(),
    };
    let names_realm = !is_open(realm) && (!about_administrators || scope == "admin");
    if names_realm {
        text.push_str(&match about_administrators {
            true => say!(language, ", for {realm}", ", für {realm}"),
            false => say!(language, " in {realm}", " aus {realm}"),
        });
    }
    if !is_open(client) && scope != "admin" {
        text.push_str(&say!(language, ", from {client}", ", von {client}"));
    }
    if !is_open(time) {
        let known = times(language).into_iter().find(|(stored, _)| stored == time);
        text.push_str(", ");
        text.push_str(
            known.map_or(language.say("at certain times", "zu bestimmten Zeiten"), |(_, name)| name),
        );
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_few_words_tell_whom_a_policy_is_for() {
        let policy = |scope: &str, user: &str, realm: &str, client: &str, time: &str| Policy {
            scope: scope.to_owned(),
            user: user.to_owned(),
            realm: realm.to_owned(),
            client: client.to_owned(),
            time: time.to_owned(),
            ..Policy::default()
        };
        let always = "* * * * * *;";
        for (policy, english, german) in [
            (policy("authentication", "*", "*", "*", always), "everybody", "alle"),
            (
                policy("authentication", "*", "office", "10.0.0.0/8", "* 8-17 * * 1-5 *"),
                "everybody in office, from 10.0.0.0/8, on weekdays from 8 to 18",
                "alle aus office, von 10.0.0.0/8, werktags von 8 bis 18 Uhr",
            ),
            (policy("admin", "eve", "office", "*", always), "eve, for office", "eve, für office"),
            (
                policy("system", "*", "office", "*", "1 2 3 4 5 *"),
                "every administrator, at certain times",
                "alle Administratoren, zu bestimmten Zeiten",
            ),
            (policy("audit", "", "*", "*", always), "nobody", "niemand"),
        ] {
            assert_eq!(whom(Language::English, &policy), english);
            assert_eq!(whom(Language::German, &policy), german);
        }
    }
}
