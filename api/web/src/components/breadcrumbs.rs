//! The way back, above the title of a page.

use maud::{Markup, html};

/// Links to the pages above this one, by address and name, and what else says where it is.
pub(crate) fn breadcrumbs(above: &[(&str, &str)], beside: &str) -> Markup {
    html! {
        p.path {
            @for (place, (address, name)) in above.iter().enumerate() {
                @if place > 0 { " / " }
                a href=(address) { (name) }
            }
            @if !beside.is_empty() { span.soft { " / " (beside) } }
        }
    }
}
