//! A typed, asynchronous client for the LinOTP-compatible web API of a single server or a cluster.
//!
//! The CLI, the PAM module, the chaos tests and the load generator use this crate. Tessera's own operations are
//! the structs of `tessera-proto`, which [`Client::run`] sends. LinOTP's calls have methods and types here, because the client
//! must also work with LinOTP, and shared types would hide incompatibilities.
//! Their replies are parsed leniently: unknown fields are ignored and missing fields get defaults.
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
//! Start with [`ClientBuilder`] and [`Client`]. `transport.rs` implements the rules above, and each area of
//! LinOTP's API has its own module.

#![forbid(unsafe_code)]

mod audit;
mod builder;
mod client;
mod cluster;
mod config;
mod error;
mod lenient;
mod operation;
mod policy;
mod provider;
mod realm;
mod reply;
mod resolver;
mod session;
mod tls;
mod token;
mod token_import;
mod token_list;
mod token_lookup;
mod transport;
mod user;
mod validate;
pub mod wire;

pub use audit::{AuditPage, AuditQuery, AuditRecord};
pub use builder::ClientBuilder;
pub use client::{Client, Method};
pub use cluster::NodeHealth;
pub use error::ClientError;
pub use policy::{DraftChange, ExplainedPolicy, Policy, PolicyAnswer, PolicyChange, PolicyQuestion};
pub use provider::{NewProvider, Provider, ProviderType};
pub use realm::Realm;
pub use resolver::{Resolver, ResolverCheck, ResolverDetail, ResolverReport, passwd_resolver_spec};
pub use session::Session;
pub use tessera_proto::*;
pub use tls::tls_config;
pub use token::{
    ChangedTokens, InitRequest, InitResult, InviteRequest, LostDeviceOptions, LostToken, TokenAction,
    TokenSelector, UserChange,
};
pub use token_import::{ImportLine, ImportRow, PreviewedToken, UnlistedRows};
pub use token_list::{ShowRequest, TokenPage, TokenRow};
pub use token_lookup::{DueOtp, OtpMoment, OtpOwner, TokenChallenge};
pub use transport::{Download, UrlChoice};
pub use user::{ImportedUsers, UserPage, UserQuery, UserRow};
pub use validate::{Challenge, CheckRequest, TransactionStatus, Verdict};
