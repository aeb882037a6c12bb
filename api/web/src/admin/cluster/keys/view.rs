//! Renders the cluster keys and the next rotation step.

use maud::{Html, html};
use tessera_api_ops::cluster::{known_keys, node_list};
use tessera_core::secret::KeyId;
use tessera_node::KeyStatus;
use tessera_texts::{Language, msg, say};

use crate::admin::cluster::PAGE;
use crate::components::{Form, Note, Tone, alert, hidden_input};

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
                    h1 { (language.say(msg::cluster_cluster_key)) }
                    a.button href=(PAGE) { (language.say(msg::cluster_back_cluster)) }
                }
                p.soft.measure {
                    (language.say(msg::cluster_key_encrypts_all_secrets))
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
        let current = self.status.current.map_or(0, |key| key.0);
        let with_command = |text: &str, command: &str| {
            let title = say!(language, cluster_key_current_active, current);
            let command = html! { pre.command tabindex="0" { code { (command) } } };
            Note::new(Tone::Success, &title, text).with_buttons(command).banner()
        };
        match &self.next {
            RotationStep::Add => {
                with_command(language.say(msg::cluster_rotate_add_key_key), "tessera key add cluster.key")
            }
            RotationStep::Copy { key, nodes_missing_key, unreachable } => {
                let mut text = String::new();
                if !nodes_missing_key.is_empty() {
                    let missing = node_list(language, nodes_missing_key);
                    text += &say!(language, cluster_copy_cluster_key_missing, missing);
                }
                if !unreachable.is_empty() {
                    let unreachable = node_list(language, unreachable);
                    text += &say!(language, cluster_start_unreachable, unreachable);
                }
                Note::new(Tone::Warn, &say!(language, cluster_not_every_node_key, key), &text).banner()
            }
            RotationStep::Switch(key) => {
                let fields = html! { (hidden_input("key", &key.to_string())) button.button.main { (say!(language, cluster_activate_key_key, key)) } };
                let form = Form { action: "/manage/cluster/keys/rotate", csrf: self.csrf }.wrap("", &fields);
                let text = say!(language, cluster_after_switch_key_current, current);
                Note::new(Tone::Info, &say!(language, cluster_every_node_key_key, key), &text)
                    .with_buttons(form)
                    .banner()
            }
            RotationStep::Wait(left) => {
                let title = say!(language, cluster_count_secrets_left_re, count = *left);
                Note::new(Tone::Info, &title, language.say(msg::cluster_runs_in_background_can)).banner()
            }
            RotationStep::Remove(old_key) => with_command(
                &say!(language, cluster_key_old_key_no, old_key),
                &format!("tessera key remove cluster.key {old_key}"),
            ),
        }
    }

    fn table(&self, language: Language) -> Html {
        html! {
            table.table.keys {
                thead {
                    tr {
                        th { (language.say(msg::cluster_key)) }
                        th { (language.say(msg::cluster_present_on)) }
                        th { (language.say(msg::cluster_check_value)) }
                        th.end { (language.say(msg::cluster_secrets)) }
                        th.end { (language.say(msg::cluster_pins)) }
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
                    b { (say!(language, cluster_key_key_label, key = key.0)) }
                    @if *current == Some(key) { " " span.soft { (language.say(msg::cluster_active)) } }
                }
                td { @if holders.is_empty() { "–" } @else { (node_list(language, &holders)) } }
                td.soft { code { (checks.first().unwrap_or(&"")) } }
                td.end { (language.number(usage.sealed.get(&key).copied().unwrap_or(0))) }
                td.end { (language.number(usage.pin_counts_by_key.get(&key).copied().unwrap_or(0))) }
            }
        }
    }
}
