//! Status badges, which combine a shape, a colour and a label.

use maud::{Html, ToHtml, html};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum StatusStyle {
    /// Shown as a dot.
    Healthy,
    /// A hollow circle, used for disabled or neutral states.
    Off,
    /// A dashed ring, for pending states.
    New,
    /// Shown as a diamond.
    Warn,
    /// Shown as a square.
    Error,
}

impl StatusStyle {
    pub(crate) fn badge(self, text: &dyn ToHtml) -> Html {
        let class = match self {
            Self::Healthy => "",
            Self::Off => "off",
            Self::New => "new",
            Self::Warn => "warn",
            Self::Error => "stop",
        };
        html! { span.state.(class) { (text) } }
    }
}
