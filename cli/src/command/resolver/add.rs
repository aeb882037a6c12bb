//! `tessera resolver add`: build a resolver from flags and interactive prompts.

use std::collections::BTreeMap;
use std::path::PathBuf;

use anyhow::Context as _;
use clap::{Args, ValueEnum};
use serde_json::json;
use tessera_client::{Client, Secret};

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

Use --set for any other parameter, by its API name.";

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
    /// passwd: store the file's contents in the cluster, so that all nodes share them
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
    #[arg(long, value_name = "FIELD=NAME", value_parser = pair)]
    map: Vec<(String, String)>,
    /// Additional parameter by its API name, such as `SIZELIMIT=1000`; may be repeated
    #[arg(long, value_name = "NAME=VALUE", value_parser = pair)]
    set: Vec<(String, String)>,
    /// Skip the connection test
    #[arg(long)]
    no_test: bool,
}

fn pair(text: &str) -> Result<(String, String), String> {
    let (name, value) = text.split_once('=').ok_or("expected NAME=VALUE")?;
    Ok((name.trim().to_owned(), value.to_owned()))
}

/// Resolver parameters by their API names.
type Parameters = BTreeMap<String, String>;

/// Defaults that suit most directories, as suggested by LinOTP's admin UI.
const LDAP: [(&str, &str); 7] = [
    ("LOGINNAMEATTRIBUTE", "uid"),
    ("LDAPSEARCHFILTER", "(uid=*)(objectClass=inetOrgPerson)"),
    ("LDAPFILTER", "(&(uid=%s)(objectClass=inetOrgPerson))"),
    ("UIDTYPE", "entryUUID"),
    ("TIMEOUT", "5"),
    ("SIZELIMIT", "500"),
    ("EnforceTLS", "True"),
];
const ACTIVE_DIRECTORY: [(&str, &str); 7] = [
    ("LOGINNAMEATTRIBUTE", "sAMAccountName"),
    ("LDAPSEARCHFILTER", "(sAMAccountName=*)(objectClass=user)"),
    ("LDAPFILTER", "(&(sAMAccountName=%s)(objectClass=user))"),
    ("UIDTYPE", "objectGUID"),
    ("TIMEOUT", "5"),
    ("SIZELIMIT", "500"),
    ("EnforceTLS", "True"),
];
/// Personal attributes, which have the same names in all directories.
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
        let (type_name, parameters, secret) = match kind {
            ResolverType::Passwd => ("passwdresolver", self.passwd()?, None),
            ResolverType::Ldap | ResolverType::Ad => {
                let parameters = self.ldap(kind)?;
                let secret = self.secret(&parameters, "BINDDN", exists)?;
                ("ldapresolver", parameters, secret.map(|secret| ("BINDPW", secret)))
            }
            ResolverType::Sql => {
                let parameters = self.sql()?;
                let secret = self.secret(&parameters, "User", exists)?;
                ("sqlresolver", parameters, secret.map(|secret| ("Password", secret)))
            }
        };
        let mut sent: Vec<(&str, &str)> =
            parameters.iter().map(|(name, value)| (name.as_str(), value.as_str())).collect();
        if let Some((parameter, secret)) = &secret {
            sent.push((*parameter, secret.expose()));
        }
        client.set_resolver(&name, type_name, exists.then_some(name.as_str()), &sent).await?;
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
        match self.kind {
            Some(kind) => Ok(kind),
            None => {
                let answer = value_or_prompt(None, "--type", "Type (passwd, ldap, ad, sql)", "ldap")?;
                ResolverType::from_str(&answer, true).map_err(|_| {
                    UsageError(format!("unknown type '{answer}'; expected passwd, ldap, ad or sql")).into()
                })
            }
        }
    }

    fn passwd(&self) -> anyhow::Result<Parameters> {
        let file = value_or_prompt(self.file.clone(), "--file", "Path of the file on every node", "")?;
        let mut all = Parameters::new();
        if self.in_cluster {
            let text = std::fs::read_to_string(&file).with_context(|| format!("cannot read {file}"))?;
            all.insert("content".to_owned(), text);
        }
        all.insert("fileName".to_owned(), file);
        Ok(self.with_set(all))
    }

    fn ldap(&self, kind: ResolverType) -> anyhow::Result<Parameters> {
        let (preset, login) = match kind {
            ResolverType::Ad => (ACTIVE_DIRECTORY, "sAMAccountName"),
            ResolverType::Passwd | ResolverType::Ldap | ResolverType::Sql => (LDAP, "uid"),
        };
        let mut all = owned(&preset);
        let question = "Server URLs, such as ldaps://dc1.example,ldaps://dc2.example";
        all.insert("LDAPURI".to_owned(), value_or_prompt(self.server.clone(), "--server", question, "")?);
        let question = "Base DN, such as ou=people,dc=example";
        all.insert("LDAPBASE".to_owned(), value_or_prompt(self.base.clone(), "--base", question, "")?);
        let question = "Bind DN (- for anonymous)";
        let account = value_or_prompt(self.account.clone(), "--account", question, "-")?;
        all.insert("BINDDN".to_owned(), if account == "-" { String::new() } else { account });
        let mut map = owned(&USER_ATTRIBUTES);
        map.insert("username".to_owned(), login.to_owned());
        map.extend(self.map.iter().cloned());
        all.insert("USERINFO".to_owned(), serde_json::to_string(&map)?);
        self.with_certificate(all)
    }

    fn sql(&self) -> anyhow::Result<Parameters> {
        let set = |name: &str| self.set.iter().find(|(set, _)| set == name).map(|(_, value)| value.clone());
        // A full connection URL makes the individual settings unnecessary.
        let has_url = set("Connect").is_some();
        let mut all = Parameters::new();
        let mut take =
            |given: &Option<String>, parameter: &str, flag: &str, question: &str, suggestion: &str| {
                let value = match given.clone().or_else(|| set(parameter)) {
                    None if has_url && parameter != "Table" => String::new(),
                    given => value_or_prompt(given, flag, question, suggestion)?,
                };
                all.insert(parameter.to_owned(), value.clone());
                anyhow::Ok(value)
            };
        let question = "Database driver (postgresql, mysql, sqlite)";
        let driver = take(&self.driver, "Driver", "--driver", question, "postgresql")?;
        take(&self.database, "Database", "--database", "Database name, or file path for SQLite", "")?;
        if !driver.starts_with("sqlite") {
            take(&self.server, "Server", "--server", "Database server", "localhost")?;
            take(&self.account, "User", "--account", "Database user", "")?;
        }
        take(&self.table, "Table", "--table", "Table or view", "users")?;
        let mut map = owned(&COLUMNS);
        map.extend(self.map.iter().cloned());
        all.insert("Map".to_owned(), serde_json::to_string(&map)?);
        // Do not truncate user lists, as with LDAP resolvers.
        all.insert("Limit".to_owned(), "0".to_owned());
        self.with_certificate(all)
    }

    fn with_certificate(&self, mut parameters: Parameters) -> anyhow::Result<Parameters> {
        if let Some(path) = &self.ca_certificate {
            let pem =
                std::fs::read_to_string(path).with_context(|| format!("cannot read {}", path.display()))?;
            parameters.insert("CACERTIFICATE".to_owned(), pem);
        }
        Ok(self.with_set(parameters))
    }

    fn with_set(&self, mut parameters: Parameters) -> Parameters {
        parameters.extend(self.set.iter().cloned());
        parameters
    }

    /// Reads the account password. With `None`, the server keeps an existing resolver's password.
    fn secret(&self, parameters: &Parameters, account: &str, exists: bool) -> anyhow::Result<Option<Secret>> {
        match self.secret_file.as_deref() {
            Some(path) => prompt::secret_from(path).map(Some),
            None if parameters.get(account).is_none_or(String::is_empty) => Ok(Some(Secret::new(""))),
            None if prompt::is_interactive() => {
                let note = if exists { " (empty keeps the current one)" } else { "" };
                prompt::ask_secret(&format!("Account password{note}")).map(Some)
            }
            None if exists => Ok(None),
            None => {
                Err(UsageError("--secret-file is missing: the account needs a password".to_owned()).into())
            }
        }
    }
}

fn owned(pairs: &[(&str, &str)]) -> Parameters {
    pairs.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect()
}
