//! Callouts that show a status and related actions.

use maud::{Html, html};

use super::Icon;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Tone {
    #[default]
    Info,
    Success,
    Warn,
    Error,
}

impl Tone {
    pub(crate) const fn class(self) -> &'static str {
        match self {
            Self::Info => "",
            Self::Success => "good",
            Self::Warn => "warn",
            Self::Error => "stop",
        }
    }

    /// Returns an icon, so that the status is not conveyed by colour alone.
    pub(crate) const fn icon(self) -> Icon {
        match self {
            Self::Info => Icon::QUESTION,
            Self::Success => Icon::SHIELD_CHECKED,
            Self::Warn => Icon::WARNING,
            Self::Error => Icon::LOCK,
        }
    }
}

#[derive(Clone, Debug)]
pub(crate) struct Note<'a> {
    pub(crate) tone: Tone,
    pub(crate) title: &'a str,
    pub(crate) text: &'a str,
    pub(crate) buttons: Option<Html>,
}

impl<'a> Note<'a> {
    pub(crate) const fn new(tone: Tone, title: &'a str, text: &'a str) -> Self {
        Self { tone, title, text, buttons: None }
    }

    pub(crate) fn with_buttons(self, buttons: Html) -> Self {
        Self { buttons: Some(buttons), ..self }
    }

    pub(crate) fn inline(&self) -> Html {
        self.render_with_class("")
    }

    /// Renders the note as the prominent summary at the top of a page.
    pub(crate) fn banner(&self) -> Html {
        self.render_with_class("answer")
    }

    fn render_with_class(&self, class: &str) -> Html {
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
