//! Has the cluster try the plan's configuration without storing it. `check` and `run` share this step, so a run stops
//! before its first write, and for a reason that `check` has shown.

use std::collections::{BTreeMap, BTreeSet};

use tessera_client::{ApplyConfig, ChangeOptions, NewProvider, ResolverCheck, ResolverReport};
use tessera_core::message::provider_class::ProviderClass;
use tessera_core::record::Channel;
use tessera_core::resolver::resolver_name::{ADMIN_REALM, LOCAL_ADMIN_RESOLVER, type_name};
use tessera_core::settings;
use tessera_migrate::Plan;
use tessera_migrate::plan::{ResolverDefinition, is_key_pair_setting};
use tessera_migrate::report::{Direction, Entry, Kind, Logins, Report};

use super::configuration::{import_users, report_difference, split_rejection};
use crate::command::prelude::*;
use crate::command::timestamp;

/// The problems that stop a run, whatever `--accept` says.
#[derive(Default)]
pub(super) struct Blockers {
    problems: Vec<String>,
    /// The resolvers among them, by their name in Tessera.
    resolvers: Vec<String>,
    /// Problems with names that Tessera no longer has. Each includes its remedy.
    pub(super) missing_names: Vec<String>,
}

impl Blockers {
    pub(super) const fn is_empty(&self) -> bool {
        self.problems.is_empty() && self.missing_names.is_empty()
    }

    /// Fails with all problems, after the given consequence.
    pub(super) fn require_none(&self, consequence: &str) -> anyhow::Result<()> {
        let advice = if self.problems.is_empty() {
            "--accept does not cover this."
        } else if self.resolvers.is_empty() {
            "Fix this on the old server."
        } else {
            "Fix this, or create the resolver in Tessera yourself. `run --no-resolver-test` skips the test."
        };
        let problems = [self.missing_names.as_slice(), self.problems.as_slice()].concat().join("\n  ");
        anyhow::ensure!(self.is_empty(), "{consequence}:\n  {problems}\n{advice}");
        Ok(())
    }

    fn add(&mut self, report: &mut Report, kind: Kind, name: &str, cause: &str) {
        report.entry(kind, name).mark_left_out(format!("stops the migration: {cause}"));
        self.problems.push(format!("the {} {name} does not work: {cause}", kind.name()));
    }
}

/// `resolvers` has the old and new names of the resolvers to test, including those that the cluster already has.
pub(super) async fn run(
    client: &Client,
    plan: &mut Plan,
    resolvers: &[(String, String)],
) -> anyhow::Result<Blockers> {
    let mut blockers = Blockers::default();
    for (old_name, name) in resolvers {
        let failure = match split_rejection(test_resolver(client, plan, name).await)? {
            Ok(found) => found
                .and_then(|found| record_test(plan.report.entry(Kind::Resolver, old_name), old_name, found)),
            Err(cause) => Some(cause),
        };
        if let Some(cause) = failure {
            blockers.add(&mut plan.report, Kind::Resolver, old_name, &cause);
            blockers.resolvers.push(name.clone());
        }
    }
    let items = items(plan, &blockers.resolvers);
    for (item, cause) in find_rejected(client, &items).await? {
        if matches!(item.kind, Kind::Resolver | Kind::Realm) {
            blockers.add(&mut plan.report, item.kind, &item.report_name, &cause);
        } else {
            report_difference(&mut plan.report, item.kind, &item.report_name, cause);
        }
    }
    Ok(blockers)
}

/// Returns `None` for users that can be imported.
async fn test_resolver(
    client: &Client,
    plan: &Plan,
    name: &str,
) -> Result<Option<ResolverReport>, ClientError> {
    match plan.resolvers.iter().find(|planned| planned.name == name).map(|planned| &planned.definition) {
        None => client.resolver_report(name).await.map(Some),
        Some(ResolverDefinition::Managed(users)) => {
            import_users(client, name, users, true).await.map(|_| None)
        }
        Some(ResolverDefinition::External { kind, parameters }) => {
            let parameters: Vec<_> =
                parameters.iter().map(|(key, value)| (key.as_str(), value.expose())).collect();
            client.resolver_draft_report(name, type_name(*kind), None, &parameters).await.map(Some)
        }
    }
}

/// Adds the warnings of a test to the report. Returns the cause if the test has failed.
fn record_test(entry: &mut Entry, old_name: &str, found: ResolverReport) -> Option<String> {
    let (users, note) = match found.check {
        ResolverCheck::Works { users, note, .. } => (users, note),
        ResolverCheck::Fails(cause) => return Some(cause),
    };
    if users == 0 {
        entry.note("the cluster finds no users in this resolver");
    }
    if found.unverifiable_passwords > 0 {
        let is_complete = u64::try_from(found.unverifiable_logins.len()) == Ok(found.unverifiable_passwords);
        let users = if is_complete { found.unverifiable_logins } else { Vec::new() };
        entry
            .mark_partial(note)
            .affect(Direction::MayReject, Logins { users, ..Logins::in_resolver(old_name) });
    } else if !note.is_empty() {
        entry.note(note);
    }
    None
}

/// An item of the plan, as in a file for `config apply`.
struct Item {
    kind: Kind,
    report_name: String,
    section: String,
    name: String,
    fields: Value,
}

impl Item {
    fn new(kind: Kind, section: &str, name: &str, fields: Value) -> Self {
        Self {
            kind,
            report_name: name.to_owned(),
            section: section.to_owned(),
            name: name.to_owned(),
            fields,
        }
    }
}

/// Returns the items in the order in which a run writes them.
fn items(plan: &Plan, failed_resolvers: &[String]) -> Vec<Item> {
    let mut items = Vec::new();
    // Empty stand-ins let realms refer to the resolvers without connecting to them again.
    for resolver in plan.resolvers.iter().filter(|resolver| !failed_resolvers.contains(&resolver.name)) {
        let item = Item::new(Kind::Resolver, "resolvers", &resolver.name, json!({ "type": "imported" }));
        items.push(Item { report_name: resolver.old_name.clone(), ..item });
    }
    for (name, members) in &plan.realms {
        if name != ADMIN_REALM && !members.iter().any(|member| failed_resolvers.contains(member)) {
            items.push(Item::new(Kind::Realm, "realms", name, json!({ "resolvers": members.join(",") })));
        }
    }
    for provider in &plan.providers {
        let channel = provider.sends.name();
        let fields = json!({ "class": provider.class, "timeout": provider.timeout, "config": provider.config.expose() });
        let item = Item::new(Kind::Provider, &format!("{channel}_providers"), &provider.name, fields);
        items.push(Item { report_name: provider.full_name(), ..item });
    }
    // A file cannot hold key pairs, and the server has no rules for settings that it does not know.
    for (key, setting) in &plan.settings {
        if settings::find(key).is_some() && !is_key_pair_setting(key) {
            let value_type = if setting.is_secret { "password" } else { "" };
            let fields = json!({ "value": setting.value.expose(), "type": value_type });
            items.push(Item::new(Kind::Setting, "settings", key, fields));
        }
    }
    items
}

/// The server names only the first problem, so a rejected group is halved until single items remain. Each attempt
/// includes the earlier items that were accepted.
async fn find_rejected<'a>(
    client: &Client,
    items: &'a [Item],
) -> Result<Vec<(&'a Item, String)>, ClientError> {
    let options = ChangeOptions { dry_run: true, enforce: true, ..ChangeOptions::default() };
    let (mut accepted, mut rejected, mut groups) = (Vec::<&Item>::new(), Vec::new(), vec![items]);
    while let Some(group) = groups.pop().filter(|group| !group.is_empty()) {
        let file = document(&accepted, group);
        match (
            split_rejection(client.run_with_file(&ApplyConfig { prune: false, options }, &file).await)?,
            group,
        ) {
            (Ok(_), _) => accepted.extend(group.iter()),
            (Err(cause), [item]) => rejected.push((item, cause)),
            (Err(_), _) => groups.extend(group.chunks(group.len().div_ceil(2)).rev()),
        }
    }
    Ok(rejected)
}

fn document(accepted: &[&Item], group: &[Item]) -> Value {
    let mut sections: BTreeMap<&str, BTreeMap<&str, &Value>> = BTreeMap::new();
    for item in accepted.iter().copied().chain(group) {
        sections.entry(&item.section).or_default().insert(&item.name, &item.fields);
    }
    json!(sections)
}

/// Lists the users whose logins are tried. Prefers a resolver that the cluster already has, because a run keeps it.
pub(super) async fn list_users(client: &Client, plan: &mut Plan) -> Result<(), ClientError> {
    let existing = client.list_resolvers().await?;
    let names: BTreeSet<&String> = plan.realms.values().flatten().collect();
    for name in names.into_iter().filter(|name| *name != LOCAL_ADMIN_RESOLVER) {
        let planned = plan.resolvers.iter().find(|planned| planned.name == *name);
        let mut definition = Vec::new();
        match planned.map(|planned| &planned.definition) {
            Some(ResolverDefinition::Managed(_)) => continue,
            Some(ResolverDefinition::External { kind, parameters })
                if existing.iter().all(|stored| stored.name != *name) =>
            {
                definition.push(("type", type_name(*kind)));
                definition.extend(parameters.iter().map(|(key, value)| (key.as_str(), value.expose())));
            }
            Some(ResolverDefinition::External { .. }) | None => {}
        }
        let listing = client.migration_users(name, &definition).await.ok();
        // The resolver's own test says what is wrong with it.
        if listing.as_ref().is_none_or(|listing| !listing.complete) {
            plan.report
                .entry(Kind::Resolver, planned.map_or(name, |planned| &planned.old_name))
                .note("not all users could be listed, so the report may name some by ID or not at all");
        }
        plan.users.extend(listing.map(|listing| (name.clone(), listing)));
    }
    Ok(())
}

pub(super) fn try_logins(plan: &mut Plan) {
    tessera_migrate::try_logins(plan, timestamp::now());
    plan.users.clear();
}

/// Has the cluster test each provider and render its template. No message is sent.
pub(super) async fn test_providers(client: &Client, plan: &mut Plan) -> Result<(), ClientError> {
    for provider in &plan.providers {
        let channel = provider.sends.name();
        let entry = plan.report.entry(Kind::Provider, &provider.full_name());
        if matches!(
            ProviderClass::find(Channel::Sms, &provider.class),
            Some(ProviderClass::DeviceSms | ProviderClass::FileSms)
        ) {
            entry.note("not tested; try it with `tessera provider test` after the run");
        } else if let Err(problem) = test_provider(client, provider).await? {
            entry
                .mark_partial(format!("fails its test: {problem}"))
                .affect(Direction::MayReject, Logins::with_token_types(&[channel]));
        }
    }
    Ok(())
}

/// Tests the cluster's provider of that name if there is one, because a run keeps it.
async fn test_provider(client: &Client, provider: &NewProvider) -> Result<Result<(), String>, ClientError> {
    let result =
        if client.list_providers(provider.sends).await?.iter().any(|stored| stored.name == provider.name) {
            client.test_provider(provider.sends, &provider.name, None).await
        } else {
            client.test_provider_draft(provider).await
        };
    Ok(split_rejection(result)?.and_then(|outcome| outcome))
}
