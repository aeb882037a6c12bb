//! Renders API keys, which applications use instead of a username and password.

use std::sync::Arc;

use maud::{Html, html};
use tessera_api_http::params::Params;
use tessera_core::record::ApiKeyV1;
use tessera_core::time::UnixMillis;
use tessera_texts::{Label, Language, msg, say};

use crate::admin::context::AdminContext;
use crate::admin::settings::view::Tab;
use crate::components::{
    Icon, Note, StatusStyle, Tone, alert, button, checkbox, copyable_secret, dialog_buttons, dropdown, field,
    hidden_input, url_encode,
};

pub(super) const PAGE: &str = Tab::Keys.url();
pub(super) const DAY: u64 = 86_400;
/// How far back to search the audit log for a key's last use.
pub(super) const LOOKBACK_DAYS: u64 = 90;
/// Keys that expire within this many days are highlighted.
const EXPIRY_WARNING_DAYS: u64 = 14;
const DEFAULT_LIFETIME_DAYS: &str = "90";

/// Each scope with its description.
const SCOPES: [(&str, Label); 11] = [
    ("admin", msg::api_key_view_enroll_edit_and),
    ("system", msg::api_key_settings_policies_resolvers_realms),
    ("audit", msg::common_audit_log),
    ("monitoring", msg::api_key_monitoring_data_and_metrics),
    ("reporting", msg::api_key_token_count_reports),
    ("backup", msg::api_key_backups_only),
    ("cluster", msg::api_key_nodes_backups_and_cluster),
    ("tools", msg::api_key_import_users_and_move),
    ("gettoken", msg::api_key_retrieve_future_codes_if),
    ("manage", msg::api_key_lists_used_by_linotps),
    ("maintenance", msg::api_key_log_level_nodes),
];

/// Selectable lifetimes in days, with their labels.
const LIFETIMES: [(&str, Label); 5] = [
    ("30", msg::common_30_days),
    ("90", msg::api_key_90_days),
    ("365", msg::api_key_1_year),
    ("1095", msg::api_key_3_years),
    ("", msg::api_key_no_expiry),
];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Expiry {
    NotExpiringSoon,
    Soon,
    Expired,
}

pub(super) struct ApiKeysPage<'a> {
    pub(super) ctx: &'a AdminContext,
    /// Each key with its name and its last use, if that is within the lookback period.
    pub(super) keys: &'a [(String, Arc<ApiKeyV1>, Option<UnixMillis>)],
    pub(super) params: &'a Params,
    /// The key that a dialog is about.
    pub(super) name: &'a str,
    pub(super) problem: Option<&'a str>,
}

impl ApiKeysPage<'_> {
    pub(crate) fn render(&self) -> Html {
        // Check that the key exists, so that a crafted link cannot put arbitrary text into the dialog.
        let is_known = self.problem.is_some() || self.keys.iter().any(|(name, ..)| name == self.name);
        let dialog = match self.params.text("action").or(self.params.text("ask")) {
            Some("create") => Some(self.create_dialog()),
            Some("revoke") if is_known => Some(self.revoke_dialog()),
            Some(_) | None => None,
        };
        let has_dialog = dialog.is_some();
        html! {
            div.work.person.settings {
                div.head {
                    h1 { (Tab::Keys.name(self.ctx.language)) }
                    @if self.ctx.may_write() && !has_dialog {
                        (button("main", &format!("{PAGE}?ask=create"), Some(Icon::Plus), self.ctx.say(msg::api_key_new_key)))
                    }
                }
                (Tab::Keys.links(self.ctx.language))
                (dialog.unwrap_or_else(|| alert(self.problem)))
                @if self.keys.is_empty() {
                    @if !has_dialog {
                        div.empty {
                            h2 { (self.ctx.say(msg::api_key_no_keys_yet)) }
                            p.soft { (self.ctx.say(msg::api_key_applications_use_api_key)) }
                        }
                    }
                } @else {
                    ul.card.items.lines { @for (name, key, last_use) in self.keys { (self.key_row(name, key, *last_use)) } }
                    p.soft.small { (self.ctx.say(msg::api_key_policies_treat_key_as)) }
                }
            }
        }
    }

    fn key_row(&self, name: &str, key: &ApiKeyV1, last_use: Option<UnixMillis>) -> Html {
        let created_by = key.created_by.split('@').next().unwrap_or_default();
        html! {
            li {
                (Icon::Key)
                div {
                    h3 { (name) " " span.code.soft { (key.scopes.join(", ")) } }
                    p.soft {
                        (self.ctx.say(msg::api_key_created)) (self.ctx.local_time(key.created_at).render_short(self.ctx.language))
                        @if !created_by.is_empty() { (say!(self.ctx.language, api_key_by_created_by, created_by)) }
                        @if let Some(last) = last_use {
                            " · " (self.ctx.say(msg::common_last_used)) (self.ctx.time(last))
                        } @else if self.ctx.has_right("audit/view") {
                            " · " (say!(self.ctx.language, api_key_not_used_for_days, days = LOOKBACK_DAYS))
                        }
                    }
                }
                (expiry_badge(self.ctx, key))
                @if self.ctx.may_write() {
                    (button("stop", &format!("{PAGE}?ask=revoke&about={}", url_encode(name)), None, self.ctx.say(msg::common_revoke)))
                }
            }
        }
    }

    fn create_dialog(&self) -> Html {
        let (params, scopes) = (self.params, self.params.list("scope"));
        let say = |text| self.ctx.say(text);
        let lifetimes = LIFETIMES.map(|(days, text)| (days, say(text)));
        let name = html! {
            input.input name="name" id="name" value=(params.text("name").unwrap_or_default().trim()) autocomplete="off" autocapitalize="none" spellcheck="false" autofocus;
        };
        let content = html! {
            h2 { (self.ctx.say(msg::api_key_new_key)) }
            (alert(self.problem))
            (field("name", self.ctx.say(msg::common_name), self.ctx.say(msg::api_key_identifies_application_in_policies), None, &name))
            fieldset.scopes {
                legend.label { (self.ctx.say(msg::api_key_scopes)) }
                @for (scope, text) in SCOPES {
                    label.tick {
                        input type="checkbox" name="scope[]" value=(scope) checked[scopes.iter().any(|known| known == scope)];
                        span { (say(text)) " " span.code.soft { (scope) } }
                    }
                }
            }
            (checkbox("read", "1", params.has("read"), self.ctx.say(msg::api_key_read_only)))
            (field("days", self.ctx.say(msg::api_key_valid_for), "", None, &dropdown("days", &lifetimes, params.text("days").unwrap_or(DEFAULT_LIFETIME_DAYS))))
            (dialog_buttons(self.ctx.language, "main", "create", self.ctx.say(msg::api_key_create_key), PAGE))
        };
        self.ctx.form(PAGE).wrap("question card ask", &content)
    }

    fn revoke_dialog(&self) -> Html {
        let content = html! {
            h2 { (say!(self.ctx.language, api_key_revoke_name, name = self.name)) }
            p.soft { (self.ctx.say(msg::api_key_applications_use_key_lose)) }
            (alert(self.problem))
            (hidden_input("name", self.name))
            (dialog_buttons(self.ctx.language, "stop", "revoke", self.ctx.say(msg::common_revoke_label), PAGE))
        };
        self.ctx.form(PAGE).wrap("question card ask", &content)
    }
}

fn expiry(now: UnixMillis, expires_at: Option<UnixMillis>) -> Expiry {
    match expires_at {
        Some(end) if end <= now => Expiry::Expired,
        Some(end) if end <= now.plus_seconds(EXPIRY_WARNING_DAYS * DAY) => Expiry::Soon,
        Some(_) | None => Expiry::NotExpiringSoon,
    }
}

fn expiry_badge(ctx: &AdminContext, key: &ApiKeyV1) -> Html {
    if key.is_invalidated() {
        return StatusStyle::Error.badge(&ctx.say(msg::api_key_ended_by_restore));
    }
    let Some(end) = key.expires_at else {
        return html! { span.soft { (ctx.say(msg::api_key_never_expires)) } };
    };
    let text = |prefix| html! { (ctx.say(prefix)) (ctx.local_time(end).render_short(ctx.language)) };
    match expiry(ctx.now, key.expires_at) {
        Expiry::NotExpiringSoon => html! { span.soft { (text(msg::api_key_until)) } },
        Expiry::Soon => StatusStyle::Warn.badge(&text(msg::api_key_expires)),
        Expiry::Expired => StatusStyle::Error.badge(&text(msg::api_key_expired)),
    }
}

/// Renders a newly created key. This is the only time that the key is shown.
pub(crate) fn new_key_page(language: Language, name: &str, key: &str) -> Html {
    let note = Note {
        tone: Tone::Success,
        title: &say!(language, common_api_key_name, name),
        text: language.say(msg::api_key_copy_key_now_shown),
        buttons: None,
    };
    html! {
        div.work.person.settings {
            (note.banner())
            (copyable_secret(language, key))
            p.soft { (language.say(msg::api_key_send_with_every_request))
                " " span.code { "Authorization: Bearer …" } }
            p { (button("main", PAGE, None, language.say(msg::common_done))) }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shows_new_key_exactly_once() {
        let page = new_key_page(Language::En, "deploy", "tsk.deploy.secret").into_string();
        assert_eq!(page.matches("tsk.deploy.secret").count(), 1);
    }

    #[test]
    fn highlights_keys_that_expire_soon() {
        let now = UnixMillis::from_seconds(1_795_293_000);
        for (seconds, expected) in
            [(0, Expiry::Expired), (13 * DAY, Expiry::Soon), (15 * DAY, Expiry::NotExpiringSoon)]
        {
            assert_eq!(expiry(now, Some(now.plus_seconds(seconds))), expected);
        }
        assert_eq!(expiry(now, None), Expiry::NotExpiringSoon);
    }
}
