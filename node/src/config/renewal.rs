//! Settings that a node uses to issue its own certificate.

use std::ops::RangeInclusive;
use std::path::PathBuf;
use std::time::Duration;

use tessera_core::policy::forward_server::host_and_port;

use super::values::Reader;
use crate::certificates;

const DAY: u64 = 24 * 3600;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Renewal {
    pub ca_key_file: PathBuf,
    /// Names and addresses for the certificate, besides the hosts in `cluster.advertise` and `http.url`.
    pub aliases: Vec<String>,
    /// Like `aliases`, but joining nodes do not copy them.
    pub own_hosts: Vec<String>,
    pub lifetime: Duration,
}

impl Renewal {
    pub const DEFAULT_LIFETIME_SECONDS: u64 = 365 * DAY;
    /// Apple's clients reject certificates that are valid for more than 825 days, and our certificates are backdated by
    /// one day.
    pub const LIFETIME_SECONDS: RangeInclusive<u64> = 20..=824 * DAY;

    pub(super) fn read(reader: &mut Reader<'_>) -> Option<Self> {
        let [aliases, own_hosts] = ["cluster.certificate_aliases", "cluster.certificate_hosts"].map(|key| {
            reader.take_list(key, certificates::is_host, "host names and IP addresses").unwrap_or_default()
        });
        let seconds = reader.take_in_range("cluster.certificate_lifetime_seconds", Self::LIFETIME_SECONDS);
        let lifetime = Duration::from_secs(seconds.unwrap_or(Self::DEFAULT_LIFETIME_SECONDS));
        Some(Self { ca_key_file: reader.take_path("cluster.ca_key_file")?, aliases, own_hosts, lifetime })
    }

    /// Returns the host names and addresses for the certificate of a node with this `host:port` and public URL.
    pub(crate) fn hosts(&self, advertise: &str, url: &str) -> Vec<String> {
        let host = advertise.rsplit_once(':').map_or(advertise, |(host, _)| host).trim_matches(['[', ']']);
        let mut hosts: Vec<_> = std::iter::once(host.to_owned())
            .chain(self.own_hosts.iter().chain(&self.aliases).cloned())
            .collect();
        let public = url.split('/').nth(2).and_then(host_and_port).map(|(host, _)| host);
        hosts.extend(public.filter(|host| certificates::is_host(host) && !hosts.contains(host)));
        hosts
    }
}
