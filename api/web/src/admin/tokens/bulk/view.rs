//! The question before several tokens are deleted.

use maud::{Markup, html};
use tessera_api_http::language::Language;
use tessera_api_http::say;

use crate::components::{Form, field, hidden};

/// From this many on their number has to be typed, so that nobody deletes a whole list by a slip.
pub(crate) const NUMBER_FROM: usize = 10;
/// Serials that are named.
const NAMED: usize = 15;

/// What the page shows.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Deletion<'a> {
    /// The tokens.
    pub(crate) serials: &'a [String],
    /// The text and the filter that find them, unless they were ticked.
    pub(crate) search: Option<[&'a str; 2]>,
    /// Whether another number was typed.
    pub(crate) is_wrong: bool,
    /// Where to go afterwards.
    pub(crate) back: &'a str,
    /// The session's secret for forms.
    pub(crate) csrf: &'a str,
}

impl Deletion<'_> {
    /// The page.
    pub(crate) fn show(&self, language: Language) -> Markup {
        let count = self.serials.len();
        let number = language.number(u64::try_from(count).unwrap_or(u64::MAX));
        let problem = language.say("That is not their number.", "Das ist nicht ihre Anzahl.");
        let input =
            html! { input.input name="number" id="number" inputmode="numeric" autocomplete="off" autofocus; };
        let content = html! {
            p {
                (language.say("Nobody can log in with them any more. This cannot be undone.",
                    "Damit kann sich niemand mehr anmelden. Das lässt sich nicht rückgängig machen."))
            }
            p.soft.code {
                (self.serials.iter().take(NAMED).map(String::as_str).collect::<Vec<_>>().join(", "))
                @if count > NAMED { " …" }
            }
            (hidden("back", self.back))
            @match self.search {
                Some([text, filter]) => { (hidden("all", "true")) (hidden("q", text)) (hidden("show", filter)) }
                None => { @for serial in self.serials { (hidden("serial", serial)) } }
            }
            @if count >= NUMBER_FROM {
                (field("number", &say!(language, "Type their number: {count}", "Geben Sie ihre Anzahl ein: {count}"), "",
                    self.is_wrong.then_some(problem), &input))
            }
            div.buttons {
                button.button.stop name="action" value="remove" { (language.say("Delete", "Löschen")) }
                a.button href=(self.back) { (language.say("Cancel", "Abbrechen")) }
            }
        };
        html! {
            div.work.person {
                h1 { (say!(language, "Delete {number} tokens?", "{number} Token löschen?")) }
                (Form { action: "/manage/tokens", csrf: self.csrf }.around("card door enrol", &content))
            }
        }
    }
}
