//! Current and historical token and user counts.

pub mod count;
pub mod reporting;
