//! Findings, with their codes and severities.

use crate::audit::AuditProblem;
use crate::configuration::fields::ignored_settings::IgnoredSetting;
use crate::configuration::fields::proxy::UnusedProxy;
use crate::decide::system::issuer::IssuerProblem;
use crate::policy::role::Holder;
use crate::record::Channel;
use crate::time::UnixMillis;
use crate::user::{
    AdminLogin, ApplicationName, PolicyName, ProviderName, RadiusClientName, RealmName, ResolverName, Serial,
    SinkName,
};

/// A certificate that expires within this many days is a serious finding. The margin allows for holidays.
const EXPIRY_SERIOUS_DAYS: i64 = 7;

/// The urgency of a finding. More urgent values sort first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Severity {
    /// The second factor can be bypassed, logins fail, or the cluster is about to fail.
    Serious,
    /// A risk that an operator may accept, for example during a rollout.
    Warning,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Finding {
    Login(LoginProblem),
    PassOnUserNotFound,
    PassOnUserNoToken,
    InitResetsCounter,
    PublicUrlPath,
    /// A stored value is invalid or encrypted. The finding omits it, because it may be a misplaced secret.
    UnreadableSetting {
        key: String,
        /// The value that applies instead, if any.
        effective: Option<String>,
    },
    Policy {
        name: PolicyName,
        risk: PolicyRisk,
        /// The actions that cause the risk, as written in the policy. May be `*`.
        actions: Vec<Box<str>>,
        /// Whether the policy contains only these actions, and can therefore simply be deleted.
        has_no_other_actions: bool,
        /// Set if the policy also applies to users whose token is in another realm.
        shared_resolver: Option<SharedResolver>,
    },
    /// A policy lets this local administrator sign in with the password alone.
    AdminExempt {
        login: AdminLogin,
        policy: PolicyName,
        is_owner: bool,
    },
    /// This Owner's only token is the only way for any local Owner to sign in.
    NoSpareOwnerToken(AdminLogin),
    /// The account that a role was assigned to no longer exists.
    RoleHolderGone(Holder),
    /// It is unknown whether the role holders in this resolver still exist.
    RoleHoldersUnknown(ResolverName),
    /// A setup token was exchanged for the keys that are still in use, but its node has not joined.
    KeysWithoutNode {
        node: u64,
        at: UnixMillis,
        client: Box<str>,
        can_still_join: bool,
    },
    /// A RADIUS client may send requests without a Message-Authenticator over UDP.
    UnsignedRadius(RadiusClientName),
    /// Users have static password tokens that never expire.
    StaticTokens(AffectedTokens),
    /// Tokens are suspended because their stored user ID does not show whose they are.
    UnknownOwners(AffectedTokens),
    /// An application accepts only passkeys, but users can get their first with another method.
    PasskeysSelfEnrolled(ApplicationName),
    /// The last run of the leavers job needs approval.
    LeaversHalted {
        planned: u64,
        assigned: u64,
    },
    LeaversSkippedResolver(ResolverName),
    AuditLog {
        node: u64,
        problem: AuditProblem,
    },
    /// These rows are lost, and retention would still keep them.
    AuditGap {
        first: u64,
        last: u64,
    },
    /// An LDAP resolver identifies users by their DN, which changes when they are moved or renamed.
    UserIdIsDn(ResolverName),
    /// A resolver in a realm or organization failed a lookup from this node.
    ResolverUnavailable(ResolverName),
    /// Clients reach these nodes over plain HTTP.
    PlainHttp {
        nodes: Vec<u64>,
        /// Whether all affected nodes have a loopback address in their URL.
        is_loopback: bool,
    },
    CertificateExpiry {
        certificate: Certificate,
        nodes: Vec<u64>,
        expires_at: UnixMillis,
        /// Whole days until expiry, negative once expired.
        days_left: i64,
    },
    /// There is no recent backup. Holds the time of the last verified one, if any.
    NoRecentBackup(Option<UnixMillis>),
    /// Every node on which backups are scheduled is unreachable or was removed.
    BackupNodesLost(Vec<u64>),
    /// The cluster would lose quorum if one more voter failed.
    NoSpareVoter {
        voters: usize,
        unreachable_nodes: Vec<u64>,
    },
    /// These nodes failed to load their current key file, so they could not restart.
    KeyFileUnreadable(Vec<u64>),
    /// These nodes have a plain key file, although the cluster uses an HSM or KMS.
    KeyFileNotWrapped(Vec<u64>),
    /// These nodes are unreachable, so their certificates were not checked.
    NodesUnreachable(Vec<u64>),
    Member {
        node: u64,
        problem: MemberProblem,
    },
    /// The HTTPS certificates of `nodes` have another issuer than that of `other`.
    HttpsIssuersDiffer {
        nodes: Vec<u64>,
        other: u64,
    },
    /// `nodes` have another value than `other` for a key of `node.toml` that must be equal.
    NodeKeyDiffers {
        key: String,
        nodes: Vec<u64>,
        other: u64,
    },
    ProviderFailing(String),
    /// The requests of a registered client get no reply.
    RadiusClientDropped {
        name: String,
        cause: String,
    },
    /// Users sign in, but the application gets no tokens for them.
    TokenRequestsFailing {
        name: String,
        cause: String,
    },
    SinkFailing(SinkName),
    /// An international SMS service has no setting that says how to read numbers without `+`.
    NoDefaultCountry(ProviderName),
    /// The IDs of the invitation jobs that wait after an error.
    InvitationsDelayed(Vec<u32>),
    IgnoredProviderSettings {
        channel: Channel,
        name: ProviderName,
        settings: Vec<IgnoredSetting>,
    },
    UnusedProxy {
        channel: Channel,
        name: ProviderName,
        proxy: UnusedProxy,
    },
}

/// A problem with who can log in, or how.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LoginProblem {
    RealmShutOut {
        realm: RealmName,
        new_policy: PolicyName,
    },
    MatchesNobody {
        policy: PolicyName,
        condition: String,
    },
    /// A check needed all users and groups of this resolver.
    Unchecked(ResolverName),
    /// This many users without a token have the login of a token owner in `others`, but another ID.
    Namesakes {
        resolver: ResolverName,
        others: Vec<ResolverName>,
        users: usize,
    },
    GracePeriod {
        application: ApplicationName,
        until: UnixMillis,
    },
    /// An enabled application has no key, address or RADIUS client to log in through.
    NoConnection(ApplicationName),
    Issuer(ApplicationName, IssuerProblem),
    /// No policy lets one tap approve a login at a push-only application.
    NoOneTapPush(ApplicationName),
    /// Under LinOTP's rules, a password is enough to enroll a token that the application accepts.
    Autoenrollment {
        application: ApplicationName,
        policy: PolicyName,
    },
    EmptyGroup {
        application: ApplicationName,
        group: Box<str>,
    },
    /// The `groups` claim still reserves the old name for this group.
    RenamedGroup {
        application: ApplicationName,
        old: Box<str>,
        new: Box<str>,
    },
}

/// A problem with a member, its copy of the data, or replication to it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum MemberProblem {
    /// The node took itself out of service because its state differed from the majority's.
    Quarantined,
    /// The node's state differs and no majority confirms it, but the node still serves requests.
    Diverged,
    /// The node does not keep up with the log.
    Behind,
    /// The node lost log entries that it had acknowledged.
    RolledBack,
    /// The leader has not reached the node at this new address.
    AddressUnconfirmed(Box<str>),
    /// What `tessera server --check-config` would report now.
    CannotRestart(Box<str>),
    /// The same for the HTTPS certificate, without which the node still starts.
    HttpsFiles(Box<str>),
    /// A second machine at this address has the node's ID.
    Cloned(Box<str>),
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PolicyRisk {
    Passthru {
        /// Whether the policy lists individual logins, such as service accounts.
        lists_logins: bool,
    },
    PassOnNoToken,
    Autoenrollment,
    AutoassignmentWithoutPassword,
    /// The policy enables `mfa_passOnNoToken`.
    SelfservicePassOnNoToken,
    /// The policy allows self-service enrollment or assignment without `mfa_login`.
    EnrollmentWithoutMfa {
        /// A suggested name for the missing policy.
        new_policy: PolicyName,
    },
    /// The policy disables step-up authentication with `fresh_factor=0`.
    StepUpDisabled {
        /// Whether signing in to the self-service portal needs a second factor.
        has_mfa_login: bool,
    },
    /// The policy lets users enroll static passwords (`enrollSPASS` or `enrollPW`).
    StaticEnrollment,
    /// The policy sets the `partition` action.
    SharedPairingKey,
    /// The policy sets a hash, OTP length or time step that some authenticator apps ignore.
    NondefaultOtpParameters,
    /// The values change nothing, such as false for a permission.
    NoEffect,
}

/// A realm listed in a policy, and another realm that shares a resolver with it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SharedResolver {
    pub policy_realm: RealmName,
    pub other_realm: RealmName,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct AffectedTokens {
    pub count: usize,
    /// The first few serials. Empty if the caller may not list tokens.
    pub serials: Vec<Serial>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Certificate {
    Ca,
    /// The node's certificate for mutual TLS.
    Node,
    Https,
}

impl Finding {
    /// Returns the finding's stable code, which scripts rely on.
    #[must_use]
    pub const fn code(&self) -> &'static str {
        match self {
            Self::Login(problem) => problem.code(),
            Self::PassOnUserNotFound => "pass_on_user_not_found",
            Self::PassOnUserNoToken => "pass_on_user_no_token",
            Self::UnreadableSetting { .. } => "setting_unreadable",
            Self::InitResetsCounter => "init_resets_counter",
            Self::PublicUrlPath => "public_url_path",
            Self::Policy { risk, .. } => risk.code(),
            Self::AdminExempt { .. } => "admin_password_only",
            Self::NoSpareOwnerToken(_) => "no_spare_owner_token",
            Self::RoleHolderGone(_) => "role_holder_gone",
            Self::RoleHoldersUnknown(_) => "role_holders_unknown",
            Self::KeysWithoutNode { .. } => "keys_without_node",
            Self::UnsignedRadius(_) => "radius_unsigned",
            Self::StaticTokens(_) => "static_tokens",
            Self::UnknownOwners(_) => "token_owner_unknown",
            Self::PasskeysSelfEnrolled(_) => "passkeys_self_enrolled",
            Self::LeaversHalted { .. } => "leavers_halted",
            Self::LeaversSkippedResolver(_) => "leavers_resolver_skipped",
            Self::AuditLog { problem, .. } => problem.code(),
            Self::AuditGap { .. } => "audit_gap",
            Self::UserIdIsDn(_) => "user_id_is_dn",
            Self::ResolverUnavailable(_) => "resolver_unavailable",
            Self::PlainHttp { .. } => "plain_http",
            Self::CertificateExpiry { certificate, .. } => match certificate {
                Certificate::Ca => "ca_certificate_expiry",
                Certificate::Node => "node_certificate_expiry",
                Certificate::Https => "https_certificate_expiry",
            },
            Self::KeyFileUnreadable(_) => "key_file_unreadable",
            Self::KeyFileNotWrapped(_) => "key_file_not_wrapped",
            Self::NoRecentBackup(_) => "no_recent_backup",
            Self::BackupNodesLost(_) => "backup_node_lost",
            Self::NoSpareVoter { .. } => "no_spare_voter",
            Self::NodesUnreachable(_) => "node_unreachable",
            Self::Member { problem, .. } => match problem {
                MemberProblem::Quarantined => "node_quarantined",
                MemberProblem::Diverged => "node_diverged",
                MemberProblem::Behind => "node_behind",
                MemberProblem::RolledBack => "node_rolled_back",
                MemberProblem::AddressUnconfirmed(_) => "node_address_unconfirmed",
                MemberProblem::CannotRestart(_) => "node_cannot_restart",
                MemberProblem::HttpsFiles(_) => "https_files_unusable",
                MemberProblem::Cloned(_) => "node_cloned",
            },
            Self::HttpsIssuersDiffer { .. } => "https_issuers_differ",
            Self::NodeKeyDiffers { .. } => "node_settings_differ",
            Self::ProviderFailing(_) => "provider_failing",
            Self::RadiusClientDropped { .. } => "radius_client_dropped",
            Self::TokenRequestsFailing { .. } => "oidc_token_requests_failing",
            Self::SinkFailing(_) => "sink_failing",
            Self::IgnoredProviderSettings { .. } => "provider_settings_ignored",
            Self::NoDefaultCountry(_) => "provider_country_missing",
            Self::InvitationsDelayed(_) => "invitations_delayed",
            Self::UnusedProxy { .. } => "provider_proxy_unused",
        }
    }

    #[must_use]
    pub const fn severity(&self) -> Severity {
        let is_serious = match self {
            Self::PassOnUserNotFound
            | Self::PassOnUserNoToken
            | Self::KeyFileUnreadable(_)
            | Self::UnsignedRadius(_)
            | Self::AuditLog { .. }
            | Self::ProviderFailing(_)
            | Self::RadiusClientDropped { .. }
            | Self::TokenRequestsFailing { .. } => true,
            Self::Policy { risk, shared_resolver: shared, .. } => risk.is_serious() || shared.is_some(),
            Self::Member { problem, .. } => {
                !matches!(problem, MemberProblem::Behind | MemberProblem::AddressUnconfirmed(_))
            }
            Self::PlainHttp { is_loopback, .. } => !*is_loopback,
            Self::CertificateExpiry { days_left, .. } => *days_left < EXPIRY_SERIOUS_DAYS,
            Self::KeysWithoutNode { can_still_join, .. } => !*can_still_join,
            Self::AdminExempt { is_owner, .. } => *is_owner,
            Self::Login(_)
            | Self::UnreadableSetting { .. }
            | Self::InitResetsCounter
            | Self::PublicUrlPath
            | Self::NoSpareOwnerToken(_)
            | Self::RoleHolderGone(_)
            | Self::RoleHoldersUnknown(_)
            | Self::StaticTokens(_)
            | Self::UnknownOwners(_)
            | Self::PasskeysSelfEnrolled(_)
            | Self::LeaversHalted { .. }
            | Self::LeaversSkippedResolver(_)
            | Self::AuditGap { .. }
            | Self::UserIdIsDn(_)
            | Self::ResolverUnavailable(_)
            | Self::IgnoredProviderSettings { .. }
            | Self::NoDefaultCountry(_)
            | Self::InvitationsDelayed(_)
            | Self::UnusedProxy { .. }
            | Self::NoRecentBackup(_)
            | Self::BackupNodesLost(_)
            | Self::KeyFileNotWrapped(_)
            | Self::NoSpareVoter { .. }
            | Self::HttpsIssuersDiffer { .. }
            | Self::NodeKeyDiffers { .. }
            | Self::SinkFailing(_)
            | Self::NodesUnreachable(_) => false,
        };
        if is_serious { Severity::Serious } else { Severity::Warning }
    }
}

impl LoginProblem {
    const fn code(&self) -> &'static str {
        match self {
            Self::RealmShutOut { .. } => "realm_shut_out",
            Self::MatchesNobody { .. } => "policy_matches_nobody",
            Self::Unchecked(_) => "logins_unchecked",
            Self::GracePeriod { .. } => "application_grace_period",
            Self::EmptyGroup { .. } => "application_group_empty",
            Self::RenamedGroup { .. } => "oidc_group_renamed",
            Self::Namesakes { .. } => "resolver_organization_unset",
            Self::NoConnection(_) => "application_without_connection",
            Self::Issuer(_, IssuerProblem::Missing) => "oidc_issuer_missing",
            Self::Issuer(_, IssuerProblem::Changed { .. }) => "oidc_issuer_changed",
            Self::Issuer(_, IssuerProblem::PasskeyDomain(_)) => "oidc_passkey_domain",
            Self::Issuer(_, IssuerProblem::ReusableUserIds(_)) => "oidc_user_ids",
            Self::NoOneTapPush(_) => "application_push_confirmation",
            Self::Autoenrollment { .. } => "application_autoenrollment",
        }
    }
}

impl PolicyRisk {
    const fn code(&self) -> &'static str {
        match self {
            Self::Passthru { .. } => "passthru",
            Self::PassOnNoToken => "pass_on_no_token",
            Self::Autoenrollment => "autoenrollment",
            Self::AutoassignmentWithoutPassword => "autoassignment_without_password",
            Self::SelfservicePassOnNoToken => "selfservice_pass_on_no_token",
            Self::EnrollmentWithoutMfa { .. } => "selfservice_without_mfa",
            Self::StepUpDisabled { .. } => "fresh_factor_off",
            Self::StaticEnrollment => "static_token_enrollment",
            Self::SharedPairingKey => "shared_pairing_key",
            Self::NondefaultOtpParameters => "nondefault_otp_parameters",
            Self::NoEffect => "policy_without_effect",
        }
    }

    /// Allowing users to enroll their first token with only a password is just a warning, because the exposure ends
    /// once the user has a token. Allowing logins without a token is serious, because that exposure is permanent.
    const fn is_serious(&self) -> bool {
        match self {
            Self::PassOnNoToken | Self::AutoassignmentWithoutPassword | Self::StaticEnrollment => true,
            Self::Passthru { lists_logins: has_login_list } => !*has_login_list,
            Self::StepUpDisabled { has_mfa_login } => !*has_mfa_login,
            Self::Autoenrollment
            | Self::SelfservicePassOnNoToken
            | Self::EnrollmentWithoutMfa { .. }
            | Self::NondefaultOtpParameters
            | Self::NoEffect
            | Self::SharedPairingKey => false,
        }
    }
}
