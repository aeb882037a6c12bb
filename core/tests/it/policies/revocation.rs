//! Revoking a token or blocking a user ends the sessions, links and enrollments of the owner.

use tessera_core::decide::directory::user::UserParams;
use tessera_core::decide::rights::token_selection::Selection;
use tessera_core::decide::selfservice::account::ShowAccount;
use tessera_core::decide::selfservice::change_token::{Change, ChangeToken};
use tessera_core::decide::selfservice::session::SessionCredential;
use tessera_core::decide::stored::sessions::SessionKind;
use tessera_core::decide::tokens::enrollment_link::Invite;
use tessera_core::decide::tokens::lifecycle::{Assign, Remove, Reset, SetActive, Unassign};
use tessera_core::decide::tokens::losttoken::LostToken;
use tessera_core::decide::tokens::revocation::user::EndSessions;
use tessera_core::decide::tokens::token_realm::SetTokenRealms;
use tessera_core::decide::tokens::unpair::Unpair;
use tessera_core::decision::Refusal;
use tessera_core::record::{IndexKey, InfoValue, Key, TokenType};
use tessera_core::state::txn::{Dependency, Outcome};
use tessera_core::token::init::Init;

use super::cases;
use super::site::{HOTP_CODES, Site, init_request, pin_and_otp, policy_with_action, request};
use crate::tokens::{RFC_SEED, init};

impl Site {
    pub(super) fn enable_portal(&mut self) {
        self.allow("enrollTOTP, verify, disable, enable, delete");
        self.state.set("selfservice.url", "https://otp.example.org");
    }

    pub(super) fn is_valid_session(&mut self, session: &SessionCredential) -> bool {
        match self.run_action(session, ShowAccount) {
            Ok(_) => true,
            Err(Refusal::NoSession) => false,
            Err(other) => panic!("{other}"),
        }
    }

    /// Creates a helpdesk enrollment link. Returns it with the token's serial.
    pub(super) fn create_enrollment_link(&mut self, login: &str) -> (SessionCredential, String) {
        let token = Init { user: UserParams::login(login), ..Init::default() };
        let invitation = self.state.run(&Invite { token, send_email: false }).unwrap();
        let secret = invitation.link.expose().split_once("key=").unwrap().1.into();
        (SessionCredential { kind: SessionKind::Link, secret }, invitation.serial.to_string())
    }

    pub(super) fn set_active(&mut self, serial: &str, active: bool) {
        self.state.run(&SetActive { selection: Selection::serial(serial), active }).unwrap();
    }

    /// Disables H1 by editing the state directly, which does not trigger session revocation.
    fn with_h1_disabled(&mut self) -> &mut Self {
        self.state.change_token("H1", |token| token.active = false);
        self
    }

    fn block_user(&mut self, login: &str) {
        let selection = Selection { user: UserParams::login(login), ..Selection::default() };
        self.state.run(&SetActive { selection, active: false }).unwrap();
    }

    pub(super) fn remove(&mut self, serial: &str) {
        self.state.run(&Remove { serials: vec![serial.to_owned()], ..Remove::default() }).unwrap();
    }

    fn report_lost(&mut self, serial: &str) {
        self.state.run(&LostToken { serial: Some(serial.to_owned()), ..LostToken::default() }).unwrap();
    }

    fn move_to_realms(&mut self, realms: &str) {
        self.state
            .run(&SetTokenRealms { serial: Some("H1".to_owned()), realms: Some(realms.to_owned()) })
            .unwrap();
    }

    /// Converts a token into a push token with the given pairing state.
    fn make_push_token(&mut self, serial: &str, state: &str) {
        self.state.change_token(serial, |token| {
            (token.token_type, token.active) = (TokenType::Push, state == "active");
            token.info.insert("state".into(), InfoValue::Text(state.into()));
        });
    }
}

/// A test case: a change to the token of user `hans`, and whether that user's sessions stay valid afterwards.
type Case = (&'static str, fn(&mut Site), bool);

const CHANGES: [Case; 16] = [
    ("disabled", |site| site.set_active("H1", false), false),
    ("disabled by a wildcard", |site| site.set_active("H*", false), false),
    ("removed", |site| site.remove("H1"), false),
    ("lost", |site| site.report_lost("H1"), false),
    (
        "unassigned",
        |site| site.state.run(&Unassign { serial: Some("H1".to_owned()), pin: None }).unwrap(),
        false,
    ),
    (
        "reassigned",
        |site| {
            let assign = Assign { serials: vec!["H1".to_owned()], user: UserParams::login("eva"), pin: None };
            site.state.run(&assign).unwrap();
        },
        false,
    ),
    ("moved", |site| site.move_to_realms("r12"), false),
    (
        "new seed",
        |site| drop(site.init(&init("H1", &RFC_SEED.replace('3', "4"), "1234", "hans")).unwrap()),
        false,
    ),
    (
        "unpaired",
        |site| {
            site.make_push_token("H1", "active");
            site.state.run(&Unpair { selection: Selection::serial("H1") }).unwrap();
        },
        false,
    ),
    ("lost while disabled", |site| site.with_h1_disabled().report_lost("H1"), false),
    ("disabled again", |site| site.with_h1_disabled().set_active("H1", false), false),
    ("removed while disabled", |site| site.with_h1_disabled().remove("H1"), true),
    ("one more realm", |site| site.move_to_realms("r1,r12"), true),
    ("the same seed, sealed again", |site| site.enroll("H1", "5678", "hans", ""), true),
    ("unlocked", |site| drop(site.state.run(&Reset { selection: Selection::serial("H1") }).unwrap()), true),
    ("a second token", |site| site.enroll("H2", "1234", "hans", ""), true),
];

#[test]
fn revoking_a_token_ends_the_sessions_of_its_owner_only() {
    for (name, change, survives) in CHANGES {
        let mut site = Site::new();
        site.enable_portal();
        let sessions = [SessionKind::Portal, SessionKind::Userservice].map(|kind| site.sign_in(kind, "hans"));
        let (other, (link, _)) =
            (site.sign_in(SessionKind::Portal, "eva"), site.create_enrollment_link("hans"));
        change(&mut site);
        assert_eq!(sessions.map(|session| site.is_valid_session(&session)), [survives; 2], "{name}");
        assert!(site.is_valid_session(&other), "{name}");
        // The help desk's link may be for the replacement, but a lost phone may hold it.
        assert_eq!(site.is_valid_session(&link), !name.starts_with("lost"), "{name}");
    }
}

#[test]
fn a_second_report_of_a_loss_keeps_the_link_for_the_replacement() {
    let mut site = Site::new();
    site.enable_portal();
    let (_, withdrawn) = site.create_enrollment_link("hans");
    site.report_lost("H1");
    assert!(site.state.last_audit().info.contains(&format!("invitation withdrawn: {withdrawn}")));
    let (link, _) = site.create_enrollment_link("hans");
    site.report_lost("H1");
    assert!(site.is_valid_session(&link));
}

#[test]
fn blocking_a_user_without_tokens_ends_sessions_links_and_enrollments() {
    let remove = |site: &mut Site| {
        site.state.run(&Remove { user: UserParams::login("eva"), ..Remove::default() }).unwrap();
    };
    let blocks: [fn(&mut Site); 2] = [|site| site.block_user("eva"), remove];
    for block in blocks {
        let mut site = Site::new();
        site.enable_portal();
        let (session, other) =
            (site.sign_in(SessionKind::Portal, "eva"), site.sign_in(SessionKind::Portal, "hans"));
        block(&mut site);
        assert!(site.state.last_audit().success);
        assert!(!site.is_valid_session(&session));

        let (link, prepared) = site.create_enrollment_link("eva");
        let session = site.sign_in(SessionKind::Portal, "eva");
        let pending = site.begin(&session, "totp", None).unwrap();
        block(&mut site);
        assert!(
            !site.is_valid_session(&session)
                && !site.is_valid_session(&link)
                && site.is_valid_session(&other)
        );
        assert!(!site.token_exists(&prepared) && !site.token_exists(pending.serial.as_str()));
    }
}

cases! {
    session_that_makes_the_change_survives(site) {
        site.enable_portal();
        let own = site.verified_session();
        for (change, ends_others) in [(Change::Disable, true), (Change::Enable, false), (Change::Delete, true)] {
            let other = site.sign_in(SessionKind::Userservice, "hans");
            assert!(site.run_action(&own, ChangeToken { serial: Some("H1".to_owned()), change }).unwrap());
            assert_eq!((site.is_valid_session(&own), site.is_valid_session(&other)), (true, !ends_others));
        }
    }

    pending_token_of_an_ended_session_is_removed(site) {
        site.enable_portal();
        let thief = site.verified_session();
        let pending = site.begin(&thief, "totp", None).unwrap();
        site.report_lost("H1");
        assert!(!site.token_exists(pending.serial.as_str()));
    }

    revoking_a_pending_token_ends_its_link_but_not_sessions(site) {
        site.enable_portal();
        let session = site.sign_in(SessionKind::Portal, "hans");
        let ends: [fn(&mut Site, &str); 3] = [|site, serial| site.set_active(serial, false), Site::report_lost, Site::remove];
        for end in ends {
            let (link, serial) = site.create_enrollment_link("hans");
            assert!(site.is_valid_session(&link));
            end(&mut site, &serial);
            assert!(!site.is_valid_session(&link) && site.is_valid_session(&session));
        }
    }

    blocking_stops_a_pairing_that_is_under_way(site) {
        site.make_push_token("H1", "pairing_response_received");
        assert!(site.state.token("H1").is_usable());
        site.block_user("hans");
        assert!(!site.state.token("H1").is_usable());
        let state = |site: &Site| site.state.token("H1").info["state"].clone();
        assert_ne!(state(&site), InfoValue::Text("unpaired".into()), "no phone can pair");
        site.set_active("H1", true);
        assert_eq!(state(&site), InfoValue::Text("unpaired".into()));
    }

    revoking_the_target_signs_out_the_forward_token_owner(site) {
        site.enable_portal();
        site.enroll("H2", "1234", "hans", "");
        let forward = Init { token_type: Some("forward".to_owned()), forward_serial: Some("H1".to_owned()), ..init_request("F1", "1", "eva", "") };
        site.init(&forward).unwrap();
        let session = site.sign_in(SessionKind::Portal, "eva");
        site.remove("H2");
        assert!(site.is_valid_session(&session));
        site.remove("H1");
        assert!(!site.is_valid_session(&session));
    }

    sign_out_covers_other_resolvers_but_not_other_users_with_the_same_id(site) {
        site.enable_portal();
        site.enroll("H2", "1234", "eva", "");
        site.add_user("res2", "hans", &[]);
        site.state.add_user("res2", "zoe", "id-eva");
        site.state.directory.last_mut().unwrap().password = "pw-zoe".to_owned();
        let [hans, zoe] = ["hans@r12", "zoe@r12"].map(|login| {
            let password = format!("pw-{login}");
            let name = login.split_once('@').unwrap().0;
            let users = site.state.directory.iter_mut().filter(|user| user.entry.login == name);
            users.for_each(|user| user.password.clone_from(&password));
            site.sign_in(SessionKind::Portal, login)
        });
        site.set_active("H*", false);
        assert!(!site.is_valid_session(&hans) && site.is_valid_session(&zoe));
    }

    concurrent_sign_in_conflicts_with_revocation(site) {
        site.enable_portal();
        let decided = site.state.decide(&SetActive { selection: Selection::serial("H1"), active: false });
        site.sign_in(SessionKind::Portal, "hans");
        assert!(matches!(site.state.apply(decided.txn), Outcome::Conflict(..)));
    }

    a_login_does_not_read_sessions(site) {
        site.enable_portal();
        let decided = site.state.decide(&request("hans", &pin_and_otp(0)));
        assert!(decided.reply.unwrap().accepted());
        assert!(!decided.txn.expects.iter().any(|read| matches!(
            read.dependency,
            Dependency::Index(IndexKey::SessionsOfOwner(_)) | Dependency::Record(Key::SignedOut(_))
        )));
    }

    revoked_cached_logins_stay_invalid(site) {
        site.enable_portal();
        site.policy(policy_with_action("auth_cache=1h"));
        let [first, second] = [HOTP_CODES[0], HOTP_CODES[1]].map(|otp| format!("1234{otp}"));
        site.check("hans", &first, true).check("hans", &first, true);
        site.set_active("H1", false);
        site.set_active("H1", true);
        site.check("hans", &first, false).check("hans", &second, true).check("hans", &second, true);
        site.state.run(&EndSessions { user: UserParams::login("hans") }).unwrap();
        site.check("hans", &second, false);
    }

    ending_sessions_requires_realm_permission_and_keeps_tokens(site) {
        site.enable_portal();
        let [hans, eva] = ["hans", "eva"].map(|login| site.sign_in(SessionKind::Portal, login));
        let (link, _) = site.create_enrollment_link("hans");
        let end = |user: &str| EndSessions { user: UserParams::login(user) };
        site.policy(policy_with_action("disable").scope("admin").user("desk").realm("r1"));
        site.policy(policy_with_action("reset").name("other").scope("admin").user("clerk").realm("r1"));
        for (administrator, user) in [("clerk", "hans"), ("desk", "hans@r12"), ("desk", "nobody@r2")] {
            let refusal = site.as_admin(administrator).state.run(&end(user)).unwrap_err();
            assert!(matches!(refusal, Refusal::NotAllowed(_)), "{administrator} {user}: {refusal}");
        }
        assert!(site.is_valid_session(&hans));
        assert_eq!(site.state.run(&end("nobody")), Err(Refusal::UnknownUser("nobody".to_owned())));
        assert_eq!(site.state.run(&end("hans")).unwrap().sessions, 1);
        let row = site.state.last_audit();
        assert_eq!((row.success, &*row.user, &*row.info), (true, "hans", "sessions ended: 1"));
        assert!(!site.is_valid_session(&hans) && site.is_valid_session(&eva) && site.is_valid_session(&link));
        site.check("hans", &pin_and_otp(0), true);
    }
}
