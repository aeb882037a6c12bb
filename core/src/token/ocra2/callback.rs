//! Callback URLs for OCRA2 apps: `qrtanurl` for challenge responses and `qrtanurl_init` for the rollout.

use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};

use crate::decide::policy_lookup::value_for_token;
use crate::policy::catalogue::Action;
use crate::token::init::CallbackParams;
use crate::token::prelude::*;

/// Returns the token's callback URL, which is empty unless a policy sets one.
///
/// Fails if the token's realms have different URLs.
pub(crate) fn url(
    cx: &mut Context<'_>,
    action: &Action<Box<str>>,
    params: &CallbackParams,
    (serial, token): (&Serial, &TokenV1),
    transaction: &str,
) -> Result<String, Stop> {
    if params.callback_disabled {
        return Ok(String::new());
    }
    let name = match &params.id {
        Some(id) => format!("{}.{id}", action.name),
        None => action.name.to_owned(),
    };
    let Some(template) = value_for_token(cx, &name, token)? else { return Ok(String::new()) };
    let encoded = |text: &str| utf8_percent_encode(text, NON_ALPHANUMERIC).to_string();
    let user = encoded(params.user.as_deref().unwrap_or_default());
    let password = encoded(params.password.as_ref().map_or("", SecretText::expose));
    Ok(template
        .replace("<serial>", serial.as_str())
        .replace("<transactionid>", transaction)
        .replace("<user>", &user)
        .replace("<password>", &password))
}
