//! The cluster key, and how another one takes its place.

use maud::{Markup, html};
use tessera_api_http::language::Language;
use tessera_api_http::say;
use tessera_api_ops::cluster::node_list;

use crate::admin::cluster::view::PAGE;
use crate::components::{Form, Note, Tone, hidden};

/// What is to be done next.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Next {
    /// Add a key to the key file.
    Add,
    /// Copy the key file to the nodes that lack the newest key.
    Copy {
        /// The newest key.
        key: u32,
        /// Nodes that lack it, or hold another one under its number.
        without: Vec<u64>,
        /// Nodes that do not answer.
        silent: Vec<u64>,
    },
    /// Make the newest key, which all nodes hold, the one in use.
    Switch(u32),
    /// Wait until so many secrets are sealed again.
    Wait(u64),
    /// Remove a former key from the key file.
    Remove(u32),
}

/// A key.
#[derive(Clone, Debug)]
pub(crate) struct Row {
    /// Its number.
    pub(crate) key: u32,
    /// Tells it apart from others with this number.
    pub(crate) check: String,
    /// Secrets that are sealed under it.
    pub(crate) secrets: u64,
    /// PINs that are hashed under it.
    pub(crate) pins: u64,
    /// Nodes that hold it.
    pub(crate) holders: Vec<u64>,
}

/// What the page shows.
#[derive(Clone, Debug)]
pub(crate) struct Keys<'a> {
    /// The key in use.
    pub(crate) current: u32,
    /// What is to be done next.
    pub(crate) next: Next,
    /// All keys.
    pub(crate) rows: &'a [Row],
    /// Why the last step was refused.
    pub(crate) problem: Option<&'a str>,
    /// The session's secret for forms.
    pub(crate) csrf: &'a str,
}

impl Keys<'_> {
    /// The page.
    pub(crate) fn show(&self, language: Language) -> Markup {
        html! {
            div.work.person {
                header.head {
                    h1 { (language.say("Cluster key", "Cluster-Schlüssel")) }
                    a.button href=(PAGE) { (language.say("To the cluster", "Zum Cluster")) }
                }
                p.soft.measure {
                    (language.say(
                        "All secrets are sealed under it. Change it when somebody who had the file leaves, or when a copy may be in the wrong \
                         hands. Logins go on meanwhile.",
                        "Unter ihm sind alle Geheimnisse versiegelt. Wechseln Sie ihn, wenn jemand geht, der die Datei hatte, oder wenn eine Kopie \
                         in falsche Hände geraten sein kann. Anmeldungen gehen dabei weiter.",
                    ))
                }
                @if let Some(problem) = self.problem { p.problem role="alert" { (problem) } }
                div.person #keys data-again="/manage/cluster/keys" {
                    (self.step(language))
                    (self.table(language))
                }
            }
        }
    }

    fn step(&self, language: Language) -> Markup {
        let (tone, title, text) = self.words(language);
        let command = match &self.next {
            Next::Add => Some("tessera key add cluster.key".to_owned()),
            Next::Remove(key) => Some(format!("tessera key remove cluster.key {key}")),
            Next::Copy { .. } | Next::Switch(_) | Next::Wait(_) => None,
        };
        let buttons = match &self.next {
            Next::Switch(key) => Some(Form { action: "/manage/cluster/keys/rotate", csrf: self.csrf }.around("", &html! {
                (hidden("key", &key.to_string()))
                button.button.main { (say!(language, "Use key {key} from now on", "Ab jetzt Schlüssel {key} verwenden")) }
            })),
            Next::Add | Next::Copy { .. } | Next::Wait(_) | Next::Remove(_) => command.map(|command| html! { pre.command tabindex="0" { code { (command) } } }),
        };
        Note { tone, title: &title, text: &text, buttons }.answer()
    }

    fn words(&self, language: Language) -> (Tone, String, String) {
        let current = self.current;
        match &self.next {
            Next::Add => (
                Tone::Good,
                say!(language, "Key {current} is in use", "Schlüssel {current} ist in Gebrauch"),
                language.say(
                    "To change it, add a key to the file on one machine, and copy the file to every node. The nodes read it by themselves, \
                     and this page shows the next step.",
                    "Um ihn zu wechseln, fügen Sie der Datei auf einer Maschine einen Schlüssel hinzu, und kopieren Sie die Datei auf jeden \
                     Knoten. Die Knoten lesen sie von selbst, und diese Seite zeigt den nächsten Schritt.",
                ).to_owned(),
            ),
            Next::Copy { key, without, silent } => {
                let lacking = match without.is_empty() {
                    true => String::new(),
                    false => say!(language, "Copy cluster.key to {0}. ", "Kopieren Sie cluster.key auf {0}. ", node_list(language, without)),
                };
                let starting = match silent.is_empty() {
                    true => String::new(),
                    false => say!(language, "Start {0}. ", "Starten Sie {0}. ", node_list(language, silent)),
                };
                (
                    Tone::Warn,
                    say!(language, "Not every node has key {key} yet", "Noch nicht jeder Knoten hat Schlüssel {key}"),
                    format!("{lacking}{starting}"),
                )
            }
            Next::Switch(key) => (
                Tone::Plain,
                say!(language, "Every node has key {key}", "Jeder Knoten hat Schlüssel {key}"),
                say!(
                    language,
                    "Nothing is sealed under key {current} any more once you switch. What there is gets sealed again by itself.",
                    "Sobald Sie wechseln, wird nichts mehr unter Schlüssel {current} versiegelt. Was da ist, wird von selbst neu versiegelt."
                ),
            ),
            Next::Wait(left) => (
                Tone::Plain,
                say!(language, "{0} secrets are still to be sealed again", "{0} Geheimnisse sind noch neu zu versiegeln", language.number(*left)),
                language.say("That goes on by itself. You can leave this page.", "Das geht von selbst weiter. Sie können diese Seite verlassen.").to_owned(),
            ),
            Next::Remove(former) => (
                Tone::Good,
                say!(language, "Key {current} is in use", "Schlüssel {current} ist in Gebrauch"),
                say!(
                    language,
                    "Key {former} is not needed any more. Remove it from the file, and copy the file to every node. Keep the key as long as you \
                     keep backups from before.",
                    "Schlüssel {former} wird nicht mehr gebraucht. Entfernen Sie ihn aus der Datei, und kopieren Sie die Datei auf jeden Knoten. \
                     Bewahren Sie den Schlüssel auf, solange Sie Sicherungen von früher haben."
                ),
            ),
        }
    }

    fn table(&self, language: Language) -> Markup {
        html! {
            table.table.keys {
                thead {
                    tr {
                        th { (language.say("Key", "Schlüssel")) }
                        th { (language.say("Held by", "Vorhanden auf")) }
                        th { (language.say("Check value", "Prüfwert")) }
                        th.end { (language.say("Secrets", "Geheimnisse")) }
                        th.end { "PINs" }
                    }
                }
                tbody {
                    @for row in self.rows {
                        tr {
                            td {
                                b { (say!(language, "Key {0}", "Schlüssel {0}", row.key)) }
                                @if row.key == self.current { " " span.soft { (language.say("in use", "in Gebrauch")) } }
                            }
                            td { @if row.holders.is_empty() { "–" } @else { (node_list(language, &row.holders)) } }
                            td.soft { code { (row.check) } }
                            td.end { (language.number(row.secrets)) }
                            td.end { (language.number(row.pins)) }
                        }
                    }
                }
            }
        }
    }
}
