//! `tessera token import`: imports a token file into the cluster and reports on every row.

use anyhow::bail;
use clap::ValueEnum;
use clap::builder::PossibleValue;
use tessera_client::{ImportLine, ImportRow, PreviewedToken, UnlistedRows};
use tessera_core::import::FILE_BYTES_MAX;
use tessera_core::import::detect::{detect_format, unsupported_export};
use tessera_core::secret::SecretText;
use tessera_core::text::charset::decode_text;

use super::export::line;
use crate::command::prelude::*;
use crate::command::table_args::TableArgs;
use crate::command::{prompt, what_changed};
use crate::input;

pub(super) const EXAMPLES: &str = "Examples:
  tessera token import tokens.csv --realm demo --dry-run
  tessera token import ~alice/.google_authenticator --owner alice
  tessera token import tokens.csv --format oathcsv --realm demo \\
    --report report.csv
  tessera token import keys.xml --format pskc \\
    --preshared-key 12345678901234567890123456789012
  tessera token import keys.xml --format pskc --file-password -

Existing tokens with the same seed are left unchanged, so you can safely rerun an interrupted import.";

/// Maximum number of attempts for an interrupted import.
const MAX_ATTEMPTS: usize = 5;
/// Maximum number of failed rows to print; `--report` includes all of them.
const LISTED_ROWS_MAX: usize = 50;

/// How to interpret the user names in a token file.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum OwnerFormat {
    /// Use the owner names in the file as login names, unchanged
    AsWritten,
    /// Strip the domain from email-style names
    WithoutDomain,
    /// Import the tokens unassigned
    Ignored,
}

#[derive(Args, Debug)]
pub(crate) struct Import {
    /// Token file
    ///
    /// A CSV file may be separated by commas, semicolons, tabs or bars, and may have a title, a header row and `#`
    /// comments. Its fields are `serial`, `key`, `type`, `digits`, `step`, `hash`, `counter`, `user` and `pin`. Seeds
    /// may be hexadecimal or base32. If no hash is given, the seed's length determines it. The fifth column of an
    /// HOTP token is its counter, unless it is 0, 30 or 60.
    ///
    /// Seeds may be split into groups or start with `0x`.
    ///
    /// Tessera rejects seeds with an odd number of hexadecimal digits, unknown hashes and types, and ambiguous start
    /// dates, because such tokens would not work. A file without tokens is an error.
    ///
    /// If a file has no serials, they are derived from the owner and the key. Counters, drift and used OTPs are
    /// imported where the format records them.
    file: PathBuf,
    /// File format [default: detected]
    ///
    /// `dpw` files always need this option.
    ///
    /// With `pskc`, MACs are verified, and a device's additional keys get the serial `SERIAL_KEYID`. With
    /// `yubikeycsv`, the last key written to a slot is used. With `otpauth`, the account becomes the owner and the
    /// issuer the description.
    ///
    /// With `pam-oath`, the password becomes the PIN. With `google-authenticator`, scratch codes become a `tan`
    /// token. With `keycloak`, the tokens of disabled users are disabled, and a reported line is the user's position
    /// in the file. With `duo-csv`, 30 or 60 in the third column is a time step, and any other number is a counter.
    #[arg(long, value_name = "FORMAT")]
    format: Option<FileFormat>,
    /// Realm to import the tokens into [default: none]
    #[arg(long, value_name = "REALM")]
    realm: Option<String>,
    /// Show what would change without importing
    ///
    /// The exit code is 1 if any row would fail, for example because it exceeds the realm's `tokencount` policy.
    #[arg(long)]
    dry_run: bool,
    /// Allow OTP lengths other than 6 and 8, and time steps other than 30 and 60 seconds [default for LinOTP's
    /// formats]
    ///
    /// This allows 4 to 10 digits and 10 to 86,400 seconds. LinOTP's formats include PSKC and OATH CSV.
    #[arg(long)]
    nonstandard: bool,
    /// Replace the seed, OTP length, hash, time step or OCRA suite of existing tokens
    ///
    /// Without this option, such a row fails and names the difference. `tessera undo restore` brings back a replaced
    /// seed. A token that keeps its seed also keeps its owner, PIN and realms, and its used OTPs stay used; a row that
    /// gives it another owner or PIN always fails. A higher counter needs no option, and also counts as replaced.
    #[arg(long)]
    pub(super) update: bool,
    /// Store the file's counters even if the seeds were used before, which makes used OTPs valid again
    ///
    /// Use this to correct counters that were imported by mistake. A missing counter counts as 0. Each reset is
    /// audited. Without this option, a counter never goes back, and the row says so.
    #[arg(long)]
    reset_counter: bool,
    /// Import the tokens as disabled
    #[arg(long)]
    disabled: bool,
    /// Write the result for each row to this CSV file
    ///
    /// Of the rows that cannot be parsed, it lists the first 1,000 skipped and the first 1,000 failed ones.
    #[arg(long, value_name = "FILE", value_parser = output::file())]
    report: Option<PathBuf>,
    /// How to interpret user names in the file; tokens are assigned to these users with the file's PINs
    ///
    /// Owners come from a column named `user`, `login`, `owner` or `upn`, and are looked up in `--realm`. Files for
    /// Microsoft Entra need `without-domain` if your users log in without one. A policy for random PINs overrides the
    /// `pin` column. A token that gets a new seed keeps its owner and PIN unless the file names others.
    #[arg(long, value_enum, value_name = "HOW", default_value_t = OwnerFormat::AsWritten)]
    owners: OwnerFormat,
    #[command(flatten)]
    table: TableArgs,
    /// pskc: pre-shared key in hexadecimal; `-` reads it from standard input
    #[arg(long, value_name = "KEY", conflicts_with = "file_password")]
    preshared_key: Option<String>,
    /// pskc: file password; `-` reads it from standard input
    #[arg(long, value_name = "PASSWORD")]
    file_password: Option<String>,
    /// pskc: skip serial numbers that are not four letters or digits followed by eight hexadecimal digits
    #[arg(long)]
    check_serials: bool,
    /// aladdin-xml: hash algorithm for all tokens [default: inferred from the seed length]
    #[arg(long, value_name = "HASH")]
    hashlib: Option<String>,
    /// dat: start date of the devices' clocks, such as 2000-01-01
    #[arg(long, value_name = "DATE")]
    start_date: Option<String>,
    /// google-authenticator: login of the user whom the file belongs to
    #[arg(long, value_name = "LOGIN")]
    owner: Option<String>,
    /// duo-csv: token type [default: inferred from the third column]
    #[arg(long = "type", value_name = "TYPE", value_parser = ["hotp", "totp"])]
    token_type: Option<String>,
    /// duo-csv: OTP length [default: 6, or 44 for a YubiKey]
    #[arg(long, value_name = "NUMBER")]
    digits: Option<u32>,
}

/// The results received from the server so far.
#[derive(Default)]
struct Progress {
    total: u64,
    done: u64,
    rows: Vec<ImportRow>,
    /// A preview of the first few parsed tokens. Only set in a dry run.
    preview: Vec<PreviewedToken>,
    ignored: Vec<String>,
    warnings: Vec<String>,
    unlisted: UnlistedRows,
    stop_reason: Option<String>,
    is_retryable: bool,
}

impl Progress {
    fn record(&mut self, line: ImportLine) {
        if let Some(total) = line.total {
            (self.total, self.unlisted) = (total, line.unlisted.unwrap_or_default());
            (self.preview, self.ignored, self.warnings) = (line.first, line.ignored, line.warnings);
            for (outcome, rows) in [("skipped", line.skipped), ("failed", line.failed)] {
                self.rows
                    .extend(rows.into_iter().map(|row| ImportRow { outcome: outcome.to_owned(), ..row }));
            }
        } else if let Some(rows) = line.rows {
            self.done = self.done.saturating_add(u64::try_from(rows.len()).unwrap_or(u64::MAX));
            self.rows.extend(rows);
        } else if line.done == Some(false) {
            self.stop_reason = Some(line.error.unwrap_or_else(|| "unknown".to_owned()));
            self.is_retryable = line.stop_code.is_some();
        }
    }

    fn count(&self, outcome: &str) -> usize {
        let unlisted = match outcome {
            "skipped" => self.unlisted.skipped,
            "failed" => self.unlisted.failed,
            _ => 0,
        };
        unlisted + self.rows.iter().filter(|row| row.outcome == outcome).count()
    }

    /// Returns an error unless the whole file was imported.
    fn ensure_complete(&self) -> anyhow::Result<()> {
        if let Some(reason) = &self.stop_reason {
            anyhow::ensure!(!self.is_retryable, "the import stopped early: {reason}; run it again");
            anyhow::bail!("the import was rejected: {reason}");
        }
        let failed = self.count("failed");
        anyhow::ensure!(failed != 1, "1 row was not imported");
        anyhow::ensure!(failed == 0, "{failed} rows were not imported");
        anyhow::ensure!(
            self.rows.iter().any(|row| row.outcome != "skipped"),
            "the file contains no importable tokens"
        );
        Ok(())
    }
}

impl Import {
    pub(super) async fn run(self, client: &Client, format: Format) -> anyhow::Result<()> {
        let content = input::read(&self.file, FILE_BYTES_MAX)?;
        let file_format = self.file_format(&content)?;
        let secret = self.secret()?;
        let parameters = self.parameters(file_format, secret.as_deref());
        let name = self.file.file_name().unwrap_or_default().to_string_lossy().into_owned();
        let sent = send(client, &parameters, &name, &content).await;
        if let (Err(error), Some(path)) = (&sent, &self.report) {
            // The report of an earlier run must not pass for this one's.
            let row =
                ImportRow { outcome: "failed".to_owned(), reason: error.to_string(), ..ImportRow::default() };
            write_report(path, &[row])?;
        }
        let mut progress = sent?;
        progress.rows.sort_by_key(|row| row.line);
        if let Some(path) = &self.report {
            write_report(path, &progress.rows)?;
        }
        self.show(&progress, format)?;
        progress.ensure_complete()
    }

    /// Returns the specified or detected format. Fails if an option was given that this format would ignore.
    fn file_format(&self, content: &[u8]) -> anyhow::Result<FileFormat> {
        let is_csv = !self.table.column.is_empty() || self.table.delimiter.is_some();
        let given = self.format.or(is_csv.then_some(FileFormat::OathCsv));
        let format = given.map_or_else(|| FileFormat::detect(content, self.table.encoding.as_deref()), Ok)?;
        let is_table =
            matches!(format, FileFormat::OathCsv | FileFormat::DuoCsv | FileFormat::PrivacyideaCsv);
        if !self.table.column.is_empty() && !is_table {
            return Err(usage("--column requires --format oathcsv, duo-csv or privacyidea-csv"));
        }
        if self.owner.is_some() && format != FileFormat::GoogleAuthenticator {
            return Err(usage("--owner requires --format google-authenticator"));
        }
        if (self.token_type.is_some() || self.digits.is_some()) && format != FileFormat::DuoCsv {
            return Err(usage("--type and --digits require --format duo-csv"));
        }
        if let Some(value) = format.to_possible_value().filter(|_| given.is_none()) {
            output::note(&format!("detected format: {}", value.get_name()));
        }
        Ok(format)
    }

    /// The key or password for a PSKC file.
    fn secret(&self) -> anyhow::Result<Option<String>> {
        match self.preshared_key.as_deref().or(self.file_password.as_deref()) {
            Some("-") => Ok(Some(prompt::secret_from_stdin("File key or password")?.expose().to_owned())),
            given => Ok(given.map(str::to_owned)),
        }
    }

    fn parameters(&self, file_format: FileFormat, secret: Option<&str>) -> Vec<(&'static str, String)> {
        let name_of =
            |value: Option<PossibleValue>| value.map(|value| value.get_name().to_owned()).unwrap_or_default();
        let flag = |is_set: bool| if is_set { "true" } else { "false" }.to_owned();
        let mut all = vec![
            ("type", name_of(file_format.to_possible_value())),
            ("owners", name_of(self.owners.to_possible_value())),
            ("strict", flag(false)),
            ("dryrun", flag(self.dry_run)),
            ("enable", flag(!self.disabled)),
        ];
        all.extend(self.nonstandard.then(|| ("nonstandard", flag(true))));
        all.extend(self.table.parameters());
        all.extend(self.update.then(|| ("update", flag(true))));
        all.extend(self.reset_counter.then(|| ("reset_counter", flag(true))));
        all.extend(self.realm.clone().map(|realm| ("realm", realm)));
        all.extend(self.hashlib.clone().map(|hash| ("aladdin_hashlib", hash)));
        all.extend(self.start_date.clone().map(|date| ("startdate", date)));
        all.extend(self.owner.clone().map(|login| ("user", login)));
        all.extend(self.token_type.clone().map(|name| ("tokentype", name)));
        all.extend(self.digits.map(|digits| ("otplen", digits.to_string())));
        if file_format == FileFormat::Pskc {
            let (kind, key, password) = match (&self.preshared_key, &self.file_password) {
                (Some(_), _) => ("key", secret, None),
                (None, Some(_)) => ("password", None, secret),
                (None, None) => ("plain", None, None),
            };
            all.push(("pskc_type", kind.to_owned()));
            all.push(("pskc_preshared", key.unwrap_or_default().to_owned()));
            all.push(("pskc_password", password.unwrap_or_default().to_owned()));
            all.extend(self.check_serials.then(|| ("pskc_checkserial", "true".to_owned())));
        }
        all
    }

    fn show(&self, progress: &Progress, format: Format) -> anyhow::Result<()> {
        if !progress.ignored.is_empty() {
            output::note(&format!("ignored: {}", progress.ignored.join(", ")));
        }
        for warning in &progress.warnings {
            output::note(&format!("warning: {warning}"));
        }
        let unlisted = progress.unlisted.skipped.saturating_add(progress.unlisted.failed);
        if unlisted > 0 {
            output::note(&format!("warning: too many invalid rows to list; {unlisted} are only counted"));
        }
        let outcomes = ["created", "replaced", "unchanged", "failed", "skipped"];
        let counts = outcomes.map(|outcome| (outcome, progress.count(outcome)));
        if format == Format::Json {
            let Progress { rows, ignored, warnings, .. } = progress;
            let mut value =
                json!({ "dry_run": self.dry_run, "rows": rows, "ignored": ignored, "warnings": warnings });
            for (outcome, count) in counts {
                output::add_field(&mut value, outcome, count);
            }
            if self.dry_run {
                output::add_field(&mut value, "first", &progress.preview);
            }
            return output::json(&value);
        }
        if !progress.preview.is_empty() {
            let has_owners = progress.preview.iter().any(|token| !token.user.is_empty() || token.has_pin);
            let head = &["LINE", "SERIAL", "TYPE", "OTP", "USER", "PIN"];
            let columns = if has_owners { head.len() } else { 4 };
            let rows =
                progress.preview.iter().map(|token| token_cells(token).into_iter().take(columns).collect());
            output::table(head.get(..columns).unwrap_or(head), rows);
            output::line("");
        }
        let explained = |is_problem: bool| {
            progress.rows.iter().filter(move |row| {
                !row.reason.is_empty() && matches!(row.outcome.as_str(), "failed" | "skipped") == is_problem
            })
        };
        // Imported rows come last, so that they do not push failures off the list.
        let problem_rows = || explained(true).chain(explained(false));
        for ImportRow { line, serial, outcome, reason } in problem_rows().take(LISTED_ROWS_MAX) {
            let serial = if serial.is_empty() { String::new() } else { format!(" {serial}") };
            output::line(&format!("line {line}{serial}: {outcome}: {reason}"));
        }
        let hidden = problem_rows().count().saturating_sub(LISTED_ROWS_MAX);
        if hidden > 0 {
            output::line(&format!("and {hidden} more; use --report FILE for the full list"));
        }
        let replaced = progress.rows.iter().filter(|row| row.outcome == "replaced").map(|row| &row.serial);
        what_changed::summarize(if self.dry_run { "would replace" } else { "replaced" }, replaced);
        let totals: Vec<String> =
            counts.iter().map(|(outcome, count)| format!("{count} {outcome}")).collect();
        let prefix = if self.dry_run { "would be: " } else { "" };
        output::line(&format!("{prefix}{}", totals.join(", ")));
        Ok(())
    }
}

/// Uploads the file. Retries if the connection or node fails midway, but not if the server rejects the file.
/// Retrying does not create duplicate tokens.
async fn send(
    client: &Client,
    parameters: &[(&'static str, String)],
    name: &str,
    content: &[u8],
) -> anyhow::Result<Progress> {
    let parameters: Vec<(&str, &str)> =
        parameters.iter().map(|(name, value)| (*name, value.as_str())).collect();
    let mut attempt = 1;
    loop {
        let mut progress = Progress::default();
        let mut on_line = |line| {
            progress.record(line);
            output::print_progress(&output::progress_bar(progress.done, progress.total));
        };
        let result = client.import_tokens(&parameters, name, content, &mut on_line).await;
        output::end_progress();
        let problem = match result {
            Ok(()) => match &progress.stop_reason {
                Some(reason) if progress.is_retryable && attempt < MAX_ATTEMPTS => reason.clone(),
                _ => return Ok(progress),
            },
            Err(
                error @ (ClientError::Broken { .. }
                | ClientError::Connect { .. }
                | ClientError::Timeout { .. }
                | ClientError::Status { code: 503 }),
            ) if attempt < MAX_ATTEMPTS => error.to_string(),
            Err(error) => return Err(error.into()),
        };
        output::note(&format!("import interrupted ({problem}), retrying"));
        attempt += 1;
        tokio::time::sleep(Duration::from_secs(1)).await;
    }
}

/// Returns the table cells for a token in a dry run.
fn token_cells(token: &PreviewedToken) -> Vec<String> {
    let PreviewedToken { line, serial, token_type, digits, hash, time_step, suite, counter, user, .. } =
        token;
    let otp = [
        digits.map(|digits| format!("{digits} digits")),
        Some(hash.clone()),
        time_step.map(|seconds| format!("{seconds} s")),
        Some(suite.clone()),
        counter.map(|counter| format!("from {counter}")),
    ];
    let otp: Vec<String> = otp.into_iter().flatten().filter(|text| !text.is_empty()).collect();
    let pin = if token.has_pin { "yes" } else { "" }.to_owned();
    vec![line.to_string(), serial.clone(), token_type.clone(), otp.join(", "), user.clone(), pin]
}

fn write_report(path: &Path, rows: &[ImportRow]) -> anyhow::Result<()> {
    let mut text = line(["line", "serial", "outcome", "reason"]);
    for row in rows {
        text.push_str(&line([&row.line.to_string(), &row.serial, &row.outcome, &row.reason]));
    }
    std::fs::write(path, text).with_context(|| format!("cannot write {}", path.display()))
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum FileFormat {
    #[value(name = "aladdin-xml", help = "SafeNet and Aladdin XML")]
    SafeNet,
    /// CSV: serial, key, type, digits or suite, time step, hash
    #[value(name = "oathcsv")]
    OathCsv,
    /// CSV from Yubico's tools, in either of their two formats
    #[value(name = "yubikeycsv")]
    YubikeyCsv,
    /// Feitian XML
    Feitian,
    /// PSKC, RFC 6030
    Pskc,
    /// Daily password tokens: serial and secret, separated by a space
    Dpw,
    #[value(name = "dat", help = "eToken and SafeWord DAT")]
    Dat,
    /// CSV export of privacyIDEA; use pskc for its XML export
    PrivacyideaCsv,
    /// Vendor CSV for Duo: serial, key, time step or counter; or serial, private ID, key
    DuoCsv,
    /// One otpauth:// URI per line
    Otpauth,
    #[value(help = "The users.oath file of pam_oath")]
    PamOath,
    #[value(help = "One user's ~/.google_authenticator file")]
    GoogleAuthenticator,
    /// Keycloak realm export
    Keycloak,
}

impl FileFormat {
    fn detect(content: &[u8], encoding: Option<&str>) -> anyhow::Result<Self> {
        let text = SecretText::new(decode_text(content.to_vec(), encoding.unwrap_or_default())?);
        match detect_format(text.expose()).and_then(|format| Self::from_str(format.name(), false).ok()) {
            // Any text with two words per line is detected as `dpw`, so do not trust this result.
            Some(Self::Dpw) => {
                bail!(
                    "failed to detect the file format; pass --format (dpw if these are daily passwords, or oathcsv with --delimiter ' ' for serials and seeds)"
                )
            }
            Some(format) => Ok(format),
            None => bail!(
                unsupported_export(text.expose())
                    .unwrap_or("found no tokens in any known format; pass --format to see why")
            ),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn row(line: i64, outcome: &str) -> ImportRow {
        ImportRow { line, outcome: outcome.to_owned(), ..ImportRow::default() }
    }

    #[test]
    fn progress_counts_processed_rows() {
        let mut progress = Progress::default();
        progress.record(ImportLine {
            total: Some(4),
            skipped: vec![row(1, "")],
            failed: vec![row(2, "")],
            ..ImportLine::default()
        });
        progress.record(ImportLine {
            rows: Some(vec![row(3, "created"), row(4, "failed")]),
            ..ImportLine::default()
        });
        assert_eq!((progress.done, progress.total), (2, 4));
        let counts = ["created", "failed", "skipped", "unchanged"].map(|outcome| progress.count(outcome));
        assert_eq!(counts, [1, 2, 1, 0]);
    }

    #[test]
    fn an_import_without_importable_tokens_fails() {
        let ensure_complete = |outcomes: &[&str], stopped: Option<&str>| {
            let rows = outcomes.iter().map(|outcome| row(1, outcome)).collect();
            let progress = Progress { rows, stop_reason: stopped.map(str::to_owned), ..Progress::default() };
            progress.ensure_complete().map_err(|problem| problem.to_string())
        };
        assert_eq!(ensure_complete(&["created", "skipped"], None), Ok(()));
        assert_eq!(ensure_complete(&["unchanged"], None), Ok(()));
        assert_eq!(
            ensure_complete(&["skipped", "skipped"], None).unwrap_err(),
            "the file contains no importable tokens"
        );
        assert_eq!(ensure_complete(&["created", "failed"], None).unwrap_err(), "1 row was not imported");
        let refused = ensure_complete(&[], Some("unknown realm nosuch")).unwrap_err();
        assert_eq!(refused, "the import was rejected: unknown realm nosuch");
    }

    #[test]
    fn only_transient_errors_are_retryable() {
        for (line, expected) in [
            (r#"{"done": false, "error": "any text", "stop_code": "busy"}"#, true),
            (r#"{"done": false, "error": "the node is busy"}"#, false),
            (r#"{"done": false, "error": "unknown realm x"}"#, false),
        ] {
            let mut progress = Progress::default();
            progress.record(serde_json::from_str(line).unwrap());
            let error = progress.ensure_complete().unwrap_err().to_string();
            assert_eq!(error.ends_with("run it again"), expected, "{line}");
        }
    }
}
