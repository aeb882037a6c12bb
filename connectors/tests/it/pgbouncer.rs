//! Tests the SQL resolver against PostgreSQL behind `PgBouncer`.

use std::fs;
use std::process::{Command, Stdio};

use tessera_test_ports::free_ports;

use super::clock::Clock;
use super::sql::{USERS, sql_resolver};
use super::sql_server::{ACCOUNT, DATABASE, DatabaseKind, NOBODY, SqlServer, is_root};
use super::support::{ServerProcess, require_program};

struct PgBouncer {
    _process: ServerProcess,
    port: u16,
    _dir: tempfile::TempDir,
}

impl PgBouncer {
    /// Starts `PgBouncer` in the given pool mode, with two server connections.
    fn start(server: &SqlServer, mode: &str) -> Self {
        require_program("pgbouncer", "--version");
        let (dir, port) = (tempfile::tempdir().unwrap(), free_ports(1));
        let (name, password) = ACCOUNT;
        let users = dir.path().join("users");
        fs::write(&users, format!("\"{name}\" \"{password}\"\n")).unwrap();
        let configuration = dir.path().join("pgbouncer.ini");
        let text = format!(
            "[databases]\n{DATABASE} = host=127.0.0.1 port={}\n[pgbouncer]\nlisten_addr = 127.0.0.1\nlisten_port = {port}\n\
             unix_socket_dir =\nauth_type = scram-sha-256\nauth_file = {}\npool_mode = {mode}\ndefault_pool_size = 2\n",
            server.port,
            users.display(),
        );
        fs::write(&configuration, text).unwrap();
        let mut command = Command::new("pgbouncer");
        // PgBouncer refuses to run as root.
        if is_root() {
            for path in [dir.path(), &users, &configuration] {
                std::os::unix::fs::chown(path, Some(NOBODY), Some(NOBODY)).unwrap();
            }
            command.args(["--user", "nobody"]);
        }
        command.arg("--quiet").arg(&configuration).stderr(Stdio::null());
        let process = ServerProcess::listen(&mut command, port);
        Self { _process: process, port, _dir: dir }
    }
}

/// Several nodes share a few server connections, so their prepared statements could collide.
#[tokio::test]
#[ignore = "servers: needs PostgreSQL and PgBouncer"]
async fn users_are_found_through_pgbouncer() {
    let _clock = Clock::stop();
    let server = SqlServer::start(DatabaseKind::Postgres);
    server.run(USERS);
    // Session mode pins a server connection to each client, so a single node uses up both connections.
    for (mode, nodes) in [("session", 1), ("transaction", 3)] {
        let pool = PgBouncer::start(&server, mode);
        let nodes: Vec<_> = (0..nodes).map(|_| sql_resolver("postgresql", pool.port, &[])).collect();
        for _ in 0..3 {
            for node in &nodes {
                let (alice, bob) = tokio::join!(node.by_login("alice"), node.find_by_id("2"));
                assert_eq!(alice.unwrap().unwrap().user_id.as_str(), "1", "{mode}");
                assert_eq!(bob.unwrap().unwrap().login, "bob", "{mode}");
                assert_eq!(node.accepts("alice", "password").await, Ok(true), "{mode}");
                assert_eq!(node.find_by_id("x").await, Ok(None), "{mode}: an error ends the transaction");
            }
        }
    }
}
