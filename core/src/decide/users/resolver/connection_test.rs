//! `admin/testresolver`: tests the connection to a resolver, also before it is saved.

use super::parameters::plain_text;
use super::{SetResolver, required};
use crate::decide::prelude::*;
use crate::decision::facts::{LongList, ResolverTest};
use crate::record::ResolverV1;
use crate::resolver::failure::ResolverFailure;
use crate::resolver::resolver_name::{ResolverRef, spec};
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
        let Some(resolver) =
            configuration.resolver_spec(name).and_then(|spec| configuration.sources.get(&spec).cloned())
        else {
            return Err(Refusal::NotFound(text!(error_resolver_name_not_found, name)).about("name").into());
        };
        let kind = resolver.definition.kind;
        if is_local_admin_resolver(&resolver.spec) {
            let admins = cx.view.index(&IndexKey::Admins).len();
            cx.audit.success = true;
            let rows = ResolverTest::RowCount(admins.try_into().unwrap_or(u64::MAX));
            return Ok(TestResolverReply { kind, outcome: Ok(rows) });
        }
        let outcome = cx.ask(Question::TestResolver { resolver })?.resolver_test()?;
        cx.audit.success = outcome.is_ok();
        if let Err(problem) = &outcome {
            cx.note(&problem.message);
        }
        Ok(TestResolverReply { kind, outcome })
    }
}

/// The resolver name used for drafts. It is too short to be a valid name, so a draft can never collide with a stored
/// resolver.
const DRAFT_RESOLVER_NAME: &str = "new";
const SAMPLE_SIZE: usize = 5;
const SERVER_PARAMETERS: [&str; 4] = ["LDAPURI", "Server", "Database", "Connect"];

/// Lists the users of an unsaved resolver. Takes the parameters of `system/setResolver`, but the name is optional.
///
/// A stored password is reused only if it would be sent to the same server, just as when saving a resolver.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TestResolverDraft(pub SetResolver);

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct UserSample {
    pub first: Vec<Arc<UserEntry>>,
    pub users: u64,
    /// A warning about the user records that the resolver returned, or empty if there is none.
    pub problem: String,
}

impl Request for TestResolverDraft {
    type Reply = Result<UserSample, ResolverFailure>;
    /// Requires write access, because a draft can make the nodes connect to any host.
    const REQUIRED_RIGHT: Option<SystemRight> = Some(SystemRight::Write);
    const NEEDS_LONG_TIMEOUT: bool = true;

    fn decide(&self, cx: &mut Context<'_>) -> Result<Self::Reply, Stop> {
        let (resolver, result) = match connect(cx, &self.0)? {
            (resolver, Ok(result)) => (resolver, result),
            (_, Err(problem)) => return Ok(Err(problem)),
        };
        let sample = sample_users(cx, resolver, result)?;
        cx.note(&format!("{} users", sample.users));
        cx.audit.success = true;
        Ok(Ok(sample))
    }
}

/// Like [`TestResolverDraft`], but runs only the test of `admin/testresolver`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TestDraftConnection(pub SetResolver);

impl Request for TestDraftConnection {
    type Reply = TestResolverReply;
    const REQUIRED_RIGHT: Option<SystemRight> = TestResolverDraft::REQUIRED_RIGHT;
    const NEEDS_LONG_TIMEOUT: bool = true;

    fn decide(&self, cx: &mut Context<'_>) -> Result<TestResolverReply, Stop> {
        let (resolver, mut outcome) = connect(cx, &self.0)?;
        if let (Err(failure), Some(name)) = (&mut outcome, &self.0.name) {
            let placeholder = format!("resolver {DRAFT_RESOLVER_NAME} ");
            failure.message = failure.message.replacen(&placeholder, &format!("resolver {name} "), 1);
        }
        cx.audit.success = outcome.is_ok();
        Ok(TestResolverReply { kind: resolver.definition.kind, outcome })
    }
}

pub(crate) fn draft_resolver(cx: &mut Context<'_>, draft: &SetResolver) -> Result<ResolverRef, Stop> {
    let (kind, name) = (draft.parse_kind()?, ResolverName::from(DRAFT_RESOLVER_NAME));
    let previous = draft.previous_definition(cx, &name, kind)?;
    let definition = draft.definition(cx, &name, kind, None, previous.as_ref())?;
    Ok(ResolverRef::new(spec(kind, DRAFT_RESOLVER_NAME), definition))
}

fn connect(
    cx: &mut Context<'_>,
    draft: &SetResolver,
) -> Result<(ResolverRef, Result<ResolverTest, ResolverFailure>), Stop> {
    cx.audit.info = "not stored".into();
    let resolver = draft_resolver(cx, draft)?;
    let result = cx.ask(Question::TestResolver { resolver: resolver.clone() })?.resolver_test()?;
    if let Err(problem) = &result {
        probe_shared_servers(cx, &resolver)?;
        cx.note(&problem.message);
    }
    Ok((resolver, result))
}

fn sample_users(
    cx: &mut Context<'_>,
    resolver: ResolverRef,
    result: ResolverTest,
) -> Result<UserSample, Stop> {
    let (user_count, problem) = match result {
        ResolverTest::RowCount(rows) => (rows, String::new()),
        ResolverTest::RowsWithWarning { rows, problem, .. } => (rows, problem),
        ResolverTest::Users { uids, problem, .. } => (to_u64(uids.len()), problem),
    };
    cx.acquire_permit(LongList::Users, None)?;
    Ok(match cx.ask(Question::SearchUsers { resolver, terms: Vec::new() })?.users()? {
        Availability::Available(users) => {
            let people = users.iter().filter(|user| user.account.is_listed());
            let first = people.clone().take(SAMPLE_SIZE).cloned().collect();
            UserSample { first, users: to_u64(people.count()), problem }
        }
        Availability::Unavailable(outage) => {
            UserSample { first: Vec::new(), users: user_count, problem: outage.0 }
        }
    })
}

/// Probes the saved resolvers that use the same server as a draft resolver whose test failed.
///
/// Nodes back off from a server after a failure, but the cause may be the draft's settings rather than the server. A
/// successful probe ends the backoff, so that the test does not disrupt logins.
fn probe_shared_servers(cx: &mut Context<'_>, draft: &ResolverRef) -> Result<(), Stop> {
    let configuration = cx.view.configuration();
    let draft_servers = servers(&draft.definition);
    let others = configuration.sources.values().filter(|other| {
        other.definition.kind == draft.definition.kind
            && !draft_servers.is_disjoint(&servers(&other.definition))
    });
    let questions = others.map(|other| Question::TestResolver { resolver: other.clone() }).collect();
    cx.ask_all(questions)
}

fn servers(definition: &ResolverV1) -> BTreeSet<&str> {
    let all = SERVER_PARAMETERS.iter().flat_map(|name| plain_text(definition, name).split(','));
    all.map(str::trim).filter(|server| !server.is_empty()).collect()
}

fn to_u64(count: usize) -> u64 {
    u64::try_from(count).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;
    use crate::decide::test_state::TestState;
    use crate::decide::users::resolver::GetResolvers;
    use crate::decide::users::resolver::tests::ldap_resolver_request;
    use crate::decision::Refusal;

    fn passwd_draft(name: &str) -> SetResolver {
        SetResolver {
            kind: Some("passwdresolver".to_owned()),
            parameters: BTreeMap::from([("fileName".to_owned(), name.to_owned())]),
            ..SetResolver::default()
        }
    }

    fn ldap_draft(name: &str, previous: &str, uri: &str, password: &str) -> SetResolver {
        ldap_resolver_request(name, previous, &[("LDAPURI", Some(uri)), ("BINDPW", Some(password))])
    }

    #[test]
    fn previews_users_without_storing_the_resolver() {
        let mut state = TestState::with_users();
        for number in 0..7 {
            state.add_user(DRAFT_RESOLVER_NAME, &format!("user{number}"), &format!("n{number}"));
        }
        let before = state.run(&GetResolvers).unwrap();
        let sample = state.run(&TestResolverDraft(passwd_draft("/f"))).unwrap().unwrap();
        let logins: Vec<&str> = sample.first.iter().map(|user| user.login.as_str()).collect();
        assert_eq!(logins, ["user0", "user1", "user2", "user3", "user4"]);
        assert_eq!((sample.users, sample.problem.as_str()), (7, ""));
        assert_eq!(state.run(&GetResolvers).unwrap(), before);
    }

    #[test]
    fn unavailable_resolver_is_reported_as_a_test_failure() {
        let mut state = TestState::with_users();
        state.unavailable_resolvers.insert(TestState::spec(DRAFT_RESOLVER_NAME));
        let problem = state.run(&TestResolverDraft(passwd_draft("/f"))).unwrap().unwrap_err();
        assert!(problem.message.contains("does not answer"), "{problem}");
        assert!(!state.last_audit().success);
        assert_eq!(
            state.run(&TestResolverDraft(passwd_draft(""))),
            Err(Refusal::MissingParameter("fileName"))
        );
    }

    #[test]
    fn a_stored_password_is_not_sent_to_another_server() {
        let mut state = TestState::with_users();
        state.run(&ldap_draft("corp", "", "ldap://a", "geheim")).unwrap();
        assert!(state.run(&TestResolverDraft(ldap_draft("corp", "corp", "ldap://a", ""))).unwrap().is_ok());
        let elsewhere = TestResolverDraft(ldap_draft("corp", "corp", "ldap://evil", ""));
        assert_eq!(state.run(&elsewhere), Err(Refusal::MissingParameter("BINDPW")));
    }

    #[test]
    fn a_scim_resolver_can_be_tested_and_saved() {
        let mut state = TestState::with_users();
        let parameters = [("URL", "https://id.example"), ("SECRET", "x")]
            .map(|(key, value)| (key.to_owned(), value.to_owned()))
            .into();
        let request = SetResolver {
            name: Some("people".to_owned()),
            kind: Some("scimresolver".to_owned()),
            parameters,
            ..SetResolver::default()
        };
        assert!(state.run(&TestResolverDraft(request.clone())).is_ok());
        assert_eq!(state.run(&request), Ok(()));
    }

    /// A failed draft test makes the node back off from the server. Without the probe, a wrong certificate in an
    /// unsaved resolver definition would therefore block a production resolver on that server.
    #[test]
    fn failed_draft_test_probes_resolvers_on_the_same_server() {
        let mut state = TestState::with_users();
        state.run(&ldap_draft("corp", "", "ldap://a, ldap://b", "geheim")).unwrap();
        state.run(&ldap_draft("other", "", "ldap://c", "geheim")).unwrap();
        state.unavailable_resolvers.insert(spec(ResolverKind::Ldap, DRAFT_RESOLVER_NAME));
        let mut probed = |uri: &str| {
            state.questions.clear();
            assert!(state.run(&TestResolverDraft(ldap_draft("", "", uri, "x"))).unwrap().is_err());
            let name = |question: &Question| {
                let Question::TestResolver { resolver } = question else { return None };
                Some(resolver.spec.resolver().to_string())
            };
            state.questions.iter().filter_map(name).collect::<Vec<_>>()
        };
        assert_eq!(probed("ldap://b"), [DRAFT_RESOLVER_NAME, "corp"]);
        assert_eq!(probed("ldap://d"), [DRAFT_RESOLVER_NAME]);
    }
}
