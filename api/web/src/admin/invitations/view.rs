//! Renders the list of invitation jobs and a job's progress.

use std::sync::Arc;

use maud::{Html, html};
use tessera_api_http::language::Language;
use tessera_api_http::say;
use tessera_core::decide::rollout::user_list::UserFilter;
use tessera_core::decide::user_status::UserStatus;
use tessera_core::record::{InvitationFailure, InvitationJobV1, JobPhase, TokenType};
use tessera_core::time::UnixMillis;

use crate::admin::tokens::row::user_url;
use crate::admin::user_list::view::list_url;
use crate::components::breadcrumbs::breadcrumbs;
use crate::components::status::StatusStyle;
use crate::components::token::TokenTypeLabel;
use crate::components::{Form, Note, Timestamp, Tone, button};
use crate::layout::Section;

const LISTED_FAILURES_MAX: usize = 100;

type Localize<'a> = &'a dyn Fn(UnixMillis) -> Timestamp;

pub(super) fn job_url(id: u32) -> String {
    format!("/manage/invitations/{id}")
}

pub(super) fn title(language: Language) -> &'static str {
    language.say("Invitations", "Einladungen")
}

pub(super) fn parent_links(language: Language) -> Html {
    breadcrumbs(
        &[("/manage/users", Section::Users.name(language)), ("/manage/invitations", title(language))],
        "",
    )
}

pub(super) fn method_name(language: Language, token_type: TokenType) -> String {
    if token_type == TokenType::Hmac {
        return language.say("Counter-based app (HOTP)", "Zählerbasierte App (HOTP)").to_owned();
    }
    // Pass a serial that looks generated, to get the label for an app rather than for a hardware token.
    TokenTypeLabel::new(token_type.name(), "TOTP").name(language).to_owned()
}

fn audience(job: &InvitationJobV1) -> String {
    if job.group.is_empty() { job.realm.to_string() } else { format!("{} ({})", job.group, job.realm) }
}

fn badge(language: Language, job: &InvitationJobV1) -> Html {
    let (style, english, german) = match job.phase {
        JobPhase::Inviting | JobPhase::Reminding if job.last_error.is_some() => {
            (StatusStyle::Warn, "Delayed", "Verzögert")
        }
        JobPhase::Inviting => (StatusStyle::New, "Sending", "Versand läuft"),
        JobPhase::Reminding => (StatusStyle::New, "Sending reminders", "Erinnerung läuft"),
        JobPhase::Revoking => (StatusStyle::New, "Revoking links", "Widerruf läuft"),
        JobPhase::Waiting if job.is_cancelled => (StatusStyle::Off, "Cancelled", "Abgebrochen"),
        JobPhase::Waiting if job.progress.failed > 0 => {
            (StatusStyle::Warn, "Done, with failures", "Fertig, mit Fehlern")
        }
        JobPhase::Waiting => (StatusStyle::Healthy, "Done", "Fertig"),
        JobPhase::Finished => (StatusStyle::Off, "Links no longer valid", "Links nicht mehr gültig"),
    };
    style.badge(&language.say(english, german))
}

fn sent_count(language: Language, job: &InvitationJobV1) -> String {
    let [sent, total] =
        [job.progress.sent, job.progress.total].map(|count| language.number(u64::from(count)));
    say!(language, "{sent} of {total} sent", "{sent} von {total} gesendet")
}

pub(super) fn job_list(
    language: Language,
    jobs: &[Arc<InvitationJobV1>],
    may_start: bool,
    localize: Localize<'_>,
) -> Html {
    html! {
        div.work.invitations {
            div {
                (breadcrumbs(&[("/manage/users", Section::Users.name(language))], ""))
                div.head {
                    h1 { (title(language)) }
                    @if may_start { (button("main", "/manage/invitations/new", None, language.say("Invite users…", "Benutzer einladen…"))) }
                }
            }
            @if jobs.is_empty() {
                div.empty {
                    h2 { (language.say("No invitations yet", "Noch keine Einladungen")) }
                    p.soft { (language.say("Email an enrollment link to every user who has no token.", "Senden Sie allen Benutzern ohne Token einen Einrichtungslink per E-Mail.")) }
                }
            } @else {
                ul.card.lines {
                    @for job in jobs {
                        li.toolbar {
                            div {
                                a href=(job_url(job.id)) { (audience(job)) }
                                p.soft { (localize(job.started_at).render_long(language)) " · " (sent_count(language, job)) }
                            }
                            (badge(language, job))
                        }
                    }
                }
            }
        }
    }
}

pub(super) struct JobPage<'a> {
    pub(super) job: &'a InvitationJobV1,
    pub(super) failures: &'a [(Box<str>, InvitationFailure)],
    pub(super) now: UnixMillis,
    pub(super) localize: Localize<'a>,
    pub(super) has_open_links: bool,
    pub(super) may_change: bool,
    pub(super) confirms_revocation: bool,
    pub(super) csrf: &'a str,
}

impl JobPage<'_> {
    pub(super) fn render(&self, language: Language) -> Html {
        let job = self.job;
        let is_live =
            !matches!(job.phase, JobPhase::Waiting | JobPhase::Finished) && !self.confirms_revocation;
        html! {
            div #job .work.invitations data-again=[is_live.then(|| job_url(job.id))] {
                div { (parent_links(language)) h1 { (say!(language, "Invitations for {0}", "Einladungen für {0}", audience(job))) } }
                (self.progress(language))
                @if let Some(text) = job.last_error.as_deref() {
                    (Note { tone: Tone::Warn, title: language.say("Sending is paused and will resume automatically", "Der Versand pausiert und wird automatisch fortgesetzt"), text, buttons: None }.inline())
                }
                (self.facts(language))
                @if self.may_change && !matches!(job.phase, JobPhase::Revoking | JobPhase::Finished) { (self.actions(language)) }
                @if !self.failures.is_empty() { (self.failure_list(language)) }
            }
        }
    }

    fn progress(&self, language: Language) -> Html {
        let (job, progress) = (self.job, self.job.progress);
        let done = progress.sent + progress.skipped + progress.failed;
        let minutes = language.number(u64::from(
            progress.total.saturating_sub(done).div_ceil(job.options.emails_per_minute.max(1)),
        ));
        let filter =
            UserFilter { realm: job.realm.to_string(), group: job.group.to_string(), search: String::new() };
        html! {
            section.card.stack {
                div.toolbar { h2 { (sent_count(language, job)) } (badge(language, job)) }
                progress value=(done) max=(progress.total) aria-label=(language.say("Progress", "Fortschritt")) {}
                @if job.phase == JobPhase::Inviting {
                    p.soft { (say!(language, "At least {minutes} min left. Sending continues if you leave this page.",
                        "Noch mindestens {minutes} Min. Der Versand läuft weiter, wenn Sie die Seite verlassen.")) }
                } @else if job.phase != JobPhase::Finished {
                    p { a href=(list_url(&filter, Some(UserStatus::Invited))) {
                        (language.say("View invited users who have not enrolled yet", "Eingeladene Benutzer ohne Token anzeigen"))
                    } }
                }
            }
        }
    }

    fn facts(&self, language: Language) -> Html {
        let job = self.job;
        let time = |at| (self.localize)(at).render_long(language);
        let counts = [
            (language.say("Emails per minute", "E-Mails pro Minute"), job.options.emails_per_minute),
            (
                language.say("Already enrolled or invited", "Bereits eingerichtet oder eingeladen"),
                job.progress.skipped,
            ),
            (language.say("Failed", "Fehlgeschlagen"), job.progress.failed),
            (language.say("Reminders sent", "Gesendete Erinnerungen"), job.progress.reminders_sent),
        ];
        html! {
            dl.facts {
                dt { (language.say("Started", "Gestartet")) } dd { (time(job.started_at)) }
                dt { (language.say("Method", "Methode")) } dd { (method_name(language, job.options.token_type)) }
                @for (label, count) in counts { @if count > 0 { dt { (label) } dd { (language.number(u64::from(count))) } } }
                @if let Some(at) = job.next_reminder_at().filter(|_| self.has_open_links) { dt { (language.say("Next reminder", "Nächste Erinnerung")) } dd { (time(at)) } }
                @if job.phase == JobPhase::Waiting && !self.has_open_links {
                    dt { (language.say("Open links", "Offene Links")) } dd { (language.say("None", "Keine")) }
                } @else if job.phase == JobPhase::Waiting {
                    dt { (language.say("Last link expires", "Letzter Link gültig bis")) } dd { (time(job.links_expire_at)) }
                }
            }
        }
    }

    fn actions(&self, language: Language) -> Html {
        let (job, url) = (self.job, job_url(self.job.id));
        let action =
            |class, name, label| Form { action: &url, csrf: self.csrf }.button(class, "action", name, label);
        if self.confirms_revocation {
            let buttons = html! {
                (action("main", "revoke", language.say("Revoke links", "Links widerrufen")))
                (button("", &url, None, language.say("Keep links", "Links behalten")))
            };
            let title = language.say("Revoke all unused links?", "Alle unbenutzten Links widerrufen?");
            let text = language.say(
                "Users who have not enrolled yet will need a new invitation. Enrolled users keep their tokens.",
                "Benutzer ohne Token benötigen dann eine neue Einladung. Eingerichtete Token bleiben erhalten.",
            );
            return Note { tone: Tone::Warn, title, text, buttons: Some(buttons) }.inline();
        }
        html! {
            div.buttons {
                @if job.can_remind(self.now) { (action("", "remind", language.say("Send a reminder now", "Jetzt erinnern"))) }
                @if job.phase == JobPhase::Inviting {
                    (action("", "cancel", language.say("Cancel sending", "Versand abbrechen")))
                } @else if job.phase == JobPhase::Reminding || job.reminders_left > 0 {
                    (action("", "cancel", language.say("Cancel reminders", "Erinnerungen abbrechen")))
                }
                (button("stop", &format!("{url}?ask=revoke"), None, language.say("Revoke unused links…", "Unbenutzte Links widerrufen…")))
            }
        }
    }

    fn failure_list(&self, language: Language) -> Html {
        html! {
            section.stack {
                h2 { (language.say("Not invited", "Nicht eingeladen")) }
                p.soft { (language.say("Fix the cause, then invite these users again.", "Beheben Sie die Ursache und laden Sie diese Benutzer erneut ein.")) }
                ul.card.lines {
                    @for (login, failure) in self.failures.iter().take(LISTED_FAILURES_MAX) {
                        li { a href=(user_url(self.job.realm.as_str(), login)) { (&**login) } ": " (describe(language, failure)) }
                    }
                }
                @if self.failures.len() > LISTED_FAILURES_MAX {
                    p.soft { (language.say("For the full list, run ", "Die vollständige Liste zeigt ")) span.code { "tessera user invitations show " (self.job.id) } }
                }
            }
        }
    }
}

fn describe(language: Language, failure: &InvitationFailure) -> String {
    let (english, german) = match failure {
        InvitationFailure::NoAddress => ("No email address", "Keine E-Mail-Adresse"),
        InvitationFailure::NoAccount => (
            "The account is missing, ambiguous or disabled",
            "Das Konto fehlt, ist mehrdeutig oder deaktiviert",
        ),
        InvitationFailure::Administrator => (
            "Only an Owner can invite administrators",
            "Zum Einladen von Administratoren sind alle Rechte nötig",
        ),
        InvitationFailure::Enrollment(cause) => {
            return say!(language, "Token not created ({cause})", "Token nicht erstellt ({cause})");
        }
        InvitationFailure::Delivery(cause) => {
            return say!(language, "Email not sent ({cause})", "E-Mail nicht gesendet ({cause})");
        }
    };
    language.say(english, german).to_owned()
}
