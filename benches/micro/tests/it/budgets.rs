//! If a change has to raise a budget, its commit message says why. If it lowers a count, lower the budget too.

use tessera_core::context::Request;
use tessera_core::decide::login::validate::Verdict;
use tessera_core::decision::Step;
use tessera_core::decision::facts::Caller;
use tessera_core::state::txn::TxnId;
use tessera_raft::format::batch::{Command, encode_command};

use crate::fixture::{Fixture, NOW};
use crate::reference::SHA1;
use crate::vpn;

#[derive(Debug, Default)]
struct Cost {
    decide_runs: u64,
    /// Calls to the directory.
    questions: u64,
    /// Within `decide`.
    allocations: u64,
    preconditions: u64,
    writes: u64,
    /// Before compression.
    transaction_bytes: u64,
}

impl Cost {
    fn of(fixture: &mut Fixture, login: &impl Request<Reply = Verdict>) -> Self {
        // The first run initializes lazy statics.
        fixture.decide(login);
        let (mut cost, mut answers) = (Self::default(), Vec::new());
        let decision = loop {
            let mut step = None;
            cost.allocations +=
                allocation_counter::measure(|| step = Some(fixture.step(login, &answers))).count_total;
            cost.decide_runs += 1;
            match step.unwrap() {
                Step::Done(decision) => break decision,
                Step::Ask(questions) => answers.extend(fixture.answer(questions)),
                Step::Defect(defect) => panic!("{defect}"),
            }
        };
        assert!(decision.reply.unwrap().accepted(), "{:?}", decision.txn.audit_rows);
        let (id, txn) = (TxnId { session: 1, sequence: 1 }, decision.txn);
        let bytes = encode_command(&Command::Txn { id, acked_below: 1, txn: txn.clone() }).unwrap();
        [cost.questions, cost.preconditions, cost.writes, cost.transaction_bytes] =
            [answers.len(), txn.expects.len(), txn.writes.len(), bytes.len()].map(|count| count as u64);
        fixture.commit(txn);
        cost
    }

    /// `budget` has the fields in their order.
    #[track_caller]
    fn assert_within(&self, budget: [u64; 6]) {
        let counts = [
            self.decide_runs,
            self.questions,
            self.allocations,
            self.preconditions,
            self.writes,
            self.transaction_bytes,
        ];
        assert!(
            counts.iter().zip(budget).all(|(count, limit)| *count <= limit),
            "{self:?} exceeds {budget:?}"
        );
    }
}

fn caller(action: &str) -> Caller {
    let [client, server, action, request_id] =
        ["127.0.0.1", "node-1", action, "a51679b51a597ac4"].map(str::to_owned);
    Caller { client, server, action, request_id, ..Caller::default() }
}

/// Returns the costs of a user's first and second login.
fn vpn_logins(mut fixture: Fixture) -> [Cost; 2] {
    let (token, step) = (vpn::enroll(&mut fixture), NOW.seconds() / 30);
    fixture.caller = caller("validate/radius");
    [step, step + 1].map(|step| Cost::of(&mut fixture, &vpn::login(&token, step)))
}

#[test]
fn a_bare_login_stays_within_its_budget() {
    let mut fixture = Fixture::new();
    let token = fixture.enroll("alice", "hmac", SHA1, "");
    fixture.caller = caller("validate/check");
    fixture.run(&token.login("", 0));
    Cost::of(&mut fixture, &token.login("", 1)).assert_within([2, 1, 64, 4, 1, 305]);
}

#[test]
fn a_login_through_policies_stays_within_its_budget() {
    let [first, returning] = vpn_logins(vpn::with_policies());
    first.assert_within([4, 3, 372, 8, 4, 1088]);
    returning.assert_within([4, 3, 364, 6, 2, 773]);
}

#[test]
fn a_login_through_an_application_stays_within_its_budget() {
    let [first, returning] = vpn_logins(vpn::with_application());
    first.assert_within([4, 3, 348, 8, 4, 1124]);
    returning.assert_within([4, 3, 340, 6, 2, 814]);
}

#[test]
fn an_application_allocates_no_more_than_policies() {
    let ([application, _], [policies, _]) =
        (vpn_logins(vpn::with_application()), vpn_logins(vpn::with_policies()));
    assert!(application.allocations <= policies.allocations, "{application:?} exceeds {policies:?}");
}
