//! SMPP delivery to an independent SMSC implementation, the Python library `smpp34`.

use std::io::{BufRead as _, BufReader};
use std::process::{ChildStdout, Command, Stdio};

use serde_json::{Value, json};
use tessera_core::message::template::{MessageBody, SmsText};
use tessera_core::record::Channel;
use tessera_test_ports::free_ports;

use super::clock::Clock;
use super::message::{OTP, deliver, provider, run_provider_test};
use super::support::ServerProcess;

const SMSC_SCRIPT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/it/smsc.py");

/// An SMSC process that prints each message it receives.
struct Smsc {
    _process: ServerProcess,
    output: BufReader<ChildStdout>,
    port: u16,
}

impl Smsc {
    /// Starts the SMSC. `TESSERA_PYTHON` selects a Python interpreter with `smpp34` installed.
    fn start() -> Self {
        let python = std::env::var_os("TESSERA_PYTHON").unwrap_or_else(|| "python3".into());
        let found = Command::new(&python).args(["-c", "import smpp34"]).stderr(Stdio::null()).status();
        assert!(
            found.is_ok_and(|status| status.success()),
            "the Python library smpp34 is not installed; `./test servers` installs it"
        );
        let port = free_ports(1);
        let mut command = Command::new(&python);
        command.env("PYTHONPATH", concat!(env!("CARGO_MANIFEST_DIR"), "/../cli/tests"));
        command.args([SMSC_SCRIPT, &port.to_string()]).stdout(Stdio::piped());
        let mut process = ServerProcess::listen(&mut command, port);
        Self { output: process.output(), _process: process, port }
    }

    fn message(&mut self) -> Value {
        let mut line = String::new();
        assert!(self.output.read_line(&mut line).unwrap() > 0, "the SMS centre has exited");
        serde_json::from_str(&line).unwrap()
    }
}

#[tokio::test]
#[ignore = "servers: needs the Python library smpp34"]
async fn smsc_accepts_short_and_long_messages() {
    let _clock = Clock::stop();
    let mut smsc = Smsc::start();
    let mut config = json!({
        "server": "127.0.0.1", "port": smsc.port, "system_id": "otp", "password": "geheim", "source_addr": "4930",
        "MSISDN": true,
    });
    let send = async |config: &Value, to: &str, text: &str| {
        let gateway = provider(Channel::Sms, "A", "SMPPSMSProvider", config);
        deliver(Channel::Sms, vec![gateway], to, MessageBody::Sms(SmsText::new(text))).await
    };
    assert_eq!(run_provider_test(Channel::Sms, "SMPPSMSProvider", &config).await, Ok(()));
    assert_eq!(send(&config, "+49 170 111", "Grüße <otp>").await, Ok(()));
    let expected = json!({
        "from": "4930", "to": "+49170111", "esm_class": 0, "data_coding": 3, "header": "", "bytes": 12,
        "text": format!("Grüße {OTP}"),
    });
    assert_eq!(smsc.message(), expected);
    // Characters outside ISO 8859-1.
    let others = format!("Ваш код: {OTP} – „Łódź“ 5 €");
    assert_eq!(send(&config, "1", &others.replace(OTP, "<otp>")).await, Ok(()));
    let message = smsc.message();
    assert_eq!((&message["text"], &message["data_coding"]), (&json!(others), &json!(8)));

    // An SMS holds 140 bytes, or 134 with a segment header (3GPP TS 23.040). Characters must not be split.
    let (latin, others) = ("x".repeat(155), format!("{}😀{}", "я".repeat(60), "я".repeat(20)));
    for (text, lengths) in [(latin, [6 + 134, 6 + 27]), (others, [6 + 132, 6 + 44])] {
        assert_eq!(send(&config, "1", &format!("<otp>{text}")).await, Ok(()));
        let parts = [smsc.message(), smsc.message()];
        assert_eq!(parts.each_ref().map(|part| part["bytes"].as_u64().unwrap()), lengths);
        let headers = parts.each_ref().map(|part| part["header"].as_str().unwrap());
        let reference = &headers[0][6..8];
        assert_eq!(headers, ["01", "02"].map(|number| format!("050003{reference}02{number}")));
        let full_text: String = parts.iter().map(|part| part["text"].as_str().unwrap()).collect();
        assert_eq!((full_text, &parts[0]["esm_class"]), (format!("{OTP}{text}"), &json!(0x40)));
    }

    let error = send(&config, "0", "<otp>").await.unwrap_err();
    assert!(error.contains("rejected the message (status 0xb)") && !error.contains(OTP), "{error}");
    config["port"] = json!(free_ports(1));
    let error = send(&config, "1", "<otp>").await.unwrap_err();
    assert!(error.starts_with("no sms provider is reachable: A: "), "{error}");
}
