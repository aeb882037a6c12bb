//! Reports the node's state to systemd, as `sd_notify(3)` describes.
//!
//! `systemctl start` returns at `READY=1`. That waits until the node has caught up, so that a rolling restart keeps its
//! quorum. It cannot wait for a quorum to exist, because the next node may be started only after the command returns.

use std::ffi::OsStr;
use std::io;
use std::os::unix::net::{SocketAddr, UnixDatagram};
use std::time::Duration;

use tessera_node::ticks::{TICK, next_tick};
use tessera_node::{Node, NotReady};
use tokio::time::Instant;

/// How often readiness is checked while `systemctl start` waits.
const STARTUP_INTERVAL: Duration = Duration::from_millis(250);
/// How long to wait for something that may need another node or an operator. A leader contacts every member at least
/// once a second.
const BLOCKED_TIMEOUT: Duration = Duration::from_secs(3);
/// A node that cannot catch up must not block the boot or a package upgrade forever.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(300);

/// Announces the end of startup, and keeps the line in `systemctl status` current. Does nothing outside systemd.
pub(super) async fn report_state(node: Node) {
    let Some(socket) = std::env::var_os("NOTIFY_SOCKET").filter(|name| !name.is_empty()) else { return };
    let (start, mut last_progress) = (Instant::now(), Instant::now());
    let (mut has_started, mut last_message) = (false, String::new());
    loop {
        let readiness = node.readiness();
        has_started = has_started
            || match &readiness {
                Ok(()) => true,
                Err(NotReady::Failed(_) | NotReady::Stopping) => false,
                Err(reason) if is_catching_up(&node, reason).await => {
                    last_progress = Instant::now();
                    start.elapsed() >= CATCH_UP_TIMEOUT
                }
                Err(_) => last_progress.elapsed() >= BLOCKED_TIMEOUT,
            };
        let status = readiness.map_or_else(|reason| format!("not ready: {reason}"), |()| "ready".to_owned());
        let message =
            format!("STATUS={}\n{}", status.replace('\n', " "), if has_started { "READY=1\n" } else { "" });
        if message != last_message
            && let Err(error) = send(&socket, &message).await
        {
            tracing::warn!(%error, "failed to notify systemd");
        }
        last_message = message;
        next_tick(if has_started { TICK } else { STARTUP_INTERVAL }).await;
    }
}

/// Returns true if the nodes that are running now suffice to make this voter ready.
async fn is_catching_up(node: &Node, reason: &NotReady) -> bool {
    match reason {
        NotReady::BehindLeader | NotReady::Bootstrapping | NotReady::Converting | NotReady::DiskStalled => {
            true
        }
        NotReady::NoLeader => {
            let mut voters = node.store().cluster_status().await;
            voters.retain(|member| member.voter);
            voters.iter().filter(|voter| voter.role.is_some()).count() > voters.len() / 2
        }
        NotReady::Stopping
        | NotReady::Leaving
        | NotReady::NoCluster
        | NotReady::NotVoter
        | NotReady::Quarantined
        | NotReady::NoClusterTime
        | NotReady::OldCluster
        | NotReady::Failed(_) => false,
    }
}

async fn send(name: &OsStr, message: &str) -> io::Result<()> {
    let socket = UnixDatagram::unbound()?;
    socket.connect_addr(&address(name)?)?;
    socket.set_nonblocking(true)?;
    tokio::net::UnixDatagram::from_std(socket)?.send(message.as_bytes()).await.map(drop)
}

fn address(name: &OsStr) -> io::Result<SocketAddr> {
    #[cfg(target_os = "linux")]
    if let Some(name) = name.as_encoded_bytes().strip_prefix(b"@") {
        return <SocketAddr as std::os::linux::net::SocketAddrExt>::from_abstract_name(name);
    }
    SocketAddr::from_pathname(name)
}
