//! Renders error pages.

use maud::{Html, html};
use tessera_api_http::language::Language;

use crate::components::{Note, Tone, button};

#[derive(Clone, Copy, Debug)]
pub(crate) struct ErrorPage<'a> {
    pub(crate) kind: ErrorKind,
    pub(crate) detail: &'a str,
    /// The LinOTP error code, or 0 if there is none.
    pub(crate) code: i32,
    /// The request ID, for searching the logs.
    pub(crate) request_id: &'a str,
    pub(crate) return_url: &'a str,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ErrorKind {
    Refused,
    Forbidden,
    /// No policy allows this self-service action.
    NotOffered,
    /// The session's second factor is too weak for this change.
    OtherFactor,
    NotFound,
    /// The cluster timed out. The change may or may not have been applied.
    Timeout,
    /// A directory did not answer, or the cluster did not while a page was only being read.
    Outage,
    /// A refusal or defect in the portal, whose users can neither read logs nor change the configuration.
    PortalFailure,
    /// The portal's page is about a sign-in method that is gone.
    MethodGone,
    /// The request was turned away.
    Busy,
    Internal,
    /// Any failure of an OpenID Connect page. Each of them is safe to repeat.
    Interrupted,
}

impl ErrorPage<'_> {
    pub(crate) fn render(&self, language: Language) -> Html {
        let (title, text) = self.title_and_text(language);
        let note = Note {
            tone: if matches!(self.kind, ErrorKind::Timeout | ErrorKind::Outage | ErrorKind::Busy) {
                Tone::Warn
            } else {
                Tone::Error
            },
            title,
            text,
            buttons: Some(button("main", self.return_url, None, self.button_label(language))),
        };
        html! {
            // A script that has asked for a part of a page shows this attribute.
            div.work.person data-error={ (title) ". " (text) " " (self.detail) } {
                h1.hidden { (title) }
                (note.banner())
                @if !self.detail.is_empty() {
                    p lang="en" { (self.detail) @if self.code != 0 { " " span.code.soft { "ERR" (self.code) } } }
                }
                p.soft.small { (language.say("Request ID ", "Anfrage-ID ")) span.code { (self.request_id) } }
            }
        }
    }

    fn button_label(&self, language: Language) -> &'static str {
        if self.kind == ErrorKind::Timeout {
            language.say("Check status", "Status prüfen")
        } else if matches!(self.kind, ErrorKind::Interrupted | ErrorKind::Outage | ErrorKind::Busy) {
            language.say("Try again", "Erneut versuchen")
        } else if self.kind == ErrorKind::OtherFactor {
            language.say("Use another method", "Andere Methode verwenden")
        } else {
            language.say("Back", "Zurück")
        }
    }

    pub(crate) const fn title_and_text(&self, language: Language) -> (&'static str, &'static str) {
        match self.kind {
            ErrorKind::Refused => (language.say("The action failed", "Aktion fehlgeschlagen"), ""),
            ErrorKind::Forbidden => (
                language.say("Access denied", "Zugriff verweigert"),
                language.say(
                    "Your role or policies do not allow this action.",
                    "Ihre Rolle oder Ihre Richtlinien erlauben diese Aktion nicht.",
                ),
            ),
            ErrorKind::NotOffered => (language.say("This is not available in self-service", "Das können Sie nicht selbst tun"), language.say("Contact your help desk.", "Ihr Helpdesk hilft weiter.")),
            ErrorKind::OtherFactor => (
                language.say("This change needs another sign-in method", "Diese Änderung erfordert eine andere Anmeldemethode"),
                language.say(
                    "The one that you used does not give access to everything that it affects. If you have no other, contact your help desk.",
                    "Die verwendete Methode gilt nicht überall, wo sich die Änderung auswirkt. Haben Sie keine andere, hilft Ihr Helpdesk weiter.",
                ),
            ),
            ErrorKind::Interrupted => (
                language.say("This step could not be completed", "Dieser Schritt ist fehlgeschlagen"),
                language.say(
                    "Try again in a moment. If it keeps failing, contact your help desk.",
                    "Versuchen Sie es gleich noch einmal. Hilft das nicht, wenden Sie sich an Ihren Helpdesk.",
                ),
            ),
            ErrorKind::Outage => (
                language.say("The service is unavailable at the moment", "Der Dienst ist im Moment nicht verfügbar"),
                language.say(
                    "Try again in a few minutes. If it keeps failing, contact your help desk.",
                    "Versuchen Sie es in einigen Minuten erneut. Hilft das nicht, wenden Sie sich an Ihren Helpdesk.",
                ),
            ),
            ErrorKind::PortalFailure => (
                language.say("This step could not be completed", "Dieser Schritt ist fehlgeschlagen"),
                language.say(
                    "Go back and try again. If it keeps failing, give your help desk the request ID below.",
                    "Gehen Sie zurück und versuchen Sie es erneut. Hilft das nicht, nennen Sie Ihrem Helpdesk die Anfrage-ID.",
                ),
            ),
            ErrorKind::MethodGone => (
                language.say("This sign-in method was not found", "Diese Anmeldemethode wurde nicht gefunden"),
                language.say(
                    "It was deleted, or its setup was started again. Go back to see your current methods.",
                    "Sie wurde gelöscht, oder ihre Einrichtung wurde neu begonnen. Gehen Sie zurück zu Ihren aktuellen Methoden.",
                ),
            ),
            ErrorKind::NotFound => (language.say("Not found", "Nicht gefunden"), ""),
            ErrorKind::Timeout => (
                language.say("The service did not respond in time", "Der Dienst hat nicht rechtzeitig geantwortet"),
                language.say(
                    "Your change may still have been applied. Check before you try again.",
                    "Ihre Änderung wurde möglicherweise trotzdem ausgeführt. Prüfen Sie das, bevor Sie es erneut \
                     versuchen.",
                ),
            ),
            ErrorKind::Busy => (
                language.say("The server is busy", "Der Server ist ausgelastet"),
                language.say("Try again in a few seconds.", "Versuchen Sie es in einigen Sekunden erneut."),
            ),
            ErrorKind::Internal => (
                language.say("Internal error", "Interner Fehler"),
                language.say("See the node’s log for details.", "Details finden Sie im Log des Knotens."),
            ),
        }
    }
}
