//! `tessera resolver add`: build a resolver from flags and interactive prompts.

use std::collections::BTreeMap;
use std::path::PathBuf;

use anyhow::Context as _;
use clap::{Args, ValueEnum};
use serde_json::json;
use tessera_client::{Client, Secret};
use tessera_core::fields::{Field, Role, by_role, resolver};
use tessera_core::record::ResolverKind;

use crate::command::prompt::{self, value_or_prompt};
use crate::exit::UsageError;
use crate::output::{self, Format};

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

Use --set to pass any other parameter by its API name.

Existing SCIM and Entra ID resolvers keep the settings that you omit.";

/// The values of `--type`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum ResolverType {
    /// A passwd-format file on every node
    Passwd,
    /// An LDAP directory such as OpenLDAP
    Ldap,
    /// Active Directory
    Ad,
    /// A PostgreSQL, MySQL, MariaDB or SQLite table
    Sql,
    /// A SCIM 2.0 server
    Scim,
    /// Microsoft Entra ID
    Entra,
}

#[derive(Args, Debug)]
pub(crate) struct Add {
    /// Resolver name: at least four letters, digits, '_' or '-'
    name: Option<String>,
    /// Resolver type
    #[arg(long = "type", value_name = "TYPE")]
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
    /// Skip the connection test
    #[arg(long)]
    no_test: bool,
}

fn parse_key_value(text: &str) -> Result<(String, String), String> {
    let (name, value) = text.split_once('=').ok_or("expected NAME=VALUE")?;
    Ok((name.trim().to_owned(), value.to_owned()))
}

/// Resolver parameters by their API names.
type Parameters = BTreeMap<String, String>;

/// User attributes whose names are the same in all directory types.
const USER_ATTRIBUTES: [(&str, &str); 5] = [
    ("phone", "telephoneNumber"),
    ("mobile", "mobile"),
    ("email", "mail"),
    ("surname", "sn"),
    ("givenname", "givenName"),
];
/// The columns of a table created for LinOTP.
const COLUMNS: [(&str, &str); 8] = [
    ("userid", "id"),
    ("username", "username"),
    ("password", "password"),
    ("phone", "phone"),
    ("mobile", "mobile"),
    ("email", "email"),
    ("surname", "surname"),
    ("givenname", "givenname"),
];

impl Add {
    pub(super) async fn run(&self, client: &Client, format: Format) -> anyhow::Result<()> {
        let kind = self.kind()?;
        let name = value_or_prompt(self.name.clone(), "NAME", "Resolver name", "")?;
        let stored = client.resolver(&name).await?;
        let exists = stored.is_some();
        let stored = stored.iter().flat_map(|resolver| &resolver.parameters);
        let stored: Parameters =
            stored.map(|(key, value)| (key.clone(), value.as_str().unwrap_or_default().to_owned())).collect();
        let (type_name, kind, preset) = match kind {
            ResolverType::Passwd => ("passwdresolver", ResolverKind::Passwd, Parameters::new()),
            ResolverType::Ldap => {
                ("ldapresolver", ResolverKind::Ldap, self.ldap_preset("uid", "inetOrgPerson", "entryUUID"))
            }
            ResolverType::Ad => {
                ("ldapresolver", ResolverKind::Ldap, self.ldap_preset("sAMAccountName", "user", "objectGUID"))
            }
            // Set no limit, to match the LDAP presets, which do not truncate user lists.
            ResolverType::Sql => (
                "sqlresolver",
                ResolverKind::Sql,
                to_params(&[("Map", &self.mapping(&COLUMNS)), ("Limit", "0")]),
            ),
            ResolverType::Scim => (
                "scimresolver",
                ResolverKind::Scim,
                self.http_preset(ResolverKind::Scim, &[("USERNAME", "")], &stored),
            ),
            ResolverType::Entra if self.server.is_some() => {
                let problem =
                    "--server does not apply to Entra ID; use --set GRAPH_URL=URL and --set LOGIN_URL=URL";
                return Err(UsageError(problem.to_owned()).into());
            }
            ResolverType::Entra => (
                "entraresolver",
                ResolverKind::Entra,
                self.http_preset(ResolverKind::Entra, &resolver::ENTRA_GLOBAL_CLOUD, &stored),
            ),
        };
        let parameters = self.parameters(kind, preset)?;
        let secret = self.password(kind, &parameters, exists)?;
        let mut params: Vec<(&str, &str)> =
            parameters.iter().map(|(name, value)| (name.as_str(), value.as_str())).collect();
        if let Some((parameter, secret)) = &secret {
            params.push((*parameter, secret.expose()));
        }
        client.set_resolver(&name, type_name, exists.then_some(name.as_str()), &params).await?;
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
        ResolverType::from_str(&answer, true).map_err(|_| {
            UsageError(format!("unknown type '{answer}'; expected passwd, ldap, ad, sql, scim or entra"))
                .into()
        })
    }

    /// Returns settings that suit most directories, as suggested by LinOTP's admin UI.
    fn ldap_preset(&self, login: &str, object_class: &str, id: &str) -> Parameters {
        to_params(&[
            ("LOGINNAMEATTRIBUTE", login),
            ("LDAPSEARCHFILTER", &format!("({login}=*)(objectClass={object_class})")),
            ("LDAPFILTER", &format!("(&({login}=%s)(objectClass={object_class}))")),
            ("USERINFO", &self.mapping(&[USER_ATTRIBUTES.as_slice(), &[("username", login)]].concat())),
            ("UIDTYPE", id),
            ("TIMEOUT", "5"),
        ])
    }

    /// Keeps the stored settings that no flag replaces. Otherwise, renewing a secret would drop the group names that
    /// policies depend on.
    fn http_preset(&self, kind: ResolverKind, defaults: &[(&str, &str)], stored: &Parameters) -> Parameters {
        let mut preset = to_params(defaults);
        preset.extend(stored.clone());
        for field in resolver::fields(kind) {
            let has_flag = matches!(self.flag(field, false), Some((_, Some(_), _)))
                || (field.role == Some(Role::CaCertificate) && self.ca_certificate.is_some());
            if has_flag || field.is_secret() {
                preset.remove(field.key);
            }
        }
        let merge = |key: &str, changes: &[(String, String)]| {
            let mut mapping: Parameters =
                stored.get(key).and_then(|text| serde_json::from_str(text).ok()).unwrap_or_default();
            mapping.extend(changes.iter().cloned());
            mapping
        };
        let mut groups = merge("GROUP_NAMES", &self.group);
        groups.retain(|_, id| !id.is_empty());
        preset.insert("GROUP_NAMES".to_owned(), json!(groups).to_string());
        preset.insert("ATTRIBUTES".to_owned(), json!(merge("ATTRIBUTES", &self.map)).to_string());
        if self.check_passwords {
            preset.insert(resolver::CHECK_PASSWORDS.key.to_owned(), "True".to_owned());
        }
        preset
    }

    /// Returns a JSON object of `defaults`, overridden by `--map`.
    fn mapping(&self, defaults: &[(&str, &str)]) -> String {
        let mut mapping = to_params(defaults);
        mapping.extend(self.map.iter().cloned());
        json!(mapping).to_string()
    }

    /// Returns a field's flag name, the flag's value and the default answer for its prompt.
    fn flag(&self, field: &Field, is_sql: bool) -> Option<(&'static str, Option<&String>, &'static str)> {
        Some(match (field.role, field.key) {
            (Some(Role::Server), _) => {
                ("--server", self.server.as_ref(), if is_sql { "localhost" } else { "" })
            }
            (_, "TENANT") => ("--tenant", self.tenant.as_ref(), ""),
            (_, "CLIENT_ID") => ("--account", self.account.as_ref(), ""),
            (Some(Role::Account), _) => ("--account", self.account.as_ref(), prompt::EMPTY_FIELD_ANSWER),
            (_, "fileName") => ("--file", self.file.as_ref(), ""),
            (_, "LDAPBASE") => ("--base", self.base.as_ref(), ""),
            (_, "Driver") => ("--driver", self.driver.as_ref(), "postgresql"),
            (_, "Database") => ("--database", self.database.as_ref(), ""),
            (_, "Table") => ("--table", self.table.as_ref(), "users"),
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
                (Some((_, Some(given), _)), ..) => given.clone(),
                // A full connection URL makes the individual settings unnecessary.
                (Some(_), ..) if all.contains_key("Connect") && field.key != "Table" => String::new(),
                (Some((flag, None, suggestion)), ..) => prompt::prompt_field(field, flag, suggestion)?,
                (None, Some(path), _) if field.role == Some(Role::CaCertificate) => prompt::read_text(path)?,
                (None, _, Some(path)) if field.key == "content" && self.in_cluster => {
                    prompt::read_text(path)?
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
        Ok(Some((field.key, secret)))
    }
}

fn to_params(pairs: &[(&str, &str)]) -> Parameters {
    pairs.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect()
}
