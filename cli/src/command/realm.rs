//! `tessera realm`: realms and the default realm.

use tessera_client::{DraftChange, ErrorKind, ShowRequest, TokenRow, passwd_resolver_spec};

use super::prompt::Confirmation;
use super::resolver::format_resolvers;
use super::{side_request, token_search, what_changed};
use crate::command::prelude::*;
use crate::impact;

#[derive(Debug, Subcommand)]
pub(crate) enum Realm {
    /// List realms.
    List,
    /// Create or replace a realm.
    ///
    /// To swap a resolver that policies depend on, use `tessera resolver replace`.
    #[command(after_help = "Example:\n  tessera realm set demo --resolver files --resolver staff")]
    Set(Set),
    /// Show, add or remove a realm's aliases, such as its Windows domain.
    ///
    /// An alias must be unique among all realms and aliases, and is deleted with its realm. A realm can have 100
    /// aliases, but `linotp_admins` can have none.
    ///
    /// Aliases work in login names and as the realm of a request. In policies, imports, reports and audit searches,
    /// use the realm's own name.
    #[command(
        after_help = "Examples:\n  tessera realm alias demo --add CORP --add corp.example\n  tessera realm alias demo"
    )]
    Alias(Alias),
    /// Delete a realm; its tokens are kept but removed from the realm.
    ///
    /// Assigned tokens with no other realm are disabled and listed under `deleted:NAME`. To use one again, set its
    /// realms and enable it.
    ///
    /// The realm `linotp_admins` and its resolver `LinOTP_local_admins` hold the administrators, and cannot be
    /// deleted or separated.
    #[command(after_help = "Example:\n  tessera realm delete demo")]
    Delete {
        /// Realm name
        name: String,
        #[command(flatten)]
        confirmation: Confirmation,
        /// Show the impact on the last week's logins, but change nothing
        #[arg(long)]
        dry_run: bool,
    },
    /// Show, set or clear the default realm, used when a login does not specify one.
    #[command(
        after_help = "Examples:\n  tessera realm default\n  tessera realm default demo\n  tessera realm default --clear"
    )]
    Default(DefaultRealm),
}

#[derive(Args, Debug)]
pub(crate) struct Set {
    /// Realm name
    name: String,
    /// Resolver name or full specification; repeat the option for each resolver, in search order
    #[arg(long, required = true, value_name = "RESOLVER")]
    resolver: Vec<String>,
    /// Change the resolvers even though a policy names one that goes, or tests the users' attributes
    #[arg(long)]
    enforce: bool,
    /// Show the impact on the last week's logins, but change nothing
    #[arg(long)]
    dry_run: bool,
}

#[derive(Args, Debug)]
pub(crate) struct Alias {
    /// Realm name
    name: String,
    /// Alias to add; may be repeated
    #[arg(long, value_name = "ALIAS")]
    add: Vec<String>,
    /// Alias to remove; may be repeated
    #[arg(long, value_name = "ALIAS")]
    remove: Vec<String>,
}

#[derive(Args, Debug)]
pub(crate) struct DefaultRealm {
    /// Realm to make the default
    #[arg(conflicts_with = "clear")]
    name: Option<String>,
    /// Clear the default realm
    #[arg(long)]
    clear: bool,
    /// Show the impact on the last week's logins, but change nothing
    #[arg(long)]
    dry_run: bool,
}

impl Realm {
    pub(super) async fn run(self, client: &Client, format: Format) -> anyhow::Result<()> {
        match self {
            Self::List => list(client, format).await,
            Self::Set(set) if set.enforce => set.run(client, format).await,
            Self::Set(set) => set.run(&client.strict(), format).await,
            Self::Alias(alias) => alias.run(client, format).await,
            Self::Delete { name, confirmation, dry_run } => {
                if dry_run {
                    return impact::dry_run(client, format, DraftChange::DeleteRealm(&name), false).await;
                }
                if confirmation.needs_prompt() {
                    confirmation.confirm(&deletion_prompt(client, &name).await?)?;
                }
                let deleted = client.delete_realm(&name).await?;
                anyhow::ensure!(deleted, "realm {name} not found");
                output::result(format, &format!("realm {name} deleted"), &json!({ "deleted": true }))
            }
            Self::Default(default) => default.run(client, format).await,
        }
    }
}

/// Checks that the realm exists, so that a typo is not mistaken for an empty realm. Skipped for wildcard patterns and
/// for administrators who may not list realms.
///
/// # Errors
/// Fails if the realm does not exist, but only when printing text to a terminal.
pub(super) async fn ensure_exists(client: &Client, format: Format, name: &str) -> anyhow::Result<()> {
    if name.trim().is_empty() || name.contains(['*', '?', ',', ':', '\'', '"']) {
        return Ok(());
    }
    let Some(realms) = side_request::or_warn("check that the realm exists", client.list_realms().await)
    else {
        return Ok(());
    };
    let mut names = realms.iter().flat_map(|realm| realm.aliases.iter().chain([&realm.name]));
    let is_known = names.any(|realm| has_name(realm, name));
    if is_known { Ok(()) } else { output::not_found(format, &format!("realm {name} not found")) }
}

fn has_name(realm: &str, name: &str) -> bool {
    realm.to_lowercase() == name.trim().to_lowercase()
}

/// Builds the prompt for deleting a realm, including the number of tokens that the administrator can see in it.
async fn deletion_prompt(client: &Client, name: &str) -> anyhow::Result<String> {
    let tokens = match count_tokens(client, name).await {
        // Omit the count, to avoid revealing tokens that the administrator may not see.
        Ok(TokenCount { number: 0, .. }) => String::new(),
        Err(ClientError::Api { kind, .. }) if kind != Some(ErrorKind::Unavailable) => String::new(),
        Err(ClientError::Api { .. }) => " Its tokens could not be counted.".to_owned(),
        Ok(TokenCount { number, all: false }) => {
            format!(" At least {number} tokens will be removed from it.")
        }
        Ok(TokenCount { number: 1, .. }) => " 1 token will be removed from it.".to_owned(),
        Ok(TokenCount { number, .. }) => format!(" {number} tokens will be removed from it."),
        Err(error) => return Err(error.into()),
    };
    Ok(format!("Delete realm {name} and disable assigned tokens that have no other realm?{tokens}"))
}

/// The number of a realm's tokens visible to the administrator, and whether the count is complete.
struct TokenCount {
    number: i64,
    all: bool,
}

/// Counts a realm's visible tokens. The realms of each returned token are checked here, because the server ignores the
/// realm filter if the administrator may not see that realm.
async fn count_tokens(client: &Client, name: &str) -> Result<TokenCount, ClientError> {
    const SAMPLE_SIZE: u64 = 100;
    let is_in_realm = |token: &TokenRow| token.realms.iter().any(|realm| has_name(realm, name));
    let request = ShowRequest { realm: Some(name.to_owned()), ..ShowRequest::default() };
    let sample = ShowRequest { page: Some(1), page_size: Some(SAMPLE_SIZE), ..request.clone() };
    let sample = client.show_tokens(&sample).await?;
    if sample.rows.iter().all(is_in_realm) {
        return Ok(TokenCount { number: sample.tokens, all: true });
    }
    let mut number = 0;
    token_search::for_each(client, &request, |token| number += i64::from(is_in_realm(&token))).await?;
    Ok(TokenCount { number, all: false })
}

async fn list(client: &Client, format: Format) -> anyhow::Result<()> {
    let realms = client.list_realms().await?;
    let mark = |yes: bool| if yes { "yes" } else { "" }.to_owned();
    let rows = realms.iter().map(|realm| {
        vec![
            realm.name.clone(),
            mark(realm.is_default),
            mark(realm.is_admin),
            format_resolvers(&realm.resolvers),
            realm.aliases.join(", "),
        ]
    });
    let head = ["NAME", "DEFAULT", "ADMIN", "RESOLVERS", "ALIASES"];
    output::list(format, &json!(realms), &head, rows)
}

impl Set {
    async fn run(&self, client: &Client, format: Format) -> anyhow::Result<()> {
        let specs = resolver_specs(client, &self.resolver).await?;
        let specs: Vec<&str> = specs.iter().map(String::as_str).collect();
        if self.dry_run {
            return impact::dry_run(client, format, DraftChange::SetRealm(&self.name, &specs), false).await;
        }
        what_changed::in_config(client, &["realms.*"], client.set_realm(&self.name, &specs)).await?;
        for spec in &specs {
            super::resolver::note_links(client, super::resolver::resolver_name(spec)).await;
        }
        let value = json!({ "name": self.name, "resolvers": specs });
        output::result(format, &format!("realm {} set", self.name), &value)
    }
}

impl Alias {
    async fn run(&self, client: &Client, format: Format) -> anyhow::Result<()> {
        let name = self.name.trim().to_lowercase();
        let add: Vec<&str> = self.add.iter().map(String::as_str).collect();
        let remove: Vec<&str> = self.remove.iter().map(String::as_str).collect();
        let aliases = if add.is_empty() && remove.is_empty() {
            let realm = client.list_realms().await?.into_iter().find(|realm| realm.name == name);
            realm.with_context(|| format!("realm {name} not found"))?.aliases
        } else {
            what_changed::in_config(
                client,
                &["realm_aliases.*"],
                client.change_realm_aliases(&name, &add, &remove),
            )
            .await?
        };
        let text = match aliases.is_empty() {
            true => format!("realm {name} has no aliases"),
            false => format!("aliases of realm {name}: {}", aliases.join(", ")),
        };
        output::result(format, &text, &json!({ "name": name, "aliases": aliases }))
    }
}

/// Expands resolver names into the full specifications that `setRealm` expects. Values with a dot are left as is.
async fn resolver_specs(client: &Client, names: &[String]) -> anyhow::Result<Vec<String>> {
    if names.iter().all(|resolver| resolver.contains('.')) {
        return Ok(names.to_vec());
    }
    let resolvers = client.list_resolvers().await?;
    let expand = |name: &String| {
        if name.contains('.') {
            return Ok(name.clone());
        }
        match resolvers.iter().find(|resolver| resolver.name == *name) {
            Some(resolver) if resolver.spec.is_empty() => Ok(passwd_resolver_spec(name)),
            Some(resolver) => Ok(resolver.spec.clone()),
            None => Err(usage(format!("resolver {name} not found"))),
        }
    };
    names.iter().map(expand).collect()
}

impl DefaultRealm {
    async fn run(&self, client: &Client, format: Format) -> anyhow::Result<()> {
        const ITEM: &str = "settings.DefaultRealm";
        if self.dry_run && (self.clear || self.name.is_some()) {
            let change = DraftChange::SetDefaultRealm(self.name.as_deref());
            return impact::dry_run(client, format, change, false).await;
        }
        if self.clear {
            what_changed::in_config(client, &[ITEM], client.clear_default_realm()).await?;
            return output::result(format, "no default realm", &json!({ "default": null }));
        }
        if let Some(name) = &self.name {
            anyhow::ensure!(
                what_changed::in_config(client, &[ITEM], client.set_default_realm(name)).await?,
                "realm {name} not found"
            );
            return output::result(format, &format!("default realm {name}"), &json!({ "default": name }));
        }
        let name = client.default_realm().await?.map(|realm| realm.name);
        output::result(format, name.as_deref().unwrap_or("no default realm"), &json!({ "default": name }))
    }
}
