//! `tessera resolver replace`.

use clap::Args;
use tessera_client::{Client, ReplaceResolver, ResolverReplacement};

use crate::command::prompt::Confirmation;
use crate::output::{self, Format};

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
