//! `tessera cluster`: manage cluster membership.
//!
//! `init`, `join` and `recover` run on a node's machine and use its data directory; the other commands are clients
//! of `/cluster`. A command that changes the membership waits for the change to complete and reports progress
//! on standard error. Interrupting the command does not cancel the change.

#[cfg(feature = "server")]
mod bootstrap_marker;
#[cfg(feature = "server")]
mod init_and_join;
mod join_token;
mod maintenance;
mod progress;
#[cfg(feature = "server")]
mod provision;
#[cfg(feature = "server")]
mod recover;
mod remove_and_transfer;
mod shrink;
mod status;

use clap::Subcommand;
use tessera_client::IssueJoinToken;

use super::connection::{Connection, block_on};

#[derive(Debug, Subcommand)]
pub(crate) enum Cluster {
    /// Bootstrap a new cluster on this node.
    ///
    /// The command waits by polling the node's URL, so pass `--ca` if a private CA signed its HTTPS certificate.
    #[command(after_help = "Example:\n  tessera cluster init --config /etc/tessera/node.toml\n\n\
        Run this on the node's machine while its data directory is empty. You can start the server before \
        or afterwards. With `bootstrap = true` in its configuration, a node bootstraps automatically.")]
    #[cfg(feature = "server")]
    Init(init_and_join::Init),
    /// Reserve a node ID and create a one-time join token.
    ///
    /// The ID is used up even if no node joins. The token is valid for at most a week, is stored only as a hash, and
    /// works only together with that node's certificate.
    #[command(
        after_help = "Examples:\n  tessera cluster token\n  tessera cluster token --lifetime 86400 --json\n\n\
        Node IDs are never reused. The node's certificate must contain the ID: `tessera cert node \
        --node-id ID`."
    )]
    Token(IssueJoinToken),
    /// Join this node to an existing cluster.
    ///
    /// The command waits by polling the node's URL, so pass `--ca` if a private CA signed its HTTPS certificate.
    #[command(
        after_help = "Example:\n  tessera cluster join --config /etc/tessera/node.toml --token TOKEN \\\n    \
        --url https://otp1.example.com:7480 --user admin --password -\n\n\
        Run this on the node's machine while its data directory is empty. You can start the server before \
        or afterwards. The cluster's addresses come from --peer, from the configuration, or from a server \
        (--url or the saved session)."
    )]
    #[cfg(feature = "server")]
    Join(init_and_join::Join),
    /// Provision this machine unattended with a node ID, certificate and join token.
    ///
    /// Give every machine the same `cluster.join` list. Only this command needs the CA's key and an administrator's
    /// login; the server needs neither. Each run renews the node certificate. The data of a removed node is moved
    /// aside to a directory ending in `.removed`.
    ///
    /// If all machines lose their disks at once, they create a new, empty cluster unless you use `--mark`.
    #[command(after_help = "Example:\n  tessera cluster provision --config /etc/tessera/node.toml \\\n    \
        --ca-key cluster-ca-key.pem --url https://otp.example.com \\\n    --user admin --password -\n\n\
        Run this before every server start, from an init container or a systemd unit. A machine that holds \
        a member's data keeps its node ID. Any other machine joins as a new node and replaces the node that \
        had its address. The first machine in `cluster.join` bootstraps the cluster once all the others \
        have confirmed that they have no data either.")]
    #[cfg(feature = "server")]
    Provision(provision::Provision),
    /// Turn this stopped node into a cluster of one, after the quorum is lost for good.
    ///
    /// Uses every entry in the node's log, including those that it did not know to be committed. Later changes are
    /// lost, so repeat any revocations. The cluster ID, certificates, audit log, API keys and users' sessions and links
    /// stay valid. Administrators' sessions, open challenges and unused join tokens end.
    ///
    /// The other nodes can never rejoin with their data. Keep them off: a majority of them would still accept OTPs that
    /// have been used here. The command fails if one of them answers, or if this node has diverged or was removed.
    ///
    /// The old log and snapshots are kept in `before-recovery-N` in the data directory. Delete that once the cluster is
    /// complete again. After an interruption, run the command again. Until another node has joined, repeating it only
    /// prints the join commands again.
    #[command(after_help = "Example:\n  sudo systemctl stop tessera\n  \
        sudo tessera cluster recover --config /etc/tessera/node.toml\n\n\
        With that configuration file, the command also starts the service. --json prints `node`, `url`, `ready`, \
        `last_entry_at`, `old_data`, `advanced` and `tokens`.")]
    #[cfg(feature = "server")]
    Recover(recover::Recover),
    /// Remove all nodes except those at the given addresses, one at a time.
    #[command(after_help = "Example:\n  tessera cluster shrink --keep otp1:7580,otp2:7580,otp3:7580\n\n\
        Each node drains its clients before it leaves. No node is removed if the cluster would lose quorum.")]
    Shrink(shrink::Shrink),
    /// Remove a node permanently.
    ///
    /// If another node fails after the removal was accepted, the leader waits until it is safe to continue.
    /// `tessera cluster status` shows the reason.
    #[command(after_help = "Example:\n  tessera cluster remove 3\n\n\
        If the node is the leader, it steps down first. The command fails if the remaining reachable nodes would not \
        form a quorum. The removed node shuts down; its ID and data directory cannot be reused.")]
    Remove(remove_and_transfer::Remove),
    /// Replace a running or failed node with a new one.
    #[command(after_help = "Example:\n  tessera cluster replace 3\n\n\
        Prints the new node's ID and join token, then waits until the new node has joined and the old one \
        is removed. Also use this to recover a node that lost its data. With --json the command does not \
        wait.")]
    Replace(join_token::Replace),
    /// Transfer leadership to another node.
    ///
    /// Requests wait during the transfer and do not fail.
    #[command(
        after_help = "Examples:\n  tessera cluster transfer-leadership\n  tessera cluster transfer-leadership 2"
    )]
    TransferLeadership(remove_and_transfer::TransferLeadership),
    /// Show each node's role, term and log position, and the cluster's failure tolerance.
    ///
    /// NAME is the node's `node.name`, or its host until it has reported one. LAST is the newest entry in its log,
    /// APPLIED the newest in its state, LAG how far it is behind, and LEVEL the format level that it supports. STATE
    /// shows whether it matched the other nodes at the last checkpoint (`-` before the first).
    ///
    /// Without quorum, the command works only with a saved session, because logging in needs quorum.
    ///
    /// Also warns about full or stalled disks, wrong clocks, diverged nodes, and a zone with half of the voters or
    /// more. The zones of unreachable nodes are not counted.
    #[command(after_help = "Examples:\n  tessera cluster status\n  tessera cluster status --json")]
    Status(status::Status),
    /// Compare the state of all nodes; exit with 1 if they differ, or 3 if one is unreachable.
    #[command(after_help = "Examples:\n  tessera cluster compare\n  tessera cluster compare --json")]
    Compare,
    /// Take a snapshot on one node or on all nodes.
    ///
    /// Nodes take snapshots automatically. A manual one shortens the log before a restart or a join.
    #[command(after_help = "Examples:\n  tessera cluster snapshot\n  tessera cluster snapshot 2")]
    Snapshot(maintenance::Snapshot),
    /// Drain a node, remove it permanently and shut it down.
    #[command(
        after_help = "Examples:\n  tessera cluster leave 3\n  tessera cluster leave --url https://otp3.example.com:7480"
    )]
    Leave(remove_and_transfer::Leave),
}

impl Cluster {
    pub(super) fn run(self, connection: &Connection) -> anyhow::Result<()> {
        match self {
            #[cfg(feature = "server")]
            Self::Init(init) => block_on(init.run(connection)),
            Self::Token(token) => connection.run(token, join_token::issue),
            #[cfg(feature = "server")]
            Self::Join(join) => block_on(join.run(connection)),
            #[cfg(feature = "server")]
            Self::Provision(provision) => block_on(provision.run(connection)),
            #[cfg(feature = "server")]
            Self::Recover(recover) => block_on(recover.run(connection.format())),
            Self::Shrink(shrink) => block_on(shrink.run(connection)),
            Self::Remove(remove) => connection.run(remove, remove_and_transfer::Remove::run),
            Self::Replace(replace) => connection.run(replace, join_token::Replace::run),
            Self::TransferLeadership(transfer) => {
                connection.run(transfer, remove_and_transfer::TransferLeadership::run)
            }
            Self::Status(status) => connection.run(status, status::Status::run),
            Self::Compare => block_on(maintenance::compare(connection)),
            Self::Snapshot(snapshot) => block_on(snapshot.run(connection)),
            Self::Leave(leave) => block_on(leave.run(connection)),
        }
    }
}
