//! Renders the audit log filter that is applied when following a link from the dashboard.

use maud::{Html, html};
use tessera_api_ops::audit::labels::reason_label;
use tessera_api_ops::audit::login_filter::LoginFilter;
use tessera_core::audit::login_outcome::LoginOutcome;
use tessera_texts::msg;

use crate::admin::context::AdminContext;

/// Describes the filter, and adds its parameters to the search form so that a search narrows it further.
pub(super) fn render(ctx: &AdminContext, filter: &LoginFilter) -> Html {
    let outcome = match filter.outcome {
        LoginOutcome::Accepted => ctx.say(msg::common_accepted_logins),
        LoginOutcome::Rejected(None) => ctx.say(msg::common_rejected_logins),
        LoginOutcome::Rejected(Some(reason)) => reason_label(ctx.language, reason),
    };
    html! {
        p.login-filter {
            @for (name, value) in filter.params() { input type="hidden" form="seek" name=(name) value=(value); }
            b { (outcome) }
            @if !filter.realms.is_empty() { " · " (filter.realms.join(", ")) }
            @if let Some(since) = filter.since { " · " (ctx.time(since)) }
            @if let Some(before) = filter.before { " – " (ctx.time(before)) }
            @if filter.since.is_some() && filter.before.is_none() { " – " (ctx.say(msg::audit_now)) }
            " · " a href="/manage/audit" { (ctx.say(msg::audit_clear_filter)) }
        }
    }
}
