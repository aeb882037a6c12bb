//! Tests every OTP-generating token type on a three-node cluster. Each token is enrolled on one node and used on
//! the others, covering wrong OTPs, replays, lockout, reset and leader failure.

use std::path::Path;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use data_encoding::BASE64;
use serde_json::Value;
use tessera_client::{CheckRequest, Client, InitRequest, Secret, TokenSelector, Verdict};
use tessera_core::algo::HashAlgorithm;
use tessera_core::algo::{dpw, hotp::Hotp, motp::Motp};
use tessera_core::time::UnixMillis;

use crate::dev::{PASSWORD, json};
use crate::dev_cluster::{DevCluster, SEED};
use crate::mock_yubico;
use crate::support::WAIT_TIMEOUT;

/// RFC 4226 appendix D.
const HOTP_CODES: [&str; 10] =
    ["755224", "287082", "359152", "969429", "338314", "254676", "287922", "162583", "399871", "520489"];
/// RFC 6287 appendix C.1, suite OCRA-1:HOTP-SHA1-6:QN08.
const OCRA_TEST_VECTORS: [(&str, &str); 10] = [
    ("00000000", "237653"),
    ("11111111", "243178"),
    ("22222222", "653583"),
    ("33333333", "740991"),
    ("44444444", "608993"),
    ("55555555", "388898"),
    ("66666666", "816933"),
    ("77777777", "224598"),
    ("88888888", "750600"),
    ("99999999", "294470"),
];
/// A YubiKey's OTPs, in the order they were generated.
const YUBIKEY_OTPS: [&str; 8] = [
    "fcniufvgvjturjgvinhebbbertjnihit",
    "tbkfkdhnfjbjnkcbtbcckklhvgkljifu",
    "ktvkekfgufndgbfvctgfrrkinergbtdj",
    "jbefledlhkvjjcibvrdfcfetnjdjitrn",
    "druecevifbfufgdegglttghghhvhjcbh",
    "nvfnejvhkcililuvhntcrrulrfcrukll",
    "kttkktdergcenthdredlvbkiulrkftuk",
    "hutbgchjucnjnhlcnfijckbniegbglrt",
];
const PIN: &str = "pin";
/// The default value of `DefaultMaxFailCount`.
const FAILURES_MAX: usize = 10;

/// An OTP from a device, and the challenge that must be requested first, if any.
#[derive(Clone, Debug)]
struct Response {
    question: Option<&'static str>,
    value: String,
}

impl From<&str> for Response {
    fn from(value: &str) -> Self {
        Self { question: None, value: value.to_owned() }
    }
}

/// A simulated OTP device and its server-side token.
struct Device {
    serial: &'static str,
    init: InitRequest,
    /// Generates the OTP for the next login.
    next: Box<dyn FnMut() -> Response>,
    wrong_otp: &'static str,
    /// True for password tokens, which have no replay protection.
    allows_replay: bool,
    /// The OTP and transaction ID used for the last login.
    last_login: Option<(Response, Option<String>)>,
}

fn seconds() -> u64 {
    SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_secs()
}

/// Returns a generator that yields `values` in order.
fn responses_from_list(values: impl IntoIterator<Item = Response>) -> Box<dyn FnMut() -> Response> {
    let mut values = values.into_iter().collect::<Vec<_>>().into_iter();
    Box::new(move || values.next().unwrap())
}

/// Returns a generator that yields the code for the current time step, never repeating a step.
fn time_based_responder(step: u64, code: impl Fn(u64) -> String + 'static) -> Box<dyn FnMut() -> Response> {
    let mut next = 0;
    Box::new(move || {
        let now = (seconds() / step).max(next);
        next = now + 1;
        Response::from(code(now).as_str())
    })
}

fn init_request(token_type: &str, serial: &str, seed: Option<&str>, extra: &[(&str, &str)]) -> InitRequest {
    InitRequest {
        token_type: token_type.to_owned(),
        serial: Some(serial.to_owned()),
        otpkey: seed.map(Secret::new),
        pin: Some(Secret::new(PIN)),
        extra: extra.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect(),
        ..InitRequest::default()
    }
}

fn device(
    serial: &'static str,
    init: InitRequest,
    next: Box<dyn FnMut() -> Response>,
    wrong: &'static str,
) -> Device {
    Device { serial, init, next, wrong_otp: wrong, allows_replay: false, last_login: None }
}

fn devices() -> Vec<Device> {
    let totp = Hotp::new(b"12345678901234567890", HashAlgorithm::Sha1, 6).unwrap();
    let motp = Motp::new(b"0123456789abcdef", b"6666", 6).unwrap();
    let day = || {
        let today = UnixMillis::from_seconds(seconds());
        Response::from(dpw::code(b"12341234123412341234123412341234", today, 6).unwrap().as_str())
    };
    let hotp = || responses_from_list(HOTP_CODES.map(Response::from));
    let yubikey = YUBIKEY_OTPS.map(|otp| Response::from(format!("ecebeeejedecebeg{otp}").as_str()));
    let ocra = OCRA_TEST_VECTORS
        .map(|(question, value)| Response { question: Some(question), ..Response::from(value) });
    let allow_replay = |device: Device| Device { allows_replay: true, ..device };
    vec![
        device("E-HMAC", init_request("hmac", "E-HMAC", Some(SEED), &[]), hotp(), "000000"),
        device(
            "E-TOTP",
            init_request("totp", "E-TOTP", Some(SEED), &[]),
            time_based_responder(30, move |step| totp.code(step).as_str().to_owned()),
            "000000",
        ),
        device(
            "E-MOTP",
            init_request("motp", "E-MOTP", Some("0123456789abcdef"), &[("otppin", "6666")]),
            time_based_responder(10, move |slot| motp.code(slot)),
            "zzzzzz",
        ),
        allow_replay(device(
            "E-PW",
            init_request("pw", "E-PW", Some("geheim"), &[]),
            Box::new(|| Response::from("geheim")),
            "falsch",
        )),
        allow_replay(device(
            "E-SPASS",
            init_request("spass", "E-SPASS", None, &[]),
            Box::new(|| Response::from("")),
            "x",
        )),
        allow_replay(device(
            "E-DPW",
            init_request("dpw", "E-DPW", Some("12341234123412341234123412341234"), &[]),
            Box::new(day),
            "zzzzzz",
        )),
        device(
            "E-YUBI",
            init_request("yubikey", "E-YUBI", Some("9163508031b20d2fbb1868954e041729"), &[("otplen", "48")]),
            responses_from_list(yubikey),
            "ecebeeejedecebegfcniufvgvjturjgvinhebbvvvvvvvvvv",
        ),
        device(
            "E-YUBICO",
            init_request("yubico", "E-YUBICO", None, &[("yubico.tokenid", mock_yubico::PUBLIC_ID)]),
            responses_from_list((0..16).map(|number| Response::from(mock_yubico::otp(number).as_str()))),
            "vvincrediblecccccccccccccccccccccccccccccccc",
        ),
        device(
            "E-OCRA",
            init_request("ocra2", "E-OCRA", Some(SEED), &[("ocrasuite", "OCRA-1:HOTP-SHA1-6:QN08")]),
            responses_from_list(ocra),
            "000000",
        ),
        device(
            "E-FORWARD",
            init_request("forward", "E-FORWARD", None, &[("forward.serial", "E-TARGET")]),
            hotp(),
            "000000",
        ),
    ]
}

impl Device {
    async fn check(&self, client: &Client, value: &str) -> Verdict {
        let request = CheckRequest::serial(self.serial, format!("{PIN}{value}"));
        client.check_s(&request).await.unwrap_or_else(|error| panic!("{}: {error}", self.serial))
    }

    /// Logs in with this OTP. If the token needs a challenge, requests the challenge first.
    async fn login(&mut self, client: &Client, response: Response) -> bool {
        let Some(question) = response.question else {
            let accepted = self.check(client, &response.value).await.is_accepted();
            self.last_login = Some((response, None));
            return accepted;
        };
        let ask = CheckRequest { data: Some(question.to_owned()), ..CheckRequest::serial(self.serial, PIN) };
        let Verdict::Challenge(challenge) = client.check_s(&ask).await.unwrap() else { return false };
        let accepted = answer(client, &challenge.transaction_id, &response.value).await;
        self.last_login = Some((response, Some(challenge.transaction_id)));
        accepted
    }

    async fn login_with_next_otp(&mut self, client: &Client) -> bool {
        let response = (self.next)();
        self.login(client, response).await
    }

    /// Repeats the last accepted login.
    async fn replay(&mut self, client: &Client) -> bool {
        if self.allows_replay {
            // Regenerate the password, because a daily password changes at midnight.
            return self.login_with_next_otp(client).await;
        }
        match self.last_login.as_ref().unwrap() {
            (response, None) => self.check(client, &response.value).await.is_accepted(),
            (response, Some(transaction)) => answer(client, transaction, &response.value).await,
        }
    }

    async fn fail(&mut self, client: &Client) {
        let question = self.last_login.as_ref().and_then(|(response, _)| response.question);
        let used = self.last_login.take();
        let wrong = Response { question, ..Response::from(self.wrong_otp) };
        assert!(!self.login(client, wrong).await, "{}: a wrong value", self.serial);
        self.last_login = used;
    }
}

async fn answer(client: &Client, transaction: &str, value: &str) -> bool {
    let request = CheckRequest { pass: Some(value.to_owned()), ..CheckRequest::default() };
    client.check_t(&request.answering(transaction)).await.unwrap().is_accepted()
}

async fn connect(url: &str) -> Client {
    let client = Client::builder().url(url).timeout(WAIT_TIMEOUT).build().unwrap();
    client.login("admin", PASSWORD).await.unwrap();
    client
}

/// Enrolls the token on one node, then uses, replays, locks and resets it on the others.
async fn exercise_device(device: &mut Device, nodes: &[Client; 3]) {
    let [first, second, third] = nodes;
    let serial = device.serial;
    first.init_token(&device.init).await.unwrap_or_else(|error| panic!("{serial}: {error}"));
    assert!(device.login_with_next_otp(second).await, "{serial}: the first login");
    let replay_ok = device.replay(third).await;
    assert_eq!(replay_ok, device.allows_replay, "{serial}: a replay on another node");
    for failure in 0..=FAILURES_MAX {
        device.fail(&nodes[failure % nodes.len()]).await;
    }
    let before = device.last_login.take();
    assert!(!device.login_with_next_otp(second).await, "{serial}: locked");
    device.last_login = before;
    let reset = first.reset_tokens(&TokenSelector::serial(serial)).await.unwrap();
    assert_eq!(reset, 1, "{serial}");
    if serial == "E-FORWARD" {
        first.reset_tokens(&TokenSelector::serial("E-TARGET")).await.unwrap();
    }
    if serial == "E-TOTP" {
        // The device is now two steps ahead, which takes two OTPs in a row.
        device.login_with_next_otp(first).await;
    }
    assert!(device.login_with_next_otp(third).await, "{serial}: after the reset");
}

/// Waits for a leader other than `old_leader` and returns its ID.
fn leader(url: &str, home: &Path, old_leader: Option<u64>) -> u64 {
    let deadline = Instant::now() + WAIT_TIMEOUT;
    let status = ["cluster", "status", "--url", url, "--user", "admin", "--password", PASSWORD, "--json"];
    loop {
        let status = json(&status, home);
        let nodes = status["nodes"].as_array().unwrap();
        let is_leader = |node: &&Value| node["role"] == "leader" && node["id"].as_u64() != old_leader;
        if let Some(node) = nodes.iter().find(is_leader) {
            return node["id"].as_u64().unwrap();
        }
        assert!(Instant::now() < deadline, "no leader: {status}");
        std::thread::park_timeout(Duration::from_millis(100));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn every_token_type_works_across_nodes_and_leader_changes() {
    let temp = tempfile::tempdir().unwrap();
    let mut cluster = DevCluster::start(temp.path(), "cluster", 3);
    let (urls, home) = (&cluster.urls, temp.path().join("home"));
    let nodes = [connect(&urls[0]).await, connect(&urls[1]).await, connect(&urls[2]).await];
    nodes[0]
        .init_token(&InitRequest { pin: None, ..init_request("hmac", "E-TARGET", Some(SEED), &[]) })
        .await
        .unwrap();
    for (key, value) in [
        ("yubico.url", mock_yubico::start().as_str()),
        ("yubico.id", mock_yubico::CLIENT_ID),
        ("yubico.secret", &BASE64.encode(mock_yubico::SECRET)),
    ] {
        nodes[0].set_config(key, value, None).await.unwrap();
    }
    let mut devices = devices();
    for device in &mut devices {
        exercise_device(device, &nodes).await;
    }

    let old_leader = leader(&urls[0], &home, None);
    cluster.kill(old_leader);
    let survivors: Vec<usize> =
        (0..3_usize).filter(|index| u64::try_from(index + 1) != Ok(old_leader)).collect();
    leader(&urls[survivors[0]], &home, Some(old_leader));
    for device in &mut devices {
        let replay_ok = device.replay(&nodes[survivors[0]]).await;
        assert_eq!(replay_ok, device.allows_replay, "{}: replay after failover", device.serial);
        assert!(
            device.login_with_next_otp(&nodes[survivors[1]]).await,
            "{}: login after failover",
            device.serial
        );
        let replay_ok = device.replay(&nodes[survivors[0]]).await;
        assert_eq!(replay_ok, device.allows_replay, "{}: replay of the new login", device.serial);
    }
    cluster.stop();
}
