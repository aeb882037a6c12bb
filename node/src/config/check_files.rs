//! Validates the files that a configuration refers to.

use std::path::Path;

use tessera_connectors::error_chain;
use tessera_core::secret::SecretText;
use tessera_core::user::user_input::trim_secret_line;

use super::NodeConfig;
use crate::certificates;
use crate::keys::{StoredKeys, secret_file};

const PASSWORD_BYTES_MAX: u64 = 4096;
const NODE_ID_BYTES_MAX: u64 = 64;

/// Reads a password from an owner-only file, stripping the trailing line break.
pub(super) fn password(path: &Path) -> Result<SecretText, String> {
    let content = secret_file::read_secret(path, PASSWORD_BYTES_MAX).map_err(|error| error_chain(&error))?;
    let text = std::str::from_utf8(&content).map_err(|_| "is not UTF-8 text".to_owned())?;
    match trim_secret_line(text) {
        "" => Err("the file is empty".to_owned()),
        password => Ok(password.into()),
    }
}

/// Reads a file that contains only the node ID.
pub(super) fn read_node_id_file(path: &Path) -> Result<u64, String> {
    let content = secret_file::read(path, NODE_ID_BYTES_MAX).map_err(|error| {
        let missing = error.kind() == std::io::ErrorKind::NotFound;
        let hint = if missing { "; create it with `tessera cluster provision`" } else { "" };
        format!("{}{hint}", error_chain(&error))
    })?;
    let text = std::str::from_utf8(&content).unwrap_or_default();
    text.trim().parse().map_err(|_| format!("{} does not contain a node id", path.display()))
}

impl NodeConfig {
    /// Checks the referenced files. Returns one message for each problem.
    #[must_use]
    pub fn check_files(&self) -> Vec<String> {
        let stored = StoredKeys::read(&self.cluster.key_file);
        let keys = stored.and_then(|stored| stored.open(self.unattended_key_wrap().as_ref()));
        let key_problem = keys.err().map(|error| format!("cluster.key_file: {}", error_chain(&error)));
        key_problem
            .into_iter()
            .chain(self.check_tls_files())
            .chain(self.load_https_files().and_then(Result::err))
            .collect()
    }

    /// Returns `None` if HTTPS has no certificate of its own. After an error, a node starts with its node certificate.
    pub(crate) fn load_https_files(&self) -> Option<Result<certificates::ServerTls, String>> {
        let files =
            self.http.tls.as_ref().filter(|files| files.certificate != self.cluster.tls.certificate)?;
        let loaded = certificates::load_server(&files.certificate, &files.private_key);
        Some(loaded.map_err(|error| format!("[http] TLS files: {}", error_chain(&error))))
    }

    pub(crate) fn check_tls_files(&self) -> Vec<String> {
        let mut problems = Vec::new();
        // A node that has the CA's private key renews its own certificate at startup, so the certificate is allowed to
        // be missing or expired here.
        let cluster_tls = match &self.cluster.renewal {
            Some(renewal) => certificates::load_ca(&self.cluster.tls.ca, &renewal.ca_key_file).map(drop),
            None => certificates::load(&self.cluster.tls, &self.cluster.id, self.node.id).map(drop),
        };
        if let Err(error) = cluster_tls {
            problems.push(format!("[cluster] TLS files: {}", error_chain(&error)));
        }
        if let Some((_, ca_file)) = &self.radius.tls
            && let Err(error) = certificates::load_client_cas(ca_file)
        {
            problems.push(format!("radius.client_ca_file: {}", error_chain(&error)));
        }
        problems
    }
}
