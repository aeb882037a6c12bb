//! Puts an impact into words.

use tessera_core::decide::impact::{Effect, Impact, Omission, Service, Uncertainty};
use tessera_texts::{Language, msg, say};

use crate::audit::labels::reason_label;

#[must_use]
pub fn summary(language: Language, impact: &Impact) -> String {
    let people = people(language, impact.evaluated);
    match (impact.evaluated, impact.affected.is_empty()) {
        (0, true) if impact.omissions.is_empty() => say!(language, impact_impact_unknown_there_no),
        (0, _) => say!(language, impact_impact_unknown_no_login),
        (_, true) if impact.is_complete() => say!(language, impact_no_change_for_people, people),
        (_, true) => say!(language, impact_impact_only_partly_known, people),
        (_, false) => say!(language, impact_based_on_logins_people, people),
    }
}

/// Returns a sentence such as "14 people who used ssh would be rejected".
#[must_use]
pub fn group(language: Language, effect: Effect, service: &Service, count: usize) -> String {
    let people = people(language, count);
    let who = match service {
        Service::Application(name) => say!(language, impact_people_who_used_name, people, name),
        Service::RadiusClient(name) => {
            say!(language, impact_people_who_used_radius, people, name)
        }
        Service::Http => {
            say!(language, impact_people_whose_client_no, people)
        }
    };
    match effect {
        Effect::Rejected(reason) => {
            let reason =
                reason.map(|reason| format!(" ({})", reason_label(language, reason))).unwrap_or_default();
            say!(language, impact_who_would_rejected_reason, who, reason, count)
        }
        Effect::FewerFactors(number) => {
            let factors = factors(language, number);
            say!(language, impact_who_would_get_in, who, factors, count)
        }
        Effect::Unchecked => say!(language, impact_who_would_get_in_without, who, count),
        Effect::FirstFactorDelegated => say!(language, impact_who_would_get_in_without_tessera, who, count),
        Effect::Admitted(number) => {
            let factors = factors(language, number);
            say!(language, impact_who_would_gain_access, who, factors, count)
        }
        Effect::Forwarded => {
            say!(language, impact_who_would_checked_by, who, count)
        }
        Effect::OtherMethod => {
            say!(language, impact_who_would_use_another, who, count)
        }
        Effect::OtherInput => {
            say!(language, impact_who_would_type_something, who, count)
        }
        Effect::Unknown(cause) => {
            let cause = uncertainty(language, cause);
            say!(language, impact_who_could_not_evaluated, who, cause, count)
        }
    }
}

#[must_use]
pub fn omission(language: Language, omission: &Omission) -> String {
    let text = match omission {
        Omission::Changes(names) => {
            let names = names.iter().map(String::as_str).collect::<Vec<_>>().join(", ");
            return say!(language, impact_not_evaluated_but_may, names);
        }
        Omission::AuditLogUnavailable => language.say(msg::impact_audit_log_could_not),
        Omission::TooManyLogins => language.say(msg::impact_there_too_many_different),
        Omission::OtherRealms => language.say(msg::impact_realms_whose_logins_may),
        Omission::OtherTimes { .. } => language.say(msg::impact_time_windows_in_policies),
        Omission::Aliases => language.say(msg::impact_audit_log_does_not),
        Omission::WithoutUser => language.say(msg::impact_logins_without_user_name),
    };
    text.to_owned()
}

fn people(language: Language, count: usize) -> String {
    say!(language, impact_count_people, count)
}

const fn factors(language: Language, count: u8) -> &'static str {
    language.say(match count {
        0 => msg::impact_without_any_factor,
        1 => msg::impact_with_one_factor,
        _ => msg::impact_with_two_factors,
    })
}

const fn uncertainty(language: Language, cause: Uncertainty) -> &'static str {
    match cause {
        Uncertainty::Outage(reason) => reason_label(language, reason),
        Uncertainty::TooManyLookups => language.say(msg::impact_too_many_users_look),
        Uncertainty::Connection => language.say(msg::impact_client_may_depend_on),
        Uncertainty::UserNotFound => language.say(msg::impact_no_longer_found_in),
        Uncertainty::ResolverChanged => language.say(msg::impact_resolver_itself_changes),
    }
}
