//! Store configuration.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;

use thiserror::Error;

use crate::diagnostics::fault_injection;
use crate::format::format_level::FORMAT_LEVEL;
use crate::format::ids::parse_cluster_id;
use crate::format::type_config::ClusterId;

/// openraft's leader rejects proposals when its fixed lease expires, which a long link would cause all the time. The lease
/// is therefore out of reach, and `Health::may_propose` and `consensus::election::handle_vote` take its place.
/// Reads never use it.
const LEASE_MS: u64 = 24 * 3600 * 1000;

#[derive(Clone, Debug)]
pub struct StoreConfig {
    /// Directory for the log, snapshots and audit log.
    pub data_dir: PathBuf,
    /// The cluster's UUID.
    pub cluster_id: String,
    /// Must be non-zero and never reused.
    pub node_id: u64,
    /// Address of the peer listener. Port 0 picks a free port; see [`crate::cluster::Store::listen_addr`].
    pub listen: SocketAddr,
    /// The `host:port` at which peers can reach this node.
    pub advertise: String,
    /// Addresses at which to look for a member that does not answer at its stored address.
    pub seeds: BTreeSet<String>,
    /// Base URL of this node's web API.
    pub api_url: String,
    /// The zone label that this node reports in its status.
    pub zone: Option<String>,
    /// Certificates for talking to other nodes.
    pub tls: NodeTls,
    pub timing: Timing,
    /// How long a commit may wait for a leader or for its outcome.
    pub commit_timeout: Duration,
    /// Number of worker threads in the Raft runtime.
    pub threads: usize,
    pub snapshot: SnapshotPolicy,
    /// Idle timeout for sessions. Must be at least ten times `commit_timeout`.
    pub session_idle_timeout: Duration,
    /// Interval between state digest comparisons.
    pub checkpoint_interval: Duration,
    /// Period after startup during which the replicated time is never rewound, because NTP may not have set the clocks
    /// yet.
    pub clock_grace_period: Duration,
    /// The highest format level this node supports; lets tests simulate another version.
    #[doc(hidden)]
    pub format_level: u32,
}

impl StoreConfig {
    /// Creates a configuration with default timeouts and limits.
    #[must_use]
    pub fn new(
        data_dir: PathBuf,
        cluster_id: String,
        node_id: u64,
        listen: SocketAddr,
        tls: NodeTls,
    ) -> Self {
        Self {
            data_dir,
            cluster_id,
            node_id,
            listen,
            advertise: listen.to_string(),
            seeds: BTreeSet::new(),
            api_url: String::new(),
            zone: None,
            tls,
            timing: Timing::default(),
            commit_timeout: Duration::from_secs(5),
            threads: 1,
            snapshot: SnapshotPolicy::default(),
            session_idle_timeout: Duration::from_secs(600),
            checkpoint_interval: Duration::from_secs(300),
            clock_grace_period: Duration::from_secs(60),
            format_level: FORMAT_LEVEL,
        }
    }

    pub(crate) fn raft_config(&self) -> Result<openraft::Config, openraft::ConfigError> {
        let config = openraft::Config {
            cluster_name: self.cluster_id.clone(),
            heartbeat_interval: self.timing.heartbeat_ms,
            election_timeout_min: self.timing.election_min_ms,
            election_timeout_max: LEASE_MS,
            snapshot_policy: openraft::SnapshotPolicy::Never,
            max_in_snapshot_log_to_keep: fault_injection::log_entries_to_keep()
                .unwrap_or(self.snapshot.keep_entries),
            // `ElectionDriver` starts elections after a successful pre-vote.
            enable_elect: false,
            // A follower that has lost entries gets them again, and the transport reports it.
            allow_log_reversion: Some(true),
            ..openraft::Config::default()
        };
        config.validate()
    }

    pub(crate) fn validate(&self) -> Result<ClusterId, InvalidConfig> {
        let mut problems = Vec::new();
        if self.node_id == 0 {
            problems.push("the node id must not be 0");
        }
        if self.threads == 0 {
            problems.push("at least one thread is required");
        }
        let timing = self.timing;
        if timing.heartbeat_ms == 0 || timing.election_min_ms <= timing.heartbeat_ms {
            problems.push("the election timeout must be longer than the heartbeat interval");
        }
        if timing.election_max_ms <= timing.election_min_ms {
            problems.push("the maximum election timeout must exceed the minimum");
        }
        if self.session_idle_timeout < self.commit_timeout.saturating_mul(10) {
            problems.push("the session idle timeout must be at least ten times the commit timeout");
        }
        if self.checkpoint_interval.is_zero() {
            problems.push("the checkpoint interval must not be zero");
        }
        let cluster = parse_cluster_id(&self.cluster_id);
        if cluster.is_none() {
            problems.push("the cluster id must be a UUID");
        }
        match cluster {
            Some(cluster) if problems.is_empty() => Ok(cluster),
            _ => Err(InvalidConfig { problems }),
        }
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[error("invalid store configuration: {}", problems.join("; "))]
pub struct InvalidConfig {
    problems: Vec<&'static str>,
}

/// Certificates for mutual TLS between nodes, as PEM.
#[derive(Clone, derive_more::Debug)]
#[debug("NodeTls")]
pub struct NodeTls {
    /// The cluster CA. It must sign only this cluster's node certificates.
    pub ca_pem: Vec<u8>,
    /// This node's certificate, with the DNS name `node-<id>.<cluster id>.tessera`.
    pub cert_pem: Vec<u8>,
    pub key_pem: Vec<u8>,
}

/// Heartbeat and election timing.
///
/// A failed leader is replaced after about `election_max_ms` plus 40 to 200 ms of jitter.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Timing {
    pub heartbeat_ms: u64,
    /// Timeout for pre-vote requests.
    pub election_min_ms: u64,
    /// Election timeout: how long a follower waits without hearing from the leader.
    pub election_max_ms: u64,
}

impl Timing {
    /// For slow disks or multi-site clusters. The default suits a single data centre.
    pub const WAN: Self = Self { heartbeat_ms: 250, election_min_ms: 800, election_max_ms: 1200 };
}

impl Default for Timing {
    fn default() -> Self {
        Self { heartbeat_ms: 100, election_min_ms: 300, election_max_ms: 450 }
    }
}

/// Controls when snapshots are built and how much of the log is retained.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SnapshotPolicy {
    /// Snapshot after this many bytes have been written to the log.
    pub log_bytes: u64,
    /// Snapshot after this many transactions.
    pub transaction_threshold: u64,
    /// Snapshot after this much time, if anything has changed.
    pub interval: Duration,
    /// Minimum time between snapshots.
    pub min_interval: Duration,
    /// Number of entries retained before the snapshot index, so that a node can catch up from the log after a short
    /// outage. Also limited by `log_bytes`.
    pub keep_entries: u64,
}

impl Default for SnapshotPolicy {
    fn default() -> Self {
        Self {
            log_bytes: 64 * 1024 * 1024,
            transaction_threshold: 200_000,
            interval: Duration::from_secs(3600),
            min_interval: Duration::from_secs(60),
            keep_entries: 20_000,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn config() -> StoreConfig {
        let tls = NodeTls { ca_pem: vec![], cert_pem: vec![], key_pem: b"secret".to_vec() };
        let listen = "127.0.0.1:0".parse().unwrap();
        StoreConfig::new("/d".into(), "0f8fad5b-d9cb-469f-a165-70867728950e".into(), 1, listen, tls)
    }

    #[test]
    fn defaults_are_valid() {
        assert!(config().validate().is_ok());
    }

    #[test]
    fn all_problems_are_reported() {
        let mut invalid = config();
        invalid.node_id = 0;
        invalid.threads = 0;
        invalid.cluster_id = "x".into();
        invalid.timing = Timing { heartbeat_ms: 100, election_min_ms: 100, election_max_ms: 100 };
        invalid.session_idle_timeout = Duration::from_secs(5);
        invalid.checkpoint_interval = Duration::ZERO;
        assert_eq!(invalid.validate().unwrap_err().problems.len(), 7);
    }

    #[test]
    fn private_key_is_not_printed() {
        assert!(!format!("{:?}", config()).contains("115"), "key bytes leaked");
        assert!(!format!("{:?}", config()).contains("secret"));
    }
}
