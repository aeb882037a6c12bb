//! The state of one token during and after its check. The parent module has the table of results.

use std::sync::Arc;

use crate::decide::challenge::StoredChallenge;
use crate::decide::usage::limits::UsageLimits;
use crate::decision::{Defect, Stop};
use crate::record::{TokenV1, UsageV1};
use crate::secret::SealError;
use crate::token::forward::Target;
use crate::token::{Decline, Posed, Proof, TokenFault, TokenRules};
use crate::user::Serial;

/// What the check of a token showed.
pub(super) enum CheckResult {
    Valid {
        proof: Proof,
        lengths: Option<Vec<(String, u32)>>,
        answered: Option<StoredChallenge>,
    },
    /// With the challenge of the server that decides, if that server asked for one.
    Challenged(Option<Posed>),
    WrongOtp,
    /// The PIN was right, but the server that knows the OTPs has not answered for this one. Or the OTP was right, but the user
    /// store does not check the password.
    Unanswered,
    /// It was accepted on the phone, and this login may go on; with the challenge's data from then on.
    Confirmed(StoredChallenge, String),
    /// Nothing was decided on the phone yet, or it was declined.
    Undecided(Option<StoredChallenge>),
    /// Its owner declines on the phone.
    Declined {
        answered: StoredChallenge,
        reason: Decline,
    },
    /// An OTP for one of its challenges was wrong.
    WrongAnswer,
    /// An outside server has to be asked about the OTP, and has not answered yet.
    Deferred,
    Invalid,
}

/// A token whose check has finished.
pub(super) struct CheckedToken {
    pub(super) serial: Serial,
    pub(super) token: Arc<TokenV1>,
    pub(super) usage: Arc<UsageV1>,
    /// The token whose OTPs it uses, if it has none of its own.
    pub(super) target: Option<Target>,
    pub(super) limits: UsageLimits,
    pub(super) result: CheckResult,
    /// Whether its device was copied.
    pub(super) is_copied: bool,
}

impl CheckedToken {
    /// The rules of the token whose OTPs are checked.
    pub(super) fn otp_rules(&self) -> &'static dyn TokenRules {
        self.target.as_ref().map_or(&self.token, |target| &target.token).token_type.rules()
    }
}

/// A token while it is being checked.
pub(super) struct TokenInCheck<'t> {
    pub(super) serial: &'t Serial,
    pub(super) token: &'t TokenV1,
    pub(super) usage: Arc<UsageV1>,
    pub(super) target: Option<Target>,
    pub(super) is_copied: bool,
}

impl TokenInCheck<'_> {
    /// The token whose OTPs are checked.
    pub(super) fn otp_token(&self) -> &TokenV1 {
        self.target.as_ref().map_or(self.token, |target| &target.token)
    }

    pub(super) fn rules(&self) -> &'static dyn TokenRules {
        self.otp_token().token_type.rules()
    }

    pub(super) fn is_challenged_by_pin(&self) -> bool {
        self.target.is_some() || self.rules().profile().is_challenged_by_pin
    }

    /// Whether the PIN is checked here; that of a forward token always is.
    pub(super) fn checks_pin(&self) -> bool {
        self.token.token_type.rules().checks_pin(self.token)
    }
}

/// What interrupts the check of a token.
pub(super) enum Interruption {
    /// The whole request stops.
    Stop(Stop),
    /// This token is skipped.
    Token(TokenFault),
    /// The same, because the server that knows its OTPs did not answer for this one.
    Unanswered(TokenFault),
    /// It has to wait until the others have been checked.
    Deferred,
}

/// A damaged secret affects its token. A missing key affects the node, which must not answer then.
impl From<TokenFault> for Interruption {
    fn from(fault: TokenFault) -> Self {
        match fault {
            TokenFault::Seal(error @ SealError::UnknownKey(_)) => Self::Stop(error.into()),
            TokenFault::Seal(SealError::Damaged(_))
            | TokenFault::NoSeed
            | TokenFault::Seed(_)
            | TokenFault::Digits(_)
            | TokenFault::Length(_)
            | TokenFault::Info(_)
            | TokenFault::Unusable(_) => Self::Token(fault),
        }
    }
}

impl From<Stop> for Interruption {
    fn from(stop: Stop) -> Self {
        match stop {
            Stop::Defect(Defect::Seal(error)) => TokenFault::Seal(error).into(),
            Stop::Ask(_) | Stop::Refuse(_) | Stop::Defect(_) => Self::Stop(stop),
        }
    }
}
