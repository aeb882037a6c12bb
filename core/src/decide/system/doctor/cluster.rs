//! Checks cluster members, certificates and backups.

use std::collections::{BTreeMap, BTreeSet};

use super::finding::{Certificate, Finding};
use crate::audit::AuditProblem;
use crate::text::url::Url;
use crate::time::UnixMillis;

/// Certificates that expire within this many days are reported.
pub const EXPIRY_WARNING_DAYS: i64 = 30;
/// A backup older than this is reported. It is the limit of the alert `TesseraBackupTooOld` too.
pub const BACKUP_AGE_HOURS_MAX: u64 = 36;
const SECONDS_PER_DAY: u64 = 86_400;

/// Expiry times of a node's certificates. A field is `None` if the certificate is absent or not reported.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct CertificateExpiry {
    pub ca: Option<UnixMillis>,
    /// When the node's certificate for mutual TLS expires.
    pub node: Option<UnixMillis>,
    pub https: Option<UnixMillis>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct NodeFacts {
    pub id: u64,
    pub is_voter: bool,
    pub is_reachable: bool,
    /// The URL that clients use to reach the node.
    pub url: String,
    pub certificates: CertificateExpiry,
    /// A hash of the name of the HTTPS certificate's issuer, if the node reports one.
    pub https_issuer: Option<String>,
    /// A hash of each key of `node.toml` that must be equal on all nodes, as far as the node reports them.
    pub shared_keys: BTreeMap<String, String>,
    /// `None` if the node does not report it.
    pub key_file: Option<KeyFileState>,
    pub audit_problem: Option<AuditProblem>,
}

/// What a node found when it last loaded its cluster key file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum KeyFileState {
    Plain,
    /// Plain, although the node is configured to use an HSM or KMS.
    AwaitingWrap,
    Wrapped,
    Unreadable,
}

/// The cluster status as seen by one node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClusterFacts {
    pub now: UnixMillis,
    pub nodes: Vec<NodeFacts>,
    /// Number of additional voters that can fail without losing quorum.
    pub spare_voters: usize,
    /// Time of the most recent verified backup.
    pub last_backup: Option<UnixMillis>,
    /// The nodes on whose machines backups are scheduled.
    pub backup_nodes: BTreeSet<u64>,
}

/// Checks transport, certificates, backups and redundancy.
#[must_use]
pub fn check_cluster(cluster: &ClusterFacts) -> Vec<Finding> {
    let mut findings: Vec<Finding> = plain_http_finding(&cluster.nodes).into_iter().collect();
    let audit_finding =
        |node: &NodeFacts| Some(Finding::AuditLog { node: node.id, problem: node.audit_problem? });
    findings.extend(cluster.nodes.iter().filter_map(audit_finding));
    findings.extend(expiring_certificates(cluster));
    // A client that trusts one issuer cannot fail over to a node of another.
    let issuers = differing(&cluster.nodes, |node| node.https_issuer.as_ref());
    findings.extend(issuers.map(|(nodes, other)| Finding::HttpsIssuersDiffer { nodes, other }));
    for key in cluster.nodes.iter().flat_map(|node| node.shared_keys.keys()).collect::<BTreeSet<_>>() {
        let values = differing(&cluster.nodes, |node| node.shared_keys.get(key));
        findings.extend(values.map(|(nodes, other)| Finding::NodeKeyDiffers {
            key: key.clone(),
            nodes,
            other,
        }));
    }
    findings.extend(key_file_findings(&cluster.nodes));
    if cluster.last_backup.is_none_or(|at| at.plus_seconds(BACKUP_AGE_HOURS_MAX * 3600) < cluster.now) {
        findings.push(Finding::NoRecentBackup(cluster.last_backup));
    }
    let takes_backups = |node: &NodeFacts| node.is_reachable && cluster.backup_nodes.contains(&node.id);
    if !cluster.backup_nodes.is_empty() && !cluster.nodes.iter().any(takes_backups) {
        findings.push(Finding::BackupNodesLost(cluster.backup_nodes.iter().copied().collect()));
    }
    let mut unreachable: Vec<&NodeFacts> = cluster.nodes.iter().filter(|node| !node.is_reachable).collect();
    if cluster.spare_voters == 0 {
        findings.push(Finding::NoSpareVoter {
            voters: cluster.nodes.iter().filter(|node| node.is_voter).count(),
            unreachable_nodes: unreachable.iter().filter(|node| node.is_voter).map(|node| node.id).collect(),
        });
        unreachable.retain(|node| !node.is_voter);
    }
    if !unreachable.is_empty() {
        findings.push(Finding::NodesUnreachable(unreachable.iter().map(|node| node.id).collect()));
    }
    findings
}

/// Reports nodes whose public URL uses plain HTTP. The listener is not checked, because a proxy may terminate TLS.
fn plain_http_finding(nodes: &[NodeFacts]) -> Option<Finding> {
    let urls = nodes.iter().filter_map(|node| Some((node.id, Url::parse(&node.url)?)));
    let plain: Vec<_> = urls.filter(|(_, url)| url.scheme == "http").collect();
    (!plain.is_empty()).then(|| Finding::PlainHttp {
        nodes: plain.iter().map(|(id, _)| *id).collect(),
        is_loopback: plain.iter().all(|(_, url)| url.is_loopback()),
    })
}

/// Returns the nodes whose value differs from that of the first node that reports one, and that node.
fn differing<'a>(
    nodes: &'a [NodeFacts],
    value: impl Fn(&'a NodeFacts) -> Option<&'a String>,
) -> Option<(Vec<u64>, u64)> {
    let mut values = nodes.iter().filter_map(|node| Some((node.id, value(node)?)));
    let (other, first) = values.next()?;
    let nodes: Vec<u64> = values.filter(|(_, value)| *value != first).map(|(id, _)| id).collect();
    (!nodes.is_empty()).then_some((nodes, other))
}

/// A plain key file is reported only if the cluster uses wrapping, which a single plain copy defeats.
fn key_file_findings(nodes: &[NodeFacts]) -> impl Iterator<Item = Finding> {
    use KeyFileState::{AwaitingWrap, Plain, Unreadable, Wrapped};
    let nodes_with = |states: &[KeyFileState]| {
        let matching = nodes.iter().filter(|node| node.key_file.is_some_and(|state| states.contains(&state)));
        let ids: Vec<u64> = matching.map(|node| node.id).collect();
        (!ids.is_empty()).then_some(ids)
    };
    let plain = nodes_with(&[Wrapped, AwaitingWrap]).and_then(|_| nodes_with(&[Plain, AwaitingWrap]));
    nodes_with(&[Unreadable])
        .map(Finding::KeyFileUnreadable)
        .into_iter()
        .chain(plain.map(Finding::KeyFileNotWrapped))
}

/// Groups certificates by kind and expiry date, because nodes share the CA and often other certificates too.
fn expiring_certificates(cluster: &ClusterFacts) -> impl Iterator<Item = Finding> {
    let mut groups: BTreeMap<(Certificate, UnixMillis), Vec<u64>> = BTreeMap::new();
    for member in &cluster.nodes {
        let CertificateExpiry { ca, node, https } = member.certificates;
        for (certificate, end) in
            [(Certificate::Ca, ca), (Certificate::Node, node), (Certificate::Https, https)]
        {
            if let Some(end) = end {
                groups.entry((certificate, end)).or_default().push(member.id);
            }
        }
    }
    groups.into_iter().filter_map(|((certificate, expires_at), nodes)| {
        let seconds = i128::from(expires_at.seconds()) - i128::from(cluster.now.seconds());
        let days_left = i64::try_from(seconds.div_euclid(SECONDS_PER_DAY.into())).ok()?;
        let finding = Finding::CertificateExpiry { certificate, nodes, expires_at, days_left };
        (days_left < EXPIRY_WARNING_DAYS).then_some(finding)
    })
}
