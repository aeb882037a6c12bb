//! `tessera resolver`: manage the resolvers that look up users.

mod add;

use tessera_client::{Method, ReplaceResolver, ResolverCheck, ResolverReplacement, ResolverReport};
use tessera_core::resolver::failure::FailureCause;

use super::prompt::Confirmation;
use super::test_first::TestFirst;
use super::{side_request, what_changed};
use crate::command::prelude::*;

#[derive(Debug, Subcommand)]
pub(crate) enum Resolver {
    /// List resolvers.
    List,
    /// Show a resolver's parameters.
    Show {
        /// Resolver name
        name: String,
    },
    /// Create or update a resolver and test it; prompts for missing settings.
    ///
    /// An existing resolver keeps the settings that you omit. Enter its password again when you change the server,
    /// account or TLS settings.
    ///
    /// If the test fails, the exit code is 1. The settings are still saved, unless they would replace working ones.
    #[command(after_help = add::EXAMPLES)]
    Add(Box<add::Add>),
    /// Test a resolver's connection to its directory, database or file.
    ///
    /// It also reports mapped attributes and columns that are missing.
    ///
    /// If the test fails, the exit code is 1 and `--json` prints `name`, `cause` and `error`.
    Test {
        /// Resolver name
        name: String,
    },
    /// Create or update a resolver for a passwd-format file.
    #[command(
        name = "add-passwd",
        after_help = "Example:\n  tessera resolver add-passwd files /etc/tessera/users\n\n\
        The file must exist at this path on every node."
    )]
    AddPasswd {
        /// Resolver name
        name: String,
        /// Path of the file on every node
        file: String,
        #[command(flatten)]
        test_first: TestFirst,
    },
    /// Put a new resolver in the place of an old one, everywhere and at once.
    ///
    /// Moves tokens, blocks, realms, applications, policies and roles. Users are matched by login, and groups by ID or name.
    /// Both directories must be available. It is safe to repeat, and then moves what has found a match since.
    ///
    /// The old resolver's users are signed out. Requires the Owner role.
    #[command(
        after_help = "Examples:\n  tessera resolver replace staff staff-new --dry-run\n  tessera resolver replace staff staff-new"
    )]
    Replace(Replace),
    /// Delete a resolver that no realm uses.
    Delete {
        /// Resolver name
        name: String,
        #[command(flatten)]
        confirmation: Confirmation,
    },
}

/// Extracts the name from a specification such as `useridresolver.SQLIdResolver.IdResolver.staff`.
pub(super) fn resolver_name(spec: &str) -> &str {
    spec.rsplit('.').next().unwrap_or(spec)
}

/// Formats resolvers as names on a terminal, and as full specifications for scripts.
pub(super) fn format_resolvers(specs: &[String]) -> String {
    let display = |spec: &String| match output::terminal_width() {
        Some(_) => resolver_name(spec).to_owned(),
        None => spec.clone(),
    };
    specs.iter().map(display).collect::<Vec<_>>().join(", ")
}

/// Checks that the resolver exists, so that a typo is not mistaken for an empty resolver. Skipped for administrators
/// who may not list resolvers.
///
/// # Errors
/// Fails if the resolver does not exist, but only when printing text to a terminal.
pub(super) async fn ensure_exists(client: &Client, format: Format, name: &str) -> anyhow::Result<()> {
    // Strip the specification that the server accepts in parentheses after the name.
    let bare_name = name.split('(').next().unwrap_or_default().trim();
    let Some(resolvers) =
        side_request::or_warn("check that the resolver exists", client.list_resolvers().await)
    else {
        return Ok(());
    };
    let is_known = resolvers.iter().any(|resolver| resolver.name.eq_ignore_ascii_case(bare_name));
    if is_known { Ok(()) } else { output::not_found(format, &format!("resolver {bare_name} not found")) }
}

/// Says so if a resolver counts as having replaced another, which costs namesakes their exemptions.
pub(super) async fn note_links(client: &Client, name: &str) {
    let reply = client.call(Method::Get, "/system/getResolver", &[("resolver", name)]).await;
    let reply = side_request::or_warn("check for linked resolvers", reply).unwrap_or_default();
    if let Some(linked) = reply.pointer("/result/value/linked_resolvers") {
        output::note(&format!(
            "resolver {name} counts as holding the same people as {}; if it does not, give them different values of \
             resolver_organization.NAME. Only `tessera resolver replace` carries policies over: otherwise a restriction by \
             #memberOf, another attribute or a resolver's name may no longer match",
            output::to_plain_text(linked)
        ));
    }
}

impl Resolver {
    pub(super) async fn run(self, client: &Client, format: Format) -> anyhow::Result<()> {
        match self {
            Self::List => list(client, format).await,
            Self::Show { name } => show(client, format, &name).await,
            Self::Add(add) => add.run(client, format).await,
            Self::Replace(replace) => replace.run(client, format).await,
            Self::Test { name } => test(client, format, &name).await,
            Self::AddPasswd { name, file, test_first } => {
                let exists = client.resolver(&name).await?.is_some();
                let draft =
                    Draft { name: &name, kind: "passwdresolver", exists, parameters: &[("fileName", &file)] };
                draft.save(client, format, Some(test_first)).await?;
                output::result(format, &format!("resolver {name} set"), &json!({ "name": name }))
            }
            Self::Delete { name, confirmation } => {
                confirmation.confirm(&format!(
                    "Delete resolver {name}, including its imported users or stored password?"
                ))?;
                anyhow::ensure!(client.strict().delete_resolver(&name).await?, "resolver {name} not found");
                output::result(format, &format!("resolver {name} deleted"), &json!({ "deleted": true }))
            }
        }
    }
}

/// Tests a resolver and prints the result. Returns an error if the test fails.
async fn test(client: &Client, format: Format, name: &str) -> anyhow::Result<()> {
    let ResolverReport { check, cause, .. } = client.resolver_report(name).await?;
    match check {
        ResolverCheck::Works { users, more, note } => {
            let qualifier = if more { "more than " } else { "" };
            let count = format!("{qualifier}{users} {}", if users == 1 { "user" } else { "users" });
            let text = match note.as_str() {
                "" => format!("resolver {name} works: {count}"),
                note => format!("resolver {name} has {count}, but {note}"),
            };
            let all = json!({ "name": name, "users": users, "more": more, "note": note });
            output::result(format, &text, &all)
        }
        ResolverCheck::Fails(problem) => {
            print_failure(format, name, cause.as_deref(), &problem)?;
            anyhow::bail!("test failed for resolver {name}: {}", with_hint(&problem, cause.as_deref()))
        }
    }
}

fn print_failure(format: Format, name: &str, cause: Option<&str>, problem: &str) -> anyhow::Result<()> {
    match format {
        Format::Json => output::json(&json!({ "name": name, "cause": cause, "error": problem })),
        Format::Text => Ok(()),
    }
}

fn with_hint(problem: &str, cause: Option<&str>) -> String {
    match FAILURE_HINTS.iter().find(|(known, _)| cause == Some(known.code())) {
        Some((_, flags)) => format!("{problem}; check {flags} in `tessera resolver add`"),
        None => problem.to_owned(),
    }
}

/// A definition that is about to be saved.
struct Draft<'a> {
    name: &'a str,
    kind: &'a str,
    exists: bool,
    parameters: &'a [(&'a str, &'a str)],
}

impl Draft<'_> {
    async fn save(
        &self,
        client: &Client,
        format: Format,
        test_first: Option<TestFirst>,
    ) -> anyhow::Result<()> {
        let Self { name, kind, exists, parameters } = *self;
        let previous = exists.then_some(name);
        if let Some(test_first) = test_first.filter(|_| exists) {
            let mut failure = None;
            let draft = async {
                let ResolverReport { check, cause, .. } =
                    client.resolver_draft_report(name, kind, previous, parameters).await?;
                failure = into_result(check).err().map(|problem| (cause, problem));
                Ok(failure
                    .as_ref()
                    .map_or(Ok(()), |(cause, problem)| Err(with_hint(problem, cause.as_deref()))))
            };
            let stored = async { client.test_resolver(name).await.map(into_result) };
            let result = Box::pin(test_first.check(&format!("resolver {name}"), draft, stored)).await;
            if let Some((cause, problem)) = failure.filter(|_| result.is_err()) {
                print_failure(format, name, cause.as_deref(), &problem)?;
            }
            result?;
        }
        let change = client.set_resolver(name, kind, previous, parameters);
        Ok(what_changed::in_config(client, &[&format!("resolvers.{name}")], change).await?)
    }
}

fn into_result(check: ResolverCheck) -> Result<(), String> {
    match check {
        ResolverCheck::Works { .. } => Ok(()),
        ResolverCheck::Fails(problem) => Err(problem),
    }
}

/// The command-line flags to suggest for each cause of a failed connection test.
const FAILURE_HINTS: &[(FailureCause, &str)] = &[
    (FailureCause::EncryptionRequired, "--server"),
    (FailureCause::AnonymousBindRefused, "--account"),
    (FailureCause::CredentialsRefused, "--account and --secret-file"),
    (FailureCause::UnknownCertificateAuthority, "--ca-certificate"),
    (FailureCause::UnknownHost, "--server"),
    (FailureCause::ConnectionRefused, "--server"),
    (FailureCause::BaseDnNotFound, "--base"),
    (FailureCause::DatabaseNotFound, "--database"),
    (FailureCause::TableNotFound, "--table and --map"),
    (FailureCause::FileNotFound, "--file"),
];

async fn list(client: &Client, format: Format) -> anyhow::Result<()> {
    let resolvers = client.list_resolvers().await?;
    let value = resolvers.iter().map(|one| json!({ "name": one.name, "type": one.kind, "spec": one.spec }));
    // Omit the specification column on narrow terminals, since it only matters to API callers.
    let columns = if output::is_wide() { 3 } else { 2 };
    let head = ["NAME", "TYPE", "SPECIFICATION"];
    let rows = resolvers.iter().map(|one| [&one.name, &one.kind, &one.spec]);
    let rows = rows.map(|row| row.into_iter().take(columns).cloned().collect());
    output::list(format, &Value::from_iter(value), head.get(..columns).unwrap_or_default(), rows)
}

async fn show(client: &Client, format: Format, name: &str) -> anyhow::Result<()> {
    let Some(resolver) = client.resolver(name).await? else { anyhow::bail!("resolver {name} not found") };
    if format == Format::Json {
        return output::json(&json!(resolver));
    }
    let head = [vec!["type".to_owned(), resolver.kind], vec!["spec".to_owned(), resolver.spec]];
    let parameters =
        resolver.parameters.into_iter().map(|(key, value)| vec![key, output::to_plain_text(&value)]);
    output::table(&["PARAMETER", "VALUE"], head.into_iter().chain(parameters));
    note_links(client, name).await;
    Ok(())
}

/// The number of logins in one line of text. `--json` has all.
const LOGINS_MAX: usize = 200;

#[derive(Args, Debug)]
pub(crate) struct Replace {
    #[command(flatten)]
    request: ReplaceResolver,
    #[command(flatten)]
    confirmation: Confirmation,
}

impl Replace {
    pub(super) async fn run(self, client: &Client, format: Format) -> anyhow::Result<()> {
        if !self.request.dry_run && self.confirmation.needs_prompt() {
            let preview = client.run(&ReplaceResolver { dry_run: true, ..self.request.clone() }).await?;
            self.describe(&preview).iter().for_each(|line| output::note(line));
            anyhow::ensure!(self.request.force || preview.objection.is_none(), "nothing was changed");
            self.confirmation
                .confirm(&format!("Replace resolver {} with {}?", self.request.from, self.request.to))?;
        }
        let result = client.run(&self.request).await?;
        output::print_results(format, self.describe(&result), &result)
    }

    fn describe(&self, result: &ResolverReplacement) -> Vec<String> {
        let (ReplaceResolver { from: old, to: new, .. }, verb) =
            (&self.request, if result.dry_run { "would replace" } else { "replaced" });
        let mut lines =
            vec![format!("{verb} resolver {old} with {new}; both count as holding the same people")];
        lines.push(format!("tokens: {} moved, {} left behind", result.tokens, result.tokens_left));
        let logins = |has_tokens: bool| -> Vec<String> {
            let users = result.unmatched_users.iter().filter(|user| user.has_tokens == has_tokens);
            users.map(|user| user.login.clone()).collect()
        };
        let groups: Vec<_> =
            result.unmatched_groups.iter().map(|one| format!("{} ({})", one.group, one.used_by)).collect();
        for (label, names) in [
            ("realms", &result.realms),
            ("applications", &result.applications),
            ("policies", &result.policies),
            ("roles", &result.roles),
            ("token owners without a match", &logins(true)),
            ("other users without a match", &logins(false)),
            ("groups without a match", &groups),
            ("roles that end", &result.ended_roles),
        ] {
            let (shown, rest) = names.split_at(names.len().min(LOGINS_MAX));
            let more = if rest.is_empty() {
                String::new()
            } else {
                format!(", and {} more; --json lists all", rest.len())
            };
            lines.extend((!names.is_empty()).then(|| format!("{label}: {}{more}", shown.join(", "))));
        }
        if !groups.is_empty() {
            lines.push(format!(
                "such a group admits nobody, and a policy that restricts it rejects its members, users whom {old} lacks, and \
                 everyone while {old} is down; create the group or edit the rule"
            ));
        }
        for one in &result.differences {
            lines.push(format!(
                "{} applies differently to {} of the users: {}",
                one.subject,
                one.users,
                one.examples.join(", ")
            ));
        }
        if let Some(objection) = result.objection.as_ref().filter(|_| result.dry_run && !self.request.force) {
            lines.push(format!("this needs --force, because {objection}"));
        }
        lines
    }
}
