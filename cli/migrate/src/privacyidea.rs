//! Reads privacyIDEA 3.9 to 3.14 and its fork eduMFA.

mod directory;
mod features;
mod login_rules;
mod passkey_logins;
mod policies;
mod providers;
mod proxies;
mod servers;
mod settings;
mod token_realms;
mod token_state;
mod token_types;
mod tokens;

use self::directory::Directory;
use self::servers::Servers;
use crate::database::Database;
use crate::error::MigrationError;
use crate::installation::Installation;
use crate::plan::Plan;
use crate::report::Kind;
use crate::server_config::ServerConfig;

pub(crate) async fn read(
    database: &mut Database,
    installation: &mut Installation,
    config: &ServerConfig,
    plan: &mut Plan,
) -> Result<(), MigrationError> {
    let product = if database.has_table("edumfaserver") { "eduMFA" } else { "privacyIDEA" };
    let versions = database.optional_rows("alembic_version").await?;
    plan.source =
        format!("{product} (schema {})", versions.first().map_or("unknown", |row| row.text("version_num")));
    settings::translate(&database.rows("config").await?, product, installation, plan);
    let directory = Directory::read(database, &installation.keys.config, config, plan).await?;
    let servers = Servers::read(database, &installation.keys.config).await?;
    providers::translate(database, installation, plan).await?;
    let forbidden = policies::read(database, &directory, &servers, plan).await?;
    for admin in database.rows("admin").await? {
        if let Some(pepper) = config.value("PI_PEPPER") {
            plan.add_admin(admin.text("username"), admin.text("password"), pepper);
        } else {
            let reason = "the password hash requires PI_PEPPER; pass pi.cfg with --config";
            plan.report.entry(Kind::Administrator, admin.text("username")).mark_left_out(reason);
        }
    }
    features::report(database, plan).await?;
    tokens::read(database, installation, &directory, &servers, &forbidden, plan).await?;
    login_rules::announce(&database.rows("policy").await?, plan);
    Ok(())
}
