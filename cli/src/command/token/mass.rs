//! Commands for one token, a user's tokens, or all tokens that match a filter, which are listed first.

use std::collections::BTreeSet;
use std::io::IsTerminal as _;

use clap::Args;
use serde_json::json;
use tessera_client::{Client, ClientError, ShowRequest, TokenSelector, UserRef};

use super::many::{self, NAMED_MAX};
use super::search::{self, FoundTokens};
use super::{OwnerOptions, TYPES};
use crate::command::prompt;
use crate::exit::Usage;
use crate::output::{self, Format};

/// The error number of an unknown serial.
const UNKNOWN_SERIAL: i64 = 1102;

/// Shown by `--help`.
pub(super) fn examples(command: &str) -> String {
    format!(
        "Examples:
  tessera token {command} OATH0001
  tessera token {command} --owner alice --realm demo
  tessera token {command} --filter imported --realm demo --dry-run
  tessera token {command} 'OATH*' --type hmac --yes"
    )
}

/// A change to tokens.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Change {
    Enable,
    Disable,
    Remove,
    Reset,
    Unassign,
}

impl Change {
    /// What happened to a token.
    const fn done(self) -> &'static str {
        match self {
            Self::Enable => "enabled",
            Self::Disable => "disabled",
            Self::Remove => "removed",
            Self::Reset => "reset",
            Self::Unassign => "unassigned",
        }
    }

    async fn request(self, client: &Client, which: &TokenSelector) -> Result<u64, ClientError> {
        match self {
            Self::Enable => client.enable_tokens(which).await,
            Self::Disable => client.disable_tokens(which).await,
            Self::Remove => client.remove_tokens(which).await,
            Self::Reset => client.reset_tokens(which).await,
            Self::Unassign => {
                client.unassign_token(which.serial.as_deref().unwrap_or_default()).await.map(|()| 1)
            }
        }
    }

    /// Changes one token, retrying while the cluster does not answer. Every change can be repeated; if the answer to a removal
    /// was lost, the next attempt finds the token unknown.
    async fn persist(self, client: &Client, serial: &str) -> Result<(), ClientError> {
        let which = &TokenSelector::serial(serial);
        many::persist(|attempt| async move {
            match self.request(client, which).await {
                Err(ClientError::Api { code: UNKNOWN_SERIAL, .. }) if self == Self::Remove && attempt > 1 => {
                    Ok(())
                }
                end => end.map(drop),
            }
        })
        .await
    }
}

/// Which tokens.
#[derive(Args, Debug)]
pub(crate) struct Which {
    /// Serial number; with `*` every token like it
    #[arg(required_unless_present_any = ["owner", "filter", "token_type", "realm"], conflicts_with = "owner")]
    serial: Option<String>,
    #[command(flatten)]
    owner: OwnerOptions,
    /// Every token with this text in its serial, type, description or owner
    #[arg(long, value_name = "TEXT")]
    filter: Option<String>,
    /// Every token of this type
    #[arg(long = "type", value_name = "TYPE", value_parser = TYPES, hide_possible_values = true)]
    token_type: Option<String>,
    /// Names the tokens and changes none
    #[arg(long)]
    dry_run: bool,
    /// Does not ask before many tokens are changed
    #[arg(long, short)]
    yes: bool,
}

impl Which {
    /// Whether the tokens have to be listed before they are changed.
    fn is_listed(&self, change: Change) -> bool {
        // A removal cannot be undone: a person at the terminal sees the owner's tokens first.
        let asks =
            change == Change::Remove && self.owner.owner.is_some() && !self.yes && prompt::is_possible();
        asks || self.dry_run || self.is_filter(change)
    }

    /// Whether the server cannot find the tokens by itself.
    fn is_filter(&self, change: Change) -> bool {
        let is_pattern = |text: &Option<String>| text.as_deref().is_some_and(|text| text.contains('*'));
        let names_one = self.serial.is_some() || (self.owner.owner.is_some() && change != Change::Unassign);
        self.filter.is_some()
            || (self.serial.is_some() && self.owner.realm.is_some())
            || self.token_type.is_some()
            || is_pattern(&self.serial)
            || is_pattern(&self.owner.owner)
            || !names_one
    }

    pub(super) async fn run(self, client: &Client, format: Format, change: Change) -> anyhow::Result<()> {
        if self.is_listed(change) {
            return self.run_listed(client, format, change).await;
        }
        self.run_at_once(client, format, change).await
    }

    async fn run_at_once(self, client: &Client, format: Format, change: Change) -> anyhow::Result<()> {
        let also = if self.blocked_user(change).is_some() {
            "; any sessions and links of the user have ended"
        } else {
            ""
        };
        let which = TokenSelector { serial: self.serial, user: self.owner.user() };
        let changed = change.request(client, &which).await?;
        anyhow::ensure!(changed > 0, "no token {}{also}", change.done());
        tell(format, change.done(), changed)
    }

    /// The user from whom the command takes all tokens, and whose sessions have to end even if there is no active token.
    fn blocked_user(&self, change: Change) -> Option<UserRef> {
        let takes_away = matches!(change, Change::Disable | Change::Remove | Change::Unassign);
        // Unassigning always lists the tokens, so the selection is judged as that of a removal.
        self.owner.user().filter(|_| {
            takes_away && !self.dry_run && self.serial.is_none() && !self.is_filter(Change::Remove)
        })
    }

    async fn run_listed(self, client: &Client, format: Format, change: Change) -> anyhow::Result<()> {
        let serials = self.list(client, change).await?;
        let blocked = self.blocked_user(change);
        if serials.is_empty()
            && let Some(user) = &blocked
        {
            if change != Change::Unassign {
                return self.run_at_once(client, format, change).await;
            }
            end_sessions(client, user).await;
        }
        anyhow::ensure!(!serials.is_empty(), "no token fits, none {}", change.done());
        if self.dry_run {
            return match format {
                Format::Json => output::json(&json!({ "dry_run": true, "tokens": serials })),
                Format::Text => {
                    serials.iter().for_each(|serial| output::line(serial));
                    output::note(&format!("{} would be {}", tokens(serials.len()), change.done()));
                    Ok(())
                }
            };
        }
        if !self.yes && !confirmed(&serials, change)? {
            anyhow::bail!("nothing was changed");
        }
        match &blocked {
            Some(user) if change == Change::Unassign => end_sessions(client, user).await,
            Some(user) => {
                let which = TokenSelector { serial: None, user: Some(user.clone()) };
                let changed = usize::try_from(change.request(client, &which).await?)?;
                return many::report(format, change.done(), changed, &Vec::new());
            }
            None => {}
        }
        let total = serials.len();
        let changed = |serial: String| {
            let client = client.clone();
            async move { change.persist(&client, &serial).await }
        };
        let failed = many::each(serials.into_iter().collect(), String::clone, changed).await;
        many::report(format, change.done(), total, &failed)
    }

    /// The serials of the matching tokens, each once.
    async fn list(&self, client: &Client, change: Change) -> anyhow::Result<BTreeSet<String>> {
        if !self.is_filter(change) {
            // Exactly those that the change itself would find.
            let which = TokenSelector { serial: self.serial.clone(), user: self.owner.user() };
            let found = client.selected_tokens(&which).await?;
            return Ok(found.into_iter().map(|row| row.serial).collect());
        }
        let fits =
            |found: &str| self.token_type.as_deref().is_none_or(|kind| kind.eq_ignore_ascii_case(found));
        let request = ShowRequest {
            serial: self.serial.clone(),
            user: self.owner.owner.clone(),
            realm: self.owner.realm.clone(),
            ..ShowRequest::default()
        };
        if let Some(text) = self.filter.as_deref().filter(|text| !search::is_word(text)) {
            let FoundTokens { tokens, without_owners } = search::containing(client, &request, text).await?;
            if let Some(problem) = without_owners {
                let text =
                    format!("nothing was changed: the logins of owners could not be searched for '{text}'");
                return Err(anyhow::Error::from(problem).context(text));
            }
            return Ok(tokens
                .into_iter()
                .filter(|row| fits(&row.token_type))
                .map(|row| row.serial)
                .collect());
        }
        let request = ShowRequest { filter: self.filter.clone(), ..request };
        let mut serials = BTreeSet::new();
        search::each(client, &request, |row| {
            if fits(&row.token_type) {
                serials.insert(row.serial);
            }
        })
        .await?;
        Ok(serials)
    }
}

/// Ends the sessions of a user whose tokens are unassigned: `/admin/unassign` takes no user.
///
/// The sessions also end with any active token, so a failure, such as a missing right, is only reported.
async fn end_sessions(client: &Client, user: &UserRef) {
    if let Err(problem) = client.end_sessions(user).await {
        output::note(&format!("failed to end the sessions of {}: {problem}", user.login));
    }
}

pub(super) fn tokens(number: usize) -> String {
    if number == 1 { "1 token".to_owned() } else { format!("{number} tokens") }
}

/// Prints how many tokens were changed.
pub(super) fn tell(format: Format, done: &str, changed: u64) -> anyhow::Result<()> {
    let text = format!("{} {done}", tokens(usize::try_from(changed)?));
    output::result(format, &text, &json!({ done: changed }))
}

/// Asks the person at the terminal. Without a terminal, the command needs explicit consent.
fn confirmed(serials: &BTreeSet<String>, change: Change) -> anyhow::Result<bool> {
    let number = tokens(serials.len());
    if !std::io::stdin().is_terminal() {
        let text =
            format!("{number} would be {}: confirm with --yes, or see them with --dry-run", change.done());
        return Err(Usage(text).into());
    }
    let mut named: Vec<&str> = serials.iter().take(NAMED_MAX).map(String::as_str).collect();
    if serials.len() > NAMED_MAX {
        named.push("…");
    }
    output::note(&format!("{number}: {}", named.join(" ")));
    prompt::agrees(&format!("Shall {number} be {}?", change.done()))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn which(serial: Option<&str>, owner: Option<&str>) -> Which {
        let owner = OwnerOptions { owner: owner.map(str::to_owned), realm: None };
        let serial = serial.map(str::to_owned);
        Which { serial, owner, filter: None, token_type: None, dry_run: false, yes: false }
    }

    #[test]
    fn taking_all_tokens_of_one_user_blocks_the_user() {
        let alice = || which(None, Some("alice"));
        for change in [Change::Disable, Change::Remove, Change::Unassign] {
            assert!(alice().blocked_user(change).is_some());
            assert!(which(None, Some("a*")).blocked_user(change).is_none());
            assert!(Which { dry_run: true, ..alice() }.blocked_user(change).is_none());
            assert!(Which { token_type: Some("sms".to_owned()), ..alice() }.blocked_user(change).is_none());
        }
        assert!(alice().blocked_user(Change::Reset).is_none());
    }

    #[test]
    fn only_what_names_its_tokens_is_done_at_once() {
        let disabled = |which: Which| !which.is_listed(Change::Disable);
        assert!(disabled(which(Some("A"), None)) && disabled(which(None, Some("alice"))));
        assert!(!disabled(which(Some("A*"), None)) && !disabled(which(None, Some("a*"))));
        assert!(!disabled(which(None, None)), "a realm alone");
        assert!(!disabled(Which { dry_run: true, ..which(Some("A"), None) }));
        assert!(!disabled(Which { filter: Some("x".to_owned()), ..which(Some("A"), None) }));
        assert!(which(None, Some("alice")).is_listed(Change::Unassign), "the server takes one serial");
    }
}
