//! Renders event sinks: syslog servers and webhooks.

use maud::{Html, html};
use tessera_api_ops::sinks::TestOutcome;
use tessera_core::decide::system::sinks::SinkStatus;
use tessera_texts::{Language, msg, say};

use super::table::table;
use crate::admin::forms::Editor;
use crate::components::form::{dialog_buttons, url_encode};
use crate::components::status::StatusStyle;
use crate::components::{Form, Icon, Note, Tone, button, copyable_secret, hidden_input};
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
    pub(super) may_write: bool,
    pub(super) csrf: &'a str,
}

impl SinksPage<'_> {
    pub(super) fn render(&self, language: Language) -> Html {
        let has_form = !matches!(self.dialog, Dialog::Closed | Dialog::Tested { .. });
        html! {
            div.work.person.settings {
                div.head {
                    h1 { (Section::Sinks.name(language)) }
                    @if self.may_write && !has_form {
                        (button("main", &format!("{PAGE}?ask=create"), Some(Icon::Plus), language.say(msg::sink_new_event_sink)))
                    }
                }
                (self.render_dialog(language))
                @if !self.sinks.is_empty() {
                    ul.card.items.lines { @for sink in self.sinks { (self.row(language, sink)) } }
                } @else if !has_form {
                    div.empty {
                        h2 { (language.say(msg::sink_no_event_sinks_yet)) }
                        p.soft { (language.say(msg::sink_send_logins_and_changes)) }
                    }
                }
            }
        }
    }

    fn row(
        &self,
        language: Language,
        SinkStatus { name, sink, cursor, lag, framing_in_use }: &SinkStatus,
    ) -> Html {
        let dialog_url = |ask| dialog_url(ask, name.as_str());
        let is_syslog = framing_in_use.is_some();
        let (style, status) = match (sink.is_enabled, &cursor.failure) {
            (false, _) => (StatusStyle::Off, language.say(msg::sink_paused)),
            (true, Some(_)) => (StatusStyle::Error, language.say(msg::sink_failing)),
            (true, None) if is_syslog => (StatusStyle::New, language.say(msg::sink_unconfirmed)),
            (true, None) => (StatusStyle::Healthy, language.say(msg::sink_active)),
        };
        let buttons = html! {
            input type="hidden" name="name" value=(name.as_str());
            button.button name="action" value="try" { (language.say(msg::common_test)) }
            (button("", &dialog_url("edit"), None, language.say(msg::common_edit)))
            (button("stop", &dialog_url("remove"), None, language.say(msg::common_remove)))
        };
        html! {
            li {
                (Icon::Swap)
                div {
                    h3 { (name.as_str()) }
                    p.soft {
                        (&*sink.url) " · " (sink.format.name().to_uppercase())
                        @if let Some(framing) = framing_in_use { " · Framing " (framing.name()) }
                        @if sink.syslog.is_strict { " · " (language.say(msg::sink_strict_confirmation)) }
                        @if !sink.filter.types.is_empty() { " · " (sink.filter.types.join(", ")) }
                        @for realm in &sink.filter.realms { " · Realm " (realm.as_str()) }
                        @if *lag > 0 { " · " (say!(language, sink_lag_waiting, lag)) }
                    }
                    @if let Some(failure) = cursor.failure.as_ref().filter(|_| sink.is_enabled) {
                        p.problem lang="en" { (&*failure.message) }
                    } @else if is_syslog && sink.is_enabled {
                        p.soft { (unconfirmed_advice(language, sink.syslog.is_strict)) }
                    }
                }
                (style.badge(&html! { (status) }))
                @if self.may_write { (Form { action: PAGE, csrf: self.csrf }.wrap("buttons", &buttons)) }
            }
        }
    }

    fn render_dialog(&self, language: Language) -> Html {
        let (editor, say) = (self.editor, |text| language.say(text));
        let content = match self.dialog {
            Dialog::Closed => {
                return editor.alert(say(msg::common_action_failed), &[], PAGE);
            }
            Dialog::Tested { name, ref outcome } => return self.test_result(language, name, outcome),
            Dialog::Edit(stored) => {
                let (table, name) = (table(language, stored), stored.map(|stored| stored.name.as_str()));
                html! {
                    h2 { (name.unwrap_or(say(msg::sink_new_event_sink))) }
                    (editor.not_saved(&table, &dialog_url("edit", name.unwrap_or_default())))
                    (editor.fields(&table))
                    (dialog_buttons(language, "main", if name.is_some() { "save" } else { "create" }, say(msg::common_save), PAGE))
                }
            }
            Dialog::Remove(name) => html! {
                h2 { (say!(language, common_remove_name, name)) }
                p.soft { (say(msg::sink_waiting_events_will_not)) }
                (hidden_input("name", name))
                (dialog_buttons(language, "stop", "remove", say(msg::common_remove_label), PAGE))
            },
        };
        editor.form(PAGE, "question card ask", &content)
    }

    fn test_result(&self, language: Language, name: &str, outcome: &TestOutcome) -> Html {
        let node = self.node;
        let (tone, title, text) = match outcome {
            TestOutcome::Acknowledged => (
                Tone::Success,
                say!(language, sink_node_delivered_test_event, node, name),
                language.say(msg::sink_type_sink_test),
            ),
            TestOutcome::Unconfirmed { is_strict } => (
                Tone::Info,
                say!(language, sink_node_sent_test_event, node, name),
                unconfirmed_advice(language, *is_strict),
            ),
            TestOutcome::Failed(error) => {
                (Tone::Warn, say!(language, sink_node_failed_deliver_test, node, name), error.as_str())
            }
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
