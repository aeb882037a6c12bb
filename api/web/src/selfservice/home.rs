//! `/selfservice/`: the user's account status, sign-in methods and troubleshooting links, and the help page.

use tessera_core::decide::tokens::state::TokenState as State;
use tessera_core::policy::catalogue::selfservice::{DISABLE, HISTORY};
use tessera_core::record::SessionStage;

use super::context::{PortalContext, public_page};
use super::layout::{HOME, Layout, PortalPage, Viewer, helpdesk, invitation_note};
use super::remembered;
use super::token::TokenCard;
use super::verify_token::resume_url;
use crate::prelude::*;

/// Warn when no more than this many recovery codes remain.
const LOW_CODES_THRESHOLD: usize = 2;

pub(crate) async fn home(call: Call) -> Result<Reply, Failure> {
    let portal = PortalContext::open_at_stage(&call, SessionStage::Invited).await?;
    // The logo and the help page lead here, also in the middle of an invitation.
    if portal.account.stage == SessionStage::Invited {
        return Ok(see_other(&resume_url(&call, &portal)));
    }
    let instructions = portal.instructions(&call).await?;
    let browsers = remembered::list(&call, portal.viewer()).await?;
    let has_enrolled = call.params.text("did") == Some("add");
    let (viewer, types) = (portal.viewer(), portal.enrollable_types());
    let (methods, phones) = (portal.token_cards(&call, &|_| true), portal.phone_methods(&call));
    let help = help_links(&portal, &methods, &phones);
    let body = html! {
        (few_codes_left_warning(viewer, &methods, &types))
        @if methods.is_empty() && portal.account.has_invitation { div.block { (invitation_note(viewer)) } }
        @if methods.is_empty() { (portal.method_menu()) } @else {
            section.block {
                div.head {
                    h2 { (viewer.say(msg::portal_sign_in_methods)) }
                    @if !types.is_empty() { a.button.main href="/selfservice/new" { (Icon::PLUS) (viewer.say(msg::portal_add_another)) } }
                }
                ul.card { @for method in &methods { (method.list_item(viewer, &buttons(viewer, method))) } }
            }
        }
        (portal.approval_links(&call))
        (instructions)
        (browsers)
        @if has_enrolled { (portal.recovery_code_offer(false)) }
        @if !help.is_empty() { section.block { h2 { (viewer.say(msg::portal_need_help)) } ul.offers { @for item in &help { (item) } } } }
    };
    let (title, lead) = headline(&portal, &methods, &phones, !types.is_empty());
    Ok(portal.page(&call, &PortalPage::new(Layout::Home, &title, viewer.say(lead), body)))
}

fn headline(
    portal: &PortalContext,
    methods: &[TokenCard],
    phones: &[TokenCard],
    may_add: bool,
) -> (String, Label) {
    let (language, name) = (portal.language, portal.name());
    match methods.iter().filter(|method| method.state == State::Ready).count() {
        0 if methods.is_empty() => (
            say!(language, portal_protect_account_name, name),
            if may_add { msg::portal_choose_how_verify_identity } else { msg::portal_help_desk_can_set },
        ),
        0 => (say!(language, portal_cannot_sign_in_at, name), msg::portal_none_sign_in_methods),
        _ if phones.iter().any(|method| method.state == State::Lost) => {
            (say!(language, portal_replace_lost_phone_name, name), msg::portal_set_up_new_one)
        }
        1 if may_add => (say!(language, portal_one_sign_in_method, name), msg::portal_add_second_one_so),
        1 => (say!(language, portal_one_sign_in_method, name), msg::portal_if_lose_contact_help),
        _ => (say!(language, portal_well_protected_name, name), msg::portal_more_than_one_sign),
    }
}

fn few_codes_left_warning(viewer: Viewer<'_>, methods: &[TokenCard], enrollable_types: &[&str]) -> Html {
    let left = methods.iter().filter_map(|method| method.codes_left).max();
    let renew = html! { a.button href="/selfservice/new/tan" { (viewer.say(msg::portal_get_new_ones)) } };
    let note = Note::new(Tone::Warn, viewer.say(msg::portal_recovery_codes_running_out), "");
    let note = Note { buttons: enrollable_types.contains(&"tan").then_some(renew), ..note };
    html! { @if left.is_some_and(|left| left <= LOW_CODES_THRESHOLD) { div.block { (note.inline()) } } }
}

/// `phones` are the methods that can be replaced when switching to a new phone.
fn help_links(portal: &PortalContext, methods: &[TokenCard], phones: &[TokenCard]) -> Vec<Html> {
    let (viewer, account) = (portal.viewer(), &portal.account);
    let label = |name: Label, hint: Label| (viewer.say(name), viewer.say(hint));
    let lost = label(msg::portal_i_lost_my_phone, msg::portal_disable_and_set_up);
    let moved = label(msg::portal_i_new_phone, msg::portal_switch_over_in_about);
    let refused = label(msg::common_my_codes_dont_work, msg::portal_resync_app_or_token);
    let pin = label(msg::portal_change_my_pin, msg::portal_pin_enter_before_code);
    let activity = label(msg::portal_recent_activity, msg::portal_review_sign_ins_and);
    let link = |page: &str, icon, label| viewer.menu_item(&format!("/selfservice/{page}"), None, icon, label);
    let may_block = account.is_permitted(&DISABLE) && account.tokens.iter().any(|token| token.row.active);
    let items = [
        may_block.then(|| link("lost", Icon::PHONE, lost)),
        match phones {
            [] => None,
            [only] if methods.iter().all(|method| method.token_type != TokenType::Fido2.name()) => {
                Some(viewer.menu_item(&replacement_url(only), Some("begin"), Icon::SWAP, moved))
            }
            _ => Some(link("moved", Icon::SWAP, moved)),
        },
        portal.may_resync().then(|| link("refused", Icon::WARNING, refused)),
        (account.pin_rule.is_some() && !methods.is_empty()).then(|| link("pin", Icon::LOCK, pin)),
        account.is_permitted(&HISTORY).then(|| link("history", Icon::LINES, activity)),
    ];
    items.into_iter().flatten().collect()
}

fn buttons(viewer: Viewer<'_>, method: &TokenCard) -> Html {
    let name = method.name(viewer.language);
    let verb = viewer.say(if method.state == State::Pending { msg::portal_finish } else { msg::common_test });
    html! {
        @if method.may_verify { (viewer.form(&method.verify_url(viewer.flow), "ask", "", &html! { button.button.bare aria-label={ (verb) ": " (name) } { (verb) } })) }
        a.button.round href=(method.url()) aria-label=(say!(viewer.language, portal_manage_name, name)) { (Icon::MORE) }
    }
}

fn replacement_url(method: &TokenCard) -> String {
    format!("/selfservice/new/{}?replaces={}", method.token_type, url_encode(&method.serial))
}

/// `GET /selfservice/help`.
pub(crate) async fn help(call: Call) -> Result<Reply, Failure> {
    public_page(&call, &|viewer, info| {
        let body =
            html! { (helpdesk(info)) p.block { a.button href=(HOME) { (viewer.say(msg::common_back)) } } };
        let lead = viewer.say(msg::portal_after_verifying_identity_help);
        PortalPage::narrow(viewer.say(msg::portal_help_desk_can_help), lead, body)
    })
    .await
}
