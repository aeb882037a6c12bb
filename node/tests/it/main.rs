//! A node with real keys, certificates, disk and replication.

#![expect(clippy::unwrap_used, clippy::panic, reason = "test helpers may panic, like tests")]

mod backup;
mod start;
mod upgrade;
