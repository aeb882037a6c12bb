//! On the leader, looks up the token owners of realms with several resolvers, so that they can log in during an outage
//! of the others (`tessera_core::decide::directory::absences`).

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use tessera_core::decide::directory::absences::{BATCH_SIZE, FindOutdatedNames, LookUpNames};
use tessera_core::record::ResolverV1;
use tessera_core::resolver::resolver_name::ADMIN_REALM;
use tessera_core::state::is_level_current;
use tessera_core::user::ResolverSpec;
use tessera_raft::cluster::Topic;
use tokio::time::Instant;

use crate::jobs::leader_loop::{Failure, JobError, LeaderJob, Progress, StepResult};
use crate::node::Node;

const ACTION: &str = "users/absences";
/// Each run lists the directories, so none is repeated quickly unless they have changed.
const RUN_INTERVAL: Duration = Duration::from_secs(3600);
const RETRY_DELAY: Duration = Duration::from_secs(300);

type Realms = BTreeSet<Vec<ResolverSpec>>;
/// The realms that a run has covered, and the definitions of their resolvers.
type Covered = (Realms, Vec<Arc<ResolverV1>>);

#[derive(Default)]
pub(crate) struct Absences {
    /// What the last run covered, and when the next one is due.
    last_run: Option<(Covered, Instant)>,
}

impl LeaderJob for Absences {
    const TOPICS: &[Topic] = &[Topic::Configuration, Topic::Upgrades];
    const RETRY_DELAY: Duration = Duration::from_secs(2);

    async fn step(&mut self, node: &Node) -> StepResult {
        if node.readiness().is_err() {
            return Ok(Progress::NextTick);
        }
        let covered = shared_realms(node);
        if !is_level_current(&*node.store().view())
            || self.last_run.as_ref().is_some_and(|(last, due)| *last == covered && Instant::now() < *due)
        {
            return Ok(Progress::Idle);
        }
        let result = look_up(node, &covered.0).await;
        let delay = if matches!(result, Ok(true)) { RUN_INTERVAL } else { RETRY_DELAY };
        self.last_run = Some((covered, Instant::now() + delay));
        result.map(|_| Progress::Idle).map_err(|error| {
            Failure::warning("failed to look up token owners in their realm's other resolvers", &error)
        })
    }
}

/// Administrators sign in at one resolver after the other, so their realm needs no records.
fn shared_realms(node: &Node) -> Covered {
    let configuration = node.configuration();
    let realms = configuration.realms.iter().filter(|(name, _)| name.as_str() != ADMIN_REALM);
    let realms: Realms =
        realms.map(|(_, realm)| realm.resolvers.clone()).filter(|all| all.len() > 1).collect();
    let sources = realms.iter().flatten().filter_map(|spec| configuration.sources.get(spec));
    let definitions = sources.map(|source| Arc::clone(&source.definition)).collect();
    (realms, definitions)
}

/// Returns false if a resolver was unavailable.
async fn look_up(node: &Node, realms: &Realms) -> Result<bool, JobError> {
    let mut is_complete = true;
    for all in realms {
        let (resolvers, names) =
            node.run_internal(ACTION, FindOutdatedNames { resolvers: all.clone() }).await??;
        is_complete &= resolvers.len() == all.len();
        for names in names.chunks(BATCH_SIZE) {
            let request = LookUpNames { resolvers: resolvers.clone(), names: names.to_vec() };
            if !node.run_internal(ACTION, request).await?? {
                is_complete = false;
                break;
            }
        }
    }
    Ok(is_complete)
}
