//! `/manage/cluster/add`: issues the join token and setup commands for a new node, and tracks its progress.

use tessera_core::decide::cluster::node_registry::{self, InviteNode};
use tessera_core::record::NodeEntry;

use super::{PAGE, joining};
use crate::admin::context::AdminContext;
use crate::layout::Section;
use crate::prelude::*;

/// Maximum length of a hostname (RFC 1035, 2.3.4).
const MAX_HOST_LEN: usize = 253;
/// Default ports, which the generated configuration omits.
const DEFAULT_PORTS: [u16; 2] = [7580, 7480];

/// `GET /manage/cluster/add`: asks for the hostname, or shows the join progress of `node`.
pub(crate) async fn page(call: Call) -> Result<Reply, Failure> {
    let ctx = AdminContext::open(&call, Section::Cluster).await?;
    let Some(node) = call.params.number("node")? else { return host_form(&call, &ctx, None) };
    let (members, language) = (call.shared.node.members().await, ctx.language);
    let registry = node_registry::nodes(&*call.shared.node.store().view());
    let entry = registry.nodes.get_key_value(&node);
    let progress = match (entry.and_then(|entry| joining::card(&ctx, &members, entry, true)), entry) {
        (Some(card), _) => pending(node, &card),
        (None, Some((_, NodeEntry::Member(_)))) => joined(language, node, members.failure_tolerance),
        (None, _) => aborted(language, node),
    };
    let content = html! { div.work.person { header.head { h1 { (say!(language, cluster_node_node, node)) } } (progress) } };
    Ok(ctx.page(language.say(msg::cluster_new_node), &content, None))
}

/// `POST /manage/cluster/token`: creates a join token and shows it once, with the setup commands.
pub(crate) async fn invite(call: Call) -> Result<Reply, Failure> {
    let ctx = AdminContext::open(&call, Section::Cluster).await?;
    let host = call.params.text("host").unwrap_or_default().trim().to_owned();
    if !is_valid_host(&host) {
        let problem = ctx.say(msg::cluster_enter_valid_hostname_or);
        return host_form(&call, &ctx, Some(problem));
    }
    let request = InviteNode { replaces: call.params.number("replaces")?, lifetime_seconds: None };
    let invitation = match call.run_as_action("cluster/token", request).await {
        Ok(invitation) => invitation,
        Err(Failure::Refused { refusal, .. }) => {
            return host_form(&call, &ctx, Some(&problem_text(call.page_request.language, &refusal)));
        }
        Err(other) => return Err(other),
    };
    let config = call.shared.node.config();
    let members = call.shared.node.store().status().members;
    // Peers report their own addresses, which end up in a shell command, so validate them too.
    let peers = members.into_values().map(|member| member.raft_addr).filter(|peer| is_valid_host(peer));
    let advertised_port =
        config.cluster.advertised_address.rsplit_once(':').and_then(|(_, port)| port.parse().ok());
    let new = NewNode {
        node: invitation.node,
        token: invitation.token.expose(),
        host: &host,
        cluster: &config.cluster.id,
        peers: &peers.collect::<Vec<_>>(),
        ports: [advertised_port.unwrap_or(config.cluster.listen.port()), config.http.listen.port()],
        is_https: config.http.tls.is_some(),
        has_secure_cookies: config.session.cookie_secure,
    };
    let card = joining::waiting(&ctx, invitation.node, Some(invitation.expires_at), true);
    Ok(ctx.page(ctx.say(msg::cluster_add_node), &new.render(ctx.language, &card), None))
}

/// Returns true if `text` is a hostname or IP address with an optional port. Such a value is safe to use in a shell
/// command.
fn is_valid_host(text: &str) -> bool {
    let is_allowed = |c: char| c.is_ascii_alphanumeric() || matches!(c, '.' | '-' | ':' | '[' | ']');
    (1..=MAX_HOST_LEN).contains(&text.len()) && !text.starts_with('-') && text.chars().all(is_allowed)
}

fn host_form(call: &Call, ctx: &AdminContext, problem: Option<&str>) -> Result<Reply, Failure> {
    let (language, replaces) = (ctx.language, call.params.number::<u64>("replaces")?);
    let host = call.params.text("host").unwrap_or_default();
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
            (ctx.form("/manage/cluster/token").wrap("question narrow-form", &form))
            p.soft.measure {
                (language.say(msg::cluster_if_created_cluster_with))
                code { "tessera setup token" @if let Some(old) = replaces { " --replace " (old) } }
            }
        }
    };
    Ok(ctx.page(&title, &content, None))
}

/// Inputs for the setup commands. All strings must be safe to embed unescaped in shell commands and TOML.
#[derive(Clone, Debug)]
struct NewNode<'a> {
    node: u64,
    /// The join token, shown only once.
    token: &'a str,
    host: &'a str,
    cluster: &'a str,
    /// Cluster addresses of the current members.
    peers: &'a [String],
    /// The cluster port and the HTTP port.
    ports: [u16; 2],
    is_https: bool,
    has_secure_cookies: bool,
}

impl NewNode<'_> {
    fn certificate_command(&self) -> String {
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

    fn start_commands(&self) -> String {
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

    fn render(&self, language: Language, card: &Html) -> Html {
        let files = if self.is_https {
            msg::cluster_use_same_cluster_key
        } else {
            msg::cluster_use_same_cluster_key_and
        };
        let write = format!("cat > /etc/tessera/node.toml <<'END'\n{}END", self.configuration());
        let step = |title: Label, text: Label, command: &str| {
            html! {
                li {
                    h2 { (language.say(title)) }
                    @if text != Label::EMPTY { p.soft { (language.say(text)) } }
                    pre.command tabindex="0" { code { (command) } }
                }
            }
        };
        html! {
            div.work.person {
                header.head { h1 { (say!(language, cluster_add_node_node, node = self.node)) } }
                (pending(self.node, card))
                ol.steps {
                    (step(msg::cluster_on_host_with_ca, Label::EMPTY, &self.certificate_command()))
                    (step(msg::cluster_copy_files_new_host, files, &self.copy_command()))
                    (step(msg::cluster_on_new_host_write, msg::cluster_add_any_other_settings, &write))
                    (step(msg::cluster_on_new_host_start, msg::cluster_join_token_single_use, &self.start_commands()))
                }
            }
        }
    }
}

/// Wraps the card of a joining node, which the page's script then polls.
fn pending(node: u64, card: &Html) -> Html {
    html! { div #progress data-again={ "/manage/cluster/add?node=" (node) } { (card) } }
}

/// `tolerated` is the number of failures that the cluster now tolerates, if it has a quorum.
fn joined(language: Language, node: u64, tolerated: Option<usize>) -> Html {
    let text = match tolerated {
        None => say!(language, cluster_cluster_no_quorum_at),
        Some(0) => say!(language, cluster_cluster_needs_three_nodes),
        Some(1) => say!(language, cluster_cluster_now_tolerates_1),
        Some(tolerated) => say!(language, cluster_cluster_now_tolerates_tolerated, tolerated),
    };
    ended(language, Note::new(Tone::Success, &say!(language, cluster_node_node_joined_as, node), &text))
}

/// The join was cancelled, the node was removed, or the join token expired.
fn aborted(language: Language, node: u64) -> Html {
    let title = say!(language, cluster_node_node_did_not, node);
    ended(language, Note::new(Tone::Info, &title, language.say(msg::cluster_join_cancelled_node_removed)))
}

fn ended(language: Language, note: Note<'_>) -> Html {
    let back = button("main", PAGE, None, language.say(msg::cluster_back_cluster));
    html! { div #progress { (note.with_buttons(back).banner()) } }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use tessera_node::NodeConfig;

    use super::*;

    #[test]
    fn rejects_shell_syntax_in_hostnames() {
        for (text, expected) in [
            ("otp4.example.com", true),
            ("10.1.2.3", true),
            ("2001:db8::4", true),
            ("[2001:db8::4]:7580", true),
            ("", false),
            ("-oProxyCommand=x", false),
            ("otp4; rm -r", false),
            ("$(id)", false),
            ("otp4\n", false),
            ("o`id`", false),
        ] {
            assert_eq!(is_valid_host(text), expected, "{text}");
        }
    }

    #[test]
    fn generated_node_config_parses() {
        let peers = ["otp1.example.com:7580".to_owned(), "otp2.example.com:7580".to_owned()];
        let new = NewNode {
            node: 4,
            token: "4-abc",
            host: "otp4.example.com",
            cluster: "7c9e6679-7425-40de-944b-e07fc1f90ae7",
            peers: &peers,
            ports: [7580, 8080],
            is_https: true,
            has_secure_cookies: true,
        };
        let read = |new: &NewNode<'_>| NodeConfig::parse(&new.configuration(), Path::new("/"), []).unwrap();
        let config = read(&new);
        assert_eq!((config.node.id, config.cluster.join.as_slice()), (4, peers.as_slice()));
        assert_eq!(config.cluster.advertised_address, "otp4.example.com:7580");
        assert_eq!(config.http.url, "https://otp4.example.com:8080");
        let plain = read(&NewNode { host: "2001:db8::4", is_https: false, has_secure_cookies: false, ..new });
        assert_eq!(
            (plain.cluster.advertised_address.as_str(), plain.session.cookie_secure),
            ("[2001:db8::4]:7580", false)
        );
        assert!(plain.http.tls.is_none());
    }
}
