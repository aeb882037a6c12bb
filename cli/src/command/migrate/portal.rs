//! Keeps a new cluster's portal policy from giving migrated users more self-service than the old server did.

use tessera_client::{Client, ClientError, Policy, PolicyFilter};
use tessera_core::decide::system::self_enrollment::PORTAL_POLICY;
use tessera_core::resolver::resolver_name::ADMIN_REALM;
use tessera_migrate::Plan;
use tessera_migrate::report::Kind;

/// Returns the policy as the first run leaves it: without the migrated realms, or inactive if there are no others.
pub(super) async fn plan(client: &Client, plan: &mut Plan) -> Result<Option<Policy>, ClientError> {
    let mut policies = client.list_policies(&PolicyFilter::default()).await?.into_iter();
    let Some(mut policy) = policies.find(|policy| policy.active && policy.name == PORTAL_POLICY) else {
        return Ok(None);
    };
    let entry = plan.report.entry(Kind::Feature, "portal");
    if client.list_realms().await?.iter().all(|realm| realm.is_admin || plan.realms.contains_key(&realm.name))
    {
        policy.active = false;
        entry.note(format!(
            "{PORTAL_POLICY} is turned off, so that only the old server's policies allow self-service; \
             `tessera self-enrollment invite-only` turns it on"
        ));
    } else {
        let mut realms: Vec<String> = policy.realm.split(',').map(|realm| realm.trim().to_owned()).collect();
        let excluded = plan.realms.keys().filter(|name| *name != ADMIN_REALM).map(|name| format!("!{name}"));
        let excluded: Vec<String> = excluded.filter(|entry| !realms.contains(entry)).collect();
        realms.extend(excluded);
        policy.realm = realms.join(", ");
        entry.note(format!(
            "{PORTAL_POLICY} excludes the migrated realms, which keep the old server's self-service"
        ));
    }
    Ok(Some(policy))
}
