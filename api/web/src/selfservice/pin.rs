//! Renders PIN requirements and the form for changing the PIN.

use maud::{Html, html};
use tessera_api_http::say;
use tessera_core::decide::selfservice::pin_rule::PinRule;

use super::form_error::{FormError, error_note};
use super::layout::{PortalPage, Viewer};
use crate::components::field;

fn describe(rule: &PinRule, viewer: Viewer<'_>) -> String {
    let language = viewer.language;
    let length = match (rule.min_length, rule.max_length) {
        (0 | 1, None) => String::new(),
        (0 | 1, Some(max)) => {
            say!(language, " At most {max} characters.", " Höchstens {max} Zeichen.")
        }
        (min, None) => say!(language, " At least {min} characters.", " Mindestens {min} Zeichen."),
        (min, Some(max)) if min == max => say!(language, " {max} characters.", " {max} Zeichen."),
        (min, Some(max)) => {
            say!(language, " {min} to {max} characters.", " {min} bis {max} Zeichen.")
        }
    };
    let name = |group| match group {
        'c' => viewer.say("letters", "Buchstaben"),
        'n' => viewer.say("digits", "Ziffern"),
        's' => viewer.say("symbols such as ! ? #", "Zeichen wie ! ? #"),
        _ => viewer.say("characters such as ä or -", "Zeichen wie ä oder -"),
    };
    let conjunction =
        if rule.requires_all_classes { viewer.say(" and ", " und ") } else { viewer.say(" or ", " oder ") };
    let groups = rule.character_classes.chars().map(name).collect::<Vec<_>>().join(conjunction);
    let contents = match rule.forbids_other_character_classes {
        _ if groups.is_empty() => String::new(),
        true => say!(
            language,
            " Must contain {groups}, and nothing else.",
            " Muss {groups} enthalten und nichts anderes."
        ),
        false => say!(language, " Must contain {groups}.", " Muss {groups} enthalten."),
    };
    format!(
        "{}{length}{contents}",
        viewer.say(
            "You need it wherever a sign-in asks for your PIN.",
            "Sie benötigen sie, wo eine Anmeldung Ihre PIN verlangt."
        )
    )
}

pub(crate) fn pin_input_field(rule: &PinRule, viewer: Viewer<'_>, label: &str, has_focus: bool) -> Html {
    // No `maxlength`, because it would silently truncate the PIN.
    let input = html! {
        input.input #pin type="password" name="pin" autocomplete="new-password" minlength=(rule.min_length) aria-describedby="pin-help" required autofocus[has_focus];
    };
    field("pin", label, &describe(rule, viewer), None, &input)
}

pub(crate) fn render(rule: &PinRule, viewer: Viewer<'_>, problem: Option<&FormError>) -> PortalPage {
    let again =
        html! { input.input #again type="password" name="again" autocomplete="new-password" required; };
    let content = html! {
        (error_note(viewer, problem))
        (pin_input_field(rule, viewer, viewer.say("New PIN", "Neue PIN"), true))
        (field("again", viewer.say("Confirm PIN", "PIN wiederholen"), "", None, &again))
        button.button.main.wide { (viewer.say("Save", "Speichern")) }
    };
    let lead = viewer
        .say("The PIN applies to all your sign-in methods.", "Die PIN gilt für alle Ihre Anmeldemethoden.");
    PortalPage::narrow(
        viewer.say("Change your PIN", "PIN ändern"),
        lead,
        viewer.form("/selfservice/pin", "pin", "card form-card", &content),
    )
}
