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
      --base dc=example --account '' --ca-certificate ca.pem
  tessera resolver add portal --type sql --driver postgresql \\
      --server db.example --database portal --account otp \\
      --table users --map email=mail
  tessera resolver add files --type passwd --file /etc/tessera/users
  tessera resolver add files --type passwd --file users --in-cluster

Use --set to pass any other parameter by its API name.";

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
    /// LDAP: server URLs in order of preference, separated by commas; SQL: database host
    #[arg(long, value_name = "SERVER")]
    server: Option<String>,
    /// LDAP: base DN for user searches
    #[arg(long, value_name = "DN")]
    base: Option<String>,
    /// LDAP bind DN or database user; empty for none
    #[arg(long, value_name = "ACCOUNT")]
    account: Option<String>,
    /// File containing the account password; `-` reads it from standard input [default: prompt]
    #[arg(long, value_name = "FILE")]
    secret_file: Option<String>,
    /// PEM file with CA certificates; replaces each node's trust store for LDAP, and extends it for SQL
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
    /// Map a user field to an attribute or column, such as `email=mail`; may be repeated
    #[arg(long, value_name = "FIELD=NAME", value_parser = parse_key_value)]
    map: Vec<(String, String)>,
    /// Additional parameter by its API name, such as `SIZELIMIT=1000`; may be repeated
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
        let exists = client.resolver(&name).await?.is_some();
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
        };
        let parameters = self.parameters(kind, preset)?;
        let secret = self.password(resolver::fields(kind), &parameters, exists)?;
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
        let answer = value_or_prompt(None, "--type", "Type (passwd, ldap, ad, sql)", "ldap")?;
        ResolverType::from_str(&answer, true).map_err(|_| {
            UsageError(format!("unknown type '{answer}'; expected passwd, ldap, ad or sql")).into()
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
        fields: &'static [Field],
        parameters: &Parameters,
        exists: bool,
    ) -> anyhow::Result<Option<(&'static str, Secret)>> {
        let Some(field) = by_role(fields, Role::Password) else { return Ok(None) };
        let account = by_role(fields, Role::Account).and_then(|account| parameters.get(account.key));
        let suffix = if exists { " (leave blank to keep it)" } else { "" };
        let secret = match self.secret_file.as_deref() {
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
