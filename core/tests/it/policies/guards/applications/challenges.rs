//! A challenge ends with the first factor that opened it.

use super::*;

/// Sets the first factor of the application `vpn`, as an administrator does.
fn set_first_factor(site: &mut Site, first_factor: FirstFactor) {
    let key = site.state.caller.application_key.take();
    let request = SetApplication {
        name: "vpn".to_owned(),
        first_factor: Some(first_factor),
        ..SetApplication::default()
    };
    site.as_admin("superadmin").state.run(&request).unwrap();
    (site.state.caller.administrator, site.state.caller.application_key) = (None, key);
}

#[test]
fn a_challenge_ends_with_the_first_factor_that_opened_it() {
    type Change = fn(&mut Site);
    fn as_admin<R: Request>(site: &mut Site, request: &R) {
        assert!(site.as_admin("superadmin").state.run(request).is_ok());
        site.state.caller.administrator = None;
    }
    let trusting: Change = |site| application(site, "vpn", |vpn| vpn.first_factor = FirstFactor::Application);
    let ignoring: Change = |site| _ = site.policy(policy_with_action("otppin=ignore_pin").name("pins"));
    let cases: [(Change, &str, Change, bool); 7] = [
        (trusting, "", |site| set_first_factor(site, FirstFactor::Password), false),
        (trusting, "", |site| set_first_factor(site, FirstFactor::Application), true),
        (trusting, "", |site| as_admin(site, &policy_with_action("otppin=1").request()), true),
        (
            ignoring,
            "x",
            |site| as_admin(site, &DelPolicy { name: Some("pins".to_owned()), enforce: false }),
            false,
        ),
        (ignoring, "x", |site| as_admin(site, &policy_with_action("passthru").name("other").request()), true),
        (|_| (), PIN, |site| as_admin(site, &policy_with_action("otppin=password").request()), false),
        (
            |_| (),
            PIN,
            |site| {
                as_admin(
                    site,
                    &SetProperties {
                        selection: Selection { serial: Some("S1".to_owned()), ..Selection::default() },
                        changes: vec![TokenProperty::Pin("9876".into())],
                    },
                );
            },
            false,
        ),
    ];
    for (number, (prepare, first_factor, change, is_accepted)) in cases.into_iter().enumerate() {
        for is_by_transaction in [false, true] {
            let mut site = site();
            site.init(&device_init_request("sms", "S1", "r1")).unwrap();
            prepare(&mut site);
            let id = site.challenge(&request("hans", first_factor));
            change(&mut site);
            let code = site.received_code();
            let accepted = match is_by_transaction {
                true => answer_is_accepted(&mut site.state, &id, &code),
                false => site.state.run(&answer("hans", &code, &id)).unwrap().accepted(),
            };
            assert_eq!(accepted, is_accepted, "case {number}, {is_by_transaction}");
        }
    }
}

#[test]
fn a_challenge_that_follows_a_change_of_the_first_factor_works() {
    let mut site = site();
    site.init(&device_init_request("sms", "S1", "r1")).unwrap();
    application(&mut site, "vpn", |vpn| vpn.first_factor = FirstFactor::Application);
    set_first_factor(&mut site, FirstFactor::Password);
    let id = site.challenge(&request("hans", PASSWORD));
    assert!(site.state.run(&answer("hans", &site.received_code(), &id)).unwrap().accepted());
}

#[test]
fn a_challenge_ends_with_the_password_that_opened_it() {
    for entry in LOGIN_ENTRY_POINTS {
        for (password, is_accepted) in [(PASSWORD, true), ("another", false)] {
            let mut site = site();
            application(&mut site, "vpn", |vpn| vpn.prompts_for_otp = true);
            let id = transaction(&site.log_in_at(entry, request("hans", PASSWORD)));
            site.state.directory.first_mut().unwrap().password = password.to_owned();
            let verdict = site.log_in_at(entry, answer("hans", HOTP_CODES[0], &id));
            assert_eq!(verdict.accepted(), is_accepted, "{entry:?}");
            assert!(!answer_is_accepted(&mut site.state, &id, HOTP_CODES[0]));
        }
    }
}
