//! Which server checks a user's logins.
//!
//! A policy with both `forward_server` and `forward_learn` runs a migration side by side. It outranks the forwarding
//! that was copied from the old server, which applies that itself. Otherwise each server would keep its own counters.

use crate::context::Context;
use crate::decide::directory::user::KnownUser;
use crate::decide::policy_lookup::{PolicyTarget, subject, value};
use crate::decision::Stop;
use crate::policy::PolicySet;
use crate::policy::catalogue::Action;
use crate::policy::catalogue::authentication::{
    FORWARD_LEARN, FORWARD_ON_NO_TOKEN, FORWARD_SERVER, FORWARD_TIMEOUT,
};
use crate::policy::value::ActionValue;
use crate::record::Key;
use crate::user::PolicyName;

pub(crate) struct Forwarding {
    pub(crate) urls: Box<str>,
    pub(crate) timeout_seconds: Option<i64>,
    pub(crate) is_only_without_token: bool,
    pub(crate) learns: bool,
}

/// Returns `None` if no policy names a server for this login.
pub(crate) fn find(cx: &mut Context<'_>, user: &KnownUser) -> Result<Option<Forwarding>, Stop> {
    let (configuration, target) = (cx.view.configuration(), PolicyTarget::user(user));
    let policies = &configuration.policies;
    if !policies.may_set(FORWARD_SERVER.scope, FORWARD_SERVER.name) {
        return Ok(None);
    }
    let subject = subject(cx, target)?;
    let mut turned_on_by = |action| -> Result<_, Stop> {
        Ok(policies.value(action, &subject, cx)?.filter(|found| found.value).map(|found| found.policy))
    };
    let (learner, mut limiter) = (turned_on_by(&FORWARD_LEARN)?, turned_on_by(&FORWARD_ON_NO_TOKEN)?);
    let own_urls = learner.as_ref().and_then(|name| value_in(policies, name, &FORWARD_SERVER));
    let mut timeout_seconds = None;
    if own_urls.is_some() {
        timeout_seconds = learner.as_ref().and_then(|name| value_in(policies, name, &FORWARD_TIMEOUT));
        // An operator's own switch still applies, for example to move a few users over first.
        limiter.take_if(|name| {
            Some(&*name) != learner.as_ref()
                && (value_in(policies, name, &FORWARD_SERVER).is_some()
                    || cx.view.untracked_state().record(&Key::MigratedPolicy(name.clone())).is_some())
        });
    }
    let urls = if own_urls.is_some() { own_urls } else { value(cx, &FORWARD_SERVER, target)? };
    let Some(urls) = urls else { return Ok(None) };
    if timeout_seconds.is_none() {
        timeout_seconds = value(cx, &FORWARD_TIMEOUT, target)?;
    }
    let (is_only_without_token, learns) = (limiter.is_some(), learner.is_some());
    Ok(Some(Forwarding { urls, timeout_seconds, is_only_without_token, learns }))
}

fn value_in<T: ActionValue>(policies: &PolicySet, policy: &PolicyName, action: &Action<T>) -> Option<T> {
    T::read(policies.get(policy)?.parsed_actions().ok()?.get(action.name)?)
}
