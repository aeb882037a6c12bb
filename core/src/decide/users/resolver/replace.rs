//! `tools/replace_resolver`: puts one resolver in another's place everywhere.
//!
//! It is one transaction, so no login ever sees a part of it, and a crash leaves either all or nothing.

mod conditions;
mod differences;

use tessera_proto::{ReplaceResolver, ResolverReplacement, RuleDifference, UnmatchedGroup};

use self::conditions::Translator;

use self::differences::{Comparison, Restriction};
use super::migrate_tokens::{Case, MoveRequest, MovedUsers, UserIdMap, map_user_ids};
use crate::decide::admins::roles;
use crate::decide::directory::resolver_history;
use crate::decide::prelude::*;
use crate::decide::rights::require_all_rights;
use crate::decide::stored::settings::mark_modified;
use crate::policy::condition::user_list::format_group;
use crate::policy::role::{Assignment, Holder};
use crate::record::{ApplicationV1, BoundAccount, GroupV1, PolicyV1, RealmV1};
use crate::settings::organizations::organization_key;

/// Explains why the replacement needs to be forced.
fn objection(done: &ResolverReplacement) -> Option<String> {
    let (moved, left) = (done.tokens, done.tokens_left);
    if left > moved && !done.realms.is_empty() {
        return Some(format!("{left} of {} tokens would stop working", moved + left));
    }
    if let Some(UnmatchedGroup { group, used_by }) =
        done.unmatched_groups.first().filter(|_| !done.realms.is_empty())
    {
        return Some(format!("{used_by} names the group {group}, which the new resolver lacks"));
    }
    let RuleDifference { subject, users, examples } = done.differences.first()?;
    Some(format!(
        "{subject} would apply differently to {users} of the users, such as {}",
        examples.join(", ")
    ))
}

impl Request for ReplaceResolver {
    type Reply = ResolverReplacement;
    const NEEDS_READ_BARRIER: bool = true;
    const NEEDS_LONG_TIMEOUT: bool = true;

    fn decide(&self, cx: &mut Context<'_>) -> Result<ResolverReplacement, Stop> {
        let request = MoveRequest::new(cx, Some(&self.from), Some(&self.to))?;
        require_all_rights(cx, "replace a resolver")?;
        let (from, to) = (&request.from.spec, &request.to.spec);
        let ids = map_user_ids(cx, &request.from, &request.to, Case::AsInTarget)?;
        let mut done = ResolverReplacement { dry_run: self.dry_run, ..ResolverReplacement::default() };
        resolver_history::record_replacement(cx, from, to);
        done.realms = switch_realms(cx, from, to);
        let (mut translator, mut restrictions) = (Translator::new(from, to), Vec::new());
        switch_applications(cx, &mut translator, &mut done, &mut restrictions)?;
        switch_policies(cx, &mut translator, &mut done, &mut restrictions)?;
        switch_roles(cx, &mut translator, &ids, &mut done, &mut restrictions)?;
        done.unmatched_groups = translator
            .unmatched
            .into_iter()
            .map(|(group, used_by)| UnmatchedGroup { group, used_by })
            .collect();
        if !done.realms.is_empty() {
            done.differences = Comparison::load(cx, &request, &ids, &restrictions)?
                .differences(&restrictions, &done.realms)?;
        }
        if let Some(setting) = cx.view.peek(&Key::Setting(organization_key(name_of(from)).as_str().into())) {
            cx.view.put(Key::Setting(organization_key(name_of(to)).as_str().into()), setting);
        }
        mark_modified(cx);
        let MovedUsers { tokens, total, unmatched } = request.move_users(cx, &ids)?;
        (done.tokens, done.tokens_left, done.unmatched_users) = (tokens, total - tokens, unmatched);
        if cx.view.spare_bytes() == 0 {
            return Err(Refusal::too_large().into());
        }
        done.objection = objection(&done);
        if let Some(objection) = done.objection.as_ref().filter(|_| !self.force && !self.dry_run) {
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
        cx.intent = Intent::ResolverReplacement;
        Ok(done)
    }
}

fn switch_realms(cx: &mut Context<'_>, from: &ResolverSpec, to: &ResolverSpec) -> Vec<String> {
    let mut switched = Vec::new();
    for (name, realm) in
        cx.view.configuration().realms.iter().filter(|(_, realm)| realm.resolvers.contains(from))
    {
        let others = realm.resolvers.iter().filter(|spec| *spec != to);
        let resolvers = others.map(|spec| if spec == from { to } else { spec }.clone()).collect();
        cx.view.put(key::Realm(name.clone()), RealmV1 { resolvers });
        switched.push(name.to_string());
    }
    switched
}

fn switch_applications(
    cx: &mut Context<'_>,
    translator: &mut Translator<'_>,
    done: &mut ResolverReplacement,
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
    done: &mut ResolverReplacement,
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
        let is_here = |realm: &String| policy.realm().specificity(realm).is_some();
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
    done: &mut ResolverReplacement,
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
