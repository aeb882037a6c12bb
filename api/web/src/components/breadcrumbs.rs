//! Breadcrumb navigation.

use maud::{Html, html};

/// Renders `(url, label)` links to the parent pages, followed by optional plain text.
pub(crate) fn breadcrumbs(parents: &[(&str, &str)], current: &str) -> Html {
    html! {
        p.path {
            @for (index, (address, name)) in parents.iter().enumerate() {
                @if index > 0 { " / " }
                a href=(address) { (name) }
            }
            @if !current.is_empty() { span.soft { " / " (current) } }
        }
    }
}
