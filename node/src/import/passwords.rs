//! Hashes the passwords of imported users before they are replicated.

use std::collections::BTreeMap;

use tessera_connectors::password::{
    HashSource, check_hash, has_scheme, hash_password, is_hash, is_placeholder,
};
use tessera_core::decide::users::resolver::stored_users;
use tessera_core::import::managed_users::stored_list::{self, STORED_BYTES_MAX, TooManyUsers};
use tessera_core::import::managed_users::{ManagedUser, UserFileFormat};
use tessera_core::secret::random::{Random, alphabet, generate};
use tessera_core::user::ResolverName;

use crate::keys::entropy;
use crate::node::Node;

/// The longest salt that sha512-crypt accepts.
const SALT_LENGTH: u32 = 16;

#[derive(Debug, thiserror::Error)]
pub enum HashError {
    #[error(transparent)]
    Entropy(#[from] entropy::NoEntropy),
    /// A password exceeds the maximum length accepted at login.
    #[error("the password for {0} is longer than 512 bytes")]
    Password(String),
    #[error("task cancelled because the node is shutting down")]
    Interrupted(#[from] tokio::task::JoinError),
}

/// Placeholder for a new password's hash in a dry run. Never stored.
const DRY_RUN_HASH: &str = "another";
/// Length of a sha512-crypt hash with a salt of [`SALT_LENGTH`].
const HASH_BYTES: usize = 106;

/// The passwords in a user file cannot be imported.
#[derive(Debug, thiserror::Error)]
pub enum PasswordFormatError {
    /// The password is not a supported hash. If it were imported, it would be stored in plaintext and the user could
    /// not log in.
    #[error(
        "the password for {0} is not a supported hash; if the file has plaintext passwords, set \
         passwords_in_plaintext or pass --plaintext-passwords"
    )]
    Plain(String),
    /// A password declared as plaintext is already a hash. Hashing it again would make that hash the password.
    #[error("the password for {0} is already a hash, but was declared as plaintext")]
    AlreadyHashed(String),
    /// The file has too many users. This is checked up front, because hashing their passwords would take minutes.
    #[error(transparent)]
    TooMany(#[from] TooManyUsers),
}

/// Checks that the passwords are all hashes or all plaintext, and that the users still fit once plaintext is hashed.
pub fn check_passwords(
    users: &[ManagedUser],
    format: &UserFileFormat,
    is_plain: bool,
) -> Result<(), PasswordFormatError> {
    for ManagedUser { username, password, .. } in users.iter().filter(|user| !is_placeholder(&user.password))
    {
        // A leading `!` marks a locked account.
        let text = password.trim_start_matches('!');
        if is_plain && has_scheme(text) {
            return Err(PasswordFormatError::AlreadyHashed(username.clone()));
        }
        // System accounts have marks of their own in place of a hash.
        if !is_plain && *format != UserFileFormat::Passwd && !is_hash(text) {
            return Err(PasswordFormatError::Plain(username.clone()));
        }
    }
    let hashes = users.iter().filter(|user| is_plain && has_password(user)).count();
    if hashes == 0 {
        return Ok(());
    }
    // Hashes compress a little, so this is an upper bound.
    let size = stored_list::encode(users)?.len() + hashes * HASH_BYTES;
    if size > STORED_BYTES_MAX { Err(TooManyUsers::Compressed(size).into()) } else { Ok(()) }
}

#[must_use]
pub fn has_password(user: &ManagedUser) -> bool {
    !is_placeholder(&user.password)
}

impl Node {
    /// Hashes plaintext passwords. A dry run uses a placeholder instead of hashing new passwords. Unchanged passwords
    /// keep their existing hash, so that the import does not report them as modified.
    pub async fn hash_passwords(
        &self,
        resolver: &ResolverName,
        users: Vec<ManagedUser>,
        dry_run: bool,
    ) -> Result<Vec<ManagedUser>, HashError> {
        let definition = self.configuration().resolvers.get(resolver).cloned();
        let (resolver, keyring) = (resolver.clone(), self.keyring());
        let mut random = Random::new(&entropy::bytes()?);
        let task = tokio::task::spawn_blocking(move || {
            // If decryption fails, the import itself reports the error.
            let stored = definition.and_then(|known| stored_users(&known, &resolver, &keyring).ok());
            let stored = stored.unwrap_or_default();
            let stored = stored.iter().map(|user| (user.userid.as_str(), user)).collect();
            users.into_iter().map(|user| hash_user_password(user, &stored, &mut random, dry_run)).collect()
        });
        task.await?
    }
}

fn hash_user_password(
    mut user: ManagedUser,
    stored: &BTreeMap<&str, &ManagedUser>,
    random: &mut Random,
    dry_run: bool,
) -> Result<ManagedUser, HashError> {
    if is_placeholder(&user.password) {
        // Clear the placeholder, or anyone could use it as the password.
        user.password.clear();
        return Ok(user);
    }
    let known = stored.get(user.userid.as_str());
    let same = known.filter(|known| {
        !known.password.is_empty()
            && check_hash(HashSource::Database, &known.password, user.password.as_bytes()).is_match()
    });
    let hash = match same {
        Some(known) => known.password.clone(),
        // A dry run only needs to show that the password changes.
        None if dry_run => DRY_RUN_HASH.to_owned(),
        None => {
            let salt = generate(random, SALT_LENGTH, &alphabet("cCn"));
            hash_password(&user.password, salt.expose())
                .map_err(|_| HashError::Password(user.username.clone()))?
        }
    };
    user.password = hash;
    Ok(user)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn too_many_users_are_refused_before_their_passwords_are_hashed() {
        let user = |number: usize| ManagedUser {
            userid: number.to_string(),
            username: format!("user{number}"),
            password: "geheim".to_owned(),
            ..ManagedUser::default()
        };
        let users: Vec<ManagedUser> = (0..35_000).map(user).collect();
        assert!(stored_list::encode(&users).is_ok());
        assert!(matches!(
            check_passwords(&users, &UserFileFormat::Passwd, true),
            Err(PasswordFormatError::TooMany(_))
        ));
        assert!(check_passwords(&users[..25_000], &UserFileFormat::Passwd, true).is_ok());
    }

    #[test]
    fn hash_length_matches_constant() {
        assert_eq!(hash_password("geheim", &"a".repeat(16)).unwrap().len(), HASH_BYTES);
    }
}
