//! Confirmation pages for cluster operations.

use maud::{Html, html};
use tessera_texts::{Language, msg, say};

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
                button.button.stop { (language.say(msg::cluster_remove_permanently)) }
                (cancel_button(language, PAGE))
            }
        };
        html! {
            div.work.person {
                header.head { h1 { (say!(language, cluster_remove_node_node, node)) } }
                p.measure {
                    (language.say(msg::cluster_removed_node_cannot_rejoin))
                }
                @if let Some(url) = self.fallback_url {
                    p.measure {
                        (language.say(msg::cluster_connected_node_after_removing))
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
                say!(language, cluster_enter_at_least_min, min)
            }
            BackupProblem::Mismatch => language.say(msg::cluster_passphrases_do_not_match).to_owned(),
            BackupProblem::Busy => language.say(msg::cluster_another_backup_in_progress).to_owned(),
        })
    }

    pub(crate) fn render(&self, language: Language) -> Html {
        let secret = |name: &str, first: bool| {
            html! { input.input type="password" name=(name) id=(name) required autofocus[first] autocomplete="new-password"; }
        };
        let min = self.min_length;
        let help = say!(language, cluster_at_least_min_characters, min);
        let form = html! {
            (field("passphrase", language.say(msg::cluster_passphrase), &help, self.error_message(language).as_deref(), &secret("passphrase", true)))
            (field("again", language.say(msg::cluster_confirm_passphrase), "", None, &secret("again", false)))
            div.buttons {
                button.button.main { (language.say(msg::cluster_download_backup)) }
                a.button href=(PAGE) { (language.say(msg::common_back)) }
            }
        };
        html! {
            div.work.person {
                header.head { h1 { (language.say(msg::cluster_back_up_now)) } }
                p.measure {
                    (language.say(msg::cluster_backup_contains_all_tokens))
                }
                (Form { action: "/manage/cluster/backup", csrf: self.csrf }.wrap("question narrow-form", &form))
                details {
                    summary { (language.say(msg::cluster_scheduled_backups_and_restore)) }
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
