//! Prepares state restored from a backup for use in a new cluster.
//!
//! OTPs that may have been used since the backup are skipped. Open challenges, administrator sessions and API keys are
//! invalidated, because they may have been answered or revoked since then.

use super::audit_signing::generate_signing_secret;
use super::bootstrap::KEY_CHECK;
use super::unseen_otps;
use crate::decide::person::administrator::FIRST_OWNER;
use crate::decide::prelude::*;
use crate::decide::stored::secrets::put_cluster_secret;
use crate::record::{ApiKeyV1, OnRestore};
use crate::secret::SIGNING_KEY_NAME;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Restore {
    /// A description of the backup for the audit log.
    pub origin: String,
    /// The number of OTPs to skip per token. 0 also keeps recovery codes valid.
    pub otps_to_skip: u64,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct RestoreSummary {
    /// Number of challenges, revocations and cached replies that were dropped.
    pub dropped: u64,
    pub counters_advanced: u64,
    /// Number of unusable tokens, whose counters could not be advanced.
    pub unusable_tokens: u64,
    /// Number of API keys invalidated. Their names and scopes stay listed so that they can be recreated.
    pub invalidated_keys: u64,
}

impl Request for Restore {
    type Reply = RestoreSummary;

    fn decide(&self, cx: &mut Context<'_>) -> Result<RestoreSummary, Stop> {
        let state = cx.view.untracked_state();
        if state.record(&Key::ClusterSecret(KEY_CHECK.into())).is_none() {
            let problem = "the backup was taken before the cluster finished bootstrapping";
            return Err(Refusal::Invalid(problem.into()).into());
        }
        let mut restored = RestoreSummary::default();
        for (key, record) in state.records(Key::first()) {
            if key.on_restore() != OnRestore::Keep && record != FIRST_OWNER {
                restored.dropped += u64::from(key.on_restore() == OnRestore::Drop);
                cx.view.delete(key);
            }
        }
        for (key, record) in state.records(key::ApiKey("".into())) {
            cx.view
                .put(key, ApiKeyV1 { secret_hash: ApiKeyV1::INVALIDATED_HASH, ..ApiKeyV1::clone(&record) });
            restored.invalidated_keys += 1;
        }
        let signing_key: [u8; 32] = cx.random.bytes();
        put_cluster_secret(cx, SIGNING_KEY_NAME, &signing_key)?;
        generate_signing_secret(cx)?;
        cx.audit.success = true;
        cx.note(&self.origin);
        let skipped = unseen_otps::skip(cx, self.otps_to_skip);
        (restored.counters_advanced, restored.unusable_tokens) = (skipped.advanced, skipped.unusable);
        Ok(restored)
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::super::bootstrap::Bootstrap;
    use super::*;
    use crate::decide::admins::api_key::{CreateApiKey, ListApiKeys, VerifiedApiKey};
    use crate::decide::admins::session::signing_key;
    use crate::decide::fixtures::{add_challenge, root_admin};
    use crate::decide::login::validate::{Check, CheckSerial};
    use crate::decide::test_state::TestState;
    use crate::record::{AutoResync, Record, RevocationV1};
    use crate::secret::SecretText;
    use crate::state::StateRead as _;
    use crate::time::UnixMillis;
    use crate::token::init::Init;
    use crate::user::AdminLogin;

    /// RFC 4226 appendix D and RFC 6238 appendix B use this seed.
    const SEED: &str = "3132333435363738393031323334353637383930";

    fn state() -> TestState {
        let mut state = TestState::with_users();
        state.run(&Bootstrap::default()).unwrap();
        for (serial, token_type) in [("H1", "hmac"), ("H2", "hmac"), ("T1", "totp")] {
            let mut init = Init {
                serial: Some(serial.to_owned()),
                token_type: Some(token_type.to_owned()),
                ..Init::default()
            };
            init.seed.provided = Some(SEED.into());
            state.run(&init).unwrap();
        }
        state
    }

    fn check(state: &mut TestState, serial: &str, otp: &str) -> bool {
        let (serial, pass) = (Some(serial.to_owned()), Some(SecretText::from(otp)));
        state.run(&CheckSerial(Check { serial, pass, ..Check::default() })).unwrap().accepted()
    }

    fn restore(advance: u64) -> Restore {
        Restore { origin: "from a backup".to_owned(), otps_to_skip: advance }
    }

    /// The OTPs at counters 1 to 3 may have been used after the backup.
    #[test]
    fn restore_margin_skips_otps_of_used_and_unused_tokens() {
        let mut state = state();
        assert!(check(&mut state, "H1", "755224"));
        state.change_usage("H1", |usage| {
            usage.auto_resync = Some(AutoResync { counter: 3, due_at: None });
        });
        let expected = RestoreSummary { counters_advanced: 3, ..RestoreSummary::default() };
        assert_eq!(state.run(&restore(3)), Ok(expected));
        for used_otp in ["287082", "359152", "969429"] {
            assert!(!check(&mut state, "H1", used_otp), "{used_otp}");
        }
        assert!(check(&mut state, "H1", "338314"), "counter 4");
        assert!(!check(&mut state, "H2", "359152"), "counter 2 of a token never used before the backup");
        assert!(check(&mut state, "H2", "969429"), "counter 3");
        assert_eq!(state.usage("H1").auto_resync, None);
    }

    #[test]
    fn skipped_otps_are_not_failures_until_the_next_login() {
        let mut state = state();
        state.run(&restore(2)).unwrap();
        state.run(&restore(1)).unwrap();
        for (otp, failures) in [("755224", 0), ("287082", 0), ("359152", 0), ("000000", 1)] {
            assert!(!check(&mut state, "H1", otp));
            assert_eq!(state.usage("H1").fail_count, failures, "{otp}");
        }
        assert!(check(&mut state, "H1", "969429"));
        assert!(!check(&mut state, "H1", "287082"));
        assert_eq!(state.usage("H1").fail_count, 1);
    }

    #[test]
    fn archived_keys_skip_otps_according_to_their_type() {
        let now = 1_800_000_000;
        for (token_type, expected) in [("hmac", 5 + 3), ("yubikey", 5 + 3 * 256), ("totp", now / 30 + 11)] {
            let mut state = state();
            state.now = UnixMillis::from_seconds(now);
            let enroll = |state: &mut TestState, seed: &str| {
                let (serial, token_type) = (Some("K".to_owned()), Some(token_type.to_owned()));
                let mut init = Init { serial, token_type, ..Init::default() };
                init.seed.provided = Some(seed.repeat(16).as_str().into());
                state.run(&init).unwrap();
                state.usage("K").next_counter
            };
            enroll(&mut state, "a1");
            state.change_usage("K", |usage| usage.next_counter = 5);
            enroll(&mut state, "b2");
            state.run(&restore(3)).unwrap();
            assert_eq!(enroll(&mut state, "a1"), expected, "{token_type}");
            assert_eq!(enroll(&mut state, "c3"), 0, "{token_type}");
            assert_eq!(enroll(&mut state, "a1"), expected, "{token_type} skips only once");
        }
    }

    /// SHA-1 vectors from RFC 6238 appendix B (six digits). 1111111109 and 1111111111 fall in consecutive 30 s steps.
    #[test]
    fn restore_invalidates_past_totp_steps() {
        let mut state = state();
        state.now = UnixMillis::from_seconds(1_111_111_109);
        let before = state.usage("T1").next_counter;
        assert_eq!(before, 0);
        state.run(&restore(0)).unwrap();
        assert!(state.last_audit().success && state.last_audit().info.starts_with("from a backup"));
        assert!(!check(&mut state, "T1", "081804"), "the current time step is used up");
        state.now = UnixMillis::from_seconds(1_111_111_111);
        assert!(check(&mut state, "T1", "050471"), "the next time step is valid");
        assert!(check(&mut state, "H1", "755224"), "a margin of 0 does not change HOTP counters");
    }

    #[test]
    fn restore_invalidates_the_totp_that_a_fast_device_may_have_used() {
        let mut state = state();
        state.now = UnixMillis::from_seconds(1_111_111_109);
        state.run(&restore(1)).unwrap();
        state.now = UnixMillis::from_seconds(1_111_111_111);
        assert!(!check(&mut state, "T1", "050471"));
    }

    #[test]
    fn restore_skips_the_whole_window_only_while_the_drift_is_unknown() {
        let step = 1_111_111_109 / 30;
        for (next_counter, skipped) in [(0, 10), (step - 1, 1)] {
            let mut state = state();
            state.now = UnixMillis::from_seconds(1_111_111_109);
            state.change_usage("T1", |usage| usage.next_counter = next_counter);
            state.run(&restore(1)).unwrap();
            assert_eq!(state.usage("T1").next_counter, step + skipped + 1);
        }
    }

    #[test]
    fn restore_ends_temporary_passwords_unless_nobody_has_logged_in() {
        use crate::decide::directory::user::UserParams;
        use crate::decide::tokens::losttoken::LostToken;
        for (otps_to_skip, works) in [(0, true), (1, false)] {
            let mut state = state();
            let mut init =
                Init { serial: Some("A".to_owned()), user: UserParams::login("alice"), ..Init::default() };
            init.seed.provided = Some("a1".repeat(20).as_str().into());
            state.run(&init).unwrap();
            let lost = LostToken { serial: Some("A".to_owned()), ..LostToken::default() };
            let password = state.run(&lost).unwrap().password;
            state.run(&restore(otps_to_skip)).unwrap();
            assert_eq!(check(&mut state, "lostA", password.expose()), works);
        }
    }

    /// Uses OTPs from two ten-second slots.
    #[test]
    fn restore_invalidates_past_motp_slots() {
        let mut state = TestState::with_users();
        state.run(&Bootstrap::default()).unwrap();
        let mut init = Init {
            serial: Some("M1".to_owned()),
            token_type: Some("motp".to_owned()),
            device_pin: Some("6666".into()),
            ..Init::default()
        };
        init.seed.provided = Some("0123456789abcdef".into());
        state.run(&init).unwrap();
        state.now = UnixMillis::from_seconds(1_296_121_200);
        state.run(&restore(0)).unwrap();
        assert!(!check(&mut state, "M1", "6ed4e4"), "the current time slot is used up");
        state.now = UnixMillis::from_seconds(1_296_121_300);
        assert!(check(&mut state, "M1", "502a59"), "a later time slot is valid");
    }

    /// The three OTPs have counters 256, 512 and 513. The second must be rejected: it is the first OTP after the
    /// YubiKey is plugged in again, so it may have been used since the backup.
    #[test]
    fn yubikey_margin_advances_the_usage_counter() {
        let mut state = TestState::with_users();
        state.run(&Bootstrap::default()).unwrap();
        let mut init = Init {
            serial: Some("Y1".to_owned()),
            token_type: Some("yubikey".to_owned()),
            otplen: Some(32),
            ..Init::default()
        };
        init.seed.provided = Some("9163508031b20d2fbb1868954e041729".into());
        state.run(&init).unwrap();
        assert!(check(&mut state, "Y1", "fcniufvgvjturjgvinhebbbertjnihit"));
        state.run(&restore(1)).unwrap();
        assert!(!check(&mut state, "Y1", "hutbgchjucnjnhlcnfijckbniegbglrt"));
        assert_eq!(state.usage("Y1").fail_count, 0);
        assert!(check(&mut state, "Y1", "vneienejjnedbfnjnnrfhhjudjgghckl"));
    }

    #[test]
    fn token_with_invalid_time_step_is_counted_and_skipped() {
        let mut state = state();
        state.change_token("T1", |token| {
            token.info.insert("timeStep".into(), crate::record::InfoValue::Text("soon".into()));
        });
        let expected =
            RestoreSummary { counters_advanced: 2, unusable_tokens: 1, ..RestoreSummary::default() };
        assert_eq!(state.run(&restore(1)), Ok(expected));
    }

    #[test]
    fn challenges_and_sessions_are_dropped() {
        let mut state = state();
        add_challenge(&mut state, "1", "H1");
        let revocation = RevocationV1 { expires_at: state.now.plus_seconds(60) };
        state.put(Key::Revocation("jti".into()), Record::Revocation(revocation));
        let key = signing_key(&state, &state.keyring).unwrap().unwrap();
        assert_eq!(state.run(&restore(0)).unwrap().dropped, 2);
        assert_ne!(signing_key(&state, &state.keyring).unwrap().unwrap(), key);
        assert!(state.record(&Key::Challenge("1".into())).is_none());
        assert!(state.record(&Key::Revocation("jti".into())).is_none());
    }

    #[test]
    fn api_keys_are_invalidated_but_still_listed() {
        let mut state = state();
        state.caller.administrator = Some(root_admin());
        let create = CreateApiKey {
            name: "robot".to_owned(),
            scope: vec!["admin:read".to_owned()],
            lifetime: Some(3600),
        };
        let key = state.run(&create).unwrap().key;
        let before = state.run(&ListApiKeys).unwrap();
        assert!(VerifiedApiKey::verify(&state, key.expose(), state.now).is_some());
        state.caller.administrator = None;
        assert_eq!(state.run(&restore(0)).unwrap().invalidated_keys, 1);
        assert!(VerifiedApiKey::verify(&state, key.expose(), state.now).is_none());
        state.caller.administrator = Some(root_admin());
        let after = state.run(&ListApiKeys).unwrap();
        let summary = |keys: &[(AdminLogin, Arc<ApiKeyV1>)]| {
            keys.iter()
                .map(|(name, key)| (name.clone(), key.scopes.clone(), key.expires_at))
                .collect::<Vec<_>>()
        };
        assert_eq!(summary(&after), summary(&before));
        assert!(after[0].1.is_invalidated() && !before[0].1.is_invalidated());
    }

    #[test]
    fn rejects_backup_taken_before_bootstrap() {
        let mut state = TestState::with_users();
        let refusal = state.run(&restore(0)).unwrap_err();
        assert!(refusal.to_string().contains("bootstrapping"), "{refusal}");
    }
}
