//! What each format level supports.

/// The highest format level that this version supports.
///
/// A released level is frozen, so a new kind of record, key, command or message needs the next one.
pub const FORMAT_LEVEL: u32 = 8;

/// Something that members of an earlier version cannot decode, or would misread.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Feature {
    /// The list of completed upgrades. From here on, no member stores the passwords in URLs unencrypted.
    Upgrades,
    /// Push and QR tokens, security keys and recovery codes.
    PhoneTokens,
    /// Users' sessions, and notices by email.
    Sessions,
    /// RADIUS clients and cached logins.
    RadiusClients,
    /// Challenges bound to their login, limits on prompts and messages, a key per pairing, attack protection, and signing
    /// administrators out everywhere.
    Guards,
    /// Realm aliases, and cached logins that the spellings of a login share.
    Aliases,
    /// SCIM and Entra ID.
    HttpResolvers,
    ConfigHistory,
    /// NAS-Identifiers, recorded accounting and the full syntax of `radius_reply`.
    RadiusOptions,
    Undo,
    /// The time of the last verified backup.
    VerifiedBackups,
    Sinks,
    NoticeQueue,
    Leavers,
    InvitationJobs,
    /// Foreign hashes, and the records of a migration.
    Migration,
    IanaZones,
    /// Trust levels, required factors, linked resolvers, used OTPs by key and roles by user ID.
    Trust,
    /// Applications, including OpenID Connect.
    Applications,
    /// The account in an audit row.
    AuditAccounts,
    AuditGaps,
    /// The level from which a cluster has risen.
    RecordedRises,
    /// Automatic and BSD framing, strict confirmation, the Splunk format and proxies.
    SinkOptions,
    PolicyPriority,
    /// Earlier versions would contact a resolver's proxy without them.
    ProxyCredentials,
    /// Sessions that record their proof.
    Proofs,
    /// Blocked users, and the suspended tokens of departed ones.
    Blocks,
    /// Links between resolvers that outlast their history, and the large transaction that replaces a resolver.
    ResolverLinks,
    /// Refresh tokens, token lifetimes and chosen claims.
    OidcOptions,
    /// An application's separate prompt for the OTP.
    OtpPrompts,
    /// Which resolvers do not have a name.
    Absences,
    /// No member reads the IDs of SQL users with loss.
    ExactIds,
    /// Undo entries for the seeds that an import has replaced.
    UndoReplacements,
}

impl Feature {
    /// `raft` checks two features itself: rewinding the state's time (level 3) and compressed log entries (level 7).
    #[must_use]
    pub const fn level(self) -> u32 {
        match self {
            Self::Upgrades => 2,
            Self::PhoneTokens | Self::Sessions | Self::RadiusClients => 4,
            Self::Guards
            | Self::Aliases
            | Self::HttpResolvers
            | Self::ConfigHistory
            | Self::RadiusOptions
            | Self::Undo
            | Self::VerifiedBackups
            | Self::Sinks
            | Self::NoticeQueue
            | Self::Leavers
            | Self::InvitationJobs
            | Self::Migration
            | Self::IanaZones => 5,
            Self::Trust
            | Self::Applications
            | Self::AuditAccounts
            | Self::AuditGaps
            | Self::RecordedRises
            | Self::SinkOptions
            | Self::PolicyPriority
            | Self::ProxyCredentials => 6,
            Self::Proofs | Self::Blocks | Self::ResolverLinks | Self::OidcOptions | Self::OtpPrompts => 7,
            Self::Absences | Self::ExactIds | Self::UndoReplacements => 8,
        }
    }
}
