//! The legitimate user, who confirms only their own logins. Their clients may request a result more than once.

use tessera_core::decide::challenge::ChallengeReply;

use super::oidc::SESSION_KINDS;
use super::world::{REALMS, World};
use crate::policies::guards::*;
use crate::policies::site::{HOTP_CODES, request};

/// A login that awaits the owner's response.
#[derive(Clone)]
enum PendingLogin {
    Login(EntryPoint, Box<Check>, ChallengeReply),
    Session(SessionCredential, ChallengeReply),
}

#[derive(Default)]
pub(super) struct Owner {
    pending: Option<PendingLogin>,
    /// The counter of the owner's key fob.
    counter: usize,
    confirmations: usize,
    successes: usize,
}

impl Owner {
    pub(super) fn act(&mut self, world: &mut World) {
        match (world.random_below(9), self.pending.clone()) {
            (0, _) => self.sign_in(world),
            (1, _) => self.admin_sign_in(world),
            (8, _) if world.tokens.contains(&"H1") => self.log_in_with_code(world),
            (2, _) | (_, None) => self.log_in(world),
            (3..6, Some(PendingLogin::Login(.., challenge) | PendingLogin::Session(_, challenge))) => {
                if world.site.approve_push(challenge.tokens()) {
                    self.confirmations += 1;
                    world.success_kinds.insert("the owner taps".to_owned());
                    world.log(format!("owner taps for {}", challenge.transaction_id()));
                }
            }
            (_, Some(waiting)) => self.continue_login(world, waiting),
        }
    }

    fn log_in(&mut self, world: &mut World) {
        let entry = world.pick(&LOGIN_ENTRY_POINTS);
        let method = world.pick(&[None, None, Some("push"), Some("sms")]);
        let pass = method.map_or(world.secret.to_owned(), |method| {
            world.combine_password_and_answer(world.secret, method)
        });
        let check = world.with_random_source(request(&format!("hans@{}", world.home_realm), &pass));
        let verdict = world.site.log_in_at(entry, check.clone());
        world.log(format!(
            "owner logs in at {entry:?}: {:?}",
            verdict.challenge.as_ref().map(ChallengeReply::transaction_id)
        ));
        self.pending =
            verdict.challenge.map(|challenge| PendingLogin::Login(entry, Box::new(check), challenge));
    }

    /// Submits the same code twice, once via CHAP and once as a separate challenge response, in either order.
    fn log_in_with_code(&mut self, world: &mut World) {
        let (user, code) = (format!("hans@{}", world.home_realm), self.next_code());
        for uses_chap in world.pick(&[[true, false], [false, true]]) {
            let (accepted, form) = if uses_chap {
                (world.site.log_in_with_chap(&user, &[world.secret, code].concat()), "CHAP")
            } else {
                let check = request(&user, &world.combine_password_and_answer(world.secret, code));
                let verdict = world.site.log_in_at(EntryPoint::Radius, check);
                (verdict.accepted() && verdict.token.is_some(), "a separate OTP")
            };
            world.success_kinds.extend(accepted.then(|| format!("the owner logs in with {form}")));
            self.record_outcome(world, accepted, EntryPoint::Radius);
        }
    }

    fn sign_in(&mut self, world: &mut World) {
        let kind = world.pick(&SESSION_KINDS);
        let Some((mut session, _)) = world.start_sign_in(kind, world.home_realm, "", false) else {
            return;
        };
        let serial = world.pick(&world.tokens.clone());
        let challenge =
            world.step(&mut session, world.home_realm, VerifyStep::Challenge, Some(serial), None).prompt;
        world.log(format!("owner asks for {serial} at {kind:?}"));
        self.pending = challenge
            .and_then(|challenge| challenge.challenge)
            .map(|challenge| PendingLogin::Session(session, challenge));
    }

    fn admin_sign_in(&mut self, world: &mut World) {
        if world.tokens.contains(&"H1") {
            let step = world.site.admin_sign_in("res1", &format!("{PIN}{}", self.next_code()));
            self.record_outcome(world, matches!(step, SecondFactorResult::Accepted(..)), EntryPoint::Admin);
        }
    }

    /// Enters a code or collects the push result, then repeats the request.
    fn continue_login(&mut self, world: &mut World, mut pending: PendingLogin) {
        let (PendingLogin::Login(.., challenge) | PendingLogin::Session(_, challenge)) = &pending;
        let input = match world.pick(challenge.tokens()).serial.as_str() {
            "H1" => self.next_code().to_owned(),
            "S1" => {
                self.confirmations += 1;
                world.site.received_code()
            }
            _ => String::new(),
        };
        for _ in 0..2 {
            match &mut pending {
                PendingLogin::Login(entry, first, challenge) => {
                    let transaction_id = Some(challenge.transaction_id().to_string());
                    let check =
                        Check { pass: Some(input.as_str().into()), transaction_id, ..Check::clone(first) };
                    let verdict = world.site.log_in_at(*entry, check);
                    // A `setrealm` policy may have redirected the login to a realm that does not require a token.
                    let used_token = !world.waived_realms.contains(&&*world.site.state.last_audit().realm);
                    self.record_outcome(world, verdict.accepted() && used_token, *entry);
                }
                PendingLogin::Session(session, challenge) => {
                    let step = if input.is_empty() {
                        VerifyStep::CollectPhoneResponse
                    } else {
                        VerifyStep::Answer(input.as_str().into())
                    };
                    let outcome = world.step(
                        session,
                        world.home_realm,
                        step,
                        None,
                        Some(challenge.transaction_id().as_str()),
                    );
                    let entry = match session.kind {
                        SessionKind::Portal | SessionKind::Link | SessionKind::Setup => EntryPoint::Portal,
                        SessionKind::Admin => EntryPoint::Admin,
                        SessionKind::Userservice => EntryPoint::Userservice,
                        SessionKind::Oidc => EntryPoint::Oidc,
                    };
                    let realm = world.pick(&REALMS);
                    if world.yields_code(session, realm) {
                        world.require(
                            entry == EntryPoint::Oidc && realm == world.home_realm,
                            "a foreign session yields a code",
                        );
                        world.success_kinds.insert("the owner uses single sign-on".to_owned());
                    }
                    self.record_outcome(world, outcome.accepted, entry);
                }
            }
        }
    }

    /// Returns the key fob's next code, repeating the last one once the known codes run out.
    fn next_code(&mut self) -> &'static str {
        if self.counter < HOTP_CODES.len() {
            self.counter += 1;
            self.confirmations += 1;
        }
        HOTP_CODES[self.counter - 1]
    }

    fn record_outcome(&mut self, world: &mut World, is_success: bool, entry: EntryPoint) {
        world.log(format!("owner continues at {entry:?}: {is_success}"));
        if is_success {
            self.successes += 1;
            world.success_kinds.insert(format!("the owner signs in at {entry:?}"));
        }
        world.require(self.successes <= self.confirmations, "more successes than confirmations");
    }
}
