//! `tessera cluster recover`.

use std::ops::RangeInclusive;

use tessera_client::IssuedSetupToken;
use tessera_core::decide::cluster::node_registry::NodeInvitation;
use tessera_core::decide::cluster::recover::InvitationKind;
use tessera_node::NodeConfig;
use tessera_node::membership::setup_token::SetupToken;
use tessera_node::recovery::stopped_node::{Recovery, StoppedNode, invitation_kind};

use crate::command::backup::{LATER_SEEDS_WARNING, SkipOptions, display_time, format_rfc3339};
use crate::command::prelude::*;
use crate::command::prompt;
use crate::command::server::restrict_umask;
use crate::command::setup::service;
use crate::command::setup::token::WARNING;
use crate::command::timestamp::now;

#[derive(Args, Debug)]
pub(crate) struct Recover {
    /// Configuration file of the surviving node
    #[arg(long, value_name = "FILE")]
    config: PathBuf,
    /// Confirm that all other nodes are off and will stay off; required without a terminal
    ///
    /// Without it, the command first shows the time of this node's last entry.
    #[arg(long)]
    other_nodes_are_off: bool,
    #[command(flatten)]
    skip: SkipOptions,
    /// Do not start the systemd service
    #[arg(long)]
    no_start: bool,
}

impl Recover {
    pub(super) async fn run(&self, format: Format) -> anyhow::Result<()> {
        restrict_umask();
        let config = NodeConfig::load(&self.config, std::env::vars())?;
        let ca_pem = prompt::read_text(&config.cluster.tls.ca)?;
        let node = StoppedNode::open_for_recovery(&config)?;
        if !node.is_recovered() {
            self.confirm(&node)?;
        }
        let recovery = node.recover(self.skip.advance_counters, now())?;
        let invitations: Vec<_> =
            recovery.invitations.iter().map(|issued| invitation(&config, &ca_pem, issued)).collect();
        // Print first, because the command cannot be repeated once the node is running.
        if format == Format::Text {
            let lines =
                [describe(&config, &recovery, self.skip.advance_counters), join_steps(&config, &invitations)];
            lines.iter().flatten().for_each(|line| output::line(line));
        }
        let (ready, status) = self.start(&config).await?;
        let result = json!({
            "node": config.node.id, "url": config.http.url, "ready": ready,
            "last_entry_at": recovery.kept.as_ref().map(|kept| format_rfc3339(kept.last_entry_at)),
            "old_data": recovery.kept.as_ref().map(|kept| kept.path.to_string_lossy()),
            "advanced": recovery.skipped.map(|skipped| skipped.advanced), "tokens": invitations,
        });
        output::result(format, &status, &result)
    }

    fn confirm(&self, node: &StoppedNode<'_>) -> anyhow::Result<()> {
        let last_entry = display_time(node.last_entry_at());
        if now().seconds() < node.last_entry_at().seconds() {
            output::note(&format!(
                "warning: this machine's clock is behind the last entry ({last_entry}), so used time-based OTPs may \
                 stay valid"
            ));
        }
        if let Some((first, last)) = node.first_missing_rows()?.map(RangeInclusive::into_inner) {
            output::note(&format!(
                "warning: this node lacks audit log rows {first} to {last}, which will become a gap; if another \
                 node's disk survives, export them there with `tessera audit export --config`"
            ));
        }
        if self.other_nodes_are_off {
            return Ok(());
        }
        output::note(&format!("This node's last entry is from {last_entry}. Later changes will be lost."));
        output::note(&format!(
            "Each token will skip {} OTPs; see --advance-counters.",
            self.skip.advance_counters
        ));
        for (id, address) in node.other_members() {
            output::note(&format!("Node {id} at {address} will be removed for good."));
        }
        if !prompt::is_interactive() {
            let problem =
                "make sure that all other nodes are off and stay off, then pass --other-nodes-are-off";
            return Err(usage(problem));
        }
        prompt::confirm("Are all other nodes off, and will they stay off?")
    }

    /// Starts the packaged service. Returns whether the node is known to be ready, and a status line.
    async fn start(&self, config: &NodeConfig) -> anyhow::Result<(bool, String)> {
        let is_packaged =
            Path::new("/etc/tessera/node.toml").canonicalize().ok() == Some(self.config.canonicalize()?);
        if !is_packaged || !service::has_systemd() {
            let prefix = if is_packaged { "sudo -u tessera " } else { "" };
            return Ok((
                false,
                format!("Start this node now: {prefix}tessera server --config {}", self.config.display()),
            ));
        }
        if self.no_start || !rustix::process::geteuid().is_root() {
            return Ok((false, "Start this node now: sudo systemctl start tessera".to_owned()));
        }
        let problem = "the cluster is recovered, but the node is not ready (see `journalctl -u tessera`)";
        service::start(config).context(problem)?;
        let is_local = config.http.listen.ip().is_unspecified() && !config.http.proxy_protocol;
        if !is_local || invitation_kind(config) != InvitationKind::SetupToken {
            return Ok((false, format!("The service is starting; check {}/readyz", config.http.url)));
        }
        service::wait_until_ready(config).await.context(problem)?;
        Ok((true, format!("Node {} is ready at {}", config.node.id, config.http.url)))
    }
}

pub(super) fn describe(config: &NodeConfig, recovery: &Recovery, otps_skipped: u64) -> Vec<String> {
    let mut lines =
        vec![format!("Node {} is recovered, and is the only member of its cluster.", config.node.id)];
    if let Some(kept) = &recovery.kept {
        let time = display_time(kept.last_entry_at);
        lines.push(format!("Its last entry was from {time}. Repeat later changes, above all revocations."));
        lines.push(LATER_SEEDS_WARNING.to_owned());
        lines.push(format!("The old data is kept in {}", kept.path.display()));
    }
    let Some(skipped) = recovery.skipped else {
        lines.push(
            "An earlier run has already advanced the tokens, so --advance-counters had no effect.".to_owned(),
        );
        return lines;
    };
    lines.push(format!(
        "{} tokens advanced by {otps_skipped} OTPs, or to the next time step.",
        skipped.advanced
    ));
    if skipped.code_lists > 0 {
        lines.push(format!(
            "{} sets of recovery codes have ended; their owners need new ones.",
            skipped.code_lists
        ));
    }
    if skipped.unusable > 0 {
        lines.push(format!("{} unusable tokens could not be advanced.", skipped.unusable));
    }
    lines
}

fn invitation(config: &NodeConfig, ca_pem: &str, issued: &NodeInvitation) -> IssuedSetupToken {
    let (token, address) = match invitation_kind(config) {
        InvitationKind::SetupToken => {
            (SetupToken::new(issued.token.clone(), ca_pem).expose(), config.direct_http_address())
        }
        InvitationKind::JoinToken => {
            (issued.token.expose().to_owned(), config.cluster.advertised_address.clone())
        }
    };
    IssuedSetupToken {
        node: issued.node,
        token: Secret::new(token),
        expires: issued.expires_at.seconds(),
        address,
    }
}

fn join_steps(config: &NodeConfig, invitations: &[IssuedSetupToken]) -> Vec<String> {
    let is_setup = invitation_kind(config) == InvitationKind::SetupToken;
    let mut lines = vec![String::new()];
    if invitations.is_empty() {
        let command = if is_setup { "setup" } else { "cluster" };
        lines.push(format!("To add nodes, log in and run `tessera {command} token`."));
    } else if is_setup {
        lines.push(
            "Within an hour of the recovery, run one of these commands on each new machine:".to_owned(),
        );
        lines.extend(invitations.iter().map(|invitation| format!("  {}", invitation.command())));
        lines.extend(config.key_wrap.iter().map(|_| "Add --key-wrap FILE to each command.".to_owned()));
        lines.push(WARNING.to_owned());
    } else {
        lines.push("Within an hour of the recovery, add new nodes with empty data directories.".to_owned());
        for IssuedSetupToken { node, token, address, .. } in invitations {
            let token = token.expose();
            lines.push(format!("With `id = {node}` and no `members` in its configuration:"));
            lines.push(format!(
                "  tessera cert node --cluster-id {} --node-id {node} --host HOST --ca cluster-ca.pem \
                 --ca-key cluster-ca-key.pem --out node.pem --key-out node-key.pem",
                config.cluster.id
            ));
            lines.push(format!("  tessera cluster join --config node.toml --peer {address} --token {token}"));
        }
    }
    lines.push(String::new());
    lines
}
