//! Enrollment of authenticator apps and passkeys during login (`autoenrollment`) or through an enrollment link.

use tessera_core::decide::directory::user::UserParams;
use tessera_core::decide::enrollment::draft::EnrolledToken;
use tessera_core::decide::enrollment::link::Invitation;
use tessera_core::decide::login::validate::Check;
use tessera_core::decide::selfservice::account::AuthorizeActivityView;
use tessera_core::decide::selfservice::enroll::FollowLink;
use tessera_core::decide::selfservice::session::SessionCredential;
use tessera_core::decide::stored::sessions::SessionKind;
use tessera_core::decide::tokens::enrollment_link::Invite;
use tessera_core::decision::Refusal;
use tessera_core::record::{Key, Record};
use tessera_core::token::Attribute;
use tessera_core::token::init::{EnrollmentDetail, Init};

use super::cases;
use super::site::{Site, answer, policy_with_action, request};
use crate::authenticator::Authenticator;
use crate::tokens::answer_is_accepted;

/// Prepares a site where hans has no token yet.
fn prepare(site: &mut Site, action: &str) {
    site.allow("history, enrollTOTP");
    site.state.delete(Key::Token("H1".into()));
    site.state.set("selfservice.url", "https://otp.example.org/selfservice/");
    site.add_provider("email", "mail");
    site.policy(policy_with_action(action).scope("enrollment"));
}

fn follow_link(site: &mut Site, link: &str) -> Result<(SessionCredential, EnrolledToken), Refusal> {
    let secret = link.strip_prefix("https://otp.example.org/selfservice/link?key=").unwrap().into();
    let (issued, enrolled) =
        site.run_action(&SessionCredential { kind: SessionKind::Link, secret }, FollowLink)?;
    Ok((SessionCredential { kind: SessionKind::Portal, secret: issued.secret }, enrolled))
}

fn invite(site: &mut Site) -> Invitation {
    let token = Init { user: UserParams::login("hans"), pin: Some("4711".into()), ..Init::default() };
    site.state.run(&Invite { token, send_email: true }).unwrap()
}

cases! {
    totp_is_enrolled_at_login_and_its_first_otp_logs_in(site) {
        prepare(&mut site, "autoenrollment=totp, maxtoken=1");
        site.assert_no_challenge(&request("hans", "wrong"));
        let repeatable = Check { idempotency_key: Some("key".to_owned()), ..request("hans", "pw-hans") };
        let writes = site.state.decide(&repeatable).txn.writes;
        assert!(!format!("{writes:?}").contains("otpauth") && !writes.iter().any(|(_, record)| matches!(record, Some(Record::Reply(reply)) if reply.root.is_some() || !reply.challenges.is_empty())));
        site.verdict("hans", "pw-hans");
        let verdict = site.verdict("hans", "pw-hans");
        let (url, id) = (verdict.challenges()[0].enrollment_url().unwrap(), verdict.challenges()[0].transaction_id.as_str());
        site.wait(400);
        site.assert_no_challenge(&answer("hans", "000000", id));
        let code = site.code(url);
        site.check("hans", &code, false).assert_no_challenge(&answer("eva", &code, id));
        assert!(site.state.run(&answer("hans", &code, id)).unwrap().accepted());
        site.check("hans", &format!("pw-hans{code}"), false).assert_no_challenge(&request("hans", "pw-hans"));
        let code = site.code(url);
        site.check("hans", &format!("pw-hans{code}"), true);
    }

    passkey_is_registered_at_login(site) {
        prepare(&mut site, "autoenrollment=fido2, fido2_rp_id=example.org");
        let mut key = Authenticator::new(1);
        key.origin = "https://otp.example.org".to_owned();
        for name in ["registerrequest", "signrequest"] {
            let verdict = site.verdict("hans", "pw-hans");
            let asked = &verdict.challenges()[0];
            let (attribute, Attribute::Json(public_key)) = &asked.attributes[0] else { panic!("{asked:?}") };
            assert_eq!(attribute, name);
            let public_key = serde_json::from_str(public_key).unwrap();
            let created = if name == "signrequest" { key.get(&public_key) } else { key.create(&public_key) };
            for is_first in [true, false] {
                assert_eq!(answer_is_accepted(&mut site.state, asked.transaction_id.as_str(), &created), is_first);
            }
        }
    }

    text_only_client_triggers_a_single_link_email(site) {
        prepare(&mut site, "autoenrollment=totp, autoenrollment_link");
        site.state.failing_providers.insert("mail");
        site.assert_no_challenge(&request("hans", "pw-hans"));
        site.state.failing_providers.clear();
        for _ in 0..2 {
            let verdict = site.verdict("hans", "pw-hans");
            assert!(verdict.challenges()[0].attributes.is_empty() && verdict.challenges()[0].message.contains("e-mail"));
        }
        assert_eq!(site.state.messages.len(), 1);
        let link = site.state.messages[0].content.otp.expose().to_owned();
        let (session, new) = follow_link(&mut site, &link).unwrap();
        assert_eq!(site.finish(&session, &new, None), Ok(true));
        let code = site.code(new.otpauth_url.unwrap().expose());
        site.check("hans", &format!("pw-hans{code}"), true);
    }

    password_only_enrollment_is_void_once_a_second_factor_exists(site) {
        prepare(&mut site, "autoenrollment=totp");
        let mut text_only = request("hans", "pw-hans");
        text_only.source.is_text_only = true;
        site.challenge(&text_only);
        site.enroll("H1", "1234", "hans", "");
        let link = site.state.messages[0].content.otp.expose().to_owned();
        assert_eq!(follow_link(&mut site, &link).err(), Some(Refusal::NoSession));
        let session = site.sign_in(SessionKind::Portal, "eva");
        let new = site.begin(&session, "totp", None).unwrap();
        site.enroll("H2", "1234", "eva", "");
        assert_eq!(site.finish(&session, &new, None), Err(Refusal::StepUpRequired));
    }

    helpdesk_link_works_once_for_one_token(site) {
        prepare(&mut site, "maxtoken=2");
        site.enroll("H1", "1234", "hans", "");
        let (former, created) = (invite(&mut site), invite(&mut site));
        assert_eq!(created.sent_to.as_deref(), Some("hans@example.org"));
        assert!(follow_link(&mut site, former.link.expose()).is_err());
        // A mail scanner submits the form first, more often than a user may have sessions.
        let mut scans: Vec<_> = (0..20).map(|_| follow_link(&mut site, created.link.expose()).unwrap()).collect();
        let (scanner, scanned) = scans.pop().unwrap();
        let (session, new) = follow_link(&mut site, created.link.expose()).unwrap();
        assert_eq!(site.finish(&scanner, &new, None), Err(Refusal::NoSession));
        assert_eq!(site.finish(&session, &scanned, None), Ok(false));
        assert_eq!(site.run_action(&session, AuthorizeActivityView), Err(Refusal::NoSession));
        assert_eq!(site.begin(&session, "totp", None), Err(Refusal::NoSession));
        assert_eq!(site.finish(&session, &new, None), Ok(true));
        assert_eq!(site.finish(&session, &new, None), Err(Refusal::NoSession));
        assert!(follow_link(&mut site, created.link.expose()).is_err());
        let code = site.code(new.otpauth_url.unwrap().expose());
        site.check("hans", &format!("4711{code}"), true);
        assert!(site.token_exists("H1") && !format!("{:?}", site.state.audit).contains("key="));
    }

    a_link_ends_with_one_set_of_recovery_codes_that_keep_the_pin(site) {
        prepare(&mut site, "maxtoken=9");
        site.allow("history, enrollTOTP, enrollTAN");
        let created = invite(&mut site);
        let (session, new) = follow_link(&mut site, created.link.expose()).unwrap();
        assert_eq!(site.begin(&session, "tan", None), Err(Refusal::NoSession));
        assert_eq!(site.finish(&session, &new, None), Ok(true));
        assert_eq!(site.run_action(&session, AuthorizeActivityView), Err(Refusal::NoSession));
        assert_eq!(site.begin(&session, "totp", None), Err(Refusal::NoSession));
        let unseen = site.begin(&session, "tan", None).unwrap();
        let codes = site.begin(&session, "tan", None).unwrap();
        assert!(!site.token_exists(unseen.serial.as_str()));
        let created = invite(&mut site);
        let (other, new) = follow_link(&mut site, created.link.expose()).unwrap();
        assert_eq!(site.finish(&other, &new, None), Ok(true));
        assert_eq!(site.begin(&other, "tan", None), Err(Refusal::NoSession));
        site.wait(300);
        assert_eq!(site.begin(&session, "tan", None), Err(Refusal::NoSession));
        let [(_, EnrollmentDetail::Json(list))] = codes.detail.as_slice() else { panic!("{codes:?}") };
        let codes: Vec<String> = serde_json::from_str(list).unwrap();
        site.check("hans", &codes[0], false).check("hans", &format!("4711{}", codes[0]), true);
    }

    a_link_survives_the_renaming_of_its_resolver(site) {
        prepare(&mut site, "maxtoken=2");
        site.enroll("H1", "1234", "hans", "");
        let created = invite(&mut site);
        let resolver = site.state.token("H1").owner.as_ref().unwrap().resolver.resolver().to_string();
        site.rename_resolver(&resolver, "renamed");
        let (session, new) = follow_link(&mut site, created.link.expose()).unwrap();
        assert_eq!(site.finish(&session, &new, None), Ok(true));
    }

    link_is_invalid_after_expiry_or_token_deletion(site) {
        prepare(&mut site, "maxtoken=1");
        site.state.failing_providers.insert("mail");
        let created = invite(&mut site);
        assert_eq!((created.sent_to, site.token_exists(created.serial.as_str())), (None, true));
        site.wait(72 * 3600);
        assert!(follow_link(&mut site, created.link.expose()).is_err());
        let created = invite(&mut site);
        site.state.delete(Key::Token(created.serial));
        assert!(follow_link(&mut site, created.link.expose()).is_err());
    }
}
