//! The site of `benches/realistic.py`, with a directory that answers as OpenLDAP does there.

use std::sync::Arc;

use tessera_core::decide::login::radius::RadiusLogin;
use tessera_core::decide::system::applications::{
    ApplicationGroup, GroupChoice, ReplyChoice, SetApplication,
};
use tessera_core::decision::facts::{Answer, Question};
use tessera_core::record::{ApplicationKind, Key, PolicyV1, Record, ResolverKind};
use tessera_core::state::txn::Txn;
use tessera_core::user::UserEntry;
use tessera_core::user::group::{Group, VisibleGroups};

use crate::fixture::{Directory, Fixture, Token};
use crate::reference::SHA1;

const POLICIES: &str = include_str!("../../../realistic-policies.txt");
const USER: &str = "user0";
const PASSWORD: &str = "Password-0!";
const OWN_GROUPS: [&str; 5] = ["staff", "wiki", "team-0", "vpn-users", "vpn-site-0"];
const SITES: [&str; 4] = ["vpn-site-0", "vpn-site-1", "vpn-site-2", "vpn-site-3"];

pub(crate) fn with_policies() -> Fixture {
    let mut fixture = with_application();
    let policies = POLICIES.lines().skip(1).enumerate().map(|(number, line)| {
        let mut fields = line.split('|').map(str::trim);
        let [scope, action, user, client, time] = [(); 5].map(|()| fields.next().unwrap_or_default().into());
        let policy =
            PolicyV1 { active: "True".into(), realm: "bench".into(), scope, action, user, client, time };
        (Key::Policy(format!("policy{number}").into()), Some(Record::Policy(Arc::new(policy))))
    });
    // Its RADIUS client remains.
    let writes = policies.chain([(Key::Application("vpn".into()), None)]).collect();
    fixture.commit(Txn { writes, ..Txn::default() });
    fixture
}

pub(crate) fn with_application() -> Fixture {
    let spec = "useridresolver.LDAPIdResolver.IdResolver.directory";
    let mut fixture = Fixture::with_directory(Directory { kind: ResolverKind::Ldap, spec, answer });
    let choice = |name: &str| {
        GroupChoice::Exact(ApplicationGroup {
            resolver: "directory".into(),
            id: group(name).id.into(),
            name: name.into(),
        })
    };
    let for_all = ReplyChoice::Table {
        group: None,
        attributes: "Session-Timeout=28800; Class={groups:vpn-*}".to_owned(),
    };
    let for_sites = SITES.map(|site| ReplyChoice::Table {
        group: Some(choice(site)),
        attributes: format!("Filter-Id={}", &site[4..]),
    });
    fixture.run(&SetApplication {
        name: "vpn".to_owned(),
        kind: Some(ApplicationKind::Radius),
        realm: Some("bench".to_owned()),
        address: Some(vec!["127.0.0.1".to_owned()]),
        secret: Some("a shared secret for the benchmark".into()),
        groups: Some(vec![choice("vpn-users")]),
        methods: Some(vec!["totp".into(), "push".into()]),
        replies: Some([for_all].into_iter().chain(for_sites).collect()),
        ..SetApplication::default()
    });
    fixture
}

pub(crate) fn enroll(fixture: &mut Fixture) -> Token {
    fixture.enroll(USER, "totp", SHA1, "")
}

pub(crate) fn login(token: &Token, step: u64) -> RadiusLogin {
    RadiusLogin {
        radius_client: "vpn".to_owned(),
        user: format!("{USER}@bench"),
        password: Some(format!("{PASSWORD}{}", token.otp(step)).as_str().into()),
        idempotency_key: Some(format!("packet {step}")),
        ..RadiusLogin::default()
    }
}

fn group(name: &str) -> Group {
    let full_name = format!("cn={name},ou=groups,dc=example").into();
    Group { full_name, ..Group::new(&format!("5b0c1e52-9c9f-1041-9c4c-{name:0>12}"), name) }
}

fn answer(question: &Question) -> Answer {
    if let Question::CheckPassword { password, .. } = question {
        return Answer::Verdict(password.expose() == PASSWORD);
    }
    if matches!(question, Question::Roster { .. }) {
        return Answer::Unavailable("only saving the application asks for the list of users".to_owned());
    }
    let list: Vec<_> = OWN_GROUPS.map(|name| Arc::new(group(name))).into();
    if matches!(question, Question::UserGroups { .. }) {
        return Answer::Groups(VisibleGroups { list, gap: None });
    }
    assert!(matches!(question, Question::UserByLogin { .. } | Question::UserById { .. }), "{question:?}");
    let attributes = ["username", "email", "givenname", "surname", "mobile", "phone"];
    let attributes = attributes.map(|name| (name.to_owned(), USER.to_owned())).into();
    let mut entry =
        UserEntry::new("ad097efc-9c9f-1041-9c4c-616559c07535".into(), USER.to_owned(), attributes);
    entry
        .multi_valued
        .insert("memberOf".to_owned(), list.iter().map(|own| own.full_name.to_string()).collect());
    entry.groups.list = list;
    Answer::User(Some(Arc::new(entry)))
}
