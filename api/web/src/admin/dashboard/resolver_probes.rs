//! Probes resolvers in the background, so that an unresponsive directory cannot hold up the dashboard.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use futures::future::join_all;
use tessera_api_http::call::Call;
use tessera_core::record::ResolverV1;
use tessera_core::resolver::resolver_name::{is_local_admin_resolver, name_of};
use tessera_core::user::ResolverSpec;
use tessera_node::telemetry::request_span;
use tokio::sync::watch;
use tracing::Instrument as _;

/// How long the result of a probe is reused.
const MAX_AGE: Duration = Duration::from_secs(30);

/// Whether the resolver answered, or `None` while the probe is running.
type ProbeResult = watch::Receiver<Option<bool>>;

struct Probe {
    definition: Arc<ResolverV1>,
    started: Instant,
    result: ProbeResult,
}

#[derive(Default)]
pub(super) struct ResolverProbes(Mutex<BTreeMap<ResolverSpec, Probe>>);

impl ResolverProbes {
    /// Returns each resolver's name and whether it is reachable, or `None` if its probe takes longer than `timeout`.
    /// The caller must have permission to read the configuration.
    pub(super) async fn results(&self, call: &Call, timeout: Duration) -> Vec<(String, Option<bool>)> {
        let results = self.start_due_probes(call).into_iter().map(|(name, mut result)| async move {
            let finished = tokio::time::timeout(timeout, result.wait_for(Option::is_some)).await;
            (name, finished.ok().and_then(|is_reachable| *is_reachable.ok()?))
        });
        join_all(results).await
    }

    fn start_due_probes(&self, call: &Call) -> Vec<(String, ProbeResult)> {
        let configuration = call.shared.node.configuration();
        let mut probes = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        probes.retain(|spec, probe| {
            probe.started.elapsed() < MAX_AGE
                && configuration.sources.get(spec).is_some_and(|source| source.definition == probe.definition)
        });
        for (spec, source) in configuration.sources.iter().filter(|(spec, _)| !is_local_admin_resolver(spec))
        {
            probes.entry(spec.clone()).or_insert_with(|| Probe {
                definition: source.definition.clone(),
                started: Instant::now(),
                result: start_probe(call, name_of(spec).to_owned()),
            });
        }
        probes.iter().map(|(spec, probe)| (name_of(spec).to_owned(), probe.result.clone())).collect()
    }
}

fn start_probe(call: &Call, name: String) -> ProbeResult {
    let (sender, receiver) = watch::channel(None);
    let (node, caller) = (call.shared.node.clone(), call.caller.clone());
    let probe = async move { sender.send_replace(Some(node.is_resolver_reachable(name, &caller).await)) };
    tokio::spawn(probe.instrument(request_span()));
    receiver
}
