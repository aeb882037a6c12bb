//! Tests `tessera config export`, `apply`, `history`, `diff` and `rollback`.

use std::fs::write;

use serde_json::json;

use crate::dev_cluster::DevCluster;
use crate::policies::{OTPS, SEED, USERS};
use crate::support::{TIMEOUT_ARG, stderr, stdout, tessera};

/// The example of 0.4.0's guide.
const EXAMPLE: &str = r#"
[settings]
DefaultRealm = "office"
DefaultMaxFailCount = 5

[resolvers.staff]
type = "passwdresolver"
fileName = "staff"
content = { from_file = "users" }

[realms.office]
resolvers = ["staff"]

[radius_clients.vpn]
addresses = ["192.0.2.10"]
secret = { from_env = "VPN_SECRET" }

[applications.vpn]
type = "radius"
realm = "office"
radius_clients = ["vpn"]
"#;
/// The provider's `config` is JSON, because TOML cannot express null. The application admits `tessera token check`.
const ADDITIONS: &str = r#"
[applications.linotp]
type = "linotp"
addresses = ["127.0.0.1"]

[email_providers.mail]
class = "linotp.provider.emailprovider.SMTPEmailProvider"
config = '{"SMTP_SERVER": "localhost", "SMTP_USER": null}'
"#;

#[test]
fn a_file_is_applied_exported_and_rolled_back() {
    let temp = tempfile::tempdir().unwrap();
    let env = DevCluster::start(temp.path(), "site", 1);
    let run = |command: &str| env.run_ok(&command.split(' ').collect::<Vec<_>>());
    let key = env.run_for_json(&["admin", "api-key", "create", "ci", "--scope", "system"]);
    let as_pipeline = |arguments: &[&str], secret: &str| {
        let mut command = tessera(arguments);
        command.args([TIMEOUT_ARG, "--url", &env.urls[0], "--api-key", key["key"].as_str().unwrap()]);
        let output = command.env("VPN_SECRET", secret).output().unwrap();
        if output.status.success() { Ok(stdout(&output)) } else { Err(stderr(&output)) }
    };
    let path = temp.path().join("site.toml");
    let apply = |flag, secret| as_pipeline(&["config", "apply", path.to_str().unwrap(), flag], secret);
    let secret = "hush-0123456789ab";

    write(&path, "[settings]\nvault = hush").unwrap();
    let error = apply("--prune", secret).unwrap_err();
    assert!(error.contains("line 2") && !error.contains("hush"), "{error}");
    write(&path, [EXAMPLE, ADDITIONS].concat()).unwrap();
    assert!(apply("--prune", secret).unwrap_err().contains("resolvers.staff.content: failed to read"));
    write(temp.path().join("users"), USERS).unwrap();
    assert!(apply("--prune", "").unwrap_err().contains("VPN_SECRET is empty"));
    assert!(apply("--dry-run", secret).unwrap().contains("  - value = 10\n  + value = 5\n"));
    assert!(apply("--prune", secret).unwrap().contains("realms.office added"));
    assert!(apply("--prune", secret).unwrap().starts_with("no changes"));

    // This is what `tessera config export > site.toml` writes in Windows PowerShell.
    let exported = format!("\u{feff}{}", run("config export").replace('\n', "\r\n"));
    assert!(exported.contains(r#"type = "passwd""#) && !exported.contains("hush"), "{exported}");
    write(&path, exported.encode_utf16().flat_map(u16::to_le_bytes).collect::<Vec<u8>>()).unwrap();
    assert!(apply("--prune", "").unwrap().starts_with("no changes"));

    let version = env.run_for_json(&["config", "history"])["current"].clone();
    run(&format!("token init --type hmac --otpkey {SEED} --owner hans"));
    run("policy set mistake --scope authentication --action otppin=1 --realm office");
    env.run_expecting_failure(&["token", "check", "--owner", "hans", OTPS[0]]);
    assert!(run("config diff").contains("+ action = otppin=1"));
    let refusal = env.run_expecting_failure(&["config", "rollback", &version.to_string()]);
    assert!(refusal.contains("would get in") && refusal.contains("--enforce"), "{refusal}");
    run(&format!("config rollback {version} --enforce"));
    env.run_ok(&["token", "check", "--owner", "hans", OTPS[1]]);
    let draft = run("policy set mistake --scope authentication --action otppin=1 --dry-run");
    assert!(draft.contains("type something else\n    hans@office"), "{draft}");
    assert!(run(&format!("config diff --since {version}")).contains("no differences"));

    let history = env.run_for_json(&["config", "history"]);
    let actions = json!([0, 1, 2].map(|index| &history["changes"][index]["action"]));
    assert_eq!(actions, json!(["config/rollback", "system/setPolicy", "config/apply"]));
    assert!(run("config history mistake").contains("admin@"));
    assert!(
        !as_pipeline(&["config", "history"], "").unwrap().contains("admin@"),
        "the key lacks the audit scope"
    );
    run("app remove vpn");
    assert!(run("realm delete office --dry-run").contains("would be rejected"));
}
