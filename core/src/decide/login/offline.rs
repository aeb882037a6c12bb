//! The `support_offline` policy: data that lets a client verify a token without a network connection.

use serde_json::Value;

use crate::decide::directory::user::KnownUser;
use crate::decide::policy_lookup::{PolicyTarget, resolve_owner, value};
use crate::decide::prelude::*;
use crate::policy::catalogue::authentication::SUPPORT_OFFLINE;
use crate::policy::value::WordList;
use crate::token::forward;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OfflineData {
    pub serial: Serial,
    pub token_type: &'static str,
    /// Type-specific data, as a JSON object.
    pub info: Value,
}

/// Returns a token's offline data, if its type has any and a policy allows it. For a forward token, the policy must
/// list `forward` rather than the target's type.
pub(crate) fn offline_data_for_token(
    cx: &mut Context<'_>,
    user: Option<&KnownUser>,
    serial: &Serial,
) -> Result<Option<OfflineData>, Stop> {
    let Some(token) = cx.view.token(serial) else { return Ok(None) };
    let owner = match user {
        Some(user) => Some(user.clone()),
        None => resolve_owner(cx, &token)?,
    };
    let realm = token.realms.first();
    let policy_target = owner.as_ref().map_or(PolicyTarget { user: None, realm }, PolicyTarget::user);
    if !is_allowed(cx, policy_target, &token)? {
        return Ok(None);
    }
    let token_type = token.token_type.stored_name();
    let info = match forward::find(cx, &token) {
        Ok(None) => token.token_type.rules().offline_data(&token, &cx.view.usage(serial)),
        Ok(Some(target)) => {
            let rules = target.token.token_type.rules();
            let fields = [
                ("linotp_forward_tokenserial", target.serial.as_str()),
                ("linotp_forward_tokentype", rules.profile().stored_name),
                ("linotp_forward_tokendescription", &target.token.description),
            ];
            rules.offline_data(&target.token, &target.usage).map(|mut info| {
                if let Some(object) = info.as_object_mut() {
                    object.extend(fields.map(|(name, text)| (name.to_owned(), text.into())));
                }
                info
            })
        }
        Err(_) => None,
    };
    Ok(info.map(|info| OfflineData { serial: serial.clone(), token_type, info }))
}

pub(super) fn is_allowed(
    cx: &mut Context<'_>,
    target: PolicyTarget<'_>,
    token: &TokenV1,
) -> Result<bool, Stop> {
    let WordList(allowed) = value(cx, &SUPPORT_OFFLINE, target)?.unwrap_or_default();
    Ok(allowed.iter().any(|name| **name == *token.token_type.name()))
}
