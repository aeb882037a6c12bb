//! Renders the preview and the result of a restore, and the confirmation of a purge.

use maud::{Html, html};
use tessera_api_http::language::Language;
use tessera_api_http::say;
use tessera_core::decide::undo::filter::UndoFilter;
use tessera_core::decide::undo::list::OperationList;
use tessera_core::decide::undo::outcome::{SkipReason, TokenOutcome};
use tessera_core::decide::undo::restore::RestoredBatch;

use super::list::{describe, parameters, title, token_count};
use crate::components::breadcrumbs::breadcrumbs;
use crate::components::form::dialog_buttons;
use crate::components::{Form, Note, Tone, button, hidden_input};
use crate::layout::Section;

const LISTED_TOKENS_MAX: usize = 100;

fn page(language: Language, heading: &str, content: &Html) -> Html {
    let parents = [("/manage/tokens", Section::Tokens.name(language)), ("/manage/undo", title(language))];
    html! { div.work.undo { div { (breadcrumbs(&parents, "")) h1 { (heading) } } (content) } }
}

pub(super) struct PreviewPage<'a> {
    pub(super) filter: &'a UndoFilter,
    pub(super) list: &'a OperationList,
    /// The result of a dry run of the first batch.
    pub(super) batch: &'a RestoredBatch,
    pub(super) csrf: &'a str,
}

impl PreviewPage<'_> {
    pub(super) fn render(&self, language: Language, heading: &str) -> Html {
        if self.batch.tokens.is_empty() {
            let title = language.say("Nothing to undo", "Nichts rückgängig zu machen");
            let text = language.say(
                "These changes have expired, have already been undone, or were not kept.",
                "Diese Änderungen sind abgelaufen, wurden schon rückgängig gemacht oder nicht aufbewahrt.",
            );
            return page(language, heading, &Note { tone: Tone::Info, title, text, buttons: None }.inline());
        }
        let (total, shown) = (language.number(self.list.changes), self.batch.tokens.len());
        let form = html! {
            @match self.list.operations.first().filter(|only| only.changes == self.list.changes) {
                Some(only) => { (describe(language, only)) }
                None => { p { strong { (say!(language, "{total} changes", "{total} Änderungen")) } } }
            }
            p { (language.say("The tokens return to their earlier state. Used codes, ended sessions and revoked invitations stay invalid. Tokens that have changed since are skipped.",
                "Die Token erhalten ihren früheren Zustand. Verwendete Codes, beendete Sitzungen und widerrufene Einladungen bleiben ungültig. Seither geänderte Token werden übersprungen.")) }
            @for (name, value) in parameters(self.filter) { (hidden_input(name, &value)) }
            (dialog_buttons(language, "main", "restore", language.say("Restore", "Wiederherstellen"), "/manage/undo"))
        };
        let content = html! {
            (Form { action: "/manage/undo/review", csrf: self.csrf }.wrap("card stack", &form))
            @if self.batch.next.is_some() { h2 { (say!(language, "The first {shown} tokens", "Die ersten {shown} Token")) } }
            (token_list(language, &self.batch.tokens))
        };
        page(language, heading, &content)
    }
}

#[derive(Default)]
pub(super) struct Report {
    restored: u64,
    skipped: u64,
    revoked_invitations: u64,
    /// The first tokens that were skipped or are still disabled.
    first_remarks: Vec<TokenOutcome>,
}

impl Report {
    pub(super) fn add(&mut self, tokens: Vec<TokenOutcome>) {
        for token in tokens {
            *(if token.is_restored { &mut self.restored } else { &mut self.skipped }) += 1;
            self.revoked_invitations += u64::from(token.skipped == Some(SkipReason::InvitationRevoked));
            if token.skipped.is_some() {
                self.first_remarks.push(token);
            }
        }
        self.first_remarks.truncate(LISTED_TOKENS_MAX);
    }

    pub(super) fn render(&self, language: Language, heading: &str) -> Html {
        let [restored, skipped] = [self.restored, self.skipped].map(|count| token_count(language, count));
        let note = Note {
            tone: if self.first_remarks.is_empty() { Tone::Success } else { Tone::Warn },
            title: &say!(language, "{restored} restored", "{restored} wiederhergestellt"),
            text: "",
            buttons: Some(button("", "/manage/tokens", None, language.say("View tokens", "Token anzeigen"))),
        };
        let content = html! {
            (note.inline())
            @if self.revoked_invitations > 0 { (invitations_note(language, self.revoked_invitations)) }
            @if self.skipped > 0 { h2 { (say!(language, "{skipped} skipped", "{skipped} übersprungen")) } }
            @if !self.first_remarks.is_empty() {
                (token_list(language, &self.first_remarks))
                p.soft { (language.say("The audit log lists every token.", "Das Audit-Log führt jedes Token auf.")) }
            }
        };
        page(language, heading, &content)
    }
}

fn invitations_note(language: Language, count: u64) -> Html {
    let count = language.number(count);
    Note {
        tone: Tone::Warn,
        title: &say!(
            language,
            "Invitations not restored: {count}",
            "Nicht wiederhergestellte Einladungen: {count}"
        ),
        text: language.say(
            "Their links no longer work, so these users need new ones.",
            "Die Links funktionieren nicht mehr. Diese Benutzer brauchen neue.",
        ),
        buttons: Some(button(
            "main",
            "/manage/invitations/new",
            None,
            language.say("Invite again…", "Erneut einladen…"),
        )),
    }
    .inline()
}

pub(super) fn purge_dialog(language: Language, serial: &str, csrf: &str) -> Html {
    let form = html! {
        p { (language.say("The token with this serial and all kept copies are deleted. This cannot be undone. Existing backups still contain it.",
            "Das Token mit dieser Seriennummer und alle Kopien werden gelöscht. Das lässt sich nicht rückgängig machen. Vorhandene Backups enthalten es weiterhin.")) }
        (hidden_input("serial", serial))
        (dialog_buttons(language, "stop", "purge", language.say("Purge", "Endgültig löschen"), "/manage/undo"))
    };
    let heading = say!(language, "Purge {serial}?", "{serial} endgültig löschen?");
    page(language, &heading, &Form { action: "/manage/undo/purge", csrf }.wrap("card stack", &form))
}

fn token_list(language: Language, tokens: &[TokenOutcome]) -> Html {
    html! {
        ul.card.lines {
            @for token in tokens {
                li.toolbar {
                    span { span.code { (token.serial.as_str()) } @if !token.owner.is_empty() { " · " (token.owner) } }
                    @if let Some(reason) = token.skipped { strong { (reason_text(language, reason)) } }
                }
            }
        }
    }
}

fn reason_text(language: Language, reason: SkipReason) -> &'static str {
    let (english, german) = match reason {
        SkipReason::Changed => {
            ("Changed or reported as lost since", "Seither geändert oder als verloren gemeldet")
        }
        SkipReason::LaterChange => {
            ("Undo the later change first", "Zuerst die spätere Änderung rückgängig machen")
        }
        SkipReason::NotAllowed => ("You lack the permission", "Ihnen fehlt die Berechtigung"),
        SkipReason::ProtectedAccount => (
            "Belongs to an administrator with more permissions",
            "Gehört einem Administrator mit mehr Rechten",
        ),
        SkipReason::TokenLimit => ("Token limit reached", "Token-Limit erreicht"),
        SkipReason::RealmMissing => {
            ("The realm or resolver no longer exists", "Realm oder Resolver existiert nicht mehr")
        }
        SkipReason::ResolverUnavailable => {
            ("The resolver is unavailable", "Der Resolver ist nicht erreichbar")
        }
        SkipReason::DuplicatePasskey => {
            ("The passkey is registered to another token", "Der Passkey gehört zu einem anderen Token")
        }
        SkipReason::ForwardToken => {
            ("Enroll this forward token again", "Dieses Forward-Token bitte neu ausrollen")
        }
        SkipReason::OwnerBlocked => (
            "Comes back disabled: the owner was blocked",
            "Kommt deaktiviert zurück: Der Besitzer wurde gesperrt",
        ),
        SkipReason::InvitationRevoked => {
            ("The invitation cannot be restored", "Die Einladung ist nicht wiederherstellbar")
        }
        SkipReason::AlreadyDisabled => ("Was already disabled", "War bereits deaktiviert"),
    };
    language.say(english, german)
}
