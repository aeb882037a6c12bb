//! The token endpoint: exchanges a code for tokens, once.
//!
//! The session that holds the code is a precondition, so of two concurrent attempts, one is decided again as a replay.

use std::sync::Arc;

use super::claims::{IdTokenClaims, UserClaims, authentication_methods};
use super::session::{OidcSession, hash};
use crate::audit::account::account_of;
use crate::audit::source::SourceNote;
use crate::configuration::application::{Application, hash_key};
use crate::context::{Context, Request};
use crate::decision::{LoginSubject, Refusal, Stop};
use crate::record::{AuthorizationV1, OidcClientV1, ScopesV1, SigningAlgorithm};
use crate::secret::{SecretText, constant_time_eq};
use crate::text::base64url;

const TOKEN_SECONDS: u64 = 3600;

#[derive(Clone, Debug)]
pub struct RedeemCode {
    pub client_id: String,
    pub client_secret: Option<SecretText>,
    pub code: SecretText,
    pub redirect_uri: String,
    pub code_verifier: Option<SecretText>,
    /// The algorithm that the caller is ready to sign with. No code is used up if the client needs another.
    pub algorithm: SigningAlgorithm,
}

#[derive(Clone, Debug)]
pub struct IssuedTokens {
    pub access_token: SecretText,
    pub expires_in: u64,
    pub scopes: ScopesV1,
    pub claims: IdTokenClaims,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RedeemError {
    /// The reason is only for the audit log.
    InvalidClient(&'static str),
    InvalidGrant(&'static str),
}

const UNKNOWN_CODE: RedeemError = RedeemError::InvalidGrant("the code is unknown, expired or revoked");

type Redemption = Result<IssuedTokens, RedeemError>;

impl Request for RedeemCode {
    type Reply = Redemption;
    const NEEDS_READ_BARRIER: bool = true;

    /// The same as for authorizations, which also write the session.
    fn queue_key(&self) -> Option<String> {
        self.code.expose().split_once('.').map(|(session, _)| format!("o\0{session}"))
    }

    fn decide(&self, cx: &mut Context<'_>) -> Result<Redemption, Stop> {
        let configuration = cx.view.configuration();
        let application = configuration.oidc_application(&self.client_id);
        let result = match self.authenticate(application) {
            Ok((application, client)) => self.redeem(cx, application, client)?,
            Err(reason) => Err(RedeemError::InvalidClient(reason)),
        };
        cx.audit.success = result.is_ok();
        if let Err(RedeemError::InvalidClient(reason) | RedeemError::InvalidGrant(reason)) = &result {
            cx.note(reason);
        }
        // An unknown client ID is not recorded, because it may be a misplaced secret.
        if let Some(application) = application.filter(|_| cx.login.application().is_none()) {
            cx.audit.info = SourceNote::prepend_application(application.name.as_str(), &cx.audit.info).into();
        }
        Ok(result)
    }
}

impl RedeemCode {
    fn authenticate<'a>(
        &self,
        application: Option<&'a Arc<Application>>,
    ) -> Result<(&'a Arc<Application>, &'a OidcClientV1), &'static str> {
        let (application, client) =
            application.and_then(|found| Some((found, found.oidc()?))).ok_or("unknown client ID")?;
        match &self.client_secret {
            None if !client.is_public => Err("missing client secret"),
            Some(_) if client.is_public => Err("a public client sent a client secret"),
            Some(secret) if !application.has_key(&hash_key(secret.expose())) => Err("wrong client secret"),
            None | Some(_) => Ok((application, client)),
        }
    }

    fn redeem(
        &self,
        cx: &mut Context<'_>,
        application: &Arc<Application>,
        client: &OidcClientV1,
    ) -> Result<Redemption, Stop> {
        let Some((mut session, code_hash)) = OidcSession::find(cx, self.code.expose()) else {
            return Ok(Err(UNKNOWN_CODE));
        };
        let now = cx.facts.now;
        let Some(position) = session.record.authorizations.iter().position(|found| {
            constant_time_eq(&found.code_hash, &code_hash)
                && (&found.application, found.instance) == (&application.name, client.instance)
                && now < found.expires_at
        }) else {
            return Ok(Err(UNKNOWN_CODE));
        };
        let mut authorization = session.record.authorizations.remove(position);
        let base = Arc::clone(&session.record.base);
        cx.audit.user = (*base.login).into();
        cx.audit.realm = base.realm.as_str().into();
        cx.audit.account = account_of(&base.owner);
        let mismatch = self.mismatch(&authorization);
        // Anyone can name a public client, so there a leaked code alone must not end the user's access.
        if authorization.access_token_hash.is_some() && (!client.is_public || mismatch.is_none()) {
            cx.subjects.insert(LoginSubject::User(base.owner.clone()));
            session.save(cx);
            return Ok(Err(RedeemError::InvalidGrant(
                "the code was already used, so its access token is revoked",
            )));
        }
        if let Some(reason) = mismatch {
            return Ok(Err(RedeemError::InvalidGrant(reason)));
        }
        let Some(user) = session.recheck(cx, application)? else {
            return Ok(Err(RedeemError::InvalidGrant("the user no longer has access")));
        };
        let configuration = cx.view.configuration();
        let Some(issuer) = configuration.oidc_issuer().filter(|_| client.algorithm == self.algorithm) else {
            return Err(Refusal::Unavailable(
                "the public URL or the signing algorithm has changed".to_owned(),
            )
            .into());
        };
        let (access_token, token_hash) = session.new_credential(cx);
        let (scopes, expires_at) = (authorization.scopes, now.plus_seconds(TOKEN_SECONDS));
        let claims = IdTokenClaims {
            iss: issuer.to_owned(),
            aud: application.name.to_string(),
            iat: now.seconds(),
            exp: expires_at.seconds(),
            auth_time: session.proof.at.seconds(),
            amr: authentication_methods(&session.proof),
            sid: half_hash(&session.id),
            at_hash: half_hash(access_token.expose()),
            nonce: authorization.nonce.take(),
            user: UserClaims::read(cx, application, &user, &session.proof, scopes)?,
        };
        authorization.access_token_hash = Some(token_hash);
        authorization.expires_at = expires_at.min(base.expires_at);
        let expires_in = authorization.expires_at.seconds().saturating_sub(now.seconds());
        session.record.authorizations.push(authorization);
        session.save(cx);
        // Exempts the write from the limit per address: one server redeems the codes of all its users.
        cx.subjects.insert(LoginSubject::User(user.owner.clone()));
        cx.verified_subject = Some(LoginSubject::User(user.owner));
        Ok(Ok(IssuedTokens { access_token, expires_in, scopes, claims }))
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

/// The construction of `at_hash`. Both signing algorithms use SHA-256.
fn half_hash(text: &str) -> String {
    base64url::encode(&hash(text)[..16])
}

#[cfg(test)]
mod tests {
    use super::*;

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

    #[test]
    fn at_hash_follows_openid_connect_core_appendix_a() {
        assert_eq!(half_hash("jHkWEdUXMU1BwAsC4vtUsZwnNvTIxEl0z9K3vx5KF0Y"), "77QmUPtjPfzWtF2AnpK9RQ");
    }
}
