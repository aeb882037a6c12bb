//! Renders the cluster keys and the next rotation step.

use maud::{Html, html};
use tessera_api_http::language::Language;
use tessera_api_http::say;
use tessera_api_ops::cluster::{known_keys, node_list};
use tessera_core::secret::KeyId;
use tessera_node::KeyStatus;

use crate::admin::cluster::page::PAGE;
use crate::components::form::alert;
use crate::components::{Form, Note, Tone, hidden_input};

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum RotationStep {
    /// Add a key to the key file.
    Add,
    /// Copy the key file to the nodes that lack the newest key.
    Copy {
        key: u32,
        /// Nodes that lack the key or have a different key with the same ID.
        nodes_missing_key: Vec<u64>,
        unreachable: Vec<u64>,
    },
    /// Activate the newest key, which all nodes have.
    Switch(u32),
    /// Wait for this many secrets to be re-encrypted.
    Wait(u64),
    /// Remove an old key from the key file.
    Remove(u32),
}

pub(crate) struct ClusterKeysPage<'a> {
    pub(crate) status: &'a KeyStatus,
    pub(crate) next: RotationStep,
    pub(crate) problem: Option<&'a str>,
    pub(crate) csrf: &'a str,
}

impl ClusterKeysPage<'_> {
    pub(crate) fn render(&self, language: Language) -> Html {
        html! {
            div.work.person {
                header.head {
                    h1 { (language.say("Cluster key", "Cluster-Schlüssel")) }
                    a.button href=(PAGE) { (language.say("Back to cluster", "Zum Cluster")) }
                }
                p.soft.measure {
                    (language.say(
                        "This key encrypts all secrets. Rotate it when someone with access to the key file leaves, \
                         or if it may have been compromised. Logins continue during rotation.",
                        "Mit diesem Schlüssel sind alle geheimen Daten verschlüsselt. Wechseln Sie ihn, wenn jemand \
                         mit Zugriff auf die Datei ausscheidet oder er kompromittiert sein könnte. Anmeldungen sind \
                         währenddessen weiter möglich.",
                    ))
                }
                (alert(self.problem))
                div.person #keys data-again="/manage/cluster/keys" {
                    (self.step(language))
                    (self.table(language))
                }
            }
        }
    }

    fn step(&self, language: Language) -> Html {
        let (tone, title, text) = self.step_instructions(language);
        let command = match &self.next {
            RotationStep::Add => Some("tessera key add cluster.key".to_owned()),
            RotationStep::Remove(key) => Some(format!("tessera key remove cluster.key {key}")),
            RotationStep::Copy { .. } | RotationStep::Switch(_) | RotationStep::Wait(_) => None,
        };
        let buttons = match &self.next {
            RotationStep::Switch(key) => Some(Form { action: "/manage/cluster/keys/rotate", csrf: self.csrf }.wrap("", &html! {
                (hidden_input("key", &key.to_string()))
                button.button.main { (say!(language, "Activate key {key}", "Schlüssel {key} aktivieren")) }
            })),
            RotationStep::Add | RotationStep::Copy { .. } | RotationStep::Wait(_) | RotationStep::Remove(_) => command.map(|command| html! { pre.command tabindex="0" { code { (command) } } }),
        };
        Note { tone, title: &title, text: &text, buttons }.banner()
    }

    fn step_instructions(&self, language: Language) -> (Tone, String, String) {
        let current = self.status.current.map_or(0, |key| key.0);
        match &self.next {
            RotationStep::Add => (
                Tone::Success,
                say!(language, "Key {current} is active", "Schlüssel {current} ist aktiv"),
                language.say(
                    "To rotate it, add a key to the key file on one host and copy the file to every node. The nodes \
                     reload it automatically, and this page then shows the next step.",
                    "Zum Wechseln fügen Sie der Datei auf einem Host einen Schlüssel hinzu und kopieren sie auf \
                     jeden Knoten. Die Knoten laden sie automatisch, und diese Seite zeigt den nächsten Schritt.",
                ).to_owned(),
            ),
            RotationStep::Copy { key, nodes_missing_key: missing, unreachable } => {
                let missing_note = match missing.is_empty() {
                    true => String::new(),
                    false => say!(language, "Copy cluster.key to {0}. ", "Kopieren Sie cluster.key auf {0}. ", node_list(language, missing)),
                };
                let unreachable_note = match unreachable.is_empty() {
                    true => String::new(),
                    false => say!(language, "Start {0}. ", "Starten Sie {0}. ", node_list(language, unreachable)),
                };
                (
                    Tone::Warn,
                    say!(language, "Not every node has key {key} yet", "Noch nicht jeder Knoten hat Schlüssel {key}"),
                    format!("{missing_note}{unreachable_note}"),
                )
            }
            RotationStep::Switch(key) => (
                Tone::Info,
                say!(language, "Every node has key {key}", "Jeder Knoten hat Schlüssel {key}"),
                say!(
                    language,
                    "After you switch, key {current} is no longer used for encryption. Existing secrets are \
                     re-encrypted automatically.",
                    "Nach dem Wechsel wird nichts mehr mit Schlüssel {current} verschlüsselt. Vorhandene Secrets \
                     werden automatisch neu verschlüsselt."
                ),
            ),
            RotationStep::Wait(left) => (
                Tone::Info,
                say!(language, "{0} secrets left to re-encrypt", "Noch {0} Secrets neu zu verschlüsseln", language.number(*left)),
                language.say("This runs in the background. You can leave this page.", "Der Vorgang läuft im Hintergrund. Sie können diese Seite verlassen.").to_owned(),
            ),
            RotationStep::Remove(old_key) => (
                Tone::Success,
                say!(language, "Key {current} is active", "Schlüssel {current} ist aktiv"),
                say!(
                    language,
                    "Key {old_key} is no longer needed. Remove it from the key file and copy the file to every node. \
                     Keep a copy of the key for as long as you keep older backups.",
                    "Schlüssel {old_key} wird nicht mehr gebraucht. Entfernen Sie ihn aus der Datei, und kopieren Sie die Datei auf jeden Knoten. \
                     Bewahren Sie den Schlüssel auf, solange Sie ältere Sicherungen aufbewahren."
                ),
            ),
        }
    }

    fn table(&self, language: Language) -> Html {
        html! {
            table.table.keys {
                thead {
                    tr {
                        th { (language.say("Key", "Schlüssel")) }
                        th { (language.say("Present on", "Vorhanden auf")) }
                        th { (language.say("Check value", "Prüfwert")) }
                        th.end { (language.say("Secrets", "Secrets")) }
                        th.end { "PINs" }
                    }
                }
                tbody { @for key in known_keys(self.status) { (self.row(language, key)) } }
            }
        }
    }

    fn row(&self, language: Language, key: KeyId) -> Html {
        let KeyStatus { current, usage, nodes } = self.status;
        let copies = nodes.iter().filter_map(|(node, keys)| {
            keys.iter().flatten().find(|(id, _)| *id == key).map(|(_, check)| (*node, check.as_str()))
        });
        let (holders, checks): (Vec<u64>, Vec<&str>) = copies.unzip();
        html! {
            tr {
                td {
                    b { (say!(language, "Key {0}", "Schlüssel {0}", key.0)) }
                    @if *current == Some(key) { " " span.soft { (language.say("active", "aktiv")) } }
                }
                td { @if holders.is_empty() { "–" } @else { (node_list(language, &holders)) } }
                td.soft { code { (checks.first().unwrap_or(&"")) } }
                td.end { (language.number(usage.sealed.get(&key).copied().unwrap_or(0))) }
                td.end { (language.number(usage.pin_counts_by_key.get(&key).copied().unwrap_or(0))) }
            }
        }
    }
}
