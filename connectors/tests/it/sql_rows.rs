//! What the SQL resolver makes of the values and rows of real databases.

use std::collections::BTreeSet;

use data_encoding::HEXLOWER;
use proptest::collection::{btree_set, vec};
use proptest::prelude::*;
use proptest::strategy::ValueTree as _;
use proptest::test_runner::TestRunner;
use sqlx::ConnectOptions as _;
use tessera_core::decision::facts::{Answer, Question, SearchTerm};
use tessera_core::user::{HAS_FORMER_ID, UserEntry};

use super::clock::Clock;
use super::sql::sql_resolver;
use super::sql_server::{DatabaseKind, SqlServer};
use super::support::{TestResolver, assert_fails};

/// `password`, hashed with bcrypt.
const HASH: &str = "$2y$04$abcdefghijklmnopqrstuughE8Ev8uGFaUgY2cNEySvxngrb/Jzdm";
const USERS_PER_TABLE: usize = 24;

enum Database {
    Postgres(SqlServer),
    MariaDb(SqlServer),
    Sqlite(tempfile::NamedTempFile),
}

impl Database {
    async fn run(&self, sql: &str) {
        match self {
            Self::Postgres(server) => drop(server.run(sql)),
            Self::MariaDb(server) => drop(server.run(&format!("SET NAMES utf8mb4; {sql}"))),
            Self::Sqlite(file) => {
                let options = sqlx::sqlite::SqliteConnectOptions::new().filename(file.path());
                let mut connection = options.connect().await.unwrap();
                sqlx::raw_sql(sqlx::AssertSqlSafe(sql.to_owned())).execute(&mut connection).await.unwrap();
            }
        }
    }

    /// Maps the columns `id`, `login`, `teams` and `hash`, if they exist.
    fn resolver(&self, table: &str, changes: &[(&str, &str)]) -> TestResolver {
        let map = r#"{"userid": "id", "username": "login", "groups": "teams", "password": "hash"}"#;
        let own = [&[("Table", table), ("Map", map), ("Where", "")], changes].concat();
        match self {
            Self::Postgres(server) => sql_resolver("postgresql", server.port, &own),
            Self::MariaDb(server) => sql_resolver("mysql", server.port, &own),
            Self::Sqlite(file) => sql_resolver(
                "sqlite",
                0,
                &[&own[..], &[("Database", file.path().to_str().unwrap())]].concat(),
            ),
        }
    }

    fn bytes(&self, value: &[u8]) -> String {
        let hex = HEXLOWER.encode(value);
        if matches!(self, Self::Postgres(_)) {
            format!("decode('{hex}', 'hex')")
        } else {
            format!("X'{hex}'")
        }
    }

    fn text(&self, value: &str) -> String {
        let bytes = self.bytes(value.as_bytes());
        match self {
            Self::Postgres(_) => format!("convert_from({bytes}, 'UTF8')"),
            Self::MariaDb(_) => format!("CONVERT({bytes} USING utf8mb4)"),
            Self::Sqlite(_) => format!("CAST({bytes} AS TEXT)"),
        }
    }

    /// The type of text that is compared exactly.
    const fn exact_text(&self) -> &'static str {
        if matches!(self, Self::MariaDb(_)) { "VARCHAR(250) COLLATE utf8mb4_nopad_bin" } else { "TEXT" }
    }
}

/// The same values on every run.
struct Samples(TestRunner);

impl Samples {
    fn draw<S: Strategy>(&mut self, strategy: S) -> S::Value {
        strategy.new_tree(&mut self.0).unwrap().current()
    }

    fn distinct<S: Strategy<Value: Ord>>(&mut self, strategy: S) -> Vec<S::Value> {
        self.draw(btree_set(strategy, USERS_PER_TABLE)).into_iter().collect()
    }

    /// Returns IDs that are easy to confuse, as SQL and with their expected text if there is only one right one.
    fn ids(&mut self, database: &Database, kind: &str) -> Vec<(String, Option<String>)> {
        let is = |parts: &[&str]| parts.iter().any(|part| kind.starts_with(part));
        let binary = |bytes: Vec<u8>| {
            let text = match database {
                Database::Postgres(_) => format!("\\x{}", HEXLOWER.encode(&bytes)),
                Database::MariaDb(_) | Database::Sqlite(_) => {
                    String::from_utf8(bytes.clone()).unwrap_or_else(|_| HEXLOWER.encode(&bytes))
                }
            };
            (database.bytes(&bytes), Some(text))
        };
        if is(&["BINARY", "UUID"]) {
            let uuid = |last: u8| format!("5c3d4e{last:02x}-8a9b-11ef-b1c2-0242ac120002");
            let id = |uuid: String| match kind {
                "UUID" => (format!("'{uuid}'"), Some(uuid)),
                _ => binary(HEXLOWER.decode(uuid.replace('-', "").as_bytes()).unwrap()),
            };
            self.distinct(any::<u8>()).into_iter().map(uuid).map(id).collect()
        } else if is(&["BIT"]) {
            self.distinct(any::<[u8; 2]>()).into_iter().map(Vec::from).map(binary).collect()
        } else if is(&["VARBINARY", "BLOB", "BYTEA"]) {
            let byte = prop::sample::select(&b"\0 ?zZ\x80\xa4\xc3\xff"[..]);
            self.distinct(vec(byte, 1..4)).into_iter().map(binary).collect()
        } else if is(&["BIGINT", "DECIMAL"]) {
            let ids = self.distinct(i64::MAX - 100..i64::MAX);
            ids.into_iter().map(|id| (id.to_string(), Some(id.to_string()))).collect()
        } else if is(&["FLOAT"]) {
            self.distinct(1_234_500..1_234_600).into_iter().map(|id| (format!("{id}.5"), None)).collect()
        } else if is(&["DOUBLE"]) {
            let ids =
                self.distinct(0..100_u64).into_iter().map(|step| f64::from_bits(0.1_f64.to_bits() + step));
            ids.map(|id| (format!("{id:e}"), None)).collect()
        } else {
            let ids = self.distinct("[aAäf0?😀][aAäf0 ]{0,2}");
            ids.into_iter().map(|id| (database.text(&id), Some(id))).collect()
        }
    }
}

fn groups(user: &UserEntry) -> Vec<&str> {
    assert!(user.groups.is_complete);
    user.groups.list.iter().map(|group| &*group.name).collect()
}

async fn search(resolver: &TestResolver, terms: &[(&str, &str)]) -> Vec<std::sync::Arc<UserEntry>> {
    let term = |&(field, pattern): &(&str, &str)| SearchTerm { field: field.into(), pattern: pattern.into() };
    let (reference, terms) = (resolver.resolver.clone(), terms.iter().map(term).collect());
    let answer = resolver.ask(&Question::SearchUsers { resolver: reference, terms }).await;
    let Answer::Users(users) = answer else { panic!("{answer:?}") };
    users
}

/// Fills a table for each type of ID, with the groups in each form in turn.
async fn arbitrary_users_are_read_without_loss(database: &Database, kinds: &[&str]) {
    let (mut samples, text) = (Samples(TestRunner::deterministic()), database.exact_text());
    for (number, (kind, form)) in
        kinds.iter().zip(["list", "rows", "json", "array"].iter().cycle()).enumerate()
    {
        let is_array = *form == "array" && matches!(database, Database::Postgres(_));
        let name = match *form {
            "list" | "rows" => r#"[a-zä😀]["'{}\[\]\\ %_=a-z]{0,4}[a-z]"#,
            _ => r#"[a-zä😀"{\[,]["'{}\[\]\\ ,a-z]{0,4}[a-z},]"#,
        };
        let (ids, logins) =
            (samples.ids(database, kind), samples.distinct(r#"[\PC]{1,6}|[aA'"\\%_? ]{1,3}"#));
        let mut users = Vec::new();
        let mut rows = Vec::new();
        for ((id, expected), login) in ids.into_iter().zip(logins) {
            let names: BTreeSet<String> = samples.draw(btree_set(name, 0..4));
            let literals: Vec<_> = names.iter().map(|name| database.text(name)).collect();
            let values = match *form {
                "list" => vec![database.text(&Vec::from_iter(names.clone()).join(", "))],
                "rows" => [literals, vec!["NULL".to_owned()]].concat(),
                _ if is_array => vec![format!("ARRAY[{}]::text[]", literals.join(", "))],
                _ => vec![database.text(&serde_json::to_string(&names).unwrap())],
            };
            rows.extend(values.iter().map(|teams| format!("({id}, {}, {teams})", database.text(&login))));
            users.push((expected, login, names));
        }
        let (table, teams) = (format!("users{number}"), if is_array { "TEXT[]" } else { text });
        let create = format!("CREATE TABLE {table} (id {kind}, login {text}, teams {teams});");
        database.run(&format!("{create} INSERT INTO {table} VALUES {};", rows.join(", "))).await;

        let resolver = database.resolver(&table, &[]);
        let listed = search(&resolver, &[]).await;
        let ids: BTreeSet<_> = listed.iter().map(|user| user.user_id.as_str()).collect();
        assert_eq!((listed.len(), ids.len()), (users.len(), users.len()), "{kind}");
        let owners = resolver.owners(&Vec::from_iter(ids)).await;
        let damaged = search(&resolver, &[(HAS_FORMER_ID, "*")]).await;
        for (expected, login, names) in users {
            let case = format!("{kind}, {form}: {login:?} {expected:?}");
            let found = resolver.by_login(&login).await;
            let Ok(Some(user)) = found else { panic!("{case}: {found:?}") };
            assert_eq!(
                (&user.login, groups(&user)),
                (&login, names.iter().map(String::as_str).collect()),
                "{case}"
            );
            assert!(expected.is_none_or(|id| id == user.user_id.as_str()), "{case}: {user:?}");
            assert_eq!(resolver.find_by_id(user.user_id.as_str()).await, Ok(Some(user.clone())), "{case}");
            assert!(listed.contains(&user) && owners.contains(&user), "{case}");
            assert_eq!(damaged.contains(&user), user.former_id.is_some(), "{case}");
        }
    }
}

async fn logins_that_share_an_id_are_ambiguous(database: &Database) {
    database
        .run(&format!(
            "CREATE TABLE sharing (id INTEGER, login VARCHAR(20), hash VARCHAR(99), teams VARCHAR(20));
             INSERT INTO sharing VALUES (1, 'anna', '{HASH}', 'staff'), (1, 'anna@example.com', '{HASH}', 'mail'),
                 (2, 'ben', '{HASH}', ''), (2, 'carl', 'other', ''), (3, 'dora', NULL, ''), (3, 'emil', NULL, ''),
                 (4, 'fay', '*', ''), (4, 'gus', '*', ''), (5, 'hans', '{HASH}', ''), (5, 'hans', 'other', '');"
        ))
        .await;
    let resolver = database.resolver("sharing", &[]);
    let strangers = ["anna", "anna@example.com", "ben", "carl", "dora", "emil", "fay", "gus"];
    for login in strangers {
        assert_fails(resolver.by_login(login).await, "2 users");
    }
    assert_fails(resolver.find_by_id("2").await, "share the ID 2");
    for id in ["2", "5"] {
        assert_eq!(resolver.accepts_id(id, "password").await, Ok(false));
    }
    assert_eq!(resolver.search(&[]).await.unwrap(), [&strangers[..], &["hans"]].concat());
}

async fn rows_are_united(database: &Database) {
    let many: Vec<_> = (0..300).map(|number| format!("(3, 'carl', 'group{number:03}', 1)")).collect();
    database
        .run(&format!(
            r#"CREATE TABLE members (id INTEGER, login VARCHAR(20), teams VARCHAR(20), active INTEGER);
               INSERT INTO members VALUES (1, 'anna', 'staff', 1), (2, 'ben', 'staff', 1), (2, 'ben', 'suspended', 0), {};
               CREATE TABLE odd (id INTEGER, login VARCHAR(20), teams VARCHAR(20));
               INSERT INTO odd VALUES (1, 'array', '{{ops,vpn}}'), (2, 'cut', '["ops", "v'), (3, 'nested', '[["ops"]]'),
                   (4, 'plain', '[ext] ops,7');"#,
            many.join(", ")
        ))
        .await;
    let map = r#"{"userid": "id", "username": "login", "groups": "teams", "account_enabled": "active"}"#;
    let resolver = database.resolver("members", &[("Map", map), ("Limit", "2")]);
    let ben = resolver.by_login("ben").await.unwrap().unwrap();
    assert_eq!((groups(&ben), ben.account.is_disabled), (vec!["staff", "suspended"], true));
    assert_eq!(ben.values("groups").unwrap(), ["staff", "suspended"]);
    assert_eq!(groups(&resolver.by_login("carl").await.unwrap().unwrap()).len(), 300);
    for field in ["groups", "searchTerm"] {
        assert_eq!(search(&resolver, &[(field, "susp*")]).await, std::slice::from_ref(&ben));
    }
    assert_eq!(search(&resolver, &[("username", "*")]).await.split_off(1), [ben], "the limit counts users");

    let odd = database.resolver("odd", &[]);
    for login in ["array", "cut", "nested"] {
        assert_fails(odd.by_login(login).await, &format!("the groups of {login} are neither"));
    }
    assert_eq!(groups(&odd.by_login("plain").await.unwrap().unwrap()), ["7", "[ext] ops"]);
}

/// The table `latin` has the user `müller` with the ID `ü`, and cannot hold other scripts.
async fn unrepresentable_values_match_nothing(resolver: &TestResolver) {
    let user = resolver.by_login("müller").await.unwrap().unwrap();
    for value in ["😀", "мюллер", "m\0"] {
        assert_eq!(resolver.by_login(value).await, Ok(None), "{value}");
        assert_eq!(resolver.owners(&[value, "ü"]).await, std::slice::from_ref(&user), "{value}");
        assert!(search(resolver, &[("searchTerm", value)]).await.is_empty(), "{value}");
    }
}

#[tokio::test]
#[ignore = "servers: needs PostgreSQL"]
async fn postgresql() {
    let _clock = Clock::stop();
    let database = Database::Postgres(SqlServer::start(DatabaseKind::Postgres));
    database
        .run(r"CREATE EXTENSION citext;
              CREATE COLLATION folded (provider = icu, locale = 'und-u-ks-level1', deterministic = false);
              CREATE TABLE dated (id int, login text, until text); INSERT INTO dated VALUES (1, 'anna', '');
              CREATE DATABASE latin ENCODING 'LATIN1' LOCALE 'C' TEMPLATE template0;
              CREATE DATABASE ascii ENCODING 'SQL_ASCII' LOCALE 'C' TEMPLATE template0;
              \connect latin
              CREATE TABLE latin AS SELECT chr(252) AS id, 'm' || chr(252) || 'ller' AS login; GRANT SELECT ON latin TO otp;
              \connect ascii
              CREATE TABLE broken AS SELECT 1 AS id, 'anna' AS login, E'B\xfcro' AS teams; GRANT SELECT ON broken TO otp;")
        .await;
    let kinds = [
        "TEXT",
        "citext",
        "TEXT COLLATE folded",
        "BYTEA",
        "BIGINT",
        "DECIMAL(30)",
        "DOUBLE PRECISION",
        "UUID",
        "FLOAT4",
    ];
    arbitrary_users_are_read_without_loss(&database, &kinds).await;
    logins_that_share_an_id_are_ambiguous(&database).await;
    rows_are_united(&database).await;
    unrepresentable_values_match_nothing(&database.resolver("latin", &[("Database", "latin")])).await;
    for (resolver, problem) in [
        (
            database.resolver("dated", &[("Where", "CAST(until AS date) >= current_date")]),
            "invalid input syntax",
        ),
        (database.resolver("broken", &[("Database", "ascii")]), "invalid byte sequence"),
    ] {
        assert_fails(resolver.by_login("anna").await, problem);
        assert_fails(resolver.find_by_id("1").await, problem);
        assert_fails(resolver.search(&[("username", "a*")]).await, problem);
    }
}

#[tokio::test]
#[ignore = "servers: needs MariaDB"]
async fn mariadb() {
    let _clock = Clock::stop();
    let database = Database::MariaDb(SqlServer::start(DatabaseKind::MariaDb));
    let kinds = [
        "BINARY(16)",
        "VARBINARY(9)",
        "BLOB",
        "BIT(16)",
        "UUID",
        "VARCHAR(9) COLLATE utf8mb4_general_ci",
        "VARCHAR(9) COLLATE utf8mb4_bin",
        "BIGINT",
        "DECIMAL(30)",
        "FLOAT",
        "DOUBLE",
    ];
    arbitrary_users_are_read_without_loss(&database, &kinds).await;
    logins_that_share_an_id_are_ambiguous(&database).await;
    rows_are_united(&database).await;
    database
        .run("CREATE TABLE latin (id VARCHAR(9), login VARCHAR(9)) CHARSET latin1; INSERT INTO latin VALUES ('ü', 'müller');
              CREATE TABLE uuids (id BINARY(16), login VARCHAR(9));
              INSERT INTO uuids VALUES (X'5C3D4E808A9B11EFB1C20242AC120002', 'alice');
              CREATE TABLE lossy (id VARCHAR(9) CHARSET cp1250, login VARCHAR(9)); INSERT INTO lossy VALUES (X'6181', 'anna');
              SET GLOBAL group_concat_max_len = 1024;
              CREATE VIEW lists AS SELECT id, login, GROUP_CONCAT(teams) AS teams FROM members GROUP BY id, login;")
        .await;
    unrepresentable_values_match_nothing(&database.resolver("latin", &[])).await;
    let mixed = database.resolver("latin", &[("Where", "login <> '😀'")]);
    assert_fails(mixed.by_login("müller").await, "Illegal mix of collations");
    assert_fails(database.resolver("lossy", &[]).by_login("anna").await, "does not find that user");
    assert_eq!(groups(&database.resolver("lists", &[]).by_login("carl").await.unwrap().unwrap()).len(), 300);
    let alice = database.resolver("uuids", &[]).by_login("alice").await.unwrap().unwrap();
    assert_eq!(alice.former_id, Some("\\=N???\u{11}???\u{2}B?\u{12}\0\u{2}".into()));
}

#[tokio::test]
async fn sqlite() {
    let _clock = Clock::stop();
    let database = Database::Sqlite(tempfile::NamedTempFile::new().unwrap());
    let kinds = [
        "BLOB",
        "BINARY(16)",
        "TEXT COLLATE NOCASE",
        "TEXT COLLATE RTRIM",
        "BIGINT",
        "DECIMAL(30)",
        "DOUBLE",
        "",
    ];
    arbitrary_users_are_read_without_loss(&database, &kinds).await;
    logins_that_share_an_id_are_ambiguous(&database).await;
    rows_are_united(&database).await;
}
