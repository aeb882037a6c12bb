//! What the meaning of the old server's policies depends on.

use std::collections::{BTreeMap, BTreeSet};

use super::attributes::Attributes;
use crate::database::Database;
use crate::error::MigrationError;
use crate::privacyidea::directory::Directory;
use crate::privacyidea::servers::Servers;

/// Versions that evaluate policies differently.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Version {
    EduMfa,
    Before3_14,
    Since3_14,
}

pub(super) struct OldServer<'a> {
    pub(super) version: Version,
    pub(super) directory: &'a Directory,
    pub(super) servers: &'a Servers,
    /// The user attributes of each resolver.
    pub(super) attributes: BTreeMap<String, Attributes>,
    /// The types of the existing tokens.
    pub(super) token_types: BTreeSet<String>,
}

impl<'a> OldServer<'a> {
    pub(super) async fn read(
        database: &mut Database,
        directory: &'a Directory,
        servers: &'a Servers,
    ) -> Result<Self, MigrationError> {
        let version = if database.has_table("edumfaserver") {
            Version::EduMfa
        } else if database.has_table("conditional_access_policies") {
            Version::Since3_14
        } else {
            Version::Before3_14
        };
        let options = database.rows("resolverconfig").await?;
        let resolvers = database.rows("resolver").await?;
        let attributes = resolvers
            .iter()
            .map(|row| (row.text("name").to_owned(), Attributes::new(row, &options)))
            .collect();
        let token_types =
            database.distinct("token", "tokentype").await?.iter().map(|name| name.to_lowercase()).collect();
        Ok(Self { version, directory, servers, attributes, token_types })
    }

    pub(super) fn has_tokens(&self, token_type: &str) -> bool {
        self.token_types.contains(token_type)
    }

    pub(super) fn realm_list(&self) -> String {
        Vec::from_iter(self.directory.realms.keys().map(String::as_str)).join(", ")
    }
}
