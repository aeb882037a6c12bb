//! `/gettoken`: which OTPs are shown, to whom, and how many.

use tessera_core::decide::directory::user::UserParams;
use tessera_core::decide::rights::token_selection::Selection;
use tessera_core::decide::tokens::future_otps::{GetOtp, GetOtpReply, GetOtps};
use tessera_core::decision::Refusal;
use tessera_core::secret::SecretText;
use tessera_core::time::UnixMillis;
use tessera_core::token::UpcomingOtps;

use super::cases;
use super::site::{
    HOTP_CODES, Site, TestPolicy, init_request, init_request_with_type, pin_and_otp, policy_with_action,
};
use crate::tokens::RFC_SEED;

fn gettoken_policy(action: &str) -> TestPolicy<'_> {
    policy_with_action(action).name("G").scope("gettoken")
}

fn get_otp(site: &mut Site, serial: &str) -> Result<GetOtpReply, Refusal> {
    site.state.run(&GetOtp { selection: Selection::serial(serial) })
}

fn get_otps(site: &mut Site, serial: &str, count: u32) -> Result<UpcomingOtps, Refusal> {
    let request = GetOtps { serial: Some(serial.to_owned()), count: Some(count) };
    site.state.run(&request).map(|listed| listed.values)
}

fn counters(values: &[(u64, &str)]) -> UpcomingOtps {
    UpcomingOtps::Counters(values.iter().map(|(counter, otp)| (*counter, SecretText::from(*otp))).collect())
}

cases! {
    requires_the_setting_a_policy_and_the_permission(site) {
        let Err(Refusal::Denied(text)) = get_otp(&mut site, "H1") else { panic!("expected an error") };
        assert!(text.to_string().contains("linotpGetotp.active"), "{text}");
        assert!(get_otps(&mut site, "H1", 1).is_err());
        site.state.set("linotpGetotp.active", "True");
        assert_eq!(get_otp(&mut site, "H1"), Ok(GetOtpReply::NotAllowed));
        assert_eq!(get_otps(&mut site, "H1", 5), Ok(counters(&[])));
        site.policy(gettoken_policy("max_count_totp=5, max_count_dpw=5"));
        assert_eq!(get_otp(&mut site, "H1"), Ok(GetOtpReply::NotAllowed), "policy for another type");
        site.policy(gettoken_policy("max_count_hotp=5").realm("r2"));
        assert_eq!(get_otp(&mut site, "H1"), Ok(GetOtpReply::NotAllowed), "policy for another realm");
        site.policy(gettoken_policy("max_count_hotp=5").user("somebody"));
        assert_eq!(get_otp(&mut site, "H1"), Ok(GetOtpReply::NotAllowed), "policy for another administrator");
        site.policy(gettoken_policy("max_count_hotp=5").user("superadmin"));
        assert!(matches!(get_otp(&mut site, "H1"), Ok(GetOtpReply::Otp { .. })));
        site.policy(policy_with_action("enable").name("A").scope("admin"));
        assert!(matches!(get_otp(&mut site, "H1"), Err(Refusal::NotAllowed(_))));
        assert!(matches!(get_otps(&mut site, "H1", 1), Err(Refusal::NotAllowed(_))));
        site.policy(policy_with_action("getotp").name("A").scope("admin"));
        assert!(matches!(get_otp(&mut site, "H1"), Ok(GetOtpReply::Otp { .. })));
    }

    /// Expected values come from RFC 4226 appendix D.
    returns_the_next_otps_without_consuming_them(site) {
        site.state.set("linotpGetotp.active", "True");
        site.policy(gettoken_policy("max_count_hotp=3"));
        site.check("hans", &pin_and_otp(0), true);
        assert_eq!(get_otps(&mut site, "H1", 2), Ok(counters(&[(1, HOTP_CODES[1]), (2, HOTP_CODES[2])])));
        let row = site.state.last_audit();
        assert!(row.success && &*row.serial == "H1" && &*row.action_detail == "2 values", "{row:?}");
        assert_eq!(get_otps(&mut site, "H1", 100), Ok(counters(&[(1, HOTP_CODES[1]), (2, HOTP_CODES[2]), (3, HOTP_CODES[3])])));
        assert_eq!(site.state.usage("H1").next_counter, 1);
        site.check("hans", &pin_and_otp(1), true);
        for count in [None, Some(0)] {
            let request = GetOtps { serial: Some("H1".to_owned()), count };
            assert_eq!(site.state.run(&request).unwrap_err(), Refusal::Invalid("No count specified".into()).about("count"));
        }
        assert_eq!(get_otps(&mut site, "H9", 1), Err(Refusal::UnknownSerial("H9".to_owned())));
    }

    pin_is_returned_only_if_reversible(site) {
        site.state.set("linotpGetotp.active", "True");
        site.policy(gettoken_policy("max_count_hotp=1"));
        let otp_reply = |otp: &str, pin: Option<&str>, pass: &str| {
            Ok(GetOtpReply::Otp { otp: otp.into(), pin: pin.map(SecretText::from), pass: pass.into() })
        };
        assert_eq!(get_otp(&mut site, "H1"), otp_reply(HOTP_CODES[0], None, HOTP_CODES[0]), "only the PIN's hash is stored");
        let mut request = init_request("E1", "geheim", "eva", "");
        request.encrypt_pin = true;
        site.init(&request).unwrap();
        assert_eq!(get_otp(&mut site, "E1"), otp_reply(HOTP_CODES[0], Some("geheim"), &format!("geheim{}", HOTP_CODES[0])));
        site.state.set("PrependPin", "False");
        let of_eva = GetOtp { selection: Selection { user: UserParams::login("eva"), ..Selection::default() } };
        assert_eq!(site.state.run(&of_eva), otp_reply(HOTP_CODES[0], Some("geheim"), &format!("{}geheim", HOTP_CODES[0])));
        site.enroll("E2", "1234", "eva", "");
        assert_eq!(site.state.run(&of_eva), Ok(GetOtpReply::NotUnique(vec!["E1".into(), "E2".into()])));
    }

    /// The listed OTP is the one that would be accepted at login, even if the device's clock has drifted.
    totp_values_account_for_clock_drift(site) {
        site.state.set("linotpGetotp.active", "True");
        site.policy(gettoken_policy("max_count_totp=2"));
        let mut request = init_request_with_type("totp", "T1", "1234", "eva");
        request.otplen = Some(8);
        request.time_shift = Some(60);
        site.init(&request).unwrap();
        // Test vectors from RFC 6238 appendix B (1111111109 and 1111111111). The server clock is a minute behind.
        site.state.now = UnixMillis::from_seconds(1_111_111_109 - 60);
        let Ok(UpcomingOtps::Steps { values, shift, length }) = get_otps(&mut site, "T1", 9) else { panic!() };
        let expected = [(37_037_036, 1_111_111_020, "07081804"), (37_037_037, 1_111_111_050, "14050471")]
            .map(|(step, begins, otp)| (step, UnixMillis::from_seconds(begins), SecretText::from(otp)));
        assert_eq!((values, shift, length), (expected.to_vec(), 60, 30));
        site.check("eva", "123407081804", true);
    }

    /// See `types/dpw.rs` for the source of these values.
    returns_daily_passwords(site) {
        site.state.set("linotpGetotp.active", "True");
        site.policy(gettoken_policy("max_count_dpw=3"));
        let mut request = init_request_with_type("dpw", "W1", "", "eva");
        request.seed.provided = Some("12341234123412341234123412341234".into());
        site.init(&request).unwrap();
        let noon = |day: u64| UnixMillis::parse("%F %H:%M", &format!("2012-05-{day} 12:00")).unwrap();
site.state.now = noon(19);
        let days = [(19, "167074"), (20, "000006"), (21, "325819")]
            .map(|(day, password)| (noon(day), SecretText::from(password)));
        assert_eq!(get_otps(&mut site, "W1", 5), Ok(UpcomingOtps::Days(days.to_vec())));
    }

    other_types_are_refused(site) {
        site.state.set("linotpGetotp.active", "True");
        site.policy(gettoken_policy("max_count_hotp=3, max_count_totp=3, max_count_dpw=3"));
        for (token_type, seed) in [("pw", "geheim"), ("yubikey", "9163508031b20d2fbb1868954e041729"), ("spass", RFC_SEED)] {
            let mut request = init_request("X1", "", "eva", "");
            request.serial = Some(format!("X-{token_type}"));
            request.token_type = Some(token_type.to_owned());
            request.seed.provided = Some(seed.into());
            let serial = site.init(&request).unwrap();
            assert!(matches!(get_otp(&mut site, &serial), Err(Refusal::NotAllowed(_))), "{token_type}");
            assert!(matches!(get_otps(&mut site, &serial, 1), Err(Refusal::NotAllowed(_))), "{token_type}");
        }
    }
}
