//! Current and historical token and user counts.

pub mod count_history;
pub(crate) mod enrollment;
pub mod login_stats;
pub mod token_counts;
pub mod token_types;
