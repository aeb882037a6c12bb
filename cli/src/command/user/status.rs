//! `tessera user status`, `groups`, `show`, `block`, `unblock` and `end-sessions`: the state of users, and their access.

use tessera_client::{
    BlockUser, DiagnoseUser, EndSessions, ListGroups, ListUserStatus, TokenSelector, USER_STATUSES,
    UnblockUser, UserBlock, UserQuery, UserRef, UserStatusList, UserWithStatus,
};

use crate::command::prelude::*;
use crate::command::timestamp::format_seconds;
use crate::command::{side_request, why};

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

#[derive(Args, Debug)]
pub(crate) struct Show {
    /// User's login, without a realm
    login: String,
    /// User's realm [default: the default realm]
    #[arg(long)]
    realm: Option<String>,
}

impl Show {
    pub(super) async fn run(self, client: &Client, format: Format) -> anyhow::Result<()> {
        let Self { login, realm } = self;
        let fields = vec![("username".to_owned(), login.clone())];
        let users = client
            .list_users(&UserQuery { realm: realm.clone(), fields, ..UserQuery::default() })
            .await?
            .users;
        let exact = users.iter().find(|user| user.username == login);
        let Some(user) =
            exact.or_else(|| users.iter().find(|user| user.username.eq_ignore_ascii_case(&login)))
        else {
            anyhow::bail!("no resolver returned user {login}; check --realm, or run `tessera why {login}`");
        };
        let owner = UserRef { realm, ..UserRef::new(&user.username) };
        let request = DiagnoseUser { user: owner.clone(), ..DiagnoseUser::default() };
        let diagnosis =
            side_request::or_warn("read the user's state", client.run(&request).await).unwrap_or_default();
        let tokens = client.selected_tokens(&TokenSelector { serial: None, user: Some(owner) }).await?;
        let mut fields = json!(user).as_object().cloned().unwrap_or_default();
        fields.insert("tokens".to_owned(), tokens.into_iter().map(|token| token.serial).collect());
        if format == Format::Json {
            fields.extend(diagnosis.status.map(|status| ("status".to_owned(), status.into())));
            fields.extend(diagnosis.person.map(|person| ("person".to_owned(), json!(person))));
            return output::json(&fields);
        }
        let state =
            why::status_lines(&diagnosis).into_iter().map(|(label, text)| vec![label.to_owned(), text]);
        let rows = fields.into_iter().map(|(name, value)| vec![name, output::to_plain_text(&value)]);
        output::table(&["FIELD", "VALUE"], rows.chain(state));
        Ok(())
    }
}

fn realms(result: &UserBlock) -> String {
    [std::slice::from_ref(&result.realm), &result.also_realms].concat().join(", ")
}

pub(super) async fn block(request: &BlockUser, client: &Client, format: Format) -> anyhow::Result<()> {
    let result = client.run(request).await?;
    let UserBlock { user, changed, other_realms, .. } = &result;
    let realm = realms(&result);
    if !other_realms.is_empty() {
        output::note(&format!("{user} can still log in to these realms: {}", other_realms.join(", ")));
    }
    let text = format!("{user} {} blocked in realm {realm}", if *changed { "is now" } else { "was already" });
    output::result(format, &text, &serde_json::to_value(&result)?)
}

pub(super) async fn unblock(request: &UnblockUser, client: &Client, format: Format) -> anyhow::Result<()> {
    let result = client.run(request).await?;
    let UserBlock { user, changed, other_realms, resumed_tokens, suspended_tokens, .. } = &result;
    let realm = realms(&result);
    if !other_realms.is_empty() {
        output::note(&format!("{user} is still blocked in these realms: {}", other_realms.join(", ")));
    }
    if !suspended_tokens.is_empty() {
        output::note(&format!(
            "these tokens stay suspended, because they may be an earlier user's or also work outside your realms; \
             remove them, hand them over with `tessera token assign`, or confirm a rename with `--same-as`: {}",
            suspended_tokens.join(", ")
        ));
    }
    let text = match (changed, resumed_tokens.join(", ").as_str()) {
        (false, _) => format!("{user} was not blocked in realm {realm}"),
        (true, "") => format!("{user} is no longer blocked in realm {realm}"),
        (true, tokens) => format!(
            "{user} is not blocked in realm {realm}, and these tokens are no longer suspended: {tokens}"
        ),
    };
    output::result(format, &text, &serde_json::to_value(&result)?)
}

pub(super) async fn end_sessions(
    request: &EndSessions,
    client: &Client,
    format: Format,
) -> anyhow::Result<()> {
    let ended = client.run(request).await?;
    let suffix = if ended.administrator { ", including admin sessions" } else { "" };
    let text = format!(
        "signed out {}{suffix}; portal and OpenID Connect sessions ended: {}",
        request.user.login, ended.sessions
    );
    output::result(format, &text, &json!(ended))
}
