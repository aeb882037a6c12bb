//! `admin/testresolver`: tests the connection to a resolver.

use tessera_texts::text;

use super::required;
use crate::context::{Context, Request};
use crate::decision::facts::{Question, ResolverTest};
use crate::decision::{Refusal, Stop};
use crate::policy::catalogue::access::SystemRight;
use crate::record::{IndexKey, ResolverKind};
use crate::resolver::failure::ResolverFailure;
use crate::resolver::resolver_name::is_local_admin_resolver;
use crate::user::ResolverName;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TestResolver {
    pub name: Option<String>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TestResolverReply {
    /// The type of the resolver, which determines the form of the reply.
    pub kind: ResolverKind,
    pub outcome: Result<ResolverTest, ResolverFailure>,
}

impl Request for TestResolver {
    type Reply = TestResolverReply;
    const REQUIRED_RIGHT: Option<SystemRight> = Some(SystemRight::Read);
    const NEEDS_LONG_TIMEOUT: bool = true;

    fn decide(&self, cx: &mut Context<'_>) -> Result<TestResolverReply, Stop> {
        let name = required(self.name.as_deref(), "name")?;
        cx.audit.info = name.into();
        let configuration = cx.view.configuration();
        let Some(definition) = configuration.resolvers.get(&ResolverName::from(name)) else {
            return Err(Refusal::NotFound(text!(error_resolver_name_not_found, name)).about("name").into());
        };
        let spec = crate::resolver::resolver_name::spec(definition.kind, name);
        let kind = definition.kind;
        if is_local_admin_resolver(&spec) {
            let admins = cx.view.index(&IndexKey::Admins).len();
            cx.audit.success = true;
            let rows = ResolverTest::RowCount(admins.try_into().unwrap_or(u64::MAX));
            return Ok(TestResolverReply { kind, outcome: Ok(rows) });
        }
        let Some(resolver) = configuration.sources.get(&spec).cloned() else {
            return Err(Refusal::NotFound(text!(error_resolver_name_not_found, name)).into());
        };
        let outcome = cx.ask(Question::TestResolver { resolver })?.resolver_test()?;
        cx.audit.success = outcome.is_ok();
        if let Err(problem) = &outcome {
            cx.note(&problem.message);
        }
        Ok(TestResolverReply { kind, outcome })
    }
}
