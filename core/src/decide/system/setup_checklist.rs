//! Determines which parts of the initial setup are complete.

use super::doctor::policies::{active_policies, is_unconditional, unused_name, value};
use super::doctor::tokens::is_second_factor;
use super::self_enrollment::allows_enrollment;
use crate::configuration::Configuration;
use crate::decide::system::policy::SetPolicy;
use crate::policy::PolicySet;
use crate::policy::catalogue::authentication::{MFA_LOGIN, OTPPIN};
use crate::policy::condition::Specificity;
use crate::record::{Channel, IndexKey, Key, Record};
use crate::resolver::resolver_name::ADMIN_REALM;
use crate::state::StateRead;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SetupProgress {
    pub has_user_realm: bool,
    pub has_public_url: bool,
    pub has_mail_provider: bool,
    pub has_self_service: bool,
    /// Whether any administrator has a token. The doctor, by contrast, checks each administrator individually.
    pub has_admin_token: bool,
    pub requires_admin_mfa: bool,
    /// Also true for a RADIUS client that policies govern, so that a finished checklist stays finished.
    pub has_application: bool,
    pub has_backup: bool,
    /// Whether other clients are accepted, although no RADIUS client is one.
    pub can_use_applications_only: bool,
}

impl SetupProgress {
    #[must_use]
    pub fn load(state: &dyn StateRead, configuration: &Configuration) -> Self {
        let Configuration { realms, settings, policies, providers, radius_clients, .. } = configuration;
        let is_usable_token = |key: &Key| {
            let record = state.record(key).map(|slot| slot.record);
            matches!(record, Some(Record::Token(token)) if token.owner.is_some() && is_second_factor(&token))
        };
        let (_, admin_tokens) = state.index(&IndexKey::TokensInRealm(ADMIN_REALM.into()));
        Self {
            has_user_realm: realms.keys().any(|realm| realm.as_str() != ADMIN_REALM),
            has_public_url: settings.selfservice_base_url().is_some(),
            has_mail_provider: providers.keys().any(|(channel, _)| *channel == Channel::Email),
            has_self_service: active_policies(policies).any(allows_enrollment),
            has_admin_token: admin_tokens.iter().any(is_usable_token),
            requires_admin_mfa: requires_admin_mfa(policies),
            has_application: !configuration.applications.is_empty() || !radius_clients.is_empty(),
            can_use_applications_only: !settings.rejects_other_clients()
                && radius_clients
                    .iter()
                    .all(|client| configuration.application_of_radius_client(client.name.as_str()).is_some()),
            has_backup: state.record(&Key::LastBackup).is_some(),
        }
    }
}

pub(super) fn requires_admin_mfa(policies: &PolicySet) -> bool {
    active_policies(policies).any(|policy| {
        value(policy, &MFA_LOGIN) == Some(true)
            && is_unconditional(policy)
            && policy.realm().specificity(ADMIN_REALM).is_some()
    })
}

/// Builds a new policy that makes administrators who have a token use it to sign in. Their password takes the place of
/// the PIN, unless the site has already chosen their PIN mode.
#[must_use]
pub fn admin_mfa_policy(configuration: &Configuration) -> SetPolicy {
    let has_pin_mode = active_policies(&configuration.policies).any(|policy| {
        value(policy, &OTPPIN).is_some()
            && policy.realm().specificity(ADMIN_REALM) == Some(Specificity::Exact)
    });
    let action = if has_pin_mode { "mfa_login" } else { "mfa_login, otppin=password" };
    SetPolicy {
        name: Some(unused_name(&configuration.policies, "admin_mfa").to_string()),
        scope: Some(MFA_LOGIN.scope.name().to_owned()),
        action: Some(action.to_owned()),
        realm: Some(ADMIN_REALM.to_owned()),
        ..SetPolicy::default()
    }
}
