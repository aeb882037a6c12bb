//! The impact of a configuration change on recent logins.

mod callers;
mod draft;
mod evaluate;
mod lookups;
mod report;
mod unevaluated;

pub use self::draft::{Draft, DraftChange};
pub use self::evaluate::EvaluateImpact;
pub use self::report::{Effect, Impact, Omission, Person, Service, Uncertainty};
