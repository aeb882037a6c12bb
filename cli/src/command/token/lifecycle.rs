//! `tessera token enable`, `disable`, `remove`, `reset` and `unassign`, applied to one token, a user's tokens, or the
//! tokens that match a filter; and `purge`, which deletes tokens so that they cannot be restored.

use std::collections::BTreeSet;
use std::io::IsTerminal as _;

use tessera_client::{
    ChangedTokens, DiagnoseUser, Diagnosis, EndSessions, PurgeToken, ShowRequest, TokenAction, TokenRow,
    TokenSelector, UserChange, UserRef,
};
use tessera_core::record::UNVERIFIED_KEY;

use super::batch_runner::{self, LISTED_ITEMS_MAX, format_count, print_changed};
use super::{OwnerOptions, TYPES};
use crate::command::prelude::*;
use crate::command::prompt::Confirmation;
use crate::command::token_search::{self, FoundTokens};
use crate::command::{prompt, side_request};

/// The API error code for an unknown serial.
const UNKNOWN_SERIAL: i64 = 1102;

pub(super) const LAST_TOKEN_NOTICE: &str = "if this was a user's last token, their password suffices for self-enrollment and exemptions, if you use them";
pub(super) const PURGE_EXAMPLES: &str = "Example:
  tessera token purge OATH0001 OATH0002

Requires the `remove` permission. The audit action is `admin/purge`.

The encrypted seeds remain in existing backups and on stopped nodes. They remain in snapshots until each node has \
taken two more, about two hours on a cluster in use. They remain in the Raft log until a snapshot covers their whole \
16 MiB segment and 20,000 entries or 64 MiB follow it, which can take months on a quiet cluster.";

/// Returns the examples for a command's help.
pub(super) fn examples(command: &str) -> String {
    format!(
        "Examples:
  tessera token {command} OATH0001
  tessera token {command} --owner alice --realm demo
  tessera token {command} --filter imported --realm demo --dry-run
  tessera token {command} 'OATH*' --type hmac --yes"
    )
}

/// Returns the past participle used in messages and as the JSON key.
const fn past_participle(change: TokenAction) -> &'static str {
    match change {
        TokenAction::Enable => "enabled",
        TokenAction::Disable => "disabled",
        TokenAction::Remove => "removed",
        TokenAction::Reset => "reset",
        TokenAction::Unassign => "unassigned",
    }
}

/// All changes are idempotent, except that a retried removal finds the token gone if the first response was lost.
fn accept_if_gone(result: Result<(), ClientError>, is_retried_removal: bool) -> Result<(), ClientError> {
    match result {
        Err(ClientError::Api { code: UNKNOWN_SERIAL, .. }) if is_retried_removal => Ok(()),
        result => result,
    }
}

/// The options that select the tokens to change.
#[derive(Args, Debug)]
pub(crate) struct Selection {
    /// Serial number; `*` is a wildcard
    #[arg(required_unless_present_any = ["owner", "filter", "token_type", "realm"], conflicts_with = "owner")]
    serial: Option<String>,
    #[command(flatten)]
    owner: OwnerOptions,
    /// Select tokens with this text in their serial, type, description or owner
    ///
    /// A token must match all criteria. The tokens are listed once and then changed one by one, even across a change
    /// of leader. Any that fail are named, and the exit code is 1. Scripts must pass `--yes` or `--dry-run`.
    #[arg(long, value_name = "TEXT")]
    filter: Option<String>,
    /// Select tokens of this type
    #[arg(long = "type", value_name = "TYPE", value_parser = TYPES, hide_possible_values = true)]
    token_type: Option<String>,
    /// List the selected tokens without changing them
    #[arg(long)]
    dry_run: bool,
    /// Skip the confirmation prompt for bulk changes
    #[arg(long, short)]
    yes: bool,
}

impl Selection {
    /// Returns true if the matching tokens must be fetched before they are changed.
    fn needs_listing(&self, change: TokenAction) -> bool {
        // Undo may be turned off, so list the owner's tokens first when running interactively.
        let needs_confirmation = change == TokenAction::Remove
            && self.owner.owner.is_some()
            && !self.yes
            && prompt::is_interactive();
        needs_confirmation || self.dry_run || self.is_filter(change)
    }

    /// Returns true if the selection uses a filter that the endpoint for `change` does not support.
    fn is_filter(&self, change: TokenAction) -> bool {
        let is_pattern = |text: &Option<String>| text.as_deref().is_some_and(|text| text.contains('*'));
        let has_exact_target =
            self.serial.is_some() || (self.owner.owner.is_some() && change != TokenAction::Unassign);
        self.filter.is_some()
            || (self.serial.is_some() && self.owner.realm.is_some())
            || self.token_type.is_some()
            || is_pattern(&self.serial)
            || is_pattern(&self.owner.owner)
            || !has_exact_target
    }

    pub(super) async fn run(
        self,
        client: &Client,
        format: Format,
        change: TokenAction,
    ) -> anyhow::Result<()> {
        if self.needs_listing(change) {
            return self.list_and_apply(client, format, change).await;
        }
        self.run_directly(client, format, change).await
    }

    async fn run_directly(self, client: &Client, format: Format, change: TokenAction) -> anyhow::Result<()> {
        let blocked_user = self.blocked_user(change);
        let suffix =
            if blocked_user.is_some() { "; the user's sessions and links, if any, were revoked" } else { "" };
        let selection = TokenSelector { serial: self.serial, user: self.owner.user() };
        let ChangedTokens { count: changed, user_change } = client.change_tokens(change, &selection).await?;
        if let Some(user_change) = user_change {
            output::note(describe(user_change));
        }
        match (change, &blocked_user) {
            (TokenAction::Remove, Some(user)) if changed == 0 => warn_if_limited(client, user).await,
            (TokenAction::Disable, Some(user)) => warn_if_exempt(client, user).await,
            _ => {}
        }
        anyhow::ensure!(changed > 0 || user_change.is_some(), "no token {}{suffix}", past_participle(change));
        print_changed(format, past_participle(change), changed)
    }

    /// Returns the owner if this command revokes all of their tokens. The owner's sessions must then be ended, even
    /// if none of the tokens is active.
    fn blocked_user(&self, change: TokenAction) -> Option<UserRef> {
        let removes_access =
            matches!(change, TokenAction::Disable | TokenAction::Remove | TokenAction::Unassign);
        // Pass `Remove` instead of `change`, because `is_filter` always returns true for `Unassign` without a serial.
        self.owner.user().filter(|_| {
            removes_access && !self.dry_run && self.serial.is_none() && !self.is_filter(TokenAction::Remove)
        })
    }

    async fn list_and_apply(
        self,
        client: &Client,
        format: Format,
        change: TokenAction,
    ) -> anyhow::Result<()> {
        let (serials, verb) = (Vec::from_iter(self.list(client, change).await?), past_participle(change));
        let blocked_user = self.blocked_user(change);
        if serials.is_empty()
            && let Some(user) = &blocked_user
        {
            if change != TokenAction::Unassign {
                return self.run_directly(client, format, change).await;
            }
            end_sessions(client, user).await;
        }
        anyhow::ensure!(!serials.is_empty(), "no tokens {verb}: none matched");
        if self.dry_run {
            output::print_results(format, &serials, &json!({ "dry_run": true, "tokens": serials }))?;
            if format == Format::Text {
                output::note(&format!("{} would be {verb}", format_count(serials.len())));
            }
            return Ok(());
        }
        if !self.yes {
            confirm_change(&serials, verb)?;
        }
        match &blocked_user {
            Some(user) if change == TokenAction::Unassign => end_sessions(client, user).await,
            Some(user) => {
                let selection = TokenSelector::user(user.clone());
                let changed = usize::try_from(client.change_tokens(change, &selection).await?.count)?;
                return batch_runner::report(format, verb, changed, &[]);
            }
            None => {}
        }
        let apply = async |serial: &String, attempt: u32| {
            let result = client.change_tokens(change, &TokenSelector::serial(serial)).await;
            accept_if_gone(result.map(drop), change == TokenAction::Remove && attempt > 1)
        };
        batch_runner::run_all(format, verb, &serials, String::as_str, apply).await
    }

    /// Returns the serials of the matching tokens.
    async fn list(&self, client: &Client, change: TokenAction) -> anyhow::Result<BTreeSet<String>> {
        let is_eligible = |row: &TokenRow| {
            let is_selected_with_others =
                change == TokenAction::Enable && self.serial.as_ref() != Some(&row.serial);
            let reason = why_only_by_serial(row).filter(|_| is_selected_with_others);
            reason.inspect(|reason| output::note(&format!("{} {reason}", row.serial))).is_none()
        };
        if !self.is_filter(change) {
            // List exactly the tokens that the change request would select.
            let selection = TokenSelector { serial: self.serial.clone(), user: self.owner.user() };
            let found = client.selected_tokens(&selection).await?;
            return Ok(found.into_iter().filter(is_eligible).map(|row| row.serial).collect());
        }
        let has_type =
            |found: &str| self.token_type.as_deref().is_none_or(|kind| kind.eq_ignore_ascii_case(found));
        let request = ShowRequest {
            serial: self.serial.clone(),
            user: self.owner.owner.clone(),
            realm: self.owner.realm.clone(),
            ..ShowRequest::default()
        };
        if let Some(text) = self.filter.as_deref().filter(|text| !token_search::is_keyword(text)) {
            let FoundTokens { tokens, owner_search_error } =
                token_search::search(client, &request, text).await?;
            if let Some(problem) = owner_search_error {
                let text = format!("nothing was changed: failed to search token owners for '{text}'");
                return Err(anyhow::Error::from(problem).context(text));
            }
            return Ok(tokens
                .into_iter()
                .filter(|row| has_type(&row.token_type) && is_eligible(row))
                .map(|row| row.serial)
                .collect());
        }
        let request = ShowRequest { filter: self.filter.clone(), ..request };
        let mut serials = BTreeSet::new();
        token_search::for_each(client, &request, |row| {
            if has_type(&row.token_type) && is_eligible(&row) {
                serials.insert(row.serial);
            }
        })
        .await?;
        Ok(serials)
    }
}

/// The server skips the same tokens in a selection, but this command sends it single serials.
fn why_only_by_serial(token: &TokenRow) -> Option<&'static str> {
    let parsed = token.info.as_str().and_then(|text| serde_json::from_str::<Value>(text).ok());
    let reasons = [
        ("reported_lost", "was reported lost; enable it by its serial if it was found"),
        (UNVERIFIED_KEY, "is still being set up; enable it by its serial if its owner has it"),
    ];
    let info = parsed.as_ref().unwrap_or(&token.info);
    reasons.into_iter().find(|(key, _)| !token.active && info.get(key).is_some()).map(|(_, reason)| reason)
}

const fn describe(change: UserChange) -> &'static str {
    match change {
        UserChange::Blocked => "the user's forwarded logins are blocked",
        UserChange::Unblocked => "the user's forwarded logins are no longer blocked",
        UserChange::RequirementLifted => "a former token of the user no longer counts in this realm",
        UserChange::Other => "the user's status has changed; see `tessera why`",
    }
}

/// Returns `None` if the server cannot tell, as LinOTP cannot.
async fn diagnose(client: &Client, user: &UserRef) -> Option<Diagnosis> {
    let request = DiagnoseUser { user: user.clone(), ..DiagnoseUser::default() };
    side_request::or_warn("check the user's login status", client.run(&request).await)
}

/// Only a disabled token keeps a user out, and a revoked invitation leaves none.
async fn warn_if_exempt(client: &Client, user: &UserRef) {
    let Some(found) = diagnose(client, user).await else { return };
    // The rules alone do not tell, because an outage suspends them and the portal has its own.
    if (found.reason != "unknown_user" && found.tokens.is_empty()) || !found.rules.is_empty() {
        output::note(
            "warning: the user has no enrolled token in this realm, so exemptions such as passthru may still apply; \
             to keep the user out, create a token for them and disable it",
        );
    }
}

/// Warns if a removal has not reopened all of the user's exemptions.
async fn warn_if_limited(client: &Client, user: &UserRef) {
    if diagnose(client, user).await.is_some_and(|found| found.former_factor) {
        output::note(
            "a former or linked token still limits the user's exemptions; it may belong to another realm or an \
             unavailable resolver, or need an administrator of all realms; see `tessera why`",
        );
    }
}

/// Ends the sessions of a user whose tokens are being unassigned. This is a separate call because `/admin/unassign` has
/// no user parameter.
///
/// Unassigning an active token also ends the sessions, so a failure here, such as a missing permission, is reported but
/// is not fatal.
async fn end_sessions(client: &Client, user: &UserRef) {
    if let Err(problem) = client.run(&EndSessions { user: user.clone() }).await {
        output::note(&format!("failed to end the sessions of {}: {problem}", user.login));
    }
}

/// Prompts for confirmation. Without a terminal, returns an error that tells the user to pass `--yes`.
fn confirm_change(serials: &[String], verb: &str) -> anyhow::Result<()> {
    let number = format_count(serials.len());
    if !std::io::stdin().is_terminal() {
        let text = format!("{number} would be {verb}; confirm with --yes, or list them with --dry-run");
        return Err(usage(text));
    }
    let mut preview: Vec<&str> = serials.iter().take(LISTED_ITEMS_MAX).map(String::as_str).collect();
    if serials.len() > LISTED_ITEMS_MAX {
        preview.push("…");
    }
    output::note(&format!("{number}: {}", preview.join(" ")));
    prompt::confirm(&format!("{number} will be {verb}. Continue?"))
}

#[derive(Args, Debug)]
pub(crate) struct Purge {
    /// Serial numbers of existing or removed tokens, without wildcards
    #[arg(value_name = "SERIAL", required = true)]
    serials: Vec<String>,
    #[command(flatten)]
    confirmation: Confirmation,
}

impl Purge {
    pub(super) async fn run(self, client: &Client, format: Format) -> anyhow::Result<()> {
        let serials = Vec::from_iter(BTreeSet::from_iter(self.serials));
        self.confirmation
            .confirm(&format!("Purge {}? This cannot be undone.", format_count(serials.len())))?;
        let purge = async |serial: &String, attempt: u32| {
            accept_if_gone(client.run(&PurgeToken { serial: serial.clone() }).await.map(drop), attempt > 1)
        };
        batch_runner::run_all(format, "purged", &serials, String::as_str, purge).await
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn selection(serial: Option<&str>, owner: Option<&str>) -> Selection {
        let owner = OwnerOptions { owner: owner.map(str::to_owned), realm: None };
        let serial = serial.map(str::to_owned);
        Selection { serial, owner, filter: None, token_type: None, dry_run: false, yes: false }
    }

    #[test]
    fn revoking_all_of_a_users_tokens_blocks_the_user() {
        let alice = || selection(None, Some("alice"));
        for change in [TokenAction::Disable, TokenAction::Remove, TokenAction::Unassign] {
            assert!(alice().blocked_user(change).is_some());
            assert!(selection(None, Some("a*")).blocked_user(change).is_none());
            assert!(Selection { dry_run: true, ..alice() }.blocked_user(change).is_none());
            assert!(
                Selection { token_type: Some("sms".to_owned()), ..alice() }.blocked_user(change).is_none()
            );
        }
        assert!(alice().blocked_user(TokenAction::Reset).is_none());
    }

    #[test]
    fn tokens_are_listed_first_unless_the_selection_is_exact() {
        let is_exact = |selection: Selection| !selection.needs_listing(TokenAction::Disable);
        assert!(is_exact(selection(Some("A"), None)) && is_exact(selection(None, Some("alice"))));
        assert!(!is_exact(selection(Some("A*"), None)) && !is_exact(selection(None, Some("a*"))));
        assert!(!is_exact(selection(None, None)), "a realm-only selection needs a listing");
        assert!(!is_exact(Selection { dry_run: true, ..selection(Some("A"), None) }));
        assert!(!is_exact(Selection { filter: Some("x".to_owned()), ..selection(Some("A"), None) }));
        assert!(
            selection(None, Some("alice")).needs_listing(TokenAction::Unassign),
            "the server takes one serial"
        );
    }
}
