//! `tessera policy`: manage and test policies.

mod lockout_warning;

use tessera_client::{
    DraftChange, GetPolicy, PoliciesPreview, Policy as PolicyEntry, PolicyChange, PolicyQuestion,
};
use tessera_core::import::FILE_BYTES_MAX;
use tessera_core::policy::{Scope, import_export, nondefault_otp_parameters};
use tessera_core::text::charset::decode_text;

use super::suggested_values::SuggestedValues;
use super::{realm, side_request, what_changed};
use crate::command::prelude::*;
use crate::{impact, input};

#[derive(Debug, Subcommand)]
pub(crate) enum Policy {
    /// List policies.
    #[command(mut_args(suggest_scopes))]
    List(GetPolicy),
    /// Create or change a policy.
    ///
    /// An existing policy keeps what you omit. A new one needs `--scope` and `--action`, and applies to everyone.
    ///
    /// Each field may be up to 64 KiB. Unknown actions, realms and resolvers and invalid values are rejected.
    ///
    /// The first policy in the scope `admin`, `audit`, `cluster`, `monitoring`, `reporting.access` or `tools` removes all
    /// permissions in that scope, and in `cluster`, from administrators whom no policy names. The command warns you and
    /// shows how to keep yours.
    #[command(
        after_help = "Examples:\n  tessera policy set pin_vpn --scope authentication --action otppin=1 \\\n    \
        --realm demo --client 10.0.0.0/8\n  tessera policy set helpdesk --scope admin --admin eve \\\n    \
        --action 'enable, disable, reset'\n  tessera policy set backups --scope cluster --action backup --admin nightly\n\n\
        Separate multiple actions with commas. Quote any value that contains a comma."
    )]
    Set(Set),
    /// Show a policy.
    Show {
        /// Policy name
        name: String,
    },
    /// Delete policies.
    Delete(Delete),
    /// Export policies to a file.
    Export(Export),
    /// Import policies from a file, atomically.
    ///
    /// The file uses LinOTP's INI format, in UTF-8 or UTF-16, and may be up to 1 MiB. Each policy is a `[name]` section
    /// with the keys `scope` and `action`. The keys `realm`, `user`, `client`, `time` and `active` are optional: by
    /// default, a policy is active and applies to everyone at all times. Keys are case-insensitive, `name` is ignored, and
    /// any other key is rejected. Lines that start with `#` or `;` are comments. Quote a `user` or `action` that has a `#`
    /// after a space.
    Import(Import),
    /// Show which policies would apply to a request.
    #[command(
        after_help = "Example:\n  tessera policy check otppin --scope authentication --owner alice --realm demo\n\n\
        The result shows whether a policy with the action applies, not whether that policy enables the \
        action."
    )]
    #[command(mut_args(suggest_scopes))]
    Check(PolicyQuestion),
    /// Explain why each policy that contains the given action does or does not apply to a request.
    ///
    /// This also reports stored time windows that are impossible, such as hour 25. They never match.
    #[command(after_help = "Example:\n  tessera policy explain otppin --scope authentication \\\n    \
        --owner alice --realm demo --client 10.0.0.1")]
    #[command(mut_args(suggest_scopes))]
    Explain(PolicyQuestion),
}

#[derive(Args, Debug)]
pub(crate) struct Set {
    /// Policy name: letters, digits and '_'
    name: String,
    /// Policy scope
    #[arg(long, value_parser = SCOPES)]
    scope: Option<String>,
    /// Actions, separated by commas
    #[arg(long)]
    action: Option<String>,
    /// Realms the policy applies to, separated by commas; `*` for all
    #[arg(long)]
    realm: Option<String>,
    /// Users, administrators or `group:NAME` entries the policy applies to, separated by commas; `*` for all
    ///
    /// Write a comma in a group's name as `\,`.
    #[arg(long, visible_alias = "admin", value_name = "LOGIN")]
    owner: Option<String>,
    /// Client addresses, networks, RADIUS clients or `nas:IDENTIFIER` entries, separated by commas; `*` for all
    #[arg(long)]
    client: Option<String>,
    /// When the policy applies, as minute, hour, day, month, weekday and year; empty means always
    #[arg(long)]
    time: Option<String>,
    /// Save the policy as inactive
    #[arg(long)]
    inactive: bool,
    /// Activate an inactive policy
    #[arg(long, conflicts_with = "inactive")]
    active: bool,
    /// Proceed even if administrators could be locked out
    ///
    /// Without this option, a change is rejected if no active `system` policy would grant `write` afterwards. Only the
    /// admin UI also checks that the permission goes to an existing administrator.
    #[arg(long)]
    enforce: bool,
    /// Show the impact on the last week's logins, but change nothing
    #[arg(long)]
    dry_run: bool,
}

#[derive(Args, Debug)]
pub(crate) struct Delete {
    /// Policy names
    #[arg(required = true)]
    names: Vec<String>,
    /// Proceed even if administrators could be locked out
    #[arg(long)]
    enforce: bool,
    /// Show the impact on the last week's logins, but change nothing
    #[arg(long)]
    dry_run: bool,
    /// Has no effect, because this command asks nothing
    #[arg(long = "yes", short = 'y')]
    _yes: bool,
}

#[derive(Args, Debug)]
pub(crate) struct Export {
    /// Output file [default: standard output]
    #[arg(value_parser = output::file())]
    file: Option<PathBuf>,
    /// Include inactive policies
    #[arg(long)]
    all: bool,
}

#[derive(Args, Debug)]
pub(crate) struct Import {
    /// Policy file
    file: PathBuf,
    /// Show what would change without importing
    #[arg(long)]
    dry_run: bool,
    /// File encoding if not Unicode, such as `windows-1252` (Windows ANSI)
    #[arg(long, value_name = "ENCODING")]
    encoding: Option<String>,
}

/// The value parser for `--scope`.
const SCOPES: SuggestedValues = SuggestedValues(|| Scope::ALL.into_iter().map(Scope::name).collect());

/// Unlike `mut_arg`, `mut_args` keeps the order of the options.
fn suggest_scopes(option: clap::Arg) -> clap::Arg {
    if option.get_id().as_str() == "scope" { option.value_parser(SCOPES) } else { option }
}

impl Policy {
    pub(super) async fn run(self, client: &Client, format: Format) -> anyhow::Result<()> {
        let client = &client.strict();
        match self {
            Self::List(filter) => list(client, format, &filter).await,
            Self::Set(set) => set.run(client, format).await,
            Self::Show { name } => show(client, format, name).await,
            Self::Delete(delete) => delete.run(client, format).await,
            Self::Export(export) => export.run(client).await,
            Self::Import(import) => import.run(client, format).await,
            Self::Check(query) => check(client, format, &query).await,
            Self::Explain(query) => explain(client, format, &query).await,
        }
    }
}

fn table(policies: &[PolicyEntry], format: Format) -> anyhow::Result<()> {
    let rows = policies.iter().map(|policy| {
        vec![
            policy.name.clone(),
            if policy.active { "yes" } else { "" }.to_owned(),
            policy.scope.clone(),
            policy.action.clone(),
            policy.realm.clone(),
            policy.user.clone(),
            policy.client.clone(),
        ]
    });
    let head = ["NAME", "ACTIVE", "SCOPE", "ACTION", "REALM", "USER", "CLIENT"];
    output::list(format, &json!(policies), &head, rows)
}

async fn list(client: &Client, format: Format, filter: &GetPolicy) -> anyhow::Result<()> {
    let policies = client.list_policies(filter).await?;
    if let (true, Some(name)) = (policies.is_empty(), &filter.realm) {
        realm::ensure_exists(client, format, name).await?;
    }
    table(&policies, format)
}

impl Set {
    async fn run(self, client: &Client, format: Format) -> anyhow::Result<()> {
        let all = client.list_policies(&GetPolicy { include_inactive: true, ..GetPolicy::default() }).await;
        let existing = side_request::or_warn("compare with the existing policies", all);
        let stored = existing.iter().flatten().find(|stored| stored.name == self.name).cloned();
        if existing.is_some() && stored.is_none() && (self.scope.is_none() || self.action.is_none()) {
            return Err(usage(format!("the new policy {} needs --scope and --action", self.name)));
        }
        let [realm, user, clients] = ["*"; 3].map(str::to_owned);
        let new = PolicyEntry {
            name: self.name,
            realm,
            user,
            client: clients,
            active: true,
            ..PolicyEntry::default()
        };
        let mut policy = stored.unwrap_or(new);
        // The server reads these fields again, so that a concurrent change to them is not lost.
        let mut kept = Vec::from_iter((!self.active && !self.inactive).then_some("active"));
        policy.active = (policy.active || self.active) && !self.inactive;
        for (name, given, field) in [
            ("scope", self.scope, &mut policy.scope),
            ("action", self.action, &mut policy.action),
            ("realm", self.realm, &mut policy.realm),
            ("user", self.owner, &mut policy.user),
            ("client", self.client, &mut policy.client),
            ("time", self.time, &mut policy.time),
        ] {
            match given {
                Some(text) => *field = text,
                None => kept.push(name),
            }
        }
        if self.dry_run {
            return impact::dry_run(client, format, DraftChange::SetPolicy(&policy), self.enforce).await;
        }
        let warning = existing.and_then(|existing| lockout_warning::warning(client, &policy, existing));
        lockout_warning::confirm_lost_rights(client, PolicyChange::Set(&policy), self.enforce).await?;
        what_changed::in_config(
            client,
            &[&format!("policies.{}", policy.name)],
            client.update_policy(&policy, &kept, self.enforce),
        )
        .await?;
        // Print only the name, since the action may contain a secret.
        let name = &policy.name;
        output::result(format, &format!("policy {name} set"), &json!({ "name": name }))?;
        warning.iter().flat_map(|text| text.lines()).for_each(output::note);
        warn_about_authenticator_apps(name, &policy.scope, &policy.action);
        Ok(())
    }
}

fn warn_about_authenticator_apps(name: &str, scope: &str, actions: &str) {
    if let Some(warning) = nondefault_otp_parameters::warning(scope, actions) {
        output::note(&format!("warning: policy {name} sets {warning}"));
    }
}

async fn show(client: &Client, format: Format, name: String) -> anyhow::Result<()> {
    let filter = GetPolicy { name: Some(name.clone()), include_inactive: true, ..GetPolicy::default() };
    let policies = client.list_policies(&filter).await?;
    let policy = policies.iter().find(|policy| policy.name == name);
    let policy = policy.with_context(|| format!("policy {name} not found"))?;
    if format == Format::Json {
        return output::json(&json!(policy));
    }
    let active = if policy.active { "yes" } else { "no" };
    for (field, text) in [
        ("name", policy.name.as_str()),
        ("active", active),
        ("scope", &policy.scope),
        ("action", &policy.action),
        ("realm", &policy.realm),
        ("user", &policy.user),
        ("client", &policy.client),
        ("time", &policy.time),
    ] {
        output::line(format!("{field:<8}{text}").trim_end());
    }
    Ok(())
}

impl Delete {
    async fn run(self, client: &Client, format: Format) -> anyhow::Result<()> {
        if self.dry_run {
            return impact::dry_run(client, format, DraftChange::DeletePolicies(&self.names), self.enforce)
                .await;
        }
        let names: Vec<&str> = self.names.iter().map(String::as_str).collect();
        lockout_warning::confirm_lost_rights(client, PolicyChange::Delete(&names), self.enforce).await?;
        let deleted = client.delete_policies(&names, self.enforce).await?;
        let missing: Vec<&str> =
            names.iter().copied().filter(|name| !deleted.iter().any(|known| known == name)).collect();
        if !deleted.is_empty() {
            let text = format!("policy {} deleted", deleted.join(", "));
            output::result(format, &text, &json!({ "deleted": deleted }))?;
        }
        anyhow::ensure!(missing.is_empty(), "policy {} not found", missing.join(", "));
        Ok(())
    }
}

impl Export {
    async fn run(self, client: &Client) -> anyhow::Result<()> {
        let filter = GetPolicy { include_inactive: self.all, ..GetPolicy::default() };
        let text = client.export_policies(&filter).await?;
        if let Some(file) = self.file {
            std::fs::write(&file, text).with_context(|| format!("cannot write {}", file.display()))?;
        } else {
            output::print_raw(text.as_bytes());
        }
        Ok(())
    }
}

impl Import {
    async fn run(self, client: &Client, format: Format) -> anyhow::Result<()> {
        let content = input::read(&self.file, FILE_BYTES_MAX)?;
        let text = decode_text(content, self.encoding.as_deref().unwrap_or_default())?;
        // Syntax errors are ignored here, because the server reports them.
        for (name, policy) in import_export::import(&text).unwrap_or_default() {
            warn_about_authenticator_apps(&name, &policy.scope, &policy.action);
        }
        lockout_warning::confirm_lost_rights(client, PolicyChange::Import(&text), self.dry_run).await?;
        if self.dry_run {
            let preview = client.preview_policies(&text).await?;
            impact::note(preview.impact.as_ref());
            let PoliciesPreview { created, changed, unchanged, .. } = &preview;
            let lines = [("created", created), ("changed", changed), ("unchanged", unchanged)]
                .into_iter()
                .filter(|(_, names)| !names.is_empty())
                .map(|(outcome, names)| format!("{} {outcome}: {}", names.len(), names.join(", ")));
            return output::print_results(format, lines, &json!(preview));
        }
        let count = what_changed::in_config(
            client,
            &["policies.*"],
            client.import_policies("policy.cfg", text.as_bytes()),
        )
        .await?;
        output::result(format, &format!("{count} policies imported"), &json!({ "imported": count }))
    }
}

async fn explain(client: &Client, format: Format, query: &PolicyQuestion) -> anyhow::Result<()> {
    let (explanations, logins) = client.explain_logins(query).await?;
    if format == Format::Json {
        return output::json(&json!(explanations));
    }
    let rows = explanations
        .iter()
        .map(|entry| vec![entry.policy.name.clone(), entry.policy.action.clone(), entry.reason.clone()]);
    output::table(&["NAME", "ACTION", "VERDICT"], rows);
    let is_replaced = matches!(query.action.as_str(), "otppin" | "passthru" | "passOnNoToken" | "setrealm");
    if is_replaced && logins.iter().any(|login| login.application.is_some()) {
        output::note(&format!("{} counts only at applications of type linotp.", query.action));
    }
    let other = if logins.len() > 1 { "LinOTP's rules" } else { "login" };
    for login in &logins {
        output::note(&format!("{}: {}", login.application.as_deref().unwrap_or(other), login.message));
    }
    Ok(())
}

async fn check(client: &Client, format: Format, query: &PolicyQuestion) -> anyhow::Result<()> {
    let answer = client.check_policy(query).await?;
    if format == Format::Json {
        return output::json(&json!(answer));
    }
    match (&answer.note, answer.policies.as_slice()) {
        (Some(note), _) => output::line(note),
        (None, []) => output::line("no policy applies"),
        (None, policies) => table(policies, format)?,
    }
    Ok(())
}
