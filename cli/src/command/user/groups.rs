//! `tessera user groups`: list directory groups.

use clap::Args;
use tessera_client::Client;

use crate::output::{self, Format};

#[derive(Args, Debug)]
pub(crate) struct Groups {
    /// Realm to list [default: all realms]
    #[arg(long)]
    realm: Option<String>,
}

impl Groups {
    pub(super) async fn run(self, client: &Client, format: Format) -> anyhow::Result<()> {
        let list = client.groups(self.realm.as_deref()).await?;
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
}
