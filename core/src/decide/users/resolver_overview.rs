//! An overview of resolvers and realms, with a health check of each resolver.

use super::realm::{GetRealms, RealmView};
use super::resolver::ResolverView;
use super::resolver_users::ListResolvers;
use crate::decide::directory::links::Links;
use crate::decide::prelude::*;
use crate::resolver::failure::ResolverFailure;

/// The login that health checks look up. It need not exist, since any answer shows that the resolver works.
const PROBE_LOGIN: &str = "is-anybody-there";

/// Lists the resolvers and realms, and probes the resolvers.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct GetResolverOverview {
    /// Probes only this resolver, or all of them if `None`.
    pub probe_only: Option<String>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ResolverOverview {
    /// Each resolver and the realms that use it.
    pub resolvers: Vec<(ResolverView, Vec<RealmName>)>,
    pub realms: Vec<RealmView>,
    pub unavailable_resolvers: BTreeMap<ResolverSpec, ResolverFailure>,
}

impl Request for GetResolverOverview {
    type Reply = ResolverOverview;
    const REQUIRED_RIGHT: Option<SystemRight> = Some(SystemRight::Read);
    const NEEDS_READ_BARRIER: bool = true;

    fn decide(&self, cx: &mut Context<'_>) -> Result<ResolverOverview, Stop> {
        let mut resolvers = ListResolvers.decide(cx)?;
        let realms = GetRealms::default().decide(cx)?;
        let configuration = cx.view.configuration();
        let links = Links::load(cx, &configuration.settings);
        for (view, _) in &mut resolvers {
            view.linked = links.replacements_of(&view.spec);
        }
        let should_probe = |name: &str| self.probe_only.as_deref().is_none_or(|requested| requested == name);
        let questions: Vec<(ResolverSpec, Question)> = resolvers
            .iter()
            .filter(|(view, _)| should_probe(&view.name) && !is_local_admin_resolver(&view.spec))
            .filter_map(|(view, _)| {
                let mut resolver = configuration.sources.get(&view.spec).cloned()?;
                resolver.max_age = resolver.max_age.map(|_| 0);
                Some((view.spec.clone(), Question::UserByLogin { resolver, login: PROBE_LOGIN.to_owned() }))
            })
            .collect();
        cx.ask_all(questions.iter().map(|(_, question)| question.clone()).collect())?;
        let mut unavailable = BTreeMap::new();
        for (spec, question) in questions {
            if let Some(failure) = cx.ask(question)?.resolver_failure() {
                unavailable.insert(spec, failure);
            }
        }
        Ok(ResolverOverview { resolvers, realms, unavailable_resolvers: unavailable })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::decide::fixtures::state_with_admins;
    use crate::decide::test_state::TestState;

    #[test]
    fn reports_unavailable_resolvers_with_the_reason() {
        let mut state = state_with_admins();
        state.unavailable_resolvers.insert(TestState::spec("guests"));
        let all = state.run(&GetResolverOverview::default()).unwrap();
        let names: Vec<&str> = all.resolvers.iter().map(|(view, _)| view.name.as_str()).collect();
        assert_eq!(names, ["LinOTP_local_admins", "guests", "staff"]);
        assert_eq!(all.realms.len(), 3);
        assert_eq!(all.unavailable_resolvers.keys().collect::<Vec<_>>(), [&TestState::spec("guests")]);
        assert!(all.unavailable_resolvers[&TestState::spec("guests")].message.contains("does not answer"));
        assert_eq!(state.max_concurrent_questions, 2, "resolvers are probed concurrently");

        let staff_only = state.run(&GetResolverOverview { probe_only: Some("staff".to_owned()) }).unwrap();
        assert!(staff_only.unavailable_resolvers.is_empty());
    }
}
