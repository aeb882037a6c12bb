//! `POST /admin/losttoken`.

use schemars::JsonSchema;
use serde::Serialize;
use tessera_api_http::call::Call;
use tessera_api_http::endpoint_doc::{Doc, ONE_SERIAL, OneOf, Text, optional, value};
use tessera_api_http::error::Failure;
use tessera_api_http::reply::{self, Reply};
use tessera_core::decide::tokens::losttoken::{LostToken, Replacement};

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
}

pub(crate) const LOSTTOKEN: Doc =
    Doc::new("Issues a temporary replacement for a lost token.", &[value::<LostTokenValue<'_>>()])
        .with_params(&[
            ONE_SERIAL,
            &[
                optional("type", OneOf(&["password", "email", "sms"]), "replacement token type"),
                optional("email", Text, "email address; defaults to the owner's"),
                optional("mobile", Text, "phone number; defaults to the owner's"),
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
    let request = LostToken {
        serial: params.get_owned("serial"),
        kind: params.get_owned("type"),
        email: params.get_owned("email"),
        mobile: params.get_owned("mobile"),
    };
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
    }))
}
