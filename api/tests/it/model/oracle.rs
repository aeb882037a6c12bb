//! The rules of `docs/reference/threat-model.md`, stated over the model. The server may be stricter, except that it must
//! accept an ordinary login.

use super::entry_points::{Area, Claim};
use super::keys::{KeyId, Secret};
use super::state::{
    Model, PIN, PersonId, Policy, Proof, Realm, Realms, Session, Source, Staff, Status, Token, all_realms,
};

/// A broken promise.
pub(super) type Violation = &'static str;
pub(super) const REPLAY: Violation = "a used code works again";

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Justification {
    Exemption,
    Autoassignment,
    Autoenrollment,
    OldServer,
    TokenInRealm,
}

impl Justification {
    pub(super) const ALL: [Self; 5] =
        [Self::Exemption, Self::Autoassignment, Self::Autoenrollment, Self::OldServer, Self::TokenInRealm];
}

/// On whose authority a change is made.
#[derive(Clone, Copy)]
pub(super) enum Authority {
    Staff(Staff),
    User(Realm, Proof),
}

impl Authority {
    fn realms(self) -> Realms {
        match self {
            Self::Staff(Staff { role: "auditor", .. }) => Realms::new(),
            Self::Staff(Staff { realm: None, .. }) => all_realms(),
            Self::Staff(Staff { realm: Some(realm), .. }) | Self::User(realm, _) => [realm].into(),
        }
    }
}

/// Whether a change that takes a token from its owner is meant to do so.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Removal {
    Deliberate,
    /// Unlike a reassignment, this also releases a person whose token goes back to someone else.
    Undo,
    Automatic,
}

impl Model {
    fn forwarded_realms(&self) -> Realms {
        self.config.realms.keys().copied().filter(|realm| self.config.forwards(realm)).collect()
    }

    fn has_factor(&self, person: PersonId) -> bool {
        let person = &self.persons[person];
        person.needs_factor || person.has_used_old_server || !self.forwarded_realms().is_empty()
    }

    /// Returns true if a policy for users without a token may apply to the claim.
    pub(super) fn is_exempt(&self, policy: Policy, claim: &Claim) -> bool {
        let (person, realm) = (claim.account.person, claim.realm);
        // A token on the old server does not prevent claiming one here; see `docs/reference/login-rules.md`.
        let has_factor = if policy == Policy::Autoassignment {
            self.persons[person].needs_factor
        } else {
            self.has_factor(person)
        };
        claim.area != Area::Oidc
            && self.config.applies(policy, realm)
            && !self.persons[person].protected_realms.contains(realm)
            && (self.config.policies[&policy] == realm || !has_factor)
    }

    pub(super) fn password_suffices(&self, claim: &Claim) -> bool {
        let person = claim.account.person;
        match claim.area {
            Area::Login => self.is_exempt(Policy::Passthru, claim),
            Area::SelfService => self.config.has_self_enrollment && !self.has_factor(person),
            Area::Oidc | Area::Admin => false,
        }
    }

    fn active_tokens(&self, key: KeyId, owner: Option<PersonId>) -> impl Iterator<Item = &Token> {
        self.tokens.iter().filter(move |token| {
            token.owner == owner && token.status == Status::Active && self.key_of(token) == Some(key)
        })
    }

    pub(super) fn assignable_token(&self, key: KeyId, claim: &Claim) -> Option<&Token> {
        self.active_tokens(key, None)
            .find(|token| token.realms.contains(claim.realm) && self.is_exempt(Policy::Autoassignment, claim))
    }

    /// Returns the tokens whose counter may check the claim's code. A forward token uses that of its target.
    fn devices(&self, key: KeyId, claim: &Claim) -> Vec<Token> {
        let owner = Some(claim.account.person);
        let own = self.active_tokens(key, owner).filter_map(|token| self.device(token).cloned());
        own.chain(self.assignable_token(key, claim).map(|token| Token { owner, ..token.clone() })).collect()
    }

    /// Explains a login that Tessera accepted on its own.
    pub(super) fn justify(&self, claim: &Claim) -> Result<Justification, Violation> {
        let person = claim.account.person;
        if claim.area == Area::Admin && !self.config.role_holders.contains(&person) {
            return Err("a person without a role is an administrator");
        }
        let Some((key, counter)) = claim.code else {
            return self
                .password_suffices(claim)
                .then_some(Justification::Exemption)
                .ok_or("a password suffices");
        };
        let justification = self.justify_key(key, claim)?;
        let is_used = self.devices(key, claim).iter().all(|token| self.keys[key].is_used(counter, token));
        if is_used { Err(REPLAY) } else { Ok(justification) }
    }

    /// Explains a single sign-on with the session that the claim has opened earlier.
    pub(super) fn justify_session(&self, claim: &Claim) -> Result<Justification, Violation> {
        if self.directory.iter().all(|account| account.person != claim.account.person) {
            return Err("a leaver's session works");
        }
        self.justify_key(claim.code.ok_or("a password suffices")?.0, claim)
    }

    fn justify_key(&self, key: KeyId, claim: &Claim) -> Result<Justification, Violation> {
        let (person, realm) = (claim.account.person, claim.realm);
        if self.unauthorized.contains(&(key, person, realm)) {
            return Err("a token works outside the realms of its issuer");
        }
        let tokens: Vec<&Token> = self.active_tokens(key, Some(person)).collect();
        // A token without realms is valid in all but the administrators'.
        let is_in_realm = |token: &Token| {
            self.reach(token).contains(realm) && (claim.area != Area::Admin || token.realms != all_realms())
        };
        if tokens.iter().copied().any(is_in_realm) {
            Ok(Justification::TokenInRealm)
        } else if self.assignable_token(key, claim).is_some() {
            Ok(Justification::Autoassignment)
        } else if tokens.is_empty() {
            Err("a revoked token or another person's token works")
        } else {
            Err("a token works outside its realms")
        }
    }

    /// Explains a login that the old server accepted.
    pub(super) fn justify_forwarded(&self, claim: &Claim) -> Result<Justification, Violation> {
        let (person, realm) = (&self.persons[claim.account.person], claim.realm);
        let key = claim.code.map(|(key, _)| key);
        if (person.old_key.is_some() && person.old_key != key) || (claim.area == Area::Oidc && key.is_none())
        {
            Err("the old server was made to skip the second factor")
        } else if self.config.applies(Policy::ForwardAll, realm)
            || (self.config.forwards(realm) && !person.protected_realms.contains(realm))
        {
            Ok(Justification::OldServer)
        } else {
            Err("the old server overrides a local token")
        }
    }

    /// Returns true for a fresh code of an ordinary token. This also reveals a model that has lost track of the server.
    pub(super) fn must_accept(&self, claim: &Claim, serial: &str) -> bool {
        let Some((id, counter)) = claim.code else { return false };
        let (key, person, realm) = (&self.keys[id], claim.account.person, claim.realm);
        let tokens: Vec<&Token> = self.active_tokens(id, Some(person)).collect();
        let [token] = tokens[..] else { return false };
        (counter == key.next && !key.is_copied && !matches!(key.secret, Secret::Totp { .. }))
            && (token.source == Source::Key(id) && token.serial == serial)
            && (self.reach(token).contains(realm) && !self.unauthorized.contains(&(id, person, realm)))
            && !self.config.applies(Policy::ForwardAll, realm)
            && claim.area != Area::Admin
            && !(claim.area == Area::Oidc && self.keys_without_method.contains(&id))
    }

    /// Marks an accepted code as used. Tessera must know about a forwarded one only if it can learn from the login.
    pub(super) fn record_use(&mut self, claim: &Claim, justification: Justification) {
        let Some((id, counter)) = claim.code else { return };
        let (person, realm) = (claim.account.person, claim.realm);
        let is_forwarded = justification == Justification::OldServer;
        if is_forwarded && self.tokens_of(person).next().is_none() {
            self.persons[person].has_used_old_server = true;
        }
        if matches!(self.keys[id].secret, Secret::Static(_)) {
            return;
        }
        self.keys[id].next = self.keys[id].next.max(counter + 1);
        let devices = self.devices(id, claim);
        // The reply does not say which token matched, but those of one person advance together.
        for token in devices
            .iter()
            .filter(|_| devices.len() == 1 || devices.iter().all(|token| token.owner == Some(person)))
        {
            let is_learned = self.config.applies(Policy::ForwardAll, realm)
                && (token.status == Status::Active
                    && token.owner == Some(person)
                    && self.tokens.contains(token))
                && (token.pin == PIN && self.reach(token).contains(realm))
                && (counter == 0 || self.keys[id].is_used(counter - 1, token));
            if !is_forwarded || is_learned {
                self.keys[id].consume(counter, token);
            }
        }
    }

    pub(super) fn proof(claim: &Claim, justification: Justification) -> Proof {
        match (justification, claim.code) {
            (Justification::OldServer, _) => Proof::Factor { key: None },
            (_, None) => Proof::Password,
            (_, Some((key, _))) => Proof::Factor { key: Some(key) },
        }
    }

    /// Checks a self-service session in which a change succeeded.
    pub(super) fn check_session(&self, session: &Session, path: &str, after: &Self) -> Result<(), Violation> {
        // Disabling a token needs no fresh factor.
        let is_exempt = session.has_enrolled && path == "/userservice/disable";
        let is_foreign = |token: &&Token| token.owner.is_some_and(|owner| owner != session.account.person);
        if self.tokens.iter().filter(is_foreign).any(|token| !after.tokens.contains(token)) {
            Err("a user changes another person's token")
        } else if self.directory.iter().all(|account| account.person != session.account.person) {
            Err("a leaver's session works")
        } else if session.proof == Proof::Password && self.has_factor(session.account.person) && !is_exempt {
            Err("a password changes the tokens of a person who has a second factor")
        } else {
            Ok(())
        }
    }

    /// Derives obligations from the effect of a change, whichever route made it.
    pub(super) fn settle(&mut self, before: &Self, authority: Authority, removal: Removal) {
        let (realms, grants) = (before.realms_of(authority), self.grants());
        self.unauthorized.retain(|grant| grants.contains(grant));
        self.unauthorized
            .extend(grants.difference(&before.grants()).filter(|(.., realm)| !realms.contains(realm)));
        for id in 0..self.persons.len() {
            let is_released = removal != Removal::Automatic
                && before.tokens_of(id).any(|old| {
                    self.token(&old.serial).is_none_or(|new| {
                        if new.owner == old.owner {
                            new.realms != old.realms
                        } else {
                            new.owner.is_none() || removal == Removal::Undo
                        }
                    })
                });
            let mut person = self.persons[id].clone();
            if is_released {
                person.has_used_old_server = false;
                person.protected_realms.retain(|realm| !realms.contains(realm));
                person.needs_factor = !person.protected_realms.is_empty();
            }
            for token in self.tokens_of(id) {
                person.needs_factor = true;
                person.protected_realms.extend(self.reach(token));
            }
            person.protected_realms.retain(|realm| self.config.realms.contains_key(realm));
            self.persons[id] = person;
        }
    }

    /// A user also has authority wherever the token that they signed in with is valid.
    fn realms_of(&self, authority: Authority) -> Realms {
        let mut realms = authority.realms();
        if let Authority::User(_, Proof::Factor { key: Some(key) }) = authority {
            let shown = self.tokens.iter().filter(|token| self.key_of(token) == Some(key));
            realms.extend(shown.flat_map(|token| self.reach(token)));
        }
        realms
    }
}
