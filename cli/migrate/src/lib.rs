//! Reads the database of LinOTP, privacyIDEA or eduMFA and translates it into a [`Plan`] for Tessera.
//!
//! This crate never writes to the old database and never contacts Tessera; `tessera migrate` applies the plan.
//! Start reading at [`read`], and then [`try_logins`].
//!
//! A loss names the logins that it affects (`report/effect.rs`). The report does not restate the login rules:
//! `trial.rs` runs the login's dry run on an in-memory copy of the plan. `cli/tests/it/privacyidea/verdicts.py` and
//! `cli/tests/system/linotp_sites/` compare generated sites with the real servers, and fail on any other difference.

mod audit_export;
mod database;
mod error;
mod installation;
mod keys;
mod linotp;
mod location;
mod names;
mod paired;
mod placeholders;
pub mod plan;
mod policies;
mod privacyidea;
pub mod report;
mod rollback;
mod server_config;
mod token_fields;
mod trial;
mod unusable_tokens;

pub use audit_export::{export_audit_log, parse_network, recent_clients};
pub use error::MigrationError;
pub use ipnet::IpNet;
pub use keys::KeyFile;
pub use location::Location;
pub use plan::Plan;
pub use policies::Policies;
pub use rollback::CounterTable;
pub use server_config::ServerConfig;
pub use trial::try_logins;

use database::Database;
use installation::{Installation, Product};
use keys::Keys;
use report::Kind;

/// Reads one consistent snapshot of the old database. The plan is held in memory so that the transaction stays short:
/// with SQLite, a reader blocks the old server's logins.
pub async fn read(location: &Location, key_file: &KeyFile) -> Result<Plan, MigrationError> {
    let mut database = Database::open(&location.address, location.password.as_ref()).await?;
    let product = if database.has_table("tokeninfo") { Product::PrivacyIdea } else { Product::LinOtp };
    let keys = Keys::new(key_file, product == Product::LinOtp)?;
    let mut installation = Installation { product, keys, config: Default::default() };
    let mut plan = Plan { counters: CounterTable::new(&database, product)?, ..Plan::default() };
    match installation.product {
        Product::LinOtp => {
            linotp::read(&mut database, &mut installation, &location.config, &mut plan).await?;
        }
        Product::PrivacyIdea => {
            privacyidea::read(&mut database, &mut installation, &location.config, &mut plan).await?;
            unusable_tokens::report_hidden(&mut plan);
        }
    }
    database.close().await?;
    installation.keys.verify()?;
    unusable_tokens::report_forwarding(&mut plan);
    placeholders::add(&installation.keys.tokens, &mut plan);
    plan.report.entry(Kind::Feature, "safeguards").translate_to("protection.*, security.*").note(
        "unlike the old server, Tessera limits unanswered challenges and rejects disabled accounts; \
         it also blocks password spraying, so list your gateways in protection.gateways",
    );
    // The target of a forward token must be written first.
    plan.tokens.sort_by_cached_key(|token| (token.token_type == "forward", token.serial.clone()));
    Ok(plan)
}
