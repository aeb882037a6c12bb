//! `tessera support`: LinOTP's subscription file.

use super::what_changed;
use crate::command::prelude::*;

#[derive(Debug, Subcommand)]
pub(crate) enum Support {
    /// Show the installed subscription and whether it is valid.
    Show,
    /// Install a subscription file.
    #[command(after_help = "Example:\n  tessera support install subscription.pem")]
    Install {
        /// Subscription file
        file: PathBuf,
    },
}

impl Support {
    pub(super) async fn run(self, client: &Client, format: Format) -> anyhow::Result<()> {
        match self {
            Self::Show => {
                let entries = client.support_info().await?;
                let problem = client.support_problem().await?;
                match format {
                    Format::Json => output::json(&json!({ "entries": entries, "problem": problem }))?,
                    Format::Text if entries.is_empty() => output::line("no subscription file is installed"),
                    Format::Text => {
                        let state = problem.unwrap_or_else(|| "yes".to_owned());
                        let rows = entries.into_iter().map(|(name, value)| vec![name, value]);
                        output::table(&["ENTRY", "VALUE"], rows.chain([vec!["valid".to_owned(), state]]));
                    }
                }
            }
            Self::Install { file } => {
                let text = super::prompt::read_text(file)?;
                let read = async || {
                    let entries = client.support_info().await?;
                    Ok((!entries.is_empty())
                        .then(|| ("subscription".to_owned(), entries))
                        .into_iter()
                        .collect())
                };
                what_changed::between_reads(read, &[], client.set_support(&text)).await?;
                output::result(format, "subscription file installed", &json!({ "installed": true }))?;
            }
        }
        Ok(())
    }
}
