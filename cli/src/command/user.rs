//! `tessera user`: list, import and invite users, and end their sessions.

mod invitations;
mod status;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Instant;

use clap::ValueEnum;
use tessera_client::{
    BlockUser, EndSessions, ImportedUsers, ListGroups, Method, ShowRequest, UnblockUser, UserQuery, UserRow,
};
use tessera_core::import::FILE_BYTES_MAX;

use super::prompt::Confirmation;
use super::resolver::{format_resolvers, resolver_name};
use super::table_args::TableArgs;
use super::{realm, resolver, side_request, token_search, what_changed};
use crate::command::prelude::*;
use crate::input;

/// Timeout for checking whether a user exists. The check is only used to print a hint when a list is empty.
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(3);

/// Maximum number of removed users to list by name.
const LISTED_REMOVALS_MAX: usize = 10;

#[derive(Debug, Subcommand)]
pub(crate) enum User {
    /// List the users in a realm or resolver.
    ///
    /// In searches of SQL resolvers, `*` matches any text and `.` matches one character. The operators `>=`, `<=`,
    /// `>` and `<` compare values.
    #[command(
        after_help = "Examples:\n  tessera user list --realm demo\n  tessera user list --name 'a*'\n  \
        tessera user list --realm demo --match 'email=*@example.com'\n  \
        tessera user list --realm demo --without-token"
    )]
    List(List),
    /// Show a user's details and tokens.
    Show(status::Show),
    /// List users with their enrollment status.
    ///
    /// Unless they are blocked, a user with a usable token in this realm is enrolled. Otherwise the user is locked (a
    /// token is locked), invited (has a valid link), disabled (has only tokens that do not work) or not enrolled.
    ///
    /// This command always reads the directory. The admin UI caches the list, but not the statuses: it reloads a
    /// list older than a minute in the background and drops an unused one after an hour.
    #[command(after_help = status::EXAMPLES)]
    Status(status::Status),
    /// List directory groups with their member counts.
    ///
    /// To list a group's members, use `tessera user status --group NAME`.
    #[command(after_help = "Example:\n  tessera user groups --realm demo")]
    Groups(ListGroups),
    /// Email enrollment links to many users.
    #[command(subcommand)]
    Invitations(invitations::Invitations),
    /// Replace the users of a managed resolver with those in a file.
    ///
    /// The file may be separated by commas, semicolons, tabs or bars. Nothing is imported if a row has another number
    /// of columns than the first, a line lacks an ID or login, a quote is not closed, or a spreadsheet has altered a
    /// value. Lines that start with `#` are comments. To give a user a new ID, import the file once without that user.
    /// An empty file requires `--yes`.
    ///
    /// If you map columns by number, as in `--column userid=3`, they count from 0 and no other column is read.
    ///
    /// A resolver holds at most 200,000 users, compressed and encrypted in 3.5 MiB. That is enough for 100,000 users with
    /// names and email addresses, but only for about 25,000 with passwords. Files over 1 MiB wait for running token
    /// imports. The resolver itself can only be renamed or deleted.
    #[command(
        after_help = "Example:\n  tessera user import staff.csv --resolver staff --plaintext-passwords --dry-run\n\n\
        Without a header row or --column, a file needs these eight columns: username, userid, surname, givenname, \
        email, phone, mobile, password."
    )]
    Import(Import),
    /// End all sessions of a user or administrator.
    ///
    /// Also cancels the enrollments that the user has started and clears logins cached by `auth_cache`. Tokens and
    /// links from the helpdesk stay valid. Requires the `disable` permission in the realm.
    #[command(
        after_help = "Examples:\n  tessera user end-sessions alice --realm demo\n  tessera user end-sessions eve --realm linotp_admins"
    )]
    EndSessions(EndSessions),
    /// Keep a user out, whether or not they have tokens.
    ///
    /// Also ends their sessions, revokes their invitations, and bars them from signing in as an administrator. Their tokens
    /// stay as they are. Requires the `disable` permission in the realm.
    #[command(after_help = "Example:\n  tessera user block alice")]
    Block(BlockUser),
    /// Lift a user's block.
    ///
    /// Requires the `enable` permission in the realm.
    #[command(after_help = "Example:\n  tessera user unblock alice --realm demo")]
    Unblock(UnblockUser),
}

#[derive(Args, Debug)]
pub(crate) struct Import {
    /// File with all users of the resolver; users missing from it are removed
    file: PathBuf,
    /// Resolver to import into; created if missing
    #[arg(long, value_name = "RESOLVER")]
    resolver: String,
    /// File format
    #[arg(long, value_enum, default_value_t = FileFormat::Csv)]
    format: FileFormat,
    /// Show what would change without importing
    #[arg(long)]
    dry_run: bool,
    #[command(flatten)]
    confirmation: Confirmation,
    /// Treat the passwords in the file as plain text rather than hashes
    ///
    /// Supported hashes include sha512-crypt, sha256-crypt, bcrypt, phpass and `{SSHA}`.
    #[arg(long)]
    plaintext_passwords: bool,
    /// CSV: skip a header with unknown names; use it with columns that are mapped by number
    #[arg(long)]
    skip_header: bool,
    #[command(flatten)]
    table: TableArgs,
}

/// The format of a user file.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum FileFormat {
    /// One user per line, with comma-separated fields
    Csv,
    /// The format of `/etc/passwd`
    Passwd,
}

impl Import {
    /// Moves the columns that are mapped by number to LinOTP's `column_mapping`.
    fn table_parameters(&self) -> anyhow::Result<Vec<(&'static str, String)>> {
        let (mut positions, mut column) = (BTreeMap::new(), Vec::new());
        for entry in &self.table.column {
            match entry.split_once('=').map(|(field, index)| (field, index.parse::<usize>())) {
                Some((field, Ok(index))) if field != "ignore" => positions.extend([(field, index)]),
                Some(_) | None => column.push(entry.clone()),
            }
        }
        let mut all = TableArgs { column, ..self.table.clone() }.parameters();
        if !positions.is_empty() {
            all.push(("column_mapping", serde_json::to_string(&positions)?));
        }
        Ok(all)
    }

    async fn run(&self, client: &Client, format: Format) -> anyhow::Result<()> {
        let content = input::read(&self.file, FILE_BYTES_MAX)?;
        anyhow::ensure!(
            self.dry_run
                || self.confirmation.is_confirmed()
                || content.iter().any(|byte| byte.is_ascii_graphic()),
            "{} is empty, so all users of {} would be removed; pass --yes to confirm",
            self.file.display(),
            self.resolver
        );
        let flag = |is_set: bool| if is_set { "true" } else { "false" };
        let table = self.table_parameters()?;
        let mut parameters = vec![
            ("resolver", self.resolver.as_str()),
            ("format", if self.format == FileFormat::Csv { "csv" } else { "passwd" }),
            ("passwords_in_plaintext", flag(self.plaintext_passwords)),
            ("skip_header", flag(self.skip_header)),
        ];
        parameters.extend(table.iter().map(|(name, value)| (*name, value.as_str())));
        let name = self.file.file_name().unwrap_or_default().to_string_lossy().into_owned();
        let import = async |dry_run: bool| {
            let parameters = [parameters.as_slice(), &[("dryrun", flag(dry_run))]].concat();
            let description = if dry_run { "reading" } else { "importing" };
            with_elapsed_time(description, client.import_users(&parameters, &name, &content)).await
        };
        if self.dry_run {
            let preview = import(true).await?;
            note_columns(&preview);
            return print_preview(format, &preview);
        }
        if self.confirmation.needs_prompt() {
            let removed = format_removed_users(&import(true).await?);
            if !removed.is_empty() {
                self.confirmation.confirm(&format!("This removes {removed}. Continue?"))?;
            }
        }
        let imported = import(false).await?;
        note_columns(&imported);
        what_changed::summarize("changed", imported.modified.values());
        what_changed::summarize("removed", imported.deleted.values());
        output::result(format, &summary(&imported), &changes_json(&imported))
    }
}

fn note_columns(ImportedUsers { ignored_columns, .. }: &ImportedUsers) {
    if !ignored_columns.is_empty() {
        output::note(&format!("ignored: {}", ignored_columns.join(", ")));
    }
}

fn summary(ImportedUsers { created, unchanged, modified, deleted, .. }: &ImportedUsers) -> String {
    let [created, changed, removed, unchanged] = [created, modified, deleted, unchanged].map(BTreeMap::len);
    format!("{created} users created, {changed} changed, {removed} removed, {unchanged} unchanged")
}

fn changes_json(ImportedUsers { created, unchanged, modified, deleted, .. }: &ImportedUsers) -> Value {
    json!({ "created": created, "unchanged": unchanged, "modified": modified, "deleted": deleted })
}

/// Prints what an import would change, and the first few users as parsed by the server.
fn print_preview(format: Format, changes: &ImportedUsers) -> anyhow::Result<()> {
    let first = &changes.first;
    if format == Format::Json {
        let mut value = changes_json(changes);
        output::add_field(&mut value, "first", Value::from_iter(first.iter().map(user_json)));
        return output::json(&value);
    }
    if !first.is_empty() {
        let head = ["LOGIN", "ID", "SURNAME", "GIVEN NAME", "EMAIL", "PHONE", "MOBILE", "PASSWORD"];
        output::table(&head, first.iter().map(user_cells));
        output::line("");
    }
    let removed = format_removed_users(changes);
    if !removed.is_empty() {
        output::line(&format!("would remove {removed}"));
    }
    output::line(&format!("without --dry-run: {}", summary(changes)));
    Ok(())
}

/// Lists the logins of the first few removed users, followed by a count of the rest.
fn format_removed_users(changes: &ImportedUsers) -> String {
    let mut names: Vec<String> = changes.deleted.values().take(LISTED_REMOVALS_MAX).cloned().collect();
    let more = changes.deleted.len().saturating_sub(names.len());
    if more > 0 {
        names.push(format!("{more} more"));
    }
    names.join(", ")
}

fn has_password(user: &UserRow) -> bool {
    user.extra.get("has_password").is_some_and(|has| has == "true")
}

fn user_cells(user: &UserRow) -> Vec<String> {
    let UserRow { username, userid, surname, givenname, email, phone, mobile, .. } = user;
    let password = if has_password(user) { "yes" } else { "" };
    let cells = [username, userid, surname, givenname, email, phone, mobile];
    cells.into_iter().cloned().chain([password.to_owned()]).collect()
}

fn user_json(user: &UserRow) -> Value {
    json!({
        "username": user.username,
        "userid": user.userid,
        "surname": user.surname,
        "givenname": user.givenname,
        "email": user.email,
        "phone": user.phone,
        "mobile": user.mobile,
        "has_password": has_password(user),
    })
}

#[derive(Args, Debug)]
pub(crate) struct List {
    /// Realm to list, or `*` for all [default: the default realm]
    #[arg(long, value_name = "REALM")]
    realm: Option<String>,
    /// List the users of this resolver instead of a realm
    #[arg(long, value_name = "RESOLVER")]
    resolver: Option<String>,
    /// Filter by login; `*` is a wildcard
    #[arg(long, value_name = "PATTERN", default_value = "*")]
    name: String,
    /// Filter by another attribute, such as email=*@example.com; may be repeated
    #[arg(long = "match", value_name = "FIELD=PATTERN", value_parser = field_pattern)]
    matching: Vec<(String, String)>,
    /// Show only users who have no token of any type in any realm
    #[arg(long)]
    without_token: bool,
}

fn field_pattern(text: &str) -> Result<(String, String), String> {
    match text.split_once('=') {
        Some((field, pattern)) if !field.is_empty() => Ok((field.to_owned(), pattern.to_owned())),
        _ => Err("expected FIELD=PATTERN, such as surname=Sm*".to_owned()),
    }
}

/// Awaits a slow request, showing the elapsed time on a terminal.
async fn with_elapsed_time<T>(description: &str, request: impl Future<Output = T>) -> T {
    let mut request = std::pin::pin!(request);
    let started = Instant::now();
    loop {
        match tokio::time::timeout(Duration::from_secs(1), &mut request).await {
            Ok(result) => {
                if started.elapsed() >= Duration::from_secs(1) {
                    output::print_progress("");
                }
                return result;
            }
            Err(_) => output::print_progress(&format!("{description}: {} s", started.elapsed().as_secs())),
        }
    }
}

/// Returns the resolver name and user ID of every token owner.
async fn owners(client: &Client) -> anyhow::Result<BTreeSet<(String, String)>> {
    let mut owners = BTreeSet::new();
    token_search::for_each(client, &ShowRequest::default(), |token| {
        owners.insert((resolver_name(&token.resolver).to_owned(), token.user_id));
    })
    .await?;
    Ok(owners)
}

/// Returns true if the server reports that the administrator may view tokens in every realm.
async fn can_view_all_tokens(client: &Client) -> anyhow::Result<bool> {
    let context = client.call(Method::Get, "/manage/context", &[]).await;
    let Some(context) = side_request::if_offered(context)? else { return Ok(false) };
    let rights = context.pointer("/detail/permissions/anyRealm").and_then(Value::as_array);
    Ok(rights.is_some_and(|rights| rights.iter().any(|right| right == "admin/show")))
}

/// Prints a hint to the terminal if no user has this username. Skips the check for patterns and for usernames that
/// include a realm.
pub(super) async fn warn_if_unknown(client: &Client, login: &str, realm: Option<String>) {
    let login = login.trim();
    if !output::stderr_is_terminal() || login.is_empty() || login.contains(['*', '@', '\\', '/', '\'', '"']) {
        return;
    }
    let fields = vec![("username".to_owned(), login.to_owned())];
    let query = UserQuery { realm, fields, ..UserQuery::default() };
    let Ok(result) = tokio::time::timeout(LOOKUP_TIMEOUT, client.list_users(&query)).await else {
        return output::note("warning: failed to check that the user exists: timed out");
    };
    if let Some(page) = side_request::or_warn("check that the user exists", result)
        && page.users.is_empty()
    {
        output::note(&format!("user {login} was not found in any resolver"));
    }
}

impl User {
    pub(super) async fn run(self, client: &Client, format: Format) -> anyhow::Result<()> {
        let list = match self {
            Self::List(list) => list,
            Self::Show(show) => return show.run(client, format).await,
            Self::Groups(request) => return status::groups(&request, client, format).await,
            Self::Status(status) => return status.run(client, format).await,
            Self::Invitations(invitations) => return invitations.run(client, format).await,
            Self::EndSessions(request) => return status::end_sessions(&request, client, format).await,
            Self::Block(request) => return status::block(&request, client, format).await,
            Self::Unblock(request) => return status::unblock(&request, client, format).await,
            Self::Import(import) => return import.run(client, format).await,
        };
        let fields = [("username".to_owned(), list.name)].into_iter().chain(list.matching).collect();
        let query = UserQuery { realm: list.realm, resolver: list.resolver, fields, ..UserQuery::default() };
        let mut users = with_elapsed_time("listing users", client.list_users(&query)).await?.users;
        if users.is_empty() {
            if let Some(name) = &query.realm {
                realm::ensure_exists(client, format, name).await?;
            }
            if let Some(name) = &query.resolver {
                resolver::ensure_exists(client, format, name).await?;
            }
        }
        if list.without_token {
            let owners = owners(client).await?;
            users.retain(|user| {
                !owners.contains(&(resolver_name(&user.resolver).to_owned(), user.userid.clone()))
            });
            match can_view_all_tokens(client).await {
                Ok(true) => {}
                Ok(false) => {
                    output::note("This list includes users whose tokens you are not allowed to see.");
                }
                Err(error) => {
                    output::note(&format!(
                        "warning: failed to check whether you may see all tokens: {error}"
                    ));
                }
            }
        }
        print_users(&users, format)
    }
}

fn print_users(users: &[UserRow], format: Format) -> anyhow::Result<()> {
    let rows = users.iter().map(|user| {
        let name = format!("{} {}", user.givenname, user.surname).trim().to_owned();
        let resolver = format_resolvers(std::slice::from_ref(&user.resolver));
        vec![user.username.clone(), user.userid.clone(), name, user.email.clone(), resolver]
    });
    output::list(format, &json!(users), &["LOGIN", "ID", "NAME", "EMAIL", "RESOLVER"], rows)
}
