//! Determines the client's address from the socket or from a trusted proxy's headers.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};
use std::str::FromStr;

use http::HeaderMap;
use http::header::{FORWARDED, HeaderName};
use ipnet::IpNet;
use tessera_core::decision::facts::{ClientKind, NO_ADDRESS};
use tessera_core::settings::{Settings, parse_address};

static X_FORWARDED_FOR: HeaderName = HeaderName::from_static("x-forwarded-for");
const OTHER_FORWARDING_HEADERS: [&str; 6] =
    ["forwarded", "via", "x-real-ip", "x-client-ip", "true-client-ip", "cf-connecting-ip"];

/// An address or a network in CIDR form.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Network(IpNet);

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("'{0}' is not a valid IP address or CIDR range")]
pub struct InvalidNetwork(String);

impl FromStr for Network {
    type Err = InvalidNetwork;

    fn from_str(text: &str) -> Result<Self, InvalidNetwork> {
        let text = text.trim();
        let network = || match text.split_once('/') {
            Some((address, prefix)) => IpNet::new(address.parse().ok()?, prefix.parse().ok()?).ok(),
            None => text.parse::<IpAddr>().ok().map(IpNet::from),
        };
        network().map(Self).ok_or_else(|| InvalidNetwork(text.to_owned()))
    }
}

impl Network {
    /// Adds `::1` to a list of trusted proxies that includes 127.0.0.1, because a local proxy that connects to
    /// `localhost` may use either.
    #[must_use]
    pub fn with_ipv6_loopback(mut trusted: Vec<Self>) -> Vec<Self> {
        if trusted.iter().any(|network| network.contains(Ipv4Addr::LOCALHOST.into())) {
            trusted.push(Self(IpAddr::from(Ipv6Addr::LOCALHOST).into()));
        }
        trusted
    }

    /// Returns true if the network contains `address`. IPv4-mapped IPv6 addresses are treated as IPv4.
    #[must_use]
    pub fn contains(&self, address: IpAddr) -> bool {
        self.0.contains(&address.to_canonical())
    }
}

/// The inputs used to determine the client's address.
#[derive(Clone, Copy, Debug)]
pub struct AddressSources<'a> {
    pub peer: IpAddr,
    pub headers: &'a HeaderMap,
    /// The request's `client` parameter, if the node is configured to accept it.
    pub parameter: Option<&'a str>,
    /// The node's trusted proxies.
    pub trusted_networks: &'a [Network],
    pub settings: &'a Settings,
}

impl<'a> AddressSources<'a> {
    /// Returns the client's IP address, or that of its proxy or gateway if it is unreadable.
    pub fn address(self) -> IpAddr {
        self.address_and_kind().0
    }

    pub(crate) fn address_and_kind(self) -> (IpAddr, ClientKind) {
        let (address, kind) = self.behind_proxies();
        // privacyIDEA's Java client encodes parameters twice, including the colons of an IPv6 address.
        let parameter = self.parameter.filter(|text| {
            !text.is_empty() && kind != ClientKind::Unreadable && self.may_override_address(address)
        });
        match parameter.map(|parameter| parse_address(&parameter.replace("%3A", ":"))) {
            Some(Some(reported)) if reported != address => (reported, ClientKind::Reported),
            Some(None) => (address, ClientKind::Unreadable),
            Some(Some(_)) | None => (address, kind),
        }
    }

    /// Returns the address that selects an application. No parameter changes it.
    pub(crate) fn connection(self) -> IpAddr {
        match self.behind_proxies() {
            (_, ClientKind::Unreadable) => NO_ADDRESS,
            (address, _) => address,
        }
    }

    /// Returns the proxy's address if the request shows that it has passed one, but its client is unknown.
    pub(crate) fn opaque_proxy(self) -> Option<IpAddr> {
        let is_forwarding =
            |name: &str| name.starts_with("x-forwarded") || OTHER_FORWARDING_HEADERS.contains(&name);
        self.headers.keys().find(|name| is_forwarding(name.as_str()))?;
        let (address, kind) = self.behind_proxies();
        (kind != ClientKind::Forwarded).then_some(address)
    }

    pub(crate) fn behind_proxies(self) -> (IpAddr, ClientKind) {
        let peer = self.peer.to_canonical();
        let is_in = |proxies: &[Network], address| proxies.iter().any(|network| network.contains(address));
        let classify = |proxies: &[Network], forwarded: Option<Hop>| {
            let Hop::Address(address) = forwarded.unwrap_or(Hop::Address(peer)) else {
                return (peer, ClientKind::Unreadable);
            };
            (address, if is_in(proxies, address) { ClientKind::Proxy } else { ClientKind::Forwarded })
        };
        if is_in(self.trusted_networks, peer) {
            return classify(self.trusted_networks, self.forwarded_for(self.trusted_networks));
        }
        let Some(networks) = self.settings.trusted_proxies() else {
            return (peer, ClientKind::Peer);
        };
        let proxies =
            Network::with_ipv6_loopback(networks.split(',').filter_map(|text| text.parse().ok()).collect());
        if is_in(&proxies, peer) {
            classify(&proxies, self.via_configured_proxies(&proxies))
        } else {
            (peer, ClientKind::Peer)
        }
    }

    fn via_configured_proxies(self, proxies: &[Network]) -> Option<Hop> {
        let x_forwarded_for = self.settings.trusts_x_forwarded_for();
        let from_forwarded =
            if self.settings.trusts_forwarded_header() { self.forwarded_address(proxies) } else { None };
        from_forwarded.or_else(|| if x_forwarded_for { self.forwarded_for(proxies) } else { None })
    }

    fn header_values(self, name: &HeaderName) -> Vec<&'a str> {
        self.headers.get_all(name).iter().map(|line| line.to_str().unwrap_or("for=unknown")).collect()
    }

    /// Returns the client address from `X-Forwarded-For`.
    fn forwarded_for(self, proxies: &[Network]) -> Option<Hop> {
        let lines = self.header_values(&X_FORWARDED_FOR);
        last_untrusted_hop(
            lines
                .iter()
                .filter(|line| !line.trim().is_empty())
                .flat_map(|line| line.split(','))
                .map(Hop::parse)
                .collect(),
            proxies,
        )
    }

    /// Returns the client address from the `for=` pairs of `Forwarded` (RFC 7239 section 5.2).
    fn forwarded_address(self, proxies: &[Network]) -> Option<Hop> {
        let lines = self.header_values(&FORWARDED);
        let pairs = lines.iter().flat_map(|line| line.split([',', ';'])).filter_map(|pair| {
            let (name, value) = pair.split_once('=')?;
            name.trim().eq_ignore_ascii_case("for").then(|| Hop::parse(value))
        });
        last_untrusted_hop(pairs.collect(), proxies)
    }

    fn may_override_address(self, address: IpAddr) -> bool {
        let Some(list) = self.settings.client_overriding_hosts() else { return false };
        let parse =
            |item: &str| parse_address(item).map(|host| Network(host.into())).or_else(|| item.parse().ok());
        let allowed = list.split(',').filter_map(parse).collect();
        Network::with_ipv6_loopback(allowed).iter().any(|network| network.contains(address))
    }
}

/// Formats an address like `Display`, but faster: `Display` takes about a thousand instructions for IPv4.
pub(crate) fn format_address(address: IpAddr) -> String {
    let IpAddr::V4(address) = address else { return address.to_string() };
    let mut text = String::with_capacity(16);
    for octet in address.octets() {
        for unit in [100, 10, 1].into_iter().filter(|unit| octet >= *unit || *unit == 1) {
            text.push(char::from(b'0' + octet / unit % 10));
        }
        text.push('.');
    }
    text.pop();
    text
}

/// Returns the last hop in a proxy chain that is not a trusted proxy.
///
/// The client may have forged any earlier hop. If all hops are trusted, returns the first.
fn last_untrusted_hop(hops: Vec<Hop>, proxies: &[Network]) -> Option<Hop> {
    let is_proxy = |hop: &Hop| matches!(hop, Hop::Address(address) if proxies.iter().any(|proxy| proxy.contains(*address)));
    let first = hops.first().copied();
    hops.into_iter().rev().find(|hop| !is_proxy(hop)).or(first)
}

/// An entry of a forwarding header.
#[derive(Clone, Copy)]
enum Hop {
    Address(IpAddr),
    Unreadable,
}

impl Hop {
    fn parse(text: &str) -> Self {
        parse_address(text).map_or(Self::Unreadable, Self::Address)
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use tessera_core::record::{SettingV1, SettingValue};
    use tessera_core::user::SettingKey;

    use super::*;

    #[derive(Default)]
    struct Case {
        peer: &'static str,
        headers: &'static [(&'static str, &'static str)],
        parameter: Option<&'static str>,
        trusted_proxies: &'static [&'static str],
        settings: &'static [(&'static str, &'static str)],
    }

    #[track_caller]
    fn check(case: &Case, expected: &str) {
        let mut settings = Settings::default();
        for (key, value) in case.settings {
            let value = SettingValue::Plain((*value).into());
            let entry = SettingV1 { value, kind: "".into(), description: "".into() };
            settings.insert(SettingKey::from(*key), Arc::new(entry));
        }
        let mut headers = HeaderMap::new();
        for (name, value) in case.headers {
            headers.insert(*name, http::HeaderValue::from_static(value));
        }
        let trusted: Vec<Network> = case.trusted_proxies.iter().map(|text| text.parse().unwrap()).collect();
        let sources = AddressSources {
            peer: case.peer.parse().unwrap(),
            headers: &headers,
            parameter: case.parameter,
            trusted_networks: &trusted,
            settings: &settings,
        };
        assert_eq!(sources.address().to_string(), expected);
    }

    #[test]
    fn format_address_matches_display() {
        let all = (0..=u8::MAX).map(|octet| IpAddr::from([octet, !octet, 0, octet]));
        for address in all.chain([IpAddr::from([0x2001, 0xdb8, 0, 0, 0, 0, 0, 1])]) {
            assert_eq!(format_address(address), address.to_string());
        }
    }

    #[test]
    fn peer_address_is_used_without_trusted_proxies() {
        let headers: &[_] = &[("x-forwarded-for", "1.2.3.4"), ("forwarded", "for=5.6.7.8")];
        check(&Case { peer: "10.0.0.1", headers, parameter: Some("9.9.9.9"), ..Case::default() }, "10.0.0.1");
        check(&Case { peer: "::ffff:10.0.0.1", ..Case::default() }, "10.0.0.1");
        check(&Case { peer: "2001:db8::1", ..Case::default() }, "2001:db8::1");
    }

    #[test]
    fn proxies_in_node_config_take_precedence() {
        let settings: &[_] = &[("client.FORWARDED_PROXY", "10.0.0.0/8"), ("client.FORWARDED", "true")];
        let headers: &[_] = &[("x-forwarded-for", "1.2.3.4, 10.0.0.9"), ("forwarded", "for=5.6.7.8")];
        let trusted: &[_] = &["10.0.0.0/24"];
        check(
            &Case { peer: "10.0.0.1", headers, trusted_proxies: trusted, settings, ..Case::default() },
            "1.2.3.4",
        );
        check(
            &Case { peer: "10.0.1.1", headers, trusted_proxies: trusted, settings, ..Case::default() },
            "5.6.7.8",
        );
        check(
            &Case { peer: "11.0.0.1", headers, trusted_proxies: trusted, settings, ..Case::default() },
            "11.0.0.1",
        );
    }

    /// In the forwarding header, values sent by the client appear to the left of those appended by proxies.
    #[test]
    fn client_cannot_spoof_its_address() {
        let trusted: &[_] = &["10.0.0.0/24"];
        let case = |headers| Case { peer: "10.0.0.1", headers, trusted_proxies: trusted, ..Case::default() };
        for (header, expected) in [
            ("127.0.0.1, 198.51.100.7", "198.51.100.7"),
            ("127.0.0.1, 198.51.100.7, 10.0.0.2", "198.51.100.7"),
            ("10.0.0.3, 10.0.0.2", "10.0.0.3"),
            ("127.0.0.1, unknown", "10.0.0.1"),
            ("198.51.100.7", "198.51.100.7"),
        ] {
            let headers: &'static [(&str, &str)] = Box::leak(Box::new([("x-forwarded-for", header)]));
            check(&case(headers), expected);
        }
        let settings: &[_] = &[("client.FORWARDED_PROXY", "10.0.0.0/24"), ("client.FORWARDED", "true")];
        let headers: &[_] = &[("forwarded", "for=127.0.0.1, for=198.51.100.7;proto=http, for=10.0.0.2")];
        check(&Case { peer: "10.0.0.1", headers, settings, ..Case::default() }, "198.51.100.7");
    }

    #[test]
    fn an_address_that_cannot_be_parsed_is_not_the_gateways() {
        let mut settings = Settings::default();
        let entry = SettingV1 {
            value: SettingValue::Plain("10.0.0.1".into()),
            kind: "".into(),
            description: "".into(),
        };
        settings.insert(SettingKey::from("mayOverwriteClient"), Arc::new(entry));
        let trusted: [Network; 1] = ["10.0.0.2".parse().unwrap()];
        for (peer, header, parameter, is_unreadable) in [
            ("10.0.0.1", "", "laptop.example", true),
            ("10.0.0.1", "", " ", true),
            ("10.0.0.1", "", "", false),
            ("10.0.0.3", "unknown", "unknown", false),
            ("10.0.0.2", "10.0.0.9, unknown", "", true),
            ("10.0.0.2", "unknown, 10.0.0.9", "", false),
        ] {
            let headers =
                HeaderMap::from_iter([(X_FORWARDED_FOR.clone(), http::HeaderValue::from_static(header))]);
            let sources = AddressSources {
                peer: peer.parse().unwrap(),
                headers: &headers,
                parameter: Some(parameter),
                trusted_networks: &trusted,
                settings: &settings,
            };
            let kind = sources.address_and_kind().1;
            assert_eq!(kind == ClientKind::Unreadable, is_unreadable, "{peer} {header} {parameter}");
        }
    }

    #[test]
    fn configured_proxies_require_the_header_to_be_enabled() {
        let headers: &[_] =
            &[("x-forwarded-for", "1.2.3.4"), ("forwarded", "proto=http;for=\"[2001:db8::7]:4711\"")];
        let case = |settings| Case { peer: "10.0.0.1", headers, settings, ..Case::default() };
        check(&case(&[("client.FORWARDED_PROXY", "10.0.0.1")]), "10.0.0.1");
        check(
            &case(&[("client.FORWARDED_PROXY", "10.0.0.1"), ("client.X_FORWARDED_FOR", "True")]),
            "1.2.3.4",
        );
        check(
            &case(&[
                ("client.FORWARDED_PROXY", "192.168.0.0/16, 10.0.0.1"),
                ("client.X_FORWARDED_FOR", "True"),
                ("client.FORWARDED", "True"),
            ]),
            "2001:db8::7",
        );
    }

    #[test]
    fn local_proxy_may_use_either_loopback_address() {
        let headers: &[_] = &[("x-forwarded-for", "1.2.3.4")];
        for (proxy, expected) in [
            (
                [("client.FORWARDED_PROXY", "10.0.0.1,127.0.0.1"), ("client.X_FORWARDED_FOR", "True")],
                "1.2.3.4",
            ),
            ([("client.FORWARDED_PROXY", "10.0.0.1"), ("client.X_FORWARDED_FOR", "True")], "::1"),
        ] {
            let settings: &'static [(&str, &str)] = Box::leak(Box::new(proxy));
            check(&Case { peer: "::1", headers, settings, ..Case::default() }, expected);
        }
    }

    #[test]
    fn client_parameter_may_be_encoded_twice() {
        let (parameter, settings) = (Some("2001%3Adb8%3A%3A1"), &[("mayOverwriteClient", "10.0.0.1")]);
        check(&Case { peer: "10.0.0.1", parameter, settings, ..Case::default() }, "2001:db8::1");
    }

    #[test]
    fn client_parameter_requires_permission() {
        let settings: &[_] = &[("mayOverwriteClient", "10.0.0.1, 2001:db8::1")];
        let case = |peer, parameter| Case { peer, parameter: Some(parameter), settings, ..Case::default() };
        check(&case("10.0.0.1", "192.0.2.7"), "192.0.2.7");
        check(&case("2001:db8::1", "2001:db8::2"), "2001:db8::2");
        check(&case("10.0.0.2", "192.0.2.7"), "10.0.0.2");
        check(&case("::1", "192.0.2.7"), "::1");
        let settings: &[_] = &[("mayOverwriteClient", "127.0.0.1")];
        check(&Case { peer: "::1", parameter: Some("192.0.2.7"), settings, ..Case::default() }, "192.0.2.7");
        check(&case("10.0.0.1", "not an address"), "10.0.0.1");
        check(&case("10.0.0.1", ""), "10.0.0.1");
    }

    #[test]
    fn client_parameter_may_be_permitted_for_a_network() {
        let (parameter, settings) = (Some("192.0.2.7"), &[("mayOverwriteClient", "::2, 10.0.0.0/30")]);
        check(&Case { peer: "10.0.0.3", parameter, settings, ..Case::default() }, "192.0.2.7");
        check(&Case { peer: "10.0.0.4", parameter, settings, ..Case::default() }, "10.0.0.4");
    }

    #[test]
    fn network_syntax_is_validated() {
        for invalid in ["", "10.0.0.0/33", "10.0.0/8", "2001:db8::/129", "10.0.0.0/-1", "host"] {
            assert!(invalid.parse::<Network>().is_err(), "{invalid}");
        }
        let all_ipv4: Network = "0.0.0.0/0".parse().unwrap();
        assert!(all_ipv4.contains("255.1.2.3".parse().unwrap()));
        assert!(!all_ipv4.contains("2001:db8::1".parse().unwrap()));
        let v6: Network = "2001:db8::/32".parse().unwrap();
        assert!(
            v6.contains("2001:db8:ffff::1".parse().unwrap()) && !v6.contains("2001:db9::1".parse().unwrap())
        );
    }
}
