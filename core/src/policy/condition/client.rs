//! The client column of a policy.

use std::net::{IpAddr, Ipv4Addr};

use ipnet::IpNet;
use tessera_texts::{Text, text};

use super::{Specificity, entries, split_negation};
use crate::algo::radius::nas_identifier::{NasKey, is_valid_nas_identifier};

const NAS_PREFIX: &str = "nas:";

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ClientCondition {
    matches_all: bool,
    excludes_all: bool,
    entries: Vec<Entry>,
}

/// A network, a NAS-Identifier, or both.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Entry {
    is_negated: bool,
    network: Option<IpNet>,
    nas: Option<NasKey>,
}

/// The client of a request. If neither field is known, the client column is ignored.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct RequestClient {
    pub address: Option<IpAddr>,
    pub nas: Option<NasKey>,
}

impl RequestClient {
    /// Parses the client of a simulated request, such as `192.0.2.10 nas:vpn`. Both parts are optional.
    #[must_use]
    pub fn parse(text: &str) -> Option<Self> {
        let (address, nas) = split_nas(text.trim())?;
        let address =
            if address.is_empty() { None } else { Some(address.parse::<IpAddr>().ok()?.to_canonical()) };
        Some(Self { address, nas })
    }
}

/// Splits off a trailing `nas:IDENTIFIER`. Returns `None` if the identifier is invalid.
fn split_nas(text: &str) -> Option<(&str, Option<NasKey>)> {
    let Some((address, identifier)) = text.split_once(NAS_PREFIX) else { return Some((text, None)) };
    is_valid_nas_identifier(identifier).then(|| (address.trim_end(), Some(NasKey::new(identifier))))
}

impl Entry {
    fn parse(is_negated: bool, text: &str) -> Option<Self> {
        let (address, nas) = split_nas(text)?;
        let network = if address.is_empty() && nas.is_some() { None } else { Some(parse_network(address)?) };
        Some(Self { is_negated, network, nas })
    }

    /// A simulated request without a client address matches every network that is not excluded.
    fn matches(&self, client: RequestClient) -> bool {
        let contains_client =
            |network: IpNet| client.address.map_or(!self.is_negated, |address| network.contains(&address));
        self.network.is_none_or(contains_client) && self.nas.is_none_or(|nas| client.nas == Some(nas))
    }
}

/// Parses an address, or a network with a prefix length or netmask.
fn parse_network(text: &str) -> Option<IpNet> {
    let (address, size) = match text.split_once('/') {
        Some((address, size)) => (address.trim().parse().ok()?, size.trim()),
        None => return text.parse::<IpAddr>().ok().map(|address| address.to_canonical().into()),
    };
    let network = match size.parse::<Ipv4Addr>() {
        Ok(mask) => IpNet::with_netmask(address, mask.into()),
        Err(_) if size.bytes().all(|byte| byte.is_ascii_digit()) => IpNet::new(address, size.parse().ok()?),
        Err(_) => return None,
    };
    network.ok()
}

impl ClientCondition {
    /// Parses the client column. An empty column matches nothing.
    pub fn parse(text: &str) -> Result<Self, Text> {
        let mut condition = Self::default();
        for entry in entries(text, ',') {
            let (negated, text) = split_negation(entry);
            match (negated, text) {
                (false, "*") => condition.matches_all = true,
                (true, "*") => condition.excludes_all = true,
                (_, text) => {
                    let parsed = Entry::parse(negated, text)
                        .ok_or_else(|| text!(error_client_neither_address_such, client = entry))?;
                    condition.entries.push(parsed);
                }
            }
        }
        Ok(condition)
    }

    pub(crate) fn networks(&self) -> impl Iterator<Item = IpNet> {
        self.entries.iter().filter_map(|entry| entry.network)
    }

    /// Returns false if no entry includes any address of the network.
    pub(crate) fn may_match(&self, network: &IpNet) -> bool {
        let overlaps = |other: IpNet| other.contains(network) || network.contains(&other);
        self.matches_all
            || self.entries.iter().any(|entry| !entry.is_negated && entry.network.is_none_or(overlaps))
    }

    pub(crate) fn nas_identifiers(&self) -> impl Iterator<Item = NasKey> {
        self.entries.iter().filter_map(|entry| entry.nas)
    }

    /// Returns true if the column matches every client.
    pub(crate) fn accepts_any(&self) -> bool {
        self.matches_all && !self.excludes_all && self.entries.iter().all(|entry| !entry.is_negated)
    }

    /// Matches a client. An exclusion always wins, and all networks are equally specific.
    #[must_use]
    pub fn specificity(&self, client: RequestClient) -> Option<Specificity> {
        if self.excludes_all {
            return None;
        }
        let mut class = None;
        for entry in self.entries.iter().filter(|entry| entry.matches(client)) {
            if entry.is_negated {
                return None;
            }
            class = class.max(Some(if entry.nas.is_some() {
                Specificity::NasIdentifier
            } else {
                Specificity::Exact
            }));
        }
        if self.matches_all { Some(Specificity::Wildcard) } else { class }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn check(text: &str, client: &str, expected: Option<Specificity>) {
        let condition = ClientCondition::parse(text).unwrap();
        assert_eq!(
            condition.specificity(RequestClient::parse(client).unwrap()),
            expected,
            "{text} on {client}"
        );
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
        check("*, -10.1.2.3", "10.1.2.3", None);
        check("*, -10.1.2.3", "10.1.2.4", wildcard);
        check("*, 10.1.2.4", "10.1.2.4", wildcard);
        check("*, -nas:admin", "10.1.2.3 nas:admin", None);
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
    fn nas_identifiers_match_alone_or_with_a_network() {
        let by_nas = Some(Specificity::NasIdentifier);
        check("nas:SSL VPN", "10.1.2.3 nas:ssl vpn", by_nas);
        check("nas:vpn", "10.1.2.3 nas:vpn2", None);
        check("nas:vpn", "10.1.2.3", None);
        check("nas:vpn, 10.0.0.0/8", "10.1.2.3 nas:vpn", by_nas);
        check("2001:db8::/32 nas:vpn", "2001:db8::1 nas:vpn", by_nas);
        check("10.0.0.0/8 nas:vpn", "192.0.2.1 nas:vpn", None);
        check("10.0.0.0/8 nas:vpn, -10.1.2.3", "nas:vpn", by_nas);
        check("10.0.0.0/8, -nas:admin", "10.1.2.3 nas:admin", None);
        check("10.0.0.0/8, -nas:admin", "10.1.2.3", Some(Specificity::Exact));
    }

    #[test]
    fn rejects_invalid_networks() {
        for text in [
            "10.1",
            "-",
            "nas:",
            "nas:vpn-*",
            "10.1 nas:vpn",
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
