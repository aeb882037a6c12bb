//! Issues the join token for a new node and tracks its progress.

use maud::html;
use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_http::reply::Reply;
use tessera_core::decide::cluster::node_registry::{self, InviteNode};
use tessera_core::record::NodeEntry;
use tessera_texts::{msg, say};

use super::view::{self, NewNode};
use crate::admin::cluster::joining;
use crate::admin::context::AdminContext;
use crate::components::problem_text;
use crate::layout::Section;

/// Maximum length of a hostname (RFC 1035, 2.3.4).
const MAX_HOST_LEN: usize = 253;

/// `GET /manage/cluster/add`: asks for the hostname, or shows the join progress of `node`.
pub(crate) async fn page(call: Call) -> Result<Reply, Failure> {
    let ctx = AdminContext::open(&call, Section::Cluster).await?;
    let Some(node) = call.params.number("node")? else { return host_form(&call, &ctx, None) };
    let (members, language) = (call.shared.node.members().await, ctx.language);
    let registry = node_registry::nodes(&*call.shared.node.store().view());
    let entry = registry.nodes.get_key_value(&node);
    let progress = match (entry.and_then(|entry| joining::card(&ctx, &members, entry, true)), entry) {
        (Some(card), _) => view::pending(node, &card),
        (None, Some((_, NodeEntry::Member(_)))) => view::joined(language, node, members.failure_tolerance),
        (None, _) => view::aborted(language, node),
    };
    let content = html! { div.work.person { header.head { h1 { (say!(language, cluster_node_node, node)) } } (progress) } };
    Ok(ctx.page(language.say(msg::cluster_new_node), &content, None))
}

/// `POST /manage/cluster/token`: creates a join token and shows it once, with the setup commands.
pub(crate) async fn invite(call: Call) -> Result<Reply, Failure> {
    let ctx = AdminContext::open(&call, Section::Cluster).await?;
    let host = call.params.text("host").unwrap_or_default().trim().to_owned();
    if !is_valid_host(&host) {
        let problem = ctx.language.say(msg::cluster_enter_valid_hostname_or);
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
    Ok(ctx.page(ctx.language.say(msg::cluster_add_node), &new.render(ctx.language, &card), None))
}

fn host_form(call: &Call, ctx: &AdminContext, problem: Option<&str>) -> Result<Reply, Failure> {
    Ok(view::host_form(
        ctx,
        call.params.text("host").unwrap_or_default(),
        call.params.number("replaces")?,
        problem,
    ))
}

/// Returns true if `text` is a hostname or IP address with an optional port. Such a value is safe to use in a shell
/// command.
fn is_valid_host(text: &str) -> bool {
    let is_allowed = |c: char| c.is_ascii_alphanumeric() || matches!(c, '.' | '-' | ':' | '[' | ']');
    (1..=MAX_HOST_LEN).contains(&text.len()) && !text.starts_with('-') && text.chars().all(is_allowed)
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
