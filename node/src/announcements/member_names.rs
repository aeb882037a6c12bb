//! Every node announces its `node.name`, so that any node can show the names of all members.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use data_encoding::BASE64URL_NOPAD;
use parking_lot::Mutex;
use tessera_raft::cluster::NodeStatus;

/// Formats the node's name for the announcement sent to peers. The name is encoded because spaces separate the fields
/// of an announcement.
pub(crate) fn announcement(name: &str) -> String {
    format!("name={}", BASE64URL_NOPAD.encode(name.as_bytes()))
}

fn parse_announcement(text: &str) -> Option<String> {
    let encoded = super::value(text, "name")?;
    String::from_utf8(BASE64URL_NOPAD.decode(encoded.as_bytes()).ok()?).ok()
}

/// Returns the IP address, or the first label of the host name.
fn short_host(address: &str) -> String {
    match address.parse::<SocketAddr>() {
        Ok(address) => address.ip().to_string(),
        Err(_) => address.split(['.', ':']).next().unwrap_or_default().to_owned(),
    }
}

/// The last known name of each member.
#[derive(Debug, Default)]
pub(crate) struct MemberNames(Mutex<BTreeMap<u64, String>>);

impl MemberNames {
    /// Records and returns the members' names. A member that has never announced a name is identified by its address.
    pub(crate) fn update(&self, members: &[NodeStatus]) -> BTreeMap<u64, String> {
        let mut known = self.0.lock();
        let name = |member: &NodeStatus| {
            parse_announcement(&member.announcement)
                .or_else(|| known.get(&member.id).cloned())
                .unwrap_or_else(|| short_host(&member.raft_addr))
        };
        *known = members.iter().map(|member| (member.id, name(member))).collect();
        known.clone()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_announced_name_replaces_the_host_and_is_remembered() {
        for (address, host) in [
            ("otp-0.otp-nodes.login.svc:7580", "otp-0"),
            ("otp1:7580", "otp1"),
            ("192.0.2.1:7580", "192.0.2.1"),
            ("[2001:db8::1]:7580", "2001:db8::1"),
        ] {
            let names = MemberNames::default();
            let name = |announcement: String| {
                let member = NodeStatus {
                    id: 1,
                    raft_addr: address.to_owned(),
                    announcement,
                    ..NodeStatus::default()
                };
                names.update(&[member]).remove(&1).unwrap()
            };
            assert_eq!(name("keys=1:ab".to_owned()), host);
            assert_eq!(name(format!("keys=1:ab {} clock=0", announcement("Köln rack 2"))), "Köln rack 2");
            assert_eq!(name(String::new()), "Köln rack 2");
        }
    }
}
