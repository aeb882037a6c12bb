//! The stored form of a resolver's users, which must fit in one transaction.
//!
//! A short list is a JSON array of users. A long one is *packed*: sorted by name, split into a JSON array for each field,
//! and compressed with zlib. That puts similar values side by side, so a user with a name and an address takes about 16
//! bytes instead of 170. Password hashes are random, and hardly shrink.

use miniz_oxide::deflate::compress_to_vec_zlib;
use miniz_oxide::inflate::decompress_to_vec_zlib_with_limit;
use serde::de::IgnoredAny;

use super::ManagedUser;

/// Leaves an eighth of a transaction for suspending the tokens of removed users.
pub const STORED_BYTES_MAX: usize = 7 << 19;
/// Limit on a packed list before its compression.
const UNPACKED_BYTES_MAX: usize = 32 << 20;
/// A longer list is packed.
const PLAIN_BYTES_MAX: usize = 1 << 20;
/// The length of a user's field names and punctuation in a plain list.
const PLAIN_USER_OVERHEAD: usize = 103;
/// Higher levels take several times as long, and save little.
const COMPRESSION_LEVEL: u8 = 6;
/// The first byte of a zlib stream (RFC 1950), with which no JSON starts.
const ZLIB_HEADER: u8 = 0x78;

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum TooManyUsers {
    #[error(
        "the users take up {0} bytes when compressed, but a managed resolver holds at most {STORED_BYTES_MAX}: use a database instead"
    )]
    Compressed(usize),
    #[error(
        "the users take up {0} bytes before compression, but a managed resolver holds at most {UNPACKED_BYTES_MAX}: use a database instead"
    )]
    Uncompressed(usize),
}

/// Packed lists store the fields in this order.
fn values(user: &ManagedUser) -> [&str; 8] {
    let ManagedUser { userid, username, surname, givenname, email, phone, mobile, password } = user;
    [userid, username, surname, givenname, email, phone, mobile, password].map(String::as_str)
}

/// Packing 100,000 users takes most of a second.
pub fn encode(users: &[ManagedUser]) -> Result<Vec<u8>, TooManyUsers> {
    let text_bytes: usize = users.iter().flat_map(values).map(str::len).sum();
    if text_bytes > UNPACKED_BYTES_MAX {
        return Err(TooManyUsers::Uncompressed(text_bytes));
    }
    let bytes = if text_bytes + users.len() * PLAIN_USER_OVERHEAD <= PLAIN_BYTES_MAX {
        serde_json::to_vec(users).unwrap_or_default()
    } else {
        pack(users)?
    };
    if bytes.len() > STORED_BYTES_MAX { Err(TooManyUsers::Compressed(bytes.len())) } else { Ok(bytes) }
}

fn pack(users: &[ManagedUser]) -> Result<Vec<u8>, TooManyUsers> {
    let mut sorted = Vec::from_iter(users);
    sorted.sort_by_key(|&user| (&user.surname, &user.givenname));
    let mut columns: [Vec<&str>; 8] = Default::default();
    for user in sorted {
        columns.iter_mut().zip(values(user)).for_each(|(column, value)| column.push(value));
    }
    let text = serde_json::to_vec(&columns).unwrap_or_default();
    if text.len() > UNPACKED_BYTES_MAX {
        return Err(TooManyUsers::Uncompressed(text.len()));
    }
    Ok(compress_to_vec_zlib(&text, COMPRESSION_LEVEL))
}

/// The previous release cannot read a packed list.
pub(crate) fn is_packed(bytes: &[u8]) -> bool {
    bytes.first() == Some(&ZLIB_HEADER)
}

fn columns<T: serde::de::DeserializeOwned>(packed: &[u8]) -> Option<[Vec<T>; 8]> {
    serde_json::from_slice(&decompress_to_vec_zlib_with_limit(packed, UNPACKED_BYTES_MAX).ok()?).ok()
}

/// Returns `None` if the list is malformed. No bytes are an empty list.
#[must_use]
pub fn decode(bytes: &[u8]) -> Option<Vec<ManagedUser>> {
    if bytes.is_empty() {
        return Some(Vec::new());
    } else if !is_packed(bytes) {
        return serde_json::from_slice(bytes).ok();
    }
    let [ids, mut others @ ..] = columns::<String>(bytes)?.map(Vec::into_iter);
    ids.map(|userid| {
        let [username, surname, givenname, email, phone, mobile, password] =
            others.each_mut().map(Iterator::next);
        Some(ManagedUser {
            userid,
            username: username?,
            surname: surname?,
            givenname: givenname?,
            email: email?,
            phone: phone?,
            mobile: mobile?,
            password: password?,
        })
    })
    .collect()
}

/// Counts the users without copying them. A malformed list has none.
pub(crate) fn count(bytes: &[u8]) -> usize {
    if is_packed(bytes) {
        columns::<IgnoredAny>(bytes).map_or(0, |[ids, ..]| ids.len())
    } else {
        serde_json::from_slice::<Vec<IgnoredAny>>(bytes).map_or(0, |users| users.len())
    }
}

#[cfg(test)]
mod tests {
    use data_encoding::{BASE64, HEXLOWER};
    use sha2::{Digest as _, Sha256};

    use super::*;

    /// The names are random, and so compress worse than real ones.
    fn user(number: u32) -> ManagedUser {
        let random = HEXLOWER.encode(&Sha256::digest(number.to_be_bytes()));
        let (givenname, surname) = (&random[..4], &random[4..12]);
        ManagedUser {
            userid: (1_000_000 + number).to_string(),
            username: format!("u{number}"),
            surname: surname.to_owned(),
            givenname: givenname.to_owned(),
            email: format!("{givenname}.{surname}@example.com"),
            ..ManagedUser::default()
        }
    }

    #[test]
    fn a_tenth_of_the_space_holds_ten_thousand_users() {
        let mut users = Vec::from_iter((0..10_000).map(user));
        users[7] =
            ManagedUser { phone: "1".into(), mobile: "2".into(), password: "\"ß\n".into(), ..user(7) };
        let bytes = encode(&users).unwrap();
        assert!(is_packed(&bytes) && bytes.len() <= STORED_BYTES_MAX / 10, "{}", bytes.len());
        assert_eq!(count(&bytes), users.len());
        let mut decoded = decode(&bytes).unwrap();
        decoded.sort_by(|a, b| a.userid.cmp(&b.userid));
        assert!(decoded == users);
        assert_eq!(decode(&bytes[..bytes.len() - 1]), None);
    }

    #[test]
    fn a_short_list_keeps_its_order_and_the_form_of_earlier_releases() {
        let text = r#"[{"userid":"1","username":"a","surname":"","givenname":"","email":"","phone":"","mobile":"","password":""}]"#;
        let users = decode(text.as_bytes()).unwrap();
        assert_eq!((encode(&users).unwrap(), count(text.as_bytes())), (text.into(), 1));
        let users = Vec::from_iter((0..100).map(user));
        assert_eq!(decode(&encode(&users).unwrap()), Some(users));
    }

    /// The bytes are from Python's `zlib`.
    #[test]
    fn the_packed_form_is_stable() {
        let users =
            decode(&BASE64.decode(b"eJyLjlYyVIrViVZKBJNJYDIZTKaAyVQwmQYm05ViYwE5Kgy6").unwrap()).unwrap();
        assert_eq!(Vec::from_iter(users.iter().map(values)), [["1", "a", "b", "c", "d", "e", "f", "g"]]);
        let ManagedUser { userid, username, password, .. } = &users[0];
        assert_eq!([userid, username, password], ["1", "a", "g"]);
    }

    #[test]
    fn too_much_text_is_refused_before_it_is_compressed() {
        let long = ManagedUser { surname: "a".repeat(UNPACKED_BYTES_MAX), ..user(1) };
        assert!(matches!(encode(&[long]), Err(TooManyUsers::Uncompressed(_))));
    }
}
