//! Finds and names the hashes that no password can match.

use std::collections::BTreeMap;

use tessera_core::resolver::hash_problem::{HashProblem, UnverifiablePasswords};

use super::scheme::{HashSource, Scheme};
use super::{is_hex, is_placeholder};

/// Prefixes of well-known schemes that are not supported.
const UNSUPPORTED: [(&str, &str); 20] = [
    ("$y$", "yescrypt"),
    ("$gy$", "gost-yescrypt"),
    ("$7$", "scrypt"),
    ("$scrypt$", "scrypt"),
    ("scrypt:", "Werkzeug scrypt"),
    ("pbkdf2:", "Werkzeug PBKDF2"),
    ("pbkdf2_sha", "Django PBKDF2"),
    ("argon2$", "Django Argon2"),
    ("bcrypt_sha256$", "Django bcrypt"),
    ("$apr1$", "Apache MD5"),
    ("$md5$", "Sun MD5"),
    ("$md5,", "Sun MD5"),
    ("$2x$", "bcrypt $2x$"),
    ("$3$", "NT hash"),
    ("U$S$", "upgraded Drupal 6"),
    ("SCRAM-SHA-", "SCRAM"),
    ("{PBKDF2", "{PBKDF2}"),
    ("{FSHP", "{FSHP}"),
    ("{SASL}", "{SASL}"),
    ("{SSHA384}", "{SSHA384}"),
];
const HEX_LENGTHS: [(usize, &str); 3] = [(32, "hex MD5"), (40, "hex SHA-1"), (128, "hex SHA-512")];

/// Returns `None` if the hash can be verified, or if the password is deliberately absent or locked.
pub(crate) fn find_problem(source: HashSource, stored: &str) -> Option<HashProblem> {
    let hash = source.strip_wrapper(stored);
    if is_placeholder(hash) || hash.starts_with('!') {
        return None;
    }
    let reason = source.validate(hash).err()?;
    let scheme = Scheme::identify(hash)
        .map(Scheme::name)
        .or_else(|| UNSUPPORTED.iter().find(|(prefix, _)| hash.starts_with(prefix)).map(|known| known.1))
        .or_else(|| HEX_LENGTHS.iter().find(|(length, _)| is_hex(hash, *length)).map(|known| known.1));
    Some(HashProblem { reason, scheme: scheme.unwrap_or("unknown format") })
}

/// The problems among all hashes of a resolver.
#[derive(Debug, Default)]
pub(crate) struct HashSurvey {
    /// The number of users with each problem, and the first one's login.
    problems: BTreeMap<HashProblem, (u64, String)>,
    users: UnverifiablePasswords,
}

impl HashSurvey {
    /// Inspects pairs of login and hash.
    pub(crate) fn new<'a>(source: HashSource, users: impl Iterator<Item = (&'a str, &'a str)>) -> Self {
        let mut survey = Self::default();
        for (login, hash) in users {
            let Some(problem) = find_problem(source, hash) else { continue };
            survey.problems.entry(problem).or_insert_with(|| (0, login.to_owned())).0 += 1;
            survey.users.count += 1;
            if survey.users.logins.len() < UnverifiablePasswords::LOGINS_MAX {
                survey.users.logins.push(login.to_owned());
            }
        }
        survey
    }

    /// For a resolver that cannot read the hash of any of its users.
    pub(crate) fn unreadable(count: u64) -> Self {
        Self { users: UnverifiablePasswords { count, logins: Vec::new() }, ..Self::default() }
    }

    /// Returns the warnings for a resolver test, and the users whom they concern.
    pub(crate) fn into_findings(self) -> (Vec<String>, UnverifiablePasswords) {
        let warnings = self.problems.iter().map(|(problem, (count, login))| match count - 1 {
            0 => format!("the password of {login} cannot be verified: {problem}"),
            more => format!("the passwords of {login} and {more} more cannot be verified: {problem}"),
        });
        (warnings.collect(), self.users)
    }
}
