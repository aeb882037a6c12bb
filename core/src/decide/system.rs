//! Cluster configuration: settings, policies, message providers, RADIUS clients and the license.

pub mod applications;
pub mod blocked_sources;
pub mod doctor;
pub mod maintenance;
pub mod monitoring;
pub mod policy;
pub mod provider;
pub mod radius_clients;
pub mod self_enrollment;
pub mod settings;
pub mod setup_checklist;
pub mod sinks;
pub mod strict;
pub mod submission;
pub mod subscription;

use data_encoding::HEXLOWER;

use crate::secret::Sealed;

/// Formats an encrypted value as `<nonce>:<ciphertext>` in hex, without decrypting it.
fn ciphertext(sealed: &Sealed) -> String {
    format!("{}:{}", HEXLOWER.encode(&sealed.nonce), HEXLOWER.encode(&sealed.ciphertext))
}
