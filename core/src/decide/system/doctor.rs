//! The checks behind `tessera doctor`, which report weaknesses in the live configuration.
//!
//! [`CheckConfiguration`] covers the replicated configuration. [`check_tokens`] reads every token, so the node runs it
//! on a blocking thread. [`check_cluster`] evaluates the member status that the node has collected.

mod administrators;
mod cluster;
mod conditions;
mod faults;
mod finding;
mod leavers;
mod namesakes;
pub(crate) mod policies;
mod providers;
mod resolvers;
#[cfg(test)]
mod tests;
pub(super) mod tokens;

pub use self::cluster::{
    BACKUP_AGE_HOURS_MAX, CertificateExpiry, ClusterFacts, EXPIRY_WARNING_DAYS, KeyFileState, NodeFacts,
    check_cluster,
};
pub use self::conditions::CheckConditions;
pub use self::faults::{Fault, FaultKind, check_connection_faults, check_member_faults};
pub use self::finding::{
    AffectedTokens, Certificate, Finding, LoginProblem, MemberProblem, PolicyRisk, Severity, SharedResolver,
};
pub use self::leavers::check_leavers;
pub use self::tokens::check_tokens;
use crate::configuration::Configuration;
use crate::context::{Context, Request};
use crate::decision::Stop;
use crate::policy::Scope;
use crate::policy::catalogue::access::SystemRight;
use crate::settings::masking::{Syntax, mask};
use crate::settings::{find, has_path, needs_plaintext, stored_key};

/// `system/doctor`: records that the findings were viewed. The checks themselves run on every page load and are not
/// audited.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ViewFindings;

impl Request for ViewFindings {
    type Reply = ();
    const REQUIRED_RIGHT: Option<SystemRight> = Some(SystemRight::Read);

    fn decide(&self, cx: &mut Context<'_>) -> Result<(), Stop> {
        cx.audit.success = true;
        Ok(())
    }
}

/// Checks settings, policies, administrators and RADIUS clients. Changes nothing.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct CheckConfiguration;

impl Request for CheckConfiguration {
    type Reply = Vec<Finding>;
    const AUDITED: bool = false;
    const NEEDS_READ_BARRIER: bool = true;
    /// Slow because it asks every resolver.
    const NEEDS_LONG_TIMEOUT: bool = true;
    const REQUIRED_RIGHT: Option<SystemRight> = Some(SystemRight::Read);

    fn decide(&self, cx: &mut Context<'_>) -> Result<Vec<Finding>, Stop> {
        let mut findings = check_stored(cx);
        findings.extend(administrators::check_spare_token(cx));
        findings.extend(administrators::check_role_holders(cx)?);
        findings.extend(resolvers::unavailable(cx)?);
        let mut problems = conditions::check_all(cx)?;
        problems.extend(namesakes::check(cx)?);
        findings.extend(conditions::into_findings(problems));
        Ok(findings)
    }
}

/// The part of [`CheckConfiguration`] that asks no directory, for metrics. Checks no permission, and needs no quorum.
#[derive(Clone, Copy, Debug)]
pub struct CheckWithoutDirectories;

impl Request for CheckWithoutDirectories {
    type Reply = Vec<Finding>;
    const AUDITED: bool = false;

    fn decide(&self, cx: &mut Context<'_>) -> Result<Vec<Finding>, Stop> {
        Ok(check_stored(cx))
    }
}

fn check_stored(cx: &mut Context<'_>) -> Vec<Finding> {
    let configuration = cx.view.configuration();
    let mut findings = permissive_settings(&configuration);
    findings.extend(unreadable_settings(&configuration));
    findings.extend(has_path(configuration.settings.selfservice_url()).then_some(Finding::PublicUrlPath));
    findings.extend(policies::risky_actions(&configuration));
    findings.extend(administrators::check_exemptions(cx));
    findings.extend(unsigned_radius_clients(&configuration));
    findings.extend(self_enrolled_passkeys(&configuration));
    findings.extend(resolvers::unstable_user_ids(&configuration));
    findings.extend(providers::check_settings(&configuration, cx.facts.keyring));
    findings
}

fn permissive_settings(Configuration { settings, .. }: &Configuration) -> Vec<Finding> {
    let unknown_user = settings.accepts_unknown_users().then_some(Finding::PassOnUserNotFound);
    let no_token = settings.allows_users_without_token().then_some(Finding::PassOnUserNoToken);
    let resets = settings.init_resets_counter().then_some(Finding::InitResetsCounter);
    unknown_user.into_iter().chain(no_token).chain(resets).collect()
}

fn unreadable_settings(Configuration { settings, .. }: &Configuration) -> impl Iterator<Item = Finding> {
    let keys = settings.iter().map(|(key, _)| key.as_str());
    keys.filter(|key| stored_key(key) == *key && needs_plaintext(key)).filter_map(|key| {
        let (spec, stored) = (find(key)?, settings.text(key));
        stored.and_then(|text| spec.parse(text)).is_none().then(|| Finding::UnreadableSetting {
            key: key.to_owned(),
            effective: spec.effective(stored).map(|value| mask(&value, Syntax::Text)),
        })
    })
}

fn self_enrolled_passkeys(configuration: &Configuration) -> impl Iterator<Item = Finding> {
    let is_allowed = policies::active_policies(&configuration.policies)
        .any(|policy| policy.scope == Some(Scope::Selfservice) && policy.grants("enrollFIDO2"));
    let applications = configuration.applications.values();
    applications
        .filter(move |application| is_allowed && application.record.enabled && application.demands_passkeys())
        .map(|application| Finding::PasskeysSelfEnrolled(application.name.clone()))
}

/// Reports RADIUS clients that may send unsigned requests. TLS clients are exempt, since TLS authenticates packets.
fn unsigned_radius_clients(configuration: &Configuration) -> impl Iterator<Item = Finding> {
    let clients = configuration.radius_clients.iter();
    clients
        .filter(|client| client.record.allows_unsigned && client.certificate().is_none())
        .map(|client| Finding::UnsignedRadius(client.name.clone()))
}
