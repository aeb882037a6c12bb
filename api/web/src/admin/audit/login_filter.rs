//! Renders the audit log filter that is applied when following a link from the dashboard.

use maud::{Html, html};
use tessera_api_ops::audit::labels::reason_label;
use tessera_api_ops::audit::login_filter::LoginFilter;
use tessera_core::audit::login_outcome::LoginOutcome;
use tessera_core::time::UnixMillis;
use tessera_texts::{Language, msg};

use crate::components::Timestamp;

/// Describes the filter, and adds its parameters to the search form so that a search narrows it further.
pub(super) fn render(
    language: Language,
    filter: &LoginFilter,
    localize: impl Fn(UnixMillis) -> Timestamp,
) -> Html {
    let outcome = match filter.outcome {
        LoginOutcome::Accepted => language.say(msg::common_accepted_logins),
        LoginOutcome::Rejected(None) => language.say(msg::common_rejected_logins),
        LoginOutcome::Rejected(Some(reason)) => reason_label(language, reason),
    };
    html! {
        p.login-filter {
            @for (name, value) in filter.params() { input type="hidden" form="seek" name=(name) value=(value); }
            b { (outcome) }
            @if !filter.realms.is_empty() { " · " (filter.realms.join(", ")) }
            @if let Some(since) = filter.since { " · " (localize(since).render_long(language)) }
            @if let Some(before) = filter.before { " – " (localize(before).render_long(language)) }
            @if filter.since.is_some() && filter.before.is_none() { " – " (language.say(msg::audit_now)) }
            " · " a href="/manage/audit" { (language.say(msg::audit_clear_filter)) }
        }
    }
}
