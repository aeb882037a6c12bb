//! Simulates an attacker who collects transaction IDs, sessions and seeds, and tries them at every entry point.

use tessera_core::decide::selfservice::change_token::{Change, ChangeToken};
use tessera_core::decision::facts::RemoteReply;

use super::oidc::SESSION_KINDS;
use super::world::{REALMS, SAME_NAME_USER_PIN, World};
use crate::policies::guards::applications::application;
use crate::policies::guards::*;
use crate::policies::migration::FORWARD_AND_LEARN;
use crate::policies::site::{answer, request};
use crate::tokens::OTPS;

#[derive(Default)]
pub(super) struct Thief {
    /// Transactions, each with the entry point and the request that opened it.
    transactions: Vec<(String, EntryPoint, Check)>,
    sessions: Vec<(SessionCredential, &'static str)>,
    seeds: Vec<String>,
    /// The HOTP counter of the thief's own account, which is also named hans.
    counter: usize,
}

impl Thief {
    pub(super) fn act(&mut self, world: &mut World) {
        match world.random_below(14) {
            0..3 => self.begin(world),
            3..7 if !self.transactions.is_empty() => self.continue_login(world),
            7 | 8 if !self.sessions.is_empty() => self.use_session(world),
            9 => self.admin_sign_in(world),
            10 => self.use_same_name_account(world),
            11 => self.log_in_with_chap(world),
            12 => self.log_in_while_forwarded(world),
            _ => self.sign_in(world),
        }
    }

    /// Picks a random credential from those known to the thief.
    fn guess(&self, world: &mut World) -> String {
        match self.seeds.last().filter(|_| world.random_below(2) == 0) {
            Some(seed) => format!("{}{}", world.pick(&["", PASSWORD]), world.site.code(seed)),
            None => world.pick(&["", "", "x", PIN, PASSWORD]).to_owned(),
        }
    }

    fn begin(&mut self, world: &mut World) {
        let realm = world.pick(&[world.home_realm, world.home_realm, "office", "wifi", "lab", ADMIN_REALM]);
        let pass = if world.random_below(4) == 0 {
            self.guess(world)
        } else {
            world.pick(&[world.secret, PASSWORD]).to_owned()
        };
        let pass = match world.pick(&[
            None,
            None,
            None,
            None,
            Some(""),
            Some("push"),
            Some("sms"),
            Some("000000"),
        ]) {
            Some(answer) => world.combine_password_and_answer(&pass, answer),
            None => pass,
        };
        let mut check = world.with_random_source(request(&format!("hans@{realm}"), &pass));
        check.user.res_conf =
            world.pick(&[None, None, None, Some("res1"), Some("mirror")]).map(str::to_owned);
        let entry = world.pick(&LOGIN_ENTRY_POINTS);
        self.send(world, entry, &check);
    }

    fn log_in_with_chap(&self, world: &mut World) {
        let (realm, guess) = (world.pick(&REALMS), self.guess(world));
        world.log(format!("thief sends {guess:?} to {realm} with CHAP"));
        let accepted = world.site.log_in_with_chap(&format!("hans@{realm}"), &guess);
        let may_own_token = world.autoenroll_realms.contains(&&*world.site.state.last_audit().realm);
        world.require(!accepted || may_own_token, "the thief logs in with CHAP");
    }

    /// Logs in under `forward_learn`. Even if the old server is fooled, Tessera must not learn the thief's credential.
    fn log_in_while_forwarded(&mut self, world: &mut World) {
        let (realm, guess) = (world.home_realm, self.guess(world));
        let reply = world.pick(&[RemoteReply::Accepted, RemoteReply::Rejected]);
        world.log(format!("thief sends {guess:?}, and the old server says {reply:?}"));
        world.site.policy(policy_with_action(FORWARD_AND_LEARN).name("old_server"));
        world.site.mock_old_server(("hans", realm), &guess, reply.clone());
        let check = request(&format!("hans@{realm}"), &guess);
        let accepted = world.site.log_in_at(EntryPoint::Validate, check.clone()).accepted();
        world.require(!accepted || reply == RemoteReply::Accepted, "Tessera overrules the old server");
        world.success_kinds.extend(accepted.then(|| "the old server is fooled".to_owned()));
        application(&mut world.site, "gate", |gate| {
            (gate.realm, gate.connection.radius_clients) = (realm.into(), Vec::new());
        });
        let pass = world.pick(&["", PIN, PASSWORD]);
        let log_in = |site: &mut Site| site.log_in_at(EntryPoint::Validate, request("hans", pass)).accepted();
        let is_fooled = world.site.with_old_server(|_| true, log_in);
        world.require(!is_fooled, "forwarding lets one factor into an application");
        world.site.state.caller.application_key = None;
        world.site.state.delete(Key::Application("gate".into()));
        world.site.state.delete(Key::Policy("old_server".into()));
        self.send(world, EntryPoint::Validate, &check);
    }

    fn continue_login(&mut self, world: &mut World) {
        let recent = self.transactions.len().saturating_sub(4);
        let (id, mut entry, first) = world.pick(&self.transactions[recent..]);
        let mut check = Check {
            transaction_id: Some(id.clone()),
            pass: Some(self.guess(world).as_str().into()),
            ..first
        };
        if world.random_below(3) == 0 {
            entry = world.pick(&LOGIN_ENTRY_POINTS);
            check.user = UserParams::login(world.pick(&["hans", "hans@office", "hans@wifi", "hans@lab"]));
            check = world.with_random_source(check);
        }
        self.send(world, entry, &check);
        if self.seeds.is_empty() {
            let is_valid = world.site.is_valid(&id);
            world.require(!is_valid, "a client that polls lets the thief in");
        }
    }

    fn send(&mut self, world: &mut World, entry: EntryPoint, check: &Check) {
        let (user, pass) = (&check.user, check.pass.as_ref().unwrap().expose());
        world.log(format!("thief sends {pass:?} as {user:?} to {entry:?} for {:?}", check.transaction_id));
        let (rows, verdict) = (world.site.state.audit.len(), world.site.log_in_at(entry, check.clone()));
        let realm = world.site.state.audit[rows].realm.to_string();
        let auto_enrolls = world.autoenroll_realms.contains(&realm.as_str());
        if verdict.accepted() {
            world.require(auto_enrolls || world.waived_realms.contains(&realm.as_str()), "the thief logs in");
            world.success_kinds.insert("the thief logs in to a named realm".to_owned());
        }
        for challenge in verdict.challenges() {
            world.require(
                auto_enrolls || world.tokens.contains(&challenge.serial.as_str()),
                "the thief gets a token",
            );
            if let Some(seed) = challenge.enrollment_url() {
                self.seeds.push(seed.to_owned());
                world.success_kinds.insert("the thief gets a seed in a named realm".to_owned());
            }
            self.transactions.push((challenge.transaction_id.to_string(), entry, check.clone()));
        }
    }

    fn sign_in(&mut self, world: &mut World) {
        let (kind, realm) = (world.pick(&SESSION_KINDS), world.pick(&REALMS));
        let otp = if world.random_below(2) == 0 { self.guess(world) } else { String::new() };
        let single_step = world.random_below(4) == 0;
        world.log(format!("thief signs in to {realm} at {kind:?} with {otp:?}, at once: {single_step}"));
        let Some((session, stage)) = world.start_sign_in(kind, realm, &otp, single_step) else {
            return;
        };
        let may_sign_in = world.waives_portal_factor || world.autoenroll_realms.contains(&realm);
        world.require(stage == SessionStage::Password || may_sign_in, "the thief has a session");
        self.sessions.push((session, realm));
    }

    fn use_session(&mut self, world: &mut World) {
        let (guess, serial) = (self.guess(world), world.pick(&world.tokens.clone()));
        let id = self.transactions.last().map(|(id, ..)| id.clone());
        let (session, realm) = self.sessions.last_mut().unwrap();
        let mut succeeded = false;
        for step in [
            VerifyStep::CollectPhoneResponse,
            VerifyStep::Answer(guess.as_str().into()),
            VerifyStep::Challenge,
        ] {
            world.log(format!("thief tries {step:?} in {realm} with {serial} and {id:?}"));
            let named =
                (matches!(step, VerifyStep::Challenge) || world.random_below(2) == 0).then_some(serial);
            let proven = world.step(session, realm, step, named, id.as_deref());
            succeeded |= proven.accepted;
            if let Some(challenge) = proven.prompt.and_then(|challenge| challenge.challenge) {
                let login = request(&format!("hans@{realm}"), "");
                self.transactions.push((challenge.transaction_id().to_string(), EntryPoint::Validate, login));
            }
        }
        for application in REALMS {
            let may_own_token =
                session.kind == SessionKind::Oidc && world.autoenroll_realms.contains(&application);
            let has_code = world.yields_code(session, application);
            world.require(
                !has_code || (may_own_token && !self.seeds.is_empty()),
                "the thief gets an OIDC code",
            );
        }
        succeeded |= world.site.begin(session, "totp", None).is_ok();
        world.require(
            !succeeded || world.autoenroll_realms.contains(realm),
            "the thief has a second factor or a seed",
        );
        let delete = ChangeToken { serial: Some(serial.to_owned()), change: Change::Delete };
        let did_delete = world.site.run_action(session, delete).is_ok();
        world.require(!did_delete, "the thief deletes a token");
    }

    fn admin_sign_in(&self, world: &mut World) {
        let otp = self.guess(world);
        world.log(format!("thief signs in as an administrator with {otp:?}"));
        // The request is rejected if the thief has used up the quota of push prompts.
        let step = world.site.try_admin_sign_in("res1", &otp);
        world.require(
            !matches!(step, Ok(SecondFactorResult::Accepted(..) | SecondFactorResult::NotNeeded(_))),
            "the thief is an administrator",
        );
    }

    /// Triggers a challenge for the thief's own "hans" account, then tries to use it to log in as the real hans.
    fn use_same_name_account(&mut self, world: &mut World) {
        let (entry, Some(code)) = (world.pick(&LOGIN_ENTRY_POINTS), OTPS.get(self.counter)) else { return };
        let opened = world
            .site
            .with_client("203.0.113.66")
            .log_in_at(entry, request("hans@partners", SAME_NAME_USER_PIN));
        if !opened.challenges().iter().any(|challenge| challenge.serial.as_str() == "N1") {
            return;
        }
        let foreign = world.with_random_source(answer("hans", code, &transaction(&opened)));
        self.send(world, entry, &foreign);
        if world
            .site
            .with_client("203.0.113.66")
            .log_in_at(entry, answer("hans@partners", code, &transaction(&opened)))
            .accepted()
        {
            self.counter += 1;
            world.success_kinds.insert("the other hans logs in to the partners realm".to_owned());
        }
    }
}
