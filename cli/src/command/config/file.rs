//! `tessera config export` and `apply`. The server speaks JSON; TOML and references to secrets are handled here.

use std::fs::File;
use std::io::{Read, Write as _};
use std::path::{Path, PathBuf};

use anyhow::{Context as _, anyhow, bail, ensure};
use clap::Args;
use serde_json::{Map, Value};
use tessera_client::Client;
use tessera_core::decide::system::policy::SIGN_IN_WARNING;
use tessera_core::text::charset::decode_text;
use tessera_core::user::user_input::trim_secret_line;

use super::changes::{ChangeFlags, print_report};
use crate::command::prompt;
use crate::input;
use crate::output::{self, Format};

/// Twice the server's limit, to allow for UTF-16.
const FILE_BYTES_MAX: usize = 4 * 1024 * 1024;

const HEADER: &str = r#"# Tessera configuration. Apply it with `tessera config apply FILE`.
#
# "********" keeps the secret that the cluster has. To set a secret, replace the value
# with { from_file = "PATH" } or { from_env = "NAME" }.
"#;

pub(super) async fn export(client: &Client, format: Format) -> anyhow::Result<()> {
    let mut document = client.export_config().await?;
    if matches!(format, Format::Json) {
        return output::json(&document);
    }
    // A provider's settings may contain what TOML lacks, such as null. They then become a JSON string.
    for field in members(&mut document).flat_map(members).flat_map(members) {
        if !fits_toml(field) {
            *field = field.to_string().into();
        }
    }
    let text = toml::to_string(&document).context("failed to convert the configuration to TOML")?;
    // A full disk must be an error, because pruning with a truncated file would delete items.
    let mut stdout = std::io::stdout().lock();
    write!(stdout, "{HEADER}\n{text}")
        .and_then(|()| stdout.flush())
        .context("failed to write the configuration")
}

fn members(value: &mut Value) -> impl Iterator<Item = &mut Value> {
    value.as_object_mut().into_iter().flat_map(Map::values_mut)
}

fn fits_toml(value: &Value) -> bool {
    match value {
        Value::Null => false,
        Value::Bool(_) | Value::String(_) => true,
        Value::Number(number) => number.is_i64() || number.is_f64(),
        Value::Array(elements) => elements.iter().all(fits_toml),
        // Stored data must never turn into a reference, which would read a file of whoever applies the export.
        Value::Object(members) => {
            members.iter().all(|(name, member)| !is_reference_key(name) && fits_toml(member))
        }
    }
}

fn is_reference_key(name: &str) -> bool {
    matches!(name, "from_file" | "from_env")
}

#[derive(Args, Debug)]
pub(crate) struct Apply {
    /// TOML file as from `tessera config export`; `-` reads standard input
    file: PathBuf,
    /// Also remove the items that the file lacks
    ///
    /// This applies to all sections, and resets settings to the values of a new cluster. An empty file is rejected.
    ///
    /// Pruning keeps the admin realm, `site_name`, the choice of default realm and providers, and imported resolvers,
    /// whose users could not be restored. It also keeps roles, unless the file contains a role's policy, as an export
    /// does.
    #[arg(long)]
    prune: bool,
    #[command(flatten)]
    flags: ChangeFlags,
}

impl Apply {
    pub(super) async fn run(self, client: &Client, format: Format) -> anyhow::Result<()> {
        let text =
            if self.file == Path::new("-") { read_text(std::io::stdin()) } else { read_file(&self.file) };
        let document = text.and_then(|text| parse(&text, self.file.parent().unwrap_or(Path::new(""))));
        let document = document.with_context(|| format!("failed to read {}", self.file.display()))?;
        let mut preview = self.flags.options();
        if prompt::is_interactive() && !preview.dry_run && !preview.enforce {
            preview.dry_run = true;
            let report = client.apply_config(&document, self.prune, preview).await?;
            if report.warnings.iter().any(|warning| warning == SIGN_IN_WARNING) {
                output::server_warning(SIGN_IN_WARNING);
                ensure!(prompt::ask_yes_no("Continue?")?, "cancelled; nothing was changed");
            }
        }
        print_report(format, &client.apply_config(&document, self.prune, self.flags.options()).await?)
    }
}

fn read_file(path: &Path) -> anyhow::Result<String> {
    read_text(File::open(path)?)
}

fn read_text(source: impl Read) -> anyhow::Result<String> {
    let bytes = input::read_from(source, FILE_BYTES_MAX)?;
    let text = decode_text(bytes, "").map_err(|_| anyhow!("the file is neither UTF-8 nor UTF-16"))?;
    // A checkout on Windows must give the same multi-line values as one on Linux.
    Ok(text.replace("\r\n", "\n"))
}

struct References<'a> {
    directory: &'a Path,
    /// The total size of the values read so far.
    bytes: usize,
}

/// Converts a file to JSON. Relative references start at `directory`.
fn parse(text: &str, directory: &Path) -> anyhow::Result<Value> {
    // The error's `Display` quotes the line, which may contain a secret.
    let sections: toml::Table = toml::from_str(text).map_err(|error| {
        let offset = error.span().map_or(0, |span| span.start);
        let line = 1 + text.bytes().take(offset).filter(|byte| *byte == b'\n').count();
        anyhow!("line {line}: {}", error.message())
    })?;
    let mut references = References { directory, bytes: 0 };
    let convert = |(section, items): (String, toml::Value)| {
        let toml::Value::Table(items) = items else {
            bail!("{section}: expected a section such as [settings]")
        };
        table_to_json(items, &section, &mut references).map(|items| (section, items))
    };
    sections.into_iter().map(convert).collect()
}

fn table_to_json(table: toml::Table, path: &str, references: &mut References<'_>) -> anyhow::Result<Value> {
    let convert =
        |(name, value)| to_json(value, &format!("{path}.{name}"), references).map(|value| (name, value));
    table.into_iter().map(convert).collect()
}

fn to_json(value: toml::Value, path: &str, references: &mut References<'_>) -> anyhow::Result<Value> {
    Ok(match value {
        toml::Value::String(text) => text.into(),
        toml::Value::Integer(number) => number.into(),
        toml::Value::Float(number) if number.is_finite() => number.into(),
        toml::Value::Float(_) => bail!("{path}: expected a finite number"),
        toml::Value::Boolean(flag) => flag.into(),
        toml::Value::Datetime(time) => time.to_string().into(),
        toml::Value::Array(elements) => elements
            .into_iter()
            .map(|element| to_json(element, path, references))
            .collect::<Result<_, _>>()?,
        toml::Value::Table(table) if table.keys().any(|name| is_reference_key(name)) => {
            resolve(&table, references).with_context(|| path.to_owned())?.into()
        }
        toml::Value::Table(table) => table_to_json(table, path, references)?,
    })
}

fn resolve(reference: &toml::Table, references: &mut References<'_>) -> anyhow::Result<String> {
    let source = |key| reference.get(key).and_then(toml::Value::as_str).filter(|_| reference.len() == 1);
    let (name, text) = if let Some(file) = source("from_file") {
        let path = references.directory.join(file);
        (file, read_file(&path).with_context(|| format!("failed to read {}", path.display()))?)
    } else if let Some(variable) = source("from_env") {
        // `VarError` would print the value.
        (
            variable,
            std::env::var(variable)
                .map_err(|_| anyhow!("environment variable {variable} is not set, or is not UTF-8"))?,
        )
    } else {
        bail!(r#"expected {{ from_file = "PATH" }} or {{ from_env = "NAME" }}"#);
    };
    let value = trim_secret_line(&text);
    // CI systems pass a secret that does not exist as an empty string.
    ensure!(!value.is_empty(), "{name} is empty");
    // Trimming would change secrets that are in use. A multi-line value is a document, where whitespace is harmless.
    if value.trim() != value && !value.trim().contains('\n') {
        output::note(&format!(
            "warning: {name} starts or ends with whitespace, which is kept as part of the value; \
             --secret-file would remove it from a RADIUS secret"
        ));
    }
    references.bytes += value.len();
    ensure!(references.bytes <= FILE_BYTES_MAX, "the referenced values are larger than 4 MiB in total");
    Ok(value.to_owned())
}
