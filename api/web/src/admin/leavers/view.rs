//! Renders the leavers job's plan and last run.

use maud::{Html, html};
use tessera_core::decide::leavers::plan::Plan;
use tessera_core::decide::leavers::rules::{Change, Step};
use tessera_core::record::{LeaverReason, LeaversRunV1};
use tessera_core::resolver::resolver_name::name_of;
use tessera_texts::{Language, msg, say};

use crate::admin::tokens::row::former_user;
use crate::components::breadcrumbs::breadcrumbs;
use crate::components::token::{token_url, undo_notice};
use crate::components::{Form, Note, Timestamp, Tone, button, hidden_input};
use crate::layout::Section;

pub(super) const URL: &str = "/manage/leavers";
const LISTED_CHANGES_MAX: usize = 1000;

pub(super) const fn title(language: Language) -> &'static str {
    language.say(msg::common_leavers)
}

pub(super) struct LeaversPage<'a> {
    pub(super) runs_daily: bool,
    pub(super) last_run: Option<(&'a LeaversRunV1, Timestamp)>,
    /// `None` during a run.
    pub(super) plan: Option<Plan>,
    pub(super) may_run: bool,
    pub(super) undo_days: u32,
    pub(super) csrf: &'a str,
}

impl LeaversPage<'_> {
    pub(super) fn render(&self, language: Language) -> Html {
        let running = Note {
            tone: Tone::Info,
            title: language.say(msg::leavers_run_in_progress),
            text: "",
            buttons: Some(button("main", URL, None, language.say(msg::common_refresh))),
        };
        html! {
            div.work.undo {
                div { (breadcrumbs(&[("/manage/tokens", Section::Tokens.name(language))], "")) h1 { (title(language)) } }
                p.soft {
                    (language.say(msg::leavers_job_disables_tokens_users))
                    @if self.runs_daily { (language.say(msg::leavers_runs_daily)) }
                    @else { (language.say(msg::leavers_daily_run_off)) }
                    a href="/manage/settings?q=leavers" { (language.say(msg::common_settings)) }
                }
                @if let Some((run, at)) = &self.last_run {
                    p {
                        (language.say(msg::leavers_last_run)) (at.render_with_day(language)) " · "
                        @if run.is_halted { strong { (language.say(msg::leavers_halted_because_changes_not)) } }
                        @else { (say!(language, leavers_disabled_disabled_removed_deleted, disabled = run.disabled, removed = run.removed)) }
                    }
                }
                @if let Some(plan) = &self.plan { (self.summary(language, plan)) (details(language, plan)) } @else { (running.inline()) }
            }
        }
    }

    fn summary(&self, language: Language, plan: &Plan) -> Html {
        if plan.changes.is_empty() {
            let (tone, title) = match plan.skipped_resolvers.is_empty() {
                true => (Tone::Success, language.say(msg::leavers_no_changes_due)),
                false => (Tone::Warn, language.say(msg::leavers_some_tokens_could_not)),
            };
            return Note { tone, title, text: "", buttons: None }.inline();
        }
        let text = match plan.needs_approval() {
            true => language.say(msg::leavers_needs_approval_by_owner),
            false => language.say(msg::leavers_owner_can_apply_these),
        };
        let form = html! {
            (hidden_input("plan", &plan.id().to_string()))
            button.button.main name="action" value="run" { (language.say(msg::leavers_approve_and_run)) }
        };
        let (count, total) = (plan.changes.len(), language.number(plan.assigned_tokens()));
        Note {
            tone: if plan.needs_approval() { Tone::Warn } else { Tone::Info },
            title: &say!(language, leavers_next_run_changes_count, count, total),
            text: &format!("{text} {}", undo_notice(language, self.undo_days)),
            buttons: self.may_run.then(|| Form { action: URL, csrf: self.csrf }.wrap("", &form)),
        }
        .inline()
    }
}

fn details(language: Language, plan: &Plan) -> Html {
    html! {
        @for spec in plan.skipped_resolvers.keys() {
            p.problem { (say!(language, leavers_resolver_spec_skipped_because, spec = name_of(spec))) }
        }
        @if plan.changes.len() > LISTED_CHANGES_MAX {
            p { (say!(language, leavers_these_first_listed_changes, listed_changes_max = LISTED_CHANGES_MAX)) code { "tessera leavers plan" } "." }
        }
        @if !plan.changes.is_empty() {
            ul.card.lines { @for change in plan.changes.iter().take(LISTED_CHANGES_MAX) { (row(language, change)) } }
        }
    }
}

fn row(language: Language, change: &Change) -> Html {
    let (serial, owner) = (change.token.serial.as_str(), &change.token.owner);
    let name = change.login.clone().unwrap_or_else(|| former_user(language, change.former_login.as_deref()));
    let step = match change.step {
        Step::Disable => language.say(msg::leavers_will_disabled),
        Step::Remove => language.say(msg::leavers_will_deleted),
        Step::Keep => language.say(msg::leavers_will_kept_user_back),
    };
    html! {
        li.toolbar {
            div {
                p { strong { (name) } }
                p.soft {
                    a href=(token_url(serial)) { (serial) } " · " (name_of(&owner.resolver))
                    @if change.login.is_none() && change.former_login.is_none() { " · ID " (owner.user_id.as_str()) }
                    @if change.reason == LeaverReason::Unused { " · " (language.say(msg::leavers_unused)) }
                }
            }
            span { (step) }
        }
    }
}
