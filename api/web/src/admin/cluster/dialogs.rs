//! Confirmation pages for cluster operations.

use maud::{Html, html};
use tessera_api_http::language::Language;
use tessera_api_http::say;

use super::page::PAGE;
use crate::components::form::cancel_button;
use crate::components::{Form, field, hidden_input};

#[derive(Clone, Copy, Debug)]
pub(crate) struct RemoveNodeForm<'a> {
    pub(crate) node: u64,
    /// URL of the cluster page on another node, if the local node is being removed.
    pub(crate) fallback_url: Option<&'a str>,
    pub(crate) csrf: &'a str,
}

impl RemoveNodeForm<'_> {
    pub(crate) fn render(&self, language: Language) -> Html {
        let node = self.node;
        let form = html! {
            (hidden_input("node", &node.to_string()))
            div.buttons {
                button.button.stop { (language.say("Remove permanently", "Endgültig entfernen")) }
                (cancel_button(language, PAGE))
            }
        };
        html! {
            div.work.person {
                header.head { h1 { (say!(language, "Remove node {node}?", "Knoten {node} entfernen?")) } }
                p.measure {
                    (language.say(
                        "A removed node cannot rejoin: its ID is retired and its data directory becomes unusable. \
                         For maintenance, stop the node instead.",
                        "Ein entfernter Knoten kann nicht wieder beitreten: Seine ID wird nicht mehr vergeben und \
                         sein Datenverzeichnis wird unbrauchbar. Für eine Wartung genügt es, ihn anzuhalten.",
                    ))
                }
                @if let Some(url) = self.fallback_url {
                    p.measure {
                        (language.say("You are connected to this node. After removing it, continue at ", "Sie sind mit diesem Knoten verbunden. Wechseln Sie nach dem Entfernen zu "))
                        a href=(url) { (url) } "."
                    }
                }
                (Form { action: "/manage/cluster/remove", csrf: self.csrf }.wrap("question", &form))
            }
        }
    }
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct BackupForm<'a> {
    pub(crate) min_length: usize,
    pub(crate) problem: Option<BackupProblem>,
    pub(crate) csrf: &'a str,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum BackupProblem {
    TooShort,
    Mismatch,
    /// Another backup is in progress on this node.
    Busy,
}

impl BackupForm<'_> {
    fn error_message(&self, language: Language) -> Option<String> {
        let min = self.min_length;
        Some(match self.problem? {
            BackupProblem::TooShort => {
                say!(language, "Enter at least {min} characters.", "Geben Sie mindestens {min} Zeichen ein.")
            }
            BackupProblem::Mismatch => language
                .say("The passphrases do not match.", "Die Passphrasen stimmen nicht überein.")
                .to_owned(),
            BackupProblem::Busy => language
                .say(
                    "Another backup is in progress on this node. Wait for it to finish.",
                    "Auf diesem Knoten läuft bereits eine Sicherung. Warten Sie, bis sie fertig ist.",
                )
                .to_owned(),
        })
    }

    pub(crate) fn render(&self, language: Language) -> Html {
        let secret = |name: &str, first: bool| {
            html! { input.input type="password" name=(name) id=(name) required autofocus[first] autocomplete="new-password"; }
        };
        let min = self.min_length;
        let help = say!(
            language,
            "At least {min} characters. The backup cannot be restored without it.",
            "Mindestens {min} Zeichen. Ohne sie lässt sich die Sicherung nicht wiederherstellen."
        );
        let form = html! {
            (field("passphrase", language.say("Passphrase", "Passphrase"), &help, self.error_message(language).as_deref(), &secret("passphrase", true)))
            (field("again", language.say("Confirm passphrase", "Passphrase wiederholen"), "", None, &secret("again", false)))
            div.buttons {
                button.button.main { (language.say("Download backup", "Sicherung herunterladen")) }
                a.button href=(PAGE) { (language.say("Back", "Zurück")) }
            }
        };
        html! {
            div.work.person {
                header.head { h1 { (language.say("Back up now", "Jetzt sichern")) } }
                p.measure {
                    (language.say(
                        "The backup contains all tokens, settings, policies and administrators, but not the audit \
                         log or the cluster key. Keep a separate copy of cluster.key: you cannot restore without \
                         it.",
                        "Die Datei enthält alle Token, Einstellungen, Richtlinien und Administratoren. Nicht \
                         enthalten sind das Audit-Log und der Cluster-Schlüssel: Bewahren Sie eine Kopie von \
                         cluster.key an einem anderen Ort auf, sonst ist die Sicherung wertlos.",
                    ))
                }
                (Form { action: "/manage/cluster/backup", csrf: self.csrf }.wrap("question narrow-form", &form))
                details {
                    summary { (language.say("Scheduled backups and restore", "Regelmäßig sichern und wiederherstellen")) }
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
