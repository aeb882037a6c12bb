//! Applies rate limits twice: before a request runs, based on its parameters, and again once the login subject and the
//! request's writes are known (see the `guarded` submodule).

mod attempt;
pub mod guarded;
mod rejection_delay;

use std::net::IpAddr;
use std::ops::ControlFlow;
use std::time::Duration;

use http::Method;
use http::request::Parts;
use parking_lot::Mutex;
use tessera_core::configuration::Configuration;
use tessera_core::context::login_origin::LoginOrigin;
use tessera_core::decide::auth_context::CallingStation;
use tessera_core::decide::protection::familiar;
use tessera_core::decision::LoginSubject;
use tessera_core::decision::facts::Caller;
use tessera_core::record::EntryPoint;
use tessera_core::user::{Owner, UserId};
use tokio::time::Instant;

pub(crate) use self::attempt::Attempt;
pub use self::rejection_delay::RejectionDelay;
use crate::client_address::AddressSources;
use crate::endpoint::Endpoint;
use crate::metrics::Limit;
use crate::params::{Params, user_params};
use crate::rate_limit::in_flight::Slot;
use crate::rate_limit::{self, FailureLimiter, LimitKey, writes};
use crate::reply::{Reply, ReplyOutcome};
use crate::state::SharedState;

/// Per-request rate limit state.
#[derive(Debug)]
pub struct LimitState {
    /// The client's address and networks; empty if it is trusted.
    client: Vec<LimitKey>,
    /// Whether the request could be a credential guess from an untrusted client.
    may_be_guess: bool,
    /// Set if the client is over its limit. The request then runs only for a user who is familiar with its network.
    exceeded_client_limit: Option<(LimitKey, Duration)>,
    slots: Mutex<Vec<Slot>>,
    observations: Mutex<GuardObservations>,
}

#[derive(Debug, Default)]
struct GuardObservations {
    /// The users and tokens that the request involved.
    subjects: Vec<LimitKey>,
    /// The subject whose credential was verified.
    verified_key: Option<LimitKey>,
    has_issued_challenge: bool,
    /// Whether an external system failed the request.
    has_outage: bool,
    has_wrong_guess: bool,
    /// Whether the password was correct, but the sign-in cannot succeed.
    is_turned_away: bool,
    /// Whether the login came from a familiar network or from the user's phone.
    is_familiar: bool,
    /// The user, if the login came from a network that is unfamiliar to them.
    unfamiliar_user: Option<Owner>,
    throttle_reason: Option<ThrottleReason>,
    rejection_delay: Option<RejectionDelay>,
    /// When the request arrived, until it first runs on the node. Later runs get their own timeout.
    arrived: Option<Instant>,
}

/// The limit that blocked a request, and the time to wait.
#[derive(Clone, Copy, Debug)]
enum ThrottleReason {
    TooManyFailures(LimitKey, Duration),
    Writes(Duration),
}

impl LimitState {
    pub fn new(client: Vec<LimitKey>, keys: &[LimitKey]) -> Self {
        Self {
            client,
            may_be_guess: !keys.is_empty(),
            exceeded_client_limit: None,
            slots: Mutex::default(),
            observations: Mutex::default(),
        }
    }

    pub fn set_arrival(&self, arrived: Option<Instant>) {
        self.observations.lock().arrived = arrived;
    }

    pub fn delay_rejection(&self, delay: RejectionDelay) {
        self.observations.lock().rejection_delay = Some(delay);
    }

    /// Waits out the rejection delay. Call [`record_outcome`] first, because the request could time out during the wait.
    pub async fn wait_before_reply(&self, shared: &SharedState, outcome: ReplyOutcome) {
        let until = {
            let observed = self.observations.lock();
            let is_rejected = matches!(outcome, ReplyOutcome::Rejected | ReplyOutcome::Refused)
                && !observed.has_issued_challenge;
            observed.rejection_delay.and_then(|delay| delay.end(shared, is_rejected))
        };
        if let Some(until) = until {
            // Boxed so that the future stays small for logins that are not delayed.
            Box::pin(tokio::time::sleep_until(until)).await;
        }
    }

    /// Waits until the request may run. Returns false if a key reaches its limit first.
    async fn reserve(&self, shared: &SharedState, keys: &[LimitKey]) -> bool {
        let Some(slot) = shared.failure_limiter.reserve(keys).await else { return false };
        self.slots.lock().push(slot);
        true
    }

    /// Stops counting the request as a running guess, so that it holds up no other while it waits.
    pub fn release(&self) {
        self.slots.lock().clear();
    }
}

/// Creates the request's rate limit state, and returns the keys that a failure will count against. The list is empty if
/// the request cannot be used to guess credentials.
pub(crate) fn begin(
    shared: &SharedState,
    configuration: &Configuration,
    endpoint: &Endpoint,
    (peer, parts): (IpAddr, &Parts),
    caller: &Caller,
    params: &Params,
) -> (LimitState, Vec<LimitKey>) {
    let mut networks = shared.failure_limiter.client_keys(&caller.client);
    if networks.is_empty() {
        let sources = address_sources(shared, configuration, (peer, parts), None);
        if let Some(proxy) = sources.opaque_proxy() {
            networks = FailureLimiter::address_keys(proxy);
        } else if params.control().client.is_some() {
            // An address passed as a parameter never exempts the client from the limits.
            networks = shared.failure_limiter.client_keys(&sources.address().to_string());
        }
    }
    let path = endpoint.metrics.path;
    let has_guess = || ["password", "otp", "otp1"].iter().any(|name| params.non_empty(name).is_some());
    let is_guess = endpoint.is_rate_limited
        && (!endpoint.is_page || parts.method == Method::POST)
        && (!rate_limit::is_selfservice_credential_path(path) || has_guess());
    let mut keys = match is_guess {
        true => {
            shared.failure_limiter.request_keys(&networks, path, params, &user_params(params), configuration)
        }
        false => Vec::new(),
    };
    let mut limit_state = LimitState::new(networks, &keys);
    if !keys.is_empty() {
        let (entry, station) = match path {
            _ if rate_limit::is_admin_login(path) => (EntryPoint::Admin, None),
            _ if rate_limit::is_selfservice_credential_path(path) => (EntryPoint::Portal, None),
            _ => (EntryPoint::Validate, params.text("calling_station_id")),
        };
        use_familiar_limit(shared, &mut keys, caller, entry, station);
        // As with RADIUS, guesses that arrive through a gateway must not throttle its other users.
        if caller.client.parse().is_ok_and(|client| configuration.protection.is_gateway(client))
            && keys.iter().any(|key| key.name().is_some())
        {
            keys.retain(|key| !matches!(key, LimitKey::Client(..)));
        } else if let Some(exceeded) = shared.failure_limiter.retry_after(&limit_state.client)
            && LoginOrigin::new(configuration, caller, entry, station).is_some()
            && shared.failure_limiter.claim_lookup(&limit_state.client)
        {
            limit_state.exceeded_client_limit = Some(exceeded);
            keys.retain(|key| !matches!(key, LimitKey::Client(..)));
        }
    }
    (limit_state, keys)
}

/// Gives a login from a familiar network its own allowance, if its user is being guessed at from elsewhere.
pub fn use_familiar_limit(
    shared: &SharedState,
    keys: &mut Vec<LimitKey>,
    caller: &Caller,
    entry: EntryPoint,
    station: Option<&str>,
) {
    let Some(owner) = keys.iter().find_map(|key| shared.failure_limiter.attacked_names.owner(key.name()?))
    else {
        return;
    };
    let station = station.and_then(CallingStation::new);
    let station = station.as_ref().map(CallingStation::as_str);
    let Some(origin) = LoginOrigin::new(&shared.node.configuration(), caller, entry, station) else { return };
    let store = shared.node.store();
    if familiar::networks(&*store.view(), &owner, store.now())
        .iter()
        .any(|(known, _)| *known == origin.network)
    {
        // The limit for the resolved user is applied again once the request runs.
        keys.retain(|key| !matches!(key, LimitKey::User(_)));
        for key in keys {
            *key = key.for_familiar_networks();
        }
    }
}

/// Waits until a request may run, or breaks with a 429 reply.
///
/// Calls `begin` again if a limit is reached during the wait, because familiar networks then have their own allowance.
pub async fn admit(
    shared: &SharedState,
    begin: impl Fn() -> (LimitState, Vec<LimitKey>),
) -> ControlFlow<Reply, (LimitState, Vec<LimitKey>)> {
    loop {
        let (limit_state, keys) = begin();
        if let Some(reply) = rate_limit_reply(shared, &keys) {
            return ControlFlow::Break(reply);
        }
        if keys.is_empty() || limit_state.reserve(shared, &keys).await {
            return ControlFlow::Continue((limit_state, keys));
        }
    }
}

/// Returns a 429 reply if any of these keys is over its limit.
fn rate_limit_reply(shared: &SharedState, keys: &[LimitKey]) -> Option<Reply> {
    let (key, time) = shared.failure_limiter.retry_after(keys)?;
    shared.metrics.record_limit_exceeded(key.into());
    Some(rate_limit::throttled_reply(key, time))
}

/// Applies the rate limit to admin requests that could be used to guess the signed-in administrator's password.
pub(crate) async fn throttle_caller(
    shared: &SharedState,
    limit_state: &LimitState,
    endpoint: &Endpoint,
    caller: &Caller,
    keys: &mut Vec<LimitKey>,
) -> Option<Reply> {
    let administrator = caller.administrator.as_ref().filter(|_| !keys.is_empty())?;
    let user_id = UserId::from(administrator.login.as_str());
    let caller_key = rate_limit::subject_key(&LoginSubject::User(Owner {
        resolver: administrator.resolver.clone(),
        user_id,
    }));
    // The request must not wait for a slot that it holds itself.
    if keys.contains(&caller_key) {
        return None;
    }
    keys.push(caller_key);
    // Elsewhere the caller may be a service account, whose users must not wait for each other.
    if endpoint.metrics.path != "/tools/setPassword" {
        return rate_limit_reply(shared, &[caller_key]);
    }
    while !limit_state.reserve(shared, &[caller_key]).await {
        if let Some(reply) = rate_limit_reply(shared, &[caller_key]) {
            return Some(reply);
        }
    }
    None
}

/// Records a request's outcome. Returns a replacement reply if the request was throttled.
///
/// Only the first throttled request for a name counts against the client; later ones are blocked before any lookup. As
/// a result, a client that serves many users is not throttled just because one of them is under attack. A client that
/// keeps trying new spellings of the name is still throttled.
pub fn record_outcome(
    shared: &SharedState,
    mut keys: Vec<LimitKey>,
    limit_state: &LimitState,
    outcome: ReplyOutcome,
) -> Option<Reply> {
    // Released on return, when any failure has been counted.
    let _slots = std::mem::take(&mut *limit_state.slots.lock());
    let mut observed = limit_state.observations.lock();
    if let Some((key, time)) = limit_state.exceeded_client_limit.filter(|_| !observed.is_familiar) {
        shared.metrics.record_limit_exceeded(key.into());
        return Some(rate_limit::throttled_reply(key, time));
    }
    if let Some(owner) = observed.unfamiliar_user.take().filter(|_| outcome != ReplyOutcome::Ok)
        && let Some(name) = keys.iter().find_map(|key| key.name())
    {
        shared.failure_limiter.attacked_names.insert(name, owner);
    }
    match observed.throttle_reason {
        Some(ThrottleReason::TooManyFailures(key, time)) => {
            shared.failure_limiter.record_alias(&keys, key);
            keys.retain(|key| matches!(key, LimitKey::Client(..)));
            shared.failure_limiter.record_failure(&keys, &[]);
            shared.metrics.record_limit_exceeded(key.into());
            return Some(rate_limit::throttled_reply(key, time));
        }
        Some(ThrottleReason::Writes(time)) => {
            shared.metrics.record_limit_exceeded(Limit::Writes);
            return Some(writes::throttled_reply(time));
        }
        None if !limit_state.may_be_guess => return None,
        None => {}
    }
    let mut subjects = std::mem::take(&mut observed.subjects);
    for key in &subjects {
        if !keys.contains(key) {
            keys.push(*key);
        }
    }
    match (outcome, observed.verified_key) {
        (ReplyOutcome::Ok, Some(owner)) => {
            shared.failure_limiter.refund(&keys, owner);
            shared.failure_limiter.record_login(&limit_state.client);
        }
        // No credential was verified: the form was empty, the request was a poll, or a policy skipped the check.
        // Earlier failures are therefore not refunded.
        (ReplyOutcome::Ok, None) | (ReplyOutcome::Unavailable, _) => {}
        _ if observed.has_outage && !observed.has_wrong_guess => {}
        (ReplyOutcome::Rejected | ReplyOutcome::Refused, verified) => {
            // A challenge was issued, so the PIN was correct. Do not count a failure against the client, because it
            // would never be refunded if the client only polls for the result from here on.
            if observed.is_turned_away || (observed.has_issued_challenge && !subjects.is_empty()) {
                keys.retain(|key| !matches!(key, LimitKey::Client(..)));
            }
            subjects.extend(verified.filter(|owner| !subjects.contains(owner)));
            shared.failure_limiter.record_failure(&keys, &subjects);
        }
    }
    None
}

/// Trusted callers may supply the end user's address in `parameter`. Set `parameter` to `None` wherever access is granted
/// based on the address alone.
pub(crate) fn address_sources<'a>(
    shared: &'a SharedState,
    configuration: &'a Configuration,
    (peer, parts): (IpAddr, &'a Parts),
    parameter: Option<&'a str>,
) -> AddressSources<'a> {
    AddressSources {
        peer,
        headers: &parts.headers,
        parameter,
        trusted_networks: &shared.settings.trusted_proxies,
        settings: &configuration.settings,
    }
}
