//! Compares dry runs with real logins, which try every combination of a user's secrets.

use proptest::prelude::*;
use proptest::sample::select;

use super::overview::{Narrowing, narrowing_policies};
use super::*;
use crate::audit::search::Filter;
use crate::audit::source::SourceNote;
use crate::configuration::application::hash_key;
use crate::context::Request;
use crate::decide::diagnosis::{Diagnose, DiagnosisReason};
use crate::decide::fixtures::{add_policy, as_root, draft_policy};
use crate::decide::login::radius::RadiusLogin;
use crate::decide::login::validate::Check;
use crate::decide::system::applications::SetApplication;
use crate::decide::system::policy::{PreviewPolicy, SetPolicy};
use crate::decide::test_state::TestState;
use crate::decide::tokens::losttoken::LostToken;
use crate::decision::facts::{Caller, RemoteReply};
use crate::record::{ApplicationKind, ApplicationV1, GroupV1, Key, Record};
use crate::time::UnixMillis;
use crate::token::init::Init;

const NOW: UnixMillis = UnixMillis::from_seconds(1_800_000_000);
const SECRET: &str = "a-secret-of-at-least-32-characters";
const USERS: [&str; 3] = ["alice", "bob", "nobody"];
/// The addresses of the RADIUS application, the API application and another client.
const ADDRESSES: [&str; 3] = ["192.0.2.1", "192.0.2.2", "192.0.2.3"];
/// Owner, type, the repeated byte of the seed, and the current code according to Python's `hmac`.
const TOKENS: [(&str, &str, &str, &str); 3] =
    [("alice", "hmac", "01", "105188"), ("alice", "totp", "02", "343710"), ("", "hmac", "03", "778457")];
const ACTIONS: &[(&str, &str)] = &[
    ("authentication", "otppin=1"),
    ("authentication", "otppin=2"),
    ("authentication", "otppin=3"),
    ("authentication", "passthru"),
    ("authentication", "passOnNoToken"),
    ("authentication", "forward_server=https://old.example/validate/check"),
    ("authentication", "forward_server=https://old.example/validate/check, forward_on_no_token"),
    ("authorization", "authorize"),
    ("authorization", "authorize=false"),
    ("authorization", "tokentype=totp"),
    ("authorization", "serial=T01"),
    ("authorization", "setrealm=lab"),
    ("enrollment", "autoassignment"),
    ("enrollment", "autoassignment_without_password"),
];

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Access {
    Factors(u8),
    Forwarded,
    Rejected,
    Unknown,
}

impl From<&Outcome> for Access {
    fn from(outcome: &Outcome) -> Self {
        match outcome {
            Outcome::Accepted(acceptance) => Self::Factors(acceptance.factors),
            Outcome::Forwarded => Self::Forwarded,
            Outcome::Rejected(_) => Self::Rejected,
            Outcome::Unknown(_) => Self::Unknown,
        }
    }
}

/// Alice is in the group `vpn` and has two tokens; bob is in `ops` and has none. Each token has a PIN and a switch.
fn site(tokens: [(bool, bool); 3]) -> TestState {
    let mut state = as_root();
    state.now = NOW;
    for (user, group) in state.directory.iter_mut().zip(["vpn", "ops"]) {
        user.set_groups(&[group]);
    }
    for ((owner, kind, byte, _), (has_pin, is_enabled)) in TOKENS.into_iter().zip(tokens) {
        let mut init = Init {
            token_type: Some(kind.to_owned()),
            serial: Some(format!("T{byte}")),
            pin: has_pin.then(|| "my-pin".into()),
            enable: Some(is_enabled),
            user: UserParams { realm: Some("corp".to_owned()), ..UserParams::login(owner) },
            ..Init::default()
        };
        init.seed.provided = Some(byte.repeat(20).as_str().into());
        state.run(&init).unwrap();
    }
    for ((name, kind), address) in
        [("vpn", ApplicationKind::Radius), ("web", ApplicationKind::Api)].into_iter().zip(ADDRESSES)
    {
        let (name, address, secret) = (name.to_owned(), Some(vec![address.to_owned()]), Some(SECRET.into()));
        state
            .run(&SetApplication { name, kind: Some(kind), address, secret, ..SetApplication::default() })
            .unwrap();
    }
    state
}

fn application(state: &TestState, name: &str) -> ApplicationV1 {
    ApplicationV1::clone(&Configuration::load(state).applications[&ApplicationName::from(name)].record)
}

fn edit(state: &mut TestState, name: &str, change: impl FnOnce(&mut ApplicationV1)) {
    let mut record = application(state, name);
    change(&mut record);
    state.put(Key::Application(name.into()), Record::Application(Arc::new(record)));
}

fn group(name: &str) -> GroupV1 {
    GroupV1 { resolver: "staff".into(), id: name.into(), name: name.into() }
}

/// Returns the fewest secrets that get a user in. Nothing is committed, and upstream servers accept everyone.
fn real_access(state: &mut TestState, user: &str, address: &str, sends_key: bool) -> Access {
    let application_key = sends_key.then(|| hash_key(SECRET));
    let caller = Caller { client: address.to_owned(), application_key, ..Caller::default() };
    let administrator = std::mem::replace(&mut state.caller, caller);
    let name =
        ["vpn", "web"].into_iter().zip(ADDRESSES).find(|(_, own)| *own == address).map(|(name, _)| name);
    let is_delegated =
        name.is_some_and(|name| application(state, name).first_factor == FirstFactor::Application);
    let accepts = |state: &mut TestState, pass: &str| {
        let reply = if name == Some("vpn") {
            let (radius_client, user) = ("vpn".to_owned(), user.to_owned());
            state
                .decide(&RadiusLogin {
                    radius_client,
                    user,
                    password: Some(pass.into()),
                    ..RadiusLogin::default()
                })
                .reply
        } else {
            state
                .decide(&Check { user: UserParams::login(user), pass: Some(pass.into()), ..Check::default() })
                .reply
        };
        reply.is_ok_and(|verdict| verdict.accepted())
    };
    let mut best = Access::Rejected;
    for first in ["", "my-pin", &format!("{user}-password")] {
        for code in TOKENS.map(|token| token.3).into_iter().chain([""]) {
            let pass = format!("{first}{code}");
            state.questions.clear();
            if accepts(state, &pass) {
                best = best.min(Access::Factors(
                    u8::from(is_delegated || !first.is_empty()) + u8::from(!code.is_empty()),
                ));
            } else if let Some(question @ Question::ForwardLogin { .. }) = state.questions.pop() {
                state.answers.push((question, Answer::Remote(RemoteReply::Accepted)));
                best = best.min(if accepts(state, &pass) { Access::Forwarded } else { Access::Rejected });
                state.answers.clear();
            }
        }
    }
    state.caller = administrator;
    best
}

struct UnderDraft(DryRun, Arc<Configuration>);

impl Request for UnderDraft {
    type Reply = Report;

    fn decide(&self, cx: &mut Context<'_>) -> Result<Report, Stop> {
        self.0.run_with(cx, &self.1, cx.facts.answers)
    }
}

#[derive(Clone, Debug)]
struct Rules {
    enabled: bool,
    group: Option<&'static str>,
    first_factor: FirstFactor,
    method: Option<TokenType>,
    grace_until: Option<UnixMillis>,
}

impl Rules {
    fn save(&self, state: &mut TestState, name: &str) {
        edit(state, name, |record| {
            (record.enabled, record.first_factor, record.grace_until) =
                (self.enabled, self.first_factor, self.grace_until);
            record.groups = self.group.map(group).into_iter().collect();
            record.methods = self.method.map(|method| vec![method]);
        });
    }
}

prop_compose! {
    fn rules()(
        enabled in prop::bool::weighted(0.9),
        group in select(vec![None, None, Some("vpn"), Some("ops")]),
        first_factor in select(FirstFactor::ALL.to_vec()),
        method in select(vec![None, None, Some(TokenType::Totp), Some(TokenType::Push)]),
        grace_until in select(vec![None, Some(NOW), Some(NOW.plus_seconds(60))]),
    ) -> Rules {
        Rules { enabled, group, first_factor, method, grace_until }
    }
}

prop_compose! {
    fn policy()(
        name in 0..6,
        (scope, action) in select(ACTIONS),
        user in select(vec!["*", "*", "bob", "#groups == vpn"]),
        client in select(vec!["*", "*", ADDRESSES[0], ADDRESSES[2]]),
    ) -> SetPolicy {
        let (name, client) = (Some(format!("p{name}")), Some(client.to_owned()));
        SetPolicy { name, client, ..draft_policy(scope, action, user, "corp") }
    }
}

#[derive(Clone, Debug)]
struct World {
    tokens: [(bool, bool); 3],
    applications: [Rules; 2],
    policies: Vec<SetPolicy>,
    settings: [bool; 3],
}

impl World {
    fn build(&self) -> TestState {
        let mut state = site(self.tokens);
        for (rules, name) in self.applications.iter().zip(["vpn", "web"]) {
            rules.save(&mut state, name);
        }
        for policy in &self.policies {
            state.run(policy).unwrap();
        }
        for (key, is_on) in ["PassOnUserNoToken", "PassOnUserNotFound"].into_iter().zip(self.settings) {
            state.set(key, if is_on { "True" } else { "False" });
        }
        if self.settings[2] {
            state.reject_unknown_callers();
        }
        state
    }
}

prop_compose! {
    fn world()(
        tokens in prop::array::uniform3((any::<bool>(), prop::bool::weighted(0.7))),
        applications in [rules(), rules()],
        policies in prop::collection::vec(policy(), 0..5),
        settings in prop::array::uniform3(prop::bool::weighted(0.1)),
    ) -> World {
        World { tokens, applications, policies, settings }
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 32, max_shrink_iters: 64, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn a_policy_preview_equals_the_login_after_saving(world in world(), draft in policy()) {
        let (mut before, mut after) = (world.build(), world.build());
        after.run(&draft).unwrap();
        for (user, address) in USERS.into_iter().flat_map(|user| ADDRESSES.map(|address| (user, address))) {
            let client = RequestClient::parse(address).unwrap();
            let request = PreviewPolicy { policy: draft.clone(), is_new: false, user: user.to_owned(), client };
            let outcome = before.run(&request).unwrap().logins.remove(0).after;
            let real = real_access(&mut after, user, address, false);
            prop_assert_eq!(Access::from(&outcome), real, "{} from {}: {:?}", user, address, outcome);
        }
    }

    #[test]
    fn an_application_draft_is_predicted_and_changes_no_other_login(
        world in world(), draft in rules(), edited in 0..2_usize, user in select(&USERS[..2]),
    ) {
        let (mut before, mut after, name) = (world.build(), world.build(), ["vpn", "web"][edited]);
        draft.save(&mut after, name);
        let login = DryRun { user: UserParams::login(user), client: ApplicationName::from(name).into(), method: None };
        let outcome = before.run(&UnderDraft(login, Arc::new(Configuration::load(&after)))).unwrap().outcome;
        for (index, address) in ADDRESSES.into_iter().enumerate() {
            let access = |state: &mut TestState| real_access(state, user, address, index == 1);
            let expected = if index == edited { Access::from(&outcome) } else { access(&mut before) };
            prop_assert_eq!(access(&mut after), expected, "from {}", address);
        }
    }
}

#[test]
fn each_action_alone_is_predicted() {
    for (scope, action) in ACTIONS {
        let mut state = site([(true, true); 3]);
        add_policy(&mut state, "p", scope, action, "corp");
        for user in ["alice", "bob"] {
            let login = DryRun { user: UserParams::login(user), ..DryRun::default() };
            let report = state.run(&UnderDraft(login, Arc::new(Configuration::load(&state)))).unwrap();
            let real = real_access(&mut state, user, ADDRESSES[2], false);
            assert_eq!(Access::from(&report.outcome), real, "{action} for {user}");
        }
    }
}

fn outcomes(state: &mut TestState, user: &str) -> Vec<Outcome> {
    let found = state.run(&Diagnose { user: UserParams::login(user), ..Diagnose::default() }).unwrap();
    found.applications.into_iter().map(|(_, outcome)| outcome).collect()
}

#[test]
fn a_dry_run_only_looks_up_the_user() {
    for (scope, action, expected) in [
        ("authentication", "passthru", Access::Factors(1)),
        ("authentication", "forward_server=https://old.example/, forward_learn", Access::Forwarded),
        ("enrollment", "autoassignment", Access::Factors(2)),
        ("enrollment", "autoassignment_without_password", Access::Factors(1)),
        ("enrollment", "autoenrollment=totp", Access::Factors(1)),
    ] {
        let mut state = site([(true, true); 3]);
        add_policy(&mut state, "p", scope, action, "corp");
        state.questions.clear();
        let login = DryRun { user: UserParams::login("bob"), ..DryRun::default() };
        let decision = state.decide(&UnderDraft(login, Arc::new(Configuration::load(&state))));
        assert!(decision.txn.writes.is_empty() && decision.effects.is_empty(), "{action}");
        assert_eq!(Access::from(&decision.reply.unwrap().outcome), expected, "{action}");
        assert!(
            state
                .questions
                .iter()
                .all(|asked| matches!(asked, Question::UserByLogin { .. } | Question::UserById { .. }))
        );
    }
}

#[test]
fn the_overview_covers_only_the_callers_realms() {
    let mut state = site([(true, true); 3]).without_callers();
    state.add_realm("partners", &["staff"]);
    edit(&mut state, "web", |record| record.realm = "partners".into());
    let methods = vec![TokenType::Hmac, TokenType::Totp];
    let vpn = Outcome::Accepted(Acceptance {
        first_factor: Some(FirstFactor::Password),
        methods,
        factors: 2,
        rule: None,
    });
    let web = Outcome::Rejected(Rejection::Reason(FailureReason::UserHasNoToken));
    assert_eq!(outcomes(&mut state, "alice"), [vpn.clone(), web]);
    add_policy(&mut state, "desk", "admin", "show", "corp");
    assert_eq!(outcomes(&mut state, "alice"), [vpn]);
    assert!(matches!(state.run(&why("web")), Err(Refusal::NotAllowed(_))));
}

#[test]
fn applications_are_listed_although_setrealm_leads_to_a_realm_without_the_user() {
    let mut state = site([(true, true); 3]).without_callers();
    add_policy(&mut state, "p", "authorization", "setrealm=lab", "corp");
    let found = state.run(&Diagnose { user: UserParams::login("alice"), ..Diagnose::default() }).unwrap();
    assert_eq!((found.reason, found.applications.len()), (DiagnosisReason::UnknownUser, 2));
}

fn why(application: &str) -> Diagnose {
    Diagnose { user: UserParams::login("alice"), client: None, application: Some(application.into()) }
}

#[test]
fn why_follows_the_application() {
    let mut state = site([(true, true); 3]);
    edit(&mut state, "vpn", |record| record.groups = vec![group("ops")]);
    edit(&mut state, "web", |record| record.methods = Some(vec![TokenType::Totp]));
    assert_eq!(
        state.run(&why("vpn")).unwrap().outcome,
        Outcome::Rejected(Rejection::Reason(FailureReason::NotInGroup))
    );
    let tokens = state.run(&why("web")).unwrap().tokens;
    assert_eq!(
        [tokens[0].reason, tokens[1].reason],
        [DiagnosisReason::TokenForbidden, DiagnosisReason::Ready]
    );
    assert!(matches!(state.run(&why("mail")), Err(Refusal::NotFound(_))));
    state.unavailable_resolvers.insert(TestState::spec("staff"));
    assert_eq!(Access::from(&state.run(&why("web")).unwrap().applications[0].1), Access::Unknown);
}

#[test]
fn an_allow_list_for_one_address_narrows_the_other_applications() {
    let mut state = site([(true, true); 3]).without_callers();
    edit(&mut state, "web", |record| record.connection.networks.clear());
    for (action, narrowing, access) in [
        ("authorize", vec![Narrowing::Users], Access::Rejected),
        ("authorize=false", vec![], Access::Factors(2)),
    ] {
        let client = Some(ADDRESSES[2].to_owned());
        state.run(&SetPolicy { client, ..draft_policy("authorization", action, "*", "corp") }).unwrap();
        let configuration = Configuration::load(&state);
        let found =
            narrowing_policies(&configuration, &configuration.applications[&ApplicationName::from("vpn")]);
        assert_eq!(found.into_iter().map(|(_, how)| how).collect::<Vec<_>>(), narrowing);
        let found: Vec<Access> = outcomes(&mut state, "alice").iter().map(Access::from).collect();
        assert_eq!(found, [access, Access::Unknown], "the key of web works from any address");
    }
}

#[test]
fn a_temporary_password_counts_as_each_lost_method() {
    let mut state = site([(true, true); 3]).without_callers();
    edit(&mut state, "vpn", |record| record.methods = Some(vec![TokenType::Hmac]));
    edit(&mut state, "web", |record| record.methods = Some(vec![TokenType::Totp]));
    let lost = LostToken { serial: Some("T01".to_owned()), also: vec!["T02".into()], ..LostToken::default() };
    let by_sms = LostToken { kind: Some("sms".to_owned()), requires_message: true, ..lost.clone() };
    assert!(state.run(&by_sms).is_err());
    state.run(&lost).unwrap();
    let found: Vec<Access> = outcomes(&mut state, "alice").iter().map(Access::from).collect();
    assert_eq!(found, [Access::Factors(2); 2]);
}

#[test]
fn why_needs_a_connection_and_shows_only_the_applications_logins() {
    let mut state = site([(true, true); 3]);
    edit(&mut state, "vpn", |record| record.connection.radius_clients.clear());
    let found = state.run(&why("vpn")).unwrap();
    assert_eq!(Access::from(&found.applications[0].1), Access::Rejected);
    assert_eq!(found.reason, DiagnosisReason::UserForbidden);
    let at_vpn = SourceNote::application_filter("vpn");
    assert!(matches!(found.logins, Some(Filter::All(filters)) if filters.contains(&at_vpn)));
}
