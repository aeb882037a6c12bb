//! The stored form of a policy.

use serde::{Deserialize, Serialize};

/// A policy's seven columns, as the administrator entered them.
///
/// The exception is `forward_server`, whose secrets are stored encrypted. Columns are parsed and defaults applied when
/// the configuration is loaded.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PolicyV1 {
    /// The policy is active if this is empty or `true`, ignoring case.
    pub active: Box<str>,
    pub scope: Box<str>,
    pub action: Box<str>,
    pub realm: Box<str>,
    pub user: Box<str>,
    pub client: Box<str>,
    pub time: Box<str>,
}
