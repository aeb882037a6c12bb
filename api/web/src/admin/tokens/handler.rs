//! `/manage/tokens`: the token list and detail pane.

use std::time::Duration;

use maud::Html;
use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_http::page_request::local_redirect;
use tessera_api_http::reply::{Reply, see_other};
use tessera_core::decide::admins::audit_access::VisibleTokenRows;
use tessera_core::decide::rights::IsProtected;
use tessera_core::decide::tokens::show::{ShowTokens, TokenRow};
use tessera_core::decide::users::search::UserSearchHit;
use tessera_core::decision::Refusal;
use tessera_core::secret::SecretText;
use tessera_core::settings::LastAccess;
use tessera_core::user::RealmName;
use tessera_texts::msg;

use super::detail::{Dialog, TokenDetail};
use super::row::{self, user_url};
use super::search::Search;
use super::view::{TokenPermissions, TokensPage, list_query};
use super::{actions, bulk, edit, lost, shown_owners};
use crate::admin::audit::recent_events;
use crate::admin::context::AdminContext;
use crate::admin::flash::Flash;
use crate::admin::forms::Editor;
use crate::components::form::{problem_text, refusal_of, url_encode};
use crate::components::item_url::item_name;
use crate::components::pager::{Pager, page_number};
use crate::components::token::{TokenTypeLabel, token_url};
use crate::layout::Section;

const ROWS_PER_PAGE: u64 = 15;
const PROTECTION_TIMEOUT: Duration = Duration::from_secs(2);

pub(crate) async fn list(call: Call) -> Result<Reply, Failure> {
    if let Some(action) = call.params.get_owned("action") {
        return bulk::handler::handle(call, &action).await;
    }
    let ctx = AdminContext::open(&call, Section::Tokens).await?;
    let search = Search::run(&call, &ctx, (page_number(&call.params), ROWS_PER_PAGE)).await?;
    if let Some(address) = search.single_match_url(&call) {
        return Ok(see_other(&address));
    }
    Ok(search.page(&call, &ctx, None, ""))
}

/// `ANY /manage/tokens/{serial}`.
pub(crate) async fn detail_page(mut call: Call) -> Result<Reply, Failure> {
    let serial = item_name(&call, "serial");
    let back = call.params.text("back").and_then(local_redirect).unwrap_or_default().to_owned();
    if lost::handler::is_requested(&call) {
        let back = if back.is_empty() { token_url(&serial) } else { back };
        return Box::pin(lost::handler::page(&call, &[token(&call, &serial).await?], &back)).await;
    }
    let Some(action) = call.params.get_owned("action") else {
        return render_page(&call, &serial, &back, None).await;
    };
    match run_action(&mut call, &serial, &action, &back).await {
        Ok(reply) => Ok(reply),
        Err(failure) => {
            render_page(&call, &serial, &back, Some((Dialog::parse(&action), refusal_of(failure)?))).await
        }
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
        "resync" => {
            if !actions::resync(call, serial).await? {
                return Err(actions::invalid(
                    call.page_request.language.say(msg::token_these_not_two_consecutive),
                ));
            }
        }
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
    problem: Option<(Dialog, Refusal)>,
) -> Result<Reply, Failure> {
    let ctx = AdminContext::open(call, Section::Tokens).await?;
    let (token, found) = tokio::try_join!(
        token(call, serial),
        Box::pin(Search::run(call, &ctx, (page_number(&call.params), ROWS_PER_PAGE))),
    )?;
    let visible = call.run_as_action("admin/show", VisibleTokenRows(token.serial.clone())).await?;
    let events = recent_events::newest_events(call, &ctx, visible, None).await;
    let realms: Vec<String> = ctx.realms().map(ToString::to_string).collect();
    let (mut editor, settings) = (Editor::open(call), row::settings(&token));
    let (dialog, problem) = match problem {
        Some((Dialog::Edit, refusal)) => {
            editor.refusal = Some(refusal);
            (Dialog::Edit, None)
        }
        Some((dialog, refusal)) => (dialog, Some(problem_text(ctx.language, &refusal))),
        None => (call.params.text("ask").map(Dialog::parse).unwrap_or_default(), None),
    };
    let pane = TokenDetail {
        serial: token.serial.as_str(),
        owner: row::owner(ctx.language, &token).as_ref(),
        shown_owner: &shown_owners::input(call, &[serial]),
        kind: TokenTypeLabel::of(&token),
        state: token.state,
        active: token.active,
        locked_until: token.locked_until.map(|until| ctx.timestamp(call, until)),
        fail_count: token.fail_count,
        created: ctx.timestamp(call, token.created_at),
        events: &events,
        settings: &settings,
        edit_fields: &edit::render(
            call,
            &editor,
            &settings,
            &realms,
            &format!("{}?ask=edit&back={}", token_url(serial), url_encode(back)),
        ),
        dialog,
        problem: problem.as_deref(),
        realms: &realms,
        permissions: permissions_on(call, &ctx, &token.realms, std::slice::from_ref(&token)).await,
        undo_days: call.shared.node.configuration().settings.undo_days(),
        return_url: back,
        list_query: &list_query(&found.query, found.filter, found.page.page),
        new_owner: (call.params.text("user").unwrap_or_default(), &suggested_realm(call, &token)),
        csrf: &ctx.csrf,
    }
    .pane(ctx.language);
    Ok(found.page(call, &ctx, Some(&pane), serial))
}

/// Returns the realm in which the form for assigning starts: the submitted one, the token's or the default realm.
fn suggested_realm(call: &Call, token: &TokenRow) -> String {
    let known =
        token.realms.first().cloned().or_else(|| call.shared.node.configuration().settings.default_realm());
    call.params.get_owned("realm").or(known.map(|realm| realm.to_string())).unwrap_or_default()
}

/// Returns the administrator's permissions on these tokens of one owner.
pub(crate) async fn permissions_on(
    call: &Call,
    ctx: &AdminContext,
    realms: &[RealmName],
    tokens: &[TokenRow],
) -> TokenPermissions {
    let request = IsProtected(tokens.iter().filter_map(|token| token.owner.clone()).collect());
    // If the administrators' directory cannot tell, the buttons stay, and each action decides for itself.
    match tokio::time::timeout(PROTECTION_TIMEOUT, call.run_as_action("admin/show", request)).await {
        Ok(Ok(true)) => TokenPermissions { is_protected: true, ..TokenPermissions::default() },
        Ok(Ok(false) | Err(_)) | Err(_) => token_permissions(ctx, Some(realms)),
    }
}

/// Returns the administrator's token permissions in `realms`, or in any realm if `None`.
fn token_permissions(ctx: &AdminContext, realms: Option<&[RealmName]>) -> TokenPermissions {
    let has = |action: &str| {
        let right = format!("admin/{action}");
        realms.map_or_else(|| ctx.has_right(&right), |realms| ctx.rights.has_right_in_realms(&right, realms))
    };
    TokenPermissions {
        enroll: ctx.may_enroll(),
        import: ctx.has_right("admin/import"),
        may_reset: has("reset"),
        enable: has("enable"),
        disable: has("disable"),
        unassign: has("unassign"),
        remove: has("remove"),
        edit: has("set"),
        set_pin: ctx.uses_token_pins && has("setOTPPIN"),
        try_code: has("getserial"),
        resync: has("resync"),
        report_lost: has("losttoken"),
        assign: has("assign"),
        is_protected: false,
    }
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
        let user = match self.users.users.as_slice() {
            [only] => Some(only),
            several => Some(several.iter().filter(is_exact_match).collect::<Vec<_>>())
                .filter(|selected| selected.len() == 1)
                .and_then(|selected| selected.first().copied()),
        };
        if let Some(user) = user {
            return Some(user_url(user.realm.as_str(), &user.entry.login));
        }
        match self.page.rows.as_slice() {
            [only] if self.users.users.is_empty() => Some(token_url(only.serial.as_str())),
            _ => None,
        }
    }

    fn page(&self, call: &Call, ctx: &AdminContext, pane: Option<&Html>, open: &str) -> Reply {
        let language = ctx.language;
        let content = TokensPage {
            query: &self.query,
            filter: self.filter,
            counts: self.page.counts,
            users: &self.users.users,
            unreachable_resolvers: &self.users.unavailable_resolvers,
            users_pending: self.users_pending,
            otp_problem: self.otp_refusal.as_ref().map(ToString::to_string),
            rows: &self.page.rows,
            localize: &|at| ctx.timestamp(call, at),
            pager: Pager { page: self.page.page, size: ROWS_PER_PAGE, total: self.page.tokens },
            open_serial: open,
            records_last_login: call.shared.node.configuration().settings.last_access() != LastAccess::Off,
            needs_resolver: needs_resolver(ctx),
            may_review_leavers: ctx.has_right("system/read")
                && ctx.rights.permissions_in_all_realms.contains("admin/show"),
            permissions: token_permissions(ctx, None),
            csrf: &ctx.csrf,
        };
        let title = if open.is_empty() { language.say(msg::common_tokens) } else { open };
        ctx.page_with_flash(call, title, &content.render(language, pane))
    }
}

/// Returns true if there are no user realms yet and the administrator may add a resolver.
pub(crate) fn needs_resolver(ctx: &AdminContext) -> bool {
    ctx.realms().next().is_none() && ctx.has_right("system/write")
}
