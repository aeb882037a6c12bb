//! `tessera admin role`: the roles of administrators, directory groups and API keys.

use tessera_client::{ListRoles, RemoveRole, RoleAssignment, RoleHolder, SetRole, TokenLink};

use crate::command::prelude::*;
use crate::command::side_request;
use crate::command::timestamp::format_seconds;
use crate::command::what_changed::{self, Snapshot};

#[derive(Debug, Subcommand)]
pub(crate) enum RoleCommand {
    /// List the assigned roles.
    List,
    /// Assign a role, replacing any previous one.
    ///
    /// Prints an enrollment link for an account that needs a token. For a group's member, or for a new link, run
    /// `tessera token invite LOGIN --realm linotp_admins --print`.
    #[command(after_help = "Examples:\n  tessera admin role set eve --role auditor\n  \
        tessera admin role set --role helpdesk --realm office --resolver corp \\\n    \
        --group helpdesk")]
    Set(SetRole),
    /// Remove a role.
    Remove(RemoveRole),
}

impl RoleCommand {
    pub(super) async fn run(self, client: &Client, format: Format) -> anyhow::Result<()> {
        match self {
            Self::List => list(client, format).await,
            Self::Set(request) => {
                let change = client.run_with_link(&request);
                let (assigned, link) =
                    what_changed::between_reads(async || snapshot(client).await, &[], change).await?;
                warn_about_other_policies(&assigned);
                let text = format!("role {} assigned to {}", assigned.role, describe(&assigned.holder));
                print_with_link(format, text, serde_json::to_value(&assigned)?, link.as_ref())
            }
            Self::Remove(request) => {
                let holder = &request.holder;
                anyhow::ensure!(client.run(&request).await?, "no role is assigned to {}", describe(holder));
                output::result(format, &format!("role removed from {}", describe(holder)), holder)
            }
        }
    }
}

pub(super) fn print_with_link(
    format: Format,
    text: String,
    mut value: Value,
    link: Option<&TokenLink>,
) -> anyhow::Result<()> {
    let mut lines = vec![text];
    if let (Some(TokenLink { link, expires, .. }), Some(fields)) = (link, value.as_object_mut()) {
        let (link, until) = (link.expose(), format_seconds(expires));
        lines.push(format!("To sign in, they must enroll a token with this link before {until} UTC:"));
        lines.push(link.to_owned());
        fields.extend([("link".to_owned(), link.into()), ("expires".to_owned(), expires.as_str().into())]);
    }
    output::print_results(format, lines, &value)
}

fn role_and_realms(assigned: &RoleAssignment) -> (String, String) {
    let role = format!("{}{}", assigned.role, if assigned.modified { " (modified)" } else { "" });
    (role, if assigned.realms.is_empty() { "*".to_owned() } else { assigned.realms.join(",") })
}

async fn snapshot(client: &Client) -> Result<Snapshot, ClientError> {
    let entry = |assigned: &RoleAssignment| {
        let (role, realms) = role_and_realms(assigned);
        let fields = [("role".to_owned(), role), ("realms".to_owned(), realms)];
        (format!("role of {}", describe(&assigned.holder)), fields.into())
    };
    Ok(client.run(&ListRoles).await?.iter().map(entry).collect())
}

async fn list(client: &Client, format: Format) -> anyhow::Result<()> {
    let roles = client.run(&ListRoles).await?;
    let rows = roles.iter().map(|assigned| {
        let (role, realms) = role_and_realms(assigned);
        let status = match (&assigned.renamed_to, assigned.holder_status.as_str()) {
            (Some(login), _) => format!(" (now {login})"),
            (None, "present") => String::new(),
            (None, status) => format!(" ({status})"),
        };
        vec![describe(&assigned.holder) + &status, role, realms, assigned.other_policies.join(",")]
    });
    output::list(format, &roles, &["HOLDER", "ROLE", "REALMS", "OTHER POLICIES"], rows)
}

fn describe(RoleHolder { username, group, resolver, api_key }: &RoleHolder) -> String {
    let name = match (username.as_deref(), group, api_key) {
        (_, Some(group), _) => format!("group {group}"),
        (_, _, Some(key)) => format!("API key {key}"),
        (Some("*"), ..) => "all users".to_owned(),
        (login, ..) => login.unwrap_or_default().to_owned(),
    };
    match resolver {
        Some(resolver) => format!("{name} of {resolver}"),
        None => name,
    }
}

fn warn_about_other_policies(assigned: &RoleAssignment) {
    if !assigned.other_policies.is_empty() {
        let names = assigned.other_policies.join(", ");
        output::note(&format!("warning: these policies grant permissions in addition to the role: {names}"));
    }
}

/// Warns if a new administrator has no role, or gets permissions from policies other than the role.
pub(super) async fn review_new_admin(client: &Client, login: &str) {
    // The account exists by now, so a failed listing must not fail the command.
    let Some(roles) = side_request::or_warn("check the new account's role", client.run(&ListRoles).await)
    else {
        return;
    };
    let holder = RoleHolder { username: Some(login.to_owned()), ..RoleHolder::default() };
    match roles.iter().find(|assigned| assigned.holder == holder) {
        Some(assigned) => warn_about_other_policies(assigned),
        None if roles.is_empty() => {}
        None => {
            output::note(&format!(
                "{login} has no role yet; run: tessera admin role set {login} --role ROLE"
            ));
        }
    }
}
