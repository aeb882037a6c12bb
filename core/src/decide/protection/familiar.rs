//! The networks from which a user has logged in with a second factor.

use crate::context::login_origin::Familiarity;
use crate::decide::person::factor::stored_factors;
use crate::decide::prelude::*;
use crate::record::{FamiliarNetworksV1, LoginNetwork};

/// Networks per user. A new one replaces the one that expires first.
const NETWORKS_MAX: usize = 16;
const LIFETIME_SECONDS: u64 = 90 * 86_400;
/// A network's expiry is extended at most this often, so that an ordinary login writes nothing here.
const RENEWAL_SECONDS: u64 = 7 * 86_400;

fn key(owner: &Owner) -> key::FamiliarNetworks {
    key::FamiliarNetworks(owner.key_text())
}

fn unexpired(stored: Option<Arc<FamiliarNetworksV1>>, now: UnixMillis) -> Vec<(LoginNetwork, UnixMillis)> {
    let mut networks = stored.map(|stored| Arc::unwrap_or_clone(stored).networks).unwrap_or_default();
    networks.retain(|(_, expiry)| now < *expiry);
    networks
}

/// Returns a user's familiar networks with their expiry times, earliest first.
#[must_use]
pub fn networks(state: &dyn StateRead, owner: &Owner, now: UnixMillis) -> Vec<(LoginNetwork, UnixMillis)> {
    unexpired(state.stored(&key(owner)), now)
}

/// Classifies the login's network for `owner`. Returns `None` if the login has no origin.
pub(super) fn look_up(cx: &mut Context<'_>, owner: &Owner) -> Option<Familiarity> {
    let (network, now) = (&cx.login.origin.as_ref()?.network, cx.facts.now);
    if let Some((_, familiarity)) = cx.login.user.as_ref().filter(|(known, _)| known == owner) {
        return Some(*familiarity);
    }
    let networks = networks(cx.view.untracked_state(), owner, now);
    let familiarity = if let Some((_, expiry)) = networks.iter().find(|(known, _)| known == network) {
        Familiarity::Familiar {
            needs_renewal: *expiry <= now.plus_seconds(LIFETIME_SECONDS - RENEWAL_SECONDS),
        }
    } else {
        // Only a miss needs a precondition: this node may not have applied the user's last login yet.
        cx.view.read(&key(owner));
        if networks.is_empty() { Familiarity::NoFamiliarNetwork } else { Familiarity::Unfamiliar }
    };
    cx.login.user = Some((owner.clone(), familiarity));
    Some(familiarity)
}

/// Makes the network of a successful login familiar. Returns the user and the network if anything was written.
pub(super) fn learn(cx: &mut Context<'_>) -> Option<(Owner, LoginNetwork)> {
    let token = cx.view.token(cx.login.verified_token.as_ref()?)?;
    let owner = token.owner.as_ref()?;
    if look_up(cx, owner)? == (Familiarity::Familiar { needs_renewal: false }) {
        return None;
    }
    let token_type = cx.view.forward_target(&token).map_or(token.token_type, |(_, target)| target.token_type);
    // These types are static passwords, which prove no possession.
    if matches!(token_type, TokenType::Spass | TokenType::Pw) {
        return None;
    }
    // A password may have obtained this token in one realm, but the network would be familiar in all.
    let is_foreign = |other: &TokenV1| {
        other.created_at < token.created_at && other.realms.iter().any(|realm| !token.is_valid_in(realm))
    };
    if cx.view.stored_trust(cx.login.verified_token.as_ref()?).is_some_and(|record| record.issuer.is_owner())
        && stored_factors(cx, vec![owner.clone()]).values().any(|other| is_foreign(other))
    {
        return None;
    }
    let network = cx.login.origin.as_ref()?.network.clone();
    let mut networks = unexpired(cx.view.get(&key(owner)), cx.facts.now);
    networks.retain(|(known, _)| *known != network);
    networks.push((network.clone(), cx.facts.now.plus_seconds(LIFETIME_SECONDS)));
    networks.drain(..networks.len().saturating_sub(NETWORKS_MAX));
    cx.view.put(key(owner), FamiliarNetworksV1 { networks });
    Some((owner.clone(), network))
}
