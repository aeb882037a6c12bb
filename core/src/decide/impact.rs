//! The impact of a configuration change on recent logins.

mod draft;
mod report;

pub use self::draft::{Draft, DraftChange};
pub use self::report::{Effect, Impact, Omission, Person, Service, Uncertainty};
