//! An exclusion wins over `*` in every column.

use tessera_core::decide::system::policy::SetPolicy;
use tessera_core::decision::Refusal;

use super::cases;
use super::site::{init_request, pin_and_otp, policy_with_action};

const OUTSIDE: &str = "*, -203.0.113.0/24";

cases! {
    an_exemption_skips_excluded_clients_and_realms(site) {
        site.policy(policy_with_action("passthru").client(OUTSIDE));
        site.with_client("203.0.113.7").check("eva", "pw-eva", false);
        site.with_client("192.0.2.7").check("eva", "pw-eva", true);
        site.policy(policy_with_action("passthru").realm("*, !r2"));
        site.check("max@r2", "pw-max", false).check("eva", "pw-eva", true);
    }

    an_allow_list_skips_excluded_clients(site) {
        site.policy(policy_with_action("authorize").scope("authorization").client(OUTSIDE));
        site.with_client("203.0.113.7").check("hans", &pin_and_otp(0), false);
        site.with_client("192.0.2.7").check("hans", &pin_and_otp(1), true);
    }

    a_prohibition_spares_excluded_clients(site) {
        site.policy(policy_with_action("authorize=false").scope("authorization").user("hans").client(OUTSIDE));
        site.with_client("192.0.2.7").check("hans", &pin_and_otp(0), false);
        site.with_client("203.0.113.7").check("hans", &pin_and_otp(1), true);
    }

    a_permission_skips_excluded_realms(site) {
        site.policy(policy_with_action("*").scope("admin").realm("*, !r2"));
        assert!(matches!(site.init(&init_request("H2", "1", "max", "r2")), Err(Refusal::NotAllowed(_))));
        site.init(&init_request("H3", "1", "eva", "r1")).unwrap();
    }

    kept_fields_are_read_when_the_change_is_decided(site) {
        site.add_user("res1", "otto", &[]);
        let request = SetPolicy { kept: vec!["user".to_owned()], ..policy_with_action("passthru").request() };
        site.policy(policy_with_action("otppin=1").user("eva"));
        site.state.run(&request).unwrap();
        site.check("eva", "pw-eva", true).check("otto", "pw-otto", false);
        site.policy(policy_with_action("passthru")).check("otto", "pw-otto", true);
    }
}
