//! Builds the request for the other server.

use crate::context::Context;
use crate::decide::directory::user::KnownUser;
use crate::decide::login::check_request::Check;
use crate::decision::Stop;
use crate::decision::facts::ForwardedLogin;
use crate::decision::upstream_request::{Endpoint, HttpOptions};

/// The options that are never forwarded.
const WITHHELD: [&str; 6] = [
    "init",
    // The server trusts this node to name the client, and that trust must not pass to the sender of the request.
    "client",
    // LinOTP would reply with an image.
    "qr",
    // privacyIDEA would skip the PIN, or might accept another user's transaction.
    "otponly",
    "cancel_enrollment",
    "credentialid",
];

pub(crate) fn build(
    cx: &mut Context<'_>,
    user: &KnownUser,
    check: &Check,
    endpoint: Endpoint,
) -> Result<ForwardedLogin, Stop> {
    let headers = check.plugin.as_ref().map(|plugin| plugin.headers.clone()).unwrap_or_default();
    Ok(ForwardedLogin {
        client: cx.facts.caller.upstream_address(),
        // The upstream server resolves users itself, so send the login name as submitted.
        // If a cancellation names the user, privacyIDEA offers the enrollment again.
        user: if check.cancels_enrollment() { "" } else { user.upstream_login() }.to_owned(),
        pass: check.pass.clone().filter(|_| !check.relies_on_transaction()).unwrap_or_default(),
        transaction: check.transaction_id.clone(),
        parameters: parameters(user, check),
        timeout_seconds: super::policy::find(cx, user)?
            .and_then(|found| found.timeout_seconds?.try_into().ok()),
        http: HttpOptions { endpoint, headers },
    })
}

/// Returns the parameters to forward besides user and password: the realm and all other request parameters.
fn parameters(user: &KnownUser, check: &Check) -> Vec<(String, String)> {
    // Without the user's name, any other parameter could select someone else's token.
    if check.cancels_enrollment() {
        let transaction = check.transaction_id.clone().unwrap_or_default();
        return vec![
            ("transaction_id".to_owned(), transaction),
            ("cancel_enrollment".to_owned(), "true".to_owned()),
        ];
    }
    let mut all = vec![("realm".to_owned(), user.realm.to_string())];
    let plugin = check.plugin.as_deref();
    let optional = [
        ("serial", check.serial.clone()),
        ("token_type", check.token_type.clone()),
        ("transactionid", check.transaction_id.clone()),
        ("state", check.transaction_id.clone()),
        ("auth_info", check.auth_info.then(|| "true".to_owned())),
        ("transaction_id", plugin.and(check.transaction_id.clone())),
        ("type", plugin.and_then(|plugin| plugin.token_type.clone())),
    ];
    all.extend(optional.into_iter().filter_map(|(name, text)| Some((name.to_owned(), text?))));
    all.extend(plugin.into_iter().flat_map(|plugin| plugin.webauthn.clone()));
    let others = check.options.iter().filter(|(name, _)| !WITHHELD.contains(&name.as_str()));
    all.extend(others.map(|(name, text)| (name.clone(), text.clone())));
    all
}
