//! The result of a login.

use serde::{Deserialize, Serialize};

use super::authorize::LoginUser;
use super::grant::{Evidence, Grant};
use super::offline::OfflineData;
use crate::algo::chap::MsChapSession;
use crate::decide::challenge::{ChallengeReply, ChallengedToken};
use crate::decide::directory::user::KnownUser;
use crate::decide::messages::compose::NOT_SENT;
use crate::decide::prelude::*;
use crate::token::parse_push_prompt;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum LoginStatus {
    #[default]
    Rejected,
    /// The credential is correct. Clients see a rejection unless the login is also granted.
    Verified(Evidence),
    Granted(Grant),
}

/// What the pipeline tells an endpoint about a login.
#[derive(Debug, Default)]
pub(crate) struct LoginOutcome {
    pub(crate) verdict: Verdict,
    /// Whom the request named, unless it named nobody.
    pub(crate) user: Option<LoginUser>,
    /// The token involved, if there is exactly one.
    pub(crate) token: Option<UsedToken>,
    /// Whether the credential was checked.
    pub(crate) is_admitted: bool,
    pub(super) evidence: Option<Evidence>,
}

impl LoginOutcome {
    pub(crate) fn known_user(&self) -> Option<&KnownUser> {
        self.user.as_ref()?.as_known_user()
    }

    /// Returns the grant, and what it was given for.
    pub(crate) fn granted(&self) -> Option<(Grant, Evidence)> {
        self.verdict.grant().zip(self.evidence.clone())
    }
}

/// The result of a check: `result.value` and the contents of `detail`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Verdict {
    pub status: LoginStatus,
    /// `detail.auth_info`: `pin_length` and `otp_length` in characters, in the order in which the PIN and the OTP were
    /// submitted.
    pub auth_info: Option<Vec<(String, u32)>>,
    /// The challenges that were triggered. If set, the login is not accepted.
    pub challenge: Option<ChallengeReply>,
    pub declined: bool,
    /// A warning to show after a successful login, for example that few recovery codes are left.
    pub warning: Option<String>,
    /// `detail.offline`, if the client asked for it.
    pub offline: Option<OfflineData>,
    /// Attribute names and values for a RADIUS Access-Accept.
    pub attributes: Vec<(String, String)>,
    /// The authenticator response and session keys for an accepted MS-CHAPv2 login. They are never stored.
    pub ms_chap: Option<Box<MsChapSession>>,
    /// How long to hold the request for a push response, in seconds.
    pub wait: Option<u64>,
    pub detail: Option<LoginDetail>,
    /// The token involved, if there is exactly one. Cleared when the details are added.
    pub token: Option<UsedToken>,
    /// privacyIDEA's whole reply to a plugin's forwarded request. It may contain offline codes, and is never stored.
    pub relayed: Option<Box<SecretText>>,
}

impl Verdict {
    pub(crate) fn verified(evidence: Evidence) -> Self {
        Self { status: LoginStatus::Verified(evidence), ..Self::default() }
    }

    pub(crate) fn verified_by(token: UsedToken) -> Self {
        let status = LoginStatus::Verified(Evidence::Token(token.serial.clone()));
        Self { status, token: Some(token), ..Self::default() }
    }

    /// Returns a rejection, and writes its reason to the audit row.
    pub(crate) fn rejected(cx: &mut Context<'_>, reason: FailureReason) -> Self {
        cx.record_failure_reason(reason);
        Self::default()
    }

    pub(crate) const fn evidence(&self) -> Option<&Evidence> {
        if let LoginStatus::Verified(evidence) = &self.status { Some(evidence) } else { None }
    }

    pub(crate) const fn is_verified(&self) -> bool {
        matches!(self.status, LoginStatus::Verified(_))
    }

    #[must_use]
    pub const fn accepted(&self) -> bool {
        self.grant().is_some()
    }

    pub(crate) const fn grant(&self) -> Option<Grant> {
        if let LoginStatus::Granted(grant) = self.status { Some(grant) } else { None }
    }

    #[must_use]
    pub fn challenges(&self) -> &[ChallengedToken] {
        self.challenge.as_ref().map_or(&[], ChallengeReply::tokens)
    }

    /// Returns the push challenge to wait for, and the timeout in seconds.
    #[must_use]
    pub fn pending_push(&self) -> Option<(&ChallengedToken, u64)> {
        self.one_tap_challenge().zip(self.wait)
    }

    /// Returns a push challenge that the user can approve with a single tap. The server cannot wait for other kinds of
    /// challenge, because the user must first see the prompt or the letter to select, which is sent in the reply.
    pub(super) fn one_tap_challenge(&self) -> Option<&ChallengedToken> {
        let is_one_tap = |token: &&ChallengedToken| {
            token.effective_type() == Some(TokenType::Push)
                && parse_push_prompt(&token.message) == ("", false)
        };
        self.challenges().iter().find(is_one_tap)
    }

    /// Returns the transaction ID and prompt if an upstream server has asked for more input.
    #[must_use]
    pub fn remote_challenge(&self) -> Option<(String, String)> {
        self.detail.as_ref().filter(|_| self.status == LoginStatus::Rejected)?.remote_challenge()
    }

    /// Returns the serial of the token that was used, if an upstream server handled the login and reported it.
    pub(super) fn remote_serial(&self) -> Option<Serial> {
        let Some(LoginDetail::Remote(text)) = &self.detail else { return None };
        let detail: serde_json::Value = serde_json::from_str(text).ok()?;
        detail.get("serial")?.as_str().filter(|serial| !serial.is_empty()).map(Serial::from)
    }

    /// Removes a challenge whose message could not be delivered.
    #[must_use]
    pub(crate) fn without_challenge(mut self, challenge: &TransactionId) -> Self {
        self.challenge = match self.challenge {
            Some(ChallengeReply::One(only)) if only.transaction_id == *challenge => None,
            Some(ChallengeReply::Several { transaction_id, mut challenges }) => {
                challenges.retain(|other| other.transaction_id != *challenge);
                (!challenges.is_empty()).then_some(ChallengeReply::Several { transaction_id, challenges })
            }
            other => other,
        };
        if let (None, Some(LoginDetail::Failure(reason))) = (&self.challenge, &mut self.detail) {
            NOT_SENT.clone_into(reason);
        }
        self
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UsedToken {
    pub serial: Serial,
    pub token_type: TokenType,
}

impl UsedToken {
    /// Creates a `UsedToken` and records its serial and type in the audit row.
    pub(crate) fn record(cx: &mut Context<'_>, serial: &Serial, token_type: TokenType) -> Self {
        cx.audit.serial = serial.as_str().into();
        cx.audit.token_type = token_type.stored_name().into();
        Self { serial: serial.clone(), token_type }
    }
}

/// Extra login details for the client. Stored as JSON with the reply to an idempotent request.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum LoginDetail {
    Success(SuccessDetail),
    /// The failure reason, as written to the audit log.
    Failure(String),
    /// The JSON object returned by the upstream server that handled the login.
    Remote(String),
}

impl LoginDetail {
    /// Parses the reason from the message of a [`Self::Failure`].
    #[must_use]
    pub fn failure_reason(&self) -> Option<FailureReason> {
        let Self::Failure(sentence) = self else { return None };
        FailureReason::from_detail(sentence)
    }

    /// Returns the transaction id and prompt if the upstream server issued a challenge.
    #[must_use]
    pub fn remote_challenge(&self) -> Option<(String, String)> {
        let Self::Remote(text) = self else { return None };
        let detail: serde_json::Value = serde_json::from_str(text).ok()?;
        let field = |name: &str| Some(detail.get(name)?.as_str()?.to_owned()).filter(|text| !text.is_empty());
        Some((
            field("transactionid").or_else(|| field("transaction_id"))?,
            field("message").unwrap_or_default(),
        ))
    }
}

/// The fields of `detail` after a successful login.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SuccessDetail {
    /// The user's realm, as spelled in the parameter `realm`. As in LinOTP, the spelling in `login@realm` is kept
    /// only if no token was checked.
    pub realm: Option<String>,
    /// The user's attributes from the resolver. Empty values are `None`.
    pub user: Option<BTreeMap<String, Option<String>>>,
    pub is_admin: Option<bool>,
    pub token_type: Option<String>,
    pub serial: Option<String>,
}
