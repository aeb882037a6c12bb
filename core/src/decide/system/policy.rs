//! Writing policies: `setPolicy`, `delPolicy`, `importPolicy`.
//!
//! Every change goes through [`PolicyWriter::write`], which runs its checks in a fixed order. The transaction commits
//! only if the configuration is unchanged. So if two concurrent changes would together lock out all administrators, the
//! second one conflicts and is then rejected on retry.

mod conditional_update;
mod effective;
mod explain;
mod field_errors;
mod lost_rights;
mod names;
mod preview;
mod query;
mod sign_in_lockout;
mod unknown_names;
mod write_access;

use tessera_texts::{Label, Text};

use crate::decide::admins::roles::bindings;
use crate::decide::prelude::*;
use crate::decide::rights::require_all_rights;
use crate::decide::stored::settings::mark_modified;
use crate::policy::admin_lockout::lockout_risk;
use crate::policy::forward_server::{ForwardError, SEAL_CONTEXT, keep_exceptions, seal_secrets, sealed_urls};
use crate::policy::masking::{mask_actions, unmask_actions, with_actions};
use crate::policy::role::Holder;
use crate::policy::validate::{InvalidAction, check_actions, normalize_policy};
use crate::policy::{PolicyChanges, PolicyFields, import_export};
use crate::record::PolicyV1;
use crate::secret::SealError;
use crate::secret::url_password::SECRET_MASK;
use crate::user::PolicyName;

pub use conditional_update::{PolicyUpdateOutcome, UpdatePolicy};
pub use effective::{EffectiveRule, GetEffectiveRules};
pub use explain::{ExplainPolicy, PolicyExplanation};
pub use field_errors::{PolicyField, PolicyFieldError};
pub use lost_rights::{LostRights, PreviewLostRights};
pub use preview::{ActionEffect, LoginEffect, PolicyImpact, PolicyPreview, PreviewPolicy};
pub use query::{CheckPolicy, GetPolicyDef, ListPolicies, PolicyCheckResult, SortBy};
pub use sign_in_lockout::SIGN_IN_WARNING;
pub(crate) use sign_in_lockout::{check_sign_in, loses_sign_in};
pub use tessera_proto::GetPolicy;
pub(crate) use unknown_names::check_policies;
pub use write_access::PolicyWriters;
pub(crate) use write_access::writers;

const FIELD_BYTES_MAX: usize = 64 * 1024;

const NAME_BYTES_MAX: usize = 255;

/// `system/setPolicy`: creates or replaces a policy. The fields are the raw request parameters.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SetPolicy {
    pub name: Option<String>,
    pub action: Option<String>,
    pub scope: Option<String>,
    pub realm: Option<String>,
    pub user: Option<String>,
    pub client: Option<String>,
    pub time: Option<String>,
    pub active: Option<String>,
    /// Skips the lockout check.
    pub enforce: bool,
    /// The names of the fields that keep their stored value if the policy exists.
    pub kept: Vec<String>,
}

/// `system/delPolicy`: deletes policies.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct DelPolicy {
    /// `name`: a comma-separated list of policy names.
    pub name: Option<String>,
    /// Skips the check that prevents administrators from locking themselves out.
    pub enforce: bool,
}

/// `system/importPolicy`: atomically imports all policies in a file.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ImportPolicy {
    pub file: Option<String>,
    /// Reports what would happen without changing anything.
    pub dry_run: bool,
    /// Rejects realms and resolvers that do not exist.
    pub is_strict: bool,
}

/// The policies in an imported file, grouped by outcome.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ImportedPolicies {
    pub created: Vec<PolicyName>,
    pub changed: Vec<PolicyName>,
    pub unchanged: Vec<PolicyName>,
    /// The file in its stored form, with secrets encrypted.
    pub stored: String,
    /// The administrators who could edit policies after the import. Set only for a dry run.
    pub writers: Option<PolicyWriters>,
}

impl ImportedPolicies {
    /// Returns the number of policies in the file.
    #[must_use]
    pub const fn count(&self) -> usize {
        self.created.len() + self.changed.len() + self.unchanged.len()
    }
}

/// Writes policies, checking each one against the earlier changes in the same request.
pub(crate) struct PolicyWriter {
    configuration: Arc<Configuration>,
    changed: PolicyChanges,
}

impl PolicyWriter {
    pub(crate) fn new(cx: &mut Context<'_>) -> Self {
        Self { configuration: cx.view.configuration(), changed: PolicyChanges::new() }
    }

    /// Returns the configuration with the changes so far.
    pub(crate) fn resulting_configuration(&self) -> Configuration {
        self.configuration.with_policy_changes(&self.changed)
    }

    fn get(&self, name: &PolicyName) -> Option<&Arc<Policy>> {
        match self.changed.get(name) {
            Some(changed) => changed.as_ref(),
            None => self.configuration.policies.get(name),
        }
    }

    /// Returns all policies except `name`, including pending changes.
    fn other_policies<'a>(&'a self, name: &'a PolicyName) -> impl Iterator<Item = &'a Policy> {
        let unchanged = self
            .configuration
            .policies
            .iter()
            .filter(|policy| !self.changed.contains_key(&policy.name))
            .map(Arc::as_ref);
        let changed = self.changed.values().flatten().map(Arc::as_ref);
        unchanged.chain(changed).filter(move |policy| policy.name != *name)
    }

    pub(crate) fn write(
        &mut self,
        cx: &mut Context<'_>,
        name: &str,
        record: PolicyV1,
        enforce: bool,
    ) -> Result<(), Stop> {
        let policy = compile(cx, name, record)?;
        let name = PolicyName::from(name);
        let was_system = self.get(&name).is_some_and(|existing| existing.scope == Some(Scope::System));
        if !enforce && (was_system || policy.scope == Some(Scope::System)) {
            self.check_lockout(&name, &policy, true)?;
        }
        let invalid = |problem: Text| Refusal::Invalid(text!(error_policy_name_problem, name, problem));
        if let Some(cause) = policy.first_error() {
            return Err(invalid(cause.to_string().into()).into());
        }
        if let Ok(items) = policy.parsed_actions()
            && has_new_actions(&self.configuration, &policy)
        {
            check_actions(&policy.fields.scope, items)
                .map_err(|error| invalid(redacted_error(&error, &policy.record.action).into()))?;
        }
        let stored = self.configuration.policies.iter().find(|stored| stored.name == name && !cx.is_rollback);
        let action =
            keep_exceptions(&policy.record.action, stored.map_or("", |stored| &stored.record.action));
        let action = unmask_actions(&action, &name, &self.configuration.policies)?;
        self.check_sealed_urls(cx, &action)?;
        let action = seal(cx, &action)?;
        cx.note(&format!("name: {name}, scope: {}, action: {}", policy.fields.scope, mask_actions(&action)));
        let record = Arc::new(PolicyV1 { action: action.into(), ..PolicyV1::clone(&policy.record) });
        cx.view.put(key::Policy(name.clone()), record.clone());
        self.changed.insert(name.clone(), Some(Arc::new(Policy::compile(name, record))));
        Ok(())
    }

    /// Anyone who may read policies sees `encsecret`. Attached to another URL, it would send the secret there.
    fn check_sealed_urls(&self, cx: &mut Context<'_>, action: &str) -> Result<(), Stop> {
        let is_stored = |url: &String| {
            self.configuration.policies.iter().any(|policy| sealed_urls(&policy.record.action).contains(url))
        };
        if sealed_urls(action).iter().all(is_stored) {
            return Ok(());
        }
        require_all_rights(cx, "use an encsecret with a new URL")
    }

    /// Deletes a policy. Returns false if it does not exist.
    fn delete(&mut self, cx: &mut Context<'_>, name: &str, enforce: bool) -> Result<bool, Stop> {
        let name = PolicyName::from(name);
        let Some(policy) = self.get(&name).cloned() else { return Ok(false) };
        if !enforce && policy.scope == Some(Scope::System) {
            self.check_lockout(&name, &policy, false)?;
        }
        cx.view.delete(Key::Policy(name.clone()));
        self.changed.insert(name, None);
        Ok(true)
    }

    fn check_lockout(&self, name: &PolicyName, policy: &Policy, remains: bool) -> Result<(), Refusal> {
        match lockout_risk(self.other_policies(name), policy, remains).map(Label::english) {
            None => Ok(()),
            Some(reason) => {
                Err(Refusal::Conflict(text!(error_policy_name_administrators_might, name, reason)))
            }
        }
    }
}

/// Compiles a submitted policy as it would be stored. Its conditions and actions may still have errors.
fn compile(cx: &mut Context<'_>, name: &str, record: PolicyV1) -> Result<Policy, Stop> {
    validate_fields(name, &record)?;
    let record = names::resolve_names(cx, name, record, false)?;
    let record = normalize_policy(record)
        .map_err(|error| Refusal::Invalid(text!(error_policy_name_error, name, error)))?;
    Ok(Policy::compile(name.into(), Arc::new(record)))
}

/// Stored actions are not validated again, so that a policy with invalid ones can still be limited or disabled.
fn has_new_actions(configuration: &Configuration, Policy { name, fields, .. }: &Policy) -> bool {
    let stored = configuration.policies.get(name).map(|stored| &stored.fields);
    stored.is_none_or(|stored| stored.scope != fields.scope || stored.action != fields.action)
}

/// Formats an error without leaking secrets. If a secret contains a comma, the part after the comma is parsed as an
/// action name and would appear in the error.
fn redacted_error(error: &InvalidAction, action: &str) -> String {
    let has_userinfo = action.contains("://") && action.contains('@');
    match error {
        InvalidAction::Unknown { scope, .. } if action.contains("secret") || has_userinfo => {
            format!("unknown action in scope {scope}; if a secret contains a comma, encode it as %2C")
        }
        InvalidAction::Unknown { .. } | InvalidAction::Other(_) => error.to_string(),
    }
}

fn is_valid_name(name: &str) -> bool {
    name.len() <= NAME_BYTES_MAX && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'_')
}

fn validate_fields(name: &str, record: &PolicyV1) -> Result<(), Refusal> {
    let invalid = |problem: Text| Err(Refusal::Invalid(problem));
    if name.is_empty() {
        return invalid(text!(error_policy_name_must_not));
    }
    if record.action.trim().is_empty() {
        return invalid(text!(error_both_policy_name_and));
    }
    if !is_valid_name(name) {
        return invalid(text!(error_policy_name_may_only));
    }
    for (field, text) in [("scope", &record.scope), ("realm", &record.realm)] {
        if text.trim().is_empty() {
            return invalid(text!(error_policy_name_no_field, name, field));
        }
    }
    let values = [
        &record.active,
        &record.scope,
        &record.action,
        &record.realm,
        &record.user,
        &record.client,
        &record.time,
    ];
    if values.iter().any(|text| text.len() > FIELD_BYTES_MAX) {
        return invalid(text!(error_policy_name_field_must, name, field_bytes_max = FIELD_BYTES_MAX));
    }
    Ok(())
}

pub(crate) fn seal(cx: &mut Context<'_>, action: &str) -> Result<String, Stop> {
    let keyring = cx.facts.keyring;
    let random = &mut cx.random;
    let sealed = seal_secrets(action, |plaintext| -> Result<String, SealError> {
        let sealed = keyring.seal(Purpose::Policy, SEAL_CONTEXT, plaintext.as_bytes(), random.bytes())?;
        Ok(sealed.to_text())
    });
    sealed.map_err(|error| match error {
        ForwardError::Items(error) => Stop::from(Refusal::Invalid(error).about("action")),
        ForwardError::Seal(error) => Stop::from(error),
    })
}

impl SetPolicy {
    /// Builds the record to store. Missing parameters become empty fields.
    fn record(&self, configuration: &Configuration) -> PolicyV1 {
        let stored = self.name.as_deref().and_then(|name| configuration.policies.get(&name.into()));
        let field = |name: &str, given: Option<&str>, read: fn(&PolicyV1) -> &str| -> Box<str> {
            let kept = stored.filter(|_| self.kept.iter().any(|kept| kept == name));
            kept.map(|stored| read(&stored.record)).or(given).unwrap_or_default().into()
        };
        PolicyV1 {
            action: field("action", self.action.as_deref(), |stored| &stored.action),
            scope: field("scope", self.scope.as_deref(), |stored| &stored.scope),
            realm: field("realm", self.realm.as_deref(), |stored| &stored.realm),
            // A stored `yes` means inactive, but would be saved as active.
            active: field("active", self.active.as_deref().or(Some("True")), |stored| {
                if PolicyFields::from_record(stored).active { "True" } else { "False" }
            }),
            user: field("user", self.user.as_deref(), |stored| &stored.user),
            client: field("client", self.client.as_deref(), |stored| &stored.client),
            time: field("time", self.time.as_deref(), |stored| &stored.time),
        }
    }
}

impl Request for SetPolicy {
    type Reply = String;
    const REQUIRED_RIGHT: Option<SystemRight> = Some(SystemRight::Write);

    fn decide(&self, cx: &mut Context<'_>) -> Result<String, Stop> {
        let name = self.name.as_deref().ok_or(Refusal::MissingParameter("name"))?;
        if name.is_empty() {
            return Err(Refusal::Invalid(text!(error_policy_name_must_not)).about("name").into());
        }
        for (text, name) in [(&self.action, "action"), (&self.scope, "scope"), (&self.realm, "realm")] {
            if text.is_none() {
                return Err(Refusal::MissingParameter(name).into());
            }
        }
        let record = self.record(&cx.view.configuration());
        PolicyWriter::new(cx).write(cx, name, record, self.enforce)?;
        if !self.enforce {
            check_sign_in(cx)?;
        }
        mark_modified(cx);
        cx.audit.success = true;
        Ok(name.to_owned())
    }
}

impl Request for DelPolicy {
    /// The names of the deleted policies.
    type Reply = Vec<String>;
    const REQUIRED_RIGHT: Option<SystemRight> = Some(SystemRight::Write);

    fn decide(&self, cx: &mut Context<'_>) -> Result<Vec<String>, Stop> {
        let missing = || Refusal::Invalid("the 'name' parameter is missing".into()).about("name");
        let names = self.name.as_deref().filter(|names| !names.trim().is_empty()).ok_or_else(missing)?;
        let names: Vec<&str> = names.split(',').map(str::trim).filter(|name| !name.is_empty()).collect();
        if let Some(invalid) = names.iter().find(|name| !is_valid_name(name)) {
            return Err(Refusal::InvalidPolicyName(invalid.chars().take(NAME_BYTES_MAX).collect()).into());
        }
        cx.note(&names.join(", "));
        let mut writer = PolicyWriter::new(cx);
        let mut deleted = Vec::new();
        for name in names {
            if writer.delete(cx, name, self.enforce)? {
                deleted.push(name.to_owned());
            }
        }
        if !self.enforce {
            check_sign_in(cx)?;
        }
        if !deleted.is_empty() {
            mark_modified(cx);
        }
        cx.audit.success = true;
        Ok(deleted)
    }
}

impl Request for ImportPolicy {
    type Reply = ImportedPolicies;
    const REQUIRED_RIGHT: Option<SystemRight> = Some(SystemRight::Write);

    fn decide(&self, cx: &mut Context<'_>) -> Result<ImportedPolicies, Stop> {
        let file = self.file.as_deref().ok_or(Refusal::MissingParameter("file"))?;
        let policies = import_export::import(file).map_err(|error| Refusal::Invalid(error).about("file"))?;
        let mut writer = PolicyWriter::new(cx);
        let mut imported = ImportedPolicies::default();
        let mut file = PolicyChanges::new();
        for (name, record) in policies {
            let record = rename_legacy_actions(record);
            let policy = PolicyName::from(name.as_str());
            let is_system = |scope: &str| scope == Scope::System.name();
            let enforce = is_system(&record.scope)
                || writer.get(&policy).is_some_and(|existing| is_system(&existing.fields.scope));
            let before = writer.get(&policy).map(|existing| existing.fields.clone());
            // The reply must not reveal the secrets that were restored for a mask.
            let masked = record.action.contains(SECRET_MASK).then(|| record.action.clone());
            writer.write(cx, &name, record, enforce)?;
            if let Some(role) = writer.get(&policy).and_then(|written| written.role.as_ref())
                && before.is_none()
                && matches!(role.holder, Holder::User { .. })
                && bindings::account_of(cx, role).is_none()
            {
                let problem = text!(error_policy_file_lacks_account, name, holder = role.holder);
                return Err(Refusal::Invalid(problem).about("file").into());
            }
            let written = writer
                .get(&policy)
                .map(|written| with_actions(written, masked.as_ref().unwrap_or(&written.record.action)));
            file.insert(policy.clone(), written);
            let after = writer.get(&policy).map(|policy| policy.fields.clone());
            let group = match before {
                None => &mut imported.created,
                before if before == after => &mut imported.unchanged,
                Some(_) => &mut imported.changed,
            };
            group.push(policy);
        }
        if self.is_strict {
            check_policies(&writer.configuration, &writer.resulting_configuration())?;
        }
        check_sign_in(cx)?;
        imported.stored = import_export::export(file.values().flatten().map(Arc::as_ref));
        if self.dry_run {
            cx.view.discard_writes();
            cx.view.override_configuration(Arc::new(writer.resulting_configuration()));
            imported.writers = Some(writers(cx)?);
            cx.audit.info = format!("dry run: {} policies would be imported", imported.count()).into();
        } else {
            mark_modified(cx);
        }
        cx.audit.success = true;
        Ok(imported)
    }
}

/// Replaces legacy action names with the current ones.
pub(crate) fn rename_legacy_actions(record: PolicyV1) -> PolicyV1 {
    if &*record.scope != Scope::Selfservice.name() {
        return record;
    }
    match crate::policy::action_syntax::replace_legacy_names(&record.action) {
        Some(action) => PolicyV1 { action: action.into(), ..record },
        None => record,
    }
}
