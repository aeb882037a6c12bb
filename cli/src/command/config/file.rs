//! `tessera config export` and `apply`. The server speaks JSON; TOML and references to secrets are handled here.

use std::fs::File;
use std::io::{Read, Write as _};

use anyhow::{anyhow, bail, ensure};
use serde_json::Number;
use tessera_client::{ApplyConfig, ExportConfig};
use tessera_core::decide::system::policy::SIGN_IN_WARNING;
use tessera_core::text::charset::decode_text;
use tessera_core::user::user_input::trim_secret_line;
use toml::de::{DeTable, DeValue};
use toml_writer::ToTomlKey as _;

use super::history::print_report;
use crate::command::prelude::*;
use crate::command::prompt;
use crate::input;

/// Twice the server's limit, to allow for UTF-16.
const FILE_BYTES_MAX: usize = 4 * 1024 * 1024;

/// The parser limits brackets and dotted keys separately, which allows thousands of levels.
const DEPTH_MAX: usize = 64;

const HEADER: &str = r#"# Tessera configuration. Apply it with `tessera config apply FILE`.
#
# "********" keeps the secret that the cluster has. To set a secret, replace the value
# with { from_file = "PATH" } or { from_env = "NAME" }.
"#;

pub(super) async fn export(client: &Client, format: Format) -> anyhow::Result<()> {
    if matches!(format, Format::Json) {
        return output::json(&client.run(&ExportConfig { short: false }).await?);
    }
    let text = to_toml(&client.run(&ExportConfig { short: true }).await?)
        .context("failed to convert the configuration to TOML")?;
    // A full disk must be an error, because pruning with a truncated file would delete items.
    let mut stdout = std::io::stdout().lock();
    write!(stdout, "{HEADER}{text}")
        .and_then(|()| stdout.flush())
        .context("failed to write the configuration")
}

/// Gives each item one table, and each field one line. `toml::to_string` would spend a table on every group and holder.
fn to_toml(document: &Value) -> anyhow::Result<String> {
    let mut text = String::new();
    for (section, items) in members(document) {
        let (tables, values): (Vec<_>, Vec<_>) = members(items).partition(|(_, item)| item.is_object());
        if !values.is_empty() {
            text += &toml_table(&section.to_toml_key(), values)?;
        }
        for (name, fields) in tables {
            text += &toml_table(
                &format!("{}.{}", section.to_toml_key(), name.to_toml_key()),
                members(fields).collect(),
            )?;
        }
    }
    Ok(text)
}

fn toml_table(path: &str, mut fields: Vec<(&String, &Value)>) -> anyhow::Result<String> {
    fields.sort_by_key(|(name, _)| *name != "type");
    let mut text = format!("\n[{path}]\n");
    for (name, value) in fields {
        // A provider's settings may contain what TOML lacks, such as null. They then become a JSON string.
        let value = if fits_toml(value) { toml::Value::try_from(value)? } else { value.to_string().into() };
        text += &format!("{} = {value}\n", name.to_toml_key());
    }
    Ok(text)
}

fn members(value: &Value) -> impl Iterator<Item = (&String, &Value)> {
    value.as_object().into_iter().flatten()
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
    #[command(flatten)]
    request: ApplyConfig,
}

impl Apply {
    pub(super) async fn run(self, client: &Client, format: Format) -> anyhow::Result<()> {
        let text =
            if self.file == Path::new("-") { read_text(std::io::stdin()) } else { read_file(&self.file) };
        let document = text.and_then(|text| parse(&text, self.file.parent().unwrap_or(Path::new(""))));
        let document = document.with_context(|| format!("failed to read {}", self.file.display()))?;
        let mut preview = self.request.clone();
        if prompt::is_interactive() && !preview.options.dry_run && !preview.options.enforce {
            preview.options.dry_run = true;
            let report = client.run_with_file(&preview, &document).await?;
            if report.warnings.iter().any(|warning| warning == SIGN_IN_WARNING) {
                output::server_warning(SIGN_IN_WARNING);
                prompt::confirm("Continue?")?;
            }
        }
        print_report(format, &client.run_with_file(&self.request, &document).await?)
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
    let sections = DeTable::parse(text).map_err(|error| {
        let offset = error.span().map_or(0, |span| span.start);
        let line = 1 + text.bytes().take(offset).filter(|byte| *byte == b'\n').count();
        anyhow!("line {line}: {}", error.message())
    })?;
    // Dropping a deep tree would overflow the stack, and the command ends soon.
    let sections = std::mem::ManuallyDrop::new(sections);
    let mut references = References { directory, bytes: 0 };
    let sections = sections.get_ref().iter().map(|(section, items)| {
        let items = items.get_ref().as_table();
        let items = items.with_context(|| format!("{section}: expected a section such as [settings]"))?;
        Ok((section.to_string(), table_to_json(items, section.get_ref(), &mut references)?))
    });
    sections.collect()
}

fn table_to_json(table: &DeTable<'_>, path: &str, references: &mut References<'_>) -> anyhow::Result<Value> {
    let members = table.iter().map(|(name, value)| {
        Ok((name.to_string(), to_json(value.get_ref(), &format!("{path}.{name}"), references)?))
    });
    members.collect()
}

fn to_json(value: &DeValue<'_>, path: &str, references: &mut References<'_>) -> anyhow::Result<Value> {
    ensure!(path.matches('.').count() < DEPTH_MAX, "{path}: nested more than {DEPTH_MAX} levels deep");
    Ok(match value {
        DeValue::String(text) => text.as_ref().into(),
        DeValue::Integer(number) => {
            i64::from_str_radix(number.as_str(), number.radix()).with_context(|| path.to_owned())?.into()
        }
        DeValue::Float(number) => {
            let number = number.as_str().parse().ok().and_then(Number::from_f64);
            number.with_context(|| format!("{path}: expected a finite number"))?.into()
        }
        DeValue::Boolean(flag) => (*flag).into(),
        DeValue::Datetime(time) => time.to_string().into(),
        DeValue::Array(elements) => elements
            .iter()
            .map(|element| to_json(element.get_ref(), path, references))
            .collect::<Result<_, _>>()?,
        DeValue::Table(table) if table.keys().any(|name| is_reference_key(name.get_ref())) => {
            resolve(table, references).with_context(|| path.to_owned())?.into()
        }
        DeValue::Table(table) => table_to_json(table, path, references)?,
    })
}

fn resolve(reference: &DeTable<'_>, references: &mut References<'_>) -> anyhow::Result<String> {
    let source = |key: &str| reference.get(key)?.get_ref().as_str().filter(|_| reference.len() == 1);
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

#[cfg(test)]
mod tests {
    use super::*;

    fn setting(value: &str) -> anyhow::Result<Value> {
        parse(&format!("[settings]\nx = {value}"), Path::new("")).map(|file| file["settings"]["x"].clone())
    }

    #[test]
    fn values_keep_their_meaning() {
        let values =
            setting(r#"[-1_000, +7, 0xff, 1_0.5e1, true, 1979-05-27, "a\tb", { a.b = 'c' }]"#).unwrap();
        assert_eq!(values.to_string(), r#"[-1000,7,255,105.0,true,"1979-05-27","a\tb",{"a":{"b":"c"}}]"#);
        for number in ["nan", "-inf", "1e999", "9223372036854775808"] {
            assert!(setting(number).is_err(), "{number}");
        }
    }

    #[test]
    fn an_export_has_one_line_for_each_field_and_is_read_back() {
        let document = serde_json::json!({
            "resolvers": { "a b": { "map": { "e.mail": "mail" }, "type": "ldap" } },
            "roles": { "owner": ["olga", { "group": "it", "resolver": "staff" }] },
            "settings": { "a": { "type": "password", "value": "x\r\n\"y\"" }, "totp.timeStep": "60" },
        });
        let text = to_toml(&document).unwrap();
        assert!(
            text.starts_with("\n[resolvers.\"a b\"]\ntype = \"ldap\"\nmap = { \"e.mail\" = \"mail\" }\n"),
            "{text}"
        );
        assert_eq!(parse(&text, Path::new("")).unwrap(), document);
    }

    #[test]
    fn deep_nesting_is_an_error_and_no_crash() {
        let value = format!("{}1{}", format!("{{ {} = ", ["a"; 78].join(".")).repeat(78), " }".repeat(78));
        assert!(setting(&value).unwrap_err().to_string().ends_with("nested more than 64 levels deep"));
    }
}
