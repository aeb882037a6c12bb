//! What a restore did with each token.

use crate::named_enum;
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

named_enum! {
    /// Why a change was not undone.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
    pub enum SkipReason {
        #[error("the token has been changed, reported as lost or enrolled again since")]
        Changed = "changed",
        #[error("a later change to the token must be undone first")]
        LaterChange = "later_change",
        #[error("you do not have the required permissions in the token's realms")]
        NotAllowed = "not_allowed",
        #[error("the token belongs to an administrator who has permissions that you lack")]
        ProtectedAccount = "protected_account",
        #[error("the owner or the realm has reached a token limit")]
        TokenLimit = "token_limit",
        #[error("the token's realm or its owner's resolver no longer exists")]
        RealmMissing = "realm_missing",
        #[error("the owner's resolver is unavailable, so the token limits cannot be checked")]
        ResolverUnavailable = "resolver_unavailable",
        #[error("the passkey is registered to another token")]
        DuplicatePasskey = "duplicate_passkey",
        #[error("the forward token's target may be someone else's by now; enroll the forward token again")]
        ForwardToken = "forward_token",
        #[error("the token is back but disabled, because its owner has been blocked since")]
        OwnerBlocked = "owner_blocked",
        #[error("the token was already disabled before this change")]
        AlreadyDisabled = "already_disabled",
        #[error("the invitation link was revoked and cannot be restored; invite the user again")]
        InvitationRevoked = "invitation_revoked",
    }
}
