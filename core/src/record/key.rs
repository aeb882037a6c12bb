//! The table of keys. Each row has a key's fields, what a restore does with its records, and their name in a backup's summary.
//!
//! The in-memory state uses an order-preserving encoding of keys: the row's position, followed by the fields. It is never
//! stored or sent, so it may change between versions.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::message::Channel;
use crate::user::{
    AdminLogin, ApplicationName, PolicyName, ProviderName, RadiusClientName, RealmName, ResolverName, Serial,
    SettingKey, SinkName, TransactionId,
};

/// What a restore does with a record of the backup.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum OnRestore {
    Keep,
    Drop,
    /// It is dropped without being reported, because the new cluster has its own nodes and audit log.
    Renew,
}

macro_rules! keys {
    ($($(#[$doc:meta])* $name:ident $(($($field:ident: $type:ty),+))? => $restore:ident, $label:literal;)+) => {
        /// A record's key. Keys are ordered, so that listings and snapshots are identical on all nodes.
        #[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
        pub enum Key {
            $($(#[$doc])* $name $(($($type),+))?,)+
        }

        enum Position {
            $($name,)+
        }

        impl Key {
            /// Returns the plural name of this kind of record.
            #[must_use]
            pub const fn label(&self) -> &'static str {
                match self {
                    $(Self::$name { .. } => $label,)+
                }
            }

            pub(crate) const fn on_restore(&self) -> OnRestore {
                match self {
                    $(Self::$name { .. } => OnRestore::$restore,)+
                }
            }

            /// Appends the key's order-preserving encoding to `out`.
            pub fn write_ordered(&self, out: &mut Vec<u8>) {
                match self {
                    $(Self::$name $(($($field),+))? => {
                        out.push(Position::$name as u8);
                        $($(Field::write($field, out);)+)?
                    })+
                }
            }

            /// Decodes the output of [`Self::write_ordered`].
            #[must_use]
            pub fn from_ordered_bytes(bytes: &[u8]) -> Option<Self> {
                const POSITIONS: &[Position] = &[$(Position::$name),+];
                let (position, mut rest) = bytes.split_first()?;
                Some(match POSITIONS.get(usize::from(*position))? {
                    $(Position::$name => Self::$name $(($(<$type as Field>::read(&mut rest)?),+))?,)+
                })
            }
        }
    };
}

keys! {
    /// A token's definition, which only management operations change.
    Token(serial: Serial) => Keep, "tokens";
    /// A token's counters and timestamps, which change with every login.
    Usage(serial: Serial) => Keep, "token usages";
    /// An open or recently closed challenge.
    Challenge(id: TransactionId) => Drop, "challenges";
    Realm(name: RealmName) => Keep, "realms";
    Resolver(name: ResolverName) => Keep, "resolvers";
    Setting(key: SettingKey) => Keep, "settings";
    /// A local administrator.
    Admin(login: AdminLogin) => Keep, "administrators";
    /// The time from which passkey challenges are valid, or an administrator's session that ended during an upgrade.
    Revocation(id: Arc<str>) => Drop, "revoked sessions";
    /// A cluster-wide secret, keyed by name.
    ClusterSecret(name: Arc<str>) => Keep, "cluster secrets";
    /// The stored reply to an idempotent request, keyed by a hash of the caller and the idempotency key.
    Reply(hash: Arc<str>) => Drop, "kept replies";
    /// The anchor that marks where the retained audit log starts.
    AuditAnchor => Renew, "audit trail anchors";
    /// The format level all members support.
    FormatLevel => Keep, "format levels";
    /// The cluster's node registry (a singleton record).
    Nodes => Renew, "lists of nodes";
    Policy(name: PolicyName) => Keep, "policies";
    Provider(channel: Channel, name: ProviderName) => Keep, "message providers";
    /// An outbox message, keyed by its challenge's ID or, if it has no challenge, its own ID.
    Message(id: TransactionId) => Drop, "messages";
    /// Markers for deleted reports.
    ReportFloors => Renew, "lists of deleted reports";
    /// An API key, keyed by name.
    ApiKey(name: AdminLogin) => Keep, "API keys";
    /// The completed conversions.
    Upgrades => Keep, "lists of upgrades";
    /// A session or link, keyed by a hash of its secret.
    Session(hash: Arc<str>) => Drop, "sessions of users";
    RadiusClient(name: RadiusClientName) => Keep, "RADIUS clients";
    /// A cached login, identified by a keyed hash of the client and the credential.
    CachedLogin(hash: Arc<str>) => Drop, "cached logins";
    /// The login that opened a transaction, keyed by the root transaction ID.
    ChallengeOrigin(id: TransactionId) => Drop, "origins of challenges";
    /// Message rate-limit state, keyed by [`crate::user::Owner::key_text`] or an unassigned token's serial, or by a
    /// provider and a minute.
    Quota(owner: Arc<str>) => Drop, "message counters";
    /// When an application's challenges were last ended, or an administrator's sessions during an upgrade.
    SignedOut(admin: Arc<str>) => Drop, "sign-outs of administrators";
    /// Hints about a user's directory password, keyed by [`crate::user::Owner::key_text`].
    PasswordHint(owner: Arc<str>) => Drop, "password hints";
    /// When a backup was last verified.
    LastBackup => Drop, "backup timestamps";
    /// What a migration last wrote to a token.
    MigratedToken(serial: Serial) => Keep, "migration records";
    MigratedAdmin(login: AdminLogin) => Keep, "migration records";
    MigratedPolicy(name: PolicyName) => Keep, "migration records";
    /// A user's `forward_learn` statistics, keyed by [`crate::user::Owner::key_text`].
    LearnedLogins(owner: Arc<str>) => Keep, "migration records";
    /// An invitation job, keyed by its ID.
    InvitationJob(id: Arc<str>) => Drop, "invitation jobs";
    /// A chunk of an invitation job's recipients, keyed by `<job>/<index>`.
    InvitationRecipients(chunk: Arc<str>) => Drop, "recipient lists";
    /// The extent of the configuration history.
    ConfigHistory => Keep, "configuration history records";
    /// A configuration change, keyed by the version that it created.
    ConfigChange(version: Arc<str>) => Keep, "configuration history records";
    /// A user's familiar networks, keyed by [`crate::user::Owner::key_text`].
    FamiliarNetworks(owner: Arc<str>) => Keep, "login protection records";
    UnfamiliarFailures(serial: Serial) => Keep, "login protection records";
    /// Counts the attempts on a token while it was locked for unfamiliar networks.
    LockedAttempts(serial: Serial) => Keep, "login protection records";
    /// Sources with recent failures, keyed by bucket number.
    SourceFailures(bucket: Arc<str>) => Drop, "login protection records";
    /// A blocked source, keyed by its address or IPv6 prefix.
    SourceBlock(source: Arc<str>) => Drop, "login protection records";
    /// An event sink.
    Sink(name: SinkName) => Keep, "event sinks";
    SinkCursor(name: SinkName) => Renew, "event sink cursors";
    /// A queued notice, keyed by its priority and the time at which it is due.
    Notice(id: Arc<str>) => Drop, "queued notices";
    /// The state of the leavers job.
    Leavers => Drop, "records of the leavers job";
    LeaverMark(serial: Serial) => Keep, "records of the leavers job";
    /// A token change that can be undone, keyed by serial and sequence number.
    Undo(entry: Arc<str>) => Keep, "undoable token changes";
    RoleBindings => Keep, "lists of role holders";
    SetupTokens => Renew, "lists of setup tokens";
    /// Keyed by a keyed hash of an OTP key and its former serial or owner.
    UsedOtps(hash: Arc<str>) => Keep, "counters of removed tokens";
    TokenTrust(serial: Serial) => Keep, "trust records";
    /// Keyed by [`crate::user::Owner::key_text`].
    RequiredFactor(owner: Arc<str>) => Keep, "trust records";
    AdminRecovery(login: AdminLogin) => Drop, "Owners without a token";
    AuditGaps => Renew, "audit log gaps";
    Application(name: ApplicationName) => Keep, "applications";
    /// The detected framing of a sink that is set to `auto`.
    SinkFraming(name: SinkName) => Keep, "event sink framings";
    /// Keyed by a resolver, or by its namespace in base64url followed by a user ID.
    OidcSubject(owner: Arc<str>) => Keep, "OpenID Connect subjects";
    SigningKeys => Keep, "lists of ID token signing keys";
    ResolverHistory => Keep, "lists of replaced resolvers";
    /// Keyed by [`super::AccountMoveV1::accounts`].
    MovedAccounts(id: Arc<str>) => Keep, "lists of moved accounts";
    ResolverLinks => Keep, "links between resolvers";
    /// Keyed by [`crate::user::Owner::key_text`].
    Blocks(owner: Arc<str>) => Keep, "blocked users";
    Departure(serial: Serial) => Keep, "suspended tokens";
    /// Counts the changes to blocks and departures. It is part of the configuration, on which every login depends anyway, so
    /// logins read those records without a precondition.
    Suspensions => Keep, "counters of blocks";
    /// Keyed by a login name, as it was spelled in the lookup.
    Absence(login: Arc<str>) => Keep, "names known for outages";
}

/// The order-preserving encoding of a key's field.
trait Field: Sized {
    fn write(&self, out: &mut Vec<u8>);
    fn read(bytes: &mut &[u8]) -> Option<Self>;
}

/// A string has no terminator, so it must be the last field.
impl<T: AsRef<str> + for<'a> From<&'a str>> Field for T {
    fn write(&self, out: &mut Vec<u8>) {
        out.extend_from_slice(self.as_ref().as_bytes());
    }

    fn read(bytes: &mut &[u8]) -> Option<Self> {
        str::from_utf8(bytes).ok().map(Self::from)
    }
}

impl Field for Channel {
    fn write(&self, out: &mut Vec<u8>) {
        out.push(*self as u8);
    }

    fn read(bytes: &mut &[u8]) -> Option<Self> {
        let number = *bytes.split_off_first()?;
        Self::ALL.into_iter().find(|channel| *channel as u8 == number)
    }
}
