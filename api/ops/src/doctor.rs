//! Describes the findings of the configuration checks, each with its fix.

mod access;
pub mod audit_log;
pub mod cache;
mod cluster;
mod connections;
mod leavers;
pub mod logins;
mod member;
mod policy;
mod provider;
#[cfg(test)]
mod reference;
mod resolver;
mod roles;
pub mod setting;

use schemars::JsonSchema;
use serde::Serialize;
use tessera_api_http::language::Language;
use tessera_core::decide::system::doctor::{Finding, Severity};

use self::policy::RiskyPolicy;

/// The kind of object that a finding is about.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum AffectedObject {
    Setting,
    Policy,
    Administrator,
    Resolver,
    RadiusClient,
    Token,
    Node,
    Cluster,
    Provider,
    Application,
    Realm,
}

/// A localised finding.
#[derive(Debug, Serialize, JsonSchema)]
pub struct Description {
    pub object: AffectedObject,
    /// The names of the affected objects; may be empty.
    pub names: Vec<String>,
    pub message: String,
    pub fix: String,
    /// A command line for the fix, if there is one.
    pub command: Option<String>,
}

pub fn count_serious(findings: &[Finding]) -> usize {
    findings.iter().filter(|finding| finding.severity() == Severity::Serious).count()
}

/// Describes a finding for the API and the admin UI.
#[expect(clippy::too_many_lines, reason = "lists every finding")]
pub fn describe(finding: &Finding, language: Language) -> Description {
    match finding {
        Finding::Login(problem) => logins::describe(language, problem),
        Finding::PassOnUserNotFound => access::describe_pass_on_user_not_found(language),
        Finding::PassOnUserNoToken => access::describe_pass_on_no_token(language),
        Finding::Policy { name, risk, actions, has_no_other_actions, shared_resolver: shared } => {
            let policy = RiskyPolicy { name, actions, has_no_other_actions: *has_no_other_actions };
            policy.describe(language, risk, shared.as_ref())
        }
        Finding::AdminExempt { login, policy, .. } => {
            access::describe_exempt_admin(language, login.as_str(), policy)
        }
        Finding::NoSpareOwnerToken(login) => access::describe_missing_spare_token(language, login.as_str()),
        Finding::RoleHolderGone(holder) => roles::describe_missing_holder(language, holder),
        Finding::RoleHoldersUnknown(resolver) => roles::describe_unknown_holders(language, resolver),
        Finding::KeysWithoutNode { node, at, client, .. } => {
            cluster::describe_keys_without_node(language, *node, *at, client)
        }
        Finding::UnsignedRadius(client) => access::describe_unsigned_radius(language, client),
        Finding::StaticTokens(tokens) => access::describe_static_tokens(language, tokens),
        Finding::UnknownOwners(tokens) => access::describe_unknown_owners(language, tokens),
        Finding::PasskeysSelfEnrolled(name) => {
            access::describe_self_enrolled_passkeys(language, name.as_str())
        }
        Finding::LeaversHalted { planned, assigned } => leavers::describe_halt(language, *planned, *assigned),
        Finding::LeaversSkippedResolver(name) => leavers::describe_skipped_resolver(language, name.as_str()),
        Finding::UnreadableSetting { key, effective } => {
            setting::describe_unreadable(language, key, effective.as_deref())
        }
        Finding::PublicUrlPath => setting::describe_url_path(language),
        Finding::InitResetsCounter => access::describe_counter_resets(language),
        Finding::AuditLog { node, problem } => audit_log::describe_problem(language, *node, *problem),
        Finding::AuditGap { first, last } => audit_log::describe_gap(language, *first, *last),
        Finding::ResolverUnavailable(name) => resolver::describe_unavailable(language, name),
        Finding::UserIdIsDn(name) => resolver::describe_dn_as_id(language, name),
        Finding::PlainHttp { nodes, .. } => cluster::describe_plain_http(language, nodes),
        Finding::CertificateExpiry { certificate, nodes, expires_at, days_left } => {
            cluster::certificate_finding(language, *certificate, nodes, *expires_at, *days_left < 0)
        }
        Finding::KeyFileUnreadable(nodes) => cluster::describe_unreadable_key_file(language, nodes),
        Finding::KeyFileNotWrapped(nodes) => cluster::describe_plain_key_file(language, nodes),
        Finding::NoRecentBackup(last) => cluster::backup_finding(language, *last),
        Finding::BackupNodesLost(nodes) => cluster::describe_lost_backup_nodes(language, nodes),
        Finding::NoSpareVoter { voters, unreachable_nodes: unreachable } => {
            cluster::describe_no_spare_voter(language, *voters, unreachable)
        }
        Finding::NodesUnreachable(nodes) => cluster::describe_unreachable_nodes(language, nodes),
        Finding::Member { node, problem } => member::describe(language, *node, problem),
        Finding::NodeKeyDiffers { key, nodes, other } => {
            cluster::describe_node_key(language, key, nodes, *other)
        }
        Finding::HttpsIssuersDiffer { nodes, other } => cluster::describe_issuers(language, nodes, *other),
        Finding::ProviderFailing(name) => connections::describe_provider(language, name),
        Finding::RadiusClientDropped { name, cause } => {
            connections::describe_radius_client(language, name, cause)
        }
        Finding::TokenRequestsFailing { name, cause } => {
            connections::describe_token_requests(language, name, cause)
        }
        Finding::SinkFailing(name) => connections::describe_sink(language, name.as_str()),
        Finding::UnusedProxy { channel, name, proxy } => {
            provider::describe_unused_proxy(language, *channel, name, *proxy)
        }
        Finding::NoDefaultCountry(name) => provider::describe_missing_country(language, name),
        Finding::InvitationsDelayed(jobs) => provider::describe_delayed_invitations(language, jobs),
        Finding::IgnoredProviderSettings { channel, name, settings } => {
            provider::describe_ignored_settings(language, *channel, name, settings)
        }
    }
}

fn names(objects: &[impl ToString]) -> Vec<String> {
    objects.iter().map(ToString::to_string).collect()
}
