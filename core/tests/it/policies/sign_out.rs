//! Administrators are signed out when their tokens are revoked.

use tessera_core::decide::admins::session::AdminLogin;
use tessera_core::decide::admins::stored_session::{CompleteSession, EndSession, is_live};
use tessera_core::decide::directory::user::UserParams;
use tessera_core::decide::tokens::revocation::user::EndSessions;
use tessera_core::decision::facts::AdminSession;
use tessera_core::record::{FORMAT_LEVEL, IndexKey, Key, PREVIOUS_LEVEL, Record, RevocationV1};
use tessera_core::state::StateRead as _;

use super::cases;
use super::site::Site;

impl Site {
    /// Makes hans and eva administrators.
    fn add_administrators(&mut self) {
        self.state.add_realm("linotp_admins", &["res1"]);
    }

    fn first_step(&mut self, login: &str) -> AdminSession {
        let request = AdminLogin { login: login.to_owned(), password: format!("pw-{login}").as_str().into() };
        self.state.now = self.state.now.plus_seconds(1);
        self.state.run(&request).unwrap().unwrap().session
    }

    fn complete(&mut self, session: &AdminSession) -> bool {
        let expires_at = self.state.now.plus_seconds(86_400);
        self.state.run(&CompleteSession { session: session.clone(), expires_at }).unwrap()
    }

    fn admin_session(&mut self, login: &str) -> AdminSession {
        let session = self.first_step(login);
        assert!(self.complete(&session));
        session
    }

    fn are_signed_out<const N: usize>(&self, sessions: [&AdminSession; N]) -> [bool; N] {
        sessions.map(|session| !is_live(&self.state, session))
    }

    /// Returns whether the reply names an administrator's session.
    fn end_sessions_as(&mut self, session: Option<&AdminSession>, login: &str) -> bool {
        self.state.caller.session = session.cloned();
        self.state.now = self.state.now.plus_seconds(1);
        let user = UserParams::login(&format!("{login}@linotp_admins"));
        self.state.run(&EndSessions { user }).unwrap().administrator
    }

    fn set_level(&mut self, level: u32) {
        self.state.put(Key::FormatLevel, Record::FormatLevel(level));
    }

    /// Returns a session as the previous release issues it.
    fn unstored_session(&mut self, login: &str, id: &str) -> AdminSession {
        AdminSession { id: id.to_owned(), ..self.first_step(login) }
    }
}

cases! {
    revocation_ends_only_earlier_sessions(site) {
        site.add_administrators();
        let (hans, eva) = (site.admin_session("hans"), site.admin_session("eva"));
        site.set_active("H1", false);
        let later = site.admin_session("hans");
        assert_eq!(site.are_signed_out([&hans, &eva, &later]), [true, false, false]);
        assert!(site.end_sessions_as(None, "hans"));
        assert_eq!(site.are_signed_out([&hans, &eva, &later]), [true, false, true]);
        assert!(!site.end_sessions_as(None, "hans"));
    }

    revocation_ends_a_sign_in_in_progress(site) {
        site.add_administrators();
        let started = site.first_step("hans");
        site.set_active("H1", false);
        assert!(!site.complete(&started));
        assert_eq!(site.are_signed_out([&started]), [true]);
    }

    sign_out_spares_only_the_requesting_session(site) {
        site.add_administrators();
        let (own, other) = (site.admin_session("hans"), site.admin_session("hans"));
        site.state.caller.session = Some(own.clone());
        site.set_active("H1", false);
        site.end_sessions_as(Some(&own), "hans");
        assert_eq!(site.are_signed_out([&own, &other]), [false, true]);
        let eva = site.admin_session("eva");
        site.end_sessions_as(Some(&eva), "hans");
        assert_eq!(site.are_signed_out([&own, &eva]), [true, false]);
        // Simulate a request that was authenticated just before the sign-out.
        site.end_sessions_as(Some(&own), "hans");
        assert_eq!(site.are_signed_out([&own]), [true]);
    }

    only_complete_sign_ins_displace_a_session(site) {
        site.add_administrators();
        let (oldest, second) = (site.admin_session("hans"), site.admin_session("hans"));
        for _ in 0..1001 {
            site.first_step("hans");
        }
        assert_eq!(site.state.index_len(&IndexKey::SessionsOfOwner(oldest.owner.clone())), 1002);
        for _ in 0..999 {
            site.admin_session("hans");
        }
        assert_eq!(site.are_signed_out([&oldest, &second]), [true, false]);
    }

    the_previous_release_s_sessions_work_until_the_level_rises(site) {
        site.add_administrators();
        site.set_level(PREVIOUS_LEVEL);
        let [own, other, left] = ["1", "2", "3"].map(|id| site.unstored_session("hans", id));
        let (stored, ended_there) = (site.admin_session("eva"), site.admin_session("eva"));
        let revocation = Record::Revocation(RevocationV1 { expires_at: site.state.now.plus_seconds(60) });
        site.state.put(Key::Revocation(ended_there.id.as_str().into()), revocation);
        site.state.run(&EndSession(left.id.clone())).unwrap();
        assert_eq!(site.are_signed_out([&own, &other, &left]), [false, false, true]);
        site.end_sessions_as(Some(&own), "hans");
        assert_eq!(site.are_signed_out([&own, &other]), [false, true]);
        site.set_level(FORMAT_LEVEL);
        assert_eq!(site.are_signed_out([&own, &stored, &ended_there]), [true, false, true]);
    }

    a_sign_out_under_a_clock_that_was_ahead_locks_nobody_out(site) {
        site.add_administrators();
        site.set_level(PREVIOUS_LEVEL);
        let now = site.state.now;
        site.state.now = now.plus_seconds(86_400);
        site.end_sessions_as(None, "hans");
        site.state.now = now;
        let first = site.admin_session("hans");
        site.end_sessions_as(None, "hans");
        assert_eq!(site.are_signed_out([&first]), [true]);
        site.set_level(FORMAT_LEVEL);
        let second = site.admin_session("hans");
        assert_eq!(site.are_signed_out([&first, &second]), [true, false]);
    }

    a_bulk_change_during_an_upgrade_signs_a_whole_resolver_out(site) {
        site.add_administrators();
        site.set_level(PREVIOUS_LEVEL);
        let (own, eva) = (site.unstored_session("hans", "1"), site.unstored_session("eva", "2"));
        let token = site.state.token("H1");
        for number in 0..1001 {
            let serial = format!("B{number}");
            site.state.put(Key::Token(serial.as_str().into()), Record::Token(token.clone()));
            site.state.change_token(&serial, |token| token.owner.as_mut().unwrap().user_id = serial.as_str().into());
        }
        site.state.caller.session = Some(own.clone());
        site.set_active("B*", false);
        assert_eq!(site.are_signed_out([&own, &eva]), [false, true]);
    }
}
