//! The start page: logins, enrollment, health and the setup checklist.

mod card;
mod chart;
mod checklist;
mod enrollment;
pub(crate) mod handler;
mod health;
mod logins;
mod period;
mod resolver_probes;
