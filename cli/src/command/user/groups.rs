//! `tessera user groups`: list directory groups.

use tessera_client::Client;
use tessera_client::ListGroups;

use crate::output::{self, Format};

pub(super) async fn run(request: &ListGroups, client: &Client, format: Format) -> anyhow::Result<()> {
    let list = client.run(request).await?;
    let groups = list.groups.iter().cloned();
    let rows = groups.map(|group| vec![group.name, group.members.to_string(), group.resolver, group.id]);
    output::list(format, &list, &["NAME", "MEMBERS", "RESOLVER", "ID"], rows)?;
    if let Some(name) = list.unavailable_resolvers.first() {
        anyhow::bail!("failed to list the groups of resolver {name}");
    }
    if let Some(name) = list.truncated_resolvers.first() {
        anyhow::bail!(
            "resolver {name} listed only some users or groups; check the bind account's permissions and size limit"
        );
    }
    Ok(())
}
