//! `system/setResolver`: creates, updates and renames resolvers.

use super::migrate_tokens::{Case, link_moved, map_user_ids, move_subjects, move_tokens};
use super::parameters::{
    ParameterReader, PreviousResolver, changes_directory, changes_user_ids, plain_text, reseal_for_rename,
};
use super::{application_groups, is_valid_name, required};
use crate::configuration::fields::secret_masking::resolver_syntax;
use crate::configuration::fields::transport::keep_sql_mode;
use crate::decide::admins::roles;
use crate::decide::directory::{resolver_history, subject};
use crate::decide::prelude::*;
use crate::decide::stored::settings::{mark_modified, remove_setting};
use crate::decision::Defect;
use crate::decision::facts::Answer;
use crate::policy::condition::user::with_resolver_renamed;
use crate::record::{Parameter, PolicyV1, RealmV1, ResolverV1};
use crate::resolver::failure::ResolverFailure;
use crate::resolver::resolver_name::{LOCAL_ADMIN_RESOLVER, ResolverRef, is_active_directory, kind_named};
use crate::settings::masking::{secret_required, unmask};
use crate::settings::organizations::organization_key;
use crate::settings::parse_bool;
use crate::user::ResolverName;

/// `system/setResolver`: creates, updates or renames a resolver definition.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SetResolver {
    pub name: Option<String>,
    /// The `type` parameter.
    pub kind: Option<String>,
    /// Absent or empty when creating a resolver, equal to `name` when updating it, and the resolver's old name when
    /// renaming it.
    pub previous_name: Option<String>,
    /// Marks the resolver as managed. An empty value is ignored.
    pub readonly: Option<String>,
    /// The remaining parameters. Unknown ones are ignored.
    pub parameters: BTreeMap<String, String>,
}

impl Request for SetResolver {
    type Reply = ();
    const REQUIRED_RIGHT: Option<SystemRight> = Some(SystemRight::Write);
    /// Needs up-to-date state, because renaming a resolver scans and rewrites tokens.
    const NEEDS_READ_BARRIER: bool = true;
    /// Changing the user ID attribute requires listing all users.
    const NEEDS_LONG_TIMEOUT: bool = true;

    fn decide(&self, cx: &mut Context<'_>) -> Result<(), Stop> {
        let name = ResolverName::from(required(self.name.as_deref(), "name")?);
        cx.audit.info = name.as_str().into();
        let readonly = self.readonly()?;
        let kind = self.kind(&name)?;
        let previous = self.previous_definition(cx, &name, kind)?;
        let definition = self.definition(cx, &name, kind, readonly, previous.as_ref())?;
        cx.audit.success = true;
        if previous.as_ref().is_some_and(|(old, stored)| *old == name && *stored == definition) {
            // Scripts often resend unchanged settings. Skip the write in that case, because it would reset the
            // resolver's caches and connections.
            return Ok(());
        }
        let spec = crate::resolver::resolver_name::spec(kind, name.as_str());
        let resolver = ResolverRef::new(spec.clone(), definition.clone());
        check_loadable(cx, resolver.clone())?;
        if let Some((old_name, old)) = previous {
            let old_spec = crate::resolver::resolver_name::spec(kind, old_name.as_str());
            let before = ResolverRef::new(old_spec.clone(), old.clone());
            let ids = match changes_user_ids(kind, &old, &definition) {
                true => Some(map_user_ids(cx, &before, &resolver, Case::Exact)?),
                false => None,
            };
            if let Some(ids) = &ids {
                move_subjects(cx, &before, &old_spec, ids)?;
            }
            if old_name != name || ids.is_some() {
                move_tokens(cx, &old_spec, &spec, ids.as_ref())?;
                roles::bindings::follow_resolver(cx, old_name.as_str(), name.as_str(), ids.as_ref());
            }
            if let Some(ids) = &ids {
                // Other resolvers may read the same directory with the old IDs.
                link_moved(cx, &old_spec, &old_spec, ids);
                resolver_history::follow_new_ids(cx, &old_spec);
            }
            if changes_directory(&old, &definition) {
                resolver_history::follow_relocation(cx, &old_spec);
            }
            if old_name != name {
                resolver_history::follow_rename(cx, &old_spec, &spec);
                rewrite_realms(cx, &old_spec, &spec);
                subject::follow_renamed_resolver(cx, &old_spec, &spec);
                rewrite_policies(cx, old_name.as_str(), name.as_str());
                move_organization(cx, old_name.as_str(), name.as_str());
                application_groups::rename(cx, &old_name, &name)?;
                roles::store::rename_resolver(cx, old_name.as_str(), name.as_str());
                cx.renamed_resolvers.insert(name.to_string(), old_name.to_string());
                cx.view.delete(Key::Resolver(old_name));
            }
        }
        cx.view.put(key::Resolver(name), definition);
        mark_modified(cx);
        Ok(())
    }
}

impl SetResolver {
    fn readonly(&self) -> Result<Option<bool>, Refusal> {
        let Some(text) = self.readonly.as_deref().filter(|text| !text.is_empty()) else { return Ok(None) };
        let problem = "expected a boolean such as 'true' or 'false'".to_owned();
        parse_bool(text).map(Some).ok_or_else(|| Refusal::invalid("readonly", problem))
    }

    fn kind(&self, name: &ResolverName) -> Result<ResolverKind, Refusal> {
        if !is_valid_name(name.as_str()) {
            return Err(Refusal::invalid("name", text!(error_must_at_least_4)));
        }
        self.parse_kind()
    }

    pub(super) fn parse_kind(&self) -> Result<ResolverKind, Refusal> {
        let requested = required(self.kind.as_deref(), "type")?;
        kind_named(requested).ok_or_else(|| {
            Refusal::Invalid(format!("unknown resolver type '{requested}'").into()).about("type")
        })
    }

    /// Returns the definition to replace, with its name, or `None` when creating.
    pub(super) fn previous_definition(
        &self,
        cx: &mut Context<'_>,
        name: &ResolverName,
        kind: ResolverKind,
    ) -> Result<Option<(ResolverName, Arc<ResolverV1>)>, Refusal> {
        let configuration = cx.view.configuration();
        let previous = self.previous_name.as_deref().filter(|text| !text.is_empty()).map(ResolverName::from);
        for affected in previous.iter().chain([name]) {
            if affected.as_str() == LOCAL_ADMIN_RESOLVER {
                return Err(Refusal::Denied(text!(error_resolver_affected_cannot_changed, affected)));
            }
        }
        if previous.as_ref() != Some(name) && configuration.resolvers.contains_key(name) {
            return Err(Refusal::ResolverExists(name.to_string()));
        }
        let Some(previous) = previous else { return Ok(None) };
        let Some(old) = configuration.resolvers.get(&previous) else {
            return Err(
                Refusal::NotFound(text!(error_resolver_previous_not_found, previous)).about("previous_name")
            );
        };
        if old.kind != kind {
            return Err(Refusal::Conflict(text!(error_cannot_change_type_resolver, previous)).about("type"));
        }
        Ok(Some((previous, old.clone())))
    }

    /// Returns the definition as it would be stored under this name.
    pub(super) fn definition(
        &self,
        cx: &mut Context<'_>,
        name: &ResolverName,
        kind: ResolverKind,
        readonly: Option<bool>,
        previous: Option<&(ResolverName, Arc<ResolverV1>)>,
    ) -> Result<Arc<ResolverV1>, Stop> {
        let previous = previous.map(|(name, definition)| PreviousResolver { name, definition });
        let mut sent = self.parameters.clone();
        if let Some(previous) = previous.filter(|_| !cx.is_rollback) {
            keep_sql_mode(&mut sent, previous.definition);
        }
        let mut submitted = sent.clone();
        for (key, text) in &mut submitted {
            let stored = previous.map_or("", |previous| plain_text(previous.definition, key));
            *text = unmask(key, text, stored, resolver_syntax(key))?.to_owned();
        }
        let reader =
            ParameterReader { name, kind, submitted_params: &submitted, previous, keyring: cx.facts.keyring };
        let restored = submitted.iter().find(|(key, text)| sent.get(*key) != Some(*text));
        if let Some((key, _)) = restored.filter(|_| reader.destination_changed()) {
            return Err(secret_required(key).into());
        }
        if let Some(previous) = previous.filter(|previous| previous.definition.readonly) {
            if readonly == Some(false) || !self.is_unchanged(previous.definition) {
                return Err(Refusal::Conflict(text!(error_managed_resolver_can_only)).into());
            }
            let parameters = reseal_for_rename(&reader, previous, &mut cx.random)?;
            return Ok(Arc::new(ResolverV1 { kind, parameters, readonly: true }));
        }
        if kind == ResolverKind::Sql && readonly == Some(true) {
            let text = text!(error_create_managed_resolver_import);
            return Err(Refusal::Invalid(text).about("readonly").into());
        }
        let parameters = reader.read(&mut cx.random)?;
        let mut definition = ResolverV1 { kind, parameters, readonly: readonly.unwrap_or(false) };
        let names_id = submitted.get("UIDTYPE").is_some_and(|text| !text.trim().is_empty());
        if previous.is_none() && !names_id && is_active_directory(&definition) {
            definition.parameters.insert("UIDTYPE".into(), Parameter::Plain("objectGUID".into()));
        }
        Ok(Arc::new(definition))
    }

    /// Returns true if the submitted parameters match the stored definition.
    fn is_unchanged(&self, stored: &ResolverV1) -> bool {
        self.parameters.iter().all(|(name, sent)| match stored.parameters.get(name.as_str()) {
            Some(Parameter::Plain(text)) => **text == *sent.trim(),
            Some(Parameter::Secret(_)) => sent.is_empty(),
            None => true,
        })
    }
}

/// Checks that a resolver can be instantiated, before it is stored or used.
pub(crate) fn check_loadable(cx: &Context<'_>, resolver: ResolverRef) -> Result<(), Stop> {
    let name = name_of(&resolver.spec).to_owned();
    let answer = cx.ask(Question::LoadResolver { resolver })?;
    if matches!(answer, Answer::Loaded) {
        return Ok(());
    }
    let failure =
        answer.resolver_failure().ok_or(Defect::UnexpectedAnswer("whether a resolver can be used"))?;
    let message = format!("unable to instantiate the resolver {name}: {failure}");
    Err(Refusal::ResolverFailed(ResolverFailure::new(failure.cause, message)).into())
}

/// Renames the resolver in all realms, keeping its position in each realm's resolver list.
fn rewrite_realms(cx: &mut Context<'_>, old: &ResolverSpec, new: &ResolverSpec) {
    let configuration = cx.view.configuration();
    for (name, realm) in configuration.realms.iter().filter(|(_, realm)| realm.resolvers.contains(old)) {
        let rename = |spec: &ResolverSpec| if spec == old { new.clone() } else { spec.clone() };
        let resolvers = realm.resolvers.iter().map(rename).collect();
        cx.view.put(key::Realm(name.clone()), RealmV1 { resolvers });
    }
}

fn move_organization(cx: &mut Context<'_>, old: &str, new: &str) {
    let [old, new] = [old, new].map(organization_key);
    match cx.view.peek(&Key::Setting(old.as_str().into())) {
        Some(setting) => cx.view.put(Key::Setting(new.as_str().into()), setting),
        // A deleted resolver may have left one.
        None => remove_setting(cx, &new),
    }
    remove_setting(cx, &old);
}

/// A policy that kept the old name would stop restricting the resolver's users.
fn rewrite_policies(cx: &mut Context<'_>, old: &str, new: &str) {
    for policy in cx.view.configuration().policies.iter().filter(|policy| policy.role.is_none()) {
        if let Some(user) = with_resolver_renamed(&policy.record.user, old, new) {
            let record = PolicyV1 { user: user.into(), ..PolicyV1::clone(&policy.record) };
            cx.view.put(key::Policy(policy.name.clone()), record);
        }
    }
}
