//! Renders the list of changes, a difference, and the preview of a rollback.

use maud::{Html, html};
use tessera_api_ops::audit::labels::action_label;
use tessera_core::decide::config::{
    ChangeReport, ChangeSummary, ConfigDiff, HistoryPage, ItemDiff, Operation, RollbackTarget,
};
use tessera_core::decide::impact::Impact;
use tessera_core::time::UnixMillis;
use tessera_core::time::time_zone::Zone;
use tessera_texts::{Language, msg, say};

use crate::admin::settings::view::Tab;
use crate::components::breadcrumbs::breadcrumbs;
use crate::components::form::{cancel_button, hidden_input, text, url_encode};
use crate::components::{Form, Note, Tone, button, field, impact};
use crate::local_time::localize;

const DIFF_URL: &str = "/manage/history/diff";
const ROLLBACK_URL: &str = "/manage/history/rollback";

pub(super) struct HistoryView<'a> {
    pub(super) language: Language,
    pub(super) zone: &'a Zone,
    pub(super) now: UnixMillis,
    pub(super) csrf: &'a str,
    pub(super) may_write: bool,
}

pub(super) fn diff_title(language: Language, diff: &ConfigDiff) -> String {
    let ConfigDiff { from, to, .. } = diff;
    match diff.change {
        Some(_) => format!("Version {to}"),
        None => {
            say!(language, history_changes_from_version_from, from, to)
        }
    }
}

pub(super) fn rollback_title(language: Language, target: RollbackTarget) -> String {
    match target {
        RollbackTarget::Version(version) => {
            say!(language, history_roll_back_version_version, version)
        }
        RollbackTarget::Undo(version) => say!(language, history_undo_change_in_version, version),
    }
}

impl HistoryView<'_> {
    pub(super) fn list(&self, page: &HistoryPage, filter: &str) -> Html {
        let language = self.language;
        let label = language.say(msg::history_policy_realm_or_other);
        html! {
            div.work.person.settings {
                div.head { h1 { (language.say(msg::history_configuration_history)) } }
                (Tab::History.links(language))
                form.buttons.history-filter method="get" action=(Tab::History.url()) {
                    (field("item", label, "", None, &text("item", "search", filter)))
                    button.button { (language.say(msg::history_filter)) }
                }
                @if page.changes.is_empty() {
                    p.soft { (language.say(msg::history_no_changes_found)) }
                } @else {
                    ul.card.findings { @for change in &page.changes { (self.row(change)) } }
                }
                @if let Some(last) = page.changes.last().filter(|_| page.has_more) {
                    @let url = format!("{}?item={}&before={}", Tab::History.url(), url_encode(filter), last.version);
                    div.buttons { (button("", &url, None, language.say(msg::history_older_changes))) }
                }
            }
        }
    }

    fn row(&self, change: &ChangeSummary) -> Html {
        let more = change.item_count.saturating_sub(change.first_items.len() as u64);
        html! {
            li {
                p {
                    a href={ (DIFF_URL) "?to=" (change.version) } { (self.language.say(msg::history_version)) (change.version) }
                    ": " (change.first_items.join(", "))
                    @if more > 0 { (say!(self.language, history_and_more_more, more)) }
                }
                (self.origin(change))
            }
        }
    }

    fn origin(&self, change: &ChangeSummary) -> Html {
        html! {
            p.soft {
                (localize(self.zone, self.now, change.at).render_with_day(self.language))
                " · " (action_label(self.language, &change.action).unwrap_or(&change.action))
                @for part in change.administrator.iter().chain(&change.client).filter(|part| !part.is_empty()) { " · " (part) }
            }
        }
    }

    pub(super) fn diff(&self, diff: &ConfigDiff) -> Html {
        let (language, version) = (self.language, diff.to.to_string());
        let form = Form { action: ROLLBACK_URL, csrf: self.csrf };
        let content = html! {
            @if let Some(change) = &diff.change {
                (self.origin(change))
                div.buttons {
                    @if self.may_write {
                        (form.button("", "undo", &version, language.say(msg::history_undo_change)))
                    }
                    @if diff.to < diff.current {
                        @if self.may_write {
                            (form.button("", "version", &version,
                                language.say(msg::history_roll_back_version)))
                        }
                        (button("", &format!("{DIFF_URL}?from={version}"), None,
                            language.say(msg::history_show_later_changes)))
                    }
                }
            }
            (self.items(&diff.items))
        };
        self.subpage(&diff_title(language, diff), &content)
    }

    pub(super) fn rollback(
        &self,
        target: RollbackTarget,
        preview: &Result<(Option<Impact>, ChangeReport), String>,
    ) -> Html {
        let language = self.language;
        let content = match preview {
            Ok((found, report)) => html! {
                @for warning in &report.warnings {
                    (Note { tone: Tone::Warn, title: language.say(msg::common_warning), text: warning, buttons: None }.inline())
                }
                (self.items(&report.items))
                @if let Some(found) = found { (impact::render(language, found)) }
                @if !report.items.is_empty() { (self.confirmation(target, report)) }
            },
            Err(problem) => {
                let title = language.say(msg::history_nothing_changed);
                html! { div role="alert" { (Note { tone: Tone::Error, title, text: problem, buttons: None }.banner()) } }
            }
        };
        self.subpage(&rollback_title(language, target), &content)
    }

    fn confirmation(&self, target: RollbackTarget, report: &ChangeReport) -> Html {
        let language = self.language;
        let (name, number) = match target {
            RollbackTarget::Version(version) => ("version", version),
            RollbackTarget::Undo(version) => ("undo", version),
        };
        let content = html! {
            (hidden_input("expected_version", &report.version.to_string()))
            p { (language.say(msg::history_these_changes_take_effect)) }
            div.buttons {
                button.button.main name=(name) value=(number) { (language.say(msg::history_apply_changes)) }
                (cancel_button(language, Tab::History.url()))
            }
        };
        Form { action: ROLLBACK_URL, csrf: self.csrf }.wrap("question", &content)
    }

    fn subpage(&self, title: &str, content: &Html) -> Html {
        let parents = [Tab::Settings, Tab::History].map(|tab| (tab.url(), tab.name(self.language)));
        html! { div.work.person.settings { (breadcrumbs(&parents, "")) div.head { h1 { (title) } } (content) } }
    }

    fn items(&self, items: &[ItemDiff]) -> Html {
        let language = self.language;
        let operation = |item: &ItemDiff| match item.operation {
            Operation::Added => language.say(msg::history_added),
            Operation::Changed => language.say(msg::common_changed),
            Operation::Removed => language.say(msg::history_removed),
        };
        html! {
            @if items.is_empty() { p { (language.say(msg::history_there_no_differences)) } }
            @for item in items {
                section.card.item-diff {
                    h2 { (item.item) " " span.soft { (operation(item)) } }
                    dl {
                        @for field in &item.fields {
                            dt { (field.name) }
                            dd {
                                @if let Some(before) = &field.before { del.code { "− " (before) } }
                                @if let Some(after) = &field.after { ins.code { "+ " (after) } }
                            }
                        }
                    }
                }
            }
        }
    }
}
