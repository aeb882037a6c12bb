//! Renders the list of invitation jobs and a job's progress.

use std::sync::Arc;

use tessera_core::decide::rollout::invitations::JobDetails;
use tessera_core::decide::rollout::user_list::UserFilter;
use tessera_core::decide::user_status::UserStatus;
use tessera_core::record::{InvitationFailure, InvitationJobV1, JobPhase};

use crate::admin::context::AdminContext;
use crate::admin::tokens::row::user_url;
use crate::admin::user_list::list_url;
use crate::components::empty_state;
use crate::components::token::TokenTypeLabel;
use crate::layout::Section;
use crate::prelude::*;

const LISTED_FAILURES_MAX: usize = 100;

pub(super) fn job_url(id: u32) -> String {
    format!("/manage/invitations/{id}")
}

pub(super) fn parent_links(language: Language) -> Html {
    breadcrumbs(
        &[
            ("/manage/users", Section::Users.name(language)),
            ("/manage/invitations", language.say(msg::common_invitations)),
        ],
        "",
    )
}

pub(super) fn method_name(language: Language, token_type: TokenType) -> String {
    if token_type == TokenType::Hmac {
        return language.say(msg::common_counter_based_app_hotp).to_owned();
    }
    // Pass a serial that looks generated, to get the label for an app rather than for a hardware token.
    TokenTypeLabel::new(token_type.name(), true).name(language).to_owned()
}

fn audience(job: &InvitationJobV1) -> String {
    if job.group.is_empty() { job.realm.to_string() } else { format!("{} ({})", job.group, job.realm) }
}

fn badge(language: Language, job: &InvitationJobV1) -> Html {
    let (style, text) = match job.phase {
        JobPhase::Inviting | JobPhase::Reminding if job.last_error.is_some() => {
            (StatusStyle::Warn, msg::invitation_delayed)
        }
        JobPhase::Inviting => (StatusStyle::New, msg::invitation_sending),
        JobPhase::Reminding => (StatusStyle::New, msg::invitation_sending_reminders),
        JobPhase::Revoking => (StatusStyle::New, msg::invitation_revoking_links),
        JobPhase::Waiting if job.is_cancelled => (StatusStyle::Off, msg::invitation_cancelled),
        JobPhase::Waiting if job.progress.failed > 0 => {
            (StatusStyle::Warn, msg::invitation_done_with_failures)
        }
        JobPhase::Waiting => (StatusStyle::Healthy, msg::common_done),
        JobPhase::Finished => (StatusStyle::Off, msg::invitation_links_no_longer_valid),
    };
    style.badge(&language.say(text))
}

fn sent_count(language: Language, job: &InvitationJobV1) -> String {
    let [sent, total] =
        [job.progress.sent, job.progress.total].map(|count| language.number(u64::from(count)));
    say!(language, invitation_sent_total_sent, sent, total)
}

pub(super) fn job_list(ctx: &AdminContext, jobs: &[Arc<InvitationJobV1>], may_start: bool) -> Html {
    html! {
        div.work.invitations {
            div {
                (breadcrumbs(&[("/manage/users", Section::Users.name(ctx.language))], ""))
                div.head {
                    h1 { (ctx.say(msg::common_invitations)) }
                    @if may_start { (button("main", "/manage/invitations/new", None, ctx.say(msg::invitation_invite_users_dialog))) }
                }
            }
            @if jobs.is_empty() {
                (empty_state(ctx.language, msg::invitation_no_invitations_yet, msg::invitation_email_enrollment_link_every))
            } @else {
                ul.card.lines {
                    @for job in jobs {
                        li.toolbar {
                            div {
                                a href=(job_url(job.id)) { (audience(job)) }
                                p.soft { (ctx.time(job.started_at)) " · " (sent_count(ctx.language, job)) }
                            }
                            (badge(ctx.language, job))
                        }
                    }
                }
            }
        }
    }
}

pub(super) struct JobPage<'a> {
    pub(super) ctx: &'a AdminContext,
    pub(super) details: &'a JobDetails,
    pub(super) may_change: bool,
    pub(super) confirms_revocation: bool,
}

impl JobPage<'_> {
    pub(super) fn render(&self) -> Html {
        let job = &self.details.job;
        let is_live =
            !matches!(job.phase, JobPhase::Waiting | JobPhase::Finished) && !self.confirms_revocation;
        html! {
            div #job .work.invitations data-again=[is_live.then(|| job_url(job.id))] {
                div { (parent_links(self.ctx.language)) h1 { (say!(self.ctx.language, invitation_invitations_for_job, job = audience(job))) } }
                (self.progress())
                @if let Some(text) = job.last_error.as_deref() {
                    (Note::new(Tone::Warn, self.ctx.say(msg::invitation_sending_paused_and_will), text).inline())
                }
                (self.facts())
                @if self.may_change && !matches!(job.phase, JobPhase::Revoking | JobPhase::Finished) { (self.actions()) }
                @if !self.details.failures.is_empty() { (self.failure_list()) }
            }
        }
    }

    fn progress(&self) -> Html {
        let (job, progress) = (&self.details.job, self.details.job.progress);
        let done = progress.sent + progress.skipped + progress.failed;
        let minutes = self.ctx.language.number(u64::from(
            progress.total.saturating_sub(done).div_ceil(job.options.emails_per_minute.max(1)),
        ));
        let filter =
            UserFilter { realm: job.realm.to_string(), group: job.group.to_string(), search: String::new() };
        html! {
            section.card.stack {
                div.toolbar { h2 { (sent_count(self.ctx.language, job)) } (badge(self.ctx.language, job)) }
                progress value=(done) max=(progress.total) aria-label=(self.ctx.say(msg::invitation_progress)) {}
                @if job.phase == JobPhase::Inviting {
                    p.soft { (say!(self.ctx.language, invitation_at_least_minutes_min, minutes)) }
                } @else if job.phase != JobPhase::Finished {
                    p { a href=(list_url(&filter, Some(UserStatus::Invited))) {
                        (self.ctx.say(msg::invitation_view_invited_users_who))
                    } }
                }
            }
        }
    }

    fn facts(&self) -> Html {
        let job = &self.details.job;
        let time = |at| self.ctx.time(at);
        let counts = [
            (self.ctx.say(msg::invitation_emails_per_minute), job.options.emails_per_minute),
            (self.ctx.say(msg::invitation_already_enrolled_or_invited), job.progress.skipped),
            (self.ctx.say(msg::invitation_failed), job.progress.failed),
            (self.ctx.say(msg::invitation_reminders_sent), job.progress.reminders_sent),
        ];
        html! {
            dl.facts {
                dt { (self.ctx.say(msg::invitation_started)) } dd { (time(job.started_at)) }
                dt { (self.ctx.say(msg::common_method)) } dd { (method_name(self.ctx.language, job.options.token_type)) }
                @for (label, count) in counts { @if count > 0 { dt { (label) } dd { (self.ctx.language.number(u64::from(count))) } } }
                @if let Some(at) = job.next_reminder_at().filter(|_| self.details.has_open_links) { dt { (self.ctx.say(msg::invitation_next_reminder)) } dd { (time(at)) } }
                @if job.phase == JobPhase::Waiting && !self.details.has_open_links {
                    dt { (self.ctx.say(msg::invitation_open_links)) } dd { (self.ctx.say(msg::common_none)) }
                } @else if job.phase == JobPhase::Waiting {
                    dt { (self.ctx.say(msg::invitation_last_link_expires)) } dd { (time(job.links_expire_at)) }
                }
            }
        }
    }

    fn actions(&self) -> Html {
        let (job, url) = (&self.details.job, job_url(self.details.job.id));
        let action = |class, name, label| self.ctx.form(&url).button(class, "action", name, label);
        if self.confirms_revocation {
            let buttons = html! {
                (action("main", "revoke", self.ctx.say(msg::invitation_revoke_links)))
                (button("", &url, None, self.ctx.say(msg::invitation_keep_links)))
            };
            let title = self.ctx.say(msg::invitation_revoke_all_unused_links);
            let text = self.ctx.say(msg::invitation_users_who_not_enrolled);
            return Note { tone: Tone::Warn, title, text, buttons: Some(buttons) }.inline();
        }
        html! {
            div.buttons {
                @if job.can_remind(self.ctx.now) { (action("", "remind", self.ctx.say(msg::invitation_send_reminder_now))) }
                @if job.phase == JobPhase::Inviting {
                    (action("", "cancel", self.ctx.say(msg::invitation_cancel_sending)))
                } @else if job.phase == JobPhase::Reminding || job.reminders_left > 0 {
                    (action("", "cancel", self.ctx.say(msg::invitation_cancel_reminders)))
                }
                (button("stop", &format!("{url}?ask=revoke"), None, self.ctx.say(msg::invitation_revoke_unused_links)))
            }
        }
    }

    fn failure_list(&self) -> Html {
        html! {
            section.stack {
                h2 { (self.ctx.say(msg::invitation_not_invited)) }
                p.soft { (self.ctx.say(msg::invitation_fix_cause_then_invite)) }
                ul.card.lines {
                    @for (login, failure) in self.details.failures.iter().take(LISTED_FAILURES_MAX) {
                        li { a href=(user_url(self.details.job.realm.as_str(), login)) { (&**login) } ": " (describe(self.ctx.language, failure)) }
                    }
                }
                @if self.details.failures.len() > LISTED_FAILURES_MAX {
                    p.soft { (self.ctx.say(msg::invitation_for_full_list_run)) span.code { "tessera user invitations show " (self.details.job.id) } }
                }
            }
        }
    }
}

fn describe(language: Language, failure: &InvitationFailure) -> String {
    let text = match failure {
        InvitationFailure::NoAddress => msg::invitation_no_email_address,
        InvitationFailure::NoAccount => msg::invitation_account_missing_ambiguous_or,
        InvitationFailure::Administrator => msg::invitation_only_owner_can_invite,
        InvitationFailure::Enrollment(cause) => {
            return say!(language, invitation_token_not_created_cause, cause);
        }
        InvitationFailure::Delivery(cause) => {
            return say!(language, invitation_email_not_sent_cause, cause);
        }
    };
    language.say(text).to_owned()
}
