//! `tessera resolver add`: build a resolver from flags and interactive prompts.

use clap::builder::{PossibleValue, PossibleValuesParser, TypedValueParser};
use tessera_client::ResolverDetail;
use tessera_core::configuration::fields::resolver_type::{Parameters, ResolverType, parse_mapping};
use tessera_core::configuration::fields::transport::SQL_OPTIONS;
use tessera_core::configuration::fields::{Field, Presence, Role, by_key, by_role, resolver};
use tessera_core::record::ResolverKind;
use tessera_core::resolver::resolver_name::{kind_named, type_name};

use super::Draft;
use crate::command::prelude::*;
use crate::command::prompt::{self, value_or_prompt};
use crate::command::test_first::TestFirst;

pub(super) const EXAMPLES: &str = "Examples:
  tessera resolver add
  tessera resolver add corp --type ad \\
      --server ldaps://dc1.corp.example,ldaps://dc2.corp.example \\
      --base dc=corp,dc=example --account 'cn=otp,cn=Users,dc=corp,dc=example'
  tessera resolver add staff --type ldap --server ldap://ldap.example \\
      --base dc=example --account '' --ca-certificate ldap-ca.pem
  tessera resolver add portal --type sql --driver postgresql \\
      --server db.example --database portal --account otp \\
      --table users --map email=mail
  tessera resolver add people --type scim \\
      --server https://id.example/scim/v2 --secret-file scim.token
  tessera resolver add cloud --type entra --tenant TENANT_ID \\
      --account CLIENT_ID --secret-file client.secret --group vpn=GROUP_ID
  tessera resolver add files --type passwd --file /etc/tessera/users
  tessera resolver add files --type passwd --file users --in-cluster
  tessera resolver add corp --secret-file new.password

The last example changes only the password. Use --set to pass any other parameter by its API name.";
/// A longer value, such as a certificate, is not printed.
const VALUE_CHARS_MAX: usize = 200;

fn type_parser() -> impl TypedValueParser<Value = ResolverType> {
    let value = |choice: ResolverType| {
        PossibleValue::new(choice.name()).help(match choice {
            ResolverType::Passwd => "A passwd-format file on every node",
            ResolverType::Ldap => "An LDAP directory such as OpenLDAP",
            ResolverType::Ad => "Active Directory",
            ResolverType::Sql => "A PostgreSQL, MySQL, MariaDB or SQLite table",
            ResolverType::Scim => "A SCIM 2.0 server",
            ResolverType::Entra => "Microsoft Entra ID",
        })
    };
    PossibleValuesParser::new(ResolverType::ALL.map(value))
        .try_map(|name| ResolverType::named(&name).ok_or("unknown type"))
}

fn type_of(stored: &ResolverDetail) -> Option<ResolverType> {
    let id_attribute = stored.parameters.get("UIDTYPE").map(output::to_plain_text).unwrap_or_default();
    Some(ResolverType::of(kind_named(&stored.kind)?, &id_attribute))
}

#[derive(Args, Debug)]
pub(crate) struct Add {
    /// Resolver name: at least four letters, digits, '_' or '-'
    name: Option<String>,
    /// Resolver type [default: that of the existing resolver]
    #[arg(long = "type", value_name = "TYPE", value_parser = type_parser())]
    kind: Option<ResolverType>,
    /// passwd: path of the file on every node
    #[arg(long, value_name = "FILE")]
    file: Option<String>,
    /// For passwd resolvers, store the file's contents in the cluster so that all nodes share them
    #[arg(long, requires = "file")]
    in_cluster: bool,
    /// LDAP: server URLs in order of preference, separated by commas; SQL: database host; SCIM: base URL
    #[arg(long, value_name = "SERVER")]
    server: Option<String>,
    /// LDAP: base DN for user searches
    #[arg(long, value_name = "DN")]
    base: Option<String>,
    /// LDAP bind DN, database user, SCIM username or Entra client ID; empty for none
    #[arg(long, value_name = "ACCOUNT")]
    account: Option<String>,
    /// File containing the password, bearer token or client secret; `-` reads it from standard input [default: prompt]
    #[arg(long, value_name = "FILE")]
    secret_file: Option<String>,
    /// PEM file with CA certificates; replaces each node's trust store, but only extends it for SQL
    #[arg(long, value_name = "FILE")]
    ca_certificate: Option<PathBuf>,
    /// SCIM, Entra: file containing `user:password` for the proxy in `PROXY_URL`; `-` reads it from standard input
    #[arg(long, value_name = "FILE")]
    proxy_credentials_file: Option<String>,
    /// SQL: database driver
    #[arg(long, value_name = "postgresql|mysql|sqlite")]
    driver: Option<String>,
    /// SQL: database name, or the file path for SQLite
    #[arg(long, value_name = "DATABASE")]
    database: Option<String>,
    /// SQL: table or view that holds the users
    #[arg(long, value_name = "TABLE")]
    table: Option<String>,
    /// Entra: directory (tenant) ID
    #[arg(long, value_name = "ID")]
    tenant: Option<String>,
    /// SCIM, Entra: name a group for policies; may be repeated
    ///
    /// `--group NAME=` removes a name.
    #[arg(long, value_name = "NAME=ID", value_parser = parse_key_value)]
    group: Vec<(String, String)>,
    /// SCIM, Entra: check users' passwords with the server
    #[arg(long)]
    check_passwords: bool,
    /// Entra: list the tenant's guests and let them log in
    ///
    /// `--unset INCLUDE_GUESTS` leaves them out again.
    #[arg(long)]
    include_guests: bool,
    /// Map a user field to an attribute or column, such as `email=mail`; may be repeated
    ///
    /// SQL columns default to the field's name, except that `userid` is read from `id`. Use an empty name, as in
    /// `phone=`, if there is no such column.
    #[arg(long, value_name = "FIELD=NAME", value_parser = parse_key_value)]
    map: Vec<(String, String)>,
    /// Additional parameter by its API name, such as `SIZELIMIT=1000`; may be repeated
    ///
    /// In scripts, `--set NAME=` skips the prompt for a required parameter.
    #[arg(long, value_name = "NAME=VALUE", value_parser = parse_key_value)]
    set: Vec<(String, String)>,
    /// Reset a parameter to its default, or clear it; may be repeated
    #[arg(long, value_name = "NAME")]
    unset: Vec<String>,
    /// Save without a connection test
    #[arg(long)]
    no_test: bool,
    #[command(flatten)]
    test_first: TestFirst,
}

fn parse_key_value(text: &str) -> Result<(String, String), String> {
    let (name, value) = text.split_once('=').ok_or("expected NAME=VALUE")?;
    Ok((name.trim().to_owned(), value.to_owned()))
}

impl Add {
    pub(super) async fn run(&self, client: &Client, format: Format) -> anyhow::Result<()> {
        let chosen = if self.name.is_none() { Some(self.kind()?) } else { self.kind };
        let name = value_or_prompt(self.name.clone(), "NAME", "Resolver name", "")?;
        let stored = client.resolver(&name).await?;
        let chosen = chosen.or_else(|| type_of(stored.as_ref()?)).map_or_else(|| self.kind(), Ok)?;
        let (kind, exists) = (chosen.kind(), stored.is_some());
        self.check_flags(kind)?;
        let start = self.starting_point(chosen, stored.as_ref())?;
        // Without --type, the command plainly changes only what it names.
        if let Some(stored) = stored.as_ref().filter(|_| self.kind.is_some()) {
            let mut fresh = self.starting_point(chosen, None)?;
            fresh.extend(self.set.iter().filter_map(|(key, _)| Some((key.clone(), start.get(key)?.clone()))));
            note_kept(kind, stored, &fresh, &start);
        }
        let parameters = self.parameters(kind, start)?;
        // The server drops the stored users if the file's name changes.
        let keeps_content = |stored: &ResolverDetail| {
            let file = stored.parameters.get("fileName").map(output::to_plain_text);
            stored.parameters.contains_key("content") && file.as_ref() == parameters.get("fileName")
        };
        if self.file.is_some()
            && !self.in_cluster
            && stored.as_ref().is_some_and(keeps_content)
            && !self.unset.iter().any(|key| key == "content")
        {
            output::note(
                "kept the users that are stored in the cluster; pass --in-cluster to read the file again",
            );
        }
        let secret = self.password(kind, &parameters, exists)?;
        let proxy_credentials =
            self.proxy_credentials_file.as_deref().map(prompt::read_secret).transpose()?;
        let mut params: Vec<(&str, &str)> =
            parameters.iter().map(|(name, value)| (name.as_str(), value.as_str())).collect();
        if let Some((parameter, secret)) = &secret {
            params.push((*parameter, secret.expose()));
        }
        params.extend(
            proxy_credentials.iter().map(|secret| (resolver::PROXY_CREDENTIALS.key, secret.expose())),
        );
        let draft = Draft { name: &name, kind: type_name(kind), exists, parameters: &params };
        let saved = draft.save(client, format, (!self.no_test).then_some(self.test_first)).await;
        saved.map_err(|error| if exists { explain_missing_secret(kind, error) } else { error })?;
        if self.no_test {
            return output::result(format, &format!("resolver {name} set"), &json!({ "name": name }));
        }
        if format == Format::Text {
            output::line(&format!("resolver {name} set"));
        }
        super::test(client, format, &name)
            .await
            .context("the resolver was saved; rerun the command to correct its settings")
    }

    fn kind(&self) -> anyhow::Result<ResolverType> {
        if let Some(kind) = self.kind {
            return Ok(kind);
        }
        let answer = value_or_prompt(None, "--type", "Type (passwd, ldap, ad, sql, scim, entra)", "ldap")?;
        ResolverType::named(&answer.to_lowercase()).ok_or_else(|| {
            usage(format!("unknown type '{answer}'; expected passwd, ldap, ad, sql, scim or entra"))
        })
    }

    fn check_flags(&self, kind: ResolverKind) -> anyhow::Result<()> {
        if kind == ResolverKind::Entra && self.server.is_some() {
            let problem =
                "--server does not apply to Entra ID; use --set GRAPH_URL=URL and --set LOGIN_URL=URL";
            return Err(usage(problem));
        }
        if self.proxy_credentials_file.is_some() && !kind.is_http() {
            return Err(usage("--proxy-credentials-file applies only to SCIM and Entra ID"));
        }
        if kind != ResolverKind::Entra && self.include_guests {
            return Err(usage("--include-guests applies only to Entra ID"));
        }
        let field = |key: &str| by_key(resolver::fields(kind), key);
        for (key, _) in self.set.iter().filter(|(key, _)| field(key).is_none()) {
            output::note(&format!("warning: {key} is not a parameter of this resolver type"));
        }
        self.unset.iter().try_for_each(|key| match field(key) {
            None => Err(usage(format!("{key} is not a parameter of this resolver type"))),
            Some(field) if field.role == Some(Role::Password) => {
                Err(usage(format!("{key} cannot be unset; for anonymous access, pass --account ''")))
            }
            // The server keeps an `sslmode` that the new parameters do not mention.
            Some(_) if key == SQL_OPTIONS => Err(usage(format!(
                "{key} cannot be unset; to verify the server, pass --set {key}=sslmode=verify-full"
            ))),
            Some(_) => Ok(()),
        })
    }

    /// Returns the stored parameters that no flag replaces, or else the preset's. Secrets are left to the server, which
    /// keeps them only for the same destination.
    fn starting_point(
        &self,
        chosen: ResolverType,
        stored: Option<&ResolverDetail>,
    ) -> anyhow::Result<Parameters> {
        let (kind, preset) = (chosen.kind(), chosen.preset());
        let mut all = stored.map_or_else(|| Ok(preset.clone()), |stored| kept_parameters(chosen, stored))?;
        for field in resolver::fields(kind) {
            let has_flag = matches!(self.flag(field, false), Some((Some(_), _)))
                || (field.role == Some(Role::CaCertificate) && self.ca_certificate.is_some())
                // A stored connection URL would override the flags.
                || (field.key == "Connect" && self.driver.is_some() && self.database.is_some());
            if has_flag || field.is_secret() {
                all.remove(field.key);
            }
        }
        all.extend(self.unset.iter().map(|key| (key.clone(), preset.get(key).cloned().unwrap_or_default())));
        for field in resolver::fields(kind) {
            let (key, changes) = match field.word {
                "map" if !self.map.is_empty() => (field.key, &self.map),
                "groups" if !self.group.is_empty() => (field.key, &self.group),
                _ => continue,
            };
            let text = all.entry(key.to_owned()).or_default();
            let mut mapping = parse_mapping(text)
                .with_context(|| format!("failed to read the stored {key}; pass --unset {key}"))?;
            mapping.extend(changes.iter().cloned());
            mapping.retain(|_, value| field.word != "groups" || !value.is_empty());
            *text = json!(mapping).to_string();
        }
        if self.include_guests {
            all.insert(resolver::INCLUDE_GUESTS.key.to_owned(), "True".to_owned());
        }
        if self.check_passwords {
            all.insert(resolver::CHECK_PASSWORDS.key.to_owned(), "True".to_owned());
        }
        Ok(all)
    }

    /// Returns the value of a field's flag, and the default answer for its prompt.
    fn flag(&self, field: &Field, is_sql: bool) -> Option<(Option<&String>, &'static str)> {
        Some(match field.word {
            "server" => (self.server.as_ref(), if is_sql { "localhost" } else { "" }),
            "tenant" => (self.tenant.as_ref(), ""),
            "account" if field.presence == Presence::Required => (self.account.as_ref(), ""),
            "account" => (self.account.as_ref(), prompt::EMPTY_FIELD_ANSWER),
            "file" => (self.file.as_ref(), ""),
            "base" => (self.base.as_ref(), ""),
            "driver" => (self.driver.as_ref(), "postgresql"),
            "database" => (self.database.as_ref(), ""),
            "table" => (self.table.as_ref(), "users"),
            _ => return None,
        })
    }

    /// Fills in a preset from `--set`, the other flags and prompts, in that order of precedence.
    fn parameters(&self, kind: ResolverKind, mut all: Parameters) -> anyhow::Result<Parameters> {
        all.extend(self.set.iter().cloned());
        for field in resolver::fields(kind) {
            let is_sqlite = all.get("Driver").is_some_and(|driver| driver.starts_with("sqlite"));
            let value = match (self.flag(field, kind == ResolverKind::Sql), &self.ca_certificate, &self.file)
            {
                _ if all.contains_key(field.key) => continue,
                _ if is_sqlite && matches!(field.role, Some(Role::Server | Role::Account)) => continue,
                (Some((Some(given), _)), ..) => given.clone(),
                // A full connection URL makes the individual settings unnecessary.
                (Some(_), ..) if all.contains_key("Connect") && field.key != "Table" => String::new(),
                (Some((None, suggestion)), ..) => prompt::prompt_field(field, &field.option(), suggestion)?,
                (None, Some(path), _) if field.role == Some(Role::CaCertificate) => prompt::read_text(path)?,
                (None, _, Some(path)) if field.key == "content" && self.in_cluster => {
                    // Without content, the server would look for a file of that name.
                    let content = prompt::read_text(path)?;
                    anyhow::ensure!(!content.trim().is_empty(), "{path} is empty");
                    content
                }
                // Sent explicitly, so that encryption does not depend on the server's default.
                (None, ..) if field.role == Some(Role::StartTls) => field.default_value().to_owned(),
                (None, ..) => continue,
            };
            let is_anonymous = field.role == Some(Role::Account) && value == prompt::EMPTY_FIELD_ANSWER;
            all.insert(field.key.to_owned(), if is_anonymous { String::new() } else { value });
        }
        Ok(all)
    }

    /// Returns the password parameter's key and value, or `None` to keep an existing resolver's password.
    fn password(
        &self,
        kind: ResolverKind,
        parameters: &Parameters,
        exists: bool,
    ) -> anyhow::Result<Option<(&'static str, Secret)>> {
        let fields = resolver::fields(kind);
        let Some(field) = by_role(fields, Role::Password) else { return Ok(None) };
        let account = by_role(fields, Role::Account).and_then(|account| parameters.get(account.key));
        let suffix = if exists { " (leave blank to keep it)" } else { "" };
        let secret = match self.secret_file.as_deref() {
            // A bearer token needs no account.
            None if kind == ResolverKind::Scim && prompt::is_interactive() => {
                prompt::secret_field(field, None, suffix)?
            }
            None if account.is_none_or(String::is_empty) => Secret::new(""),
            None if exists && !prompt::is_interactive() => return Ok(None),
            file => prompt::secret_field(field, file, suffix)?,
        };
        Ok(Some((field.key, Secret::new(resolver::encode_secret(field.key, secret.expose())))))
    }
}

/// Returns the stored parameters. A switch between `ldap` and `ad` replaces those that still have the old preset's value.
fn kept_parameters(chosen: ResolverType, stored: &ResolverDetail) -> anyhow::Result<Parameters> {
    anyhow::ensure!(
        stored.kind == type_name(chosen.kind()),
        "cannot change the type of resolver {}",
        stored.name
    );
    let mut kept: Parameters =
        stored.parameters.iter().map(|(key, value)| (key.clone(), output::to_plain_text(value))).collect();
    let old = type_of(stored).unwrap_or(chosen).preset();
    let is_untouched = |key: &str| kept.get(key) == old.get(key);
    // If the user filter was edited, the type that it started from is unknown.
    if is_untouched("LDAPFILTER") && is_untouched("UIDTYPE") {
        let replaced: Parameters = chosen.preset().into_iter().filter(|(key, _)| is_untouched(key)).collect();
        kept.extend(replaced);
    }
    Ok(kept)
}

fn explain_missing_secret(kind: ResolverKind, error: anyhow::Error) -> anyhow::Error {
    let password = by_role(resolver::fields(kind), Role::Password).map(|field| field.key);
    match error.downcast_ref() {
        Some(ClientError::Api { parameter: Some(name), .. }) if password == Some(name.as_str()) => {
            error.context("the connection settings changed, so pass the secret again with --secret-file")
        }
        _ => error,
    }
}

/// Names the stored values that a repeated command keeps, although it would not set them for a new resolver.
/// `fresh` has the parameters that a new resolver would get, and `kept` those that this one gets.
fn note_kept(kind: ResolverKind, stored: &ResolverDetail, fresh: &Parameters, kept: &Parameters) {
    for (key, value) in kept {
        let default = by_key(resolver::fields(kind), key).map_or("", Field::default_value);
        let usual = fresh.get(key).map_or(default, String::as_str);
        if !value.eq_ignore_ascii_case(usual)
            && (!value.is_empty() || fresh.contains_key(key))
            && stored.parameters.contains_key(key)
        {
            let is_printable = value.chars().count() <= VALUE_CHARS_MAX && !value.contains('\n');
            let shown = if is_printable { format!("{key}={value}") } else { key.clone() };
            output::note(&format!("kept {shown}; to reset it, pass --unset {key}"));
        }
    }
}
