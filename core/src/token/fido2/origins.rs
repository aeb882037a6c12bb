//! The web origins at which a passkey may be registered and used.
//!
//! Browsers let every site below a passkey's domain ask for it, so a script on any such site could have a challenge signed and
//! pass the answer on. With `security.passkey_origins` only the sites that the operator names are accepted.

use super::credential::Stored;
use crate::algo::webauthn::origin;
use crate::context::Context;
use crate::decide::policies::{Who, united};
use crate::decision::Stop;
use crate::policy::catalogue::enrollment::FIDO2_ORIGINS;

/// The accepted origins, besides `https://` and the domain itself.
pub(super) struct Origins {
    pub(super) named: Vec<String>,
    pub(super) allows_subdomains: bool,
}

impl Origins {
    /// While the operator has named no site within the domain, any of them may register a passkey.
    pub(super) fn for_registration(cx: &mut Context<'_>, who: Who<'_>, rp_id: &str) -> Result<Self, Stop> {
        let written = united(cx, &FIDO2_ORIGINS, who)?.into_iter();
        let mut named: Vec<String> =
            written.map(|url| origin::of_url(&url).unwrap_or_else(|| url.into())).collect();
        let configuration = cx.view.configuration();
        let is_restricted = configuration.settings.restricts_passkey_origins();
        if is_restricted {
            named.extend(configuration.settings.selfservice_site().and_then(origin::of_url));
        }
        let allows_subdomains = !is_restricted || !named.iter().any(|site| origin::is_within(site, rp_id));
        Ok(Self { named, allows_subdomains })
    }

    /// While the operator has named no site within the domain, a passkey works at the one where it was registered.
    pub(super) fn for_login(cx: &mut Context<'_>, who: Who<'_>, stored: &Stored) -> Result<Self, Stop> {
        let mut origins = Self::for_registration(cx, who, &stored.rp_id)?;
        if origins.allows_subdomains && cx.view.configuration().settings.restricts_passkey_origins() {
            origins.allows_subdomains = false;
            origins.named.extend(stored.origin.clone());
        }
        Ok(origins)
    }
}
