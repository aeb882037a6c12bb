//! The event schema, its formats, and the rules for saving sinks.

use tessera_core::audit::event::destination::Destination;
use tessera_core::audit::event::webhook::{Payload, signing_key};
use tessera_core::audit::event::{Event, EventRow, syslog};
use tessera_core::configuration::Configuration;
use tessera_core::decide::system::sinks::cursor::{self, AdvanceCursor};
use tessera_core::decide::system::sinks::{RemoveSink, SetSink};
use tessera_core::record::{Key, Record, SinkFilterV1, SinkFormat, SinkFraming, SinkSecret};
use tessera_core::state::StateRead as _;
use tessera_core::time::UnixMillis;
use tessera_texts::text;

use crate::state::TestState;

/// The example in the reference.
pub(crate) fn row() -> EventRow<'static> {
    EventRow {
        at: UnixMillis(1_795_293_000_007),
        action: "validate/check",
        serial: "TOTP1",
        token_type: "TOTP",
        user: "alice",
        realm: "office",
        action_detail: "wrong otp value",
        server: "otp1",
        client: "192.0.2.7",
        request_id: "5f1c",
        ..EventRow::default()
    }
}

pub(crate) fn event(row: EventRow<'_>) -> Event<'_> {
    Event::from_row("0f8b6d5e-3c1a-4b7e-9a51-7d6d2f2c1b10", 42, row)
}

pub(crate) fn syslog_line(row: EventRow<'_>, format: SinkFormat) -> String {
    String::from_utf8(syslog::frames(&[event(row)], format, SinkFraming::Newline)).unwrap()
}

#[test]
fn type_follows_action_and_outcome() {
    for (action, success, action_detail, expected) in [
        ("validate/radius", true, "", "login.success"),
        ("validate/check", false, "challenge created", "login.challenge"),
        ("admin/login", false, "", "admin.login.failure"),
        ("userservice/login", true, "second factor needed", "selfservice.login.challenge"),
        ("admin/setpin", false, "", "token.pin"),
        ("gettoken/getotp", true, "", "token.read_otp"),
        ("validate/check_status", true, "", "other"),
    ] {
        assert_eq!(event(EventRow { action, success, action_detail, ..row() }).kind.code, expected);
    }
}

#[test]
fn hostile_text_yields_one_line_within_the_limit_of_rsyslog() {
    for unit in ["\0", "\n", "=", "\u{20ac}"] {
        let text = &*unit.repeat(4000);
        let row = EventRow {
            action: text,
            serial: text,
            token_type: text,
            user: text,
            realm: text,
            administrator: text,
            action_detail: text,
            info: text,
            server: text,
            client: text,
            request_id: text,
            ..row()
        };
        for format in [SinkFormat::Json, SinkFormat::Cef] {
            let line = syslog_line(row.clone(), format);
            assert!(line.len() <= 8096 && line.contains("truncated"), "{line}");
            assert_eq!(line.find(char::is_control), Some(line.len() - 1));
        }
    }
}

/// The mandatory breaks of Unicode Standard Annex 14.
#[test]
fn no_line_break_in_user_text_reaches_the_receiver() {
    let row = EventRow { user: "ë\n\r\u{b}\u{c}\u{85}\u{2028}\u{2029}<13>1", ..row() };
    for (format, expected) in [
        (SinkFormat::Json, r#""user":"ë\n\r\u000b\f\u0085\u2028\u2029<13>1""#),
        (SinkFormat::Cef, r" duser=ë\n\r?????<13>1 "),
    ] {
        let line = syslog_line(row.clone(), format);
        assert!(line.contains(expected), "{line}");
    }
}

/// The test vector of the Standard Webhooks libraries.
#[test]
fn signature_matches_the_reference() {
    let payload =
        Payload { id: "msg_p5jXN8AQM9LWM0D4loKWxJek".to_owned(), body: br#"{"test": 2432232314}"#.to_vec() };
    let key = signing_key("whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw").unwrap();
    assert_eq!(payload.signature(&key, 1_614_265_330), "v1,g0hM9SsE+OTPJTGt/tmIKtSyZlE3uFJELVlNIOLJ1OE=");
}

#[test]
fn filter_selects_by_type_and_realm() {
    for (types, realms, expected) in [
        ("", "", true),
        ("token.* login.*", "lab office", true),
        ("!other", "", true),
        ("token.*", "", false),
        ("login.* !login.failure", "", false),
        ("", "off", false),
    ] {
        let filter = SinkFilterV1 {
            types: types.split_whitespace().map(Into::into).collect(),
            realms: realms.split_whitespace().map(Into::into).collect(),
        };
        assert_eq!(filter.matches(&event(row())), expected, "{filter:?}");
    }
}

#[test]
fn urls_are_parsed_or_rejected_with_the_cause() {
    for (url, expected) in [
        ("TLS://Siem.example", Ok("siem.example:6514")),
        ("tcp://[2001:db8::1]", Ok("[2001:db8::1]:514")),
        ("https://siem.example:8443/a@b?c", Ok("siem.example:8443")),
        ("udp://siem.example", Err(text!(error_must_start_with_tls))),
        ("https://a:b@siem.example", Err(text!(error_must_not_contain_user))),
        ("tcp://2001:db8::1", Err(text!(error_invalid_host_name_put))),
        ("tcp://siem.example:65536", Err(text!(error_invalid_port))),
        ("tcp://siem.example/a", Err(text!(error_must_not_path_for))),
        ("http://siem.example/\r\n", Err(text!(error_must_at_most_url, url_max = 2000))),
    ] {
        assert_eq!(Destination::parse(url).map(|parsed| parsed.to_string()), expected.map(str::to_owned));
    }
}

fn set(url: &str, secrets: &[(SinkSecret, &str)]) -> SetSink {
    let sent = |wanted| secrets.iter().find(|(kind, _)| *kind == wanted).map(|&(_, text)| text.into());
    SetSink {
        name: "siem".to_owned(),
        url: Some(url.to_owned()),
        secret: sent(SinkSecret::Signing),
        authorization: sent(SinkSecret::Authorization),
        proxy: sent(SinkSecret::Proxy),
        ..SetSink::default()
    }
}

fn state_with_webhook() -> TestState {
    let mut state = TestState::with_users();
    let request = set("https://a.example", &[(SinkSecret::Authorization, "Bearer x")]);
    assert!(state.run(&request).unwrap().is_some());
    assert!(state.decide(&request).txn.writes.is_empty(), "saving again changes nothing");
    state
}

#[test]
fn invalid_changes_name_their_parameter() {
    let mut state = state_with_webhook();
    let same = || set("https://a.example", &[]);
    for (request, parameter) in [
        (set("https://b.example", &[]), "secret"),
        (SetSink { ca_certificate: Some("-----BEGIN CERTIFICATE-----".to_owned()), ..same() }, "secret"),
        (set("https://a.example/b", &[(SinkSecret::Signing, "")]), "authorization"),
        (set("https://a.example", &[(SinkSecret::Signing, "whsec_c2hvcnQ=")]), "secret"),
        (set("https://a.example", &[(SinkSecret::Authorization, "a\r\nHost: b")]), "authorization"),
        (SetSink { types: Some(vec!["login.failed".to_owned()]), ..same() }, "types"),
        (SetSink { realms: Some(vec!["nowhere".to_owned()]), ..same() }, "realms"),
        (SetSink { format: Some(SinkFormat::Cef), ..same() }, "format"),
        (
            SetSink { name: "new".to_owned(), format: Some(SinkFormat::Splunk), ..set("tcp://a", &[]) },
            "format",
        ),
        (SetSink { name: "new".to_owned(), ..set("tcp://a", &[(SinkSecret::Proxy, "http://p")]) }, "proxy"),
        (set("https://a.example", &[(SinkSecret::Proxy, "socks5://p")]), "proxy"),
        (set("https://a.example", &[(SinkSecret::Proxy, "http://me:1/2@p")]), "proxy"),
        (
            set("https://a.example", &[(SinkSecret::Proxy, "http://p"), (SinkSecret::Signing, "")]),
            "authorization",
        ),
        (SetSink { batch_size: Some(0), ..same() }, "batch_size"),
        (SetSink { new: Some(true), ..same() }, "name"),
    ] {
        let refusal = state.run(&request).unwrap_err();
        assert_eq!(refusal.parameter(), Some(parameter), "{refusal}");
    }
    let moved = set("https://b.example", &[(SinkSecret::Signing, ""), (SinkSecret::Authorization, "")]);
    assert!(state.run(&moved).unwrap().is_some());
}

#[test]
fn only_new_tcp_sinks_store_auto() {
    for (steps, expected) in [
        (&["tcp://a"][..], SinkFraming::Auto),
        (&["tls://a"], SinkFraming::OctetCounting),
        (&["tls://a", "tcp://b"], SinkFraming::OctetCounting),
        (&["tcp://a", "tls://a"], SinkFraming::OctetCounting),
        (&["tcp://a", "https://a"], SinkFraming::OctetCounting),
    ] {
        let mut state = TestState::with_users();
        for url in steps {
            state.run(&set(url, &[])).unwrap();
        }
        assert_eq!(
            Configuration::load(&state).sinks.values().next().unwrap().syslog.framing,
            expected,
            "{steps:?}"
        );
    }
}

#[test]
fn framing_detected_by_0_4_is_kept_until_the_url_or_framing_changes() {
    for (change, is_kept) in [
        (SetSink { format: Some(SinkFormat::Cef), ..set("tcp://a", &[]) }, true),
        (SetSink { framing: Some(SinkFraming::OctetCounting), ..set("tcp://a", &[]) }, false),
        (SetSink { framing: Some(SinkFraming::Auto), ..set("tcp://a", &[]) }, true),
        (set("tcp://b", &[]), false),
    ] {
        let mut state = TestState::with_users();
        state.run(&set("tcp://a", &[])).unwrap();
        let configuration = Configuration::load(&state);
        let (name, sink) = configuration.sinks.first_key_value().unwrap();
        assert_eq!(cursor::framing(&state, name, sink), SinkFraming::Newline);
        state.put(Key::SinkFraming(name.clone()), Record::SinkFraming(SinkFraming::OctetCounting));
        state.run(&change).unwrap();
        let expected = if is_kept { SinkFraming::OctetCounting } else { SinkFraming::Newline };
        assert_eq!(cursor::framing(&state, name, sink), expected);
        state.run(&RemoveSink { name: name.to_string() }).unwrap();
        assert_eq!(state.record(&Key::SinkFraming(name.clone())), None);
    }
}

#[test]
fn only_a_new_webhook_that_checks_signatures_gets_a_secret() {
    for (request, is_signed) in [
        (SetSink { framing: Some(SinkFraming::Auto), ..set("tcp://a", &[]) }, false),
        (SetSink { strict_confirmation: Some(true), ..set("tls://a", &[]) }, false),
        (SetSink { framing: Some(SinkFraming::Bsd), ..set("tcp://a", &[]) }, false),
        (SetSink { format: Some(SinkFormat::Splunk), ..set("https://a", &[]) }, false),
        (set("https://a", &[(SinkSecret::Proxy, "http://me:hush@p:3128")]), true),
    ] {
        let mut state = TestState::with_users();
        assert_eq!(state.run(&request).unwrap().is_some(), is_signed);
        assert_eq!(
            state.run(&request).map(|secret| secret.is_some()).ok(),
            Some(false),
            "repeating it keeps the secrets"
        );
    }
}

#[test]
fn key_rotation_finds_every_secret() {
    let (state, key, mut count) = (state_with_webhook(), Key::Sink("siem".into()), 0);
    let result = state.record(&key).unwrap().record.reseal(&key, &mut |purpose, context, sealed| {
        count += 1;
        state.keyring.open(purpose, context, sealed).map(|_| None)
    });
    assert_eq!((result, count), (Ok(None), 2));
}

#[test]
fn cursor_only_advances_and_is_removed_with_its_sink() {
    let mut state = state_with_webhook();
    let (configuration, rows) = (Configuration::load(&state), state.audit.len());
    let (name, sink) = configuration.sinks.first_key_value().unwrap();
    let advance =
        |position| AdvanceCursor { name: name.clone(), sink: sink.clone(), position, problem: None };
    state.run(&advance(9)).unwrap();
    state.run(&advance(5)).unwrap();
    assert_eq!(cursor::read(&state, name).position, 9);
    assert_eq!((Configuration::load(&state).revision, state.audit.len()), (configuration.revision, rows));
    state.run(&RemoveSink { name: name.to_string() }).unwrap();
    state.run(&advance(12)).unwrap();
    assert_eq!(state.record(&Key::SinkCursor(name.clone())), None);
}
