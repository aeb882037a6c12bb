//! What is asked before something is done to the cluster.

use maud::{Markup, html};
use tessera_api_http::language::Language;
use tessera_api_http::say;

use super::view::PAGE;
use crate::components::{Form, field, hidden};

/// The question whether a node is to be removed.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Remove<'a> {
    /// Its number.
    pub(crate) node: u64,
    /// The same page on another node, if this node itself goes.
    pub(crate) elsewhere: Option<&'a str>,
    /// The session's secret for forms.
    pub(crate) csrf: &'a str,
}

fn cancel(language: Language) -> Markup {
    html! { a.button href=(PAGE) { (language.say("Cancel", "Abbrechen")) } }
}

impl Remove<'_> {
    /// The page.
    pub(crate) fn show(&self, language: Language) -> Markup {
        let node = self.node;
        let form = html! {
            (hidden("node", &node.to_string()))
            div.buttons {
                button.button.stop { (language.say("Remove for ever", "Für immer entfernen")) }
                (cancel(language))
            }
        };
        html! {
            div.work.person {
                header.head { h1 { (say!(language, "Remove node {node}?", "Knoten {node} entfernen?")) } }
                p.measure {
                    (language.say(
                        "It never comes back: its number is not used again, and its data folder is of no use any more. For maintenance it \
                         is enough to stop it.",
                        "Er kommt nie wieder: Seine Nummer wird nicht mehr vergeben, und sein Datenordner ist nicht mehr zu gebrauchen. Für \
                         eine Wartung genügt es, ihn anzuhalten.",
                    ))
                }
                @if let Some(elsewhere) = self.elsewhere {
                    p.measure {
                        (language.say("This page comes from that very node. Go on at ", "Diese Seite kommt von eben diesem Knoten. Weiter geht es unter "))
                        a href=(elsewhere) { (elsewhere) } "."
                    }
                }
                (Form { action: "/manage/cluster/remove", csrf: self.csrf }.around("question", &form))
            }
        }
    }
}

/// The question for the passphrase of a backup.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Backup<'a> {
    /// The fewest characters of a passphrase.
    pub(crate) characters_min: usize,
    /// Why the passphrase was refused.
    pub(crate) problem: Option<BackupProblem>,
    /// The session's secret for forms.
    pub(crate) csrf: &'a str,
}

/// Why there is no backup.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum BackupProblem {
    /// The passphrase is too short.
    TooShort,
    /// The two passphrases are not the same.
    Differ,
    /// Another backup is being taken from this node.
    Busy,
}

impl Backup<'_> {
    fn problem(&self, language: Language) -> Option<String> {
        let least = self.characters_min;
        Some(match self.problem? {
            BackupProblem::TooShort => {
                say!(
                    language,
                    "At least {least} characters are needed.",
                    "Mindestens {least} Zeichen sind nötig."
                )
            }
            BackupProblem::Differ => {
                language.say("The two are not the same.", "Die beiden sind nicht gleich.").to_owned()
            }
            BackupProblem::Busy => language
                .say(
                    "This node is sending another backup. Wait until that is done.",
                    "Dieser Knoten sendet gerade eine andere Sicherung. Warten Sie, bis sie fertig ist.",
                )
                .to_owned(),
        })
    }

    /// The page.
    pub(crate) fn show(&self, language: Language) -> Markup {
        let secret = |name: &str, first: bool| {
            html! { input.input type="password" name=(name) id=(name) required autofocus[first] autocomplete="new-password"; }
        };
        let least = self.characters_min;
        let help = say!(
            language,
            "At least {least} characters. Without it nobody can read the file.",
            "Mindestens {least} Zeichen. Ohne sie kann niemand die Datei lesen."
        );
        let form = html! {
            (field("passphrase", language.say("Passphrase of the file", "Passphrase der Datei"), &help, self.problem(language).as_deref(), &secret("passphrase", true)))
            (field("again", language.say("Once more", "Noch einmal"), "", None, &secret("again", false)))
            div.buttons {
                button.button.main { (language.say("Download the backup", "Sicherung herunterladen")) }
                a.button href=(PAGE) { (language.say("Back", "Zurück")) }
            }
        };
        html! {
            div.work.person {
                header.head { h1 { (language.say("Back up now", "Jetzt sichern")) } }
                p.measure {
                    (language.say(
                        "The file has all tokens, settings, policies and administrators. Not in it are the audit trail and the cluster \
                         key: keep a copy of cluster.key in another place, or the backup is worthless.",
                        "Die Datei enthält alle Token, Einstellungen, Richtlinien und Administratoren. Nicht enthalten sind das Protokoll und der \
                         Cluster-Schlüssel: Bewahren Sie eine Kopie von cluster.key an einem anderen Ort auf, sonst ist die Sicherung wertlos.",
                    ))
                }
                (Form { action: "/manage/cluster/backup", csrf: self.csrf }.around("question narrow-form", &form))
                details {
                    summary { (language.say("For every night, and to restore", "Für jede Nacht, und zum Wiederherstellen")) }
                    pre.command tabindex="0" { code {
                        "tessera backup create /var/backups/tessera --keep 14 --backup-key backup.key\n"
                        "tessera backup verify FILE --passphrase-file - --cluster-key cluster.key\n"
                        "tessera backup restore FILE --passphrase-file - --config node.toml"
                    } }
                }
            }
        }
    }
}
