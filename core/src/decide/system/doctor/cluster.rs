//! Checks cluster members, certificates and backups.

use tessera_texts::Text;

use super::audit_log;
use super::finding::{AffectedObject, Finding};
use crate::audit::AuditProblem;
use crate::decide::prelude::*;
use crate::text::localized::node_list;
use crate::text::url::Url;

/// A backup older than this is reported. It is the limit of the alert `TesseraBackupTooOld` too.
const BACKUP_AGE_HOURS_MAX: u64 = 36;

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

crate::named_enum! {
    /// What a node found when it last loaded its cluster key file.
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    pub enum KeyFileState {
        Plain = "plain",
        /// Plain, although the node is configured to use an HSM or KMS.
        AwaitingWrap = "awaiting-wrap",
        Wrapped = "wrapped",
        Unreadable = "unreadable",
    }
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
    let mut findings = Vec::from_iter(check_transport(&cluster.nodes));
    let audit_finding = |node: &NodeFacts| Some(audit_log::problem(node.id, node.audit_problem?));
    findings.extend(cluster.nodes.iter().filter_map(audit_finding));
    let expiries = cluster.nodes.iter().map(|node| (node.id, node.certificates));
    findings.extend(check_certificates(expiries, cluster.now));
    // A client that trusts one issuer cannot fail over to a node of another.
    let issuers = differing(&cluster.nodes, |node| node.https_issuer.as_ref());
    findings.extend(issuers.map(|(nodes, other)| issuers_differ(&nodes, other)));
    for key in cluster.nodes.iter().flat_map(|node| node.shared_keys.keys()).collect::<BTreeSet<_>>() {
        let values = differing(&cluster.nodes, |node| node.shared_keys.get(key));
        findings.extend(values.map(|(nodes, other)| settings_differ(&nodes, key, other)));
    }
    findings.extend(key_file_findings(&cluster.nodes));
    if cluster.last_backup.is_none_or(|at| at.plus_seconds(BACKUP_AGE_HOURS_MAX * 3600) < cluster.now) {
        findings.push(no_recent_backup(cluster.last_backup));
    }
    let takes_backups = |node: &NodeFacts| node.is_reachable && cluster.backup_nodes.contains(&node.id);
    if !cluster.backup_nodes.is_empty() && !cluster.nodes.iter().any(takes_backups) {
        findings.push(backup_nodes_lost(&Vec::from_iter(cluster.backup_nodes.iter().copied())));
    }
    let mut unreachable: Vec<&NodeFacts> = cluster.nodes.iter().filter(|node| !node.is_reachable).collect();
    if cluster.spare_voters == 0 {
        let voters = cluster.nodes.iter().filter(|node| node.is_voter).count();
        let lost: Vec<u64> = unreachable.iter().filter(|node| node.is_voter).map(|node| node.id).collect();
        findings.push(no_spare_voter(voters, &lost));
        unreachable.retain(|node| !node.is_voter);
    }
    if !unreachable.is_empty() {
        findings.push(nodes_unreachable(&Vec::from_iter(unreachable.iter().map(|node| node.id))));
    }
    findings
}

/// Reports nodes whose public URL uses plain HTTP. The listener is not checked, because a proxy may terminate TLS.
fn check_transport(nodes: &[NodeFacts]) -> Option<Finding> {
    let urls = nodes.iter().filter_map(|node| Some((node.id, Url::parse(&node.url)?)));
    let plain: Vec<_> = urls.filter(|(_, url)| url.scheme == "http").collect();
    let ids: Vec<u64> = plain.iter().map(|(id, _)| *id).collect();
    (!ids.is_empty()).then(|| plain_http(&ids).serious_if(plain.iter().any(|(_, url)| !url.is_loopback())))
}

pub(super) fn plain_http(nodes: &[u64]) -> Finding {
    let node_names = node_list(nodes);
    let message = text!(doctor_clients_reach_node_names, node_names);
    let fix = text!(doctor_set_http_certificate_file);
    Finding::warning("plain_http", message, fix).about(AffectedObject::Node, nodes)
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

pub(super) fn issuers_differ(nodes: &[u64], other: u64) -> Finding {
    let node_names = node_list(nodes);
    let message = text!(doctor_https_certificate_on_node, node_names, other);
    let fix = text!(doctor_install_certificate_from_same);
    Finding::warning("https_issuers_differ", message, fix).about(AffectedObject::Node, nodes)
}

pub(super) fn settings_differ(nodes: &[u64], key: &str, other: u64) -> Finding {
    let node_names = node_list(nodes);
    let message = text!(doctor_key_on_node_names, key, node_names, other);
    let fix = text!(doctor_set_same_value_in);
    Finding::warning("node_settings_differ", message, fix).about(AffectedObject::Node, nodes)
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
    let unreadable = nodes_with(&[Unreadable]).map(|ids| key_file_unreadable(&ids));
    unreadable.into_iter().chain(plain.map(|ids| key_file_not_wrapped(&ids)))
}

pub(super) fn key_file_unreadable(nodes: &[u64]) -> Finding {
    let node_names = node_list(nodes);
    let message = text!(doctor_cluster_key_file_cannot, node_names);
    let fix = text!(doctor_nodes_log_gives_cause);
    Finding::serious("key_file_unreadable", message, fix).about(AffectedObject::Node, nodes)
}

pub(super) fn key_file_not_wrapped(nodes: &[u64]) -> Finding {
    let node_names = node_list(nodes);
    let message = text!(doctor_cluster_key_stored_unencrypted, node_names);
    let fix = text!(doctor_on_each_these_nodes);
    Finding::warning("key_file_not_wrapped", message, fix).about(AffectedObject::Node, nodes)
}

pub(super) fn no_recent_backup(last: Option<UnixMillis>) -> Finding {
    let message = match last.map(|at| at.format("%F")) {
        Some(date) => {
            text!(doctor_last_verified_backup_taken, date, backup_age_hours_max = BACKUP_AGE_HOURS_MAX)
        }
        None => text!(doctor_cluster_no_verified_backup),
    };
    let fix = text!(doctor_run_sudo_tessera_backup);
    Finding::warning("no_recent_backup", message, fix)
        .with_command("tessera backup create . --keep 14 --backup-key backup.key")
}

pub(super) fn backup_nodes_lost(nodes: &[u64]) -> Finding {
    let node_names = node_list(nodes);
    let message = text!(doctor_scheduled_backups_may_stopped, node_names);
    let fix = text!(doctor_on_running_node_run);
    Finding::warning("backup_node_lost", message, fix).about(AffectedObject::Node, nodes)
}

pub(super) fn no_spare_voter(voters: usize, unreachable: &[u64]) -> Finding {
    let warning = |message, fix| Finding::warning("no_spare_voter", message, fix);
    if !unreachable.is_empty() {
        let (reachable, listed) = (voters.saturating_sub(unreachable.len()), node_list(unreachable));
        let message = text!(doctor_reachable_voters_voters_reachable, reachable, voters, listed);
        return warning(message, restart_advice()).about(AffectedObject::Node, unreachable);
    }
    if voters >= 3 {
        let message = text!(doctor_not_all_voters_voters, voters);
        let fix = text!(doctor_repair_nodes_tessera_cluster);
        return warning(message, fix);
    }
    let message = text!(doctor_cluster_no_redundancy_voters, voters);
    let fix = text!(doctor_add_nodes_until_there);
    warning(message, fix)
}

pub(super) fn nodes_unreachable(nodes: &[u64]) -> Finding {
    let node_names = node_list(nodes);
    let message = text!(doctor_failed_reach_node_names, node_names);
    Finding::warning("node_unreachable", message, restart_advice()).about(AffectedObject::Node, nodes)
}

fn restart_advice() -> Text {
    text!(doctor_restart_each_unreachable_node)
}

/// Certificates that expire within this many days are reported.
pub const EXPIRY_WARNING_DAYS: i64 = 30;
/// A certificate that expires within this many days is a serious finding. The margin allows for holidays.
const EXPIRY_SERIOUS_DAYS: i64 = 7;
const SECONDS_PER_DAY: u64 = 86_400;

/// Expiry times of a node's certificates. A field is `None` if the certificate is absent or not reported.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct CertificateExpiry {
    pub ca: Option<UnixMillis>,
    /// When the node's certificate for mutual TLS expires.
    pub node: Option<UnixMillis>,
    pub https: Option<UnixMillis>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Certificate {
    Ca,
    Node,
    Https,
}

/// Groups certificates by kind and expiry date, because nodes share the CA and often other certificates too.
pub(super) fn check_certificates(
    nodes: impl Iterator<Item = (u64, CertificateExpiry)>,
    now: UnixMillis,
) -> Vec<Finding> {
    let mut groups: BTreeMap<(Certificate, UnixMillis), Vec<u64>> = BTreeMap::new();
    for (id, CertificateExpiry { ca, node, https }) in nodes {
        for (certificate, end) in
            [(Certificate::Ca, ca), (Certificate::Node, node), (Certificate::Https, https)]
        {
            if let Some(end) = end {
                groups.entry((certificate, end)).or_default().push(id);
            }
        }
    }
    let findings = groups.into_iter().filter_map(|((certificate, expires_at), nodes)| {
        let seconds = i128::from(expires_at.seconds()) - i128::from(now.seconds());
        let days_left = i64::try_from(seconds.div_euclid(SECONDS_PER_DAY.into())).ok()?;
        (days_left < EXPIRY_WARNING_DAYS).then(|| expiring(certificate, &nodes, expires_at, days_left))
    });
    findings.collect()
}

fn expiring(certificate: Certificate, nodes: &[u64], expires_at: UnixMillis, days_left: i64) -> Finding {
    let (code, kind, fix) = match certificate {
        Certificate::Ca => {
            ("ca_certificate_expiry", text!(common_ca_certificate), text!(doctor_issue_new_ca_with))
        }
        Certificate::Node => (
            "node_certificate_expiry",
            text!(doctor_node_certificate),
            text!(doctor_after_tessera_setup_node),
        ),
        Certificate::Https => {
            ("https_certificate_expiry", text!(doctor_https_certificate), text!(doctor_replace_files_in_http))
        }
    };
    let (listed, date) = (node_list(nodes), expires_at.format("%F"));
    let tense = match days_left < 0 {
        true => text!(doctor_expired_on_date, date),
        false => text!(doctor_expires_on_date, date),
    };
    let message = text!(doctor_kind_listed_tense, kind, listed, tense);
    Finding::warning(code, message, fix)
        .about(AffectedObject::Node, nodes)
        .serious_if(days_left < EXPIRY_SERIOUS_DAYS)
}
