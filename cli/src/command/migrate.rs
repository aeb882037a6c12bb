//! `tessera migrate`: moves an installation of LinOTP, privacyIDEA or eduMFA to Tessera.
//!
//! The crate `tessera-migrate` reads the old database into a plan; these modules apply the plan to the cluster.

mod back;
mod batches;
mod compare;
mod configuration;
mod conflicts;
mod history;
mod source;
mod stale_tokens;
mod status;
mod summary;
mod transfer;

use clap::Subcommand;

use super::connection::{Connection, block_on};

#[derive(Debug, Subcommand)]
pub(crate) enum Migrate {
    /// Read the old database and report what a migration would do, without changing anything.
    Check(transfer::Transfer),
    /// Migrate tokens, configuration, policies and administrators. Safe to interrupt and repeat.
    Run(transfer::Run),
    /// Compare every token of the old server with Tessera's copy.
    Compare(source::Source),
    /// Migrate new and changed tokens and advance counters, without changing the configuration.
    Sync(transfer::Transfer),
    /// Show how many logins Tessera would have accepted on its own, and how many old PIN hashes remain.
    Status,
    /// Write SQL that invalidates used OTPs on the old server, for switching back to it.
    Back(back::Back),
}

impl Migrate {
    pub(super) fn run(self, connection: &Connection) -> anyhow::Result<()> {
        match self {
            Self::Check(transfer) if connection.urls()?.is_empty() => {
                block_on(transfer.check_offline(connection.format()))
            }
            Self::Check(transfer) => {
                transfer.source.require_tls(connection)?;
                connection.run(transfer, transfer::Transfer::check)
            }
            Self::Run(run) => {
                run.transfer.source.require_tls(connection)?;
                connection.run(run, transfer::Run::run)
            }
            Self::Compare(source) => {
                source.require_tls(connection)?;
                connection.run(source, compare::run)
            }
            Self::Sync(transfer) => {
                transfer.source.require_tls(connection)?;
                connection.run(transfer, transfer::Transfer::sync)
            }
            Self::Status => connection.run((), async |(), client, format| status::run(client, format).await),
            Self::Back(back) => connection.run(back, back::Back::run),
        }
    }
}
