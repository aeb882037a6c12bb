//! Reports a lost device: disables the tokens that were on it, and issues one replacement.

use std::collections::BTreeSet;
use std::num::NonZeroU32;

use tessera_core::decide::tokens::lost_device::ReportLost;
use tessera_core::decide::tokens::losttoken::{
    DEFAULT_MAX_LOGINS, DEFAULT_VALID_HOURS, LostToken, Replacement, Submission,
};
use tessera_core::decide::tokens::replace_by_link::ReplaceByLink;
use tessera_core::decide::tokens::show::{ShowTokens, TokenRow};
use tessera_core::decide::tokens::state::TokenState;
use tessera_core::resolver::resolver_name::name_of;

use super::actions::invalid;
use super::link_page::link_page;
use super::{row, shown_owners};
use crate::admin::context::AdminContext;
use crate::admin::flash::Flash;
use crate::components::timestamp::format_absolute;
use crate::components::token::{TokenTypeLabel, state_badge};
use crate::components::{copyable_secret, form_problem};
use crate::layout::Section;
use crate::prelude::*;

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
    let owner = tokens.first().and_then(|token| row::owner(ctx.language, token));
    let content = html! {
        (alert(problem.as_deref()))
        (shown_owners::input(call, &first))
        // With these, a repeated submission is recognized.
        (hidden_input("opened_at", &ctx.now.0.to_string()))
        @for token in tokens.iter().filter(|token| token.state == TokenState::Pending) {
            (hidden_input("pending[]", token.serial.as_str()))
        }
        fieldset.stack {
            legend.label { (ctx.say(msg::token_which_methods_on_device)) }
            @for token in &tokens {
                label.tick {
                    input type="checkbox" name="lost[]" value=(token.serial.as_str()) checked[selected.contains(&token.serial.to_string())];
                    span {
                        (TokenTypeLabel::of(token).name(ctx.language)) " "
                        span.soft { (token.serial.as_str()) @if !token.description.is_empty() { " · " (token.description) } }
                        @if !token.active { " " (state_badge(ctx.language, token.state)) }
                    }
                }
            }
            p.soft.small { (ctx.say(msg::token_they_stop_working_immediately)) }
        }
        (replacement_field(&ctx, &call.params))
        (limit_fields(&ctx, &call.params))
        (dialog_buttons(ctx.language, "main", "lost", ctx.say(msg::token_confirm_loss), back))
    };
    let page = html! {
        div.work.undo {
            div { h1 { (ctx.say(msg::token_lost_device)) } p.soft { @if let Some(owner) = owner { (owner.name) } } }
            (ctx.form("").wrap("card stack", &content))
        }
    };
    Ok(ctx.page(ctx.say(msg::token_lost_device), &page, None))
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
        let is_passkey = kind.icon == Icon::FINGERPRINT;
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
            Icon::PHONE | Icon::MESSAGE | Icon::FINGERPRINT | Icon::TOKEN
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

fn replacement_field(ctx: &AdminContext, params: &Params) -> Html {
    let link = ("link", ctx.say(msg::token_send_enrollment_link));
    let mut options = Vec::from_iter((ctx.may_enroll() && ctx.has_public_url).then_some(link));
    options.extend([
        ("password", ctx.say(msg::token_temporary_password)),
        ("sms", ctx.say(msg::token_temporary_codes_by_sms)),
        ("email", ctx.say(msg::token_temporary_codes_by_email)),
        ("none", ctx.say(msg::token_no_replacement)),
    ]);
    let mut help = vec![ctx.say(msg::token_make_sure_lost_device)];
    help.extend((!ctx.has_public_url).then_some(ctx.say(msg::token_enrollment_links_need_public)));
    let input = dropdown("type", &options, params.text("type").unwrap_or_default());
    field("type", ctx.say(msg::token_replacement), &help.join(" "), None, &input)
}

fn limit_fields(ctx: &AdminContext, params: &Params) -> Html {
    let periods = [
        ("1", ctx.say(msg::token_1_hour)),
        ("24", ctx.say(msg::token_1_day)),
        ("72", ctx.say(msg::token_3_days)),
        ("240", ctx.say(msg::token_10_days)),
    ];
    let choice = |name, options: &[(&str, &str)], default: &str| {
        dropdown(name, options, params.text(name).unwrap_or(default))
    };
    let counts = ["1", "3", "10", "100"].map(|count| (count, count));
    html! {
        fieldset.stack {
            legend.label { (ctx.say(msg::token_limits_for_temporary_password)) }
            div.pair {
                (field("valid_hours", ctx.say(msg::token_valid_for_at_most), "", None, &choice("valid_hours", &periods, &DEFAULT_VALID_HOURS.to_string())))
                (field("max_logins", ctx.say(msg::token_number_logins), "", None, &choice("max_logins", &counts, &DEFAULT_MAX_LOGINS.to_string())))
            }
        }
    }
}

/// Renders the temporary replacement. Its password is shown only once.
fn replacement_page(
    ctx: &AdminContext,
    replacement: &Replacement,
    max_logins: Option<NonZeroU32>,
    back: &str,
) -> Html {
    let (serial, is_password) = (&replacement.serial, replacement.token_type == "pw");
    let until = format_absolute(ctx.language, &ctx.zone, replacement.valid_until);
    let limit = match max_logins.map(NonZeroU32::get) {
        None => String::new(),
        Some(1) => ctx.say(msg::token_for_one_login).to_owned(),
        Some(count) => say!(ctx.language, token_for_count_logins, count),
    };
    let text = if is_password {
        say!(ctx.language, token_password_replaces_code_until, until, limit, serial)
    } else {
        say!(ctx.language, token_codes_will_sent_user, until, limit, serial)
    };
    let summary = ctx.say(msg::token_lost_methods_disabled);
    html! {
        div.work.person {
            h1 { (ctx.say(msg::token_lost_device)) }
            (Note::new(Tone::Success, summary, &text).banner())
            @if is_password { (copyable_secret(ctx.language, replacement.password.expose())) }
            p { (button("main", back, None, ctx.say(msg::common_done))) }
        }
    }
}
