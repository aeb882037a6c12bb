//! Renders event sinks: syslog servers and webhooks.

use maud::{Html, html};
use tessera_api_ops::sinks::TestOutcome;
use tessera_core::decide::system::sinks::SinkStatus;
use tessera_texts::{Language, msg, say};

use super::table::table;
use crate::admin::context::AdminContext;
use crate::admin::forms::Editor;
use crate::components::{
    Icon, Note, StatusStyle, Tone, button, copyable_secret, dialog_buttons, hidden_input, url_encode,
};
use crate::layout::Section;

pub(super) const PAGE: &str = Section::Sinks.url();

#[derive(Clone, Debug)]
pub(super) enum Dialog<'a> {
    Closed,
    /// Holds `None` for a new sink.
    Edit(Option<&'a SinkStatus>),
    Remove(&'a str),
    Tested {
        name: &'a str,
        outcome: TestOutcome,
    },
}

pub(super) struct SinksPage<'a> {
    pub(super) sinks: &'a [SinkStatus],
    pub(super) node: &'a str,
    pub(super) dialog: Dialog<'a>,
    pub(super) editor: &'a Editor,
    pub(super) ctx: &'a AdminContext,
}

impl SinksPage<'_> {
    pub(super) fn render(&self) -> Html {
        let has_form = !matches!(self.dialog, Dialog::Closed | Dialog::Tested { .. });
        html! {
            div.work.person.settings {
                div.head {
                    h1 { (Section::Sinks.name(self.ctx.language)) }
                    @if self.ctx.may_write() && !has_form {
                        (button("main", &format!("{PAGE}?ask=create"), Some(Icon::Plus), self.ctx.say(msg::sink_new_event_sink)))
                    }
                }
                (self.render_dialog())
                @if !self.sinks.is_empty() {
                    ul.card.items.lines { @for sink in self.sinks { (self.row(sink)) } }
                } @else if !has_form {
                    div.empty {
                        h2 { (self.ctx.say(msg::sink_no_event_sinks_yet)) }
                        p.soft { (self.ctx.say(msg::sink_send_logins_and_changes)) }
                    }
                }
            }
        }
    }

    fn row(&self, SinkStatus { name, sink, cursor, lag, framing_in_use }: &SinkStatus) -> Html {
        let dialog_url = |ask| dialog_url(ask, name.as_str());
        let is_syslog = framing_in_use.is_some();
        let (style, status) = match (sink.is_enabled, &cursor.failure) {
            (false, _) => (StatusStyle::Off, self.ctx.say(msg::sink_paused)),
            (true, Some(_)) => (StatusStyle::Error, self.ctx.say(msg::sink_failing)),
            (true, None) if is_syslog => (StatusStyle::New, self.ctx.say(msg::sink_unconfirmed)),
            (true, None) => (StatusStyle::Healthy, self.ctx.say(msg::sink_active)),
        };
        let buttons = html! {
            input type="hidden" name="name" value=(name.as_str());
            button.button name="action" value="try" { (self.ctx.say(msg::common_test)) }
            (button("", &dialog_url("edit"), None, self.ctx.say(msg::common_edit)))
            (button("stop", &dialog_url("remove"), None, self.ctx.say(msg::common_remove)))
        };
        html! {
            li {
                (Icon::Swap)
                div {
                    h3 { (name.as_str()) }
                    p.soft {
                        (&*sink.url) " · " (sink.format.name().to_uppercase())
                        @if let Some(framing) = framing_in_use { " · Framing " (framing.name()) }
                        @if sink.syslog.is_strict { " · " (self.ctx.say(msg::sink_strict_confirmation)) }
                        @if !sink.filter.types.is_empty() { " · " (sink.filter.types.join(", ")) }
                        @for realm in &sink.filter.realms { " · Realm " (realm.as_str()) }
                        @if *lag > 0 { " · " (say!(self.ctx.language, sink_lag_waiting, lag)) }
                    }
                    @if let Some(failure) = cursor.failure.as_ref().filter(|_| sink.is_enabled) {
                        p.problem lang="en" { (&*failure.message) }
                    } @else if is_syslog && sink.is_enabled {
                        p.soft { (unconfirmed_advice(self.ctx.language, sink.syslog.is_strict)) }
                    }
                }
                (style.badge(&html! { (status) }))
                @if self.ctx.may_write() { (self.ctx.form(PAGE).wrap("buttons", &buttons)) }
            }
        }
    }

    fn render_dialog(&self) -> Html {
        let (editor, say) = (self.editor, |text| self.ctx.say(text));
        let content = match self.dialog {
            Dialog::Closed => {
                return editor.alert(say(msg::common_action_failed), &[], PAGE);
            }
            Dialog::Tested { name, ref outcome } => return self.test_result(name, outcome),
            Dialog::Edit(stored) => {
                let (table, name) =
                    (table(self.ctx.language, stored), stored.map(|stored| stored.name.as_str()));
                html! {
                    h2 { (name.unwrap_or(say(msg::sink_new_event_sink))) }
                    (editor.not_saved(&table, &dialog_url("edit", name.unwrap_or_default())))
                    (editor.fields(&table))
                    (dialog_buttons(self.ctx.language, "main", if name.is_some() { "save" } else { "create" }, say(msg::common_save), PAGE))
                }
            }
            Dialog::Remove(name) => html! {
                h2 { (say!(self.ctx.language, common_remove_name, name)) }
                p.soft { (say(msg::sink_waiting_events_will_not)) }
                (hidden_input("name", name))
                (dialog_buttons(self.ctx.language, "stop", "remove", say(msg::common_remove_label), PAGE))
            },
        };
        editor.form(PAGE, "question card ask", &content)
    }

    fn test_result(&self, name: &str, outcome: &TestOutcome) -> Html {
        let node = self.node;
        let (tone, title, text) = match outcome {
            TestOutcome::Acknowledged => (
                Tone::Success,
                say!(self.ctx.language, sink_node_delivered_test_event, node, name),
                self.ctx.say(msg::sink_type_sink_test),
            ),
            TestOutcome::Unconfirmed { is_strict } => (
                Tone::Info,
                say!(self.ctx.language, sink_node_sent_test_event, node, name),
                unconfirmed_advice(self.ctx.language, *is_strict),
            ),
            TestOutcome::Failed(error) => (
                Tone::Warn,
                say!(self.ctx.language, sink_node_failed_deliver_test, node, name),
                error.as_str(),
            ),
        };
        Note { tone, title: &title, text, buttons: None }.inline()
    }
}

fn dialog_url(ask: &str, name: &str) -> String {
    format!("{PAGE}?ask={ask}&about={}", url_encode(name))
}

const fn unconfirmed_advice(language: Language, is_strict: bool) -> &'static str {
    if is_strict {
        language.say(msg::sink_most_outages_behind_proxy)
    } else {
        language.say(msg::sink_syslog_no_acknowledgements_behind)
    }
}

/// Renders a newly generated signing secret. This is the only time that the secret is shown.
pub(super) fn new_secret_page(language: Language, name: &str, secret: &str) -> Html {
    let title = &say!(language, sink_signing_secret_for_name, name);
    let text = language.say(msg::sink_copy_now_will_not);
    html! {
        div.work.person.settings {
            (Note { tone: Tone::Success, title, text, buttons: None }.banner())
            (copyable_secret(language, secret))
            p.soft { (language.say(msg::sink_receiver_verifies_requests_with)) }
            p { (button("main", PAGE, None, language.say(msg::common_done))) }
        }
    }
}
