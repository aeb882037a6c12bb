//! Building blocks of the dashboard.

use crate::prelude::*;

pub(super) fn empty_note(text: &str) -> Html {
    html! { p.soft { (text) } }
}

pub(super) fn card(id: &str, title: &str, content: &Html) -> Html {
    html! { section.card id=(id) { h2 { (title) } (content) } }
}

/// Renders a link, or plain text if the administrator may not open the target.
pub(super) fn optional_link(url: Option<&str>, text: &str) -> Html {
    html! { @if let Some(url) = url { a href=(url) { (text) } } @else { span { (text) } } }
}

/// Renders the content of a card that shows one key figure.
pub(super) fn key_figure(url: Option<&str>, figure: &str, caption: &str) -> Html {
    html! { p.figure { (optional_link(url, figure)) } p.soft.small { (caption) } }
}

/// Formats a fraction as an SVG length. Charts use attributes because the CSP forbids inline styles.
pub(super) fn svg_percent(part: u64, whole: u64) -> String {
    let hundredths = part.saturating_mul(10_000) / whole.max(1);
    format!("{}.{:02}%", hundredths / 100, hundredths % 100)
}

/// Formats a share as a percentage. It is rounded down, so that 100% is shown only if `part` equals `whole`.
pub(super) fn percent(language: Language, part: u64, whole: u64) -> String {
    let sign = language.say(msg::dashboard_text);
    match part.saturating_mul(100) / whole.max(1) {
        0 if part > 0 => format!("<1{sign}"),
        share => format!("{share}{sign}"),
    }
}

/// Renders a decorative bar that is filled to `part / whole`.
pub(super) fn share_bar(part: u64, whole: u64) -> Html {
    html! { svg.share aria-hidden="true" { rect width=(svg_percent(part, whole)) height="100%" rx="3" {} } }
}

/// Renders an item of a ranking, with its share of `total`.
pub(super) fn ranking_item(
    language: Language,
    label: &str,
    url: Option<&str>,
    count: u64,
    total: u64,
) -> Html {
    let content = html! { span { (label) } " " b { (language.number(count)) } };
    html! {
        li {
            @if let Some(url) = url { a.entry href=(url) { (content) } } @else { div.entry { (content) } }
            (share_bar(count, total))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shares_are_never_rounded_to_all_or_nothing() {
        for (part, whole, expected) in [(0, 0, "0%"), (3, 5000, "<1%"), (4999, 5000, "99%"), (7, 7, "100%")] {
            assert_eq!(percent(Language::En, part, whole), expected);
        }
    }
}
