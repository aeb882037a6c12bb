//! Reads `linotp.ini`, `linotp.cfg`, `pi.cfg` and `edumfa.cfg`. The `.cfg` files are Python programs, but are never
//! executed: only assignments of string and boolean literals are read.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::Read as _;
use std::path::{Path, PathBuf};

use tessera_client::Secret;
use tessera_core::text::charset::decode_utf8_or_windows_1252;
use zeroize::Zeroizing;

use crate::error::MigrationError;

const FILE_BYTES_MAX: u64 = 1024 * 1024;

/// The settings that the old server keeps outside its database.
#[derive(Debug, Default)]
pub struct ServerConfig {
    directory: PathBuf,
    /// `None` stands for an expression that only Python can evaluate.
    values: BTreeMap<String, Option<Vec<Secret>>>,
}

/// Reads at most the first MiB, because the path that the operator gave may be a large database or dump file.
pub(crate) fn read_first_mib(path: &Path) -> Result<Zeroizing<Vec<u8>>, MigrationError> {
    let mut bytes = Zeroizing::new(Vec::new());
    File::open(path)
        .and_then(|file| file.take(FILE_BYTES_MAX).read_to_end(&mut bytes))
        .map_err(|error| MigrationError::Read(path.into(), error))?;
    Ok(bytes)
}

impl ServerConfig {
    /// Reads a configuration file and the `conf.d/*.cfg` files next to it.
    pub fn read(path: &Path) -> Result<Self, MigrationError> {
        let absolute = std::path::absolute(path).map_err(|error| MigrationError::Read(path.into(), error))?;
        let mut config = Self { directory: absolute.parent().unwrap_or(path).into(), ..Self::default() };
        let entries = fs::read_dir(config.directory.join("conf.d")).into_iter().flatten().flatten();
        let mut files: Vec<PathBuf> = entries.map(|entry| entry.path()).collect();
        files.retain(|file| file.extension().is_some_and(|extension| extension == "cfg"));
        files.sort();
        files.insert(0, path.into());
        for file in files {
            config.parse(&Zeroizing::new(decode_utf8_or_windows_1252(&read_first_mib(&file)?)));
        }
        Ok(config)
    }

    fn parse(&mut self, text: &str) {
        let mut rest = text.trim_start_matches('\u{feff}');
        while !rest.is_empty() {
            let (line, following) = rest.split_once('\n').unwrap_or((rest, ""));
            if let Some((name, value)) = line.split_once('=') {
                // Keys in `linotp.ini` contain lowercase letters; keys in Python configuration files do not.
                let values = if name.contains(char::is_lowercase) {
                    let value = value.trim().replace("%(here)s", &self.directory.to_string_lossy());
                    Some(vec![Secret::new(value.replace("%%", "%"))])
                } else if let Some(flag @ ("True" | "False")) = value.split('#').next().map(str::trim) {
                    Some(vec![flag.into()])
                } else {
                    rest.get(name.len() + 1..).and_then(python_strings)
                };
                self.values.insert(name.trim().replace("EDUMFA_", "PI_"), values);
            }
            rest = following;
        }
    }

    pub(crate) fn list(&self, name: &str) -> impl Iterator<Item = &str> + use<'_> {
        self.values.get(name).into_iter().flatten().flatten().map(Secret::expose)
    }

    pub(crate) fn value(&self, name: &str) -> Option<&str> {
        self.list(name).next()
    }

    /// Returns true if the value is computed, or if no configuration file was read.
    pub(crate) fn is_unknown(&self, name: &str) -> bool {
        self.values.is_empty() || self.values.get(name).is_some_and(Option::is_none)
    }

    /// Returns the first of these settings that exists, with LinOTP's `{ROOT_DIR}` filled in.
    fn location(&self, names: &[&str]) -> Option<String> {
        let value = names.iter().find_map(|name| self.value(name))?;
        Some(value.replace("{ROOT_DIR}", &self.root().to_string_lossy()))
    }

    pub(crate) fn root(&self) -> &Path {
        self.value("ROOT_DIR").map_or(&self.directory, Path::new)
    }

    pub(crate) fn database(&self) -> Option<String> {
        self.location(&["DATABASE_URI", "SQLALCHEMY_DATABASE_URI", "sqlalchemy.url"])
    }

    pub(crate) fn audit_database(&self) -> Option<String> {
        let url = self.location(&["AUDIT_DATABASE_URI", "PI_AUDIT_SQL_URI", "linotpAudit.sql.url"]);
        url.filter(|url| url.contains(':'))
    }

    pub(crate) fn audit_key(&self) -> Option<PathBuf> {
        let names = ["AUDIT_PUBLIC_KEY_FILE", "PI_AUDIT_KEY_PUBLIC", "linotpAudit.key.public"];
        self.location(&names).map(|path| self.root().join(path))
    }

    pub fn key_file(&self) -> Option<PathBuf> {
        let named = self.location(&["SECRET_FILE", "PI_ENCFILE", "linotpSecretFile"]);
        let default = || self.value("DATABASE_URI").map(|_| "encKey".to_owned());
        named.or_else(default).map(|path| self.root().join(path))
    }

    pub fn uses_hsm(&self) -> bool {
        let module =
            self.location(&["PI_HSM_MODULE", "ACTIVE_SECURITY_MODULE", "linotpActiveSecurityModule"]);
        module.is_some_and(|module| !module.contains("default"))
    }
}

/// Parses a string literal, or a list of them, at the start of `source`. Returns `None` for any other expression.
fn python_strings(source: &str) -> Option<Vec<Secret>> {
    let mut strings = Vec::new();
    let (mut in_list, mut is_raw, mut continues) = (false, false, false);
    let mut chars = source.chars().peekable();
    while let Some(character) = chars.next() {
        match character {
            '[' | '(' => in_list = true,
            ']' | ')' => in_list = false,
            '\n' if !in_list => break,
            '#' => while chars.next_if(|next| *next != '\n').is_some() {},
            'r' => is_raw = true,
            ',' => continues = false,
            'u' | 'b' | ' ' | '\t' | '\r' | '\n' => {}
            '"' | '\'' => {
                // Python concatenates adjacent string literals.
                let mut string: String = if continues { strings.pop()? } else { String::new() };
                loop {
                    match chars.next()? {
                        end if end == character => break,
                        '\\' if !is_raw => string.push(chars.next().filter(|next| "\\'\"".contains(*next))?),
                        other => string.push(other),
                    }
                }
                strings.push(string);
                (is_raw, continues) = (false, true);
            }
            _ => return None,
        }
    }
    Some(strings.into_iter().map(Secret::new).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_literal_assignments_are_read() {
        let mut config = ServerConfig { directory: "/etc/old".into(), ..ServerConfig::default() };
        config.parse(
            "\u{feff}EDUMFA_PEPPER = 'a#\\'b' \"c\" # comment\r\n# PI_PEPPER = 'old'\n\
             SUPERUSER_REALM = [\n 'one', # first\n \"two\"]\nPI_ENCFILE = '/etc/' + name\n\
             linotpSecretFile = %(here)s/encKey\nDATABASE_URI='sqlite:///{ROOT_DIR}/db'",
        );
        assert_eq!(config.value("PI_PEPPER"), Some("a#'bc"));
        assert_eq!(config.list("SUPERUSER_REALM").collect::<Vec<_>>(), ["one", "two"]);
        assert_eq!(config.key_file(), Some("/etc/old/encKey".into()));
        assert_eq!(config.database().unwrap(), "sqlite:////etc/old/db");
    }
}
