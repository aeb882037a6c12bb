//! An enrollment link ends with the administrator who created it, because they may have kept a copy.
//!
//! Links of bulk invitations are only ever mailed to their users, so they have no issuer.

use super::pending::INVITED_BY_PREFIX;
use crate::context::Context;
use crate::decide::directory::account_status::BlockReason;
use crate::decide::directory::user::{KnownUser, UserLookup, user_by_id};
use crate::decide::rights::grants::lacks_role;
use crate::decide::stored::tokens::change_token;
use crate::decision::Stop;
use crate::record::{InfoValue, TokenV1, token_info};
use crate::resolver::resolver_name::ADMIN_REALM;
use crate::user::{Owner, Serial};

fn keys() -> [String; 2] {
    ["resolver", "id"].map(|part| format!("{INVITED_BY_PREFIX}_{part}"))
}

/// Records the signed-in administrator as the issuer of a pending token.
pub(super) fn record(cx: &mut Context<'_>, serial: &Serial) {
    let Some(Owner { resolver, user_id }) = cx.facts.caller.session.as_ref().map(|session| &session.owner)
    else {
        return;
    };
    let values = [resolver.as_str(), user_id.as_str()].map(|text| InfoValue::Text(text.into()));
    change_token(cx, serial, |token| token.info.extend(keys().into_iter().map(Into::into).zip(values)));
}

/// Returns true if the token's issuer is no longer an administrator. Fails if an outage leaves that unknown.
pub(crate) fn has_lost_its_issuer(cx: &mut Context<'_>, token: &TokenV1) -> Result<bool, Stop> {
    let [Some(resolver), Some(user_id)] = keys().map(|key| token_info::text(&token.info, &key)) else {
        return Ok(false);
    };
    let owner = Owner { resolver: resolver.into(), user_id: user_id.into() };
    if !cx.view.configuration().admin_resolvers().contains(&owner.resolver) {
        return Ok(true);
    }
    match user_by_id(cx, &owner)? {
        UserLookup::Absent => Ok(true),
        UserLookup::Unavailable(outage) => Err(outage.refusal("check who sent the link").into()),
        UserLookup::Entry(entry) => {
            let issuer = KnownUser::new(entry.clone(), owner, ADMIN_REALM.into(), &entry.login);
            Ok(BlockReason::from_entry(cx, &entry).is_some() || lacks_role(cx, issuer.identity())?)
        }
    }
}
