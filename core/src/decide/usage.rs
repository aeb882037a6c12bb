//! Token usage: lockouts, validity periods, usage limits and last-access times.

pub mod idle;
pub(crate) mod last_access;
pub mod limits;
pub mod lockout;
