//! The text form of a setup token: `<node ID>-<secret>.<SHA-256 of the CA file>`.

use ring::digest::{SHA256, digest};
use tessera_core::secret::SecretText;

use crate::keys::{from_hex, hex};

#[derive(Clone, Debug)]
pub struct SetupToken {
    /// The secret part of the setup token, which is sent to the cluster.
    pub secret: SecretText,
    ca_fingerprint: String,
}

/// Hashes the whole file, so that no other CA can be appended to it.
fn fingerprint(ca_pem: &str) -> String {
    hex(digest(&SHA256, ca_pem.as_bytes()).as_ref())
}

impl SetupToken {
    #[must_use]
    pub fn new(secret: SecretText, ca_pem: &str) -> Self {
        Self { secret, ca_fingerprint: fingerprint(ca_pem) }
    }

    #[must_use]
    pub fn parse(text: &str) -> Option<Self> {
        let (secret, ca_fingerprint) = text.trim().split_once('.')?;
        from_hex(ca_fingerprint)?;
        Some(Self { secret: secret.into(), ca_fingerprint: ca_fingerprint.to_owned() })
    }

    #[must_use]
    pub fn matches_ca(&self, ca_pem: &str) -> bool {
        self.ca_fingerprint == fingerprint(ca_pem)
    }

    #[must_use]
    pub fn expose(&self) -> String {
        format!("{}.{}", self.secret.expose(), self.ca_fingerprint)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_token_pins_exactly_one_ca_file() {
        // The digest of "abc" is from FIPS 180-2.
        let text = "2-xyz.ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad";
        assert_eq!(SetupToken::new("2-xyz".into(), "abc").expose(), text);
        let token = SetupToken::parse(&format!(" {text}\n")).unwrap();
        assert!(
            token.matches_ca("abc") && !token.matches_ca("abcd") && !format!("{token:?}").contains("xyz")
        );
        assert!(["", "2-xyz", "2-xyz.", &text[..60]].iter().all(|text| SetupToken::parse(text).is_none()));
    }
}
