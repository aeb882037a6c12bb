//! Renders the result of a resolver test, and the name and realm fields.

use maud::{Html, html};
use tessera_api_http::language::Language;
use tessera_api_http::say;
use tessera_core::decision::Refusal;
use tessera_core::resolver::failure::ResolverFailure;

use super::view::{ResolverType, user_count};
use super::{error_advice, fields};
use crate::components::form::{alert, dropdown, text};
use crate::components::{Note, Tone, field};

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct SampleUser {
    pub(crate) name: String,
    pub(crate) login: String,
    pub(crate) email: String,
    /// The mobile number, falling back to the landline.
    pub(crate) phone: String,
}

#[derive(Clone, Debug)]
pub(crate) enum TestResult {
    Success {
        sample: Vec<SampleUser>,
        count: u64,
        /// The server's warning if the result is incomplete.
        note: String,
        is_unencrypted: bool,
    },
    Failure(ResolverFailure),
    /// The server or account changed, so the stored password must not be reused.
    PasswordRequired,
}

impl From<&Refusal> for TestResult {
    fn from(refusal: &Refusal) -> Self {
        if matches!(refusal, Refusal::MissingParameter(name) if fields::is_secret(name)) {
            return Self::PasswordRequired;
        }
        if let Refusal::ResolverFailed(error) = refusal {
            return Self::Failure(error.clone());
        }
        Self::Failure(ResolverFailure::other(refusal.to_string()))
    }
}

#[derive(Clone, Debug, Default)]
pub(crate) struct NameAndRealm {
    pub(crate) name: String,
    /// The realms that the resolver can be added to, or `None` if it already belongs to a realm.
    pub(crate) realms: Option<Vec<String>>,
    /// The selected realm: [`NEW_REALM`], a name, or empty for none.
    pub(crate) realm: String,
    pub(crate) new_realm: String,
    pub(crate) problem: Option<String>,
}

/// The form value that means "create a new realm". It cannot clash with an existing realm, because it is not a valid
/// realm name.
pub(crate) const NEW_REALM: &str = ":new";

impl NameAndRealm {
    pub(crate) fn fields(&self, language: Language) -> Html {
        let new_realm_label = language.say("New realm", "Neuer Realm");
        let none = language.say("None yet", "Noch keiner");
        html! {
            (alert(self.problem.as_deref()))
            @if let Some(realms) = &self.realms {
                @let known = realms.iter().map(|name| (name.as_str(), name.as_str()));
                @let all: Vec<(&str, &str)> = known.chain([(NEW_REALM, new_realm_label), ("", none)]).collect();
                div.pair.placement {
                    (field("realm", language.say("Realm", "Realm"),
                        language.say("A realm groups users who share the same login rules.", "Ein Realm fasst Benutzer mit denselben Anmelderegeln zusammen."),
                        None, &dropdown("realm", &all, &self.realm)))
                    div.new-realm {
                        (field("new_realm", language.say("Name of the new realm", "Name des neuen Realms"),
                            language.say("For example “office”", "Zum Beispiel „office“"), None, &text("new_realm", "text", &self.new_realm)))
                    }
                }
            }
            (field("name", language.say("Resolver name", "Name des Resolvers"),
                language.say("At least four letters, digits, _ or -", "Mindestens vier Buchstaben, Ziffern, _ oder -"),
                None, &text("name", "text", &self.name)))
        }
    }
}

impl TestResult {
    /// Returns true if the resolver can be saved. Only LDAP resolvers may be saved after a failed test.
    pub(crate) const fn allows_saving(&self, kind: ResolverType) -> bool {
        match self {
            Self::Success { .. } => true,
            Self::PasswordRequired => false,
            Self::Failure(_) => matches!(
                kind,
                ResolverType::ActiveDirectory
                    | ResolverType::Directory
                    | ResolverType::Entra
                    | ResolverType::Scim
            ),
        }
    }

    pub(crate) fn render(&self, language: Language) -> Html {
        match self {
            Self::Failure(error) => render_failure(language, error),
            Self::PasswordRequired => error_note(
                language.say("Enter the password again", "Passwort erneut eingeben"),
                language.say(
                    "The server or account has changed, so the stored password is not reused. \
                     Enter it under “Service account”.",
                    "Server oder Konto wurden geändert, daher wird das gespeicherte Passwort nicht \
                     verwendet. Geben Sie es unter „Dienstkonto“ ein.",
                ),
                "",
            ),
            Self::Success { count: 0, .. } => Note {
                tone: Tone::Warn,
                title: language
                    .say("Connected, but no users found", "Verbunden, aber keine Benutzer gefunden"),
                text: language.say(
                    "Check the base DN or table, the filter, and the account’s permissions.",
                    "Prüfen Sie Basis-DN oder Tabelle, den Filter und die Berechtigungen des Kontos.",
                ),
                buttons: None,
            }
            .inline(),
            Self::Success { sample, count, note, is_unencrypted } => {
                let found = user_count(language, *count);
                html! {
                    (Note {
                        tone: Tone::Success,
                        title: &say!(language, "Connected. {found} found.", "Verbunden. {found} gefunden."),
                        text: language.say("Check that these entries look correct.", "Prüfen Sie, ob diese Einträge stimmen."),
                        buttons: None,
                    }.inline())
                    (table(language, sample))
                    @if !note.is_empty() { (incomplete_result_warning(language, note)) }
                    @if *is_unencrypted { (unencrypted_warning(language)) }
                }
            }
        }
    }
}

pub(crate) fn render_failure(
    language: Language,
    ResolverFailure { cause, message }: &ResolverFailure,
) -> Html {
    error_note(error_advice::title(language, cause), &error_advice::advice(language, cause), message)
}

fn error_note(title: &str, help: &str, details: &str) -> Html {
    html! {
        div.note.stop role="alert" {
            (Tone::Warn.icon())
            h3 { (title) }
            p { (help) }
            @if !details.is_empty() { p.soft.small lang="en" { (details) } }
        }
    }
}

fn incomplete_result_warning(language: Language, note: &str) -> Html {
    html! {
        div.note.warn {
            (Tone::Warn.icon())
            h3 { (language.say("Incomplete result", "Ergebnis unvollständig")) }
            p lang="en" { (note) }
        }
    }
}

fn unencrypted_warning(language: Language) -> Html {
    Note {
        tone: Tone::Warn,
        title: language.say("The connection is not encrypted", "Die Verbindung ist nicht verschlüsselt"),
        text: language.say(
            "User passwords are sent in plain text.",
            "Passwörter der Benutzer werden im Klartext übertragen.",
        ),
        buttons: None,
    }
    .inline()
}

pub(crate) fn table(language: Language, sample: &[SampleUser]) -> Html {
    html! {
        table.table.nodes.sample {
            thead {
                tr {
                    th { (language.say("Name", "Name")) }
                    th { (language.say("Username", "Benutzername")) }
                    th { (language.say("Email", "E-Mail")) }
                    th { (language.say("Phone", "Telefon")) }
                }
            }
            tbody {
                @for user in sample {
                    tr {
                        td { b { (or_dash(&user.name)) } }
                        td { (user.login) }
                        td { (or_dash(&user.email)) }
                        td { (or_dash(&user.phone)) }
                    }
                }
            }
        }
    }
}

const fn or_dash(text: &str) -> &str {
    if text.is_empty() { "–" } else { text }
}
