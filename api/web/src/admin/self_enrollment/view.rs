//! Renders the state of self-enrollment and the form that changes it.

use maud::{Html, html};
use tessera_core::decide::system::doctor::settings::public_url_path;
use tessera_core::decide::system::self_enrollment::{SelfEnrollment, SetSelfEnrollment, is_public_url};
use tessera_core::settings::has_path;
use tessera_texts::{Language, msg, say};

use crate::components::form::url_encode;
use crate::components::{Form, Note, Tone, button, field};
use crate::layout::Section;

pub(super) struct SelfServicePage<'a> {
    pub(super) status: SelfEnrollment,
    pub(super) form: SetSelfEnrollment,
    pub(super) problem: Option<String>,
    pub(super) revision: Html,
    pub(super) may_write: bool,
    pub(super) csrf: &'a str,
}

impl SelfServicePage<'_> {
    pub(super) fn render(&self, language: Language) -> Html {
        html! {
            div.work.person.self-enrollment {
                div.head { h1 { (Section::SelfService.name(language)) } }
                (self.summary(language))
                @if self.status.url.as_deref().is_some_and(has_path) {
                    p.problem { (language.localize(&public_url_path().message)) }
                }
                @if !self.status.other_policies.is_empty() {
                    p {
                        (language.say(msg::self_service_these_policies_allow_enrollment))
                        @for (position, name) in self.status.other_policies.iter().enumerate() {
                            @if position > 0 { ", " }
                            a href={ (Section::Policies.url()) "/" (url_encode(name.as_str())) } { (name) }
                        }
                    }
                }
                @if self.may_write { (self.form(language)) }
                (explanation(language))
            }
        }
    }

    fn summary(&self, language: Language) -> Html {
        let (tone, title, text) = match (self.status.is_enabled, &self.status.passkey_domain) {
            (true, Some(domain)) => (
                Tone::Success,
                language.say(msg::self_service_self_enrollment_on),
                say!(language, self_service_users_can_set_up, domain),
            ),
            (true, None) => (
                Tone::Warn,
                language.say(msg::self_service_self_enrollment_on_without),
                say!(language, self_service_passkeys_need_public_url),
            ),
            (false, _) if self.status.has_portal => (
                Tone::Success,
                language.say(msg::self_service_portal_open_enrolled_users),
                say!(language, self_service_self_enrollment_off_users),
            ),
            (false, _) if !self.status.other_policies.is_empty() => {
                (Tone::Info, language.say(msg::self_service_own_policies_control_enrollment), String::new())
            }
            (false, _) => (
                Tone::Info,
                language.say(msg::self_service_self_enrollment_off),
                say!(language, self_service_users_need_invitation_or),
            ),
        };
        let buttons = self.status.url.as_ref().filter(|url| is_public_url(url)).map(|url| {
            button("", &format!("{url}/selfservice/"), None, language.say(msg::self_service_open_portal))
        });
        Note { tone, title, text: &text, buttons }.banner()
    }

    fn form(&self, language: Language) -> Html {
        let url = self.form.url.as_deref().unwrap_or_default().trim();
        let url_problem = (!url.is_empty() && !is_public_url(url))
            .then(|| language.say(msg::self_service_enter_url_such_as));
        let help = language.say(msg::self_service_address_at_which_users);
        let input = html! {
            input.input #url type="url" name="url" value=(url) placeholder="https://otp.example.com" required
                aria-describedby="url-help" data-suggest-origin;
        };
        let content = html! {
            (self.revision)
            (field("url", language.say(msg::common_public_url), help, url_problem, &input))
            label.tick.label {
                input.toggle type="checkbox" name="portal" value="true" checked[self.form.portal || self.status.has_portal] disabled[self.status.has_portal];
                span { (language.say(msg::self_service_let_enrolled_users_manage)) }
            }
            label.tick.label {
                input.toggle type="checkbox" name="enabled" value="true" checked[self.form.enabled];
                span { (language.say(msg::self_service_let_users_enroll_themselves)) }
            }
            @if let (Some(problem), None) = (&self.problem, url_problem) { p.problem role="alert" { (problem) } }
            div.buttons { button.button.main name="action" value="save" { (language.say(msg::common_save)) } }
        };
        Form { action: Section::SelfService.url(), csrf: self.csrf }.wrap("card question", &content)
    }
}

fn explanation(language: Language) -> Html {
    html! {
        section.question {
            h2 { (language.say(msg::self_service_how_self_service_works)) }
            p { (language.say(msg::self_service_portal_asks_for_second)) }
            p { (language.say(msg::self_service_with_self_enrollment_password)) }
        }
    }
}
