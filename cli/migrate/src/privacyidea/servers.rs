//! privacyIDEA's RADIUS and remote servers, to which tokens and policies refer by name or ID.

use zeroize::Zeroizing;

use crate::database::{Database, Row};
use crate::error::MigrationError;
use crate::keys::Key;

#[derive(Default)]
pub(super) struct Servers {
    radius: Vec<(Row, Option<Zeroizing<String>>)>,
    remote: Vec<Row>,
}

impl Servers {
    pub(super) async fn read(database: &mut Database, key: &Key) -> Result<Self, MigrationError> {
        let mut servers = Self::default();
        for row in database.rows("radiusserver").await? {
            let secret = key.decrypt_joined(row.text("secret"));
            servers.radius.push((row, secret));
        }
        for table in ["privacyideaserver", "edumfaserver"] {
            servers.remote.extend(database.optional_rows(table).await?);
        }
        Ok(servers)
    }

    /// Returns `host:port` and the shared secret.
    pub(super) fn radius(&self, name: &str) -> Option<(String, &str)> {
        let (row, secret) = self.radius.iter().find(|(row, _)| row.text("identifier") == name)?;
        let (host, port) = (row.text("server"), row.number("port", 1812_u16).ok()?);
        let address = if host.contains(':') { format!("[{host}]:{port}") } else { format!("{host}:{port}") };
        Some((address, secret.as_ref()?.as_str()))
    }

    /// Returns true if the old server accepts any certificate from this remote server.
    pub(super) fn skips_verification(&self, id: &str) -> bool {
        self.remote
            .iter()
            .any(|row| row.text("id") == id && row.text("url").starts_with("https:") && !row.flag("tls"))
    }

    pub(super) fn remote_url(&self, id: &str) -> Option<&str> {
        self.remote.iter().find(|row| row.text("id") == id).map(|row| row.text("url").trim_end_matches('/'))
    }
}
