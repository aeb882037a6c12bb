//! Exchanges a code for tokens, once.
//!
//! The session that holds the code is a precondition, so of two concurrent attempts, one is decided again as a replay.

use super::issue::{self, Client, Issuance, TokenClient, TokenError};
use super::refresh;
use super::session::{OidcSession, hash, is_live};
use crate::decide::prelude::*;
use crate::record::AuthorizationV1;
use crate::secret::constant_time_eq;

#[derive(Clone, Debug)]
pub struct RedeemCode {
    pub client: TokenClient,
    pub code: SecretText,
    pub redirect_uri: String,
    pub code_verifier: Option<SecretText>,
}

impl Request for RedeemCode {
    type Reply = Issuance;
    const NEEDS_READ_BARRIER: bool = true;

    fn queue_key(&self) -> Option<String> {
        issue::queue_key(&self.code)
    }

    fn decide(&self, cx: &mut Context<'_>) -> Result<Issuance, Stop> {
        self.client.serve(
            cx,
            |cx, client| self.take(cx, client).ok_or("the code is unknown, expired or revoked"),
            |cx, client, session, authorization| self.redeem(cx, client, session, authorization),
        )
    }
}

impl RedeemCode {
    fn take(
        &self,
        cx: &mut Context<'_>,
        (application, client): Client<'_>,
    ) -> Option<(OidcSession, AuthorizationV1)> {
        let (mut session, code_hash) = OidcSession::find(cx, self.code.expose())?;
        let position = session.record.authorizations.iter().position(|found| {
            constant_time_eq(&found.code_hash, &code_hash)
                && (&found.application, found.instance) == (&application.name, client.instance)
                && is_live(cx, found, &session.refresh_grants)
        })?;
        let authorization = session.record.authorizations.remove(position);
        Some((session, authorization))
    }

    fn redeem(
        &self,
        cx: &mut Context<'_>,
        client: Client<'_>,
        mut session: OidcSession,
        authorization: AuthorizationV1,
    ) -> Result<Issuance, Stop> {
        let mismatch = self.mismatch(&authorization);
        // Anyone can name a public client, so there a leaked code alone must not end the user's access.
        if authorization.access_token_hash.is_some() && (!client.1.is_public || mismatch.is_none()) {
            let reason = "the code was already used, so its tokens are revoked";
            return Ok(Err(issue::revoke(cx, session, &authorization.code_hash, reason)));
        }
        if let Some(reason) = mismatch {
            return Ok(Err(TokenError::InvalidGrant(reason)));
        }
        let access_token = session.new_credential(cx).0;
        let refresh_token = refresh::start(cx, client.1, &mut session, &authorization);
        self.client.issue(cx, client, (session, authorization), (access_token, refresh_token))
    }

    fn mismatch(&self, authorization: &AuthorizationV1) -> Option<&'static str> {
        let verifier = self.code_verifier.as_ref().map(SecretText::expose);
        pkce_problem(authorization.code_challenge, verifier).or_else(|| {
            (hash(&self.redirect_uri) != authorization.redirect_uri_hash)
                .then_some("redirect_uri differs from the authorization request")
        })
    }
}

fn pkce_problem(challenge: Option<[u8; 32]>, verifier: Option<&str>) -> Option<&'static str> {
    let is_well_formed = |verifier: &str| {
        (43..=128).contains(&verifier.len())
            && verifier.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-._~".contains(&byte))
    };
    match (challenge, verifier) {
        (None, None) => None,
        // An attacker may have removed the challenge (RFC 9700 section 4.8).
        (None, Some(_)) => {
            Some("code_verifier was sent, but the authorization request had no code_challenge")
        }
        (Some(_), None) => Some("code_verifier is missing"),
        (Some(_), Some(verifier)) if !is_well_formed(verifier) => {
            Some("code_verifier must be 43 to 128 unreserved characters")
        }
        (Some(challenge), Some(verifier)) => (!constant_time_eq(&hash(verifier), &challenge))
            .then_some("code_verifier does not match code_challenge"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::text::base64url;

    #[test]
    fn pkce_follows_rfc_7636_appendix_b() {
        let verifier = "dBjftJeZ4CVP-mB92K27uhbUJU1p1r_wW1gFWFOEjXk";
        let encoded = "E9Melhoa2OwvFrEMTJguCHaoeK1t8URWbuGJSstw-cM";
        let challenge = Some(base64url::decode(encoded).unwrap().try_into().unwrap());
        assert_eq!(pkce_problem(challenge, Some(verifier)), None);
        assert_eq!(pkce_problem(None, None), None);
        for (challenge, verifier) in [
            (challenge, None),
            (challenge, Some(encoded)),
            (None, Some(verifier)),
            (Some(hash("short")), Some("short")),
        ] {
            assert!(pkce_problem(challenge, verifier).is_some(), "{verifier:?}");
        }
    }
}
