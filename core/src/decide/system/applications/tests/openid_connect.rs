use super::*;
use crate::audit::reason::FailureReason;
use crate::decide::diagnosis::Diagnose;
use crate::decide::directory::user::UserParams;
use crate::decide::directory::user::identify_user;
use crate::decide::enrollment::passkey_standing::{PASSWORD_SHOWN_KEY, Standing};
use crate::decide::login::dry_run::{Acceptance, Outcome, Rejection};
use crate::decide::selfservice::instructions::instructions;
use crate::decide::system::doctor::{CheckConfiguration, Finding, issuer};
use crate::decide::system::settings::{DelConfig, SetConfig};
use crate::record::{GroupV1, InfoValue, SigningAlgorithm, token_info};
use crate::user::account::AccountRestriction;

const ISSUER: &str = "https://login.example.com";
const CALLBACK: &str = "https://wiki.example.com/cb?a=b,c";

fn public_site() -> TestState {
    let mut state = site();
    state.set("selfservice.url", ISSUER);
    state
}

fn wiki() -> SetApplication {
    let oidc = OidcChange { redirect_uris: Some(vec![CALLBACK.into()]), ..OidcChange::default() };
    SetApplication { kind: Some(ApplicationKind::Oidc), oidc, ..named("wiki") }
}

fn public(is_public: bool) -> SetApplication {
    SetApplication { oidc: OidcChange { public: Some(is_public), ..wiki().oidc }, ..wiki() }
}

/// What the portal tells alice about her first application.
struct AlicesInstructions;

impl Request for AlicesInstructions {
    type Reply = Outcome;

    fn decide(&self, cx: &mut Context<'_>) -> Result<Outcome, Stop> {
        let user = identify_user(cx, &UserParams::login("alice"))?.into_known_user()?.unwrap();
        Ok(instructions(cx, &user)?.remove(0).1)
    }
}

#[test]
fn weaker_rules_and_the_options_of_other_types_are_refused() {
    assert_fails(site().run(&wiki()), "selfservice.url");
    let mut state = public_site();
    let plain_http = OidcChange { logout_uris: Some(vec!["http://wiki.example.com".into()]), ..wiki().oidc };
    for (request, parameter) in [
        (SetApplication { oidc: OidcChange::default(), ..wiki() }, "redirect_uris"),
        (SetApplication { oidc: wiki().oidc, ..ssh() }, "redirect_uris"),
        (SetApplication { oidc: plain_http, ..wiki() }, "logout_uris"),
        (SetApplication { first_factor: Some(FirstFactor::Pin), ..wiki() }, "first_factor"),
        (SetApplication { first_factor: Some(FirstFactor::Application), ..wiki() }, "first_factor"),
        (SetApplication { methods: Some(vec!["spass".into()]), ..wiki() }, "methods"),
        (SetApplication { grace_until: Some("2027-01-31".into()), ..wiki() }, "grace_until"),
        (SetApplication { address: Some(vec!["192.0.2.1".into()]), ..wiki() }, "address"),
    ] {
        assert_eq!(state.run(&request).unwrap_err().parameter(), Some(parameter));
    }
}

#[test]
fn nothing_waives_a_secret_that_is_in_use() {
    let mut state = public_site();
    let client = |state: &TestState| stored(state, "wiki").connection.oidc.clone().unwrap();
    assert_fails(state.run(&SetApplication { secret: Some(SECRET.into()), ..public(true) }), "has no secret");
    assert!(state.run(&public(true)).unwrap().secret.is_none());
    assert!(state.run(&wiki()).unwrap().secret.is_none());
    assert_fails(state.run(&AddApplicationKey { name: "wiki".into(), secret: None }), "has no secret");
    let (stale, first) = (file(&state.run(&ExportConfig { short: false }).unwrap()), client(&state));

    assert!(state.run(&public(false)).unwrap().secret.is_some());
    assert_ne!(client(&state).instance, first.instance);
    assert_fails(state.run(&public(true)), "keys first");
    assert_fails(state.run(&stale), "keys first");
    assert_fails(roll_back(&mut state, 1), "keys first");

    let id = Some(key_id(&stored(&state, "wiki").connection.keys[0]));
    state.run(&RevokeApplicationKey { name: "wiki".into(), id }).unwrap();
    assert_eq!(kinds(&state.run(&wiki()).unwrap().warnings), [WarningKind::NoConnection]);
    assert!(!client(&state).is_public);
    assert!(state.run(&public(true)).unwrap().warnings.is_empty());
}

#[test]
fn a_file_resets_omitted_options_and_a_rollback_restores_them() {
    let mut state = public_site();
    let full = json!({
        "type": "oidc", "realm": "corp", "enabled": true, "first_factor": "password", "redirect_uris": [CALLBACK],
        "logout_uris": ["https://wiki.example.com/"], "public": true, "algorithm": "ES256", "email_verified": true,
        "claim_groups": false, "claim_email": false,
    });
    let minimal = json!({ "type": "oidc", "realm": "corp", "redirect_uris": [CALLBACK] });
    state.run(&file(&json!({ "applications": { "wiki": full } }))).unwrap();
    let report = state.run(&file(&json!({ "applications": { "wiki": minimal } }))).unwrap();
    assert!(report.warnings.concat().contains("has no key"));
    let client = stored(&state, "wiki").connection.oidc.clone().unwrap();
    assert_eq!(
        (client.is_public, client.algorithm, client.email_verified, client.logout_uris.len()),
        (false, SigningAlgorithm::Rs256, false, 0)
    );
    roll_back(&mut state, 1).unwrap();
    assert_eq!(state.run(&ExportConfig { short: false }).unwrap()["applications"]["wiki"], full);
}

#[test]
fn a_changed_public_url_is_reported_until_the_application_is_saved() {
    const MOVED: &str = "https://login.example.org";
    let mut state = public_site();
    add_policy(&mut state, "passkeys", "enrollment", "fido2_rp_id=example.com", "*");
    assert!(state.run(&wiki()).unwrap().warnings.is_empty());
    let mut warnings_at = |url: &str| {
        state.set("selfservice.url", url);
        messages(&state.run(&CheckApplications::default()).unwrap().pop_first().unwrap().1.warnings)
    };
    assert!(warnings_at("https://login.example.com/selfservice/").is_empty());
    let [missing, changed, passkeys] =
        [issuer::missing(), issuer::changed(ISSUER, MOVED), issuer::passkey_domain("example.com")]
            .map(|finding| format!("{} {}", finding.message, finding.fix));
    assert_eq!(warnings_at("http://login.example.com"), [missing]);
    assert_eq!(warnings_at(MOVED), [changed, passkeys.clone()]);
    assert_eq!(messages(&state.run(&named("wiki")).unwrap().warnings), [passkeys]);
}

#[test]
fn a_passkey_is_promised_only_in_its_domain_and_outlasts_the_password() {
    let mut state = public_site();
    state.run(&wiki()).unwrap();
    add_token(&mut state, "P1", Some(("staff", "u1")), &["corp"]);
    let credential = json!({ "credential_id": "AA", "rp_id": "example.com", "resident_key": true, "user_verified_at_reg": true });
    state.change_token("P1", |token| {
        token.token_type = TokenType::Fido2;
        token_info::set_text(&mut token.info, "fido2_credential", &credential.to_string());
        token.info.insert(PASSWORD_SHOWN_KEY.into(), InfoValue::Integer(Standing::User as i64));
    });
    let outcome = |state: &mut TestState| {
        state
            .run(&Diagnose { user: UserParams::login("alice"), ..Diagnose::default() })
            .unwrap()
            .applications
            .remove(0)
            .1
    };
    let accepted = |first_factor| {
        Outcome::Accepted(Acceptance {
            first_factor,
            methods: vec![TokenType::Fido2],
            factors: 2,
            rule: None,
        })
    };
    assert_eq!(outcome(&mut state), accepted(Some(FirstFactor::Password)));
    assert_eq!(state.run(&AlicesInstructions), Ok(accepted(None)));
    Arc::make_mut(&mut state.directory[0].entry).account.restriction =
        Some(AccountRestriction::PasswordExpired);
    assert_eq!(outcome(&mut state), accepted(None));
    state.set("selfservice.url", "https://login.example.org");
    assert_eq!(outcome(&mut state), Outcome::Rejected(Rejection::Reason(FailureReason::MethodNotAllowed)));
}

#[test]
fn a_code_that_another_server_checks_cannot_be_tested_and_still_needs_the_password() {
    for method in [None, Some(TokenType::Radius), Some(TokenType::Remote)] {
        let mut state = public_site();
        state
            .run(&SetApplication { methods: method.map(|method| vec![method.name().into()]), ..wiki() })
            .unwrap();
        if let Some(method) = method {
            add_token(&mut state, "R1", Some(("staff", "u1")), &["corp"]);
            state.change_token("R1", |token| {
                token.token_type = method;
                token_info::set_text(&mut token.info, "remote.local_checkpin", "0");
            });
        } else {
            add_policy(&mut state, "old", "authentication", "forward_server=https://old.example.com", "*");
        }
        let test = TestApplication {
            name: "wiki".into(),
            login: tessera_proto::TestLogin { user: "alice".into(), pass: "123456".into(), state: None },
        };
        assert_fails(state.run(&test), "cannot tell");

        let why = Diagnose { user: UserParams::login("alice"), ..Diagnose::default() };
        assert_eq!(state.run(&why).unwrap().applications[0].1, Outcome::Forwarded);
        let expired = AccountRestriction::PasswordExpired;
        Arc::make_mut(&mut state.directory[0].entry).account.restriction = Some(expired);
        assert_eq!(
            state.run(&why).unwrap().applications[0].1,
            Outcome::Rejected(Rejection::Reason(expired.reason()))
        );
    }
}

#[test]
fn changing_the_issuer_gives_a_warning() {
    let set = |url: &str| SetConfig::Bulk([("selfservice.url".to_owned(), url.to_owned())].into());
    assert!(site().run(&set(ISSUER)).unwrap().warnings.is_empty());
    let in_use = || {
        let mut state = public_site();
        state.run(&wiki()).unwrap();
        state
    };
    assert!(in_use().run(&set("https://login.example.com/")).unwrap().warnings.is_empty());
    for (url, effect) in [
        ("https://login.example.org", "configured with https://login.example.org"),
        ("http://login.example.com", "nobody can sign in"),
        ("", "nobody can sign in"),
    ] {
        assert!(in_use().run(&set(url)).unwrap().warnings.concat().contains(effect), "{url}");
    }
    let (_, warning) = in_use().run(&DelConfig { key: Some("selfservice.url".into()) }).unwrap();
    assert!(warning.unwrap().contains("nobody can sign in"));
}

#[test]
fn the_doctor_reports_a_renamed_group_until_it_is_selected_again() {
    let mut state = public_site();
    let group = GroupV1 { resolver: "staff".into(), id: "vpn".into(), name: "dialup".into() };
    state.run(&SetApplication { groups: Some(vec![exact(&group)]), ..wiki() }).unwrap();
    let is_renamed = |finding: &Finding| {
        finding.code == "oidc_group_renamed"
            && finding.names == ["wiki"]
            && finding.message.to_string().contains("dialup is now called vpn")
    };
    assert!(state.run(&CheckConfiguration).unwrap().iter().any(is_renamed));
    state.run(&SetApplication { groups: groups("vpn"), ..wiki() }).unwrap();
    assert!(!state.run(&CheckConfiguration).unwrap().iter().any(is_renamed));
}
