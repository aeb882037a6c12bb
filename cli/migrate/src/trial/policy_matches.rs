//! Finds the users for whom LinOTP picks another policy than Tessera.

use tessera_core::policy::catalogue::Action;
use tessera_core::policy::catalogue::authentication::{CHALLENGE_RESPONSE, FORWARD_SERVER, OTPPIN};
use tessera_core::policy::catalogue::authorization::{SERIAL, SETREALM, TOKENTYPE};
use tessera_core::policy::condition::Specificity;
use tessera_core::policy::condition::user::UserCoverage;
use tessera_core::policy::query::PolicyValue;
use tessera_core::policy::value::{ActionValue, OtpPinMode};
use tessera_core::policy::{Identity, Policy, Subject};
use tessera_core::resolver::resolver_name::ADMIN_REALM;
use tessera_core::user::PolicyName;

use super::accounts::{Account, Accounts};
use super::findings::{Finding, Limit};
use super::rehearsal::Login;
use super::variants::knows_users;
use crate::plan::Plan;
use crate::policies::decides_logins;
use crate::report::{Direction, Kind};

/// A policy that names a user in a realm.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Named<'a> {
    policy: &'a PolicyName,
    realm: &'a str,
    specificity: Option<Specificity>,
    /// What the specificity would be if case mattered.
    with_case: Option<Specificity>,
}

/// Returns the policies for logins and administrators that match the account, except those for all users.
pub(super) fn of<'a>(plan: &'a Plan, mut accounts: &Accounts, account: &'a Account) -> Vec<Named<'a>> {
    let mut found = Vec::new();
    for realm in account.realms.iter() {
        let identity = account.identity(realm);
        let applies_here = |policy: &Policy| match policy.scope {
            Some(scope) if scope.applies_to_administrators() => policy.fields.active && realm == ADMIN_REALM,
            Some(_) | None => decides_logins(policy),
        };
        for policy in plan.policies.iter() {
            let Some(users) = policy.user().ok().filter(|users| !users.rules_out(&identity)) else {
                continue;
            };
            if users.coverage() == UserCoverage::AllUsers
                || !knows_users(policy, account.is_listed)
                || !applies_here(policy)
            {
                continue;
            }
            let [specificity, with_case] = [identity, Identity { lowercase_login: None, ..identity }]
                .map(|identity| users.specificity(&identity, &mut accounts).ok().flatten());
            let is_in_scope = realm == ADMIN_REALM || policy.realm().specificity(realm).is_some();
            if is_in_scope && specificity.or(with_case).is_some() {
                found.push(Named { policy: &policy.name, realm, specificity, with_case });
            }
        }
    }
    found
}

/// The translation of privacyIDEA's policies already says where case matters.
pub(super) fn by_other_case(plan: &Plan, policies: &[Named<'_>]) -> Vec<Finding> {
    let differs = |named: &&Named<'_>| plan.is_linotp && named.specificity != named.with_case;
    let finding = |named: &Named<'_>| {
        let note =
            "names a user in another case than the directory does, which LinOTP did not match".to_owned();
        let finding =
            Finding::about_policy(plan, named.policy, note, Direction::Either).only(Limit::OtherCase);
        if named.realm == ADMIN_REALM {
            finding.only(Limit::Administrators)
        } else {
            finding.in_realm(named.realm)
        }
    };
    policies.iter().filter(differs).map(finding).collect()
}

/// Finds equally specific policies with different values.
pub(super) fn ties(plan: &Plan, login: &Login<'_>) -> Vec<Finding> {
    let texts = [CHALLENGE_RESPONSE, FORWARD_SERVER, TOKENTYPE, SERIAL, SETREALM];
    texts.iter().filter_map(|action| tie(plan, login, action)).chain(tie(plan, login, &OTPPIN)).collect()
}

fn tie<T: ActionValue>(plan: &Plan, login: &Login<'_>, action: &Action<T>) -> Option<Finding> {
    let PolicyValue { policy, contradicted_by, .. } = value(login, action, &login.subject())?;
    let note = format!("where both match, {} comes from {policy}; LinOTP picked either", action.name);
    Some(Finding::about_policy(plan, &contradicted_by?, note, Direction::Either).in_realm(login.realm))
}

/// If `/validate/check` names only a serial, LinOTP takes `otppin` from the default realm.
pub(super) fn by_serial(plan: &Plan, login: &Login<'_>) -> Option<Finding> {
    login.account.tokens_in(login.realm).find(|token| token.is_active)?;
    let pin_mode = |realm: &str| {
        let found = value(login, &OTPPIN, &Subject { realm: Some(realm), ..login.subject() });
        found.map_or(OtpPinMode::TokenPin, |found| found.value)
    };
    let note = "if /validate/check names only a serial, otppin now comes from the token's realm, not the default realm";
    (pin_mode(login.realm) != pin_mode(plan.default_realm.as_deref()?)).then(|| {
        let finding = Finding::new(Kind::Feature, "logins-by-serial", note.to_owned(), Direction::Either);
        finding.in_realm(login.realm).only(Limit::BySerial)
    })
}

pub(super) fn value<T: ActionValue>(
    login: &Login<'_>,
    action: &Action<T>,
    subject: &Subject<'_>,
) -> Option<PolicyValue<T>> {
    let mut accounts = login.rehearsal.accounts;
    login.variant.policies.value(action, subject, &mut accounts).ok().flatten()
}
