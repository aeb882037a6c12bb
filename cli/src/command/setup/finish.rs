//! The final setup steps on every machine: start the service, print the next steps, and run the `doctor` checks.

use tessera_client::IssuedSetupToken;
use tessera_core::resolver::resolver_name::ADMIN_REALM;
use tessera_core::secret::SecretText;
use tessera_node::NodeConfig;

use super::machine::MachineOptions;
use super::service;
use super::token::WARNING;
use crate::command::backup::{BACKUP_KEY_FILE, Enable};
use crate::command::connection::Connection;
use crate::command::prelude::*;
use crate::command::session_file::{self, SavedSession};
use crate::command::{doctor, doctor_file};
use crate::exit;

pub(super) const ADMIN: &str = "admin";

/// A new node for which setup has written all files.
pub(super) struct NewNode {
    pub(super) config_file: PathBuf,
    pub(super) config: NodeConfig,
    pub(super) invitations: Vec<IssuedSetupToken>,
    /// Whether the cluster has neither backups nor a token for its administrator yet.
    pub(super) is_new_cluster: bool,
    /// The name and password of an administrator to log in, if known.
    pub(super) login: Option<(String, SecretText)>,
}

impl NewNode {
    pub(super) async fn finish(
        &self,
        options: &MachineOptions,
        connection: &Connection,
    ) -> anyhow::Result<()> {
        let (id, url) = (self.config.node.id, &self.config.http.url);
        let has_service = options.dir.is_none() && service::has_systemd();
        let should_start = has_service && !options.no_start;
        let status = if should_start {
            output::note("The node is set up. Its files are kept if you interrupt this command now.");
            self.start().await.context("the node is set up but not ready (see `journalctl -u tessera`)")?;
            format!("Node {id} is ready at {url}")
        } else if has_service {
            format!("Node {id} is set up. Start it now:\n  sudo systemctl enable --now tessera")
        } else {
            let prefix = if options.dir.is_none() { "sudo -u tessera " } else { "" };
            format!(
                "Node {id} is set up. Start it now:\n  {prefix}tessera server --config {}",
                self.config_file.display()
            )
        };
        let (mut report, mut backups) = (None, None);
        if should_start {
            report = or_note("run `tessera doctor`", doctor_file::receive(&self.config.node.data_dir).await);
            let session = or_note("log in", self.log_in(connection).await).flatten();
            if let Some(session) = session.filter(|_| self.is_new_cluster) {
                backups =
                    or_note("schedule backups", Enable::with_defaults(&self.config_file, session).await);
            }
        }
        // The node has written its report before the first backup.
        if let Some(report) = report.as_mut().filter(|_| backups.is_some()) {
            report.findings.retain(|finding| finding.code != "no_recent_backup");
        }
        if connection.format() == Format::Json {
            return output::json(&json!({
                "node": id, "url": url, "config": self.config_file.to_string_lossy(), "ready": should_start,
                "backups": backups, "tokens": self.invitations, "doctor": report,
            }));
        }
        let steps = self.next_steps(backups.as_deref(), has_service);
        format!("{status}\n\n{steps}\n").lines().for_each(output::line);
        match report {
            Some(report) => {
                output::line("Findings of `tessera doctor`:");
                doctor::print_report(&report.findings);
            }
            None => output::line("Once all nodes have joined, log in and run `tessera doctor`."),
        }
        Ok(())
    }

    async fn start(&self) -> anyhow::Result<()> {
        doctor_file::request(&self.config.node.data_dir)?;
        service::start(&self.config)?;
        service::wait_until_ready(&self.config).await
    }

    fn has_generated_https_certificate(&self) -> bool {
        self.config
            .http
            .tls
            .as_ref()
            .is_some_and(|https| https.certificate == self.config.cluster.tls.certificate)
    }

    fn next_steps(&self, backups: Option<&Path>, has_service: bool) -> String {
        let NodeConfig { cluster, http, radius, .. } = &self.config;
        let ca = cluster.tls.ca.display();
        let mut lines = vec![
            "Open these ports:".to_owned(),
            format!("  TCP {} from the other nodes only", cluster.listen.port()),
            format!("  TCP {} from clients and joining machines", http.listen.port()),
        ];
        lines.extend(radius.listen.map(|address| format!("  UDP {} from RADIUS clients", address.port())));
        if self.has_generated_https_certificate() {
            lines.push(format!("HTTPS clients need the CA certificate {ca}"));
        } else if let Some(files) = &http.tls {
            let (certificate, key) = (files.certificate.display(), files.private_key.display());
            lines.push(format!(
                "\nThe HTTPS certificate was copied. To renew it, replace {certificate} and {key}."
            ));
            lines.push(
                "Pass --https-certificate and --https-key on every machine that joins, too.".to_owned(),
            );
        }
        lines
            .push("\nBack up these files once, and store them separately from your data backups:".to_owned());
        lines.push(format!("  {} (without it, all tokens and backups are lost)", cluster.key_file.display()));
        lines.extend(
            cluster.renewal.iter().map(|renewal| format!("  {ca} and {}", renewal.ca_key_file.display())),
        );
        if self.config.key_wrap.is_some() {
            lines.push(
                "Also back up the wrapping key in your HSM or KMS: the key file is useless without it."
                    .to_owned(),
            );
        }
        lines.push(match backups {
            Some(directory) => format!(
                "  {BACKUP_KEY_FILE}\nData backups are written to {} every night. Copy them off this machine.",
                directory.display()
            ),
            None if has_service => {
                "This machine takes no data backups yet. To schedule them:\n  sudo tessera backup enable".to_owned()
            }
            None => "No data backups are scheduled without the systemd service. Run `tessera backup create` daily."
                .to_owned(),
        });
        if let Some((login, _)) = self.login.as_ref().filter(|_| self.is_new_cluster) {
            lines.push(
                "\nProtect your account with an authenticator app, which you then need to sign in:"
                    .to_owned(),
            );
            lines
                .push(format!("  sudo tessera token init --type totp --owner {login} --realm {ADMIN_REALM}"));
        }
        if !self.invitations.is_empty() {
            lines.push("\nWithin an hour, run one of these commands on each additional machine:".to_owned());
            lines.extend(self.invitations.iter().map(|invitation| format!("  {}", invitation.command())));
            if self.config.key_wrap.is_some() {
                lines.push("Add --key-wrap FILE to each command.".to_owned());
            }
            lines.push(WARNING.to_owned());
        }
        lines.join("\n") + "\n"
    }

    /// Logs the administrator in and saves the session, if the password is known. Returns options that act as them.
    async fn log_in(&self, options: &Connection) -> anyhow::Result<Option<Connection>> {
        let Some((user, password)) = &self.login else { return Ok(None) };
        let mut connection =
            Connection { url: vec![self.config.http.url.clone()], api_key: None, ..options.clone() };
        if self.has_generated_https_certificate() {
            connection.ca = Some(self.config.cluster.tls.ca.clone());
        }
        let session = connection.anonymous()?.login(user, password.expose()).await?;
        let ca = connection.trusted_ca()?;
        if let Some(path) = session_file::path() {
            session_file::add(&path, SavedSession { urls: connection.url, nodes: Vec::new(), ca, session })?;
        }
        let (user, password) = (Some(user.clone()), Some(password.expose().to_owned()));
        Ok(Some(Connection { url: Vec::new(), user, password, api_key: None, ..options.clone() }))
    }
}

/// The node is running by now, so a later step that fails does not fail the command.
fn or_note<T>(step: &str, result: anyhow::Result<T>) -> Option<T> {
    result
        .inspect_err(|error| output::note(&format!("failed to {step}: {}", exit::explain_error(error))))
        .ok()
}
