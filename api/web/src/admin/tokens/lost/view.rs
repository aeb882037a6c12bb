//! Renders the form for a lost device, and its temporary replacement.

use std::num::NonZeroU32;

use maud::{Html, html};
use tessera_api_http::params::Params;
use tessera_core::decide::tokens::losttoken::{DEFAULT_MAX_LOGINS, DEFAULT_VALID_HOURS, Replacement};
use tessera_core::decide::tokens::show::TokenRow;
use tessera_core::decide::tokens::state::TokenState;
use tessera_texts::{msg, say};

use crate::admin::context::AdminContext;
use crate::admin::tokens::row;
use crate::components::timestamp::format_absolute;
use crate::components::token::{TokenTypeLabel, state_badge};
use crate::components::{
    Note, Tone, alert, button, copyable_secret, dialog_buttons, dropdown, field, hidden_input,
};

pub(super) struct LostForm<'a> {
    pub(super) ctx: &'a AdminContext,
    pub(super) tokens: &'a [TokenRow],
    pub(super) selected: &'a [String],
    /// The submitted choices.
    pub(super) params: &'a Params,
    pub(super) problem: Option<String>,
    pub(super) shown_owner: &'a Html,
    pub(super) back: &'a str,
}

impl LostForm<'_> {
    pub(super) fn render(&self) -> Html {
        let owner = self.tokens.first().and_then(|token| row::owner(self.ctx.language, token));
        let content = html! {
            (alert(self.problem.as_deref()))
            (self.shown_owner)
            // With these, a repeated submission is recognized.
            (hidden_input("opened_at", &self.ctx.now.0.to_string()))
            @for token in self.tokens.iter().filter(|token| token.state == TokenState::Pending) {
                (hidden_input("pending[]", token.serial.as_str()))
            }
            fieldset.stack {
                legend.label { (self.ctx.say(msg::token_which_methods_on_device)) }
                @for token in self.tokens {
                    label.tick {
                        input type="checkbox" name="lost[]" value=(token.serial.as_str()) checked[self.selected.contains(&token.serial.to_string())];
                        span {
                            (TokenTypeLabel::of(token).name(self.ctx.language)) " "
                            span.soft { (token.serial.as_str()) @if !token.description.is_empty() { " · " (token.description) } }
                            @if !token.active { " " (state_badge(self.ctx.language, token.state)) }
                        }
                    }
                }
                p.soft.small { (self.ctx.say(msg::token_they_stop_working_immediately)) }
            }
            (self.replacement())
            (self.limits())
            (dialog_buttons(self.ctx.language, "main", "lost", self.ctx.say(msg::token_confirm_loss), self.back))
        };
        html! {
            div.work.undo {
                div { h1 { (self.ctx.say(msg::token_lost_device)) } p.soft { @if let Some(owner) = owner { (owner.name) } } }
                (self.ctx.form("").wrap("card stack", &content))
            }
        }
    }

    fn choice(&self, name: &str, options: &[(&str, &str)], default: &str) -> Html {
        dropdown(name, options, self.params.text(name).unwrap_or(default))
    }

    fn replacement(&self) -> Html {
        let link = ("link", self.ctx.say(msg::token_send_enrollment_link));
        let mut options = Vec::from_iter((self.ctx.may_enroll() && self.ctx.has_public_url).then_some(link));
        options.extend([
            ("password", self.ctx.say(msg::token_temporary_password)),
            ("sms", self.ctx.say(msg::token_temporary_codes_by_sms)),
            ("email", self.ctx.say(msg::token_temporary_codes_by_email)),
            ("none", self.ctx.say(msg::token_no_replacement)),
        ]);
        let mut help = vec![self.ctx.say(msg::token_make_sure_lost_device)];
        help.extend(
            (!self.ctx.has_public_url).then_some(self.ctx.say(msg::token_enrollment_links_need_public)),
        );
        let input = self.choice("type", &options, "");
        field("type", self.ctx.say(msg::token_replacement), &help.join(" "), None, &input)
    }

    fn limits(&self) -> Html {
        let periods = [
            ("1", self.ctx.say(msg::token_1_hour)),
            ("24", self.ctx.say(msg::token_1_day)),
            ("72", self.ctx.say(msg::token_3_days)),
            ("240", self.ctx.say(msg::token_10_days)),
        ];
        let counts = ["1", "3", "10", "100"].map(|count| (count, count));
        html! {
            fieldset.stack {
                legend.label { (self.ctx.say(msg::token_limits_for_temporary_password)) }
                div.pair {
                    (field("valid_hours", self.ctx.say(msg::token_valid_for_at_most), "", None, &self.choice("valid_hours", &periods, &DEFAULT_VALID_HOURS.to_string())))
                    (field("max_logins", self.ctx.say(msg::token_number_logins), "", None, &self.choice("max_logins", &counts, &DEFAULT_MAX_LOGINS.to_string())))
                }
            }
        }
    }
}

/// Renders the temporary replacement. Its password is shown only once.
pub(super) fn replacement_page(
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
            (Note { tone: Tone::Success, title: summary, text: &text, buttons: None }.banner())
            @if is_password { (copyable_secret(ctx.language, replacement.password.expose())) }
            p { (button("main", back, None, ctx.say(msg::common_done))) }
        }
    }
}
