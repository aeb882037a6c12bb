//! Parts of lists and tables.

use maud::{Html, html};
use tessera_texts::{Label, Language, msg};

/// Renders a table's headings. Those in `right` follow those in `left`, and are aligned to the right.
pub(crate) fn table_head(language: Language, left: &[Label], right: &[Label]) -> Html {
    html! {
        thead {
            tr {
                @for label in left { th { (language.say(*label)) } }
                @for label in right { th.end { (language.say(*label)) } }
            }
        }
    }
}

/// Takes the place of a list that has no items.
pub(crate) fn empty_state(language: Language, title: Label, hint: Label) -> Html {
    html! { div.empty { h2 { (language.say(title)) } p.soft { (language.say(hint)) } } }
}

/// Folds away what few sites need.
pub(crate) fn more(language: Language, is_open: bool, content: &Html) -> Html {
    html! { details open[is_open] { summary.label { (language.say(msg::common_more)) } (content) } }
}
