//! Renders the portal's home page: account status, sign-in methods and troubleshooting links.

use maud::{Html, html};
use tessera_core::decide::tokens::state::TokenState as State;
use tessera_core::record::TokenType;
use tessera_texts::{Label, msg, say};

use crate::components::{Icon, Note, Tone};
use crate::selfservice::layout::{Layout, PortalPage, Viewer, invitation_note};
use crate::selfservice::token::view::TokenCard;
use crate::selfservice::{enroll, troubleshooting};

/// Warn when no more than this many recovery codes remain.
const LOW_CODES_THRESHOLD: usize = 2;

#[derive(Clone, Copy, Debug)]
pub(crate) struct Home<'a> {
    pub(crate) name: &'a str,
    pub(crate) methods: &'a [TokenCard],
    pub(crate) next_steps: &'a Html,
    pub(crate) enrollable_types: &'a [&'a str],
    pub(crate) may_block: bool,
    /// The user's phone tokens, which can be replaced when switching to a new phone.
    pub(crate) phones: &'a [TokenCard],
    pub(crate) has_invitation: bool,
    pub(crate) may_resync: bool,
    pub(crate) may_set_pin: bool,
    pub(crate) shows_activity: bool,
}

impl Home<'_> {
    pub(crate) fn render(&self, viewer: Viewer<'_>) -> PortalPage {
        let (title, lead) = self.headline(viewer);
        let has_help = self.may_block
            || !self.phones.is_empty()
            || self.may_resync
            || self.may_set_pin
            || self.shows_activity;
        let body = html! {
            (self.few_codes_left_warning(viewer))
            @if self.methods.is_empty() && self.has_invitation { div.block { (invitation_note(viewer)) } }
            @if self.methods.is_empty() { (enroll::view::type_list(viewer, self.enrollable_types)) } @else {
                section.block {
                    div.head {
                        h2 { (viewer.say(msg::portal_sign_in_methods)) }
                        @if !self.enrollable_types.is_empty() { a.button.main href="/selfservice/new" { (Icon::Plus) (viewer.say(msg::portal_add_another)) } }
                    }
                    ul.card { @for method in self.methods { (method.list_item(viewer, &buttons(viewer, method))) } }
                }
            }
            (self.next_steps)
            @if has_help { section.block { h2 { (viewer.say(msg::portal_need_help)) } ul.offers { (self.help_links(viewer)) } } }
        };
        PortalPage::new(Layout::Home, &title, lead, body)
    }

    fn headline(&self, viewer: Viewer<'_>) -> (String, &'static str) {
        let (language, name) = (viewer.language, self.name);
        let helpdesk = viewer.say(msg::portal_help_desk_can_set);
        let or_helpdesk = |text| if self.enrollable_types.is_empty() { helpdesk } else { text };
        match self.methods.iter().filter(|method| method.state == State::Ready).count() {
            0 if self.methods.is_empty() => (
                say!(language, portal_protect_account_name, name),
                or_helpdesk(viewer.say(msg::portal_choose_how_verify_identity)),
            ),
            0 => {
                (say!(language, portal_cannot_sign_in_at, name), viewer.say(msg::portal_none_sign_in_methods))
            }
            _ if self.has_lost_phone() => {
                (say!(language, portal_replace_lost_phone_name, name), viewer.say(msg::portal_set_up_new_one))
            }
            1 => (
                say!(language, portal_one_sign_in_method, name),
                match self.enrollable_types {
                    [] => viewer.say(msg::portal_if_lose_contact_help),
                    _ => viewer.say(msg::portal_add_second_one_so),
                },
            ),
            _ => {
                (say!(language, portal_well_protected_name, name), viewer.say(msg::portal_more_than_one_sign))
            }
        }
    }

    fn has_lost_phone(&self) -> bool {
        self.phones.iter().any(|method| method.state == State::Lost)
    }

    fn few_codes_left_warning(&self, viewer: Viewer<'_>) -> Html {
        let is_running_low = self
            .methods
            .iter()
            .filter_map(|method| method.codes_left)
            .max()
            .is_some_and(|left| left <= LOW_CODES_THRESHOLD);
        let renew = html! { a.button href="/selfservice/new/tan" { (viewer.say(msg::portal_get_new_ones)) } };
        let title = viewer.say(msg::portal_recovery_codes_running_out);
        let note = Note {
            tone: Tone::Warn,
            title,
            text: "",
            buttons: self.enrollable_types.contains(&"tan").then_some(renew),
        };
        html! { @if is_running_low { div.block { (note.inline()) } } }
    }

    fn help_links(&self, viewer: Viewer<'_>) -> Html {
        let label = |name: Label, hint: Label| (viewer.say(name), viewer.say(hint));
        let lost = label(msg::portal_i_lost_my_phone, msg::portal_disable_and_set_up);
        let moved = label(msg::portal_i_new_phone, msg::portal_switch_over_in_about);
        let refused = label(msg::common_my_codes_dont_work, msg::portal_resync_app_or_token);
        let pin = label(msg::portal_change_my_pin, msg::portal_pin_enter_before_code);
        let activity = label(msg::portal_recent_activity, msg::portal_review_sign_ins_and);
        html! {
            @if self.may_block { (viewer.menu_item("/selfservice/lost", None, Icon::Phone, lost)) }
            @match self.phones {
                [] => {}
                [only] if self.methods.iter().all(|method| method.token_type != TokenType::Fido2.name()) => (viewer.menu_item(&troubleshooting::view::replacement_url(only), Some("begin"), Icon::Swap, moved)),
                _ => (viewer.menu_item("/selfservice/moved", None, Icon::Swap, moved)),
            }
            @if self.may_resync { (viewer.menu_item("/selfservice/refused", None, Icon::Warning, refused)) }
            @if self.may_set_pin { (viewer.menu_item("/selfservice/pin", None, Icon::Lock, pin)) }
            @if self.shows_activity { (viewer.menu_item("/selfservice/history", None, Icon::Lines, activity)) }
        }
    }
}

fn buttons(viewer: Viewer<'_>, method: &TokenCard) -> Html {
    let name = method.name(viewer.language);
    let verb = if method.state == State::Pending {
        viewer.say(msg::portal_finish)
    } else {
        viewer.say(msg::common_test)
    };
    html! {
        @if method.may_verify { (viewer.form(&method.verify_url(viewer.flow), "ask", "", &html! { button.button.bare aria-label={ (verb) ": " (name) } { (verb) } })) }
        a.button.round href=(method.url()) aria-label=(say!(viewer.language, portal_manage_name, name)) { (Icon::More) }
    }
}
