//! An overview of resolvers and realms, with a health check of each resolver.

use std::collections::BTreeMap;

use super::realm::{GetRealms, RealmView};
use super::resolver::ResolverView;
use super::resolver_users::ListResolvers;
use crate::context::{Context, Request};
use crate::decision::Stop;
use crate::facts::Question;
use crate::policy::catalogue::access::SystemRight;
use crate::resolver_name::is_local_admins;
use crate::user::{RealmName, ResolverSpec};

/// A nonexistent login. Looking it up tests a resolver just as well as a real one.
const NOBODY: &str = "is-anybody-there";

/// Lists the resolvers and realms, and probes the resolvers.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Overview {
    /// Probes only this resolver, or all of them if `None`.
    pub asked: Option<String>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Everything {
    /// Resolvers with the realms they are in.
    pub resolvers: Vec<(ResolverView, Vec<RealmName>)>,
    pub realms: Vec<RealmView>,
    /// The error from each unavailable resolver.
    pub silent: BTreeMap<ResolverSpec, String>,
}

impl Request for Overview {
    type Reply = Everything;
    const RIGHT: Option<SystemRight> = Some(SystemRight::Read);
    const LISTS: bool = true;

    fn decide(&self, cx: &mut Context<'_>) -> Result<Everything, Stop> {
        let resolvers = ListResolvers.decide(cx)?;
        let realms = GetRealms::default().decide(cx)?;
        let configuration = cx.view.configuration();
        let is_asked = |name: &str| self.asked.as_deref().is_none_or(|asked| asked == name);
        let questions: Vec<(ResolverSpec, Question)> = resolvers
            .iter()
            .filter(|(view, _)| is_asked(&view.name) && !is_local_admins(&view.spec))
            .filter_map(|(view, _)| {
                let mut resolver = configuration.sources.get(&view.spec).cloned()?;
                resolver.max_age = resolver.max_age.map(|_| 0);
                Some((view.spec.clone(), Question::UserByLogin { resolver, login: NOBODY.to_owned() }))
            })
            .collect();
        cx.ask_together(questions.iter().map(|(_, question)| question.clone()).collect())?;
        let mut silent = BTreeMap::new();
        for (spec, question) in questions {
            if let Some(failure) = cx.ask(question)?.resolver_failure() {
                silent.insert(spec, failure.message);
            }
        }
        Ok(Everything { resolvers, realms, silent })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::decide::sample::add_admins;
    use crate::test_state::TestState;

    #[test]
    fn stores_that_do_not_answer_are_told_with_the_reason() {
        let mut state = TestState::with_users();
        add_admins(&mut state);
        state.unavailable.insert(TestState::spec("guests"));
        let all = state.run(&Overview::default()).unwrap();
        let names: Vec<&str> = all.resolvers.iter().map(|(view, _)| view.name.as_str()).collect();
        assert_eq!(names, ["LinOTP_local_admins", "guests", "staff"]);
        assert_eq!(all.realms.len(), 3);
        assert_eq!(all.silent.keys().collect::<Vec<_>>(), [&TestState::spec("guests")]);
        assert!(all.silent[&TestState::spec("guests")].contains("does not answer"));
        assert_eq!(state.asked_at_once, 2, "resolvers are probed concurrently");

        let one = state.run(&Overview { asked: Some("staff".to_owned()) }).unwrap();
        assert!(one.silent.is_empty());
    }
}
