//! Renders a token's status, history, settings and actions.

use maud::{Html, html};
use tessera_core::decide::tokens::state::TokenState;
use tessera_texts::{Language, msg, say};

use super::row::{Owner, Settings};
use super::view::TokenPermissions;
use crate::components::audit_event::{self, RecentEvents};
use crate::components::form::{alert, dialog_buttons, dropdown, url_encode};
use crate::components::status::StatusStyle;
use crate::components::token::{TokenTypeLabel, last_token_notice, state_label, token_url, undo_notice};
use crate::components::{Form, Icon, Timestamp, Tone, button, field, hidden_input};

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Dialog {
    #[default]
    Closed,
    Pin,
    RemovePin,
    Edit,
    Found,
    TestCode,
    Resync,
    Assign,
    Remove,
}

impl Dialog {
    pub(crate) fn parse(name: &str) -> Self {
        match name {
            "pin" => Self::Pin,
            "no-pin" => Self::RemovePin,
            "edit" => Self::Edit,
            "found" => Self::Found,
            "try" => Self::TestCode,
            "resync" => Self::Resync,
            "assign" => Self::Assign,
            "remove" => Self::Remove,
            _ => Self::Closed,
        }
    }
}

#[derive(Clone, Debug)]
pub(crate) struct TokenDetail<'a> {
    pub(crate) serial: &'a str,
    pub(crate) owner: Option<&'a Owner>,
    pub(crate) shown_owner: &'a Html,
    pub(crate) kind: TokenTypeLabel,
    pub(crate) state: TokenState,
    pub(crate) active: bool,
    pub(crate) locked_until: Option<Timestamp>,
    pub(crate) undo_days: u32,
    pub(crate) fail_count: u32,
    pub(crate) created: Timestamp,
    pub(crate) events: &'a RecentEvents,
    pub(crate) settings: &'a Settings,
    pub(crate) dialog: Dialog,
    pub(crate) edit_fields: &'a Html,
    pub(crate) problem: Option<&'a str>,
    pub(crate) realms: &'a [String],
    pub(crate) permissions: TokenPermissions,
    /// The return URL; empty for the token list.
    pub(crate) return_url: &'a str,
    /// The parameters of the list beside the token.
    pub(crate) list_query: &'a str,
    /// The username and realm with which the form for assigning starts.
    pub(crate) new_owner: (&'a str, &'a str),
    pub(crate) csrf: &'a str,
}

impl TokenDetail<'_> {
    fn url(&self) -> String {
        token_url(self.serial)
    }

    /// Returns where a link to `page` leads, unless there is a return URL.
    fn back(&self, page: &str) -> String {
        if self.return_url.is_empty() {
            format!("{page}?{}", self.list_query)
        } else {
            self.return_url.to_owned()
        }
    }

    fn dialog_link(&self, class: &str, dialog_name: &str, text: &str) -> Html {
        let back = url_encode(self.return_url);
        button(
            class,
            &format!("{}?ask={dialog_name}&back={back}&{}", self.url(), self.list_query),
            None,
            text,
        )
    }

    fn form(&self, class: &str, content: &Html) -> Html {
        let body = html! { (hidden_input("back", self.return_url)) (self.shown_owner) (content) };
        Form { action: &self.url(), csrf: self.csrf }.wrap(class, &body)
    }

    fn action_button(&self, class: &str, action: &str, text: &str) -> Html {
        self.form("", &html! { button.button.(class) name="action" value=(action) { (text) } })
    }

    pub(crate) fn pane(&self, language: Language) -> Html {
        let title = match self.owner {
            Some(owner) => owner.name.as_str(),
            None => language.say(msg::token_unassigned_token),
        };
        html! {
            aside.pane.open #token aria-label=(self.serial) {
                header.title {
                    div {
                        h2 { (title) }
                        p.soft {
                            @if let Some(owner) = self.owner.filter(|owner| !owner.address.is_empty()) {
                                a href=(owner.address) { (language.say(msg::token_view_user)) } " · "
                            }
                            (self.kind.name(language))
                            // A dialog replaces the properties, and on a phone it also hides the list.
                            @if self.dialog != Dialog::Closed { " · " span.code { (self.serial) } }
                        }
                    }
                    a.button.round href=(self.back("/manage/tokens"))
                        aria-label=(language.say(msg::token_close)) { (Icon::Cross) }
                }
                (alert(self.problem))
                @if self.dialog == Dialog::Closed {
                    (self.status_note(language))
                    (self.render_buttons(language))
                    (self.permissions.remark(language))
                    (self.recent_activity(language))
                    (self.properties(language))
                } @else {
                    (self.render_dialog(language))
                }
            }
        }
    }

    /// Renders the token's current problem and the action that fixes it.
    fn status_note(&self, language: Language) -> Html {
        let TokenPermissions { may_reset: reset, enable, .. } = self.permissions;
        let (style, state) = state_label(language, self.state);
        let (text, buttons) = match self.state {
            TokenState::Locked => (
                match &self.locked_until {
                    _ if self.fail_count < self.settings.max_fail_count => {
                        html! { (language.say(msg::token_too_many_failed_attempts)) }
                    }
                    Some(until) => html! {
                        (say!(language, token_fail_count_failed_attempts, fail_count = self.fail_count))
                        (until.render_long(language)) "."
                    },
                    None => {
                        html! { (say!(language, token_fail_count_failed_attempts_in, fail_count = self.fail_count)) }
                    }
                },
                html! { @if reset { (self.action_button("main", "unlock", language.say(msg::common_unlock))) } },
            ),
            TokenState::Disabled => (
                html! { (language.say(msg::token_token_cannot_used_until)) },
                html! { @if enable { (self.action_button("main", "enable", language.say(msg::common_enable))) } },
            ),
            TokenState::Lost => (
                html! { (language.say(msg::token_token_reported_lost_and)) },
                html! { @if enable { (self.dialog_link("", "found", language.say(msg::token_found))) } },
            ),
            TokenState::Orphaned => (html! { (language.say(msg::token_owner_no_longer_in)) }, html! {}),
            TokenState::Suspended => (html! { (language.say(msg::token_owner_left_or_token)) }, html! {}),
            TokenState::Unassigned => (
                html! { (language.say(msg::token_assign_token_user)) },
                html! { @if self.permissions.assign { (self.dialog_link("main", "assign", language.say(msg::token_assign))) } },
            ),
            TokenState::Expired
            | TokenState::Expiring
            | TokenState::UsedUp
            | TokenState::NotYetValid
            | TokenState::Corrupt => (
                html! { (language.say(msg::token_check_tokens_validity_period)) },
                html! { @if self.permissions.edit { (self.dialog_link("main", "edit", language.say(msg::common_edit_limits))) } },
            ),
            TokenState::Pending => (html! { (language.say(msg::token_user_not_finished_setting)) }, html! {}),
            TokenState::Ready | TokenState::Unused | TokenState::Forbidden => return html! {},
        };
        let tone = match style {
            StatusStyle::Error => Tone::Error,
            StatusStyle::Warn => Tone::Warn,
            StatusStyle::Healthy | StatusStyle::New | StatusStyle::Off => Tone::Info,
        };
        html! {
            div.note.(tone.class()) {
                (tone.icon())
                h3 { (state) }
                p { (text) }
                div.buttons { (buttons) }
            }
        }
    }

    fn recent_activity(&self, language: Language) -> Html {
        html! {
            section {
                h3 {
                    @if self.events.may_view_log { (language.say(msg::token_recent_activity)) }
                    @else { (language.say(msg::common_recent_logins)) }
                }
                (self.events.render(language, audit_event::list))
                @if self.events.may_view_log {
                    p { a href={ "/manage/audit?q=" (url_encode(self.serial)) } { (language.say(msg::common_all_events)) } }
                }
            }
        }
    }

    fn properties(&self, language: Language) -> Html {
        let Settings {
            description,
            realms,
            digits,
            max_fail_count,
            step,
            target,
            valid_from,
            valid_until,
            ..
        } = self.settings;
        let codes = match step {
            Some(step) => say!(language, token_digits_digits_every_step, digits, step),
            None => say!(language, common_digits_digits, digits),
        };
        let property =
            |name: &str, value: &str| html! { @if !value.is_empty() { dt { (name) } dd { (value) } } };
        html! {
            section {
                h3 { (language.say(msg::common_settings)) }
                dl.facts {
                    (property(language.say(msg::common_serial), self.serial))
                    (property(language.say(msg::common_description), description))
                    (property(language.say(msg::common_realms), realms))
                    (property(language.say(msg::common_codes), &codes))
                    @if let Some((_, target)) = target { (property(language.say(msg::token_sent), target)) }
                    (property(language.say(msg::token_valid_from_utc), &valid_from.replace('T', " ")))
                    (property(language.say(msg::token_valid_until_utc), &valid_until.replace('T', " ")))
                    (property(language.say(msg::token_locks_after), &say!(language, token_max_fail_count_failed, max_fail_count)))
                    dt { (language.say(msg::token_created)) } dd { (self.created.render_with_day(language)) }
                }
            }
        }
    }

    fn render_buttons(&self, language: Language) -> Html {
        let TokenPermissions {
            edit,
            set_pin,
            try_code,
            resync,
            report_lost: lost,
            assign,
            disable,
            unassign,
            remove,
            ..
        } = self.permissions;
        let has_owner = self.owner.is_some();
        html! {
            div.buttons {
                @if edit { (self.dialog_link("", "edit", language.say(msg::common_edit))) }
                @if set_pin { (self.dialog_link("", "pin", language.say(msg::common_set_pin))) }
                @if lost && has_owner { (self.dialog_link("", "lost", language.say(msg::token_report_lost))) }
                @if try_code && self.kind.shows_codes { (self.dialog_link("", "try", language.say(msg::common_test_code))) }
                @if resync { (self.dialog_link("", "resync", language.say(msg::common_resync))) }
                @if disable && self.active { (self.action_button("", "disable", language.say(msg::common_disable))) }
                @if assign && has_owner { (self.dialog_link("", "assign", language.say(msg::token_reassign))) }
                @else if assign && self.state != TokenState::Unassigned { (self.dialog_link("", "assign", language.say(msg::token_assign))) }
                @if unassign && has_owner { (self.action_button("", "unassign", language.say(msg::common_unassign))) }
                @if remove { (self.dialog_link("stop", "remove", language.say(msg::common_delete_dialog))) }
            }
        }
    }

    #[expect(clippy::too_many_lines, reason = "one arm for each dialog")]
    fn render_dialog(&self, language: Language) -> Html {
        let back = self.back(&self.url());
        let dialog_form =
            |title: &str, text: &str, fields: &Html, (class, action, verb): (&str, &str, &str)| {
                self.form(
                    "question",
                    &html! {
                        h3 { (title) }
                        @if !text.is_empty() { p.soft { (text) } }
                        (fields)
                        (dialog_buttons(language, class, action, verb, &back))
                    },
                )
            };
        let code = |name, label, is_first: bool| {
            field(
                name,
                language.say(label),
                "",
                None,
                &html! { input.input name=(name) id=(name) inputmode="numeric" autocomplete="off" autofocus[is_first]; },
            )
        };
        match self.dialog {
            Dialog::Closed => html! {},
            Dialog::Pin => dialog_form(
                language.say(msg::common_new_pin),
                language.say(msg::token_pin_entered_before_code),
                &html! {
                    (field("pin", language.say(msg::common_pin), "", None, &html! { input.input type="password" name="pin" id="pin" autocomplete="new-password" autofocus; }))
                    p { (self.dialog_link("bare", "no-pin", language.say(msg::token_remove_pin))) }
                },
                ("main", "pin", language.say(msg::common_save)),
            ),
            Dialog::RemovePin => dialog_form(
                language.say(msg::token_remove_pin_sentence),
                language.say(msg::token_where_no_password_required),
                &html! {},
                ("stop", "no-pin", language.say(msg::common_remove_label)),
            ),
            Dialog::Edit => dialog_form(
                language.say(msg::common_settings),
                "",
                self.edit_fields,
                ("main", "edit", language.say(msg::common_save)),
            ),
            Dialog::Found => dialog_form(
                language.say(msg::token_enable_lost_token),
                language.say(msg::token_anyone_who_device_can),
                &html! {},
                ("stop", "found", language.say(msg::common_enable)),
            ),
            Dialog::TestCode => dialog_form(
                language.say(msg::token_test_code),
                language.say(msg::token_enter_tokens_current_code),
                &code("code", msg::common_code, true),
                ("main", "try", language.say(msg::common_test)),
            ),
            Dialog::Resync => dialog_form(
                language.say(msg::token_resync_token),
                language.say(msg::token_enter_two_consecutive_codes),
                &html! { (code("otp1", msg::token_first_code, true)) (code("otp2", msg::common_next_code, false)) },
                ("main", "resync", language.say(msg::common_resync_label)),
            ),
            Dialog::Assign => dialog_form(
                language.say(msg::token_assign_token),
                "",
                &self.owner_fields(language),
                ("main", "assign", language.say(msg::common_assign)),
            ),
            Dialog::Remove => dialog_form(
                &say!(language, token_delete_serial, serial = self.serial),
                &self.removal_warning(language),
                &html! {},
                ("stop", "remove", language.say(msg::common_delete)),
            ),
        }
    }

    fn removal_warning(&self, language: Language) -> String {
        let effect = self.owner.map_or("", |_| language.say(msg::token_owner_will_no_longer));
        let exemption = self.owner.map(|_| format!("{} ", last_token_notice(language))).unwrap_or_default();
        format!("{effect}{exemption}{}", undo_notice(language, self.undo_days))
    }

    fn owner_fields(&self, language: Language) -> Html {
        let (login, realm) = self.new_owner;
        let realms: Vec<_> = self.realms.iter().map(|realm| (realm.as_str(), realm.as_str())).collect();
        html! {
            @if let Some(Owner { name, .. }) = self.owner {
                (hidden_input("reassign", "true"))
                p { (say!(language, token_name_will_no_longer, name)) }
            }
            (field("user", language.say(msg::common_username), "", None, &html! { input.input name="user" id="user" value=(login) autocomplete="off" autocapitalize="none" autofocus; }))
            (field("realm", language.say(msg::common_realm), "", None, &dropdown("realm", &realms, realm)))
        }
    }
}
