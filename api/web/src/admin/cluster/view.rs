//! Renders the cluster page: status, nodes, data integrity and load.

use maud::{Html, html};
use tessera_texts::{Language, msg};

use super::integrity::view::{IntegrityPanel, Load};
use super::nodes;
use super::nodes::view::{JoiningNode, Node};
use super::page::{ClusterPermissions, PAGE};
use super::quorum::QuorumStatus;
use super::warning::Warning;
use crate::components::{Icon, Note, button};

pub(crate) struct ClusterPage<'a> {
    pub(crate) quorum: &'a QuorumStatus,
    pub(crate) warnings: &'a [Warning],
    pub(crate) nodes: &'a [Node<'a>],
    pub(crate) joining_nodes: &'a [JoiningNode],
    /// The integrity panel; `None` during an automatic refresh, which skips it.
    pub(crate) integrity_panel: Option<&'a IntegrityPanel>,
    pub(crate) load: &'a Load,
    pub(crate) permissions: ClusterPermissions,
    pub(crate) csrf: &'a str,
}

impl ClusterPage<'_> {
    /// Renders the page. A script refreshes the elements marked with `data-again`.
    pub(crate) fn render(&self, language: Language) -> Html {
        html! {
            div.work.cluster {
                div.person #cluster data-again=(PAGE) {
                    (self.header(language))
                    (self.summary(language))
                    @for warning in self.warnings { (warning.render(language)) }
                    (nodes::view::table(language, self.nodes, self.csrf))
                    @for joining in self.joining_nodes { (joining.card(language, self.csrf)) }
                }
                div.person {
                    div.halves {
                        @if let Some(panel) = self.integrity_panel { (panel.render(language, self.permissions, self.csrf)) }
                        (self.load.render(language))
                    }
                }
            }
        }
    }

    fn header(&self, language: Language) -> Html {
        html! {
            header.head {
                h1 { (language.say(msg::common_cluster)) }
                @if self.permissions.can_back_up {
                    (button("", "/manage/cluster?ask=backup", None, language.say(msg::cluster_back_up_now_dialog)))
                }
                @if self.permissions.members {
                    (button("main", "/manage/cluster/add", Some(Icon::Plus), language.say(msg::cluster_add_node)))
                }
            }
        }
    }

    fn summary(&self, language: Language) -> Html {
        let (tone, title, text) = self.quorum.summary(language, self.warnings.is_empty());
        Note { tone, title: &title, text: &text, buttons: None }.banner()
    }
}
