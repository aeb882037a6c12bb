//! Renders a token's status, history, settings and actions.

use tessera_core::decide::tokens::show::TokenRow;
use tessera_core::decide::tokens::state::TokenState;

use super::permissions::TokenPermissions;
use super::row::{self, Owner};
use crate::admin::context::AdminContext;
use crate::components::audit_event::{self, RecentEvents};
use crate::components::select_field;
use crate::components::token::{TokenTypeLabel, last_token_notice, state_label, token_url, undo_notice};
use crate::prelude::*;

pub(super) struct TokenDetail<'a> {
    pub(super) ctx: &'a AdminContext,
    pub(super) token: &'a TokenRow,
    pub(super) owner: Option<&'a Owner>,
    pub(super) shown_owner: &'a Html,
    pub(super) events: &'a RecentEvents,
    /// The action whose dialog is open, if it has one.
    pub(super) action: &'a str,
    pub(super) edit_fields: &'a Html,
    pub(super) problem: Option<&'a str>,
    pub(super) permissions: TokenPermissions<'a>,
    /// The return URL; empty for the token list.
    pub(super) return_url: &'a str,
    /// The parameters of the list beside the token.
    pub(super) list_query: &'a str,
    /// The username and realm with which the form for assigning starts.
    pub(super) new_owner: (&'a str, &'a str),
}

impl TokenDetail<'_> {
    fn url(&self) -> String {
        token_url(self.token.serial.as_str())
    }

    /// Returns where a link to `page` leads, unless there is a return URL.
    fn back(&self, page: &str) -> String {
        if self.return_url.is_empty() {
            format!("{page}?{}", self.list_query)
        } else {
            self.return_url.to_owned()
        }
    }

    fn dialog_link(&self, class: &str, action: &str, text: Label) -> Html {
        let url =
            format!("{}?ask={action}&back={}&{}", self.url(), url_encode(self.return_url), self.list_query);
        button(class, &url, None, self.ctx.say(text))
    }

    fn form(&self, class: &str, content: &Html) -> Html {
        let body = html! { (hidden_input("back", self.return_url)) (self.shown_owner) (content) };
        self.ctx.form(&self.url()).wrap(class, &body)
    }

    fn action_button(&self, class: &str, action: &str, text: Label) -> Html {
        self.form("", &html! { button.button.(class) name="action" value=(action) { (self.ctx.say(text)) } })
    }

    pub(crate) fn pane(&self) -> Html {
        let title = self.owner.map_or(self.ctx.say(msg::token_unassigned_token), |owner| &owner.name);
        let dialog = self.dialog();
        html! {
            aside.pane.open #token aria-label=(self.token.serial.as_str()) {
                header.title {
                    div {
                        h2 { (title) }
                        p.soft {
                            @if let Some(owner) = self.owner.filter(|owner| !owner.address.is_empty()) {
                                a href=(owner.address) { (self.ctx.say(msg::token_view_user)) } " · "
                            }
                            (TokenTypeLabel::of(self.token).name(self.ctx.language))
                            // A dialog replaces the properties, and on a phone it also hides the list.
                            @if dialog.is_some() { " · " span.code { (self.token.serial.as_str()) } }
                        }
                    }
                    a.button.round href=(self.back("/manage/tokens"))
                        aria-label=(self.ctx.say(msg::token_close)) { (Icon::CROSS) }
                }
                (alert(self.problem))
                @if let Some(dialog) = dialog { (dialog) } @else {
                    (self.status_note())
                    (self.render_buttons())
                    (self.permissions.remark())
                    (self.recent_activity())
                    (self.properties())
                }
            }
        }
    }

    /// Renders the token's current problem and the action that fixes it.
    fn status_note(&self) -> Html {
        let (token, fail_count) = (self.token, self.token.fail_count);
        let (style, state) = state_label(self.ctx.language, token.state);
        let (text, buttons) = match token.state {
            TokenState::Locked => (
                html! {
                    @if fail_count < token.fail_count_max {
                        (self.ctx.say(msg::token_too_many_failed_attempts))
                    } @else if let Some(until) = token.locked_until {
                        (say!(self.ctx.language, token_fail_count_failed_attempts, fail_count))
                        (self.ctx.time(until)) "."
                    } @else {
                        (say!(self.ctx.language, token_fail_count_failed_attempts_in, fail_count))
                    }
                },
                html! { @if self.permissions.has("admin/reset") { (self.action_button("main", "unlock", msg::common_unlock)) } },
            ),
            TokenState::Disabled => (
                html! { (self.ctx.say(msg::token_token_cannot_used_until)) },
                html! { @if self.permissions.has("admin/enable") { (self.action_button("main", "enable", msg::common_enable)) } },
            ),
            TokenState::Lost => (
                html! { (self.ctx.say(msg::token_token_reported_lost_and)) },
                html! { @if self.permissions.has("admin/enable") { (self.dialog_link("", "found", msg::token_found)) } },
            ),
            TokenState::Orphaned => (html! { (self.ctx.say(msg::token_owner_no_longer_in)) }, html! {}),
            TokenState::Suspended => (html! { (self.ctx.say(msg::token_owner_left_or_token)) }, html! {}),
            TokenState::Unassigned => (
                html! { (self.ctx.say(msg::token_assign_token_user)) },
                html! { @if self.permissions.has("admin/assign") { (self.dialog_link("main", "assign", msg::token_assign)) } },
            ),
            TokenState::Expired
            | TokenState::Expiring
            | TokenState::UsedUp
            | TokenState::NotYetValid
            | TokenState::Corrupt => (
                html! { (self.ctx.say(msg::token_check_tokens_validity_period)) },
                html! { @if self.permissions.has("admin/set") { (self.dialog_link("main", "edit", msg::common_edit_limits)) } },
            ),
            TokenState::Pending => (html! { (self.ctx.say(msg::token_user_not_finished_setting)) }, html! {}),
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

    fn recent_activity(&self) -> Html {
        html! {
            section {
                h3 {
                    @if self.events.may_view_log { (self.ctx.say(msg::token_recent_activity)) }
                    @else { (self.ctx.say(msg::common_recent_logins)) }
                }
                (self.events.render(self.ctx.language, audit_event::list))
                @if self.events.may_view_log {
                    p { a href={ "/manage/audit?q=" (url_encode(self.token.serial.as_str())) } { (self.ctx.say(msg::common_all_events)) } }
                }
            }
        }
    }

    fn properties(&self) -> Html {
        let token = self.token;
        let (digits, max_fail_count) = (token.digits, token.fail_count_max);
        let codes = match row::number(token, "timeStep") {
            Some(step) => say!(self.ctx.language, token_digits_digits_every_step, digits, step),
            None => say!(self.ctx.language, common_digits_digits, digits),
        };
        let target = row::text(token, "phone").or(row::text(token, "email_address"));
        let [valid_from, valid_until] = row::validity(token);
        let property =
            |name: &str, value: &str| html! { @if !value.is_empty() { dt { (name) } dd { (value) } } };
        html! {
            section {
                h3 { (self.ctx.say(msg::common_settings)) }
                dl.facts {
                    (property(self.ctx.say(msg::common_serial), self.token.serial.as_str()))
                    (property(self.ctx.say(msg::common_description), &token.description))
                    (property(self.ctx.say(msg::common_realms), &row::realm_list(token)))
                    (property(self.ctx.say(msg::common_codes), &codes))
                    (property(self.ctx.say(msg::token_sent), target.unwrap_or_default()))
                    (property(self.ctx.say(msg::token_valid_from_utc), &valid_from.replace('T', " ")))
                    (property(self.ctx.say(msg::token_valid_until_utc), &valid_until.replace('T', " ")))
                    (property(self.ctx.say(msg::token_locks_after), &say!(self.ctx.language, token_max_fail_count_failed, max_fail_count)))
                    dt { (self.ctx.say(msg::token_created)) } dd { (self.ctx.local_time(token.created_at).render_with_day(self.ctx.language)) }
                }
            }
        }
    }

    fn render_buttons(&self) -> Html {
        let has = |right| self.permissions.has(right);
        let has_owner = self.owner.is_some();
        html! {
            div.buttons {
                @if has("admin/set") { (self.dialog_link("", "edit", msg::common_edit)) }
                @if self.permissions.may_set_pin() { (self.dialog_link("", "pin", msg::common_set_pin)) }
                @if has("admin/losttoken") && has_owner { (self.dialog_link("", "lost", msg::token_report_lost)) }
                @if has("admin/getserial") && TokenTypeLabel::of(self.token).shows_codes { (self.dialog_link("", "try", msg::common_test_code)) }
                @if has("admin/resync") { (self.dialog_link("", "resync", msg::common_resync)) }
                @if has("admin/disable") && self.token.active { (self.action_button("", "disable", msg::common_disable)) }
                @if has("admin/assign") && has_owner { (self.dialog_link("", "assign", msg::token_reassign)) }
                @else if has("admin/assign") && self.token.state != TokenState::Unassigned { (self.dialog_link("", "assign", msg::token_assign)) }
                @if has("admin/unassign") && has_owner { (self.action_button("", "unassign", msg::common_unassign)) }
                @if has("admin/remove") { (self.dialog_link("stop", "remove", msg::common_delete_dialog)) }
            }
        }
    }

    fn dialog(&self) -> Option<Html> {
        let say = |label| self.ctx.say(label);
        let hint = |label| html! { p.soft { (say(label)) } };
        let code = |name, label, is_first: bool| {
            let input = html! { input.input name=(name) id=(name) inputmode="numeric" autocomplete="off" autofocus[is_first]; };
            field(name, say(label), "", None, &input)
        };
        let (title, content, class, verb) = match self.action {
            "pin" => {
                let content = html! {
                    (hint(msg::token_pin_entered_before_code))
                    (field("pin", say(msg::common_pin), "", None, &html! { input.input type="password" name="pin" id="pin" autocomplete="new-password" autofocus; }))
                    p { (self.dialog_link("bare", "no-pin", msg::token_remove_pin)) }
                };
                (say(msg::common_new_pin), content, "main", msg::common_save)
            }
            "no-pin" => {
                let content = hint(msg::token_where_no_password_required);
                (say(msg::token_remove_pin_sentence), content, "stop", msg::common_remove_label)
            }
            "edit" => (say(msg::common_settings), self.edit_fields.clone(), "main", msg::common_save),
            "found" => {
                let content = hint(msg::token_anyone_who_device_can);
                (say(msg::token_enable_lost_token), content, "stop", msg::common_enable)
            }
            "try" => {
                let content = html! { (hint(msg::token_enter_tokens_current_code)) (code("code", msg::common_code, true)) };
                (say(msg::token_test_code), content, "main", msg::common_test)
            }
            "resync" => {
                let content = html! {
                    (hint(msg::token_enter_two_consecutive_codes))
                    (code("otp1", msg::token_first_code, true)) (code("otp2", msg::common_next_code, false))
                };
                (say(msg::token_resync_token), content, "main", msg::common_resync_label)
            }
            "assign" => (say(msg::token_assign_token), self.owner_fields(), "main", msg::common_assign),
            "remove" => (
                &*say!(self.ctx.language, token_delete_serial, serial = self.token.serial.as_str()),
                self.removal_warning(),
                "stop",
                msg::common_delete,
            ),
            _ => return None,
        };
        let buttons =
            dialog_buttons(self.ctx.language, class, self.action, say(verb), &self.back(&self.url()));
        Some(self.form("question", &html! { h3 { (title) } (content) (buttons) }))
    }

    fn removal_warning(&self) -> Html {
        html! {
            p.soft {
                @if self.owner.is_some() { (self.ctx.say(msg::token_owner_will_no_longer)) (last_token_notice(self.ctx.language)) " " }
                (undo_notice(self.ctx.language, self.ctx.undo_days))
            }
        }
    }

    fn owner_fields(&self) -> Html {
        let (login, realm) = self.new_owner;
        let realms: Vec<_> = self.ctx.realms().map(|realm| (realm.as_str(), realm.as_str())).collect();
        html! {
            @if let Some(Owner { name, .. }) = self.owner {
                (hidden_input("reassign", "true"))
                p { (say!(self.ctx.language, token_name_will_no_longer, name)) }
            }
            (field("user", self.ctx.say(msg::common_username), "", None, &html! { input.input name="user" id="user" value=(login) autocomplete="off" autocapitalize="none" autofocus; }))
            (select_field("realm", self.ctx.say(msg::common_realm), &realms, realm))
        }
    }
}
