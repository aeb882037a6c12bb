//! Current and historical token and user counts.

pub mod login_stats;
pub mod recorded_counts;
pub mod token_counts;
