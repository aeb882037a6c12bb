//! Notes: what a page says first, with the buttons that put it right.

use maud::{Markup, html};

use super::Icon;

/// How a matter stands. What is well needs no colour.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Tone {
    /// For information.
    #[default]
    Plain,
    /// All is well.
    Good,
    /// Needs attention.
    Warn,
    /// Stops somebody.
    Stop,
}

impl Tone {
    /// The class of notes and states.
    pub(crate) const fn class(self) -> &'static str {
        match self {
            Self::Plain => "",
            Self::Good => "good",
            Self::Warn => "warn",
            Self::Stop => "stop",
        }
    }

    /// The icon that says the same without colour.
    pub(crate) const fn icon(self) -> Icon {
        match self {
            Self::Plain => Icon::Question,
            Self::Good => Icon::ShieldChecked,
            Self::Warn => Icon::Warning,
            Self::Stop => Icon::Lock,
        }
    }
}

/// A note.
#[derive(Clone, Debug)]
pub(crate) struct Note<'a> {
    /// How the matter stands.
    pub(crate) tone: Tone,
    /// One sentence.
    pub(crate) title: &'a str,
    /// Why; may be empty.
    pub(crate) text: &'a str,
    /// What to do about it.
    pub(crate) buttons: Option<Markup>,
}

impl Note<'_> {
    /// The note on its own.
    pub(crate) fn small(&self) -> Markup {
        self.with_class("")
    }

    /// The answer at the top of a page.
    pub(crate) fn answer(&self) -> Markup {
        self.with_class("answer")
    }

    fn with_class(&self, class: &str) -> Markup {
        html! {
            div.note.(self.tone.class()).(class) {
                (self.tone.icon())
                h2 { (self.title) }
                @if !self.text.is_empty() { p { (self.text) } }
                @if let Some(buttons) = &self.buttons { div.buttons { (buttons) } }
            }
        }
    }
}
