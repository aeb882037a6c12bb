//! Tracks who issued each setup token and who redeemed it, until its node joins.

use super::key_rotation::current_key;
use super::node_registry;
use crate::decide::admins::roles::store::resulting_policies;
use crate::decide::admins::session::administrator_from_entry;
use crate::decide::directory::{UserLookup, user_by_id, user_by_login};
use crate::decide::person::account_status;
use crate::decide::prelude::*;
use crate::decide::rights::grants::Grants;
use crate::decide::rights::limiting_grants;
use crate::decide::system::doctor::finding::{AffectedObject, Finding};
use crate::policy::catalogue::{Action, access, cluster};
use crate::record::{IssuerV1, NodeEntry, RedemptionV1, SetupTokensV1};

pub(super) const ISSUER_RIGHTS: [&Action<bool>; 5] =
    [&access::READ, &access::WRITE, &cluster::MEMBERS, &cluster::KEYS, &cluster::BACKUP];

/// Whether a token's issuer could still issue it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum IssuerStatus {
    Entitled,
    NotEntitled,
    /// A resolver is unavailable.
    Unknown,
}

/// Reports the setup tokens that were exchanged for the current keys, but whose nodes have not joined.
#[must_use]
pub fn keys_without_node(state: &dyn StateRead, now: UnixMillis) -> Vec<Finding> {
    let Some(tokens) = state.stored(&key::SetupTokens) else {
        return Vec::new();
    };
    let registry = node_registry::nodes(state);
    let current = tokens.redeemed.iter().filter(|(_, redemption)| has_current_key(state, redemption));
    let findings = current.map(|(node, redemption)| {
        let can_still_join = is_open(registry.nodes.get(node), now);
        keys_sent(*node, redemption.at, &redemption.client).serious_if(!can_still_join)
    });
    findings.collect()
}

pub(crate) fn keys_sent(node: u64, at: UnixMillis, client: &str) -> Finding {
    let at = at.format("%F %H:%M");
    let message = text!(doctor_cluster_key_and_ca, client, at, node);
    let fix = text!(doctor_if_machine_yours_start);
    Finding::warning("keys_without_node", message, fix).about(AffectedObject::Node, &[node])
}

fn has_current_key(state: &dyn StateRead, redemption: &RedemptionV1) -> bool {
    current_key(state).is_some_and(|(key, _)| key == redemption.key)
}

fn is_open(entry: Option<&NodeEntry>, now: UnixMillis) -> bool {
    matches!(entry, Some(NodeEntry::Invited(invitation)) if now < invitation.expires_at)
}

fn load(cx: &mut Context<'_>) -> SetupTokensV1 {
    Arc::unwrap_or_clone(cx.view.get(&key::SetupTokens).unwrap_or_default())
}

fn store(cx: &mut Context<'_>, tokens: SetupTokensV1) {
    if tokens != load(cx) {
        cx.view.put(key::SetupTokens, tokens);
    }
}

pub(super) fn record_issuer(cx: &mut Context<'_>, node: u64) -> Result<(), Stop> {
    let caller = cx.facts.caller;
    let Some(administrator) = &caller.administrator else { return Ok(()) };
    let account = match &caller.session {
        Some(session) => session.owner.clone(),
        None => match user_by_login(cx, &administrator.resolver, &administrator.login)? {
            UserLookup::Entry(entry) => entry.account_in(&administrator.resolver),
            UserLookup::Absent | UserLookup::Unavailable(_) => {
                return Err(Refusal::Unavailable("failed to look up your account".into()).into());
            }
        },
    };
    let mut tokens = load(cx);
    tokens.issuers.insert(node, IssuerV1 { account, client: caller.client.as_str().into() });
    store(cx, tokens);
    Ok(())
}

pub(super) fn record_redemption(cx: &mut Context<'_>, node: u64) {
    let (at, client) = (cx.facts.now, cx.facts.caller.client.as_str().into());
    let key = current_key(cx.view.untracked_state()).map_or(cx.facts.keyring.active(), |(key, _)| key);
    let mut tokens = load(cx);
    tokens.redeemed.insert(node, RedemptionV1 { at, client, key });
    store(cx, tokens);
}

/// A token without a recorded issuer, such as one from a restore, stays valid until it expires.
pub(super) fn issuer_status(cx: &mut Context<'_>, node: u64) -> Result<IssuerStatus, Stop> {
    let Some(issuer) = load(cx).issuers.remove(&node) else { return Ok(IssuerStatus::Entitled) };
    let check = |cx: &mut Context<'_>| cx.as_login_from(&issuer.client, |cx| may_issue(cx, &issuer.account));
    Ok(match cx.isolating_outages(check)? {
        (true, _) => IssuerStatus::Entitled,
        (false, true) => IssuerStatus::Unknown,
        (false, false) => IssuerStatus::NotEntitled,
    })
}

fn may_issue(cx: &mut Context<'_>, account: &Owner) -> Result<bool, Stop> {
    let configuration = cx.view.configuration();
    if !configuration.admin_resolvers().contains(&account.resolver) {
        return Ok(false);
    }
    let UserLookup::Entry(entry) = user_by_id(cx, account)? else { return Ok(false) };
    let administrator = administrator_from_entry(&entry, "", &account.resolver);
    let grants = Grants::current(cx, &configuration.policies, &administrator)?;
    Ok(account_status::check_administrator(cx, account, &entry)?.is_none()
        && ISSUER_RIGHTS.into_iter().all(|action| grants.has(action))
        && limiting_grants(cx, &administrator)?.is_none())
}

/// Revokes the tokens of issuers whom a decision removes or demotes, so that neither a new account of the same name nor
/// a later promotion revives them. Also drops the entries that are no longer needed.
pub(crate) fn follow_writes(cx: &mut Context<'_>) -> Result<(), Stop> {
    let changes_access = cx.view.written_keys().any(|key| matches!(key, Key::Admin(_) | Key::Policy(_)));
    if !changes_access && !cx.view.written_keys().any(|key| matches!(key, Key::Nodes)) {
        return Ok(());
    }
    let mut tokens = load(cx);
    if tokens == SetupTokensV1::default() {
        return Ok(());
    }
    let (mut registry, now) = (node_registry::load(cx).unwrap_or_default(), cx.facts.now);
    tokens.issuers.retain(|node, _| is_open(registry.nodes.get(node), now));
    tokens.redeemed.retain(|node, redemption| {
        !matches!(registry.nodes.get(node), Some(NodeEntry::Member(_)))
            && has_current_key(cx.view.untracked_state(), redemption)
    });
    if changes_access && !tokens.issuers.is_empty() {
        let before = cx.view.configuration();
        let after = Configuration { policies: resulting_policies(cx), ..Configuration::clone(&before) };
        cx.view.override_configuration(Arc::new(after));
        let statuses: Result<Vec<_>, Stop> =
            tokens.issuers.keys().map(|node| Ok((*node, issuer_status(cx, *node)?))).collect();
        cx.view.override_configuration(before);
        for (node, _) in statuses?.into_iter().filter(|(_, status)| *status == IssuerStatus::NotEntitled) {
            cx.note(&format!("setup token for node {node} revoked"));
            registry.nodes.insert(node, NodeEntry::Retired(now));
            node_registry::store(cx, registry.clone());
        }
    }
    store(cx, tokens);
    Ok(())
}
