//! What the checks can find, with the code and the severity of each finding.

use crate::settings::security;
use crate::time::UnixMillis;
use crate::user::{AdminLogin, GatewayName, PolicyName, RealmName, ResolverName, Serial};

/// A certificate with fewer days left is serious: a holiday may pass before the next check.
const EXPIRY_SERIOUS_DAYS: i64 = 7;

/// How urgent a finding is. Sorts the more urgent first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Severity {
    /// The second factor can be bypassed, or the cluster is about to fail.
    Serious,
    /// A risk that an operator may accept, for example during a rollout.
    Warning,
}

/// A weakness.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Finding {
    /// The setting `PassOnUserNotFound` is on.
    PassOnUserNotFound,
    /// The setting `PassOnUserNoToken` is on.
    PassOnUserNoToken,
    /// An active policy has a risky action.
    Policy {
        /// The policy.
        name: PolicyName,
        /// Why it is risky.
        risk: PolicyRisk,
        /// The actions that cause the risk, as the policy names them; `*` if it is set that way.
        actions: Vec<Box<str>>,
        /// Whether the policy has no other actions, so that deleting it loses nothing else.
        is_whole_policy: bool,
        /// Set if the policy also applies to users whose token is in another realm.
        shared: Option<SharedResolver>,
    },
    /// No policy requires a second factor of these administrators from every address at all times.
    AdminMfaMissing {
        /// Who is affected.
        administrators: Administrators,
        /// An unused name for the policy that is missing.
        new_policy: PolicyName,
    },
    /// A policy overrides the one that requires a second factor of these administrators.
    AdminMfaOverridden {
        /// Who is affected.
        administrators: Administrators,
        /// The overriding policy.
        policy: PolicyName,
    },
    /// Administrators have no usable token.
    AdminWithoutToken(Administrators),
    /// A resolver in the realm of administrators failed to list its users.
    AdminsUnchecked(ResolverName),
    /// A setting that new clusters have on is off.
    SafeDefaultOff {
        /// The setting.
        setting: SafeDefault,
        /// Whether a policy uses the feature that the setting protects.
        matters: bool,
    },
    /// A RADIUS client may send requests without a Message-Authenticator over UDP.
    UnsignedRadius(GatewayName),
    /// Tokens wait for LinOTP's app, and their pairing never expires.
    UnlimitedPairing(Tokens),
    /// Assigned tokens are a fixed password that never expires.
    StaticTokens(Tokens),
    /// Clients reach these nodes by plain HTTP.
    PlainHttp {
        /// The nodes.
        nodes: Vec<u64>,
        /// Whether all of them have a loopback address in their URL.
        is_loopback: bool,
    },
    /// A certificate expires soon, or has expired.
    CertificateExpiry {
        /// Which one.
        certificate: Certificate,
        /// The nodes that use it.
        nodes: Vec<u64>,
        /// The end of its validity.
        expires_at: UnixMillis,
        /// Whole days until then; negative once it has expired.
        days_left: i64,
    },
    /// The last backup is too old; `None` if the audit log has none.
    NoRecentBackup(Option<UnixMillis>),
    /// One more failure loses the quorum.
    NoSpareVoter {
        /// All voters.
        voters: usize,
        /// The voters that do not answer.
        unreachable: Vec<u64>,
    },
    /// These nodes do not answer, so their certificates are unchecked.
    NodesUnreachable(Vec<u64>),
}

/// Why an action of a policy is risky.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PolicyRisk {
    /// `passthru`.
    Passthru {
        /// Whether the policy lists single logins, such as service accounts.
        names_logins: bool,
    },
    /// `passOnNoToken`.
    PassOnNoToken,
    /// `autoenrollment`.
    Autoenrollment,
    /// `autoassignment_without_password`.
    AutoassignmentWithoutPassword,
    /// `mfa_passOnNoToken`.
    SelfservicePassOnNoToken,
    /// A right to enroll or assign tokens in the self-service, without `mfa_login`.
    EnrollmentWithoutMfa {
        /// An unused name for the policy that is missing.
        new_policy: PolicyName,
    },
    /// `fresh_factor=0`.
    FreshFactorOff {
        /// Whether signing in to the self-service needs a second factor.
        has_mfa_login: bool,
    },
    /// `enrollSPASS` or `enrollPW`.
    StaticEnrollment,
    /// `partition`.
    SharedPairingKey,
}

/// A realm that a policy names, and another realm with the same users.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SharedResolver {
    /// The realm in the policy.
    pub named: RealmName,
    /// A realm that has a resolver in common with it.
    pub other: RealmName,
}

/// Some administrators.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Administrators {
    /// Local accounts.
    Local(Vec<AdminLogin>),
    /// Users of a resolver. They are only counted, because listing users is a right of its own.
    InResolver {
        /// The resolver.
        resolver: ResolverName,
        /// How many of its users are affected.
        count: usize,
    },
}

/// Some tokens.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Tokens {
    /// How many there are.
    pub count: usize,
    /// The first few; none for callers who may not list tokens.
    pub serials: Vec<Serial>,
}

/// A setting that new clusters have on and upgraded clusters lack.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SafeDefault {
    /// [`security::USERSERVICE_FACTOR`].
    UserserviceFactor,
    /// [`security::PASSKEY_ORIGINS`].
    PasskeyOrigins,
    /// [`security::ADMIN_TOKEN_PIN`].
    AdminTokenPin,
}

impl SafeDefault {
    /// The key of the setting.
    #[must_use]
    pub const fn key(self) -> &'static str {
        match self {
            Self::UserserviceFactor => security::USERSERVICE_FACTOR,
            Self::PasskeyOrigins => security::PASSKEY_ORIGINS,
            Self::AdminTokenPin => security::ADMIN_TOKEN_PIN,
        }
    }
}

/// A certificate of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Certificate {
    /// The cluster's CA.
    Ca,
    /// The node's certificate for mutual TLS.
    Node,
    /// The certificate for HTTPS.
    Https,
}

impl Finding {
    /// The code that scripts rely on. Codes are never renamed.
    #[must_use]
    pub const fn code(&self) -> &'static str {
        match self {
            Self::PassOnUserNotFound => "pass_on_user_not_found",
            Self::PassOnUserNoToken => "pass_on_user_no_token",
            Self::Policy { risk, .. } => match risk {
                PolicyRisk::Passthru { .. } => "passthru",
                PolicyRisk::PassOnNoToken => "pass_on_no_token",
                PolicyRisk::Autoenrollment => "autoenrollment",
                PolicyRisk::AutoassignmentWithoutPassword => "autoassignment_without_password",
                PolicyRisk::SelfservicePassOnNoToken => "selfservice_pass_on_no_token",
                PolicyRisk::EnrollmentWithoutMfa { .. } => "selfservice_without_mfa",
                PolicyRisk::FreshFactorOff { .. } => "fresh_factor_off",
                PolicyRisk::StaticEnrollment => "static_token_enrollment",
                PolicyRisk::SharedPairingKey => "shared_pairing_key",
            },
            Self::AdminMfaMissing { .. } => "admin_mfa_missing",
            Self::AdminMfaOverridden { .. } => "admin_mfa_overridden",
            Self::AdminWithoutToken(_) => "admin_without_token",
            Self::AdminsUnchecked(_) => "admins_unchecked",
            Self::SafeDefaultOff { setting, .. } => match setting {
                SafeDefault::UserserviceFactor => "userservice_factor_off",
                SafeDefault::PasskeyOrigins => "passkey_origins_off",
                SafeDefault::AdminTokenPin => "admin_token_pin_off",
            },
            Self::UnsignedRadius(_) => "radius_unsigned",
            Self::UnlimitedPairing(_) => "pairing_never_expires",
            Self::StaticTokens(_) => "static_tokens",
            Self::PlainHttp { .. } => "plain_http",
            Self::CertificateExpiry { certificate, .. } => match certificate {
                Certificate::Ca => "ca_certificate_expiry",
                Certificate::Node => "node_certificate_expiry",
                Certificate::Https => "https_certificate_expiry",
            },
            Self::NoRecentBackup(_) => "no_recent_backup",
            Self::NoSpareVoter { .. } => "no_spare_voter",
            Self::NodesUnreachable(_) => "node_unreachable",
        }
    }

    /// How urgent it is.
    #[must_use]
    pub const fn severity(&self) -> Severity {
        let is_serious = match self {
            Self::PassOnUserNotFound
            | Self::PassOnUserNoToken
            | Self::AdminMfaMissing { .. }
            | Self::AdminMfaOverridden { .. }
            | Self::AdminWithoutToken(_)
            | Self::UnsignedRadius(_)
            | Self::UnlimitedPairing(_) => true,
            Self::Policy { risk, shared, .. } => risk.is_serious() || shared.is_some(),
            Self::SafeDefaultOff { matters, .. } => *matters,
            Self::PlainHttp { is_loopback, .. } => !*is_loopback,
            Self::CertificateExpiry { days_left, .. } => *days_left < EXPIRY_SERIOUS_DAYS,
            Self::AdminsUnchecked(_)
            | Self::StaticTokens(_)
            | Self::NoRecentBackup(_)
            | Self::NoSpareVoter { .. }
            | Self::NodesUnreachable(_) => false,
        };
        if is_serious { Severity::Serious } else { Severity::Warning }
    }
}

impl PolicyRisk {
    /// Handing out a first token for a password is a rollout, which ends for each user once the user has a token. Logging in
    /// without a token does not end by itself.
    const fn is_serious(&self) -> bool {
        match self {
            Self::PassOnNoToken | Self::AutoassignmentWithoutPassword | Self::StaticEnrollment => true,
            Self::Passthru { names_logins } => !*names_logins,
            Self::FreshFactorOff { has_mfa_login } => !*has_mfa_login,
            Self::Autoenrollment
            | Self::SelfservicePassOnNoToken
            | Self::EnrollmentWithoutMfa { .. }
            | Self::SharedPairingKey => false,
        }
    }
}
