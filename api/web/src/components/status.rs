//! States: a shape and a colour, and the words that say the same.

use maud::{Markup, Render, html};

/// The look of a state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum StatusStyle {
    /// A dot: as it should be.
    Well,
    /// A ring: switched off, or of no account.
    Off,
    /// A dashed ring: not begun.
    New,
    /// A diamond: needs attention.
    Warn,
    /// A square: stops somebody.
    Stop,
}

impl StatusStyle {
    /// The state in these words.
    pub(crate) fn state(self, text: &dyn Render) -> Markup {
        let class = match self {
            Self::Well => "",
            Self::Off => "off",
            Self::New => "new",
            Self::Warn => "warn",
            Self::Stop => "stop",
        };
        html! { span.state.(class) { (text.render()) } }
    }
}
