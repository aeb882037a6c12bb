//! PostgreSQL, MariaDB and SQLite.

use sqlx::ConnectOptions as _;

use super::{Contract, LEAVER, PEOPLE, SHARING, Subject};
use crate::clock::Clock;
use crate::sql::sql_resolver;
use crate::sql_server::{DatabaseKind, SqlServer};
use crate::support::TestResolver;

/// Overflows, an error of class 22, for the one row whose `poison` is 1.
const FAILS_FOR_ANNA: &str = "abs(-9223372036854775807 - poison) > 0";

/// Creates `people`, who have a list of groups, the view `joined`, which has a row per membership, and `sharing`.
fn tables(binary_type: &str, binary: fn(&str) -> String) -> String {
    let mut sql = format!(
        "CREATE TABLE people (id {binary_type}, hex VARCHAR(32), login VARCHAR(50), teams VARCHAR(50), active INTEGER,
             poison INTEGER);
         CREATE TABLE members (hex VARCHAR(32), team VARCHAR(50));
         CREATE VIEW joined AS SELECT people.hex, login, team AS teams FROM people LEFT JOIN members USING (hex);
         CREATE TABLE sharing (hex VARCHAR(32), login VARCHAR(50), teams VARCHAR(50));"
    );
    for person in PEOPLE {
        let (hex, login, teams) = (person.uuid, person.login.replace('\'', "''"), person.groups.join(","));
        let (id, active, poison) = (binary(hex), u8::from(login != LEAVER), u8::from(login == "anna"));
        sql +=
            &format!("INSERT INTO people VALUES ({id}, '{hex}', '{login}', '{teams}', {active}, {poison});");
        sql.extend(
            person.groups.iter().map(|team| format!("INSERT INTO members VALUES ('{hex}', '{team}');")),
        );
    }
    sql.extend(SHARING.map(|login| format!("INSERT INTO sharing VALUES ('1001', '{login}', '');")));
    sql
}

struct Database<'a> {
    driver: &'a str,
    port: u16,
    parameters: &'a [(&'a str, &'a str)],
}

impl Database<'_> {
    /// `fields` continues the mapping.
    fn resolver(&self, table: &str, id: &str, fields: &str, condition: &str) -> TestResolver {
        let map = format!(r#"{{"userid": "{id}", "username": "login", "groups": "teams"{fields}}}"#);
        let own = [("Table", table), ("Map", &map), ("Where", condition)];
        sql_resolver(self.driver, self.port, &[self.parameters, &own].concat())
    }

    async fn check(&self) -> Contract {
        let mut contract = Contract::default();
        for (name, table, id) in [
            ("text IDs", "people", "hex"),
            ("binary IDs", "people", "id"),
            ("a row per group", "joined", "hex"),
        ] {
            contract.holds_for(&Subject::new(name, self.resolver(table, id, "", ""))).await;
        }
        let with_status = self.resolver("people", "hex", r#", "account_enabled": "active""#, "");
        contract.disables_the_leaver(&Subject::new("text IDs", with_status)).await;
        contract.rejects_a_shared_id("text IDs", &self.resolver("sharing", "hex", "", "")).await;
        for (name, table, condition) in
            [("one bad row", "people", FAILS_FOR_ANNA), ("no table", "dropped", "")]
        {
            contract.fails(name, &self.resolver(table, "hex", "", condition), PEOPLE[0].uuid).await;
        }
        contract
    }

    async fn check_stopped(&self, server: SqlServer, clock: &Clock, contract: &mut Contract) {
        let users = self.resolver("people", "hex", "", "");
        assert!(users.by_login("anna").await.unwrap().is_some());
        drop(server);
        clock.run(contract.fails("stopped", &users, PEOPLE[0].uuid)).await;
    }
}

#[tokio::test]
#[ignore = "servers: needs PostgreSQL"]
async fn postgresql() {
    let server = SqlServer::start(DatabaseKind::Postgres);
    server.run(&tables("bytea", |hex| format!("decode('{hex}', 'hex')")));
    server.run("CREATE VIEW arrays AS SELECT hex::uuid AS id, login, string_to_array(teams, ',') AS teams FROM people;");
    let (clock, database) =
        (Clock::stop(), Database { driver: "postgresql", port: server.port, parameters: &[] });
    let mut contract = database.check().await;
    contract.holds_for(&Subject::new("UUIDs and arrays", database.resolver("arrays", "id", "", ""))).await;
    database.check_stopped(server, &clock, &mut contract).await;
    contract.finish();
}

#[tokio::test]
#[ignore = "servers: needs MariaDB"]
async fn mariadb() {
    let server = SqlServer::start(DatabaseKind::MariaDb);
    let tables = tables("BINARY(16)", |hex| format!("UNHEX('{hex}')"));
    server.run(&format!("SET NAMES utf8mb4; ALTER DATABASE CHARACTER SET utf8mb4; {tables}"));
    let (clock, database) = (Clock::stop(), Database { driver: "mysql", port: server.port, parameters: &[] });
    let mut contract = database.check().await;
    database.check_stopped(server, &clock, &mut contract).await;
    contract.finish();
}

#[tokio::test]
async fn sqlite() {
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("people.db");
    let options = sqlx::sqlite::SqliteConnectOptions::new().filename(&file).create_if_missing(true);
    let tables = tables("BLOB", |hex| format!("x'{hex}'"));
    sqlx::raw_sql(sqlx::AssertSqlSafe(tables)).execute(&mut options.connect().await.unwrap()).await.unwrap();
    let (_clock, parameters) = (Clock::stop(), [("Database", file.to_str().unwrap()), ("Password", "")]);
    Database { driver: "sqlite", port: 0, parameters: &parameters }.check().await.finish();
}
