//! Runs private PostgreSQL and MariaDB servers for the duration of a test.

use std::fs::{self, Permissions};
use std::io::Write as _;
use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _, chown};
use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::Instant;

use tempfile::TempDir;
use tessera_test_ports::free_ports;

use super::support::{TEST_TIMEOUT, require_program};

/// UID of `nobody`. PostgreSQL refuses to run as root, so it uses this UID when the tests run as root.
pub(crate) const NOBODY: u32 = 65534;

/// The database credentials that the resolvers use. The password contains characters that need URL escaping.
pub(crate) const ACCOUNT: (&str, &str) = ("otp", "p@ss:wo/rd");
pub(crate) const DATABASE: &str = "staff";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum DatabaseKind {
    Postgres,
    MariaDb,
}

pub(crate) struct SqlServer {
    kind: DatabaseKind,
    process: Child,
    pub(crate) port: u16,
    /// The self-signed certificate for `localhost`, in PEM.
    pub(crate) certificate: String,
    dir: TempDir,
}

impl Drop for SqlServer {
    fn drop(&mut self) {
        self.stop();
    }
}

/// Locates a PostgreSQL binary. Debian does not put them on the search path.
fn postgres_program_path(program: &str) -> PathBuf {
    let versions = fs::read_dir("/usr/lib/postgresql").into_iter().flatten().flatten();
    let programs = versions.map(|version| version.path().join("bin").join(program));
    programs.filter(|path| path.exists()).max().unwrap_or_else(|| PathBuf::from(program))
}

pub(crate) fn is_root() -> bool {
    fs::metadata("/proc/self").unwrap().uid() == 0
}

/// Builds a command that runs a PostgreSQL binary as a non-root user.
fn non_root_postgres_command(program: &str) -> Command {
    let mut command = Command::new(postgres_program_path(program));
    if is_root() {
        command.uid(NOBODY).gid(NOBODY).current_dir("/");
    }
    command
}

/// Runs a command and returns its stdout, or its stderr if it fails.
fn run(mut command: Command, input: &str) -> Result<String, String> {
    command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut child = command.spawn().unwrap();
    // The command may exit without reading all of its input.
    let _ = child.stdin.take().unwrap().write_all(input.as_bytes());
    let output = child.wait_with_output().unwrap();
    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
    if output.status.success() { Ok(text(&output.stdout)) } else { Err(text(&output.stderr)) }
}

impl SqlServer {
    /// Starts a server with TLS and an empty database. The account can read any tables that are created later.
    pub(crate) fn start(kind: DatabaseKind) -> Self {
        match kind {
            DatabaseKind::Postgres => {
                require_program(&postgres_program_path("initdb").to_string_lossy(), "--version");
            }
            DatabaseKind::MariaDb => require_program("mariadbd", "--version"),
        }
        let dir = tempfile::tempdir().unwrap();
        let key = rcgen::KeyPair::generate().unwrap();
        let names = ["localhost".to_owned()];
        let certificate = rcgen::CertificateParams::new(names).unwrap().self_signed(&key).unwrap().pem();
        for (name, text) in [("tls.crt", certificate.as_str()), ("tls.key", &key.serialize_pem())] {
            let path = dir.path().join(name);
            fs::write(&path, text).unwrap();
            fs::set_permissions(&path, Permissions::from_mode(0o600)).unwrap();
            if kind == DatabaseKind::Postgres && is_root() {
                chown(&path, Some(NOBODY), Some(NOBODY)).unwrap();
                chown(dir.path(), Some(NOBODY), Some(NOBODY)).unwrap();
            }
        }
        init_data_dir(kind, &dir.path().join("db"));
        let port = free_ports(1);
        let process = launch(kind, dir.path(), port, &[]);
        let (name, password) = ACCOUNT;
        let sql = match kind {
            DatabaseKind::Postgres => format!(
                "CREATE ROLE {name} LOGIN PASSWORD '{password}';\nCREATE DATABASE {DATABASE};\n\\connect {DATABASE}\n\
                 ALTER DEFAULT PRIVILEGES GRANT SELECT ON TABLES TO {name};"
            ),
            DatabaseKind::MariaDb => format!(
                "CREATE USER {name} IDENTIFIED BY '{password}'; CREATE DATABASE {DATABASE};\
                 GRANT SELECT ON {DATABASE}.* TO {name};"
            ),
        };
        run(sql_client(kind, dir.path(), port, ""), &sql).unwrap();
        Self { kind, process, port, certificate, dir }
    }

    /// Stops the server immediately. PostgreSQL gets SIGQUIT, because SIGKILL would leak shared memory.
    fn stop(&mut self) {
        let signalled = self.kind == DatabaseKind::Postgres
            && Command::new("kill").args(["-QUIT", &self.process.id().to_string()]).status().is_ok();
        if !signalled {
            let _ = self.process.kill();
        }
        let _ = self.process.wait();
    }

    /// Restarts the server on the same port.
    pub(crate) fn restart(&mut self) {
        self.restart_with(&[]);
    }

    /// Like [`Self::restart`], with additional options.
    pub(crate) fn restart_with(&mut self, options: &[&str]) {
        self.stop();
        self.process = launch(self.kind, self.dir.path(), self.port, options);
    }

    /// Runs statements as the database superuser and returns the output.
    pub(crate) fn run(&self, sql: &str) -> String {
        run(self.sql_client(), sql).unwrap()
    }

    /// Returns the database's command-line client, which reads statements from standard input.
    pub(crate) fn sql_client(&self) -> Command {
        sql_client(self.kind, self.dir.path(), self.port, DATABASE)
    }
}

fn init_data_dir(kind: DatabaseKind, dir: &Path) {
    let mut command = match kind {
        DatabaseKind::Postgres => non_root_postgres_command("initdb"),
        DatabaseKind::MariaDb => Command::new("mariadb-install-db"),
    };
    match kind {
        DatabaseKind::Postgres => command
            .args(["--no-sync", "--encoding=UTF8", "--locale=C.UTF-8", "--username=root"])
            .args(["--auth-local=trust", "--auth-host=scram-sha-256", "--pgdata"])
            .arg(dir),
        DatabaseKind::MariaDb => command
            .args(["--no-defaults", "--skip-test-db", "--auth-root-authentication-method=normal"])
            .args(["--user=root", &format!("--datadir={}", dir.display())]),
    };
    run(command, "").unwrap();
}

fn launch(kind: DatabaseKind, dir: &Path, port: u16, options: &[&str]) -> Child {
    let path = |name: &str| dir.join(name).display().to_string();
    let port_text = port.to_string();
    let mut command = match kind {
        DatabaseKind::Postgres => non_root_postgres_command("postgres"),
        DatabaseKind::MariaDb => Command::new("mariadbd"),
    };
    match kind {
        DatabaseKind::Postgres => command
            .args(["-D", &path("db"), "-h", "127.0.0.1", "-p", &port_text, "-k", &path(""), "-F", "-l"])
            .args(["-c", &format!("ssl_cert_file={}", path("tls.crt"))])
            .args(["-c", &format!("ssl_key_file={}", path("tls.key"))]),
        DatabaseKind::MariaDb => command
            .args(["--no-defaults", "--user=root", "--bind-address=127.0.0.1", "--skip-name-resolve"])
            .args([format!("--datadir={}", path("db")), format!("--socket={}", path("socket"))])
            .args([format!("--ssl-cert={}", path("tls.crt")), format!("--ssl-key={}", path("tls.key"))])
            .arg(format!("--port={port}")),
    };
    command.args(options).stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
    let mut process = command.spawn().unwrap();
    let start = Instant::now();
    while run(sql_client(kind, dir, port, ""), "SELECT 1;").is_err() {
        assert_eq!(process.try_wait().unwrap(), None, "{kind:?} has exited");
        assert!(start.elapsed() < TEST_TIMEOUT, "{kind:?} is not responding");
    }
    process
}

fn sql_client(kind: DatabaseKind, dir: &Path, port: u16, database: &str) -> Command {
    let mut tool = match kind {
        DatabaseKind::Postgres => Command::new(postgres_program_path("psql")),
        DatabaseKind::MariaDb => Command::new("mariadb"),
    };
    match kind {
        DatabaseKind::Postgres => tool
            .args(["-X", "-q", "-A", "-t", "-v", "ON_ERROR_STOP=1", "-U", "root", "-p", &port.to_string()])
            .args(["-d", if database.is_empty() { "postgres" } else { database }, "-h"])
            .arg(dir),
        DatabaseKind::MariaDb => tool
            .args([
                "--no-defaults",
                "--batch",
                "--skip-column-names",
                "--unbuffered",
                "--user=root",
                "--skip-ssl",
            ])
            .arg(format!("--socket={}", dir.join("socket").display()))
            .arg(database),
    };
    tool
}
