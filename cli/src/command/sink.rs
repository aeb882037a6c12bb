//! `tessera sink`: manage and test event sinks.

use clap::ValueEnum;
use tessera_client::{ListSinks, RemoveSink, SetSink, TestSink};

use super::prompt::{self, Confirmation};
use super::what_changed;
use crate::command::prelude::*;

#[derive(Debug, Subcommand)]
pub(crate) enum Sink {
    /// Add a syslog server or webhook.
    #[command(after_help = "A webhook's generated signing secret is printed only once.\n\n\
        Examples:\n  tessera sink add siem --to tls://siem.example.com --format cef\n  \
        tessera sink add soc --to https://soc.example.com/mfa --types 'token.*'",
        mut_arg("to", |to| to.required(true)))]
    Add(Box<SinkOptions>),
    /// Update an event sink; omitted settings are kept.
    Set(Box<SinkOptions>),
    /// List event sinks with their lag and last error.
    ///
    /// The status is `ok`, `failing`, `paused` or `unconfirmed`. A syslog sink without errors is `unconfirmed`, because
    /// syslog has no acknowledgements. The column STRICT shows whether it uses `--strict-confirmation`.
    ///
    /// Metrics that are read without an API key identify a sink by its position in this list.
    List,
    /// Send a test event.
    ///
    /// The test event comes from the node that you are connected to, whereas real events come from the leader.
    Test(TestSink),
    /// Remove an event sink.
    ///
    /// A sink that is up to date still receives the `config.sink` event of its own removal or pause. Sending stops at
    /// the first error, or after ten seconds.
    Remove {
        #[command(flatten)]
        sink: RemoveSink,
        #[command(flatten)]
        confirmation: Confirmation,
    },
}

#[derive(Args, Debug)]
pub(crate) struct SinkOptions {
    #[command(flatten)]
    change: SetSink,
    /// File containing the webhook's signing secret; `-` reads standard input
    #[arg(long, value_name = "FILE")]
    secret_file: Option<String>,
    /// File containing the value of the webhook's Authorization header
    #[arg(long, value_name = "FILE")]
    authorization_file: Option<String>,
    /// File containing the URL of the webhook's proxy
    ///
    /// The URL has the form `http://[user:password@]host:port`, with percent-encoded credentials, and is stored encrypted.
    #[arg(long, value_name = "FILE")]
    proxy_file: Option<String>,
    /// PEM file with the CA of the sink's certificate [default: the system's CAs]
    #[arg(long, value_name = "FILE")]
    sink_ca_file: Option<String>,
    /// PEM file with the certificate and private key to present to the sink
    #[arg(long, value_name = "FILE")]
    client_certificate_file: Option<String>,
    /// Remove stored values; a cleared signing secret is generated again
    #[arg(long, value_name = "SETTING", value_delimiter = ',')]
    clear: Vec<Clearable>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum Clearable {
    Secret,
    Authorization,
    SinkCa,
    ClientCertificate,
    Proxy,
}

impl Sink {
    pub(super) async fn run(self, client: &Client, format: Format) -> anyhow::Result<()> {
        match self {
            Self::Add(options) => options.store(client, format, true).await,
            Self::Set(options) => options.store(client, format, false).await,
            Self::List => list(client, format).await,
            Self::Test(request) => {
                let (result, name) = (client.run(&request).await?, request.name);
                if let Some(error) = &result.error {
                    let error = crate::exit::with_ca_hint(error, "--sink-ca-file");
                    anyhow::bail!("{} failed to deliver a test event to {name}: {error}", result.node);
                }
                let node = &result.node;
                let message = if result.acknowledged {
                    format!("{node} delivered a test event to {name}")
                } else {
                    let advice = unconfirmed_advice(&name, result.strict_confirmation);
                    format!(
                        "{node} sent a test event to {name}, unconfirmed: search the receiver for sink.test; {advice}"
                    )
                };
                output::result(format, &message, &result)
            }
            Self::Remove { sink, confirmation } => {
                let name = &sink.name;
                confirmation
                    .confirm(&format!("Remove event sink {name}? Waiting events will not be delivered."))?;
                client.run(&sink).await?;
                output::result(format, &format!("event sink {name} removed"), &json!({ "name": name }))
            }
        }
    }
}

impl SinkOptions {
    async fn store(self, client: &Client, format: Format, is_new: bool) -> anyhow::Result<()> {
        let change = SetSink {
            secret: self.read(self.secret_file.as_deref(), Clearable::Secret)?,
            authorization: self.read(self.authorization_file.as_deref(), Clearable::Authorization)?,
            client_certificate: self
                .read(self.client_certificate_file.as_deref(), Clearable::ClientCertificate)?,
            ca_certificate: self
                .read(self.sink_ca_file.as_deref(), Clearable::SinkCa)?
                .map(|pem| pem.expose().to_owned()),
            proxy: self.read(self.proxy_file.as_deref(), Clearable::Proxy)?,
            new: Some(is_new),
            ..self.change
        };
        let name = &change.name;
        let generated =
            what_changed::in_config(client, &[&format!("sinks.{name}")], client.run(&change)).await?.secret;
        let generated = generated.as_ref().map(Secret::expose);
        let message = format!("event sink {name} {}", if is_new { "added" } else { "changed" });
        let value = json!({ "name": name, "secret": generated });
        output::result_with_secret(format, &message, "its signing secret", generated, &value)
    }

    /// Returns the file's content, or an empty value if the setting is to be cleared.
    fn read(&self, path: Option<&str>, setting: Clearable) -> anyhow::Result<Option<Secret>> {
        let Some(path) = path else { return Ok(self.clear.contains(&setting).then(|| Secret::new(""))) };
        let value = match (path, setting) {
            ("-", Clearable::Secret) => prompt::secret_from_stdin("Signing secret")?,
            ("-", Clearable::Authorization) => prompt::secret_from_stdin("Authorization header")?,
            ("-", Clearable::Proxy) => prompt::secret_from_stdin("Proxy URL")?,
            _ => Secret::new(prompt::read_text(path)?),
        };
        anyhow::ensure!(!value.expose().trim().is_empty(), "{path} is empty; use --clear to remove a value");
        Ok(Some(value))
    }
}

fn unconfirmed_advice(name: &str, is_strict: bool) -> String {
    if is_strict {
        "strict confirmation detects most outages behind a proxy, but only a webhook acknowledges events"
            .to_owned()
    } else {
        format!(
            "syslog has no acknowledgements, so an outage behind a proxy or load balancer can lose events; \
             if you use one, run `tessera sink set {name} --strict-confirmation`"
        )
    }
}

async fn list(client: &Client, format: Format) -> anyhow::Result<()> {
    let sinks = client.run(&ListSinks).await?;
    if format == Format::Json {
        return output::json(&sinks);
    }
    let rows = sinks.iter().cloned().map(|sink| {
        let status = match (sink.enabled, &sink.error) {
            (false, _) => "paused",
            (true, Some(_)) => "failing",
            (true, None) if sink.acknowledged => "ok",
            (true, None) => "unconfirmed",
        };
        let strict = match (sink.acknowledged, sink.strict_confirmation) {
            (true, _) => "",
            (false, true) => "yes",
            (false, false) => "no",
        };
        let (types, realms) = (sink.types.join(","), sink.realms.join(","));
        let framing = sink.framing_in_use.unwrap_or_default();
        vec![
            sink.name,
            status.to_owned(),
            sink.lag.to_string(),
            sink.url,
            sink.format,
            types,
            realms,
            framing,
            strict.to_owned(),
        ]
    });
    output::table(&["NAME", "STATUS", "LAG", "URL", "FORMAT", "TYPES", "REALMS", "FRAMING", "STRICT"], rows);
    for sink in sinks.iter().filter(|sink| sink.enabled) {
        if let Some(error) = &sink.error {
            output::note(&format!("{}: {error}", sink.name));
        } else if !sink.acknowledged {
            let advice = unconfirmed_advice(&sink.name, sink.strict_confirmation);
            output::note(&format!("{}: {advice}", sink.name));
        }
    }
    Ok(())
}
