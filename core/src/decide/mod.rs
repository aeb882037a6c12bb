//! The decision of every request.
//!
//! A request is a type that implements [`Request`]; [`decide`] runs it on a view and returns a question, a decision or a
//! defect. Each family of requests has its own file; rules take effect in the order of the calls in one function.

pub mod admins;
pub mod challenge;
pub mod cluster;
pub mod directory;
pub mod login;
pub mod messages;
pub mod pin;
pub(crate) mod policies;
pub mod rejected;
pub mod reports;
pub mod rights;
#[cfg(test)]
mod sample;
pub mod selfservice;
pub mod stored;
pub mod system;
pub mod tokens;
pub mod usage;
pub mod users;

use crate::context::{Context, Request};
use crate::decide::admins::accounts::described;
use crate::decide::cluster::rotation;
use std::collections::BTreeSet;
use std::sync::Arc;

use crate::audit::AuditRowV1;
use crate::audit::HistoryRow;
use crate::configuration::Configuration;
use crate::decision::{Decision, Step, Stop};
use crate::facts::{Facts, Random};
use crate::state::StateRead;
use crate::txn::Txn;
use crate::view::View;

/// Decides a request on a pinned state. `configuration` must have been loaded from that state.
pub fn decide<R: Request>(
    state: &dyn StateRead,
    configuration: Arc<Configuration>,
    facts: Facts<'_>,
    request: &R,
) -> Step<R::Reply> {
    let mut cx = Context {
        view: View::new(state, configuration),
        facts,
        random: Random::new(facts.entropy),
        audit: AuditRowV1::default(),
        rows: Vec::new(),
        history: Vec::new(),
        effects: Vec::new(),
        about: BTreeSet::new(),
        store_is_silent: false,
        imagined_client: None,
        knows_owner: false,
        beside: Vec::new(),
    };
    let allowed = R::RIGHT.map_or(Ok(()), |right| rights::require_system(&mut cx, right));
    let decided = allowed.and_then(|()| request.decide(&mut cx));
    let reply = match decided.and_then(|reply| reports::reporting::note_changes(&mut cx).map(|()| reply)) {
        Ok(reply) => Ok(reply),
        Err(Stop::Ask(question)) => {
            cx.beside.push(question);
            return Step::Ask(cx.beside);
        }
        Err(Stop::Defect(defect)) => return Step::Defect(defect),
        Err(Stop::Refuse(refusal)) => {
            cx.view.discard_writes();
            cx.rows.clear();
            cx.history.clear();
            cx.effects.clear();
            cx.audit.success = false;
            cx.note(&refusal.to_string());
            Err(refusal)
        }
    };
    // Such requests from administrators are refused, with the reason.
    if facts.caller.latin1 && facts.caller.administrator.is_none() {
        cx.note("the request was not UTF-8 and was read as Latin-1");
    }
    Step::Done(finish(cx, reply, R::AUDITED))
}

fn finish<R>(cx: Context<'_>, reply: Result<R, crate::decision::Refusal>, audited: bool) -> Decision<R> {
    let Context { mut view, facts, audit, rows, history, effects, about, .. } = cx;
    if view.writes_sealed() {
        // If the current key changes meanwhile, this is decided again: no secret is ever sealed under a former key.
        view.read(&rotation::key_check());
    }
    let rows = audited.then_some(audit).into_iter().chain(rows);
    let rows = rows.map(|row| HistoryRow::Audit(complete(row, facts)));
    let history = rows.chain(history).collect();
    let (expects, writes) = view.finish();
    Decision { reply, txn: Txn { now: facts.now, expects, writes, history }, effects, about }
}

fn complete(mut audit: AuditRowV1, facts: Facts<'_>) -> AuditRowV1 {
    let caller = facts.caller;
    audit.at = facts.now;
    audit.action = caller.action.as_str().into();
    audit.client = caller.client.as_str().into();
    audit.server = caller.server.as_str().into();
    audit.request_id = caller.request_id.as_str().into();
    if let Some(admin) = &caller.administrator {
        audit.administrator = described(admin).into_boxed_str();
    }
    audit.bounded()
}
