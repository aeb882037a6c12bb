//! The reason codes of `admin/why`.

use crate::audit::reason::FailureReason;
use crate::decide::usage::limits::UnusableReason;

/// The reason a user or token cannot log in.
///
/// Variants are ordered from least to most severe. If the user has several tokens, the least severe reason is reported.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum DiagnosisReason {
    /// No problem: the correct PIN and OTP will be accepted.
    Ready,
    /// Locked after too many wrong PINs or OTPs.
    Locked,
    /// The token has no phone number or address, or its providers refuse the number.
    NoRecipient,
    /// The usage limit has been reached.
    UsedUp,
    Expired,
    NotYetValid,
    Disabled,
    /// The token may belong to a former holder of the user's ID, or forwards to one that may not be used.
    Suspended,
    /// The user has not yet confirmed enrollment by entering a code.
    Unconfirmed,
    /// The phone or security key was never paired.
    Unpaired,
    /// A policy or an application does not let the user log in with this token.
    TokenForbidden,
    /// The token is restricted to a different entry point.
    OutOfScope,
    /// The token's limits cannot be parsed, or its forward target no longer exists.
    Corrupt,
    NoToken,
    /// A policy or an application does not let the user log in.
    UserForbidden,
    /// The given address is blocked for password spraying.
    SourceBlocked,
    Forwarded,
    UnknownUser,
    AmbiguousUser,
    /// A resolver is unavailable, so the result may be incomplete.
    ResolverUnavailable,
    UserBlocked,
    AccountDisabled,
    /// The account is a guest, and the resolver leaves guests out.
    GuestAccount,
    AccountExpired,
    /// The account is locked. This variant and the ones below apply only if logins require the directory password.
    AccountLocked,
    PasswordExpired,
    PasswordMustChange,
    /// The resolver's hash is unsupported, malformed or too expensive.
    UnverifiablePassword,
}

macro_rules! reason_names {
    ($($variant:ident = $name:literal,)*) => {
        impl DiagnosisReason {
            #[must_use]
            pub const fn name(self) -> &'static str {
                match self { $(Self::$variant => $name,)* }
            }

            #[must_use]
            pub fn from_name(name: &str) -> Option<Self> {
                match name { $($name => Some(Self::$variant),)* _ => None }
            }
        }
    };
}

reason_names! {
    Ready = "ready",
    Locked = "locked",
    NoRecipient = "no_recipient",
    UsedUp = "used_up",
    Expired = "expired",
    NotYetValid = "not_yet_valid",
    Disabled = "disabled",
    Suspended = "suspended",
    Unconfirmed = "unconfirmed",
    Unpaired = "unconnected",
    TokenForbidden = "token_forbidden",
    OutOfScope = "out_of_scope",
    Corrupt = "damaged",
    NoToken = "no_token",
    UserForbidden = "user_forbidden",
    SourceBlocked = "source_blocked",
    Forwarded = "forwarded",
    UnknownUser = "unknown_user",
    AmbiguousUser = "ambiguous_user",
    ResolverUnavailable = "silent_store",
    UserBlocked = "user_blocked",
    AccountDisabled = "account_disabled",
    GuestAccount = "guest_account",
    AccountExpired = "account_expired",
    AccountLocked = "account_locked",
    PasswordExpired = "password_expired",
    PasswordMustChange = "password_must_change",
    UnverifiablePassword = "unverifiable_password",
}

impl From<UnusableReason> for DiagnosisReason {
    fn from(reason: UnusableReason) -> Self {
        match reason {
            UnusableReason::Inactive => Self::Disabled,
            UnusableReason::Locked => Self::Locked,
            UnusableReason::RealmMismatch | UnusableReason::OutOfScope => Self::OutOfScope,
            UnusableReason::NotYetValid => Self::NotYetValid,
            UnusableReason::CountExceeded | UnusableReason::SuccessCountExceeded => Self::UsedUp,
            UnusableReason::Expired => Self::Expired,
        }
    }
}

impl DiagnosisReason {
    /// Returns `None` where the state of the user's tokens says more.
    #[expect(clippy::wildcard_enum_match_arm, reason = "most failures need a wrong credential")]
    pub(super) const fn for_failure(reason: FailureReason) -> Option<Self> {
        use FailureReason as R;
        Some(match reason {
            R::UnfamiliarNetwork | R::TooManyPushes => Self::Locked,
            R::NoRecipient | R::MessageNotSent => Self::NoRecipient,
            R::TokenDisabled => Self::Disabled,
            R::TokenNotSetUp => Self::Unpaired,
            R::NoMatchingToken => Self::OutOfScope,
            R::TokenTypeNotAuthorized
            | R::SerialNotAuthorized
            | R::MethodNotAllowed
            | R::TokenHasNoPin
            | R::FirstFactorRequired => Self::TokenForbidden,
            R::ClientNotAuthorized
            | R::NotInGroup
            | R::NotInRealm
            | R::UnstableUserId
            | R::NoApplication
            | R::ApplicationDisabled
            | R::ApplicationKeyRequired => Self::UserForbidden,
            R::SourceBlocked => Self::SourceBlocked,
            R::ForwardMisconfigured => Self::Forwarded,
            R::TokenSuspended | R::ForwardTargetStopped => Self::Suspended,
            R::UserBlocked => Self::UserBlocked,
            R::AccountDisabled => Self::AccountDisabled,
            R::GuestAccount => Self::GuestAccount,
            R::AccountExpired => Self::AccountExpired,
            R::AccountLocked => Self::AccountLocked,
            R::PasswordExpired => Self::PasswordExpired,
            R::PasswordMustChange => Self::PasswordMustChange,
            _ => return None,
        })
    }
}
