//! What happened: rows of the audit trail in the words of people.

use maud::{Markup, html};
use tessera_api_http::language::Language;
use tessera_api_ops::audit::labels;

use super::Timestamp;
use super::status::StatusStyle;

/// A row of the audit trail.
#[derive(Clone, Debug)]
pub(crate) struct Event {
    /// When.
    pub(crate) when: Timestamp,
    /// What.
    pub(crate) what: EventKind,
    /// The address it came from.
    pub(crate) client: String,
    /// The serial of the token, if there is one.
    pub(crate) serial: String,
    /// The node.
    pub(crate) node: String,
}

/// What happened.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum EventKind {
    /// A login with the right code.
    LoggedIn,
    /// A code was sent or asked for.
    Asked,
    /// A wrong code.
    WrongCode,
    /// A wrong PIN or password.
    WrongPin,
    /// Another refusal, in the server's words.
    Refused(String),
    /// What an administrator did: the call.
    Call {
        /// The path of the call.
        path: String,
        /// Who did it.
        by: String,
        /// Whether it worked.
        success: bool,
    },
}

impl EventKind {
    /// Its shape and colour.
    pub(crate) const fn look(&self) -> StatusStyle {
        match self {
            Self::LoggedIn => StatusStyle::Well,
            Self::Asked | Self::Call { success: true, .. } => StatusStyle::Off,
            Self::WrongCode | Self::WrongPin | Self::Refused(_) | Self::Call { success: false, .. } => {
                StatusStyle::Stop
            }
        }
    }

    /// In words, with who did it.
    pub(crate) fn text(&self, language: Language) -> String {
        let words = self.words(language);
        if let Self::Call { by, .. } = self
            && !by.is_empty()
        {
            return format!("{words} ({by})");
        }
        words
    }

    /// In words.
    pub(crate) fn words(&self, language: Language) -> String {
        let refused = |what: &str| format!("{}: {what}", language.say("Refused", "Abgelehnt"));
        let (english, german) = match self {
            Self::LoggedIn => ("Logged in", "Angemeldet"),
            Self::Asked => ("Asked for a code", "Nach einem Code gefragt"),
            Self::WrongCode => ("Wrong code", "Falscher Code"),
            Self::WrongPin => ("Wrong PIN or password", "Falsche PIN oder falsches Passwort"),
            Self::Refused(detail) => {
                return labels::reason(language, detail).map_or_else(|| refused(detail), str::to_owned);
            }
            Self::Call { path, success, .. } => {
                let deed = labels::text(language, path).map_or_else(|| path.clone(), str::to_owned);
                return if *success { deed } else { refused(&deed) };
            }
        };
        language.say(english, german).to_owned()
    }
}

/// A short list of events.
pub(crate) fn list(language: Language, events: &[Event]) -> Markup {
    html! {
        ol.events {
            @for event in events {
                li {
                    (event.when.short(language))
                    span { (event.what.text(language)) }
                    @if !event.client.is_empty() { span.soft { (event.client) } }
                }
            }
        }
    }
}

/// A table of events.
pub(crate) fn table(language: Language, events: &[Event]) -> Markup {
    html! {
        table.table {
            thead {
                tr {
                    th { (language.say("When", "Wann")) }
                    th { (language.say("What happened", "Was geschah")) }
                    th { (language.say("From", "Von")) }
                    th { (language.say("Token", "Token")) }
                    th.end { (language.say("Node", "Knoten")) }
                }
            }
            tbody {
                @for event in events {
                    tr {
                        td.soft { (event.when.long(language)) }
                        td { (event.what.look().state(&event.what.text(language))) }
                        td { (event.client) }
                        td.soft { (event.serial) }
                        td.end.soft { (event.node) }
                    }
                }
            }
        }
    }
}
