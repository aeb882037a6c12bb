//! What each node tells the others about itself, so that any node can report on the whole cluster.

pub(crate) mod certificate_expiry;
pub(crate) mod disk_and_clock;
pub(crate) mod faults;

use std::collections::BTreeMap;
use std::net::SocketAddr;

use data_encoding::{BASE64URL_NOPAD, HEXLOWER};
use parking_lot::Mutex;
use tessera_core::secret::hmac_sha256;
use tessera_raft::cluster::NodeStatus;

use crate::config::HttpSection;

/// Returns the value of the word `name=value`.
pub(crate) fn value<'a>(announcement: &'a str, name: &str) -> Option<&'a str> {
    announcement.split_whitespace().find_map(|word| word.strip_prefix(name)?.strip_prefix('='))
}

/// Formats the node's name for the announcement sent to peers. The name is encoded because spaces separate the fields
/// of an announcement.
pub(crate) fn name_word(name: &str) -> String {
    format!("name={}", BASE64URL_NOPAD.encode(name.as_bytes()))
}

fn parse_name(text: &str) -> Option<String> {
    let encoded = value(text, "name")?;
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
            parse_name(&member.announcement)
                .or_else(|| known.get(&member.id).cloned())
                .unwrap_or_else(|| short_host(&member.raft_addr))
        };
        *known = members.iter().map(|member| (member.id, name(member))).collect();
        known.clone()
    }
}

/// Announces the `[http]` keys that must be equal, so that the doctor can compare them.
///
/// Returns one word for each key: `http.KEY=<hash of its value>`. A list of proxies can be long.
pub(crate) fn shared_key_words(http: &HttpSection) -> String {
    let words = http.shared_keys().map(|(key, value)| {
        let hash = hmac_sha256(b"shared key", &[value.unwrap_or_default().to_string().as_bytes()]);
        format!("http.{key}={}", HEXLOWER.encode(&hash[..8]))
    });
    words.join(" ")
}

pub(crate) fn parse_shared_keys(text: &str) -> BTreeMap<String, String> {
    let words = text.split_whitespace().filter(|word| word.starts_with("http."));
    words
        .filter_map(|word| word.split_once('='))
        .map(|(key, hash)| (key.to_owned(), hash.to_owned()))
        .collect()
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
            assert_eq!(name(format!("keys=1:ab {} clock=0", name_word("Köln rack 2"))), "Köln rack 2");
            assert_eq!(name(String::new()), "Köln rack 2");
        }
    }
}
