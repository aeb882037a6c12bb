//! Renders the form for a lost device, and its temporary replacement.

use std::num::NonZeroU32;

use maud::{Html, html};
use tessera_api_http::params::Params;
use tessera_core::decide::tokens::losttoken::Replacement;
use tessera_core::decide::tokens::losttoken::{DEFAULT_MAX_LOGINS, DEFAULT_VALID_HOURS};
use tessera_core::decide::tokens::show::TokenRow;
use tessera_core::decide::tokens::state::TokenState;
use tessera_core::time::UnixMillis;
use tessera_texts::{Language, msg, say};

use crate::components::form::{alert, dialog_buttons, dropdown};
use crate::components::token::{TokenTypeLabel, state_badge};
use crate::components::{Form, Note, Tone, button, copyable_secret, field, hidden_input};

pub(super) const fn title(language: Language) -> &'static str {
    language.say(msg::token_lost_device)
}

pub(super) struct Method<'a> {
    pub(super) token: &'a TokenRow,
    pub(super) kind: TokenTypeLabel,
    pub(super) is_selected: bool,
}

pub(super) struct LostForm<'a> {
    pub(super) owner: &'a str,
    pub(super) methods: Vec<Method<'a>>,
    /// The submitted choices.
    pub(super) params: &'a Params,
    pub(super) problem: Option<String>,
    pub(super) may_enroll: bool,
    pub(super) has_public_url: bool,
    pub(super) opened_at: UnixMillis,
    pub(super) shown_owner: &'a Html,
    pub(super) back: &'a str,
    pub(super) csrf: &'a str,
}

impl LostForm<'_> {
    pub(super) fn render(&self, language: Language) -> Html {
        let content = html! {
            (alert(self.problem.as_deref()))
            (self.shown_owner)
            // With these, a repeated submission is recognized.
            (hidden_input("opened_at", &self.opened_at.0.to_string()))
            @for Method { token, .. } in self.methods.iter().filter(|method| method.token.state == TokenState::Pending) {
                (hidden_input("pending[]", token.serial.as_str()))
            }
            fieldset.stack {
                legend.label { (language.say(msg::token_which_methods_on_device)) }
                @for Method { token, kind, is_selected } in &self.methods {
                    label.tick {
                        input type="checkbox" name="lost[]" value=(token.serial.as_str()) checked[*is_selected];
                        span {
                            (kind.name(language)) " "
                            span.soft { (token.serial.as_str()) @if !token.description.is_empty() { " · " (token.description) } }
                            @if !token.active { " " (state_badge(language, token.state)) }
                        }
                    }
                }
                p.soft.small { (language.say(msg::token_they_stop_working_immediately)) }
            }
            (self.replacement(language))
            (self.limits(language))
            (dialog_buttons(language, "main", "lost", language.say(msg::token_confirm_loss), self.back))
        };
        html! {
            div.work.undo {
                div { h1 { (title(language)) } p.soft { (self.owner) } }
                (Form { action: "", csrf: self.csrf }.wrap("card stack", &content))
            }
        }
    }

    fn choice(&self, name: &str, options: &[(&str, &str)], default: &str) -> Html {
        dropdown(name, options, self.params.text(name).unwrap_or(default))
    }

    fn replacement(&self, language: Language) -> Html {
        let link = ("link", language.say(msg::token_send_enrollment_link));
        let mut options = Vec::from_iter((self.may_enroll && self.has_public_url).then_some(link));
        options.extend([
            ("password", language.say(msg::token_temporary_password)),
            ("sms", language.say(msg::token_temporary_codes_by_sms)),
            ("email", language.say(msg::token_temporary_codes_by_email)),
            ("none", language.say(msg::token_no_replacement)),
        ]);
        let mut help = vec![language.say(msg::token_make_sure_lost_device)];
        help.extend((!self.has_public_url).then_some(language.say(msg::token_enrollment_links_need_public)));
        field(
            "type",
            language.say(msg::token_replacement),
            &help.join(" "),
            None,
            &self.choice("type", &options, ""),
        )
    }

    fn limits(&self, language: Language) -> Html {
        let periods = [
            ("1", language.say(msg::token_1_hour)),
            ("24", language.say(msg::token_1_day)),
            ("72", language.say(msg::token_3_days)),
            ("240", language.say(msg::token_10_days)),
        ];
        let counts = ["1", "3", "10", "100"].map(|count| (count, count));
        html! {
            fieldset.stack {
                legend.label { (language.say(msg::token_limits_for_temporary_password)) }
                div.pair {
                    (field("valid_hours", language.say(msg::token_valid_for_at_most), "", None, &self.choice("valid_hours", &periods, &DEFAULT_VALID_HOURS.to_string())))
                    (field("max_logins", language.say(msg::token_number_logins), "", None, &self.choice("max_logins", &counts, &DEFAULT_MAX_LOGINS.to_string())))
                }
            }
        }
    }
}

/// Renders the temporary replacement. Its password is shown only once.
pub(super) fn replacement_page(
    language: Language,
    replacement: &Replacement,
    until: &str,
    max_logins: Option<NonZeroU32>,
    back: &str,
) -> Html {
    let (serial, is_password) = (&replacement.serial, replacement.token_type == "pw");
    let limit = match max_logins.map(NonZeroU32::get) {
        None => String::new(),
        Some(1) => language.say(msg::token_for_one_login).to_owned(),
        Some(count) => say!(language, token_for_count_logins, count),
    };
    let text = if is_password {
        say!(language, token_password_replaces_code_until, until, limit, serial)
    } else {
        say!(language, token_codes_will_sent_user, until, limit, serial)
    };
    let summary = language.say(msg::token_lost_methods_disabled);
    html! {
        div.work.person {
            h1 { (title(language)) }
            (Note { tone: Tone::Success, title: summary, text: &text, buttons: None }.banner())
            @if is_password { (copyable_secret(language, replacement.password.expose())) }
            p { (button("main", back, None, language.say(msg::common_done))) }
        }
    }
}
