//! The parameters of an SQL resolver.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use percent_encoding::percent_decode_str;
use reqwest::Url;
use tessera_core::secret::SecretText;

use super::super::definition::{Definition, DefinitionError, file_path};
use super::dialect::Dialect;

/// The fields that every user must have.
pub(super) const USER_ID: &str = "userid";
pub(super) const USERNAME: &str = "username";
/// The field with the password's hash.
pub(super) const PASSWORD: &str = "password";
/// Fields that are never shown and never searched in.
pub(super) const SECRET_FIELDS: [&str; 3] = [PASSWORD, "salt", "cryptpass"];

/// How strictly TLS is required, weakest first.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Encryption {
    /// None.
    Off,
    /// If the server has it, with any certificate.
    Preferred,
    /// Always, with any certificate.
    Required,
    /// With a certificate of a trusted authority, for any name.
    Authority,
    /// With a certificate of a trusted authority for the server's name.
    Name,
}

/// The certificate authorities trusted in addition to the machine's.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Authorities {
    /// There are none.
    None,
    /// In PEM.
    Text(String),
    /// In a file on every node.
    File(PathBuf),
}

/// The database and the way to it.
#[derive(Clone, Debug)]
pub(super) struct Server {
    pub(super) dialect: Dialect,
    /// Its name or address; a path for a socket of this machine.
    pub(super) host: String,
    pub(super) port: u16,
    /// The database; for SQLite its file.
    pub(super) database: String,
    pub(super) user: String,
    pub(super) password: SecretText,
    pub(super) encryption: Encryption,
    pub(super) authorities: Authorities,
}

/// An SQL resolver's definition, read and checked. Its `Debug` form shows no password.
#[derive(Clone, Debug)]
pub(super) struct SqlConfig {
    /// Name of the resolver.
    pub(super) name: String,
    pub(super) server: Server,
    /// The table or view, perhaps with its schema.
    pub(super) table: String,
    /// LinOTP's field names and the columns they are taken from.
    pub(super) map: BTreeMap<String, String>,
    /// An SQL condition that all users meet; empty if everybody in the table counts.
    pub(super) condition: String,
    /// Users a search returns; 0 for no limit.
    pub(super) limit: i32,
}

impl SqlConfig {
    pub(super) fn read(definition: &Definition<'_>, root_dir: &Path) -> Result<Self, DefinitionError> {
        Ok(Self {
            name: definition.name().to_owned(),
            server: Server::read(definition, root_dir)?,
            table: definition.required("Table")?.to_owned(),
            map: map(definition.required("Map")?)?,
            condition: definition.text("Where").to_owned(),
            limit: definition.limit("Limit")?,
        })
    }
}

impl Server {
    fn read(definition: &Definition<'_>, root_dir: &Path) -> Result<Self, DefinitionError> {
        let url = match definition.text("Connect") {
            "" => Parts::default(),
            text => Parts::of_url(text)?,
        };
        let given = |from_url: &str, parameter| match from_url {
            "" => decoded(definition.text(parameter)),
            text => decoded(text),
        };
        let dialect = match url.driver.as_str() {
            "" => driver(definition.required("Driver")?)?,
            text => driver(text)?,
        };
        let host = given(&url.host, "Server");
        let (host, own_port) = split_port(&host);
        let port = given(&url.port, "Port");
        let port = match if port.is_empty() { own_port } else { &port } {
            "" => dialect.port(),
            text => text.parse().map_err(|_| {
                DefinitionError::invalid(
                    "Port",
                    format!("'{text}' is no port: a number up to 65535 is needed"),
                )
            })?,
        };
        let mut database = given(&url.database, "Database");
        if dialect == Dialect::Sqlite {
            if database.is_empty() {
                return Err(DefinitionError::Missing("Database"));
            }
            database = file_path(root_dir, &database).to_string_lossy().into_owned();
        }
        let server = Self {
            dialect,
            host: if host.is_empty() { "localhost" } else { host }.to_owned(),
            port,
            database,
            user: given(&url.user, "User"),
            password: SecretText::new(decoded(definition.secret("Password")?.expose())),
            encryption: Encryption::Preferred,
            authorities: match definition.text("CACERTIFICATE") {
                "" => Authorities::None,
                text => Authorities::Text(text.to_owned()),
            },
        };
        let options = format!("{}&{}", url.options, definition.text("conParams").trim_start_matches('?'));
        server.with_options(&options, root_dir)
    }

    /// Applies the known options of `conParams`; character sets and the like need no settings here.
    fn with_options(mut self, options: &str, root_dir: &Path) -> Result<Self, DefinitionError> {
        let mut encryption = None;
        for (name, value) in options.split('&').filter_map(|option| option.split_once('=')) {
            let value = decoded(value);
            match name.trim().to_ascii_lowercase().replace('_', "-").as_str() {
                "sslmode" | "ssl-mode" => encryption = Some(encryption_of(&value)?),
                "sslrootcert" | "ssl-ca" => self.authorities = Authorities::File(file_path(root_dir, &value)),
                "unix-socket" => self.host = value,
                other => {
                    tracing::debug!(option = other, "option of a database connection that is not needed");
                }
            }
        }
        self.encryption = encryption.unwrap_or(match self.authorities {
            Authorities::None => Encryption::Preferred,
            Authorities::Text(_) | Authorities::File(_) => Encryption::Name,
        });
        Ok(self)
    }

    /// The server for messages, without user and password.
    pub(super) fn address(&self) -> String {
        let Self { dialect, host, port, database, .. } = self;
        match dialect {
            Dialect::Sqlite => database.clone(),
            Dialect::Postgres | Dialect::MySql if host.starts_with('/') => {
                format!("{host}, database {database}")
            }
            Dialect::Postgres | Dialect::MySql => format!("{host}:{port}, database {database}"),
        }
    }
}

/// What a URL in `Connect` says; the rest comes from the other parameters.
#[derive(Debug, Default)]
struct Parts {
    driver: String,
    host: String,
    port: String,
    database: String,
    user: String,
    options: String,
}

impl Parts {
    fn of_url(text: &str) -> Result<Self, DefinitionError> {
        let url = Url::parse(text).map_err(|_| {
            let problem = "a URL such as postgresql://user@db.example/staff is needed";
            DefinitionError::invalid("Connect", problem)
        })?;
        if url.password().is_some() {
            // It would be stored and shown as it is.
            let problem = "the password belongs into the parameter Password, where it is kept secret";
            return Err(DefinitionError::invalid("Connect", problem));
        }
        Ok(Self {
            driver: url.scheme().to_owned(),
            host: url.host_str().unwrap_or_default().to_owned(),
            port: url.port().map(|port| port.to_string()).unwrap_or_default(),
            database: url.path().strip_prefix('/').unwrap_or_default().to_owned(),
            user: url.username().to_owned(),
            options: url.query().unwrap_or_default().to_owned(),
        })
    }
}

/// LinOTP expects special characters encoded as in a URL.
fn decoded(text: &str) -> String {
    percent_decode_str(text).decode_utf8().map_or_else(|_| text.to_owned(), std::borrow::Cow::into_owned)
}

/// Server and port, if they are in one text: `db.example:5433` or `[2001:db8::1]:5433`.
fn split_port(text: &str) -> (&str, &str) {
    match text.rsplit_once(':') {
        Some((host, port)) if !host.contains(':') || host.ends_with(']') => (host, port),
        Some(_) | None => (text, ""),
    }
}

/// The database behind a driver of SQLAlchemy, such as `mysql+mysqldb`.
fn driver(text: &str) -> Result<Dialect, DefinitionError> {
    let database = text.split(['+', ':']).next().unwrap_or_default().to_ascii_lowercase();
    match database.as_str() {
        "postgresql" | "postgres" if !text.contains("odbc") => Ok(Dialect::Postgres),
        "mysql" | "mariadb" if !text.contains("odbc") => Ok(Dialect::MySql),
        "sqlite" => Ok(Dialect::Sqlite),
        _ => {
            let problem = format!("'{text}' is not supported: postgresql, mysql or sqlite is needed");
            Err(DefinitionError::invalid("Driver", problem))
        }
    }
}

/// The words of PostgreSQL and of MySQL.
fn encryption_of(text: &str) -> Result<Encryption, DefinitionError> {
    Ok(match text.to_ascii_lowercase().replace('_', "-").as_str() {
        "disable" | "disabled" => Encryption::Off,
        "allow" | "prefer" | "preferred" => Encryption::Preferred,
        "require" | "required" => Encryption::Required,
        "verify-ca" => Encryption::Authority,
        "verify-full" | "verify-identity" => Encryption::Name,
        _ => {
            let problem =
                format!("sslmode={text}: disable, prefer, require, verify-ca or verify-full is needed");
            return Err(DefinitionError::invalid("conParams", problem));
        }
    })
}

fn map(text: &str) -> Result<BTreeMap<String, String>, DefinitionError> {
    let example = "a JSON object such as {\"userid\": \"id\", \"username\": \"login\"} is needed";
    let text = text.trim_matches(['\'', '"']);
    let mut map: BTreeMap<String, String> =
        serde_json::from_str(text).map_err(|_| DefinitionError::invalid("Map", example))?;
    map.retain(|field, column| !field.is_empty() && !column.trim().is_empty());
    for needed in [USER_ID, USERNAME] {
        if !map.contains_key(needed) {
            return Err(DefinitionError::invalid("Map", format!("the column of '{needed}' is missing")));
        }
    }
    Ok(map)
}
