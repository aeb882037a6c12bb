//! Applies rate limits twice: before a request runs, based on its parameters, and again once its subject and writes are
//! known ([`guarded`]).

pub mod guarded;

use std::net::IpAddr;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use http::Method;
use http::request::Parts;
use tessera_core::configuration::Configuration;
use tessera_core::decision::LoginSubject;
use tessera_core::facts::Caller;
use tessera_core::resolver_name::ADMIN_REALM;
use tessera_core::user::{Owner, RealmName, UserId};
use tokio::time::Instant;

use crate::client_address::AddressSources;
use crate::endpoint::Endpoint;
use crate::metrics::Limit;
use crate::params::{Params, user_params};
use crate::rate_limit::{self, LimitKey, writes};
use crate::reply::{Reply, ReplyOutcome};
use crate::state::Shared;

/// The minimum duration of a failed login when resolvers check passwords.
const REFUSAL_TIME: Duration = Duration::from_millis(100);
/// Extra delay per password byte, because the cost of the SHA-2 `crypt(3)` schemes grows with the length.
const REFUSAL_TIME_PER_BYTE: Duration = Duration::from_micros(400);
/// Longer passwords are not checked.
const PASSWORD_BYTES_MAX: u32 = 512;

/// Per-request rate limit state.
#[derive(Debug)]
pub struct LimitState {
    /// The client's address and networks; empty if it is trusted.
    client: Vec<LimitKey>,
    /// Whether the request could be a credential guess from an untrusted client.
    is_guarded: bool,
    found: Mutex<Observed>,
}

#[derive(Debug, Default)]
struct Observed {
    /// The users and tokens that the request concerned.
    about: Vec<LimitKey>,
    /// The subject whose credential was verified.
    verified: Option<LimitKey>,
    has_issued_challenge: bool,
    stopped: Option<Stopped>,
}

/// The limit that blocked a request, and the time to wait.
#[derive(Clone, Copy, Debug)]
enum Stopped {
    Refusals(LimitKey, Duration),
    Writes(Duration),
}

impl LimitState {
    pub fn new(client: Vec<LimitKey>, concerned: &[LimitKey]) -> Self {
        Self { client, is_guarded: !concerned.is_empty(), found: Mutex::default() }
    }

    fn found(&self) -> MutexGuard<'_, Observed> {
        self.found.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Creates the request's limit state and returns the keys that a failure counts against. There are none unless the
/// request could be a guess.
pub(crate) fn begin(
    shared: &Shared,
    configuration: &Configuration,
    endpoint: &Endpoint,
    (peer, parts): (IpAddr, &Parts),
    caller: &Caller,
    params: &Params,
) -> (LimitState, Vec<LimitKey>) {
    let mut networks = shared.refusals.client(&caller.client);
    if networks.is_empty() && params.control().client.is_some() {
        // An address passed as a parameter never exempts the client from the limits.
        networks =
            shared.refusals.client(&client_address(shared, configuration, (peer, parts), None).to_string());
    }
    let path = endpoint.metrics.path;
    let has_guess = || ["password", "otp", "otp1"].iter().any(|name| params.filled(name).is_some());
    let is_guess = endpoint.guarded
        && (!endpoint.is_page || parts.method == Method::POST)
        && (!rate_limit::is_guessed_by_users(path) || has_guess());
    let concerned = match is_guess {
        true => {
            shared.refusals.concerned(&networks, path, params, &user_params(params), &configuration.settings)
        }
        false => Vec::new(),
    };
    (LimitState::new(networks, &concerned), concerned)
}

/// Returns a 429 reply if any of these keys is over its limit.
pub fn rate_limited(shared: &Shared, all: &[LimitKey]) -> Option<Reply> {
    let (who, time) = shared.refusals.waiting(all)?;
    shared.metrics.rate_limited(who.into());
    Some(rate_limit::wait(who, time))
}

/// Applies the limit to an administrator whose call could be a guess at their own password.
pub(crate) fn caller_rate_limited(
    shared: &Shared,
    caller: &Caller,
    concerned: &mut Vec<LimitKey>,
) -> Option<Reply> {
    let administrator = caller.administrator.as_ref().filter(|_| !concerned.is_empty())?;
    let user_id = UserId::from(administrator.login.as_str());
    let own =
        rate_limit::decided(&LoginSubject::User(Owner { resolver: administrator.resolver.clone(), user_id }));
    concerned.push(own);
    rate_limited(shared, &[own])
}

/// Records a request's outcome. Returns a replacement reply if the request was throttled.
///
/// The first throttled request counts as a failure for the client. After that, the name is recognised and blocked
/// before any lookup. A server is therefore not throttled because one of its users is under attack, but a client that
/// keeps trying new spellings is.
pub fn settle(
    shared: &Shared,
    mut concerned: Vec<LimitKey>,
    limit_state: &LimitState,
    ending: ReplyOutcome,
) -> Option<Reply> {
    let mut found = limit_state.found();
    match found.stopped {
        Some(Stopped::Refusals(who, time)) => {
            shared.refusals.recognise(&concerned, who);
            concerned.retain(|who| matches!(who, LimitKey::Client(..)));
            shared.refusals.count(&concerned, &[]);
            shared.metrics.rate_limited(who.into());
            return Some(rate_limit::wait(who, time));
        }
        Some(Stopped::Writes(time)) => {
            shared.metrics.rate_limited(Limit::Writes);
            return Some(writes::wait(time));
        }
        None if concerned.is_empty() => return None,
        None => {}
    }
    let mut subjects = std::mem::take(&mut found.about);
    for who in &subjects {
        if !concerned.contains(who) {
            concerned.push(*who);
        }
    }
    match (ending, found.verified) {
        (ReplyOutcome::Ok, Some(owner)) => shared.refusals.refund(&concerned, owner),
        // An empty form, a poll or a login that a policy waives proves nothing.
        (ReplyOutcome::Ok, None) | (ReplyOutcome::Unavailable, _) => {}
        (ReplyOutcome::Rejected | ReplyOutcome::Refused, verified) => {
            // The PIN was correct. A login server that polls for the result never sends a credential to earn a refund.
            if found.has_issued_challenge && !subjects.is_empty() {
                concerned.retain(|who| !matches!(who, LimitKey::Client(..)));
            }
            subjects.extend(verified.filter(|owner| !subjects.contains(owner)));
            shared.refusals.count(&concerned, &subjects);
        }
    }
    None
}

/// Pads failed logins to a constant duration, because resolvers check passwords only for users who exist. Self-service
/// has its own delay.
pub struct RejectionDelay {
    earliest: Instant,
    is_administrator: bool,
}

impl RejectionDelay {
    /// Starts the timer for a user login.
    pub fn of_user(password_bytes: usize) -> Self {
        let bytes = u32::try_from(password_bytes).unwrap_or(u32::MAX).min(PASSWORD_BYTES_MAX);
        Self {
            earliest: Instant::now() + REFUSAL_TIME + REFUSAL_TIME_PER_BYTE * bytes,
            is_administrator: false,
        }
    }

    /// Starts the timer for a request. Returns `None` if it is not a login.
    pub fn of(endpoint: &Endpoint, params: &Params) -> Option<Self> {
        let path = endpoint.metrics.path;
        if !endpoint.guarded || rate_limit::is_guessed_by_users(path) {
            return None;
        }
        let is_administrator = rate_limit::is_admin_login(path);
        let password = params.text(if is_administrator { "password" } else { "pass" });
        Some(Self { is_administrator, ..Self::of_user(password.map_or(0, str::len)) })
    }

    /// Waits if the login was refused. Successes and challenges are never delayed.
    pub async fn wait(self, shared: &Shared, limit_state: &LimitState, ending: ReplyOutcome) {
        if !matches!(ending, ReplyOutcome::Rejected | ReplyOutcome::Refused)
            || limit_state.found().has_issued_challenge
        {
            return;
        }
        let configuration = shared.node.configuration();
        // For local administrators a hash is computed whether they exist or not.
        let checks_passwords = match self.is_administrator {
            true => configuration
                .realms
                .get(&RealmName::from(ADMIN_REALM))
                .is_some_and(|realm| realm.resolvers.len() > 1),
            false => configuration.policies.checks_passwords(),
        };
        if checks_passwords {
            // Boxed to keep the future small for other logins.
            Box::pin(tokio::time::sleep_until(self.earliest)).await;
        }
    }
}

/// Returns the client's address. Trusted callers may pass their user's address in `parameter`; pass `None` wherever the
/// address itself grants access.
pub(crate) fn client_address(
    shared: &Shared,
    configuration: &Configuration,
    (peer, parts): (IpAddr, &Parts),
    parameter: Option<&str>,
) -> IpAddr {
    let evidence = AddressSources {
        peer,
        headers: &parts.headers,
        parameter,
        trusted: &shared.settings.trusted_proxies,
        settings: &configuration.settings,
    };
    evidence.address()
}
