//! Tests that every way of writing a setting validates it, and what `tessera config set` prints.

use serde_json::{Value, json};

use crate::dev::PASSWORD;
use crate::dev_cluster::DevCluster;
use crate::migrate::fixture::Sample;
use crate::support::{TIMEOUT_ARG, stderr, stdout, tessera};
use crate::typed_settings::NONSENSE;

const TOKEN_DEFAULTS: [&str; 5] = [
    "DefaultMaxFailCount",
    "DefaultSyncWindow",
    "DefaultCountWindow",
    "DefaultOtpLen",
    "DefaultResetFailCount",
];

/// Signs in, and returns a function that posts a form and returns the reply's body.
async fn session(url: &str) -> impl AsyncFn(&str, &[(&str, &str)]) -> String {
    let tls = tessera_client::tls_config(None, false).unwrap();
    let http = reqwest::Client::builder().tls_backend_preconfigured(tls).no_proxy().build().unwrap();
    let login =
        http.post(format!("{url}/admin/login")).form(&[("username", "admin"), ("password", PASSWORD)]);
    let reply = login.send().await.unwrap();
    let cookies = reply.headers().get_all("set-cookie").iter();
    let cookies: Vec<&str> =
        cookies.filter_map(|cookie| cookie.to_str().unwrap().split(';').next()).collect();
    let csrf =
        cookies.iter().find_map(|cookie| cookie.strip_prefix("csrf_access_token=")).unwrap().to_owned();
    let cookies = cookies.join("; ");
    async move |path: &str, form: &[(&str, &str)]| {
        let request =
            http.post(format!("{url}{path}")).header("cookie", &cookies).header("x-csrf-token", &csrf);
        request
            .form(&[form, &[("csrf_token", csrf.as_str())]].concat())
            .send()
            .await
            .unwrap()
            .text()
            .await
            .unwrap()
    }
}

/// `core` tests the rule for every setting.
#[tokio::test(flavor = "multi_thread")]
async fn nonsense_is_rejected_by_every_route() {
    check_every_route(&["DefaultOtpLen", "splitAtSign", "log_level.raft", "branding.accent"]).await;
}

mod long {
    #[tokio::test(flavor = "multi_thread")]
    #[ignore = "long: a thousand requests"]
    async fn nonsense_is_rejected_for_every_setting_by_every_route() {
        super::check_every_route(&crate::typed_settings::typed_keys()).await;
    }
}

async fn check_every_route(keys: &[&str]) {
    let temp = tempfile::tempdir().unwrap();
    let env = DevCluster::start(temp.path(), "site", 1);
    let api_key = env.run_for_json(&["admin", "api-key", "create", "ci", "--scope", "system"]);
    let (client, post) = (env.client().await, session(&env.urls[0]).await);
    let before = client.config().await.unwrap();
    let old_server = Sample::copy("linotp");

    for &key in keys {
        let rejects = async |path: &str, form: &[(&str, &str)]| {
            let reply: Value = serde_json::from_str(&post(path, form).await).unwrap();
            let message = reply["result"]["error"]["message"].as_str().unwrap_or_default();
            assert!(message.contains(key) && message.contains("expected"), "{path} {form:?}: {reply}");
        };
        let prefixed = format!("linotp.{key}");
        for name in [key, &prefixed] {
            rejects("/system/setConfig", &[("key", name), ("value", NONSENSE)]).await;
            rejects("/system/setConfig", &[("A.valid", "1"), (name, NONSENSE)]).await;
            let file = json!({ "settings": { name: NONSENSE } }).to_string();
            rejects("/system/config/apply", &[("file", &file)]).await;
        }
        rejects("/system/setConfig", &[("key", key), ("value", NONSENSE), ("type", "password")]).await;
        if TOKEN_DEFAULTS.contains(&key) {
            rejects("/system/setDefault", &[(&key.to_lowercase(), NONSENSE)]).await;
        }

        let (was, set) = (format!("was:{key}"), format!("set:{key}"));
        let edit = [(&*was, before.get(key).map_or("", String::as_str)), (&set, NONSENSE)];
        for [first, second] in [edit, [("new-key", &prefixed), ("new-value", NONSENSE)]] {
            let page = post("/manage/settings", &[("action", "save"), first, second]).await;
            // The page can only mark the fields that it has.
            let has_field = page.contains(&format!("name=\"{}\"", second.0));
            assert_eq!(page.contains("Your changes were not saved"), has_field, "{key}");
            assert!(page.contains("new-value"), "{key}: {page}");
        }

        let mut command = tessera(&["config", "set", key, NONSENSE, TIMEOUT_ARG, "--url", &env.urls[0]]);
        let output = command.args(["--api-key", api_key["key"].as_str().unwrap()]).output().unwrap();
        assert!(!output.status.success() && stderr(&output).contains("expected"), "{key}: {output:?}");

        let row =
            format!("REPLACE INTO Config (Key, Value, Type) VALUES ('{prefixed}', '{NONSENSE}', 'text')");
        old_server.execute(&row).await;
    }
    assert_eq!(client.config().await.unwrap(), before);

    let mut plan = old_server.read().await;
    for &key in keys {
        assert!(plan.report.entry(tessera_migrate::report::Kind::Setting, key).is_loss(), "{key}");
        assert!(plan.settings.get(key).is_none_or(|setting| setting.value.expose() != NONSENSE), "{key}");
    }
    assert_eq!(plan.settings["splitAtSign"].value.expose(), "False", "LinOTP read it as off");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_public_url_with_a_path_is_rejected() {
    const REASON: &str = "only at the root of a host";
    let temp = tempfile::tempdir().unwrap();
    let env = DevCluster::start(temp.path(), "site", 1);
    let (client, post) = (env.client().await, session(&env.urls[0]).await);
    let key = "selfservice.url";
    for (command, url, has_path) in [
        (["config", "set", key], "https://example.com/a", true),
        (["config", "set", key], "https://example.com:8443/selfservice/", false),
        (["self-enrollment", "enable", "--public-url"], "https://example.com/b/selfservice", true),
        (["self-enrollment", "enable", "--public-url"], "https://selfservice", false),
    ] {
        let output = env.output(&[&command[..], &[url]].concat());
        assert!(
            output.status.success() != has_path && stderr(&output).contains(REASON) == has_path,
            "{output:?}"
        );
        assert_eq!(client.config_entry(key).await.unwrap().as_deref() == Some(url), !has_path);
    }
    let url = "https://example.com/c";
    let file = json!({ "settings": { key: url } }).to_string();
    let reply = post("/system/config/apply", &[("file", &file)]).await;
    assert!(reply.contains(REASON), "{reply}");
    assert_ne!(client.config().await.unwrap()[key], url);
}

#[test]
fn config_set_prints_what_changed_without_secrets() {
    let temp = tempfile::tempdir().unwrap();
    let env = DevCluster::start(temp.path(), "site", 1);
    for (command, result, note) in [
        ("set DefaultMaxFailCount 5", "DefaultMaxFailCount set", "10 -> 5"),
        ("delete DefaultMaxFailCount", "DefaultMaxFailCount deleted", "5 -> (not set); the default is 10"),
        ("set totp.timeShift -30", "totp.timeShift set", "0 -> -30"),
        ("set yubico.secret hush", "yubico.secret set", "(not set) -> ********"),
        ("set remote.server https://otp:hush@a.example", "remote.server set", "otp:********@a.example"),
        ("set remote.server hush --secret", "remote.server set", "******** -> ********"),
        ("set audit.retention_day 9", "", "audit.retention_days?"),
        ("delete audit.retention_day", "", "audit.retention_days?"),
    ] {
        let output = env.output(&format!("config {command}").split(' ').collect::<Vec<_>>());
        assert_eq!(stdout(&output).trim_end(), result);
        assert!(stderr(&output).contains(note) && !stderr(&output).contains("hush"), "{output:?}");
    }
    let changed = env.run_for_json(&["config", "set", "DefaultOtpLen", "8"]);
    assert_eq!(changed, json!({ "set": "DefaultOtpLen", "old": "6", "new": "8" }));
}

#[tokio::test(flavor = "multi_thread")]
async fn the_form_warns_of_a_mistyped_organization() {
    let temp = tempfile::tempdir().unwrap();
    let env = DevCluster::start(temp.path(), "site", 1);
    let users = temp.path().join("users");
    std::fs::write(&users, "alice:x:1001:1001::/home/alice:/bin/sh\n").unwrap();
    let post = session(&env.urls[0]).await;
    let file = users.to_str().unwrap();
    post("/system/setResolver", &[("name", "pilot"), ("type", "passwdresolver"), ("fileName", file)]).await;
    post("/system/setConfig", &[("resolver_organization.other", "corp")]).await;
    for (key, value, expected) in [
        ("resolver_organization.gone", "corp", "names a resolver that does not exist"),
        ("resolver_organization.pilot", "crop", "other organizations: corp."),
    ] {
        let page =
            post("/manage/settings", &[("action", "save"), ("new-key", key), ("new-value", value)]).await;
        assert!(page.contains(expected), "{page}");
    }
}
