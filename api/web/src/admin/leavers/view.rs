//! Renders the leavers job's plan and last run.

use maud::{Html, html};
use tessera_api_http::language::Language;
use tessera_api_http::say;
use tessera_core::decide::leavers::plan::Plan;
use tessera_core::decide::leavers::rules::{Change, Step};
use tessera_core::record::{LeaverReason, LeaversRunV1};
use tessera_core::resolver::resolver_name::name_of;

use crate::admin::tokens::row::former_user;
use crate::components::breadcrumbs::breadcrumbs;
use crate::components::token::{token_url, undo_notice};
use crate::components::{Form, Note, Timestamp, Tone, button, hidden_input};
use crate::layout::Section;

pub(super) const URL: &str = "/manage/leavers";
const LISTED_CHANGES_MAX: usize = 1000;

pub(super) const fn title(language: Language) -> &'static str {
    language.say("Leavers", "Token-Bereinigung")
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
            title: language.say("A run is in progress", "Die Bereinigung läuft"),
            text: "",
            buttons: Some(button("main", URL, None, language.say("Refresh", "Aktualisieren"))),
        };
        html! {
            div.work.undo {
                div { (breadcrumbs(&[("/manage/tokens", Section::Tokens.name(language))], "")) h1 { (title(language)) } }
                p.soft {
                    (language.say("This job disables the tokens of users who have left the directory, and later deletes them. ",
                        "Die Bereinigung deaktiviert die Token von Benutzern, die nicht mehr im Verzeichnis sind, und löscht sie später. "))
                    @if self.runs_daily { (language.say("It runs daily. ", "Sie läuft täglich. ")) }
                    @else { (language.say("The daily run is off. ", "Der tägliche Lauf ist ausgeschaltet. ")) }
                    a href="/manage/settings?q=leavers" { (language.say("Settings", "Einstellungen")) }
                }
                @if let Some((run, at)) = &self.last_run {
                    p {
                        (language.say("Last run: ", "Letzter Lauf: ")) (at.render_with_day(language)) " · "
                        @if run.is_halted { strong { (language.say("Halted, because its changes were not approved or differed from the approved ones.",
                            "Angehalten, weil die Änderungen nicht freigegeben waren oder von der Freigabe abwichen.")) } }
                        @else { (say!(language, "{0} disabled, {1} deleted", "{0} deaktiviert, {1} gelöscht", run.disabled, run.removed)) }
                    }
                }
                @if let Some(plan) = &self.plan { (self.summary(language, plan)) (details(language, plan)) } @else { (running.inline()) }
            }
        }
    }

    fn summary(&self, language: Language, plan: &Plan) -> Html {
        if plan.changes.is_empty() {
            let (tone, title) = match plan.skipped_resolvers.is_empty() {
                true => (Tone::Success, language.say("No changes are due", "Keine Änderungen fällig")),
                false => (
                    Tone::Warn,
                    language
                        .say("Some tokens could not be checked", "Nicht alle Token konnten geprüft werden"),
                ),
            };
            return Note { tone, title, text: "", buttons: None }.inline();
        }
        let text = match plan.needs_approval() {
            true => language.say(
                "This needs approval by an Owner, because a directory error could also cause so many changes.",
                "Ein Inhaber muss das freigeben, weil auch ein Verzeichnisfehler so viele Änderungen auslösen kann.",
            ),
            false => language.say("An Owner can apply these changes now.", "Ein Inhaber kann diese Änderungen jetzt ausführen."),
        };
        let form = html! {
            (hidden_input("plan", &plan.id().to_string()))
            button.button.main name="action" value="run" { (language.say("Approve and run", "Freigeben und ausführen")) }
        };
        let (count, total) = (plan.changes.len(), language.number(plan.assigned_tokens()));
        Note {
            tone: if plan.needs_approval() { Tone::Warn } else { Tone::Info },
            title: &say!(
                language,
                "The next run changes {count} of {total} assigned tokens",
                "Der nächste Lauf ändert {count} von {total} zugewiesenen Token"
            ),
            text: &format!("{text} {}", undo_notice(language, self.undo_days)),
            buttons: self.may_run.then(|| Form { action: URL, csrf: self.csrf }.wrap("", &form)),
        }
        .inline()
    }
}

fn details(language: Language, plan: &Plan) -> Html {
    html! {
        @for spec in plan.skipped_resolvers.keys() {
            p.problem { (say!(language, "Resolver {0} is skipped, because its user list is unavailable, incomplete or empty.",
                "Der Resolver {0} wird übersprungen, weil seine Benutzerliste fehlt, unvollständig oder leer ist.", name_of(spec))) }
        }
        @if plan.changes.len() > LISTED_CHANGES_MAX {
            p { (say!(language, "These are the first {LISTED_CHANGES_MAX}. To see all, run ", "Dies sind die ersten {LISTED_CHANGES_MAX}. Alle zeigt ")) code { "tessera leavers plan" } "." }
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
        Step::Disable => language.say("Will be disabled", "Wird deaktiviert"),
        Step::Remove => language.say("Will be deleted", "Wird gelöscht"),
        Step::Keep => {
            language.say("Will be kept: the user is back", "Bleibt erhalten: Der Benutzer ist zurück")
        }
    };
    html! {
        li.toolbar {
            div {
                p { strong { (name) } }
                p.soft {
                    a href=(token_url(serial)) { (serial) } " · " (name_of(&owner.resolver))
                    @if change.login.is_none() && change.former_login.is_none() { " · ID " (owner.user_id.as_str()) }
                    @if change.reason == LeaverReason::Unused { " · " (language.say("unused", "ungenutzt")) }
                }
            }
            span { (step) }
        }
    }
}
