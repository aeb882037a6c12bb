//! Renders a sign-in method and its actions.

use maud::{Html, html};
use tessera_core::decide::tokens::state::TokenState as State;
use tessera_texts::{Language, msg, say};

use crate::components::token::{TokenTypeLabel, state_badge};
use crate::components::{Timestamp, field, url_encode};
use crate::flow::Flow;
use crate::selfservice::form_error::{FormError, error_note};
use crate::selfservice::layout::{Layout, PortalPage, Viewer};
use crate::selfservice::second_factor::view::FactorForm;

/// A token as its owner sees it.
#[derive(Clone, Debug)]
pub(crate) struct TokenCard {
    pub(crate) serial: String,
    pub(crate) description: String,
    /// The API name of the token type that handles authentication.
    pub(crate) token_type: &'static str,
    pub(crate) is_app: bool,
    /// The masked phone number or email address that receives codes.
    pub(crate) target: String,
    pub(crate) state: State,
    pub(crate) last_used: Option<Timestamp>,
    pub(crate) codes_left: Option<usize>,
    /// Whether the token can be tested or its setup completed.
    pub(crate) may_verify: bool,
}

impl TokenCard {
    pub(crate) fn kind(&self) -> TokenTypeLabel {
        TokenTypeLabel::new(self.token_type, self.is_app)
    }

    pub(crate) fn name(&self, language: Language) -> &str {
        if self.description.trim().is_empty() { self.kind().name(language) } else { &self.description }
    }

    pub(crate) fn url(&self) -> String {
        format!("/selfservice/tokens/{}", url_encode(&self.serial))
    }

    pub(crate) fn verify_url(&self, flow: &Flow) -> String {
        flow.url(&format!("try/{}", url_encode(&self.serial)))
    }

    pub(crate) fn button_label(&self, viewer: Viewer<'_>) -> String {
        let (language, name, target) = (viewer.language, self.name(viewer.language), &self.target);
        let label = match self.token_type {
            "sms" | "email" if !target.is_empty() => {
                return say!(language, portal_send_code_target, target);
            }
            "voice" if !target.is_empty() => return say!(language, portal_call_target, target),
            "tan" => return viewer.say(msg::portal_use_recovery_code).to_owned(),
            "fido2" => return viewer.say(msg::common_use_my_passkey).to_owned(),
            "push" | "qr" => viewer.say(msg::portal_confirm_on_my_phone),
            _ => return say!(language, portal_use_name, name),
        };
        if self.description.is_empty() { label.to_owned() } else { format!("{label} ({name})") }
    }

    pub(crate) fn list_item(&self, viewer: Viewer<'_>, buttons: &Html) -> Html {
        let language = viewer.language;
        html! {
            li.way {
                (self.kind().icon)
                div {
                    b { (self.name(language)) }
                    p.soft {
                        @if !self.description.is_empty() { span { (self.kind().name(language)) } " " }
                        @if let Some(left) = self.codes_left { span { (say!(language, portal_left_left, left)) } " " }
                        @else if !self.target.is_empty() { span { (self.target) } " " }
                        @else if self.description.is_empty() { span { (self.serial) } " " }
                        @if let Some(used) = &self.last_used { span { (viewer.say(msg::common_last_used)) (used.render_inline(language)) } }
                    }
                    @if self.state != State::Ready { p { (state_badge(language, self.state)) } }
                }
                div.buttons { (buttons) }
            }
        }
    }

    /// Renders the page that tests the token or completes its setup, without showing the seed again.
    pub(crate) fn verify_page(&self, viewer: Viewer<'_>, prompt: &FactorForm, may_renew: bool) -> PortalPage {
        let body = html! {
            div.card.form-card data-address=(prompt.address) { (prompt.render(viewer, "main")) }
            @if may_renew {
                div.else { (viewer.form(&prompt.address, "renew", "", &html! { button.plain.link { (viewer.say(msg::portal_start_over)) } })) }
            }
            (viewer.other_method_link())
        };
        let title = if prompt.completes_enrollment {
            viewer.say(msg::common_finish_setting_up)
        } else {
            viewer.say(msg::portal_test_sign_in_method)
        };
        PortalPage::narrow(title, format!("{} {}", self.name(viewer.language), self.target).trim(), body)
    }
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct TokenPage<'a> {
    pub(crate) card: &'a TokenCard,
    /// The allowed actions: `rename`, `reset`, `enable`, `disable`, `pin`, `unassign`, `delete`.
    pub(crate) allowed_actions: &'a [&'a str],
    /// Whether the user may re-enable the token after disabling it.
    pub(crate) may_enable: bool,
    /// Whether this is the user's only usable token.
    pub(crate) is_last: bool,
    pub(crate) may_add_token: bool,
    pub(crate) error: Option<&'a FormError>,
}

impl TokenPage<'_> {
    pub(crate) fn render(&self, viewer: Viewer<'_>) -> PortalPage {
        let (method, address) = (self.card, self.card.url());
        let is_allowed = |label: &str| self.allowed_actions.contains(&label);
        let ask = |label: &str, class: &str, text: &str| html! { @if is_allowed(label) { a.button.(class) href={ (address) "?ask=" (label) } { (text) "…" } } };
        let body = html! {
            div.block.question {
                (error_note(viewer, self.error))
                p { (state_badge(viewer.language, method.state)) }
                @if is_allowed("rename") {
                    (viewer.form(&address, "rename", "card form-card", &html! {
                        (field("description", viewer.say(msg::common_name), viewer.say(msg::portal_for_example_work_phone), None,
                            &html! { input.input #description name="description" value=(method.description) maxlength="80" aria-describedby="description-help"; }))
                        div.buttons { button.button.main { (viewer.say(msg::common_save)) } }
                    }))
                }
                @if is_allowed("pin") {
                    (viewer.form(&address, "pin", "card form-card", &html! {
                        (field("pin", viewer.say(msg::common_app_pin), "", None, &html! { input.input #pin type="password" name="pin" autocomplete="off" required; }))
                        div.buttons { button.button { (viewer.say(msg::portal_set_pin)) } }
                    }))
                }
                div.buttons {
                    @if is_allowed("reset") { (viewer.button(&address, "reset", "", viewer.say(msg::common_unlock))) }
                    @if is_allowed("enable") { (viewer.button(&address, "enable", "", viewer.say(msg::common_enable))) }
                    @if self.is_last || !self.may_enable { (ask("disable", "", viewer.say(msg::common_disable))) }
                    @else if is_allowed("disable") { (viewer.button(&address, "disable", "", viewer.say(msg::common_disable))) }
                    (ask("unassign", "", viewer.say(msg::common_unassign)))
                    (ask("delete", "stop", viewer.say(msg::common_delete)))
                }
            }
        };
        let lead = format!("{} · {}", method.kind().name(viewer.language), method.serial);
        PortalPage::new(Layout::Task, method.name(viewer.language), &lead, body)
    }

    /// Renders the confirmation for `disable`, `unassign` or `delete`.
    pub(crate) fn confirmation_page(&self, viewer: Viewer<'_>, action_name: &str) -> PortalPage {
        let (language, name) = (viewer.language, self.card.name(viewer.language));
        let (title, verb) = match action_name {
            "disable" => (say!(language, portal_disable_name, name), viewer.say(msg::common_disable)),
            "unassign" => (say!(language, portal_unassign_name, name), viewer.say(msg::common_unassign)),
            _ => (say!(language, portal_delete_name, name), viewer.say(msg::common_delete)),
        };
        let lead = match self.is_last {
            true => viewer.say(msg::portal_only_sign_in_method),
            false => viewer.say(msg::portal_cannot_undo_yourself),
        };
        let body = html! {
            div.block.buttons {
                @if self.is_last && self.may_add_token { a.button.main href="/selfservice/new" { (viewer.say(msg::portal_add_another_first)) } }
                a.button href=(self.card.url()) { (viewer.say(msg::common_cancel)) }
                (viewer.button(&self.card.url(), action_name, "stop", verb))
            }
        };
        PortalPage::new(Layout::Task, &title, lead, body)
    }
}
