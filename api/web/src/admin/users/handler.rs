//! Handles the user page with its login diagnosis.

use tessera_core::audit::reason::FailureReason;
use tessera_core::decide::diagnosis::{Diagnose, DiagnosisReason};
use tessera_core::decide::directory::user::UserParams;
use tessera_core::decide::rights::token_selection::Selection;
use tessera_core::decide::system::policy::GetEffectiveRules;
use tessera_core::decide::tokens::lifecycle::{Reset, SetActive};
use tessera_core::decide::tokens::revocation::user::EndSessions;
use tessera_core::decide::tokens::show::{ShowTokens, TokenRow};
use tessera_core::decide::tokens::state::TokenState;
use tessera_core::decide::users::block_user::SetBlocked;
use tessera_core::decide::users::userlist::UserList;
use tessera_core::decision::facts::SearchTerm;
use tessera_core::resolver::resolver_name::ADMIN_REALM;
use tessera_core::user::UserEntry;

use super::access::Access;
use super::view::{LastLogin, UserPage};
use crate::admin::audit::recent_events;
use crate::admin::context::AdminContext;
use crate::admin::flash::Flash;
use crate::admin::tokens::lost;
use crate::admin::tokens::permissions::TokenPermissions;
use crate::admin::tokens::row::{full_name, user_url};
use crate::components::audit_event::{EventKind, RecentEvents};
use crate::layout::Section;
use crate::prelude::*;

/// `ANY /manage/users/{realm}/{login}`.
pub(crate) async fn detail_page(call: Call) -> Result<Reply, Failure> {
    let realm = call.shared.node.configuration().canonical_realm(call.path_param("realm")).to_string();
    let login = call.path_param("login").to_owned();
    let user = UserParams { user: login.clone(), realm: Some(realm.clone()), res_conf: None };
    if lost::is_requested(&call) {
        let rows = call.run_as_action("admin/show", ShowTokens { user, ..ShowTokens::default() }).await?.rows;
        return Box::pin(lost::page(&call, &rows, &user_url(&realm, &login))).await;
    }
    if let Some(action) = call.params.get_owned("action") {
        return run_action(&call, &user, &action, &user_url(&realm, &login)).await;
    }
    Box::pin(render_page(call, user, realm)).await
}

async fn render_page(call: Call, user: UserParams, realm: String) -> Result<Reply, Failure> {
    let ctx = AdminContext::open(&call, Section::Users).await?;
    let diagnosis =
        call.run_as_action("admin/why", Diagnose { user: user.clone(), ..Diagnose::default() }).await?;
    // Without the resolver, the other reads would fail or find nothing.
    let is_resolved =
        diagnosis.reason != DiagnosisReason::ResolverUnavailable || !diagnosis.tokens.is_empty();
    let canonical = UserParams { user: diagnosis.login.clone(), ..user.clone() };
    let (rows, entry) = match is_resolved {
        true => (tokens(&call, &user).await?, entry(&call, &ctx, &canonical).await?),
        false => (None, None),
    };
    let login = diagnosis.login.as_str();
    let recent_events =
        recent_events::newest_events(&call, &ctx, diagnosis.logins.clone(), Some(&diagnosis.accounts)).await;
    let rules = match is_resolved && ctx.has_right("system/read") {
        true => {
            Some(call.run_as_action("system/explainPolicy", GetEffectiveRules { user: user.clone() }).await?)
        }
        false => None,
    };
    let access = Access::load(&call, &ctx, &user, &diagnosis, is_resolved).await?;
    let field =
        |name: &str| entry.as_ref().and_then(|entry| entry.attributes.get(name)).map_or("", String::as_str);
    let name = full_name(field("givenname"), field("surname"), login);
    let contact_lines = contact_lines(["description", "mobile", "phone", "email"].map(field));
    let (are_tokens_unknown, mut tokens) = (rows.is_none(), rows.unwrap_or_default());
    tokens.sort_by_key(|token| token.state == TokenState::Lost);
    let realms = [RealmName::normalized(&realm)];
    let content = UserPage {
        ctx: &ctx,
        diagnosis: &diagnosis,
        name: &name,
        short_name: Some(field("givenname").trim()).filter(|given| !given.is_empty()).unwrap_or(&name),
        realm: &realm,
        contact_details: &contact_lines,
        last_login: last_login(&recent_events),
        tokens: &tokens,
        are_tokens_unknown,
        rules: rules.as_deref(),
        access,
        events: &recent_events,
        permissions: TokenPermissions::load(&call, &ctx, &realms, &tokens).await,
    };
    Ok(ctx.page_with_flash(&call, &name, &page_or_dialog(&call, &content)))
}

fn contact_lines(fields: [&str; 4]) -> Vec<String> {
    let lines: Vec<&str> = fields.into_iter().map(str::trim).filter(|text| !text.is_empty()).collect();
    // In a passwd file, the description repeats the other fields.
    let is_redundant = |text: &str| lines.iter().any(|other| *other != text && text.contains(other));
    lines.iter().filter(|text| !is_redundant(text)).map(|text| (*text).to_owned()).collect()
}

fn page_or_dialog(call: &Call, page: &UserPage<'_>) -> Html {
    let configuration = call.shared.node.configuration();
    match call.params.text("ask") {
        Some("block") => page.disable_dialog(),
        Some("block-user") => {
            let own = configuration
                .realms
                .get(&RealmName::from(page.realm))
                .map_or(&[][..], |realm| &realm.resolvers);
            let sharing = configuration
                .realms
                .iter()
                .filter(|(_, realm)| realm.resolvers.iter().any(|spec| own.contains(spec)));
            let others = sharing
                .map(|(name, _)| name.to_string())
                .filter(|name| name != page.realm && name != ADMIN_REALM);
            page.block_dialog(&Vec::from_iter(others))
        }
        _ => page.render(),
    }
}

async fn run_action(call: &Call, user: &UserParams, action: &str, page: &str) -> Result<Reply, Failure> {
    let selection = Selection { user: user.clone(), ..Selection::default() };
    let (action, same_as) =
        action.split_once(' ').map_or((action, None), |(action, login)| (action, Some(login)));
    let set_blocked =
        |is_blocked| SetBlocked { user: user.clone(), is_blocked, same_as: same_as.map(str::to_owned) };
    match action {
        "unlock" => call.run_as_action("admin/reset", Reset { selection }).await.map(drop)?,
        "enable" => {
            call.run_as_action("admin/enable", SetActive { selection, active: true }).await.map(drop)?;
        }
        "block" => {
            call.run_as_action("admin/disable", SetActive { selection, active: false }).await.map(drop)?;
        }
        "block-user" => {
            call.run_as_action("admin/block", set_blocked(true)).await?;
        }
        "unblock-user" => {
            call.run_as_action("admin/unblock", set_blocked(false)).await?;
        }
        "sign-out" => {
            call.run_as_action("admin/endsessions", EndSessions { user: selection.user }).await?;
        }
        _ => return Err(Refusal::Invalid(text!(common_unknown_action_action, action)).into()),
    }
    let action = if action == "enable" { "unblock" } else { action };
    Ok(Flash::new(action, &user.user).redirect_with_undo(call, page))
}

/// Returns `None` if a resolver is unavailable.
async fn tokens(call: &Call, user: &UserParams) -> Result<Option<Vec<TokenRow>>, Failure> {
    let sort_by = Some("State".to_owned());
    match call
        .run_as_action("admin/show", ShowTokens { user: user.clone(), sort_by, ..ShowTokens::default() })
        .await
    {
        Ok(page) => Ok(Some(page.rows)),
        // The diagnosis already reports an unknown or ambiguous username.
        Err(Failure::Refused { refusal: Refusal::AmbiguousUser(_) | Refusal::UnknownUser(_), .. }) => {
            Ok(Some(Vec::new()))
        }
        Err(Failure::Refused { refusal: Refusal::Unavailable(_), .. }) => Ok(None),
        Err(other) => Err(other),
    }
}

/// Looks up the user in the resolver. Returns `None` if the caller may not list users.
async fn entry(
    call: &Call,
    ctx: &AdminContext,
    user: &UserParams,
) -> Result<Option<std::sync::Arc<UserEntry>>, Failure> {
    let realms: Vec<RealmName> = user.realm().map(RealmName::normalized).into_iter().collect();
    if !ctx.rights.has_right_in_realms("admin/userlist", &realms) {
        return Ok(None);
    }
    let term = SearchTerm { field: "username".to_owned(), pattern: user.user.clone() };
    let realm = UserParams { user: String::new(), ..user.clone() };
    match call.run_list(UserList { user: realm, terms: vec![term] }).await {
        Ok((listing, _permits)) => Ok(listing.users.into_iter().next().map(|user| user.entry)),
        // The diagnosis reports the outage.
        Err(Failure::Refused { refusal: Refusal::Unavailable(_), .. }) => Ok(None),
        Err(other) => Err(other),
    }
}

fn last_login(recent: &RecentEvents) -> LastLogin {
    let Ok(events) = &recent.events else { return LastLogin::Unknown };
    if events.first().is_some_and(|event| event.is_uncertain) {
        return LastLogin::Unknown;
    }
    match events.first().map(|event| &event.kind) {
        None => LastLogin::NotRecorded,
        Some(EventKind::LoggedIn(_)) => LastLogin::Accepted,
        Some(EventKind::Failed(FailureReason::WrongOtp | FailureReason::OtpOutsideWindow)) => {
            LastLogin::WrongCode
        }
        Some(EventKind::Failed(FailureReason::WrongPin)) => LastLogin::WrongPin,
        Some(EventKind::Failed(FailureReason::WrongPassword)) => LastLogin::WrongCodeOrPassword,
        Some(_) => LastLogin::Other,
    }
}
