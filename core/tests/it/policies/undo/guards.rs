//! Permissions and limits apply to restores.

use tessera_core::decide::undo::purge::PurgeToken;
use tessera_core::record::{CREDENTIAL_ID, InfoValue, TokenType};

use super::*;
use crate::policies::site::{enrollment_policy, policy_with_action};
use crate::state::TestState;

/// Continues as the administrator helen, who has only these permissions.
fn as_helen(site: &mut Site, actions: &str, realms: &str) {
    site.as_admin("superadmin");
    for scope in ["system", "admin"] {
        site.policy(policy_with_action("*").name(scope).scope(scope).user("superadmin"));
    }
    site.policy(policy_with_action(actions).name("helen").scope("admin").user("helen").realm(realms));
    site.as_admin("helen");
}

fn may_purge(site: &mut Site, serial: &str) -> bool {
    match site.state.run(&PurgeToken { serial: serial.to_owned() }) {
        Ok(()) => true,
        Err(Refusal::NotAllowed(_)) => false,
        Err(other) => panic!("{other}"),
    }
}

#[test]
fn undoing_another_administrators_change_needs_both_permissions() {
    type Case = (fn(&mut Site), &'static str, &'static str);
    let cases: [Case; 3] = [
        (|site| site.run_in("a", &remove("H1")), "remove", "assign"),
        (|site| site.run_in("a", &unassign("H1")), "unassign", "assign"),
        (|site| site.run_in("a", &disable("H1")), "disable", "enable"),
    ];
    for (mistake, original, opposite) in cases {
        let mut site = Site::new();
        mistake(&mut site);
        as_helen(&mut site, "show", "r1");
        assert!(matches!(site.state.run(&restore("a")), Err(Refusal::NotAllowed(_))));
        as_helen(&mut site, "*", "r2");
        assert_eq!((site.undo("a").len(), site.operations(1).changes), (0, 0), "other realms are invisible");
        for only in [original, opposite] {
            as_helen(&mut site, &format!("show, manageToken, {only}"), "r1");
            assert_eq!(site.undo("a"), ["not_allowed"], "{only}");
        }
        as_helen(&mut site, &format!("show, {original}, {opposite}"), "r1");
        assert_eq!(site.undo("a"), ["restored"]);

        as_helen(&mut site, original, "r1");
        mistake(&mut site);
        assert_eq!(site.undo("a"), ["restored"], "her own change");
    }
}

cases! {
    a_move_needs_the_permission_in_both_realms(site) {
        site.run_in("a", &set_realms("H1", "r2"));
        for (realms, expected) in [("r1", "not_allowed"), ("r1, r2", "restored")] {
            as_helen(&mut site, "show, manageToken", realms);
            assert_eq!(site.undo("a"), [expected]);
        }
    }

    the_token_of_an_administrator_with_more_permissions_is_protected(site) {
        site.state.add_realm("linotp_admins", &["res1"]);
        site.enroll("H2", "1234", "eva", "");
        site.run_in("a", &remove("H1"));
        site.run_in("a", &remove("H2"));
        site.policy(policy_with_action("*").name("owners").scope("system").user("superadmin, hans"));
        as_helen(&mut site, "*", "*");
        assert_eq!(site.undo("a"), ["protected_account", "restored"]);
        assert!(!may_purge(&mut site, "H1") && may_purge(&mut site, "H2"));
    }

    reusing_a_serial_does_not_allow_purging_another_realms_copy(site) {
        site.run_in("a", &remove("H1"));
        as_helen(&mut site, "*", "r2");
        assert!(!may_purge(&mut site, "H1"));
        site.enroll("H1", "1234", "max", "r2");
        assert!(!may_purge(&mut site, "H1"));
    }

    token_limits_count_the_tokens_of_the_same_batch(site) {
        site.enroll("H2", "1234", "hans", "");
        site.enroll("H3", "1234", "hans", "");
        for limit in ["maxtoken=2", "maxtokenHMAC=2", "tokencount=2"] {
            site.run_in("a", &remove("H1"));
            site.run_in("a", &remove("H2"));
            site.policy(enrollment_policy(limit));
            assert_eq!(site.undo("a"), ["restored", "token_limit"], "{limit}");
            site.policy(enrollment_policy(&limit.replace('2', "3")));
            site.state.unavailable_resolvers.insert(TestState::spec("res1"));
            assert_eq!(site.undo("a"), ["resolver_unavailable"]);
            site.state.unavailable_resolvers.clear();
            assert_eq!(site.undo("a"), ["restored"]);
        }
    }

    a_token_does_not_return_to_a_deleted_realm(site) {
        site.run_in("a", &remove("H1"));
        site.state.delete(Key::Realm("r1".into()));
        assert_eq!(site.undo("a"), ["realm_missing"]);
    }

    a_removed_forward_token_stays_removed(site) {
        site.state.change_token("H1", |token| token.token_type = TokenType::Forward);
        site.run_in("a", &remove("H1"));
        assert_eq!(site.undo("a"), ["forward_token"]);
    }

    a_passkey_is_not_registered_twice(site) {
        site.enroll("H2", "1234", "eva", "");
        for serial in ["H1", "H2"] {
            site.state.change_token(serial, |token| {
                token.token_type = TokenType::Fido2;
                token.info.insert(CREDENTIAL_ID.into(), InfoValue::Text("AQI".into()));
            });
            site.run_in("a", &remove(serial));
        }
        assert_eq!(site.undo("a"), ["restored", "duplicate_passkey"]);
        assert_eq!(site.undo("a"), ["duplicate_passkey"]);
    }
}
