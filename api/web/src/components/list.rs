//! Parts of lists and tables.

use maud::{Html, html};
use tessera_texts::{Label, Language};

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
