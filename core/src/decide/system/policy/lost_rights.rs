//! Finds the permissions that an administrator would lose through their own policy change.

use super::{SetPolicy, compile, loses_sign_in};
use crate::decide::prelude::*;
use crate::decide::rights::grants::Grants;
use crate::policy::catalogue::authorization::AUTHORIZE;
use crate::policy::{PolicyChanges, import_export};

/// The actions that the caller would lose in at least one realm, by scope. `authorize` stands for signing in.
pub type LostRights = BTreeMap<Scope, Vec<&'static str>>;

/// Evaluates policy changes without saving them.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PreviewLostRights {
    pub saved: Option<SetPolicy>,
    /// The contents of a policy file.
    pub imported: Option<String>,
    pub deleted: Vec<String>,
}

impl Request for PreviewLostRights {
    type Reply = LostRights;
    const AUDITED: bool = false;
    const NEEDS_READ_BARRIER: bool = true;
    const REQUIRED_RIGHT: Option<SystemRight> = Some(SystemRight::Write);

    fn decide(&self, cx: &mut Context<'_>) -> Result<LostRights, Stop> {
        let mut lost = LostRights::new();
        let Some(caller) = &cx.facts.caller.administrator else { return Ok(lost) };
        let imported = self.imported.as_deref().map(import_export::import).transpose();
        let imported = imported.map_err(Refusal::Invalid)?;
        let configuration = cx.view.configuration();
        let saved = self
            .saved
            .iter()
            .map(|policy| (policy.name.clone().unwrap_or_default(), policy.record(&configuration)));
        let mut changes: PolicyChanges = self.deleted.iter().map(|name| (name.trim().into(), None)).collect();
        for (name, record) in imported.into_iter().flatten().chain(saved) {
            let policy = compile(cx, &name, record)?;
            if let Some(problem) = policy.first_error().map(|error| error.to_string()) {
                return Err(Refusal::Invalid(text!(error_policy_name_problem, name, problem)).into());
            }
            changes.insert(policy.name.clone(), Some(Arc::new(policy)));
        }
        let before = Grants::current(cx, &configuration.policies, caller)?;
        let preview = Arc::new(configuration.with_policy_changes(&changes));
        cx.view.override_configuration(preview.clone());
        let after = Grants::current(cx, &preview.policies, caller)?;
        for (scope, action) in before.difference(&after) {
            lost.entry(scope).or_default().push(action);
        }
        if loses_sign_in(cx, &configuration.policies, &preview.policies)? {
            lost.insert(AUTHORIZE.scope, vec![AUTHORIZE.name]);
        }
        Ok(lost)
    }
}
