//! A typed, asynchronous client of the LinOTP-compatible web API, for one server or a whole cluster.
//!
//! The command line, the PAM module, the chaos tests and the load generator use it. It deliberately shares no types with
//! the server: it must also talk to an original LinOTP server, and shared types would hide incompatibilities. Replies are
//! read leniently: unknown fields are ignored, missing ones have defaults.
//!
//! # Several base URLs
//!
//! Every node of a cluster answers every request, so requests go round robin over the base URLs (or stay with one,
//! see [`UrlChoice`]). A request is sent to another node only if that is safe:
//!
//! * The **connection could not be made**: nothing was sent, so every kind of request goes to the next node.
//! * The reply was **503**, or the **connection broke** before the reply: the node knows of no leader, or the outcome is
//!   unknown. Read-only requests go to the next node. Requests that change something do not: a second `/validate/check`
//!   with the same OTP would be a second attempt. If the first was committed, the second is refused as a replay and counts
//!   against the user, and the caller would see "rejected" for an accepted login. The caller gets the error instead
//!   ([`ClientError::outcome_is_unknown`]).
//! * If the caller set an **idempotency key** ([`CheckRequest::idempotency_key`], header `Idempotency-Key`), a server that
//!   knows the header answers a repeated request with the first reply, so the request is repeated like a read-only one. An
//!   original LinOTP server ignores the header: do not set a key when talking to one.
//!
//! A request that **timed out** is never repeated: the caller has waited long enough. A request that may be repeated also
//! goes to the next node after two seconds without an answer, since the first may be frozen; the first answer counts.
//!
//! # Where to start reading
//!
//! [`ClientBuilder`] and [`Client`], then `transport.rs` for the rules above, then one file per part of the API.

#![forbid(unsafe_code)]

mod admin;
mod audit;
mod backup;
mod builder;
mod client;
mod cluster;
mod config;
mod consistency;
mod diagnosis;
mod doctor;
mod error;
mod import;
mod invitation;
mod keys;
mod lenient;
mod lookup;
mod otps;
mod policy;
mod preview;
mod provider;
mod radius;
mod realm;
mod reply;
mod resolver;
mod revocation;
mod secret;
mod session;
mod show;
mod support;
mod tls;
mod token;
mod transport;
mod user;
mod validate;

pub use admin::{ApiKey, NewApiKey};
pub use audit::{AuditPage, AuditQuery, AuditRecord};
pub use backup::Download;
pub use builder::{ClientBuilder, UrlChoice};
pub use client::{Client, Method};
pub use cluster::{ClusterStatus, JoinToken, NodeHealth, NodeStatus, SnapshotBegun};
pub use consistency::{ChainFault, ChainPlace, ComparedState, HistoryCheck, StateComparison};
pub use diagnosis::{DiagnosedToken, Diagnosis, LastLogin};
pub use doctor::{DoctorReport, Finding, Severity};
pub use error::ClientError;
pub use import::{ImportLine, ImportRow};
pub use invitation::{InviteRequest, TokenLink};
pub use keys::{KeyHolder, KeyState, KeyStatus, KeySwitch};
pub use lookup::{OtpMoment, OtpOwner, TokenChallenge};
pub use otps::DueOtp;
pub use policy::{ExplainedPolicy, Policy, PolicyAnswer, PolicyFilter, PolicyQuestion};
pub use preview::{PoliciesPreview, PreviewedToken, UsersPreview};
pub use provider::{NewProvider, Provider, ProviderType};
pub use radius::{DroppedPacket, RadiusClient, RadiusClientChange, RadiusClients, RadiusTrial};
pub use realm::Realm;
pub use resolver::{Resolver, ResolverCheck, ResolverDetail, passwd_resolver_spec};
pub use revocation::EndedSessions;
pub use secret::Secret;
pub use session::Session;
pub use show::{ShowRequest, TokenPage, TokenRow};
pub use tls::tls_config;
pub use token::{InitRequest, InitResult, LostToken, TokenSelector};
pub use user::{ImportedUsers, UserPage, UserQuery, UserRef, UserRow};
pub use validate::{Challenge, CheckRequest, TransactionStatus, Verdict};
