//! The legitimate user, who confirms only their own logins. Their clients may request a result more than once.

use tessera_core::decide::challenge::ChallengeReply;

use super::world::World;
use crate::policies::guards::*;
use crate::policies::site::{O, request};

/// A login that awaits the owner's response.
#[derive(Clone)]
enum Waiting {
    Login(EntryPoint, Box<Check>, ChallengeReply),
    Session(Presented, ChallengeReply),
}

#[derive(Default)]
pub(super) struct Owner {
    waiting: Option<Waiting>,
    /// The counter of the owner's key fob.
    counter: usize,
    confirmations: usize,
    successes: usize,
}

impl Owner {
    pub(super) fn act(&mut self, world: &mut World) {
        match (world.below(8), self.waiting.clone()) {
            (0, _) => self.sign_in(world),
            (1, _) => self.administer(world),
            (2, _) | (_, None) => self.log_in(world),
            (3..6, Some(Waiting::Login(.., asked) | Waiting::Session(_, asked))) => {
                if world.site.tap(asked.tokens()) {
                    self.confirmations += 1;
                    world.reached.insert("the owner taps".to_owned());
                    world.tell(format!("owner taps for {}", asked.transaction_id()));
                }
            }
            (_, Some(waiting)) => self.go_on(world, waiting),
        }
    }

    fn log_in(&mut self, world: &mut World) {
        let entry = world.pick(&LOGINS);
        let check = world.calling(request(&format!("hans@{}", world.home), world.secret));
        let verdict = world.site.log_in_at(entry, check.clone());
        world.tell(format!(
            "owner logs in at {entry:?}: {:?}",
            verdict.challenge.as_ref().map(ChallengeReply::transaction_id)
        ));
        self.waiting = verdict.challenge.map(|asked| Waiting::Login(entry, Box::new(check), asked));
    }

    fn sign_in(&mut self, world: &mut World) {
        let door = world.pick(&[Door::Portal, Door::Userservice]);
        let Some((mut session, _)) = world.site.enter(door, &format!("hans@{}", world.home), "", false)
        else {
            return;
        };
        let serial = world.pick(&world.tokens.clone());
        let asked = world.site.step(&mut session, Move::Ask, Some(serial), None).asked;
        world.tell(format!("owner asks for {serial} at {door:?}"));
        self.waiting = asked.and_then(|asked| asked.challenge).map(|asked| Waiting::Session(session, asked));
    }

    fn administer(&mut self, world: &mut World) {
        if world.tokens.contains(&"H1") {
            let step = world.site.administer("res1", &format!("{PIN}{}", self.press()));
            self.count(world, step == SecondStep::Right, EntryPoint::Admin);
        }
    }

    /// Enters a code or collects the push result, then repeats the request.
    fn go_on(&mut self, world: &mut World, mut waiting: Waiting) {
        let (Waiting::Login(.., asked) | Waiting::Session(_, asked)) = &waiting;
        let typed = match world.pick(asked.tokens()).serial.as_str() {
            "H1" => self.press().to_owned(),
            "S1" => {
                self.confirmations += 1;
                world.site.received_code()
            }
            _ => String::new(),
        };
        for _ in 0..2 {
            match &mut waiting {
                Waiting::Login(entry, first, asked) => {
                    let transaction_id = Some(asked.transaction_id().to_string());
                    let check =
                        Check { pass: Some(typed.as_str().into()), transaction_id, ..Check::clone(first) };
                    let verdict = world.site.log_in_at(*entry, check);
                    // A `setrealm` policy may have moved the login to a realm that waives the token.
                    let by_token = !world.waived.contains(&&*world.site.state.last_audit().realm);
                    self.count(world, verdict.accepted && by_token, *entry);
                }
                Waiting::Session(session, asked) => {
                    let step =
                        if typed.is_empty() { Move::Collect } else { Move::Answer(typed.as_str().into()) };
                    let proven = world.site.step(session, step, None, Some(asked.transaction_id().as_str()));
                    let entry = if session.door == Door::Portal {
                        EntryPoint::Portal
                    } else {
                        EntryPoint::Userservice
                    };
                    self.count(world, proven.accepted, entry);
                }
            }
        }
    }

    /// Returns the key fob's next code, repeating the last one once the known codes run out.
    fn press(&mut self) -> &'static str {
        if self.counter < O.len() {
            self.counter += 1;
            self.confirmations += 1;
        }
        O[self.counter - 1]
    }

    fn count(&mut self, world: &mut World, is_success: bool, entry: EntryPoint) {
        world.tell(format!("owner continues at {entry:?}: {is_success}"));
        if is_success {
            self.successes += 1;
            world.reached.insert(format!("the owner signs in at {entry:?}"));
        }
        world.require(self.successes <= self.confirmations, "more successes than confirmations");
    }
}
