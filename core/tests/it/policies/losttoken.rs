//! Lost token replacement: `lostTokenPWLen`, `lostTokenPWContents`, `lostTokenValid` and the `losttoken` permission.

use tessera_core::decide::tokens::losttoken::{LostToken, Replacement};
use tessera_core::decision::Refusal;

use super::cases;
use super::site::{Site, enrollment_policy, policy_with_action};

fn report_lost(site: &mut Site, serial: &str) -> Result<Replacement, Refusal> {
    site.state.run(&LostToken { serial: Some(serial.to_owned()), ..LostToken::default() })
}

#[track_caller]
fn password(site: &mut Site) -> String {
    report_lost(site, "H1").unwrap().password.expose().to_owned()
}

cases! {
    passwords_follow_the_owners_policies(site) {
        site.policy(enrollment_policy("lostTokenPWLen=20, lostTokenPWContents=n").realm("r1"));
        let generated = password(&mut site);
        assert!(generated.len() == 20 && generated.bytes().all(|byte| byte.is_ascii_digit()), "{generated}");
        site.check("hans", &format!("1234{generated}"), true);
        site.policy(enrollment_policy("lostTokenPWLen=20, lostTokenPWContents=n").realm("r2"));
        let generated = password(&mut site);
        assert!(generated.len() == 10 && generated.bytes().any(|byte| byte.is_ascii_alphabetic()), "{generated}");
        site.policy(enrollment_policy("lostTokenPWLen=7, lostTokenPWContents=C").user("hans"));
        let generated = password(&mut site);
        assert!(generated.len() == 7 && generated.bytes().all(|byte| byte.is_ascii_uppercase()), "{generated}");
        site.policy(enrollment_policy("lostTokenPWLen=0"));
        assert_eq!(password(&mut site).len(), 10);
    }

    /// The fixture's clock is set to 2026-11-21T20:30:00Z.
    replacement_expiry_follows_the_policy(site) {
        for (action, end) in [
            ("lostTokenValid=0", "21/11/26 23:59"),
            ("lostTokenValid=3", "24/11/26 23:59"),
            ("lostTokenValid=-1", "01/12/26 23:59"),
            ("lostTokenValid=1d 2h", "22/11/26 22:30"),
            ("lostTokenValid=P1DT2H", "22/11/26 22:30"),
        ] {
            site.policy(enrollment_policy(action));
            assert_eq!(report_lost(&mut site, "H1").unwrap().end_date, end, "{action}");
        }
        site.set(enrollment_policy("lostTokenValid=soon")).unwrap_err();
    }

    replacement_moved_to_another_realm_cannot_be_overwritten(site) {
        report_lost(&mut site, "H1").unwrap();
        site.state.change_token("lostH1", |token| token.realms = vec!["r2".into()]);
        site.policy(policy_with_action("losttoken").name("L").scope("admin").realm("r1").user("superadmin"));
        assert!(matches!(report_lost(&mut site, "H1"), Err(Refusal::NotAllowed(_))));
    }

    requires_the_losttoken_permission(site) {
        site.policy(policy_with_action("losttoken").name("L").scope("admin").realm("r2").user("superadmin"));
        assert!(matches!(report_lost(&mut site, "H1"), Err(Refusal::NotAllowed(_))));
        site.policy(policy_with_action("losttoken").name("L").scope("admin").realm("r1").user("superadmin"));
        report_lost(&mut site, "H1").unwrap();
        site.policy(policy_with_action("show").name("L").scope("admin").realm("r1").user("superadmin"));
        assert!(matches!(report_lost(&mut site, "H1"), Err(Refusal::NotAllowed(_))));
    }
}
