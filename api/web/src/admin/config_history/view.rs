//! Renders the list of changes, a difference, and the preview of a rollback.

use maud::{Html, html};
use tessera_api_http::language::Language;
use tessera_api_http::say;
use tessera_api_ops::audit::labels::action_label;
use tessera_core::decide::config::{
    ChangeReport, ChangeSummary, ConfigDiff, HistoryPage, ItemDiff, Operation, RollbackTarget,
};
use tessera_core::decide::impact::Impact;
use tessera_core::time::UnixMillis;
use tessera_core::time::time_zone::Zone;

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
            say!(language, "Changes from version {from} to {to}", "Änderungen von Version {from} zu {to}")
        }
    }
}

pub(super) fn rollback_title(language: Language, target: RollbackTarget) -> String {
    match target {
        RollbackTarget::Version(version) => {
            say!(language, "Roll back to version {version}", "Auf Version {version} zurücksetzen")
        }
        RollbackTarget::Undo(version) => say!(
            language,
            "Undo the change in version {version}",
            "Änderung in Version {version} zurücknehmen"
        ),
    }
}

impl HistoryView<'_> {
    pub(super) fn list(&self, page: &HistoryPage, filter: &str) -> Html {
        let language = self.language;
        let label = language.say("Policy, realm or other item", "Richtlinie, Realm oder anderer Eintrag");
        html! {
            div.work.person.settings {
                div.head { h1 { (language.say("Configuration history", "Konfigurationsverlauf")) } }
                (Tab::History.links(language))
                form.buttons.history-filter method="get" action=(Tab::History.url()) {
                    (field("item", label, "", None, &text("item", "search", filter)))
                    button.button { (language.say("Filter", "Filtern")) }
                }
                @if page.changes.is_empty() {
                    p.soft { (language.say("No changes found.", "Keine Änderungen gefunden.")) }
                } @else {
                    ul.card.findings { @for change in &page.changes { (self.row(change)) } }
                }
                @if let Some(last) = page.changes.last().filter(|_| page.has_more) {
                    @let url = format!("{}?item={}&before={}", Tab::History.url(), url_encode(filter), last.version);
                    div.buttons { (button("", &url, None, language.say("Older changes", "Ältere Änderungen"))) }
                }
            }
        }
    }

    fn row(&self, change: &ChangeSummary) -> Html {
        let more = change.item_count.saturating_sub(change.first_items.len() as u64);
        html! {
            li {
                p {
                    a href={ (DIFF_URL) "?to=" (change.version) } { "Version " (change.version) }
                    ": " (change.first_items.join(", "))
                    @if more > 0 { (say!(self.language, " and {more} more", " und {more} weitere")) }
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
                        (form.button("", "undo", &version, language.say("Undo this change…", "Änderung zurücknehmen…")))
                    }
                    @if diff.to < diff.current {
                        @if self.may_write {
                            (form.button("", "version", &version,
                                language.say("Roll back to this version…", "Auf diese Version zurücksetzen…")))
                        }
                        (button("", &format!("{DIFF_URL}?from={version}"), None,
                            language.say("Show later changes", "Spätere Änderungen anzeigen")))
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
                    (Note { tone: Tone::Warn, title: language.say("Warning", "Warnung"), text: warning, buttons: None }.inline())
                }
                (self.items(&report.items))
                @if let Some(found) = found { (impact::render(language, found)) }
                @if !report.items.is_empty() { (self.confirmation(target, report)) }
            },
            Err(problem) => {
                let title = language.say("Nothing was changed", "Es wurde nichts geändert");
                Note { tone: Tone::Error, title, text: problem, buttons: None }.banner()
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
            p { (language.say(
                "These changes take effect at once and become a new version. Earlier passwords are restored too.",
                "Diese Änderungen gelten sofort und ergeben eine neue Version. Auch frühere Passwörter werden \
                 wiederhergestellt.")) }
            div.buttons {
                button.button.main name=(name) value=(number) { (language.say("Apply changes", "Änderungen anwenden")) }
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
            Operation::Added => language.say("added", "hinzugefügt"),
            Operation::Changed => language.say("changed", "geändert"),
            Operation::Removed => language.say("removed", "entfernt"),
        };
        html! {
            @if items.is_empty() { p { (language.say("There are no differences.", "Es gibt keine Unterschiede.")) } }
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
