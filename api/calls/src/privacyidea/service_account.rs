//! Endpoints that plugins call using a service account (an administrator account).

use http::StatusCode;
use tessera_api_http::auth::session;
use tessera_api_http::reply::png_uri;
use tessera_core::decide::login::passkey::BeginPasskey;
use tessera_core::decide::login::privacyidea::TriggerChallenge;
use tessera_core::decide::tokens::show::{ShowTokens, TokenRow};
use tessera_core::decision::ErrorKind;
use tessera_core::resolver::resolver_name::name_of;
use tessera_core::token::init::{Init, SeedSource};

use super::check::{TOKEN_FILTER_PARAMS, base_check_request};
use super::relay::RelayedReply;
use super::{
    ENVELOPE, answer, challenge, decode_params, envelope, error, merge, normalize, privacyidea_type,
    requested_type,
};
use crate::linotp::admin::init::qr_url;
use crate::linotp::admin::login::sign_in;
use crate::linotp::token_rows::list_tokens;
use crate::prelude::*;

/// One page of this size is enough, because plugins list only one user's tokens at a time.
const PAGE_SIZE: u32 = 100;

fn success_reply(call: &Call, value: &Value, detail: &Value) -> Reply {
    envelope(call, json!({ "result": { "status": true, "value": value }, "detail": detail }))
}

pub(crate) const AUTH: Doc = Doc::new("Issues a one-hour token for a plugin's service account.", ENVELOPE)
    .notes(
        "Send the token in the `Authorization` header without a scheme. It is valid only under \
         `/privacyidea`. A node with `admin` in `http.disabled_controllers` does not serve service \
         accounts.",
    )
    .with_params(&[&[
        required("username", Text, "administrator username"),
        required("password", Secret, "password"),
    ]])
    .statuses(&[(401, "The username or password is wrong, or the account requires a second factor.")]);

pub(crate) async fn auth(call: Call) -> Result<Reply, Failure> {
    let mut call = call.audited_as("admin/login");
    let alternative = decode_params(&mut call);
    let password = call.params.take_secret("password").unwrap_or_default();
    let admin =
        match sign_in(&call, call.params.text("username").unwrap_or_default(), (password, alternative), None)
            .await?
        {
            Ok(admin) => admin,
            Err(why) => {
                return Ok(error(&call, ErrorKind::Unauthenticated, 4031, why.message)
                    .status(StatusCode::UNAUTHORIZED));
            }
        };
    let node = &call.shared.node;
    let token = session::begin_for_plugin(node, &call.caller, &session::claims_of(node, &admin)?).await?;
    let account = &admin.administrator;
    let value = json!({ "token": token, "role": "admin", "username": account.login, "realm": account.realm, "auth": true });
    Ok(answer(&call, value, "ACCEPT", &json!({})))
}

pub(crate) const TRIGGER: Doc = Doc::new(
    "Triggers challenges for a user's tokens without a PIN and returns the count.",
    ENVELOPE,
)
.notes("With `type=webauthn` and no user, issues a challenge that any passkey can answer, as eduMFA does.")
.with_params(&[USER, TOKEN_FILTER_PARAMS]);

pub(crate) async fn trigger(call: Call) -> Result<Reply, Failure> {
    let call = normalize(call, "validate/triggerchallenge");
    let check = base_check_request(&call);
    if check.user.user.is_empty() && check.serial.is_none() && call.params.text("type") == Some("webauthn") {
        let issued = call.run(BeginPasskey { realm: check.user.realm }).await?;
        return Ok(answer(
            &call,
            1,
            "CHALLENGE",
            &challenge::detail(&[challenge::usernameless_entry(&issued)]),
        ));
    }
    let verdict = call.run(TriggerChallenge(check)).await?;
    let (count, detail) = if let Some(relayed) = verdict.relayed.as_deref().map(RelayedReply::parse) {
        (json!(relayed.challenge_count()), relayed.detail())
    } else {
        let entries = challenge::entries(&verdict);
        (json!(entries.len()), challenge::detail(&entries))
    };
    let authentication = if count == 0 { "REJECT" } else { "CHALLENGE" };
    Ok(answer(&call, count, authentication, &detail))
}

pub(crate) const LIST: Doc = Doc::new("Lists the tokens of a user.", ENVELOPE)
    .with_params(&[
        USER,
        SERIAL,
        &[optional("page", Number, "page number, starting at 1; 100 tokens per page")],
    ])
    .listing();

pub(crate) async fn list(call: Call) -> Result<Reply, Failure> {
    let call = normalize(call, "admin/show");
    let page = call.params.number("page")?.unwrap_or(1_u32);
    let show = ShowTokens {
        user: call.user(),
        serial: call.params.get_owned("serial"),
        page: Some(page.to_string()),
        page_size: Some(PAGE_SIZE.to_string()),
        strict: true,
        ..ShowTokens::default()
    };
    let found = list_tokens(&call, show).await?;
    Ok(success_reply(
        &call,
        &json!({ "count": found.tokens, "current": page, "tokens": found.rows.map_lazily(|row| token_json(&row)) }),
        &json!({}),
    ))
}

fn token_json(row: &TokenRow) -> Value {
    json!({
        "id": row.id,
        "serial": row.serial,
        "tokentype": privacyidea_type(row.token_type),
        "description": row.description,
        "active": row.active,
        "failcount": row.fail_count,
        "maxfail": row.fail_count_max,
        "count": row.next_counter,
        "otplen": row.digits,
        "realms": row.realms,
        "username": row.user.username,
        "user_id": row.user.user_id,
        "resolver": row.owner.as_ref().map_or("", |owner| name_of(&owner.resolver)),
        "count_window": row.count_window,
        "sync_window": row.sync_window,
        // In privacyIDEA, both `locked` and `revoked` mean that a token was permanently revoked, a state that Tessera
        // does not have.
        "locked": false,
        "revoked": false,
        "info": {},
    })
}

pub(crate) const INIT: Doc = Doc::new("Enrolls a token with a new seed.", ENVELOPE).with_params(&[
    USER,
    &[
        optional("type", Text, "token type (default: `hotp`)"),
        optional("description", Text, "description"),
        optional("pin", Secret, "the PIN entered before the OTP"),
        optional("otpkey", Secret, "the seed in hex; generated if omitted"),
    ],
]);

pub(crate) async fn init(call: Call) -> Result<Reply, Failure> {
    let mut call = normalize(call, "admin/init");
    let supplied_seed = call.params.take_secret("otpkey").filter(|seed| !seed.expose().is_empty());
    let request = Init {
        token_type: requested_type(&call),
        user: call.user(),
        seed: SeedSource { generate: supplied_seed.is_none(), provided: supplied_seed },
        description: call.params.get_owned("description"),
        pin: call.params.take_secret("pin"),
        ..Init::default()
    };
    let enrolled = call.run(request).await?;
    let qr_json = |description: &str, text: &str| json!({ "description": description, "value": text, "img": png_uri(text).unwrap_or_default() });
    let mut detail = json!({ "serial": enrolled.serial, "rollout_state": "" });
    if let Some(url) = qr_url(&enrolled).map(|url| url.expose()) {
        let app_qr = qr_json("URL for an authenticator app", url);
        merge(&mut detail, json!({ "googleurl": app_qr, "oathurl": app_qr }));
        if let Some((seed, base32)) = enrolled
            .seed_text
            .as_ref()
            .zip(url.split(['?', '&']).find_map(|pair| pair.strip_prefix("secret=")))
        {
            let mut key =
                qr_json("OTP seed", &format!("seed://{}", seed.expose().trim_start_matches("seed://")));
            merge(&mut key, json!({ "value_b32": base32 }));
            merge(&mut detail, json!({ "otpkey": key }));
        }
    }
    Ok(success_reply(&call, &json!(true), &detail))
}
