//! Reads LinOTP 2.9.1 to 4.0.

mod admin_names;
mod configuration;
mod policies;
mod settings;
mod token_notes;
mod tokens;

use self::admin_names::AdminNames;
use self::configuration::ImportedUsers;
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
    let mut rows = database.rows("config").await?;
    let is_unconverted = rows
        .iter()
        .any(|row| row.text("Key") == "linotp.utf8_conversion" && row.text("Value") == "suggested");
    if is_unconverted || database.has_latin1_tables {
        database.repairs_encoding = true;
        rows = database.rows("config").await?;
    }
    let secret_keys = configuration::load(&rows, installation, &mut plan.report);
    let version = installation.setting("sql_data_model_version").ok_or(MigrationError::UnsupportedVersion)?;
    plan.is_linotp = true;
    plan.source = format!("LinOTP (data model {version})");

    let admins = AdminNames::new(config);
    let has_users =
        installation.settings_under("sqlresolver.Table.").any(|(_, table)| table == "imported_user");
    let users = if has_users { database.rows("imported_user").await? } else { Vec::new() };
    let ignores_case = |table: &str| database.case_insensitive_tables.iter().any(|name| name == table);
    if ignores_case("token") {
        plan.report
            .entry(Kind::Feature, "serials")
            .note("clients must now send serials in the case in which they are stored");
    }
    let imported = ImportedUsers { rows: &users, ignores_case: ignores_case("imported_user") };
    configuration::resolvers(installation, &imported, &admins, &config.root().to_string_lossy(), plan);
    configuration::realms(installation, &admins, plan);
    configuration::providers(installation, plan);
    policies::translate(installation, &admins, plan);
    settings::translate(installation, &secret_keys, config, plan);
    policies::combinations::translate(plan);

    let hosted_admins = database.optional_rows("admin_users").await?;
    for admin in users.iter().filter(|user| user.text("groupid") == admins.resolver).chain(&hosted_admins) {
        plan.add_admin(admin.text("username"), admin.text("password"), "");
    }
    if version < "3.2" {
        let reason =
            "administrator accounts were kept in the web server; recreate them with `tessera admin add`";
        plan.report.entry(Kind::Administrator, "web-server").note(reason);
    }
    tokens::read(database, installation, &admins, plan).await?;
    token_notes::announce(plan);
    // Versions 2.10 and 2.11 share this data model.
    if version.starts_with("2.10") {
        token_notes::announce_ambiguous_realms(plan);
    }
    Ok(())
}
