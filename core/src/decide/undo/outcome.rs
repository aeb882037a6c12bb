//! What a restore did with each token.

use crate::user::Serial;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TokenOutcome {
    pub serial: Serial,
    /// The login of the owner before the change. Empty if there was none or the resolver does not return the user.
    pub owner: String,
    /// `None` if all of the selected changes were undone.
    pub skipped: Option<SkipReason>,
    /// Whether the token is back. If so, `skipped` says why it is still disabled.
    pub is_restored: bool,
}

/// Why a change was not undone.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SkipReason {
    #[error("the token has been changed, reported as lost or enrolled again since")]
    Changed,
    #[error("a later change to the token must be undone first")]
    LaterChange,
    #[error("you do not have the required permissions in the token's realms")]
    NotAllowed,
    #[error("the token belongs to an administrator who has permissions that you lack")]
    ProtectedAccount,
    #[error("the owner or the realm has reached a token limit")]
    TokenLimit,
    #[error("the token's realm or its owner's resolver no longer exists")]
    RealmMissing,
    #[error("the owner's resolver is unavailable, so the token limits cannot be checked")]
    ResolverUnavailable,
    #[error("the passkey is registered to another token")]
    DuplicatePasskey,
    #[error("the forward token's target may be someone else's by now; enroll the forward token again")]
    ForwardToken,
    #[error("the token is back but disabled, because its owner has been blocked since")]
    OwnerBlocked,
    #[error("the token was already disabled before this change")]
    AlreadyDisabled,
    #[error("the invitation link was revoked and cannot be restored; invite the user again")]
    InvitationRevoked,
}

impl SkipReason {
    /// Returns the stable code used in replies.
    #[must_use]
    pub const fn code(self) -> &'static str {
        match self {
            Self::Changed => "changed",
            Self::LaterChange => "later_change",
            Self::NotAllowed => "not_allowed",
            Self::ProtectedAccount => "protected_account",
            Self::TokenLimit => "token_limit",
            Self::RealmMissing => "realm_missing",
            Self::ResolverUnavailable => "resolver_unavailable",
            Self::DuplicatePasskey => "duplicate_passkey",
            Self::ForwardToken => "forward_token",
            Self::OwnerBlocked => "owner_blocked",
            Self::AlreadyDisabled => "already_disabled",
            Self::InvitationRevoked => "invitation_revoked",
        }
    }
}
