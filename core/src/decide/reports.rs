//! Current and historical token and user counts.

pub mod count;
pub mod count_history;
