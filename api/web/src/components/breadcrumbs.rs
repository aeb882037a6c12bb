//! Breadcrumb navigation.

use maud::{Markup, html};

/// Renders `(url, label)` links to the parent pages, followed by optional plain text.
pub(crate) fn breadcrumbs(above: &[(&str, &str)], beside: &str) -> Markup {
    html! {
        p.path {
            @for (index, (address, name)) in above.iter().enumerate() {
                @if index > 0 { " / " }
                a href=(address) { (name) }
            }
            @if !beside.is_empty() { span.soft { " / " (beside) } }
        }
    }
}
