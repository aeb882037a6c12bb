//! Server keys and pairing authorization for LinOTP's app.
//!
//! The protocol has no pairing secret: a phone encrypts its key to the server's public key and names a serial. However,
//! the pairing URL selects a server key pair by number, called the partition. Each pairing gets its own partition, so
//! the public key is known only from that URL and acts as the secret.

use data_encoding::BASE64;
use zeroize::Zeroizing;

use super::phone_refusal;
use crate::algo::phone::ServerKey;
use crate::context::Context;
use crate::decide::policy_lookup::{PolicyTarget, resolve_owner_or_fail, value};
use crate::decide::stored::secrets::{cluster_secret, put_cluster_secret};
use crate::decide::stored::settings::set_secret;
use crate::decision::{Refusal, Stop};
use crate::policy::catalogue::enrollment::PARTITION;
use crate::record::{InfoValue, TokenV1, token_info};
use crate::secret::hmac_sha256;
use crate::time::UnixMillis;

const PARTITION_KEY: &str = "partition";

/// The token info key that stores the pairing deadline, in Unix seconds. It is specific to Tessera.
pub(crate) const PAIRING_EXPIRY_KEY: &str = "pairing_until";

/// The first private partition number, and also the size of the private range. Every number fits in an `i32`.
const FIRST_PRIVATE_PARTITION: u32 = 1 << 30;

/// Name of the cluster secret from which the keys of private partitions are derived.
const ROOT_KEY: &str = "pairing-root-key";

/// Starts pairing and returns the token's key partition. For a private partition, this invalidates earlier pairing
/// URLs.
pub(in crate::token) fn begin(cx: &mut Context<'_>, token: &mut TokenV1) -> Result<u32, Stop> {
    let from_policy = match resolve_owner_or_fail(cx, token)? {
        Some(owner) => value(cx, &PARTITION, PolicyTarget::user(&owner))?,
        None => None,
    };
    let partition = match from_policy {
        Some(number) => u32::try_from(number)
            .map_err(|_| Refusal::Invalid(format!("invalid partition number {number}").into()))?,
        None => {
            if cluster_secret(cx, ROOT_KEY)?.is_none() {
                let root = Zeroizing::new(cx.random.bytes::<32>());
                put_cluster_secret(cx, ROOT_KEY, &*root)?;
            }
            FIRST_PRIVATE_PARTITION + cx.random.next_below(FIRST_PRIVATE_PARTITION)
        }
    };
    let until =
        cx.facts.now.plus_seconds(cx.view.configuration().settings.pairing_timeout_seconds()).seconds();
    token.info.insert(PARTITION_KEY.into(), InfoValue::Integer(partition.into()));
    token_info::set_number(&mut token.info, PAIRING_EXPIRY_KEY, until);
    Ok(partition)
}

/// Resets the pairing state. If the token uses a shared key, it cannot be paired again until it is re-enrolled, because
/// its serial is no longer secret.
pub(super) fn reset(token: &mut TokenV1) {
    if partition_of(token) < FIRST_PRIVATE_PARTITION {
        token.info.insert(PAIRING_EXPIRY_KEY.into(), InfoValue::Integer(0));
    }
}

/// Returns true if `partition` matches the token's pairing partition and the token is either within its pairing
/// deadline or already paired.
pub(crate) fn accepts_pairing_response(token: &TokenV1, partition: u32, now: UnixMillis) -> bool {
    let until = token_info::number::<u64>(&token.info, PAIRING_EXPIRY_KEY);
    let is_unexpired = until.is_some_and(|until| now.seconds() <= until);
    // A paired phone may report its new address at any time.
    partition == partition_of(token)
        && (is_unexpired || token.token_type.rules().pending_state(&token.info).is_none())
}

fn derived_key(cx: &mut Context<'_>, partition: u32) -> Result<Option<ServerKey>, Stop> {
    if partition < FIRST_PRIVATE_PARTITION {
        return Ok(None);
    }
    let Some(root) = cluster_secret(cx, ROOT_KEY)? else { return Ok(None) };
    let seed = Zeroizing::new(hmac_sha256(&root, &[&partition.to_be_bytes()]));
    ServerKey::new(&seed).map(Some).map_err(phone_refusal)
}

/// Returns the partition number, which identifies the server key pair that the token was paired with.
pub(in crate::token) fn partition_of(token: &TokenV1) -> u32 {
    token_info::number(&token.info, PARTITION_KEY).unwrap_or(0)
}

/// Returns a partition's key pair, if it exists. Keys of shared partitions are stored in the same setting as in LinOTP,
/// so that they can be migrated.
pub(crate) fn existing_key(cx: &mut Context<'_>, partition: u32) -> Result<Option<ServerKey>, Stop> {
    let name = secret_name(partition);
    let stored = cx.view.configuration().settings.decrypted_value(&name, cx.facts.keyring)?;
    let Some(stored) = stored else { return derived_key(cx, partition) };
    let bytes = BASE64.decode(stored.expose().trim().as_bytes()).map(Zeroizing::new);
    // LinOTP stores the seed followed by the public key.
    let seed = bytes.as_ref().ok().and_then(|bytes| bytes.first_chunk::<32>());
    let key = seed.and_then(|seed| ServerKey::new(seed).ok());
    let problem = || format!("{name} is not a valid key: expected 64 bytes in base64");
    Ok(Some(key.ok_or_else(|| Refusal::Conflict(problem().into()))?))
}

fn secret_name(partition: u32) -> String {
    format!("SecretKey.Partition.{partition}")
}

/// Returns a partition's key pair, generating it on first use.
pub(in crate::token) fn server_key(cx: &mut Context<'_>, partition: u32) -> Result<ServerKey, Stop> {
    if let Some(key) = existing_key(cx, partition)? {
        return Ok(key);
    }
    let seed = Zeroizing::new(cx.random.bytes::<32>());
    let key = ServerKey::new(&seed).map_err(phone_refusal)?;
    let both = Zeroizing::new([&seed[..], key.public_key()].concat());
    set_secret(cx, &secret_name(partition), &BASE64.encode(&both))?;
    set_secret(cx, &format!("PublicKey.Partition.{partition}"), &BASE64.encode(key.public_key()))?;
    Ok(key)
}
