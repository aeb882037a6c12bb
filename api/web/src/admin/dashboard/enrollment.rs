//! Renders enrollment by realm and by application, locked users and tokens by type.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::Arc;

use tessera_core::configuration::application::Application;
use tessera_core::decide::rollout::user_list::RealmCoverage;
use tessera_core::decide::user_status::{StatusCounts, UserStatus};

use super::card::{card, empty_note, key_figure, percent, ranking_item, share_bar};
use crate::admin::applications::labels::{badge, enrollment_text};
use crate::admin::applications::{Statuses, logins_url, url};
use crate::admin::context::AdminContext;
use crate::admin::user_list::status_label;
use crate::components::loaded::Loaded;
use crate::components::token::type_label;
use crate::layout::Section;
use crate::prelude::*;

pub(super) fn key_figures(language: Language, coverage: &Loaded<Vec<RealmCoverage>>) -> Html {
    let realms = coverage.ready().map_or(&[][..], Vec::as_slice);
    let sum = |count: fn(StatusCounts) -> u64| realms.iter().map(|realm| count(realm.counts)).sum::<u64>();
    let figure = |url, figure: &str, caption: &str| {
        let is_complete = realms.iter().all(|realm| realm.is_complete);
        let caption = if is_complete { caption } else { language.say(msg::common_user_list_incomplete) };
        let figure = if is_complete || sum(|counts| counts.total()) > 0 { figure } else { "?" };
        coverage.render(language, |_| key_figure(Some(url), figure, caption))
    };
    let (enrolled, total) = (sum(|counts| counts.token_holders), sum(|counts| counts.total()));
    let (part, whole) = (language.number(enrolled), language.number(total));
    let caption = say!(language, dashboard_part_whole_users, part, whole);
    let enrolled = figure("/manage/users", &percent(language, enrolled, total), &caption);
    let caption = language.say(msg::dashboard_after_too_many_failed);
    let locked = figure(
        "/manage/users?status=locked",
        &language.number(sum(|counts| counts.get(Some(UserStatus::Locked)))),
        caption,
    );
    html! {
        (card("enrolled", language.say(msg::common_users_with_token), &enrolled))
        (card("locked", language.say(msg::dashboard_locked_users), &locked))
    }
}

pub(super) fn coverage_card(language: Language, coverage: &Loaded<Vec<RealmCoverage>>) -> Html {
    let content = coverage.render(language, |realms| match realms.is_empty() {
        true => empty_note(language.say(msg::dashboard_no_realms_yet)),
        false => html! { ul.ranking { @for realm in realms { (realm_item(language, realm)) } } },
    });
    card("coverage", language.say(msg::dashboard_enrollment_by_realm), &content)
}

fn realm_item(language: Language, RealmCoverage { realm, counts, is_complete }: &RealmCoverage) -> Html {
    let url = format!("/manage/users?realm={}", url_encode(realm.as_str()));
    html! {
        li {
            a.entry href=(url) {
                span { (realm) } " "
                b { (language.number(counts.token_holders)) (language.say(msg::dashboard_of)) (language.number(counts.total())) }
            }
            (share_bar(counts.token_holders, counts.total()))
            p.breakdown.small.soft {
                @for status in UserStatus::DISPLAY_ORDER {
                    @let (count, label) = (counts.get(Some(status)), status_label(language, status).1.to_lowercase());
                    @if count > 0 { a href={ (url) "&status=" (status.name()) } { (language.number(count)) " " (label) } }
                }
                @if !is_complete { (StatusStyle::Warn.badge(&language.say(msg::common_user_list_incomplete))) }
            }
        }
    }
}

pub(super) fn token_types_card(language: Language, counts: &BTreeMap<TokenType, u64>) -> Html {
    let total = counts.values().sum();
    let mut ranking: Vec<_> = counts.iter().collect();
    ranking.sort_by_key(|(_, count)| Reverse(**count));
    let content = html! {
        @if ranking.is_empty() { (empty_note(language.say(msg::dashboard_no_tokens_yet))) } @else {
            ol.ranking {
                @for (token_type, count) in ranking {
                    @let url = format!("/manage/tokens?q=type:{}", token_type.name());
                    (ranking_item(language, type_label(language, *token_type), Some(&url), *count, total))
                }
            }
        }
    };
    card("token-types", language.say(msg::dashboard_tokens_by_type), &content)
}

/// Renders each application's state and enrollment.
pub(super) fn applications_card(
    ctx: &AdminContext,
    applications: &[Arc<Application>],
    statuses: &Loaded<Statuses>,
) -> Html {
    let content = statuses.render(ctx.language, |statuses| html! {
        ul.application-tiles {
            @for application in applications {
                @let (name, status) = (application.name.as_str(), statuses.get(&application.name));
                li {
                    div.entry {
                        h3 { a href=(url(name)) { (name) } }
                        (badge(ctx.language, &application.record, status))
                        @if ctx.has_right("audit/view") { a.small href=(logins_url(name)) { (ctx.say(msg::common_logins)) } }
                    }
                    @if let Some(counts) = status.and_then(|status| status.enrollment.as_ref()) {
                        (share_bar(counts.enrolled, counts.members))
                        p.soft.small { (enrollment_text(ctx.language, counts)) }
                    }
                }
            }
        }
    });
    card("applications", Section::Applications.name(ctx.language), &content)
}
