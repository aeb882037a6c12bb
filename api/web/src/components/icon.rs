//! Inline SVG icons, drawn on a 20 × 20 grid with a stroke width of 1.5.

use maud::{Html, Output, ToHtml, html};

/// A decorative icon, hidden from screen readers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Icon(&'static str);

impl Icon {
    pub(crate) const TOKEN: Self =
        Self(r#"<rect x="2.5" y="6" width="15" height="8" rx="2"/><path d="M5.5 9v2h5V9zM14 10h.01"/>"#);
    pub(crate) const PEOPLE: Self = Self(
        r#"<circle cx="7.5" cy="7" r="2.75"/><path d="M2.5 16c.4-2.9 2.4-4.25 5-4.25s4.6 1.35 5 4.25M13 4.5a2.6 2.6 0 0 1 0 5M14.75 12.25c1.5.5 2.5 1.75 2.75 3.75"/>"#,
    );
    pub(crate) const SHIELD: Self = Self(r#"<path d="m10 2.5 6 2v5c0 4-2.6 6.6-6 8-3.4-1.4-6-4-6-8v-5z"/>"#);
    pub(crate) const SHIELD_CHECKED: Self = Self(
        r#"<path d="m10 2.5 6 2v5c0 4-2.6 6.6-6 8-3.4-1.4-6-4-6-8v-5z"/><path d="m7.25 9.75 2 2 3.5-4"/>"#,
    );
    pub(crate) const LINES: Self = Self(r#"<path d="M4 5.5h12M4 10h12M4 14.5h7"/>"#);
    pub(crate) const DATABASE: Self = Self(
        r#"<ellipse cx="10" cy="5" rx="6" ry="2.25"/><path d="M4 5v10c0 1.25 2.7 2.25 6 2.25s6-1 6-2.25V5M4 10c0 1.25 2.7 2.25 6 2.25s6-1 6-2.25"/>"#,
    );
    pub(crate) const MESSAGE: Self = Self(r#"<path d="M3 4.75h14v9H9.5L6 16.5v-2.75H3z"/>"#);
    pub(crate) const SLIDERS: Self = Self(
        r#"<path d="M3 6h7M14 6h3M3 14h3M10 14h7"/><circle cx="12" cy="6" r="2"/><circle cx="8" cy="14" r="2"/>"#,
    );
    pub(crate) const CLUSTER: Self = Self(
        r#"<circle cx="10" cy="5" r="2.25"/><circle cx="4.75" cy="14.5" r="2.25"/><circle cx="15.25" cy="14.5" r="2.25"/><path d="m8.9 7-3 5.5M11.1 7l3 5.5M7 14.5h6"/>"#,
    );
    pub(crate) const SEARCH: Self = Self(r#"<circle cx="9" cy="9" r="5.5"/><path d="m13 13 4 4"/>"#);
    pub(crate) const MENU: Self = Self(r#"<path d="M3.5 6h13M3.5 10h13M3.5 14h13"/>"#);
    pub(crate) const PLUS: Self = Self(r#"<path d="M10 4.5v11M4.5 10h11"/>"#);
    pub(crate) const MORE: Self =
        Self(r#"<path d="M4.75 10h.01M10 10h.01M15.25 10h.01" stroke-width="2.25"/>"#);
    pub(crate) const QUESTION: Self = Self(
        r#"<circle cx="10" cy="10" r="7.25"/><path d="M7.9 8a2.15 2.15 0 1 1 3.2 1.9c-.7.4-1.1.8-1.1 1.6M10 13.9h.01"/>"#,
    );
    pub(crate) const LEFT: Self = Self(r#"<path d="M12 5.5 7.5 10l4.5 4.5"/>"#);
    pub(crate) const RIGHT: Self = Self(r#"<path d="m8 5.5 4.5 4.5L8 14.5"/>"#);
    pub(crate) const UP: Self = Self(r#"<path d="m6 12 4-4 4 4"/>"#);
    pub(crate) const PHONE: Self =
        Self(r#"<rect x="5.75" y="2.5" width="8.5" height="15" rx="1.75"/><path d="M9 15h2"/>"#);
    pub(crate) const FINGERPRINT: Self = Self(
        r#"<path d="M4.5 11V9.5a5.5 5.5 0 0 1 11 0v2.25M7.25 14.75c.2-.9.25-1.9.25-3V9.5a2.5 2.5 0 0 1 5 0c0 3 0 5-.75 7.25M10 9.5c0 3.25-.1 5.5-1 7.5M15.1 14.75c-.1.6-.2 1-.35 1.5M4.6 14c.05-.4.1-.6 0-1"/>"#,
    );
    pub(crate) const SWAP: Self = Self(r#"<path d="M3.5 7h12l-3-3M16.5 13h-12l3 3"/>"#);
    pub(crate) const WARNING: Self = Self(r#"<path d="M10 3.25 2.75 16h14.5zM10 8v3.75M10 13.75h.01"/>"#);
    pub(crate) const LOCK: Self =
        Self(r#"<rect x="4.5" y="9" width="11" height="8" rx="1.5"/><path d="M7 9V6.5a3 3 0 0 1 6 0V9"/>"#);
    pub(crate) const CHECK: Self = Self(r#"<path d="m4.5 10.5 3.5 3.5 7.5-8"/>"#);
    pub(crate) const IMPORT: Self = Self(r#"<path d="M10 3v9M6.5 8.75 10 12.25l3.5-3.5M3.5 13v3.5h13V13"/>"#);
    pub(crate) const KEY: Self =
        Self(r#"<circle cx="6.25" cy="10" r="3.25"/><path d="M9.5 10h7.75v2.75M13.75 10v2.25"/>"#);
    pub(crate) const ENVELOPE: Self = Self(
        r#"<rect x="2.75" y="4.75" width="14.5" height="10.5" rx="1.5"/><path d="m3.25 6 6.75 5 6.75-5"/>"#,
    );
    pub(crate) const TILES: Self =
        Self(r#"<path d="M3 3h5.5v7H3zM11.5 3H17v4h-5.5zM3 13h5.5v4H3zM11.5 10H17v7h-5.5z"/>"#);
    pub(crate) const CHART: Self = Self(r#"<path d="M3.5 3.5v13h13M7.5 13V10M11 13V5.5M14.5 13V8"/>"#);
    pub(crate) const ROUTER: Self = Self(
        r#"<rect x="2.5" y="11" width="15" height="5.5" rx="1.5"/><path d="M5.5 13.75h.01M10 11V7.5M6.5 5a5 5 0 0 1 7 0"/>"#,
    );
    pub(crate) const WINDOW: Self =
        Self(r#"<rect x="2.75" y="3.75" width="14.5" height="12.5" rx="1.5"/><path d="M2.75 7.5h14.5"/>"#);
    pub(crate) const CROSS: Self = Self(r#"<path d="m5.5 5.5 9 9M14.5 5.5l-9 9"/>"#);
}

impl ToHtml for Icon {
    fn append_html_to(&self, output: &mut Output) {
        let content = Html::from_already_escaped_const(self.0);
        output.push(html! { svg.icon viewBox="0 0 20 20" aria-hidden="true" { (content) } });
    }
}
