//! Routes the steps of a sign-in by the kind of session. Each realm has an OIDC application of the same name.

use tessera_core::decide::oidc::sign_in::{InSignIn, OidcSignIn};

use super::world::World;
use crate::policies::guards::single_sign_on::{authorize, browser_request, has_code};
use crate::policies::guards::*;

pub(super) const SESSION_KINDS: [SessionKind; 3] =
    [SessionKind::Portal, SessionKind::Userservice, SessionKind::Oidc];

impl World {
    pub(super) fn start_sign_in(
        &mut self,
        kind: SessionKind,
        realm: &str,
        otp: &str,
        single_step: bool,
    ) -> Option<(SessionCredential, SessionStage)> {
        let login = format!("hans@{realm}");
        if kind != SessionKind::Oidc {
            return self.site.start_sign_in(kind, &login, otp, single_step);
        }
        let fields = SignInFields { login, realm: None, password: PASSWORD.into(), otp: otp.into() };
        let credentials =
            if single_step { Credentials::SingleStep(fields) } else { Credentials::Password(fields) };
        let progress =
            self.site.state.run(&OidcSignIn(browser_request(realm, None), credentials)).ok()?.ok()?;
        self.require(!has_code(progress.exit.as_ref()), "the first step yields a code");
        Some((SessionCredential { kind, secret: progress.session?.secret }, SessionStage::Password))
    }

    pub(super) fn step(
        &mut self,
        session: &mut SessionCredential,
        realm: &str,
        step: VerifyStep,
        serial: Option<&str>,
        transaction: Option<&str>,
    ) -> VerifyOutcome {
        if session.kind != SessionKind::Oidc {
            return self.site.step(session, step, serial, transaction);
        }
        let verify = VerifyFactor::new(VerifyPurpose::SignIn, step, serial.map(str::to_owned));
        let verify = VerifyFactor { transaction: transaction.map(str::to_owned), ..verify };
        let request = InSignIn(browser_request(realm, Some(session.secret.clone())), verify);
        let (outcome, progress) = self.site.state.run(&request).unwrap_or_default();
        self.require(
            outcome.accepted == has_code(progress.exit.as_ref()),
            "the code and the outcome disagree",
        );
        if let Some(issued) = progress.session {
            session.secret = issued.secret;
        }
        outcome
    }

    /// Presents a session of any kind as the cookie for single sign-on.
    pub(super) fn yields_code(&mut self, session: &SessionCredential, realm: &str) -> bool {
        let request = authorize(browser_request(realm, Some(session.secret.clone())));
        self.site.state.run(&request).is_ok_and(|reply| has_code(reply.as_ref().err()))
    }
}
