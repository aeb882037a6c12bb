//! Runs the real login for a user whose credentials are assumed to be correct.
//!
//! Each attempt has a context of its own, which is dropped with its writes, messages and grant. Only directory lookups
//! leave it. The login code knows of a dry run only where it would compare a secret or ask another server.
//!
//! `tessera why`, previews, the user's page and the portal's instructions all use it.

mod attempt;
pub mod overview;
#[cfg(test)]
mod tests;

use std::net::{IpAddr, Ipv4Addr};

use self::attempt::SimulatedLogin;
use crate::algo::radius::nas_identifier::NasKey;
use crate::configuration::application::LoginClient;
use crate::configuration::radius_client::clients_for_address;
use crate::context::assumption::TokenlessRule;
use crate::decide::directory::user::{UserParams, UserResolution};
use crate::decide::prelude::*;
use crate::decision::facts::{Answer, ClientKind, Facts};
use crate::message::RecipientProblem;
use crate::policy::condition::client::RequestClient;
use crate::record::FirstFactor;
use crate::user::{ApplicationName, RadiusClientName};

/// Maximum number of addresses to try for an application that has none.
const ADDRESSES_MAX: usize = 128;

/// A login to evaluate. The caller checks that the administrator may see the user.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct DryRun {
    pub user: UserParams,
    pub client: Client,
    /// Without a method, each of the user's tokens is tried.
    pub method: Option<TokenType>,
}

/// Where a login comes from. A RADIUS client or an address identifies its application, as in a real login.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Client {
    /// Stands for the application's key, or for its first RADIUS client. Ignored if `radius_client` is set.
    pub application: Option<ApplicationName>,
    pub radius_client: Option<RadiusClientName>,
    /// Defaults to the connection's first address. Without either, policies for all addresses apply.
    pub address: Option<IpAddr>,
    pub nas: Option<NasKey>,
}

impl Client {
    /// Interprets an address that an administrator has entered. That of an application's gateway means a RADIUS login.
    pub(crate) fn at(configuration: &Configuration, RequestClient { address, nas }: RequestClient) -> Self {
        let clients = &configuration.radius_clients;
        let gateway = match address {
            Some(address) => {
                clients_for_address(clients, address, |client| client.accepts_nas(nas)).first().copied()
            }
            None => clients.iter().find(|client| nas.is_some() && client.nas == nas),
        };
        let is_http = address.is_none_or(|address| configuration.application_at(address).is_some());
        let radius_client = gateway
            .map(|client| client.name.clone())
            .filter(|name| !is_http || configuration.application_of_radius_client(name.as_str()).is_some());
        Self { application: None, radius_client, address, nas }
    }
}

impl From<ApplicationName> for Client {
    fn from(name: ApplicationName) -> Self {
        Self { application: Some(name), ..Self::default() }
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Outcome {
    Accepted(Acceptance),
    Rejected(Rejection),
    /// The login passes the checks here, and another server checks the factors.
    Forwarded,
    /// An outage, or `ClientNotAuthorized` if the outcome at an application depends on an address that is not known.
    /// `RadiusPushRequired` and `RadiusPapRequired` mean that the login fails if the gateway sends no password.
    Unknown(FailureReason),
}

/// How a user gets in. If there are several ways, all fields but `methods` describe the weakest.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Acceptance {
    pub first_factor: Option<FirstFactor>,
    /// The types of the tokens that are accepted, sorted.
    pub methods: Vec<TokenType>,
    /// From 0 to 2, including one that the application checks.
    pub factors: u8,
    pub rule: Option<TokenlessRule>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Rejection {
    Reason(FailureReason),
    /// The request ends in an error, for example because a policy is invalid or the RADIUS client does not exist.
    Error(Refusal),
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Report {
    pub outcome: Outcome,
    /// `NoUser` if the login ends before the user is looked up.
    pub user: UserResolution,
    /// The application whose rules apply.
    pub application: Option<ApplicationName>,
    /// The outcome with each of the user's confirmed tokens.
    pub tokens: Vec<(Serial, Outcome)>,
    pub recipient_problems: BTreeMap<Serial, RecipientProblem>,
    /// The rules that the login tries for lack of a token, in order.
    pub rules: Vec<TokenlessRule>,
}

impl From<Refusal> for Outcome {
    fn from(refusal: Refusal) -> Self {
        if matches!(refusal, Refusal::Unavailable(_)) {
            Self::Unknown(FailureReason::ResolverUnavailable)
        } else {
            Self::Rejected(Rejection::Error(refusal))
        }
    }
}

impl DryRun {
    /// Evaluates the login under the configuration that `cx` sees.
    pub fn run(&self, cx: &mut Context<'_>) -> Result<Report, Stop> {
        let (configuration, answers) = (cx.view.configuration(), cx.facts.answers);
        self.run_with(cx, &configuration, answers)
    }

    /// Evaluates the login under any configuration. Returns [`Stop::Ask`] for a lookup that `answers` lacks, which a
    /// caller with a user list can answer itself.
    pub fn run_with(
        &self,
        cx: &Context<'_>,
        configuration: &Arc<Configuration>,
        answers: &[(Question, Answer)],
    ) -> Result<Report, Stop> {
        let facts = Facts { answers, ..cx.facts };
        let login = SimulatedLogin::new(cx.view.untracked_state(), configuration, facts, self);
        match login.map_err(Stop::from).and_then(|login| evaluate_anywhere(login, configuration)) {
            Err(Stop::Refuse(refusal)) => Ok(Report {
                outcome: refusal.into(),
                user: UserResolution::NoUser,
                application: self.client.application.clone(),
                tokens: Vec::new(),
                recipient_problems: BTreeMap::new(),
                rules: Vec::new(),
            }),
            result => result,
        }
    }

    /// Like [`Self::run`], but takes the address for the user's own, which may be blocked. Without any client, evaluates
    /// the user and the policies even if no caller has LinOTP's rules.
    pub(crate) fn diagnose(&self, cx: &mut Context<'_>) -> Result<Report, Stop> {
        let configuration = cx.view.configuration();
        let mut login = SimulatedLogin::new(cx.view.untracked_state(), &configuration, cx.facts, self)?;
        if self.client == Client::default() {
            login.client = Some(LoginClient::Exempt);
        } else if self.client.address.is_some() {
            login.caller.client_kind = ClientKind::Reported;
        }
        let report = evaluate_anywhere(login, &configuration)?;
        self.check_without_password(cx, report)
    }

    /// Withdraws the promise of a login that needs a password, where the gateway may send none. Searches for weak logins
    /// skip this, because the gateway may also send one.
    fn check_without_password(&self, cx: &mut Context<'_>, mut report: Report) -> Result<Report, Stop> {
        let configuration = cx.view.configuration();
        let application = report.application.as_ref().and_then(|name| configuration.applications.get(name));
        if application.is_some_and(|found| found.is_push_only())
            && matches!(report.outcome, Outcome::Accepted(_) | Outcome::Forwarded)
            && let Some(login) =
                SimulatedLogin::new(cx.view.untracked_state(), &configuration, cx.facts, self)?
                    .without_password()
            && matches!(login.evaluate()?.outcome, Outcome::Rejected(_))
        {
            report.outcome = Outcome::Unknown(if report.outcome == Outcome::Forwarded {
                FailureReason::RadiusPapRequired
            } else {
                FailureReason::RadiusPushRequired
            });
        }
        Ok(report)
    }
}

/// Returns the addresses at which the policies for logins can change.
fn policy_addresses(configuration: &Configuration) -> BTreeSet<IpAddr> {
    let policies =
        configuration.policies.active().filter(|policy| policy.scope.is_some_and(Scope::decides_logins));
    policies.flat_map(Policy::network_edges).collect()
}

/// A key works from any address, so without one, tries each network that policies name, and an address outside them.
fn evaluate_anywhere(mut login: SimulatedLogin<'_>, configuration: &Configuration) -> Result<Report, Stop> {
    if !login.caller.client.is_empty() || !matches!(login.client, Some(LoginClient::Application(_))) {
        return login.evaluate();
    }
    login.caller.client = Ipv4Addr::BROADCAST.to_string();
    let mut report = login.evaluate()?;
    for (tried, address) in policy_addresses(configuration).into_iter().enumerate() {
        login.caller.client = address.to_string();
        if tried == ADDRESSES_MAX || login.evaluate()?.outcome != report.outcome {
            report.outcome = Outcome::Unknown(FailureReason::ClientNotAuthorized);
            break;
        }
    }
    Ok(report)
}
