//! `/manage/doctor`: the findings of `/system/doctor` as a page, and their number for the navigation of every page.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use tessera_core::decide::system::doctor::{Finding, Severity, ViewFindings};
use tessera_core::facts::Caller;
use tessera_core::txn::Revision;
use tessera_node::Node;
use tessera_node::telemetry::request_span;
use tessera_web::frame::Place;
use tessera_web::manage::doctor::{self as web, Doctor};
use tessera_web::manage::settings::Tab;
use tessera_web::part::form::encoded;
use tracing::Instrument as _;

use super::Desk;
use crate::call::Call;
use crate::doctor::{Description, Object, count_serious, describe};
use crate::error::Failure;
use crate::reply::Reply;

/// The checks read all tokens and ask all nodes, so pages repeat them only this often, or when the configuration has changed.
const AGE_MAX: Duration = Duration::from_secs(60);
/// How long a page waits for the checks before it shows the previous number.
const WAIT_MAX: Duration = Duration::from_millis(250);

/// The number of serious findings when the checks last ran on this node.
#[derive(Clone, Debug, Default)]
pub(crate) struct DoctorCache(Arc<Mutex<Last>>);

#[derive(Debug, Default)]
struct Last {
    serious: usize,
    /// When a page last started the checks, and the revision of the configuration then.
    started: Option<(Instant, Revision)>,
}

impl DoctorCache {
    /// Runs the checks now, and writes an audit row.
    pub(crate) async fn check(&self, call: &Call) -> Result<Vec<Finding>, Failure> {
        call.run_as("system/doctor", ViewFindings).await?;
        self.refresh(&call.shared.node, &call.caller).await
    }

    /// The number of serious findings, for a caller who may read the configuration.
    pub(super) async fn serious(&self, call: &Call) -> usize {
        let node = &call.shared.node;
        if self.start_if_due(node.configuration().revision) {
            let (cache, node, caller) = (self.clone(), node.clone(), call.caller.clone());
            let checks = async move { drop(cache.refresh(&node, &caller).await) };
            // The task continues after the timeout, and a later page shows its result.
            let _ = tokio::time::timeout(WAIT_MAX, tokio::spawn(checks.instrument(request_span()))).await;
        }
        self.last().serious
    }

    async fn refresh(&self, node: &Node, caller: &Caller) -> Result<Vec<Finding>, Failure> {
        let findings = node.doctor(caller).await?.map_err(Failure::Unread)?;
        self.last().serious = count_serious(&findings);
        Ok(findings)
    }

    fn start_if_due(&self, revision: Revision) -> bool {
        let mut last = self.last();
        let is_due = last.started.is_none_or(|(at, seen)| seen != revision || at.elapsed() > AGE_MAX);
        if is_due {
            last.started = Some((Instant::now(), revision));
        }
        is_due
    }

    fn last(&self) -> MutexGuard<'_, Last> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// `GET /manage/doctor`.
pub(crate) async fn page(call: Call) -> Result<Reply, Failure> {
    let findings = call.shared.doctor.check(&call).await?;
    let desk = Desk::open(&call, Place::Settings).await?;
    let shown = findings.iter().map(|finding| {
        let description = describe(finding, desk.language);
        web::Finding {
            code: finding.code(),
            is_serious: finding.severity() == Severity::Serious,
            address: address(&desk, &description),
            message: description.message,
            fix: description.fix,
            command: description.command,
        }
    });
    let page = Doctor { findings: &shown.collect::<Vec<_>>() };
    Ok(desk.answer(&call, Tab::Doctor.name(desk.language), &page.show(desk.language)))
}

/// The page that shows the object of a finding, if the administrator may see it.
fn address(desk: &Desk, description: &Description) -> Option<String> {
    let name = encoded(description.names.first().map_or("", String::as_str));
    match description.object {
        Object::Setting => Some(format!("{}?q={name}", Tab::Settings.address())),
        Object::Policy => Some(format!("{}/{name}", Place::Policies.address())),
        Object::Administrator => Some(Tab::Administrators.address().to_owned()),
        Object::Resolver => Some(format!("{}/{name}", Place::Stores.address())),
        Object::RadiusClient => Some(Tab::Radius.address().to_owned()),
        Object::Token => {
            (!description.names.is_empty()).then(|| format!("{}/{name}", Place::Tokens.address()))
        }
        Object::Node | Object::Cluster => {
            desk.may("cluster/read").then(|| Place::Cluster.address().to_owned())
        }
    }
}
