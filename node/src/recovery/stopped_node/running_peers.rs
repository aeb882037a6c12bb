//! Looks for members that are still running. Silence proves nothing, so the operator has to confirm it too.

use std::collections::BTreeMap;
use std::error::Error;
use std::net::{TcpStream, ToSocketAddrs as _};
use std::sync::{Arc, mpsc};
use std::time::Duration;

use rustls::{ClientConfig, ClientConnection, RootCertStore};
use tessera_connectors::crypto_provider;
use tessera_raft::cluster::Member;

use super::StoppedNodeError;
use crate::certificates;
use crate::config::NodeConfig;

const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);
/// Also covers name resolution, whose servers may have been lost too.
const TOTAL_TIMEOUT: Duration = Duration::from_secs(5);

/// Fails if a member's address answers with that member's certificate.
pub(super) fn ensure_none(
    config: &NodeConfig,
    members: BTreeMap<u64, Member>,
) -> Result<(), StoppedNodeError> {
    let roots = certificates::load_client_cas(&config.cluster.tls.ca)?;
    let (sender, running) = mpsc::channel();
    for (node, Member { raft_addr: address, .. }) in members {
        let (name, roots, sender) =
            (certificates::node_name(&config.cluster.id, node), roots.clone(), sender.clone());
        std::thread::spawn(move || {
            if handshake(&address, name, roots).is_ok() {
                // Only the first answer is awaited.
                let _ = sender.send(StoppedNodeError::PeerRunning { node, address });
            }
        });
    }
    drop(sender);
    running.recv_timeout(TOTAL_TIMEOUT).map_or(Ok(()), Err)
}

/// With TLS 1.3, the server proves its name before it rejects a client without a certificate.
fn handshake(address: &str, name: String, roots: RootCertStore) -> Result<(), Box<dyn Error>> {
    let connect = |address| TcpStream::connect_timeout(&address, CONNECT_TIMEOUT).ok();
    let mut stream = address.to_socket_addrs()?.find_map(connect).ok_or("failed to connect")?;
    stream.set_read_timeout(Some(TOTAL_TIMEOUT))?;
    let config = ClientConfig::builder_with_provider(crypto_provider())
        .with_protocol_versions(&[&rustls::version::TLS13])?
        .with_root_certificates(roots)
        .with_no_client_auth();
    let mut connection = ClientConnection::new(Arc::new(config), name.try_into()?)?;
    let result = connection.complete_io(&mut stream);
    if connection.is_handshaking() {
        Err(result.err().map_or_else(|| "timed out".into(), Into::into))
    } else {
        Ok(())
    }
}
