//! The permission to manage event sinks.

use super::protected_accounts::require_all_rights;
use super::system_wide::require;
use crate::decide::prelude::*;
use crate::decision::facts::is_api_key;
use crate::policy::catalogue::access::VIEW;

/// A sink exports the whole audit log to any server, so the caller must be an Owner who may read that log.
pub(crate) fn require_sink_rights(cx: &mut Context<'_>) -> Result<(), Stop> {
    if cx.facts.caller.administrator.is_none() {
        return Ok(());
    }
    require_all_rights(cx, "manage event sinks")?;
    require(cx, &VIEW)?;
    if lacks_audit_scope(cx) {
        let problem =
            "you do not have permission to manage event sinks; the API key also needs the scope audit:read";
        return Err(Refusal::NotAllowed(problem.into()).into());
    }
    Ok(())
}

/// Returns true if the caller is an API key whose scopes do not include the audit log.
pub(crate) fn lacks_audit_scope(cx: &mut Context<'_>) -> bool {
    let Some(caller) = cx.facts.caller.administrator.as_ref().filter(|caller| is_api_key(caller)) else {
        return false;
    };
    let Some(key) = cx.view.get(&key::ApiKey(caller.login.as_str().into())) else {
        return true;
    };
    !key.scopes.iter().any(|scope| matches!(&**scope, "audit" | "audit:read"))
}
