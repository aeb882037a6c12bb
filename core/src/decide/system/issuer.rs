//! Checks that the public URL and the resolvers let Tessera issue ID tokens for an application.

use tessera_texts::{Text, text};

use crate::algo::webauthn::origin;
use crate::configuration::application::Application;
use crate::context::Context;
use crate::decide::directory::subject::resolver_problem;
use crate::decide::policy_lookup::{PolicyTarget, value};
use crate::decision::Stop;
use crate::policy::catalogue::enrollment::FIDO2_RP_ID;
use crate::record::TokenType;
use crate::resolver::resolver_name::name_of;
use crate::token::fido2::domain_of;
use crate::user::ResolverSpec;

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum IssuerProblem {
    /// The public URL is unset, or not valid as an issuer.
    Missing,
    /// The client may still expect the issuer that applied when the application was last saved.
    Changed { old: Box<str>, new: Box<str> },
    /// Browsers do not offer the passkeys of this domain at the public URL.
    PasskeyDomain(String),
    /// This resolver's user IDs are names, so its users get no `sub`.
    ReusableUserIds(ResolverSpec),
}

impl IssuerProblem {
    /// Returns the code of the doctor's finding, the problem and its fix.
    #[must_use]
    pub fn describe(&self) -> (&'static str, Text, Text) {
        match self {
            Self::Missing => {
                ("oidc_issuer_missing", text!(doctor_no_one_can_log_in), text!(doctor_set_selfservice_url))
            }
            Self::Changed { old, new } => (
                "oidc_issuer_changed",
                text!(doctor_issuer_changed_from_old, old, new),
                text!(doctor_update_client_and_save),
            ),
            Self::PasskeyDomain(domain) => (
                "oidc_passkey_domain",
                text!(doctor_passkeys_do_not_work, domain),
                text!(doctor_use_public_url_in),
            ),
            Self::ReusableUserIds(spec) => {
                let resolver = name_of(spec);
                let message = text!(doctor_users_resolver_resolver_rejected, resolver);
                let fix = text!(doctor_use_ids_never_reused);
                ("oidc_user_ids", message, fix)
            }
        }
    }
}

pub(super) fn check(cx: &mut Context<'_>, application: &Application) -> Result<Vec<IssuerProblem>, Stop> {
    let Some(client) = application.oidc() else { return Ok(Vec::new()) };
    let configuration = cx.view.configuration();
    let Some(issuer) = configuration.oidc_issuer() else { return Ok(vec![IssuerProblem::Missing]) };
    let old = client.issuer.clone().filter(|old| **old != *issuer);
    let mut problems = Vec::from_iter(old.map(|old| IssuerProblem::Changed { old, new: issuer.into() }));
    let domain = match value(cx, &FIDO2_RP_ID, PolicyTarget::realm(&application.record.realm)) {
        // Conflicting policies must not keep an administrator from the application.
        Err(Stop::Refuse(_)) => None,
        found => found?.map(|text| domain_of(&text)),
    };
    if let Some(domain) = domain
        && application.allows_method(TokenType::Fido2)
        && !origin::from_url(issuer).is_some_and(|page| origin::is_within_domain(&page, &domain))
    {
        problems.push(IssuerProblem::PasskeyDomain(domain));
    }
    for spec in configuration.resolvers_of(&application.record.realm) {
        let problem = configuration
            .sources
            .get(spec)
            .and_then(|source| resolver_problem(name_of(spec), &source.definition));
        problems.extend(problem.map(|_| IssuerProblem::ReusableUserIds(spec.clone())));
    }
    Ok(problems)
}
