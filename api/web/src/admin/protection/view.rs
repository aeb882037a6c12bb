//! Renders the blocked sources.

use maud::{Html, html};
use tessera_texts::{Language, msg, say};

use crate::components::{Form, Icon, Timestamp, button, hidden_input};
use crate::layout::Section;

pub(super) struct BlockRow<'a> {
    pub(super) source: &'a str,
    pub(super) users: u32,
    pub(super) until: Timestamp,
}

pub(super) struct ProtectionPage<'a> {
    pub(super) rows: Vec<BlockRow<'a>>,
    /// The number of blocks that match `query`.
    pub(super) total: usize,
    pub(super) query: &'a str,
    pub(super) may_write: bool,
    pub(super) csrf: &'a str,
}

impl ProtectionPage<'_> {
    pub(super) fn render(&self, language: Language) -> Html {
        html! {
            div.work.person.settings {
                div.head {
                    h1 { (Section::Protection.name(language)) }
                    (button("", "/manage/settings#protection", None, language.say(msg::protection_protection_settings)))
                }
                p.soft { (language.say(msg::protection_address_whose_logins_fail)) }
                @if self.total > self.rows.len() || !self.query.is_empty() { (self.search(language)) }
                @if self.rows.is_empty() {
                    div.empty { h2 { (language.say(msg::protection_no_blocked_addresses)) } }
                } @else {
                    h2 { (language.say(msg::protection_blocked_addresses)) }
                    ul.card.items.lines { @for row in &self.rows { (self.row(language, row)) } }
                }
            }
        }
    }

    fn search(&self, language: Language) -> Html {
        let (shown, total) = (self.rows.len(), self.total);
        html! {
            form.filters role="search" {
                div.search {
                    (Icon::Search)
                    input.input type="search" name="q" value=(self.query) aria-label=(language.say(msg::common_search))
                        placeholder=(language.say(msg::protection_address));
                }
            }
            p.soft.small { (say!(language, protection_shown_total, shown, total)) }
        }
    }

    fn row(&self, language: Language, row: &BlockRow<'_>) -> Html {
        let users = row.users;
        let unblock = html! {
            (hidden_input("source", row.source))
            button.button name="action" value="unblock" { (language.say(msg::common_unblock)) }
        };
        html! {
            li {
                (Icon::Lock)
                div {
                    h3 { (row.source) }
                    p.soft {
                        (say!(language, protection_logins_failed_for_users, users))
                        (row.until.render_inline(language)) "."
                    }
                }
                @if self.may_write { (Form { action: Section::Protection.url(), csrf: self.csrf }.wrap("buttons", &unblock)) }
            }
        }
    }
}
