//! Previews a policy before it is saved: its validation errors, its effect on a given user, the number of users it
//! affects, and who could still edit policies.

use super::explain::{PolicyExplanation, explain_action, find_subject};
use super::field_errors::{PolicyFieldError, validate_draft};
use super::query::simulated_subject;
use super::write_access::{PolicyWriters, writers};
use super::{SetPolicy, seal};
use crate::audit::AuditRowV1;
use crate::decide::directory::user::{UserParams, UserResolution};
use crate::decide::login::dry_run::Outcome;
use crate::decide::login::dry_run::overview::logins_to_test;
use crate::decide::prelude::*;
use crate::policy::action_syntax::{RawValue, parse_items};
use crate::policy::catalogue::access::{READ, WRITE};
use crate::policy::catalogue::authentication as login;
use crate::policy::catalogue::authorization::AUTHORIZE;
use crate::policy::catalogue::enrollment::{AUTOASSIGNMENT, AUTOASSIGNMENT_WITHOUT_PASSWORD, AUTOENROLLMENT};
use crate::policy::condition::client::RequestClient;
use crate::policy::condition::user::UserCoverage;
use crate::policy::masking::action_syntax;
use crate::policy::query::Authorization;
use crate::policy::{Identity, Subject};
use crate::record::PolicyV1;
use crate::settings::masking::mask;
use crate::text::distinct;
use crate::user::{ApplicationName, PolicyName};

/// Evaluates a policy as if it were stored, without saving it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PreviewPolicy {
    /// The draft. It replaces any stored policy with the same name.
    pub policy: SetPolicy,
    /// Whether this is a new policy, in which case its name must not be in use yet.
    pub is_new: bool,
    /// The user or administrator to preview the policy for. If empty, only the policy itself is checked.
    pub user: String,
    pub client: RequestClient,
}

#[derive(Clone, Debug)]
pub struct PolicyPreview {
    /// The policy as it would be stored, with secrets encrypted.
    pub policy: Arc<Policy>,
    /// Validation errors. If there are any, the remaining fields are empty.
    pub problems: Vec<PolicyFieldError>,
    pub user: UserResolution,
    /// The user's logins, if the policy can affect them.
    pub logins: Vec<LoginEffect>,
    /// The effect of each action, in policy order.
    pub effects: Vec<ActionEffect>,
    /// `None` for administrator scopes.
    pub impact: Option<PolicyImpact>,
    /// The administrators who could still edit policies after this policy is saved. `None` if the policy does not
    /// affect who may edit policies.
    pub writers: Option<PolicyWriters>,
}

#[derive(Clone, Debug)]
pub struct LoginEffect {
    pub application: Option<ApplicationName>,
    pub before: Outcome,
    pub after: Outcome,
}

#[derive(Clone, Debug)]
pub struct ActionEffect {
    pub action: Box<str>,
    /// The current value, or `None` if no policy sets the action.
    pub before: Option<RawValue>,
    /// The value with the draft applied.
    pub after: Option<RawValue>,
    /// All policies that set the action, and whether they apply.
    pub explanations: Vec<PolicyExplanation>,
}

/// An estimate of how many users a policy affects, made without querying resolvers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PolicyImpact {
    /// Number of token owners in the policy's realms. If the policy lists individual logins, this is capped at the
    /// number of logins times the number of resolvers.
    pub owner_count: usize,
    /// Whether the policy applies to all token owners counted in `owner_count`, at any time and from any address.
    pub applies_to_all: bool,
    /// Whether the policy also affects users without a token, who are not counted.
    pub affects_tokenless_users: bool,
}

impl Request for PreviewPolicy {
    type Reply = PolicyPreview;
    /// Previews run continually while a form is being edited, so a preview is audited only if it looks up a user.
    const AUDITED: bool = false;
    const NEEDS_READ_BARRIER: bool = true;
    const REQUIRED_RIGHT: Option<SystemRight> = Some(SystemRight::Write);

    fn decide(&self, cx: &mut Context<'_>) -> Result<PolicyPreview, Stop> {
        let name = PolicyName::from(self.policy.name.as_deref().unwrap_or_default());
        let configuration = cx.view.configuration();
        let stored = configuration.policies.get(&name).cloned();
        let (record, problems) = validate_draft(cx, &name, self.policy.record(&configuration), self.is_new)?;
        let policy = Policy::compile(name.clone(), Arc::new(record));
        let sealed = seal(cx, &policy.record.action).unwrap_or_else(|_| policy.record.action.to_string());
        let record = PolicyV1 { action: sealed.into(), ..PolicyV1::clone(&policy.record) };
        let policy = Arc::new(Policy::compile(name.clone(), Arc::new(record)));
        let mut preview = PolicyPreview {
            policy: policy.clone(),
            problems,
            user: UserResolution::NoUser,
            logins: Vec::new(),
            effects: Vec::new(),
            impact: None,
            writers: None,
        };
        if !preview.problems.is_empty() {
            return Ok(preview);
        }
        preview.impact =
            policy.scope.filter(|scope| is_user_scope(*scope)).map(|_| estimate_impact(cx, &policy));
        let draft_config =
            Arc::new(configuration.with_policy_changes(&[(name, Some(policy.clone()))].into()));
        let is_system = |policy: &Arc<Policy>| policy.scope == Some(Scope::System);
        let affects_writers = is_system(&policy) || stored.as_ref().is_some_and(is_system);
        if stored.iter().chain([&policy]).any(|policy| affects_logins(policy)) {
            preview.logins = self.compare_logins(cx, &draft_config)?;
        }
        preview.user = self.find_user(cx, &policy)?;
        let before = self.values(cx, &policy, &preview.user)?;
        cx.view.override_configuration(draft_config);
        // The draft may need attributes that no stored policy uses.
        preview.user = self.find_user(cx, &policy)?;
        let after = self.values(cx, &policy, &preview.user)?;
        if let Some((scope, subject)) = self.subject(cx, &policy, &preview.user) {
            for ((action, before), after) in actions(&policy).into_iter().zip(before).zip(after) {
                let explanations = explain_action(cx, scope, &action, &subject)?;
                preview.effects.push(ActionEffect { action, before, after, explanations });
            }
        }
        if affects_writers {
            preview.writers = Some(writers(cx)?);
        }
        Ok(preview)
    }
}

impl PreviewPolicy {
    fn compare_logins(
        &self,
        cx: &mut Context<'_>,
        draft: &Arc<Configuration>,
    ) -> Result<Vec<LoginEffect>, Stop> {
        let user = self.user.trim();
        if user.is_empty() {
            return Ok(Vec::new());
        }
        let mut effects = Vec::new();
        for login in logins_to_test(cx, &UserParams::login(user), self.client)? {
            let before = login.run(cx)?.outcome;
            let after = login.run_with(cx, draft, cx.facts.answers)?;
            effects.push(LoginEffect { application: after.application, before, after: after.outcome });
        }
        Ok(effects)
    }

    /// Looks up the user and audits the lookup.
    fn find_user(&self, cx: &mut Context<'_>, policy: &Policy) -> Result<UserResolution, Stop> {
        let user = self.user.trim().to_owned();
        let Some(scope) = policy.scope.filter(|_| !user.is_empty()) else {
            return Ok(UserResolution::NoUser);
        };
        let realm = scope.applies_to_administrators().then(|| ADMIN_REALM.to_owned());
        let found = find_subject(
            cx,
            scope,
            &actions(policy),
            &UserParams { user, realm, res_conf: None },
            self.client,
        )?;
        if found != UserResolution::NoUser {
            cx.note_once(&format!("previewed policy {}", policy.name));
            cx.rows = vec![AuditRowV1 { success: true, ..cx.audit.clone() }];
        }
        Ok(found)
    }

    /// Returns `None` if no user was given. Administrator scopes use the policy's realm if it lists exactly one.
    fn subject<'a>(
        &self,
        cx: &mut Context<'_>,
        policy: &'a Policy,
        found: &'a UserResolution,
    ) -> Option<(Scope, Subject<'a>)> {
        let (scope, (login, realm)) = policy.scope.zip(found.login_and_realm())?;
        let user = if let UserResolution::Known(user) = found {
            user.identity()
        } else {
            Identity { login, realm: realm.map(RealmName::as_str), ..Identity::default() }
        };
        let named =
            Some(&*policy.fields.realm).filter(|realm| *realm != "*" && !realm.contains([',', '!', '-']));
        let realm = if scope.applies_to_administrators() { named } else { user.realm };
        Some((scope, simulated_subject(cx, Some(user), realm, self.client)))
    }

    /// Returns the value of each of the policy's actions as it applies to the user.
    fn values(
        &self,
        cx: &mut Context<'_>,
        policy: &Policy,
        found: &UserResolution,
    ) -> Result<Vec<Option<RawValue>>, Stop> {
        let Some((scope, subject)) = self.subject(cx, policy, found) else { return Ok(Vec::new()) };
        actions(policy).iter().map(|action| value(cx, scope, action, &subject)).collect()
    }
}

fn affects_logins(policy: &Policy) -> bool {
    let automatic = [AUTOASSIGNMENT.name, AUTOASSIGNMENT_WITHOUT_PASSWORD.name, AUTOENROLLMENT.name];
    policy.scope.is_some_and(Scope::decides_logins)
        || actions(policy).iter().any(|action| automatic.contains(&&**action))
}

const fn is_user_scope(scope: Scope) -> bool {
    matches!(scope, Scope::Authentication | Scope::Authorization | Scope::Enrollment | Scope::Selfservice)
}

fn actions(policy: &Policy) -> Vec<Box<str>> {
    distinct(parse_items(&policy.fields.action).unwrap_or_default().into_iter().map(|(key, _)| key))
}

/// Returns the masked value of an action. If a policy cannot be parsed, returns `None`; the explanation has the
/// error.
fn value(
    cx: &mut Context<'_>,
    scope: Scope,
    action: &str,
    subject: &Subject<'_>,
) -> Result<Option<RawValue>, Stop> {
    let configuration = cx.view.configuration();
    let policies = &configuration.policies;
    let is_restricted = if scope == Scope::Cluster {
        policies.limits_administrators()
    } else {
        policies.has_active_policy(scope)
    };
    if scope.applies_to_administrators() && !is_restricted {
        return Ok(Some(RawValue::On));
    }
    let mut is_granted = |scope, name| policies.is_set(scope, name, subject, cx);
    if scope == Scope::Cluster
        && is_granted(Scope::System, READ.name)?
        && is_granted(Scope::System, WRITE.name)?
    {
        return Ok(Some(RawValue::On));
    }
    let found = if (scope, action) == (AUTHORIZE.scope, AUTHORIZE.name) {
        // Report the login's outcome, because a policy for some users also shuts out all others.
        policies.authorize(subject, subject.realm == Some(ADMIN_REALM), cx).map(|outcome| match outcome {
            Authorization::Allowed => Some(RawValue::On),
            Authorization::NotListed | Authorization::Prohibited(_) => Some(RawValue::Off),
        })
    } else {
        policies.effective_value(scope, action, subject, cx).map(|found| found.map(|(_, value)| value))
    };
    match found {
        Ok(Some(RawValue::Text(text))) => Ok(Some(RawValue::Text(mask(&text, action_syntax(action)).into()))),
        Err(Stop::Refuse(_)) => Ok(None),
        other => other,
    }
}

/// Counts the token owners in a policy's realms.
fn estimate_impact(cx: &mut Context<'_>, policy: &Policy) -> PolicyImpact {
    let configuration = cx.view.configuration();
    let realms: Vec<_> = configuration
        .realms
        .iter()
        .filter(|(name, _)| {
            name.as_str() != ADMIN_REALM && policy.realm().specificity(name.as_str()).is_some()
        })
        .collect();
    let resolvers: BTreeSet<&str> =
        realms.iter().flat_map(|(_, realm)| &realm.resolvers).map(|spec| spec.as_str()).collect();
    let mut owners = BTreeSet::new();
    cx.view.untracked_state().for_each_token(|_, token| {
        if let Some(owner) = token.owner {
            // A token without a realm is valid in all of its owner's realms.
            let in_realms = if token.realms.is_empty() {
                resolvers.iter().any(|known| owner.resolver == **known)
            } else {
                realms.iter().any(|(known, _)| token.realms.iter().any(|realm| *realm == *known.as_str()))
            };
            if in_realms {
                owners.insert(owner);
            }
        }
    });
    let coverage = policy.user().map_or(UserCoverage::Unknown, |users| users.coverage());
    let is_wildcard = |text: &str| text.split(['*', ' ', ';']).all(str::is_empty);
    let is_unconditional = is_wildcard(&policy.fields.client) && is_wildcard(&policy.fields.time);
    PolicyImpact {
        owner_count: match coverage {
            // The same username may exist in every resolver.
            UserCoverage::Logins(logins) => owners.len().min(logins.saturating_mul(resolvers.len())),
            UserCoverage::AllUsers | UserCoverage::Unknown => owners.len(),
        },
        applies_to_all: coverage == UserCoverage::AllUsers && is_unconditional,
        affects_tokenless_users: affects_tokenless_users(policy),
    }
}

fn affects_tokenless_users(policy: &Policy) -> bool {
    let actions = [
        login::PASSTHRU.name,
        login::PASS_ON_NO_TOKEN.name,
        login::FORWARD_SERVER.name,
        login::FORWARD_ON_NO_TOKEN.name,
    ];
    let has = |name: &str| policy.parsed_actions().is_ok_and(|items| items.get(name).is_some());
    policy.scope != Some(Scope::Authentication) || actions.into_iter().any(has)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::decide::fixtures::{add_policy, add_policy_for, add_token, as_root, draft_policy, exists};
    use crate::decide::test_state::TestState;
    use crate::decision::Refusal;
    use crate::policy::query::Applicability;
    use crate::record::Key;

    /// H1 and H2 belong to alice, H3 to bob, and G1 to carol in realm `lab`.
    fn state() -> TestState {
        let mut state = as_root();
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

    fn run_preview(state: &mut TestState, policy: SetPolicy, user: &str) -> PolicyPreview {
        state.run(&PreviewPolicy { policy, user: user.to_owned(), ..PreviewPolicy::default() }).unwrap()
    }

    #[test]
    fn preview_shows_values_before_and_after() {
        let mut state = state();
        add_policy(&mut state, "old", "authentication", "otppin=0", "*");
        let rows = state.audit.len();
        let preview = run_preview(
            &mut state,
            draft_policy("authentication", "otppin=1, autosms", "*", "corp"),
            "alice",
        );
        let text = |text: &str| Some(RawValue::Text(text.into()));
        let values: Vec<_> = preview
            .effects
            .iter()
            .map(|effect| (&*effect.action, effect.before.clone(), effect.after.clone()))
            .collect();
        assert_eq!(values, [("otppin", text("0"), text("1")), ("autosms", None, Some(RawValue::On))]);
        let verdicts: Vec<_> = preview.effects[0]
            .explanations
            .iter()
            .map(|found| (found.policy.name.as_str(), &found.applicability))
            .collect();
        assert_eq!(verdicts[1], ("p", &Applicability::Applies));
        assert!(matches!(verdicts[0], ("old", Applicability::Overridden(_))));
        assert!(!exists(&state, &Key::Policy(PolicyName::from("p"))), "nothing is written");
        assert_eq!(state.audit.len(), rows + 1, "the user lookup is audited");
        let elsewhere =
            run_preview(&mut state, draft_policy("authentication", "otppin=1", "*", "corp"), "carol@lab");
        assert_eq!((&elsewhere.effects[0].before, &elsewhere.effects[0].after), (&text("0"), &text("0")));
        let unknown =
            run_preview(&mut state, draft_policy("authentication", "otppin=1", "*", "corp"), "nobody");
        assert!(matches!(unknown.user, UserResolution::Unknown(_)));
    }

    #[test]
    fn preview_without_a_user_is_not_audited() {
        let mut state = state();
        let rows = state.audit.len();
        let preview = run_preview(&mut state, draft_policy("authentication", "otppin=1", "*", "corp"), "");
        assert!(preview.effects.is_empty() && preview.problems.is_empty());
        assert_eq!(state.audit.len(), rows);
    }

    #[test]
    fn impact_counts_token_owners() {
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
            let impact =
                run_preview(&mut state, draft_policy(scope, action, user, realm), "").impact.unwrap();
            let found = (impact.owner_count, impact.applies_to_all, impact.affects_tokenless_users);
            assert_eq!(found, expected, "{action} {user} {realm}");
        }
        assert!(run_preview(&mut state, draft_policy("admin", "show", "*", "corp"), "").impact.is_none());
    }

    #[test]
    fn previews_administrator_permissions() {
        let mut state = state();
        let preview = run_preview(&mut state, draft_policy("admin", "enable", "eve", "corp"), "root");
        assert_eq!((&preview.effects[0].before, &preview.effects[0].after), (&Some(RawValue::On), &None));
        let preview = run_preview(&mut state, draft_policy("system", "read, write", "root", "*"), "root");
        assert!(preview.effects.iter().all(|effect| effect.after == Some(RawValue::On)));
        assert_eq!(preview.writers.unwrap().local_admins, ["root".into()]);
    }

    #[test]
    fn preview_requires_write_permission() {
        let mut state = state();
        add_policy_for(&mut state, "r", "system", "read", "root");
        let refused = state.run(&PreviewPolicy::default());
        assert!(matches!(refused, Err(Refusal::NotAllowed(_))));
    }
}
