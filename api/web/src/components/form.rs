//! Forms and form controls.

use maud::{Html, ToHtml, html};
use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_core::configuration::Configuration;
use tessera_core::decision::Refusal;
use tessera_core::resolver::resolver_name::ADMIN_REALM;
use tessera_core::user::RealmName;
use tessera_texts::{Language, msg, say};

use super::Icon;

/// A POST form. It includes the session's CSRF token, which the server requires.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Form<'a> {
    pub(crate) action: &'a str,
    pub(crate) csrf: &'a str,
}

impl Form<'_> {
    pub(crate) fn wrap(&self, class: &str, content: &Html) -> Html {
        html! {
            form.(class) method="post" action=(self.action) { (hidden_input("csrf_token", self.csrf)) (content) }
        }
    }

    /// Renders a form that consists of a single button.
    pub(crate) fn button(&self, class: &str, name: &str, value: &str, text: &str) -> Html {
        self.wrap("", &html! { button.button.(class) name=(name) value=(value) { (text) } })
    }
}

pub(crate) fn hidden_input(name: &str, value: &str) -> Html {
    html! { input type="hidden" name=(name) value=(value); }
}

/// Renders a link styled as a button. Use the class `main` for the page's primary action.
pub(crate) fn button(class: &str, address: &str, icon: Option<Icon>, text: &str) -> Html {
    html! { a.button.(class) href=(address) { @if let Some(icon) = icon { (icon) } (text) } }
}

pub(crate) fn cancel_button(language: Language, address: &str) -> Html {
    button("", address, None, language.say(msg::common_cancel))
}

/// Renders a dialog's buttons: one that submits `action`, and one that goes `back`.
pub(crate) fn dialog_buttons(language: Language, class: &str, action: &str, text: &str, back: &str) -> Html {
    html! {
        div.buttons { button.button.(class) name="action" value=(action) { (text) } (cancel_button(language, back)) }
    }
}

/// Renders why a form was rejected, if it was.
pub(crate) fn alert(problem: Option<&str>) -> Html {
    html! { @if let Some(problem) = problem { p.problem role="alert" { (problem) } } }
}

/// Renders an input with its label, optional help text and validation error.
pub(crate) fn field(name: &str, label: &str, help: &str, problem: Option<&str>, input: &dyn ToHtml) -> Html {
    html! {
        div.field {
            label for=(name) { (label) }
            (input)
            @if !help.is_empty() { span.help id={ (name) "-help" } { (help) } }
            @if let Some(problem) = problem { span.problem id={ (name) "-problem" } { (problem) } }
        }
    }
}

/// Renders a labelled [`dropdown`].
pub(crate) fn select_field(name: &str, label: &str, options: &[(&str, &str)], chosen: &str) -> Html {
    field(name, label, "", None, &dropdown(name, options, chosen))
}

/// Renders a labelled text input.
pub(crate) fn text_field(name: &str, label: &str, help: &str, value: &str) -> Html {
    field(name, label, help, None, &text(name, "text", value))
}

/// Renders a labelled input for a secret that is not an account's password.
pub(crate) fn secret_field(name: &str, label: &str, help: &str) -> Html {
    let input = html! { input.input type="password" name=(name) id=(name) autocomplete="off"; };
    field(name, label, help, None, &input)
}

/// Renders a search field. Without a `query`, it has no value.
pub(crate) fn search_input(
    language: Language,
    query: Option<&str>,
    hint: &str,
    length_max: Option<u32>,
    has_focus: bool,
) -> Html {
    html! {
        (Icon::SEARCH)
        input.input type="search" name="q" value=[query] aria-label=(language.say(msg::common_search)) placeholder=(hint)
            maxlength=[length_max] autocomplete="off" autocapitalize="none" spellcheck="false" autofocus[has_focus];
        kbd aria-hidden="true" { "/" }
    }
}

/// Formats a refusal for display in a form, without the API's error codes and parameter syntax.
pub(crate) fn problem_text(language: Language, refusal: &Refusal) -> String {
    let mut text = if let Refusal::InvalidParameter { name, problem }
    | Refusal::UnusableParameter { name, problem, .. } = refusal
    {
        format!("{}: {}", name.replace("_uris", " URIs").replace('_', " "), language.localize(problem))
    } else if let Refusal::MissingParameter(name) = refusal {
        say!(language, form_name_required, name = name.replace('_', " "))
    } else {
        return language.localize(&refusal.into());
    };
    if let Some(initial) = text.get_mut(..1) {
        initial.make_ascii_uppercase();
    }
    text
}

/// Returns a refusal, to show the form again with it. Other failures are passed on, because their outcome is unknown.
pub(crate) fn refusal_of(failure: Failure) -> Result<Refusal, Failure> {
    match failure {
        Failure::Refused { refusal, .. } | Failure::Unaudited(refusal) => Ok(refusal),
        Failure::Status { .. } | Failure::Run(_) => Err(failure),
    }
}

/// Extracts an error that a form can display. Permission and cluster errors are passed on to the error page.
pub(crate) fn extract_refusal(failure: Failure) -> Result<Refusal, Failure> {
    match failure {
        Failure::Refused { refusal: Refusal::NotAllowed(_), .. }
        | Failure::Status { .. }
        | Failure::Run(_) => Err(failure),
        Failure::Refused { refusal, .. } | Failure::Unaudited(refusal) => Ok(refusal),
    }
}

/// Returns the text of [`refusal_of`].
pub(crate) fn form_problem(call: &Call, failure: Failure) -> Result<String, Failure> {
    Ok(problem_text(call.page_request.language, &refusal_of(failure)?))
}

/// Renders an `<input>` of type `kind`.
pub(crate) fn text(name: &str, kind: &str, value: &str) -> Html {
    html! { input.input type=(kind) name=(name) id=(name) value=(value); }
}

/// Renders a `<select>` from `(value, label)` pairs.
pub(crate) fn dropdown(name: &str, options: &[(&str, &str)], chosen: &str) -> Html {
    html! {
        select.input name=(name) id=(name) {
            @for (value, text) in options { option value=(value) selected[*value == chosen] { (text) } }
        }
    }
}

pub(crate) fn checkbox(name: &str, value: &str, is_checked: bool, text: &str) -> Html {
    html! {
        label.tick { input type="checkbox" name=(name) value=(value) checked[is_checked]; span { (text) } }
    }
}

/// Renders a text input that browsers neither complete nor correct.
pub(crate) fn verbatim_input(name: &str, value: &str) -> Html {
    html! { input.input name=(name) id=(name) value=(value) autocomplete="off" autocapitalize="none" spellcheck="false"; }
}

/// Renders a password input that browsers will not autofill with the administrator's password.
pub(crate) fn password_input(name: &str) -> Html {
    html! { input.input type="password" name=(name) id=(name) autocomplete="new-password"; }
}

/// Returns the realms that a form offers: all but that of the administrators.
pub(crate) fn user_realms(configuration: &Configuration) -> impl Iterator<Item = &str> {
    configuration.realms.keys().map(RealmName::as_str).filter(|realm| *realm != ADMIN_REALM)
}

/// Renders a secret that is shown once. A script reveals the button where the browser offers a clipboard.
pub(crate) fn copyable_secret(language: Language, secret: &str) -> Html {
    html! {
        p.secret.code { (secret) }
        button.button.copy type="button" hidden data-done=(language.say(msg::common_copied)) { (language.say(msg::common_copy)) }
    }
}
