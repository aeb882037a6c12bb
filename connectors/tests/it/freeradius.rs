//! Runs a real FreeRADIUS server for the duration of a test. Also used by the CLI tests.

use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

pub(crate) const SECRET: &str = "geheim$1#x";
/// The password of user `hans`.
pub(crate) const PASSWORD: &str = "correct horse battery staple!";
/// The OTP of user `max`.
pub(crate) const OTP: &str = "287082";
/// A server that is not listening after this long is considered hung.
const TEST_TIMEOUT: Duration = Duration::from_secs(120);

/// `hans` has a password for NAS `otp`, and `max` has an OTP. `eva` always gets a challenge, whose answer is 4711.
fn configuration(dir: &Path, port: u16) -> String {
    format!(
        r#"
prefix = /usr
logdir = {dir}
run_dir = {dir}
db_dir = {dir}
libdir = /usr/lib/freeradius
pidfile = {dir}/radiusd.pid
security {{
    reject_delay = 1
}}
client loopback {{
    ipaddr = 127.0.0.1
    secret = "{SECRET}"
    require_message_authenticator = yes
}}
modules {{
    pap {{
    }}
}}
server default {{
    listen {{
        type = auth
        ipaddr = 127.0.0.1
        port = {port}
    }}
    authorize {{
        if (&User-Name == "hans" && &NAS-Identifier == "otp") {{
            update control {{
                &Cleartext-Password := "{PASSWORD}"
            }}
        }}
        elsif (&User-Name == "max") {{
            update control {{
                &Cleartext-Password := "{OTP}"
            }}
        }}
        elsif (&User-Name == "eva" && &State == 0x616263) {{
            update control {{
                &Cleartext-Password := "4711"
            }}
        }}
        elsif (&User-Name == "eva") {{
            update reply {{
                &State := 0x616263
                &Reply-Message := "Enter code"
            }}
            update control {{
                &Response-Packet-Type := Access-Challenge
                &Auth-Type := Accept
            }}
        }}
        pap
    }}
    authenticate {{
        Auth-Type PAP {{
            pap
        }}
    }}
}}
"#,
        dir = dir.display()
    )
}

/// A FreeRADIUS server that is stopped on drop.
pub(crate) struct FreeRadius {
    process: Child,
    pub(crate) port: u16,
    _dir: tempfile::TempDir,
}

impl Drop for FreeRadius {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

/// Returns the name of the FreeRADIUS binary. Fails the test if it is not installed.
pub(crate) fn find_freeradius_binary() -> Option<&'static str> {
    let found = ["freeradius", "radiusd"].into_iter().find(|name| {
        Command::new(name).arg("-v").stdout(Stdio::null()).stderr(Stdio::null()).status().is_ok()
    });
    assert!(found.is_some(), "FreeRADIUS is not installed; `./test servers` installs it");
    found
}

impl FreeRadius {
    /// Starts a server on a free port and waits until it is listening.
    pub(crate) fn start(program: &str) -> Self {
        let dir = tempfile::tempdir().unwrap();
        let port = tessera_test_ports::free_ports(1);
        std::fs::write(dir.path().join("radiusd.conf"), configuration(dir.path(), port)).unwrap();
        let process = Command::new(program)
            .args(["-f", "-n", "radiusd", "-l", "stdout", "-d"])
            .arg(dir.path())
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .spawn()
            .unwrap();
        let mut server = Self { process, port, _dir: dir };
        let start = Instant::now();
        while !is_port_in_use(port) {
            assert_eq!(server.process.try_wait().unwrap(), None, "FreeRADIUS has exited");
            assert!(start.elapsed() < TEST_TIMEOUT, "FreeRADIUS is not listening");
            std::thread::yield_now();
        }
        server
    }
}

/// Returns true if the UDP port is in use. Avoids a trial bind, which could steal the port from the server.
fn is_port_in_use(port: u16) -> bool {
    let sockets = std::fs::read_to_string("/proc/net/udp").unwrap();
    let end = format!(":{port:04X}");
    sockets.lines().any(|line| line.split_whitespace().nth(1).is_some_and(|local| local.ends_with(&end)))
}
