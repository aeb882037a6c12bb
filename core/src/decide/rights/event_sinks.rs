//! The permission to manage event sinks.

use super::protected_accounts::require_all_rights;
use super::system_wide::require;
use crate::context::Context;
use crate::decision::facts::is_api_key;
use crate::decision::{Refusal, Stop};
use crate::policy::catalogue::access::VIEW;
use crate::record::{Key, Record};

/// A sink exports the whole audit log to any server, so the caller must be an Owner who may read that log.
pub(crate) fn require_sink_rights(cx: &mut Context<'_>) -> Result<(), Stop> {
    let Some(caller) = &cx.facts.caller.administrator else { return Ok(()) };
    require_all_rights(cx, "manage event sinks")?;
    require(cx, &VIEW)?;
    if !is_api_key(caller) {
        return Ok(());
    }
    match cx.view.get(&Key::ApiKey(caller.login.as_str().into())) {
        Some(Record::ApiKey(key))
            if key.scopes.iter().any(|scope| matches!(&**scope, "audit" | "audit:read")) =>
        {
            Ok(())
        }
        _ => Err(Refusal::NotAllowed(
            "you do not have permission to manage event sinks; the API key also needs the scope audit:read"
                .to_owned(),
        )
        .into()),
    }
}
