//! Renders the list of recent token changes.

use maud::{Html, html};
use tessera_api_http::language::Language;
use tessera_api_http::say;
use tessera_core::decide::undo::filter::UndoFilter;
use tessera_core::decide::undo::list::{OperationList, OperationSummary};
use tessera_core::record::UndoAction;
use tessera_core::time::UnixMillis;
use tessera_core::user::Serial;

use crate::components::breadcrumbs::breadcrumbs;
use crate::components::form::{dropdown, text, url_encode};
use crate::components::{Note, Tone, button, field};
use crate::layout::Section;

pub(super) fn title(language: Language) -> &'static str {
    language.say("Recent changes", "Letzte Änderungen")
}

/// Returns the parameters that select the same changes as `filter`.
pub(super) fn parameters(filter: &UndoFilter) -> impl Iterator<Item = (&'static str, String)> {
    let all = [
        ("operation", filter.operation.clone()),
        ("administrator", filter.administrator.clone()),
        ("change", filter.action.map(|action| action.name().to_owned())),
        ("serial", filter.serial.as_ref().map(Serial::to_string)),
        ("since", filter.since.map(|at| at.seconds().to_string())),
        ("before", filter.before.map(|at| at.seconds().to_string())),
    ];
    all.into_iter().filter_map(|(name, value)| Some((name, value?)))
}

fn review_url(filter: &UndoFilter) -> String {
    let pairs: Vec<String> =
        parameters(filter).map(|(name, value)| format!("{name}={}", url_encode(&value))).collect();
    format!("/manage/undo/review?{}", pairs.join("&"))
}

fn action_label(language: Language, action: UndoAction) -> &'static str {
    match action {
        UndoAction::Remove => language.say("deleted", "gelöscht"),
        UndoAction::Disable => language.say("disabled", "deaktiviert"),
        UndoAction::Unassign => language.say("unassigned", "nicht mehr zugewiesen"),
        UndoAction::Reassign => language.say("reassigned", "neu zugewiesen"),
        UndoAction::SetRealms => language.say("moved to other realms", "in andere Realms verschoben"),
        UndoAction::Replace => language.say("replaced by an import", "durch einen Import ersetzt"),
    }
}

pub(super) fn token_count(language: Language, count: u64) -> String {
    let number = language.number(count);
    if count == 1 {
        say!(language, "{number} token", "{number} Token")
    } else {
        say!(language, "{number} tokens", "{number} Token")
    }
}

pub(super) fn describe(language: Language, summary: &OperationSummary) -> Html {
    html! {
        div {
            p { strong {
                @if let [serial] = summary.serials.as_slice() { (serial.as_str()) } @else { (token_count(language, summary.changes)) }
                " " (action_label(language, summary.action))
            } }
            // In UTC, like the search form, so that a time can be copied into it.
            p.soft { (&*summary.operation.actor) " · " (summary.at.format("%F %H:%M UTC")) }
        }
    }
}

pub(super) struct ListPage<'a> {
    pub(super) filter: &'a UndoFilter,
    pub(super) list: &'a OperationList,
    pub(super) may_undo: bool,
    pub(super) may_purge: bool,
}

impl ListPage<'_> {
    pub(super) fn render(&self, language: Language) -> Html {
        let list = self.list;
        let listed: u64 = list.operations.iter().map(|summary| summary.changes).sum();
        let (shown, total) = (language.number(listed), language.number(list.changes));
        let is_range = self.filter.administrator.is_some() && self.filter.since.is_some();
        html! {
            div.work.undo {
                div { (breadcrumbs(&[("/manage/tokens", Section::Tokens.name(language))], "")) h1 { (title(language)) } }
                (self.retention(language))
                (self.search_form(language))
                @if self.may_undo && is_range && list.changes > 1 {
                    div.buttons { (button("main", &review_url(self.filter), None,
                        &say!(language, "Undo all {total} changes…", "Alle {total} rückgängig machen…"))) }
                }
                @if list.operations.is_empty() {
                    div.empty { h2 { (language.say("No changes found", "Keine Änderungen gefunden")) } }
                } @else {
                    ul.card.lines { @for summary in &list.operations { (self.row(language, summary)) } }
                }
                @if listed < list.changes {
                    p.soft { (say!(language, "Showing the newest {shown} of {total} changes.", "Die neuesten {shown} von {total} Änderungen.")) }
                }
            }
        }
    }

    fn retention(&self, language: Language) -> Html {
        let period = match self.list.retention_days {
            1 => language.say("one day", "einen Tag").to_owned(),
            days => say!(language, "{days} days", "{days} Tage"),
        };
        let text = if self.list.retention_days == 0 {
            language.say(
                "Undo is turned off in the settings.",
                "Die Funktion ist in den Einstellungen ausgeschaltet.",
            )
        } else if self.list.is_full {
            language.say(
                "The limit on kept changes has been reached. Raise it in the settings.",
                "Das Limit für aufbewahrte Änderungen ist erreicht. Erhöhen Sie es in den Einstellungen.",
            )
        } else {
            return html! { p.soft { (say!(language, "Deleted, disabled, unassigned and moved tokens can be restored for {period}.",
            "Gelöschte, deaktivierte, entzogene und verschobene Token lassen sich {period} lang wiederherstellen.")) } };
        };
        let title = language.say("New changes cannot be undone", "Neue Änderungen sind endgültig");
        Note { tone: Tone::Warn, title, text, buttons: None }.inline()
    }

    fn search_form(&self, language: Language) -> Html {
        let filter = self.filter;
        let input = |name, label, kind, value: &str| field(name, label, "", None, &text(name, kind, value));
        let time = |at: Option<UnixMillis>| at.map(|at| at.format("%FT%H:%M")).unwrap_or_default();
        let mut kinds = vec![("", language.say("any", "alle"))];
        kinds.extend(UndoAction::ALL.map(|action| (action.name(), action_label(language, action))));
        html! {
            details open[*filter != UndoFilter::default()] {
                summary { (language.say("Find a token or a script’s changes", "Token oder Änderungen eines Skripts finden")) }
                form.card.stack method="get" action="/manage/undo" {
                    p.soft { (language.say("To undo many separate changes at once, enter the administrator and a start time.",
                        "Um viele einzelne Änderungen auf einmal rückgängig zu machen, geben Sie Administrator und Beginn an.")) }
                    div.undo-filter {
                        (input("administrator", "Administrator", "text", filter.administrator.as_deref().unwrap_or_default()))
                        (field("change", language.say("Change", "Änderung"), "", None, &dropdown("change", &kinds, filter.action.map_or("", UndoAction::name))))
                        (input("from", language.say("From (UTC)", "Ab (UTC)"), "datetime-local", &time(filter.since)))
                        (input("to", language.say("Before (UTC)", "Vor (UTC)"), "datetime-local", &time(filter.before)))
                        (input("serial", language.say("Serial", "Seriennummer"), "text", filter.serial.as_ref().map_or("", Serial::as_str)))
                    }
                    div.buttons { button.button { (language.say("Find changes", "Änderungen suchen")) } }
                }
            }
        }
    }

    fn row(&self, language: Language, summary: &OperationSummary) -> Html {
        let filter = UndoFilter {
            operation: Some(summary.operation.id.to_string()),
            administrator: Some(summary.operation.actor.to_string()),
            action: Some(summary.action),
            ..self.filter.clone()
        };
        html! {
            li.toolbar {
                (describe(language, summary))
                div.buttons {
                    @if let (true, UndoAction::Remove, [serial]) = (self.may_purge, summary.action, summary.serials.as_slice()) {
                        (button("stop", &format!("/manage/undo/purge?serial={}", url_encode(serial.as_str())), None, language.say("Purge…", "Endgültig löschen…")))
                    }
                    @if self.may_undo { (button("", &review_url(&filter), None, language.say("Undo…", "Rückgängig…"))) }
                }
            }
        }
    }
}
