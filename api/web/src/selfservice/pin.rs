//! The requirements for a PIN, and the page that changes it.

use tessera_core::decide::selfservice::change_token::{Change, ChangeToken};
use tessera_core::decide::selfservice::pin_rule::PinRule;

use super::context::{PortalContext, form_action, form_error, redirect_home, require_allowed};
use super::form_error::{FormError, error_note};
use super::layout::{PortalPage, Viewer};
use crate::prelude::*;

fn describe(rule: &PinRule, viewer: Viewer<'_>) -> String {
    let language = viewer.language;
    let length = match (rule.min_length, rule.max_length) {
        (0 | 1, None) => String::new(),
        (0 | 1, Some(max)) => say!(language, portal_at_most_max_characters, max),
        (min, None) => say!(language, portal_at_least_min_characters, min),
        (min, Some(max)) if min == max => say!(language, portal_max_characters, max),
        (min, Some(max)) => say!(language, portal_min_max_characters, min, max),
    };
    let name = |group| match group {
        'c' => viewer.say(msg::portal_letters),
        'n' => viewer.say(msg::portal_digits),
        's' => viewer.say(msg::portal_symbols_such_as),
        _ => viewer.say(msg::portal_characters_such_as_or),
    };
    let conjunction =
        if rule.requires_all_classes { viewer.say(msg::common_and) } else { viewer.say(msg::common_or) };
    let groups = rule.character_classes.chars().map(name).collect::<Vec<_>>().join(conjunction);
    let contents = match rule.forbids_other_character_classes {
        _ if groups.is_empty() => String::new(),
        true => say!(language, portal_must_contain_groups_and, groups),
        false => say!(language, portal_must_contain_groups, groups),
    };
    format!("{}{length}{contents}", viewer.say(msg::portal_need_wherever_sign_in))
}

pub(crate) fn pin_input_field(rule: &PinRule, viewer: Viewer<'_>, label: &str, has_focus: bool) -> Html {
    // No `maxlength`, because it would silently truncate the PIN.
    let input = html! {
        input.input #pin type="password" name="pin" autocomplete="new-password" minlength=(rule.min_length) aria-describedby="pin-help" required autofocus[has_focus];
    };
    field("pin", label, &describe(rule, viewer), None, &input)
}

/// `ANY /selfservice/pin`.
pub(crate) async fn page(mut call: Call) -> Result<Reply, Failure> {
    let portal = PortalContext::open(&call).await?;
    require_allowed(portal.account.pin_rule.is_some())?;
    portal.require_recent_mfa()?;
    let [pin, confirmation] = ["pin", "again"].map(|name| call.params.take_secret(name).unwrap_or_default());
    let problem = match form_action(&call).as_str() {
        "pin" if pin != confirmation => Some(FormError::Message(msg::portal_pins_do_not_match)),
        "pin" => {
            let request = ChangeToken { serial: None, change: Change::AllPins(pin) };
            match call.run_in_session("setpin", request).await {
                Ok(is_set) => return require_allowed(is_set).map(|()| redirect_home("pin")),
                Err(failure) => Some(form_error(failure)?),
            }
        }
        _ => None,
    };
    let (viewer, rule) = (portal.viewer(), &portal.account.pin_rule.clone().unwrap_or_default());
    let again =
        html! { input.input #again type="password" name="again" autocomplete="new-password" required; };
    let content = html! {
        (error_note(viewer, problem.as_ref()))
        (pin_input_field(rule, viewer, viewer.say(msg::common_new_pin), true))
        (field("again", viewer.say(msg::portal_confirm_pin), "", None, &again))
        button.button.main.wide { (viewer.say(msg::common_save)) }
    };
    let lead = viewer.say(msg::portal_pin_applies_all_sign);
    let form = viewer.form("/selfservice/pin", "pin", "card form-card", &content);
    Ok(portal.page(&call, &PortalPage::narrow(viewer.say(msg::portal_change_pin), lead, form)))
}
