//! Requests from privacyIDEA's plugins: checks that may return offline data, challenges without a PIN, and push
//! polling.

pub mod refill;

use std::collections::BTreeMap;

use self::refill::Supply;
use super::attempt::detail;
use super::authorize::{Visitor, may_log_in, tell};
use super::factor::{answering, works_for};
use super::passkey::CheckPasskey;
use super::validate::{Check, Verdict};
use crate::audit::CHALLENGE_CREATED;
use crate::audit::reason::FailureReason;
use crate::context::{Context, Request};
use crate::decide::authentication::{AuthContext, Source};
use crate::decide::challenge::{self, ToChallenge, origin};
use crate::decide::directory::user::{KnownUser, sent};
use crate::decide::policies::known_owner;
use crate::decide::rights::require_user;
use crate::decide::rights::selection::note_serials;
use crate::decision::{Refusal, Stop};
use crate::policy::catalogue::admin::TRIGGER_CHALLENGE;
use crate::record::EntryPoint;
use crate::secret::SecretText;
use crate::token::Modes;
use crate::user::{RealmName, Serial, TransactionId};

#[derive(Clone, Debug)]
pub enum Credential {
    /// A user or serial, with a password, OTP or signature.
    Named(Check),
    /// A passkey without a user name.
    Passkey(CheckPasskey),
}

/// A login through a plugin.
#[derive(Clone, Debug)]
pub struct PluginCheck {
    pub credential: Credential,
    /// Whether the plugin supports offline logins.
    pub works_offline: bool,
}

/// The reply to [`PluginCheck`].
#[derive(Clone, Debug, Default)]
pub struct PluginVerdict {
    pub verdict: Verdict,
    /// The login name, realm and serial, if a token was accepted.
    pub accepted: Option<(String, RealmName, Serial)>,
    pub supply: Option<Supply>,
}

impl Request for PluginCheck {
    type Reply = PluginVerdict;

    fn undelivered(reply: PluginVerdict, challenge: &TransactionId) -> PluginVerdict {
        PluginVerdict { verdict: reply.verdict.without(challenge), ..reply }
    }

    fn lane(&self) -> Option<String> {
        match &self.credential {
            Credential::Named(check) => check.lane(),
            Credential::Passkey(check) => check.lane(),
        }
    }

    fn decide(&self, cx: &mut Context<'_>) -> Result<PluginVerdict, Stop> {
        let (verdict, serial, user, typed) = match &self.credential {
            Credential::Named(check) => {
                // `PassOnUserNoToken` would accept a request with neither user nor serial.
                if check.user.user.is_empty() && sent(check.serial.as_deref()).is_none() {
                    return Err(Refusal::NoSelection.into());
                }
                check.note_source(cx);
                let at_plugin = Check { source: at_plugin(&check.source), ..check.clone() };
                let (verdict, visitor) = at_plugin.narrowed_to_phone(cx).authorized(cx)?;
                let serial = verdict.token.as_ref().map(|used| used.serial.clone());
                let verdict = tell(cx, &visitor, verdict)?;
                (check.waiting(cx, verdict)?, serial, visitor.known().cloned(), check.pass.as_ref())
            }
            Credential::Passkey(check) => {
                // Plugins read only the login name from the reply, so a user of the same name in another realm must be
                // rejected.
                let mut check = check.clone();
                if check.user.user.is_empty() && check.user.realm().is_none() {
                    check.user.realm =
                        cx.view.configuration().settings.default_realm().map(|realm| realm.to_string());
                }
                let found = check.log_in(cx, EntryPoint::Plugin)?;
                (found.verdict, found.user.map(|user| user.serial), None, None)
            }
        };
        let mut told = PluginVerdict { verdict, ..PluginVerdict::default() };
        let Some(serial) = serial.filter(|_| told.verdict.accepted) else { return Ok(told) };
        let Some(token) = cx.view.token(&serial) else { return Ok(told) };
        let Some(user) = user.map_or_else(|| known_owner(cx, &token), |user| Ok(Some(user)))? else {
            return Ok(told);
        };
        if self.works_offline {
            told.supply = refill::first(cx, &user, (&serial, &token), typed.map_or("", SecretText::expose))?;
        }
        Ok(PluginVerdict { accepted: Some((user.login, user.realm, serial)), ..told })
    }
}

/// `validate/triggerchallenge`: challenges the tokens of a user whose password the caller has already verified.
/// Requires a permission, because the response needs no PIN.
#[derive(Clone, Debug)]
pub struct TriggerChallenge(pub Check);

impl Request for TriggerChallenge {
    type Reply = Verdict;

    fn undelivered(reply: Verdict, challenge: &TransactionId) -> Verdict {
        reply.without(challenge)
    }

    fn lane(&self) -> Option<String> {
        self.0.lane()
    }

    fn decide(&self, cx: &mut Context<'_>) -> Result<Verdict, Stop> {
        let named = &self.0.user;
        let visitor = Visitor::find(cx, named)?;
        require_user(cx, &TRIGGER_CHALLENGE, named, &visitor.identified)?;
        let user = visitor.known().ok_or_else(|| match named.user.as_str() {
            "" => Refusal::MissingParameter("user"),
            login => Refusal::UnknownUser(login.to_owned()),
        })?;
        if !may_log_in(cx, &visitor)? {
            return Ok(Verdict::default());
        }
        let serials = self.0.tokens(cx, Some(user))?;
        let tokens: Vec<ToChallenge> =
            serials.into_iter().filter_map(|serial| to_challenge(cx, user, serial)).collect();
        if tokens.is_empty() {
            cx.note_failure(FailureReason::NoMatchingToken);
            return Ok(Verdict::default());
        }
        let source = at_plugin(&self.0.source);
        let auth = AuthContext::new(cx, &source, Some(user));
        let posed = challenge::create(cx, &tokens, auth, &BTreeMap::new())?;
        note_serials(cx, &tokens.into_iter().map(|token| token.serial).collect::<Vec<_>>());
        detail(cx, CHALLENGE_CREATED);
        Ok(Verdict { challenge: Some(posed), ..Verdict::default() })
    }
}

fn at_plugin(source: &Source) -> Source {
    Source { entry: EntryPoint::Plugin, ..source.clone() }
}

fn to_challenge(cx: &mut Context<'_>, user: &KnownUser, serial: Serial) -> Option<ToChallenge> {
    let token = cx.view.token(&serial)?;
    let profile = answering(cx, &token).token_type.rules().profile();
    let can_be_asked = profile.is_challenged_by_pin && !matches!(profile.modes, Modes::Authenticate);
    (can_be_asked && works_for(cx, user, &serial)).then_some(ToChallenge { serial, token, posed: None })
}

/// `validate/polltransaction`: reports whether a push was answered. Only a subsequent check with the transaction id
/// authenticates the user.
#[derive(Clone, Debug)]
pub struct PollTransaction(pub String);

impl Request for PollTransaction {
    /// Whether the push was approved. `None` if it is pending or the transaction does not exist.
    type Reply = Option<bool>;
    /// Plugins poll twice a second.
    const AUDITED: bool = false;
    const LISTS: bool = true;

    fn decide(&self, cx: &mut Context<'_>) -> Result<Option<bool>, Stop> {
        let auth = AuthContext::direct(cx, EntryPoint::Plugin, None);
        let challenges = challenge::of_transaction(cx, &self.0);
        let own = challenges.iter().filter(|asked| origin::may_poll(cx, &asked.id, auth));
        Ok(own.filter_map(|asked| asked.record.confirmed).max())
    }
}
