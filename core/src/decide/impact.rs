//! The impact of a configuration change on recent logins.
//!
//! The change is decided without being stored. The last week's distinct logins are then replayed before and after it as
//! dry runs, with lookups answered from rosters.

mod callers;
mod evaluate;
mod lookups;
mod report;
mod unevaluated;

pub use self::evaluate::EvaluateImpact;
pub use self::report::{Effect, Impact, Omission, Person, Service, Uncertainty};
use crate::decide::decide;
use crate::decide::prelude::*;
use crate::decision::{Defect, Step};

/// The configuration before and after a change that is not stored.
#[derive(Clone, Debug)]
pub struct Draft {
    before: Arc<Configuration>,
    after: Arc<Configuration>,
}

/// Decides a request with all its guards, and drops its writes and effects.
#[derive(Clone, Debug)]
pub struct DraftChange<R>(pub R);

impl<R: Request> Request for DraftChange<R> {
    type Reply = (R::Reply, Draft);
    const NEEDS_READ_BARRIER: bool = true;
    const QUESTIONS_MAX: usize = R::QUESTIONS_MAX;
    const REQUIRED_RIGHT: Option<SystemRight> = R::REQUIRED_RIGHT;

    fn needs_long_timeout(&self) -> bool {
        self.0.needs_long_timeout()
    }

    fn decide(&self, cx: &mut Context<'_>) -> Result<Self::Reply, Stop> {
        let (state, before) = (cx.view.untracked_state(), cx.view.configuration());
        let decision = match decide(state, before.clone(), cx.facts, &self.0) {
            Step::Done(decision) => decision,
            Step::Defect(defect) => return Err(defect.into()),
            Step::Ask(questions) => {
                cx.ask_all(questions)?;
                return Err(Defect::NoReply.into());
            }
        };
        let reply = decision.reply?;
        let stored = state.index(&IndexKey::Configuration).1.into_iter();
        let mut records: BTreeMap<_, _> = stored.map(|key| (key.clone(), state.stored(&key))).collect();
        records.extend(decision.txn.writes);
        let records = records.into_iter().filter_map(|(key, record)| Some((key, record?)));
        let after = Arc::new(Configuration::compile(state, before.revision, records, None));
        cx.audit.success = true;
        cx.note("impact on recent logins");
        Ok((reply, Draft { before, after }))
    }
}
