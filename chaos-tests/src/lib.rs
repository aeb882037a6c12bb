//! Real processes are killed, frozen, cut off and misled while clients run; the clients' records are then checked for
//! replays, lost writes, and answers that no order of the requests explains.
//!
//! A test of this crate has five parts: [`cluster`] starts the processes of the `tessera` program and breaks them,
//! [`network`] carries what they say to each other, [`site`] sends requests and writes into the [`history`] what was
//! sent and what came back, [`scenario`] says which load runs while which [`fault`] lasts, and [`invariant`] says what
//! must hold of every history. [`oracle`] computes OTPs on its own, from the RFCs, so that a mistake in the product
//! cannot hide itself.
//!
//! Environment: `TESSERA_BIN` names the program, `TESSERA_CHAOS_SEED` replaces the fixed seed, `TESSERA_CHAOS_SECONDS`
//! replaces the fixed sequence of mixed faults with a random one of that length, `TESSERA_CHAOS_NODES` sets their cluster's size,
//! `TESSERA_KILL_ROUNDS` how often a node is killed while it writes, `TESSERA_MESSAGE_ROUNDS` how often while it sends
//! a message, and `TESSERA_CHAOS_KEEP` a folder for the logs.

#![forbid(unsafe_code)]

pub mod cluster;
pub mod disk;
pub mod environment;
pub mod fault;
pub mod gateway;
pub mod history;
pub mod http;
pub mod invariant;
pub mod layout;
pub mod linearizability;
pub mod load;
pub mod network;
pub mod operator;
pub mod oracle;
pub mod phone;
pub mod process;
pub mod scenario;
pub mod site;
pub mod wait;
