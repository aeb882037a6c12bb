//! Collects the users of each difference, and names them in the report.

use std::collections::{BTreeMap, BTreeSet};

use tessera_core::policy::catalogue::authorization::SETREALM;
use tessera_core::user::PolicyName;

use super::accounts::{Account, Accounts};
use crate::plan::Plan;
use crate::policies::active_value;
use crate::report::{Direction, Kind, Logins, Report};

/// With more users than this in one realm and resolver, the report gives their number instead.
const NAMED_USERS_MAX: usize = 1000;

/// Which of a user's requests differ.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Limit {
    BySerial,
    OtherCase,
    /// Requests as an administrator, which have no resolver or realm of their own.
    Administrators,
}

#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Finding {
    kind: Kind,
    name: String,
    note: String,
    direction: Direction,
    policy: Option<PolicyName>,
    realm: Option<String>,
    limit: Option<Limit>,
}

impl Finding {
    pub(super) fn new(kind: Kind, name: &str, note: String, direction: Direction) -> Self {
        Self { kind, name: name.to_owned(), note, direction, policy: None, realm: None, limit: None }
    }

    pub(super) fn about_policy(plan: &Plan, policy: &PolicyName, note: String, direction: Direction) -> Self {
        let name = plan.policies.origin(policy.as_str());
        Self { policy: Some(policy.clone()), ..Self::new(Kind::Policy, name, note, direction) }
    }

    pub(super) fn in_realm(self, realm: &str) -> Self {
        Self { realm: Some(realm.to_owned()), ..self }
    }

    pub(super) fn only(self, limit: Limit) -> Self {
        Self { limit: Some(limit), ..self }
    }
}

/// The positions of the accounts that each finding concerns.
#[derive(Default)]
pub(super) struct Findings(BTreeMap<Finding, BTreeSet<usize>>);

impl Findings {
    pub(super) fn add(&mut self, found: impl IntoIterator<Item = Finding>, accounts: &[usize]) {
        for finding in found {
            self.0.entry(finding).or_default().extend(accounts);
        }
    }

    pub(super) fn announce(self, plan: &Plan, accounts: &Accounts, report: &mut Report) {
        // A login may then name any realm.
        let changes_realms = plan.policies.iter().any(|policy| active_value(policy, SETREALM.name).is_some());
        for (finding, positions) in self.0 {
            let entry = report.entry(finding.kind, &finding.name).note(&finding.note);
            let mut groups = BTreeMap::<_, Vec<&Account>>::new();
            for account in positions.into_iter().filter_map(|position| accounts.get(position)) {
                let is_anyone = !account.is_listed && account.tokens.is_empty();
                groups.entry((&account.resolver, account.is_listed, is_anyone)).or_default().push(account);
            }
            for ((resolver, is_listed, is_anyone), members) in groups {
                let resolver = plan.old_resolver_name(resolver);
                let mut logins = Logins {
                    realms: Vec::from_iter(finding.realm.clone().filter(|_| !changes_realms)),
                    only_by_serial: finding.limit == Some(Limit::BySerial),
                    only_other_case: finding.limit == Some(Limit::OtherCase),
                    only_without_token: is_anyone,
                    ..Logins::in_resolver(resolver)
                };
                if finding.limit == Some(Limit::Administrators) {
                    logins.resolvers.clear();
                }
                if !is_listed {
                    let policy =
                        plan.policies.iter().find(|policy| Some(&policy.name) == finding.policy.as_ref());
                    logins.users =
                        policy.map(|policy| Logins::under_policy(&policy.fields).users).unwrap_or_default();
                }
                if members.len() > NAMED_USERS_MAX {
                    let realm = finding.realm.as_deref().unwrap_or("any");
                    entry.note(format!(
                        "concerns {} users of resolver {resolver} in realm {realm}",
                        members.len()
                    ));
                } else if is_listed {
                    logins.users = members.iter().map(|account| account.entry.login.clone()).collect();
                } else if !is_anyone {
                    logins.user_ids =
                        members.iter().map(|account| account.entry.user_id.to_string()).collect();
                }
                entry.affect(finding.direction, logins);
            }
        }
    }
}
