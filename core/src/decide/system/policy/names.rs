//! Replaces the names of groups and RADIUS clients in a policy with the conditions that are stored.

use crate::decide::directory::groups::{find_existing, find_in};
use crate::decide::prelude::*;
use crate::decision::unless_refused;
use crate::policy::condition::client::ClientCondition;
use crate::policy::condition::split_negation;
use crate::policy::condition::user_list::{
    escape_group, format_group, group_label, split_conditions, typed_group,
};
use crate::record::{GroupV1, PolicyV1};
use crate::resolver::roster::{Freshness, MEMBER_OF};
use crate::user::PolicyName;
use crate::user::group::Group;

/// How many of the entries after a group are tried as parts of its name.
const NAME_COMMAS_MAX: usize = 3;

/// A live preview runs on every keystroke, so it must not list a directory again for each unknown name.
pub(super) fn resolve_names(
    cx: &mut Context<'_>,
    name: &str,
    mut record: PolicyV1,
    is_live_preview: bool,
) -> Result<PolicyV1, Stop> {
    let configuration = cx.view.configuration();
    if ClientCondition::parse(&record.client).is_err() {
        let entries = record.client.split(',').map(str::trim);
        let entries =
            entries.map(|entry| client_addresses(&configuration, entry).unwrap_or_else(|| entry.to_owned()));
        record.client = entries.collect::<Vec<_>>().join(", ").into();
    }
    let entries = split_conditions(&record.user);
    if entries.iter().copied().any(|entry| typed_group(entry).is_some()) {
        let specs = configuration.resolvers_for_policy(&record);
        let mut resolved = Vec::new();
        for (position, &entry) in entries.iter().enumerate() {
            let Some(typed) = &typed_group(entry) else {
                resolved.push(entry.to_owned());
                continue;
            };
            let freshness = if is_live_preview { Freshness::BestEffort } else { Freshness::Cached };
            check_commas(cx, &specs, typed, entries.get(position + 1..).unwrap_or_default(), freshness)?;
            let kept = stored_group(&configuration, name, typed);
            let text = match kept.filter(|group| specs.iter().any(|spec| spec.resolver() == group.resolver)) {
                Some(group) => format_group(&group),
                None if is_live_preview => condition(&find_in(cx, &specs, typed, freshness)?),
                None => condition(&find_existing(cx, &specs, typed)?),
            };
            let text =
                text.ok_or_else(|| Refusal::invalid("user", text!(error_id_group_typed_cannot, typed)))?;
            resolved.push(format!("{}{text}", sign(entry)));
        }
        record.user = resolved.join(", ").into();
    }
    Ok(record)
}

/// Fails if `group:Sales, EMEA` could mean one group, rather than a group and a login.
fn check_commas(
    cx: &mut Context<'_>,
    specs: &[ResolverSpec],
    typed: &str,
    following: &[&str],
    freshness: Freshness,
) -> Result<(), Stop> {
    let mut name = typed.to_owned();
    for next in following.iter().take(NAME_COMMAS_MAX).take_while(|next| typed_group(next).is_none()) {
        name = format!("{name}, {next}");
        if unless_refused(find_in(cx, specs, &name, freshness))?.is_some() {
            let problem = text!(error_for_group_name_write, name, group = escape_group(&name), next);
            return Err(Refusal::invalid("user", problem).into());
        }
    }
    Ok(())
}

/// A hidden group has no ID to follow, and only `memberOf` shows its members.
fn condition((stored, group): &(GroupV1, Arc<Group>)) -> Option<String> {
    let by_id = format_group(stored)?;
    Some(if group.is_hidden { format!("{}:#{MEMBER_OF} == {}", stored.resolver, stored.id) } else { by_id })
}

fn sign(entry: &str) -> &'static str {
    if split_negation(entry).0 { "!" } else { "" }
}

/// Saving a policy again, for example from a file, must not move it to a new group of the same name.
fn stored_group(configuration: &Configuration, policy: &str, name: &str) -> Option<GroupV1> {
    let users = configuration.policies.get(&PolicyName::from(policy))?.user().ok()?;
    let label = group_label(name).to_lowercase();
    let mut namesakes = users.groups().filter(|group| group.name.to_lowercase() == label);
    namesakes.next().filter(|_| namesakes.next().is_none()).cloned()
}

/// Returns `None` unless the entry names a RADIUS client that has addresses.
fn client_addresses(configuration: &Configuration, entry: &str) -> Option<String> {
    ClientCondition::parse(entry).err()?;
    let client =
        configuration.radius_clients.iter().find(|client| client.name.as_str() == split_negation(entry).1)?;
    let nas = client.options.nas_identifier.as_ref().map(|nas| format!(" nas:{nas}")).unwrap_or_default();
    let entries: Vec<String> =
        client.addresses().iter().map(|address| format!("{}{address}{nas}", sign(entry))).collect();
    (!entries.is_empty() && !nas.contains(',')).then(|| entries.join(", "))
}
