//! The rules that differ between entry points.

use crate::record::EntryPoint;

/// What a successful login opens.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Destination {
    /// Another system.
    Application,
    SelfService,
    Administration,
}

/// The `authorization` policies that restrict users, addresses and tokens.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Authorization {
    AllPolicies,
    /// Policies for all realms are meant for users, and must not lock out administrators.
    AdminRealmPolicies,
    /// The user and client conditions of `selfservice` policies apply instead, to each action.
    None,
}

/// Has no default, so that every entry point has to decide every rule.
#[derive(Clone, Copy, Debug)]
pub(crate) struct EntryRules {
    pub(crate) destination: Destination,
    /// Whether requests come from a client on the user's behalf, rather than from the user's own device.
    pub(crate) is_relayed: bool,
    pub(crate) authorization: Authorization,
    /// Whether `passthru`, `passOnNoToken` and the `PassOnUser…` settings apply.
    pub(crate) accepts_exemptions: bool,
    /// Whether a `forward_server` may verify the user.
    pub(crate) accepts_upstream: bool,
    /// Whether the token's PIN is checked although the password has been verified.
    pub(crate) needs_pin_after_password: bool,
    /// The name of this entry point in a token's `scope`.
    pub(crate) token_scope: &'static str,
}

impl EntryPoint {
    pub(crate) const fn rules(self) -> EntryRules {
        match self {
            Self::Validate | Self::Radius | Self::Plugin => EntryRules {
                destination: Destination::Application,
                is_relayed: true,
                authorization: Authorization::AllPolicies,
                accepts_exemptions: true,
                accepts_upstream: true,
                needs_pin_after_password: false,
                token_scope: "validate",
            },
            Self::Oidc => EntryRules {
                destination: Destination::Application,
                is_relayed: false,
                authorization: Authorization::AllPolicies,
                accepts_exemptions: false,
                accepts_upstream: true,
                needs_pin_after_password: false,
                token_scope: "validate",
            },
            Self::Portal | Self::Userservice => EntryRules {
                destination: Destination::SelfService,
                is_relayed: false,
                authorization: Authorization::None,
                accepts_exemptions: false,
                accepts_upstream: true,
                needs_pin_after_password: false,
                token_scope: "userservice",
            },
            Self::Admin => EntryRules {
                destination: Destination::Administration,
                is_relayed: false,
                authorization: Authorization::AdminRealmPolicies,
                accepts_exemptions: false,
                accepts_upstream: false,
                needs_pin_after_password: true,
                token_scope: "admin",
            },
        }
    }

    /// Returns true if this entry point authenticates users for other systems, rather than for a Tessera session.
    #[must_use]
    pub const fn is_login(self) -> bool {
        matches!(self.rules().destination, Destination::Application)
    }

    #[must_use]
    pub const fn is_self_service(self) -> bool {
        matches!(self.rules().destination, Destination::SelfService)
    }
}
