//! Turns away whoever is refused too often: first by what the request says, before it is decided, and again once deciding it
//! has shown whom it is about.

use std::collections::BTreeSet;
use std::net::IpAddr;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use http::Method;
use http::request::Parts;
use tessera_core::configuration::Configuration;
use tessera_core::context::{Context, Request};
use tessera_core::decision::{LoginSubject, Refusal, Stop};
use tessera_core::facts::Caller;
use tessera_core::policy::catalogue::access::SystemRight;
use tessera_core::user::{Owner, TransactionId, UserId};

use crate::call::{Call, Shared, client, user_of};
use crate::endpoint::Endpoint;
use crate::limits::{self, Refusals, Who};
use crate::params::Params;
use crate::reply::{Ending, Reply};

/// Whose refusals a request may add to; nobody's unless it allows guessing.
pub(crate) fn concerned(
    shared: &Shared,
    configuration: &Configuration,
    endpoint: &Endpoint,
    (peer, parts): (IpAddr, &Parts),
    caller: &Caller,
    params: &Params,
) -> Vec<Who> {
    // A page with an empty form is no answer, so it must not count as a success either.
    if !endpoint.guarded || (endpoint.is_page && parts.method != Method::POST) {
        return Vec::new();
    }
    let has_guess = || ["password", "otp", "otp1"].iter().any(|name| params.filled(name).is_some());
    if limits::is_guessed_by_users(endpoint.metrics.path) && !has_guess() {
        return Vec::new();
    }
    let (path, user) = (endpoint.metrics.path, user_of(params));
    let of = |client: &str| shared.refusals.concerned(client, path, params, &user, &configuration.settings);
    let named = of(&caller.client);
    if named.is_empty() && params.control().client.is_some() {
        // An address named in a parameter exempts nobody from the limits.
        return of(&client(shared, configuration, (peer, parts), None).to_string());
    }
    named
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
    let own = LoginSubject::User(Owner { resolver: administrator.resolver.clone(), user_id });
    let own = limits::decided(&BTreeSet::from([own]));
    let page = turned_away(&call.shared, &own);
    concerned.extend(own);
    page
}

/// What deciding a request has shown.
#[derive(Debug)]
pub(crate) struct Findings {
    /// Whether the request allows guessing; if not, nobody has to wait.
    is_guarded: bool,
    about: Mutex<BTreeSet<LoginSubject>>,
    /// Who of them has to wait, and how long.
    waits: Mutex<Option<(Who, Duration)>>,
}

impl Findings {
    pub(crate) fn new(is_guarded: bool) -> Self {
        Self { is_guarded, about: Mutex::default(), waits: Mutex::default() }
    }

    pub(crate) fn add(&self, mut about: BTreeSet<LoginSubject>) {
        self.about.lock().unwrap_or_else(PoisonError::into_inner).append(&mut about);
    }
}

/// A request that stays undecided if it turns out to be about somebody refused too often.
///
/// So nobody learns whether a guess was right, and no OTP is used up for a withheld answer.
pub(crate) struct Guarded<'a, R> {
    pub(crate) request: R,
    pub(crate) refusals: &'a Refusals,
    pub(crate) findings: &'a Findings,
}

// The request supplies whatever the trait has a default for. A test checks the constants.
#[deny(clippy::missing_trait_methods)]
impl<R: Request> Request for Guarded<'_, R> {
    type Reply = R::Reply;

    const AUDITED: bool = R::AUDITED;
    const LISTS: bool = R::LISTS;
    const SLOW: bool = R::SLOW;
    const QUESTIONS_MAX: usize = R::QUESTIONS_MAX;
    const RIGHT: Option<SystemRight> = R::RIGHT;

    fn undelivered(reply: R::Reply, challenge: &TransactionId) -> R::Reply {
        R::undelivered(reply, challenge)
    }

    fn lane(&self) -> Option<String> {
        self.request.lane()
    }

    fn decide(&self, cx: &mut Context<'_>) -> Result<R::Reply, Stop> {
        let decided = self.request.decide(cx);
        if !self.findings.is_guarded {
            return decided;
        }
        // This also applies if the result is only a question: a server asked about a password or an OTP considers it used.
        let waits = self.refusals.waiting(&limits::decided(&cx.about));
        *self.findings.waits.lock().unwrap_or_else(PoisonError::into_inner) = waits;
        if waits.is_some() {
            return Err(Refusal::Other("refused too often, not decided".to_owned()).into());
        }
        decided
    }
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
    if concerned.is_empty() {
        return None;
    }
    let waits = *findings.waits.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some((who, time)) = waits {
        shared.refusals.recognise(&concerned, who);
        concerned.retain(|who| matches!(who, Who::Client(..)));
        shared.refusals.settle(&concerned, Ending::Rejected);
        shared.metrics.turned_away(who.into());
        return Some(limits::wait(who, time));
    }
    let mut decided = limits::decided(&findings.about.lock().unwrap_or_else(PoisonError::into_inner));
    decided.retain(|who| !concerned.contains(who));
    concerned.extend(decided);
    shared.refusals.settle(&concerned, ending);
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A constant not taken from the request would keep the trait's default.
    #[test]
    fn a_guarded_request_has_all_constants_of_its_own() {
        let constants = |text: &str, head: &str| -> BTreeSet<String> {
            let body = text.split_once(head).unwrap().1.split("\n}").next().unwrap();
            let names = body.lines().filter_map(|line| line.trim().strip_prefix("const ")?.split_once(':'));
            names.map(|(name, _)| name.to_owned()).collect()
        };
        let wanted = constants(include_str!("../../core/src/context.rs"), "pub trait Request");
        assert!(wanted.len() >= 4, "{wanted:?}");
        assert_eq!(constants(include_str!("guard.rs"), "Request for Guarded"), wanted);
    }
}
