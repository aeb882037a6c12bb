//! The impact of a configuration change on recent logins.
//!
//! The change is decided without being stored. The last week's distinct logins are then replayed before and after it as
//! dry runs, with lookups answered from rosters.

mod callers;
mod draft;
mod evaluate;
mod lookups;
mod report;
mod unevaluated;

pub use self::draft::{Draft, DraftChange};
pub use self::evaluate::EvaluateImpact;
pub use self::report::{Effect, Impact, Omission, Person, Service, Uncertainty};
