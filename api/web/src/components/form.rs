//! Forms and what is in them.

use maud::{Markup, Render, html};
pub(crate) use tessera_api_http::page::encoded;

use super::Icon;

/// A form that changes something. It carries the session's secret, without which the server refuses it.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Form<'a> {
    /// Where it is sent.
    pub(crate) action: &'a str,
    /// The session's secret for forms.
    pub(crate) csrf: &'a str,
}

impl Form<'_> {
    /// The form around its content.
    pub(crate) fn around(&self, class: &str, content: &Markup) -> Markup {
        html! {
            form.(class) method="post" action=(self.action) { (hidden("csrf_token", self.csrf)) (content) }
        }
    }

    /// A form that is nothing but a button.
    pub(crate) fn button(&self, class: &str, name: &str, value: &str, text: &str) -> Markup {
        self.around("", &html! { button.button.(class) name=(name) value=(value) { (text) } })
    }
}

/// A value that is sent along.
pub(crate) fn hidden(name: &str, value: &str) -> Markup {
    html! { input type="hidden" name=(name) value=(value); }
}

/// A link that looks like a button; `class` is `main` for the one that matters most on the page.
pub(crate) fn button(class: &str, address: &str, icon: Option<Icon>, text: &str) -> Markup {
    html! { a.button.(class) href=(address) { @if let Some(icon) = icon { (icon) } (text) } }
}

/// A field with its label. `help` may be empty; `problem` says what is wrong with what was typed.
pub(crate) fn field(
    name: &str,
    label: &str,
    help: &str,
    problem: Option<&str>,
    input: &dyn Render,
) -> Markup {
    html! {
        div.field {
            label for=(name) { (label) }
            (input.render())
            @if !help.is_empty() { span.help id={ (name) "-help" } { (help) } }
            @if let Some(problem) = problem { span.problem id={ (name) "-problem" } { (problem) } }
        }
    }
}

/// A line of text to type; `kind` is the `type` of the element.
pub(crate) fn text(name: &str, kind: &str, value: &str) -> Markup {
    html! { input.input type=(kind) name=(name) id=(name) value=(value); }
}

/// A list to choose from: values, their texts, and the value that is chosen.
pub(crate) fn choice(name: &str, options: &[(&str, &str)], chosen: &str) -> Markup {
    html! {
        select.input name=(name) id=(name) {
            @for (value, text) in options { option value=(value) selected[*value == chosen] { (text) } }
        }
    }
}

/// Something to tick.
pub(crate) fn tick(name: &str, value: &str, is_ticked: bool, text: &str) -> Markup {
    html! {
        label.tick { input type="checkbox" name=(name) value=(value) checked[is_ticked]; span { (text) } }
    }
}
