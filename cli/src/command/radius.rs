//! `tessera radius`: the gateways that may ask by RADIUS.

use clap::{Args, Subcommand};
use serde_json::json;
use tessera_client::{Client, RadiusClientChange, RadiusClients, Secret};

use super::connection::Connection;
use super::prompt::{self, Consent};
use crate::output::{self, Format};

#[derive(Debug, Subcommand)]
pub(crate) enum Radius {
    /// Adds, lists and tests the gateways that may ask.
    #[command(subcommand)]
    Client(Gateway),
}

#[derive(Debug, Subcommand)]
pub(crate) enum Gateway {
    /// Adds a gateway, and prints its new secret, once.
    #[command(after_help = "Examples:\n  tessera radius client add vpn --address 192.0.2.10 --realm office\n  \
        tessera radius client add wlan --address 10.1.0.0/16 \\\n    --certificate wlan.example.com",
        mut_arg("address", |address| address.required(true)))]
    Add(Definition),
    /// Changes a gateway; what is not given stays.
    Set(Definition),
    /// Lists the gateways, and packets that the node has dropped lately.
    List,
    /// Logs a user in as the gateway would, and shows the reply.
    #[command(after_help = "PIN and OTP are asked for, or read from standard input. The OTP is used up.\n\n\
        Example:\n  tessera radius client test vpn alice")]
    Test {
        /// Name of the gateway
        name: String,
        /// Login as the gateway sends it
        login: String,
        /// Answers the challenge with this State
        #[arg(long)]
        state: Option<String>,
    },
    /// Removes a gateway.
    Remove {
        /// Name of the gateway
        name: String,
        #[command(flatten)]
        consent: Consent,
    },
}

#[derive(Args, Debug)]
pub(crate) struct Definition {
    /// Name of the gateway, under which it stands in the audit trail
    name: String,
    /// Address or network that it asks from; repeat it for several
    #[arg(long)]
    address: Vec<String>,
    /// Realm of its users; without one their logins say it
    #[arg(long)]
    realm: Option<String>,
    /// File with the shared secret; `-` reads it from standard input
    #[arg(long, value_name = "FILE")]
    secret_file: Option<String>,
    /// It asks over TLS, with a certificate for this host name
    #[arg(long, value_name = "HOST")]
    certificate: Option<String>,
    /// Takes its requests without Message-Authenticator
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    allow_unsigned: Option<bool>,
}

impl Radius {
    pub(super) async fn run(self, connection: Connection) -> anyhow::Result<()> {
        let (Self::Client(command), format) = (self, connection.format());
        let connected = connection.connect().await?;
        let client = &connected.client;
        match command {
            Gateway::Add(definition) => definition.store(client, format, true).await?,
            Gateway::Set(definition) => definition.store(client, format, false).await?,
            Gateway::List => list(client, format).await?,
            Gateway::Test { name, login, state } => test(client, format, (&name, &login), state).await?,
            Gateway::Remove { name, consent } => {
                consent.to(&format!("Shall RADIUS client {name} be removed, with its secret?"))?;
                client.remove_radius_client(&name).await?;
                output::result(format, &format!("RADIUS client {name} removed"), &json!({ "name": name }))?;
            }
        }
        connected.finish()
    }
}

impl Definition {
    async fn store(self, client: &Client, format: Format, is_new: bool) -> anyhow::Result<()> {
        let Self { name, address, realm, secret_file, certificate, allow_unsigned } = self;
        let secret = match secret_file.as_deref() {
            Some("-") => Some(prompt::typed_secret("Shared secret")?),
            file => file.map(prompt::secret_from).transpose()?,
        };
        anyhow::ensure!(secret.as_ref().is_none_or(|secret| !secret.is_empty()), "the secret is empty");
        let addresses = (!address.is_empty()).then(|| address.join(","));
        let change = RadiusClientChange {
            is_new: Some(is_new),
            addresses,
            secret,
            certificate,
            realm,
            allow_unsigned,
        };
        let made = client.set_radius_client(&name, &change).await?;
        let made = made.as_ref().map(Secret::expose);
        let done = format!("RADIUS client {name} {}", if is_new { "added" } else { "changed" });
        if made.is_some() && format == Format::Text {
            output::note(&format!("{done}; its secret is shown only this once:"));
        }
        output::result(format, made.unwrap_or(&done), &json!({ "name": name, "secret": made }))
    }
}

async fn list(client: &Client, format: Format) -> anyhow::Result<()> {
    let all = client.radius_clients().await?;
    if format == Format::Json {
        return output::json(&all);
    }
    let rows = all.clients.iter().cloned().map(|gateway| {
        let transport = match gateway.certificate {
            Some(host) => format!("TLS, {host}"),
            None if gateway.allow_unsigned => "UDP, may be unsigned".to_owned(),
            None => "UDP".to_owned(),
        };
        vec![gateway.name, gateway.addresses.join(","), gateway.realm.unwrap_or_default(), transport]
    });
    output::table(&["NAME", "ADDRESSES", "REALM", "TRANSPORT"], rows);
    tell_troubles(&all);
    Ok(())
}

/// What keeps a gateway from getting the answer that the test shows.
fn tell_troubles(all: &RadiusClients) {
    if all.listening.is_empty() {
        output::note("this node does not take RADIUS yet: set radius.listen in its configuration");
    }
    for packet in &all.dropped {
        output::note(&format!(
            "this node has lately dropped a packet from {}: {}",
            packet.address, packet.reason
        ));
    }
}

async fn test(
    client: &Client,
    format: Format,
    (name, login): (&str, &str),
    mut state: Option<String>,
) -> anyhow::Result<()> {
    let all = client.radius_clients().await?;
    anyhow::ensure!(all.clients.iter().any(|known| known.name == name), "there is no RADIUS client {name}");
    tell_troubles(&all);
    loop {
        let pass = prompt::typed_secret(if state.is_some() { "Answer" } else { "PIN and OTP" })?;
        let trial = client.test_radius_client(name, login, &pass, state.as_deref()).await?;
        output::result(format, &trial.reply, &trial)?;
        for (name, value) in trial.attributes.iter().filter(|_| format == Format::Text) {
            output::line(&format!("  {name} = {value}"));
        }
        state = trial.attributes.into_iter().find(|(name, _)| name == "State").map(|(_, state)| state);
        if state.is_none() || !prompt::is_possible() {
            anyhow::ensure!(trial.reply == "Access-Accept", "{login} is not let in: {}", trial.reason);
            return Ok(());
        }
    }
}
