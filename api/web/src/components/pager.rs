//! Pagination.

use maud::{Html, html};
use tessera_api_http::params::Params;
use tessera_texts::{Language, msg, say};

use super::Icon;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Pager {
    /// The current page, starting at 1.
    pub(crate) page: u64,
    pub(crate) size: u64,
    pub(crate) total: u64,
}

impl Pager {
    /// Renders the row range and the previous and next links. The page number is appended to the given URL.
    pub(crate) fn links(&self, language: Language, address: &str) -> Html {
        let first = self.page.saturating_sub(1).saturating_mul(self.size).saturating_add(1);
        let last = self.page.saturating_mul(self.size).min(self.total);
        let total = language.number(self.total);
        let pages = self.total.div_ceil(self.size.max(1));
        let link = |to: u64, exists: bool, icon: Icon, text: &str| {
            html! {
                @if exists {
                    a.button.round href={ (address) (to) } aria-label=(text) data-part="found" { (icon) }
                } @else {
                    span.button.round.gone aria-hidden="true" { (icon) }
                }
            }
        };
        html! {
            @if self.total > 0 {
                span { (say!(language, pager_first_last_total, first, last, total)) }
            }
            @if pages > 1 {
                nav.buttons aria-label=(language.say(msg::pager_pages)) {
                    (link(self.page.saturating_sub(1), self.page > 1, Icon::LEFT, language.say(msg::pager_previous_page)))
                    (link(self.page + 1, self.page < pages, Icon::RIGHT, language.say(msg::pager_next_page)))
                }
            }
        }
    }
}

pub(crate) fn page_number(params: &Params) -> u64 {
    params.text("page").and_then(|page| page.parse().ok()).unwrap_or(1).max(1)
}
