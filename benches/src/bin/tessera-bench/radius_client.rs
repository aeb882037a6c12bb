//! A minimal RADIUS client for sending logins.

use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr};
use std::time::Duration;

use tessera_client::{Client, Secret, SetRadiusClient};
use tessera_core::algo::radius::dictionary::USER_NAME;
use tessera_core::algo::radius::{
    ACCESS_ACCEPT, ACCESS_REJECT, ACCESS_REQUEST, PACKET_MAX, Packet, PacketBuilder, Signature,
};
use tokio::net::UdpSocket;
use tokio::time::timeout;

use crate::plan::Outcome;
use crate::verdict::Verdict;

/// The name under which the load generator registers as a RADIUS client.
pub(crate) const CLIENT_NAME: &str = "tessera-bench";

/// Registers this machine as a RADIUS client, and returns the shared secret.
pub(crate) async fn register(admin: &Client, node: SocketAddr) -> anyhow::Result<Secret> {
    let secret = Secret::new(format!("{:032x}", u128::from_le_bytes(random()?)));
    let address = Some(vec![connect(node).await?.local_addr()?.ip().to_string()]);
    let change = SetRadiusClient {
        name: CLIENT_NAME.to_owned(),
        address,
        secret: Some(secret.clone()),
        ..SetRadiusClient::default()
    };
    admin.run(&change).await?;
    Ok(secret)
}

async fn connect(node: SocketAddr) -> std::io::Result<UdpSocket> {
    let any = if node.is_ipv4() { Ipv4Addr::UNSPECIFIED.into() } else { Ipv6Addr::UNSPECIFIED.into() };
    let socket = UdpSocket::bind(SocketAddr::new(any, 0)).await?;
    socket.connect(node).await?;
    Ok(socket)
}

fn random() -> anyhow::Result<[u8; 16]> {
    let mut bytes = [0; 16];
    getrandom::fill(&mut bytes).map_err(|error| anyhow::anyhow!("failed to get random bytes: {error}"))?;
    Ok(bytes)
}

/// A socket that connects a simulated client to a node.
pub(crate) struct RadiusSocket {
    socket: UdpSocket,
    secret: Secret,
    identifier: u8,
    buffer: Vec<u8>,
}

impl RadiusSocket {
    pub(crate) async fn open(node: SocketAddr, secret: &Secret) -> anyhow::Result<Self> {
        Ok(Self {
            socket: connect(node).await?,
            secret: secret.clone(),
            identifier: 0,
            buffer: vec![0; PACKET_MAX],
        })
    }

    /// Sends a login without retransmission, and waits for a correctly signed reply.
    pub(crate) async fn check(&mut self, user: &str, otp: &str, limit: Duration) -> Outcome {
        let verdict = timeout(limit, self.exchange(user, otp)).await.ok().and_then(Result::ok);
        verdict.map_or(Outcome::Unknown, Outcome::Verdict)
    }

    async fn exchange(&mut self, user: &str, otp: &str) -> anyhow::Result<Verdict> {
        let (authenticator, secret) = (random()?, self.secret.expose().as_bytes());
        self.identifier = self.identifier.wrapping_add(1);
        let mut request = PacketBuilder::new(ACCESS_REQUEST, self.identifier, authenticator, secret);
        request.add(USER_NAME, user.as_bytes())?;
        request.add_password(otp.as_bytes())?;
        self.socket.send(&request.finish()).await?;
        loop {
            let length = self.socket.recv(&mut self.buffer).await?;
            let reply = self.buffer.get(..length).and_then(Packet::read);
            match reply
                .filter(|reply| reply.signature(&authenticator, secret) == Signature::Valid)
                .map(|reply| reply.code)
            {
                Some(ACCESS_ACCEPT) => return Ok(Verdict::Accepted),
                Some(ACCESS_REJECT) => return Ok(Verdict::Refused),
                Some(_) => return Ok(Verdict::Unreadable),
                // A late reply to an earlier request.
                None => {}
            }
        }
    }
}
