//! The SQL resolver against real databases.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::io::{BufRead as _, BufReader, Write as _};
use std::process::Stdio;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use futures::future::join_all;
use sqlx::ConnectOptions as _;
use tessera_core::decision::facts::{Answer, Question, ResolverTest};
use tessera_core::record::ResolverKind;
use tessera_core::resolver::hash_problem::UnverifiablePasswords;
use tessera_test_ports::free_ports;
use tokio::time::Instant;

use super::clock::Clock;
use super::gateway::FaultyProxy;
use super::sql_server::{ACCOUNT, DATABASE, DatabaseKind, SqlServer};
use super::support::{TestResolver, UnresponsiveServer, mock_server, resolver};

pub(crate) type Pairs<'a> = &'a [(&'a str, &'a str)];

const COLUMN_MAP: &str = r#"{"userid": "id", "username": "login", "password": "hash", "salt": "salt", "email": "mail",
    "givenname": "given name", "points": "points"}"#;

/// A table whose identifiers need quoting. The password is `password`, hashed with `openssl passwd -6`, passlib and
/// bcrypt. Dave's hash uses an unsupported scheme, and Erin has no hash.
pub(crate) const USERS: &str = r#"
CREATE TABLE "Users" (id INTEGER PRIMARY KEY, login VARCHAR(60), hash VARCHAR(200), salt VARCHAR(20), mail VARCHAR(60),
    "given name" VARCHAR(60), points DECIMAL(8, 2), active INTEGER);
INSERT INTO "Users" VALUES
    (1, 'alice', '$6$saltsalt$qFmFH.bQmmtXzyBY0s9v7Oicd2z4XSIecDzlB5KiA2/jctKu9YterLp8wwnSq.qc.eoxqOmSuNp2xS0ktL3nh/',
        'pepper', 'alice@example.com', 'Älice', 12.50, 1),
    (2, 'bob', '$2y$04$abcdefghijklmnopqrstuughE8Ev8uGFaUgY2cNEySvxngrb/Jzdm', NULL, 'bob@example.com', 'B_b', 7, 1),
    (3, 'carol', '{SSHA}Ixeqctr6CgfwWvR7qi44j5Xc9vMxMjM0NTY3OA==', '', NULL, 'Car%ol', 0, 1),
    (4, 'dave', 'password', NULL, 'dave@example.com', NULL, 100, 1),
    (5, 'erin', NULL, NULL, '', 'O''Erin', NULL, 1),
    (6, 'twin', NULL, NULL, NULL, NULL, NULL, 1),
    (7, 'twin', NULL, NULL, NULL, NULL, NULL, 1),
    (8, 'gone', '$6$saltsalt$qFmFH.bQmmtXzyBY0s9v7Oicd2z4XSIecDzlB5KiA2/jctKu9YterLp8wwnSq.qc.eoxqOmSuNp2xS0ktL3nh/',
        NULL, NULL, NULL, NULL, 0);
"#;

fn expected_test_result() -> Answer {
    Answer::ResolverTested(ResolverTest::RowsWithWarning {
        rows: 7,
        problem: "the password of dave cannot be verified: unsupported hash scheme (unknown format); \
            logins with several IDs cannot log in: 1, starting with twin"
            .to_owned(),
        unverifiable: UnverifiablePasswords { count: 1, logins: vec!["dave".to_owned()] },
    })
}

/// Builds a resolver for the `Users` table, with the given parameter overrides.
pub(crate) fn sql_resolver(driver: &str, port: u16, overrides: Pairs<'_>) -> TestResolver {
    let port = port.to_string();
    let mut parameters: BTreeMap<String, String> = [
        ("Driver", driver),
        ("Server", "localhost"),
        ("Port", &port),
        ("Database", DATABASE),
        ("User", ACCOUNT.0),
        ("Password", ACCOUNT.1),
        ("Table", "Users"),
        ("Map", COLUMN_MAP),
        ("Where", "active = 1 -- whoever has left is not deleted"),
        ("Limit", "1000"),
    ]
    .map(|(name, value)| (name.to_owned(), value.to_owned()))
    .into();
    parameters.extend(overrides.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())));
    TestResolver::new(resolver(ResolverKind::Sql, &parameters))
}

/// Checks that users are returned without their hashes, passwords are verified, and SQL injection has no effect.
async fn check_users(resolver: &TestResolver, name: &str) {
    let alice = resolver.by_login("alice").await.unwrap().unwrap();
    assert_eq!(alice.user_id.as_str(), "1");
    let visible: Vec<(&str, &str)> =
        alice.attributes.iter().map(|(name, value)| (&**name, &**value)).collect();
    let expected = [
        ("email", "alice@example.com"),
        ("givenname", "Älice"),
        ("points", if name == "sqlite" { "12.5" } else { "12.50" }),
        ("userid", "1"),
        ("username", "alice"),
    ];
    assert_eq!(visible, expected, "{name}");
    assert_eq!(resolver.find_by_id("1").await.unwrap(), Some(alice));
    for (login, password, expected) in [
        ("alice", "password", true),
        ("bob", "password", true),
        ("carol", "password", true),
        ("alice", "Password", false),
        ("alice", "", false),
        ("dave", "password", false),
        ("erin", "", false),
        ("gone", "password", false),
    ] {
        assert_eq!(resolver.accepts(login, password).await, Ok(expected), "{name}: {login} {password}");
    }
    for login in [
        "nobody",
        "",
        "gone",
        "*",
        "a%",
        "al_ce",
        "0",
        "1",
        "' OR '1'='1",
        "' OR 1=1 --",
        "alice' --",
        "alice\0",
        "\"; DROP TABLE \"Users\"; --",
        "\\",
        "$1",
        "?",
        ":login",
        "%(login)s",
        "😀",
        "\u{fffd}",
    ] {
        assert_eq!(resolver.by_login(login).await, Ok(None), "{name}: {login:?}");
    }
    assert_eq!(resolver.by_login("twin").await, Err("2 users".to_owned()), "{name}");
    check_unknown_ids(resolver, name).await;
    check_searches(resolver, name).await;
    assert_eq!(resolver.test().await, expected_test_result(), "{name}");
}

async fn check_unknown_ids(resolver: &TestResolver, name: &str) {
    let owners =
        [resolver.find_by_id("2").await.unwrap().unwrap(), resolver.find_by_id("3").await.unwrap().unwrap()];
    for id in [
        "",
        "0",
        "8",
        "9",
        "1 OR 1=1",
        "1; DROP TABLE \"Users\"",
        "1abc",
        "01",
        "x",
        "1\0",
        "99999999999999999999",
    ] {
        assert_eq!(resolver.find_by_id(id).await, Ok(None), "{name}: {id:?}");
        assert_eq!(resolver.owners(&["2", id, "3"]).await, owners, "{name}: {id:?}");
        assert_eq!(resolver.accepts_id(id, "password").await, Ok(false), "{name}: {id:?}");
    }
}

async fn check_queries_per_batch(server: &SqlServer, driver: &str) {
    // The rows of one query have the same transaction ID.
    server.run("CREATE VIEW counted AS SELECT *, txid_current() AS query FROM many WHERE id < 300; GRANT SELECT ON counted TO otp;");
    let map = r#"{"userid": "id", "username": "login", "query": "query"}"#;
    let counted = sql_resolver(driver, server.port, &[("Table", "counted"), ("Map", map), ("Where", "")]);
    let owners = counted.owners(&(0..250).map(|id| id.to_string()).collect::<Vec<_>>()).await;
    let queries = owners.chunk_by(|a, b| a.attributes.get("query") == b.attributes.get("query"));
    assert_eq!(queries.map(<[_]>::len).collect::<Vec<_>>(), [100, 100, 50]);
}

async fn check_searches(resolver: &TestResolver, name: &str) {
    let all_users: &[&str] = &["alice", "bob", "carol", "dave", "erin", "twin", "twin"];
    let searches: [(Pairs<'_>, &[&str]); 19] = [
        (&[], all_users),
        (&[("username", "*")], all_users),
        (&[("USERNAME", " a* ")], &["alice"]),
        (&[("email", "*@example.com")], &["alice", "bob", "dave"]),
        (&[("email", "*@example.com"), ("username", "*o*")], &["bob"]),
        (&[("username", "b.b")], &["bob"]),
        (&[("givenname", "*_*")], &["bob"]),
        (&[("givenname", "*%*")], &["carol"]),
        (&[("givenname", "O'E*")], &["erin"]),
        (&[("points", ">=12.5")], &["alice", "dave"]),
        (&[("points", "<=7")], &["bob", "carol"]),
        (&[("userid", "< 3")], &["alice", "bob"]),
        (&[("userid", ">0 OR 1=1")], &[]),
        (&[("searchTerm", "*ob*")], &["bob"]),
        // Password hashes must not be searchable, either by field name or through `searchTerm`.
        (&[("searchTerm", "$6$*")], &[]),
        (&[("password", "$6$*")], all_users),
        (&[("username", "x' OR '1'='1")], &[]),
        (&[("username", "\0")], &[]),
        (&[("username", "😀*")], &[]),
    ];
    for (terms, expected) in searches {
        assert_eq!(resolver.search(terms).await.unwrap(), expected, "{name}: {terms:?}");
    }
}

/// Checks that each configuration error is reported without leaking a password.
async fn check_config_errors(driver: &str, port: u16, cases: &[(Pairs<'_>, &str)]) {
    for (changes, expected) in cases {
        let resolver = sql_resolver(driver, port, changes);
        let problem = resolver.by_login("alice").await.unwrap_err();
        assert!(problem.contains(expected), "{problem} should contain {expected}");
        let Answer::ResolverFailed(tested) = resolver.test().await else { panic!("{changes:?} works") };
        assert!(tested.message.contains(expected), "{tested} should contain {expected}");
        let cause = match *expected {
            "Access denied" => Some("credentials_refused"),
            "refused" => Some("connection_refused"),
            text if text.contains("password authentication") => Some("credentials_refused"),
            text if text.starts_with("database ") => Some("database_not_found"),
            text if text.contains("userz") || text.contains("has no column") => Some("table_not_found"),
            _ => None,
        };
        assert!(cause.is_none_or(|code| tested.cause.code() == code), "{tested:?}");
        for text in [problem, tested.message] {
            assert!(!text.contains("geheim") && !text.contains(ACCOUNT.1), "{text}");
        }
    }
}

/// Checks that each column's case sensitivity is detected, and that the canonical login is returned.
async fn check_case_sensitivity(driver: &str, port: u16, overrides: Pairs<'_>, columns: &[(&str, bool)]) {
    for (column, ignores_case) in columns {
        let map = format!(r#"{{"userid": "id", "username": "{column}"}}"#);
        let own: Pairs<'_> = &[("Table", "spelling"), ("Map", &map), ("Where", "")];
        let resolver = sql_resolver(driver, port, &[overrides, own].concat());
        let hans = resolver.by_login("Hans").await.unwrap().unwrap();
        assert_eq!((hans.login.trim_end(), hans.ignores_case), ("Hans", *ignores_case), "{driver} {column}");
        let uppercase = resolver.by_login("HANS").await.unwrap();
        assert_eq!(uppercase, ignores_case.then(|| hans.clone()), "{driver} {column}");
        assert_eq!(resolver.find_by_id("1").await, Ok(Some(hans)), "{driver} {column}");
    }
}

/// Checks listing, search and lookup on the table `many`, which has 100,000 users.
async fn check_large_table(resolver: &TestResolver, name: &str) {
    assert_eq!(resolver.search(&[]).await.unwrap().len(), 100_000, "{name}");
    assert_eq!(resolver.search(&[("username", "user0*")]).await.unwrap().len(), 1000, "{name}");
    assert_eq!(resolver.by_login("user077777").await.unwrap().unwrap().user_id.as_str(), "77777", "{name}");
}

const LARGE_TABLE: Pairs<'_> =
    &[("Table", "many"), ("Map", r#"{"userid": "id", "username": "login"}"#), ("Where", "")];

#[tokio::test]
#[ignore = "servers: needs PostgreSQL"]
async fn resolves_postgresql_users() {
    let clock = Clock::stop();
    let mut server = SqlServer::start(DatabaseKind::Postgres);
    server.run(USERS);
    server.run(
        "CREATE TABLE many AS SELECT n AS id, 'user' || lpad(n::text, 6, '0') AS login FROM generate_series(0, 99999) n;
         CREATE INDEX ON many (login);
         CREATE SCHEMA hr; GRANT USAGE ON SCHEMA hr TO otp;
         CREATE TABLE hr.people (key uuid, name char(10), secret text);
         INSERT INTO hr.people VALUES ('6ccd780c-baba-1026-9564-5b8c656024db', 'alice', 'x');
         GRANT SELECT (key, name) ON hr.people TO otp;",
    );
    let driver = "postgresql+psycopg2";
    let unfiltered = sql_resolver(driver, server.port, &[]);
    check_users(&unfiltered, "postgresql").await;
    check_large_table(&sql_resolver(driver, server.port, LARGE_TABLE), "postgresql").await;

    check_queries_per_batch(&server, driver).await;

    // A least-privilege account.
    let map = r#"{"userid": "key", "username": "name"}"#;
    let resolver = sql_resolver(driver, server.port, &[("Table", "hr.people"), ("Map", map), ("Where", "")]);
    let alice = resolver.by_login("alice").await.unwrap().unwrap();
    assert_eq!(resolver.find_by_id("6ccd780c-baba-1026-9564-5b8c656024db").await, Ok(Some(alice)));
    assert_eq!(resolver.find_by_id("alice").await, Ok(None));

    server.run(
        "CREATE EXTENSION citext;
         CREATE COLLATION folded (provider = icu, locale = 'und-u-ks-level2', deterministic = false);
         CREATE TABLE spelling (id int, exact text, extension citext, alike text COLLATE folded, fixed char(8));
         INSERT INTO spelling VALUES (1, 'Hans', 'Hans', 'Hans', 'Hans');
         GRANT SELECT ON spelling TO otp;",
    );
    let columns = [("exact", false), ("extension", true), ("alike", true), ("fixed", false)];
    check_case_sensitivity(driver, server.port, &[], &columns).await;

    let url = format!("postgresql://{}@localhost:{}/{DATABASE}?sslmode=require", ACCOUNT.0, server.port);
    let by_url = sql_resolver("", 1, &[("Connect", &url), ("Server", "x"), ("User", ""), ("Database", "")]);
    assert!(by_url.by_login("alice").await.unwrap().is_some());

    let host = format!("localhost:{}", server.port);
    let with_port = sql_resolver(driver, 0, &[("Server", &host), ("Port", "")]);
    assert!(with_port.by_login("alice").await.unwrap().is_some());
    let unreachable = free_ports(1).to_string();
    let cases: [(Pairs<'_>, &str); 12] = [
        (&[("Password", "geheim-falsch")], "password authentication failed"),
        (&[("Database", "other")], "database \"other\" does not exist"),
        (&[("Table", "userz")], "relation \"userz\" does not exist"),
        (
            &[("Map", r#"{"userid": "uid", "username": "login"}"#)],
            "has no column uid (userid); available columns: id, login",
        ),
        (&[("Where", "active")], "must be type boolean"),
        (&[("Port", &unreachable)], "refused"),
        (&[("Port", "x")], "'x' is not a valid port"),
        (&[("Driver", "mssql+pyodbc")], "'mssql+pyodbc' is not supported"),
        (&[("Map", "{userid}")], "a JSON object such as"),
        (&[("Map", r#"{"userid": "id"}"#)], "no column is mapped to 'username'"),
        (&[("Connect", "postgresql://otp:geheim@localhost/x")], "put the password in the Password parameter"),
        (&[("conParams", "sslmode=always")], "verify-ca or verify-full"),
    ];
    check_config_errors(driver, server.port, &cases).await;
    check_certificates(driver, &server).await;
    check_obsolete_ciphers(driver, &mut server).await;

    // The restart breaks all pooled connections.
    server.run("ALTER SYSTEM RESET ssl_ciphers;");
    server.restart();
    assert!(unfiltered.by_login("alice").await.unwrap().is_some());
    check_locked_table(&clock, driver, &server).await;
}

/// With only obsolete cipher suites, TLS has to be turned off.
async fn check_obsolete_ciphers(driver: &str, server: &mut SqlServer) {
    server.run(
        "ALTER SYSTEM SET ssl_max_protocol_version = 'TLSv1.2'; ALTER SYSTEM SET ssl_ciphers = 'AES256-SHA256';
         SELECT pg_reload_conf();",
    );
    server.restart();
    let plain = sql_resolver(driver, server.port, &[("conParams", "sslmode=disable")]);
    assert!(plain.by_login("alice").await.unwrap().is_some());
    let error = sql_resolver(driver, server.port, &[]).by_login("alice").await.unwrap_err();
    assert!(error.contains("sslmode=disable"));
}

/// Checks that configuring a CA enables certificate and host name verification.
async fn check_certificates(driver: &str, server: &SqlServer) {
    let other = rcgen::generate_simple_self_signed(["localhost".to_owned()]).unwrap().cert.pem();
    let (own, refused) = (server.certificate.as_str(), Some("certificate was rejected"));
    let cases: [(Pairs<'_>, Option<&str>); 10] = [
        (&[("CACERTIFICATE", own)], None),
        (&[("conParams", "sslmode=require")], None),
        (&[("conParams", "sslmode=verify-full")], refused),
        (&[("CACERTIFICATE", &other)], refused),
        (&[("CACERTIFICATE", own), ("Server", "127.0.0.1")], refused),
        (
            &[
                ("CACERTIFICATE", own),
                ("Server", "127.0.0.1"),
                ("conParams", "charset=utf8&sslmode=verify-ca"),
            ],
            refused,
        ),
        (&[("CACERTIFICATE", own), ("conParams", "sslmode=require")], None),
        (&[("CACERTIFICATE", &other), ("conParams", "sslmode=require")], refused),
        (&[("CACERTIFICATE", own), ("conParams", "sslmode=prefer")], Some("would ignore the CA")),
        (&[("CACERTIFICATE", "x")], Some("certificate")),
    ];
    for (changes, problem) in cases {
        let found = sql_resolver(driver, server.port, changes).by_login("alice").await;
        let case = format!("{driver} {changes:?}: {found:?}");
        match problem {
            None => assert!(found.unwrap().is_some(), "{case}"),
            Some(problem) => assert!(found.unwrap_err().contains(problem), "{case}"),
        }
    }
}

/// With the table locked, a lookup times out within the login timeout. The first one afterwards succeeds.
async fn check_locked_table(clock: &Clock, driver: &str, server: &SqlServer) {
    let resolver = sql_resolver(driver, server.port, &[]);
    let mut tool = server.sql_client().stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
    let mut input = tool.stdin.take().unwrap();
    input.write_all(b"BEGIN; LOCK TABLE \"Users\"; SELECT 'locked';\n").unwrap();
    let mut line = String::new();
    BufReader::new(tool.stdout.take().unwrap()).read_line(&mut line).unwrap();
    let start = Instant::now();
    assert!(
        clock.fast_forward_through(resolver.by_login("alice")).await.unwrap_err().contains("timed out after")
    );
    assert!(start.elapsed() < Duration::from_secs(4), "the lookup took too long on the test clock");
    drop(input);
    tool.wait().unwrap();
    assert!(resolver.by_login("alice").await.unwrap().is_some());
}

#[tokio::test]
#[ignore = "servers: needs MariaDB"]
async fn resolves_mariadb_users() {
    let _clock = Clock::stop();
    let mut server = SqlServer::start(DatabaseKind::MariaDb);
    server.run(&format!("SET sql_mode = 'ANSI_QUOTES'; {USERS}"));
    server.run(
        "CREATE TABLE many (id INT PRIMARY KEY, login VARCHAR(20), KEY (login));
         INSERT INTO many SELECT seq, concat('user', lpad(seq, 6, '0')) FROM seq_0_to_99999;
         CREATE TABLE numbered (id VARCHAR(20), login INT); INSERT INTO numbered VALUES ('A', 0);",
    );
    let driver = "mysql+mysqldb";
    let unfiltered = sql_resolver(driver, server.port, &[]);
    check_users(&unfiltered, "mariadb").await;
    check_large_table(&sql_resolver(driver, server.port, LARGE_TABLE), "mariadb").await;
    // MariaDB considers any non-numeric string equal to 0, and 'a' equal to 'A'.
    let map = r#"{"userid": "id", "username": "login"}"#;
    let numbered = sql_resolver(driver, server.port, &[("Table", "numbered"), ("Map", map), ("Where", "")]);
    assert!(numbered.by_login("0").await.unwrap().is_some());
    assert_eq!(numbered.by_login("alice").await, Ok(None));
    assert_eq!(numbered.find_by_id("a").await, Ok(None));

    server.run(
        "CREATE TABLE spelling (id int, folded varchar(20) COLLATE utf8mb4_general_ci,
            exact varchar(20) COLLATE utf8mb4_bin, bytes varbinary(20));
         INSERT INTO spelling VALUES (1, 'Hans', 'Hans', 'Hans');",
    );
    let columns = [("folded", true), ("exact", false), ("bytes", false)];
    check_case_sensitivity(driver, server.port, &[], &columns).await;

    let cases: [(Pairs<'_>, &str); 4] = [
        (&[("Password", "geheim-falsch")], "Access denied"),
        (&[("Database", "other")], "other"),
        (&[("Table", "userz")], "userz"),
        (&[("Where", "actif = 1")], "actif"),
    ];
    check_config_errors(driver, server.port, &cases).await;
    check_certificates(driver, &server).await;
    server.restart();
    assert!(unfiltered.by_login("alice").await.unwrap().is_some());
}

#[tokio::test]
async fn resolves_sqlite_users() {
    let _clock = Clock::stop();
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("users.db");
    let options = sqlx::sqlite::SqliteConnectOptions::new().filename(&file).create_if_missing(true);
    let mut connection = options.connect().await.unwrap();
    sqlx::raw_sql(USERS).execute(&mut connection).await.unwrap();
    let create_table = "CREATE TABLE spelling (id int, exact text, folded text COLLATE NOCASE);
        INSERT INTO spelling VALUES (1, 'Hans', 'Hans');";
    sqlx::raw_sql(create_table).execute(&mut connection).await.unwrap();
    let file = file.to_str().unwrap();
    let db_params: Pairs<'_> = &[("Database", file), ("Password", "")];
    check_case_sensitivity("sqlite", 0, db_params, &[("exact", false), ("folded", true)]).await;
    let nocase = [db_params, &[("conParams", "collation=nocase")]].concat();
    check_case_sensitivity("sqlite", 0, &nocase, &[("exact", true)]).await;
    check_users(&sql_resolver("sqlite", 0, db_params), "sqlite").await;
    let local_resolver = sql_resolver("sqlite", 0, db_params);
    let before = local_resolver.password_version("alice").await;
    assert_eq!(local_resolver.password_version("alice").await, before);
    sqlx::raw_sql("UPDATE users SET hash = 'x' || hash WHERE login = 'alice'")
        .execute(&mut connection)
        .await
        .unwrap();
    assert_ne!(local_resolver.password_version("alice").await, before);
    check_config_errors(
        "sqlite",
        0,
        &[
            (&[("Database", "/nowhere/users.db")], "/nowhere/users.db: "),
            (&[("Database", "")], "missing parameter Database"),
            (&[("Database", file), ("Table", "userz")], "no such table: userz"),
        ],
    )
    .await;
    // A missing column is reported but not fatal. SQLite itself reports no error, because it treats an unknown quoted
    // name as a string literal.
    let map = r#"{"userid": "id", "username": "login", "email": "e-mail"}"#;
    let incomplete = sql_resolver("sqlite", 0, &[db_params, &[("Map", map)]].concat());
    assert_eq!(incomplete.by_login("alice").await.unwrap().unwrap().attributes.get("email"), None);
    let Answer::ResolverTested(ResolverTest::RowsWithWarning { rows, problem, .. }) = incomplete.test().await
    else {
        panic!("expected a partial result")
    };
    assert_eq!(rows, 7);
    assert!(
        problem.contains("has no column e-mail (email); available columns: id, login, hash"),
        "{problem}"
    );
}

/// At most ten lookups run concurrently. Timeouts of queued lookups must not count against the server.
#[tokio::test]
#[ignore = "servers: needs PostgreSQL"]
async fn queued_lookup_timeouts_do_not_block_the_server() {
    let clock = Clock::stop();
    let server = SqlServer::start(DatabaseKind::Postgres);
    server.run(&format!(
        "{USERS} CREATE TABLE pause (seconds FLOAT); INSERT INTO pause VALUES (0);
         CREATE SEQUENCE asked; GRANT USAGE ON asked TO otp;"
    ));
    // A lookup has two queries. Those after the tenth lookup get no answer while the test runs.
    let sleep = "pg_sleep(seconds * CASE WHEN nextval('asked') > 20 THEN 1000 ELSE 1 END)";
    let slow = format!("(SELECT {sleep} FROM pause) IS NOT NULL");
    let resolver = sql_resolver("postgresql", server.port, &[("Where", &slow)]);
    let answered = async |lookups: usize| {
        let answered = Cell::new(0);
        let ask = async |_| {
            let succeeded = resolver.by_login("alice").await.is_ok();
            answered.set(answered.get() + usize::from(succeeded));
        };
        clock.run_while(|| answered.get() >= 10, join_all((0..lookups).map(ask))).await;
        answered.get()
    };
    // Open the connections while the server is still fast.
    assert_eq!(answered(10).await, 10);
    server.run("UPDATE pause SET seconds = 1.1; ALTER SEQUENCE asked RESTART;");
    assert_eq!(answered(15).await, 10);
    assert_eq!(resolver.connectors.status().blocked_servers, 0);
}

/// Pooled connections go stale after an IP failover, or when a firewall drops them.
#[tokio::test]
#[ignore = "servers: needs PostgreSQL"]
async fn lookups_on_stale_connections_are_retried() {
    let clock = Clock::stop();
    let server = SqlServer::start(DatabaseKind::Postgres);
    server.run(USERS);
    let proxy = FaultyProxy::start(server.port).await;
    let resolver = sql_resolver("postgresql", proxy.port(), &[]);
    let look_up_users = async || {
        let [a, b, c, d] = ["alice", "bob", "carol", "dave"].map(|login| resolver.by_login(login));
        let found = tokio::join!(a, b, c, d);
        <[_; 4]>::from(found).map(|user| user.unwrap().is_some())
    };
    assert_eq!(Box::pin(look_up_users()).await, [true; 4]);
    proxy.drop_connections();
    // A lookup waits 1.2 s for a response on a pooled connection.
    let started = Instant::now();
    let is_waiting = || started.elapsed() < Duration::from_millis(1300);
    assert_eq!(clock.skip_time_while(is_waiting, look_up_users()).await, [true; 4]);
    assert_eq!(resolver.connectors.status().blocked_servers, 0);
}

/// A fallback would let an attacker force plaintext by disturbing the handshake.
#[tokio::test]
async fn a_failed_handshake_does_not_downgrade_to_plaintext() {
    let _clock = Clock::stop();
    // PostgreSQL's answers that agree to TLS and decline it, each followed by garbage.
    for (answer, mode) in [(b"S garbage", "sslmode=prefer"), (b"N garbage", "sslmode=verify-full")] {
        let times = Arc::new(AtomicUsize::new(0));
        let counted = Arc::clone(&times);
        let port = mock_server(move |mut stream| {
            counted.fetch_add(1, Ordering::Relaxed);
            let mut request = [0; 8];
            for part in [&answer[..1], &answer[1..]] {
                let _ = std::io::Read::read(&mut stream, &mut request);
                let _ = stream.write_all(part);
            }
            let _ = std::io::copy(&mut stream, &mut std::io::sink());
        });
        let problem =
            sql_resolver("postgresql", port, &[("conParams", mode)]).by_login("alice").await.unwrap_err();
        assert!(problem.contains("sslmode=disable"), "{problem}");
        assert_eq!(times.load(Ordering::Relaxed), 1, "{mode}");
    }
}

/// As in LinOTP, saving a resolver fails if the server is unreachable, but succeeds if only the table is invalid.
#[tokio::test]
async fn unresponsive_server_is_never_skipped_and_resolver_fails_to_load() {
    let clock = Clock::stop();
    let unresponsive = UnresponsiveServer::new();
    let test_resolver = sql_resolver("mysql", unresponsive.port(), &[("Server", "127.0.0.1")]);
    let problem = clock.fast_forward_through(test_resolver.by_login("alice")).await.unwrap_err();
    assert!(problem.contains("timed out after"), "{problem}");
    assert!(unresponsive.was_contacted());
    assert_eq!(test_resolver.connectors.status().blocked_servers, 1);
    assert!(clock.fast_forward_through(test_resolver.by_login("alice")).await.is_err());
    assert!(unresponsive.was_contacted());
    let load = Question::LoadResolver { resolver: test_resolver.resolver.clone() };
    assert!(matches!(clock.fast_forward_through(test_resolver.ask(&load)).await, Answer::ResolverFailed(_)));
    assert!(unresponsive.was_contacted());
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("empty.db");
    std::fs::write(&file, "").unwrap();
    let empty = sql_resolver("sqlite", 0, &[("Database", file.to_str().unwrap())]);
    let load = Question::LoadResolver { resolver: empty.resolver.clone() };
    assert_eq!(empty.ask(&load).await, Answer::Loaded);
}

#[tokio::test]
async fn malformed_responses_fail_cleanly() {
    let _clock = Clock::stop();
    let answers: [&[u8]; 8] = [
        b"HTTP/1.1 400 Bad Request\r\n\r\n",
        b"",
        b"N",
        b"S\x16\x03\x01",
        &[0; 64],
        &[0xff; 64],
        // PostgreSQL: no TLS, then an authentication message with an impossibly short length.
        b"NR\x00\x00\x00\x01\x00\x00\x00\x00",
        // MySQL: a truncated greeting.
        b"\x05\x00\x00\x00\x0a11.8",
    ];
    for answer in answers {
        let port = mock_server(move |mut stream| {
            let _ = stream.write_all(answer);
        });
        for driver in ["postgresql", "mysql"] {
            let resolver = sql_resolver(driver, port, &[]);
            let problem = resolver.by_login("alice").await.unwrap_err();
            assert!(problem.contains("localhost"), "{driver} {answer:?}: {problem}");
            assert!(matches!(resolver.test().await, Answer::ResolverFailed(_)), "{driver} {answer:?}");
        }
    }
}

#[tokio::test]
async fn a_mapped_column_disables_accounts() {
    let _clock = Clock::stop();
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("users.db");
    let options = sqlx::sqlite::SqliteConnectOptions::new().filename(&file).create_if_missing(true);
    sqlx::raw_sql(USERS).execute(&mut options.connect().await.unwrap()).await.unwrap();
    for (field, column, login, expected) in [
        ("account_enabled", "active", "alice", Some(false)),
        ("account_enabled", "active", "gone", Some(true)),
        ("account_enabled", "salt", "bob", Some(true)),
        ("account_disabled", "active", "alice", Some(true)),
        ("account_disabled", "salt", "bob", Some(false)),
        ("account_disabled", "misspelled", "alice", None),
    ] {
        let map = format!(r#"{{"userid": "id", "username": "login", "{field}": "{column}"}}"#);
        let parameters =
            [("Database", file.to_str().unwrap()), ("Password", ""), ("Where", ""), ("Map", &map)];
        let user = sql_resolver("sqlite", 0, &parameters).by_login(login).await;
        assert_eq!(user.ok().map(|user| user.unwrap().account.is_disabled), expected, "{map} {login}");
    }
}
