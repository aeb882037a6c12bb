//! `tessera migrate`: moves an installation of LinOTP, privacyIDEA or eduMFA to Tessera.
//!
//! The crate `tessera-migrate` reads the old database into a plan; these modules apply the plan to the cluster.

mod back;
mod batches;
mod clients;
mod compare;
mod configuration;
mod conflicts;
mod earlier_runs;
mod preflight;
mod source;
mod summary;
mod transfer;

use tessera_client::migration::GetMigrationStatus;

use super::connection::{Connection, block_on};
use crate::command::prelude::*;

#[derive(Debug, Subcommand)]
pub(crate) enum Migrate {
    /// Read the old database and report what a migration would do, without changing anything.
    ///
    /// A node tests each resolver, inspects its password hashes, and validates the rest of the configuration. Exits
    /// with 1 if `run` would stop even with `--accept all`.
    ///
    /// Also works without a cluster, but then finds none of that, and no name conflicts. The report contains no
    /// secrets.
    Check(transfer::Check),
    /// Migrate tokens, configuration, policies and administrators. Safe to interrupt and repeat.
    ///
    /// Requires the Owner role or, in a cluster without a local Owner, `read` and `write` in the scope `system`
    /// and `import` in the scope `admin` for all realms. API keys cannot migrate. All nodes must run this
    /// version.
    ///
    /// Starts with the tests of `check`, and writes nothing if they fail or find a loss that --accept does not cover.
    /// Policies are written together or not at all. Tokens are validated as for `token import --nonstandard`,
    /// and enrollment policies do not apply.
    ///
    /// A token or policy fails if it is invalid, or if a different one in Tessera has its name. A token that fails
    /// does not keep the others from being written.
    Run(transfer::Run),
    /// Compare every token of the old server with Tessera's copy.
    ///
    /// Also lists the configuration that differs. Tries no login, so equal tokens do not prove that logins have
    /// the same result. Exits with 1 if tokens differ in more than their usage.
    Compare(source::Source),
    /// Migrate new and changed tokens and advance counters, without changing the configuration.
    ///
    /// Also invalidates the TANs used on the old server, and lists the configuration that still needs a `run`.
    /// Exits with 1 afterwards if a loss is not accepted.
    Sync(transfer::Transfer),
    /// Show how many logins Tessera would have accepted on its own, and how many old PIN hashes remain.
    ///
    /// The share excludes logins that Tessera cannot check: passkeys, push, QR, OCRA, email and voice
    /// challenges, tokens that another server checks, and policies such as `passthru`. It ignores policies that
    /// allow challenges, token types or serials. A user's numbers expire 90 days after their last forwarded
    /// login.
    Status,
    /// Write SQL that invalidates used OTPs on the old server, for switching back to it.
    ///
    /// The statements only raise counters and delete used TANs.
    Back(back::Back),
}

impl Migrate {
    pub(super) fn run(self, connection: &Connection) -> anyhow::Result<()> {
        match self {
            Self::Check(check) if connection.urls()?.is_empty() => {
                block_on(check.run_offline(connection.format()))
            }
            Self::Check(check) => {
                check.transfer.source.require_tls(connection)?;
                connection.run(check, transfer::Check::run)
            }
            Self::Run(run) => {
                run.check.transfer.source.require_tls(connection)?;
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
            Self::Status => connection.run((), status),
            Self::Back(back) => connection.run(back, back::Back::run),
        }
    }
}

async fn status((): (), client: &Client, format: Format) -> anyhow::Result<()> {
    let status = client.run(&GetMigrationStatus).await?;
    let mut lines = vec![
        format!("migrated tokens: {}", status.tokens),
        format!("tokens with an old PIN or password hash: {}", status.foreign_pins),
        format!("administrators with an old password hash: {}", status.foreign_admin_passwords),
        format!("logins accepted under forward_learn: {} (users: {})", status.forwarded_logins, status.users),
        format!("other logins that Tessera could not check, such as push: {}", status.unchecked_logins),
    ];
    // Round down, so that 100% is shown only if every login matched.
    if let Some(permille) = status.matched_logins.saturating_mul(1000).checked_div(status.forwarded_logins) {
        let share = format!("{}.{}%", permille / 10, permille % 10);
        lines.push(format!(
            "logins that Tessera would have accepted on its own: {} ({share})",
            status.matched_logins
        ));
        lines.push(format!(
            "users whose latest login Tessera would have rejected: {}",
            status.unmatched_users
        ));
        lines.extend(status.unmatched_examples.iter().map(|user| format!("  {user}")));
    }
    output::print_results(format, lines, &status)
}
