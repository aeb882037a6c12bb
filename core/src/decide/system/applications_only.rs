//! The recommended start for a new site, in which nobody meets a PIN or writes a policy. It is no mode of its own: each
//! part is an ordinary setting or policy, which an administrator can change later.

use super::doctor::policies::{active_policies, is_unconditional, value};
use super::self_enrollment::{GetSelfEnrollment, SetSelfEnrollment};
use super::settings::SetConfig;
use super::setup_checklist::{admin_mfa_policy, requires_admin_mfa};
use crate::configuration::Configuration;
use crate::context::{Context, Request};
use crate::decision::Stop;
use crate::policy::catalogue::access::SystemRight;
use crate::policy::catalogue::authentication::OTPPIN;
use crate::policy::condition::Specificity;
use crate::policy::value::OtpPinMode;
use crate::record::FirstFactor;
use crate::resolver::resolver_name::ADMIN_REALM;
use crate::settings::security::REJECT_OTHER_CLIENTS;

/// Rejects other clients, opens the portal to enrolled users, and makes administrators use their tokens.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct UseApplicationsOnly;

impl Request for UseApplicationsOnly {
    type Reply = ();
    const REQUIRED_RIGHT: Option<SystemRight> = Some(SystemRight::Write);

    fn decide(&self, cx: &mut Context<'_>) -> Result<(), Stop> {
        let configuration = cx.view.configuration();
        let enabled = GetSelfEnrollment.decide(cx)?.is_enabled;
        SetSelfEnrollment { enabled, portal: true, url: None }.decide(cx)?;
        if !requires_admin_mfa(&configuration.policies) {
            admin_mfa_policy(&configuration).decide(cx)?;
        }
        SetConfig::Bulk([(REJECT_OTHER_CLIENTS.to_owned(), "True".to_owned())].into()).decide(cx).map(drop)
    }
}

/// Returns false if no login asks for a token's PIN, so that pages need not offer one.
#[must_use]
pub fn uses_token_pins(Configuration { settings, applications, policies, .. }: &Configuration) -> bool {
    let mut admin_modes = active_policies(policies)
        .filter(|policy| policy.realm().specificity(ADMIN_REALM) == Some(Specificity::Exact))
        .filter_map(|policy| Some((is_unconditional(policy), value(policy, &OTPPIN)?)));
    !settings.rejects_other_clients()
        || applications.values().any(|application| application.record.first_factor == FirstFactor::Pin)
        || (admin_modes.next(), admin_modes.next()) != (Some((true, OtpPinMode::Password)), None)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::decide::fixtures::{add_policy, as_root};
    use crate::decide::system::setup_checklist::SetupProgress;

    #[test]
    fn a_new_site_gets_a_portal_and_no_pins_but_no_self_enrollment() {
        let mut state = as_root();
        assert!(uses_token_pins(&Configuration::load(&state)));
        for _ in 0..2 {
            state.run(&UseApplicationsOnly).unwrap();
            let configuration = Configuration::load(&state);
            assert!(configuration.settings.rejects_other_clients() && !uses_token_pins(&configuration));
            assert!(SetupProgress::load(&state, &configuration).requires_admin_mfa);
            assert_eq!(configuration.policies.iter().count(), 2);
            let portal = state.run(&GetSelfEnrollment).unwrap();
            assert_eq!((portal.has_portal, portal.is_enabled), (true, false));
        }
    }

    #[test]
    fn earlier_choices_are_kept() {
        let mut state = as_root();
        state.run(&SetSelfEnrollment { enabled: true, ..SetSelfEnrollment::default() }).unwrap();
        add_policy(&mut state, "pins", "authentication", "otppin=token_pin", ADMIN_REALM);
        state.run(&UseApplicationsOnly).unwrap();
        assert!(state.run(&GetSelfEnrollment).unwrap().is_enabled);
        assert!(uses_token_pins(&Configuration::load(&state)));
    }
}
