//! The encrypted container format of backup files.
//!
//! ```text
//! offset  bytes
//!      0      8  "TESSBKUP"
//!      8      1  version of this layout, 1
//!      9      1  key source: 1 passphrase, 2 key file
//!     10     16  salt, random
//!     26     12  argon2id memory in KiB, passes and lanes, u32 each; 0 for a key file
//!     38      4  plaintext chunk size in bytes
//!     42      4  CRC-32 of the preceding 42 bytes
//!     46     32  HMAC-SHA-256 of the preceding 46 bytes
//!     78         chunks
//! ```
//!
//! Numbers are little endian. The secret is argon2id(passphrase, salt), or the 32 bytes of the key file. Two keys are
//! derived from it as `HMAC-SHA-256(secret, label || the first 46 bytes)`: the label `tessera backup head 1` gives the
//! HMAC key, and `tessera backup data 1` the AES-256-GCM key. The random salt makes both keys unique to the file. A
//! chunk is the ciphertext and the 16-byte tag; its nonce is its number (u64, big endian), three zero bytes, and 1 for
//! the last chunk, else 0. So chunks cannot be reordered, and truncation is detected. The last chunk may be empty; all
//! others are full. The checksum distinguishes a corrupt header from a wrong passphrase.

use std::io::{self, Read, Write};

use aes_gcm::aead::AeadInOut;
use aes_gcm::{Aes256Gcm, KeyInit, Nonce};
use argon2::{Algorithm, Argon2, Params, Version};
use tessera_core::secret::{SecretText, constant_time_eq, hmac_sha256};
use zeroize::Zeroizing;

use crate::keys::entropy::{self, NoEntropy};

const MAGIC: &[u8; 8] = b"TESSBKUP";
const VERSION: u8 = 1;
const HEADER_LEN: usize = 46;
/// Offset of the first chunk.
const HEADER_AND_MAC_LEN: usize = 78;
const TAG_LEN: usize = 16;
const CHUNK_LEN: u32 = 64 * 1024;
/// Maximum chunk size accepted when reading a file.
const CHUNK_MAX: u32 = 16 * 1024 * 1024;
/// RFC 9106 section 4, second recommended option: 64 MiB, 3 passes, 4 lanes.
const KDF_COST: KdfCost = KdfCost { memory_kib: 64 * 1024, passes: 3, lanes: 4 };
/// The highest argon2id cost accepted when reading: 1 GiB, 16 passes, 16 lanes.
const COST_MAX: KdfCost = KdfCost { memory_kib: 1024 * 1024, passes: 16, lanes: 16 };
/// The shortest passphrase accepted for a new backup.
pub const PASSPHRASE_CHARACTERS_MIN: usize = 12;

/// The secret that encrypts a backup.
#[derive(Debug)]
pub enum BackupSecret {
    Passphrase(SecretText),
    /// The 32 random bytes of a backup key file.
    Key(BackupKey),
}

#[derive(derive_more::Debug)]
#[debug("BackupKey")]
pub struct BackupKey(pub(super) Zeroizing<[u8; 32]>);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct KdfCost {
    memory_kib: u32,
    passes: u32,
    lanes: u32,
}

const NO_COST: KdfCost = KdfCost { memory_kib: 0, passes: 0, lanes: 0 };

#[derive(Debug, thiserror::Error)]
pub enum ContainerError {
    #[error("cannot {action} the file")]
    Io {
        /// The operation that failed: `read` or `write`.
        action: &'static str,
        #[source]
        source: io::Error,
    },
    #[error("this is not a Tessera backup")]
    NotABackup,
    #[error("the file has format version {0}, but only version 1 is supported: upgrade Tessera")]
    UnsupportedVersion(u8),
    #[error("the file header is corrupt")]
    CorruptHeader,
    /// A key file was given for a passphrase-protected backup, or vice versa.
    #[error("the file is encrypted with {found}, but {given} was given")]
    WrongSecretType { found: &'static str, given: &'static str },
    #[error("wrong {0}")]
    WrongSecret(&'static str),
    #[error(
        "the passphrase is too short: use at least {PASSPHRASE_CHARACTERS_MIN} characters, or use a backup key file"
    )]
    WeakPassphrase,
    /// The last chunk is missing.
    #[error("the file is truncated")]
    Truncated,
    /// The last chunk failed authentication. It may have been truncated or modified.
    #[error("the end of the file is corrupt or truncated")]
    CorruptEnd,
    /// A chunk was modified or reordered.
    #[error("chunk {0} of the file is corrupt")]
    CorruptChunk(u64),
    #[error("argon2id failed: {0}")]
    Argon2(argon2::Error),
    #[error(transparent)]
    NoEntropy(#[from] NoEntropy),
}

impl From<ContainerError> for io::Error {
    fn from(error: ContainerError) -> Self {
        if let ContainerError::Io { source, .. } = error {
            return source;
        }
        Self::new(io::ErrorKind::InvalidData, error)
    }
}

fn io_error(action: &'static str) -> impl Fn(io::Error) -> ContainerError {
    move |source| ContainerError::Io { action, source }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Header {
    source: u8,
    salt: [u8; 16],
    cost: KdfCost,
    chunk_size: u32,
}

const PASSPHRASE: u8 = 1;
const KEY_FILE: u8 = 2;

const fn source_name(source: u8) -> &'static str {
    if source == PASSPHRASE { "passphrase" } else { "backup key" }
}

impl Header {
    fn encode(&self) -> Vec<u8> {
        let mut bytes = Vec::with_capacity(HEADER_AND_MAC_LEN);
        bytes.extend_from_slice(MAGIC);
        bytes.extend_from_slice(&[VERSION, self.source]);
        bytes.extend_from_slice(&self.salt);
        for number in [self.cost.memory_kib, self.cost.passes, self.cost.lanes, self.chunk_size] {
            bytes.extend_from_slice(&number.to_le_bytes());
        }
        let crc = crc32fast::hash(&bytes);
        bytes.extend_from_slice(&crc.to_le_bytes());
        bytes
    }

    fn decode(bytes: &[u8; HEADER_LEN]) -> Result<Self, ContainerError> {
        let (covered, crc) = bytes.split_last_chunk::<4>().ok_or(ContainerError::CorruptHeader)?;
        let (magic, rest) = covered.split_first_chunk::<8>().ok_or(ContainerError::CorruptHeader)?;
        if magic != MAGIC {
            return Err(ContainerError::NotABackup);
        }
        if crc32fast::hash(covered) != u32::from_le_bytes(*crc) {
            return Err(ContainerError::CorruptHeader);
        }
        let (&[version, source], rest) =
            rest.split_first_chunk::<2>().ok_or(ContainerError::CorruptHeader)?;
        if version != VERSION {
            return Err(ContainerError::UnsupportedVersion(version));
        }
        let (salt, rest) = rest.split_first_chunk::<16>().ok_or(ContainerError::CorruptHeader)?;
        let numbers: Vec<u32> = rest.as_chunks().0.iter().copied().map(u32::from_le_bytes).collect();
        let [memory_kib, passes, lanes, chunk] = *numbers.as_slice() else {
            return Err(ContainerError::CorruptHeader);
        };
        let head =
            Self { source, salt: *salt, cost: KdfCost { memory_kib, passes, lanes }, chunk_size: chunk };
        if head.is_within_limits() { Ok(head) } else { Err(ContainerError::CorruptHeader) }
    }

    fn is_within_limits(&self) -> bool {
        let cost = match self.source {
            PASSPHRASE => {
                self.cost.memory_kib <= COST_MAX.memory_kib
                    && self.cost.passes <= COST_MAX.passes
                    && self.cost.lanes <= COST_MAX.lanes
            }
            KEY_FILE => self.cost == NO_COST,
            _ => false,
        };
        cost && (1..=CHUNK_MAX).contains(&self.chunk_size)
    }
}

/// The keys derived for one file.
struct DerivedKeys {
    head: Zeroizing<[u8; 32]>,
    data: Aes256Gcm,
}

impl BackupSecret {
    const fn source(&self) -> u8 {
        match self {
            Self::Passphrase(_) => PASSPHRASE,
            Self::Key(_) => KEY_FILE,
        }
    }

    /// Returns true if the secret is a key file. Only a key file is strong enough to encrypt a backup that contains the
    /// cluster key.
    #[must_use]
    pub const fn is_key_file(&self) -> bool {
        matches!(self, Self::Key(_))
    }

    fn keys(&self, header: &Header, bytes: &[u8]) -> Result<DerivedKeys, ContainerError> {
        let mut secret = Zeroizing::new([0; 32]);
        match self {
            Self::Key(key) => secret.copy_from_slice(&*key.0),
            Self::Passphrase(passphrase) => {
                let KdfCost { memory_kib, passes, lanes } = header.cost;
                let params =
                    Params::new(memory_kib, passes, lanes, Some(32)).map_err(ContainerError::Argon2)?;
                Argon2::new(Algorithm::Argon2id, Version::V0x13, params)
                    .hash_password_into(passphrase.expose().as_bytes(), &header.salt, &mut *secret)
                    .map_err(ContainerError::Argon2)?;
            }
        }
        let data = derive_subkey(&secret, b"tessera backup data 1", bytes);
        Ok(DerivedKeys {
            head: derive_subkey(&secret, b"tessera backup head 1", bytes),
            data: Aes256Gcm::new((&*data).into()),
        })
    }
}

fn derive_subkey(secret: &[u8; 32], label: &[u8], head: &[u8]) -> Zeroizing<[u8; 32]> {
    Zeroizing::new(hmac_sha256(secret, &[label, head]))
}

fn nonce(number: u64, last: bool) -> Nonce<aes_gcm::aead::consts::U12> {
    let [a, b, c, d, e, f, g, h] = number.to_be_bytes();
    Nonce::from([a, b, c, d, e, f, g, h, 0, 0, 0, u8::from(last)])
}

/// An encrypting writer. [`Encryptor::finish`] writes the last chunk; without it the file is incomplete.
#[derive(derive_more::Debug)]
#[debug("Encryptor(chunk {number})")]
pub struct Encryptor<W> {
    out: W,
    cipher: Aes256Gcm,
    chunk: Zeroizing<Vec<u8>>,
    number: u64,
}

impl<W: Write> Encryptor<W> {
    /// Writes the header of a new file. Fails if the passphrase is too short.
    pub fn begin(mut out: W, secret: &BackupSecret) -> Result<Self, ContainerError> {
        if let BackupSecret::Passphrase(passphrase) = secret
            && passphrase.expose().chars().count() < PASSPHRASE_CHARACTERS_MIN
        {
            return Err(ContainerError::WeakPassphrase);
        }
        let cost = if secret.is_key_file() { NO_COST } else { KDF_COST };
        let head = Header { source: secret.source(), salt: entropy::bytes()?, cost, chunk_size: CHUNK_LEN };
        let bytes = head.encode();
        let keys = secret.keys(&head, &bytes)?;
        let tag = hmac_sha256(&*keys.head, &[&bytes]);
        out.write_all(&bytes).and_then(|()| out.write_all(&tag)).map_err(io_error("write"))?;
        Ok(Self { out, cipher: keys.data, chunk: Zeroizing::new(Vec::new()), number: 0 })
    }

    fn write_chunk(&mut self, is_last: bool) -> io::Result<()> {
        self.cipher
            .encrypt_in_place(&nonce(self.number, is_last), b"", &mut *self.chunk)
            .map_err(|_| io::Error::other("AES-GCM failed"))?;
        self.out.write_all(&self.chunk)?;
        self.chunk.clear();
        self.number += 1;
        Ok(())
    }

    /// Writes the last chunk and returns the output.
    pub fn finish(mut self) -> Result<W, ContainerError> {
        self.write_chunk(true).and_then(|()| self.out.flush()).map_err(io_error("write"))?;
        Ok(self.out)
    }
}

impl<W: Write> Write for Encryptor<W> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let limit = usize::try_from(CHUNK_LEN).unwrap_or(usize::MAX);
        if self.chunk.len() >= limit {
            // More data follows, so this is not the last chunk.
            self.write_chunk(false)?;
        }
        let remaining = limit.saturating_sub(self.chunk.len());
        let taken = bytes.get(..remaining).unwrap_or(bytes);
        self.chunk.extend_from_slice(taken);
        Ok(taken.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        // Chunks are written only when full, or by `finish`.
        Ok(())
    }
}

/// Decrypts a file. Returns data only after its chunk is verified, and EOF only after the last chunk.
#[derive(derive_more::Debug)]
#[debug("Decryptor(chunk {number})")]
pub struct Decryptor<R> {
    input: R,
    cipher: Aes256Gcm,
    /// Size of an encrypted chunk, including the tag.
    stored_len: usize,
    /// Read-ahead buffer, used to detect the last chunk.
    next: Vec<u8>,
    chunk: Zeroizing<Vec<u8>>,
    offset: usize,
    number: u64,
    ended: bool,
}

impl<R: Read> Decryptor<R> {
    /// Reads the header and checks the secret.
    pub fn begin(mut input: R, secret: &BackupSecret) -> Result<Self, ContainerError> {
        let mut bytes = [0; HEADER_LEN];
        let mut tag = [0; 32];
        read_header(&mut input, &mut bytes)?;
        let head = Header::decode(&bytes)?;
        read_header(&mut input, &mut tag)?;
        let given = source_name(secret.source());
        if head.source != secret.source() {
            return Err(ContainerError::WrongSecretType { found: source_name(head.source), given });
        }
        let mac_matches = |keys: &DerivedKeys| constant_time_eq(&hmac_sha256(&*keys.head, &[&bytes]), &tag);
        let mut keys = secret.keys(&head, &bytes)?;
        if let BackupSecret::Passphrase(passphrase) = secret
            && !mac_matches(&keys)
        {
            // Version 0.1.0 treated a byte order mark in the passphrase file as part of the passphrase.
            let with_bom = SecretText::new(format!("\u{feff}{}", passphrase.expose()));
            keys = BackupSecret::Passphrase(with_bom).keys(&head, &bytes)?;
        }
        if !mac_matches(&keys) {
            return Err(ContainerError::WrongSecret(given));
        }
        let stored_len = usize::try_from(head.chunk_size).unwrap_or(usize::MAX).saturating_add(TAG_LEN);
        let next = read_up_to(&mut input, stored_len).map_err(io_error("read"))?;
        let chunk = Zeroizing::new(Vec::new());
        Ok(Self { input, cipher: keys.data, stored_len, next, chunk, offset: 0, number: 0, ended: false })
    }

    fn decrypt_next(&mut self) -> Result<(), ContainerError> {
        let lookahead = if self.next.len() < self.stored_len {
            Vec::new()
        } else {
            read_up_to(&mut self.input, self.stored_len).map_err(io_error("read"))?
        };
        let current = std::mem::replace(&mut self.next, lookahead);
        let last = self.next.is_empty();
        let opened = |last: bool| {
            let mut chunk = Zeroizing::new(current.clone());
            self.cipher
                .decrypt_in_place(&nonce(self.number, last), b"", &mut *chunk)
                .map(|()| chunk)
                .map_err(|_| ContainerError::CorruptChunk(self.number))
        };
        self.chunk = match opened(last) {
            Ok(chunk) => chunk,
            // The final chunk is missing: either no complete chunk was read, or the chunk is valid but not marked as
            // the last one.
            Err(_) if last && (current.len() < TAG_LEN || opened(false).is_ok()) => {
                return Err(ContainerError::Truncated);
            }
            // A truncated chunk cannot be distinguished from a modified one.
            Err(_) if last => return Err(ContainerError::CorruptEnd),
            Err(error) => return Err(error),
        };
        self.offset = 0;
        self.number += 1;
        self.ended = last;
        Ok(())
    }
}

impl<R: Read> Read for Decryptor<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        while self.offset == self.chunk.len() {
            if self.ended || buffer.is_empty() {
                return Ok(0);
            }
            self.decrypt_next()?;
        }
        let count = self.chunk.get(self.offset..).unwrap_or_default().read(buffer)?;
        self.offset += count;
        Ok(count)
    }
}

fn read_header(input: &mut impl Read, bytes: &mut [u8]) -> Result<(), ContainerError> {
    input.read_exact(bytes).map_err(|source| {
        if source.kind() == io::ErrorKind::UnexpectedEof {
            return ContainerError::NotABackup;
        }
        ContainerError::Io { action: "read", source }
    })
}

fn read_up_to(input: &mut impl Read, limit: usize) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    input.take(limit as u64).read_to_end(&mut bytes)?;
    Ok(bytes)
}

#[cfg(test)]
mod tests;
