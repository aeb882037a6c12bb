//! A typed, asynchronous client for the LinOTP-compatible web API of a single server or a cluster.
//!
//! The CLI, the PAM module, the chaos tests and the load generator use this crate. It deliberately shares no
//! types with the server: it must also work with LinOTP, and shared types would hide incompatibilities.
//! Replies are parsed leniently: unknown fields are ignored and missing fields get defaults.
//!
//! # Failover and retries
//!
//! Any node can serve any request, so requests are distributed round robin over the base URLs (or pinned to
//! one; see [`UrlChoice`]). A request is retried on another node only when that is safe:
//!
//! * If the **connection could not be established**, nothing was sent, so any request is retried.
//!   With [`ClientBuilder::connect_retry`], the client keeps trying after every node has failed this way.
//! * After a **503** or a **lost connection**, the node has no leader or the outcome is unknown. Read-only
//!   requests are retried. Requests that change state are not: if the first `/validate/check` was committed,
//!   the retry would be rejected as a replay and count as a failed attempt, and the caller would see
//!   "rejected" for a successful login. The caller gets the error instead
//!   ([`ClientError::outcome_is_unknown`]).
//! * A request with an **idempotency key** ([`CheckRequest::idempotency_key`], header `Idempotency-Key`) is
//!   retried like a read-only one, because Tessera answers the retry with the original reply. LinOTP ignores
//!   the header, so do not set a key when connecting to LinOTP.
//!
//! A request that **timed out** is never retried. Retryable requests are hedged instead: after two seconds
//! without a response, the request is also sent to the next node in case the first is frozen, and the first
//! response wins.
//!
//! # Where to start reading
//!
//! Start with [`ClientBuilder`] and [`Client`]. `transport.rs` implements the rules above, and each API area
//! has its own module.

#![forbid(unsafe_code)]

mod admin_accounts;
mod application;
mod application_change;
mod audit;
mod backup;
mod block;
mod builder;
mod client;
mod cluster;
mod cluster_keys;
mod config;
mod config_history;
mod consistency;
mod diagnosis;
mod doctor;
mod end_sessions;
mod error;
mod error_kind;
mod group;
mod impact;
mod import_preview;
mod invitation;
mod leavers;
mod lenient;
pub mod migration;
mod next_otps;
mod policy;
mod protection;
mod provider;
mod radius;
mod realm;
mod replace_resolver;
mod reply;
mod resolver;
mod role;
mod rollout;
mod secret;
mod self_enrollment;
mod session;
mod signing_keys;
mod sink;
mod subscription;
mod tls;
mod token;
mod token_change;
mod token_import;
mod token_list;
mod token_lookup;
mod transport;
mod undo;
mod user;
mod validate;
pub mod wire;

pub use admin_accounts::{ApiKey, NewApiKey};
pub use application::{
    Application, ApplicationEnrollment, ApplicationGroup, ApplicationKey, ApplicationLogin, ApplicationOidc,
    ApplicationPolicy, ApplicationReply, ApplicationStatus, Applications, OtherCaller, OtherClients,
};
pub use application_change::{ApplicationChange, NewApplicationKey, RemovedApplication, SavedApplication};
pub use audit::{AuditGap, AuditPage, AuditQuery, AuditRecord, AuditStatus};
pub use backup::Download;
pub use block::UserBlock;
pub use builder::ClientBuilder;
pub use client::{Client, Method};
pub use cluster::{ClusterStatus, JoinToken, NodeHealth, NodeStatus, SnapshotBegun};
pub use cluster_keys::{KeyHolder, KeyState, KeyStatus, KeySwitch};
pub use config_history::{
    ConfigChange, ConfigChangeOptions, ConfigDiff, ConfigFieldDiff, ConfigHistory, ConfigItemDiff,
    ConfigReport, RollbackTarget,
};
pub use consistency::{ChainFault, ChainPlace, ComparedState, HistoryCheck, StateComparison};
pub use diagnosis::{DiagnosedToken, Diagnosis, ExpectedLogin, LastLogin};
pub use doctor::{DoctorReport, Finding, Severity};
pub use end_sessions::EndedSessions;
pub use error::ClientError;
pub use error_kind::ErrorKind;
pub use group::{DirectoryGroup, GroupList};
pub use impact::{DraftChange, Impact, ImpactGroup};
pub use import_preview::{PoliciesPreview, PreviewedToken};
pub use invitation::{InviteRequest, TokenLink};
pub use leavers::{LeaverChange, LeaversPlan, LeaversRun, LeaversStatus, SkippedResolver};
pub use next_otps::DueOtp;
pub use policy::{ExplainedPolicy, Policy, PolicyAnswer, PolicyFilter, PolicyQuestion};
pub use protection::{BlockedSource, BlockedSources};
pub use provider::{NewProvider, Provider, ProviderType};
pub use radius::{DroppedPacket, RadiusClient, RadiusClientChange, RadiusClients, RadiusTrial};
pub use realm::Realm;
pub use replace_resolver::{ReplaceMode, ResolverReplacement, RuleDifference, UnmatchedGroup, UnmatchedUser};
pub use resolver::{Resolver, ResolverCheck, ResolverDetail, ResolverReport, passwd_resolver_spec};
pub use role::{PolicyChange, Role, RoleAssignment, RoleHolder};
pub use rollout::{
    FailedInvitation, InvitationJob, InvitationJobDetails, InvitationOptions, InvitationPhase, UserFilter,
    UserStatusList, UserStatusQuery, UserWithStatus,
};
pub use secret::Secret;
pub use self_enrollment::SelfEnrollment;
pub use session::Session;
pub use signing_keys::SigningKey;
pub use sink::{Sink, SinkChange, SinkTest};
pub use tls::tls_config;
pub use token::{InitRequest, InitResult, LostDeviceOptions, LostToken, TokenSelector};
pub use token_change::{ChangedTokens, TokenAction, UserChange};
pub use token_import::{ImportLine, ImportRow, UnlistedRows};
pub use token_list::{ShowRequest, TokenPage, TokenRow};
pub use token_lookup::{OtpMoment, OtpOwner, TokenChallenge};
pub use transport::UrlChoice;
pub use undo::{RestoredToken, SkippedToken, UndoBatch, UndoFilter, UndoOperation, UndoOperations};
pub use user::{ImportedUsers, UserPage, UserQuery, UserRef, UserRow};
pub use validate::{Challenge, CheckRequest, TransactionStatus, Verdict};
