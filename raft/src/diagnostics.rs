//! Measuring the store, describing its errors and injecting faults.

pub(crate) mod error_chain;
pub(crate) mod fault_injection;
pub(crate) mod histogram;
