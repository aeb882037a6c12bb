//! How subjects are derived and stored. Applications keep the results, so no derivation may ever change.

use std::sync::Arc;

use crate::context::Context;
use crate::record::{IndexKey, Key, OidcSubjectV1, Record, SubjectHolder};
use crate::resolver::resolver_name::parse_spec;
use crate::secret::hmac_sha256;
use crate::text::base64url;
use crate::user::user_input::to_nfc;
use crate::user::{Owner, ResolverSpec, UserId};

/// Only the last part may vary in length.
fn derive<const N: usize>(purpose: &str, parts: &[&[u8]]) -> [u8; N] {
    let mut bytes = hmac_sha256(purpose.as_bytes(), parts).into_iter();
    std::array::from_fn(|_| bytes.next().unwrap_or_default())
}

pub(super) fn hash_login(login: &str) -> [u8; 8] {
    derive("oidc login", &[to_nfc(login).to_lowercase().as_bytes()])
}

/// Records no precondition, and so also works below the format level that has these records.
fn peek(cx: &mut Context<'_>, key: &Key) -> Option<OidcSubjectV1> {
    let record = if cx.view.is_written(key) {
        cx.view.get(key)?
    } else {
        cx.view.untracked_state().record(key)?.record
    };
    if let Record::OidcSubject(subject) = record { Some(Arc::unwrap_or_clone(subject)) } else { None }
}

/// Identifies a resolver across renames. It changes only with the configuration, which is a precondition anyway.
pub(super) struct Namespace {
    pub(super) id: [u8; 16],
    pub(super) epoch: u32,
    /// SCIM (RFC 7643 section 3.1) and Entra ID promise never to reassign an ID.
    has_permanent_ids: bool,
}

impl Namespace {
    fn key(resolver: &ResolverSpec) -> Key {
        Key::OidcSubject(resolver.as_str().into())
    }

    pub(super) fn of(cx: &mut Context<'_>, resolver: &ResolverSpec) -> Self {
        let (id, epoch) = peek(cx, &Self::key(resolver)).map_or_else(
            || (derive("oidc namespace", &[resolver.as_str().as_bytes()]), 0),
            |stored| (stored.id, stored.epoch),
        );
        Self {
            id,
            epoch,
            has_permanent_ids: parse_spec(resolver.as_str()).is_some_and(|(kind, _)| kind.is_http()),
        }
    }

    /// Returns `None` if no subject can have been issued, so that other sites store nothing.
    pub(super) fn in_use(cx: &mut Context<'_>, resolver: &ResolverSpec) -> Option<Self> {
        (cx.view.configuration().has_oidc_applications() || peek(cx, &Self::key(resolver)).is_some())
            .then(|| Self::of(cx, resolver))
    }

    pub(super) fn store(&self, cx: &mut Context<'_>, resolver: &ResolverSpec) {
        let key = Self::key(resolver);
        let record =
            OidcSubjectV1 { id: self.id, login: [0; 8], epoch: self.epoch, holder: SubjectHolder::Present };
        if peek(cx, &key).as_ref() != Some(&record) {
            cx.view.put(key, Record::OidcSubject(Arc::new(record)));
        }
    }

    pub(super) fn account(&self, user_id: &UserId) -> Account {
        let id = user_id.as_str();
        let groups = id.trim_matches(['{', '}']).split('-');
        // The second form is the nsUniqueId of 389 Directory Server.
        let is_uuid =
            matches!(groups.clone().map(str::len).collect::<Vec<_>>()[..], [8, 4, 4, 4, 12] | [8, 8, 8, 8])
                && groups.flat_map(str::bytes).all(|byte| byte.is_ascii_hexdigit());
        Account {
            hash: derive("oidc account", &[&self.id, id.as_bytes()]),
            epoch: self.epoch,
            is_permanent: self.has_permanent_ids || is_uuid,
        }
    }
}

pub(super) struct Account {
    hash: [u8; 16],
    epoch: u32,
    /// Whether the user ID is never given to another person.
    pub(super) is_permanent: bool,
}

impl Account {
    pub(super) fn of(cx: &mut Context<'_>, owner: &Owner) -> Self {
        Namespace::of(cx, &owner.resolver).account(&owner.user_id)
    }

    pub(super) fn in_use(cx: &mut Context<'_>, owner: &Owner) -> Option<Self> {
        Some(Namespace::in_use(cx, &owner.resolver)?.account(&owner.user_id))
    }

    fn key(&self) -> Key {
        Key::OidcSubject(base64url::encode(&self.hash).into())
    }

    pub(super) fn stored(&self, cx: &mut Context<'_>) -> Option<OidcSubjectV1> {
        peek(cx, &self.key())
    }

    pub(super) fn subject_of(&self, cx: &mut Context<'_>, login: &str) -> Option<[u8; 16]> {
        let Record::OidcSubject(subject) = cx.view.get(&self.key())? else { return None };
        (!self.is_in_doubt(&subject, hash_login(login))).then_some(subject.id)
    }

    /// Returns the subject that applications may know. A restore may have lost the record of anyone who has a token.
    pub(super) fn possibly_issued(
        &self,
        cx: &mut Context<'_>,
        owner: &Owner,
        login: &str,
    ) -> Option<OidcSubjectV1> {
        let has_token = cx.view.untracked_state().index_len(&IndexKey::TokensOfOwner(owner.clone())) > 0;
        let subject = self.stored(cx).or_else(|| has_token.then(|| self.first(login)))?;
        (subject.holder != SubjectHolder::Moved).then_some(subject)
    }

    pub(super) fn is_in_doubt(&self, subject: &OidcSubjectV1, login: [u8; 8]) -> bool {
        subject.holder != SubjectHolder::Present
            || (!self.is_permanent && (subject.login, subject.epoch) != (login, self.epoch))
    }

    pub(super) fn first(&self, login: &str) -> OidcSubjectV1 {
        let login = hash_login(login);
        let id = if self.is_permanent {
            derive("oidc subject", &[&self.hash])
        } else {
            derive("oidc subject", &[&self.hash, &login, &self.epoch.to_be_bytes()])
        };
        self.held_by(id, login)
    }

    pub(super) fn successor(&self, cx: &mut Context<'_>, former: &OidcSubjectV1) -> [u8; 16] {
        cx.note_once("new OpenID Connect subject, because the user ID may have passed to another person");
        derive("oidc successor", &[&self.hash, &former.id])
    }

    pub(super) const fn held_by(&self, id: [u8; 16], login: [u8; 8]) -> OidcSubjectV1 {
        OidcSubjectV1 { id, login, epoch: self.epoch, holder: SubjectHolder::Present }
    }

    pub(super) fn store(&self, cx: &mut Context<'_>, subject: OidcSubjectV1) {
        cx.view.read(&self.key());
        self.overwrite(cx, subject);
    }

    /// Like [`Self::store`], without a precondition.
    pub(super) fn overwrite(&self, cx: &mut Context<'_>, subject: OidcSubjectV1) {
        cx.view.put(self.key(), Record::OidcSubject(Arc::new(subject)));
    }
}
