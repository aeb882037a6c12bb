//! A resolver may match several spellings of a login name. Policies and permissions must apply to all of them.

use std::sync::Arc;

use tessera_core::decide::admins::session::AdminLogin;
use tessera_core::decide::directory::user::UserParams;
use tessera_core::decide::login::validate::{Check, CheckSerial};
use tessera_core::decide::rights::token_selection::Selection;
use tessera_core::decide::system::policy::ExplainPolicy;
use tessera_core::decide::tokens::lifecycle::SetActive;
use tessera_core::decision::Refusal;
use tessera_core::policy::query::Applicability;
use tessera_core::record::{Key, RealmV1, Record};

use super::cases;
use super::site::{HOTP_CODES, Site, pin_and_otp, policy_with_action};
use crate::state::TestState;

/// Names that all resolve to the user `HANS`.
const SPELLINGS: [&str; 5] = ["HANS", "hans", "Hans ", "hmeyer", "HMEYER"];

fn add_directory_user(site: &mut Site) {
    site.add_user("res1", "HANS", &[]);
    let entry = Arc::make_mut(&mut site.state.directory.last_mut().unwrap().entry);
    entry.ignores_case = true;
    entry.multi_valued.insert("username".to_owned(), vec!["HANS".to_owned(), "hmeyer".to_owned()]);
    // Remove the lowercase `hans`, who would otherwise be found first.
    site.state.directory.retain(|user| user.entry.login != "hans");
    site.enroll("W1", "1234", "HANS", "");
}

cases! {
    login_aliases_cannot_bypass_a_policy(site) {
        add_directory_user(&mut site);
        for users in ["*, !HANS", "*, !hans", "*, -h.ns", "eva"] {
            site.policy(policy_with_action("authorize").name("A").scope("authorization").user(users));
            for login in SPELLINGS {
                site.check(login, &pin_and_otp(0), false);
            }
        }
        assert_eq!(site.failures("W1"), 0, "the OTP was never checked");
        site.policy(policy_with_action("authorize").name("A").scope("authorization").user("hans"));
        for (login, otp) in SPELLINGS.iter().zip(HOTP_CODES) {
            site.check(login, &format!("1234{otp}"), true);
        }
    }

    pin_policy_applies_to_every_spelling(site) {
        add_directory_user(&mut site);
        site.policy(policy_with_action("otppin=1").user("HANS"));
        for (login, otp) in SPELLINGS.iter().zip(HOTP_CODES) {
            site.check(login, &format!("1234{otp}"), false).check(login, &format!("pw-HANS{otp}"), true);
        }
    }

    policy_explanation_resolves_login_aliases(site) {
        add_directory_user(&mut site);
        site.policy(policy_with_action("otppin=1").name("A").user("HANS"));
        for login in SPELLINGS {
            let [scope, action, user, realm] =
                ["authentication", "otppin", login, "r1"].map(|text| Some(text.to_owned()));
            let request = ExplainPolicy { scope, action, user, realm, ..ExplainPolicy::default() };
            assert_eq!(site.state.run(&request).unwrap().0[0].applicability, Applicability::Applies, "{login}");
        }
    }

    audit_row_has_the_canonical_and_submitted_names(site) {
        add_directory_user(&mut site);
        site.check("hmeyer", &pin_and_otp(0), true);
        let row = site.state.last_audit();
        assert_eq!((&*row.user, &*row.realm), ("HANS", "r1"));
        assert!(row.info.contains("login typed as 'hmeyer'"), "{}", row.info);
        site.check("HANS", &pin_and_otp(1), true);
        assert!(!site.state.last_audit().info.contains("typed"));
    }

    admin_permissions_apply_to_all_login_aliases(site) {
        add_directory_user(&mut site);
        let resolvers = vec![TestState::spec("res1")];
        site.state.put(Key::Realm("linotp_admins".into()), Record::Realm(Arc::new(RealmV1 { resolvers })));
        for users in ["*, !HANS", "*, !hans", "eva"] {
            site.policy(policy_with_action("*").name("A").scope("admin").user(users).realm("*"));
            for login in SPELLINGS {
                let request = AdminLogin { login: login.to_owned(), password: "pw-HANS".into() };
                let administrator = site.state.run(&request).unwrap().unwrap().administrator;
                assert_eq!(administrator.login, "HANS");
                let before = site.state.caller.administrator.replace(administrator);
                let selection = Selection { serial: Some("W1".to_owned()), ..Selection::default() };
                let disable = SetActive { selection, active: false };
                assert!(matches!(site.state.run(&disable), Err(Refusal::NotAllowed(_))), "{users} {login}");
                site.state.caller.administrator = before;
            }
        }
    }

    case_sensitive_resolver_distinguishes_users(site) {
        site.add_user("res1", "HANS", &[]);
        site.policy(policy_with_action("authorize").name("A").scope("authorization").user("*, !HANS"));
        site.check("hans", &pin_and_otp(0), true);
        let by_serial = CheckSerial(Check { user: UserParams::login("Hans"), ..Check::default() });
        assert!(site.state.run(&by_serial).is_err(), "no user has that name");
    }
}
