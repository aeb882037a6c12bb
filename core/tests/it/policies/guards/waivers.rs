//! Policies for users without a token must not apply to a user who has a token in another realm or resolver.

use tessera_core::decide::selfservice::account::{ListTokens, ShowAccount};
use tessera_core::decide::selfservice::change_token::{Change, ChangeToken};
use tessera_core::decide::selfservice::enroll::EnrollmentStep;
use tessera_core::decision::Refusal;
use tessera_core::decision::facts::Question;

use super::*;
use crate::policies::site::{HOTP_CODES, answer, request};

/// Policy actions that allow a login with only a password or that issue a token, each paired with its scope.
const WAIVERS: [(&str, &str); 4] = [
    ("passthru", "authentication"),
    ("passOnNoToken", "authentication"),
    ("autoenrollment=totp", "enrollment"),
    ("autoenrollment=sms", "enrollment"),
];

impl Site {
    /// Returns true if the check is accepted, or yields a seed or a challenge for a new token.
    fn is_otp_waived(&mut self, check: Check) -> bool {
        let verdict = self.log_in_at(EntryPoint::Validate, check);
        verdict.accepted() || verdict.challenge.is_some()
    }

    /// Adds the user `hans` to a second resolver, with the same user ID.
    pub(super) fn add_hans_to_second_resolver(&mut self) {
        self.add_user("mirror", "hans", &[("mobile", "+49 170 111")]);
    }
}

#[test]
fn login_via_another_realm_skips_the_token_only_if_the_policy_names_that_realm() {
    for (action, scope) in WAIVERS {
        for resolver in ["res1", "mirror"] {
            for (realm, is_waived) in [("*", false), ("wifi", true)] {
                let mut site = site();
                site.add_hans_to_second_resolver();
                site.state.add_realm("wifi", &[resolver]);
                site.policy(policy_with_action(action).scope(scope).realm(realm));
                assert_eq!(
                    site.is_otp_waived(request("hans@wifi", PASSWORD)),
                    is_waived,
                    "{action} {resolver} {realm}"
                );
            }
        }
    }
}

#[test]
fn login_in_another_realm_is_neither_autoassigned_nor_forwarded() {
    let mut site = site();
    site.state.add_realm("wifi", &["res1"]);
    site.enroll("STOCK", "", "", "wifi");
    site.state.change_token("STOCK", |token| token.realms = vec!["wifi".into()]);
    site.policy(policy_with_action("autoassignment").scope("enrollment"));
    site.policy(
        policy_with_action("forward_server=https://old.example.org/validate/check, forward_on_no_token")
            .name("old"),
    );
    site.check("hans@wifi", &format!("{PASSWORD}{}", HOTP_CODES[0]), false);
    assert!(!site.state.questions.iter().any(|question| matches!(question, Question::ForwardLogin { .. })));
    site.check("eva@wifi", &format!("pw-eva{}", HOTP_CODES[0]), true);
}

#[test]
fn outage_blocks_only_affected_users() {
    let mut site = site();
    site.add_hans_to_second_resolver();
    site.add_user("mirror", "otto", &[]);
    site.state.add_realm("wifi", &["mirror"]);
    site.policy(policy_with_action("passthru")).state.unavailable_resolvers.insert(TestState::spec("res1"));
    site.check("hans@wifi", PASSWORD, false).check("otto@wifi", "pw-otto", true);
}

#[test]
fn same_short_id_with_another_login_is_a_different_user() {
    let mut site = site();
    site.state.add_user("res2", "otto", "id-hans");
    site.policy(policy_with_action("passthru")).check("otto@r2", "otto-password", true);
}

#[test]
fn same_guid_with_another_login_is_the_same_user() {
    let (mut site, guid) = (site(), "0f8fad5b-d9cb-469f-a165-70867728950e");
    site.state.add_user("res1", "anna", guid);
    site.state.add_user("res2", "a.schmidt", guid);
    site.policy(policy_with_action("passthru")).check("a.schmidt@r2", "a.schmidt-password", true);
    site.enroll("A1", PIN, "anna", "r1");
    site.check("a.schmidt@r2", "a.schmidt-password", false);
}

#[test]
fn resolver_parameter_cannot_hide_a_token() {
    for (action, scope) in WAIVERS {
        for id in ["id-hans", "another-id"] {
            let mut site = site();
            site.state.add_user("res2", "hans", id);
            site.state.directory.last_mut().unwrap().password = PASSWORD.to_owned();
            site.state.add_realm("r1", &["res2", "res1"]);
            site.policy(policy_with_action(action).scope(scope).realm("r1"));
            let mut check = request("hans", PASSWORD);
            check.user.res_conf = Some("res2".to_owned());
            assert!(!site.is_otp_waived(check.clone()), "{action} {id}");
            site.state.unavailable_resolvers.insert(TestState::spec("res1"));
            assert!(!site.is_otp_waived(check), "{action} {id}, in an outage");
        }
    }
}

#[test]
fn resolver_parameter_cannot_hide_a_user() {
    let mut site = site();
    site.state.set("PassOnUserNotFound", "True");
    let mut check = request("hans@r12", "anything");
    check.user.res_conf = Some("res2".to_owned());
    assert!(!site.is_otp_waived(check));
    site.check("nobody", "anything", true);
}

#[test]
fn autoenrollment_cannot_finish_once_a_token_exists_in_another_realm() {
    let mut site = site();
    site.policy(policy_with_action("autoenrollment=totp").scope("enrollment"));
    let started = site.verdict("eva@r12", "pw-eva");
    site.enroll("E1", PIN, "eva", "r1");
    let code = site.code(started.challenges()[0].enrollment_url().unwrap());
    site.assert_no_challenge(&answer("eva@r12", &code, &transaction(&started)));
}

#[test]
fn portal_of_another_realm_accepts_neither_the_password_nor_the_token() {
    for (realm, kind) in
        [("*", SessionKind::Portal), ("r12", SessionKind::Portal), ("*", SessionKind::Userservice)]
    {
        let mut site = site();
        site.policy(policy_with_action(RECOMMENDED_POLICY).scope("selfservice").realm(realm));
        let (session, stage) = site.start_sign_in(kind, "hans@r12", "", false).unwrap();
        assert_eq!(stage, SessionStage::Password);
        assert_eq!(site.begin(&session, "totp", None).err(), Some(Refusal::NoSession));
        assert!(site.run_action(&session, ShowAccount).unwrap().second_factors.is_empty());
        assert!(site.start_sign_in(kind, "hans@r12", HOTP_CODES[0], false).is_none());
    }
}

#[test]
fn changes_in_another_realm_need_an_invitation_even_without_mfa_login() {
    let mut site = site();
    site.allow("enrollTOTP");
    let (session, _) = site.start_sign_in(SessionKind::Portal, "hans@r12", "", false).unwrap();
    assert_eq!(site.begin(&session, "totp", None).err(), Some(Refusal::StepUpRequired));
    assert!(site.run_action(&session, ShowAccount).unwrap().second_factors.is_empty());
}

#[test]
fn login_fallbacks_do_not_apply_to_self_service() {
    for action in ["passthru", "passOnNoToken", "otppin=0"] {
        let mut site = site();
        site.state.delete(Key::Token("H1".into()));
        site.state.set("PassOnUserNoToken", if action == "otppin=0" { "True" } else { "False" });
        site.policy(policy_with_action(action)).allow("mfa_login, enrollTOTP");
        site.check("hans", PASSWORD, true);
        for (kind, otp, single_step) in [
            (SessionKind::Userservice, "", true),
            (SessionKind::Userservice, "1", false),
            (SessionKind::Portal, "1", false),
        ] {
            assert!(
                site.start_sign_in(kind, "hans", otp, single_step).is_none(),
                "{action} {kind:?} {single_step}"
            );
        }
    }
}

#[test]
fn userservice_changes_need_a_second_factor_unless_waived() {
    for (action, is_guarded) in [("", true), (", fresh_factor=0", false)] {
        let mut site = site();
        site.allow(&format!("enrollTOTP, delete{action}"));
        let (session, _) = site.start_sign_in(SessionKind::Userservice, "hans", "", false).unwrap();
        let params = Box::new(Init { token_type: Some("totp".to_owned()), ..Init::default() });
        let delete = ChangeToken { serial: Some("H1".to_owned()), change: Change::Delete };
        let refusals = [
            site.run_action(&session, EnrollmentStep::Enroll(params)).err(),
            site.run_action(&session, delete).err(),
        ];
        assert_eq!(refusals, [(); 2].map(|()| is_guarded.then_some(Refusal::StepUpRequired)), "{action}");
    }
}

#[test]
fn users_see_the_resolver_name_but_not_its_file_path() {
    let mut site = site();
    let (session, _) = site.start_sign_in(SessionKind::Userservice, "hans", "", false).unwrap();
    assert_eq!(site.run_action(&session, ListTokens).unwrap()[0].row.resolver_id, "res1");
}
