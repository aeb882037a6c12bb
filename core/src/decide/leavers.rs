//! The job that disables, and later removes, orphaned and unused tokens.
//!
//! A run builds a [`plan::Plan`] without changing anything. If the plan is small enough or approved, [`apply`] checks
//! and commits it in batches. An interrupted run simply starts again.

pub mod apply;
pub mod plan;
pub mod rules;
pub mod schedule;
