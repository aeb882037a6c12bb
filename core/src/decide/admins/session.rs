//! Administrators' sessions: login, logout, and what a node needs to check a session token. The `api` crate creates and reads
//! the token itself.

use std::sync::Arc;

use data_encoding::HEXLOWER;
use zeroize::Zeroizing;

use super::accounts::described;
use super::sign_out::next_time;
use crate::context::{Context, Request};
use crate::decide::directory::account::Barred;
use crate::decide::directory::ask_for_login;
use crate::decide::directory::user::{UserLookup, resolver_ref, user_by_login};
use crate::decide::pin::is_unreadable;
use crate::decision::{Defect, LoginSubject, Refusal, Stop};
use crate::facts::{Administrator, Question};
use crate::record::{Key, Record, ResolverKind, RevocationV1};
use crate::resolver_name::{LOCAL_ADMIN_RESOLVER, is_local_admins, spec};
use crate::secret::{Keyring, Purpose, SealError, SecretText, hmac_sha256};
use crate::state::StateRead;
use crate::time::UnixMillis;
use crate::user::{AdminLogin as Login, Owner, RealmName, ResolverSpec, UserEntry, UserId};

/// Name of the cluster secret that signs session tokens.
pub const SIGNING_KEY: &str = "jwt";

/// The hash checked when a local administrator does not exist, so that the reply takes the same time. It has the same
/// parameters as real ones (argon2id, 19 MiB, 2 passes); no known password matches it.
const NOBODYS_HASH: &str =
    "$argon2id$v=19$m=19456,t=2,p=1$bm9ib2R5cyBzYWx0IDE2$bm9ib2R5IGtub3dzIHRoZSBwYXNzd29yZCBvZiB0aGk";

/// `admin/login`. The login is looked up in each resolver of the admin realm in order; the first one where the password is
/// right wins. The login is not split.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AdminLogin {
    /// `username`.
    pub login: String,
    /// `password`.
    pub password: SecretText,
}

/// `admin/logout`: refuses all tokens of a session until they expire.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Revoke {
    /// The session's id, the `jti` of all its tokens.
    pub jti: String,
    /// When the last of its tokens expires.
    pub expires_at: UnixMillis,
}

/// An administrator who was let in.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Admitted {
    /// Who they are.
    pub administrator: Administrator,
    /// Ties the session to the user store: changes with the administrator's password, or when somebody else gets the login.
    ///
    /// `None` if the store did not tell, and for local administrators, where [`standing`] provides it.
    pub credential: Option<SecretText>,
    /// The administrator's id in the resolver.
    pub user_id: UserId,
    /// When the administrator was admitted. The session starts at this time.
    pub at: UnixMillis,
}

impl Request for AdminLogin {
    /// `None` if the login is refused, whatever the reason.
    type Reply = Option<Admitted>;

    fn lane(&self) -> Option<String> {
        Some(format!("admin {}", self.login))
    }

    fn decide(&self, cx: &mut Context<'_>) -> Result<Option<Admitted>, Stop> {
        let (login, password) = (self.login.trim().to_owned(), self.password.clone());
        Self { login, password }.let_in(cx)
    }
}

impl AdminLogin {
    fn let_in(&self, cx: &mut Context<'_>) -> Result<Option<Admitted>, Stop> {
        let realm = RealmName::from(crate::resolver_name::ADMIN_REALM);
        cx.audit.user = self.login.as_str().into();
        cx.audit.realm = realm.as_str().into();
        let configuration = cx.view.configuration();
        let resolvers = configuration.realms.get(&realm).map(|realm| realm.resolvers.as_slice());
        if self.login.is_empty()
            || self.password.expose().is_empty()
            || is_unreadable(cx, self.password.expose())
        {
            return Ok(None);
        }
        let resolvers = resolvers.unwrap_or_default();
        for (position, spec) in resolvers.iter().enumerate() {
            // The others are asked at the same time, in case this one does not answer or does not know the login.
            if ask_for_login(cx, &[spec], &self.login).is_err() {
                let all: Vec<&ResolverSpec> = resolvers.iter().skip(position).collect();
                ask_for_login(cx, &all, &self.login)?;
            }
            let Some(admitted) = self.admitted(cx, spec)? else { continue };
            let administrator = &admitted.administrator;
            if administrator.login != self.login {
                cx.note(&format!("login typed as '{}'", self.login));
                cx.audit.user = administrator.login.as_str().into();
            }
            cx.audit.administrator = described(administrator).into();
            cx.audit.success = true;
            return Ok(Some(admitted));
        }
        Ok(None)
    }

    /// The administrator whom the password lets in.
    fn admitted(&self, cx: &mut Context<'_>, spec: &ResolverSpec) -> Result<Option<Admitted>, Stop> {
        if is_local_admins(spec) {
            let user_id = UserId::from(self.login.as_str());
            let owner = Owner { resolver: spec.clone(), user_id: user_id.clone() };
            let at = next_time(cx, &owner);
            cx.about.insert(LoginSubject::User(owner));
            let administrator = Administrator {
                login: self.login.clone(),
                folded: None,
                realm: crate::resolver_name::ADMIN_REALM.to_owned(),
                resolver: spec.clone(),
            };
            return Ok(self.local_password_matches(cx)?.then_some(Admitted {
                administrator,
                credential: None,
                user_id,
                at,
            }));
        }
        let UserLookup::Entry(entry) = user_by_login(cx, spec, &self.login)? else { return Ok(None) };
        let owner = Owner { resolver: spec.clone(), user_id: entry.user_id.clone() };
        cx.about.insert(LoginSubject::User(owner.clone()));
        if let Some(barred) = Barred::of_entry(cx, &entry) {
            barred.note(cx);
            return Ok(None);
        }
        let at = next_time(cx, &owner);
        // Read before the password is compared: if it changes in between, the session ends at once instead of never.
        let credential = credential(cx, &owner)?;
        let Some(resolver) = resolver_ref(cx, spec) else { return Ok(None) };
        let (user_id, password) = (owner.user_id.clone(), self.password.clone());
        let is_right = cx.ask_verdict(Question::CheckPassword { resolver, user_id, password })?;
        Ok(is_right.then(|| Admitted {
            administrator: stored(&entry, &self.login, spec),
            credential,
            user_id: owner.user_id,
            at,
        }))
    }

    /// Whether this is the password of a local administrator.
    pub(crate) fn local_password_matches(&self, cx: &mut Context<'_>) -> Result<bool, Stop> {
        let key = Key::Admin(Login::from(self.login.as_str()));
        let Some(Record::Admin(admin)) = cx.view.get(&key) else {
            let hash = SecretText::from(NOBODYS_HASH);
            cx.ask_verdict(Question::VerifyPasswordHash { hash, password: self.password.clone() })?;
            return Ok(false);
        };
        let hash = cx.facts.keyring.open(Purpose::Administrator, &self.login, &admin.password)?;
        let hash = match std::str::from_utf8(&hash) {
            Ok(text) => SecretText::from(text),
            Err(_) => return Err(Stop::Defect(Defect::Seal(SealError::Damaged(admin.password.key)))),
        };
        let is_right =
            cx.ask_verdict(Question::VerifyPasswordHash { hash, password: self.password.clone() })?;
        if is_right {
            let resolver = spec(ResolverKind::Sql, LOCAL_ADMIN_RESOLVER);
            cx.verified = Some(LoginSubject::User(Owner { resolver, user_id: self.login.as_str().into() }));
        }
        Ok(is_right)
    }
}

/// An administrator from a user store. A directory finds the same person by several spellings of the login; rights apply to the
/// directory's own spelling.
fn stored(entry: &UserEntry, typed: &str, resolver: &ResolverSpec) -> Administrator {
    let login = if entry.login.is_empty() { typed } else { &entry.login }.to_owned();
    Administrator {
        folded: entry.ignores_case.then(|| login.to_lowercase()),
        login,
        realm: crate::resolver_name::ADMIN_REALM.to_owned(),
        resolver: resolver.clone(),
    }
}

impl Request for Revoke {
    type Reply = ();

    fn decide(&self, cx: &mut Context<'_>) -> Result<(), Stop> {
        let revocation = RevocationV1 { expires_at: self.expires_at };
        cx.view.put(Key::Revocation(self.jti.as_str().into()), Record::Revocation(revocation));
        cx.audit.success = true;
        Ok(())
    }
}

/// Whether the session with this id was logged out.
#[must_use]
pub fn is_revoked(state: &dyn StateRead, jti: &str) -> bool {
    state.record(&Key::Revocation(jti.into())).is_some()
}

/// What an administrator's session depends on: a text that changes when the session must end.
///
/// `None` if they are no longer an administrator: they were removed, or their resolver does not belong to the admin realm.
#[must_use]
pub fn standing(
    state: &dyn StateRead,
    keyring: &Keyring,
    key: &[u8],
    administrator: &Administrator,
) -> Option<String> {
    let realm = state.record(&Key::Realm(RealmName::from(crate::resolver_name::ADMIN_REALM)))?;
    let Record::Realm(realm) = realm.record else { return None };
    if !realm.resolvers.contains(&administrator.resolver) {
        return None;
    }
    if !is_local_admins(&administrator.resolver) {
        return Some(String::new());
    }
    let login = administrator.login.as_str();
    let Record::Admin(admin) = state.record(&Key::Admin(Login::from(login)))?.record else { return None };
    let hash = keyring.open(Purpose::Administrator, login, &admin.password).ok()?;
    let print = hmac_sha256(key, &[b"standing", &hash]);
    Some(HEXLOWER.encode(print.first_chunk::<8>()?))
}

/// Asks an administrator's user store whether they may stay.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StillThere(pub Administrator);

/// What a user store says about an administrator who has a session.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Membership {
    /// It does not know them any more, or their account is disabled or has expired.
    Gone,
    /// It does not answer.
    Unknown,
    /// They exist, and would be let in like this now. The session may have started with fewer rights, or under another spelling
    /// of the login.
    Member(Admitted),
}

impl Request for StillThere {
    type Reply = Membership;
    const AUDITED: bool = false;
    // It writes nothing, so nothing has to be committed.
    const LISTS: bool = true;

    fn decide(&self, cx: &mut Context<'_>) -> Result<Membership, Stop> {
        let Administrator { login, resolver, .. } = &self.0;
        let entry = match user_by_login(cx, resolver, login) {
            // Somebody else has the same login by now; neither of them would be let in.
            Ok(UserLookup::Absent) | Err(Stop::Refuse(Refusal::AmbiguousUser(_))) => {
                return Ok(Membership::Gone);
            }
            Ok(UserLookup::Unavailable) => return Ok(Membership::Unknown),
            Ok(UserLookup::Entry(entry)) if Barred::of_entry(cx, &entry).is_some() => {
                return Ok(Membership::Gone);
            }
            Ok(UserLookup::Entry(entry)) => entry,
            Err(stop) => return Err(stop),
        };
        let owner = Owner { resolver: resolver.clone(), user_id: entry.user_id.clone() };
        let credential = credential(cx, &owner)?;
        Ok(Membership::Member(Admitted {
            administrator: stored(&entry, login, resolver),
            credential,
            user_id: owner.user_id,
            at: cx.facts.now,
        }))
    }
}

/// A text that changes with a user's password, as far as the store can tell, and with the user behind the login.
fn credential(cx: &mut Context<'_>, owner: &Owner) -> Result<Option<SecretText>, Stop> {
    let Some(resolver) = resolver_ref(cx, &owner.resolver) else { return Ok(None) };
    let mark = cx.ask(Question::PasswordMark { resolver, user_id: owner.user_id.clone() })?.hash()?;
    Ok(mark.ok().map(|mark| SecretText::new(format!("{}\n{}", mark.expose(), owner.user_id))))
}

/// The key that signs session tokens; `None` before the cluster's first start is complete.
///
/// # Errors
/// When the node's keyring does not open it.
pub fn signing_key(
    state: &dyn StateRead,
    keyring: &Keyring,
) -> Result<Option<Zeroizing<Vec<u8>>>, SealError> {
    cluster_secret(state, keyring, SIGNING_KEY)
}

/// A secret of the cluster by name.
///
/// # Errors
/// When the node's keyring does not open it.
pub fn cluster_secret(
    state: &dyn StateRead,
    keyring: &Keyring,
    name: &str,
) -> Result<Option<Zeroizing<Vec<u8>>>, SealError> {
    let Some(slot) = state.record(&Key::ClusterSecret(Arc::from(name))) else { return Ok(None) };
    let Record::ClusterSecret(secret) = slot.record else { return Ok(None) };
    keyring.open(Purpose::Cluster, name, &secret.secret).map(Some)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::decide::cluster::bootstrap::Bootstrap;
    use crate::decide::sample::{add_admins, root};
    use crate::facts::Answer;
    use crate::record::RealmV1;
    use crate::test_state::TestState;
    use crate::user::RealmName;

    fn login(login: &str, password: &str) -> AdminLogin {
        AdminLogin { login: login.to_owned(), password: SecretText::from(password) }
    }

    /// Local administrators first, then the directory of `staff`.
    fn state() -> TestState {
        let mut state = TestState::with_users();
        add_admins(&mut state);
        let resolvers = vec![root().resolver, TestState::spec("staff")];
        let realm = RealmName::from(crate::resolver_name::ADMIN_REALM);
        state.put(Key::Realm(realm), Record::Realm(Arc::new(RealmV1 { resolvers })));
        state
    }

    #[test]
    fn every_resolver_of_the_admin_realm_is_tried_in_order() {
        let staff = TestState::spec("staff");
        let table = [
            ("root", "toor", Some(root().resolver)),
            ("root", "wrong", None),
            ("root", "", None),
            ("", "toor", None),
            ("Root", "toor", None),
            ("alice", "alice-password", Some(staff)),
            ("alice", "toor", None),
            ("alice@corp", "alice-password", None),
            ("carol", "carol-password", None),
            ("nobody", "x", None),
        ];
        for (name, password, resolver) in table {
            let mut state = state();
            let admin = state.run(&login(name, password)).unwrap().map(|admitted| admitted.administrator);
            assert_eq!(admin.as_ref().map(|admin| &admin.resolver), resolver.as_ref(), "{name} {password}");
            assert!(admin.is_none_or(|admin| admin.login == name && admin.realm == "linotp_admins"));
            let row = state.last_audit();
            assert_eq!((&*row.user, &*row.realm), (name, "linotp_admins"));
            assert_eq!(row.success, resolver.is_some());
            assert_eq!(row.administrator.is_empty(), resolver.is_none());
        }
    }

    #[test]
    fn a_wrong_password_in_the_first_resolver_does_not_stop_the_walk() {
        let mut state = state();
        state.add_user("staff", "root", "u7");
        let admin = state.run(&login("root", "root-password")).unwrap().unwrap();
        assert_eq!(admin.administrator.resolver, TestState::spec("staff"));
        assert_eq!(&*state.last_audit().administrator, "root@linotp_admins (staff)");
    }

    /// A store that does not answer is waited for once, not once per resolver.
    #[test]
    fn the_user_stores_of_administrators_are_asked_at_once() {
        let mut state = state();
        let realm = Key::Realm(RealmName::from(crate::resolver_name::ADMIN_REALM));
        let resolvers = vec![TestState::spec("staff"), root().resolver, TestState::spec("guests")];
        state.put(realm, Record::Realm(Arc::new(RealmV1 { resolvers })));
        state.run(&login("alice", "alice-password")).unwrap().unwrap();
        assert_eq!(state.asked_at_once, 2, "{:?}", state.asked);
    }

    #[test]
    fn an_unavailable_resolver_is_noted() {
        let mut state = state();
        state.unavailable.insert(TestState::spec("staff"));
        assert_eq!(state.run(&login("alice", "alice-password")), Ok(None));
        assert!(state.last_audit().action_detail.contains("Failed to connect to:"));
    }

    /// The reply time must not reveal which administrators exist.
    #[test]
    fn unknown_local_administrators_cost_a_password_check_too() {
        let mut state = state();
        state.run(&login("nobody", "x")).unwrap();
        let hash = SecretText::from(NOBODYS_HASH);
        let question = Question::VerifyPasswordHash { hash, password: SecretText::from("x") };
        assert_eq!(state.asked.first(), Some(&question));
        // Even a hash that matches lets nobody in.
        state.answers.push((question, Answer::Verdict(true)));
        assert_eq!(state.run(&login("nobody", "x")), Ok(None));
    }

    #[test]
    fn a_revoked_session_is_refused_until_it_ends() {
        let mut state = state();
        assert!(!is_revoked(&state, "a"));
        let expires_at = state.now.plus_seconds(1800);
        state.run(&Revoke { jti: "a".into(), expires_at }).unwrap();
        assert!(is_revoked(&state, "a") && !is_revoked(&state, "b"));
        let removal =
            crate::decide::cluster::janitor::RemoveExpired { keys: vec![Key::Revocation("a".into())] };
        assert_eq!(state.run(&removal), Ok(0));
        state.now = expires_at;
        assert_eq!(state.run(&removal), Ok(1));
        assert!(!is_revoked(&state, "a"));
    }

    #[test]
    fn a_session_stands_as_long_as_its_administrator() {
        let mut state = state();
        let of = |state: &TestState, administrator: &Administrator| {
            standing(state, &state.keyring, b"key", administrator)
        };
        let alice = Administrator { resolver: TestState::spec("staff"), ..root() };
        assert_eq!(of(&state, &alice), Some(String::new()));
        let before = of(&state, &root()).unwrap();
        assert_eq!(before.len(), 16);
        let login = Some("root".to_owned());
        let change = super::super::accounts::SetAdminPassword { login, password: Some("another one".into()) };
        state.run(&change).unwrap();
        assert!(of(&state, &root()).is_some_and(|after| after != before));
        assert_eq!(of(&state, &Administrator { login: "eve".to_owned(), ..root() }), None);
        assert_eq!(of(&state, &Administrator { resolver: TestState::spec("other"), ..root() }), None);
    }

    #[test]
    fn who_left_the_directory_or_has_another_password_is_noticed() {
        let mut state = state();
        let begun = state.run(&login("alice", "alice-password")).unwrap().unwrap();
        let alice = StillThere(begun.administrator.clone());
        let member = Membership::Member(begun);
        assert_eq!(state.run(&alice), Ok(member.clone()));
        let place = state.directory.iter().position(|user| user.entry.login == "alice").unwrap();
        state.directory[place].password = "another".to_owned();
        let changed = state.run(&alice).unwrap();
        assert!(matches!(&changed, Membership::Member(_)) && changed != member);
        state.directory.remove(place);
        assert_eq!(state.run(&alice), Ok(Membership::Gone));
        // Somebody else got the login, with the same password.
        state.add_user("staff", "alice", "u99");
        assert!(state.run(&alice).is_ok_and(|other| other != member && other != Membership::Gone));
        state.unavailable.insert(TestState::spec("staff"));
        assert_eq!(state.run(&alice), Ok(Membership::Unknown));
    }

    /// Version 0.1.0 started sessions under the login as typed, even if the user store ignores case.
    #[test]
    fn the_user_store_says_whose_session_it_is() {
        let mut state = state();
        state.add_user("staff", "eve", "u8");
        Arc::make_mut(&mut state.directory.last_mut().unwrap().entry).ignores_case = true;
        let begun = state.run(&login("eve", "eve-password")).unwrap().unwrap();
        assert_eq!(begun.administrator.folded.as_deref(), Some("eve"));
        let typed = Administrator { login: "EVE".to_owned(), folded: None, ..begun.administrator.clone() };
        assert_eq!(state.run(&StillThere(typed)), Ok(Membership::Member(begun)));
    }

    #[test]
    fn the_signing_key_opens_with_the_cluster_key_only() {
        let mut state = TestState::new();
        assert_eq!(signing_key(&state, &state.keyring), Ok(None));
        state.run(&Bootstrap::default()).unwrap();
        assert_eq!(signing_key(&state, &state.keyring).unwrap().unwrap().len(), 32);
        let other = Keyring::new(state.keyring.active(), &[8; 32]);
        assert_eq!(signing_key(&state, &other), Err(SealError::Damaged(other.active())));
    }
}
