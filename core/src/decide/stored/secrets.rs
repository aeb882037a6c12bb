//! Cluster-wide secrets.

use zeroize::Zeroizing;

use crate::decide::prelude::*;
use crate::record::ClusterSecretV1;

/// Returns the named secret. Fails if the node's keyring cannot decrypt it.
pub(crate) fn cluster_secret(cx: &mut Context<'_>, name: &str) -> Result<Option<Zeroizing<Vec<u8>>>, Stop> {
    let Some(secret) = cx.view.get(&key::ClusterSecret(name.into())) else {
        return Ok(None);
    };
    Ok(Some(cx.facts.keyring.open(Purpose::Cluster, name, &secret.secret)?))
}

pub(crate) fn put_cluster_secret(cx: &mut Context<'_>, name: &str, secret: &[u8]) -> Result<(), Stop> {
    let secret = cx.seal(Purpose::Cluster, name, secret)?;
    cx.view.put(key::ClusterSecret(name.into()), ClusterSecretV1 { secret });
    Ok(())
}
