//! Tests `tessera why` in typical helpdesk scenarios.

use crate::dev_cluster::DevCluster;
use crate::policies::{OTPS, SEED, USERS};

fn start_site(temp: &tempfile::TempDir) -> DevCluster {
    let users = temp.path().join("users");
    std::fs::write(&users, USERS).unwrap();
    let env = DevCluster::start(temp.path(), "site", 1);
    env.run_ok(&["resolver", "add-passwd", "files", users.to_str().unwrap()]);
    env.run_ok(&["realm", "set", "office", "--resolver", "files"]);
    env.run_ok(&["realm", "default", "office"]);
    env
}

#[test]
fn why_names_a_phone_number_that_the_providers_refuse() {
    let temp = tempfile::tempdir().unwrap();
    let env = start_site(&temp);
    let run = |line: &str| env.run_ok(&line.split(' ').collect::<Vec<_>>());
    let gateway = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}", gateway.local_addr().unwrap());
    let add = format!("--type sms --server {url} --account= --number-key to --text-key text --no-test");
    run(&format!("provider add first {add} --set DEFAULT_COUNTRY_CODE=included"));
    run(&format!("provider add second {add}"));
    let why_with = |phone: &str| {
        run(&format!("token init --type sms --serial S1 --owner hans --pin 1234 --phone {phone}"));
        let found = (run("why hans"), env.run_for_json(&["why", "hans"]));
        run("token remove S1 --yes");
        found
    };

    assert_eq!(why_with("+4915123456789").1["reason"], "ready");
    let (text, json) = why_with("015123456789");
    assert!(text.starts_with("hans in realm office cannot log in: no recipient"), "{text}");
    assert!(text.contains("S1: provider first: the phone number has no clear country code"), "{text}");
    assert_eq!([&json["tokens"][0]["reason"], &json["failure"]], ["no_recipient", "message_not_sent"]);

    // The second provider takes anything, but is not tried after an error of the recipient.
    env.run_ok(&[
        "policy",
        "set",
        "both",
        "--scope",
        "authentication",
        "--action",
        "sms_provider=first second",
        "--realm",
        "office",
    ]);
    assert_eq!(why_with("015123456789").1["reason"], "ready");
    let (text, json) = why_with("+14155550123x12");
    assert!(json["recipient_problems"]["S1"].as_str().unwrap().contains("extension"), "{text}");

    gateway.set_nonblocking(true).unwrap();
    assert_eq!(gateway.accept().unwrap_err().kind(), std::io::ErrorKind::WouldBlock);
}

#[test]
fn why_command_explains_a_lockout_and_its_fix() {
    let temp = tempfile::tempdir().unwrap();
    let env = start_site(&temp);
    let why = || env.run_ok(&["why", "hans"]);
    assert!(why().starts_with("hans in realm office cannot log in: the user has no token"), "{}", why());
    env.run_ok(&[
        "policy",
        "set",
        "open",
        "--scope",
        "authentication",
        "--action",
        "passthru",
        "--realm",
        "office",
    ]);
    assert_eq!(
        why().lines().next(),
        Some("hans in realm office can log in without a token, because of passthru")
    );

    let token = ["--type", "hmac", "--serial", "H1", "--otpkey", SEED, "--owner", "hans", "--pin", "1234"];
    env.run_ok(&[&["token", "init"], &token[..]].concat());
    assert_eq!(why().lines().next(), Some("nothing prevents hans in realm office from logging in"));

    env.run_ok(&["token", "set", "H1", "--fail-limit", "1"]);
    env.run_expecting_failure(&["token", "check", "--owner", "hans", "4321000000"]);
    let output = why();
    assert!(
        output.contains("the token is locked") && output.contains("rejected: wrong otp pin -1"),
        "{output}"
    );
    assert_eq!(env.run_for_json(&["why", "hans"])["tokens"][0]["reason"], "locked");
    assert_eq!(env.run_for_json(&["why", "hans"])["last_login"]["reason"], "wrong_pin");
    let rows = env.run_for_json(&["audit", "search", "--failed", "--action", "validate/check"]);
    assert_eq!(rows["pageRecords"][0]["reason"], "wrong_pin");

    env.run_ok(&["token", "reset", "H1"]);
    assert!(why().contains("can log in, but the last login was rejected"), "{}", why());
    env.run_ok(&["token", "check", "--owner", "hans", &format!("1234{}", OTPS[0])]);
    assert!(why().contains("the last login succeeded"), "{}", why());
    assert!(
        env.run_expecting_failure(&["why", "hans", "--client", "vpn"]).contains("'vpn' is not an IP address")
    );
}
