//! A mixed load, after which everything that counts logins must agree with what the clients saw.

use std::cell::RefCell;
use std::collections::BTreeMap;

use axum::body::Body;
use serde_json::{Value, json};
use tessera_api::{Api, ApiSettings, ServerState, services};
use tessera_core::algo::radius::dictionary::USER_NAME;
use tessera_core::algo::radius::{
    ACCESS_ACCEPT, ACCESS_CHALLENGE, ACCESS_REJECT, ACCESS_REQUEST, PacketBuilder,
};
use tessera_core::audit::search::timestamp;
use tokio::sync::watch;

use crate::dashboard::{card, linked_rows};
use crate::server::{ADMIN, Admin, OTPS, PASSWORD, Server, TEST_TIMEOUT, form_request};
use crate::sinks::{OK, Receiver};
use crate::userservice::app::{PUBLIC_KEY, sign_text};
use crate::userservice::browser::Browser;

const ACCEPTED: &str = "login.success";
const REJECTED: &str = "login.failure";
const CHALLENGED: &str = "login.challenge";
const CHECK: &str = "/validate/check";
const PLUGIN_CHECK: &str = "/privacyidea/validate/check";
const SECRET: &str = "sixteen-letters!";

struct Load<'a> {
    server: &'a Server,
    admin: &'a Admin<'a>,
    /// What the clients saw, by event type.
    seen: RefCell<BTreeMap<String, u64>>,
}

fn encode(pairs: &[(&str, &str)]) -> String {
    form_urlencoded::Serializer::new(String::new()).extend_pairs(pairs).finish()
}

impl Load<'_> {
    fn count(&self, kind: &str) {
        *self.seen.borrow_mut().entry(kind.to_owned()).or_default() += 1;
    }

    async fn policy(&self, name: &str, scope: &str, action: &str) {
        let form = format!("name={name}&scope={scope}&realm=*&user=*&action={action}");
        self.admin.post("/system/setPolicy", &form).await.value();
    }

    /// Checks and counts a login's result. Returns the transaction of a challenge.
    async fn log_in(&self, path: &str, form: &str, expected: &str) -> String {
        let reply = self.server.post(path, form).await.json();
        let (value, detail) = (&reply["result"]["value"], &reply["detail"]);
        let transaction = detail["transactionid"].as_str().or(detail["transaction_id"].as_str());
        assert_eq!(*value == true || value["value"] == true, expected == ACCEPTED, "{form}: {reply}");
        assert!(transaction.is_some() || expected != CHALLENGED, "{form}: {reply}");
        self.count(expected);
        transaction.unwrap_or_default().to_owned()
    }

    async fn poll(&self, login: &str, id: &str) {
        for _ in 0..3 {
            assert_eq!(
                self.server
                    .post("/validate/check_status", &format!("{login}&transactionid={id}"))
                    .await
                    .value(),
                true
            );
            self.server
                .get(&format!("/privacyidea/validate/polltransaction?transaction_id={id}"))
                .await
                .value();
        }
    }

    async fn codes_and_challenges(&self) {
        for (pin, path, answer_path) in [("a", CHECK, "/validate/check_t"), ("b", PLUGIN_CHECK, PLUGIN_CHECK)]
        {
            self.admin.enroll(pin, &format!("user=alice&pin={pin}")).await;
            let login = format!("user=alice&pass={pin}");
            self.log_in(path, &format!("{login}000000"), REJECTED).await;
            self.log_in(path, &format!("{login}{}", OTPS[0]), ACCEPTED).await;
            let id = self.log_in(path, &login, CHALLENGED).await;
            if path == CHECK {
                self.poll(&login, &id).await;
            }
            self.log_in(answer_path, &format!("user=alice&state={id}&pass={}", OTPS[1]), ACCEPTED).await;
            self.server.post("/validate/check_status", &format!("{login}&transactionid={id}")).await.value();
            self.admin.post("/admin/remove", &format!("serial={pin}")).await.value();
        }
        for text in ["challenge created", "repeated request", "wrong otp value"] {
            self.log_in("/validate/check_t", &format!("transactionid={text}&pass=1"), REJECTED).await;
            self.log_in(CHECK, &format!("user={text}&pass=1"), REJECTED).await;
        }
    }

    async fn retries(&self) {
        self.admin.enroll("C", "user=alice&pin=c").await;
        for (otp, expected) in [("000000", REJECTED), ("", CHALLENGED), (OTPS[0], ACCEPTED)] {
            for _ in 0..3 {
                let request = form_request(CHECK).header("idempotency-key", expected);
                let reply = self
                    .server
                    .send(request.body(Body::from(format!("user=alice&pass=c{otp}"))).unwrap())
                    .await;
                assert_eq!(reply.value(), expected == ACCEPTED);
            }
            self.count(expected);
        }
    }

    /// Sends a request to two listeners, as a RADIUS client does that fails over.
    async fn radius(&self, number: u8, (user, pass): (&str, &str), (code, expected): (u8, &str)) {
        for _ in 0..2 {
            let (_, mut radius) =
                services(Api { node: self.server.node.clone(), settings: ApiSettings::default() }).unwrap();
            let client = tokio::net::UdpSocket::bind("127.0.0.1:0").await.unwrap();
            client
                .connect(radius.listen(std::net::UdpSocket::bind("127.0.0.1:0").unwrap()).unwrap())
                .await
                .unwrap();
            let (phase, serving) = watch::channel(ServerState::Normal);
            let listener = tokio::spawn(radius.serve(TEST_TIMEOUT, serving));
            let mut request = PacketBuilder::new(ACCESS_REQUEST, number, [number; 16], SECRET.as_bytes());
            request.add(USER_NAME, user.as_bytes()).unwrap();
            request.add_password(pass.as_bytes()).unwrap();
            client.send(&request.finish()).await.unwrap();
            let mut reply = [0; 2];
            tokio::time::timeout(TEST_TIMEOUT, client.recv(&mut reply)).await.unwrap().unwrap();
            assert_eq!(reply, [code, number]);
            phase.send_replace(ServerState::Stopped);
            listener.await.unwrap();
        }
        self.count(expected);
    }

    async fn pair_phone(&self) {
        self.policy("app", "enrollment", "push_app=privacyidea").await;
        let action =
            "push_confirmation=plain, pushtoken_pairing_callback_url=https://otp.example.com/ttype/push";
        self.policy("push", "authentication", action).await;
        let created = self.admin.post("/admin/init", "type=push&serial=P&user=bob&pin=p").await.text();
        let credential =
            created.split(['&', '"']).find_map(|part| part.strip_prefix("enrollment_credential=")).unwrap();
        let form = encode(&[
            ("serial", "P"),
            ("enrollment_credential", credential),
            ("fbtoken", "-"),
            ("pubkey", PUBLIC_KEY),
        ]);
        assert_eq!(self.server.post("/ttype/push", &form).await.value(), true);
    }

    async fn confirm_on_phone(&self) {
        let now = timestamp(self.server.node.store().now());
        let query =
            encode(&[("serial", "P"), ("timestamp", &now), ("signature", &sign_text(&format!("P|{now}")))]);
        let pending = self.server.get(&format!("/ttype/push?{query}")).await.value();
        let nonce = pending[0]["nonce"].as_str().unwrap();
        let form =
            encode(&[("serial", "P"), ("nonce", nonce), ("signature", &sign_text(&format!("{nonce}|P")))]);
        assert_eq!(self.server.post("/ttype/push", &form).await.value(), true);
    }

    async fn pushes(&self) {
        let login = "user=bob&pass=p";
        for steps in [&["poll"][..], &["check"], &["poll", "check"], &["check", "poll"]] {
            let id = self.log_in(CHECK, login, CHALLENGED).await;
            let check =
                async || self.server.post(CHECK, &format!("user=bob&pass=&transactionid={id}")).await.value();
            self.poll(login, &id).await;
            assert_eq!(check().await, false);
            self.confirm_on_phone().await;
            for step in steps {
                match *step {
                    "poll" => self.poll(login, &id).await,
                    _ => assert_eq!(check().await, true),
                }
            }
            self.count(ACCEPTED);
        }
        // The node issues these challenges and waits for them in vain.
        self.policy("wait", "authentication", "push_wait=1").await;
        assert_eq!(self.log_in(CHECK, login, REJECTED).await, "");
        self.count(CHALLENGED);
        self.radius(9, ("bob", "p"), (ACCESS_REJECT, REJECTED)).await;
        self.count(CHALLENGED);
        assert_eq!(self.admin.get("/admin/show?serial=P").await.value()["data"][0]["LinOtp.FailCount"], 0);
    }

    async fn sign_ins(&self, browser: &Browser<'_>) {
        browser.allow("mfa_login").await;
        assert_eq!(browser.sign_in().await.value(), false);
        for (otp, kind) in [("000000", REJECTED), (OTPS[2], ACCEPTED)] {
            browser.post("login", json!({})).await;
            assert_eq!(browser.post("login", json!({ "otp": otp })).await.value(), kind == ACCEPTED);
            self.count(&format!("selfservice.{kind}"));
        }
        self.server.admin().await;
        self.count("admin.login.success");
        self.admin.enroll("OWN", "user=admin&realm=linotp_admins").await;
        for (password, otp, kind) in
            [("wrong", "", REJECTED), (PASSWORD, "000000", REJECTED), (PASSWORD, OTPS[0], ACCEPTED)]
        {
            let reply = self
                .server
                .post("/admin/login", &format!("username={ADMIN}&password={password}&otp={otp}"))
                .await;
            assert_eq!(reply.cookie("access_token_cookie").is_some(), kind == ACCEPTED);
            self.count(&format!("admin.{kind}"));
        }
    }
}

/// Counts the delivered events by type, up to the one that marks the end of the load.
async fn count_events(receiver: &Receiver) -> BTreeMap<String, u64> {
    let mut events = BTreeMap::<u64, Value>::new();
    while !events.values().any(|kind| kind == "token.disable") {
        for event in receiver.answer(OK).await["data"].as_array().unwrap() {
            events.insert(event["sequence"].as_u64().unwrap(), event["type"].clone());
        }
    }
    let mut counts = BTreeMap::new();
    for kind in events.values() {
        *counts.entry(kind.as_str().unwrap().to_owned()).or_default() += 1;
    }
    counts
}

fn metric(server: &Server, result: &str) -> u64 {
    let text =
        prometheus::TextEncoder::new().encode_to_string(&server.node.metrics().registry().gather()).unwrap();
    let series = format!("tessera_otp_results_total{{result=\"{result}\"");
    let lines = text.lines().filter(|line| line.starts_with(&series));
    lines.map(|line| line.rsplit(' ').next().unwrap().parse::<u64>().unwrap()).sum()
}

#[tokio::test(flavor = "multi_thread")]
async fn metric_dashboard_report_and_events_count_each_login_once() {
    let server = Server::with_all_endpoints().await;
    let browser = Browser::open(vec![&server]).await;
    let admin = &browser.admin;
    let receiver = Receiver::add(admin, "http", "enabled=false").await;
    admin
        .post("/system/setRadiusClient", &format!("name=vpn&address=127.0.0.1&secret={SECRET}"))
        .await
        .value();
    browser.policy("authentication", "challenge_response=hmac").await;
    let load = Load { server: &server, admin, seen: RefCell::default() };
    load.codes_and_challenges().await;
    load.retries().await;
    load.radius(1, ("alice", "c000000"), (ACCESS_REJECT, REJECTED)).await;
    load.radius(2, ("alice", "c"), (ACCESS_CHALLENGE, CHALLENGED)).await;
    load.radius(3, ("alice", &format!("c{}", OTPS[1])), (ACCESS_ACCEPT, ACCEPTED)).await;
    load.pair_phone().await;
    load.pushes().await;
    load.sign_ins(&browser).await;
    admin.post("/admin/disable", "serial=C").await.value();
    admin.post("/system/setSink", "name=siem&enabled=true").await.value();

    let (seen, events) = (load.seen.take(), count_events(&receiver).await);
    for (kind, count) in &seen {
        assert_eq!(events.get(kind), Some(count), "{kind}: {events:?} {seen:?}");
    }
    let report = admin.get("/admin/loginstats").await.value();
    for (name, count) in [("accepted", seen[ACCEPTED]), ("rejected", seen[REJECTED])] {
        assert_eq!(metric(&server, name), count, "{name}");
        assert_eq!(report[name], count, "{name}");
        assert!(card(admin, name).await.contains(&format!(">{count}</a>")), "{name}");
        assert_eq!(linked_rows(admin, name).await, count, "{name}");
    }
    assert_eq!(metric(&server, "challenged"), seen[CHALLENGED]);
    let in_realm = admin.get("/audit/search?logins=accepted&logins_realms=myrealm").await.json();
    assert_eq!(in_realm["total"], seen[ACCEPTED]);
    assert_eq!(report["reasons"][0], json!({ "reason": "wrong_otp", "count": 4 }));
    assert_eq!(linked_rows(admin, "reasons").await, 4);
}
