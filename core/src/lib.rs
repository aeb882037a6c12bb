//! Tessera's core: the replicated data model and the logic that decides every request.
//!
//! All code here consists of pure functions. A request is decided from a [`view::View`] of the replicated state and
//! [`facts::Facts`] (time, random bytes and external answers). The result is either a question for the node or a
//! decision: a reply, record writes, audit rows and effects. The crate uses no I/O, clock, random source or threads.
//! Lints and a dependency test enforce this.
//!
//! Start reading at [`decide`], then [`view`] (what a decision reads becomes its preconditions), [`record`] (what is
//! replicated) and [`token`] (one file per token type).

// Lets the shared test helpers refer to this crate as `tessera_core`.
#[cfg(test)]
extern crate self as tessera_core;

pub mod account;
pub mod algo;
pub mod application;
pub mod ascii_json;
pub mod assumption;
pub mod audit;
pub mod availability;
pub mod backoff;
pub mod base64url;
pub mod branding;
pub mod configuration;
pub mod context;
mod csv;
pub mod csv_injection;
pub mod decide;
pub mod decision;
pub mod encoding;
mod entry_rules;
pub mod event;
pub mod facts;
pub mod fields;
pub mod foreign_hash;
pub mod group;
pub mod hash_problem;
pub mod import;
pub mod login_origin;
pub mod managed_users;
pub mod masking;
pub mod message;
pub mod nas_identifier;
mod otp_key;
pub mod policy;
pub mod radius_client;
pub mod random_text;
pub mod record;
pub mod resolver_failure;
pub mod resolver_name;
pub mod roster;
pub mod sealed_fields;
pub mod secret;
pub mod seed;
pub mod serial;
pub mod settings;
mod size_limits;
pub mod state;
pub mod subscription_file;
#[cfg(test)]
mod test_state;
pub mod text_encoding;
pub mod text_search;
pub mod time;
pub mod time_zone;
pub mod token;
pub mod token_info;
pub mod txn;
mod upstream_reply;
pub mod upstream_request;
pub mod url_password;
pub mod user;
pub mod user_input;
pub mod validity_date;
pub mod view;
pub mod wildcard;
