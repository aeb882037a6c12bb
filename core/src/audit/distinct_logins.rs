//! The distinct combinations of user, caller and method in a period of the audit log.

use std::net::IpAddr;
use std::sync::Arc;

use smol_str::SmolStr;

use super::source::SourceNote;
use crate::record::TokenType;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct DistinctLogins {
    pub logins: Vec<DistinctLogin>,
    pub is_truncated: bool,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DistinctLogin {
    /// Empty for a login by serial.
    pub user: SmolStr,
    /// See [`super::account`]. Empty if the row has none.
    pub account: SmolStr,
    pub realm: SmolStr,
    pub source: Arc<NamedSource>,
    pub address: Option<IpAddr>,
    /// `None` unless a token was accepted.
    pub method: Option<TokenType>,
}

/// The parts of a row's `info` that rules can depend on.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct NamedSource {
    pub application: Option<SmolStr>,
    pub radius_client: Option<SmolStr>,
    pub nas_identifier: Option<SmolStr>,
}

impl NamedSource {
    #[must_use]
    pub fn parse(info: &str) -> Self {
        let note = SourceNote::parse(info);
        let nas = info.split(';').find_map(|note| note.strip_prefix(" NAS-Identifier "));
        Self {
            application: note.application.map(Into::into),
            radius_client: note.radius_client.map(Into::into),
            nas_identifier: note.radius_client.and(nas).map(Into::into),
        }
    }
}
