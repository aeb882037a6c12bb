//! Writes down how the administrators of 0.4.0 signed in, and what they could do.
//!
//! * A local account that used its password alone, and has no token, gets an exemption that names it.
//! * If there are several administrators, each gets the scopes that had no policy as a role.
//! * Administrators who did not have to know their token's PIN get an `otppin` policy for their realm.

use super::batch::Batch;
use super::switches::has_text;
use crate::context::Context;
use crate::decide::admins::roles::store::{keep_existing_permissions, resulting_policies};
use crate::decide::admins::token_requirement::exempt;
use crate::decide::person::administrator::{NoDirectory, exemption, has_token};
use crate::decide::person::factor::confirmed_tokens;
use crate::decide::person::required;
use crate::decide::rights::grants::{local_account, local_admins, local_identity};
use crate::decide::stored::settings::mark_modified;
use crate::decision::Stop;
use crate::policy::catalogue::authentication::{MFA_LOGIN, OTPPIN};
use crate::policy::condition::Specificity;
use crate::policy::value::OtpPinMode;
use crate::policy::{Policy, PolicySet, Subject};
use crate::record::{IndexKey, Key, PolicyV1, key};
use crate::resolver::resolver_name::ADMIN_REALM;
use crate::settings::parse_switch;
use crate::state::{StateRead, is_level_current};

/// After the rise, the old settings are gone, and an account without a token is a new one.
pub(super) fn find(state: &dyn StateRead) -> Vec<Key> {
    if is_level_current(state) { Vec::new() } else { vec![Key::Realm(ADMIN_REALM.into())] }
}

pub(super) fn convert(cx: &mut Context<'_>, batch: &Batch) -> Result<(), Stop> {
    if batch.keys.is_empty() {
        return Ok(());
    }
    let (configuration, logins) = (cx.view.configuration(), local_admins(cx));
    let policies = &configuration.policies;
    let was_required = is_on(cx, "security.admin_token_required");
    for login in logins.iter().filter(|_| !was_required) {
        if used_password_alone(cx, policies, login.as_str()) {
            exempt(cx, login.as_str());
        }
    }
    let has_directory = configuration.admin_resolvers().len() > 1;
    if logins.len() > 1 || has_directory {
        keep_existing_permissions(cx, |_| true);
    }
    let was_asked = was_required
        || policies
            .active()
            .any(|policy| policy.explicit_value(&MFA_LOGIN) == Some(true) && reach(policy).is_some());
    // The tokens of a directory that is down join the realm later.
    let has_tokens = has_directory || !cx.view.index(&IndexKey::TokensInRealm(ADMIN_REALM.into())).is_empty();
    let replaces_pin =
        |policy: &Policy| policy.explicit_value(&OTPPIN).is_some_and(|mode| mode != OtpPinMode::TokenPin);
    if !is_on(cx, "security.admin_token_pin") {
        for policy in policies.active().filter(|policy| reach(policy) == Some(Specificity::Wildcard)) {
            if let Some(mode) = policy.explicit_value(&OTPPIN) {
                set_pin_mode(cx, policies, mode, &policy.record);
            }
        }
    }
    // Where users type no PIN, a token that was never asked for may have one that nobody knows.
    if !was_asked && has_tokens && policies.active().any(replaces_pin) {
        let everyone = PolicyV1 { user: "*".into(), client: "*".into(), ..PolicyV1::default() };
        let written = resulting_policies(cx);
        set_pin_mode(cx, &written, OtpPinMode::Password, &everyone);
    }
    Ok(())
}

fn is_on(cx: &mut Context<'_>, name: &str) -> bool {
    has_text(cx.view.get(&Key::Setting(name.into())), |text| parse_switch(text) == Some(true))
}

fn reach(policy: &Policy) -> Option<Specificity> {
    policy.realm().specificity(ADMIN_REALM)
}

/// `mfa_login` also kept out an account whose token was lost, or was in another realm.
fn used_password_alone(cx: &mut Context<'_>, policies: &PolicySet, login: &str) -> bool {
    let account = local_account(login);
    let subject =
        Subject { user: Some(local_identity(login)), realm: Some(ADMIN_REALM), ..Subject::default() };
    let found = policies.named_value::<bool>(MFA_LOGIN.scope, MFA_LOGIN.name, &subject, &mut NoDirectory);
    let was_kept_out = found.is_ok_and(|found| found.is_some_and(|found| found.value))
        && !(confirmed_tokens(cx, &account).is_empty() && required::read(cx, &account).removed_in.is_empty());
    !was_kept_out && !has_token(cx, login) && exemption(policies, login, Subject::default()).is_none()
}

/// Sets the mode under the conditions of `source`, unless one of `policies` already decides for those users.
fn set_pin_mode(cx: &mut Context<'_>, policies: &PolicySet, mode: OtpPinMode, source: &PolicyV1) {
    if policies.active().any(|policy| {
        policy.explicit_value(&OTPPIN).is_some()
            && reach(policy) == Some(Specificity::Exact)
            && (&*policy.fields.user == "*" || policy.record.user == source.user)
    }) {
        return;
    }
    let mode = match mode {
        OtpPinMode::TokenPin => "token_pin",
        OtpPinMode::Password => "password",
        OtpPinMode::OnlyOtp => "only_otp",
        OtpPinMode::IgnorePin => "ignore_pin",
    };
    let policy = PolicyV1 {
        active: "True".into(),
        scope: OTPPIN.scope.name().into(),
        action: format!("{}={mode}", OTPPIN.name).into(),
        realm: ADMIN_REALM.into(),
        ..source.clone()
    };
    let name = resulting_policies(cx).unused_name("admin_otppin");
    cx.view.put(key::Policy(name), policy);
    mark_modified(cx);
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::configuration::Configuration;
    use crate::decide::admins::local_accounts::AddAdmin;
    use crate::decide::admins::mfa::{SecondFactor, SecondFactorResult};
    use crate::decide::directory::user::UserParams;
    use crate::decide::fixtures::{add_policy, root_admin, state_with_admins};
    use crate::decide::test_state::TestState;
    use crate::decision::facts::Administrator;
    use crate::policy::role::{Holder, Role};
    use crate::record::{PREVIOUS_LEVEL, Record};
    use crate::token::init::{Init, SeedSource};

    /// `root` has no token, and `eve` has one with a PIN.
    fn released(settings: &[&str]) -> TestState {
        let mut state = state_with_admins();
        state.delete(Key::AdminRecovery("root".into()));
        state.run(&AddAdmin { login: Some("eve".into()), password: Some("long enough".into()) }).unwrap();
        let seed =
            SeedSource { provided: Some("3132333435363738393031323334353637383930".into()), generate: false };
        let user = UserParams { realm: Some(ADMIN_REALM.into()), ..UserParams::login("eve") };
        state.caller.administrator = Some(root_admin());
        state.run(&Init { seed, user, pin: Some("4711".into()), ..Init::default() }).unwrap();
        state.caller.administrator = None;
        state.put(Key::FormatLevel, Record::FormatLevel(PREVIOUS_LEVEL));
        for name in settings {
            state.set(name, "True");
        }
        state
    }

    fn run(state: &mut TestState) {
        let request = Batch::new(convert, find(state));
        state.run(&request).unwrap();
        assert_eq!(state.decide(&request).txn.writes, []);
    }

    fn signs_in(state: &mut TestState, login: &str, otp: &str) -> bool {
        let administrator = Administrator { login: login.into(), ..root_admin() };
        let result = state.run(&SecondFactor { administrator, otp: Some(otp.into()), transaction: None });
        matches!(result, Ok(SecondFactorResult::NotNeeded(_) | SecondFactorResult::Accepted(..)))
    }

    #[test]
    fn only_accounts_that_used_a_password_and_have_no_token_are_exempted() {
        for (settings, is_exempt) in [(&[][..], true), (&["security.admin_token_required"], false)] {
            let mut state = released(settings);
            run(&mut state);
            assert_eq!(signs_in(&mut state, "root", ""), is_exempt);
            assert!(!signs_in(&mut state, "eve", "") && signs_in(&mut state, "eve", "4711755224"));
            let policies = Configuration::load(&state).policies;
            assert_eq!(policies.role_of(&Holder::Local("eve".into())), Some(Role::Owner));
        }
    }

    #[test]
    fn a_pin_is_needed_only_if_it_was_before() {
        for (settings, is_asked, realm, code) in [
            (&[][..], true, "*", "755224"),
            (&[], true, "corp", "4711755224"),
            (&["security.admin_token_pin"], true, "*", "4711755224"),
            (&["security.admin_token_pin"], false, "*", "755224"),
            (&[], false, "corp", "755224"),
        ] {
            let mut state = released(settings);
            add_policy(&mut state, "pins", "authentication", "otppin=password", realm);
            if is_asked {
                add_policy(&mut state, "admin_mfa", "authentication", "mfa_login", ADMIN_REALM);
            }
            run(&mut state);
            assert!(signs_in(&mut state, "eve", code), "{settings:?} {is_asked} {realm}");
        }
    }
}
