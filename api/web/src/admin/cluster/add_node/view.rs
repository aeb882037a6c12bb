//! Renders the hostname form, setup commands and join progress for a new node.

use maud::{Html, html};
use tessera_api_http::reply::Reply;
use tessera_texts::{Language, msg, say};

use crate::admin::cluster::PAGE;
use crate::admin::context::AdminContext;
use crate::components::{Form, Note, Tone, button, cancel_button, field, hidden_input};

pub(super) fn host_form(
    ctx: &AdminContext,
    host: &str,
    replaces: Option<u64>,
    problem: Option<&str>,
) -> Reply {
    let language = ctx.language;
    let title = match replaces {
        Some(old) => say!(language, cluster_replace_node_old, old),
        None => say!(language, cluster_add_node),
    };
    let label = language.say(msg::cluster_hostname_or_ip_address);
    let help = language.say(msg::cluster_address_other_nodes_use);
    let input = html! {
        input.input name="host" id="host" value=(host) required autofocus autocomplete="off" autocapitalize="none" spellcheck="false"
            aria-describedby="host-help";
    };
    let form = html! {
        @if let Some(old) = replaces { (hidden_input("replaces", &old.to_string())) }
        (field("host", label, help, problem, &input))
        div.buttons {
            button.button.main { (language.say(msg::cluster_show_commands)) }
            (cancel_button(language, PAGE))
        }
    };
    let content = html! {
        div.work.person {
            header.head { h1 { (title) } }
            p.soft.measure {
                @if let Some(old) = replaces {
                    (say!(language, cluster_node_old_removed_permanently, old))
                }
                (language.say(msg::cluster_next_page_shows_commands))
            }
            (Form { action: "/manage/cluster/token", csrf: &ctx.csrf }.wrap("question narrow-form", &form))
            p.soft.measure {
                (language.say(msg::cluster_if_created_cluster_with))
                code { "tessera setup token" @if let Some(old) = replaces { " --replace " (old) } }
            }
        }
    };
    ctx.page(&title, &content, None)
}

/// Inputs for the setup commands. All strings must be safe to embed unescaped in shell commands and TOML.
#[derive(Clone, Debug)]
pub(crate) struct NewNode<'a> {
    pub(crate) node: u64,
    /// The join token, shown only once.
    pub(crate) token: &'a str,
    pub(crate) host: &'a str,
    pub(crate) cluster: &'a str,
    /// Cluster addresses of the current members.
    pub(crate) peers: &'a [String],
    /// The cluster port and the HTTP port.
    pub(crate) ports: [u16; 2],
    pub(crate) is_https: bool,
    pub(crate) has_secure_cookies: bool,
}

/// Default ports, which the generated configuration omits.
const DEFAULT_PORTS: [u16; 2] = [7580, 7480];

impl NewNode<'_> {
    pub(crate) fn certificate_command(&self) -> String {
        let Self { node, host, cluster, .. } = self;
        format!(
            "tessera cert node --cluster-id {cluster} --node-id {node} --host {host} --ca ca.pem --ca-key ca-key.pem --out node.pem \
             --key-out node-key.pem"
        )
    }

    pub(crate) fn configuration(&self) -> String {
        let Self { node, host, cluster, ports: [raft_port, http_port], .. } = self;
        let host = if host.contains(':') { format!("[{host}]") } else { (*host).to_owned() };
        let peers: Vec<String> = self.peers.iter().map(|peer| format!("\"{peer}\"")).collect();
        let listen_line = |port: u16, default_value: u16| match port == default_value {
            true => String::new(),
            false => format!("listen = \"0.0.0.0:{port}\"\n"),
        };
        let [default_raft_port, default_http_port] = DEFAULT_PORTS;
        let http = match self.is_https {
            true => {
                "certificate_file = \"/etc/tessera/https.pem\"\nprivate_key_file = \"/etc/tessera/https-key.pem\"\n"
            }
            false => "plain = true\n",
        };
        let session = if self.has_secure_cookies { "" } else { "\n[session]\ncookie_secure = false\n" };
        format!(
            "[node]\nid = {node}\ndata_dir = \"/var/lib/tessera\"\n\n\
             [cluster]\nid = \"{cluster}\"\n{}advertise = \"{host}:{raft_port}\"\njoin = [{}]\n\
             key_file = \"/etc/tessera/cluster.key\"\nca_file = \"/etc/tessera/ca.pem\"\n\
             certificate_file = \"/etc/tessera/node.pem\"\nprivate_key_file = \"/etc/tessera/node-key.pem\"\n\n\
             [http]\n{}{http}{session}",
            listen_line(*raft_port, default_raft_port),
            peers.join(", "),
            listen_line(*http_port, default_http_port),
        )
    }

    pub(crate) fn start_commands(&self) -> String {
        format!(
            "chown tessera: /etc/tessera/* && chmod 600 /etc/tessera/*\nsystemctl enable --now tessera\n\
             runuser -u tessera -- tessera cluster join --config /etc/tessera/node.toml --token {}",
            self.token
        )
    }

    fn copy_command(&self) -> String {
        let certificate = if self.is_https { " https.pem https-key.pem" } else { "" };
        let host = if self.host.contains(':') { format!("[{}]", self.host) } else { self.host.to_owned() };
        format!("scp ca.pem cluster.key node.pem node-key.pem{certificate} root@{host}:/etc/tessera/")
    }

    pub(crate) fn render(&self, language: Language, card: &Html) -> Html {
        let files = match self.is_https {
            true => language.say(msg::cluster_use_same_cluster_key),
            false => language.say(msg::cluster_use_same_cluster_key_and),
        };
        let step = |title: &str, text: &str, command: &str| {
            html! {
                li {
                    h2 { (title) }
                    @if !text.is_empty() { p.soft { (text) } }
                    pre.command tabindex="0" { code { (command) } }
                }
            }
        };
        html! {
            div.work.person {
                header.head { h1 { (say!(language, cluster_add_node_node, node = self.node)) } }
                (pending(self.node, card))
                ol.steps {
                    (step(
                        language.say(msg::cluster_on_host_with_ca),
                        "",
                        &self.certificate_command(),
                    ))
                    (step(language.say(msg::cluster_copy_files_new_host), files, &self.copy_command()))
                    (step(
                        language.say(msg::cluster_on_new_host_write),
                        language.say(msg::cluster_add_any_other_settings),
                        &format!("cat > /etc/tessera/node.toml <<'END'\n{}END", self.configuration()),
                    ))
                    (step(
                        language.say(msg::cluster_on_new_host_start),
                        language.say(msg::cluster_join_token_single_use),
                        &self.start_commands(),
                    ))
                }
            }
        }
    }
}

/// Wraps the card of a joining node, which the page's script then polls.
pub(super) fn pending(node: u64, card: &Html) -> Html {
    html! { div #progress data-again={ "/manage/cluster/add?node=" (node) } { (card) } }
}

/// `tolerated` is the number of failures that the cluster now tolerates, if it has a quorum.
pub(super) fn joined(language: Language, node: u64, tolerated: Option<usize>) -> Html {
    let text = match tolerated {
        None => say!(language, cluster_cluster_no_quorum_at),
        Some(0) => say!(language, cluster_cluster_needs_three_nodes),
        Some(1) => say!(language, cluster_cluster_now_tolerates_1),
        Some(tolerated) => say!(language, cluster_cluster_now_tolerates_tolerated, tolerated),
    };
    ended(language, Note::new(Tone::Success, &say!(language, cluster_node_node_joined_as, node), &text))
}

/// The join was cancelled, the node was removed, or the join token expired.
pub(super) fn aborted(language: Language, node: u64) -> Html {
    let title = say!(language, cluster_node_node_did_not, node);
    ended(language, Note::new(Tone::Info, &title, language.say(msg::cluster_join_cancelled_node_removed)))
}

fn ended(language: Language, note: Note<'_>) -> Html {
    let back = button("main", PAGE, None, language.say(msg::cluster_back_cluster));
    html! { div #progress { (note.with_buttons(back).banner()) } }
}
