//! The replies of `/privacyidea/validate/check`.

use tessera_core::decide::login::detail::LoginDetail;
use tessera_core::decide::login::privacyidea::{AcceptedToken, PrivacyideaVerdict};
use tessera_core::decide::login::validate::Verdict;
use tessera_core::resolver::resolver_name::name_of;

use super::plugin::Plugin;
use super::relay::RelayedReply;
use super::{answer, challenge, envelope, merge, offline, privacyidea_type, result};
use crate::prelude::*;

/// Renders a challenge or a rejection. `is_probe` means that the request had an empty `pass` and no transaction.
pub(super) fn not_accepted_reply(call: &Call, plugin: Plugin, verdict: &Verdict, is_probe: bool) -> Reply {
    let entries = challenge::entries(verdict);
    let relayed = verdict.relayed.as_deref().map(RelayedReply::parse);
    let (authentication, detail) = match (&relayed, entries.is_empty(), plugin == Plugin::Pam) {
        // With `sendEmptyPass`, the message must be empty, because it would otherwise replace the module's own OTP
        // prompt.
        (_, true, true) if is_probe => ("REJECT", json!({ "message": "" })),
        (Some(relayed), ..) => {
            let mut detail = failure_detail(verdict);
            merge(&mut detail, relayed.detail());
            (relayed.authentication(), detail)
        }
        (None, true, _) => ("REJECT", failure_detail(verdict)),
        (None, false, true) => ("CHALLENGE", challenge::detail_for_pam(verdict, entries)),
        (None, false, false) => ("CHALLENGE", challenge::detail(&entries)),
    };
    answer(call, false, authentication, &detail).outcome(ReplyOutcome::Rejected)
}

fn failure_detail(verdict: &Verdict) -> Value {
    let Some(failure @ LoginDetail::Failure(message)) = &verdict.detail else {
        return json!({ "message": "Authentication failed." });
    };
    match failure.failure_reason() {
        Some(reason) => json!({ "message": message, "reason": reason.code() }),
        None => json!({ "message": message }),
    }
}

pub(super) async fn accepted_reply(
    call: &Call,
    plugin: Plugin,
    login: PrivacyideaVerdict,
    is_passkey: bool,
) -> Result<Reply, Failure> {
    let PrivacyideaVerdict { verdict, user, token, offline } = login;
    let mut members = json!({ "result": result(true, "ACCEPT") });
    let mut detail = json!({ "message": verdict.warning.as_deref().unwrap_or("matching 1 tokens") });
    if let Some(relayed) = verdict.relayed.as_deref().map(RelayedReply::parse) {
        merge(&mut detail, relayed.detail());
        merge(&mut members, relayed.offline_members());
    }
    if let Some(LoginDetail::Success(success)) = verdict.detail {
        let attributes = success.user.into_iter().flatten();
        let attributes: Value = attributes.map(|(name, value)| (name, value.unwrap_or_default())).collect();
        merge(&mut detail, json!({ "user": attributes }));
    }
    if let Some(AcceptedToken { serial, token_type, digits }) = &token {
        let token_type = privacyidea_type(token_type.name());
        merge(&mut detail, json!({ "serial": serial, "type": token_type, "otplen": digits }));
    }
    if let Some(user) = user {
        // ADFS rejects the login unless `username` is exactly the name that it sent.
        let username = call.params.non_empty("user").unwrap_or(&user.login);
        let resolver = name_of(&user.owner.resolver);
        merge(
            &mut detail,
            json!({ "username": username, "user-realm": user.realm, "user-resolver": resolver }),
        );
        // eduMFA's plugins read the owner of a passkey from here.
        if is_passkey && call.params.iter().any(|param| param == ("type", "webauthn")) {
            let mut owner = detail.get("user").cloned().unwrap_or_else(|| json!({}));
            merge(&mut owner, json!({ "username": user.login, "realm": user.realm, "resolver": resolver }));
            merge(&mut detail, json!({ "user": owner }));
        }
        if let Some((offline, token)) = offline.zip(token) {
            // The PAM plugin looks up offline data by the username that it sent. The Windows plugin uses the name
            // without the domain.
            let name = if plugin == Plugin::Windows { user.login.as_str() } else { username };
            let owner = json!({ "user": name, "username": name, "serial": token.serial });
            merge(&mut members, offline::build_auth_items(offline, owner, is_passkey).await?);
        }
    }
    merge(&mut members, json!({ "detail": detail }));
    Ok(envelope(call, members))
}
