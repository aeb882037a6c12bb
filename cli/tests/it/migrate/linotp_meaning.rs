//! Where LinOTP reads a policy or setting differently, the migration keeps the meaning or announces the difference.

use std::fs;

use serde_json::json;
use tessera_migrate::Plan;
use tessera_migrate::report::Direction::{Either, MayReject};
use tessera_migrate::report::{Direction, Kind};

use super::fixture::{Migration, Sample, USUAL_LOSSES};

const OFFICE_HOURS: (&str, &str) = ("time", "* 8-17 * * * *");
const AUTHORIZATION: (&str, &str) = ("scope", "authorization");

pub(super) async fn set(sample: &Sample, key: &str, value: &str) {
    sample.execute(&format!("REPLACE INTO Config (Key, Value) VALUES ('linotp.{key}', '{value}')")).await;
}

/// Stores a policy, by default for the authentication of everyone in `hauptsitz`.
pub(super) async fn add_policy(sample: &Sample, name: &str, action: &str, fields: &[(&str, &str)]) {
    let defaults = [("scope", "authentication"), ("realm", "hauptsitz"), ("user", "*"), ("action", action)];
    for (field, value) in defaults.iter().chain(fields) {
        set(sample, &format!("Policy.{name}.{field}"), value).await;
    }
}

async fn plan_with(action: &str, fields: &[(&str, &str)]) -> Plan {
    let sample = Sample::copy("linotp");
    add_policy(&sample, "p", action, fields).await;
    sample.read().await
}

fn configure(sample: &Sample, lines: &str) {
    let file = sample.path("old.cfg");
    fs::write(&file, fs::read_to_string(&file).unwrap() + lines + "\n").unwrap();
}

fn policy(plan: &Plan, name: &str) -> Option<tessera_client::Policy> {
    plan.policies.to_request().into_iter().find(|policy| policy.name == name)
}

fn directions(plan: &mut Plan, kind: Kind, name: &str) -> Vec<Direction> {
    plan.report.entry(kind, name).affects.iter().map(|effect| effect.direction).collect()
}

#[tokio::test]
async fn only_policies_that_can_change_a_verdict_are_announced() {
    let active = ("active", "True");
    for (action, fields, expected) in [
        ("otppin=1", vec![active], None),
        ("otppin=2", vec![], Some(Either)),
        ("passthru=false", vec![], Some(MayReject)),
        ("passthru=false", vec![("active", "False")], None),
        ("passOnNoToken", vec![], None),
        ("passOnNoToken", vec![OFFICE_HOURS], Some(MayReject)),
        ("mfa_passOnNoToken", vec![("scope", "selfservice")], Some(MayReject)),
        ("otppin=1, plugin_action", vec![], Some(Either)),
        ("otppin=1, smstext", vec![], None),
        ("forward_server=https://a.example/", vec![], Some(MayReject)),
        ("forward_server=https://a.example/?verify_ssl_certificate=true", vec![], None),
        ("otppin=1", vec![("user", "eve@example.com")], Some(Either)),
        ("otppin=1", vec![("user", "eve@hauptsitz")], None),
        ("authorize", vec![AUTHORIZATION, ("user", "*@hauptsitz")], Some(Either)),
        // The sample has `otppin=1` for 10.20.0.0/16 in this realm.
        ("otppin=3", vec![("realm", "kunden"), ("client", "10.0.0.0/8")], Some(Either)),
        ("otppin=3", vec![("realm", "kunden"), ("client", "10.30.0.0/16")], None),
        ("otppin=3", vec![("realm", "kunden")], None),
    ] {
        let mut plan = plan_with(action, &fields).await;
        assert_eq!(directions(&mut plan, Kind::Policy, "p"), expected.as_slice(), "{action} {fields:?}");
    }
}

#[tokio::test]
async fn time_windows_match_the_same_times() {
    for (old, new) in [
        ("* 8-17 * * 1-5 *;", Some("* 8-17 * * 1-5 *;")),
        ("* 8-24 * * 1-7 *", Some("* 8-23 * * 1-6 *")),
        ("* 22-6,12 * * * *; !* * * * 7 *", Some("* 12 * * * *")),
        ("* 22-6 * * * *", None),
        ("0-30/5 * * * * *", None),
    ] {
        let plan = plan_with("passthru", &[("time", old)]).await;
        assert_eq!(policy(&plan, "p").map(|policy| policy.time).as_deref(), new, "{old}");
    }
}

#[tokio::test]
async fn exclusions_that_linotp_ignored_are_dropped() {
    for (field, old, new) in [
        ("realm", "*, !kunden", "*"),
        ("realm", "hauptsitz, !kunden", "hauptsitz, !kunden"),
        ("client", "-10.1.2.3, *", "*"),
        ("client", "0.0.0.0/0, -10.1.2.3", "0.0.0.0/0, -10.1.2.3"),
        ("time", "-* 9 * * * *; *; -* 10 * * * *", "-* 9 * * * *; *"),
    ] {
        let mut plan = plan_with("passthru", &[(field, old)]).await;
        let policy = policy(&plan, "p").unwrap();
        assert!([policy.realm, policy.client, policy.time].contains(&new.to_owned()), "{old}");
        let report = format!("{:?}", plan.report.entry(Kind::Policy, "p"));
        assert_eq!(
            report.contains(&format!("is dropped from the {field} condition")),
            old != new,
            "{report}"
        );
    }
}

#[tokio::test]
async fn conditions_that_linotp_ignored_do_not_limit_an_action() {
    let plan = plan_with("serial=^OATH, tokentype=hmac", &[AUTHORIZATION, OFFICE_HOURS]).await;
    let serial = policy(&plan, "p_serial").unwrap();
    assert_eq!(serial.time, "* * * * * *;");
    assert!(serial.action.contains("^OATH") && !serial.action.contains("tokentype"));
    let plan = plan_with("sms_dynamic_mobile_number", &[]).await;
    assert_eq!(policy(&plan, "p_sms_dynamic_mobile_number").unwrap().realm, "*");
}

#[tokio::test]
async fn an_allow_list_stays_one_however_it_is_written() {
    for action in ["authorize=false", "!authorize", "*"] {
        let plan = plan_with(action, &[AUTHORIZATION]).await;
        assert_eq!(policy(&plan, "p").unwrap().action.split(',').next(), Some("authorize"), "{action}");
    }
}

#[tokio::test]
async fn a_token_that_is_left_out_does_not_open_passthru() {
    let sample = Sample::copy("linotp");
    add_policy(&sample, "p", "passthru", &[("realm", "hauptsitz, archiv")]).await;
    // Its owner has other tokens, but none in `archiv`.
    sample.update_token("OATH0008", "LinOtpTokenType = 'vasco'").await;
    let mut plan = sample.read().await;
    plan.report_tokenless_owners();
    assert_eq!(directions(&mut plan, Kind::Token, "OATH0008"), [MayReject]);
    assert!(plan.tokens.iter().any(|token| token.serial.starts_with("HOLD") && token.realms == ["archiv"]));
    assert_eq!(directions(&mut plan, Kind::Policy, "p"), []);
}

#[tokio::test]
async fn without_a_user_list_owners_are_named_by_id() {
    let sample = Sample::copy("linotp");
    add_policy(&sample, "p", "forward_server=http://a.example/", &[]).await;
    sample.update_token("OATH0007", "LinOtpIsactive = 0").await;
    let mut plan = sample.read().await;
    let effects: Vec<_> =
        plan.report.entry(Kind::Policy, "p").affects.iter().map(ToString::to_string).collect();
    assert_eq!(effects, ["logins may now be rejected: user ID 1006, realm hauptsitz, resolver personal"]);
}

#[tokio::test]
async fn self_service_policies_that_allow_changes_get_a_way_to_verify() {
    // The sample's `self_basic` allows enrollment in all realms.
    for (action, realm, is_added) in
        [("history", "*", true), ("verify", "werk", true), ("verify", "*", false)]
    {
        let mut plan = plan_with(action, &[("scope", "selfservice"), ("realm", realm)]).await;
        let names = &plan.report.entry(Kind::Policy, "self_basic").new_names;
        assert_eq!(names.contains(&"self_basic_verify".to_owned()), is_added, "{action} {realm}");
        assert!(!plan.report.entry(Kind::Policy, "p").new_names.contains(&"p_verify".to_owned()));
    }
}

#[tokio::test]
async fn settings_need_acceptance_unless_they_are_known() {
    let sample = Sample::copy("linotp/2.12");
    let settings = [
        ("display_provider", "False", false),
        ("plugin.strict", "True", true),
        ("ocra.timeShift", "60", true),
        ("NewPolicyEvaluation", "False", true),
        ("PassOnUserNotFound", "True", true),
    ];
    for (key, value, _) in settings {
        set(&sample, key, value).await;
    }
    sample.update_token("LSRE0001", "LinOtpTokenInfo = replace(LinOtpTokenInfo, 'http:', 'https:')").await;
    let mut plan = sample.read().await;
    for (key, _, is_loss) in settings {
        assert_eq!(plan.report.entry(Kind::Setting, key).is_loss(), is_loss, "{key}");
    }
    assert_eq!(directions(&mut plan, Kind::Setting, "remote.verify_ssl_certificate"), [MayReject]);
}

#[tokio::test]
async fn the_configuration_file_decides_who_may_name_the_client() {
    let sample = Sample::copy("linotp");
    set(&sample, "mayOverwriteClient", "192.0.2.1").await;
    configure(&sample, "TRUSTED_PROXIES = []");
    let mut plan = sample.read().await;
    assert!(plan.settings.contains_key("mayOverwriteClient"));
    assert!(!plan.report.entry(Kind::Setting, "TRUSTED_PROXIES").is_loss());

    configure(&sample, "GET_CLIENT_ADDRESS_FROM_POST_DATA = False # off\nTRUSTED_PROXIES = proxies()");
    let mut plan = sample.read().await;
    assert!(!plan.settings.contains_key("mayOverwriteClient"));
    assert_eq!(directions(&mut plan, Kind::Setting, "TRUSTED_PROXIES"), [Either]);
}

#[tokio::test]
async fn logins_that_linotp_rejected_stay_rejected() {
    let migration = Migration::start_without_servers("linotp").await;
    let old = &migration.old;
    configure(old, "TRUSTED_PROXIES = ['127.0.0.1']");
    add_policy(old, "yes", "passOnNoToken=yes", &[]).await;
    add_policy(old, "inside", "passOnNoToken", &[("realm", "archiv"), ("client", "127.0.0.0/8")]).await;
    add_policy(old, "serial", "serial=^OATH", &[AUTHORIZATION, ("realm", "archiv"), ("user", "linus")]).await;
    migration.run();
    assert_eq!(migration.client.config().await.unwrap()["DefaultLockEnds"], "15m");
    assert!(!migration.can_log_in("notoken", "hauptsitz", "x").await);
    assert!(migration.can_log_in("aylin", "archiv", "x").await);
    assert!(!migration.can_log_in("linus", "archiv", "x").await);
    migration.cluster.run_ok(&["app", "add", "remote", "--type=linotp", "--address=203.0.113.7"]);
    let tls = tessera_client::tls_config(None, false).unwrap();
    let http = reqwest::Client::builder().tls_backend_preconfigured(tls).no_proxy().build().unwrap();
    for (client, expected) in [("127.0.0.9", ":-)"), ("203.0.113.7", ":-(")] {
        let url =
            format!("{}/validate/simplecheck?user=notoken&realm=archiv&pass=x", migration.cluster.urls[0]);
        let reply = http.post(url).header("X-Forwarded-For", client).send().await.unwrap();
        assert_eq!(reply.text().await.unwrap(), expected, "{client}");
    }

    // Tessera has no look-ahead, so this allow list cannot be copied.
    add_policy(old, "allowed", "authorize", &[AUTHORIZATION, ("realm", "*"), ("user", "(?!aylin).*")]).await;
    migration.run();
    assert!(!migration.can_log_in("aylin", "archiv", "x").await);
    migration.admin("admin", crate::dev::PASSWORD).await;
}

#[tokio::test]
async fn a_time_condition_needs_acceptance_until_the_time_zone_is_set() {
    let migration = Migration::start_without_servers("linotp").await;
    add_policy(&migration.old, "p", "otppin=1", &[OFFICE_HOURS, ("user", "aylin, marta")]).await;
    let (output, error) = migration.migrate(&["run", USUAL_LOSSES]);
    assert!(error.unwrap().contains("--accept 'policy:p'"));
    let finding = output["findings"].as_array().unwrap().iter().find(|item| item["name"] == "p").unwrap();
    let effect = json!({
        "direction": "either", "users": ["aylin", "marta"], "realms": ["hauptsitz"], "user_ids": [], "resolvers": [],
        "serials": [], "token_types": [], "clients": [], "only_side_by_side": false,
        "only_locked_tokens": false, "only_resync": false, "only_by_serial": false, "only_other_case": false,
        "only_without_token": false, "only_unknown_realm": false, "only_proxy_chains": false,
    });
    assert_eq!(finding["affects"], json!([effect]));
    let report = fs::read_to_string(migration.old.path("migration-report.csv")).unwrap();
    assert!(report.contains("user aylin or marta, realm hauptsitz"), "{report}");

    migration.client.set_config("policy_time_zone", "UTC", None).await.unwrap();
    migration.migrate_ok(&["run", USUAL_LOSSES]);
}

#[tokio::test]
async fn lost_tokens_do_not_hide_warnings_on_the_terminal() {
    let sample = Sample::copy("linotp");
    sample.execute("UPDATE Token SET LinOtpTokenType = 'vasco'").await;
    let arguments =
        ["migrate", "check", "--from", &sample.path("old.cfg"), "--report", &sample.path("report.csv")];
    let output = crate::support::stdout(&crate::dev::run(&arguments, sample.path("home").as_ref()));
    for part in
        ["and 10 more tokens", "user ID 1001, token OATH0001", "mayOverwriteClient", "locks now expire"]
    {
        assert!(output.contains(part), "{part}: {output}");
    }
}

#[tokio::test]
async fn an_unparsable_or_rejected_allow_list_admits_no_one() {
    let mut rejected = plan_with("authorize", &[AUTHORIZATION]).await;
    rejected.policies.reject("p", "the name is taken", &mut rejected.report);
    for plan in [rejected, plan_with("authorize, serial=\"open", &[AUTHORIZATION]).await] {
        assert!(policy(&plan, "p").is_none());
        let list = policy(&plan, "p_authorize").unwrap();
        assert_eq!((list.action.as_str(), list.user.as_str()), ("authorize", "!*"));
    }
}

#[tokio::test]
async fn a_condition_on_ldap_user_ids_is_announced() {
    let mut plan = plan_with("trigger_sms", &[("user", "#userid == 7")]).await;
    assert_eq!(directions(&mut plan, Kind::Policy, "p"), [Either]);
}

#[tokio::test]
async fn imported_users_can_keep_ignoring_case() {
    let migration = Migration::start_without_servers("linotp").await;
    let client = &migration.client;
    let import = async |options: &[(&str, &str)]| {
        let parameters = [&[("resolver", "listed")], options].concat();
        client
            .import_users(&parameters, "users.csv", "Igor,1,,,,,,\nWeiß,2,,,,,,\n".as_bytes())
            .await
            .unwrap();
        client.migration_users("listed", &[]).await.unwrap().users[0].ignores_case
    };
    assert!(!import(&[]).await);
    assert!(import(&[("ignore_case", "true")]).await);
    assert!(import(&[]).await, "a later import keeps the rule");
    client.set_realm("listed", &["useridresolver.SQLIdResolver.IdResolver.listed"]).await.unwrap();
    client.set_config("PassOnUserNotFound", "True", None).await.unwrap();
    assert!(migration.can_log_in("nobody", "listed", "x").await);
    for login in ["IGOR", "Ígor", "weis", "WEISS"] {
        assert!(!migration.can_log_in(login, "listed", "x").await, "{login}");
    }
}
