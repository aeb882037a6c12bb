//! Chooses the host that a joining node advertises, and the other names for its certificate.

use std::collections::BTreeSet;
use std::net::IpAddr;
use std::process::Command;

use tessera_client::ClusterNames;
use tessera_node::membership::host_names::resolve;

use super::machine::parse_host;

/// What this machine knows about itself.
pub(super) struct LocalNames {
    /// The host that the operator chose.
    pub(super) chosen: Option<String>,
    /// The address on the route to the cluster.
    pub(super) address: IpAddr,
    /// The fully qualified name.
    pub(super) name: Option<String>,
    /// Whether `name` resolves to `address` here. Debian maps a machine's own name to a loopback address instead.
    resolves_here: bool,
}

fn qualified_names(program: &str, arguments: &[&str]) -> Vec<String> {
    let output =
        Command::new(program).args(arguments).output().map(|output| output.stdout).unwrap_or_default();
    String::from_utf8_lossy(&output)
        .split_whitespace()
        .filter(|word| {
            word.contains('.') && !word.starts_with("localhost.") && word.parse::<IpAddr>().is_err()
        })
        .filter_map(|word| parse_host(word).ok())
        .collect()
}

impl LocalNames {
    pub(super) async fn find(chosen: Option<String>, address: IpAddr) -> Self {
        let mut found = Self { chosen, address, name: None, resolves_here: false };
        if found.chosen.is_some() || address.is_loopback() {
            return found;
        }
        let mut names = qualified_names("hostname", &["-f"]);
        names.extend(qualified_names("getent", &["hosts", &address.to_string()]));
        found.name = names.first().cloned();
        for name in names {
            if resolve(&name).await.contains(&address) {
                return Self { name: Some(name), resolves_here: true, ..found };
            }
        }
        found
    }

    /// Returns the host to assume until the cluster has answered.
    pub(super) fn proposal(&self) -> String {
        let name = self.name.as_ref().filter(|_| self.resolves_here);
        self.chosen.as_ref().or(name).cloned().unwrap_or_else(|| self.address.to_string())
    }

    /// Returns the host to advertise, and the other hosts for the certificate. Unless the operator chose a name, it is
    /// advertised only if the cluster resolves it to this machine and no other.
    pub(super) fn settle(&self, cluster: &ClusterNames) -> (String, BTreeSet<String>) {
        let leads_here = |name: &&String| {
            let addresses = cluster.resolved.get(*name).map_or(&[][..], Vec::as_slice);
            let mut same_family = addresses.iter().filter(|other| other.is_ipv4() == self.address.is_ipv4());
            addresses.contains(&self.address) && same_family.all(|other| *other == self.address)
        };
        let mut hosts: BTreeSet<String> = cluster.replaced_name.iter().cloned().collect();
        let advertised = self.chosen.clone().unwrap_or_else(|| {
            hosts.insert(self.address.to_string());
            hosts.extend(self.name.iter().filter(|name| self.resolves_here || leads_here(name)).cloned());
            let name = cluster.replaced_name.iter().chain(&self.name).find(leads_here);
            name.cloned().unwrap_or_else(|| self.address.to_string())
        });
        hosts.remove(&advertised);
        (advertised, hosts)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_name_that_the_cluster_resolves_to_this_machine_is_advertised() {
        let ip = |last: &u8| IpAddr::from([192, 0, 2, *last]);
        // The operator's choice, whether `new` resolves here, and the cluster's addresses for `new` and `old`.
        for (chosen, resolves_here, new, old, expected) in [
            (None, true, vec![4], None, "new 192.0.2.4"),
            (None, false, vec![4], None, "new 192.0.2.4"),
            (None, true, vec![], None, "192.0.2.4 new"),
            (None, true, vec![4, 5], None, "192.0.2.4 new"),
            (None, false, vec![5], None, "192.0.2.4"),
            (None, true, vec![4], Some(4), "old 192.0.2.4 new"),
            (None, true, vec![4], Some(1), "new 192.0.2.4 old"),
            (Some("mine"), true, vec![4], Some(4), "mine old"),
            (Some("old"), true, vec![4], Some(1), "old"),
        ] {
            let (chosen, name) = (chosen.map(str::to_owned), Some("new".to_owned()));
            let resolved = [
                ("new".to_owned(), new.iter().map(ip).collect()),
                ("old".to_owned(), old.iter().map(ip).collect()),
            ];
            let cluster =
                ClusterNames { replaced_name: old.map(|_| "old".to_owned()), resolved: resolved.into() };
            let (host, others) = LocalNames { chosen, address: ip(&4), name, resolves_here }.settle(&cluster);
            assert_eq!(std::iter::once(host).chain(others).collect::<Vec<_>>().join(" "), expected);
        }
    }
}
