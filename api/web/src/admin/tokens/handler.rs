//! `/manage/tokens`: the token list and detail pane.

use tessera_api_http::page_request::local_redirect;
use tessera_core::decide::admins::audit_access::VisibleTokenRows;
use tessera_core::decide::tokens::show::{ShowTokens, TokenRow};
use tessera_core::decide::users::search::UserSearchHit;

use super::detail::TokenDetail;
use super::permissions::TokenPermissions;
use super::row::{self, user_url};
use super::search::Search;
use super::view::{ROWS_PER_PAGE, TokensPage, list_query};
use super::{actions, bulk, edit, lost, shown_owners};
use crate::admin::audit::recent_events;
use crate::admin::context::AdminContext;
use crate::admin::flash::Flash;
use crate::admin::forms::Editor;
use crate::components::item_url::item_name;
use crate::components::pager::page_number;
use crate::components::refusal_of;
use crate::components::token::token_url;
use crate::layout::Section;
use crate::prelude::*;

pub(crate) async fn list(call: Call) -> Result<Reply, Failure> {
    if let Some(action) = call.params.get_owned("action") {
        return bulk::handle(call, &action).await;
    }
    let ctx = AdminContext::open(&call, Section::Tokens).await?;
    let search = Search::run(&call, &ctx, (page_number(&call.params), ROWS_PER_PAGE)).await?;
    if let Some(address) = search.single_match_url(&call) {
        return Ok(see_other(&address));
    }
    let page = TokensPage { ctx: &ctx, search: &search, open_serial: "" };
    Ok(ctx.page_with_flash(&call, ctx.say(msg::common_tokens), &page.render(None)))
}

/// `ANY /manage/tokens/{serial}`.
pub(crate) async fn detail_page(mut call: Call) -> Result<Reply, Failure> {
    let serial = item_name(&call, "serial");
    let back = call.params.text("back").and_then(local_redirect).unwrap_or_default().to_owned();
    if lost::is_requested(&call) {
        let back = if back.is_empty() { token_url(&serial) } else { back };
        return Box::pin(lost::page(&call, &[token(&call, &serial).await?], &back)).await;
    }
    let Some(action) = call.params.get_owned("action") else {
        return render_page(&call, &serial, &back, None).await;
    };
    match run_action(&mut call, &serial, &action, &back).await {
        Ok(reply) => Ok(reply),
        Err(failure) => render_page(&call, &serial, &back, Some(refusal_of(failure)?)).await,
    }
}

async fn run_action(call: &mut Call, serial: &str, action: &str, back: &str) -> Result<Reply, Failure> {
    let detail_url = token_url(serial);
    let page = if back.is_empty() { detail_url.as_str() } else { back };
    shown_owners::check(call, &[serial])?;
    match action {
        "pin" => actions::set_pin(call, serial).await?,
        "no-pin" => actions::store_pin(call, serial, SecretText::default()).await?,
        "assign" => actions::assign(call, serial).await?,
        "resync" => actions::resync(call, serial).await?,
        "try" => actions::test_code(call, serial).await?,
        // The button may be on a page from before the loss.
        "enable" if token(call, serial).await.is_ok_and(|token| token.is_lost()) => {
            return Ok(see_other(&format!("{detail_url}?ask=found")));
        }
        "found" => actions::apply(call, "enable", serial).await?,
        "edit" => edit::save(call, &token(call, serial).await?).await?,
        _ => actions::apply(call, action, serial).await?,
    }
    let page = if action == "remove" && back.is_empty() { "/manage/tokens" } else { page };
    Ok(Flash::new(action, serial).redirect_with_undo(call, page))
}

async fn token(call: &Call, serial: &str) -> Result<TokenRow, Failure> {
    let show = ShowTokens {
        serial: Some(serial.replace('*', "")),
        user_fields: row::OWNER_FIELDS.map(str::to_owned).to_vec(),
        ..ShowTokens::default()
    };
    let found = call.run_as_action("admin/show", show).await?;
    found.rows.into_iter().next().ok_or_else(|| Refusal::UnknownSerial(serial.to_owned()).into())
}

async fn render_page(
    call: &Call,
    serial: &str,
    back: &str,
    refusal: Option<Refusal>,
) -> Result<Reply, Failure> {
    let ctx = AdminContext::open(call, Section::Tokens).await?;
    let (token, found) = tokio::try_join!(
        token(call, serial),
        Box::pin(Search::run(call, &ctx, (page_number(&call.params), ROWS_PER_PAGE))),
    )?;
    let visible = call.run_as_action("admin/show", VisibleTokenRows(token.serial.clone())).await?;
    let events = recent_events::newest_events(call, &ctx, visible, None).await;
    let action = call.params.text(if refusal.is_some() { "action" } else { "ask" }).unwrap_or_default();
    let (mut editor, mut problem) = (Editor::open(call), None);
    match refusal {
        Some(refusal) if action == "edit" => editor.refusal = Some(refusal),
        refusal => problem = refusal.map(|refusal| problem_text(ctx.language, &refusal)),
    }
    let edit_url = format!("{}?ask=edit&back={}", token_url(serial), url_encode(back));
    let pane = TokenDetail {
        ctx: &ctx,
        token: &token,
        owner: row::owner(ctx.language, &token).as_ref(),
        shown_owner: &shown_owners::input(call, &[serial]),
        events: &events,
        action,
        edit_fields: &edit::render(call, &editor, &token, &Vec::from_iter(ctx.realms()), &edit_url),
        problem: problem.as_deref(),
        permissions: TokenPermissions::load(call, &ctx, &token.realms, std::slice::from_ref(&token)).await,
        return_url: back,
        list_query: &list_query(&found.query, found.filter, found.page.page),
        new_owner: (call.params.text("user").unwrap_or_default(), &suggested_realm(call, &token)),
    }
    .pane();
    let page = TokensPage { ctx: &ctx, search: &found, open_serial: serial };
    Ok(ctx.page_with_flash(call, serial, &page.render(Some(&pane))))
}

/// Returns the realm in which the form for assigning starts: the submitted one, the token's or the default realm.
fn suggested_realm(call: &Call, token: &TokenRow) -> String {
    let known =
        token.realms.first().cloned().or_else(|| call.shared.node.configuration().settings.default_realm());
    call.params.get_owned("realm").or(known.map(|realm| realm.to_string())).unwrap_or_default()
}

impl Search {
    /// If exactly one user or token matches, returns its URL to redirect to. Live searches never redirect.
    fn single_match_url(&self, call: &Call) -> Option<String> {
        if self.query.is_empty() || self.query.starts_with("/:") || call.page_request.is_fragment {
            return None;
        }
        // A redirect would lose the flash message and its undo link.
        if Flash::read(call).is_some() {
            return None;
        }
        if let Some(serial) = &self.otp_match {
            return Some(token_url(serial.as_str()));
        }
        let is_exact_match = |user: &&UserSearchHit| {
            let login = &user.entry.login;
            [login, &format!("{login}@{}", user.realm)]
                .iter()
                .any(|name| name.eq_ignore_ascii_case(&self.query))
        };
        let users = &self.users.users;
        let candidates: Vec<_> =
            users.iter().filter(|user| users.len() == 1 || is_exact_match(user)).collect();
        if let [user] = candidates.as_slice() {
            return Some(user_url(user.realm.as_str(), &user.entry.login));
        }
        match self.page.rows.as_slice() {
            [only] if users.is_empty() => Some(token_url(only.serial.as_str())),
            _ => None,
        }
    }
}
