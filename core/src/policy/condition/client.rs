//! The client column of a policy.

use std::net::{IpAddr, Ipv4Addr};

use ipnet::IpNet;

use super::{Specificity, entries, split_negation};

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ClientCondition {
    matches_all: bool,
    excludes_all: bool,
    networks: Vec<(bool, IpNet)>,
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "'{0}' is neither an address such as 10.1.2.3 nor a network such as 10.0.0.0/8, 10.0.0.0/255.0.0.0 or 2001:db8::/32"
)]
pub struct InvalidClient(Box<str>);

/// Parses an address, or a network with a prefix length or netmask.
fn network(text: &str) -> Option<IpNet> {
    let (address, size) = match text.split_once('/') {
        Some((address, size)) => (address.trim().parse().ok()?, size.trim()),
        None => return text.parse::<IpAddr>().ok().map(IpNet::from),
    };
    let network = match size.parse::<Ipv4Addr>() {
        Ok(mask) => IpNet::with_netmask(address, mask.into()),
        Err(_) if size.bytes().all(|byte| byte.is_ascii_digit()) => IpNet::new(address, size.parse().ok()?),
        Err(_) => return None,
    };
    network.ok()
}

impl ClientCondition {
    /// Parses the column; an empty one matches nothing.
    pub fn parse(text: &str) -> Result<Self, InvalidClient> {
        let mut condition = Self::default();
        for entry in entries(text, ',') {
            let (negated, text) = split_negation(entry);
            match (negated, text) {
                (false, "*") => condition.matches_all = true,
                (true, "*") => condition.excludes_all = true,
                (_, text) => {
                    let network = network(text).ok_or_else(|| InvalidClient(entry.into()))?;
                    condition.networks.push((negated, network));
                }
            }
        }
        Ok(condition)
    }

    /// Matches a client address. A `*` takes priority over exclusions, and all networks are equally specific.
    #[must_use]
    pub fn specificity(&self, client: IpAddr) -> Option<Specificity> {
        if self.matches_all {
            return Some(Specificity::Wildcard);
        }
        if self.excludes_all {
            return None;
        }
        let mut class = None;
        for (negated, network) in &self.networks {
            if !network.contains(&client) {
                continue;
            }
            if *negated {
                return None;
            }
            class = Some(Specificity::Exact);
        }
        class
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn check(text: &str, client: &str, expected: Option<Specificity>) {
        let condition = ClientCondition::parse(text).unwrap();
        assert_eq!(condition.specificity(client.parse().unwrap()), expected, "{text} on {client}");
    }

    #[test]
    fn clients_match_by_address_or_network_unless_excluded() {
        let (exact, wildcard) = (Some(Specificity::Exact), Some(Specificity::Wildcard));
        let networks = "192.168.0.0/16, -192.168.17.15, !192.168.16.0/24";
        check(networks, "192.168.12.13", exact);
        check(networks, "192.168.17.15", None);
        check(networks, "192.168.16.152", None);
        check(networks, "127.0.0.1", None);
        check("-10.1.2.3, 10.0.0.0/8", "10.1.2.3", None);
        check("10.0.0.0/8, -10.1.2.3", "10.1.2.3", None);
        check("*, -10.1.2.3", "10.1.2.3", wildcard);
        check("-10.1.2.3", "10.1.2.4", None);
        check("-*", "10.1.2.4", None);
        check("10.1.2.4, -*", "10.1.2.4", None);
        check("", "10.1.2.4", None);
        for network in ["10.0.0.7/8", "0.0.0.0/0", "10.0.0.0/255.0.0.0", "10.1.2.3", "10.1.2.3/32"] {
            check(network, "10.1.2.3", exact);
        }
        check("10.1.2.2", "10.1.2.3", None);
        check("10.1.2.3/31", "10.1.2.2", exact);
        check("2001:db8::/32", "2001:db8:1::7", exact);
        check("2001:db8::/32", "2001:db9::7", None);
        check("::/0", "10.1.2.3", None);
        check("0.0.0.0/0", "::1", None);
        check("::1", "::1", exact);
    }

    #[test]
    fn rejects_invalid_networks() {
        for text in [
            "10.1",
            "10.*",
            "10.1.2.1-10.1.2.9",
            "vpn.example.org",
            "10.0.0.0/33",
            "10.0.0.0/",
            "10.0.0.0/+8",
            "10.0.0.0/255.0.255.0",
            "2001:db8::/129",
            "2001:db8::/ffff::",
            "- 10.1.2.3",
            "10.1.2.3 10.1.2.4",
        ] {
            assert!(ClientCondition::parse(text).is_err(), "{text}");
        }
    }
}
