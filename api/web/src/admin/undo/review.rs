//! Renders the preview and the result of a restore, and the confirmation of a purge.

use maud::{Html, html};
use tessera_core::decide::undo::filter::UndoFilter;
use tessera_core::decide::undo::list::OperationList;
use tessera_core::decide::undo::outcome::{SkipReason, TokenOutcome};
use tessera_core::decide::undo::restore::RestoredBatch;
use tessera_texts::{Language, msg, say};

use super::list::{describe, parameters, title, token_count};
use crate::admin::context::AdminContext;
use crate::components::{Note, Tone, breadcrumbs, button, dialog_buttons, hidden_input};
use crate::layout::Section;

const LISTED_TOKENS_MAX: usize = 100;

fn page(language: Language, heading: &str, content: &Html) -> Html {
    let parents = [("/manage/tokens", Section::Tokens.name(language)), ("/manage/undo", title(language))];
    html! { div.work.undo { div { (breadcrumbs(&parents, "")) h1 { (heading) } } (content) } }
}

/// `batch` is the result of a dry run of the first batch.
pub(super) fn preview(
    ctx: &AdminContext,
    filter: &UndoFilter,
    list: &OperationList,
    batch: &RestoredBatch,
    heading: &str,
) -> Html {
    if batch.tokens.is_empty() {
        let title = ctx.say(msg::undo_nothing_undo);
        let text = ctx.say(msg::undo_these_changes_expired_already);
        return page(ctx.language, heading, &Note::new(Tone::Info, title, text).inline());
    }
    let (total, shown) = (ctx.language.number(list.changes), batch.tokens.len());
    let form = html! {
        @match list.operations.first().filter(|only| only.changes == list.changes) {
            Some(only) => { (describe(ctx.language, only)) }
            None => { p { strong { (say!(ctx.language, undo_total_changes, total)) } } }
        }
        p { (ctx.say(msg::undo_tokens_return_their_earlier)) }
        @for (name, value) in parameters(filter) { (hidden_input(name, &value)) }
        (dialog_buttons(ctx.language, "main", "restore", ctx.say(msg::undo_restore), "/manage/undo"))
    };
    let content = html! {
        (ctx.form("/manage/undo/review").wrap("card stack", &form))
        @if batch.next.is_some() { h2 { (say!(ctx.language, undo_first_shown_tokens, shown)) } }
        (token_list(ctx.language, &batch.tokens))
    };
    page(ctx.language, heading, &content)
}

#[derive(Default)]
pub(super) struct Report {
    restored: u64,
    skipped: u64,
    revoked_invitations: u64,
    /// The first tokens that were skipped or are still disabled.
    first_remarks: Vec<TokenOutcome>,
}

impl Report {
    pub(super) fn add(&mut self, tokens: Vec<TokenOutcome>) {
        for token in tokens {
            *(if token.is_restored { &mut self.restored } else { &mut self.skipped }) += 1;
            self.revoked_invitations += u64::from(token.skipped == Some(SkipReason::InvitationRevoked));
            if token.skipped.is_some() {
                self.first_remarks.push(token);
            }
        }
        self.first_remarks.truncate(LISTED_TOKENS_MAX);
    }

    pub(super) fn render(&self, language: Language, heading: &str) -> Html {
        let [restored, skipped] = [self.restored, self.skipped].map(|count| token_count(language, count));
        let note = Note {
            tone: if self.first_remarks.is_empty() { Tone::Success } else { Tone::Warn },
            title: &say!(language, undo_restored_restored, restored),
            text: "",
            buttons: Some(button("", "/manage/tokens", None, language.say(msg::undo_view_tokens))),
        };
        let content = html! {
            (note.inline())
            @if self.revoked_invitations > 0 { (invitations_note(language, self.revoked_invitations)) }
            @if self.skipped > 0 { h2 { (say!(language, undo_skipped_skipped, skipped)) } }
            @if !self.first_remarks.is_empty() {
                (token_list(language, &self.first_remarks))
                p.soft { (language.say(msg::undo_audit_log_lists_every)) }
            }
        };
        page(language, heading, &content)
    }
}

fn invitations_note(language: Language, count: u64) -> Html {
    let count = language.number(count);
    Note {
        tone: Tone::Warn,
        title: &say!(language, undo_invitations_not_restored_count, count),
        text: language.say(msg::undo_their_links_no_longer),
        buttons: Some(button("main", "/manage/invitations/new", None, language.say(msg::undo_invite_again))),
    }
    .inline()
}

pub(super) fn purge_dialog(ctx: &AdminContext, serial: &str) -> Html {
    let language = ctx.language;
    let form = html! {
        p { (language.say(msg::undo_token_with_serial_and)) }
        (hidden_input("serial", serial))
        (dialog_buttons(language, "stop", "purge", language.say(msg::undo_purge_label), "/manage/undo"))
    };
    let heading = say!(language, undo_purge_serial, serial);
    page(language, &heading, &ctx.form("/manage/undo/purge").wrap("card stack", &form))
}

fn token_list(language: Language, tokens: &[TokenOutcome]) -> Html {
    html! {
        ul.card.lines {
            @for token in tokens {
                li.toolbar {
                    span { span.code { (token.serial.as_str()) } @if !token.owner.is_empty() { " · " (token.owner) } }
                    @if let Some(reason) = token.skipped { strong { (reason_text(language, reason)) } }
                }
            }
        }
    }
}

fn reason_text(language: Language, reason: SkipReason) -> &'static str {
    let text = match reason {
        SkipReason::Changed => msg::undo_changed_or_reported_as,
        SkipReason::LaterChange => msg::undo_undo_later_change_first,
        SkipReason::NotAllowed => msg::undo_lack_permission,
        SkipReason::ProtectedAccount => msg::undo_belongs_administrator_with_more,
        SkipReason::TokenLimit => msg::undo_token_limit_reached,
        SkipReason::RealmMissing => msg::undo_realm_or_resolver_no,
        SkipReason::ResolverUnavailable => msg::undo_resolver_unavailable,
        SkipReason::DuplicatePasskey => msg::undo_passkey_registered_another_token,
        SkipReason::ForwardToken => msg::undo_enroll_forward_token_again,
        SkipReason::OwnerBlocked => msg::undo_comes_back_disabled_owner,
        SkipReason::InvitationRevoked => msg::undo_invitation_cannot_restored,
        SkipReason::AlreadyDisabled => msg::undo_already_disabled,
    };
    language.say(text)
}
