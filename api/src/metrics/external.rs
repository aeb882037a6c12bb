//! What a node knows of external servers and files.

use tessera_api_http::call::Call;
use tessera_core::decide::admins::session::signing_key;
use tessera_core::secret::hmac_sha256;

use super::store::{MetricType, family, sample, single};

/// Writes them. Resolvers appear under their names only if `named`, otherwise under a hash that tells them apart.
pub(crate) fn write(text: &mut String, call: &Call, named: bool) {
    let node = &call.shared.node;
    let outlook = node.outlook();
    let help = "Servers outside that this node leaves alone for a while, because they failed.";
    single(text, "connector_blocked_servers", MetricType::Gauge, help, outlook.blocked_servers);
    let name = "passwd_file_hash";
    family(
        text,
        name,
        MetricType::Gauge,
        "Made of the file of a passwd resolver; equal where the files are.",
    );
    // The same key on all nodes, so that their hashes can be compared.
    let Ok(Some(key)) = signing_key(&*node.store().view(), &node.keyring()) else { return };
    for (resolver, hash) in outlook.files {
        let [a, b, c, d, ..] = hmac_sha256(&key, &[b"resolver", resolver.as_bytes()]);
        let shown = if named { resolver } else { format!("{:08x}", u32::from_be_bytes([a, b, c, d])) };
        sample(text, name, &[("resolver", &shown)], hash);
    }
}
