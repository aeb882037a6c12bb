//! `tessera user status` and `groups`: list users with their enrollment status, and directory groups.

use clap::Args;
use tessera_client::{Client, ListGroups, ListUserStatus, USER_STATUSES, UserStatusList, UserWithStatus};

use crate::command::timestamp::format_seconds;
use crate::output::{self, Format};

pub(super) const EXAMPLES: &str = "Examples:
  tessera user status --realm demo
  tessera user status --realm demo --status not_enrolled --csv";

const PAGE_SIZE: usize = 10_000;

#[derive(Args, Debug)]
pub(crate) struct Status {
    #[command(flatten)]
    query: ListUserStatus,
    /// Print CSV for a spreadsheet
    #[arg(long)]
    csv: bool,
}

impl Status {
    pub(super) async fn run(self, client: &Client, format: Format) -> anyhow::Result<()> {
        anyhow::ensure!(!self.csv || format != Format::Json, "--csv cannot be combined with --json");
        let limit = if self.csv { 0 } else { PAGE_SIZE };
        let mut query = ListUserStatus { limit: Some(limit), ..self.query };
        let mut list = client.run(&query).await?;
        if self.csv {
            ensure_complete(&list)?;
            (query.outform, query.refresh) = (Some("csv".to_owned()), false);
            output::print_raw(client.run_for_text(&query).await?.as_bytes());
            return Ok(());
        }
        for offset in (PAGE_SIZE..usize::try_from(list.total)?).step_by(PAGE_SIZE) {
            (query.offset, query.refresh) = (offset, false);
            list.users.extend(client.run(&query).await?.users);
        }
        if format == Format::Json {
            output::json(&list)?;
        } else {
            let no_login = if list.records_last_login == Some(false) { "not recorded" } else { "" };
            output::table(
                &["LOGIN", "REALM", "NAME", "STATUS", "METHODS", "LAST LOGIN", "EMAIL"],
                list.users.iter().map(|user| cells(user, no_login)),
            );
            let count = |status: &str| {
                format!("{} {}", list.counts.get(status).unwrap_or(&0), status.replace('_', " "))
            };
            output::note(&USER_STATUSES.map(count).join(", "));
        }
        ensure_complete(&list)
    }
}

pub(super) fn ensure_complete(list: &UserStatusList) -> anyhow::Result<()> {
    if let Some(name) = list.unavailable_resolvers.first() {
        anyhow::bail!("failed to list the users of resolver {name}");
    }
    if let Some(name) = list.truncated_resolvers.first() {
        anyhow::bail!(
            "resolver {name} returned only some of its users; raise the directory's size limit for the bind account"
        );
    }
    Ok(())
}

fn cells(user: &UserWithStatus, no_login: &str) -> Vec<String> {
    vec![
        user.username.clone(),
        user.realm.clone(),
        user.name.clone(),
        user.status.clone().unwrap_or_default(),
        user.methods.join(", "),
        user.last_login.as_deref().map_or_else(|| no_login.to_owned(), format_seconds),
        user.email.clone(),
    ]
}

pub(super) async fn groups(request: &ListGroups, client: &Client, format: Format) -> anyhow::Result<()> {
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
