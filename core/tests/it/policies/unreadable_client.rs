//! A client whose address cannot be parsed could be anywhere. Its gateway is in the internal network.

use tessera_core::decision::facts::ClientKind;

use super::cases;
use super::site::{Site, pin_and_otp, policy_with_action};

const INTERNAL: &str = "10.0.0.0/8";

fn make_unreadable(site: &mut Site) -> &mut Site {
    site.with_client("10.0.0.1").state.caller.client_kind = ClientKind::Unreadable;
    site
}

cases! {
    it_earns_no_networks_exemption(site) {
        site.policy(policy_with_action("passOnNoToken").client(INTERNAL));
        site.with_client("10.0.0.1").check("eva", "anything", true);
        make_unreadable(&mut site).check("eva", "anything", false);
        site.policy(policy_with_action("passOnNoToken").client("0.0.0.0/0, -203.0.113.0/24")).check("eva", "anything", false);
        site.policy(policy_with_action("passOnNoToken").client("*, -203.0.113.0/24")).check("eva", "anything", false);
        site.policy(policy_with_action("passOnNoToken")).check("eva", "anything", true);
    }

    it_is_on_no_allow_list(site) {
        site.policy(policy_with_action("authorize").scope("authorization").client(INTERNAL));
        site.with_client("10.0.0.1").check("hans", &pin_and_otp(0), true);
        make_unreadable(&mut site).check("hans", &pin_and_otp(1), false);
    }

    it_escapes_no_networks_restriction(site) {
        for (counter, action) in [(0, "authorize=false"), (2, "tokentype=totp")] {
            site.policy(policy_with_action(action).scope("authorization").client("203.0.113.0/24"));
            site.state.caller.client_kind = ClientKind::Peer;
            site.with_client("10.0.0.1").check("hans", &pin_and_otp(counter), true);
            make_unreadable(&mut site).check("hans", &pin_and_otp(counter + 1), false);
        }
    }
}
