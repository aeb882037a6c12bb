use zeroize::Zeroizing;

use super::*;

/// Generated in Python from the format description, using the modules `hmac`, `zlib` and `cryptography`, which provides
/// argon2id (64 KiB, 2 passes) and AES-GCM.
///
/// Passphrase `correct horse battery`, salt 00 to 0f, chunks of 8 bytes: `12345678`, `abcdefgh`, `xyz`.
const PASSPHRASE_VECTOR: &str = "54455353424b55500101000102030405060708090a0b0c0d0e0f400000000200000001000000080000007e82b9ba\
    b731157842ab3f65c265d3f73c6359d8d885b33c7968317a9b2b0d9a3732b53499592c9bd7cd8413a7f1b289ae7efa2057ccc4b32c7781fca325474\
    a38aaf9b5e96082dbc7a7ef73b24863897faafef87d041f05374057ad50becadb624bc1ce6da53a";
/// Generated in the same way as the previous vector. Every key byte is 0x07, the salt is the bytes 0x10 to 0x1f, and
/// the chunk size is 4 bytes (the chunk `1234`, then an empty chunk).
const KEY_TEST_VECTOR: &str = "54455353424b55500102101112131415161718191a1b1c1d1e1f00000000000000000000000004000000d34486418531a9a4\
    8f63b3c92f1a808ca90d43d2befc091d33f3e115e1c1860aecbceb6e365047f553611336428416353659efd1f913e0eabeac6e20d957f3d053e071ae6\
    ff4f6ee";

fn unhex(text: &str) -> Vec<u8> {
    (0..text.len()).step_by(2).map(|at| u8::from_str_radix(&text[at..at + 2], 16).unwrap()).collect()
}

fn passphrase(text: &str) -> BackupSecret {
    BackupSecret::Passphrase(SecretText::from(text))
}

fn key(byte: u8) -> BackupSecret {
    BackupSecret::Key(BackupKey(Zeroizing::new([byte; 32])))
}

/// Decrypts a whole file, converting errors to strings.
fn read(bytes: &[u8], secret: &BackupSecret) -> Result<Vec<u8>, String> {
    let mut opener = Decryptor::begin(bytes, secret).map_err(|error| error.to_string())?;
    let mut content = Vec::new();
    opener.read_to_end(&mut content).map_err(|error| error.to_string())?;
    Ok(content)
}

fn encrypt(content: &[u8], secret: &BackupSecret) -> Vec<u8> {
    let mut sealer = Encryptor::begin(Vec::new(), secret).unwrap();
    sealer.write_all(content).unwrap();
    sealer.finish().unwrap()
}

#[test]
fn reads_independently_generated_files() {
    assert_eq!(
        read(&unhex(PASSPHRASE_VECTOR), &passphrase("correct horse battery")).unwrap(),
        b"12345678abcdefghxyz"
    );
    assert_eq!(read(&unhex(KEY_TEST_VECTOR), &key(7)).unwrap(), b"1234");
}

#[test]
fn round_trips_any_length() {
    let chunk = usize::try_from(CHUNK_LEN).unwrap();
    for length in [0, 1, chunk - 1, chunk, chunk + 1, 2 * chunk, 3 * chunk + 5] {
        let content: Vec<u8> = (0..length).map(|at| u8::try_from(at % 251).unwrap()).collect();
        let file = encrypt(&content, &key(9));
        assert_eq!(read(&file, &key(9)).unwrap(), content, "{length}");
        assert!(!file.windows(16).any(|window| content.windows(16).next() == Some(window)), "{length}");
    }
}

#[test]
fn same_plaintext_yields_different_ciphertexts() {
    let (first, second) = (encrypt(b"the same content", &key(9)), encrypt(b"the same content", &key(9)));
    assert_ne!(first[HEADER_AND_MAC_LEN..], second[HEADER_AND_MAC_LEN..]);
}

#[test]
fn a_passphrase_is_stretched_and_must_not_be_short() {
    let error = Encryptor::begin(Vec::new(), &passphrase("elf letters")).unwrap_err();
    assert!(matches!(error, ContainerError::WeakPassphrase), "{error}");
    let file = encrypt(b"content", &passphrase("zwölf zeichen"));
    let costs: Vec<u32> =
        file[26..38].chunks(4).map(|four| u32::from_le_bytes(four.try_into().unwrap())).collect();
    assert_eq!(costs, [65_536, 3, 4], "RFC 9106 section 4");
    assert_eq!(read(&file, &passphrase("zwölf zeichen")).unwrap(), b"content");
}

#[track_caller]
fn assert_rejected(bytes: &[u8], secret: &BackupSecret, text: &str) {
    assert_eq!(read(bytes, secret).unwrap_err(), text);
}

#[test]
fn each_failure_has_a_distinct_message() {
    let file = unhex(PASSPHRASE_VECTOR);
    let right = passphrase("correct horse battery");
    assert_rejected(&file, &passphrase("correct horse batterz"), "wrong passphrase");
    assert_rejected(&unhex(KEY_TEST_VECTOR), &key(8), "wrong backup key");
    assert_rejected(&file, &key(7), "the file is encrypted with passphrase, but backup key was given");
    assert_rejected(&file[..60], &right, "this is not a Tessera backup");
    assert_rejected(b"", &right, "this is not a Tessera backup");
    let mut other = file.clone();
    other[0] = b'X';
    assert_rejected(&other, &right, "this is not a Tessera backup");
    // Truncate at the 24-byte chunk boundaries, and inside the second chunk.
    assert_rejected(&file[..HEADER_AND_MAC_LEN + 48], &right, "the file is truncated");
    assert_rejected(&file[..HEADER_AND_MAC_LEN], &right, "the file is truncated");
    assert_rejected(&file[..HEADER_AND_MAC_LEN + 45], &right, "the end of the file is corrupt or truncated");
    let corrupt_at = |at: usize| {
        let mut bytes = file.clone();
        bytes[at] ^= 1;
        bytes
    };
    assert_rejected(&corrupt_at(HEADER_AND_MAC_LEN + 30), &right, "chunk 1 of the file is corrupt");
    assert_rejected(&corrupt_at(file.len() - 1), &right, "the end of the file is corrupt or truncated");
    assert_rejected(&corrupt_at(12), &right, "the file header is corrupt");
}

#[test]
fn detects_any_modified_byte() {
    for (file, secret) in [(unhex(KEY_TEST_VECTOR), key(7)), (encrypt(b"content", &key(7)), key(7))] {
        for at in 0..file.len() {
            let mut changed = file.clone();
            changed[at] ^= 0x10;
            assert!(read(&changed, &secret).is_err(), "byte {at}");
        }
        for length in 0..file.len() {
            assert!(read(&file[..length], &secret).is_err(), "length {length}");
        }
        let mut longer = file;
        longer.push(0);
        assert!(read(&longer, &secret).is_err());
    }
}

#[test]
fn detects_reordered_chunks() {
    let file = unhex(PASSPHRASE_VECTOR);
    let right = passphrase("correct horse battery");
    let mut exchanged = file[..HEADER_AND_MAC_LEN].to_vec();
    exchanged.extend_from_slice(&file[HEADER_AND_MAC_LEN + 24..HEADER_AND_MAC_LEN + 48]);
    exchanged.extend_from_slice(&file[HEADER_AND_MAC_LEN..HEADER_AND_MAC_LEN + 24]);
    exchanged.extend_from_slice(&file[HEADER_AND_MAC_LEN + 48..]);
    assert_rejected(&exchanged, &right, "chunk 0 of the file is corrupt");
    let mut doubled = file[..HEADER_AND_MAC_LEN + 24].to_vec();
    doubled.extend_from_slice(&file[HEADER_AND_MAC_LEN..]);
    assert_rejected(&doubled, &right, "chunk 1 of the file is corrupt");
}

/// An untrusted file must not exhaust the reader's resources.
#[test]
fn rejects_excessive_cost_parameters() {
    let head = |memory_kib, passes, queues, chunk| {
        let cost = KdfCost { memory_kib, passes, lanes: queues };
        let mut bytes = Header { source: PASSPHRASE, salt: [0; 16], cost, chunk_size: chunk }.encode();
        bytes.extend_from_slice(&[0; 32]);
        bytes
    };
    let right = passphrase("correct horse battery");
    for bytes in [
        head(2 * 1024 * 1024, 1, 1, 64),
        head(64, 17, 1, 64),
        head(64, 1, 17, 64),
        head(64, 1, 1, 0),
        head(64, 1, 1, CHUNK_MAX + 1),
    ] {
        assert_rejected(&bytes, &right, "the file header is corrupt");
    }
    assert_rejected(&head(64, 1, 1, 64), &right, "wrong passphrase");
}
