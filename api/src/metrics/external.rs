//! Metrics for external servers and files.

use tessera_api_http::call::Call;
use tessera_core::decide::admins::session::signing_key;
use tessera_core::secret::hmac_sha256;

use super::text::{gauge, write_family_header, write_sample};

/// Writes the metrics. Resolver names are hashed unless `show_names` is set.
pub(crate) fn write(text: &mut String, call: &Call, show_names: bool) {
    let node = &call.shared.node;
    let status = node.connector_status();
    let help = "External servers that have failed recently, and that this node tries last.";
    gauge(text, "connector_blocked_servers", help, status.blocked_servers);
    let name = "passwd_file_hash";
    let help = "Hash of a passwd resolver's file; use it to compare the file across nodes.";
    write_family_header(text, name, "gauge", help);
    // All nodes use the same key, so that their hashes can be compared.
    let Ok(Some(key)) = signing_key(&*node.store().view(), &node.keyring()) else { return };
    for (resolver, hash) in status.passwd_file_fingerprints {
        let [a, b, c, d, ..] = hmac_sha256(&key, &[b"resolver", resolver.as_bytes()]);
        let label = if show_names { resolver } else { format!("{:08x}", u32::from_be_bytes([a, b, c, d])) };
        write_sample(text, name, &[("resolver", &label)], hash);
    }
}
