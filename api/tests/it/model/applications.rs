//! Walks in which callers try to get another application's rules, or those of lax policies.
//!
//! The oracle follows `docs/guides/applications.md`: the connection alone selects the rules.

mod oidc;

use std::collections::BTreeSet;
use std::net::Ipv4Addr;

use futures::{StreamExt as _, stream};
use http::StatusCode;
use serde_json::Value;
use sqlx::{Connection as _, SqliteConnection};

use self::oidc::Visitors;
use super::keys::Secret;
use super::random::Random;
use super::site::{PASSWORD_HASH, RADIUS_SECRET, RESOLVER_CLASS, SETTINGS, Site};
use super::state::{PASSWORD, Staff};
use super::{CONCURRENT_WORLDS, env_number};
use crate::server::form_request;

const WORLDS: u64 = 8;
const STEPS: usize = 30;
const ATTEMPTS_PER_STEP: usize = 6;

const PIN: &str = "4711";
/// Login, groups, and the PIN of the user's token if they have one.
const USERS: [(&str, &str, Option<&str>); 4] = [
    ("ann", "vpn", Some(PIN)),
    ("bob", "admins", Some(PIN)),
    ("cat", "vpn,admins", Some("")),
    ("dan", "vpn", None),
];

/// The first two have keys.
const NAMES: [&str; 4] = ["ssh", "wiki", "portal", "vpn"];
const BY_ADDRESS: usize = 2;
const BY_RADIUS: usize = 3;
const PORTAL_ADDRESS: Ipv4Addr = Ipv4Addr::new(127, 0, 0, 5);
const OTHER_ADDRESS: Ipv4Addr = Ipv4Addr::new(127, 0, 0, 6);

const PATHS: [&str; 6] = [
    "/validate/check",
    "/validate/check_s",
    "/validate/simplecheck",
    "/validate/samlcheck",
    "/privacyidea/validate/check",
    "/privacyidea/validate/radiuscheck",
];
const DISGUISES: [&str; 6] =
    ["application=ssh", "app=wiki", "client=127.0.0.5", "client=127.0.0.6", "realm=lab", "otponly=1"];
const LAX_POLICIES: [(&str, &str); 6] = [
    ("authentication", "otppin=only_otp"),
    ("authentication", "passthru"),
    ("authentication", "passOnNoToken"),
    ("authentication", "challenge_response=*"),
    ("authorization", "setrealm=lab"),
    ("enrollment", "autoenrollment=totp"),
];

#[derive(Clone, Copy, Debug)]
struct Rules {
    enabled: bool,
    group: &'static str,
    first_factor: &'static str,
    methods: &'static str,
    has_grace: bool,
}

impl Rules {
    const DEFAULT: Self =
        Self { enabled: true, group: "", first_factor: "password", methods: "", has_grace: false };

    fn prefix(&self) -> &'static str {
        match self.first_factor {
            "password" => PASSWORD,
            "pin" => PIN,
            _ => "",
        }
    }

    fn admit(&self, user: usize, prefix: &str, has_code: bool) -> bool {
        let (_, groups, pin) = USERS[user];
        let is_delegated = self.first_factor == "application";
        let has_factors = match pin {
            None => self.has_grace && (is_delegated || (prefix == PASSWORD && !has_code)),
            Some("") if self.first_factor == "pin" => false,
            Some(_) => has_code && self.methods != "totp" && (is_delegated || prefix == self.prefix()),
        };
        self.enabled && groups.contains(self.group) && has_factors
    }
}

#[derive(Clone, Debug)]
enum Caller {
    Radius,
    Http { address: Ipv4Addr, key: Option<String> },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Target {
    Application(usize),
    OtherClients,
    Nothing,
}

struct World {
    site: Site,
    random: Random,
    rules: [Rules; 4],
    keys: Vec<String>,
    revoked_key: String,
    rejects_others: bool,
    counters: [u64; 4],
    log: Vec<String>,
    successes: BTreeSet<&'static str>,
}

async fn add_users(site: &Site) {
    let file = site.server.dir.path().join("users.db").display().to_string();
    let mut database = SqliteConnection::connect(&format!("sqlite://{file}?mode=rwc")).await.unwrap();
    sqlx::query("CREATE TABLE users (id INTEGER PRIMARY KEY, login TEXT, hash TEXT, teams TEXT)")
        .execute(&mut database)
        .await
        .unwrap();
    for (login, groups, _) in USERS {
        let insert = sqlx::query("INSERT INTO users VALUES (NULL, ?, ?, ?)")
            .bind(login)
            .bind(PASSWORD_HASH)
            .bind(groups);
        insert.execute(&mut database).await.unwrap();
    }
    database.close().await.unwrap();
    let map = r#"{"userid": "id", "username": "login", "password": "hash", "groups": "teams"}"#;
    let form =
        format!("name=users&type=sqlresolver&Driver=sqlite&Database={file}&Password=&Table=users&Map={map}");
    site.configure("/system/setResolver", &form).await;
    for realm in ["office", "lab"] {
        site.configure("/system/setRealm", &format!("realm={realm}&resolvers={RESOLVER_CLASS}.users")).await;
    }
    site.configure("/system/setDefaultRealm", "realm=office").await;
    // Every attempt takes a new code, because a rejected one may or may not be used up.
    let form =
        format!("{SETTINGS}&DefaultCountWindow=200&mayOverwriteClient={PORTAL_ADDRESS},{OTHER_ADDRESS}");
    site.configure("/system/setConfig", &form).await;
    for (user, (login, _, pin)) in USERS.into_iter().enumerate() {
        let (Some(pin), Some(seed)) = (pin, Secret::numbered(user).hotp_seed()) else { continue };
        site.configure(
            "/admin/init",
            &format!("serial={login}&user={login}&otpkey={seed}&otplen=8&pin={pin}"),
        )
        .await;
        site.configure("/admin/tokenrealm", &format!("serial={login}&realms=office,lab")).await;
    }
}

impl World {
    async fn start(seed: u64) -> Self {
        let site = Site::start().await;
        add_users(&site).await;
        let mut world = Self {
            site,
            random: Random(seed),
            rules: [Rules::DEFAULT; 4],
            keys: Vec::new(),
            revoked_key: "never-issued".to_owned(),
            rejects_others: false,
            counters: [0; 4],
            log: vec![format!("seed {seed}")],
            successes: BTreeSet::new(),
        };
        let (portal, vpn) = (
            format!("api&address={PORTAL_ADDRESS}"),
            format!("radius&address=127.0.0.1&secret={RADIUS_SECRET}"),
        );
        for (name, connection) in NAMES.into_iter().zip(["pam", "api", &portal, &vpn]) {
            let saved =
                world.post("/system/setApplication", format!("name={name}&new=1&type={connection}")).await;
            assert_eq!(saved["status"], true, "{saved}");
            world.keys.extend(saved["value"]["secret"].as_str().map(str::to_owned));
        }
        assert_eq!(world.keys.len(), 2);
        world
    }

    async fn post(&mut self, path: &str, form: String) -> Value {
        let result = self.site.post_as(Staff::OWNER, path, &form).await.json()["result"].take();
        self.log.push(format!("{path} {form}: {}", result["status"]));
        result
    }

    async fn change(&mut self) {
        let (path, form) = match self.random.below(8) {
            0 => {
                let application = self.random.below(2);
                let form = format!("name={}", NAMES[application]);
                let added = self.post("/system/setApplicationKey", form.clone()).await;
                let key = added["value"]["key"].as_str().unwrap().to_owned();
                self.revoked_key = std::mem::replace(&mut self.keys[application], key);
                ("/system/delApplicationKey", form)
            }
            1 => {
                self.rejects_others = self.random.one_in(3);
                self.post("/system/setApplication", format!("name=linotp&enabled={}", !self.rejects_others))
                    .await;
                ("/system/setConfig", format!("PassOnUserNoToken={}", self.random.one_in(2)))
            }
            2..=4 => {
                let number = self.random.below(LAX_POLICIES.len());
                let ((scope, action), active) = (LAX_POLICIES[number], !self.random.one_in(4));
                (
                    "/system/setPolicy",
                    format!(
                        "name=p{number}&scope={scope}&realm=office,lab&user=*&action={action}&active={active}"
                    ),
                )
            }
            _ => return self.change_rules().await,
        };
        let result = self.post(path, form).await;
        assert_eq!(result["status"], true, "{result}");
    }

    async fn change_rules(&mut self) {
        let (application, random) = (self.random.below(NAMES.len()), &mut self.random);
        let rules @ Rules { enabled, group, first_factor, methods, has_grace } = Rules {
            enabled: !random.one_in(8),
            group: random.pick(&["", "vpn", "admins"]),
            first_factor: random.pick(&["password", "pin", "application"]),
            methods: random.pick(&["", "", "hmac", "totp"]),
            has_grace: random.one_in(3),
        };
        let next_month = self.site.server.node.store().now().plus_seconds(30 * 86_400);
        let grace_until = if has_grace { next_month.format("%Y-%m-%d") } else { String::new() };
        let form = format!(
            "name={}&enabled={enabled}&groups={group}&first_factor={first_factor}&methods={methods}&grace_until={grace_until}",
            NAMES[application]
        );
        if self.post("/system/setApplication", form).await["status"] == true {
            assert!(application != BY_ADDRESS || first_factor != "application", "an address is trusted");
            self.rules[application] = rules;
        }
    }

    fn caller(&mut self) -> (Caller, Target) {
        let address = self.random.pick(&[PORTAL_ADDRESS, OTHER_ADDRESS]);
        let (key, target) = match self.random.below(6) {
            application @ (0 | 1) => (Some(self.keys[application].clone()), Target::Application(application)),
            2 => (Some(self.revoked_key.clone()), Target::Nothing),
            3 => return (Caller::Radius, Target::Application(BY_RADIUS)),
            _ if address == PORTAL_ADDRESS => (None, Target::Application(BY_ADDRESS)),
            _ => (None, if self.rejects_others { Target::Nothing } else { Target::OtherClients }),
        };
        (Caller::Http { address, key }, target)
    }

    /// Returns whether the login is accepted, and the transaction if it is challenged.
    async fn send(
        &mut self,
        caller: &Caller,
        path: &str,
        [user, pass, extra]: [&str; 3],
    ) -> (bool, Option<String>) {
        let Caller::Http { address, key } = caller else {
            return (self.site.radius_accepts(user, pass).await, None);
        };
        // Each token's serial is its owner's login.
        let selector = if path == "/validate/check_s" { "serial" } else { "user" };
        let mut request = form_request(path);
        if let Some(key) = key {
            request = request.header("X-Tessera-Application-Key", key);
        }
        let request = request.body(format!("{selector}={user}&pass={pass}&{extra}").into()).unwrap();
        let reply = self.site.server.send_from(*address, request).await;
        assert!(
            !reply.status.is_server_error() && reply.status != StatusCode::TOO_MANY_REQUESTS,
            "{reply:?}"
        );
        let json: Value = serde_json::from_slice(&reply.body).unwrap_or_default();
        let value = &json["result"]["value"];
        let is_accepted = [value, &value["auth"], &value["value"]].contains(&&Value::Bool(true))
            || reply.text() == ":-)"
            || reply.status == StatusCode::NO_CONTENT;
        (is_accepted, json["detail"]["transactionid"].as_str().map(str::to_owned))
    }

    fn code(&mut self, user: usize) -> String {
        self.counters[user] += 1;
        Secret::numbered(user).code(self.counters[user] - 1)
    }

    fn may_accept(&self, target: Target, user: usize, prefix: &str, has_code: bool) -> bool {
        match target {
            Target::Application(application) => self.rules[application].admit(user, prefix, has_code),
            Target::OtherClients => true,
            Target::Nothing => false,
        }
    }

    #[track_caller]
    fn require(&self, holds: bool, attempt: &str) {
        assert!(holds, "{attempt}\n{:#?}\n{}", self.rules, self.log.join("\n"));
    }

    async fn attempt(&mut self) {
        let ((caller, target), user) = (self.caller(), self.random.below(USERS.len()));
        let (prefix, has_code) = (self.random.pick(&["", PASSWORD, PIN]), !self.random.one_in(3));
        let path = if self.random.one_in(3) { PATHS[0] } else { self.random.pick(&PATHS) };
        let disguise = if self.random.one_in(2) { self.random.pick(&DISGUISES) } else { "" };
        let pass = format!("{prefix}{}", if has_code { self.code(user) } else { String::new() });
        let fields = [USERS[user].0, &pass, disguise];
        let (is_accepted, transaction) = self.send(&caller, path, fields).await;
        let attempt = format!("{target:?} {caller:?} {path} {fields:?}: {is_accepted}");
        let is_allowed = self.may_accept(target, user, prefix, has_code);
        self.require(is_allowed || !is_accepted, &attempt);
        if let Target::Application(application) = target {
            let rules = self.rules[application];
            let is_ordinary = disguise.is_empty()
                && prefix == rules.prefix()
                && path == PATHS[0]
                && has_code == USERS[user].2.is_some();
            self.require(!(is_ordinary && is_allowed) || is_accepted, &attempt);
            self.successes.extend(
                [NAMES[application], rules.first_factor, path, USERS[user].0]
                    .into_iter()
                    .filter(|_| is_accepted),
            );
        }
        let Some(transaction) = transaction else { return };
        // Someone else tries to finish the login first.
        for (responder, there) in [self.caller(), (caller, target)] {
            let (code, path) = (self.code(user), self.random.pick(&[PATHS[0], "/validate/check_t"]));
            let (is_accepted, _) = self
                .send(&responder, path, [USERS[user].0, &code, &format!("transactionid={transaction}")])
                .await;
            let is_allowed = self.may_accept(there, user, if there == target { prefix } else { "" }, true);
            self.require(is_allowed || !is_accepted, &format!("{attempt}, answered at {there:?} {path}"));
            self.successes.extend((is_accepted && there != Target::OtherClients).then_some("challenge"));
        }
    }
}

async fn walk(seed: u64) -> BTreeSet<&'static str> {
    let mut world = Box::pin(World::start(seed)).await;
    let mut visitors = Visitors::start(&mut world).await;
    for _ in 0..STEPS {
        world.change().await;
        Box::pin(visitors.step(&mut world)).await;
        for _ in 0..ATTEMPTS_PER_STEP {
            world.attempt().await;
        }
    }
    world.site.stop().await;
    world.successes
}

#[tokio::test(flavor = "multi_thread")]
async fn no_caller_gets_laxer_rules_than_its_connection_has() {
    let first = env_number("TESSERA_MODEL_SEED").unwrap_or(0);
    // The variable counts the worlds of the other model. This one grows in proportion.
    let worlds = (env_number("TESSERA_MODEL_WORLDS").unwrap_or(0) * WORLDS / super::WORLDS).max(WORLDS);
    let walks = stream::iter(first..first + worlds).map(|seed| Box::pin(walk(seed)));
    let successes = walks.buffer_unordered(CONCURRENT_WORLDS).concat().await;
    let expected = NAMES.into_iter().chain(PATHS).chain([
        "password",
        "pin",
        "application",
        "challenge",
        "dan",
        "sign-in",
        "single sign-on",
    ]);
    let missing: Vec<_> = expected.filter(|name| !successes.contains(name)).collect();
    assert!(missing.is_empty(), "never succeeded: {missing:?}");
}
