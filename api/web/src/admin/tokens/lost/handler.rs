//! Disables the tokens that were on a lost device, and issues one replacement.

use std::collections::BTreeSet;

use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_http::reply::Reply;
use tessera_core::decide::tokens::lost_device::ReportLost;
use tessera_core::decide::tokens::losttoken::{LostToken, Submission};
use tessera_core::decide::tokens::replace_by_link::ReplaceByLink;
use tessera_core::decide::tokens::show::{ShowTokens, TokenRow};
use tessera_core::decide::tokens::state::TokenState;
use tessera_core::resolver::resolver_name::name_of;
use tessera_core::secret::SecretText;
use tessera_core::time::UnixMillis;
use tessera_texts::msg;

use super::view::{LostForm, replacement_page};
use crate::admin::context::AdminContext;
use crate::admin::flash::Flash;
use crate::admin::tokens::actions::invalid;
use crate::admin::tokens::link_page::link_page;
use crate::admin::tokens::{row, shown_owners};
use crate::components::token::TokenTypeLabel;
use crate::components::{Icon, form_problem};
use crate::layout::Section;

const ACTION: &str = "admin/losttoken";

pub(crate) fn is_requested(call: &Call) -> bool {
    call.params.text("action").or_else(|| call.params.text("ask")) == Some("lost")
}

/// Shows or submits the form. `shown` are the tokens on the page that opened it.
pub(crate) async fn page(call: &Call, shown: &[TokenRow], back: &str) -> Result<Reply, Failure> {
    let ctx = AdminContext::open(call, Section::Tokens).await?;
    ctx.require_permission(ACTION)?;
    let tokens = tokens_of_owners(call, shown).await?;
    // One token stands for the owner, because a replacement adds to their tokens.
    let first = Vec::from_iter(shown.first().map(|token| token.serial.as_str()));
    let mut problem = None;
    if call.params.has("action") {
        let submitted = async {
            shown_owners::check(call, &first)?;
            submit(call, &ctx, &tokens, back).await
        };
        match submitted.await {
            Ok(reply) => return Ok(reply),
            Err(failure) => problem = Some(form_problem(call, failure)?),
        }
    }
    let selected = if problem.is_some() { call.params.list("lost") } else { suggestion(shown, &tokens) };
    let shown_owner = &shown_owners::input(call, &first);
    let form = LostForm {
        ctx: &ctx,
        tokens: &tokens,
        selected: &selected,
        params: &call.params,
        problem,
        shown_owner,
        back,
    };
    Ok(ctx.page(ctx.say(msg::token_lost_device), &form.render(), None))
}

/// Returns the owners' tokens in all of the caller's realms, in the order in which they qualify for being replaced.
async fn tokens_of_owners(call: &Call, shown: &[TokenRow]) -> Result<Vec<TokenRow>, Failure> {
    let owners: BTreeSet<_> = shown.iter().filter_map(|token| token.owner.clone()).collect();
    let mut tokens = Vec::new();
    for owner in owners {
        let show = ShowTokens {
            owner_id: Some(owner.user_id.to_string()),
            resolver_name: Some(name_of(&owner.resolver).to_owned()),
            user_fields: row::OWNER_FIELDS.map(str::to_owned).to_vec(),
            ..ShowTokens::default()
        };
        let rows = call.run_as_action("admin/show", show).await?.rows;
        tokens.extend(rows.into_iter().filter(|token| token.owner.as_ref() == Some(&owner)));
    }
    // The replacement inherits one token's realms and PIN, and passkeys have no PIN.
    tokens.sort_by_key(|token| {
        let is_elsewhere = shown.iter().all(|other| other.realms != token.realms);
        let kind = TokenTypeLabel::of(token);
        let is_passkey = kind.icon == Icon::Fingerprint;
        (token.state == TokenState::Pending, is_elsewhere, is_passkey, !kind.shows_codes, !token.active)
    });
    Ok(tokens)
}

/// Selects the only token shown and, unless that is another kind of device, everything that a phone can hold. A token
/// of an unknown kind is selected, because the lost phone would otherwise keep working.
fn suggestion(shown: &[TokenRow], tokens: &[TokenRow]) -> Vec<String> {
    let fits_phone = |token: &&TokenRow| {
        (matches!(
            TokenTypeLabel::of(token).icon,
            Icon::Phone | Icon::Message | Icon::Fingerprint | Icon::Token
        ) || matches!(token.token_type, "remote" | "radius"))
            && !token.is_lost()
            && token.state != TokenState::Pending
    };
    let only = shown.first().filter(|_| shown.len() == 1);
    let is_phone = only.as_ref().is_none_or(fits_phone);
    tokens
        .iter()
        .filter(|token| is_phone && fits_phone(token))
        .chain(only)
        .map(|token| token.serial.to_string())
        .collect()
}

/// Identifies the form and its choices, so that a reload shows the password that was read out.
fn submission(call: &Call, ctx: &AdminContext) -> Result<Option<Submission>, Failure> {
    let params = &call.params;
    let choices =
        ["opened_at", "type", "valid_hours", "max_logins"].map(|name| params.text(name).unwrap_or_default());
    let secret =
        SecretText::new(format!("{} {} {}", ctx.csrf, choices.join(" "), params.list("lost").join(" ")));
    Ok(params.number("opened_at")?.map(|at| Submission { opened_at: UnixMillis(at), secret }))
}

async fn submit(call: &Call, ctx: &AdminContext, tokens: &[TokenRow], back: &str) -> Result<Reply, Failure> {
    let (params, language) = (&call.params, ctx.language);
    let selected = params.list("lost");
    let Some(first) = tokens.iter().find(|token| selected.contains(&token.serial.to_string())) else {
        let problem = language.say(msg::token_select_at_least_one);
        return Err(invalid(problem));
    };
    let (serial, also) =
        (first.serial.clone(), selected.iter().map(|serial| serial.as_str().into()).collect());
    let content = match params.text("type") {
        Some("none") => {
            call.run_as_action(ACTION, ReportLost { serial, also }).await?;
            return Ok(Flash { action: "lost", subject: first.serial.as_str(), count: selected.len() }
                .redirect_to(call, back));
        }
        Some("link") => {
            let known = params.list("pending");
            let is_new = |token: &TokenRow| {
                token.state == TokenState::Pending && !known.contains(&token.serial.to_string())
            };
            if first.is_lost() && tokens.iter().any(is_new) {
                return Err(invalid(language.say(msg::token_link_already_been_created)));
            }
            let sent = call.run_as_action(ACTION, ReplaceByLink { serial, also }).await?;
            link_page(ctx, sent.link.expose(), sent.sent_to.as_deref(), sent.expires_at, back)
        }
        kind => {
            let max_logins = params.number("max_logins")?;
            let request = LostToken {
                serial: Some(serial.to_string()),
                kind: kind.map(str::to_owned),
                also,
                valid_hours: params.number("valid_hours")?,
                max_logins,
                requires_message: matches!(kind, Some("sms" | "email")),
                submission: submission(call, ctx)?,
                ..LostToken::default()
            };
            replacement_page(ctx, &call.run_as_action(ACTION, request).await?, max_logins, back)
        }
    };
    Ok(ctx.page(language.say(msg::token_lost_device), &content, None))
}
