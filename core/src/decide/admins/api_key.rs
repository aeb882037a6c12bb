//! API keys, which let programs authenticate with `Authorization: Bearer` instead of a session.
//!
//! A key has the form `tsk.<name>.<secret>`. It is shown once, and only a hash of the secret is stored. A key is
//! limited by its scopes and by policies, which treat it as an administrator with the key's name. Creating keys
//! requires an administrator session, so an API key cannot be used to create more keys.

use super::roles;
use crate::decision::facts::{API_KEY_RESOLVER_SPEC, Administrator};
use crate::policy::role::{Assignment, Holder, Role};

use data_encoding::{BASE32_NOPAD, HEXLOWER};
use sha2::{Digest as _, Sha256};
pub use tessera_proto::{CreateApiKey, ListApiKeys, NewApiKey, RevokeApiKey};

use super::local_accounts::{audit_name, validate_name};
use crate::decide::prelude::*;
use crate::record::ApiKeyV1;
use crate::record::RevocationV1;
use crate::secret::constant_time_eq;
use crate::user::AdminLogin;

/// The API areas that a key can be scoped to. The suffix `:read` allows only read-only calls.
pub const SCOPES: [&str; 11] = [
    "admin",
    "audit",
    BACKUP_SCOPE,
    "cluster",
    "gettoken",
    "maintenance",
    "manage",
    "monitoring",
    "reporting",
    "system",
    "tools",
];

/// The part of the `cluster` scope that a backup job needs.
pub const BACKUP_SCOPE: &str = "backup";

/// The realm under which API keys appear in the audit log and in policies.
pub const REALM: &str = "api-keys";
const PREFIX: &str = "tsk";
const READ_SUFFIX: &str = ":read";
const SECRET_BYTES: usize = 32;
/// A fast hash protects only a long random secret.
const DECLARED_SECRET_CHARS_MIN: usize = 32;
/// The maximum lifetime of an API key. It is longer than any sensible key lifetime, but small enough not to overflow a
/// timestamp.
const LIFETIME_SECONDS_MAX: u64 = 20 * 365 * 86_400;

/// Stores the key from a node's configuration file, replacing any other of its name.
///
/// It is for jobs that are deployed together with the nodes. Whoever writes that file holds the cluster key, so this needs
/// no administrator.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DeclareApiKey {
    name: String,
    secret_hash: [u8; 32],
    scopes: Vec<String>,
}

impl Request for CreateApiKey {
    type Reply = NewApiKey;
    const REQUIRED_RIGHT: Option<SystemRight> = Some(SystemRight::Write);

    fn decide(&self, cx: &mut Context<'_>) -> Result<NewApiKey, Stop> {
        let name = validate_name("name", &self.name)?;
        cx.audit.user = name.into();
        cx.audit.realm = REALM.into();
        let scopes = parse_scopes(&self.scope)?;
        if self.lifetime.is_some_and(|lifetime| lifetime == 0 || lifetime > LIFETIME_SECONDS_MAX) {
            let problem = text!(error_must_between_1_and, lifetime_seconds_max = LIFETIME_SECONDS_MAX);
            return Err(Refusal::invalid("lifetime", problem).into());
        }
        let login = AdminLogin::from(name);
        reject_administrator(cx, name)?;
        if cx.view.get(&Key::ApiKey(login.clone())).is_some() {
            return Err(Refusal::Conflict(text!(error_api_key_name_already, name)).about("name").into());
        }
        let now = cx.facts.now;
        let secret = BASE32_NOPAD.encode(&cx.random.bytes::<SECRET_BYTES>()).to_ascii_lowercase();
        let expires_at = self.lifetime.map(|lifetime| now.plus_seconds(lifetime));
        let record = ApiKeyV1 {
            secret_hash: hash(&secret),
            scopes: scopes.iter().map(|scope| scope.as_str().into()).collect(),
            created_at: now,
            created_by: cx.facts.caller.administrator.as_ref().map(audit_name).unwrap_or_default().into(),
            expires_at,
        };
        cx.view.put(key::ApiKey(login), record);
        cx.audit.success = true;
        cx.note(&format!("API key with scopes {}", scopes.join(", ")));
        roles::store::assign_to_new_key(cx, name, &scopes)?;
        let key = SecretText::new(format!("{PREFIX}.{name}.{secret}"));
        Ok(NewApiKey { key, expires: expires_at.map(UnixMillis::seconds) })
    }
}

impl DeclareApiKey {
    pub fn new(key: &SecretText, scopes: &[String]) -> Result<Self, Refusal> {
        let Some((name, secret)) =
            split(key.expose()).filter(|(_, secret)| secret.len() >= DECLARED_SECRET_CHARS_MIN)
        else {
            let form = format!(
                "expected {PREFIX}.NAME.SECRET, with at least {DECLARED_SECRET_CHARS_MIN} random letters and digits"
            );
            return Err(Refusal::Invalid(form.into()));
        };
        let name = validate_name("name", name)?.to_owned();
        Ok(Self { name, secret_hash: hash(secret), scopes: parse_scopes(scopes)? })
    }

    #[must_use]
    pub fn is_stored(&self, state: &dyn StateRead) -> bool {
        state.stored(&key::ApiKey(self.name.as_str().into())).is_some_and(|key| {
            key.secret_hash == self.secret_hash && key.scopes.iter().map(|scope| &**scope).eq(&self.scopes)
        })
    }
}

impl Request for DeclareApiKey {
    type Reply = ();

    fn decide(&self, cx: &mut Context<'_>) -> Result<(), Stop> {
        let Self { name, secret_hash, scopes } = self;
        cx.audit.user = name.as_str().into();
        cx.audit.realm = REALM.into();
        reject_administrator(cx, name)?;
        if cx.view.get(&revocation_of(secret_hash)).is_some() {
            return Err(Refusal::Conflict(
                "this key has been revoked; configure one with a new secret".into(),
            )
            .into());
        }
        let record = ApiKeyV1 {
            secret_hash: *secret_hash,
            scopes: scopes.iter().map(|scope| scope.as_str().into()).collect(),
            created_at: cx.facts.now,
            created_by: DECLARED_BY.into(),
            expires_at: None,
        };
        cx.view.put(key::ApiKey(name.as_str().into()), record);
        cx.audit.success = true;
        cx.note(&format!("API key with scopes {}, from the node's configuration", scopes.join(", ")));
        // No operator is at hand to write a policy for the key.
        if scopes.iter().any(|scope| scope == "system")
            && cx.view.configuration().policies.limits_administrators()
        {
            let owner = Assignment { holder: Holder::ApiKey(name.clone()), role: Role::Owner };
            return roles::store::assign(cx, &owner, None, &[]);
        }
        roles::store::assign_to_new_key(cx, name, scopes)
    }
}

/// The creator of a key that comes from a node's configuration.
const DECLARED_BY: &str = "admin.api_key";
/// Outlasts any configuration that still has the revoked key.
const REVOCATION_SECONDS: u64 = 100 * 365 * 86_400;

fn revocation_of(secret_hash: &[u8; 32]) -> key::Revocation {
    key::Revocation(format!("API key {}", HEXLOWER.encode(secret_hash)).into())
}

/// Policies could not tell a key from an administrator of the same name.
fn reject_administrator(cx: &mut Context<'_>, name: &str) -> Result<(), Refusal> {
    match cx.view.get(&Key::Admin(name.into())) {
        Some(_) => Err(Refusal::Conflict(text!(error_name_administrator_choose_another, name)).about("name")),
        None => Ok(()),
    }
}

/// Returns a key's name and secret.
fn split(key: &str) -> Option<(&str, &str)> {
    key.strip_prefix(PREFIX)?.strip_prefix('.')?.rsplit_once('.')
}

fn parse_scopes(input: &[String]) -> Result<Vec<String>, Refusal> {
    let words = input.iter().flat_map(|text| text.split(',')).map(str::trim).filter(|word| !word.is_empty());
    let mut scopes: Vec<String> = words.map(str::to_lowercase).collect();
    scopes.sort();
    scopes.dedup();
    let unknown =
        scopes.iter().find(|scope| !SCOPES.contains(&scope.strip_suffix(READ_SUFFIX).unwrap_or(scope)));
    if unknown.is_some() || scopes.is_empty() {
        let problem = text!(error_expected_one_or_more, value = SCOPES.join(", "));
        return Err(Refusal::invalid("scope", problem));
    }
    Ok(scopes)
}

impl Request for ListApiKeys {
    type Reply = Vec<(AdminLogin, Arc<ApiKeyV1>)>;
    const NEEDS_READ_BARRIER: bool = true;
    const REQUIRED_RIGHT: Option<SystemRight> = Some(SystemRight::Read);

    fn decide(&self, cx: &mut Context<'_>) -> Result<Self::Reply, Stop> {
        cx.audit.success = true;
        let keys = cx.view.members(&IndexKey::ApiKeys).into_iter();
        Ok(keys.map(|(key::ApiKey(name), record)| (name, record)).collect())
    }
}

impl Request for RevokeApiKey {
    /// Whether the key existed.
    type Reply = bool;
    const REQUIRED_RIGHT: Option<SystemRight> = Some(SystemRight::Write);

    fn decide(&self, cx: &mut Context<'_>) -> Result<bool, Stop> {
        let name = self.name.as_str();
        cx.audit.user = name.into();
        cx.audit.realm = REALM.into();
        let key = key::ApiKey(AdminLogin::from(name));
        let stored = cx.view.get(&key);
        let found = stored.is_some();
        if let Some(stored) = stored {
            // The next node to start would otherwise store the key again.
            if &*stored.created_by == DECLARED_BY {
                let expires_at = cx.facts.now.plus_seconds(REVOCATION_SECONDS);
                cx.view.put(revocation_of(&stored.secret_hash), RevocationV1 { expires_at });
            }
            cx.view.delete(key);
            roles::store::remove(cx, &Holder::ApiKey(name.to_owned()))?;
        }
        cx.audit.success = found;
        Ok(found)
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct VerifiedApiKey {
    pub administrator: Administrator,
    record: Arc<ApiKeyV1>,
}

impl VerifiedApiKey {
    /// Verifies a presented key. Returns `None` if it is unknown, revoked or expired.
    #[must_use]
    pub fn verify(state: &dyn StateRead, presented: &str, now: UnixMillis) -> Option<Self> {
        let (name, secret) = split(presented)?;
        let record = state.stored(&key::ApiKey(AdminLogin::from(name)))?;
        let valid = constant_time_eq(&hash(secret), &record.secret_hash)
            && record.expires_at.is_none_or(|end| now < end);
        valid.then(|| Self { administrator: administrator_of_key(name), record })
    }

    /// Returns true if the key's scopes allow a read or write in the given API area.
    #[must_use]
    pub fn allows(&self, area: &str, is_write: bool) -> bool {
        self.record.scopes.iter().any(|scope| match scope.strip_suffix(READ_SUFFIX) {
            Some(readable) => readable == area && !is_write,
            None => **scope == *area,
        })
    }
}

/// Returns the administrator that policies and the audit log take a key for.
pub(crate) fn administrator_of_key(name: &str) -> Administrator {
    let resolver = ResolverSpec::from(API_KEY_RESOLVER_SPEC);
    Administrator { login: name.to_owned(), lowercase_login: None, realm: REALM.to_owned(), resolver }
}

fn hash(secret: &str) -> [u8; 32] {
    Sha256::digest(secret).into()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::decide::fixtures::as_root;

    fn create(name: &str, scope: &str, lifetime: Option<u64>) -> CreateApiKey {
        CreateApiKey { name: name.to_owned(), scope: vec![scope.to_owned()], lifetime }
    }

    #[test]
    fn key_is_limited_to_its_scopes() {
        let mut state = as_root();
        let new = state.run(&create("deploy", "system:read, admin", None)).unwrap();
        let api_key = VerifiedApiKey::verify(&state, new.key.expose(), state.now).unwrap();
        assert_eq!(
            (api_key.administrator.login.as_str(), api_key.administrator.realm.as_str()),
            ("deploy", REALM)
        );
        for (area, is_write, expected) in [
            ("admin", true, true),
            ("admin", false, true),
            ("system", false, true),
            ("system", true, false),
            ("audit", false, false),
            ("admin:read", false, false),
            ("", false, false),
        ] {
            assert_eq!(api_key.allows(area, is_write), expected, "{area} {is_write}");
        }
    }

    #[test]
    fn a_declared_key_replaces_the_earlier_one() {
        let mut state = as_root();
        let [old, new] = ["a", "b"].map(|letter| format!("tsk.jobs.{}", letter.repeat(32)));
        let declare = |key: &str, scope: &str| DeclareApiKey::new(&key.into(), &[scope.to_owned()]);
        for (key, scope) in [(&old, "cluster"), (&new, "cluster"), (&new, "backup")] {
            let request = declare(key, scope).unwrap();
            assert!(!request.is_stored(&state));
            state.run(&request).unwrap();
            assert!(request.is_stored(&state));
        }
        assert!(VerifiedApiKey::verify(&state, &old, state.now).is_none());
        let verified = VerifiedApiKey::verify(&state, &new, state.now).unwrap();
        assert!(verified.allows("backup", true) && !verified.allows("cluster", false));
        for key in [&new[..new.len() - 1], &new[1..], &new.replace("jobs", "a b")] {
            assert!(declare(key, "cluster").is_err(), "{key}");
        }
        assert!(state.run(&declare(&new.replace("jobs", "root"), "cluster").unwrap()).is_err());
    }

    #[test]
    fn a_revoked_key_is_not_declared_again() {
        let mut state = as_root();
        let [old, new] = ["a", "b"].map(|letter| format!("tsk.jobs.{}", letter.repeat(32)));
        let declare = |key: &str| DeclareApiKey::new(&key.into(), &["cluster".to_owned()]).unwrap();
        state.run(&declare(&old)).unwrap();
        assert_eq!(state.run(&RevokeApiKey { name: "jobs".to_owned() }), Ok(true));
        assert!(state.run(&declare(&old)).unwrap_err().to_string().contains("revoked"));
        assert!(VerifiedApiKey::verify(&state, &old, state.now).is_none());
        state.run(&declare(&new)).unwrap();
        assert!(VerifiedApiKey::verify(&state, &new, state.now).is_some());
    }

    #[test]
    fn secret_is_not_stored() {
        let mut state = as_root();
        let new = state.run(&create("deploy", "audit", None)).unwrap();
        let secret = new.key.expose().rsplit_once('.').unwrap().1;
        let listed = state.run(&ListApiKeys).unwrap();
        assert_eq!(secret.len(), 52);
        assert!(!format!("{listed:?}").contains(secret));
        assert_eq!(
            (listed[0].0.as_str(), &*listed[0].1.created_by),
            ("deploy", "root@linotp_admins (LinOTP_local_admins)")
        );
    }

    #[test]
    fn rejects_invalid_expired_and_revoked_keys() {
        let mut state = as_root();
        let new = state.run(&create("deploy", "audit", Some(60))).unwrap();
        let key = new.key.expose().to_owned();
        for wrong in [
            "",
            "tsk",
            "tsk.deploy",
            "tsk.deploy.",
            "tsk.other.x",
            &key[1..],
            &key[..key.len() - 1],
            &format!("{key}a"),
        ] {
            assert!(VerifiedApiKey::verify(&state, wrong, state.now).is_none(), "{wrong}");
        }
        assert!(VerifiedApiKey::verify(&state, &key, state.now.plus_seconds(59)).is_some());
        assert!(VerifiedApiKey::verify(&state, &key, state.now.plus_seconds(60)).is_none());
        assert_eq!(state.run(&RevokeApiKey { name: "deploy".to_owned() }), Ok(true));
        assert!(VerifiedApiKey::verify(&state, &key, state.now).is_none());
        assert_eq!(state.run(&RevokeApiKey { name: "deploy".to_owned() }), Ok(false));
    }

    #[test]
    fn validates_names_scopes_and_lifetimes() {
        let mut state = as_root();
        state.run(&create("deploy", "audit", None)).unwrap();
        for request in [
            create("deploy", "audit", None),
            create("root", "audit", None),
            create("a.b c", "audit", None),
            create("", "audit", None),
            create("x", "everything", None),
            create("x", "audit:write", None),
            create("x", "", None),
            create("x", "audit", Some(0)),
            create("x", "audit", Some(u64::MAX)),
            create("", "audit", None),
        ] {
            assert!(state.run(&request).is_err(), "{request:?}");
        }
    }
}
