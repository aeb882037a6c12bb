//! Restores a backup into the data directory of a new cluster's first node.

use std::path::Path;
use std::sync::Arc;

use tessera_core::configuration::Configuration;
use tessera_core::context::Request;
use tessera_core::decide::cluster::key_rotation;
use tessera_core::decide::cluster::restore::{Restore, RestoreSummary};
use tessera_core::decide::decide;
use tessera_core::decision::Step;
use tessera_core::decision::facts::{Caller, Facts};
use tessera_core::secret::Keyring;
use tessera_core::state::txn::Txn;
use tessera_core::time::UnixMillis;
use tessera_raft::cluster::{Member, State};
use tessera_raft::recovery::backup_archive::ArchiveHeader;
use tessera_raft::recovery::restore::RestoreTarget;

use super::{BackupError, BackupSecret, inspect, open};
use crate::config::NodeConfig;
use crate::keys::{StoredKeys, entropy, hex, is_missing, secret_file};

#[derive(Clone, Copy, Debug)]
pub struct RestoreOptions {
    pub now: UnixMillis,
    /// Number of OTPs to skip per token; TOTP tokens advance to the current time.
    pub otps_to_skip: u64,
}

#[derive(Clone, Debug)]
pub struct RestoreReport {
    pub header: ArchiveHeader,
    /// The changes made to the restored state.
    pub restored: RestoreSummary,
    /// Whether the cluster key file was written from the backup.
    pub wrote_key_file: bool,
}

/// Restores a backup into the configured data directory of a new cluster's first node. The backup is read twice:
/// nothing is written before all of it has been verified.
///
/// # Errors
/// Fails if the backup or the keys are invalid, the directory is not empty, or the cluster ID is unchanged.
pub fn restore(
    path: &Path,
    secret: &BackupSecret,
    config: &NodeConfig,
    options: RestoreOptions,
) -> Result<RestoreReport, BackupError> {
    let target = target(config);
    let opened = open(path, secret)?;
    let header = opened.archive.header().clone();
    target.check(&header)?;
    let key_file = &config.cluster.key_file;
    let (stored, wrote_key_file) = match (StoredKeys::read(key_file), opened.keys) {
        (Ok(keys), _) => (keys, false),
        (Err(error), Some(keys)) if is_missing(&error) => (keys, true),
        (Err(error), _) => return Err(error.into()),
    };
    let keys = stored.open(config.key_wrap.as_ref())?;
    inspect(path, secret, Some(&keys))?.require_keys()?;
    if wrote_key_file {
        stored.ensure_wrapped(config.key_wrap.as_ref())?.create(key_file)?;
    }
    // If this fails, the restore below reports the error.
    let _ = secret_file::create_private_dir(&config.node.data_dir);
    let chain_hash = hex(&header.audit_hash);
    let origin = format!(
        "restored from revision {} of cluster {}, whose audit log had {} rows with the chain hash {chain_hash}",
        header.revision, header.cluster, header.last_audit_row
    );
    let request = Restore { origin, otps_to_skip: options.otps_to_skip };
    let mut restored = RestoreSummary::default();
    let archive = open(path, secret)?.archive;
    target.restore(archive, |state| {
        let mut ring = keys.keyring();
        key_rotation::sync_keyring(state, &mut ring).map_err(|error| error.to_string())?;
        let (reply, txn) = decide_offline(state, &ring, config, "restore", options.now, &request)?;
        restored = reply;
        Ok(txn)
    })?;
    Ok(RestoreReport { header, restored, wrote_key_file })
}

pub(crate) fn target(config: &NodeConfig) -> RestoreTarget {
    RestoreTarget {
        data_dir: config.node.data_dir.clone(),
        cluster_id: config.cluster.id.clone(),
        node_id: config.node.id,
        advertised_member: Member {
            raft_addr: config.cluster.advertised_address.clone(),
            api_url: config.http.url.clone(),
        },
    }
}

/// Decides a request without a running node.
pub(crate) fn decide_offline<R: Request>(
    state: &State,
    keyring: &Keyring,
    config: &NodeConfig,
    action: &str,
    now: UnixMillis,
    request: &R,
) -> Result<(R::Reply, Txn), String> {
    let entropy = entropy::bytes().map_err(|error| error.to_string())?;
    let caller = &Caller { action: action.to_owned(), server: config.node.name.clone(), ..Caller::default() };
    let facts = Facts { now, entropy: &entropy, keyring, caller, answers: &[] };
    match decide(state, Arc::new(Configuration::load(state)), facts, request) {
        Step::Done(decision) => Ok((decision.reply.map_err(|refusal| refusal.to_string())?, decision.txn)),
        Step::Defect(defect) => Err(defect.to_string()),
        Step::Ask(_) => Err("the request unexpectedly requires an external lookup".to_owned()),
    }
}
