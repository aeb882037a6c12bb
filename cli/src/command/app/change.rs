//! `tessera app add`, `set` and `remove`, which show their impact before they save.

use clap::Args;
use serde_json::json;
use tessera_client::{ApplicationChange, Client, Impact, SavedApplication, Secret};
use tessera_core::record::ApplicationKind;

use super::options::Options;
use super::show::{oidc_fields, summary};
use crate::command::prompt::Confirmation;
use crate::command::what_changed;
use crate::impact;
use crate::output::{self, Format};

#[derive(Args, Debug)]
pub(crate) struct Add {
    /// How the application connects; `linotp` follows the policies, as LinOTP and privacyIDEA do, and needs no key
    #[arg(long = "type", value_name = "TYPE", value_parser = ApplicationKind::ALL.map(ApplicationKind::name))]
    kind: String,
    #[command(flatten)]
    settings: Set,
}

#[derive(Args, Debug)]
pub(crate) struct Set {
    /// Application name, as shown in the audit log
    name: String,
    #[command(flatten)]
    options: Options,
    #[command(flatten)]
    flags: Flags,
}

#[derive(Args, Debug)]
pub(crate) struct Remove {
    /// Application name
    name: String,
    #[command(flatten)]
    flags: Flags,
}

#[derive(Args, Debug)]
struct Flags {
    /// Show the impact on the last week's logins, and save nothing
    #[arg(long)]
    dry_run: bool,
    #[command(flatten)]
    confirmation: Confirmation,
}

impl Add {
    pub(super) async fn run(self, client: &Client, format: Format) -> anyhow::Result<()> {
        self.settings.run(client, format, Some(self.kind)).await
    }
}

impl Set {
    /// Creates the application if `new_kind` is given, and otherwise updates it.
    pub(super) async fn run(
        self,
        client: &Client,
        format: Format,
        new_kind: Option<String>,
    ) -> anyhow::Result<()> {
        let Self { name, options, flags } = self;
        let mut change = options.into_change()?;
        change.is_new = Some(new_kind.is_some());
        change.kind = new_kind;
        if flags.dry_run {
            let draft = preview(client, &name, &change).await?;
            output::note(&summary(&draft.application));
            return output::print_results(format, dry_run_lines(draft.impact.as_ref()), &to_json(&draft));
        }
        if flags.confirmation.needs_prompt() || change.radius_clients.is_some() {
            let impact = preview(client, &name, &change).await?.impact;
            note_impact(impact.as_ref());
            if impact.is_none_or(|impact| !impact.groups.is_empty() || !impact.notes.is_empty()) {
                flags.confirmation.confirm(&format!("Save application {name}?"))?;
            }
        }
        let item = format!("applications.{name}");
        let saved = what_changed::in_config(
            client,
            &[&item, "radius_clients.*"],
            client.set_application(&name, &change),
        )
        .await?;
        print_saved(format, &saved)
    }
}

impl Remove {
    pub(super) async fn run(self, client: &Client, format: Format) -> anyhow::Result<()> {
        let Self { name, flags } = self;
        let remove = |dry_run| client.remove_application(&name, dry_run);
        if flags.dry_run || flags.confirmation.needs_prompt() {
            let draft = remove(true).await?;
            what_changed::summarize("RADIUS clients that would be removed", &draft.removed_radius_clients);
            if flags.dry_run {
                return output::print_results(format, dry_run_lines(draft.impact.as_ref()), &draft);
            }
            note_impact(draft.impact.as_ref());
            flags.confirmation.confirm(&format!("Remove application {name}?"))?;
        }
        let removed = remove(false).await?;
        what_changed::summarize("RADIUS clients removed", &removed.removed_radius_clients);
        output::result(format, &format!("application {name} removed"), &removed)
    }
}

async fn preview(
    client: &Client,
    name: &str,
    change: &ApplicationChange,
) -> anyhow::Result<SavedApplication> {
    let mut change = change.clone();
    change.dry_run = true;
    let draft = client.set_application(name, &change).await?;
    draft.warnings.iter().for_each(|warning| output::server_warning(warning));
    Ok(draft)
}

fn note_impact(impact: Option<&Impact>) {
    impact.into_iter().flat_map(impact::lines).for_each(|line| output::note(&line));
}

fn dry_run_lines(impact: Option<&Impact>) -> Vec<String> {
    impact.into_iter().flat_map(impact::lines).chain(["dry run: nothing was changed".to_owned()]).collect()
}

/// A generated secret is alone on standard output, so that it can be redirected to a file.
fn print_saved(format: Format, saved: &SavedApplication) -> anyhow::Result<()> {
    let SavedApplication { application, created, secret, warnings, .. } = saved;
    warnings.iter().for_each(|warning| output::server_warning(warning));
    let message = format!("application {} {}", application.name, if *created { "added" } else { "saved" });
    if format == Format::Text {
        output::note(&summary(application));
        for (label, value) in oidc_fields(application) {
            output::note(&format!("  {label:16}{value}"));
        }
        if secret.is_some() {
            let noun =
                if application.keys.is_empty() || application.oidc.is_some() { "secret" } else { "key" };
            output::note(&format!("{message}; its {noun} is shown only once:"));
        }
    }
    output::result(format, secret.as_ref().map_or(message.as_str(), Secret::expose), &to_json(saved))
}

fn to_json(saved: &SavedApplication) -> serde_json::Value {
    let oidc = saved.application.oidc.as_ref();
    json!({
        "name": saved.application.name,
        "application": saved.application,
        "issuer": oidc.map(|oidc| &oidc.issuer),
        "client_id": oidc.map(|oidc| &oidc.client_id),
        "secret": saved.secret.as_ref().map(Secret::expose),
        "warnings": saved.warnings,
        "impact": saved.impact,
    })
}
