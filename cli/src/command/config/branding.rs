//! `tessera config logo` and `tessera config mail`: the branding settings whose values come from files.

use std::fs::File;
use std::io::Read as _;

use tessera_client::Method;
use tessera_core::settings::branding::LOGO_KEY;
use tessera_core::settings::branding::logo::Logo;
use tessera_core::settings::branding::mail::{MailKind, MailPart, MailTemplate};
use tessera_core::text::charset::decode_text;

use crate::command::prelude::*;
use crate::command::what_changed;

/// Maximum number of bytes to read from a file. This exceeds the size limits for logos and templates, so a truncated
/// file is always rejected as too large.
const READ_BYTES_MAX: u64 = 1024 * 1024;

#[derive(Args, Debug)]
pub(crate) struct SetLogo {
    /// PNG, JPEG, GIF, WebP or SVG file of up to 128 KiB
    file: PathBuf,
}

impl SetLogo {
    pub(super) async fn run(self, client: &Client, format: Format) -> anyhow::Result<()> {
        let logo = Logo::from_file(read(&self.file)?)?;
        what_changed::in_config(
            client,
            &[&format!("settings.{LOGO_KEY}")],
            client.set_config(LOGO_KEY, &logo.to_data_url(), None),
        )
        .await?;
        output::result(format, &format!("{LOGO_KEY} set"), &json!({ "set": LOGO_KEY }))
    }
}

#[derive(Args, Debug)]
pub(crate) struct EditMail {
    /// Email to preview or change
    #[arg(value_parser = MailKind::ALL.map(MailKind::name))]
    kind: String,
    /// New subject, up to 200 characters
    #[arg(long, value_name = "TEXT")]
    subject: Option<String>,
    /// Text file with the new body
    ///
    /// The limit is 5,000 characters. An invitation or reminder must contain `${link}` with a space or line break on
    /// both sides.
    #[arg(long, value_name = "FILE")]
    body_file: Option<PathBuf>,
    /// Restore the default subject and body
    #[arg(long, conflicts_with_all = ["subject", "body_file"])]
    reset: bool,
    /// Preview the change without saving it
    #[arg(long)]
    dry_run: bool,
}

impl EditMail {
    pub(super) async fn run(self, client: &Client, format: Format) -> anyhow::Result<()> {
        let kind = MailKind::named(&self.kind).context("unknown email")?;
        let body = self.body_file.as_deref().map(read_text).transpose()?;
        let mut changes = Vec::new();
        for (part, text) in MailPart::ALL.into_iter().zip([self.subject, body]) {
            if let Some(text) = text {
                kind.check(part, &text).with_context(|| format!("invalid {}", part.name()))?;
                changes.push((kind.key(part), text));
            } else if self.reset {
                changes.push((kind.key(part), String::new()));
            }
        }
        let mut settings = client.config().await?;
        if !self.dry_run && !changes.is_empty() {
            let parameters: Vec<_> =
                changes.iter().map(|(key, text)| (key.as_str(), text.as_str())).collect();
            what_changed::in_config(
                client,
                &["settings.*"],
                client.call(Method::Post, "/system/setConfig", &parameters),
            )
            .await?;
            output::note("template saved");
        }
        settings.extend(changes);
        let template = MailTemplate::load(kind, |key| settings.get(key).map(String::as_str));
        let preview = template.preview();
        let (subject, body) = (preview.subject.expose(), preview.body.expose());
        let value = json!({
            "subject": template.subject,
            "body": template.body,
            "preview": { "subject": subject, "body": body },
        });
        output::print_results(format, format!("Subject: {subject}\n\n{body}").lines(), &value)
    }
}

fn read(path: &Path) -> anyhow::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    File::open(path)
        .and_then(|file| file.take(READ_BYTES_MAX).read_to_end(&mut bytes))
        .with_context(|| format!("failed to read {}", path.display()))?;
    Ok(bytes)
}

fn read_text(path: &Path) -> anyhow::Result<String> {
    let text = decode_text(read(path)?, "").ok();
    text.with_context(|| format!("{} is not valid UTF-8; save it as UTF-8", path.display()))
}
