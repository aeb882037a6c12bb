//! Tries the logins of the migrated users with Tessera's own login code, on an in-memory copy of the plan.
//!
//! Nothing here restates Tessera's rules. It only knows how the old servers differ: they ask about one realm's tokens
//! and one login's policies, and nothing else. So the old verdict is Tessera's for a user who has no other history.

mod accounts;
mod exemptions;
mod findings;
mod policy_matches;
mod rehearsal;
mod state;
mod variants;

use std::collections::{BTreeMap, BTreeSet};

use tessera_core::resolver::resolver_name::ADMIN_REALM;
use tessera_core::time::UnixMillis;

use self::accounts::{Account, Accounts};
use self::findings::{Finding, Findings};
use self::rehearsal::{Login, Rehearsal, TrialError};
use self::variants::Variant;
use crate::plan::Plan;
use crate::report::Kind;

/// Reports the users whose logins get another verdict than on the old server. Uses [`Plan::users`] where it has a list.
pub fn try_logins(plan: &mut Plan, now: UnixMillis) {
    let accounts = Accounts::new(plan);
    let mut report = std::mem::take(&mut plan.report);
    match find_differences(plan, &accounts, now) {
        Ok(findings) => findings.announce(plan, &accounts, &mut report),
        Err(error) => {
            report
                .entry(Kind::Feature, "login-test")
                .mark_left_out(format!("failed to try the logins: {error}"));
        }
    }
    plan.report = report;
}

fn find_differences(plan: &Plan, accounts: &Accounts, now: UnixMillis) -> Result<Findings, TrialError> {
    let rehearsal = Rehearsal::new(plan, accounts, now);
    let (listed, unlisted) = (variants::all(plan, true), variants::all(plan, false));
    let mut findings = Findings::default();
    // One login stands for all users who have the same kinds of tokens, namesakes and policies.
    let mut groups = BTreeMap::<_, Vec<usize>>::new();
    for (position, account) in accounts.iter().enumerate() {
        let policies = policy_matches::of(plan, accounts, account);
        findings.add(policy_matches::by_other_case(plan, &policies), &[position]);
        groups.entry((accounts.shape(account), policies)).or_default().push(position);
    }
    for members in groups.values() {
        let Some(account) = members.first().and_then(|position| accounts.get(*position)) else { continue };
        let variants = if account.is_listed { &listed } else { &unlisted };
        findings.add(try_account(plan, &rehearsal, variants, account)?, members);
    }
    Ok(findings)
}

fn try_account(
    plan: &Plan,
    rehearsal: &Rehearsal<'_>,
    variants: &[Variant],
    account: &Account,
) -> Result<BTreeSet<Finding>, TrialError> {
    let state = rehearsal.state_with_tokens(account)?;
    let mut found = BTreeSet::new();
    for realm in account.realms.iter().filter(|realm| *realm != ADMIN_REALM) {
        for variant in variants {
            for address in variant.addresses(rehearsal.accounts, account, realm) {
                let login = Login { rehearsal, account, realm, address, variant };
                found.extend(exemptions::compare(plan, &login, &state)?);
                if plan.is_linotp {
                    found.extend(policy_matches::ties(plan, &login));
                    found.extend(policy_matches::by_serial(plan, &login));
                }
            }
        }
    }
    Ok(found)
}
