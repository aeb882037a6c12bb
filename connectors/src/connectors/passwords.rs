//! Answers the questions about passwords, at a directory or by hashing.

use std::time::Instant;

use data_encoding::HEXLOWER;
use sha2::{Digest as _, Sha256};
use tessera_core::algo::foreign_hash::ForeignHash;
use tessera_core::decision::facts::Answer;
use tessera_core::resolver::resolver_name::ResolverRef;
use tessera_core::secret::{Keyring, SecretText};
use tessera_core::user::UserId;

use super::{ConnectorError, Connectors};
use crate::admission::Ticket;
use crate::directory_gates::CallKind;
use crate::password::{PasswordVerdict, check_hash, find_problem};
use crate::resolver::PasswordCheck;
use crate::{admin_password, foreign_hash};

impl Connectors {
    pub(super) fn password_check_health(&self, resolver: &ResolverRef) -> Answer {
        if self.password_failures.is_failing(resolver.spec.as_str(), Instant::now()) {
            Answer::Unavailable("the latest password check failed".to_owned())
        } else {
            Answer::Loaded
        }
    }

    pub(super) async fn check_password(
        &self,
        ticket: &Ticket,
        resolver: &ResolverRef,
        id: &UserId,
        password: &SecretText,
        keyring: &Keyring,
    ) -> Result<Answer, ConnectorError> {
        // Reject overlong passwords here. An LDAP server would take longer to reject them, and the delay would reveal
        // that the user exists.
        if password.expose().len() > crate::password::PASSWORD_BYTES_MAX {
            return Ok(Answer::Verdict(false));
        }
        let opened = self.resolver(resolver, keyring).await?;
        let call = || opened.check_password(id, password);
        let check = self.directories.call(resolver, CallKind::PasswordCheck, ticket, call).await?;
        if check.is_ok() {
            self.password_failures.clear(resolver.spec.as_str());
        } else {
            let now = Instant::now();
            self.password_failures.record_failure(resolver.spec.as_str(), now, now);
        }
        let verdict = match check? {
            PasswordCheck::Decided(verdict) => verdict,
            PasswordCheck::Hash(source, stored) => {
                let password = password.clone();
                self.hash(ticket, move || check_hash(source, stored.expose(), password.expose().as_bytes()))
                    .await?
            }
        };
        if let PasswordVerdict::Unusable(reason) = verdict {
            let name = resolver.spec.resolver();
            tracing::warn!(resolver.name = %name, user.id = %id, %reason, "cannot verify the user's password hash");
        }
        Ok(password_answer(verdict))
    }

    pub(super) async fn fingerprint(
        &self,
        ticket: &Ticket,
        resolver: &ResolverRef,
        id: &UserId,
        keyring: &Keyring,
    ) -> Result<Answer, ConnectorError> {
        let opened = self.resolver(resolver, keyring).await?;
        let version = self.look_up(ticket, resolver, || opened.password_version(id)).await?;
        // Return only a digest, so that the password hash itself never leaves this process.
        Ok(Answer::Hash(SecretText::new(HEXLOWER.encode(&Sha256::digest(version.expose())))))
    }

    pub(super) async fn inspect_hash(
        &self,
        ticket: &Ticket,
        resolver: &ResolverRef,
        id: &UserId,
        keyring: &Keyring,
    ) -> Result<Answer, ConnectorError> {
        let opened = self.resolver(resolver, keyring).await?;
        let Some(source) = opened.hash_source() else { return Ok(Answer::HashInspected(None)) };
        let hash = self.look_up(ticket, resolver, || opened.password_version(id)).await?;
        Ok(Answer::HashInspected(find_problem(source, hash.expose())))
    }

    pub(super) async fn verify_admin(
        &self,
        ticket: &Ticket,
        hash: &SecretText,
        password: &SecretText,
    ) -> Result<Answer, ConnectorError> {
        let (hash, password) = (hash.clone(), password.clone());
        let verify = move || admin_password::verify(&hash, &password);
        Ok(Answer::Verdict(self.hasher.run(ticket.sender().signing_in(), ticket, verify).await??))
    }

    pub(super) async fn verify_foreign(
        &self,
        ticket: &Ticket,
        hash: &ForeignHash,
        password: &SecretText,
    ) -> Result<Answer, ConnectorError> {
        let (hash, password) = (hash.clone(), password.clone());
        Ok(Answer::Verdict(self.hash(ticket, move || foreign_hash::verify(&hash, &password)).await?))
    }

    pub(super) async fn hash_admin(
        &self,
        ticket: &Ticket,
        password: SecretText,
    ) -> Result<Answer, ConnectorError> {
        Ok(Answer::Hash(self.hash(ticket, move || admin_password::hash(&password)).await??))
    }

    pub(super) async fn hash<T: Send + 'static>(
        &self,
        ticket: &Ticket,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, ConnectorError> {
        Ok(self.hasher.run(ticket.sender(), ticket, work).await??)
    }
}

fn password_answer(verdict: PasswordVerdict) -> Answer {
    match verdict {
        PasswordVerdict::Match => Answer::Verdict(true),
        PasswordVerdict::Mismatch | PasswordVerdict::Unusable(_) => Answer::Verdict(false),
        PasswordVerdict::Refused(restriction) => Answer::PasswordRefused(restriction),
        PasswordVerdict::Undisclosed { prefix, code } => Answer::PasswordCheckRefused(
            code.map_or_else(|| "no error code".to_owned(), |code| format!("{prefix}{code}")),
        ),
    }
}
