//! The computations of MS-CHAPv2 (RFC 2759 section 8) and its MPPE keys (RFC 3079 section 3).

use des::Des;
use des::cipher::{Block, BlockCipherEncrypt as _, KeyInit as _};
use md4::Md4;
use sha1::{Digest as _, Sha1};
use zeroize::Zeroizing;

use crate::secret::constant_time_eq;

const SIGNING_MAGIC: &[u8] = b"Magic server to client signing constant";
const PADDING_MAGIC: &[u8] = b"Pad to make it do more than one iteration";
const MASTER_KEY_MAGIC: &[u8] = b"This is the MPPE Master Key";
const RECEIVE_KEY_MAGIC: &[u8] =
    b"On the client side, this is the send key; on the server side, it is the receive key.";
const SEND_KEY_MAGIC: &[u8] =
    b"On the client side, this is the receive key; on the server side, it is the send key.";

#[derive(Clone, derive_more::Debug, PartialEq, Eq)]
#[debug("MsChapResponse")]
pub struct MsChapResponse {
    pub(super) identifier: u8,
    pub(super) challenge: [u8; 16],
    pub(super) peer_challenge: [u8; 16],
    pub(super) nt_response: [u8; 24],
    /// The user name in its original encoding.
    pub(super) user: Vec<u8>,
}

/// The server's proof that it knows the credential, and the session keys that the RADIUS client uses for the
/// connection.
#[derive(Clone, derive_more::Debug, PartialEq, Eq)]
#[debug("MsChapSession")]
pub struct MsChapSession {
    pub(super) identifier: u8,
    pub(super) authenticator_response: [u8; 20],
    pub(super) send_key: Zeroizing<[u8; 16]>,
    pub(super) receive_key: Zeroizing<[u8; 16]>,
}

impl MsChapResponse {
    pub(super) fn matches(&self, password: &str) -> bool {
        let keys = Zeroizing::new([password_hash(password).as_slice(), &[0; 5]].concat());
        let challenge = self.challenge_hash();
        let expected: Vec<u8> =
            keys.as_chunks::<7>().0.iter().flat_map(|key| encrypt(key, challenge)).collect();
        constant_time_eq(&expected, &self.nt_response)
    }

    pub(super) fn session(&self, password: &str) -> MsChapSession {
        let hash_hash = Zeroizing::new(<[u8; 16]>::from(Md4::digest(password_hash(password).as_slice())));
        let signature = sha1::<20>(&[&*hash_hash, &self.nt_response, SIGNING_MAGIC]);
        let master_key = Zeroizing::new(sha1::<16>(&[&*hash_hash, &self.nt_response, MASTER_KEY_MAGIC]));
        let key = |magic: &[u8]| Zeroizing::new(sha1::<16>(&[&*master_key, &[0; 40], magic, &[0xf2; 40]]));
        MsChapSession {
            identifier: self.identifier,
            authenticator_response: sha1(&[&signature, &self.challenge_hash(), PADDING_MAGIC]),
            send_key: key(SEND_KEY_MAGIC),
            receive_key: key(RECEIVE_KEY_MAGIC),
        }
    }

    fn challenge_hash(&self) -> [u8; 8] {
        let without_domain = self.user.rsplit(|byte| *byte == b'\\').next().unwrap_or_default();
        sha1(&[&self.peer_challenge, &self.challenge, without_domain])
    }
}

fn password_hash(password: &str) -> Zeroizing<[u8; 16]> {
    let hash = password.encode_utf16().map(u16::to_le_bytes).fold(Md4::new(), Md4::chain_update);
    Zeroizing::new(hash.finalize().into())
}

/// Encrypts one block with a seven-byte DES key. DES expects seven key bits per byte and ignores the lowest bit.
fn encrypt(key: &[u8], plaintext: [u8; 8]) -> [u8; 8] {
    let bits = key.iter().fold(0_u64, |bits, byte| (bits << 8) | u64::from(*byte));
    let expanded =
        (0..8_u32).fold(0_u64, |expanded, n| expanded | (((bits >> (7 * n)) & 0x7f) << (8 * n + 1)));
    let mut block = Block::<Des>::from(plaintext);
    Des::new(&expanded.to_be_bytes().into()).encrypt_block(&mut block);
    block.into()
}

/// Returns the first `N` bytes of the SHA-1 hash of the concatenated parts.
fn sha1<const N: usize>(parts: &[&[u8]]) -> [u8; N] {
    let mut truncated = [0; N];
    let hash = parts.iter().fold(Sha1::new(), Sha1::chain_update).finalize();
    truncated.iter_mut().zip(hash).for_each(|(slot, byte)| *slot = byte);
    truncated
}

#[cfg(test)]
mod tests {
    use super::*;

    fn hex<const N: usize>(text: &str) -> [u8; N] {
        data_encoding::HEXUPPER.decode(text.as_bytes()).unwrap().try_into().unwrap()
    }

    /// Returns the example response from RFC 2759 section 9.2.
    fn example(user: &str) -> MsChapResponse {
        MsChapResponse {
            identifier: 1,
            challenge: hex("5B5D7C7D7B3F2F3E3C2C602132262628"),
            peer_challenge: hex("21402324255E262A28295F2B3A337C7E"),
            nt_response: hex("82309ECD8D708B5EA08FAA3981CD83544233114A3D85D6DF"),
            user: user.into(),
        }
    }

    #[test]
    fn response_depends_on_password_and_user_but_not_domain() {
        assert!(example("User").matches("clientPass"));
        assert!(example(r"BIGCO\User").matches("clientPass"));
        assert!(!example("User").matches("clientpass"));
        assert!(!example("Other").matches("clientPass"));
    }

    /// The key is from RFC 3079 section 3.5.3.
    #[test]
    fn session_matches_the_rfcs() {
        let session = example("User").session("clientPass");
        assert_eq!(session.authenticator_response, hex::<20>("407A5589115FD0D6209F510FE9C04566932CDA56"));
        assert_eq!(*session.send_key, hex::<16>("8B7CDC149B993A1BA118CB153F56DCCB"));
    }
}
