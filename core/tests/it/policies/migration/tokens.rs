//! Tests for writing, rewriting and comparing batches of tokens.

use serde_json::{Value, json};
use tessera_core::decide::migration::compare::CompareTokens;
use tessera_core::decide::migration::outcome::Outcome;
use tessera_core::decide::migration::progress::PAGE_LEN;
use tessera_core::decide::migration::tokens::MigrateTokens;
use tessera_core::record::{Key, Pin, Record};
use tessera_core::time::UnixMillis;
use tessera_proto::migration::{ComparisonState, ListMigrationChanges, TokenOrigin};

use super::source;
use crate::policies::cases;
use crate::policies::site::{Site, enrollment_policy, pin_and_otp, policy_with_action};
use crate::tokens::{OTPS, RFC_SEED, SEED};

fn compare(site: &mut Site, changes: Value) -> (ComparisonState, String) {
    let row = site.state.run(&CompareTokens(vec![source(changes)])).unwrap().remove(0);
    (row.state, row.differences.join(" "))
}

fn at_counter(counter: u64) -> Value {
    json!({ "usage": { "next_counter": counter } })
}

cases! {
    counters_only_move_forward(site) {
        assert_eq!(site.migrate(at_counter(2)), Outcome::Created);
        site.check("eva", &pin_and_otp(1), false).check("eva", &pin_and_otp(2), true);
        assert_eq!(site.migrate(at_counter(2)), Outcome::Unchanged);
        site.check("eva", &pin_and_otp(2), false);
        assert_eq!(compare(&mut site, at_counter(6)), (ComparisonState::Behind, String::new()));
        assert_eq!(site.migrate(at_counter(6)), Outcome::Updated);
        site.check("eva", &pin_and_otp(5), false).check("eva", &pin_and_otp(6), true);
    }

    /// The OTP is from RFC 6238 appendix B.
    drift_is_adopted(site) {
        site.state.now = UnixMillis::from_seconds(2_000_000_000 - 400);
        site.migrate(json!({ "token_type": "totp", "digits": 8, "usage": { "time_shift": 400 } }));
        site.check("eva", "123469279037", true);
    }

    /// The OTP is from RFC 4226 appendix D.
    hardware_token_with_seven_digits_keeps_working(site) {
        site.migrate(json!({ "digits": 7 }));
        site.check("eva", "12344755224", true);
    }

    totp_counter_follows_a_new_time_step(site) {
        for (step, counter, expected) in [(30, 1001, 1001), (60, 400, 501), (30, 1010, 1010)] {
            let usage = json!({ "next_counter": counter });
            site.migrate(json!({ "token_type": "totp", "info": { "timeStep": step }, "usage": usage }));
            assert_eq!(site.state.usage("M1").next_counter, expected);
        }
    }

    repeating_a_run_writes_nothing(site) {
        let remote = json!({ "remote.server": "https://u:hunter2@a.example.org", "remote.user": null });
        let radius = json!({ "radius.server": "a.example.org", "radius.user": "eva", "radius.secret": "hunter2" });
        let tokens = [
            json!({ "pin": { "plain": "hunter2" } }),
            json!({ "serial": "M2", "token_type": "pw", "seed": "hunter2" }),
            json!({ "serial": "M3", "token_type": "voice", "info": { "phone": "1" } }),
            json!({ "serial": "M4", "token_type": "sms" }),
            json!({ "serial": "M5", "token_type": "remote", "info": remote }),
            json!({ "serial": "M6", "token_type": "radius", "seed": "hunter2", "info": radius }),
            json!({ "serial": "M7", "token_type": "forward", "info": { "forward.serial": "M1" } }),
            json!({ "serial": "M8", "token_type": "ocra2", "info": { "rollout": "1", "sharedSecret": RFC_SEED } }),
        ];
        let request = MigrateTokens { tokens: tokens.map(source).into(), dry_run: false };
        let first = site.state.decide(&request);
        assert_eq!(first.reply.unwrap(), vec![Outcome::Created; 8]);
        let visible = format!("{request:?} {:?}", first.txn);
        assert!(["hunter2", RFC_SEED, "adb4cc34"].iter().all(|secret| !visible.contains(secret)), "{visible}");
        site.state.apply(first.txn);
        assert!(site.state.token("M4").info.is_empty());

        site.rotate_cluster_key(request.tokens.iter().map(|token| Key::Token(token.serial.as_str().into())).collect());
        let second = site.state.decide(&request);
        assert_eq!((second.reply.unwrap(), second.txn.writes), (vec![Outcome::Unchanged; 8], vec![]));
    }

    changes_on_the_old_server_are_applied(site) {
        site.migrate(json!({}));
        site.check("eva", &pin_and_otp(3), true);
        assert_eq!(site.migrate(json!({ "active": false })), Outcome::Updated);
        assert!(matches!(site.state.token("M1").pin, Pin::Hashed(_)));
        site.check("eva", &pin_and_otp(4), false);
        assert_eq!(site.state.usage("M1").next_counter, 4);
        assert_eq!(site.migrate(json!({ "seed": SEED, "pin": { "plain": "new" } })), Outcome::Updated);
        site.check("eva", &format!("1234{}", OTPS[0]), false).check("eva", &format!("new{}", OTPS[0]), true);
    }

    changes_in_tessera_are_kept(site) {
        site.migrate(json!({}));
        site.state.change_token("M1", |token| token.active = false);
        assert_eq!(site.migrate(at_counter(5)), Outcome::ChangedInTessera);
        assert_eq!((site.state.token("M1").active, site.state.usage("M1").next_counter), (false, 5));

        site.init(&crate::tokens::init("M1", SEED, "x", "eva")).unwrap();
        assert_eq!(site.migrate(at_counter(9)), Outcome::ChangedInTessera);
        assert_eq!(site.state.usage("M1").next_counter, 0);

        site.state.delete(Key::Token("M1".into()));
        assert_eq!(site.migrate(json!({ "seed": SEED })), Outcome::DeletedInTessera);
        assert_eq!(site.migration_status().tokens, 0);
    }

    tokens_enrolled_in_tessera_are_never_overwritten(site) {
        let before = site.state.token("H1");
        assert!(matches!(site.migrate(json!({ "serial": "H1", "seed": SEED })), Outcome::Failed(_)));
        assert_eq!(site.migrate(json!({ "serial": "H1" })), Outcome::ChangedInTessera);
        assert_eq!(site.state.token("H1"), before);
    }

    fail_counter_follows_only_changes_on_the_old_server(site) {
        site.migrate(json!({ "usage": { "fail_count": 10 } }));
        site.check("eva", &pin_and_otp(0), false);
        for (local, old, expected) in [(0, 10, 0), (0, 11, 11), (11, 2, 2), (10, 0, 10)] {
            site.state.change_usage("M1", |usage| usage.fail_count = local);
            site.migrate(json!({ "usage": { "fail_count": old } }));
            assert_eq!(site.failures("M1"), expected, "{local} {old}");
        }
    }

    invalid_tokens_fail_without_stopping_the_batch(site) {
        for (changes, cause) in [
            (json!({ "serial": "" }), "serial"),
            (json!({ "serial": "M*" }), "serial"),
            (json!({ "token_type": "vasco" }), "vasco"),
            (json!({ "seed": null }), "otpkey"),
            (json!({ "seed": "xyz" }), "hex"),
            (json!({ "digits": 1 }), "otplen"),
            (json!({ "token_type": "totp", "info": { "timeStep": 0 } }), "timeStep"),
            (json!({ "count_window": 100_001 }), "count_window"),
            (json!({ "realms": ["nowhere"] }), "nowhere"),
            (json!({ "owner": { "resolver": "nowhere", "user_id": "1" } }), "nowhere"),
            (json!({ "info": { "validity_period_end": "soon" } }), "validity_period_end"),
            (json!({ "info": { "note": "x".repeat(20_000) } }), "limit"),
            (json!({ "pin": { "hashed": { "crypt": { "hash": "$1$a$b" } } } }), "scheme"),
        ] {
            let tokens = vec![source(changes), source(json!({ "serial": "M2" }))];
            let decision = site.state.decide(&MigrateTokens { tokens, dry_run: false });
            let outcomes = decision.reply.unwrap();
            let [Outcome::Failed(refusal), Outcome::Created] = &outcomes[..] else { panic!("{cause}: {outcomes:?}") };
            assert!(refusal.to_string().contains(cause), "{refusal}");
            assert_eq!(decision.txn.writes.len(), 4, "{cause}");
        }
    }

    dry_run_needs_no_realms_and_writes_nothing(site) {
        let token = source(json!({ "realms": ["later"], "owner": { "resolver": "later", "user_id": "1" } }));
        let decision = site.state.decide(&MigrateTokens { tokens: vec![token], dry_run: true });
        assert_eq!((decision.reply.unwrap(), decision.txn.writes), (vec![Outcome::Created], vec![]));
    }

    enrollment_policies_do_not_lock_users_out(site) {
        site.policy(enrollment_policy("maxtoken=0, otp_pin_random=8")).migrate(json!({}));
        site.check("eva", &pin_and_otp(0), true);
    }

    comparison_names_the_fields_that_differ(site) {
        site.migrate(json!({}));
        site.check("eva", &pin_and_otp(0), true);
        for (changes, expected) in [
            (json!({}), (ComparisonState::Equal, String::new())),
            (json!({ "serial": "M2" }), (ComparisonState::Missing, String::new())),
            (json!({ "seed": SEED }), (ComparisonState::Different, "seed".to_owned())),
            (json!({ "pin": "unset", "owner": null }), (ComparisonState::Different, "pin owner".to_owned())),
            (json!({ "info": { "hashlib": "sha256" } }), (ComparisonState::Different, "info".to_owned())),
        ] {
            assert_eq!(compare(&mut site, changes), expected);
        }
    }

    changes_are_listed_in_pages(site) {
        site.migrate(at_counter(7));
        site.migrate(json!({ "serial": "M2" }));
        site.state.change_token("M1", |token| token.owner = None);
        site.state.delete(Key::Token("M2".into()));
        for number in 0..PAGE_LEN {
            site.state.put(Key::Token(format!("A{number}").into()), Record::Token(site.state.token("H1")));
        }
        let after = site.state.run(&ListMigrationChanges { after: None }).unwrap().next;
let page = site.state.run(&ListMigrationChanges { after }).unwrap().tokens;
let rows: Vec<_> = page.iter().map(|row| (row.serial.as_str(), row.origin)).collect();
assert_eq!(rows, [("H1", TokenOrigin::New), ("M1", TokenOrigin::Migrated), ("M2", TokenOrigin::Deleted)]);
assert_eq!((page[1].next_counter, page[1].changed.join(" ").as_str()), (7, "owner"));
    }

    migration_needs_all_realms(site) {
        let request = MigrateTokens { tokens: vec![source(json!({}))], dry_run: false };
        site.policy(policy_with_action("*").scope("admin").realm("r1"));
        assert!(site.state.run(&request).unwrap_err().to_string().contains("all realms"));
    }
}
