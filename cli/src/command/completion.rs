//! `tessera completion`: print a shell completion script, and look up names for that script.

use clap::{Args, ValueEnum};
use clap_complete::Shell;
use tessera_client::ShowRequest;

use super::connection::Connection;
use crate::output;

/// Maximum number of token serials to suggest.
const TOKENS_MAX: u64 = 100;
/// Request timeout in seconds; short, because the user is waiting at the prompt.
const TIMEOUT_SECONDS: u64 = 2;

#[derive(Args, Debug)]
#[command(after_help = "Examples:\n  tessera completion bash > /etc/bash_completion.d/tessera\n  \
    tessera completion zsh > ~/.zfunc/_tessera\n  \
    tessera completion powershell | Out-String | Invoke-Expression\n\n\
    Realms, resolvers and serial numbers are completed while you are logged in.")]
pub(crate) struct Completion {
    /// Shell to generate the script for
    #[arg(required_unless_present = "names")]
    shell: Option<Shell>,
    /// Print matching names instead of a script
    #[arg(long, hide = true)]
    names: Option<NameKind>,
    /// Prefix of the names to print
    #[arg(long, hide = true, default_value = "")]
    begin: String,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
enum NameKind {
    Realms,
    Resolvers,
    Tokens,
}

impl Completion {
    pub(super) async fn run(&self, mut cli: clap::Command, connection: Connection) -> anyhow::Result<()> {
        if let Some(names) = self.names {
            return self
                .print(names, Connection { timeout: TIMEOUT_SECONDS, connect_retry: 0, ..connection })
                .await;
        }
        let Some(shell) = self.shell else { return Ok(()) };
        let mut script = Vec::new();
        clap_complete::generate(shell, &mut cli, "tessera", &mut script);
        output::print_raw(add_name_completion(shell, &String::from_utf8_lossy(&script)).as_bytes());
        Ok(())
    }

    async fn print(&self, names: NameKind, connection: Connection) -> anyhow::Result<()> {
        let admin = connection.connect().await?;
        let client = &admin.client;
        let found: Vec<String> = match names {
            NameKind::Realms => client.list_realms().await?.into_iter().map(|realm| realm.name).collect(),
            NameKind::Resolvers => {
                client.list_resolvers().await?.into_iter().map(|found| found.name).collect()
            }
            NameKind::Tokens => {
                let serial = Some(format!("{}*", self.begin));
                let request = ShowRequest {
                    serial,
                    page: Some(1),
                    page_size: Some(TOKENS_MAX),
                    ..ShowRequest::default()
                };
                client.show_tokens(&request).await?.rows.into_iter().map(|row| row.serial).collect()
            }
        };
        found.iter().filter(|name| name.starts_with(&self.begin)).for_each(|name| output::line(name));
        admin.finish()
    }
}

/// Extends clap's static script to complete names fetched from the server. Arguments are matched by option name in
/// `bash`, `fish` and PowerShell, and by value name in `zsh`.
fn add_name_completion(shell: Shell, script: &str) -> String {
    match shell {
        Shell::Bash => {
            let script = script.replace("complete -F _tessera ", "complete -F _tessera_with_names ");
            format!("{}\n{script}", include_str!("completion/names.bash"))
        }
        Shell::Fish => format!("{script}\n{}", include_str!("completion/names.fish")),
        Shell::Zsh => script
            .replace(":REALM:_default", ":REALM:_tessera_realms")
            .replace(":RESOLVER:_default", ":RESOLVER:_tessera_resolvers")
            .replace(":SERIAL:_default", ":SERIAL:_tessera_tokens")
            .replacen("_tessera() {", &format!("{}\n_tessera() {{", include_str!("completion/names.zsh")), 1),
        Shell::PowerShell => {
            const FIRST_STATEMENT: &str = "    $commandElements = ";
            let names = format!("{}\n{FIRST_STATEMENT}", include_str!("completion/names.ps1"));
            script.replacen("-CommandName 'tessera'", "-CommandName 'tessera', 'tessera.exe'", 1).replacen(
                FIRST_STATEMENT,
                &names,
                1,
            )
        }
        Shell::Elvish | _ => script.to_owned(),
    }
}
