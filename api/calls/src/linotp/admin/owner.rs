//! `/admin/getTokenOwner`, `tokenrealm`, `copyTokenPin` and `copyTokenUser`: a token's owner and realms.

use std::collections::BTreeMap;

use tessera_api_ops::undo::{OPERATION, join_operation};
use tessera_core::decide::tokens::copy_pin_or_owner::{CopyParams, CopyPin, CopyUser};
use tessera_core::decide::tokens::get_owner::TokenOwner;
use tessera_core::decide::tokens::token_realm::SetTokenRealms;
use tessera_core::policy::NO_REALM;

use crate::prelude::*;

pub(crate) const GET_TOKEN_OWNER: Doc =
    Doc::new("Shows the owner of a token.", &[value::<BTreeMap<String, String>>()])
        .notes("Returns the user's attributes from the resolver, or none if the token is unassigned.")
        .with_params(&[ONE_SERIAL])
        .differs_from_linotp(
            "Password hashes are never returned. The permission is checked in the token's realms, not the \
             request's. An owner who no longer exists is reported by ID, and an unreachable resolver is an \
             error.",
        );

pub(crate) async fn get_token_owner(call: Call) -> Result<Reply, Failure> {
    Ok(reply::value(call.run(TokenOwner { serial: call.params.get_owned("serial") }).await?))
}

pub(crate) const TOKEN_REALM: Doc = Doc::new("Replaces the realms of a token.", &[value::<u32>()])
    .with_params(&[
        ONE_SERIAL,
        &[required(
            "realms",
            List,
            "realms, as a list or comma-separated; an empty string removes the token from all realms",
        )],
        OPERATION,
    ])
    .differs_from_linotp("Moving a token that is in no realm requires the permission for all realms.");

pub(crate) async fn token_realm(mut call: Call) -> Result<Reply, Failure> {
    join_operation(&mut call)?;
    // Accepts a comma-separated string or `realms[]`.
    let realms = call.params.has("realms").then(|| call.params.list("realms").join(","));
    call.run(SetTokenRealms { serial: call.params.get_owned("serial"), realms: realms.clone() }).await?;
    Ok(reply::value(1_u32).with_warnings(unknown_realm_warnings(&call, realms.as_deref())))
}

/// As in LinOTP, unknown names in a token's comma-separated realms are left out.
pub(super) fn unknown_realm_warnings(call: &Call, realms: Option<&str>) -> Vec<String> {
    let configuration = call.shared.node.configuration();
    let names = realms.unwrap_or_default().split(',').map(str::trim);
    names
        .filter(|name| !matches!(*name, "" | "*" | NO_REALM))
        .filter(|name| !configuration.realms.contains_key(&configuration.canonical_realm(name)))
        .map(|name| {
            format!("realm '{name}' does not exist, so the token may now be in no realm; check its realms")
        })
        .collect()
}

fn copy_params(call: &Call) -> CopyParams {
    CopyParams { from: call.params.get_owned("from"), to: call.params.get_owned("to") }
}

const COPY_PARAMS: &[Param] = &[
    required("from", Text, "serial number of the source token"),
    required("to", Text, "serial number of the target token"),
];

pub(crate) const COPY_TOKEN_PIN: Doc =
    Doc::new("Copies the PIN from one token to another.", &[value::<bool>()])
        .with_params(&[COPY_PARAMS])
        .differs_from_linotp("The audit row names both serials, and not only the target.");

pub(crate) async fn copy_token_pin(call: Call) -> Result<Reply, Failure> {
    call.run(CopyPin(copy_params(&call))).await?;
    Ok(reply::value(true))
}

pub(crate) const COPY_TOKEN_USER: Doc =
    Doc::new("Copies the owner and realms from one token to another.", &[value::<bool>()])
        .with_params(&[COPY_PARAMS])
        .differs_from_linotp("You need the permission in every realm that the token leaves or enters. The audit row names both serials, and not only the target.");

pub(crate) async fn copy_token_user(call: Call) -> Result<Reply, Failure> {
    call.run(CopyUser(copy_params(&call))).await?;
    Ok(reply::value(true))
}
