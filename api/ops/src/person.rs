//! Explains a person's state, in the same words for the API, the CLI and the admin UI.

use tessera_core::decide::person::PersonStatus;
use tessera_core::decide::person::accounts::Match;
use tessera_core::decide::person::enrollment::Reason;
use tessera_texts::{Language, msg, say};

#[must_use]
pub fn explanation(language: Language, status: &PersonStatus) -> String {
    let mut text = reason(language, status);
    if let Some(resolver) = &status.resolver {
        text += &say!(language, person_see_resolver_resolver, resolver);
    }
    if let Some(login) = &status.blocked_as {
        text += &say!(language, person_id_blocked_under_login, login);
    }
    if status.is_elsewhere {
        text += language.say(msg::person_only_policy_names_realm);
    }
    text
}

fn reason(language: Language, status: &PersonStatus) -> String {
    let text = match status.reason {
        Reason::NeverEnrolled => msg::person_never_had_second_factor,
        Reason::SetupUnfinished => msg::person_device_awaits_first_pairing,
        Reason::TokensRemoved => msg::person_last_token_removed_on,
        Reason::Outage => msg::person_directory_may_hide_token,
        Reason::Forwarded => msg::person_may_token_on_another,
        Reason::Namesake => msg::person_another_user_with_login,
        Reason::TokenElsewhere => msg::person_token_in_another_realm,
        Reason::TokenLost => msg::person_had_token_no_one,
        Reason::LinkedToken if status.blocked_as.is_some() => msg::person_needs_second_factor,
        Reason::LinkedToken => msg::person_linked_account_token_which,
        Reason::Token => msg::person_token_in_realm,
        Reason::Departed => {
            let login = status.suspended.first().map_or("", |(_, left)| &left.login);
            let login = if login.is_empty() { language.say(msg::person_user) } else { login };
            return say!(language, person_tokens_suspended_because_they, login);
        }
        Reason::ForwardingBlocked => msg::person_forwarded_logins_blocked_by,
        Reason::Blocked => {
            let by = status.block.as_ref().map_or("", |block| &block.by);
            return say!(language, person_blocked_by_by, by);
        }
    };
    language.say(text).to_owned()
}

#[must_use]
pub fn match_label(language: Language, matched: Match) -> &'static str {
    language.say(match matched {
        Match::SameId => msg::person_certain_same_id,
        Match::UncheckedId => msg::person_possible_same_id_resolver,
        Match::Namesake => msg::person_possible_same_login_in,
        Match::Organization => msg::person_possible_same_login_and,
        Match::Moved => msg::person_possible_tokens_moved,
        Match::Earlier => msg::person_possible_earlier_account_with,
    })
}
