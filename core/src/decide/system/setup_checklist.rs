//! Determines which parts of the initial setup are complete.

use super::doctor::tokens::is_second_factor;
use super::self_enrollment::allows_enrollment;
use crate::decide::prelude::*;
use crate::state::stored_tokens;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SetupProgress {
    pub has_user_realm: bool,
    pub has_public_url: bool,
    pub has_mail_provider: bool,
    pub has_self_service: bool,
    /// Whether the administrator who sees the checklist has a token.
    pub has_admin_token: bool,
    pub has_application: bool,
    pub has_backup: bool,
}

impl SetupProgress {
    #[must_use]
    pub fn load(state: &dyn StateRead, configuration: &Configuration, administrator: &Owner) -> Self {
        let Configuration { realms, settings, policies, providers, .. } = configuration;

        let (_, admin_tokens) = state.index(&IndexKey::TokensOfOwner(administrator.clone()));
        Self {
            has_user_realm: realms.keys().any(|realm| realm.as_str() != ADMIN_REALM),
            has_public_url: settings.selfservice_base_url().is_some(),
            has_mail_provider: providers.keys().any(|(channel, _)| *channel == Channel::Email),
            has_self_service: policies.active().any(allows_enrollment),
            has_admin_token: stored_tokens(state, admin_tokens)
                .any(|(_, token)| token.is_valid_in(&ADMIN_REALM.into()) && is_second_factor(&token)),
            has_application: configuration.all_applications().next().is_some(),
            has_backup: state.record(&Key::LastBackup).is_some(),
        }
    }
}
