//! `tessera provider`: manage SMS, email, voice and push providers.

mod add;

use tessera_client::{Provider as ProviderEntry, ProviderType};

use super::prompt::Confirmation;
use super::what_changed;
use crate::command::prelude::*;

/// The configuration items that name the default providers.
const DEFAULTS: &str = "settings.Provider.Default.*";

#[derive(Debug, Subcommand)]
pub(crate) enum Provider {
    /// List providers.
    List {
        /// Filter by provider type
        #[arg(long = "type", value_name = "TYPE")]
        sends: Option<ProviderType>,
    },
    /// Show a provider's settings, with passwords masked.
    Show(NameArgs),
    /// Create or update a provider and test it; prompts for missing settings.
    ///
    /// Settings that you omit keep their values. Enter the password again when you change the server, port, proxy,
    /// TLS settings, CA certificate, or OAuth endpoint or scope.
    ///
    /// If the test fails, the exit code is 1. The settings are still saved, unless they would replace working ones.
    #[command(after_help = add::EXAMPLES)]
    Add(Box<add::Add>),
    /// Set the provider to use when no policy selects one.
    SetDefault(NameArgs),
    /// Remove a provider that no policy uses.
    ///
    /// The default provider can only be removed if it is the last of its type.
    Remove {
        #[command(flatten)]
        name: NameArgs,
        #[command(flatten)]
        confirmation: Confirmation,
    },
    /// Test a provider's connection and credentials, or send a test message.
    ///
    /// Without `--to`, nothing is sent.
    #[command(after_help = "Example:\n  tessera provider test gateway --to +49170111")]
    Test {
        #[command(flatten)]
        name: NameArgs,
        /// Send a test message to this phone number or address
        #[arg(long, value_name = "NUMBER|ADDRESS")]
        to: Option<String>,
    },
}

#[derive(Args, Debug)]
pub(crate) struct NameArgs {
    /// Provider name
    name: String,
    /// Provider type; required if several providers share the name
    #[arg(long = "type", value_name = "TYPE")]
    sends: Option<ProviderType>,
}

impl Provider {
    pub(super) async fn run(self, client: &Client, format: Format) -> anyhow::Result<()> {
        match self {
            Self::List { sends } => list(client, format, sends).await,
            Self::Show(name) => show(format, &name.find(client).await?),
            Self::Add(add) => add.run(client, format).await,
            Self::SetDefault(name) => {
                let (kind, ProviderEntry { name, .. }) = name.find(client).await?;
                let change = client.set_default_provider(kind, &name);
                what_changed::in_config(client, &[DEFAULTS], change).await?.map_err(anyhow::Error::msg)?;
                let text = format!("{name} is the default {} provider", kind.name());
                output::result(format, &text, &json!({ "name": name, "type": kind.name(), "default": true }))
            }
            Self::Remove { name, confirmation } => {
                let (kind, ProviderEntry { name, .. }) = name.find(client).await?;
                confirmation.confirm(&format!("Remove provider {name} and its stored password?"))?;
                client.delete_provider(kind, &name).await?.map_err(anyhow::Error::msg)?;
                output::result(format, &format!("provider {name} removed"), &json!({ "removed": true }))
            }
            Self::Test { name, to } => {
                let (kind, ProviderEntry { name, .. }) = name.find(client).await?;
                test(client, format, (kind, &name), to.as_deref()).await
            }
        }
    }
}

/// Tests a provider and prints the result. Returns an error if the test fails.
async fn test(
    client: &Client,
    format: Format,
    (kind, name): (ProviderType, &str),
    to: Option<&str>,
) -> anyhow::Result<()> {
    if let Err(problem) = client.test_provider(kind, name, to).await? {
        let problem = crate::exit::with_ca_hint(&problem, "--ca-certificate");
        anyhow::bail!("test failed for provider {name}: {problem}");
    }
    let text = match to {
        Some(to) => format!("provider {name} accepted a message for {to}"),
        None => format!("provider {name} is reachable"),
    };
    output::result(format, &text, &json!({ "name": name, "works": true }))
}

/// Lists the providers of one type, or of all types.
async fn fetch_all(
    client: &Client,
    kind: Option<ProviderType>,
) -> anyhow::Result<Vec<(ProviderType, ProviderEntry)>> {
    let types = kind.map_or(ProviderType::ALL.to_vec(), |one| vec![one]);
    let mut found = Vec::new();
    for kind in types {
        let providers = client.list_providers(kind).await?;
        found.extend(providers.into_iter().map(|provider| (kind, provider)));
    }
    Ok(found)
}

impl NameArgs {
    async fn find(&self, client: &Client) -> anyhow::Result<(ProviderType, ProviderEntry)> {
        let mut found = fetch_all(client, self.sends).await?;
        found.retain(|(_, provider)| provider.name == self.name);
        match (found.pop(), found.is_empty()) {
            (Some(only), true) => Ok(only),
            (Some(_), false) => {
                Err(usage(format!("multiple providers are named {}; select one with --type", self.name)))
            }
            (None, _) => anyhow::bail!("provider {} not found", self.name),
        }
    }
}

fn as_json((kind, provider): &(ProviderType, ProviderEntry)) -> Value {
    let config: Value = serde_json::from_str(&provider.config).unwrap_or_default();
    json!({
        "name": provider.name,
        "type": kind.name(),
        "class": provider.class,
        "timeout": provider.timeout,
        "default": provider.is_default,
        "managed": provider.is_managed,
        "config": config,
    })
}

async fn list(client: &Client, format: Format, kind: Option<ProviderType>) -> anyhow::Result<()> {
    let found = fetch_all(client, kind).await?;
    let value = Value::from_iter(found.iter().map(as_json));
    let rows = found.into_iter().map(|(kind, provider)| {
        let default = if provider.is_default { "yes" } else { "" };
        vec![provider.name, kind.name().to_owned(), provider.class, default.to_owned()]
    });
    output::list(format, &value, &["NAME", "TYPE", "CLASS", "DEFAULT"], rows)
}

fn show(format: Format, found: &(ProviderType, ProviderEntry)) -> anyhow::Result<()> {
    let (kind, provider) = found;
    let value = as_json(found);
    let row = |name: &str, value: &str| vec![name.to_owned(), value.to_owned()];
    let head = [
        row("type", kind.name()),
        row("class", &provider.class),
        row("timeout", &provider.timeout),
        row("default", if provider.is_default { "yes" } else { "no" }),
    ];
    let config = value.get("config").and_then(Value::as_object).into_iter().flatten();
    let settings = config.map(|(name, value)| row(name, &output::to_plain_text(value)));
    output::list(format, &value, &["SETTING", "VALUE"], head.into_iter().chain(settings))
}
