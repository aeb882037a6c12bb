//! Takes each connector down and makes it slow. Everything that depends on it must say so, and count no guess.
//!
//! Add a case for each new caller of a connector.

mod cloud;
mod directory;
mod passwords;
mod resolvers;
mod services;

use std::sync::Arc;

use serde_json::Value;
use tessera_api::{ApiSettings, Limits};
use tessera_core::context::{Context, Request};
use tessera_core::decision::Stop;
use tessera_core::decision::facts::Caller;
use tessera_core::record::{Key, Parameter, RealmV1, Record, ResolverKind, ResolverV1, TokenV1};
use tessera_core::resolver::resolver_name::{ADMIN_REALM, LOCAL_ADMIN_RESOLVER, spec};
use tessera_core::user::Owner;
use tokio::net::{TcpListener, TcpSocket, UdpSocket};

use crate::server::{Admin, Server, TestResponse};

/// The number of guesses after which a client or user is throttled.
const GUESSES_MAX: u64 = 3;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Fault {
    /// Connections are refused.
    Down,
    /// Connections succeed, but no answer comes.
    Slow,
}

/// A local server with a fault. It holds its ports, so that no other test gets them.
struct FaultyServer {
    tcp_port: u16,
    udp_port: u16,
    _sockets: (Option<TcpSocket>, Option<TcpListener>, UdpSocket),
}

impl FaultyServer {
    async fn start(fault: Fault) -> Self {
        let (tcp, udp) = (TcpSocket::new_v4().unwrap(), UdpSocket::bind("127.0.0.1:0").await.unwrap());
        tcp.bind("127.0.0.1:0".parse().unwrap()).unwrap();
        let (tcp_port, udp_port) = (tcp.local_addr().unwrap().port(), udp.local_addr().unwrap().port());
        let sockets = match fault {
            Fault::Down => {
                // A connected socket refuses the packets of all other senders.
                udp.connect(udp.local_addr().unwrap()).await.unwrap();
                (Some(tcp), None, udp)
            }
            Fault::Slow => (None, Some(tcp.listen(1024).unwrap()), udp),
        };
        Self { tcp_port, udp_port, _sockets: sockets }
    }
}

async fn start_node() -> Server {
    let limits =
        Limits { client_refusals: GUESSES_MAX, refusals_per_user: GUESSES_MAX, trusted_networks: Vec::new() };
    Server::start_with_settings(ApiSettings { limits, serves_privacyidea: true, ..ApiSettings::default() })
        .await
}

/// Stores the resolver `dir` for the realm `corp` and for administrators, without contacting it. Each user `uN` gets
/// the token `TN`, and `T0` has the test seed.
struct AddDirectory {
    kind: ResolverKind,
    parameters: Value,
    owners: usize,
}

impl Request for AddDirectory {
    type Reply = ();

    fn decide(&self, cx: &mut Context<'_>) -> Result<(), Stop> {
        let plain = |(name, value): (&String, &Value)| {
            (name.as_str().into(), Parameter::Plain(value.as_str().unwrap().into()))
        };
        let parameters = self.parameters.as_object().unwrap().iter().map(plain).collect();
        let definition = ResolverV1 { kind: self.kind, parameters, readonly: false };
        cx.view.put(Key::Resolver("dir".into()), Record::Resolver(Arc::new(definition)));
        let (dir, local) = (spec(self.kind, "dir"), spec(ResolverKind::Sql, LOCAL_ADMIN_RESOLVER));
        for (realm, resolvers) in [("corp", vec![dir.clone()]), (ADMIN_REALM, vec![local, dir.clone()])] {
            cx.view.put(Key::Realm(realm.into()), Record::Realm(Arc::new(RealmV1 { resolvers })));
        }
        let template = cx.view.token(&"T0".into()).unwrap();
        for number in 0..self.owners {
            let owner = Some(Owner { resolver: dir.clone(), user_id: format!("u{number}").as_str().into() });
            let seed = template.seed.clone().filter(|_| number == 0);
            let token = TokenV1 { owner, seed, realms: vec!["corp".into()], ..TokenV1::clone(&template) };
            cx.view.put(Key::Token(format!("T{number}").as_str().into()), Record::Token(Arc::new(token)));
        }
        Ok(())
    }
}

impl AddDirectory {
    async fn run(self, server: &Server) -> Admin<'_> {
        let admin = server.admin_with_realm().await;
        admin.enroll("T0", "pin=pin").await;
        set_policy(&admin, "authorization", "*", "detail_on_fail").await;
        server.node.run(self, Caller::default()).await.unwrap().unwrap();
        admin
    }
}

fn encode(text: &str) -> String {
    form_urlencoded::byte_serialize(text.as_bytes()).collect()
}

async fn set_policy(admin: &Admin<'_>, scope: &str, user: &str, action: &str) {
    let name = format!("{scope}_{}", user.replace('*', "all"));
    let form = format!("name={name}&scope={scope}&realm=*&user={user}&action={}", encode(action));
    admin.post("/system/setPolicy", &form).await.value();
}

async fn fail_count(admin: &Admin<'_>, serial: &str) -> Value {
    admin.get(&format!("/admin/show?serial={serial}")).await.value()["data"][0]["LinOtp.FailCount"].clone()
}

/// Describes what is wrong with a reply that should have this status and report an outage with this text.
fn mismatch(call: &str, reply: &TestResponse, status: u16, expected: &str) -> Option<String> {
    let text = reply.text();
    let is_false = ["/:no user info:/", "User not found", "not found in", "Incorrect", "No problems"]
        .iter()
        .any(|claim| text.contains(claim));
    let content = text.split_once("<main").map_or(text.as_str(), |(_, main)| main);
    (reply.status != status || !text.contains(expected) || is_false).then(|| {
        format!("{call}: expected {status} with '{expected}', got {}: {content:.900}\n", reply.status)
    })
}
