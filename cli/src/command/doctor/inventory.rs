//! Reads what a cluster uses, through routes that its release has and with the caller's own permissions.

use std::collections::BTreeMap;

use tessera_client::{
    Client, ClientError, Policy, PolicyFilter, Provider, ProviderType, Resolver, ShowRequest,
};
use tessera_core::record::{Channel, Feature};
use tessera_core::resolver::resolver_name::LOCAL_ADMIN_RESOLVER;

/// Kept small because the server looks up each token's owner.
const TOKEN_PAGE_SIZE: u64 = 20;

/// A value, or the reason why it is unknown.
pub(super) type Known<T> = Result<T, String>;

/// Has no `Debug`, because older releases do not mask every credential in these objects.
pub(super) struct Inventory {
    pub(super) policies: Known<Vec<Policy>>,
    pub(super) settings: Known<BTreeMap<String, String>>,
    pub(super) resolvers: Known<Vec<Resolver>>,
    pub(super) providers: Known<Vec<(Channel, Provider)>>,
    pub(super) radius_clients: Known<Vec<String>>,
    pub(super) sinks: Known<Vec<String>>,
    /// Whether tokens of each requested type exist.
    pub(super) token_types: BTreeMap<String, Known<bool>>,
}

impl Inventory {
    pub(super) async fn read(client: &Client, level: Option<u32>, token_types: &[&str]) -> Self {
        let predates = |first: u32| level.is_some_and(|level| level < first);
        let filter = PolicyFilter { inactive: true, ..PolicyFilter::default() };
        let policies = known("policies", client.list_policies(&filter).await);
        let resolvers = known("resolvers", client.list_resolvers().await)
            .map(|all| all.into_iter().filter(|resolver| resolver.name != LOCAL_ADMIN_RESOLVER).collect());
        let radius_clients = match client.radius_clients().await {
            Err(_) if predates(Feature::RadiusClients.level()) => Ok(Vec::new()),
            listed => listed.map(|all| all.clients.into_iter().map(|entry| entry.name).collect()),
        };
        let sinks = match client.sinks().await {
            Err(_) if predates(Feature::Sinks.level()) => Ok(Vec::new()),
            listed => listed.map(|all| all.into_iter().map(|sink| sink.name).collect()),
        };
        let sees_all = match &policies {
            Ok(policies) => sees_all_tokens(client, policies).await,
            Err(_) => false,
        };
        let mut found = BTreeMap::new();
        for name in token_types {
            found.insert((*name).to_owned(), has_tokens(client, name, sees_all).await);
        }
        Self {
            policies,
            settings: known("settings", client.config().await),
            resolvers,
            providers: known("providers", providers(client).await),
            radius_clients: known("RADIUS clients", radius_clients),
            sinks: known("sinks", sinks),
            token_types: found,
        }
    }
}

fn known<T>(objects: &str, result: Result<T, ClientError>) -> Known<T> {
    result.map_err(|error| format!("failed to read the {objects}: {error}"))
}

async fn providers(client: &Client) -> Result<Vec<(Channel, Provider)>, ClientError> {
    let mut all = Vec::new();
    for (channel, kind) in [
        (Channel::Sms, ProviderType::Sms),
        (Channel::Email, ProviderType::Email),
        (Channel::Voice, ProviderType::Voice),
        (Channel::Push, ProviderType::Push),
    ] {
        all.extend(client.list_providers(kind).await?.into_iter().map(|provider| (channel, provider)));
    }
    Ok(all)
}

fn first_page(size: u64) -> ShowRequest {
    ShowRequest { page: Some(1), page_size: Some(size), ..ShowRequest::default() }
}

/// Token lists silently omit the realms that the caller may not see. If no policy is limited to some realms, a caller
/// sees either all tokens or none.
async fn sees_all_tokens(client: &Client, policies: &[Policy]) -> bool {
    let grants: Vec<&Policy> =
        policies.iter().filter(|policy| policy.active && policy.scope == "admin").collect();
    grants.is_empty()
        || (grants.iter().all(|policy| policy.realm == "*")
            && client.show_tokens(&first_page(1)).await.is_ok_and(|page| page.tokens > 0))
}

async fn has_tokens(client: &Client, token_type: &str, sees_all: bool) -> Known<bool> {
    // The filter also matches descriptions, serials and owners.
    let request = ShowRequest { filter: Some(token_type.to_owned()), ..first_page(TOKEN_PAGE_SIZE) };
    let page = known("tokens", client.show_tokens(&request).await)?;
    if page.rows.iter().any(|row| row.token_type.eq_ignore_ascii_case(token_type)) {
        Ok(true)
    } else if page.pages > 1 {
        Err(format!("too many tokens of other types match a search for {token_type}"))
    } else if sees_all {
        Ok(false)
    } else {
        Err("admin policies may hide some tokens from you".to_owned())
    }
}
