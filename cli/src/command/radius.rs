//! `tessera radius`: manage and test RADIUS clients.

use tessera_client::{
    ListApplications, ListRadiusClients, RadiusClients, RadiusTrial, RemoveRadiusClient, SetRadiusClient,
    TestLogin, TestRadiusClient,
};
use tessera_core::user::user_input::trim_secret_line;

use super::prompt::{self, Confirmation};
use super::what_changed;
use crate::command::prelude::*;

#[derive(Debug, Subcommand)]
pub(crate) enum Radius {
    /// Manage and test RADIUS clients.
    #[command(subcommand)]
    Client(ClientCommand),
}

#[derive(Debug, Subcommand)]
pub(crate) enum ClientCommand {
    /// Add a RADIUS client and print its generated secret, which is shown only once.
    ///
    /// The client follows LinOTP's rules, as an application of type `linotp`. To give it its own groups and factors, use `tessera app add` instead.
    #[command(after_help = "Examples:\n  tessera radius client add vpn --address 192.0.2.10 --realm office\n  \
        tessera radius client add wlan --address 10.1.0.0/16 \\\n    --certificate wlan.example.com",
        mut_arg("address", |address| address.required(true)))]
    Add(ClientOptions),
    /// Update a RADIUS client; omitted settings are kept.
    Set(ClientOptions),
    /// List RADIUS clients and recently dropped packets.
    ///
    /// Each node knows only the packets that it dropped itself. It also logs them and counts them in
    /// `tessera_radius_dropped_total`, where the reason `unreadable_secret` means that it failed to decrypt the
    /// client's secret. The request metrics count answered packets under the endpoints `radius` and
    /// `radius_accounting`.
    List,
    /// Simulate a login from a RADIUS client and show the reply.
    #[command(after_help = "Prompts for the PIN and OTP, or reads them from standard input. The OTP is \
        consumed.\n\n\
        Example:\n  tessera radius client test vpn alice")]
    Test(TestRadiusClient),
    /// Remove a RADIUS client.
    Remove {
        #[command(flatten)]
        request: RemoveRadiusClient,
        #[command(flatten)]
        confirmation: Confirmation,
    },
}

#[derive(Args, Debug)]
pub(crate) struct ClientOptions {
    #[command(flatten)]
    change: SetRadiusClient,
    /// File containing the shared secret; `-` reads it from standard input
    ///
    /// The secret must have at least 16 characters. Whitespace around it is ignored.
    #[arg(long, value_name = "FILE")]
    secret_file: Option<String>,
}

impl Radius {
    pub(super) async fn run(self, client: &Client, format: Format) -> anyhow::Result<()> {
        let Self::Client(command) = self;
        match command {
            ClientCommand::Add(options) => options.store(client, format, true).await,
            ClientCommand::Set(options) => options.store(client, format, false).await,
            ClientCommand::List => list(client, format).await,
            ClientCommand::Test(request) => test(client, format, request).await,
            ClientCommand::Remove { request, confirmation } => {
                let name = &request.name;
                confirmation.confirm(&removal_question(client, name).await)?;
                client.run(&request).await?;
                output::result(format, &format!("RADIUS client {name} removed"), &json!({ "name": name }))
            }
        }
    }
}

/// A slow directory must not prevent the removal. The server's reply has the warning, too.
async fn removal_question(client: &Client, name: &str) -> String {
    let question = format!("Remove RADIUS client {name} and its shared secret?");
    let request = ListApplications::default();
    let listing = tokio::time::timeout(Duration::from_secs(3), client.run(&request));
    let Ok(Ok(all)) = listing.await else { return question };
    let Some(owner) = all
        .applications
        .iter()
        .find(|status| status.application.radius_clients == [name] && status.application.realm.is_some())
    else {
        return question;
    };
    format!("No one can log in at application {} without this client. {question}", owner.application.name)
}

impl ClientOptions {
    async fn store(self, client: &Client, format: Format, is_new: bool) -> anyhow::Result<()> {
        let secret = self.secret_file.as_deref().map(read_shared_secret).transpose()?;
        let change = SetRadiusClient { new: Some(is_new), secret, ..self.change };
        let name = &change.name;
        let generated =
            what_changed::in_config(client, &[&format!("radius_clients.{name}")], client.run(&change))
                .await?
                .secret;
        let generated = generated.as_ref().map(Secret::expose);
        let message = format!("RADIUS client {name} {}", if is_new { "added" } else { "changed" });
        let value = json!({ "name": name, "secret": generated });
        output::result_with_secret(format, &message, "its secret", generated, &value)
    }
}

/// Reads a shared secret and trims stray whitespace, which would be hard to diagnose: the RADIUS client would simply
/// get no replies.
pub(super) fn read_shared_secret(path: &str) -> anyhow::Result<Secret> {
    let input = if path == "-" {
        prompt::secret_from_stdin("Shared secret")?
    } else {
        Secret::new(prompt::read_text(path)?)
    };
    let line = trim_secret_line(input.expose());
    let secret = line.trim();
    anyhow::ensure!(!secret.is_empty(), "the secret is empty");
    anyhow::ensure!(!secret.contains(['\r', '\n']), "the secret must be a single line");
    if secret.len() < line.len() {
        output::note("ignored the whitespace around the secret");
    }
    Ok(Secret::new(secret))
}

async fn list(client: &Client, format: Format) -> anyhow::Result<()> {
    let all = client.run(&ListRadiusClients).await?;
    if format == Format::Json {
        return output::json(&all);
    }
    let rows = all.clients.iter().cloned().map(|entry| {
        let transport = match entry.certificate {
            Some(host) => format!("TLS, {host}"),
            None if entry.allow_unsigned => "UDP, unsigned allowed".to_owned(),
            None => "UDP".to_owned(),
        };
        let accounting = if entry.record_accounting { "recorded" } else { "" };
        vec![
            entry.name,
            entry.addresses.join(","),
            entry.realm.unwrap_or_default(),
            transport,
            entry.nas_identifier.unwrap_or_default(),
            accounting.to_owned(),
        ]
    });
    output::table(&["NAME", "ADDRESSES", "REALM", "TRANSPORT", "NAS-IDENTIFIER", "ACCOUNTING"], rows);
    print_warnings(&all);
    Ok(())
}

/// Warns about conditions under which a real client would get no reply, even if the test succeeds.
pub(super) fn print_warnings(clients: &RadiusClients) {
    if clients.listening.is_empty() {
        output::note("RADIUS is not enabled on this node; set radius.listen in its configuration");
    }
    for packet in &clients.dropped {
        output::note(&format!(
            "this node recently dropped a packet from {}: {}",
            packet.address, packet.reason
        ));
    }
}

async fn test(client: &Client, format: Format, request: TestRadiusClient) -> anyhow::Result<()> {
    let name = request.name.as_str();
    let all = client.run(&ListRadiusClients).await?;
    anyhow::ensure!(all.clients.iter().any(|entry| entry.name == name), "RADIUS client {name} not found");
    print_warnings(&all);
    let send = async |login| client.run(&TestRadiusClient { login, ..request.clone() }).await;
    run_test_login(format, request.login.clone(), "PIN and OTP", send).await
}

/// Prompts for a credential and prints the reply. On a terminal, it also prompts for the answers to challenges.
pub(super) async fn run_test_login(
    format: Format,
    mut login: TestLogin,
    first_prompt: &str,
    send: impl AsyncFn(TestLogin) -> Result<RadiusTrial, ClientError>,
) -> anyhow::Result<()> {
    loop {
        login.pass = prompt::secret_from_stdin(if login.state.is_some() { "Answer" } else { first_prompt })?;
        let result = send(login.clone()).await?;
        output::result(format, &result.reply, &result)?;
        for (name, value) in result.attributes.iter().filter(|_| format == Format::Text) {
            output::line(&format!("  {name} = {value}"));
        }
        login.state = result.attributes.into_iter().find(|(name, _)| name == "State").map(|(_, state)| state);
        if login.state.is_none() || !prompt::is_interactive() {
            anyhow::ensure!(
                result.reply == "Access-Accept",
                "access denied for {}: {}",
                login.user,
                result.reason
            );
            return Ok(());
        }
    }
}
