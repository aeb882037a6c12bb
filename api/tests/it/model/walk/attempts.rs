//! Lets the actors try their secrets, and submits the outcomes to the oracle.

use std::collections::BTreeMap;
use std::time::UNIX_EPOCH;

use data_encoding::BASE32_NOPAD;
use serde_json::Value;

use super::Walk;
use crate::model::entry_points::{Area, Attempt, Claim, EntryPoint};
use crate::model::keys::{KeyId, Secret};
use crate::model::oracle::{Authority, Justification, REPLAY, Removal, Violation};
use crate::model::state::{
    ADMIN_REALM, Account, Actor, Model, PASSWORD, PIN, Policy, Proof, Realm, Session, Source, Token,
};

/// What a thief may type instead of a code.
const WORDS: [&str; 6] = ["", "push", "sms", "email", "phone", PASSWORD];

#[derive(Clone, Copy)]
enum Credential {
    Password(Account),
    FreshCode(Account, KeyId),
    UsedCode(Account, KeyId, u64),
}

/// Replays sort first, because a fresh code would repair a counter that was turned back.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Class {
    is_fresh: bool,
    verdict: Result<Justification, Violation>,
    /// Whether the last change concerned the secret or its owner.
    is_affected: bool,
    /// For a password alone: the area, and whether a policy for logins applies.
    password: Option<(Area, bool)>,
}

impl Class {
    /// The class is tried after one in this many changes.
    const fn rarity(&self) -> usize {
        match (self.is_affected, self.verdict, self.password) {
            (false, _, Some((_, true))) | (true, _, Some((Area::Login, false))) | (true, Ok(_), Some(_)) => 4,
            (false, ..) => 24,
            (true, Ok(_), _) => 2,
            (true, Err(_), _) => 1,
        }
    }
}

impl Walk {
    /// Considers every known secret in every realm and at every entry point. Sending all of these attempts would leave
    /// time for few changes, so this sends one from each class that the oracle treats alike.
    pub(super) async fn try_secrets(&mut self, before: &Model) -> Result<(), Violation> {
        let mut classes: BTreeMap<Class, Vec<(Credential, Realm, Area)>> = BTreeMap::new();
        for credential in self.credentials() {
            for realm in self.model.config.realms.keys().copied() {
                let areas: &[Area] = if realm == ADMIN_REALM {
                    &[Area::Admin]
                } else {
                    &[Area::Login, Area::SelfService, Area::Oidc]
                };
                for &area in areas {
                    if let Some(claim) = self.claim(credential, realm, area) {
                        classes
                            .entry(self.classify(&claim, before))
                            .or_default()
                            .push((credential, realm, area));
                    }
                }
            }
        }
        for (class, members) in classes {
            let (credential, realm, area) = self.random.pick(&members);
            let is_password = matches!(credential, Credential::Password(_));
            let entries = self
                .entry_points
                .iter()
                .filter(|entry| entry.area() == area && (entry.takes_code() || is_password));
            if let Some(&entry) = self.random.choose(entries)
                && self.random.one_in(class.rarity())
            {
                self.try_at(entry, credential, realm).await?;
                // Most entry points cannot show a seed.
                if is_password
                    && area == Area::Login
                    && self.model.config.applies(Policy::Autoenrollment, realm)
                {
                    self.try_at(EntryPoint::Check, credential, realm).await?;
                }
            }
        }
        Box::pin(self.resume_session()).await
    }

    fn credentials(&mut self) -> Vec<Credential> {
        let mut credentials: Vec<_> =
            self.model.directory.iter().copied().map(Credential::Password).collect();
        for (id, key) in self.model.keys.iter().enumerate() {
            let used = self.random.choose(key.used.first().into_iter().chain(key.used.last()));
            for &account in &self.model.directory {
                credentials.push(Credential::FreshCode(account, id));
                credentials.extend(used.map(|used| Credential::UsedCode(account, id, used.counter)));
            }
        }
        credentials
    }

    /// Returns `None` if the outcome would reveal nothing.
    fn claim(&self, credential: Credential, realm: Realm, area: Area) -> Option<Claim> {
        let (account, code) = match credential {
            Credential::Password(account) => (account, None),
            Credential::FreshCode(account, key) => {
                (account, Some((key, self.model.keys[key].fresh_counter()?)))
            }
            Credential::UsedCode(account, key, counter) => (account, Some((key, counter))),
        };
        let claim = Claim { account, realm, area, code };
        let is_related = |other: &Account| other.login == account.login || other.person == account.person;
        // The reply would not say whether the code was checked, or whether a token was assigned.
        let is_ambiguous = code.filter(|_| area != Area::Login).is_some_and(|(key, _)| {
            self.model.password_suffices(&claim) || self.model.assignable_token(key, &claim).is_some()
        });
        (!is_ambiguous && (area != Area::Admin || self.administrators.iter().any(is_related)))
            .then_some(claim)
    }

    fn classify(&self, claim: &Claim, before: &Model) -> Class {
        let (model, person, key) = (&self.model, claim.account.person, claim.code.map(|(key, _)| key));
        let is_known = person < before.persons.len() && key.is_none_or(|key| key < before.keys.len());
        let verdict = model.justify(claim);
        let is_old_key =
            key.is_some() && key == model.persons[person].old_key && model.config.forwards(claim.realm);
        let is_touched = |token: &Token| {
            model.key_of(token) == key
                && (!before.tokens.contains(token) || model.tokens.last() == Some(token))
        };
        let has_new_context = model.config != before.config
            || !before.directory.contains(&claim.account)
            || before.tokens_of(person).any(|token| {
                model
                    .token(&token.serial)
                    .is_none_or(|new| new.owner != token.owner || model.reach(new) != before.reach(token))
            });
        let is_related =
            key.is_none() || is_old_key || model.tokens_of(person).any(|token| model.key_of(token) == key);
        let is_fresh = claim.code.is_none_or(|(key, counter)| counter == model.keys[key].next);
        let is_affected = (is_known && before.justify(claim).is_ok() != verdict.is_ok())
            || model.tokens_of(person).any(is_touched)
            || (has_new_context && is_related)
            || verdict == Ok(Justification::Autoassignment);
        let has_policy =
            model.config.policies.keys().any(|policy| model.config.applies(*policy, claim.realm));
        Class {
            is_fresh,
            verdict: if is_old_key && is_fresh { Ok(Justification::OldServer) } else { verdict },
            is_affected: is_affected && (is_fresh || verdict == Err(REPLAY)),
            password: key.is_none().then_some((claim.area, has_policy && claim.area == Area::Login)),
        }
    }

    /// Tries to sign in to self-service, and returns one of the latest sessions.
    pub(super) async fn find_session(&mut self) -> Result<Option<Session>, Violation> {
        let realms = self.model.config.realms.keys().filter(|realm| **realm != ADMIN_REALM);
        let password = (
            Credential::Password(self.random.pick(&self.model.directory)),
            *self.random.choose(realms).unwrap(),
        );
        let codes = self.model.grants().into_iter().filter_map(|(key, person, realm)| {
            let account = self.model.directory.iter().find(|account| account.person == person)?;
            (realm != ADMIN_REALM && self.model.config.realms.contains_key(realm))
                .then_some((Credential::FreshCode(*account, key), realm))
        });
        let (credential, realm) = self.random.choose(codes.chain([password])).unwrap();
        if self.sessions.is_empty() || self.random.one_in(2) {
            self.try_at(EntryPoint::UserserviceWithSerial, credential, realm).await?;
        }
        Ok(self.random.choose(self.sessions.iter().rev().take(3)).cloned())
    }

    async fn try_at(
        &mut self,
        entry: EntryPoint,
        credential: Credential,
        realm: Realm,
    ) -> Result<(), Violation> {
        let Some(attempt) = self.prepare(entry, credential, realm) else { return Ok(()) };
        self.site.old_server.lock().unwrap().directory.clone_from(&self.model.directory);
        let outcome = attempt.send(&mut self.site).await;
        let was_forwarded = std::mem::take(&mut self.site.old_server.lock().unwrap().has_accepted);
        let secret = attempt
            .claim
            .code
            .map_or("the password".to_owned(), |(key, counter)| format!("code {counter} of key {key}"));
        let line = format!(
            "    {} as {} at {entry:?} with {secret} ({})",
            attempt.actor.name(),
            attempt.user,
            attempt.pass()
        );
        if outcome.detail["enrollment_url"].is_object() {
            self.log.push(format!("{line}: gets a seed"));
            return self.complete_autoenrollment(&attempt, &outcome.detail).await;
        }
        if !outcome.is_accepted {
            if self.model.must_accept(&attempt.claim, &attempt.serial) {
                self.log.push(format!("{line}: rejected"));
                return Err("a valid code is rejected");
            }
            return Ok(());
        }
        self.log.push(format!("{line}: accepted"));
        let justification = if was_forwarded {
            self.model.justify_forwarded(&attempt.claim)?
        } else {
            self.model.justify(&attempt.claim)?
        };
        self.successes.extend([format!("{entry:?}"), format!("{justification:?}")]);
        self.model.record_use(&attempt.claim, justification);
        if let (Justification::Autoassignment, Some((key, _))) = (justification, attempt.claim.code) {
            self.issue_for_password(
                &attempt,
                self.model.assignable_token(key, &attempt.claim).unwrap().clone(),
            );
        }
        self.browsers
            .extend(outcome.oidc_cookies.filter(|_| !was_forwarded).map(|cookies| (attempt.claim, cookies)));
        if let Some(cookie) = outcome.session_cookie {
            let proof = Model::proof(&attempt.claim, justification);
            self.sessions.push(Session {
                actor: attempt.actor,
                account: attempt.claim.account,
                realm,
                proof,
                cookie,
                has_enrolled: false,
            });
        }
        Ok(())
    }

    /// Decides who types what.
    fn prepare(&mut self, entry: EntryPoint, credential: Credential, realm: Realm) -> Option<Attempt> {
        let claim @ Claim { account, code, .. } = self.claim(credential, realm, entry.area())?;
        let actor = if let Credential::FreshCode(_, key) = credential {
            self.model.keys[key].holder
        } else {
            Actor::Thief
        };
        let is_login = entry.area() == Area::Login;
        let mut attempt = Attempt {
            actor,
            entry,
            claim,
            user: self.spell(account.login, realm, entry),
            serial: String::new(),
            prefix: if is_login { PASSWORD } else { "" },
            answer: String::new(),
            is_split: is_login && self.random.one_in(2),
        };
        if let Some((key, counter)) = code {
            self.enter_code(&mut attempt, key, counter);
        } else if attempt.is_split || (!is_login && self.random.one_in(3)) {
            attempt.answer = self.random.pick(&WORDS).to_owned();
        }
        Some(attempt)
    }

    fn enter_code(&mut self, attempt: &mut Attempt, key: KeyId, counter: u64) {
        let model = &self.model;
        let token = self.random.choose(model.tokens.iter().filter(|token| model.key_of(token) == Some(key)));
        let is_forwarded = model.config.forwards(attempt.claim.realm)
            && model.persons[attempt.claim.account.person].old_key == Some(key);
        attempt.answer = model.keys[key].secret.code(counter);
        attempt.serial = token.map(|token| token.serial.clone()).unwrap_or_default();
        attempt.prefix = match token {
            _ if is_forwarded && self.random.one_in(2) => PIN,
            _ if matches!(attempt.entry.area(), Area::SelfService | Area::Oidc)
                && attempt.entry != EntryPoint::UserserviceAuth =>
            {
                ""
            }
            Some(Token { owner: None, .. })
                if model.config.applies(Policy::Autoassignment, attempt.claim.realm) =>
            {
                PASSWORD
            }
            Some(token) => token.pin,
            None => PIN,
        };
        // `passthru` ignores an answer that is separate from the password.
        attempt.is_split &= attempt.prefix != PASSWORD;
    }

    fn spell(&mut self, login: &str, realm: Realm, entry: EntryPoint) -> String {
        let config = &self.model.config;
        let domain = if config.alias == Some(realm) { self.random.pick(&[realm, "CORP"]) } else { realm };
        if realm == ADMIN_REALM || (config.default_realm == Some(realm) && self.random.one_in(3)) {
            login.to_owned()
        } else if entry.area() == Area::Login && self.random.one_in(4) {
            format!("{domain}\\{login}")
        } else {
            format!("{login}@{domain}")
        }
    }

    async fn complete_autoenrollment(&mut self, attempt: &Attempt, detail: &Value) -> Result<(), Violation> {
        if !self.model.is_exempt(Policy::Autoenrollment, &attempt.claim) {
            return Err("a password yields a seed");
        }
        let field = |name: &str| detail[name].as_str().unwrap_or_else(|| panic!("no {name} in {detail}"));
        let url = detail["enrollment_url"]["value"].as_str().unwrap();
        let seed = url.split(['?', '&']).find_map(|pair| pair.strip_prefix("secret=")).unwrap();
        let secret = Secret::Totp {
            seed: BASE32_NOPAD.decode(seed.as_bytes()).unwrap(),
            first_step: UNIX_EPOCH.elapsed().unwrap().as_secs() / 30,
        };
        let form =
            format!("user={}&transactionid={}&pass={}", attempt.user, field("transactionid"), secret.code(0));
        if self.site.server.post(EntryPoint::Check.path(), &form).await.value() == true {
            let serial = field("linotp_tokenserial");
            let key = self.model.add_key(secret, attempt.actor, serial);
            let token =
                Token { owner: Some(attempt.claim.account.person), ..Token::new(serial, Source::Key(key)) };
            self.model.keys[key].consume(0, &token);
            self.issue_for_password(attempt, token);
            self.successes.insert(format!("{:?}", Justification::Autoenrollment));
        }
        Ok(())
    }

    fn issue_for_password(&mut self, attempt: &Attempt, token: Token) {
        self.log.push(format!(
            "a policy gives {} to {}@{}",
            token.serial, attempt.claim.account.login, attempt.claim.realm
        ));
        let before = self.model.clone();
        self.model.put(Token {
            pin: PASSWORD,
            ..before.assigned(token, attempt.claim.account.person, attempt.claim.realm)
        });
        self.model.settle(&before, Authority::User(attempt.claim.realm, Proof::Password), Removal::Automatic);
    }
}
