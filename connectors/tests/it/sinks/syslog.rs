//! Real syslog servers, with their default input settings, parse every event type.

use std::fs;
use std::process::Command;
use std::time::{Duration, Instant};

use futures::future::join_all;
use serde_json::{Value, json};
use tempfile::TempDir;
use tessera_core::audit::event_type;
use tessera_core::record::{SinkFormat, SinkFraming, SinkV1};
use tessera_test_ports::free_ports;

use super::{NOW, client, login, sink};
use crate::support::{ServerProcess, TEST_TIMEOUT, require_program};

const FORGERY: &str = "zoë\r\n<86>1 - - tessera - login.success - a=b\n";
const FORGERY_IN_CEF: &str = r" duser=zoë\r\n<86>1 - - tessera - login.success - a\=b\n";
const FORMATS: [SinkFormat; 2] = [SinkFormat::Json, SinkFormat::Cef];

/// A server that writes the facility, severity, program, message ID and text of each record to a file.
struct Receiver {
    _process: ServerProcess,
    directory: TempDir,
    url: String,
}

impl Receiver {
    fn rsyslog(module: &str) -> Self {
        require_program("test-rsyslogd", "-v");
        let (directory, port) = (tempfile::tempdir().unwrap(), free_ports(1));
        let path = directory.path().display();
        let config = format!(
            r#"module(load="{module}")
            input(type="{module}" address="127.0.0.1" port="{port}" ruleset="events")
            template(name="line" type="string" string="%syslogfacility-text%|%syslogseverity-text%|%app-name%|%msgid%|%msg%\n")
            ruleset(name="events") {{ action(type="omfile" file="{path}/records" template="line") }}"#
        );
        Self::start(Command::new("test-rsyslogd").args(["-n", "-iNONE"]), &config, directory, port)
    }

    fn syslog_ng(driver: &str, options: &str) -> Self {
        require_program("syslog-ng", "--version");
        let (directory, port) = (tempfile::tempdir().unwrap(), free_ports(1));
        let path = directory.path().display();
        let config = format!(
            r#"@version: current
            log {{
                source {{ {driver}(ip("127.0.0.1") port({port}) {options}); }};
                destination {{ file("{path}/records" template("$FACILITY|$LEVEL|$PROGRAM|$MSGID|$MSG\n")); }};
            }};"#
        );
        let files = ["persist-file", "pidfile", "control"].map(|name| format!("--{name}={path}/{name}"));
        Self::start(
            Command::new("syslog-ng").args(["--foreground", "--stderr", "--no-caps"]).args(files),
            &config,
            directory,
            port,
        )
    }

    fn start(command: &mut Command, config: &str, directory: TempDir, port: u16) -> Self {
        let file = directory.path().join("config");
        fs::write(&file, config).unwrap();
        let process = ServerProcess::listen(command.arg("-f").arg(file), port);
        Self { _process: process, directory, url: format!("tcp://127.0.0.1:{port}") }
    }

    async fn records(&self, count: usize) -> Vec<String> {
        let started = Instant::now();
        loop {
            let text = fs::read_to_string(self.directory.path().join("records")).unwrap_or_default();
            let records: Vec<_> = text.lines().map(str::to_owned).collect();
            if text.ends_with('\n') && records.len() >= count {
                assert_eq!(records.len(), count);
                return records;
            }
            assert!(started.elapsed() < TEST_TIMEOUT, "records are missing: {text}");
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
    }

    /// `header` returns what precedes an event of the given type, after the facility and severity.
    async fn check_every_type(self, format: SinkFormat, framing: SinkFraming, header: fn(&str) -> String) {
        // This makes each event nearly as long as an event can be.
        let user = format!("{FORGERY}{}", "x".repeat(7000));
        let mut events = Vec::new();
        for (&kind, sequence) in event_type::ALL.iter().zip(1..) {
            let mut event = login(sequence, &user);
            event.kind = kind;
            events.push(event);
        }
        let mut client = client(&SinkV1 { syslog: framing.into(), ..sink(&self.url, format) });
        client.send(&events, NOW).await.unwrap();
        client.close().await.unwrap();
        for (record, event) in self.records(events.len()).await.iter().zip(&events) {
            let code = event.kind.code;
            let prefix = format!("authpriv|{}|{}", event.kind.severity.name(), header(code));
            let text = record.strip_prefix(&prefix).unwrap_or_else(|| panic!("expected {prefix}: {record}"));
            if format == SinkFormat::Json {
                let parsed: Value = serde_json::from_str(text).unwrap();
                assert_eq!(json!([parsed.get("type"), parsed.pointer("/data/user")]), json!([code, user]));
            } else {
                assert!(text.starts_with(&format!("CEF:0|Tessera|Tessera|1|{code}|")), "{text}");
                assert!(text.contains(FORGERY_IN_CEF) && text.ends_with("x dvchost=otp1"), "{text}");
            }
        }
    }
}

#[tokio::test]
#[ignore = "servers: needs rsyslog and syslog-ng"]
async fn every_event_type_is_parsed() {
    let parsed = |code: &str| format!("tessera|{code}|");
    let without_id = |_: &str| "tessera||".to_owned();
    let checks = FORMATS.map(|format| {
        [
            Receiver::rsyslog("imtcp").check_every_type(format, SinkFraming::Newline, parsed),
            Receiver::rsyslog("imptcp").check_every_type(format, SinkFraming::Newline, parsed),
            Receiver::syslog_ng("syslog", "").check_every_type(format, SinkFraming::OctetCounting, parsed),
            Receiver::syslog_ng("network", "flags(syslog-protocol)").check_every_type(
                format,
                SinkFraming::Newline,
                parsed,
            ),
            Receiver::syslog_ng("network", "").check_every_type(format, SinkFraming::Bsd, without_id),
        ]
    });
    join_all(checks.into_iter().flatten()).await;
}

#[tokio::test]
#[ignore = "servers: needs syslog-ng"]
async fn newlines_fail_at_a_server_that_counts_octets() {
    let receiver = Receiver::syslog_ng("syslog", "");
    let mut client =
        client(&SinkV1 { syslog: SinkFraming::Newline.into(), ..sink(&receiver.url, SinkFormat::Json) });
    client.send(&[login(1, "alice")], NOW).await.unwrap();
    let error = client.close().await.unwrap_err().to_string();
    assert!(error.contains("another framing"), "{error}");
}
