//! `/admin/set`, `setPin` and `setValidity`. Parameter names are case-insensitive.

use tessera_core::decide::tokens::lifecycle::SetPin;
use tessera_core::decide::tokens::set_properties::{SetProperties, TokenProperty};
use tessera_core::decide::tokens::set_validity::SetValidity;
use tessera_core::record::Key;
use tessera_core::state::StateRead as _;
use tessera_core::token::init::CardPins;

use crate::linotp::system::config::param_map;
use crate::prelude::*;

pub(crate) const SET: Doc = Doc::new("Changes token properties.", &[value::<Members<u64>>()])
    .notes("Parameter names are case-insensitive. Returns the number of changed tokens per property.")
    .with_params(&[
        SERIAL,
        USER,
        &[
            optional("pin", Secret, "the PIN entered before the OTP"),
            optional("MaxFailCount", Number, "failed logins before the token is locked"),
            optional("SyncWindow", Number, "resync window"),
            optional("description", Text, "description"),
            optional("CounterWindow", Number, "look-ahead window"),
            optional("OtpLen", Number, "OTP length"),
            optional("hashlib", OneOf(&["sha1", "sha256", "sha512"]), "hash function"),
            optional("timeWindow", Number, "validation window in seconds"),
            optional("timeStep", Number, "seconds between OTPs"),
            optional("timeShift", Text, "token clock offset in seconds"),
            optional("countAuth", Number, "current login count"),
            optional("countAuthMax", Number, "maximum number of logins"),
            optional("countAuthSuccess", Number, "current count of successful logins"),
            optional("countAuthSuccessMax", Number, "maximum number of successful logins"),
            optional("validityPeriodStart", Text, "`DD/MM/YY HH:MM` in UTC"),
            optional("validityPeriodEnd", Text, "`DD/MM/YY HH:MM` in UTC"),
            optional("phone", Text, "phone number"),
        ],
    ])
    .listing()
    .differs_from_linotp(
        "Every property except the PIN requires the `set` permission. Windows above 100,000 and hash \
         functions other than SHA are rejected.",
    );

pub(crate) async fn set(mut call: Call) -> Result<Reply, Failure> {
    call.lowercase_params();
    let changes = parse_property_changes(&call.params)?;
    let parameter = if call.params.has("serial") { "serial" } else { "user" };
    let parts = call
        .run_on_selected_tokens(move |selection| SetProperties { selection, changes: changes.clone() })
        .await?;
    let mut members: Vec<(String, u32)> = Vec::new();
    for (name, tokens) in parts.into_iter().flatten() {
        let name = format!("set {name}");
        match members.iter_mut().find(|(known, _)| *known == name) {
            Some((_, sum)) => *sum = sum.saturating_add(tokens),
            None => members.push((name, tokens)),
        }
    }
    let is_found = members.iter().any(|(_, tokens)| *tokens > 0);
    Ok(reply::value(Members(members)).not_found_unless(is_found, "token", parameter))
}

fn parse_property_changes(params: &Params) -> Result<Vec<TokenProperty>, Refusal> {
    let parsed = params.iter().map(|(name, text)| TokenProperty::parse(name, text));
    Ok(parsed.collect::<Result<Vec<_>, _>>()?.into_iter().flatten().collect())
}

pub(crate) const SET_PIN: Doc =
    Doc::new("Sets the PIN that is typed into the token itself.", &[value::<Members<u64>>()])
        .with_params(&[ONE_SERIAL, CARD_PINS])
        .notes("To set the PIN that precedes the OTP, use `pin` of `/admin/set`.");

const CARD_PINS: &[Param] = &[
    optional("userpin", Secret, "the PIN; required unless the token is on a smart card"),
    optional("sopin", Secret, "the smart card's security officer PIN"),
];

pub(crate) async fn set_pin(mut call: Call) -> Result<Reply, Failure> {
    call.lowercase_params();
    let pins = CardPins {
        user: call.params.take_secret("userpin"),
        security_officer_pin: call.params.take_secret("sopin"),
    };
    let pins_set = [("set userpin", pins.user.is_some()), ("set sopin", pins.security_officer_pin.is_some())];
    let request = SetPin { serial: call.params.get_owned("serial"), pins };
    call.run(request).await.map_err(Failure::with_zero_id)?;
    let set = pins_set.into_iter().filter(|(_, is_given)| *is_given).map(|(name, _)| (name.to_owned(), 1));
    Ok(reply::value(Members(set.collect())))
}

pub(crate) const SET_VALIDITY: Doc =
    Doc::new("Limits when and how often tokens can be used.", &[value::<Vec<String>>()])
        .notes("Names are case-insensitive. `unlimited` removes a limit; unknown serial numbers are skipped.")
        .with_params(&[&[
            required("tokens", List, "serial numbers"),
            optional("countAuthMax", Text, "maximum number of logins"),
            optional("countAuthSuccessMax", Text, "maximum number of successful logins"),
            optional("validityPeriodStart", Text, "start of the validity period, as a Unix timestamp"),
            optional("validityPeriodEnd", Text, "end of the validity period, as a Unix timestamp"),
        ]])
        .differs_from_linotp(
            "Requires the `set` permission. `tokens` as a plain string is one serial number. Dates after \
             2068 are rejected, because they would be read as the previous century.",
        );

/// Replies with the serials from the request. Error replies use `id` 0.
pub(crate) async fn set_validity(mut call: Call) -> Result<Reply, Failure> {
    call.lowercase_params();
    let serials = call.params.list("tokens");
    let parameters = param_map(&call.params);
    call.run(SetValidity { serials: serials.clone(), parameters }).await.map_err(Failure::with_zero_id)?;
    let state = call.shared.node.store().view();
    let unknown = serials.iter().filter(|serial| state.record(&Key::Token(serial.as_str().into())).is_none());
    let warnings: Vec<String> = unknown.map(|serial| format!("no token with serial {serial}")).collect();
    let is_found = warnings.len() < serials.len();
    Ok(reply::value(serials).with_warnings(warnings).not_found_unless(is_found, "token", "tokens"))
}

#[cfg(test)]
mod tests {
    use tessera_api_http::params::{BodyKind, decode};

    use super::*;

    #[test]
    fn parameter_names_are_case_insensitive() {
        let params = decode(Some("OTPLEN=8&serial=A1&maxfailcount=3&x=y"), BodyKind::None, b"").unwrap();
        let changes = parse_property_changes(&params.lowercased()).unwrap();
        assert_eq!(changes, [TokenProperty::OtpLen(8), TokenProperty::MaxFailCount(3)]);
    }
}
