//! Collects the input for the `tessera doctor` checks. The rules themselves are in `core`.

use tessera_core::context::{Context, Request};
use tessera_core::decide::cluster::backup_audit::last_backup;
use tessera_core::decide::cluster::backup_jobs::backup_nodes;
use tessera_core::decide::cluster::setup_issuers::keys_without_node;
use tessera_core::decide::system::doctor::{
    CheckConfiguration, CheckWithoutDirectories, ClusterFacts, Finding, KeyFileState, NodeFacts, audit_log,
    check_cluster, check_connection_faults, check_invitations, check_leavers, check_sinks, check_tokens,
};
use tessera_core::decide::users::resolver_overview::GetResolverOverview;
use tessera_core::decision::facts::Caller;
use tessera_core::decision::{Refusal, Stop};
use tokio::task::spawn_blocking;

use crate::announcements::disk_and_clock::NodeHealth;
use crate::announcements::{self, certificate_expiry, faults};
use crate::membership::autopilot::Members;
use crate::node::Node;
use crate::request::RunError;

/// [`CheckConfiguration`] without the permission check.
struct CheckAsOperator;

impl Request for CheckAsOperator {
    type Reply = Vec<Finding>;
    const AUDITED: bool = CheckConfiguration::AUDITED;
    const NEEDS_READ_BARRIER: bool = CheckConfiguration::NEEDS_READ_BARRIER;
    const NEEDS_LONG_TIMEOUT: bool = CheckConfiguration::NEEDS_LONG_TIMEOUT;

    fn decide(&self, cx: &mut Context<'_>) -> Result<Vec<Finding>, Stop> {
        CheckConfiguration.decide(cx)
    }
}

impl Node {
    /// Returns findings about the configuration and the cluster, most severe first. Read-only; requires permission to
    /// read the configuration.
    pub async fn doctor(&self, caller: &Caller) -> Result<Result<Vec<Finding>, Refusal>, RunError> {
        self.collect_findings(&CheckConfiguration, caller).await
    }

    /// Like [`Node::doctor`], but checks no permission. Only for an operator who has access to the node's files.
    pub async fn doctor_for_operator(&self) -> Result<Result<Vec<Finding>, Refusal>, RunError> {
        self.collect_findings(&CheckAsOperator, &Caller::default()).await
    }

    async fn collect_findings(
        &self,
        check: &impl Request<Reply = Vec<Finding>>,
        caller: &Caller,
    ) -> Result<Result<Vec<Finding>, Refusal>, RunError> {
        let mut findings = match self.reply_locally(check, caller).await? {
            Ok(findings) => findings,
            Err(refusal) => return Ok(Err(refusal)),
        };
        let may_list =
            self.rights_of(caller).await?.is_ok_and(|rights| rights.has_right_in_realms("admin/show", &[]));
        findings.extend(self.record_findings(may_list).await?);
        findings.extend(self.health_findings().await);
        findings.sort_by_key(|finding| finding.severity);
        Ok(Ok(findings))
    }

    /// Returns the findings about the configuration and tokens that need no directory. Checks no permission.
    pub async fn stored_findings(&self) -> Result<Vec<Finding>, RunError> {
        let checked = self.reply_locally(&CheckWithoutDirectories, &Caller::default()).await?;
        let mut findings = checked.map_err(|_| RunError::Unavailable)?;
        findings.extend(self.record_findings(false).await?);
        Ok(findings)
    }

    async fn record_findings(&self, may_list_tokens: bool) -> Result<Vec<Finding>, RunError> {
        let (state, configuration) = (self.store().view(), self.configuration());
        let mut findings = check_leavers(&*state, &configuration.settings);
        findings.extend(check_invitations(&*state));
        for gap in state.audit_gaps().after(state.audit_anchor().number) {
            findings.push(audit_log::gap(gap.first, gap.last));
        }
        findings.extend(keys_without_node(&*state, self.store().now()));
        let tokens = spawn_blocking(move || check_tokens(&*state, may_list_tokens));
        findings.extend(tokens.await.map_err(|_| RunError::Unavailable)?);
        Ok(findings)
    }

    /// Returns the findings about the nodes and their connections. Checks no permission.
    pub async fn health_findings(&self) -> Vec<Finding> {
        let mut members = self.members().await;
        let mut findings = std::mem::take(&mut members.findings);
        findings.extend(check_connection_faults(&faults::of_members(
            members.nodes.iter().map(|(status, _)| status),
        )));
        findings.extend(check_cluster(&self.cluster_facts(members)));
        findings.extend(check_sinks(&*self.store().view(), &self.configuration()));
        findings
    }

    /// Probes a resolver from this node, without an audit row. Requires permission to read the configuration.
    pub async fn is_resolver_reachable(&self, name: String, caller: &Caller) -> bool {
        let overview = self.reply_locally(&GetResolverOverview { probe_only: Some(name) }, caller).await;
        matches!(overview, Ok(Ok(overview)) if overview.unavailable_resolvers.is_empty())
    }

    fn cluster_facts(&self, members: Members) -> ClusterFacts {
        let last_backup = last_backup(&*self.store().view());
        let nodes = members.nodes.into_iter().map(|(status, _)| NodeFacts {
            id: status.id,
            is_voter: status.voter,
            is_reachable: status.is_live(),
            certificates: certificate_expiry::parse_announcement(&status.announcement),
            https_issuer: announcements::value(&status.announcement, "https_issuer").map(str::to_owned),
            shared_keys: announcements::parse_shared_keys(&status.announcement),
            key_file: announcements::value(&status.announcement, "keyfile").and_then(KeyFileState::named),
            audit_problem: NodeHealth::from_announcement(&status.announcement).audit,
            url: status.api_url,
        });
        ClusterFacts {
            now: self.store().now(),
            nodes: nodes.collect(),
            spare_voters: members.failure_tolerance.unwrap_or(0),
            last_backup,
            backup_nodes: backup_nodes(&*self.store().view(), self.store().now(), last_backup),
        }
    }
}
