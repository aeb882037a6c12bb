//! The session token: a JWT with HMAC-SHA-256 (RFC 7519, RFC 7515).
//!
//! This is a single MAC with a fixed header, and tokens with any other header are rejected. `jsonwebtoken` would save
//! nothing, because it would need this MAC in our provider and checks times against the system's clock.

use data_encoding::BASE64URL_NOPAD;
use hmac::Hmac;
use hmac::KeyInit;
use hmac::Mac;
use serde::{Deserialize, Serialize};
use sha2::Sha256;

/// `{"alg":"HS256","typ":"JWT"}`.
const HEADER: &str = "eyJhbGciOiJIUzI1NiIsInR5cCI6IkpXVCJ9";
/// The maximum token length. Tokens issued by Tessera are about 500 characters long.
const LENGTH_MAX: usize = 4096;

/// The owner of a session.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Subject {
    pub username: String,
    /// The administrator realm.
    pub realm: String,
    /// The full name of the resolver that checked the password.
    pub resolver: String,
    /// Whether the resolver treats usernames as case-insensitive.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) ignores_case: bool,
    /// The user's ID in the resolver. Empty for local administrators, whose ID is their username.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub user_id: String,
}

/// The claims of a session token. Times are Unix timestamps in seconds.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Claims {
    /// Always false: there is no step-up login.
    pub fresh: bool,
    /// Time of issue.
    pub(crate) iat: u64,
    /// The sign-in time in milliseconds, preserved across renewals.
    pub(crate) began_at: u64,
    /// The session ID. It survives renewals, so logging out invalidates both old and renewed tokens.
    pub jti: String,
    /// [`ACCESS_TOKEN_TYPE`], [`PASSWORD`] or [`PRIVACYIDEA_PLUGIN`].
    #[serde(rename = "type")]
    pub kind: String,
    pub(crate) sub: Subject,
    /// The time before which the token is not valid.
    pub(crate) nbf: u64,
    pub csrf: String,
    /// A fingerprint of the account state. The session ends when the fingerprint changes.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub standing: String,
    /// A fingerprint of the credential that the administrator's resolver reported at login, or empty if there was none.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub credential: String,
    /// The serial of the token that the administrator signed in with.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub token: Option<String>,
    /// The expiry time, or `None` if the token never expires.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) exp: Option<u64>,
}

/// The token was rejected. The reason is deliberately not disclosed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("invalid session token")]
pub struct InvalidToken;

fn mac(key: &[u8], message: &str) -> Result<Hmac<Sha256>, InvalidToken> {
    let mut mac = Hmac::<Sha256>::new_from_slice(key).map_err(|_| InvalidToken)?;
    mac.update(message.as_bytes());
    Ok(mac)
}

/// Signs the claims. Never fails in practice: claims always serialize, and HMAC accepts keys of any length.
pub(crate) fn sign(claims: &Claims, key: &[u8]) -> Result<String, InvalidToken> {
    let mut token = String::with_capacity(640);
    token.push_str(HEADER);
    token.push('.');
    BASE64URL_NOPAD.encode_append(&serde_json::to_vec(claims).map_err(|_| InvalidToken)?, &mut token);
    let tag = mac(key, &token)?.finalize().into_bytes();
    token.push('.');
    BASE64URL_NOPAD.encode_append(&tag, &mut token);
    Ok(token)
}

/// Verifies the signature in constant time and returns the payload.
fn verified_payload(token: &str, key: &[u8]) -> Result<Vec<u8>, InvalidToken> {
    if token.len() > LENGTH_MAX {
        return Err(InvalidToken);
    }
    let (signed, tag) = token.rsplit_once('.').ok_or(InvalidToken)?;
    let (header, payload) = signed.split_once('.').ok_or(InvalidToken)?;
    if header != HEADER {
        return Err(InvalidToken);
    }
    let tag = BASE64URL_NOPAD.decode(tag.as_bytes()).map_err(|_| InvalidToken)?;
    mac(key, signed)?.verify_slice(&tag).map_err(|_| InvalidToken)?;
    BASE64URL_NOPAD.decode(payload.as_bytes()).map_err(|_| InvalidToken)
}

/// Returns true if a token was signed with this key, even if it has expired.
pub(crate) fn is_signed_with_key(token: &str, key: &[u8]) -> bool {
    verified_payload(token, key).is_ok()
}

/// Token type for sessions.
pub(crate) const ACCESS_TOKEN_TYPE: &str = "access";
/// Token type that proves a correct password while the second factor is pending.
pub(crate) const PASSWORD: &str = "password";
/// Token type for a plugin's service account.
pub(crate) const PRIVACYIDEA_PLUGIN: &str = "plugin";

/// Verifies a token's signature, type and validity period.
pub(crate) fn verify(token: &str, key: &[u8], now: u64, kind: &str) -> Result<Claims, InvalidToken> {
    let claims: Claims = serde_json::from_slice(&verified_payload(token, key)?).map_err(|_| InvalidToken)?;
    // When the leader changes, cluster time may jump backwards by as much as the clock skew between nodes. Therefore
    // accept tokens whose `nbf` is up to `MAX_CLOCK_SKEW_SECS` in the future.
    let early = claims.nbf > now.saturating_add(MAX_CLOCK_SKEW_SECS);
    let late = claims.exp.is_some_and(|end| end <= now);
    if early || late || claims.kind != kind { Err(InvalidToken) } else { Ok(claims) }
}

/// The largest tolerated backward step of cluster time, in seconds.
const MAX_CLOCK_SKEW_SECS: u64 = 5;

#[cfg(test)]
mod tests {
    use super::*;

    const KEY: &[u8] = b"0123456789abcdef0123456789abcdef";

    fn verify(token: &str, key: &[u8], now: u64) -> Result<Claims, InvalidToken> {
        super::verify(token, key, now, ACCESS_TOKEN_TYPE)
    }

    /// Generated with Python's `hmac`, `hashlib` and `base64`:
    /// `h = b64(b'{"alg":"HS256","typ":"JWT"}'); p = b64(claims); h.p.b64(hmac.new(key, h.p, sha256).digest())`.
    const TEST_VECTOR: &str = include_str!("../../../tests/data/session.jwt");

    fn claims() -> Claims {
        Claims {
            token: None,
            fresh: false,
            iat: 1_795_293_180,
            began_at: 1_795_293_180_000,
            jti: "0d7c5f0e-6a0b-4a2e-9c57-0c5c1ed0a001".to_owned(),
            kind: "access".to_owned(),
            sub: Subject {
                username: "admin".to_owned(),
                realm: "linotp_admins".to_owned(),
                resolver: "useridresolver.SQLIdResolver.IdResolver.LinOTP_local_admins".to_owned(),
                ignores_case: false,
                user_id: String::new(),
            },
            nbf: 1_795_293_180,
            csrf: "5b0ad4d1-5a44-4a3f-8a0f-8d9f6a0cb002".to_owned(),
            standing: String::new(),
            credential: String::new(),
            exp: Some(1_795_294_980),
        }
    }

    #[test]
    fn tokens_match_an_independent_implementation() {
        assert_eq!(sign(&claims(), KEY).unwrap(), TEST_VECTOR.trim());
        assert_eq!(verify(TEST_VECTOR.trim(), KEY, 1_795_293_181), Ok(claims()));
    }

    #[test]
    fn validity_period_is_enforced() {
        let token = TEST_VECTOR.trim();
        assert!(verify(token, KEY, 1_795_294_979).is_ok());
        assert_eq!(verify(token, KEY, 1_795_294_980), Err(InvalidToken));
        assert!(verify(token, KEY, 1_795_293_175).is_ok());
        assert_eq!(verify(token, KEY, 1_795_293_174), Err(InvalidToken));
        let non_expiring = sign(&Claims { exp: None, ..claims() }, KEY).unwrap();
        assert!(verify(&non_expiring, KEY, u64::MAX).is_ok());
    }

    #[test]
    fn tampered_tokens_are_rejected() {
        let token = TEST_VECTOR.trim();
        let now = 1_795_293_181;
        assert_eq!(verify(token, b"another key", now), Err(InvalidToken));
        for at in 0..token.len() {
            let mut bytes = token.as_bytes().to_vec();
            bytes[at] = if bytes[at] == b'A' { b'B' } else { b'A' };
            assert_eq!(
                verify(std::str::from_utf8(&bytes).unwrap(), KEY, now),
                Err(InvalidToken),
                "byte {at}"
            );
        }
        for broken in ["", ".", "..", "a.b.c", &token[..token.len() - 1], &format!("{token}A")] {
            assert_eq!(verify(broken, KEY, now), Err(InvalidToken), "{broken}");
        }
    }

    #[test]
    fn other_algorithms_and_token_kinds_are_rejected() {
        let payload = TEST_VECTOR.trim().split('.').nth(1).unwrap();
        // {"alg":"none","typ":"JWT"} without a signature (RFC 7519 section 6.1).
        let unsigned = format!("eyJhbGciOiJub25lIiwidHlwIjoiSldUIn0.{payload}.");
        assert_eq!(verify(&unsigned, KEY, 1_795_293_181), Err(InvalidToken));
        let refresh = sign(&Claims { kind: "refresh".to_owned(), ..claims() }, KEY).unwrap();
        assert_eq!(verify(&refresh, KEY, 1_795_293_181), Err(InvalidToken));
    }
}
