//! The `[key_wrap]` section. Unlike the other sections, it is read again when the key file changes, so that a running
//! node can be converted.

use std::path::{Path, PathBuf};
use std::time::Duration;

use toml::{Table, Value};

use super::values::{FromValue, Reader};
use super::{ConfigError, NodeConfig, read_text};
use crate::keys::key_wrap::{Backend, CommandLine, KeyWrap, Pkcs11Key};

const SECTION: &str = "key_wrap.";
const PKCS11_KEYS: [&str; 5] =
    ["pkcs11_module", "pkcs11_token", "pkcs11_key", "pkcs11_pin_file", "pkcs11_state_dir"];
const DEFAULT_TIMEOUT_SECONDS: u64 = 30;

/// A configuration file and the environment variables that override its `[key_wrap]` section.
#[derive(Clone, Debug)]
pub struct KeyWrapSource {
    path: PathBuf,
    environment: Vec<(String, String)>,
}

impl KeyWrapSource {
    pub fn new(path: &Path, environment: impl IntoIterator<Item = (String, String)>) -> Self {
        let environment = environment.into_iter().filter(|(name, _)| name.starts_with("TESSERA_KEY_WRAP_"));
        Self { path: path.to_owned(), environment: environment.collect() }
    }

    /// Reads only `[key_wrap]`, so the file need not have any other section.
    pub fn load(&self) -> Result<Option<KeyWrap>, ConfigError> {
        let text = read_text(&self.path)?;
        let mut reader = Reader::new(&text, self.path.parent().unwrap_or(Path::new(".")), &self.environment);
        let wrap = read(&mut reader);
        let mut problems = reader.finish();
        // Syntax errors have no key.
        problems.retain(|problem| problem.key.is_empty() || problem.key.starts_with(SECTION));
        if problems.is_empty() {
            Ok(wrap)
        } else {
            Err(ConfigError::Problems { path: self.path.clone(), problems })
        }
    }
}

impl NodeConfig {
    /// Returns the settings for the server, which must remember a rejected PIN across restarts.
    pub(crate) fn unattended_key_wrap(&self) -> Option<KeyWrap> {
        self.key_wrap.clone().map(|wrap| wrap.with_default_state_dir(&self.node.data_dir))
    }

    /// Like [`Self::unattended_key_wrap`], with the current content of the configuration file.
    pub(crate) fn reload_key_wrap(&self) -> Result<Option<KeyWrap>, ConfigError> {
        let Some(source) = &self.key_wrap_source else { return Ok(self.unattended_key_wrap()) };
        Ok(source.load()?.map(|wrap| wrap.with_default_state_dir(&self.node.data_dir)))
    }
}

pub(super) fn read(reader: &mut Reader<'_>) -> Option<KeyWrap> {
    let is_given = |key: &str| reader.is_given(&format!("{SECTION}{key}"));
    let has_token = PKCS11_KEYS.into_iter().any(is_given);
    let has_unwrap_command = is_given("unwrap_command");
    if !(has_token || has_unwrap_command || is_given("wrap_command") || is_given("timeout_seconds")) {
        return None;
    }
    let seconds = reader.take_in_range("key_wrap.timeout_seconds", 1..=240);
    let token = has_token.then(|| read_pkcs11(reader));
    let wrap = read_command(reader, "key_wrap.wrap_command");
    let backend = match (token, wrap, read_command(reader, "key_wrap.unwrap_command")) {
        (Some(token), None, None) => Backend::Pkcs11(token),
        (None, wrap, Some(unwrap)) => Backend::Command { wrap, unwrap },
        (Some(_), ..) => {
            reader.reject(
                "key_wrap.pkcs11_module",
                "conflicts with key_wrap.wrap_command and key_wrap.unwrap_command",
            );
            return None;
        }
        (None, _, None) => {
            if !has_unwrap_command {
                reader.reject("key_wrap.unwrap_command", "is missing: set it or key_wrap.pkcs11_module");
            }
            return None;
        }
    };
    Some(KeyWrap { backend, timeout: Duration::from_secs(seconds.unwrap_or(DEFAULT_TIMEOUT_SECONDS)) })
}

fn read_pkcs11(reader: &mut Reader<'_>) -> Pkcs11Key {
    // The helper process has another working directory, and the loader would search for a bare file name.
    let absolute = |path: PathBuf| std::path::absolute(&path).unwrap_or(path);
    Pkcs11Key {
        module: absolute(reader.require_path("key_wrap.pkcs11_module")),
        token_label: reader.require("key_wrap.pkcs11_token").unwrap_or_default(),
        key_label: reader.require("key_wrap.pkcs11_key").unwrap_or_default(),
        pin_file: absolute(reader.require_path("key_wrap.pkcs11_pin_file")),
        state_dir: reader.take_path("key_wrap.pkcs11_state_dir").map(absolute),
    }
}

fn read_command(reader: &mut Reader<'_>, key: &str) -> Option<CommandLine> {
    let words = reader.take_toml(key, String::EXPECTED_LIST, |value| Vec::<String>::from_toml(&value));
    let mut words = words?.into_iter();
    let Some(program) = words.next().filter(|program| Path::new(program).is_absolute()) else {
        reader.reject(key, "expected a program's absolute path, followed by its arguments");
        return None;
    };
    Some(CommandLine { program, arguments: words.collect() })
}

/// Formats the settings as a section of a configuration file.
#[must_use]
pub fn key_wrap_section(wrap: &KeyWrap) -> String {
    let path = |path: &Path| Value::from(path.to_string_lossy().into_owned());
    let command = |line: &CommandLine| {
        Value::from(std::iter::once(&line.program).chain(&line.arguments).cloned().collect::<Vec<_>>())
    };
    let values = match &wrap.backend {
        Backend::Pkcs11(key) => vec![
            ("pkcs11_module", Some(path(&key.module))),
            ("pkcs11_token", Some(key.token_label.as_str().into())),
            ("pkcs11_key", Some(key.key_label.as_str().into())),
            ("pkcs11_pin_file", Some(path(&key.pin_file))),
            ("pkcs11_state_dir", key.state_dir.as_deref().map(path)),
        ],
        Backend::Command { wrap, unwrap } => {
            vec![("wrap_command", wrap.as_ref().map(command)), ("unwrap_command", Some(command(unwrap)))]
        }
    };
    let table: Table = values.into_iter().filter_map(|(key, value)| Some((key.to_owned(), value?))).collect();
    format!("\n[key_wrap]\n{table}timeout_seconds = {}\n", wrap.timeout.as_secs())
}
