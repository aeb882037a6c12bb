//! Tests `tessera migrate` against databases written by LinOTP and privacyIDEA. The test name prefixes are the numbers
//! of the acceptance cases.

mod access;
pub(crate) mod fixture;
mod linotp_meaning;
mod preflight;
mod reading;
mod repeating;
mod resolvers;
mod servers;
mod site;
mod switching;
mod transfer;
