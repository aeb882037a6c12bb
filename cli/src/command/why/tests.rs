use serde_json::Value;

use super::*;

#[test]
fn an_uncertain_login_is_not_reported_as_the_users() {
    for uncertain in [false, true] {
        let login = LastLogin { result: "accepted".into(), uncertain, ..LastLogin::default() };
        assert_eq!(describe_unblocked_user("alice", Some(&login)).contains("succeeded"), !uncertain);
        assert_eq!(describe_last_login(&login).contains("someone else"), uncertain);
    }
}

#[test]
fn the_summary_does_not_contradict_the_applications() {
    for (reason, application, result, expected) in [
        ("ready", None, "accepted", "nothing prevents alice"),
        ("ready", None, "rejected", "alice cannot log in to any application"),
        ("ready", None, "unknown", "whether alice can log in to an application is unknown"),
        ("no_token", None, "accepted", "alice can log in to vpn"),
        ("user_forbidden", Some("vpn"), "rejected", "alice cannot log in to vpn"),
        ("user_forbidden", Some("vpn"), "unknown", "whether alice can log in to vpn is unknown"),
        ("no_token", Some("vpn"), "accepted", "alice can log in to vpn"),
    ] {
        let applications = json!([{ "application": "vpn", "result": result, "methods": [], "message": "" }]);
        let reply = json!({ "reason": reason, "user": "alice", "application": application, "applications": applications });
        let text = headlines(&serde_json::from_value(reply).unwrap()).concat();
        assert!(text.starts_with(expected), "{text}");
    }
}

#[test]
fn the_summary_suggests_a_remedy() {
    for (reason, result, detail, expected) in [
        ("ready", "", "", "nothing prevents alice in realm office from logging in"),
        ("ready", "accepted", "", "check the VPN or portal"),
        ("ready", "rejected", "wrong otp pin -1", "token set-pin"),
        ("ready", "rejected", "wrong user password -1", "rejected: the password was wrong"),
        ("ready", "rejected", "wrong otp value", "token resync"),
        ("ready", "rejected", "no token found!", "the last login was rejected"),
        ("locked", "rejected", "Failcounter exceeded", "token reset"),
        ("one_of_a_later_version", "", "", "cannot log in: one_of_a_later_version"),
    ] {
        let code = FailureReason::from_detail(detail).map(|reason| reason.code().to_owned());
        let login =
            LastLogin { result: result.into(), detail: detail.into(), reason: code, ..LastLogin::default() };
        let diagnosis = Diagnosis {
            reason: reason.into(),
            user: "alice".into(),
            realm: Some("office".into()),
            last_login: (!result.is_empty()).then_some(login),
            ..Diagnosis::default()
        };
        let text = summary(&diagnosis);
        assert!(text.contains(expected), "{text}");
    }
}

#[test]
fn the_summary_names_the_rule_that_admits_a_user_without_a_token() {
    for (reason, rule, failure, expected) in [
        ("no_token", "passthru", None, "alice can log in without a token, because of passthru"),
        ("unconfirmed", "passOnNoToken", None, "alice can log in without a token"),
        ("unconnected", "PassOnUserNoToken", None, "alice can log in without a token"),
        ("unknown_user", "PassOnUserNotFound", None, "alice was not found, but can log in"),
        ("no_token", "autoenrollment", None, "alice has no usable token, so autoenrollment decides"),
        ("no_token", "autoenrollment", Some("no_enrollment_address"), "alice cannot log in"),
        ("password_expired", "passthru", None, "alice cannot log in"),
    ] {
        let diagnosis = Diagnosis {
            reason: reason.into(),
            user: "alice".into(),
            rules: vec!["autoassignment".into(), rule.into()],
            failure: failure.map(str::to_owned),
            ..Diagnosis::default()
        };
        let text = headlines(&diagnosis).concat();
        assert!(text.starts_with(expected), "{text}");
    }
}

#[test]
fn json_keeps_the_servers_fields_and_adds_the_empty_ones() {
    let mut reply = json!({
        "reason": "ready", "user": "alice", "realm": "office", "rules": [], "tokens": [], "last_login": null,
        "status": "enrolled", "person": { "state": "enrolled", "reason": "token", "explanation": "", "accounts": [] },
        "applications": [{
            "application": "vpn", "result": "accepted", "reason": null, "first_factor": "pin", "methods": ["totp"],
            "factors": 2, "message": "Can log in",
        }],
    });
    let printed = json!(serde_json::from_value::<Diagnosis>(reply.clone()).unwrap());
    reply["password_problem"] = Value::Null;
    reply["former_factor"] = false.into();
    reply["familiar_networks"] = json!([]);
    reply["unfamiliar_failures"] = json!([]);
    assert_eq!(printed, reply);
}
