//! Re-exports of [`crate::time`] and [`crate::validity`].

pub use crate::time::DateTime;
pub use crate::validity::{format_validity, parse_validity};
