//! Runs real requests against the in-memory state.

use std::net::IpAddr;
use std::sync::Arc;

use tessera_core::configuration::Configuration;
use tessera_core::context::{Context, Request};
use tessera_core::decide::decide;
use tessera_core::decide::directory::user::UserParams;
use tessera_core::decide::login::dry_run::{Client, DryRun, Report};
use tessera_core::decide::migration::outcome::Outcome;
use tessera_core::decide::migration::source::{SourceOwner, SourceToken};
use tessera_core::decide::migration::tokens::MigrateTokens;
use tessera_core::decision::facts::{Caller, Facts};
use tessera_core::decision::{Decision, Defect, Refusal, Step, Stop};
use tessera_core::policy::Subject;
use tessera_core::record::{FORMAT_LEVEL, Key, Record};
use tessera_core::secret::{KeyId, Keyring};
use tessera_core::time::UnixMillis;

use super::accounts::{Account, Accounts};
use super::state::MemoryState;
use super::variants::{Variant, configuration_without_policies};
use crate::plan::Plan;

#[derive(Debug, thiserror::Error)]
pub(super) enum TrialError {
    #[error("{0}")]
    Defect(Defect),
    #[error("{0}")]
    Refused(Refusal),
    #[error("a token was not accepted")]
    Token,
}

pub(super) struct Rehearsal<'a> {
    pub(super) accounts: &'a Accounts,
    pub(super) tokenless_state: MemoryState,
    without_policies: Arc<Configuration>,
    /// Encrypts only made-up seeds.
    keyring: Keyring,
    now: UnixMillis,
}

impl<'a> Rehearsal<'a> {
    pub(super) fn new(plan: &Plan, accounts: &'a Accounts, now: UnixMillis) -> Self {
        let mut tokenless_state = MemoryState::default();
        tokenless_state.write(Key::FormatLevel, Some(Record::FormatLevel(FORMAT_LEVEL)));
        let without_policies = Arc::new(configuration_without_policies(plan));
        Self { accounts, tokenless_state, without_policies, keyring: Keyring::new(KeyId(1), &[0; 32]), now }
    }

    /// Migrates stand-ins for the tokens of an account and its relatives.
    pub(super) fn state_with_tokens(&self, account: &Account) -> Result<MemoryState, TrialError> {
        let mut tokens = Vec::new();
        let is_in_realm =
            |owner: &&Account| self.without_policies.resolvers.contains_key(&(*owner.resolver).into());
        for owner in self.accounts.related(account).filter(is_in_realm) {
            for token in &owner.tokens {
                let mut realms = token.realms.clone();
                realms.retain(|realm| self.without_policies.realms.contains_key(&realm.as_str().into()));
                if realms.is_empty() && !token.realms.is_empty() {
                    continue;
                }
                let user_id = owner.entry.user_id.to_string();
                tokens.push(SourceToken {
                    serial: format!("TRIAL{}", tokens.len()),
                    token_type: "hmac".to_owned(),
                    seed: Some(format!("{:040x}", tokens.len() + 1).as_str().into()),
                    owner: Some(SourceOwner { resolver: owner.resolver.to_string(), user_id }),
                    realms,
                    active: token.is_active,
                    ..SourceToken::default()
                });
            }
        }
        let mut state = self.tokenless_state.clone();
        let decision =
            self.decide(&state, &self.without_policies, &MigrateTokens { tokens, dry_run: false })?;
        if !decision.reply.map_err(TrialError::Refused)?.iter().all(|outcome| *outcome == Outcome::Created) {
            return Err(TrialError::Token);
        }
        for (key, record) in decision.txn.writes {
            state.write(key, record);
        }
        Ok(state)
    }

    fn decide<R: Request>(
        &self,
        state: &MemoryState,
        configuration: &Arc<Configuration>,
        request: &R,
    ) -> Result<Decision<R::Reply>, TrialError> {
        let (caller, mut answers) = (&Caller::default(), Vec::new());
        loop {
            let facts =
                Facts { now: self.now, entropy: &[0; 32], keyring: &self.keyring, caller, answers: &answers };
            match decide(state, configuration.clone(), facts, request) {
                Step::Done(decision) => return Ok(decision),
                Step::Defect(defect) => return Err(TrialError::Defect(defect)),
                Step::Ask(questions) => answers.extend(questions.into_iter().map(|question| {
                    let answer = self.accounts.answer(&question);
                    (question, answer)
                })),
            }
        }
    }
}

/// One user's login in one realm, from one address.
pub(super) struct Login<'a> {
    pub(super) rehearsal: &'a Rehearsal<'a>,
    pub(super) account: &'a Account,
    pub(super) realm: &'a str,
    pub(super) address: IpAddr,
    pub(super) variant: &'a Variant,
}

impl Login<'_> {
    pub(super) fn run(
        &self,
        state: &MemoryState,
        configuration: &Arc<Configuration>,
    ) -> Result<Report, TrialError> {
        let user = UserParams {
            user: self.account.entry.login.clone(),
            realm: Some(self.realm.to_owned()),
            res_conf: None,
        };
        let client = Client { address: Some(self.address), ..Client::default() };
        let request = TryLogin(DryRun { user, client, method: None });
        self.rehearsal.decide(state, configuration, &request)?.reply.map_err(TrialError::Refused)
    }

    pub(super) fn subject(&self) -> Subject<'_> {
        let user = Some(self.account.identity(self.realm));
        Subject { user, realm: Some(self.realm), client: Some(self.address), ..Subject::default() }
    }
}

struct TryLogin(DryRun);

impl Request for TryLogin {
    type Reply = Report;
    const AUDITED: bool = false;

    fn decide(&self, cx: &mut Context<'_>) -> Result<Report, Stop> {
        self.0.run(cx)
    }
}
