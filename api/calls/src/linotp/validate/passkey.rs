//! Passkeys without user names: `ANY /validate/initialize`, and `/validate/check` with what the browser has returned. Both have
//! the shape of privacyIDEA's calls.

use schemars::JsonSchema;
use serde::Serialize;
use serde_json::json;
use tessera_api_http::call::Call;
use tessera_api_http::describe::{Content, Doc, Param, ParamType, bare, optional, value_with};
use tessera_api_http::error::Failure;
use tessera_api_http::reply::{self, Reply, ReplyOutcome};
use tessera_core::decide::login::passkey::{
    BeginPasskey, CheckPasskey, PasskeyChallenge, PasskeyVerdict, RelatedOrigins,
};
use tessera_core::decision::Refusal;
use tessera_core::secret::SecretText;

use super::detail::{members, merged, named};
use super::response::no;

/// What the person in front of the browser may be told.
const MESSAGE: &str = "Please log in with your passkey";

/// What the browser needs for `navigator.credentials.get`.
#[derive(Serialize, JsonSchema)]
struct RequestOptions<'a> {
    transaction_id: &'a str,
    challenge: &'a str,
    #[serde(rename = "rpId")]
    rp_id: &'a str,
    user_verification: &'a str,
    message: &'a str,
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct Detail<'a> {
    passkey: RequestOptions<'a>,
    transaction_id: &'a str,
}

pub(crate) const INITIALIZE: Doc =
    Doc::new("Gives a challenge for a login with a passkey, without a user name.", &[value_with::<bool, Detail<'_>>(), Content::Failure])
        .notes("The answer goes to `/validate/check`. Nothing is stored, and `value` is false: nobody has logged in yet.")
        .takes(&[&[
            optional("type", ParamType::OneOf(&["passkey"]), "the kind of challenge"),
            optional("realm", ParamType::Text, "whose domain; that of the default realm if not given"),
        ]]);

pub(crate) async fn initialize(call: Call) -> Result<Reply, Failure> {
    Ok(reply::success(false, 1, Some(Detail::of(&begin(&call).await?))))
}

pub(crate) async fn begin(call: &Call) -> Result<PasskeyChallenge, Failure> {
    if let Some(wanted) = call.params.filled("type").filter(|wanted| *wanted != "passkey") {
        let problem = format!("'{wanted}' is not known, it can be passkey");
        return Err(Refusal::InvalidParameter { name: "type".to_owned(), problem }.into());
    }
    call.run(BeginPasskey { realm: call.params.owned("realm") }).await
}

impl<'a> Detail<'a> {
    pub(crate) fn of(asked: &'a PasskeyChallenge) -> Self {
        Self {
            passkey: RequestOptions {
                transaction_id: &asked.challenge,
                challenge: &asked.challenge,
                rp_id: &asked.rp_id,
                user_verification: asked.user_verification,
                message: MESSAGE,
            },
            transaction_id: &asked.challenge,
        }
    }
}

/// The file that browsers look for.
#[derive(Serialize, JsonSchema)]
struct Related {
    origins: Vec<String>,
}

pub(crate) const RELATED: Doc = Doc::new(
    "Tells browsers on which other sites the passkeys of this one may be used.",
    &[bare::<Related>()],
)
.notes("From the policies `fido2_origins`. It has to be reachable under the domain of the passkeys.");

pub(crate) async fn related(call: Call) -> Result<Reply, Failure> {
    Ok(Reply::bare_json(&Related { origins: call.run(RelatedOrigins).await? }))
}

/// What the browser has returned, in the place of user and password.
pub(super) const ANSWER: &[Param] = &[
    optional("credential_id", ParamType::Text, "the passkey, instead of user and `pass`"),
    optional("clientDataJSON", ParamType::Text, "what the browser has signed"),
    optional("authenticatorData", ParamType::Text, "what the authenticator has signed"),
    optional("signature", ParamType::Text, "its signature"),
    optional("userHandle", ParamType::Text, "whose passkey it is, if the authenticator tells"),
];

pub(super) async fn check(call: &Call) -> Result<Reply, Failure> {
    let sent = |name: &str| call.params.text(name).unwrap_or_default();
    let answer = json!({
        "id": sent("credential_id"),
        "response": {
            "clientDataJSON": sent("clientDataJSON"),
            "authenticatorData": sent("authenticatorData"),
            "signature": sent("signature"),
            "userHandle": call.params.filled("userHandle"),
        },
    });
    let request = CheckPasskey {
        transaction_id: call.params.transaction().map(str::to_owned),
        answer: SecretText::new(answer.to_string()),
        user: call.user(),
        serial: call.params.owned("serial"),
        signs_text: false,
    };
    match call.run(request).await {
        Ok(PasskeyVerdict { verdict, user: Some(user) }) => {
            let own = [
                ("username", json!(user.login)),
                ("realm", json!(user.realm.as_str())),
                ("serial", json!(user.serial.as_str())),
            ];
            let detail = merged(named(own), verdict.detail.as_ref());
            Ok(reply::success(true, 1, Some(detail)).ending(ReplyOutcome::Ok))
        }
        Ok(PasskeyVerdict { verdict, user: None }) => {
            Ok(reply::success(false, 1, members(&verdict)).ending(ReplyOutcome::Rejected))
        }
        Err(Failure::Refused { .. }) => Ok(no()),
        Err(other) => Err(other),
    }
}
