//! Asks the policies on behalf of a request. The request's client, time and user are put together here, so that no caller can
//! forget one.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::Arc;

use super::directory::{UserLookup, user_by_id, user_by_login};
use crate::context::Context;
use crate::decide::directory::user::{KnownUser, realms_of};
use crate::decision::{Refusal, Stop};
use crate::facts::Administrator;
use crate::policy::catalogue::Action;
use crate::policy::condition::Class;
use crate::policy::query::{Lookup, PolicyValue};
use crate::policy::value::{ActionValue, Kind, words};
use crate::policy::{Directory, Identity, NO_REALM, Policy, Scope, Subject};
use crate::record::{EntryPoint, TokenV1};
use crate::resolver_name::{name_of, spec};
use crate::user::{Owner, RealmName, ResolverName, UserEntry};
use crate::zone::Moment;

/// Whom a lookup is about.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Who<'a> {
    pub(crate) user: Option<Identity<'a>>,
    pub(crate) realm: Option<&'a RealmName>,
}

impl<'a> Who<'a> {
    /// A user in its realm.
    pub(crate) fn user(user: &'a KnownUser) -> Self {
        let identity = Identity {
            login: &user.login,
            folded: user.folded.as_deref(),
            realm: Some(user.realm.as_str()),
            resolver: Some(name_of(&user.owner.resolver)),
            entry: Some(&user.entry),
        };
        Self { user: Some(identity), realm: Some(&user.realm) }
    }

    /// A realm without a user, for tokens without an owner.
    pub(crate) const fn realm(realm: &'a RealmName) -> Self {
        Self { user: None, realm: Some(realm) }
    }

    /// An administrator; the realm of a lookup is then not the administrator's.
    pub(crate) fn administrator(administrator: &'a Administrator) -> Self {
        let identity = Identity {
            login: &administrator.login,
            folded: administrator.folded.as_deref(),
            realm: Some(&administrator.realm),
            resolver: Some(name_of(&administrator.resolver)),
            entry: None,
        };
        Self { user: Some(identity), realm: None }
    }
}

/// The owner of a token as its user store knows it; `None` if the token has no owner or the store does not answer.
pub(crate) fn known_owner(cx: &mut Context<'_>, token: &TokenV1) -> Result<Option<KnownUser>, Stop> {
    let Some(owner) = &token.owner else { return Ok(None) };
    let UserLookup::Entry(entry) = user_by_id(cx, owner)? else { return Ok(None) };
    let Some(realm) = realm_of_owner(cx, token, owner) else { return Ok(None) };
    let login = entry.login.clone();
    Ok(Some(KnownUser::new(entry, owner.clone(), realm, &login)))
}

/// The realm in which the owner of a token has it, or else any of the owner's realms.
pub(crate) fn realm_of_owner(cx: &mut Context<'_>, token: &TokenV1, owner: &Owner) -> Option<RealmName> {
    let realms = realms_of(cx, owner);
    let common = token.realms.iter().find(|realm| realms.contains(realm));
    common.or(realms.first()).cloned()
}

/// Conditions look into the user stores through the request's own questions.
impl Directory for Context<'_> {
    fn find(&mut self, resolver: &str, login: &str) -> Result<Option<Arc<UserEntry>>, Stop> {
        let configuration = self.view.configuration();
        let Some(record) = configuration.resolvers.get(&ResolverName::from(resolver)) else {
            return Ok(None);
        };
        match user_by_login(self, &spec(record.kind, resolver), login)? {
            UserLookup::Entry(entry) => Ok(Some(entry)),
            UserLookup::Absent | UserLookup::Unavailable => Ok(None),
        }
    }
}

/// The subject of a lookup: the request's client and time, and the user it is about.
pub(crate) fn subject<'a>(cx: &mut Context<'_>, who: Who<'a>) -> Result<Subject<'a>, Stop> {
    Ok(Subject {
        user: who.user,
        realm: who.realm.map(RealmName::as_str),
        client: client(cx.imagined_client.as_deref().unwrap_or(&cx.facts.caller.client))?,
        moment: Some(moment(cx)),
    })
}

/// The current time in the policies' time zone.
pub(crate) fn moment(cx: &mut Context<'_>) -> Moment {
    cx.view.configuration().zone.moment(cx.facts.now)
}

/// A client address; none for requests of the node itself.
pub(crate) fn client(text: &str) -> Result<Option<IpAddr>, Refusal> {
    if text.is_empty() {
        return Ok(None);
    }
    match text.parse::<IpAddr>() {
        Ok(address) => Ok(Some(address.to_canonical())),
        Err(_) => Err(Refusal::Other(format!("the client address '{text}' is not an IP address"))),
    }
}

/// The value of an action; `None` if no policy sets it. Contradicting policies are noted in the audit row.
pub(crate) fn value<T: ActionValue>(
    cx: &mut Context<'_>,
    action: &Action<T>,
    who: Who<'_>,
) -> Result<Option<T>, Stop> {
    named_value(cx, action.scope, action.name, who)
}

/// Like [`value`], for one name of a family of actions.
pub(crate) fn named_value<T: ActionValue>(
    cx: &mut Context<'_>,
    scope: Scope,
    name: &str,
    who: Who<'_>,
) -> Result<Option<T>, Stop> {
    let configuration = cx.view.configuration();
    if !configuration.policies.has_active(scope) {
        return Ok(None);
    }
    let subject = subject(cx, who)?;
    let found = configuration.policies.named_value::<T>(scope, name, &subject, cx)?;
    Ok(found.map(|PolicyValue { value, policy, contradicted_by }| {
        if let Some(other) = contradicted_by {
            cx.note(&format!(
                "policies {policy} and {other} contradict each other in {name}, {policy} counts"
            ));
        }
        value
    }))
}

/// The words of all policies that apply, however close they are: for lists that add up.
pub(crate) fn united(
    cx: &mut Context<'_>,
    action: &Action<Box<str>>,
    who: Who<'_>,
) -> Result<Vec<Box<str>>, Stop> {
    Ok(all_values(cx, action, who)?.iter().flat_map(|text| words(text)).map(Box::from).collect())
}

/// The values of all policies that apply, those of the closest ones first.
pub(crate) fn all_values<T: ActionValue>(
    cx: &mut Context<'_>,
    action: &Action<T>,
    who: Who<'_>,
) -> Result<Vec<T>, Stop> {
    let configuration = cx.view.configuration();
    if !configuration.policies.may_say(action.scope, action.name) {
        return Ok(Vec::new());
    }
    let subject = subject(cx, who)?;
    configuration.policies.all_values(action, &subject, cx)
}

/// What the policies of scope `authentication` say for the owner's realm, or else for the token's realms, which must agree.
///
/// # Errors
/// As a policy look-up; a refusal if the realms have different values.
pub(crate) fn agreed(cx: &mut Context<'_>, name: &str, token: &TokenV1) -> Result<Option<Box<str>>, Stop> {
    let given = |url: Option<Box<str>>| url.filter(|url| !url.trim().is_empty());
    if !cx.view.configuration().policies.has_active(Scope::Authentication) {
        return Ok(None);
    }
    if let Some(owner) = known_owner(cx, token)? {
        return Ok(given(named_value(cx, Scope::Authentication, name, Who::user(&owner))?));
    }
    let nowhere = [RealmName::from(NO_REALM)];
    let realms = if token.realms.is_empty() { &nowhere[..] } else { &token.realms };
    let mut found: BTreeMap<Box<str>, Vec<&str>> = BTreeMap::new();
    for realm in realms {
        if let Some(url) = given(named_value(cx, Scope::Authentication, name, Who::realm(realm))?) {
            found.entry(url).or_default().push(realm.as_str());
        }
    }
    if found.len() > 1 {
        let each: Vec<String> =
            found.iter().map(|(url, realms)| format!("{url} in {}", realms.join(", "))).collect();
        let text = format!("the token's realms have different values for {name}: {}", each.join("; "));
        return Err(Refusal::Other(text).into());
    }
    Ok(found.into_keys().next())
}

/// Whether a switch is on; it is off by default.
pub(crate) fn is_on(cx: &mut Context<'_>, action: &Action<bool>, who: Who<'_>) -> Result<bool, Stop> {
    Ok(value(cx, action, who)?.unwrap_or(false))
}

/// Whether an action is set that counts by its presence. A policy that sets it to false is skipped.
pub(crate) fn is_set(cx: &mut Context<'_>, action: &Action<bool>, who: Who<'_>) -> Result<bool, Stop> {
    let configuration = cx.view.configuration();
    if !configuration.policies.has_active(action.scope) {
        return Ok(false);
    }
    let subject = subject(cx, who)?;
    configuration.policies.is_set(action.scope, action.name, &subject, cx)
}

/// Whether the closest policy that sets an action names the realm rather than all realms (`*`).
pub(crate) fn names_realm<T: ActionValue>(
    cx: &mut Context<'_>,
    action: &Action<T>,
    who: Who<'_>,
) -> Result<bool, Stop> {
    let configuration = cx.view.configuration();
    let subject = subject(cx, who)?;
    let lookup = Lookup { set_only: T::KIND == Kind::Bool, ..Lookup::strict(action.scope, action.name) };
    let found = configuration.policies.select(&lookup, &subject, cx)?;
    let has_action = |policy: &Policy| {
        lookup.set_only || policy.items().is_ok_and(|items| items.get(action.name).is_some())
    };
    Ok(found.iter().any(|found| found.realm == Some(Class::Exact) && has_action(found.policy)))
}

/// Like [`value`], for a login at an entry point. Policies for all realms are meant for users, so they do not apply to the
/// sign-in of administrators.
pub(crate) fn value_at<T: ActionValue>(
    cx: &mut Context<'_>,
    entry: EntryPoint,
    action: &Action<T>,
    who: Who<'_>,
) -> Result<Option<T>, Stop> {
    if entry == EntryPoint::Admin && !names_realm(cx, action, who)? {
        return Ok(None);
    }
    value(cx, action, who)
}
