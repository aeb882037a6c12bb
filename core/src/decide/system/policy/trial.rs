//! Previews a policy before it is saved: its validation errors, its effect on a given user, the number of users it
//! affects, and who could still edit policies.

use std::collections::BTreeSet;
use std::net::IpAddr;
use std::ops::ControlFlow;
use std::sync::Arc;

use super::explain::{Explained, explained};
use super::faults::{Problem, faults};
use super::writers::{Writers, writers};
use super::{SetPolicy, seal};
use crate::audit::AuditRowV1;
use crate::context::{Context, Request};
use crate::decide::directory::user::{Identified, UserParams, identify};
use crate::decide::policies::moment;
use crate::decision::Stop;
use crate::policy::catalogue::access::{READ, SystemRight, WRITE};
use crate::policy::catalogue::authentication as login;
use crate::policy::condition::user::Extent;
use crate::policy::items::{Written, pieces};
use crate::policy::query::Lookup;
use crate::policy::{Identity, Policy, Scope, Subject};
use crate::record::PolicyV1;
use crate::resolver_name::{ADMIN_REALM, name_of};
use crate::user::PolicyName;

/// Evaluates a policy as if it were stored, without saving it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TryPolicy {
    /// The draft. It replaces any stored policy with the same name.
    pub policy: SetPolicy,
    /// Whether the name must be unused.
    pub is_new: bool,
    /// A user, or an administrator in administrator scopes. If empty, only the policy itself is checked.
    pub user: String,
    /// The user's client address.
    pub client: Option<IpAddr>,
}

#[derive(Clone, Debug)]
pub struct Trial {
    /// The policy as it would be stored, with secrets encrypted.
    pub policy: Arc<Policy>,
    /// Validation errors. If there are any, the remaining fields are empty.
    pub problems: Vec<Problem>,
    /// The result of the user lookup.
    pub user: Identified,
    /// The effect of each action, in policy order.
    pub effects: Vec<Effect>,
    /// `None` for administrator scopes.
    pub reach: Option<Reach>,
    /// The administrators who could edit policies afterwards, if this policy affects that.
    pub writers: Option<Writers>,
}

/// How a policy changes one action for the user.
#[derive(Clone, Debug)]
pub struct Effect {
    pub action: Box<str>,
    /// The current value, or `None` if no policy sets the action.
    pub before: Option<Written>,
    /// The value with the draft applied.
    pub after: Option<Written>,
    /// All policies that set the action, and whether they apply.
    pub explained: Vec<Explained>,
}

/// An estimate of how many users a policy affects, made without querying resolvers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Reach {
    /// Number of token owners in the policy's realms, capped if the policy lists individual logins.
    pub owners: usize,
    /// Whether the policy applies to all of them, at any time and from any address.
    pub is_for_all: bool,
    /// Whether the policy also affects users without a token, who are not counted.
    pub concerns_others: bool,
}

impl Request for TryPolicy {
    type Reply = Trial;
    /// Previews run while a form is being edited, so only user lookups are audited.
    const AUDITED: bool = false;
    const LISTS: bool = true;
    const RIGHT: Option<SystemRight> = Some(SystemRight::Write);

    fn decide(&self, cx: &mut Context<'_>) -> Result<Trial, Stop> {
        let name = PolicyName::from(self.policy.name.as_deref().unwrap_or_default());
        let configuration = cx.view.configuration();
        let stored = configuration.policies.get(&name).cloned();
        let (record, problems) = faults(&configuration, &name, self.policy.record(), self.is_new);
        let policy = Policy::compile(name.clone(), Arc::new(record));
        let sealed = seal(cx, &policy.record.action).unwrap_or_else(|_| policy.record.action.to_string());
        let record = PolicyV1 { action: sealed.into(), ..PolicyV1::clone(&policy.record) };
        let policy = Arc::new(Policy::compile(name.clone(), Arc::new(record)));
        let mut trial = Trial {
            policy: policy.clone(),
            problems,
            user: Identified::NoUser,
            effects: Vec::new(),
            reach: None,
            writers: None,
        };
        if !trial.problems.is_empty() {
            return Ok(trial);
        }
        trial.reach = policy.scope.filter(|scope| is_about_users(*scope)).map(|_| reach(cx, &policy));
        let supposed = configuration.supposing(&[(name, Some(policy.clone()))].into());
        let is_system = |policy: &Arc<Policy>| policy.scope == Some(Scope::System);
        let decides_writers = is_system(&policy) || stored.as_ref().is_some_and(is_system);
        let person = Person::find(cx, self, &policy)?;
        let actions = actions(&policy);
        let before = person.values(cx, &policy, &actions)?;
        cx.view.suppose(Arc::new(supposed));
        let after = person.values(cx, &policy, &actions)?;
        for ((action, before), after) in actions.into_iter().zip(before).zip(after) {
            let explained = person.explained(cx, &policy, &action)?;
            trial.effects.push(Effect { action, before, after, explained });
        }
        if decides_writers {
            trial.writers = Some(writers(cx)?);
        }
        trial.user = person.identified;
        Ok(trial)
    }
}

const fn is_about_users(scope: Scope) -> bool {
    matches!(scope, Scope::Authentication | Scope::Authorization | Scope::Enrollment | Scope::Selfservice)
}

/// Returns the distinct action names of a policy.
fn actions(policy: &Policy) -> Vec<Box<str>> {
    let mut names = Vec::new();
    for (key, _) in pieces(&policy.fields.action).unwrap_or_default() {
        if !names.contains(&key) {
            names.push(key);
        }
    }
    names
}

/// The user that a policy is previewed for.
struct Person {
    identified: Identified,
    /// The login as entered, without the realm suffix.
    login: String,
    realm: Option<String>,
    client: Option<IpAddr>,
}

impl Person {
    /// Looks up the user and audits the lookup.
    fn find(cx: &mut Context<'_>, request: &TryPolicy, policy: &Policy) -> Result<Self, Stop> {
        let typed = request.user.trim();
        let is_about_administrators = policy.scope.is_some_and(Scope::is_about_administrators);
        let realm = is_about_administrators.then(|| ADMIN_REALM.to_owned());
        let params = UserParams { user: typed.to_owned(), realm, res_conf: None };
        let identified = if typed.is_empty() { Identified::NoUser } else { identify(cx, &params)? };
        let (login, realm) = match &identified {
            Identified::NoUser => (String::new(), None),
            Identified::Known(user) => (user.login.clone(), Some(user.realm.to_string())),
            Identified::Unknown(user) | Identified::Ambiguous(user) => {
                (user.login.clone(), user.realm.as_ref().map(ToString::to_string))
            }
        };
        if identified != Identified::NoUser {
            cx.note(&format!("previewed policy {}", policy.name));
            let row = AuditRowV1 { success: true, ..cx.audit.clone() };
            cx.rows = vec![row];
        }
        Ok(Self { identified, login, realm, client: request.client })
    }

    fn identity(&self) -> Option<Identity<'_>> {
        match &self.identified {
            Identified::NoUser => None,
            Identified::Known(user) => Some(Identity {
                login: &user.login,
                folded: user.folded.as_deref(),
                realm: Some(user.realm.as_str()),
                resolver: Some(name_of(&user.owner.resolver)),
                entry: Some(&user.entry),
            }),
            Identified::Unknown(_) | Identified::Ambiguous(_) => {
                Some(Identity { login: &self.login, realm: self.realm.as_deref(), ..Identity::default() })
            }
        }
    }

    /// Builds the subject for this user. Administrator scopes use the policy's realm if it lists exactly one.
    fn subject<'a>(&'a self, cx: &mut Context<'_>, policy: &'a Policy, scope: Scope) -> Subject<'a> {
        let realm = if scope.is_about_administrators() {
            Some(&*policy.fields.realm).filter(|realm| *realm != "*" && !realm.contains([',', '!', '-']))
        } else {
            self.realm.as_deref()
        };
        Subject { user: self.identity(), realm, client: self.client, moment: Some(moment(cx)) }
    }

    /// Returns the user's value for each action, or an empty list if no user was given.
    fn values(
        &self,
        cx: &mut Context<'_>,
        policy: &Policy,
        actions: &[Box<str>],
    ) -> Result<Vec<Option<Written>>, Stop> {
        let Some(scope) = policy.scope.filter(|_| self.identified != Identified::NoUser) else {
            return Ok(Vec::new());
        };
        let subject = self.subject(cx, policy, scope);
        actions.iter().map(|action| value(cx, scope, action, &subject)).collect()
    }

    fn explained(&self, cx: &mut Context<'_>, policy: &Policy, action: &str) -> Result<Vec<Explained>, Stop> {
        let Some(scope) = policy.scope else { return Ok(Vec::new()) };
        let subject = self.subject(cx, policy, scope);
        explained(cx, scope, action, &subject)
    }
}

/// Returns the effective value of an action. If a policy cannot be parsed, returns `None`; the explanation has the
/// error.
fn value(
    cx: &mut Context<'_>,
    scope: Scope,
    action: &str,
    subject: &Subject<'_>,
) -> Result<Option<Written>, Stop> {
    let configuration = cx.view.configuration();
    let policies = &configuration.policies;
    let is_right = scope.is_about_administrators() || scope == Scope::Selfservice;
    let is_closed =
        if scope == Scope::Cluster { policies.limits_administrators() } else { policies.has_active(scope) };
    if scope.is_about_administrators() && !is_closed {
        return Ok(Some(Written::On));
    }
    let mut is_granted = |scope, name| policies.is_set(scope, name, subject, cx);
    if scope == Scope::Cluster
        && is_granted(Scope::System, READ.name)?
        && is_granted(Scope::System, WRITE.name)?
    {
        return Ok(Some(Written::On));
    }
    let lookup = Lookup { set_only: is_right, ..Lookup::strict(scope, action) };
    let found = match policies.select(&lookup, subject, cx) {
        Ok(found) => found,
        Err(Stop::Refuse(_)) => return Ok(None),
        Err(stop @ (Stop::Ask(_) | Stop::Defect(_))) => return Err(stop),
    };
    Ok(found.iter().find_map(|found| {
        let written = found.policy.items().ok()?.get(action).cloned();
        written.or_else(|| is_right.then_some(Written::On))
    }))
}

/// Counts the token owners in a policy's realms.
fn reach(cx: &mut Context<'_>, policy: &Policy) -> Reach {
    let configuration = cx.view.configuration();
    let realms: Vec<_> = configuration
        .realms
        .iter()
        .filter(|(name, _)| name.as_str() != ADMIN_REALM && policy.realm().class(name.as_str()).is_some())
        .collect();
    let resolvers: BTreeSet<&str> =
        realms.iter().flat_map(|(_, realm)| &realm.resolvers).map(|spec| spec.as_str()).collect();
    let mut owners = BTreeSet::new();
    cx.view.unrecorded().tokens("", &mut |_, _, token, _| {
        if let Some(owner) = token.owner {
            // A token without a realm is valid in all of its owner's realms.
            let is_there = if token.realms.is_empty() {
                resolvers.iter().any(|known| owner.resolver == **known)
            } else {
                realms.iter().any(|(known, _)| token.realms.iter().any(|realm| *realm == *known.as_str()))
            };
            if is_there {
                owners.insert(owner);
            }
        }
        ControlFlow::Continue(())
    });
    let extent = policy.user().map_or(Extent::Some, |users| users.extent());
    let always = |text: &str| text.split(['*', ' ', ';']).all(str::is_empty);
    let holds_everywhere = always(&policy.fields.client) && always(&policy.fields.time);
    Reach {
        owners: match extent {
            // The same login may exist in every resolver.
            Extent::Logins(logins) => owners.len().min(logins.saturating_mul(resolvers.len())),
            Extent::Everybody | Extent::Some => owners.len(),
        },
        is_for_all: extent == Extent::Everybody && holds_everywhere,
        concerns_others: concerns_others(policy),
    }
}

/// Returns true if a policy also affects users without a token.
fn concerns_others(policy: &Policy) -> bool {
    let without_token = [
        login::PASSTHRU.name,
        login::PASS_ON_NO_TOKEN.name,
        login::FORWARD_SERVER.name,
        login::FORWARD_ON_NO_TOKEN.name,
    ];
    let has = |name: &str| policy.items().is_ok_and(|items| items.get(name).is_some());
    policy.scope != Some(Scope::Authentication) || without_token.into_iter().any(has)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::decide::sample::{add_admins, add_policy, add_policy_for, add_token, exists, root};
    use crate::decision::Refusal;
    use crate::policy::query::Applicability;
    use crate::record::Key;
    use crate::test_state::TestState;

    /// H1 and H2 belong to alice, H3 to bob, G1 to carol of the realm `lab`.
    fn state() -> TestState {
        let mut state = TestState::with_users();
        add_admins(&mut state);
        state.caller.administrator = Some(root());
        for (serial, owner, realms) in [
            ("H1", ("staff", "u1"), &["corp"][..]),
            ("H2", ("staff", "u1"), &["corp"]),
            ("H3", ("staff", "u2"), &[]),
            ("G1", ("guests", "u3"), &["lab"]),
        ] {
            add_token(&mut state, serial, Some(owner), realms);
        }
        add_token(&mut state, "X1", None, &["corp"]);
        state
    }

    fn draft(scope: &str, action: &str, user: &str, realm: &str) -> SetPolicy {
        let some = |text: &str| Some(text.to_owned());
        SetPolicy {
            name: some("p"),
            scope: some(scope),
            action: some(action),
            user: some(user),
            realm: some(realm),
            ..SetPolicy::default()
        }
    }

    fn attempt(state: &mut TestState, policy: SetPolicy, user: &str) -> Trial {
        state.run(&TryPolicy { policy, user: user.to_owned(), ..TryPolicy::default() }).unwrap()
    }

    #[test]
    fn a_trial_tells_the_value_today_and_then() {
        let mut state = state();
        add_policy(&mut state, "old", "authentication", "otppin=0", "*");
        let rows = state.audit.len();
        let trial = attempt(&mut state, draft("authentication", "otppin=1, autosms", "*", "corp"), "alice");
        let text = |text: &str| Some(Written::Text(text.into()));
        let values: Vec<_> = trial
            .effects
            .iter()
            .map(|effect| (&*effect.action, effect.before.clone(), effect.after.clone()))
            .collect();
        assert_eq!(values, [("otppin", text("0"), text("1")), ("autosms", None, Some(Written::On))]);
        let verdicts: Vec<_> = trial.effects[0]
            .explained
            .iter()
            .map(|found| (found.policy.name.as_str(), &found.verdict))
            .collect();
        assert_eq!(verdicts[1], ("p", &Applicability::Counts));
        assert!(matches!(verdicts[0], ("old", Applicability::Hidden(_))));
        assert!(!exists(&state, &Key::Policy(PolicyName::from("p"))), "nothing is written");
        assert_eq!(state.audit.len(), rows + 1, "the user lookup is audited");
        let elsewhere = attempt(&mut state, draft("authentication", "otppin=1", "*", "corp"), "carol@lab");
        assert_eq!((&elsewhere.effects[0].before, &elsewhere.effects[0].after), (&text("0"), &text("0")));
        let unknown = attempt(&mut state, draft("authentication", "otppin=1", "*", "corp"), "nobody");
        assert!(matches!(unknown.user, Identified::Unknown(_)));
    }

    #[test]
    fn without_a_user_nothing_is_audited() {
        let mut state = state();
        let rows = state.audit.len();
        let trial = attempt(&mut state, draft("authentication", "otppin=1", "*", "corp"), "");
        assert!(trial.effects.is_empty() && trial.problems.is_empty());
        assert_eq!(state.audit.len(), rows);
    }

    #[test]
    fn people_are_counted_by_their_tokens() {
        let mut state = state();
        for (scope, action, user, realm, expected) in [
            ("authentication", "otppin=1", "*", "*", (3, true, false)),
            ("authentication", "otppin=1", "*", "corp", (2, true, false)),
            ("authentication", "otppin=1", "alice", "corp", (1, false, false)),
            ("authentication", "otppin=1", "a*", "corp", (2, false, false)),
            ("authentication", "otppin=1", "*", "nowhere, lab", (1, true, false)),
            ("authentication", "passthru", "*", "lab", (1, true, true)),
            ("enrollment", "maxtoken=2", "*", "lab", (1, true, true)),
        ] {
            // Store the policy first, because an unknown realm is an error only in a new policy.
            add_policy(&mut state, "p", scope, action, realm);
            let reach = attempt(&mut state, draft(scope, action, user, realm), "").reach.unwrap();
            let found = (reach.owners, reach.is_for_all, reach.concerns_others);
            assert_eq!(found, expected, "{action} {user} {realm}");
        }
        assert!(attempt(&mut state, draft("admin", "show", "*", "corp"), "").reach.is_none());
    }

    #[test]
    fn rights_of_administrators_are_tried_too() {
        let mut state = state();
        let trial = attempt(&mut state, draft("admin", "enable", "eve", "corp"), "root");
        assert_eq!((&trial.effects[0].before, &trial.effects[0].after), (&Some(Written::On), &None));
        let trial = attempt(&mut state, draft("system", "read, write", "root", "*"), "root");
        assert!(trial.effects.iter().all(|effect| effect.after == Some(Written::On)));
        assert_eq!(trial.writers.unwrap().local, ["root".into()]);
    }

    #[test]
    fn only_those_who_may_write_policies_try_them() {
        let mut state = state();
        add_policy_for(&mut state, "r", "system", "read", "root");
        let refused = state.run(&TryPolicy::default());
        assert!(matches!(refused, Err(Refusal::NotAllowed(_))));
    }
}
