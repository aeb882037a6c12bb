//! Checks our e-mails against a minimal SMTP server (RFC 5321) and Python's `email` parser.

use std::cell::OnceCell;
use std::collections::BTreeMap;
use std::io::Write as _;
use std::process::{Command, Stdio};

use serde_json::{Value, json};
use tessera_core::message::template::{MailText, MessageBody};
use tessera_core::record::Channel;
use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufStream};
use tokio::net::TcpListener;
use tokio::task::JoinHandle;

use super::clock::Clock;
use super::message::{OTP, deliver, provider, run_provider_test};
use super::support::{assert_fails, mock_server, require_program};

pub(crate) struct ReceivedMail {
    helo_name: String,
    recipient: String,
    pub(crate) source: String,
}

/// Starts a server that accepts one e-mail. It offers no extensions, so all input must be ASCII.
pub(crate) async fn server() -> (u16, JoinHandle<ReceivedMail>) {
    start_mock_smtp_server(("RCPT", "250 yes"), true).await
}

/// Starts a server that replies to `command` with `response`, and optionally never replies to QUIT.
pub(crate) async fn start_mock_smtp_server(
    (command, response): (&'static str, &'static str),
    answers_quit: bool,
) -> (u16, JoinHandle<ReceivedMail>) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let port = listener.local_addr().unwrap().port();
    let task = tokio::spawn(async move {
        let mut stream = BufStream::new(listener.accept().await.unwrap().0);
        let mut received =
            ReceivedMail { helo_name: String::new(), recipient: String::new(), source: String::new() };
        let mut reply = "220 ready";
        loop {
            stream.write_all(format!("{reply}\r\n").as_bytes()).await.unwrap();
            stream.flush().await.unwrap();
            let mut line = String::new();
            stream.read_line(&mut line).await.unwrap();
            reply = if line.starts_with(command) { response } else { "250 yes" };
            match line.split_whitespace().next().unwrap_or_default() {
                "EHLO" => received.helo_name = line,
                "RCPT" => received.recipient = line,
                "DATA" => {
                    stream.write_all(b"354 go on\r\n").await.unwrap();
                    stream.flush().await.unwrap();
                    while !received.source.ends_with("\r\n.\r\n") {
                        assert!(stream.read_line(&mut received.source).await.unwrap() > 0);
                    }
                }
                "QUIT" if answers_quit => reply = "221 bye",
                "QUIT" => std::future::pending().await,
                "" => return received,
                _ => {}
            }
        }
    });
    (port, task)
}

const PARSER_SCRIPT: &str = r"
import email, email.policy, json, sys
mail = email.message_from_binary_file(sys.stdin.buffer, policy=email.policy.default)
people = lambda name: [[person.display_name, person.addr_spec] for person in mail[name].addresses]
print(json.dumps({
    'from': people('From'), 'to': people('To'), 'subject': mail['Subject'], 'id': mail['Message-ID'],
    'version': mail['MIME-Version'], 'type': mail.get_content_type(), 'text': mail.get_content().strip(),
}))";

/// Parses an e-mail with Python.
fn read(source: &str) -> Value {
    require_program("python3", "--version");
    let mut reader = Command::new("python3")
        .args(["-c", PARSER_SCRIPT])
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .unwrap();
    reader.stdin.take().unwrap().write_all(source.trim_end_matches(".\r\n").as_bytes()).unwrap();
    serde_json::from_slice(&reader.wait_with_output().unwrap().stdout).unwrap()
}

/// Sends e-mails with non-ASCII text in every field. Returns each received e-mail together with the result expected
/// from parsing it.
async fn send_international_mails() -> Vec<(ReceivedMail, Value)> {
    let mut mails = Vec::new();
    let subject =
        "Ihr Einmalkennwort für das Bürgerportal der Städtischen Kliniken Köln, gültig für fünf Minuten";
    let text = MailText {
        subject: Some(subject.into()),
        body: Some("Grüße ".into()),
        attributes: BTreeMap::from([("surname".to_owned(), "Müller".to_owned())]),
    };
    for (template, kind, content) in [
        (json!(null), "text/plain", format!("Grüße {OTP}")),
        (json!("${surname}: ${otp}"), "text/plain", format!("Müller: {OTP}")),
        (
            json!(
                "From: ${From}\nContent-Type: text/html; charset=utf-8\nX-Clinic: Köln\n\n<p>${surname}: ${otp}</p>"
            ),
            "text/html",
            format!("<p>Müller: {OTP}</p>"),
        ),
    ] {
        let (port, task) = server().await;
        let config = json!({
            "SMTP_SERVER": "127.0.0.1", "SMTP_PORT": port, "EMAIL_FROM": "Klinik Büro <otp@example.com>",
            "EMAIL_SUBJECT": subject, "TEMPLATE": template, "HELLO_NAME": "otp1.example.com",
        });
        let post = provider(Channel::Email, "M", "SMTPEmailProvider", &config);
        let sent =
            deliver(Channel::Email, vec![post], "alice@müller.example", MessageBody::Mail(text.clone()))
                .await;
        assert_eq!(sent, Ok(()));
        let expected = json!({
            "from": [["Klinik Büro", "otp@example.com"]], "to": [["", "alice@xn--mller-kva.example"]],
            "subject": subject, "id": null, "version": "1.0", "type": kind, "text": content,
        });
        mails.push((task.await.unwrap(), expected));
    }
    mails
}

#[tokio::test]
async fn non_ascii_names_subjects_and_domains_are_encoded() {
    let _clock = Clock::stop();
    for (ReceivedMail { helo_name: hello, recipient, source }, _) in send_international_mails().await {
        assert_eq!(hello, "EHLO otp1.example.com\r\n");
        // Computed with Python's `idna` codec.
        assert_eq!(recipient, "RCPT TO:<alice@xn--mller-kva.example>\r\n");
        assert!(source.is_ascii(), "{source}");
        // RFC 2047 section 2.
        assert!(source.lines().all(|line| line.len() <= 76), "{source}");
    }
}

#[tokio::test]
#[ignore = "servers: needs python3"]
async fn python_decodes_non_ascii_mails() {
    let _clock = Clock::stop();
    for (ReceivedMail { source, .. }, expected) in send_international_mails().await {
        let mut mail = read(&source);
        let id = mail["id"].take();
        let id = id.as_str().unwrap();
        assert!(id.len() > 32 && id.starts_with('<') && id.ends_with("@example.com>"), "{id}");
        assert_eq!(mail, expected, "{source}");
    }
}

/// Google's relay closes connections from clients that identify as `[127.0.0.1]`.
#[tokio::test]
async fn ehlo_uses_a_domain_name() {
    let _clock = Clock::stop();
    let (port, task) = server().await;
    let config = json!({
        "mailserver": "127.0.0.1", "mailserver_port": port, "mailsender": "otp@example.com",
        "mailto": "gateway@example.org",
    });
    assert_eq!(run_provider_test(Channel::Sms, "SmtpSMSProvider", &config).await, Ok(()));
    let hello = task.await.unwrap().helo_name;
    let name = hello.trim_end().strip_prefix("EHLO ").unwrap();
    assert!(name.contains('.') && !name.contains(['[', ' ']), "{name}");
}

/// Delivery errors are logged, and shown to administrators.
#[tokio::test]
async fn errors_do_not_repeat_the_secret_that_a_server_quotes() {
    let (port, _server) = start_mock_smtp_server(("RCPT", "554 blocked: 287082"), true).await;
    let config = json!({"SMTP_SERVER": "127.0.0.1", "SMTP_PORT": port, "EMAIL_FROM": "otp@example.com"});
    let post = provider(Channel::Email, "M", "SMTPEmailProvider", &config);
    let text = MessageBody::Notice(MailText::default());
    let error = deliver(Channel::Email, vec![post], "alice@example.org", text).await.unwrap_err();
    assert!(error.contains("blocked") && !error.contains(OTP), "{error}");
}

/// The result depends only on the replies before QUIT.
#[tokio::test]
async fn delivery_does_not_wait_for_quit_reply() {
    let _clock = Clock::stop();
    for on_recipient in ["250 yes", "550 nobody"] {
        let (port, _server) = start_mock_smtp_server(("RCPT", on_recipient), false).await;
        let config = json!({"SMTP_SERVER": "127.0.0.1", "SMTP_PORT": port, "EMAIL_FROM": "otp@example.com"});
        let post = provider(Channel::Email, "M", "SMTPEmailProvider", &config);
        let text = MessageBody::Mail(MailText::default());
        let sent = deliver(Channel::Email, vec![post], "alice@example.org", text).await;
        let refusal = sent.err().unwrap_or_default();
        assert_eq!(
            refusal.contains("did not accept the message"),
            on_recipient.starts_with("550"),
            "{refusal}"
        );
        assert_eq!(refusal.is_empty(), on_recipient.starts_with("250"), "{refusal}");
    }
    let (port, _server) = start_mock_smtp_server(("RCPT", "250 yes"), false).await;
    let config = json!({"SMTP_SERVER": "127.0.0.1", "SMTP_PORT": port, "EMAIL_FROM": "otp@example.com"});
    assert_eq!(run_provider_test(Channel::Email, "SMTPEmailProvider", &config).await, Ok(()));
}

fn config(port: u16, sender: &str) -> Value {
    json!({"SMTP_SERVER": "127.0.0.1", "SMTP_PORT": port, "EMAIL_FROM": sender})
}

async fn send(config: &Value, to: &str) -> Result<(), String> {
    let post = provider(Channel::Email, "M", "SMTPEmailProvider", config);
    deliver(Channel::Email, vec![post], to, MessageBody::Mail(MailText::default())).await
}

#[tokio::test]
#[ignore = "servers: needs python3"]
async fn a_senders_name_needs_no_quotes() {
    let _clock = Clock::stop();
    for name in ["Example, Inc.", "IT (MFA)", "[MFA] Example", "Müller, IT"] {
        for (quote, template) in [("", json!(null)), ("\"", json!(null)), ("", json!("${otp}"))] {
            let (port, task) = server().await;
            let mut config = config(port, &format!("{quote}{name}{quote} <otp@example.com>"));
            config["TEMPLATE"] = template;
            assert_eq!(send(&config, "alice@example.org").await, Ok(()));
            assert_eq!(read(&task.await.unwrap().source)["from"], json!([[name, "otp@example.com"]]));
        }
    }
}

#[tokio::test]
async fn the_test_fails_if_no_mail_could_be_addressed() {
    let (_clock, (port, _server)) = (Clock::stop(), server().await);
    let sms = |from, to| json!({"mailserver": "127.0.0.1", "mailserver_port": port, "mailsender": from, "mailto": to});
    for (channel, class, config) in [
        (Channel::Email, "SMTPEmailProvider", config(port, "Example, Inc. <otp>")),
        (Channel::Sms, "SmtpSMSProvider", sms("otp", "<phone>@example.org")),
        (Channel::Sms, "SmtpSMSProvider", sms("otp@example.com", "<phone>")),
    ] {
        assert_fails(run_provider_test(channel, class, &config).await, "not a valid e-mail address");
    }
}

/// A server with implicit TLS is silent until the client starts the handshake.
#[tokio::test]
async fn a_missing_greeting_points_to_implicit_tls() {
    let (clock, server) = (Clock::stop(), std::net::TcpListener::bind("127.0.0.1:0").unwrap());
    server.set_nonblocking(true).unwrap();
    for start_tls in [false, true] {
        let mut config = config(server.local_addr().unwrap().port(), "otp@example.com");
        config["START_TLS"] = json!(start_tls);
        let test = run_provider_test(Channel::Email, "SMTPEmailProvider", &config);
        let accepted = OnceCell::new();
        let is_connected = || {
            accepted.get().is_some()
                || server.accept().is_ok_and(|connection| accepted.set(connection).is_ok())
        };
        assert_fails(clock.skip_time_while(is_connected, test).await, "set USE_SSL");
    }
}

/// RFC 5321, section 4.2 allows a reply without text. Microsoft 365 exceeds its 512 bytes.
#[tokio::test]
async fn unusual_replies_are_understood() {
    let _clock = Clock::stop();
    let long = format!("554 5.2.252 STOREDRV.Submission.Exception:SendAsDenied {}", "0".repeat(3000)).leak();
    for (command, reply, problem) in [
        ("DATA", &*long, Some("SendAsDenied")),
        ("DATA", "250", None),
        ("EHLO", "250-mail.example\r\n250- \r\n250 HELP", None),
    ] {
        let (port, _server) = start_mock_smtp_server((command, reply), true).await;
        let sent = send(&config(port, "otp@example.com"), "alice@example.org").await;
        match problem {
            Some(problem) => assert_fails(sent, problem),
            None => assert_eq!(sent, Ok(()), "{reply}"),
        }
    }
}

#[tokio::test]
async fn a_reply_without_an_end_is_not_read_to_the_end() {
    let _clock = Clock::stop();
    let port = mock_server(|mut stream| {
        let _ = (0..4096).try_for_each(|_| stream.write_all(&[b'2'; 4096]));
    });
    assert_fails(send(&config(port, "otp@example.com"), "alice@example.org").await, "too large");
}

#[tokio::test]
async fn a_quoted_recipient_is_not_another_recipient() {
    let (_clock, (port, task)) = (Clock::stop(), server().await);
    assert_eq!(send(&config(port, "otp@example.com"), "\"alice \"@example.com").await, Ok(()));
    assert_eq!(task.await.unwrap().recipient, "RCPT TO:<\"alice \"@example.com>\r\n");
}
