//! End-to-end policy tests on a three-node cluster. Each policy is set on one node and tested with a login on another.
//! See `core/tests/it/policies` for detailed tests of each policy.

use std::process::Command;

use serde_json::{Value, json};
use tessera_client::{Client, Method, passwd_resolver_spec};
use tokio::task::spawn_blocking;

use crate::dev_cluster::{DevCluster, PASSWORD};
use crate::support::{ClosedPort, TIMEOUT_ARG, WAIT_TIMEOUT, stderr};
use crate::upstream::check_remote_tokens;

const GUIDE: &str = include_str!("../../../docs/linotp/policies.md");

/// The seed from RFC 4226 appendix D with its first OTPs, and a second seed with its first OTPs.
pub(crate) const SEED: &str = "3132333435363738393031323334353637383930";
pub(crate) const OTPS: [&str; 6] = ["755224", "287082", "359152", "969429", "338314", "254676"];
pub(crate) const SECOND_SEED: &str = "AD8EABE235FC57C815B26CEF3709075580B44738";
pub(crate) const SECOND_TOKEN_OTPS: [&str; 4] = ["870581", "793334", "088491", "013126"];

/// Each user's password is `pw-<login>`, hashed with `openssl passwd -6`.
pub(crate) const USERS: &str = "\
hans:$6$tessera1$b4apwNmThwkcD4kxPrHX82DbcupxX1kLHEu1GOkDo.geeOOmFfk2Fm3MhYu9p1wcd9iiHcBzc0/8Bl5fKdZB8.:1:1:Hans H,,,,hans@example.org::
eva:$6$tessera2$Wu4d0pdRGYOe.lwhwOx2kA6j8I8z9j31.I61.oqN/jfjDsbE6M4Ww/FGA/fWEiMO2b4urOY2XvZZbxD6tnLRa0:2:2:Eva E,,,,::
";

/// A cluster with realm `r1` and users `hans` and `eva`. `hans` owns token `H1`, whose PIN is 1234.
pub(crate) struct Fixture {
    pub(crate) cluster: DevCluster,
    pub(crate) clients: Vec<Client>,
    _temp: tempfile::TempDir,
    /// The node on which the next policy is set.
    pub(crate) policy_node: usize,
}

impl Fixture {
    pub(crate) async fn start(nodes: u16) -> Self {
        let temp = tempfile::tempdir().unwrap();
        let users = temp.path().join("users");
        std::fs::write(&users, USERS).unwrap();
        let directory = temp.path().to_owned();
        let cluster = spawn_blocking(move || DevCluster::start(&directory, "cluster", nodes)).await.unwrap();
        let mut clients = Vec::new();
        for url in &cluster.urls {
            let client = Client::builder().url(url).timeout(WAIT_TIMEOUT).build().unwrap();
            client.login("admin", PASSWORD).await.unwrap();
            clients.push(client);
        }
        let env = Self { cluster, clients, _temp: temp, policy_node: 0 };
        let admin = &env.clients[0];
        admin.set_passwd_resolver("res1", &users.display().to_string()).await.unwrap();
        admin.set_realm("r1", &[&passwd_resolver_spec("res1")]).await.unwrap();
        admin.set_default_realm("r1").await.unwrap();
        admin.set_config("mayOverwriteClient", "127.0.0.1", None).await.unwrap();
        env.reenroll("H1", SEED, "hans").await;
        env
    }

    /// Enrolls a token, replacing it if it exists.
    pub(crate) async fn reenroll(&self, serial: &str, seed: &str, user: &str) {
        let _ = self.post(0, "/admin/remove", &[("serial", serial)]).await;
        let owner = if user.is_empty() { ("realm", "r1") } else { ("user", user) };
        let init = [("serial", serial), ("otpkey", seed), ("pin", "1234"), ("reset_counter", "1"), owner];
        self.post(0, "/admin/init", &init).await.unwrap();
    }

    pub(crate) async fn post(&self, node: usize, path: &str, form: &[(&str, &str)]) -> Result<Value, String> {
        self.clients[node].call(Method::Post, path, form).await.map_err(|error| error.to_string())
    }

    /// Sets a policy, using a different node on each call.
    pub(crate) async fn policy(&mut self, scope: &str, action: &str) {
        self.policy_for("P", scope, action, &[]).await;
    }

    async fn policy_for(&mut self, name: &str, scope: &str, action: &str, extra: &[(&str, &str)]) {
        self.policy_node = (self.policy_node + 1) % self.clients.len();
        let mut form = vec![("name", name), ("scope", scope), ("action", action), ("realm", "*")];
        form.retain(|(field, _)| extra.iter().all(|(other, _)| other != field));
        form.extend(extra);
        if !extra.iter().any(|(field, _)| *field == "user") {
            form.push(("user", "*"));
        }
        self.post(self.policy_node, "/system/setPolicy", &form)
            .await
            .unwrap_or_else(|error| panic!("{action}: {error}"));
    }

    pub(crate) async fn delete_policy(&self, names: &str) {
        self.post(self.policy_node, "/system/delPolicy", &[("name", names)]).await.unwrap();
    }

    /// Calls `/validate/check` on a different node from the one where the last policy was set.
    pub(crate) async fn validate(&self, form: &[(&str, &str)]) -> Value {
        let node = (self.policy_node + 1) % self.clients.len();
        self.post(node, "/validate/check", form).await.unwrap_or_else(|error| panic!("{form:?}: {error}"))
    }

    #[track_caller]
    pub(crate) fn check(&self, user: &str, pass: &str, accepted: bool) -> impl Future<Output = ()> {
        self.check_with(user, pass, &[], accepted)
    }

    #[track_caller]
    pub(crate) fn check_with(
        &self,
        user: &str,
        pass: &str,
        extra: &[(&str, &str)],
        accepted: bool,
    ) -> impl Future<Output = ()> {
        let caller = std::panic::Location::caller();
        async move {
            let form = [&[("user", user), ("pass", pass)], extra].concat();
            let reply = self.validate(&form).await;
            assert_eq!(reply["result"]["value"], accepted, "{caller}: {form:?}: {reply}");
        }
    }

    /// Returns a token's active flag and fail counter, as seen by one node.
    async fn token_state(&self, serial: &str, node: usize) -> (Value, Value) {
        let response =
            self.clients[node].call(Method::Get, "/admin/show", &[("serial", serial)]).await.unwrap();
        let row = &response["result"]["value"]["data"][0];
        (row["LinOtp.Isactive"].clone(), row["LinOtp.FailCount"].clone())
    }

    pub(crate) async fn fail_count(&self, serial: &str) -> Value {
        self.token_state(serial, 0).await.1
    }
}

fn pin(otp: &str) -> String {
    format!("1234{otp}")
}

#[tokio::test(flavor = "multi_thread")]
async fn a_policy_set_on_one_node_applies_on_the_others() {
    let mut env = Fixture::start(3).await;
    check_otppin_policy(&mut env).await;
    challenge_response(&mut env).await;
    passthru_and_pass_on_no_token(&mut env).await;
    check_authorization_policies(&mut env).await;
    check_callback_urls(&mut env).await;
    check_usage_limit(&mut env).await;
    check_enrollment_policies(&mut env).await;
    check_admin_permissions(&mut env).await;
    env.cluster.stop();
}

async fn check_otppin_policy(env: &mut Fixture) {
    env.check("hans", OTPS[0], false).await;
    env.policy("authentication", "otppin=2").await;
    env.check("hans", OTPS[0], true).await;
    env.check("hans", OTPS[0], false).await;
    env.policy("authentication", "otppin=1").await;
    env.check("hans", &format!("pw-hans{}", OTPS[1]), true).await;
    env.check("hans", &pin(OTPS[2]), false).await;
    env.policy("authentication", "otppin=3").await;
    env.check("hans", &format!("x{}", OTPS[2]), true).await;
    env.policy_for("P", "authentication", "otppin=2", &[("client", "10.1.0.0/16")]).await;
    env.check_with("hans", OTPS[3], &[("client", "10.2.0.5")], false).await;
    env.check_with("hans", OTPS[3], &[("client", "10.1.0.5")], true).await;
    env.delete_policy("P").await;
    env.check("hans", OTPS[4], false).await;
    env.check("hans", &pin(OTPS[4]), true).await;
}

async fn challenge_response(env: &mut Fixture) {
    env.reenroll("H1", SEED, "hans").await;
    env.policy("authentication", "challenge_response=HMAC TOTP PW").await;
    let reply = env.validate(&[("user", "hans"), ("pass", "1234")]).await;
    assert_eq!(
        (&reply["result"]["value"], &reply["detail"]["linotp_tokenserial"]),
        (&json!(false), &json!("H1"))
    );
    assert_eq!(reply["detail"]["linotp_tokentype"], "HMAC");
    let id = reply["detail"]["transactionid"].as_str().unwrap().to_owned();
    assert_eq!(env.fail_count("H1").await, 0);
    // Answer the challenge on a second node, then try to reuse it on the third.
    env.policy_node += 1;
    env.check_with("hans", "000000", &[("transactionid", &id)], false).await;
    answer_challenge_with_state_param(env, &id).await;
    env.policy_node += 1;
    env.check_with("hans", OTPS[1], &[("transactionid", &id)], false).await;
    env.check("hans", &pin(OTPS[1]), true).await;
    env.policy("authentication", "challenge_response=totp").await;
    let reply = env.validate(&[("user", "hans"), ("pass", "1234")]).await;
    assert!(reply["detail"]["transactionid"].is_null(), "{reply}");
    env.delete_policy("P").await;
}

/// `state` is an alias for `transactionid`.
async fn answer_challenge_with_state_param(env: &Fixture, id: &str) {
    env.check_with("hans", OTPS[0], &[("state", id)], true).await;
}

async fn passthru_and_pass_on_no_token(env: &mut Fixture) {
    env.check("eva", "pw-eva", false).await;
    env.policy("authentication", "passthru").await;
    env.check("eva", "pw-eva", true).await;
    env.check("eva", "wrong", false).await;
    env.check("hans", "pw-hans", false).await;
    env.policy("authentication", "!passthru, passOnNoToken").await;
    env.check("eva", "anything", true).await;
    env.check("hans", "anything", false).await;
    env.check_with("hans", "anything", &[("serial", "bogus")], false).await;
    env.delete_policy("P").await;
}

async fn check_authorization_policies(env: &mut Fixture) {
    env.reenroll("H1", SEED, "hans").await;
    let conditions = [("user", "hans"), ("client", "192.168.17.15")];
    env.policy_for("P", "authorization", "authorize", &conditions).await;
    env.check_with("hans", &pin(OTPS[0]), &[("client", "192.168.17.16")], false).await;
    env.check_with("hans", &pin(OTPS[0]), &[("client", "192.168.17.15")], true).await;
    env.policy("authorization", "tokentype=totp, detail_on_fail").await;
    let reply = env.validate(&[("user", "hans"), ("pass", &pin(OTPS[1]))]).await;
    assert_eq!(reply["result"]["value"], false);
    assert!(reply["detail"]["error"].as_str().unwrap().contains("authorization/tokentype"), "{reply}");
    env.policy("authorization", "tokentype=hmac, serial=^H, detail_on_success").await;
    let reply = env.validate(&[("user", "hans"), ("pass", &pin(OTPS[2]))]).await;
    let detail = &reply["detail"];
    assert_eq!((&detail["serial"], &detail["realm"]), (&json!("H1"), &json!("r1")), "{reply}");
    env.delete_policy("P").await;
}

/// Checks that challenges include the callback URL from the policy.
async fn check_callback_urls(env: &mut Fixture) {
    let init = [("type", "ocra2"), ("serial", "O1"), ("otpkey", SEED), ("pin", "1234"), ("user", "hans")];
    env.post(0, "/admin/init", &init).await.unwrap();
    env.policy("authentication", "qrtanurl=https://s.example/validate/check_t").await;
    let form = [("serial", "O1"), ("data", "10 EUR")];
    let reply = env.post(env.policy_node.saturating_sub(1), "/validate/check_s", &form).await.unwrap();
    assert_eq!(reply["detail"]["url"], "https://s.example/validate/check_t", "{reply}");
    env.post(0, "/admin/remove", &[("serial", "O1")]).await.unwrap();
    env.delete_policy("P").await;
}

async fn check_usage_limit(env: &mut Fixture) {
    env.reenroll("H1", SEED, "hans").await;
    env.policy("authentication", "disable_on_authentication_exceed").await;
    env.post(0, "/admin/set", &[("serial", "H1"), ("countAuthSuccessMax", "1")]).await.unwrap();
    env.check("hans", &pin(OTPS[0]), true).await;
    env.check("hans", &pin(OTPS[1]), false).await;
    for node in 0..env.clients.len() {
        assert_eq!(env.token_state("H1", node).await, (json!(false), json!(1)));
    }
    env.policy("authentication", "delete_on_authentication_exceed").await;
    env.post(0, "/admin/enable", &[("serial", "H1")]).await.unwrap();
    env.check("hans", &pin(OTPS[1]), false).await;
    let response = env.clients[1].call(Method::Get, "/admin/show", &[("serial", "H1")]).await.unwrap();
    assert_eq!(response["result"]["value"]["data"], json!([]));
    env.delete_policy("P").await;
}

/// Changes the leader after a token exceeds its usage limit. All nodes must keep the same state and fail counter.
#[tokio::test(flavor = "multi_thread")]
async fn a_token_is_disabled_only_once_across_a_leader_change() {
    let mut env = Fixture::start(3).await;
    env.policy("authentication", "disable_on_authentication_exceed").await;
    env.post(0, "/admin/set", &[("serial", "H1"), ("countAuthSuccessMax", "1")]).await.unwrap();
    env.check("hans", &pin(OTPS[0]), true).await;
    env.check("hans", &pin(OTPS[1]), false).await;
    let status = env.clients[0].cluster_status().await.unwrap();
    let follower = status.nodes.iter().find(|node| !node.is_leader()).unwrap().id;
    env.clients[0].run(&tessera_client::TransferLeadership { node: follower }).await.unwrap();
    for node in 0..env.clients.len() {
        assert_eq!(env.token_state("H1", node).await, (json!(false), json!(1)));
        env.policy_node = node;
        env.check("hans", &pin(OTPS[1]), false).await;
    }
    assert_eq!(env.token_state("H1", 0).await, (json!(false), json!(1)));
    env.cluster.stop();
}

async fn check_enrollment_policies(env: &mut Fixture) {
    env.reenroll("H1", SEED, "hans").await;
    env.policy("enrollment", "maxtoken=1, tokenlabel=<u>@<r>, tokenissuer=Example").await;
    let init = [("serial", "H2"), ("otpkey", SEED), ("user", "hans")];
    let refused = env.post(2, "/admin/init", &init).await.unwrap_err();
    assert!(refused.contains("411"), "{refused}");
    let response =
        env.post(2, "/admin/init", &[("serial", "E1"), ("otpkey", SEED), ("user", "eva")]).await.unwrap();
    assert!(response.to_string().contains("otpauth://hotp/Example:eva%40r1?"), "{response}");
    env.post(2, "/admin/remove", &[("serial", "E1")]).await.unwrap();
    env.policy("enrollment", "tokencount=1").await;
    let refused =
        env.post(0, "/admin/init", &[("serial", "E1"), ("otpkey", SEED), ("user", "eva")]).await.unwrap_err();
    assert!(refused.contains("410"), "{refused}");

    env.policy("enrollment", "autoassignment").await;
    env.reenroll("S1", SECOND_SEED, "").await;
    env.check("eva", &format!("wrong{}", SECOND_TOKEN_OTPS[0]), false).await;
    env.check("eva", &format!("pw-eva{}", SECOND_TOKEN_OTPS[0]), true).await;
    env.policy_node += 1;
    env.check("eva", &format!("pw-eva{}", SECOND_TOKEN_OTPS[0]), false).await;
    env.check("eva", &format!("pw-eva{}", SECOND_TOKEN_OTPS[1]), true).await;

    env.policy("enrollment", "lostTokenPWLen=15, lostTokenPWContents=n, lostTokenValid=2h").await;
    let lost = env.post(0, "/admin/losttoken", &[("serial", "S1")]).await.unwrap();
    let password = lost["result"]["value"]["password"].as_str().unwrap().to_owned();
    assert!(password.len() == 15 && password.bytes().all(|byte| byte.is_ascii_digit()), "{lost}");
    env.check("eva", &format!("pw-eva{password}"), true).await;
    env.delete_policy("P").await;
}

/// Permissions set on one node apply on the others immediately.
async fn check_admin_permissions(env: &mut Fixture) {
    env.policy_for("A", "admin", "show, enable", &[("user", "admin"), ("realm", "r1")]).await;
    for node in 0..env.clients.len() {
        let refused = env.post(node, "/admin/disable", &[("serial", "H1")]).await.unwrap_err();
        assert!(refused.contains("410"), "{refused}");
        env.post(node, "/admin/enable", &[("serial", "H1")]).await.unwrap();
    }
    let system = [("name", "S"), ("scope", "system"), ("action", "*"), ("realm", "*"), ("user", "somebody")];
    env.post(1, "/system/setPolicy", &system).await.unwrap();
    for node in 0..env.clients.len() {
        let refused = env.post(node, "/system/delPolicy", &[("name", "S")]).await.unwrap_err();
        assert!(refused.contains("410"), "{refused}");
    }
}

/// Runs the guide's commands as printed, on a cluster that has no policies for administrators yet.
#[test]
fn following_the_guide_never_locks_the_reader_out() {
    let temp = tempfile::tempdir().unwrap();
    let mut cluster = DevCluster::start(temp.path(), "cluster", 1);
    let users = temp.path().join("users");
    std::fs::write(&users, USERS.replace("hans", "alice")).unwrap();
    cluster.run_ok(&["resolver", "add-passwd", "staff", users.to_str().unwrap()]);
    cluster.run_ok(&["realm", "set", "office", "--resolver", "staff"]);
    cluster.run_ok(&["token", "init", "--serial", "ALICE1", "--owner", "alice", "--realm", "office"]);
    assert_eq!(cluster.run_for_json(&["policy", "list", "--scope", "admin"]), json!([]));

    for block in GUIDE.split("```").skip(1).step_by(2) {
        let commands = block.strip_prefix("sh\n").expect("every block in the guide must be runnable");
        let script = format!("tessera() {{ \"$PROGRAM\" \"$@\" {TIMEOUT_ARG}; }}\n{commands}");
        let output = Command::new("/bin/sh")
            .args(["-ec", &script])
            .current_dir(temp.path())
            .env_clear()
            .env("PROGRAM", env!("CARGO_BIN_EXE_tessera"))
            .env("XDG_STATE_HOME", temp.path())
            .env("TESSERA_URL", &cluster.urls[0])
            .env("TESSERA_USER", "admin")
            .env("TESSERA_PASSWORD", PASSWORD)
            .output()
            .unwrap();
        let errors = stderr(&output);
        assert!(output.status.success() && !errors.contains("warning"), "{commands}{errors}");
        assert!(cluster.run_ok(&["token", "list"]).contains("ALICE1"), "{commands}");
    }
    assert!(cluster.run_ok(&["policy", "list", "--scope", "admin"]).contains("unlock"));
    cluster.run_ok(&["token", "lost", "ALICE1"]);
    cluster.run_ok(&["cluster", "status"]);
    cluster.stop();
}

/// A second cluster authenticates logins forwarded by the first. Also covers remote tokens.
#[tokio::test(flavor = "multi_thread")]
async fn upstream_servers_check_forwarded_logins_and_remote_tokens() {
    let (mut env, second) = tokio::join!(Fixture::start(3), Fixture::start(1));
    second.reenroll("H1", SECOND_SEED, "hans").await;
    let url = second.cluster.urls[0].clone();
    env.policy("authentication", &format!("forward_server={url}/validate/check")).await;
    env.check("hans", &pin(OTPS[0]), false).await;
    env.check("hans", &pin(SECOND_TOKEN_OTPS[0]), true).await;
    env.check("hans", &pin(SECOND_TOKEN_OTPS[0]), false).await;
    assert_eq!(env.fail_count("H1").await, 0, "the local token is not touched");

    let mut second = second;
    second.policy("authentication", "challenge_response=*").await;
    let reply = env.validate(&[("user", "hans"), ("pass", "1234")]).await;
    assert_eq!(
        (&reply["result"]["value"], &reply["detail"]["linotp_tokenserial"]),
        (&json!(false), &json!("H1"))
    );
    let id = reply["detail"]["transactionid"].as_str().unwrap().to_owned();
    env.policy_node += 1;
    env.check_with("hans", SECOND_TOKEN_OTPS[1], &[("transactionid", &id)], true).await;

    let action = format!("forward_server={url}/validate/check, forward_on_no_token");
    env.policy("authentication", &action).await;
    env.check("hans", &pin(OTPS[0]), true).await;
    second.reenroll("E1", SECOND_SEED, "eva").await;
    env.check("eva", &pin(SECOND_TOKEN_OTPS[0]), true).await;

    // Logins fail while the server is down, unless another server is listed.
    let closed_port = ClosedPort::new();
    let dead_url = format!("{}/validate/check", closed_port.url());
    env.policy("authentication", &format!("forward_server={dead_url}")).await;
    env.check("hans", &pin(OTPS[1]), false).await;
    env.policy("authentication", &format!("forward_server={dead_url} {url}/validate/check")).await;
    env.check("hans", &pin(SECOND_TOKEN_OTPS[2]), true).await;
    check_remote_tokens(&mut env, &mut second).await;
    env.cluster.stop();
    second.cluster.stop();
}

#[test]
fn a_policy_that_takes_away_the_callers_permissions_is_announced() {
    let temp = tempfile::tempdir().unwrap();
    let cluster = DevCluster::start(temp.path(), "cluster", 1);
    let set = "policy set readers --scope audit --action view --owner someone-else";
    let warning = stderr(&cluster.output(&set.split(' ').collect::<Vec<_>>()));
    assert!(warning.contains("you would lose these permissions: audit (view)"), "{warning}");
}
