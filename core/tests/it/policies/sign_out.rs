//! Administrators are signed out when their tokens are revoked.

use tessera_core::decide::admins::end_all_sessions::is_signed_out;
use tessera_core::decide::admins::session::AdminLogin;
use tessera_core::decide::directory::user::UserParams;
use tessera_core::decide::tokens::revocation::user::EndSessions;
use tessera_core::decision::facts::AdminSession;
use tessera_core::record::{Key, Record};
use tessera_core::state::StateRead as _;
use tessera_core::time::UnixMillis;
use tessera_core::user::Owner;

use super::cases;
use super::site::Site;

impl Site {
    /// Makes hans and eva administrators.
    fn add_administrators(&mut self) {
        self.state.add_realm("linotp_admins", &["res1"]);
    }

    fn admin_session(&mut self, login: &str, id: &str) -> AdminSession {
        let request = AdminLogin { login: login.to_owned(), password: format!("pw-{login}").as_str().into() };
        let signed_in = self.state.run(&request).unwrap().unwrap();
        let owner = Owner { resolver: signed_in.administrator.resolver, user_id: signed_in.user_id };
        AdminSession { id: id.to_owned(), owner, started_at: signed_in.at, token: None }
    }

    fn are_signed_out<const N: usize>(&self, sessions: [&AdminSession; N]) -> [bool; N] {
        sessions.map(|session| is_signed_out(&self.state, session))
    }

    fn end_sessions_as(&mut self, session: Option<&AdminSession>, login: &str) {
        self.state.caller.session = session.cloned();
        let user = UserParams::login(&format!("{login}@linotp_admins"));
        assert!(self.state.run(&EndSessions { user }).unwrap().administrator);
    }
}

cases! {
    revocation_ends_only_earlier_sessions(site) {
        site.add_administrators();
        let (hans, eva) = (site.admin_session("hans", "1"), site.admin_session("eva", "2"));
        site.set_active("H1", false);
        // The next sign-in goes to a node whose clock is behind.
        site.state.now = UnixMillis(site.state.now.0 - 2000);
        let later = site.admin_session("hans", "3");
        assert_eq!(site.are_signed_out([&hans, &eva, &later]), [true, false, false]);
        site.end_sessions_as(None, "hans");
        assert_eq!(site.are_signed_out([&hans, &eva, &later]), [true, false, true]);
    }

    sign_out_spares_only_the_requesting_session(site) {
        site.add_administrators();
        let (own, other) = (site.admin_session("hans", "1"), site.admin_session("hans", "2"));
        site.state.caller.session = Some(own.clone());
        site.set_active("H1", false);
        site.end_sessions_as(Some(&own), "hans");
        assert_eq!(site.are_signed_out([&own, &other]), [false, true]);
        let eva = site.admin_session("eva", "3");
        site.end_sessions_as(Some(&eva), "hans");
        assert_eq!(site.are_signed_out([&own, &eva]), [true, false]);
        // Simulate a request that was authenticated just before the sign-out.
        site.end_sessions_as(Some(&own), "hans");
        assert_eq!(site.are_signed_out([&own]), [true]);
    }

    bulk_change_uses_a_resolver_wide_sign_out(site) {
        site.add_administrators();
        let (own, eva) = (site.admin_session("hans", "1"), site.admin_session("eva", "2"));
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

    nothing_is_stored_for_regular_users(site) {
        let key = Key::SignedOut(site.state.token("H1").owner.as_ref().unwrap().key_text());
        site.set_active("H1", false);
        assert!(site.state.record(&key).is_none());
        site.add_administrators();
        site.set_active("H1", false);
        assert!(site.state.record(&key).is_some());
    }
}
