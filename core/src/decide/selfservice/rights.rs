//! What policies of scope `selfservice` allow. Everything is denied unless a policy names it; `*` grants nothing.

use std::collections::BTreeSet;

use crate::context::Context;
use crate::decide::policies::{Who, subject};
use crate::decision::Stop;
use crate::policy::Scope;
use crate::policy::catalogue::selfservice::{ACTIVATE_PUSH_TOKEN, ACTIVATE_QR_TOKEN};
use crate::policy::query::{Lookup, Precedence};
use crate::record::TokenType;

/// Whether a policy that applies switches this action on.
pub(super) fn allows(cx: &mut Context<'_>, who: Who<'_>, action: &str) -> Result<bool, Stop> {
    let lookup =
        Lookup { set_only: true, selection: Precedence::Lazy, ..Lookup::strict(Scope::Selfservice, action) };
    let (configuration, subject) = (cx.view.configuration(), subject(cx, who)?);
    let found = configuration.policies.select(&lookup, &subject, cx)?;
    Ok(found.iter().any(|found| found.policy.items().is_ok_and(|items| items.get(action).is_some())))
}

/// The actions in the policies that are closest to a user. LinOTP's applications offer only these, although those of a more
/// general policy are allowed as well.
pub(super) fn closest(cx: &mut Context<'_>, who: Who<'_>) -> Result<BTreeSet<String>, Stop> {
    let lookup = Lookup { action: None, ..Lookup::strict(Scope::Selfservice, "") };
    let (configuration, subject) = (cx.view.configuration(), subject(cx, who)?);
    let found = configuration.policies.select(&lookup, &subject, cx)?;
    let items = found.iter().filter_map(|found| found.policy.items().ok());
    Ok(items.flat_map(|items| items.iter().map(|(name, _)| name.to_owned())).collect())
}

/// The right to enrol tokens of a type.
pub(super) fn to_enroll(token_type: TokenType) -> String {
    format!("enroll{}", token_type.name().to_uppercase())
}

/// The right to confirm a paired phone, for the types that have one.
pub(super) fn to_activate(token_type: TokenType) -> Option<&'static str> {
    let rights = [(TokenType::Push, ACTIVATE_PUSH_TOKEN.name), (TokenType::Qr, ACTIVATE_QR_TOKEN.name)];
    rights.into_iter().find_map(|(known, right)| (known == token_type).then_some(right))
}
