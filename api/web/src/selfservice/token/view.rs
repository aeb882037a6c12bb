//! Renders a sign-in method and its actions.

use maud::{Markup, html};
use tessera_api_http::language::Language;
use tessera_api_http::say;

use crate::components::form::encoded;
use crate::components::token::{State, TokenTypeLabel};
use crate::components::{Timestamp, field};
use crate::selfservice::layout::{FormError, Layout, PortalPage, Viewer, error_note};
use crate::selfservice::second_factor::view::Question;

/// A token as its owner sees it.
#[derive(Clone, Debug)]
pub(crate) struct TokenCard {
    pub(crate) serial: String,
    pub(crate) description: String,
    /// The API name of the token type that handles authentication.
    pub(crate) token_type: &'static str,
    /// The masked phone number or email address that receives codes.
    pub(crate) target: String,
    pub(crate) state: State,
    pub(crate) used: Option<Timestamp>,
    pub(crate) codes_left: Option<usize>,
    /// Whether the token can be tested or its setup completed.
    pub(crate) may_try: bool,
}

impl TokenCard {
    pub(crate) fn kind(&self) -> TokenTypeLabel {
        TokenTypeLabel::of(self.token_type, &self.serial)
    }

    pub(crate) fn name(&self, language: Language) -> &str {
        if self.description.trim().is_empty() { self.kind().name(language) } else { &self.description }
    }

    pub(crate) fn address(&self) -> String {
        format!("/selfservice/tokens/{}", encoded(&self.serial))
    }

    pub(crate) fn trial_address(&self) -> String {
        format!("/selfservice/try/{}", encoded(&self.serial))
    }

    pub(crate) fn invitation(&self, reader: Viewer<'_>) -> String {
        let (language, name, target) = (reader.language, self.name(reader.language), &self.target);
        let words = match self.token_type {
            "sms" | "email" if !target.is_empty() => {
                return say!(language, "Send a code to {target}", "Code an {target} senden");
            }
            "voice" if !target.is_empty() => return say!(language, "Call {target}", "{target} anrufen"),
            "tan" => return reader.say("Use a recovery code", "Notfallcode verwenden").to_owned(),
            "fido2" => return reader.say("Use my passkey", "Passkey verwenden").to_owned(),
            "push" | "qr" => reader.say("Confirm on my phone", "Am Handy bestätigen"),
            _ => return say!(language, "Use “{name}”", "„{name}“ verwenden"),
        };
        if self.description.is_empty() { words.to_owned() } else { format!("{words} ({name})") }
    }

    pub(crate) fn line(&self, reader: Viewer<'_>, buttons: &Markup) -> Markup {
        let language = reader.language;
        html! {
            li.way {
                (self.kind().icon)
                div {
                    b { (self.name(language)) }
                    p.soft {
                        @if !self.description.is_empty() { span { (self.kind().name(language)) } " " }
                        @if let Some(left) = self.codes_left { span { (say!(language, "{left} left", "noch {left}")) } " " }
                        @else if !self.target.is_empty() { span { (self.target) } " " }
                        @else if self.description.is_empty() { span { (self.serial) } " " }
                        @if let Some(used) = &self.used { span { (reader.say("last used ", "zuletzt benutzt ")) (used.short(language)) } }
                    }
                    @if self.state != State::Ready { p { (self.state.show(language)) } }
                }
                div.buttons { (buttons) }
            }
        }
    }

    /// Renders the page that tests the token or completes its setup, without showing the seed again.
    pub(crate) fn trial(&self, reader: Viewer<'_>, question: &Question, may_renew: bool) -> PortalPage {
        let body = html! {
            div.card.door { (question.show(reader, "main")) }
            @if may_renew {
                div.else { (reader.form(&self.trial_address(), "renew", "", &html! { button.plain.link { (reader.say("Start over", "Von vorn beginnen")) } })) }
            }
        };
        let title = if question.finishes {
            reader.say("Finish setting up", "Einrichtung abschließen")
        } else {
            reader.say("Test your sign-in method", "Methode testen")
        };
        PortalPage::new(
            Layout::Narrow,
            title,
            format!("{} {}", self.name(reader.language), self.target).trim(),
            body,
        )
    }
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct TokenPage<'a> {
    pub(crate) way: &'a TokenCard,
    /// The allowed actions: `rename`, `reset`, `enable`, `disable`, `pin`, `unassign`, `delete`.
    pub(crate) may: &'a [&'a str],
    /// Whether the user may re-enable the token after disabling it.
    pub(crate) may_resume: bool,
    /// Whether this is the user's only usable token.
    pub(crate) is_last: bool,
    pub(crate) may_add: bool,
    pub(crate) error: Option<&'a FormError>,
}

impl TokenPage<'_> {
    pub(crate) fn show(&self, reader: Viewer<'_>) -> PortalPage {
        let (way, address) = (self.way, self.way.address());
        let may = |what: &str| self.may.contains(&what);
        let ask = |what: &str, class: &str, text: &str| html! { @if may(what) { a.button.(class) href={ (address) "?ask=" (what) } { (text) "…" } } };
        let body = html! {
            div.block.question {
                (error_note(reader, self.error))
                p { (way.state.show(reader.language)) }
                @if may("rename") {
                    (reader.form(&address, "rename", "card door", &html! {
                        (field("description", "Name", reader.say("For example: Work phone", "Zum Beispiel: Diensthandy"), None,
                            &html! { input.input #description name="description" value=(way.description) maxlength="80" aria-describedby="description-help"; }))
                        div.buttons { button.button.main { (reader.say("Save", "Speichern")) } }
                    }))
                }
                @if may("pin") {
                    (reader.form(&address, "pin", "card door", &html! {
                        (field("pin", reader.say("App PIN", "PIN der App"), "", None, &html! { input.input #pin type="password" name="pin" autocomplete="off" required; }))
                        div.buttons { button.button { (reader.say("Set PIN", "PIN setzen")) } }
                    }))
                }
                div.buttons {
                    @if may("reset") { (reader.button(&address, "reset", "", reader.say("Unlock", "Entsperren"))) }
                    @if may("enable") { (reader.button(&address, "enable", "", reader.say("Enable", "Aktivieren"))) }
                    @if self.is_last || !self.may_resume { (ask("disable", "", reader.say("Disable", "Deaktivieren"))) }
                    @else if may("disable") { (reader.button(&address, "disable", "", reader.say("Disable", "Deaktivieren"))) }
                    (ask("unassign", "", reader.say("Unassign", "Zuweisung aufheben")))
                    (ask("delete", "stop", reader.say("Delete", "Löschen")))
                }
            }
        };
        let lead = format!("{} · {}", way.kind().name(reader.language), way.serial);
        PortalPage::new(Layout::Task, way.name(reader.language), &lead, body)
    }

    /// Renders the confirmation for `disable`, `unassign` or `delete`.
    pub(crate) fn ask(&self, reader: Viewer<'_>, what: &str) -> PortalPage {
        let (language, name) = (reader.language, self.way.name(reader.language));
        let (title, verb) = match what {
            "disable" => (
                say!(language, "Disable “{name}”?", "„{name}“ deaktivieren?"),
                reader.say("Disable", "Deaktivieren"),
            ),
            "unassign" => (
                say!(language, "Unassign “{name}”?", "Zuweisung von „{name}“ aufheben?"),
                reader.say("Unassign", "Zuweisung aufheben"),
            ),
            _ => {
                (say!(language, "Delete “{name}”?", "„{name}“ löschen?"), reader.say("Delete", "Löschen"))
            }
        };
        let lead = match self.is_last {
            true => reader.say(
                "This is your only sign-in method. Without it, you will not be able to sign in.",
                "Das ist Ihre einzige Anmeldemethode. Ohne sie können Sie sich nicht mehr anmelden.",
            ),
            false => {
                reader.say("You cannot undo this yourself.", "Das können Sie nicht selbst rückgängig machen.")
            }
        };
        let body = html! {
            div.block.buttons {
                @if self.is_last && self.may_add { a.button.main href="/selfservice/new" { (reader.say("Add another first", "Erst eine weitere hinzufügen")) } }
                a.button href=(self.way.address()) { (reader.say("Cancel", "Abbrechen")) }
                (reader.button(&self.way.address(), what, "stop", verb))
            }
        };
        PortalPage::new(Layout::Task, &title, lead, body)
    }
}
