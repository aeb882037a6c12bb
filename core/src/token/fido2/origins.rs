//! The web origins at which a passkey may be registered and used.
//!
//! Browsers let any subdomain use a passkey, so a malicious script on a subdomain could obtain and relay a signature.
//! Only the configured origins are therefore accepted.

use super::credential::StoredCredential;
use crate::algo::webauthn::origin;
use crate::decide::policy_lookup::{PolicyTarget, merged_list};
use crate::policy::catalogue::enrollment::FIDO2_ORIGINS;
use crate::token::prelude::*;

/// The origins accepted in addition to `https://<rp_id>`.
pub(super) struct Origins {
    pub(super) listed: Vec<String>,
    pub(super) allows_subdomains: bool,
}

impl Origins {
    /// Returns the origins allowed for registration. If none is configured within the domain, any subdomain is allowed.
    pub(super) fn for_registration(
        cx: &mut Context<'_>,
        subject: PolicyTarget<'_>,
        rp_id: &str,
    ) -> Result<Self, Stop> {
        let configured = merged_list(cx, &FIDO2_ORIGINS, subject)?.into_iter();
        let mut allowed: Vec<String> =
            configured.map(|url| origin::from_url(&url).unwrap_or_else(|| url.into())).collect();
        let configuration = cx.view.configuration();
        allowed.extend(configuration.settings.selfservice_base_url().and_then(origin::from_url));
        let allows_subdomains = !allowed.iter().any(|site| origin::is_within_domain(site, rp_id));
        Ok(Self { listed: allowed, allows_subdomains })
    }

    /// Returns the origins of a login, which never allows other subdomains. If none within the domain is configured, a
    /// passkey works at the origin where it was registered.
    pub(super) fn for_login(
        cx: &mut Context<'_>,
        subject: PolicyTarget<'_>,
        stored: &StoredCredential,
    ) -> Result<Vec<String>, Stop> {
        let Self { mut listed, allows_subdomains } = Self::for_registration(cx, subject, &stored.rp_id)?;
        listed.extend(stored.origin.clone().filter(|_| allows_subdomains));
        Ok(listed)
    }
}

/// Returns true if the passkey belongs to another domain, so that no browser offers it at `url`.
pub(crate) fn is_foreign_at(token: &TokenV1, url: &str) -> bool {
    let page = origin::from_url(url).unwrap_or_default();
    StoredCredential::from_token(token).is_ok_and(|stored| !origin::is_within_domain(&page, &stored.rp_id))
}
