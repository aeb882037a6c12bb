//! Migrating administrators and policies.

use serde_json::json;
use tessera_core::decide::admins::local_accounts::SetAdminPassword;
use tessera_core::decide::admins::roles::{RoleParams, SetRole};
use tessera_core::decide::migration::admins::{MigrateAdmins, SourceAdmin};
use tessera_core::decide::migration::compare::CompareTokens;
use tessera_core::decide::migration::outcome::Outcome::{self, *};
use tessera_core::decide::migration::policies::MigratePolicies;
use tessera_core::policy::role::Holder;
use tessera_core::record::Key;

use crate::policies::cases;
use crate::policies::site::{Site, policy_with_action};
use crate::state::slow_hash;

fn migrate_admin(site: &mut Site, username: &str, password: &str) -> Outcome {
    let admins = vec![SourceAdmin { username: username.to_owned(), password: slow_hash(password) }];
    site.state.run(&MigrateAdmins { admins, ..MigrateAdmins::default() }).unwrap().remove(0)
}

/// Builds a request from the name, scope, action and user of each policy.
fn policies(policies: &[[&str; 4]]) -> MigratePolicies {
    let policies = policies.iter().map(|[name, scope, action, user]| {
        json!({ "name": name, "scope": scope, "action": action, "user": user, "realm": "*", "active": true })
    });
    MigratePolicies { policies: serde_json::from_value(policies.collect()).unwrap(), dry_run: false }
}

fn migrate_policy(site: &mut Site, action: &str) -> Outcome {
    site.state.run(&policies(&[["P", "authentication", action, "*"]])).unwrap().remove(0)
}

cases! {
    administrators_keep_what_was_done_in_tessera(site) {
        assert_eq!(migrate_admin(&mut site, "superadmin", "a"), ChangedInTessera);
        assert!(matches!(migrate_admin(&mut site, "*", "a"), Failed(_)));
        for (password, expected) in [("a", Created), ("a", Unchanged), ("b", Updated)] {
            assert_eq!(migrate_admin(&mut site, "old", password), expected);
        }
        let change = SetAdminPassword { username: "old".to_owned(), password: "new password".into() };
        site.state.run(&change).unwrap();
        assert_eq!(migrate_admin(&mut site, "old", "c"), ChangedInTessera);
        site.state.delete(Key::Admin("old".into()));
        assert_eq!(migrate_admin(&mut site, "old", "c"), DeletedInTessera);
        assert_eq!(site.migration_status().foreign_admin_passwords, 0);
    }

    policies_keep_what_was_done_in_tessera(site) {
        let action = "forward_server=radius://a.example.org/?secret=hunter2";
        assert_eq!(migrate_policy(&mut site, action), Created);
        assert!(!format!("{:?}", site.state.audit).contains("hunter2"));
        site.rotate_cluster_key(vec![Key::Policy("P".into())]);
        assert_eq!(migrate_policy(&mut site, action), Unchanged);
        assert_eq!(migrate_policy(&mut site, "passOnNoToken"), Updated);
        site.check("eva", "x", true).policy(policy_with_action("passOnNoToken").inactive());
        assert_eq!(migrate_policy(&mut site, "passOnNoToken"), ChangedInTessera);
        site.state.delete(Key::Policy("P".into()));
        assert_eq!(migrate_policy(&mut site, "passOnNoToken"), DeletedInTessera);
        site.check("eva", "x", false);
    }

    one_failed_policy_stops_all(site) {
        site.policy(policy_with_action("otppin=1"));
        for (name, action) in [("B", "no_such_action"), ("A", "otppin=2"), ("P", "otppin=2")] {
            let request = policies(&[["A", "authentication", "passthru", "*"], [name, "authentication", action, "*"]]);
            let decision = site.state.decide(&request);
            assert!(matches!(decision.reply.unwrap()[..], [Created, Failed(_)]), "{name}");
            assert_eq!(decision.txn.writes, []);
        }
    }

    policies_must_not_lock_the_caller_out(site) {
        let reader = ["reader", "system", "read", "helpdesk"];
        assert!(site.state.run(&policies(&[reader])).unwrap_err().to_string().contains("lock you out"));
        let both = policies(&[reader, ["owner", "system", "read, write", "superadmin"]]);
        assert_eq!(site.state.run(&both).unwrap(), [Created, Created]);
        assert!(site.as_admin("helpdesk").state.run(&both).is_err());
    }

    only_an_owner_may_compare_tokens(site) {
        let role = RoleParams { name: Some("owner".into()), realms: Some(vec!["*".into()]) };
        site.state.run(&SetRole { holder: (&Holder::Local("superadmin".into())).into(), role }).unwrap();
        site.policy(policy_with_action("read, write").name("S").scope("system").user("importer"));
        site.policy(policy_with_action("import").name("I").scope("admin").user("importer").realm("*"));
        let request = CompareTokens(vec![super::source(json!({ "serial": "H1" }))]);
        site.state.run(&request).unwrap();
        let refusal = site.as_admin("importer").state.run(&request).unwrap_err();
        assert!(refusal.to_string().contains("Owner"), "{refusal}");
    }
}
