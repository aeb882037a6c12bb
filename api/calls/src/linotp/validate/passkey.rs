//! Usernameless passkey login: `ANY /validate/initialize`, then `/validate/check` with the browser's assertion. Both
//! follow privacyIDEA's format.

use tessera_core::decide::login::passkey::{
    BeginPasskey, CheckPasskey, PasskeyChallenge, PasskeyVerdict, RelatedOrigins,
};

use super::detail::{fields, from_verdict, merge_fields};
use super::response::login_failed;
use super::steps::hide_refusal;
use crate::prelude::*;

/// The prompt shown to the user.
const MESSAGE: &str = "Please log in with your passkey";

/// Options for `navigator.credentials.get`.
#[derive(Serialize, JsonSchema)]
#[schemars(rename = "PasskeyRequestOptions")]
struct RequestOptions<'a> {
    transaction_id: &'a str,
    challenge: &'a str,
    #[serde(rename = "rpId")]
    rp_id: &'a str,
    user_verification: &'a str,
    message: &'a str,
}

#[derive(Serialize, JsonSchema)]
#[schemars(rename = "PasskeyChallenge")]
pub(crate) struct Detail<'a> {
    passkey: RequestOptions<'a>,
    transaction_id: &'a str,
}

pub(crate) const INITIALIZE: Doc = Doc::new(
    "Issues a challenge for a usernameless passkey login.",
    &[value_with_detail::<bool, Detail<'_>>(), Content::Failure],
)
.notes(
    "Send the response to `/validate/check`. Nothing is stored, and `value` is false because no user \
     has logged in yet.\n\n\
     Call `navigator.credentials.get` with `challenge` and `rpId` from `detail.passkey`, without \
     `allowCredentials`, and with `userVerification` set to `required`, because the passkey is the \
     only factor. Send `transaction_id`, `credential_id`, `clientDataJSON`, `authenticatorData`, \
     `signature` and `userHandle` to `/validate/check`, which returns `username`, `realm` and \
     `serial` in `detail`. Any `user`, `realm` or `serial` that you send must match the passkey. \
     `userHandle` is optional if you send `user` or `serial`.",
)
.with_params(&[&[
    optional("type", OneOf(&["passkey"]), "the challenge type"),
    optional("realm", Text, "realm that determines the domain; omit for the default"),
]]);

pub(crate) async fn initialize(call: Call) -> Result<Reply, Failure> {
    Ok(reply::success(false, 1, Some(Detail::new(&begin(&call).await?))))
}

pub(crate) async fn begin(call: &Call) -> Result<PasskeyChallenge, Failure> {
    if let Some(requested) = call.params.non_empty("type").filter(|requested| *requested != "passkey") {
        return Err(Refusal::invalid("type", format!("unknown type '{requested}', expected passkey")).into());
    }
    call.run(BeginPasskey { realm: call.params.get_owned("realm") }).await
}

impl<'a> Detail<'a> {
    pub(crate) fn new(issued: &'a PasskeyChallenge) -> Self {
        Self {
            passkey: RequestOptions {
                transaction_id: &issued.challenge,
                challenge: &issued.challenge,
                rp_id: &issued.rp_id,
                user_verification: issued.user_verification,
                message: MESSAGE,
            },
            transaction_id: &issued.challenge,
        }
    }
}

/// The list of related origins, which browsers fetch.
#[derive(Serialize, JsonSchema)]
#[schemars(rename = "RelatedOrigins")]
struct OriginList {
    origins: Vec<String>,
}

pub(crate) const RELATED_ORIGINS: Doc = Doc::new(
    "Lists the other origins on which this site's passkeys may be used.",
    &[bare_json::<OriginList>()],
)
.notes("Set by the `fido2_origins` policy. Must be reachable on the relying party's domain.");

pub(crate) async fn related_origins(call: Call) -> Result<Reply, Failure> {
    Ok(Reply::bare_json(&OriginList { origins: call.run(RelatedOrigins).await? }))
}

/// The browser's assertion, sent instead of a user and password.
pub(super) const ASSERTION: &[Param] = &[
    optional("credential_id", Text, "passkey ID; replaces `user` and `pass`"),
    optional("clientDataJSON", Text, "client data of the assertion"),
    optional("authenticatorData", Text, "authenticator data of the assertion"),
    optional("signature", Text, "signature of the assertion"),
    optional("userHandle", Text, "user handle, if the authenticator returns one"),
];

pub(super) async fn check(call: &Call) -> Result<Reply, Failure> {
    let param = |name: &str| call.params.text(name).unwrap_or_default();
    let answer = json!({
        "id": param("credential_id"),
        "response": {
            "clientDataJSON": param("clientDataJSON"),
            "authenticatorData": param("authenticatorData"),
            "signature": param("signature"),
            "userHandle": call.params.non_empty("userHandle"),
        },
    });
    let request = CheckPasskey {
        transaction_id: call.params.transaction().map(str::to_owned),
        answer: SecretText::new(answer.to_string()),
        user: call.user(),
        serial: call.params.get_owned("serial"),
        signed_as_text: false,
        idempotency_key: call.idempotency_key.clone(),
    };
    match call.run(request).await {
        Ok(PasskeyVerdict { verdict, user: Some(user) }) => {
            let base_fields = [
                ("username", json!(user.login)),
                ("realm", json!(user.realm.as_str())),
                ("serial", json!(user.serial.as_str())),
            ];
            let detail = merge_fields(fields(base_fields), verdict.detail.as_ref());
            Ok(reply::success(true, 1, Some(detail)).outcome(ReplyOutcome::Ok))
        }
        Ok(PasskeyVerdict { verdict, user: None }) => {
            Ok(reply::success(false, 1, from_verdict(&verdict)).outcome(ReplyOutcome::Rejected))
        }
        Err(failure) => hide_refusal(failure, login_failed),
    }
}
