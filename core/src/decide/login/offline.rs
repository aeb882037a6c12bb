//! Data by which a computer can go on checking a token while it has no network: `support_offline`.

use serde_json::Value;

use crate::context::Context;
use crate::decide::directory::user::KnownUser;
use crate::decide::policies::{Who, known_owner, value};
use crate::decision::Stop;
use crate::policy::catalogue::authentication::SUPPORT_OFFLINE;
use crate::policy::value::Words;
use crate::record::TokenV1;
use crate::token::forward;
use crate::user::Serial;

/// What a client gets.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Offline {
    /// The token.
    pub serial: Serial,
    /// Its type.
    pub token_type: &'static str,
    /// What its type needs, as a JSON object.
    pub info: Value,
}

/// The data of a token; `None` if its type has none, or no policy hands it out. The policy names the type of the token itself:
/// `forward` for the OTPs of another one.
///
/// # Errors
/// As a policy look-up.
pub(crate) fn data(
    cx: &mut Context<'_>,
    user: Option<&KnownUser>,
    serial: &Serial,
) -> Result<Option<Offline>, Stop> {
    let Some(token) = cx.view.token(serial) else { return Ok(None) };
    let owner = match user {
        Some(user) => Some(user.clone()),
        None => known_owner(cx, &token)?,
    };
    let realm = token.realms.first();
    let who = owner.as_ref().map_or(Who { user: None, realm }, Who::user);
    if !is_allowed(cx, who, &token)? {
        return Ok(None);
    }
    let token_type = token.token_type.stored_name();
    let info = match forward::find(cx, &token) {
        Ok(None) => token.token_type.rules().offline(&token, &cx.view.usage(serial)),
        Ok(Some(target)) => {
            let rules = target.token.token_type.rules();
            let members = [
                ("linotp_forward_tokenserial", target.serial.as_str()),
                ("linotp_forward_tokentype", rules.profile().stored_name),
                ("linotp_forward_tokendescription", &target.token.description),
            ];
            rules.offline(&target.token, &target.usage).map(|mut info| {
                if let Some(object) = info.as_object_mut() {
                    object.extend(members.map(|(name, text)| (name.to_owned(), text.into())));
                }
                info
            })
        }
        Err(_) => None,
    };
    Ok(info.map(|info| Offline { serial: serial.clone(), token_type, info }))
}

/// Whether a policy lets a token be used without the cluster.
pub(super) fn is_allowed(cx: &mut Context<'_>, who: Who<'_>, token: &TokenV1) -> Result<bool, Stop> {
    let Words(allowed) = value(cx, &SUPPORT_OFFLINE, who)?.unwrap_or_default();
    Ok(allowed.iter().any(|name| **name == *token.token_type.name()))
}
