//! Decides between policies that admit a user and policies that prohibit it.

use super::{Directory, Lookup, Match, Subject};
use crate::decision::Stop;
use crate::policy::catalogue::authorization::AUTHORIZE;
use crate::policy::combination::is_in_wildcard;
use crate::policy::condition::Specificity;
use crate::policy::condition::client::ClientCondition;
use crate::policy::condition::user::UserCoverage;
use crate::policy::set::{Policy, PolicySet};
use crate::resolver::resolver_name::ADMIN_REALM;
use crate::user::ResolverSpec;

/// The result of the `authorize` policies for one login.
#[derive(Clone, Copy, Debug)]
pub enum Authorization<'s> {
    Allowed,
    /// Policies allow only certain logins, and this is not one of them.
    NotListed,
    Prohibited(&'s Policy),
}

impl PolicySet {
    /// Returns true if policies allow only certain logins, and none of them covers this realm.
    pub(crate) fn shuts_out(&self, realm: &str, resolvers: &[ResolverSpec]) -> bool {
        let policies = self.candidates(AUTHORIZE.scope, Some(AUTHORIZE.name));
        policies.iter().any(|policy| policy.starts_allow_list() && policy.governs_users())
            && !policies.iter().any(|policy| {
                policy.grants(AUTHORIZE.name)
                    && policy.realm.specificity(realm).is_some()
                    && policy.user.as_ref().is_ok_and(|users| users.may_match_in(resolvers))
            })
    }

    /// Applies the `authorize` policies. Only those that name the admin realm can reject an administrator's sign-in,
    /// and those that name no other realm reject nobody else.
    pub fn authorize(
        &self,
        subject: &Subject<'_>,
        is_admin_login: bool,
        directory: &mut dyn Directory,
    ) -> Result<Authorization<'_>, Stop> {
        let (scope, action) = (AUTHORIZE.scope, AUTHORIZE.name);
        let governs = |policy: &Policy| match is_admin_login {
            true => policy.realm.specificity(ADMIN_REALM) == Some(Specificity::Exact),
            false => policy.governs_users(),
        };
        let mut governing = self.candidates(scope, Some(action)).iter().filter(|policy| governs(policy));
        let has_allow_list = governing.clone().any(|policy| policy.starts_allow_list());
        if !has_allow_list && !governing.any(|policy| policy.prohibits(action)) {
            return Ok(Authorization::Allowed);
        }
        let lookup = Lookup { skip_false_actions: true, ..Lookup::strict(scope, action) };
        let mut matches = self.matching(&lookup, subject, directory)?;
        let is_listed = matches.iter().any(|found| found.policy.starts_allow_list());
        matches.retain(|found| governs(found.policy));
        Ok(match winning_prohibition(&matches, action) {
            Some(found) => Authorization::Prohibited(found.policy),
            None if has_allow_list && !is_listed => Authorization::NotListed,
            None => Authorization::Allowed,
        })
    }
}

/// Returns the most specific prohibition, unless a more specific policy turns the action on.
///
/// If the subject lacks a user, realm or client, a prohibition wins only if it would for all of them.
pub(super) fn winning_prohibition<'s>(matches: &[Match<'s>], action: &str) -> Option<Match<'s>> {
    let prohibitions =
        matches.iter().filter(|found| found.policy.prohibits(action) && !found.is_conditional());
    let strongest = prohibitions.rev().max_by_key(|found| found.rank())?;
    let overrides = |found: &Match<'_>| {
        !found.policy.prohibits(action) && found.policy.supplies(action) && found.rank() > strongest.rank()
    };
    (!matches.iter().any(overrides)).then_some(*strongest)
}

impl Policy {
    /// An empty realm column counts, because it is how a migration shuts out everyone.
    fn governs_users(&self) -> bool {
        self.realm.specificity(ADMIN_REALM) != Some(Specificity::Exact)
            || self.realm.names().any(|name| name != ADMIN_REALM)
    }

    /// With a priority, `authorize` only makes an exception to prohibitions.
    pub(crate) fn starts_allow_list(&self) -> bool {
        self.priority.is_none() && self.sets_action(AUTHORIZE.name).unwrap_or(true)
    }

    /// Returns true if the policy names the action, or has a `*` that includes it.
    pub(super) fn supplies(&self, action: &str) -> bool {
        self.items.as_ref().is_ok_and(|items| {
            items.get(action).is_some()
                || items.has_wildcard() && self.scope.is_some_and(|scope| is_in_wildcard(scope, action))
        })
    }
}

impl Match<'_> {
    /// Returns, for user, realm and client, the specificity of the match and whether the policy accepts any value.
    fn columns(&self) -> [(Option<Specificity>, bool); 3] {
        let Policy { user, realm, client, .. } = self.policy;
        [
            (self.user, user.as_ref().is_ok_and(|users| users.coverage() == UserCoverage::AllUsers)),
            (self.realm, realm.accepts_any()),
            (self.client, client.as_ref().is_ok_and(ClientCondition::accepts_any)),
        ]
    }

    /// Returns true if the match depends on a column that was not compared.
    pub(super) fn is_conditional(&self) -> bool {
        self.columns().contains(&(None, false))
    }

    /// Returns the precedence, assuming that the columns that were not compared match.
    fn rank(&self) -> [Specificity; 3] {
        self.columns().map(|(compared, accepts_any)| {
            compared.unwrap_or(if accepts_any { Specificity::Wildcard } else { Specificity::Exact })
        })
    }
}
