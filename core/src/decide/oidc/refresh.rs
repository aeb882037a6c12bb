//! Refresh tokens. Each use replaces the token, and the use of a replaced one revokes them all (RFC 9700 section 4.14).
//!
//! A token is `<session ID>.<family>.<secret>`. The last replaced token is the exception, because its reply may have been
//! lost. It gets the same successor again for a minute, and later another one. If it was stolen instead, the client then
//! presents the first successor, which reveals the theft.

use super::issue::{self, Client, Issuance, TokenClient, TokenError};
use super::session::{OidcSession, hash};
use crate::decide::prelude::*;
use crate::decide::stored::sessions;
use crate::record::{AuthorizationV1, OidcClientV1, RefreshGrantV1, RotationV1, ScopesV1};
use crate::secret::{constant_time_eq, hmac_sha256};
use crate::text::base64url;

const RETRY_SECONDS: u64 = 60;

/// Returns the first token for a code, unless the client gets none, or the session has no proof.
pub(super) fn start(
    cx: &mut Context<'_>,
    client: &OidcClientV1,
    session: &mut OidcSession,
    authorization: &AuthorizationV1,
) -> Option<SecretText> {
    if !client.options.has_refresh_tokens || sessions::proof(cx, &Key::Session(session.id.clone())).is_none()
    {
        return None;
    }
    let (family, family_hash) = session.new_credential(cx);
    let token =
        SecretText::new(format!("{}.{}", family.expose(), base64url::encode(&cx.random.bytes::<32>())));
    session.refresh_grants.push(RefreshGrantV1 {
        application: authorization.application.clone(),
        instance: authorization.instance,
        scopes: authorization.scopes,
        code_hash: authorization.code_hash,
        family_hash,
        token_hash: hash(token.expose()),
        last_rotation: None,
    });
    Some(token)
}

#[derive(Clone, Debug)]
pub struct Refresh {
    pub client: TokenClient,
    pub token: SecretText,
    /// Narrows the scopes of this reply. The refresh token keeps its own (RFC 6749 section 6).
    pub scope: Option<String>,
}

impl Request for Refresh {
    type Reply = Issuance;
    const NEEDS_READ_BARRIER: bool = true;

    fn queue_key(&self) -> Option<String> {
        issue::queue_key(&self.token)
    }

    fn decide(&self, cx: &mut Context<'_>) -> Result<Issuance, Stop> {
        self.client.serve(
            cx,
            |cx, client| self.take(cx, client).ok_or("the refresh token is unknown, expired or revoked"),
            |cx, client, session, grant| self.rotate(cx, client, session, grant),
        )
    }
}

impl Refresh {
    fn family(&self) -> &str {
        self.token.expose().rsplit_once('.').map_or("", |(family, _)| family)
    }

    fn narrow(&self, ScopesV1 { profile, email, groups }: ScopesV1) -> ScopesV1 {
        let has = |name| self.scope.as_ref().is_none_or(|scope| scope.split(' ').any(|word| word == name));
        ScopesV1 {
            profile: profile && has("profile"),
            email: email && has("email"),
            groups: groups && has("groups"),
        }
    }

    fn take(
        &self,
        cx: &mut Context<'_>,
        (application, client): Client<'_>,
    ) -> Option<(OidcSession, RefreshGrantV1)> {
        let (mut session, family_hash) = OidcSession::find(cx, self.family())?;
        let position = session.refresh_grants.iter().position(|grant| {
            constant_time_eq(&grant.family_hash, &family_hash)
                && (&grant.application, grant.instance) == (&application.name, client.instance)
        })?;
        let grant = session.refresh_grants.remove(position);
        Some((session, grant))
    }

    fn rotate(
        &self,
        cx: &mut Context<'_>,
        client: Client<'_>,
        mut session: OidcSession,
        mut grant: RefreshGrantV1,
    ) -> Result<Issuance, Stop> {
        if !client.1.options.has_refresh_tokens {
            return Ok(Err(TokenError::InvalidGrant("the application no longer has refresh tokens")));
        }
        let (presented, now) = (hash(self.token.expose()), cx.facts.now);
        let repeated = grant.last_rotation.filter(|last| constant_time_eq(&last.replaced_hash, &presented));
        if repeated.is_none() && !constant_time_eq(&grant.token_hash, &presented) {
            let reason = "the refresh token was already replaced, so its successors are revoked";
            return Ok(Err(issue::revoke(cx, session, &grant.code_hash, reason)));
        }
        cx.note(if repeated.is_some() { "repeated refresh" } else { "refresh" });
        let rotation = repeated
            .filter(|last| now < last.at.plus_seconds(RETRY_SECONDS))
            .unwrap_or_else(|| RotationV1 { at: now, replaced_hash: presented, salt: cx.random.bytes() });
        let derive = |prefix: &str| {
            let secret = hmac_sha256(self.token.expose().as_bytes(), &[&rotation.salt, prefix.as_bytes()]);
            SecretText::new(format!("{prefix}.{}", base64url::encode(&secret)))
        };
        let (access_token, successor) = (derive(&session.id), derive(self.family()));
        (grant.token_hash, grant.last_rotation) = (hash(successor.expose()), Some(rotation));
        // A public client's replay of the code counts only if it matches these.
        let previous = session.record.authorizations.iter().find(|found| found.code_hash == grant.code_hash);
        let authorization = AuthorizationV1 {
            application: grant.application.clone(),
            instance: grant.instance,
            scopes: self.narrow(grant.scopes),
            code_hash: grant.code_hash,
            redirect_uri_hash: previous.map_or([0; 32], |found| found.redirect_uri_hash),
            code_challenge: previous.and_then(|found| found.code_challenge),
            nonce: None,
            access_token_hash: None,
            expires_at: now,
        };
        session.revoke(&grant.code_hash);
        session.refresh_grants.push(grant);
        self.client.issue(cx, client, (session, authorization), (access_token, Some(successor)))
    }
}
