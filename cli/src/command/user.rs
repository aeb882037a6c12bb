//! `tessera user`: users as the resolvers know them.

mod end_sessions;

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::time::{Duration, Instant};

use anyhow::Context as _;
use clap::{Args, Subcommand, ValueEnum};
use serde_json::{Value, json};
use tessera_client::{Client, ImportedUsers, Method, ShowRequest, UserQuery, UserRow, UsersPreview};

use self::end_sessions::EndSessions;
use super::connection::Connection;
use super::prompt::Consent;
use super::resolver::{name_of, names_of};
use super::token::search;
use super::{realm, resolver};
use crate::output::{self, Format};

/// How long user stores may take to say whether a user exists; an empty list is complete without the answer.
const LOOK_UP_TIMEOUT: Duration = Duration::from_secs(3);

/// How many removed users are listed by login.
const REMOVED_SHOWN: usize = 10;

#[derive(Debug, Subcommand)]
pub(crate) enum User {
    /// Lists users of a realm or resolver.
    #[command(
        after_help = "Examples:\n  tessera user list --realm demo\n  tessera user list --name 'a*'\n  \
        tessera user list --realm demo --match 'email=*@example.com'\n  \
        tessera user list --realm demo --without-token"
    )]
    List(List),
    /// Makes the users of a managed resolver those of a file.
    #[command(
        after_help = "Example:\n  tessera user import staff.csv --resolver staff --plaintext-passwords --dry-run\n\n\
        The columns are username, userid, surname, givenname, email, phone, mobile, password unless the file names them or --column says \
        otherwise."
    )]
    Import(Import),
    /// Ends all sessions of a user or an administrator.
    #[command(
        after_help = "Examples:\n  tessera user end-sessions alice --realm demo\n  tessera user end-sessions eve --realm linotp_admins"
    )]
    EndSessions(EndSessions),
}

#[derive(Args, Debug)]
pub(crate) struct Import {
    /// File with all users of the resolver; those it does not name are removed
    file: PathBuf,
    /// The resolver, which is made if it does not exist
    #[arg(long, value_name = "RESOLVER")]
    resolver: String,
    /// How the file is written
    #[arg(long, value_enum, default_value_t = FileFormat::Csv)]
    format: FileFormat,
    /// Only say what would change
    #[arg(long)]
    dry_run: bool,
    #[command(flatten)]
    consent: Consent,
    /// How the text was saved, if not in Unicode: `windows-1252` is the ANSI of Windows
    #[arg(long, value_name = "ENCODING")]
    encoding: Option<String>,
    /// The passwords are no hashes yet
    #[arg(long)]
    plaintext_passwords: bool,
    /// CSV: the first line names the columns
    #[arg(long)]
    skip_header: bool,
    /// CSV: between the columns; found out unless given
    #[arg(long, value_name = "CHARACTER")]
    delimiter: Option<String>,
    /// CSV: a field and its column, counted from 0, such as `userid=3`; may be repeated
    #[arg(long, value_name = "FIELD=COLUMN", value_parser = column)]
    column: Vec<(String, usize)>,
}

/// How a file with users is written.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum FileFormat {
    /// A user per line, with commas between the fields
    Csv,
    /// As `/etc/passwd`
    Passwd,
}

fn column(text: &str) -> Result<(String, usize), String> {
    let (field, column) = text.split_once('=').ok_or("'=' is missing")?;
    Ok((field.to_owned(), column.parse().map_err(|_| format!("'{column}' is no column number"))?))
}

impl Import {
    async fn run(&self, client: &Client, format: Format) -> anyhow::Result<()> {
        let content =
            std::fs::read(&self.file).with_context(|| format!("cannot read {}", self.file.display()))?;
        anyhow::ensure!(
            self.dry_run || self.consent.is_given() || content.iter().any(|byte| byte.is_ascii_graphic()),
            "{} is empty, so all users of {} would be removed; --yes does it",
            self.file.display(),
            self.resolver
        );
        let flag = |is_set: bool| if is_set { "true" } else { "false" };
        let columns: BTreeMap<&str, usize> =
            self.column.iter().map(|(field, column)| (field.as_str(), *column)).collect();
        let mapping = if columns.is_empty() { String::new() } else { serde_json::to_string(&columns)? };
        let parameters = [
            ("resolver", self.resolver.as_str()),
            ("format", if self.format == FileFormat::Csv { "csv" } else { "passwd" }),
            ("dryrun", flag(self.dry_run)),
            ("passwords_in_plaintext", flag(self.plaintext_passwords)),
            ("skip_header", flag(self.skip_header)),
            ("delimiter", self.delimiter.as_deref().unwrap_or_default()),
            ("column_mapping", mapping.as_str()),
            ("encoding", self.encoding.as_deref().unwrap_or_default()),
        ];
        let name = self.file.file_name().unwrap_or_default().to_string_lossy().into_owned();
        if self.dry_run {
            let preview = watched("reading", client.preview_users(&parameters, &name, &content)).await?;
            return tell_preview(format, &preview);
        }
        if self.consent.is_open() {
            let preview = watched("reading", client.preview_users(&parameters, &name, &content)).await?;
            let removed = removed(&preview.changes);
            if !removed.is_empty() {
                self.consent.to(&format!("This removes {removed}. Go on?"))?;
            }
        }
        let imported = watched("importing", client.import_users(&parameters, &name, &content)).await?;
        output::result(format, &counted(&imported), &changes_json(&imported))
    }
}

fn counted(ImportedUsers { created, unchanged, modified, deleted }: &ImportedUsers) -> String {
    let [created, changed, removed, unchanged] = [created, modified, deleted, unchanged].map(BTreeMap::len);
    format!("{created} users created, {changed} changed, {removed} removed, {unchanged} unchanged")
}

fn changes_json(ImportedUsers { created, unchanged, modified, deleted }: &ImportedUsers) -> Value {
    json!({ "created": created, "unchanged": unchanged, "modified": modified, "deleted": deleted })
}

/// Shows what an import would do, and the first users as the server understood the columns.
fn tell_preview(format: Format, preview: &UsersPreview) -> anyhow::Result<()> {
    let UsersPreview { changes, first, .. } = preview;
    if format == Format::Json {
        let mut value = changes_json(changes);
        if let Some(members) = value.as_object_mut() {
            members.insert("first".to_owned(), first.iter().map(user_json).collect());
        }
        return output::json(&value);
    }
    if !first.is_empty() {
        let head = ["LOGIN", "ID", "SURNAME", "GIVEN NAME", "EMAIL", "PHONE", "MOBILE", "PASSWORD"];
        output::table(&head, first.iter().map(user_cells));
        output::line("");
    }
    let removed = removed(changes);
    if !removed.is_empty() {
        output::line(&format!("removed would be {removed}"));
    }
    output::line(&format!("without --dry-run: {}", counted(changes)));
    Ok(())
}

/// The logins of the first removed users, and how many more there are.
fn removed(changes: &ImportedUsers) -> String {
    let mut names: Vec<String> = changes.deleted.values().take(REMOVED_SHOWN).cloned().collect();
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
    /// Realm; the default realm unless given, `*` for all
    #[arg(long, value_name = "REALM")]
    realm: Option<String>,
    /// Resolver instead of a realm
    #[arg(long, value_name = "RESOLVER")]
    resolver: Option<String>,
    /// Pattern of the login name
    #[arg(long, value_name = "PATTERN", default_value = "*")]
    name: String,
    /// Pattern of another attribute, for example email=*@example.com; repeat it for several
    #[arg(long = "match", value_name = "FIELD=PATTERN", value_parser = field_pattern)]
    matching: Vec<(String, String)>,
    /// Only users who have no token, of whatever kind and in whatever realm
    #[arg(long)]
    without_token: bool,
}

fn field_pattern(text: &str) -> Result<(String, String), String> {
    match text.split_once('=') {
        Some((field, pattern)) if !field.is_empty() => Ok((field.to_owned(), pattern.to_owned())),
        _ => Err("expected an attribute and its pattern, such as surname=Sm*".to_owned()),
    }
}

/// Shows on a terminal how long the user stores have been listing users; large ones take a while.
async fn watched<T>(what: &str, listing: impl Future<Output = T>) -> T {
    let mut listing = std::pin::pin!(listing);
    let begin = Instant::now();
    loop {
        match tokio::time::timeout(Duration::from_secs(1), &mut listing).await {
            Ok(listed) => {
                if output::is_watched() && begin.elapsed() >= Duration::from_secs(1) {
                    output::progress("");
                }
                return listed;
            }
            Err(_) if output::is_watched() => {
                output::progress(&format!("{what}: {} s", begin.elapsed().as_secs()));
            }
            Err(_) => {}
        }
    }
}

/// Every user who has a token, as resolver and user id.
async fn owners(client: &Client) -> anyhow::Result<BTreeSet<(String, String)>> {
    let mut owners = BTreeSet::new();
    search::each(client, &ShowRequest::default(), |token| {
        owners.insert((name_of(&token.resolver).to_owned(), token.user_id));
    })
    .await?;
    Ok(owners)
}

/// Whether the administrator may see the tokens of every realm, as far as the server reports their rights.
async fn sees_all_tokens(client: &Client) -> bool {
    let context = client.call(Method::Get, "/manage/context", &[]).await.unwrap_or_default();
    let rights = context.pointer("/detail/permissions/anyRealm").and_then(Value::as_array);
    rights.is_some_and(|rights| rights.iter().any(|right| right == "admin/show"))
}

/// Tells a person listing a user's tokens if no user has this login. Ignores patterns and logins with a realm.
pub(super) async fn note_if_unknown(client: &Client, login: &str, realm: Option<String>) {
    let login = login.trim();
    if !output::is_watched() || login.is_empty() || login.contains(['*', '@', '\\', '/', '\'', '"']) {
        return;
    }
    let fields = vec![("username".to_owned(), login.to_owned())];
    let query = UserQuery { realm, fields, ..UserQuery::default() };
    let listed = tokio::time::timeout(LOOK_UP_TIMEOUT, client.list_users(&query)).await;
    if let Ok(Ok(page)) = listed
        && page.users.is_empty()
    {
        output::note(&format!("the user stores list no user {login}"));
    }
}

impl User {
    pub(super) async fn run(self, connection: Connection) -> anyhow::Result<()> {
        let connected = connection.connect().await?;
        let list = match self {
            Self::List(list) => list,
            Self::EndSessions(end) => {
                end.run(&connected.client, connection.format()).await?;
                return connected.finish();
            }
            Self::Import(import) => {
                import.run(&connected.client, connection.format()).await?;
                return connected.finish();
            }
        };
        let fields = [("username".to_owned(), list.name)].into_iter().chain(list.matching).collect();
        let query = UserQuery { realm: list.realm, resolver: list.resolver, fields, ..UserQuery::default() };
        let mut users =
            watched("the user stores are listing their users", connected.client.list_users(&query))
                .await?
                .users;
        if users.is_empty() {
            let (client, format) = (&connected.client, connection.format());
            if let Some(name) = &query.realm {
                realm::must_exist(client, format, name).await?;
            }
            if let Some(name) = &query.resolver {
                resolver::must_exist(client, format, name).await?;
            }
        }
        if list.without_token {
            let owners = owners(&connected.client).await?;
            users.retain(|user| !owners.contains(&(name_of(&user.resolver).to_owned(), user.userid.clone())));
            if !sees_all_tokens(&connected.client).await {
                output::note("Users whose tokens you may not see are listed too, as if they had none.");
            }
        }
        print_users(&users, connection.format())?;
        connected.finish()
    }
}

fn print_users(users: &[UserRow], format: Format) -> anyhow::Result<()> {
    match format {
        Format::Json => {
            let users: Vec<Value> = users
                .iter()
                .map(|user| {
                    json!({
                        "username": user.username,
                        "userid": user.userid,
                        "givenname": user.givenname,
                        "surname": user.surname,
                        "email": user.email,
                        "phone": user.phone,
                        "mobile": user.mobile,
                        "description": user.description,
                        "resolver": user.resolver,
                    })
                })
                .collect();
            output::json(&users)?;
        }
        Format::Text => {
            let rows = users.iter().map(|user| {
                let name = format!("{} {}", user.givenname, user.surname).trim().to_owned();
                vec![
                    user.username.clone(),
                    user.userid.clone(),
                    name,
                    user.email.clone(),
                    names_of(std::slice::from_ref(&user.resolver)),
                ]
            });
            output::table(&["LOGIN", "ID", "NAME", "EMAIL", "RESOLVER"], rows);
        }
    }
    Ok(())
}
