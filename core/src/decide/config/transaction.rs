//! Changes many items in one transaction.
//!
//! Each step sees a configuration that includes the earlier steps. The guards then judge all writes together, against
//! the configuration from before the change.

use std::fmt::Display;

use tessera_proto::{ChangeOptions, ConfigItemDiff, ConfigReport};

use super::describe::{current, is_imported, pending_writes};
use super::diff::diff;
use super::item::{Item, ItemChange, ItemId, Kind, Targets};
use super::masking::masked;
use super::{application, history, roles, safety, write};
use crate::decide::admins::roles::list::ended_role_warnings;
use crate::decide::admins::token_lockout;
use crate::decide::prelude::*;
use crate::decide::rights::{escalation, has_all_rights};
use crate::decide::size_limits;
use crate::decide::system::applications::consistency;
use crate::decide::system::policy::{SIGN_IN_WARNING, check_policies, loses_sign_in};
use crate::decide::system::provider::config_warnings;
use crate::decide::system::settings::{Origin, check_written_names, write_warnings};
use crate::decide::system::strict::{check_aliases, check_swaps};
use crate::decision::facts::LongList;
use crate::settings::masking::{Syntax, mask};
use crate::settings::organizations::organization_resolver;
use crate::user::ResolverName;

/// A larger plan takes a list permit, which makes the node decide it outside the threads that serve logins.
const SMALL_PLAN_MAX: usize = 100;
/// A changed resolver is loaded once for itself and once for its realms. The rest of [`Request::QUESTIONS_MAX`] is for
/// the user lookups of the guards.
const RESOLVER_LOADS_MAX: usize = 400;

/// The order of writes: an item is created before, and removed after, the items that refer to it.
///
/// Policies come after every step that checks a permission of its own.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Phase {
    Settings,
    RenameResolvers,
    /// A rename moves these settings.
    Organizations,
    Resolvers,
    RemoveLeaves,
    RemoveRealms,
    Realms,
    RemoveResolvers,
    Aliases,
    Providers,
    Defaults,
    RadiusClients,
    Applications,
    Sinks,
    Policies,
    RemoveProviders,
    RemoveDefaultProviders,
    RemoveDefaults,
}

impl Phase {
    /// Returns true if a step must see the previous step of its phase. Reloading after every step would be quadratic.
    fn depends_on_itself(self, cx: &mut Context<'_>) -> bool {
        // The first realm becomes the default, as does the first provider.
        (self == Self::Realms && cx.view.configuration().settings.default_realm().is_none())
            || matches!(
                self,
                Self::RenameResolvers | Self::Aliases | Self::Providers | Self::RemoveDefaultProviders
            )
    }
}

#[derive(Default)]
pub(super) struct Plan {
    pub(super) targets: Targets,
    pub(super) roles: Vec<roles::Entry>,
    /// The first keys of applications.
    pub(super) keys: Vec<(ItemId, SecretText)>,
    /// Maps a resolver's name in `targets` to its current name.
    pub(super) renames: BTreeMap<String, String>,
    pub(super) warnings: Vec<String>,
}

impl Plan {
    pub(super) fn execute(
        mut self,
        cx: &mut Context<'_>,
        options: ChangeOptions,
    ) -> Result<ConfigReport, Stop> {
        let version = history::extent(cx).current;
        if options.expected_version.is_some_and(|expected| expected != version) {
            return Err(Refusal::Conflict(text!(error_configuration_changed_since_preview)).into());
        }
        self.limit_work(cx)?;
        // Reporting a secret as unchanged confirms a guess. For other callers it counts as a write, which the guards judge.
        let may_compare_secrets = cx.is_rollback || has_all_rights(cx)?;
        let before = cx.view.configuration();
        let written =
            self.write_all(cx, &before, may_compare_secrets).and_then(|()| self.write_rest(cx, &before));
        cx.view.override_configuration(before);
        written?;

        let mut changes = pending_writes(cx);
        for ItemChange { id, after, .. } in changes.iter().filter(|change| change.before == change.after) {
            if may_compare_secrets || after.as_ref().is_none_or(|item| masked(id, item) == *item) {
                cx.view.discard_write(&id.key());
            }
        }
        changes.retain(|change| change.before != change.after);
        // These also run after every request, but by then a dry run has no writes left.
        size_limits::check_writes(&cx.view)?;
        escalation::check_writes(cx, Some(SystemRight::Write))?;
        consistency::check_writes(cx)?;
        token_lockout::check_writes(cx)?;
        if !changes.is_empty() {
            let after = Arc::new(cx.view.pending_configuration(None));
            if !options.enforce {
                safety::check_administrators(cx, &after)?;
                safety::check_exemptions(cx, &after)?;
                safety::check_second_roles(&cx.view.configuration(), &after)?;
            }
            self.warnings.extend(safety::check_orphans(cx, &after, options.orphan_tokens)?);
            let before = cx.view.configuration();
            self.warnings.extend(safety::check_released(&before, &after, options.enforce)?);
            self.warnings.extend(application::warnings(cx, &after, &changes)?);
            if loses_sign_in(cx, &before.policies, &after.policies)? {
                self.warnings.push(SIGN_IN_WARNING.to_owned());
            }
            self.warnings.extend(write_warnings(cx));
            self.warnings.extend(ended_role_warnings(&before.policies, &after.policies));
            self.check_names(cx, &before, &after, options.enforce)?;
            self.warnings.extend(after.realms_shut_out().difference(&before.realms_shut_out()).map(|realm| {
                format!("no user of realm {realm} can log in, because policies allow only certain logins and none covers it")
            }));
        }
        if cx.is_rollback {
            let incomplete = self
                .targets
                .iter()
                .filter(|(id, target)| target.is_some() && writable_fields(cx, id) != **target);
            self.warnings
                .extend(incomplete.map(|(id, _)| format!("{id} still differs from the earlier version")));
        }

        let items = diff(cx, &changes);
        let is_stored = !options.dry_run && !items.is_empty();
        if !is_stored {
            cx.discard_changes();
        }
        let version = version + u64::from(is_stored);
        audit(cx, &items, options.dry_run, is_stored.then_some(version));
        Ok(ConfigReport { dry_run: options.dry_run, version, items, warnings: self.warnings, impact: None })
    }

    /// A rollback restores what was stored before, even if it named something unknown.
    fn check_names(
        &mut self,
        cx: &mut Context<'_>,
        before: &Configuration,
        after: &Configuration,
        enforce: bool,
    ) -> Result<(), Refusal> {
        if cx.is_rollback {
            self.warnings.extend(check_policies(before, after).err().map(|problem| problem.to_string()));
            return if enforce { Ok(()) } else { check_aliases(before, after) };
        }
        check_written_names(cx)?;
        check_policies(before, after)?;
        check_aliases(before, after)?;
        if enforce { Ok(()) } else { check_swaps(before, after) }
    }

    fn limit_work(&self, cx: &Context<'_>) -> Result<(), Stop> {
        let loads =
            cx.facts.answers.iter().filter(|(question, _)| matches!(question, Question::LoadResolver { .. }));
        if loads.count() > RESOLVER_LOADS_MAX {
            let problem = text!(error_change_involves_more_than, value = RESOLVER_LOADS_MAX / 2);
            return Err(Refusal::Invalid(problem).into());
        }
        if self.targets.len() + self.roles.len() > SMALL_PLAN_MAX {
            cx.acquire_permit(LongList::Tokens, None)
        } else {
            Ok(())
        }
    }

    fn write_all(
        &mut self,
        cx: &mut Context<'_>,
        before: &Configuration,
        may_compare_secrets: bool,
    ) -> Result<(), Stop> {
        self.renames.retain(|_, name| before.resolvers.contains_key(&ResolverName::from(name.as_str())));
        let mut steps: Vec<_> = self
            .targets
            .iter()
            .map(|(id, item)| (self.phase(before, id, item.is_some()), id, item.as_ref()))
            .collect();
        steps.sort_by_key(|(phase, ..)| *phase);
        let audit = cx.audit.clone();
        let mut last_phase = None;
        for &(phase, id, target) in &steps {
            let stored = writable_fields(cx, id);
            if phase != Phase::RenameResolvers
                && is_up_to_date(id, target, stored.as_ref(), may_compare_secrets)
            {
                continue;
            }
            if id.kind == Kind::Resolver && phase != Phase::RenameResolvers {
                self.warnings.extend(imported_users_warning(id, target, stored.as_ref()));
            }
            if let (Kind::Provider(_), Some(item)) = (id.kind, target) {
                let warnings = config_warnings(&item.text("class"), &item.text("config"));
                self.warnings.extend(warnings.iter().map(|warning| format!("{id}: {warning}")));
            }
            if last_phase != Some(phase) || phase.depends_on_itself(cx) {
                let policies = (phase < Phase::Policies).then(|| before.policies.clone());
                let configuration = cx.view.pending_configuration(policies);
                cx.view.override_configuration(Arc::new(configuration));
                if phase == Phase::RadiusClients {
                    self.release_addresses(cx, may_compare_secrets);
                }
            }
            last_phase = Some(phase);
            let result = match target {
                Some(target) => {
                    let previous_name = self.renames.get(&id.name).map(String::as_str);
                    let origin = if cx.is_rollback { Origin::History } else { Origin::Caller };
                    write::set(cx, id, target, previous_name, origin)
                }
                None => write::remove(cx, id),
            };
            cx.audit = audit.clone();
            result.map_err(|stop| name_item(id, stop))?;
        }
        Ok(())
    }

    /// Writes the parts of a file that are not items.
    fn write_rest(&mut self, cx: &mut Context<'_>, before: &Configuration) -> Result<(), Stop> {
        let audit = cx.audit.clone();
        for (id, key) in &self.keys {
            write::set_first_key(cx, id, key, before).map_err(|stop| name_item(id, stop))?;
        }
        if !self.roles.is_empty() {
            let warnings = roles::write(cx, &self.roles, &self.targets, before);
            self.warnings.extend(warnings.map_err(|stop| name_item(&"roles", stop))?);
        }
        cx.audit = audit;
        Ok(())
    }

    fn phase(&self, before: &Configuration, id: &ItemId, exists: bool) -> Phase {
        let is_default = |channel| {
            before.providers_of(channel).default_provider().is_some_and(|name| name.as_str() == id.name)
        };
        match (id.kind, exists) {
            (Kind::Setting, true) if id.selects_default() => Phase::Defaults,
            (Kind::Setting, false) if id.selects_default() => Phase::RemoveDefaults,
            (Kind::Setting, _) if organization_resolver(&id.name).is_some() => Phase::Organizations,
            (Kind::Setting, _) => Phase::Settings,
            (Kind::Resolver, true) if self.renames.contains_key(&id.name) => Phase::RenameResolvers,
            (Kind::Resolver, true) => Phase::Resolvers,
            (Kind::Resolver, false) => Phase::RemoveResolvers,
            (Kind::Realm, true) => Phase::Realms,
            (Kind::Realm, false) => Phase::RemoveRealms,
            (Kind::Alias, true) => Phase::Aliases,
            (Kind::Alias | Kind::RadiusClient | Kind::Sink | Kind::Application, false) => Phase::RemoveLeaves,
            (Kind::Provider(_), true) => Phase::Providers,
            (Kind::Provider(channel), false) if is_default(channel) => Phase::RemoveDefaultProviders,
            (Kind::Provider(_), false) => Phase::RemoveProviders,
            (Kind::RadiusClient, true) => Phase::RadiusClients,
            (Kind::Application, true) => Phase::Applications,
            (Kind::Sink, true) => Phase::Sinks,
            (Kind::Policy, _) => Phase::Policies,
        }
    }

    /// Frees the addresses of the RADIUS clients that are about to be rewritten, so that two clients can swap theirs.
    fn release_addresses(&self, cx: &mut Context<'_>, may_compare_secrets: bool) {
        let rewritten = self.targets.iter().filter(|(id, target)| {
            id.kind == Kind::RadiusClient
                && !is_up_to_date(id, target.as_ref(), current(cx, id).as_ref(), may_compare_secrets)
        });
        let names: BTreeSet<&str> = rewritten.map(|(id, _)| id.name.as_str()).collect();
        let clients = cx.view.configuration_mut().radius_clients.iter_mut();
        clients
            .filter(|client| names.contains(client.name.as_str()))
            .for_each(|client| client.networks.clear());
    }
}

fn writable_fields(cx: &mut Context<'_>, id: &ItemId) -> Option<Item> {
    let mut item = current(cx, id)?;
    application::take_keys(id, &mut item);
    Some(item)
}

/// Such items are not validated, so an export applies even if it has items that today's rules would reject.
fn is_up_to_date(
    id: &ItemId,
    target: Option<&Item>,
    stored: Option<&Item>,
    may_compare_secrets: bool,
) -> bool {
    target == stored.map(|stored| masked(id, stored)).as_ref() || (may_compare_secrets && target == stored)
}

fn imported_users_warning(id: &ItemId, target: Option<&Item>, stored: Option<&Item>) -> Option<String> {
    let consequence = match (target, stored) {
        (Some(target), None) if is_imported(id, target) => "is created without users; import them separately",
        (None, Some(stored)) if is_imported(id, stored) => {
            "is kept, because its users could not be restored; delete it separately"
        }
        _ => return None,
    };
    Some(format!("{id} {consequence}"))
}

/// Also masks the message, which may quote a value from the history.
pub(super) fn name_item(id: &impl Display, stop: Stop) -> Stop {
    match stop {
        Stop::Refuse(Refusal::NotAllowed(problem)) => {
            Refusal::NotAllowed(format!("{id}: {problem}").into()).into()
        }
        Stop::Refuse(refusal) => {
            refusal.reworded(mask(&format!("{id}: {refusal}"), Syntax::Text).into()).into()
        }
        Stop::Ask(_) | Stop::Defect(_) => stop,
    }
}

fn audit(cx: &mut Context<'_>, items: &[ConfigItemDiff], dry_run: bool, new_version: Option<u64>) {
    cx.audit.success = true;
    if dry_run {
        cx.note("dry run");
    }
    if let Some(version) = new_version {
        cx.note(&format!("version {version}"));
    }
    let changes: Vec<String> = items.iter().map(|item| format!("{} {}", item.item, item.operation)).collect();
    cx.note(&if changes.is_empty() { "no changes".to_owned() } else { changes.join(", ") });
}
