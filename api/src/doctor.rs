//! `/system/doctor`: the weaknesses of the configuration and the cluster, each with its fix. Not a call of LinOTP.

mod access;
mod cluster;
mod policy;

use schemars::JsonSchema;
use serde::Serialize;
use tessera_core::decide::system::doctor::{Finding, Severity};
use tessera_web::language::Language;

use crate::call::Call;
use crate::describe::{Doc, value};
use crate::error::Failure;
use crate::reply::{self, Reply};

/// The kind of object that a finding is about.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Object {
    Setting,
    Policy,
    Administrator,
    Resolver,
    RadiusClient,
    Token,
    Node,
    Cluster,
}

/// A finding in one language.
#[derive(Debug, Serialize, JsonSchema)]
pub(crate) struct Description {
    pub(crate) object: Object,
    /// The names of the objects; may be empty.
    pub(crate) names: Vec<String>,
    /// What is wrong.
    pub(crate) message: String,
    /// What to do.
    pub(crate) fix: String,
    /// A command line for the fix, if there is one.
    pub(crate) command: Option<String>,
}

#[derive(Serialize, JsonSchema)]
struct DoctorFinding {
    /// Identifies the check, and never changes.
    code: &'static str,
    /// `serious` or `warning`.
    severity: &'static str,
    #[serde(flatten)]
    description: Description,
}

#[derive(Serialize, JsonSchema)]
struct DoctorReport {
    /// Whether nothing serious was found.
    ok: bool,
    /// The serious ones first.
    findings: Vec<DoctorFinding>,
}

pub(crate) const DOCTOR: Doc =
    Doc::new("Lists the weaknesses of the configuration and the cluster.", &[value::<DoctorReport>()]);

pub(crate) async fn doctor(call: Call) -> Result<Reply, Failure> {
    let findings = call.shared.doctor.check(&call).await?;
    let listed = findings.iter().map(|finding| DoctorFinding {
        code: finding.code(),
        severity: match finding.severity() {
            Severity::Serious => "serious",
            Severity::Warning => "warning",
        },
        description: describe(finding, Language::English),
    });
    Ok(reply::value(DoctorReport { ok: count_serious(&findings) == 0, findings: listed.collect() }))
}

pub(crate) fn count_serious(findings: &[Finding]) -> usize {
    findings.iter().filter(|finding| finding.severity() == Severity::Serious).count()
}

/// The wording of a finding, for the call and for the page.
pub(crate) fn describe(finding: &Finding, language: Language) -> Description {
    match finding {
        Finding::PassOnUserNotFound => access::pass_on_user_not_found(language),
        Finding::PassOnUserNoToken => access::pass_on_user_no_token(language),
        Finding::Policy { name, risk, actions, is_whole_policy, shared } => {
            let policy = policy::Risky { name, actions, is_whole_policy: *is_whole_policy };
            policy.describe(language, risk, shared.as_ref())
        }
        Finding::AdminMfaMissing { administrators, new_policy } => {
            access::mfa_missing(language, administrators, new_policy)
        }
        Finding::AdminMfaOverridden { administrators, policy } => {
            access::mfa_overridden(language, administrators, policy)
        }
        Finding::AdminWithoutToken(administrators) => access::without_token(language, administrators),
        Finding::AdminsUnchecked(resolver) => access::unchecked(language, resolver),
        Finding::SafeDefaultOff { setting, .. } => access::safe_default(language, *setting),
        Finding::UnsignedRadius(client) => access::unsigned_radius(language, client),
        Finding::UnlimitedPairing(tokens) => access::unlimited_pairing(language, tokens),
        Finding::StaticTokens(tokens) => access::static_tokens(language, tokens),
        Finding::PlainHttp { nodes, .. } => cluster::plain_http(language, nodes),
        Finding::CertificateExpiry { certificate, nodes, expires_at, days_left } => {
            cluster::certificate(language, *certificate, nodes, *expires_at, *days_left < 0)
        }
        Finding::NoRecentBackup(last) => cluster::backup(language, *last),
        Finding::NoSpareVoter { voters, unreachable } => cluster::no_spare(language, *voters, unreachable),
        Finding::NodesUnreachable(nodes) => cluster::unreachable(language, nodes),
    }
}

fn names(objects: &[impl ToString]) -> Vec<String> {
    objects.iter().map(ToString::to_string).collect()
}

/// A name as one word for a shell. Commands get pasted, so a name must not be able to run anything.
fn shell_word(name: &str) -> String {
    let is_plain = name.chars().all(|letter| letter.is_ascii_alphanumeric() || "_-.@".contains(letter));
    if is_plain { name.to_owned() } else { format!("'{}'", name.replace('\'', r"'\''")) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_cannot_add_to_a_command() {
        for (name, word) in
            [("eve@example.org", "eve@example.org"), ("a; b", "'a; b'"), ("$(a)'", r"'$(a)'\'''")]
        {
            assert_eq!(shell_word(name), word);
        }
    }
}
