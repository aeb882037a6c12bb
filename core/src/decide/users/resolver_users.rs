//! Lists a resolver's users regardless of realm, and lists resolvers with their realms.

use super::resolver::{GetResolvers, ResolverView};
use super::userlist::ListedUser;
use crate::decide::directory::user::{UserParams, UserResolution, user_by_id};
use crate::decide::directory::user_listing::list_users;
use crate::decide::prelude::*;
use crate::decide::rights::require_user;
use crate::decision::availability::unavailable_resolver;
use crate::decision::facts::SearchTerm;
use crate::policy::catalogue::admin;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ResolverUsers {
    pub resolver: String,
    /// Search fields with their patterns; all must match.
    pub terms: Vec<SearchTerm>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ResolverUser {
    pub resolver: String,
    pub user_id: String,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ListResolvers;

/// Returns a resolver's spec after checking that the caller may list its users.
fn authorized_spec(cx: &mut Context<'_>, resolver: &str) -> Result<ResolverSpec, Stop> {
    cx.audit.info = resolver.into();
    let params = UserParams { res_conf: Some(resolver.to_owned()), ..UserParams::default() };
    require_user(cx, &admin::USERLIST, &params, &UserResolution::NoUser)?;
    let spec = cx.view.configuration().resolver_spec(resolver);
    Ok(spec.ok_or_else(|| Refusal::UnknownResolver(resolver.to_owned()))?)
}

impl Request for ResolverUsers {
    /// In the order returned by the resolver.
    type Reply = Vec<ListedUser>;

    fn decide(&self, cx: &mut Context<'_>) -> Result<Vec<ListedUser>, Stop> {
        let spec = authorized_spec(cx, &self.resolver)?;
        let found = list_users(cx, &spec, &self.terms)?;
        let Availability::Available(found) = found else {
            return Err(unavailable_resolver(&self.resolver).into());
        };
        cx.audit.success = true;
        Ok(found.into_iter().map(|entry| ListedUser { resolver: spec.clone(), entry }).collect())
    }
}

impl Request for ResolverUser {
    type Reply = ListedUser;

    fn decide(&self, cx: &mut Context<'_>) -> Result<ListedUser, Stop> {
        let spec = authorized_spec(cx, &self.resolver)?;
        let owner = Owner { resolver: spec.clone(), user_id: UserId::from(self.user_id.as_str()) };
        let found = user_by_id(cx, &owner)?.answered_by(&self.resolver)?;
        let entry = found.ok_or_else(|| Refusal::UnknownUser(self.user_id.clone()))?;
        cx.audit.success = true;
        cx.audit.user = entry.login.as_str().into();
        Ok(ListedUser { resolver: spec, entry })
    }
}

impl Request for ListResolvers {
    type Reply = Vec<(ResolverView, Vec<RealmName>)>;
    const REQUIRED_RIGHT: Option<SystemRight> = Some(SystemRight::Read);
    const NEEDS_READ_BARRIER: bool = true;

    fn decide(&self, cx: &mut Context<'_>) -> Result<Self::Reply, Stop> {
        let resolvers = GetResolvers.decide(cx)?;
        let configuration = cx.view.configuration();
        let with_realms = |view: ResolverView| {
            let realms = configuration.realms_with(&view.spec).cloned().collect();
            (view, realms)
        };
        Ok(resolvers.into_iter().map(with_realms).collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::decide::fixtures::{add_policy, root_admin};
    use crate::decide::test_state::TestState;

    fn users(state: &mut TestState, resolver: &str) -> Result<Vec<String>, Refusal> {
        let found = state.run(&ResolverUsers { resolver: resolver.to_owned(), terms: Vec::new() })?;
        Ok(found.iter().map(|user| user.entry.login.clone()).collect())
    }

    #[test]
    fn users_are_listed_and_found_by_id() {
        let mut state = TestState::with_users();
        assert_eq!(users(&mut state, "staff").unwrap(), ["alice", "bob"]);
        assert!(matches!(users(&mut state, "none"), Err(Refusal::UnknownResolver(_))));
        let mut find = |user_id: &str| {
            state.run(&ResolverUser { resolver: "staff".to_owned(), user_id: user_id.to_owned() })
        };
        assert_eq!(find("u2").unwrap().entry.login, "bob");
        assert_eq!(find("u3"), Err(Refusal::UnknownUser("u3".to_owned())));
    }

    #[test]
    fn requires_permission_in_a_realm_of_the_resolver() {
        let mut state = TestState::with_users();
        state.caller.administrator = Some(root_admin());
        add_policy(&mut state, "p", "admin", "userlist", "lab");
        assert_eq!(users(&mut state, "guests").unwrap(), ["carol"]);
        assert!(matches!(users(&mut state, "staff"), Err(Refusal::NotAllowed(_))));
        assert!(matches!(users(&mut state, "none"), Err(Refusal::NotAllowed(_))));
    }

    #[test]
    fn resolvers_are_listed_with_their_realms() {
        let mut state = TestState::with_users();
        let listed = state.run(&ListResolvers).unwrap();
        let names: Vec<(&str, Vec<&str>)> = listed
            .iter()
            .map(|(view, realms)| (&*view.name, realms.iter().map(RealmName::as_str).collect()))
            .collect();
        assert_eq!(names, [("guests", vec!["lab"]), ("staff", vec!["corp"])]);
    }
}
