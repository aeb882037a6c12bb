//! `system/explainPolicy`: shows which policies set an action, which of them apply to a hypothetical request, and why
//! the others do not.

use super::query::{identity, parse_scope, simulated_subject};
use super::rename_legacy_actions;
use crate::decide::directory::user::{UserParams, UserResolution, identify_user, non_empty};
use crate::decide::login::dry_run::overview::{logins_to_test, may_see_realm};
use crate::decide::login::dry_run::{Client, DryRun, Report};
use crate::decide::policy_lookup::parse_simulated_client;
use crate::decide::prelude::*;
use crate::decide::rights::require;
use crate::policy::catalogue::access::WRITE;
use crate::policy::catalogue::authorization::SETREALM;
use crate::policy::condition::client::RequestClient;
use crate::policy::masking::masked;
use crate::policy::query::{Applicability, Lookup};
use crate::policy::validate::normalize_policy;
use crate::policy::{PolicyChanges, Subject, import_export};
use crate::user::PolicyName;
use crate::user::user_input::to_nfc;

/// Evaluates the policies for a hypothetical request at the current time. Empty parameters are ignored.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ExplainPolicy {
    pub scope: Option<String>,
    pub action: Option<String>,
    /// The user's login, or the administrator's if the scope applies to administrators.
    pub user: Option<String>,
    /// The user's realm. In scope `admin`, the realm being acted on.
    pub realm: Option<String>,
    pub client: Option<String>,
    /// Unsaved policies in the import file format. Each overrides the stored policy of the same name.
    ///
    /// Requires permission to write policies, because conditions can be used to probe any user attribute.
    pub draft: Option<String>,
}

#[derive(Clone, Debug)]
pub struct PolicyExplanation {
    pub policy: Arc<Policy>,
    pub applicability: Applicability,
}

/// Parses draft policies into their stored form.
fn parse_drafts(file: &str) -> Result<PolicyChanges, Refusal> {
    let policies = import_export::import(file).map_err(Refusal::Invalid)?;
    let compile = |(name, record): (String, _)| {
        let record = normalize_policy(record)
            .map_err(|error| Refusal::Invalid(text!(error_policy_name_error, name, error)))?;
        let name = PolicyName::from(name.as_str());
        Ok((name.clone(), Some(Arc::new(Policy::compile(name, Arc::new(rename_legacy_actions(record)))))))
    };
    policies.into_iter().map(compile).collect()
}

/// Returns the user whom these actions are matched against. An application or `setrealm` can change a login's realm.
pub(super) fn find_subject(
    cx: &mut Context<'_>,
    scope: Scope,
    actions: &[Box<str>],
    user: &UserParams,
    client: RequestClient,
) -> Result<UserResolution, Stop> {
    let named = identify_user(cx, user)?;
    if named == UserResolution::NoUser
        || !scope.decides_logins()
        || actions.iter().any(|action| **action == *SETREALM.name)
    {
        return Ok(named);
    }
    let client = Client::at(&cx.view.configuration(), client);
    let found = DryRun { user: user.clone(), client, method: None }.run(cx)?.user;
    Ok(if matches!(found, UserResolution::Known(_)) { found } else { named })
}

/// Evaluates each policy that sets `action`.
pub(super) fn explain_action(
    cx: &mut Context<'_>,
    scope: Scope,
    action: &str,
    subject: &Subject<'_>,
) -> Result<Vec<PolicyExplanation>, Stop> {
    let lookup = Lookup::for_action(scope, action);
    let configuration = cx.view.configuration();
    let explained = configuration.policies.explain(&lookup, subject, cx)?;
    Ok(explained
        .into_iter()
        .map(|(policy, verdict)| PolicyExplanation { policy: masked(&policy), applicability: verdict })
        .collect())
}

impl Request for ExplainPolicy {
    /// All active and inactive policies in the scope that set the action, ordered by name. If the scope decides logins,
    /// also the user's logins in the realms whose tokens the caller may see.
    type Reply = (Vec<PolicyExplanation>, Vec<Report>);
    const NEEDS_READ_BARRIER: bool = true;
    const REQUIRED_RIGHT: Option<SystemRight> = Some(SystemRight::Read);

    fn decide(&self, cx: &mut Context<'_>) -> Result<Self::Reply, Stop> {
        let name = non_empty(self.scope.as_deref()).ok_or(Refusal::MissingParameter("scope"))?;
        let action = non_empty(self.action.as_deref()).ok_or(Refusal::MissingParameter("action"))?;
        let scope = parse_scope(name)?;
        let client = parse_simulated_client(self.client.as_deref().unwrap_or_default().trim())?;
        let stored = cx.view.configuration();
        if let Some(file) = non_empty(self.draft.as_deref()) {
            require(cx, &WRITE)?;
            cx.view.override_configuration(Arc::new(stored.with_policy_changes(&parse_drafts(file)?)));
        }
        let realm = non_empty(self.realm.as_deref()).map(|realm| stored.canonical_realm(realm).to_string());
        let user = to_nfc(self.user.as_deref().unwrap_or_default().trim()).into_owned();
        let params = UserParams { user, realm, res_conf: None };
        let found = match scope.applies_to_administrators() {
            true => UserResolution::NoUser,
            false => find_subject(cx, scope, &[action.into()], &params, client)?,
        };
        found.require_available()?;
        let user = identity(cx, &found, &params.user, params.realm.as_deref());
        // A real login uses the realm in which the user was found.
        let realm = if let UserResolution::Known(user) = &found {
            Some(user.realm.as_str())
        } else {
            params.realm.as_deref()
        };
        let subject = simulated_subject(cx, user, realm, client);
        let (explained, mut reports) = (explain_action(cx, scope, action, &subject)?, Vec::new());
        cx.audit.success = true;
        if params.user.is_empty() || !scope.decides_logins() {
            return Ok((explained, reports));
        }
        // A draft must not grant its sender any permission.
        let draft = cx.view.configuration();
        cx.view.override_configuration(stored);
        for login in logins_to_test(cx, &params, client)? {
            let report = login.run_with(cx, &draft, cx.facts.answers)?;
            let realm = report.user.login_and_realm().and_then(|(_, realm)| realm);
            if realm.map_or(Ok(true), |realm| may_see_realm(cx, realm))? {
                reports.push(report);
            }
        }
        Ok((explained, reports))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::decide::fixtures::{add_policy, add_policy_for, as_root, exists};
    use crate::decide::test_state::TestState;
    use crate::policy::query::Column;
    use crate::record::Key;

    fn explain(state: &mut TestState, draft: &str) -> Result<Vec<(String, Applicability)>, Refusal> {
        let some = |text: &str| Some(text.to_owned());
        let request = ExplainPolicy {
            scope: some("authentication"),
            action: some("otppin"),
            user: some("alice"),
            realm: some("corp"),
            client: None,
            draft: some(draft),
        };
        let explained = state.run(&request)?.0.into_iter();
        Ok(explained.map(|found| (found.policy.name.to_string(), found.applicability)).collect())
    }

    fn state() -> TestState {
        let mut state = as_root();
        add_policy(&mut state, "a", "authentication", "otppin=0", "*");
        state
    }

    #[test]
    fn draft_adds_or_replaces_a_policy() {
        let mut state = state();
        let applies = |name: &str| (name.to_owned(), Applicability::Applies);
        assert_eq!(explain(&mut state, "").unwrap(), [applies("a")]);
        let hidden = ("a".to_owned(), Applicability::Overridden(Column::Realm));
        let draft = "[b]\naction = otppin=1\nscope = authentication\nrealm = corp\n";
        assert_eq!(explain(&mut state, draft).unwrap(), [hidden, applies("b")]);
        let draft = "[a]\naction = otppin=1\nscope = authentication\nrealm = lab\n";
        assert_eq!(
            explain(&mut state, draft).unwrap(),
            [("a".to_owned(), Applicability::Mismatch(Column::Realm))]
        );
        assert!(!exists(&state, &Key::Policy(PolicyName::from("b"))), "nothing is written");
        assert_eq!(explain(&mut state, "").unwrap(), [applies("a")]);
        assert!(explain(&mut state, "[b]\naction = otppin=1\n").is_err());
    }

    /// Without this rule, a read-only administrator could probe user attributes by writing custom conditions in a draft
    /// policy.
    #[test]
    fn drafts_require_write_permission() {
        let mut state = state();
        add_policy_for(&mut state, "w", "system", "read, write", "somebody");
        add_policy_for(&mut state, "r", "system", "read", "root");
        assert!(explain(&mut state, "").is_ok());
        let draft = "[b]\naction = otppin=1\nscope = authentication\nuser = '#mobile ~= ^1'\n";
        assert!(matches!(explain(&mut state, draft), Err(Refusal::NotAllowed(_))));
    }
}
