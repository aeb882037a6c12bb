//! Validates the settings of an OpenID Connect client.

use super::conflict;
use super::consistency::pending_configuration;
use crate::configuration::web_url;
use crate::context::Context;
use crate::decision::Refusal;
use crate::record::{ApplicationKind, ApplicationV1, FirstFactor, OidcClientV1, SigningAlgorithm};

pub(super) const NOT_FOR_OIDC: &str = "does not apply to applications of type oidc";
const URIS_MAX: usize = 32;
const URI_BYTES_MAX: usize = 512;

/// Fields that are `None` are left unchanged.
#[derive(Clone, Debug, Default)]
pub struct OidcChange {
    pub redirect_uris: Option<Vec<String>>,
    pub logout_uris: Option<Vec<String>>,
    pub is_public: Option<bool>,
    pub algorithm: Option<SigningAlgorithm>,
    pub email_verified: Option<bool>,
}

impl OidcChange {
    pub(super) fn apply(&self, cx: &mut Context<'_>, record: &mut ApplicationV1) -> Result<(), Refusal> {
        if record.kind != ApplicationKind::Oidc {
            return self.check_unused();
        }
        if record.first_factor != FirstFactor::Password {
            return Err(Refusal::invalid("first_factor", "must be password for an application of type oidc"));
        }
        if record.grace_until.is_some() {
            return Err(Refusal::invalid("grace_until", NOT_FOR_OIDC));
        }
        // Two steps, so that no stray flag, stale file or rollback can waive a secret that is in use.
        if self.is_public == Some(true) && !record.connection.keys.is_empty() {
            let problem = "a public client has no secret; revoke the application's keys first";
            return Err(conflict("public", problem.to_owned()));
        }
        let is_new = record.connection.oidc.is_none();
        let client = record.connection.oidc.get_or_insert_with(OidcClientV1::default);
        // A code that was issued without PKCE must not become redeemable without a secret.
        if is_new || self.is_public.is_some_and(|is_public| is_public != client.is_public) {
            client.instance = u64::from_le_bytes(cx.random.bytes());
        }
        client.is_public = self.is_public.unwrap_or(client.is_public);
        client.algorithm = self.algorithm.unwrap_or(client.algorithm);
        client.email_verified = self.email_verified.unwrap_or(client.email_verified);
        if let Some(uris) = &self.redirect_uris {
            client.redirect_uris = checked_uris("redirect_uris", uris)?;
        }
        if let Some(uris) = &self.logout_uris {
            client.logout_uris = checked_uris("logout_uris", uris)?;
        }
        if client.redirect_uris.is_empty() {
            return Err(Refusal::invalid("redirect_uris", "at least one is required"));
        }
        if let Some(issuer) = pending_configuration(cx).oidc_issuer() {
            client.issuer = Some(issuer.into());
        }
        Ok(())
    }

    fn check_unused(&self) -> Result<(), Refusal> {
        let has_uris = |uris: Option<&Vec<String>>| uris.is_some_and(|uris| !uris.is_empty());
        let options = [
            ("redirect_uris", has_uris(self.redirect_uris.as_ref())),
            ("logout_uris", has_uris(self.logout_uris.as_ref())),
            ("public", self.is_public == Some(true)),
            ("algorithm", self.algorithm.is_some()),
            ("email_verified", self.email_verified == Some(true)),
        ];
        match options.into_iter().find(|(_, is_set)| *is_set) {
            Some((name, _)) => Err(Refusal::invalid(name, "applies only to applications of type oidc")),
            None => Ok(()),
        }
    }
}

fn checked_uris(parameter: &str, uris: &[String]) -> Result<Vec<Box<str>>, Refusal> {
    if uris.len() > URIS_MAX || uris.iter().any(|uri| uri.len() > URI_BYTES_MAX) {
        let problem = format!("at most {URIS_MAX} URLs of up to {URI_BYTES_MAX} bytes are allowed");
        return Err(Refusal::invalid(parameter, problem));
    }
    let check = |(uri, position): (&String, usize)| match web_url::check(uri) {
        Ok(()) => Ok(uri.as_str().into()),
        // The URL itself may contain a password.
        Err(problem) => Err(Refusal::invalid(parameter, format!("URL {position} {problem}"))),
    };
    uris.iter().zip(1..).map(check).collect()
}
