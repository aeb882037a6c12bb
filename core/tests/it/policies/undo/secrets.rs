//! The counters and secrets of kept tokens.

use tessera_core::decide::cluster::bootstrap::KEY_CHECK;
use tessera_core::decide::cluster::expired_records::RemoveExpired;
use tessera_core::decide::cluster::key_rotation::{
    ClusterKeyUsage, Reseal, SwitchKey, stale_records, sync_keyring,
};
use tessera_core::decide::cluster::restore::Restore;
use tessera_core::decide::undo::purge::PurgeToken;
use tessera_core::record::{ClusterSecretV1, Record};
use tessera_core::secret::{KeyId, Keyring, Purpose};
use tessera_core::token::init::{EnrollmentDetail, Init};

use super::*;
use crate::policies::site::{HOTP_CODES, init_request};
use crate::tokens::seedless_init;

impl Site {
    pub(super) fn remove_expired_entries(&mut self) {
        self.state.run(&RemoveExpired { keys: self.undo_keys() }).unwrap();
    }
}

fn add_key_check(site: &mut Site) {
    let secret = site.state.keyring.seal(Purpose::Cluster, KEY_CHECK, b"tessera", [1; 12]).unwrap();
    site.state
        .put(Key::ClusterSecret(KEY_CHECK.into()), Record::ClusterSecret(ClusterSecretV1 { secret }.into()));
}

/// Gives eva the token N1, and returns its codes with the PIN.
fn recovery_codes(site: &mut Site) -> Vec<String> {
    let enrolled = site.state.run(&seedless_init("tan", "N1", "pin", "eva")).unwrap();
    let [(_, EnrollmentDetail::Json(text))] = enrolled.detail.as_slice() else { panic!("{enrolled:?}") };
    serde_json::from_str::<Vec<String>>(text).unwrap().iter().map(|code| format!("pin{code}")).collect()
}

cases! {
    an_otp_used_while_unassigned_stays_used(site) {
        site.run_in("a", &unassign("H1"));
        assert_eq!(site.check_s("H1", &format!("stock{}", HOTP_CODES[3])), Ok(true));
        assert_eq!(site.undo("a"), ["restored"]);
        site.check("hans", &pin_and_otp(3), false).check("hans", &pin_and_otp(4), true);
    }

    a_login_conflicts_with_a_removal_in_flight(site) {
        let in_flight = site.state.decide(&remove("H1"));
        site.check("hans", &pin_and_otp(0), true);
        assert!(matches!(site.state.apply(in_flight.txn), Outcome::Conflict(..)));
    }

    a_locked_token_comes_back_locked(site) {
        site.state.change_usage("H1", |usage| usage.fail_count = 10);
        site.run_in("a", &unassign("H1"));
        assert_eq!(site.failures("H1"), 0);
        site.undo("a");
        site.check("hans", &pin_and_otp(0), false);
    }

    neither_copy_of_a_token_that_was_imported_twice_revives_an_otp(site) {
        site.check("hans", &pin_and_otp(5), true);
        site.run_in("first", &remove("H1"));
        site.enroll("H1", "1234", "hans", "");
        site.check("hans", &pin_and_otp(1), true);
        assert_eq!(site.undo("first"), ["changed"]);
        site.run_in("second", &remove("H1"));
        assert_eq!((site.undo("first"), site.undo("second")), (vec!["changed"], vec!["restored"]));
        site.check("hans", &pin_and_otp(5), false).check("hans", &pin_and_otp(6), true);
    }

    used_recovery_codes_stay_used(site) {
        let codes = recovery_codes(&mut site);
        site.check("eva", &codes[4], true);
        site.run_in("a", &remove("N1"));
        site.undo("a");
        site.check("eva", &codes[4], false).check("eva", &codes[0], true);
    }

    restoring_a_backup_advances_the_counters_of_kept_tokens(site) {
        add_key_check(&mut site);
        let codes = recovery_codes(&mut site);
        site.run_in("a", &remove("H1"));
        site.run_in("a", &remove("N1"));
        site.state.run(&Restore { otps_to_skip: 5, ..Restore::default() }).unwrap();
        assert_eq!(site.undo("a"), ["restored", "restored"]);
        site.check("eva", &codes[0], false).check("hans", &pin_and_otp(4), false).check("hans", &pin_and_otp(5), true);
    }

    kept_secrets_survive_a_key_rotation(site) {
        add_key_check(&mut site);
        site.init(&Init { encrypt_pin: true, ..init_request("H2", "1234", "eva", "") }).unwrap();
        site.enroll("H3", "1234", "max", "r2");
        site.run_in("a", &remove("H1"));
        site.run_in("a", &Unassign { pin: None, ..unassign("H2") });
        site.run_in("b", &remove("H3"));
        site.state.keyring.add(KeyId(2), &[8; 32]);
        site.state.run(&SwitchKey { to: KeyId(2) }).unwrap();
        site.state.keyring.activate(KeyId(2));
        let stale = stale_records(&site.state, None, KeyId(2), 100);
        assert_eq!(site.undo("b"), ["restored"], "after the rotation has listed the records");
        for key in stale {
            site.state.run(&Reseal { keys: vec![key] }).unwrap();
        }
        assert_eq!(Vec::from_iter(ClusterKeyUsage::scan(&site.state).required_keys()), [KeyId(2)]);

        let mut keyring = Keyring::new(KeyId(2), &[8; 32]);
        sync_keyring(&site.state, &mut keyring).unwrap();
        site.state.keyring = keyring;
        assert_eq!(site.undo("a"), ["restored", "restored"]);
        for user in ["hans", "eva", "max@r2"] {
            site.check(user, &pin_and_otp(0), true);
        }
    }

    copies_expire_after_seven_days(site) {
        site.run_in("a", &remove("H1"));
        site.wait(7 * DAY - 1);
        site.remove_expired_entries();
        assert_eq!(site.operations(1).changes, 1);
        site.wait(1);
        assert!(site.undo("a").is_empty());
        site.remove_expired_entries();
        assert_eq!(site.undo_keys(), []);
    }

    purge_removes_the_token_and_every_copy(site) {
        site.enroll("H10", "1234", "eva", "");
        site.run_in("a", &remove("H10"));
        site.run_in("a", &remove("H1"));
        site.enroll("H1", "1234", "hans", "");
        site.run_in("a", &unassign("H1"));
        for (serial, entries_left) in [("H1", 1), ("H10", 0)] {
            let purge = PurgeToken { serial: serial.to_owned() };
            assert_eq!(site.state.run(&purge), Ok(()));
            assert_eq!((site.token_exists(serial), site.undo_keys().len()), (false, entries_left));
            assert_eq!(site.state.run(&purge), Err(Refusal::UnknownSerial(serial.to_owned())));
        }
    }
}
