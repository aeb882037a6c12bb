//! Answers the questions about passwords, at a directory or by hashing.

use std::time::Instant;

use data_encoding::HEXLOWER;
use sha2::{Digest as _, Sha256};
use tessera_core::algo::foreign_hash::ForeignHash;
use tessera_core::decision::facts::Answer;
use tessera_core::resolver::resolver_name::ResolverRef;
use tessera_core::secret::SecretText;
use tessera_core::user::UserId;

use super::{AnswerResult, ConnectorError, Inquiry};
use crate::directory_gates::CallKind;
use crate::password::{PasswordVerdict, check_hash, find_problem};
use crate::resolver::PasswordCheck;
use crate::{admin_password, foreign_hash};

impl Inquiry<'_> {
    pub(super) fn password_check_health(&self, resolver: &ResolverRef) -> Answer {
        if self.connectors.password_failures.is_failing(resolver.spec.as_str(), Instant::now()) {
            Answer::Unavailable("the latest password check failed".to_owned())
        } else {
            Answer::Loaded
        }
    }

    pub(super) async fn check_password(
        &self,
        resolver: &ResolverRef,
        id: &UserId,
        password: &SecretText,
    ) -> AnswerResult {
        // Reject overlong passwords here. An LDAP server would take longer to reject them, and the delay would reveal
        // that the user exists.
        if password.expose().len() > crate::password::PASSWORD_BYTES_MAX {
            return Ok(Answer::Verdict(false));
        }
        let opened = self.resolver(resolver).await?;
        let call = || opened.check_password(id, password);
        let check =
            self.connectors.directories.call(resolver, CallKind::PasswordCheck, self.ticket, call).await?;
        if check.is_ok() {
            self.connectors.password_failures.clear(resolver.spec.as_str());
        } else {
            let now = Instant::now();
            self.connectors.password_failures.record_failure(resolver.spec.as_str(), now, now);
        }
        let verdict = match check? {
            PasswordCheck::Decided(verdict) => verdict,
            PasswordCheck::Hash(source, stored) => {
                let password = password.clone();
                self.hash(move || check_hash(source, stored.expose(), password.expose().as_bytes())).await?
            }
        };
        if let PasswordVerdict::Unusable(reason) = verdict {
            let name = resolver.spec.resolver();
            tracing::warn!(resolver.name = %name, user.id = %id, %reason, "cannot verify the user's password hash");
        }
        Ok(password_answer(verdict))
    }

    pub(super) async fn fingerprint(&self, resolver: &ResolverRef, id: &UserId) -> AnswerResult {
        let opened = self.resolver(resolver).await?;
        let version = self.look_up(resolver, || opened.password_version(id)).await?;
        // Return only a digest, so that the password hash itself never leaves this process.
        Ok(Answer::Hash(SecretText::new(HEXLOWER.encode(&Sha256::digest(version.expose())))))
    }

    pub(super) async fn inspect_hash(&self, resolver: &ResolverRef, id: &UserId) -> AnswerResult {
        let opened = self.resolver(resolver).await?;
        let Some(source) = opened.hash_source() else { return Ok(Answer::HashInspected(None)) };
        let hash = self.look_up(resolver, || opened.password_version(id)).await?;
        Ok(Answer::HashInspected(find_problem(source, hash.expose())))
    }

    pub(super) async fn verify_admin(&self, hash: &SecretText, password: &SecretText) -> AnswerResult {
        let (hash, password) = (hash.clone(), password.clone());
        let verify = move || admin_password::verify(&hash, &password);
        let sender = self.ticket.sender().signing_in();
        Ok(Answer::Verdict(self.connectors.hasher.run(sender, self.ticket, verify).await??))
    }

    pub(super) async fn verify_foreign(&self, hash: &ForeignHash, password: &SecretText) -> AnswerResult {
        let (hash, password) = (hash.clone(), password.clone());
        Ok(Answer::Verdict(self.hash(move || foreign_hash::verify(&hash, &password)).await?))
    }

    pub(super) async fn hash_admin(&self, password: SecretText) -> AnswerResult {
        Ok(Answer::Hash(self.hash(move || admin_password::hash(&password)).await??))
    }

    pub(super) async fn hash<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, ConnectorError> {
        Ok(self.connectors.hasher.run(self.ticket.sender(), self.ticket, work).await??)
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
