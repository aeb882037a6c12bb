//! Runs a private Samba domain controller that serves only LDAP. Its port is fixed, so it needs root, and takes a loopback
//! address of its own.

use std::fs;
use std::net::TcpStream;
use std::process::{Child, Command, Stdio};
use std::time::Instant;

use tessera_test_ports::free_ports;

use super::sql_server::is_root;
use super::support::{TEST_TIMEOUT, require_program};

pub(crate) const BASE: &str = "DC=ad,DC=example,DC=com";
pub(crate) const ACCOUNT: (&str, &str) = ("Administrator@ad.example.com", "Correct-Horse!");

pub(crate) struct Samba {
    process: Child,
    pub(crate) uri: String,
    dir: tempfile::TempDir,
}

fn as_root(program: &str) -> Command {
    let mut command = Command::new(if is_root() { "env" } else { "sudo" });
    command.arg(program);
    command
}

fn run(command: &mut Command) {
    let output = command.output().unwrap();
    assert!(output.status.success(), "{command:?}: {}", String::from_utf8_lossy(&output.stderr));
}

impl Samba {
    /// Provisions a domain and adds these entries, which may have an `objectGUID`.
    pub(crate) fn start(ldif: &str) -> Self {
        require_program("samba-tool", "--version");
        let dir = tempfile::tempdir().unwrap();
        let path = |name: &str| dir.path().join(name).display().to_string();
        let [high, low] = free_ports(1).to_be_bytes();
        let address = format!("127.1.{high}.{low}");
        let own_directories =
            ["pid directory", "ncalrpc dir", "winbindd socket directory", "ntp signd socket directory"]
                .map(|name| format!("--option={name}={}", path(&name.replace(' ', "_"))));
        let options = [
            &format!("interfaces={address}/8"),
            "bind interfaces only=yes",
            "server services=ldap",
            "tls enabled=no",
            "ldap server require strong auth=no",
            &format!("log file={}", path("log")),
        ]
        .map(|option| format!("--option={option}"));
        let configuration = format!("--configfile={}", path("smb.conf"));
        fs::write(path("smb.conf"), "").unwrap();
        fs::write(path("entries.ldif"), ldif).unwrap();
        run(as_root("samba-tool")
            .args(["domain", "provision", "--realm=ad.example.com", "--domain=CORP", "--host-name=dc1"])
            .args(["--dns-backend=NONE", &format!("--adminpass={}", ACCOUNT.1), &configuration])
            .arg(format!("--targetdir={}", path("")))
            .args(options.iter().chain(&own_directories)));
        let configuration = format!("--configfile={}", path("etc/smb.conf"));
        run(as_root("ldbadd").args([
            "--relax",
            &configuration,
            "-H",
            &path("private/sam.ldb"),
            &path("entries.ldif"),
        ]));
        let mut command = as_root("/usr/sbin/samba");
        command
            .args(["--interactive", "--model=single", &configuration])
            .args(options.iter().chain(&own_directories));
        let process = command.stdin(Stdio::piped()).spawn().unwrap();
        let (mut samba, started) = (Self { process, uri: format!("ldap://{address}"), dir }, Instant::now());
        while TcpStream::connect((address.as_str(), 389)).is_err() {
            assert_eq!(samba.process.try_wait().unwrap(), None, "Samba has exited");
            assert!(started.elapsed() < TEST_TIMEOUT, "Samba is not listening");
            std::thread::yield_now();
        }
        samba
    }
}

impl Drop for Samba {
    fn drop(&mut self) {
        // This closes Samba's standard input, upon which it exits.
        let _ = self.process.wait();
        let _ = as_root("rm").arg("-r").arg(self.dir.path()).status();
    }
}
