//! The rows of a form's table, and their controls.

use tessera_core::configuration::fields::FieldType;

use crate::components::checkbox;
use crate::components::more;
use crate::prelude::*;

/// The action that shows the form again with another row in its [`Control::List`].
pub(crate) const ADD_ROW: &str = "add-row";

pub(crate) const fn switch_value(is_on: bool) -> &'static str {
    if is_on { "True" } else { "False" }
}

/// Every control sends its name even when it is empty or unchecked, because an absent parameter keeps the stored value.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Control<'a> {
    Hidden,
    Text,
    Number,
    Date,
    DateTime,
    Lines,
    /// Never shows a value.
    Secret,
    SecretLines,
    /// Sends `True` or `False`.
    Checkbox,
    /// Values with their labels. A stored value that is not among them is added.
    Choice(Vec<(&'a str, &'a str)>),
    /// Values with their labels, and further ones that appear under "More" in this language.
    Checkboxes(Vec<(&'a str, &'a str)>, Option<(Language, Vec<(&'a str, &'a str)>)>),
    /// An input for each value, and a button with this text that adds one.
    List(&'a str),
}

impl<'a> Control<'a> {
    /// Returns the control for a field of a resolver or provider. `label` names the values of a choice.
    pub(crate) fn of(value_type: FieldType, label: impl Fn(&'static str) -> &'a str) -> Self {
        match value_type {
            FieldType::Text => Self::Text,
            FieldType::Number => Self::Number,
            FieldType::Multiline | FieldType::Mapping | FieldType::Json => Self::Lines,
            FieldType::Secret => Self::Secret,
            FieldType::Switch => Self::Checkbox,
            FieldType::Choice(values) => {
                Self::Choice(values.iter().map(|value| (*value, label(value))).collect())
            }
        }
    }

    /// Returns a choice between `False` and `True`.
    pub(crate) fn either(off: &'a str, on: &'a str) -> Self {
        Self::Choice(vec![("False", off), ("True", on)])
    }
}

#[derive(Clone, Debug)]
pub(crate) struct Field<'a> {
    pub(crate) name: &'a str,
    pub(crate) label: &'a str,
    pub(crate) control: Control<'a>,
    pub(crate) help: &'a str,
    /// The stored values.
    pub(crate) values: Vec<String>,
    pub(crate) placeholder: &'a str,
    /// The ID of a `datalist`.
    pub(crate) suggestions: &'a str,
    pub(crate) class: &'a str,
    /// Shown below the control.
    pub(crate) after: Html,
    /// Whether the browser refuses to send the field empty.
    pub(crate) is_required: bool,
    /// False if `values` already hold the input, with secrets removed.
    pub(crate) shows_input: bool,
    /// Whether the confirmation names the stored value.
    pub(crate) is_main: bool,
}

impl<'a> Field<'a> {
    pub(crate) fn new(name: &'a str, label: &'a str, control: Control<'a>) -> Self {
        Self {
            name,
            label,
            control,
            help: "",
            values: Vec::new(),
            placeholder: "",
            suggestions: "",
            class: "",
            after: Html::default(),
            is_required: false,
            shows_input: true,
            is_main: false,
        }
    }

    pub(crate) fn hidden(name: &'a str, value: &str) -> Self {
        Self::new(name, "", Control::Hidden).value(value)
    }

    pub(crate) fn help(self, help: &'a str) -> Self {
        Self { help, ..self }
    }

    pub(crate) fn value(self, value: impl Into<String>) -> Self {
        self.values([value])
    }

    /// An `Option` also works.
    pub(crate) fn values(self, values: impl IntoIterator<Item = impl Into<String>>) -> Self {
        Self { values: values.into_iter().map(Into::into).collect(), ..self }
    }

    pub(crate) fn on(self, is_on: bool) -> Self {
        self.value(switch_value(is_on))
    }

    pub(crate) fn main(self) -> Self {
        Self { is_main: true, ..self }
    }

    pub(super) fn summary(&self, language: Language) -> Option<String> {
        let value = self.values.join(", ");
        let value = if value.is_empty() { language.say(msg::common_empty) } else { &value };
        self.is_main.then(|| format!("{}: {value}", self.label))
    }
}

#[derive(Clone, Copy, Debug)]
pub(super) enum Frame<'a> {
    None,
    Legend(&'a str),
    Summary { title: &'a str, is_open: bool },
}

#[derive(Clone, Debug)]
pub(crate) struct Group<'a> {
    pub(super) frame: Frame<'a>,
    pub(super) class: &'a str,
    pub(super) fields: Vec<Field<'a>>,
}

impl<'a> Group<'a> {
    pub(crate) fn new(fields: impl IntoIterator<Item = Field<'a>>) -> Self {
        Self { frame: Frame::None, class: "question", fields: fields.into_iter().collect() }
    }

    pub(crate) fn class(self, class: &'a str) -> Self {
        Self { class, ..self }
    }

    pub(crate) fn titled(self, title: &'a str) -> Self {
        Self { frame: Frame::Legend(title), ..self }
    }

    /// The group also opens if one of its fields was edited or refused.
    pub(crate) fn collapsible(self, title: &'a str, is_open: bool) -> Self {
        Self { frame: Frame::Summary { title, is_open }, ..self }
    }
}

/// A field with what was typed into it.
pub(super) struct Shown<'a> {
    pub(super) field: &'a Field<'a>,
    pub(super) values: Vec<&'a str>,
    /// Whether a secret was typed, which the page cannot send back.
    pub(super) lost_secret: bool,
    pub(super) problem: Option<String>,
}

impl<'a> Shown<'a> {
    pub(super) fn new(field: &'a Field<'a>, typed: Option<Vec<&'a str>>, keeps_empty_rows: bool) -> Self {
        let mut values = typed.unwrap_or_else(|| field.values.iter().map(String::as_str).collect());
        values.retain(|value| keeps_empty_rows || !value.is_empty());
        let is_secret = matches!(field.control, Control::Secret | Control::SecretLines);
        let lost_secret = is_secret && values.drain(..).any(|value| !value.is_empty());
        Self { field, values, lost_secret, problem: None }
    }

    pub(super) fn needs_attention(&self) -> bool {
        let stored = self.field.values.iter().flat_map(|value| value.lines());
        self.lost_secret
            || self.problem.is_some()
            || !self.values.iter().flat_map(|value| value.lines()).eq(stored)
    }

    pub(super) fn render(&self, language: Language) -> Html {
        let Field { name, label, control, help, class, after, .. } = self.field;
        let reenter = language.say(msg::form_enter_again_never_sent);
        html! {
            @if matches!(control, Control::Hidden | Control::Checkbox) { (self.input()) (after) } @else {
                div.field.(class) {
                    @if !label.is_empty() { label id={ (name) "-label" } for=(name) { (label) } }
                    (self.input())
                    @if !help.is_empty() { span.help id={ (name) "-help" } { (help) } }
                    (after)
                    @if let Some(problem) = &self.problem { span.problem id={ (name) "-problem" } { (problem) } }
                    @if self.lost_secret { span.problem { (reenter) } }
                    @if let Control::List(text) = control { p { button.button.bare name="action" value=(ADD_ROW) { (Icon::PLUS) (text) } } }
                }
            }
        }
    }

    pub(super) fn input(&self) -> Html {
        let Field { name, label, control, help, placeholder, suggestions, is_required, .. } = self.field;
        let value = self.values.first().copied().unwrap_or_default();
        let [placeholder, list] =
            [placeholder, suggestions].map(|text| Some(*text).filter(|text| !text.is_empty()));
        let parts = [("help", !help.is_empty()), ("problem", self.problem.is_some())];
        let ids: Vec<_> =
            parts.iter().filter(|(_, exists)| *exists).map(|(part, _)| format!("{name}-{part}")).collect();
        let (described_by, invalid) =
            ((!ids.is_empty()).then(|| ids.join(" ")), self.problem.as_ref().map(|_| "true"));
        let is_required = *is_required || self.lost_secret;
        let line = |kind: &str, mode: Option<&str>| {
            html! {
                input.input type=(kind) name=(name) id=(name) value=(value) inputmode=[mode] placeholder=[placeholder] list=[list]
                    autocomplete=(if kind == "password" { "new-password" } else { "off" }) required[is_required] autofocus[self.lost_secret]
                    autocapitalize="none" spellcheck="false" aria-describedby=[&described_by] aria-invalid=[invalid];
            }
        };
        html! {
            @match control {
                Control::Hidden => (hidden_input(name, value)),
                Control::Text => (line("text", None)),
                Control::Number => (line("text", Some("numeric"))),
                Control::Date => (line("date", None)),
                Control::DateTime => (line("datetime-local", None)),
                Control::Secret => (line("password", None)),
                // Browsers drop the first line break of a textarea.
                Control::Lines | Control::SecretLines => {
                    textarea.input.code name=(name) id=(name) rows=(value.lines().count().clamp(2, 12)) required[self.lost_secret] autocomplete="off"
                        autocapitalize="none" spellcheck="false" aria-describedby=[&described_by] aria-invalid=[invalid] { "\n" (value) }
                }
                // The first of two values counts.
                Control::Checkbox => {
                    label.tick { input type="checkbox" name=(name) id=(name) value="True" checked[value == "True"] aria-describedby=[&described_by]; span { (label) } }
                    (hidden_input(name, "False"))
                }
                Control::Choice(options) => select.input name=(name) id=(name) aria-describedby=[&described_by] aria-invalid=[invalid] {
                    @for (option, text) in options { option value=(option) selected[*option == value] { (text) } }
                    @if !value.is_empty() && options.iter().all(|(option, _)| *option != value) { option selected { (value) } }
                },
                Control::Checkboxes(options, further) => {
                    @let boxes = |options: &[(&str, &str)]| html! {
                        div.pair { @for (option, text) in options { (checkbox(&format!("{name}[]"), option, self.values.contains(option), text)) } }
                    };
                    (hidden_input(&format!("{name}[]"), ""))
                    (boxes(options))
                    @if let Some((language, options)) = further {
                        (more(*language, options.iter().any(|(option, _)| self.values.contains(option)), &boxes(options)))
                    }
                },
                Control::List(_) => @for (index, value) in self.values.iter().chain(&[""]).enumerate() {
                    input.input name={ (name) "[]" } id=[(index == 0).then_some(name)] value=(value) list=[list] aria-labelledby={ (name) "-label" }
                        autocomplete="off" autocapitalize="none" spellcheck="false";
                },
            }
        }
    }
}
