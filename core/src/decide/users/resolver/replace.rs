//! `tools/replace_resolver`: puts one resolver in another's place everywhere.
//!
//! It is one transaction, so no login ever sees a part of it, and a crash leaves either all or nothing.

mod conditions;
mod differences;

use std::collections::BTreeSet;

use tessera_texts::text;

use self::conditions::Translator;
pub use self::differences::Difference;
use self::differences::{Comparison, Restriction};
use super::link_accounts::UserIdMap;
use super::migrate_tokens::{Case, MoveRequest, MovedUsers};
use crate::context::{Context, Intent, Move, Request};
use crate::decide::admins::roles;
use crate::decide::directory::resolver_history;
use crate::decide::rights::require_all_rights;
use crate::decide::stored::settings::mark_modified;
use crate::decision::{Refusal, Stop};
use crate::policy::Scope;
use crate::policy::condition::user_list::format_group;
use crate::policy::role::{Assignment, Holder};
use crate::record::{ApplicationV1, BoundAccount, GroupV1, Key, PolicyV1, RealmV1, key};
use crate::resolver::resolver_name::name_of;
use crate::settings::organizations::organization_key;
use crate::user::{RealmName, ResolverSpec};

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ReplaceResolver {
    pub from: Option<String>,
    pub to: Option<String>,
    /// Runs every check, but stores nothing.
    pub dry_run: bool,
    /// Proceeds although [`Replacement::objection`] says otherwise.
    pub force: bool,
}

/// What a replacement has changed, and what it could not carry over.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Replacement {
    pub tokens: usize,
    /// The tokens that stay with the old resolver, and no longer work.
    pub tokens_left: usize,
    pub realms: Vec<RealmName>,
    pub applications: Vec<String>,
    pub policies: Vec<String>,
    pub roles: Vec<String>,
    /// The logins that the new resolver lacks, and whether each has tokens.
    pub unmatched_users: Vec<(String, bool)>,
    /// Each group that the new resolver lacks, with an application, policy or role that names it.
    pub unmatched_groups: BTreeSet<(String, String)>,
    /// The roles that end because their holder has no match.
    pub ended_roles: Vec<String>,
    pub differences: Vec<Difference>,
}

impl Replacement {
    /// Explains why the replacement needs to be forced.
    #[must_use]
    pub fn objection(&self) -> Option<String> {
        if self.tokens_left > self.tokens && !self.realms.is_empty() {
            return Some(format!(
                "{} of {} tokens would stop working",
                self.tokens_left,
                self.tokens + self.tokens_left
            ));
        }
        if let Some((group, rule)) = self.unmatched_groups.first().filter(|_| !self.realms.is_empty()) {
            return Some(format!("{rule} names the group {group}, which the new resolver lacks"));
        }
        let first = self.differences.first()?;
        Some(format!(
            "{} would apply differently to {} of the users, such as {}",
            first.subject,
            first.users,
            first.examples.join(", ")
        ))
    }
}

impl Request for ReplaceResolver {
    type Reply = Replacement;
    const NEEDS_READ_BARRIER: bool = true;
    const NEEDS_LONG_TIMEOUT: bool = true;

    fn decide(&self, cx: &mut Context<'_>) -> Result<Replacement, Stop> {
        let request = MoveRequest::new(cx, self.from.as_deref(), self.to.as_deref())?;
        require_all_rights(cx, "replace a resolver")?;
        let (from, to) = (&request.from.spec, &request.to.spec);
        let (ids, mut done) = (request.map_users(cx, Case::AsInTarget)?, Replacement::default());
        resolver_history::record_replacement(cx, from, to);
        done.realms = switch_realms(cx, from, to);
        let (mut translator, mut restrictions) = (Translator::new(from, to), Vec::new());
        switch_applications(cx, &mut translator, &mut done, &mut restrictions)?;
        switch_policies(cx, &mut translator, &mut done, &mut restrictions)?;
        switch_roles(cx, &mut translator, &ids, &mut done, &mut restrictions)?;
        done.unmatched_groups = translator.unmatched;
        if !done.realms.is_empty() {
            done.differences = Comparison::load(cx, &request, &ids, &restrictions)?
                .differences(&restrictions, &done.realms)?;
        }
        if let Some(setting) = cx.view.peek(&Key::Setting(organization_key(name_of(from)).as_str().into())) {
            cx.view.put(Key::Setting(organization_key(name_of(to)).as_str().into()), setting);
        }
        mark_modified(cx);
        let MovedUsers { counts, unmatched } = request.move_users(cx, &ids)?;
        (done.tokens, done.tokens_left, done.unmatched_users) =
            (counts.tokens, counts.total - counts.tokens, unmatched);
        if cx.view.spare_bytes() == 0 {
            return Err(Refusal::too_large().into());
        }
        if let Some(objection) = done.objection().filter(|_| !self.force && !self.dry_run) {
            return Err(Refusal::Conflict(text!(error_objection_review_dry_run, objection)).into());
        }
        let verb = if self.dry_run { "dry run: would replace" } else { "replaced" };
        cx.note(&format!(
            "{verb} {} with {}; {} tokens moved, {} left",
            name_of(from),
            name_of(to),
            done.tokens,
            done.tokens_left
        ));
        (cx.audit.success, cx.is_preview) = (true, self.dry_run);
        cx.intent = Intent::Move(Move::ReplacedResolver);
        Ok(done)
    }
}

fn switch_realms(cx: &mut Context<'_>, from: &ResolverSpec, to: &ResolverSpec) -> Vec<RealmName> {
    let mut switched = Vec::new();
    for (name, realm) in
        cx.view.configuration().realms.iter().filter(|(_, realm)| realm.resolvers.contains(from))
    {
        let others = realm.resolvers.iter().filter(|spec| *spec != to);
        let resolvers = others.map(|spec| if spec == from { to } else { spec }.clone()).collect();
        cx.view.put(key::Realm(name.clone()), RealmV1 { resolvers });
        switched.push(name.clone());
    }
    switched
}

fn switch_applications(
    cx: &mut Context<'_>,
    translator: &mut Translator<'_>,
    done: &mut Replacement,
    restrictions: &mut Vec<Restriction>,
) -> Result<(), Stop> {
    let column =
        |record: &ApplicationV1| record.groups.iter().filter_map(format_group).collect::<Vec<_>>().join(", ");
    let from = translator.from.resolver();
    let changed = super::application_groups::replace(cx, &from, |cx, (name, _), group| {
        Ok(vec![translator.group(cx, group, &format!("application {name}"))?])
    })?;
    for (name, before, after) in changed {
        restrictions.push(Restriction {
            subject: format!("application {name}"),
            before: column(&before),
            after: column(&after),
            is_for_administrators: false,
        });
        let claimed = |record: ApplicationV1| {
            record.connection.oidc.and_then(|client| client.options.claimed_groups).unwrap_or_default()
        };
        for (old, new) in claimed(before).iter().zip(&claimed(after)) {
            let [before, after] = [old, new].map(|group| format_group(group).unwrap_or_default());
            let subject = format!("the claim {} of application {name}", old.name);
            restrictions.push(Restriction { subject, before, after, is_for_administrators: false });
        }
        done.applications.push(name.to_string());
    }
    Ok(())
}

fn switch_policies(
    cx: &mut Context<'_>,
    translator: &mut Translator<'_>,
    done: &mut Replacement,
    restrictions: &mut Vec<Restriction>,
) -> Result<(), Stop> {
    for policy in cx.view.configuration().policies.iter().filter(|policy| policy.role.is_none()) {
        let (subject, before) = (format!("policy {}", policy.name), &*policy.record.user);
        let after = translator.column(cx, before, &subject)?;
        if let Some(user) = &after {
            let record = PolicyV1 { user: user.as_str().into(), ..PolicyV1::clone(&policy.record) };
            cx.view.put(key::Policy(policy.name.clone()), record);
            done.policies.push(policy.name.to_string());
        }
        let is_for_administrators = policy.scope.is_some_and(Scope::applies_to_administrators);
        let is_here = |realm: &RealmName| policy.realm().specificity(realm.as_str()).is_some();
        if policy.fields.active && (is_for_administrators || done.realms.iter().any(is_here)) {
            restrictions.push(Restriction {
                subject,
                before: before.to_owned(),
                after: after.unwrap_or_else(|| before.to_owned()),
                is_for_administrators,
            });
        }
    }
    Ok(())
}

fn switch_roles(
    cx: &mut Context<'_>,
    translator: &mut Translator<'_>,
    ids: &UserIdMap,
    done: &mut Replacement,
    restrictions: &mut Vec<Restriction>,
) -> Result<(), Stop> {
    let (configuration, resolver) = (cx.view.configuration(), name_of(translator.to).to_owned());
    for (old, account) in configuration.policies.roles() {
        if old.holder.directory() != Some(name_of(translator.from)) {
            continue;
        }
        let subject = format!("role {} of {}", old.role.name(), old.holder);
        let holder = match &old.holder {
            Holder::User { login, .. } => Holder::User { resolver: resolver.clone(), login: login.clone() },
            Holder::Group { resolver: from, group, id: Some(id) } => {
                let group = GroupV1 {
                    resolver: from.as_str().into(),
                    id: id.as_str().into(),
                    name: group.as_str().into(),
                };
                let new = Holder::of_group(&translator.group(cx, &group, &subject)?);
                // Without a counterpart, the role stays with the old resolver.
                let Some(new) = new.filter(|new| *new != old.holder) else { continue };
                new
            }
            Holder::Group { group, id: None, .. } => {
                let group = translator.member_of(cx, group, &subject)?.unwrap_or_else(|| group.clone());
                Holder::Group { resolver: resolver.clone(), group, id: None }
            }
            Holder::Resolver(_) | Holder::Local(_) | Holder::ApiKey(_) => Holder::Resolver(resolver.clone()),
        };
        // The old ID could mean another user in the new resolver.
        let account = account.map(|account| match account {
            BoundAccount::DirectoryUser(id) => {
                ids.get(id).cloned().map_or(BoundAccount::Removed, BoundAccount::DirectoryUser)
            }
            BoundAccount::Removed => BoundAccount::Removed,
        });
        if matches!(holder, Holder::Group { .. }) {
            restrictions.push(Restriction {
                subject: subject.clone(),
                before: old.holder.condition(),
                after: holder.condition(),
                is_for_administrators: true,
            });
        }
        if account == Some(BoundAccount::Removed) { &mut done.ended_roles } else { &mut done.roles }
            .push(subject);
        roles::store::hand_over(cx, old, &Assignment { holder, role: old.role }, account);
    }
    Ok(())
}
