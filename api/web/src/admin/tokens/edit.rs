//! The form that edits a token's settings.
//!
//! A token has no revision of its own that a login would leave alone, so the form carries the values that it showed.
//! It saves only the fields that were edited, and none that someone else has changed since.

use std::collections::BTreeMap;

use tessera_core::configuration::Configuration;
use tessera_core::decide::rights::token_selection::Selection;
use tessera_core::decide::system::submission::REVISION;
use tessera_core::decide::tokens::enroll::DESCRIPTION_LEN_MAX;
use tessera_core::decide::tokens::set_properties::{SetProperties, TokenProperty};
use tessera_core::decide::tokens::set_validity::{SetValidity, VALID_YEARS};
use tessera_core::decide::tokens::show::TokenRow;
use tessera_core::decide::tokens::token_realm::SetTokenRealms;
use tessera_core::user::Owner;
use tessera_texts::Text;

use super::row;
use crate::admin::forms::{Control, Editor, Field, Group};
use crate::components::timestamp::utc_seconds;
use crate::prelude::*;

/// Returns the fields, with the main ones first. `realms` are those that the administrator can add.
fn fields<'a>(language: Language, token: &'a TokenRow, realms: &[&'a RealmName]) -> [Vec<Field<'a>>; 2] {
    let field =
        |name, label, control, value: &str| Field::new(name, language.say(label), control).value(value);
    let number = |name, label, value: &dyn ToString| field(name, label, Control::Number, &value.to_string());
    let limit = |name, label, key| {
        number(name, label, &row::number(token, key).unwrap_or_default())
            .help(language.say(msg::token_leave_empty_for_no))
    };
    let own = token.realms.iter().map(RealmName::as_str);
    let choices: BTreeMap<_, _> =
        realms.iter().map(|realm| realm.as_str()).chain(own.clone()).map(|name| (name, name)).collect();
    let checkboxes = Control::Checkboxes(Vec::from_iter(choices), None);
    let [starts, ends] = row::validity(token);
    let main = [
        Some(field("description", msg::common_description, Control::Text, &token.description)),
        Some(Field::new("realms", language.say(msg::common_realms), checkboxes).values(own)),
        // `admin/set` can change a phone number, but not an email address.
        row::text(token, "phone").map(|number| field("phone", msg::token_send_codes, Control::Text, number)),
        Some(field("starts", msg::token_valid_from_utc, Control::DateTime, &starts)),
        Some(field("ends", msg::token_valid_until_utc, Control::DateTime, &ends)),
    ];
    let limits = [
        number("maxfailcount", msg::common_maximum_failed_attempts, &token.fail_count_max),
        number("otplen", msg::common_code_length, &token.digits),
        number("counterwindow", msg::common_look_ahead_window, &token.count_window),
        number("syncwindow", msg::common_resync_window, &token.sync_window),
        limit("countauthmax", msg::token_maximum_logins, "count_auth_max"),
        limit("countauthsuccessmax", msg::token_maximum_successful_logins, "count_auth_success_max"),
    ];
    let step =
        row::number(token, "timeStep").map(|step| number("timestep", msg::common_time_step_seconds, &step));
    [main.into_iter().flatten().collect(), limits.into_iter().chain(step).collect()]
}

fn shown_name(field: &Field<'_>) -> String {
    format!("was:{}", field.name)
}

/// Renders the refusal, if any, and the fields. `url` opens the form anew.
pub(super) fn render(
    call: &Call,
    editor: &Editor,
    token: &TokenRow,
    realms: &[&RealmName],
    url: &str,
) -> Html {
    let [main, limits] = fields(editor.language, token, realms);
    let shown = html! {
        @for field in main.iter().chain(&limits) {
            @let sent = call.params.text(&shown_name(field)).filter(|_| call.page_request.is_post);
            (hidden_input(&shown_name(field), sent.unwrap_or(&field.values.join(","))))
        }
    };
    let table = [
        Group::new(main),
        Group::new(limits).collapsible(editor.language.say(msg::token_limits_and_windows), false),
    ];
    html! { (editor.not_saved(&table, url)) (shown) (editor.fields(&table)) }
}

/// Returns the new value of each edited field.
fn edits<'a>(call: &Call, token: &'a TokenRow) -> Result<BTreeMap<&'a str, String>, Refusal> {
    let mut edits = BTreeMap::new();
    for field in fields(Language::default(), token, &[]).into_iter().flatten() {
        let Some(shown) = call.params.text(&shown_name(&field)) else { continue };
        let mut typed = call.params.list(field.name);
        typed.sort_unstable();
        typed.retain(|value| !value.is_empty());
        let (typed, current) = (typed.join(",").trim().to_owned(), field.values.join(","));
        if typed == shown.trim() || typed == current {
            continue;
        }
        if shown != current {
            return Err(Refusal::Conflict(text!(error_changed_since_form_loaded)).about(REVISION));
        }
        if field.control == Control::Number && !field.name.starts_with("countauth") && typed.is_empty() {
            return Err(Refusal::invalid(field.name, msg::form_must_not_empty));
        }
        if field.control == Control::Number && !typed.is_empty() && typed.parse::<u32>().is_err() {
            return Err(Refusal::invalid(field.name, msg::error_expected_whole_number));
        }
        // `admin/set` would cut it off without a word, as LinOTP's does.
        if field.name == "description" && typed.chars().count() > DESCRIPTION_LEN_MAX {
            return Err(Refusal::invalid(
                field.name,
                text!(error_at_most_text_len, text_len_max = DESCRIPTION_LEN_MAX),
            ));
        }
        edits.insert(field.name, typed);
    }
    Ok(edits)
}

/// Checks all input before it saves any, because the properties, limits and realms each take a request.
pub(super) async fn save(call: &Call, token: &TokenRow) -> Result<(), Failure> {
    let serial = token.serial.as_str();
    let mut edits = edits(call, token)?;
    reject_unusable_limits(&edits, token)?;
    let (realms, limits) = (edits.remove("realms"), take_limits(&mut edits)?);
    if let Some((realms, owner)) = realms.as_ref().zip(token.owner.as_ref()) {
        check_realms(&call.shared.node.configuration(), realms, owner)?;
    }
    let parsed = edits.iter().map(|(name, value)| TokenProperty::parse(name, value));
    let changes: Vec<_> = parsed.filter_map(Result::transpose).collect::<Result<_, _>>()?;
    let has_other_changes = !changes.is_empty() || !limits.is_empty();
    if !changes.is_empty() {
        call.run_as_action("admin/set", SetProperties { selection: Selection::serial(serial), changes })
            .await?;
    }
    if !limits.is_empty() {
        let request = SetValidity { serials: vec![serial.to_owned()], parameters: limits };
        call.run_as_action("admin/setValidity", request).await?;
    }
    if realms.is_some() {
        // The realms need a permission of their own, and have token limits.
        let request = SetTokenRealms { serial: Some(serial.to_owned()), realms };
        match call.run_as_action("admin/tokenrealm", request).await {
            Err(Failure::Refused { refusal, .. }) if has_other_changes => {
                return Err(Refusal::Conflict(text!(
                    token_saved_except_realms,
                    cause = Text::from(&refusal)
                ))
                .into());
            }
            result => drop(result?),
        }
    }
    Ok(())
}

/// A token that leaves its owner's realms would still look ready, but no longer let them in.
fn check_realms(configuration: &Configuration, realms: &str, owner: &Owner) -> Result<(), Refusal> {
    let mut chosen = realms.split(',').filter_map(|name| configuration.realms.get(&RealmName::from(name)));
    if chosen.any(|realm| realm.resolvers.contains(&owner.resolver)) {
        return Ok(());
    }
    Err(Refusal::invalid("realms", text!(token_select_realm_tokens_owner)))
}

/// Rejects limits that no login can meet. The API accepts them, as LinOTP's does.
fn reject_unusable_limits(edits: &BTreeMap<&str, String>, token: &TokenRow) -> Result<(), Refusal> {
    if edits.get("maxfailcount").is_some_and(|text| text.parse() == Ok(0)) {
        return Err(Refusal::Invalid(text!(token_maximum_0_failed_attempts)));
    }
    let [start, end] = row::validity(token);
    let time = |name, stored| utc_seconds(edits.get(name).unwrap_or(stored));
    if time("starts", &start).zip(time("ends", &end)).is_some_and(|(start, end)| end <= start) {
        return Err(Refusal::Invalid(text!(token_validity_must_start_before)));
    }
    Ok(())
}

/// Returns the parameters of `admin/setValidity`. An empty field removes the limit.
fn take_limits(edits: &mut BTreeMap<&str, String>) -> Result<BTreeMap<String, String>, Refusal> {
    let counts = ["countauthmax", "countauthsuccessmax"].map(|name| (name, name));
    let mut limits = BTreeMap::new();
    for (field, name) in
        counts.into_iter().chain([("starts", "validityperiodstart"), ("ends", "validityperiodend")])
    {
        let limit = match edits.remove(field) {
            None => continue,
            Some(input) if input.is_empty() => "unlimited".to_owned(),
            Some(input) if field == name => input,
            Some(input) => utc_seconds(&input)
                .filter(|seconds| VALID_YEARS.contains(&UnixMillis::from_seconds(*seconds).to_civil().year()))
                .ok_or_else(|| {
                    let (first, last) = (VALID_YEARS.start().to_string(), VALID_YEARS.end().to_string());
                    Refusal::invalid(field, text!(token_expected_time_in_years, first, last))
                })?
                .to_string(),
        };
        limits.insert(name.to_owned(), limit);
    }
    Ok(limits)
}
