//! Tests for administrator permissions.

use tessera_core::context::Request;
use tessera_core::decide::directory::user::UserParams;
use tessera_core::decide::rights::token_selection::Selection;
use tessera_core::decide::system::policy::{DelPolicy, GetPolicy};
use tessera_core::decide::system::settings::{GetConfig, SetConfig};
use tessera_core::decide::tokens::import::{ImportBatch, ImportOutcome};
use tessera_core::decide::tokens::lifecycle::{Assign, Remove, SetActive, SetPin, Unassign};
use tessera_core::decide::tokens::resync::Resync;
use tessera_core::decide::tokens::set_properties::{SetProperties, TokenProperty};
use tessera_core::decide::tokens::show::ShowTokens;
use tessera_core::decide::users::realm::GetRealms;
use tessera_core::decide::users::userlist::UserList;
use tessera_core::decision::Refusal;
use tessera_core::import::format::Format;
use tessera_core::record::Key;
use tessera_core::token::init::CardPins;
use tessera_core::user::RealmName;

use super::cases;
use super::site::{Site, TestPolicy, init_request, init_request_with_type, policy_with_action};
use crate::tokens::read_updates;

const SYSTEM_POLICY: TestPolicy<'static> =
    policy_with_action("*").name("S").scope("system").user("superadmin");

fn admin(action: &str) -> TestPolicy<'_> {
    policy_with_action(action).name("A").scope("admin")
}

impl Site {
    #[track_caller]
    fn assert_permission<R: Request>(&mut self, request: &R, allowed: bool) -> &mut Self {
        match self.state.run(request) {
            Err(Refusal::NotAllowed(text)) => assert!(!allowed, "{text}"),
            Err(other) => assert!(allowed, "{other}"),
            Ok(_) => assert!(allowed, "expected the request to be denied"),
        }
        self
    }
}

fn set_config() -> SetConfig {
    SetConfig::Single { key: "k".into(), value: Some("v".into()), kind: None, description: None }
}

fn enable(name: &str) -> SetActive {
    SetActive { selection: Selection::serial(name), active: true }
}

fn select_by_user(user: &str, realm: &str) -> Selection {
    let user = UserParams { user: user.to_owned(), realm: Some(realm.to_owned()), res_conf: None };
    Selection { user, ..Selection::default() }
}

/// Creates three tokens: H1 belongs to `hans` (realms r1 and r12), M1 belongs to `max` (realms r2 and r12), and U1 has
/// no owner or realm.
fn tokens(site: &mut Site) {
    site.enroll("M1", "1234", "max", "r2");
    site.enroll("U1", "1234", "", "");
}

fn listed_serials(site: &mut Site) -> Vec<String> {
    let page = site.state.run(&ShowTokens::default()).unwrap();
    page.rows.iter().map(|row| row.serial.to_string()).collect()
}

cases! {
    without_policies_administrators_may_do_everything(site) {
        site.as_admin("anybody").assert_permission(&set_config(), true).assert_permission(&GetConfig::default(), true);
        site.assert_permission(&enable("H1"), true).assert_permission(&ShowTokens::default(), true);
    }

    a_system_policy_locks_all_others_out(site) {
        site.as_admin("superadmin").policy(SYSTEM_POLICY);
        site.as_admin("other").assert_permission(&GetPolicy::default(), false).assert_permission(&SYSTEM_POLICY.request(), false);
        site.assert_permission(&set_config(), false).assert_permission(&GetConfig::default(), false).assert_permission(&GetRealms::default(), false);
        site.as_admin("superadmin").assert_permission(&set_config(), true).assert_permission(&GetConfig::default(), true);
        site.state.caller.administrator = None;
        site.assert_permission(&set_config(), false);
    }

    /// Some clients omit optional fields, which must not lock out administrators.
    system_policy_without_a_client_applies_to_all_clients(site) {
        site.policy(policy_with_action("*").name("S").scope("system").user("superadmin").client(""));
        site.with_client("10.1.2.3").policy(policy_with_action("otppin=1")).policy(policy_with_action("otppin=2"));
        site.as_admin("other");
        assert!(site.set(policy_with_action("otppin=1")).is_err());
    }

    read_permission_does_not_grant_write(site) {
        site.as_admin("superadmin").policy(SYSTEM_POLICY);
        site.policy(policy_with_action("read").name("R").scope("system").user("adminR1"));
        site.as_admin("adminR1").assert_permission(&GetPolicy::default(), true).assert_permission(&SYSTEM_POLICY.request(), false);
        site.assert_permission(&DelPolicy { name: Some("R".into()), enforce: true }, false);
    }

    scopes_are_restricted_independently(site) {
        site.policy(policy_with_action("view").name("V").scope("audit").user("admin"));
        site.as_admin("nimda").assert_permission(&set_config(), true);
    }

    read_and_write_can_be_granted_to_different_administrators(site) {
        site.policy(policy_with_action("read, write").name("B").scope("system").user("admin"));
        site.as_admin("admin").policy(policy_with_action("read").name("A").scope("system"));
        site.assert_permission(&set_config(), true);
        site.as_admin("nimda").assert_permission(&set_config(), false).assert_permission(&GetConfig::default(), true);
    }

    permission_applies_only_in_its_time_window(site) {
        site.policy(admin("show"));
        site.policy(admin("enable, disable").name("B").time("! * 0-24 * * * *"));
        let disable = SetActive { selection: Selection::serial("H1"), active: false };
        site.as_admin("admin").assert_permission(&ShowTokens::default(), true).assert_permission(&disable, false);
        site.policy(admin("enable, disable").name("B").time("* 0-24 * * * *;")).assert_permission(&disable, true);
    }

    any_realm_permission_allows_listing_its_tokens(site) {
        tokens(&mut site);
        site.state.change_token("H1", |token| token.realms = vec![RealmName::from("r1")]);
        site.state.change_token("M1", |token| token.realms = vec![RealmName::from("r2")]);
        site.policy(admin("show").realm("r1").user("adminR1"));
        site.policy(admin("initHMAC").name("B").realm("r2").user("adminR1"));
        site.as_admin("adminR1");
        assert_eq!(listed_serials(&mut site), ["H1", "M1"]);
        site.as_admin("other").assert_permission(&ShowTokens::default(), false);
    }

    tokens_outside_the_realms_of_the_policy_are_hidden(site) {
        tokens(&mut site);
        site.policy(admin("*").realm("unspecified_realm"));
        site.as_admin("admin");
        assert!(listed_serials(&mut site).is_empty());
        site.policy(admin("*").realm("unspecified_realm, *"));
        assert_eq!(listed_serials(&mut site), ["H1", "M1", "U1"]);
    }

    all_user_conditions_work_for_administrators(site) {
        let matching = ["admin", "admin@linotp_admins", "LinOTP_local_admins:", "*", "*, !bob", "adm*"];
        let others = ["bob", "admin@r1", "other_admins:", "!admin", "*, !admin", "Admin"];
        for (user, allowed) in [matching.map(|user| (user, true)), others.map(|user| (user, false))].concat() {
            site.state.caller.administrator = None;
            site.state.delete(Key::Policy("S".into()));
            site.policy(SYSTEM_POLICY.user(user)).as_admin("admin").assert_permission(&set_config(), allowed);
        }
    }

    /// Access to a token depends on the token's realms, while access to a user depends on the user's realm.
    permissions_are_limited_to_the_policy_realms(site) {
        tokens(&mut site);
        site.policy(admin("*").realm("r2").user("admin"));
        site.as_admin("admin");
        for (request, allowed) in [
            (enable("M1"), true),
            (enable("H1"), false),
            (enable("U1"), false),
            (enable("NOPE"), false),
            (enable("*"), false),
            (enable("M*"), true),
            (SetActive { selection: select_by_user("max", "r2"), active: true }, true),
            (SetActive { selection: select_by_user("max", "r12"), active: true }, false),
            (SetActive { selection: select_by_user("hans", ""), active: true }, false),
            (SetActive { selection: select_by_user("", "r2"), active: true }, true),
            (SetActive { selection: select_by_user("", ""), active: true }, false),
        ] {
            site.assert_permission(&request, allowed);
        }
        site.policy_unchecked(admin("*").realm("*").user("admin"));
        site.assert_permission(&enable("H1"), true).assert_permission(&enable("U1"), true);
    }

    /// A policy that names the administrator overrides a wildcard policy.
    exact_match_overrides_a_wildcard_policy(site) {
        tokens(&mut site);
        site.policy(admin("enable").realm("*").user("*"));
        site.policy(admin("enable").name("B").realm("r2").user("admin"));
        site.as_admin("admin").assert_permission(&enable("M1"), true).assert_permission(&enable("H1"), false);
        site.as_admin("other").assert_permission(&enable("H1"), true);
    }

    /// Each API call requires its own policy action. An action set to false does not grant permission.
    every_call_is_guarded_by_its_action(site) {
        tokens(&mut site);
        let selection = Selection::serial("H1");
        let otp = || tessera_core::secret::SecretText::from("755224");
        let set = |change: TokenProperty| SetProperties { selection: Selection::serial("H1"), changes: vec![change] };
        let assign = Assign { serials: vec!["U1".into()], user: UserParams::login("eva"), pin: None };
        let remove = Remove { serials: vec!["M1".into()], user: UserParams::default() };
        let unassign = Unassign { serial: Some("H1".into()), pin: None };
        let resync =
            Resync { selection: selection.clone(), otp1: otp(), otp2: otp(), challenges: None };
        let reset = tessera_core::decide::tokens::lifecycle::Reset { selection };
        let disable = SetActive { selection: Selection::serial("H1"), active: false };
        site.as_admin("admin");
        let mut guarded = |action: &str, run: &mut dyn FnMut(&mut Site, bool)| {
            site.policy_unchecked(admin("show"));
            run(&mut site, false);
            site.policy_unchecked(admin(&format!("!{action}, show")));
            run(&mut site, false);
            site.policy_unchecked(admin(action));
            run(&mut site, true);
        };
        guarded("enable", &mut |site, ok| { site.assert_permission(&enable("H1"), ok); });
        guarded("disable", &mut |site, ok| { site.assert_permission(&disable, ok); });
        guarded("reset", &mut |site, ok| { site.assert_permission(&reset, ok); });
        guarded("resync", &mut |site, ok| { site.assert_permission(&resync, ok); });
        guarded("assign", &mut |site, ok| { site.assert_permission(&assign, ok); });
        guarded("setOTPPIN", &mut |site, ok| { site.assert_permission(&set(TokenProperty::Pin(otp())), ok); });
        for change in [TokenProperty::OtpLen(6), TokenProperty::Phone("1".into()), TokenProperty::Description("x".into())] {
            guarded("set", &mut |site, ok| { site.assert_permission(&set(change.clone()), ok); });
        }
        guarded("unassign", &mut |site, ok| { site.assert_permission(&unassign, ok); });
        guarded("remove", &mut |site, ok| { site.assert_permission(&remove, ok); });
        guarded("userlist", &mut |site, ok| { site.assert_permission(&UserList::default(), ok); });
        guarded("initHMAC", &mut |site, ok| { site.assert_permission(&init_request("N1", "", "eva", ""), ok); });
    }

    /// Each type with a device PIN has its own permission.
    device_pins_need_a_type_specific_permission(site) {
        for (serial, token_type) in [("M2", "motp"), ("O2", "ocra2")] {
            let mut request = init_request_with_type(token_type, serial, "1234", "hans");
            request.device_pin = Some("12".into());
            request.seed.provided = Some(if token_type == "motp" { "0123456789abcdef" } else { crate::tokens::SEED }.into());
            site.init(&request).unwrap();
        }
        site.as_admin("admin");
        let set =
            |serial: &str| SetPin { serial: Some(serial.to_owned()), pins: CardPins { user: Some("34".into()), security_officer_pin: None } };
        for (action, motp, ocra) in
            [("setMOTPPIN", true, false), ("setOCRAPIN", false, true), ("set, setOTPPIN", false, false)]
        {
            site.policy_unchecked(admin(action)).assert_permission(&set("M2"), motp).assert_permission(&set("O2"), ocra);
        }
        site.policy_unchecked(admin("setMOTPPIN").realm("r2")).assert_permission(&set("M2"), false);
    }

    assigning_requires_permission_for_both_token_and_user(site) {
        site.enroll("R1", "1234", "", "r1");
        site.enroll("R2", "1234", "", "r2");
        site.policy(admin("assign").realm("r2").user("admin"));
        site.as_admin("admin");
        for (token, user, realm, allowed) in
            [("R1", "max", "r2", false), ("R2", "hans", "r1", false), ("R2", "max", "r2", true)]
        {
            let user = UserParams { user: user.to_owned(), realm: Some(realm.to_owned()), res_conf: None };
            site.assert_permission(&Assign { serials: vec![token.to_owned()], user, pin: None }, allowed);
        }
    }

    /// Permission in one of a token's realms is not enough to remove it from another.
    token_cannot_be_removed_from_a_realm_without_permission(site) {
        site.enroll("R1", "1234", "", "r1");
        site.state.change_token("R1", |token| token.realms.push(RealmName::from("r2")));
        let max = UserParams { user: "max".to_owned(), realm: Some("r2".to_owned()), res_conf: None };
        let assign = Assign { serials: vec!["R1".to_owned()], user: max, pin: None };
        let import = ImportBatch {
            rows: read_updates(Format::OathCsv, "R1,00112233445566778899"),
            realm: Some(RealmName::from("r2")),
            enable: true,
            dry_run: true,
            ..ImportBatch::default()
        };
        site.policy(admin("*").realm("r2").user("admin")).as_admin("admin");
        for (realms, allowed) in [("r2", false), ("r1, r2", true)] {
            site.policy_unchecked(admin("*").realm(realms).user("admin"));
            let report = site.state.run(&import).unwrap();
            assert_eq!(report.rows[0].outcome == ImportOutcome::Replaced, allowed, "{:?}", report.rows);
            site.assert_permission(&init_request("R1", "", "max", "r2"), allowed);
            site.state.change_token("R1", |token| token.realms = vec![RealmName::from("r1"), RealmName::from("r2")]);
            site.assert_permission(&assign, allowed);
        }
    }

    unassigned_token_is_enrolled_into_the_granted_realms(site) {
        site.policy(admin("initETNG").realm("r2, nowhere").user("admin"));
        site.as_admin("admin");
        site.assert_permission(&init_request("N1", "", "eva", ""), false);
        site.assert_permission(&init_request("H1", "", "", ""), false);
        site.assert_permission(&init_request("N1", "", "", ""), true);
        assert_eq!(site.state.token("N1").realms, [RealmName::from("r2")]);
        let mut totp = init_request("N2", "", "max", "r2");
        totp.token_type = Some("totp".into());
        site.assert_permission(&totp, false).assert_permission(&init_request("N2", "", "max", "r2"), true);
        site.policy_unchecked(admin("initHMAC").user("other")).assert_permission(&init_request("N3", "", "", ""), false);
    }
}

impl Site {
    /// Stores a policy, bypassing permission checks.
    #[track_caller]
    fn policy_unchecked(&mut self, policy: TestPolicy<'_>) -> &mut Self {
        let administrator = self.state.caller.administrator.take();
        self.policy(policy);
        self.state.caller.administrator = administrator;
        self
    }
}
