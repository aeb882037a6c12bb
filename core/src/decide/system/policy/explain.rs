//! `system/explainPolicy`: shows which policies set an action, which of them apply to a hypothetical request, and why
//! the others do not.

use std::sync::Arc;

use super::renamed;
use super::show::{Known, identity, sent};
use crate::context::{Context, Request};
use crate::decide::directory::user::{Identified, UserParams, identify};
use crate::decide::policies::{client, moment};
use crate::decide::rights::require;
use crate::decision::{Refusal, Stop};
use crate::policy::catalogue::access::{SystemRight, WRITE};
use crate::policy::query::{Applicability, Lookup, Precedence};
use crate::policy::validate::written;
use crate::policy::{Changes, Policy, Scope, Subject, exchange};
use crate::typed::composed;
use crate::user::PolicyName;

/// Evaluates the policies for a hypothetical request made now. Empty parameters are treated as missing and not
/// compared.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ExplainPolicy {
    /// `scope`.
    pub scope: Option<String>,
    /// `action`.
    pub action: Option<String>,
    /// A user, or an administrator in administrator scopes.
    pub user: Option<String>,
    /// The user's realm. In scope `admin`, the realm being acted on.
    pub realm: Option<String>,
    /// `client`.
    pub client: Option<String>,
    /// Unsaved policies in the import file format, overlaid on the stored ones by name.
    ///
    /// Requires permission to write policies, because conditions can be used to probe any user attribute.
    pub draft: Option<String>,
}

/// A policy that sets the action, and whether it applies.
#[derive(Clone, Debug)]
pub struct Explained {
    pub policy: Arc<Policy>,
    pub verdict: Applicability,
}

/// Parses draft policies into their stored form.
fn drafts(file: &str) -> Result<Changes, Refusal> {
    let policies = exchange::import(file).map_err(|error| Refusal::Other(error.to_string()))?;
    let compile = |(name, record): (String, _)| {
        let record = written(record).map_err(|error| Refusal::Other(format!("policy {name}: {error}")))?;
        let name = PolicyName::from(name.as_str());
        Ok((name.clone(), Some(Arc::new(Policy::compile(name, Arc::new(renamed(record)))))))
    };
    policies.into_iter().map(compile).collect()
}

/// Evaluates each policy that sets `action`.
pub(super) fn explained(
    cx: &mut Context<'_>,
    scope: Scope,
    action: &str,
    subject: &Subject<'_>,
) -> Result<Vec<Explained>, Stop> {
    let lookup =
        Lookup { action: Some(action), selection: Precedence::Strict, ..Lookup::strict(scope, action) };
    let configuration = cx.view.configuration();
    let explained = configuration.policies.explain(&lookup, subject, cx)?;
    Ok(explained.into_iter().map(|(policy, verdict)| Explained { policy, verdict }).collect())
}

impl Request for ExplainPolicy {
    /// All policies of the scope that have the action, inactive ones included, ordered by name.
    type Reply = Vec<Explained>;
    const LISTS: bool = true;
    const RIGHT: Option<SystemRight> = Some(SystemRight::Read);

    fn decide(&self, cx: &mut Context<'_>) -> Result<Vec<Explained>, Stop> {
        let name = sent(self.scope.as_deref()).ok_or(Refusal::MissingParameter("scope"))?;
        let action = sent(self.action.as_deref()).ok_or(Refusal::MissingParameter("action"))?;
        let scope = Scope::find(name).ok_or_else(|| Refusal::Other(format!("there is no scope '{name}'")))?;
        let address = client(self.client.as_deref().unwrap_or_default().trim())?;
        if let Some(file) = sent(self.draft.as_deref()) {
            require(cx, &WRITE)?;
            let supposed = cx.view.configuration().supposing(&drafts(file)?);
            cx.view.suppose(Arc::new(supposed));
        }
        let realm = sent(self.realm.as_deref()).map(|realm| realm.trim().to_lowercase());
        let user = composed(self.user.as_deref().unwrap_or_default().trim()).into_owned();
        let params = UserParams { user, realm: realm.clone(), res_conf: None };
        let about_users = !scope.is_about_administrators();
        let known = if about_users { identify(cx, &params)? } else { Identified::NoUser };
        let known = Known::of(cx, &known, &params.user);
        let subject = Subject {
            user: identity(&params.user, realm.as_deref(), known),
            realm: realm.as_deref(),
            client: address,
            moment: Some(moment(cx)),
        };
        let explained = explained(cx, scope, action, &subject)?;
        cx.audit.success = true;
        Ok(explained)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::decide::sample::{add_admins, add_policy, add_policy_for, exists, root};
    use crate::policy::query::Column;
    use crate::record::Key;
    use crate::test_state::TestState;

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
        let explained = state.run(&request)?.into_iter();
        Ok(explained.map(|found| (found.policy.name.to_string(), found.verdict)).collect())
    }

    fn state() -> TestState {
        let mut state = TestState::with_users();
        add_admins(&mut state);
        state.caller.administrator = Some(root());
        add_policy(&mut state, "a", "authentication", "otppin=0", "*");
        state
    }

    #[test]
    fn a_draft_joins_the_others_or_takes_a_place() {
        let mut state = state();
        let counts = |name: &str| (name.to_owned(), Applicability::Counts);
        assert_eq!(explain(&mut state, "").unwrap(), [counts("a")]);
        let hidden = ("a".to_owned(), Applicability::Hidden(Column::Realm));
        let draft = "[b]\naction = otppin=1\nscope = authentication\nrealm = corp\n";
        assert_eq!(explain(&mut state, draft).unwrap(), [hidden, counts("b")]);
        let draft = "[a]\naction = otppin=1\nscope = authentication\nrealm = lab\n";
        assert_eq!(
            explain(&mut state, draft).unwrap(),
            [("a".to_owned(), Applicability::Differs(Column::Realm))]
        );
        assert!(!exists(&state, &Key::Policy(PolicyName::from("b"))), "nothing is written");
        assert_eq!(explain(&mut state, "").unwrap(), [counts("a")]);
        assert!(explain(&mut state, "[b]\naction = otppin=1\n").is_err());
    }

    /// Custom conditions would let a read-only administrator probe user attributes.
    #[test]
    fn readers_have_no_drafts() {
        let mut state = state();
        add_policy_for(&mut state, "w", "system", "read, write", "somebody");
        add_policy_for(&mut state, "r", "system", "read", "root");
        assert!(explain(&mut state, "").is_ok());
        let draft = "[b]\naction = otppin=1\nscope = authentication\nuser = '#mobile ~= ^1'\n";
        assert!(matches!(explain(&mut state, draft), Err(Refusal::NotAllowed(_))));
    }
}
