//! What surrounds the pages of the portal, and what all of them are made with.

use maud::{Markup, html};
use tessera_api_http::language::Language;

use crate::components::{Form, Icon, hidden};
use crate::layout::{document, mark};

/// The portal's home.
pub(crate) const HOME: &str = "/selfservice/";

/// Whom a page is made for.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Viewer<'a> {
    /// Their language.
    pub(crate) language: Language,
    /// The session's secret for forms; empty without a session.
    pub(crate) csrf: &'a str,
}

impl Viewer<'_> {
    pub(crate) const fn say(self, english: &'static str, german: &'static str) -> &'static str {
        self.language.say(english, german)
    }

    /// A form that does one thing.
    pub(crate) fn form(self, address: &str, does: &str, class: &str, content: &Markup) -> Markup {
        Form { action: address, csrf: self.csrf }.around(class, &html! { (hidden("do", does)) (content) })
    }

    /// A form that is nothing but a button.
    pub(crate) fn button(self, address: &str, does: &str, class: &str, text: &str) -> Markup {
        self.form(address, does, "", &html! { button.button.(class) { (text) } })
    }

    /// A line in a list of things to do. It sends a form if it `does` something, else it is a link.
    pub(crate) fn offer(
        self,
        address: &str,
        does: Option<&str>,
        icon: Icon,
        (name, hint): (&str, &str),
    ) -> Markup {
        let content = html! { (icon) span { b { (name) } " " span.soft { (hint) } } (Icon::Right) };
        html! {
            li {
                @match does {
                    Some(does) => (self.form(address, does, "", &html! { button.plain.offer { (content) } })),
                    None => a.offer href=(address) { (content) },
                }
            }
        }
    }
}

/// A page without its frame.
#[derive(Clone)]
// Not `Debug`: it may hold a seed.
pub(crate) struct PortalPage {
    pub(crate) title: String,
    pub(crate) lead: String,
    pub(crate) body: Markup,
    pub(crate) layout: Layout,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Layout {
    Home,
    /// With the way back.
    Task,
    Narrow,
}

impl PortalPage {
    pub(crate) fn new(layout: Layout, title: &str, lead: &str, body: Markup) -> Self {
        Self { title: title.to_owned(), lead: lead.to_owned(), body, layout }
    }
}

/// The frame.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct PortalLayout<'a> {
    /// The name of the site.
    pub(crate) site: &'a str,
    /// Whether there is a home to go back to.
    pub(crate) is_signed_in: bool,
    /// What was just done, as a word of a closed list.
    pub(crate) did: &'a str,
    /// The site's words at the bottom.
    pub(crate) footer: Option<&'a str>,
    /// Where the imprint is.
    pub(crate) imprint: Option<&'a str>,
    /// Where the privacy notice is.
    pub(crate) privacy: Option<&'a str>,
    /// Whether the page stands by itself, outside the portal.
    pub(crate) is_alone: bool,
}

impl PortalLayout<'_> {
    /// The page.
    pub(crate) fn page(&self, reader: Viewer<'_>, sheet: &PortalPage) -> String {
        let body = html! {
            header {
                a.brand href=[(!self.is_alone).then_some(HOME)] { (mark()) (self.site) }
                @if !self.is_alone { a.button.round href="/selfservice/help" aria-label=(reader.say("Help", "Hilfe")) { (Icon::Question) } }
                @if !reader.csrf.is_empty() { (reader.button("/selfservice/logout", "leave", "", reader.say("Sign out", "Abmelden"))) }
            }
            main #main tabindex="-1" {
                div.narrow[sheet.layout == Layout::Narrow] {
                    @if let Some(text) = done(reader, self.did) { p.note.good.done role="status" { (Icon::Check) span { (text) } } }
                    @if self.is_signed_in && sheet.layout != Layout::Home {
                        p.back { a href=(HOME) { (Icon::Left) (reader.say("Your logins", "Ihre Anmeldewege")) } }
                    }
                    h1 { (sheet.title) }
                    @if !sheet.lead.is_empty() { p.lead { (sheet.lead) } }
                    (sheet.body)
                }
            }
            @if !self.is_alone { (self.foot(reader)) }
        };
        document(reader.language, &sheet.title, self.site, "calm in-portal", &body)
    }

    fn foot(&self, reader: Viewer<'_>) -> Markup {
        let other = if reader.language == Language::English { Language::German } else { Language::English };
        let links = [
            (self.privacy, reader.say("Privacy", "Datenschutz")),
            (self.imprint, reader.say("Imprint", "Impressum")),
        ];
        html! {
            footer {
                form method="post" action="/selfservice/language" {
                    button.plain.link name="language" value=(other.code()) lang=(other.code()) { (other.name()) }
                }
                @for (address, name) in links { @if let Some(address) = address { a href=(address) { (name) } } }
                @if let Some(text) = self.footer { span { (text) } }
            }
        }
    }
}

fn done(reader: Viewer<'_>, did: &str) -> Option<&'static str> {
    Some(match did {
        "add" => reader.say(
            "It is set up. You can log in with it now.",
            "Eingerichtet. Sie können sich jetzt damit anmelden.",
        ),
        "try" => reader.say("That was right. It works.", "Das war richtig. Es funktioniert."),
        "block" => reader
            .say("It is blocked. Nobody can log in with it.", "Gesperrt. Niemand kann sich damit anmelden."),
        "disable" => reader.say("It is paused.", "Pausiert."),
        "enable" => reader.say("It is switched on again.", "Wieder eingeschaltet."),
        "reset" => reader.say("It is unlocked.", "Entsperrt."),
        "delete" => reader.say("It is deleted.", "Gelöscht."),
        "unassign" => reader.say("It is given back.", "Zurückgegeben."),
        "rename" => reader.say("The name is saved.", "Der Name ist gespeichert."),
        "pin" => reader.say("Your new PIN counts from now on.", "Ihre neue PIN gilt ab sofort."),
        "mend" => reader.say(
            "Your codes are in step again. Use the next one.",
            "Ihre Codes sind nachgestellt. Nehmen Sie den nächsten.",
        ),
        "leave" => reader.say("You are signed out.", "Sie sind abgemeldet."),
        _ => return None,
    })
}

/// Why something did not work.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum FormError {
    /// Login, password or code; nobody learns which.
    Credentials,
    /// A code.
    Code,
    /// Two codes.
    Codes,
    /// A passkey.
    Passkey,
    /// The phone has not answered.
    NotYet,
    /// The request was declined, or is over.
    Over,
    /// No challenge came about.
    NotAsked,
    /// A PIN breaks the rule.
    Pin,
    /// Two PINs differ.
    PinsDiffer,
    /// A limit on tokens is reached.
    TooMany,
    /// A limit on prompts or messages is reached.
    TooOften,
    /// No such token can be taken.
    NotInStock,
    /// Anything else, in the server's words.
    Other(String),
}

pub(crate) fn error_note(reader: Viewer<'_>, error: Option<&FormError>) -> Markup {
    let Some(error) = error else { return html! {} };
    let (english, german) = match error {
        FormError::Credentials => (
            "That was not right. Check what you typed and try again.",
            "Das war nicht richtig. Prüfen Sie Ihre Eingaben und versuchen Sie es noch einmal.",
        ),
        FormError::Code => (
            "That code was not right. Wait for the next one and try again.",
            "Der Code war nicht richtig. Warten Sie auf den nächsten und versuchen Sie es noch einmal.",
        ),
        FormError::Codes => (
            "These codes fit none of your devices. Is it the right account in the app, and did one follow the other?",
            "Diese Codes passen zu keinem Ihrer Geräte. Ist es das richtige Konto in der App, und folgten sie aufeinander?",
        ),
        FormError::Passkey => (
            "That passkey was not accepted. Try again, or take another way.",
            "Der Passkey wurde nicht angenommen. Versuchen Sie es noch einmal oder auf anderem Weg.",
        ),
        FormError::NotYet => ("Your phone has not answered yet.", "Ihr Handy hat noch nicht geantwortet."),
        FormError::Over => (
            "The request was declined, or its time is over. Ask again.",
            "Die Anfrage wurde abgelehnt oder ist abgelaufen. Fragen Sie noch einmal an.",
        ),
        FormError::NotAsked => (
            "We could not reach you this way. Try again, or take another way.",
            "Wir konnten Sie auf diesem Weg nicht erreichen. Versuchen Sie es noch einmal oder auf anderem Weg.",
        ),
        FormError::Pin => (
            "That PIN does not follow the rule. Choose another one.",
            "Diese PIN entspricht nicht der Regel. Wählen Sie eine andere.",
        ),
        FormError::PinsDiffer => (
            "The two PINs are not the same. Type them again.",
            "Die beiden PINs sind nicht gleich. Geben Sie sie noch einmal ein.",
        ),
        FormError::TooMany => (
            "No more ways to log in are allowed. Delete one, or ask your helpdesk.",
            "Mehr Anmeldewege sind nicht erlaubt. Löschen Sie einen, oder fragen Sie Ihren Helpdesk.",
        ),
        FormError::TooOften => (
            "Too many requests or codes were sent to you. Try again later, or ask your helpdesk.",
            "Es wurden zu viele Anfragen oder Codes gesendet. Versuchen Sie es später, oder fragen Sie Ihren Helpdesk.",
        ),
        FormError::NotInStock => (
            "No free token has this number. Check it and try again.",
            "Kein freies Token hat diese Nummer. Prüfen Sie sie und versuchen Sie es noch einmal.",
        ),
        FormError::Other(_) => ("That did not work.", "Das ging nicht."),
    };
    html! {
        p.problem role="alert" {
            (reader.say(english, german))
            @if let FormError::Other(detail) = error { " " span.soft lang="en" { (detail) } }
        }
    }
}
