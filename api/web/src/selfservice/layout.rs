//! The portal's layout and shared building blocks.

use maud::{Html, html};
use tessera_api_http::call::Call;
use tessera_core::decide::selfservice::login_page::LoginPageInfo;
use tessera_texts::{Label, Language, msg};

use crate::brand::Brand;
use crate::components::timestamp::zone_note;
use crate::components::{Form, Icon, hidden_input};
use crate::flow::{Flow, oidc_url};
use crate::language::other_languages;
use crate::layout::document;

pub(crate) const HOME: &str = "/selfservice/";

#[derive(Clone, Copy)]
pub(crate) struct Viewer<'a> {
    pub(crate) language: Language,
    /// The CSRF token; empty without a session.
    pub(crate) csrf: &'a str,
    pub(crate) flow: &'a Flow,
}

impl<'a> Viewer<'a> {
    pub(crate) const fn anonymous(call: &Call, flow: &'a Flow) -> Self {
        Self { language: call.page_request.language, csrf: "", flow }
    }

    pub(crate) const fn say(self, text: Label) -> &'static str {
        self.language.say(text)
    }

    pub(crate) fn form(self, address: &str, action_name: &str, class: &str, content: &Html) -> Html {
        Form { action: address, csrf: self.csrf }
            .wrap(class, &html! { (hidden_input("do", action_name)) (self.flow.hidden_fields()) (content) })
    }

    pub(crate) fn button(self, address: &str, action: &str, class: &str, text: &str) -> Html {
        self.form(address, action, "", &html! { button.button.(class) { (text) } })
    }

    /// Leads from an enrollment within an application's sign-in back to the choice of methods.
    pub(crate) fn other_method_link(self) -> Html {
        html! {
            @if let Flow::Setup(request) = self.flow {
                p.else { a href=(oidc_url("confirm", request)) { (self.say(msg::portal_choose_another_method)) } }
            }
        }
    }

    /// Renders a menu item: a form if an action is given, and a link otherwise.
    pub(crate) fn menu_item(
        self,
        address: &str,
        action: Option<&str>,
        icon: Icon,
        (name, hint): (&str, &str),
    ) -> Html {
        let content = html! { (icon) span { b { (name) } " " span.soft { (hint) } } (Icon::Right) };
        html! {
            li {
                @match action {
                    Some(action) => (self.form(address, action, "", &html! { button.plain.offer { (content) } })),
                    None => a.offer href=(address) { (content) },
                }
            }
        }
    }
}

/// A page's content, without the layout.
#[derive(Clone)]
// A page of the self-service portal. Does not implement `Debug`, because the page may contain a token seed.
pub(crate) struct PortalPage {
    pub(crate) title: String,
    pub(crate) intro: String,
    pub(crate) body: Html,
    pub(crate) layout: Layout,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Layout {
    Home,
    /// A page for a single task, with a link back to the home page.
    Task,
    /// A task's page with a secret that is shown once. Nothing around it may reload or replace it by accident.
    Secret,
    Narrow,
}

impl PortalPage {
    pub(crate) fn new(layout: Layout, title: &str, lead: &str, body: Html) -> Self {
        Self { title: title.to_owned(), intro: lead.to_owned(), body, layout }
    }

    pub(crate) fn narrow(title: &str, lead: &str, body: Html) -> Self {
        Self::new(Layout::Narrow, title, lead, body)
    }
}

#[derive(Clone, Debug, Default)]
pub(crate) struct PortalLayout<'a> {
    pub(crate) brand: Brand,
    /// The name of the time zone that the page's times are in.
    pub(crate) zone: String,
    pub(crate) site: &'a str,
    pub(crate) is_signed_in: bool,
    /// A keyword that selects one of the predefined flash messages.
    pub(crate) flash: &'a str,
    pub(crate) footer: Option<&'a str>,
    pub(crate) legal_notice: Option<&'a str>,
    pub(crate) privacy: Option<&'a str>,
    pub(crate) navigation: Navigation,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Navigation {
    #[default]
    Portal,
    /// Only the footer. Nothing points to the portal, which may be disabled.
    Oidc,
    None,
}

impl PortalLayout<'_> {
    pub(crate) fn page(&self, viewer: Viewer<'_>, content: &PortalPage) -> String {
        let is_portal = self.navigation == Navigation::Portal;
        let is_secret = content.layout == Layout::Secret;
        let body = html! {
            header {
                a.brand href=[is_portal.then_some(HOME)] { (self.brand.logo()) (self.site) }
                @if is_portal { a.button.round href="/selfservice/help" target=[is_secret.then_some("_blank")] aria-label=(viewer.say(msg::portal_help)) { (Icon::Question) } }
                @if is_portal && !viewer.csrf.is_empty() { (viewer.button("/selfservice/logout", "leave", "", viewer.say(msg::common_sign_out))) }
            }
            main #main tabindex="-1" {
                (self.brand.banner())
                div.narrow[content.layout == Layout::Narrow] {
                    @if let Some(text) = flash_message(viewer, self.flash) { p.note.good.done role="status" { (Icon::Check) span { (text) } } }
                    @if self.is_signed_in && content.layout != Layout::Home {
                        p.back { a href=(HOME) { (Icon::Left) (viewer.say(msg::portal_sign_in_methods_label)) } }
                    }
                    h1 { (content.title) }
                    @if !content.intro.is_empty() { p.lead { (content.intro) } }
                    (content.body)
                }
            }
            @if self.navigation != Navigation::None { (self.footer(viewer, is_secret)) }
        };
        document(viewer.language, &self.brand, &content.title, self.site, "calm in-portal", &body)
    }

    fn footer(&self, viewer: Viewer<'_>, is_secret: bool) -> Html {
        let action =
            if self.navigation == Navigation::Oidc { "/oidc/language" } else { "/selfservice/language" };
        let links = [
            (self.privacy, viewer.say(msg::portal_privacy)),
            (self.legal_notice, viewer.say(msg::portal_legal_notice)),
        ];
        html! {
            footer {
                @if !is_secret {
                    form method="post" action=(action) { (other_languages(viewer.language, "plain link")) }
                }
                @for (address, name) in links { @if let Some(address) = address { a href=(address) target=[is_secret.then_some("_blank")] { (name) } } }
                @if self.is_signed_in { (zone_note(viewer.language, &self.zone)) }
                @if let Some(text) = self.footer { span { (text) } }
            }
        }
    }
}

fn flash_message(viewer: Viewer<'_>, completed_action: &str) -> Option<&'static str> {
    Some(match completed_action {
        "add" => viewer.say(msg::portal_setup_complete_can_now),
        "try" => viewer.say(msg::portal_test_successful),
        "disable" => viewer.say(msg::portal_sign_in_method_disabled_sentence),
        "enable" => viewer.say(msg::portal_sign_in_method_enabled_sentence),
        "reset" => viewer.say(msg::portal_sign_in_method_unlocked_sentence),
        "delete" => viewer.say(msg::portal_sign_in_method_deleted),
        "unassign" => viewer.say(msg::portal_sign_in_method_unassigned),
        "rename" => viewer.say(msg::portal_name_saved),
        "pin" => viewer.say(msg::portal_pin_been_changed),
        "resync" => viewer.say(msg::portal_codes_back_in_sync),
        "leave" => viewer.say(msg::portal_signed_out),
        _ => return None,
    })
}

pub(crate) fn invitation_note(viewer: Viewer<'_>) -> Html {
    let text = viewer.say(msg::portal_open_invitation_open_link);
    html! { p.note role="status" { (Icon::Envelope) span { (text) } } }
}

pub(crate) fn helpdesk(info: &LoginPageInfo) -> Html {
    html! { @if let Some(contact) = info.helpdesk.as_deref() { p.card.form-card { (contact) } } }
}
