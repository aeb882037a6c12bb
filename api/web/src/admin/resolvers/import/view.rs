//! People who come from a file and are kept in the cluster.

use maud::{Markup, html};
use tessera_api_http::language::Language;
use tessera_api_http::say;

use crate::admin::resolvers::diagnosis::view::ResolverProblem;
use crate::admin::resolvers::test_result::{Placement, SampleUser, failure, table};
use crate::admin::resolvers::view::people;
use crate::components::field;
use crate::components::form::{choice, hidden, tick};

/// Logins shown of each group; the rest is a number.
const SHOWN: usize = 12;

/// What an import does, as logins.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Changes {
    /// Who comes.
    pub(crate) new: Vec<String>,
    /// Whose data change.
    pub(crate) changed: Vec<String>,
    /// Who goes.
    pub(crate) gone: Vec<String>,
    /// How many stay as they are.
    pub(crate) same: u64,
}

/// What a look at the file found.
#[derive(Clone, Debug)]
pub(crate) enum ImportPreview {
    /// It can be imported.
    Fits {
        /// What it does.
        changes: Changes,
        /// The first people as they were understood.
        first: Vec<SampleUser>,
        /// How many of those in the file have a password.
        passwords: u64,
    },
    /// It cannot, for this reason.
    Fails(String),
}

/// The form for a file.
#[derive(Clone, Debug)]
pub(crate) struct Import<'a> {
    /// Where the form is sent.
    pub(crate) address: &'a str,
    /// Whether the store exists.
    pub(crate) is_stored: bool,
    /// Whether passwords in the file are not hashed yet.
    pub(crate) is_plain: bool,
    /// The name of the encoding, for files that are not in Unicode.
    pub(crate) encoding: &'a str,
    /// What a look at the file found.
    pub(crate) looked: Option<&'a ImportPreview>,
    /// Whether the file has to be chosen again, because the page was loaded anew.
    pub(crate) wants_file: bool,
    /// Name and realm of a new store.
    pub(crate) placement: &'a Placement,
    /// The session's secret for forms.
    pub(crate) csrf: &'a str,
}

impl Import<'_> {
    /// The form.
    pub(crate) fn show(&self, language: Language) -> Markup {
        let encodings = [
            (
                "",
                language.say(
                    "Unicode, as most programs write it",
                    "Unicode, wie die meisten Programme es schreiben",
                ),
            ),
            ("windows-1252", "Windows (windows-1252)"),
        ];
        let columns = language.say(
            "One person a line: login, id, surname, given name, e-mail, phone, mobile phone, password. A line with the names of the columns may give them another order. A file like /etc/passwd does as well.",
            "Eine Person je Zeile: Login, Nummer, Nachname, Vorname, E-Mail, Telefon, Handy, Passwort. Eine Zeile mit den Namen der Spalten kann sie anders ordnen. Eine Datei wie /etc/passwd geht auch.",
        );
        let file = html! { input.input type="file" name="file" id="file" accept=".csv,.txt,text/*" autofocus[self.wants_file]; };
        html! {
            form.question.store method="post" enctype="multipart/form-data" action=(self.address) {
                (hidden("csrf_token", self.csrf))
                (field("file", language.say("A file with everybody", "Eine Datei mit allen"), columns, None, &file))
                (tick("passwords_in_plaintext", "true", self.is_plain, language.say("Passwords in it are readable, not hashed", "Passwörter darin sind lesbar, nicht gehasht")))
                details open[!self.encoding.is_empty()] {
                    summary { (language.say("Letters look wrong?", "Buchstaben sehen falsch aus?")) }
                    (field("encoding", language.say("Encoding of the file", "Kodierung der Datei"), "", None, &choice("encoding", &encodings, self.encoding)))
                }
                (self.end(language))
            }
        }
    }

    /// What would happen, and the way to do it. A script replaces only this, so that the chosen file stays.
    fn end(&self, language: Language) -> Markup {
        let fits = matches!(self.looked, Some(ImportPreview::Fits { .. }));
        html! {
            div.end #end tabindex="-1" {
                @match self.looked {
                    Some(ImportPreview::Fits { changes, first, passwords }) => {
                        (changes.show(language, *passwords))
                        @if !first.is_empty() { (table(language, first)) }
                        @if !self.is_stored { (self.placement.fields(language)) }
                        @if self.wants_file {
                            p.problem { (language.say("Choose the file above once more to import it.", "Wählen Sie oben die Datei noch einmal, um sie zu importieren.")) }
                        }
                    }
                    Some(ImportPreview::Fails(words)) => { (failure(language, &ResolverProblem::Other, words)) }
                    None => {}
                }
                div.buttons {
                    @if fits { button.button.main name="action" value="import" { (language.say("Import", "Importieren")) } }
                    button.button.main[!fits] name="action" value="look" data-end="end" {
                        (if self.looked.is_some() { language.say("Look again", "Noch einmal ansehen") } else { language.say("Look first", "Erst ansehen") })
                    }
                }
                @if self.looked.is_none() {
                    p.soft.small { (language.say("Says who comes, changes and goes. Nothing happens yet.", "Sagt, wer kommt, sich ändert und geht. Noch geschieht nichts.")) }
                }
            }
        }
    }
}

impl Changes {
    fn show(&self, language: Language, passwords: u64) -> Markup {
        let count = |logins: &[String]| people(language, u64::try_from(logins.len()).unwrap_or(u64::MAX));
        let same = people(language, self.same);
        html! {
            dl.facts.changes {
                (group(language, &say!(language, "{0} new", "{0} neu", count(&self.new)), &self.new))
                (group(language, &say!(language, "{0} changed", "{0} geändert", count(&self.changed)), &self.changed))
                @if !self.gone.is_empty() {
                    dt.going { (say!(language, "{0} removed", "{0} entfernt", count(&self.gone))) }
                    dd {
                        (names(language, &self.gone))
                        span.help { (language.say("They are not in the file. Their tokens stay and let nobody in.", "Sie stehen nicht in der Datei. Ihre Token bleiben und lassen niemanden hinein.")) }
                    }
                }
                @if self.same > 0 { dt { (same) } dd { (language.say("stay as they are", "bleiben, wie sie sind")) } }
                dt { (people(language, passwords)) } dd { (language.say("have a password in this file", "haben ein Passwort in dieser Datei")) }
            }
        }
    }
}

fn group(language: Language, title: &str, logins: &[String]) -> Markup {
    html! { @if !logins.is_empty() { dt { (title) } dd { (names(language, logins)) } } }
}

/// The first logins, and how many more there are.
fn names(language: Language, logins: &[String]) -> String {
    let shown = logins.iter().take(SHOWN).map(String::as_str).collect::<Vec<_>>().join(", ");
    match logins.len().saturating_sub(SHOWN) {
        0 => shown,
        more => say!(language, "{shown} and {more} more", "{shown} und {more} weitere"),
    }
}
