//! `POST /admin/losttoken`.

use tessera_core::decide::tokens::losttoken::{LostToken, Replacement};

use crate::prelude::*;

#[derive(Serialize, JsonSchema)]
#[schemars(rename = "ReplacementToken")]
struct LostTokenValue<'a> {
    serial: &'a str,
    init: bool,
    user: u8,
    #[serde(skip_serializing_if = "Option::is_none")]
    pin: Option<u8>,
    valid_to: &'static str,
    password: &'a str,
    end_date: &'a str,
    token_typ: &'static str,
    disable: u8,
    /// Present if `also`, `valid_hours` or `max_logins` was applied. LinOTP ignores them.
    #[serde(skip_serializing_if = "Option::is_none")]
    options_applied: Option<bool>,
}

pub(crate) const LOSTTOKEN: Doc =
    Doc::new("Issues a temporary replacement for a lost token.", &[value::<LostTokenValue<'_>>()])
        .with_params(&[
            ONE_SERIAL,
            &[
                optional("type", OneOf(&["password", "email", "sms"]), "replacement token type"),
                optional("email", Text, "email address; defaults to the owner's"),
                optional("mobile", Text, "phone number; defaults to the owner's"),
                optional("also", Text, "Tessera extension: the owner's other lost serials, comma-separated"),
                optional("valid_hours", Number, "Tessera extension: shortens the replacement's validity"),
                optional(
                    "max_logins",
                    Number,
                    "Tessera extension: limits the replacement's successful logins",
                ),
            ],
        ])
        .differs_from_linotp(
            "The end date is in UTC. An earlier replacement that has moved to a realm outside your \
             permissions is left unchanged. `type=email` or `sms` without a provider is error -311, because \
             the replacement would be unusable. The audit row has the lost token in `serial`, and the \
             replacement in `info`.",
        );

pub(crate) async fn losttoken(call: Call) -> Result<Reply, Failure> {
    let params = &call.params;
    let also = params.text("also").unwrap_or_default().split(',').map(str::trim);
    let request = LostToken {
        requires_message: false,
        submission: None,
        serial: params.get_owned("serial"),
        kind: params.get_owned("type"),
        email: params.get_owned("email"),
        mobile: params.get_owned("mobile"),
        also: also.filter(|serial| !serial.is_empty()).map(Into::into).collect(),
        valid_hours: params.number("valid_hours")?,
        max_logins: params.number("max_logins")?,
    };
    let has_options = !request.also.is_empty() || request.valid_hours.or(request.max_logins).is_some();
    let Replacement { serial, token_type, password, end_date, copies_pin, .. } = call.run(request).await?;
    Ok(reply::value(LostTokenValue {
        serial: serial.as_str(),
        init: true,
        user: 1,
        pin: copies_pin.then_some(1),
        valid_to: "xxxx",
        password: password.expose(),
        end_date: &end_date,
        token_typ: token_type,
        disable: 1,
        options_applied: has_options.then_some(true),
    }))
}
