//! Applies the limits to a request: first by what it says, before it is decided, and again once deciding it has shown whom it is
//! about and what it writes ([`guarded`]).

mod guarded;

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

pub(crate) use self::guarded::run;
use crate::call::{Call, Shared, client, user_of};
use crate::endpoint::Endpoint;
use crate::limits::{self, Who, writes};
use crate::metrics::Limit;
use crate::params::Params;
use crate::reply::{Ending, Reply};

/// The least time that a refused login takes where passwords are checked.
const REFUSAL_TIME: Duration = Duration::from_millis(100);
/// What each byte of the password adds to that: the cost of the SHA-2 schemes of `crypt(3)` grows with the length.
const REFUSAL_TIME_PER_BYTE: Duration = Duration::from_micros(400);
/// Longer passwords are not checked.
const PASSWORD_BYTES_MAX: u32 = 512;

/// Whom the limits count a request against, and what deciding it has shown.
#[derive(Debug)]
pub(crate) struct Findings {
    /// The client's address and networks; empty if it is trusted.
    client: Vec<Who>,
    /// Whether the request allows guessing and its client is not trusted.
    is_guarded: bool,
    found: Mutex<Found>,
}

#[derive(Debug, Default)]
struct Found {
    /// The users and tokens that it was about.
    about: Vec<Who>,
    /// Whose credential was verified.
    verified: Option<Who>,
    has_issued_challenge: bool,
    /// Why it was not decided.
    stopped: Option<Stopped>,
}

/// A limit that has stopped a decision, and the time to wait.
#[derive(Clone, Copy, Debug)]
enum Stopped {
    Refusals(Who, Duration),
    Writes(Duration),
}

impl Findings {
    pub(crate) fn new(client: Vec<Who>, concerned: &[Who]) -> Self {
        Self { client, is_guarded: !concerned.is_empty(), found: Mutex::default() }
    }

    fn found(&self) -> MutexGuard<'_, Found> {
        self.found.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Begins the findings of a request, and says whose refusals it may add to: none unless it allows guessing.
pub(crate) fn begin(
    shared: &Shared,
    configuration: &Configuration,
    endpoint: &Endpoint,
    (peer, parts): (IpAddr, &Parts),
    caller: &Caller,
    params: &Params,
) -> (Findings, Vec<Who>) {
    let mut networks = shared.refusals.client(&caller.client);
    if networks.is_empty() && params.control().client.is_some() {
        // An address named in a parameter exempts nobody from the limits.
        networks = shared.refusals.client(&client(shared, configuration, (peer, parts), None).to_string());
    }
    let path = endpoint.metrics.path;
    let has_guess = || ["password", "otp", "otp1"].iter().any(|name| params.filled(name).is_some());
    let is_guess = endpoint.guarded
        && (!endpoint.is_page || parts.method == Method::POST)
        && (!limits::is_guessed_by_users(path) || has_guess());
    let concerned = match is_guess {
        true => shared.refusals.concerned(&networks, path, params, &user_of(params), &configuration.settings),
        false => Vec::new(),
    };
    (Findings::new(networks, &concerned), concerned)
}

/// The reply if any of these was refused too often.
pub(crate) fn turned_away(shared: &Shared, all: &[Who]) -> Option<Reply> {
    let (who, time) = shared.refusals.waiting(all)?;
    shared.metrics.turned_away(who.into());
    Some(limits::wait(who, time))
}

/// The same for an administrator whose call allows guessing: it concerns their own password.
pub(crate) fn caller_turned_away(call: &Call, concerned: &mut Vec<Who>) -> Option<Reply> {
    let administrator = call.caller.administrator.as_ref().filter(|_| !concerned.is_empty())?;
    let user_id = UserId::from(administrator.login.as_str());
    let own =
        limits::decided(&LoginSubject::User(Owner { resolver: administrator.resolver.clone(), user_id }));
    concerned.push(own);
    turned_away(&call.shared, &[own])
}

/// Counts how a request ended; returns the reply that takes the place of its own if it was not decided.
///
/// If it was not decided, the first time counts as the client's refusal; from then on the name is known, and stopped before any
/// look-up. So a server is not held up by those who guess at one of its users, but clients that keep inventing spellings are.
pub(crate) fn settle(
    shared: &Shared,
    mut concerned: Vec<Who>,
    findings: &Findings,
    ending: Ending,
) -> Option<Reply> {
    let mut found = findings.found();
    match found.stopped {
        Some(Stopped::Refusals(who, time)) => {
            shared.refusals.recognise(&concerned, who);
            concerned.retain(|who| matches!(who, Who::Client(..)));
            shared.refusals.count(&concerned, &[]);
            shared.metrics.turned_away(who.into());
            return Some(limits::wait(who, time));
        }
        Some(Stopped::Writes(time)) => {
            shared.metrics.turned_away(Limit::Writes);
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
        (Ending::Ok, Some(owner)) => shared.refusals.refund(&concerned, owner),
        // An empty form, a poll or a login that a policy waives proves nothing.
        (Ending::Ok, None) | (Ending::Unavailable, _) => {}
        (Ending::Rejected | Ending::Refused, verified) => {
            // The PIN was right. A login server that polls for the answer never sends a credential that would take this back.
            if found.has_issued_challenge && !subjects.is_empty() {
                concerned.retain(|who| !matches!(who, Who::Client(..)));
            }
            subjects.extend(verified.filter(|owner| !subjects.contains(owner)));
            shared.refusals.count(&concerned, &subjects);
        }
    }
    None
}

/// Gives refused logins the same duration whether or not a resolver has checked a password, which it does only for users who
/// exist. The self-service has a delay of its own.
pub(crate) struct RefusalTime {
    earliest: Instant,
    is_administrator: bool,
}

impl RefusalTime {
    /// For a login of a user that begins now.
    pub(crate) fn of_user(password_bytes: usize) -> Self {
        let bytes = u32::try_from(password_bytes).unwrap_or(u32::MAX).min(PASSWORD_BYTES_MAX);
        Self {
            earliest: Instant::now() + REFUSAL_TIME + REFUSAL_TIME_PER_BYTE * bytes,
            is_administrator: false,
        }
    }

    /// For a request that begins now; `None` if it is no login.
    pub(crate) fn of(endpoint: &Endpoint, params: &Params) -> Option<Self> {
        let path = endpoint.metrics.path;
        if !endpoint.guarded || limits::is_guessed_by_users(path) {
            return None;
        }
        let is_administrator = limits::is_admin_login(path);
        let password = params.text(if is_administrator { "password" } else { "pass" });
        Some(Self { is_administrator, ..Self::of_user(password.map_or(0, str::len)) })
    }

    /// Waits if the login was refused. Successes and challenges are never delayed.
    pub(crate) async fn wait(self, shared: &Shared, findings: &Findings, ending: Ending) {
        if !matches!(ending, Ending::Rejected | Ending::Refused) || findings.found().has_issued_challenge {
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
            // On the heap, so that other logins do not carry room for a timer.
            Box::pin(tokio::time::sleep_until(self.earliest)).await;
        }
    }
}
