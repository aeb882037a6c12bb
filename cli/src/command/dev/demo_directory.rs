//! The demo company's directory. It is an SQLite table, because no other resolver has groups without a server.

use sqlx::sqlite::SqliteConnectOptions;
use sqlx::{Connection as _, SqliteConnection};
use tessera_core::record::ResolverKind;
use tessera_core::resolver::resolver_name::{spec, type_name};

use crate::command::prelude::*;

/// The hash of the password `demo`.
const PASSWORD_HASH: &str = "$5$tessera$7zEXYkOjTZ43cj7Gin3YmG6lcswLeZoO9xmqIbMIf/4";
const COLUMNS: [&str; 8] =
    ["userid", "username", "password", "givenname", "surname", "email", "mobile", "groups"];
const CREATE_TABLE: &str = "DROP TABLE IF EXISTS users; CREATE TABLE users (userid INTEGER PRIMARY KEY, \
    username TEXT UNIQUE, password TEXT, givenname TEXT, surname TEXT, email TEXT, mobile TEXT, \"groups\" TEXT)";

pub(super) struct Employee {
    pub(super) id: u32,
    pub(super) name: &'static str,
    /// Separated by commas.
    pub(super) groups: &'static str,
}

impl Employee {
    /// Returns the first name in lower case.
    pub(super) fn login(&self) -> String {
        self.name.split(' ').next().unwrap_or(self.name).to_lowercase()
    }

    pub(super) fn email(&self) -> String {
        format!("{}@example.com", self.login())
    }

    /// Returns a number from a range that is reserved for fictional use.
    pub(super) fn phone(&self) -> String {
        format!("+1 202 555 01{:02}", self.id % 100)
    }
}

/// Writes the database, and adds a resolver and a realm that are both called `name`.
pub(super) async fn create(
    client: &Client,
    file: &Path,
    name: &str,
    employees: impl Iterator<Item = Employee>,
) -> anyhow::Result<()> {
    let options = SqliteConnectOptions::new().filename(file).create_if_missing(true);
    let mut database = SqliteConnection::connect_with(&options).await?;
    let mut transaction = database.begin().await?;
    sqlx::raw_sql(CREATE_TABLE).execute(&mut *transaction).await?;
    for employee in employees {
        let (given_name, surname) = employee.name.split_once(' ').unwrap_or((employee.name, ""));
        sqlx::query("INSERT INTO users VALUES (?, ?, ?, ?, ?, ?, ?, ?)")
            .bind(employee.id)
            .bind(employee.login())
            .bind(PASSWORD_HASH)
            .bind(given_name)
            .bind(surname)
            .bind(employee.email())
            .bind(employee.phone())
            .bind(employee.groups)
            .execute(&mut *transaction)
            .await?;
    }
    transaction.commit().await?;
    database.close().await?;

    let map = Value::from_iter(COLUMNS.map(|column| (column, json!(column)))).to_string();
    let file = file.display().to_string();
    let parameters =
        [("Driver", "sqlite"), ("Database", &file), ("Password", ""), ("Table", "users"), ("Map", &map)];
    // An interrupted start may have left the resolver.
    let previous = client.resolver(name).await?.map(|_| name);
    client.set_resolver(name, type_name(ResolverKind::Sql), previous, &parameters).await?;
    Ok(client.set_realm(name, &[spec(ResolverKind::Sql, name).as_str()]).await?)
}
