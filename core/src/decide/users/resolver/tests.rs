//! Tests for creating, updating, renaming and deleting resolvers.

use super::*;
use crate::decide::fixtures::{add_admins, add_token, owner_of, state_with_admins};
use crate::decide::system::settings::{DelConfig, SetConfig};
use crate::decide::users::realm::{GetRealms, SetRealm};
use crate::decision::facts::{Answer, LongList, Question, ResolverTest};
use crate::record::{IndexKey, Record, ResolverKind};
use crate::resolver::resolver_name::{KINDS, ResolverRef, parse_spec};
use std::sync::Arc;

use crate::configuration::Configuration;
use crate::decide::test_state::TestState;
use crate::import::managed_users::{ManagedUser, UserDiff};
use crate::secret::Purpose;
use crate::state::{Slot, StateRead};
use crate::user::{Owner, UserEntry};

fn set(name: &str, previous: &str, file: &str) -> SetResolver {
    SetResolver {
        name: Some(name.to_owned()),
        kind: Some("passwdresolver".to_owned()),
        previous_name: Some(previous.to_owned()),
        readonly: Some(String::new()),
        parameters: BTreeMap::from([("fileName".to_owned(), file.to_owned())]),
    }
}

fn get_view(state: &mut TestState, name: &str) -> Option<ResolverView> {
    state.run(&GetResolver { resolver: Some(name.to_owned()) }).unwrap()
}

#[track_caller]
fn rejection_message(state: &mut TestState, request: &SetResolver) -> String {
    let before = state.run(&GetResolvers).unwrap();
    let refusal = state.run(request).unwrap_err();
    assert!(!state.last_audit().success);
    assert_eq!(state.run(&GetResolvers).unwrap(), before, "a rejected request must store nothing");
    refusal.to_string()
}

#[test]
fn creates_updates_and_reads_passwd_resolver() {
    let mut state = TestState::with_users();
    assert_eq!(state.run(&set("pwres", "", "/etc/otp-users")), Ok(()));
    assert_eq!(state.run(&set("pwres", "pwres", "/etc/other")), Ok(()));
    let view = get_view(&mut state, "pwres").unwrap();
    let expected = ResolverView {
        name: "pwres".into(),
        kind: "passwdresolver",
        spec: ResolverSpec::from("useridresolver.PasswdIdResolver.IdResolver.pwres"),
        entry: "linotp.passwdresolver.fileName.pwres".into(),
        data: BTreeMap::from([("fileName".into(), "/etc/other".into())]),
        admin: false,
        linked: Vec::new(),
        immutable: false,
        readonly: false,
    };
    assert_eq!(view, expected);
    assert_eq!(state.run(&GetResolvers).unwrap().len(), 3);
    assert_eq!(get_view(&mut state, "unknown"), None);
    let empty = GetResolver { resolver: Some(String::new()) };
    assert!(matches!(state.run(&empty), Err(refusal) if refusal.parameter() == Some("resolver")));
    assert_eq!(state.run(&GetResolver::default()), Err(Refusal::MissingParameter("resolver")));
}

#[test]
fn invalid_definitions_are_not_stored() {
    let mut state = state_with_admins();
    let base = || set("pwres", "", "/etc/otp-users");
    let with_type = |kind: &str| SetResolver { kind: Some(kind.to_owned()), ..base() };
    let table = [
        (SetResolver { name: None, ..base() }, "Missing parameter: 'name'"),
        (set("abc", "", "/f"), "at least 4"),
        (set("a b c d", "", "/f"), "at least 4"),
        (set("a.b.c.d", "", "/f"), "at least 4"),
        (SetResolver { kind: None, ..base() }, "Missing parameter: 'type'"),
        (with_type("httpresolver"), "unknown resolver type 'httpresolver'"),
        (with_type("ldapresolver"), "Missing parameter: 'LDAPURI'"),
        (with_type("sqlresolver"), "Missing parameter: 'Password'"),
        (SetResolver { readonly: Some("maybe".into()), ..base() }, "boolean"),
        (SetResolver { parameters: BTreeMap::new(), ..base() }, "Missing parameter: 'fileName'"),
        (set("pwres", "", ""), "Missing parameter: 'fileName'"),
        (set("staff", "", "/f"), "already exists"),
        (set("guests", "staff", "/f"), "already exists"),
        (set("pwres", "missing", "/f"), "resolver missing not found"),
        (set("LinOTP_local_admins", "LinOTP_local_admins", "/f"), "cannot be changed"),
        (set("mine", "LinOTP_local_admins", "/f"), "cannot be changed"),
        (set("LinOTP_local_admins", "", "/f"), "cannot be changed"),
    ];
    for (request, part) in table {
        let text = rejection_message(&mut state, &request);
        assert!(text.contains(part), "{text} should contain {part}");
    }
    state.unavailable_resolvers.insert(TestState::spec("pwres"));
    assert!(rejection_message(&mut state, &base()).contains("unable to instantiate"));
}

/// The content of a passwd file stored in the cluster is tied to its file name.
#[test]
fn stored_file_content_is_kept_until_the_file_name_changes() {
    let mut state = TestState::with_users();
    let stored = |state: &TestState| match state.record(&Key::Resolver("pwres".into())) {
        Some(Slot { record: Record::Resolver(resolver), .. }) => resolver.parameters.contains_key("content"),
        other => panic!("{other:?}"),
    };
    let build_request = |previous: &str, file: &str, content: Option<&str>| {
        let mut request = set("pwres", previous, file);
        request.parameters.extend(content.map(|text| ("content".to_owned(), text.to_owned())));
        request
    };
    for (previous, file, content, expected) in [
        ("", "users", Some("alice:x:1:1:"), true),
        ("pwres", "users", None, true),
        ("pwres", "other", None, false),
        ("pwres", "other", Some("bob:x:1:1:"), true),
        ("pwres", "other", Some(""), false),
    ] {
        state.run(&build_request(previous, file, content)).unwrap();
        assert_eq!(stored(&state), expected, "{previous} {file} {content:?}");
    }
}

#[test]
fn import_replaces_the_users() {
    let user = |id: &str, login: &str, phone: &str| ManagedUser {
        userid: id.to_owned(),
        username: login.to_owned(),
        phone: phone.to_owned(),
        password: "$6$secret-hash".to_owned(),
        ..ManagedUser::default()
    };
    let import = |users: &[ManagedUser], dry_run| ImportUsers {
        resolver: "imported".into(),
        users: users.to_vec().into(),
        ignores_case: None,
        dry_run,
    };
    let group = |users: &[(&str, &str)]| {
        users.iter().map(|(id, login)| ((*id).to_owned(), (*login).to_owned())).collect::<BTreeMap<_, _>>()
    };
    let mut state = TestState::with_users();
    let first = [user("1", "alice", ""), user("2", "bob", ""), user("3", "carol", "")];
    let expected =
        UserDiff { created: group(&[("1", "alice"), ("2", "bob"), ("3", "carol")]), ..UserDiff::default() };
    assert_eq!(state.run(&import(&first, true)).unwrap(), expected);
    assert_eq!(get_view(&mut state, "imported"), None);
    assert_eq!(state.run(&import(&first, false)).unwrap(), expected);
    let view = get_view(&mut state, "imported").unwrap();
    assert_eq!((view.kind, view.readonly), ("sqlresolver", true));
    assert!(view.data.values().all(String::is_empty), "{view:?}");

    let second = [user("1", "alice", ""), user("2", "bob", "+49 1"), user("4", "dave", "")];
    let expected = UserDiff {
        created: group(&[("4", "dave")]),
        updated: group(&[("1", "alice")]),
        modified: group(&[("2", "bob")]),
        deleted: group(&[("3", "carol")]),
    };
    for dry_run in [true, false] {
        assert_eq!(state.run(&import(&second, dry_run)).unwrap(), expected);
    }
    assert_eq!(state.run(&import(&second, false)).unwrap().updated.len(), 3);
    let written = format!("{:?} {:?}", state.record(&Key::Resolver("imported".into())), state.audit);
    assert!(!written.contains("secret-hash") && !written.contains("dave"), "{written}");

    // Renaming keeps the users.
    let rename = SetResolver {
        kind: Some("sqlresolver".to_owned()),
        parameters: BTreeMap::new(),
        ..set("renamed", "imported", "")
    };
    assert_eq!(state.run(&rename), Ok(()));
    let renamed = ImportUsers { resolver: "renamed".into(), ..import(&second, true) };
    assert_eq!(state.run(&renamed).unwrap().updated.len(), 3);

    add_admins(&mut state);
    for name in ["staff", LOCAL_ADMIN_RESOLVER, "a b"] {
        let refused = ImportUsers { resolver: name.into(), ..import(&second, false) };
        assert!(state.run(&refused).is_err(), "{name}");
    }
}

#[test]
fn import_can_remove_all_users() {
    let hans = ManagedUser { userid: "1".to_owned(), username: "hans".to_owned(), ..ManagedUser::default() };
    let import = |users: Vec<ManagedUser>| ImportUsers {
        resolver: "imported".into(),
        users: users.into(),
        ignores_case: None,
        dry_run: false,
    };
    let mut state = TestState::with_users();
    state.run(&import(vec![hans])).unwrap();
    let differences = state.run(&import(Vec::new())).unwrap();
    assert_eq!(differences.deleted, BTreeMap::from([("1".to_owned(), "hans".to_owned())]));
}

#[test]
fn a_long_import_takes_a_permit_waits_for_the_upgrade_and_survives_a_rename() {
    let user = |number: u32| ManagedUser {
        userid: number.to_string(),
        username: format!("user{number}"),
        surname: "a".repeat(1000),
        ..ManagedUser::default()
    };
    let import = |resolver: &str, count| ImportUsers {
        resolver: resolver.into(),
        users: (0..count).map(user).collect(),
        ignores_case: None,
        dry_run: false,
    };
    let mut state = TestState::with_users();
    state.set_format_level(crate::record::PREVIOUS_LEVEL);
    state.run(&import("imported", 10)).unwrap();
    assert_eq!(state.permits, []);
    assert!(matches!(state.run(&import("imported", 1001)), Err(Refusal::UpgradePending(_))));
    assert_eq!(state.permits, [LongList::Users]);

    state.set_format_level(crate::record::FORMAT_LEVEL);
    assert_eq!(state.run(&import("imported", 1001)).unwrap().created.len(), 991);
    let kind = Some("sqlresolver".to_owned());
    state.run(&SetResolver { kind, parameters: BTreeMap::new(), ..set("renamed", "imported", "") }).unwrap();
    assert_eq!(state.run(&import("renamed", 1001)).unwrap().updated.len(), 1001);
}

/// Tokens are tied to the user ID, so importing a mangled ID would separate the user from their tokens.
#[test]
fn import_rejects_ids_mangled_by_spreadsheet() {
    let import = |id: &str| {
        let hans =
            ManagedUser { userid: id.to_owned(), username: "hans".to_owned(), ..ManagedUser::default() };
        ImportUsers {
            resolver: "imported".into(),
            users: vec![hans].into(),
            ignores_case: None,
            dry_run: false,
        }
    };
    for (before, after, problem) in [
        ("0042", "42", "a spreadsheet changed hans's userid from 0042 to 42"),
        ("1001", "1,001", "hans's userid (1,001) was reformatted by a spreadsheet"),
        ("1001", "1.001", "a spreadsheet changed hans's userid from 1001 to 1.001"),
        ("1001", "1001.0", "hans's userid (1001.0) was reformatted by a spreadsheet"),
    ] {
        let mut state = TestState::with_users();
        state.run(&import(before)).unwrap();
        let refused = state.run(&import(after)).unwrap_err().to_string();
        assert!(refused.starts_with(problem), "{refused}");
        assert_eq!(state.run(&import(before)).unwrap().updated.len(), 1);
    }
    let mut state = TestState::with_users();
    for id in ["42", "0042", "10.001", "12.345.678"] {
        assert_eq!(state.run(&import(id)).unwrap().created.len(), 1, "{id}");
    }
}

#[test]
fn a_managed_resolver_can_only_be_renamed() {
    let mut state = TestState::with_users();
    let managed = SetResolver { readonly: Some("True".into()), ..set("pwres", "", "/f") };
    state.run(&managed).unwrap();
    assert!(get_view(&mut state, "pwres").unwrap().readonly);
    assert!(rejection_message(&mut state, &set("pwres", "pwres", "/g")).contains("only be renamed"));
    let unmanaged = SetResolver { readonly: Some("false".into()), ..set("pwres", "pwres", "/f") };
    assert!(rejection_message(&mut state, &unmanaged).contains("only be renamed"));
    assert_eq!(state.run(&set("renamed", "pwres", "/f")), Ok(()));
    assert!(get_view(&mut state, "renamed").unwrap().readonly);
}

#[test]
fn rename_updates_realms_and_token_owners() {
    let mut state = TestState::with_users();
    state.add_realm("both", &["guests", "staff"]);
    add_token(&mut state, "H1", Some(("staff", "u1")), &["corp"]);
    add_token(&mut state, "H2", Some(("guests", "u3")), &["lab"]);
    assert_eq!(state.run(&set("people", "staff", "/f")), Ok(()));
    let realms = state.run(&GetRealms::default()).unwrap();
    let resolvers = |name: &str| {
        realms.iter().find(|realm| realm.name.as_str() == name).map(|realm| realm.resolvers.clone()).unwrap()
    };
    assert_eq!(resolvers("both"), [TestState::spec("guests"), TestState::spec("people")]);
    assert_eq!(resolvers("corp"), [TestState::spec("people")]);
    assert_eq!(state.token("H1").owner, Some(owner_of("people", "u1")));
    assert_eq!(state.token("H2").owner, Some(owner_of("guests", "u3")));
    assert_eq!(get_view(&mut state, "staff"), None);
}

#[test]
fn resolver_in_use_cannot_be_deleted() {
    let mut state = state_with_admins();
    let delete = |name: &str| DelResolver { resolver: Some(name.to_owned()) };
    state.run(&set("pwres", "", "/f")).unwrap();
    assert_eq!(state.run(&delete("pwres")), Ok(true));
    assert_eq!(state.run(&delete("pwres")), Ok(false));
    let text = state.run(&delete("staff")).unwrap_err().to_string();
    assert!(text.contains("corp"), "{text}");
    assert!(get_view(&mut state, "staff").is_some());
    assert!(matches!(state.run(&delete("LinOTP_local_admins")), Err(Refusal::Denied(_))));
    assert_eq!(state.run(&DelResolver::default()), Err(Refusal::MissingParameter("resolver")));
}

#[test]
fn parses_all_spec_formats() {
    use ResolverKind::{Ldap, Passwd, Sql};
    let table = [
        ("useridresolver.PasswdIdResolver.IdResolver.abcd", Some((Passwd, "abcd"))),
        ("useridresolveree.PasswdIdResolver.IdResolver.abcd", Some((Passwd, "abcd"))),
        ("useridresolver.passwdresolver.abcd", Some((Passwd, "abcd"))),
        ("useridresolver.LDAPIdResolver.IdResolver.corp", Some((Ldap, "corp"))),
        ("useridresolver.sqlresolver.corp", Some((Sql, "corp"))),
        ("useridresolver.PasswdIdResolver.IdResolver.", None),
        ("useridresolver.OtherIdResolver.IdResolver.abcd", None),
        ("abcd", None),
        ("", None),
    ];
    for (text, expected) in table {
        assert_eq!(parse_spec(text), expected, "{text}");
    }
    for (kind, name, class, _) in KINDS {
        assert_eq!(type_name(kind), name);
        assert_eq!(spec(kind, "abcd").as_str(), format!("{class}.abcd"));
    }
}

/// Parameter overrides. `None` omits the parameter from the request.
type Changes<'a> = &'a [(&'a str, Option<&'a str>)];

/// Returns an LDAP resolver as LinOTP's web interface sends it.
pub(super) fn ldap_resolver_request(name: &str, previous: &str, changes: Changes<'_>) -> SetResolver {
    let mut parameters: BTreeMap<String, String> = [
        ("LDAPURI", "ldap://a.example, ldaps://b.example"),
        ("LDAPBASE", "dc=example"),
        ("BINDDN", "cn=otp,dc=example"),
        ("BINDPW", "geheim"),
        ("LOGINNAMEATTRIBUTE", "uid"),
        ("LDAPFILTER", "(&(uid=%s)(objectClass=inetOrgPerson))"),
        ("LDAPSEARCHFILTER", "(uid=*)(objectClass=inetOrgPerson)"),
        ("USERINFO", "{ \"username\": \"uid\" }"),
        ("UIDTYPE", "entryUUID"),
        ("EnforceTLS", "true"),
        ("SIZELIMIT", "500"),
        ("TIMEOUT", "5"),
        ("unknown", "x"),
    ]
    .map(|(name, value)| (name.to_owned(), value.to_owned()))
    .into();
    for (name, value) in changes {
        match value {
            Some(value) => parameters.insert((*name).to_owned(), (*value).to_owned()),
            None => parameters.remove(*name),
        };
    }
    SetResolver { kind: Some("ldapresolver".to_owned()), parameters, ..set(name, previous, "") }
}

#[test]
fn only_a_new_ldap_resolver_gets_a_permanent_id_attribute() {
    let id_of = |state: &TestState| {
        let configuration = Configuration::load(state);
        configuration.resolvers[&ResolverName::from("corp")].parameters["UIDTYPE"].clone()
    };
    for (login, sent, expected) in [
        ("uid", None, "entryUUID"),
        ("sAMAccountName", Some(""), "objectGUID"),
        ("sAMAccountName", Some("DN"), "DN"),
    ] {
        let mut state = TestState::new();
        for (previous, sent) in [("", sent), ("corp", None), ("corp", Some(""))] {
            let changes = [("LOGINNAMEATTRIBUTE", Some(login)), ("UIDTYPE", sent)];
            state.run(&ldap_resolver_request("corp", previous, &changes)).unwrap();
            assert_eq!(id_of(&state), Parameter::Plain(expected.into()), "{login} {previous} {sent:?}");
        }
    }
}

#[test]
fn an_object_guid_is_permanent() {
    for (kind, is_permanent) in [(ResolverKind::Ldap, true), (ResolverKind::Sql, false)] {
        let resolver = spec(kind, "corp");
        let owner = Owner { resolver, user_id: "0f8fad5bd9cb469fa16570867728950e".into() };
        assert_eq!(owner.has_permanent_id(), is_permanent);
    }
}

/// Decrypts a secret of a stored resolver.
fn secret(state: &TestState, name: &str, parameter: &str) -> String {
    let key = Key::Resolver(ResolverName::from(name));
    let Some(Slot { record: Record::Resolver(resolver), .. }) = state.record(&key) else { panic!("{name}") };
    let Some(Parameter::Secret(sealed)) = resolver.parameters.get(parameter) else { panic!("{resolver:?}") };
    let opened = state.keyring.open(Purpose::Resolver, &format!("{name}/{parameter}"), sealed).unwrap();
    String::from_utf8(opened.to_vec()).unwrap()
}

#[test]
fn stores_ldap_parameters_and_seals_password() {
    let mut state = TestState::with_users();
    assert_eq!(state.run(&ldap_resolver_request("corp", "", &[("EnforceTLS", Some("0"))])), Ok(()));
    let view = get_view(&mut state, "corp").unwrap();
    assert_eq!(view.spec.as_str(), "useridresolver.LDAPIdResolver.IdResolver.corp");
    let value_of = |name: &str| view.data.get(name).map(String::as_str);
    for (name, value) in [
        ("BINDDN", Some("cn=otp,dc=example")),
        ("BINDPW", Some("")),
        ("EnforceTLS", Some("False")),
        ("only_trusted_certs", Some("True")),
        ("SIZELIMIT", Some("500")),
        ("NOREFERRALS", Some("False")),
        ("unknown", None),
    ] {
        assert_eq!(value_of(name), value, "{name}");
    }
    assert_eq!(secret(&state, "corp", "BINDPW"), "geheim");
    let written = format!("{:?} {:?}", state.record(&Key::Resolver("corp".into())), state.audit);
    assert!(!written.contains("geheim"), "{written}");
}

#[test]
fn password_is_kept_only_for_the_same_destination() {
    let none = ("BINDPW", None);
    let missing = Err(Refusal::MissingParameter("BINDPW"));
    let table: [(&str, Changes<'_>, Result<&str, Refusal>); 9] = [
        ("corp", &[none, ("LDAPURI", Some("ldap://evil.example"))], missing.clone()),
        ("corp", &[none, ("SIZELIMIT", Some("10"))], Ok("geheim")),
        ("corp", &[("BINDPW", Some("")), ("SIZELIMIT", Some("10"))], Ok("geheim")),
        ("corp", &[none, ("LDAPBASE", Some("dc=other"))], missing.clone()),
        ("corp", &[none, ("BINDDN", Some("cn=other"))], missing.clone()),
        ("corp", &[("BINDPW", Some("neu")), ("LDAPURI", Some("ldap://c.example"))], Ok("neu")),
        ("corp", &[("BINDPW", Some("")), ("BINDDN", Some(""))], Ok("")),
        ("renamed", &[none], Ok("geheim")),
        ("renamed", &[none, ("LDAPURI", Some("ldap://evil.example"))], missing),
    ];
    for (name, changes, expected) in table {
        let mut state = TestState::with_users();
        state.run(&ldap_resolver_request("corp", "", &[])).unwrap();
        let result = state.run(&ldap_resolver_request(name, "corp", changes));
        assert_eq!(result, expected.clone().map(|_| ()), "{name} {changes:?}");
        if let Ok(password) = expected {
            assert_eq!(secret(&state, name, "BINDPW"), password, "{name} {changes:?}");
        }
    }
    let mut state = TestState::with_users();
    assert_eq!(
        state.run(&ldap_resolver_request("corp", "", &[none])),
        Err(Refusal::MissingParameter("BINDPW"))
    );
}

/// Scripts often resend the same settings. Doing so must not reset caches and connections.
#[test]
fn unchanged_definition_is_not_rewritten() {
    let mut state = TestState::with_users();
    state.run(&ldap_resolver_request("corp", "", &[])).unwrap();
    let before = state.index_revision(&IndexKey::Configuration);
    state.run(&ldap_resolver_request("corp", "corp", &[])).unwrap();
    assert_eq!(state.index_revision(&IndexKey::Configuration), before);
    state.run(&ldap_resolver_request("corp", "corp", &[("SIZELIMIT", Some("1"))])).unwrap();
    assert_ne!(state.index_revision(&IndexKey::Configuration), before);
}

/// Token owners are matched by login and get their new IDs.
#[test]
fn changing_the_id_attribute_remaps_token_owners() {
    let mut state = TestState::with_users();
    state.run(&ldap_resolver_request("corp", "", &[])).unwrap();
    let spec = spec(ResolverKind::Ldap, "corp");
    let owner = |id: &str| Owner { resolver: spec.clone(), user_id: id.into() };
    for (serial, id) in [("T1", "old-alice"), ("T2", "old-gone"), ("T3", "old-alice")] {
        add_token(&mut state, serial, None, &["lab"]);
        state.change_token(serial, |token| token.owner = Some(owner(id)));
    }
    let users = |prefix: &str, logins: &[&str]| {
        let user = |login: &&str| {
            UserEntry::new(format!("{prefix}-{login}").into(), (*login).to_owned(), BTreeMap::new())
        };
        Answer::Users(logins.iter().map(user).map(Arc::new).collect())
    };
    // Mock answers are keyed by `Question`, which includes the resolver definition.
    let old = Configuration::load(&state).sources.get(&spec).cloned().unwrap();
    let search = |resolver: ResolverRef| Question::SearchUsers { resolver, terms: Vec::new() };
    state.answers.push((search(old.clone()), users("old", &["alice", "gone"])));
    let mut changed = (*old.definition).clone();
    changed.parameters.insert("UIDTYPE".into(), Parameter::Plain("DN".into()));
    let new = ResolverRef { definition: Arc::new(changed), ..old };
    state.answers.push((search(new.clone()), Answer::TruncatedUsers(Vec::new())));
    state.run(&ldap_resolver_request("corp", "corp", &[("UIDTYPE", Some("DN"))])).unwrap_err();
    state.answers.pop();
    state.answers.push((search(new), users("new", &["alice"])));
    state.permits.clear();
    state.run(&ldap_resolver_request("corp", "corp", &[("UIDTYPE", Some("DN"))])).unwrap();
    assert_eq!(state.permits, [LongList::Tokens, LongList::Users]);
    let current_owner = |serial: &str| state.token(serial).owner.clone();
    assert_eq!(current_owner("T1"), Some(owner("new-alice")));
    assert_eq!(current_owner("T2"), Some(owner("old-gone")));
    assert_eq!(current_owner("T3"), Some(owner("new-alice")));
}

#[test]
fn migration_moves_tokens_of_users_in_both_resolvers() {
    let mut state = TestState::with_users();
    state.add_user("guests", "alice", "g1");
    add_token(&mut state, "T1", Some(("staff", "u1")), &["corp"]);
    add_token(&mut state, "T2", Some(("staff", "u2")), &["corp"]);
    let migrate = |from: &str, to: &str| {
        let some = |text: &str| Some(text.to_owned());
        MigrateResolver { from: some(from), to: some(to) }
    };
    state.permits.clear();
    let MigrationSummary { tokens, total, .. } = state.run(&migrate("staff", "guests")).unwrap();
    assert_eq!((tokens, total), (1, 2));
    assert_eq!(state.permits, [LongList::Tokens, LongList::Users]);
    assert_eq!(state.token("T1").owner, Some(owner_of("guests", "g1")));
    assert_eq!(state.token("T2").owner, Some(owner_of("staff", "u2")));
    for (from, to) in [("staff", "missing"), ("", "guests"), ("staff", "staff")] {
        assert!(
            matches!(state.run(&migrate(from, to)), Err(refusal) if matches!(refusal.parameter(), Some("from" | "to"))),
            "{from} {to}"
        );
    }
    // An unavailable resolver must not be mistaken for an empty one.
    state.unavailable_resolvers.insert(TestState::spec("guests"));
    assert!(matches!(state.run(&migrate("guests", "staff")), Err(Refusal::Unavailable(_))));
}

#[test]
fn connection_test_returns_the_resolver_result() {
    let mut state = TestState::with_users();
    let test = |name: &str| TestResolver { name: Some(name.to_owned()) };
    let tested = state.run(&test("staff")).unwrap();
    assert_eq!(tested.outcome, Ok(ResolverTest::RowCount(2)));
    state.unavailable_resolvers.insert(TestState::spec("staff"));
    let problem = state.run(&test("staff")).unwrap().outcome.unwrap_err();
    assert!(problem.message.contains("does not answer"), "{problem}");
    assert_eq!(problem.cause.code(), "connection_refused");
    assert!(!state.last_audit().success);
    assert!(matches!(state.run(&test("missing")), Err(refusal) if refusal.parameter() == Some("name")));
    assert_eq!(state.run(&TestResolver::default()), Err(Refusal::MissingParameter("name")));
}

fn configure(state: &mut TestState, fields: &[(&str, &str)]) -> Result<(), Refusal> {
    let entry = |(field, value): &(&str, &str)| (format!("ldapresolver.{field}.corp"), (*value).to_owned());
    state.run(&SetConfig::Bulk(fields.iter().map(entry).collect())).map(|_| ())
}

/// `linotpadm` creates and deletes resolvers one field at a time.
#[test]
fn fields_can_be_written_and_deleted_one_by_one() {
    let mut state = TestState::with_users();
    let fields = [
        ("LDAPURI", "ldap://a.example"),
        ("LDAPBASE", "dc=example"),
        ("BINDDN", "cn=otp"),
        ("BINDPW", "geheim"),
        ("TIMEOUT", "5"),
        ("LOGINNAMEATTRIBUTE", "uid"),
        ("UIDTYPE", "DN"),
    ];
    for field in fields {
        let (key, value) = (format!("ldapresolver.{}.corp", field.0), Some(field.1.to_owned()));
        let request = SetConfig::Single { key: key.clone(), value, kind: None, description: None };
        assert_eq!(state.run(&request).unwrap().names, [format!("setConfig {key}")]);
    }
    let stored = get_view(&mut state, "corp").unwrap();
    let response =
        fields.map(|(name, text)| (name.to_owned(), if name == "BINDPW" { "" } else { text }.to_owned()));
    assert_eq!((stored.kind, stored.data), ("ldapresolver", BTreeMap::from(response)));
    assert_eq!(secret(&state, "corp", "BINDPW"), "geheim");
    assert!(!format!("{:?}", state.audit).contains("geheim"));
    for field in fields {
        assert!(get_view(&mut state, "corp").is_some());
        let key = Some(format!("linotp.ldapresolver.{}.corp", field.0));
        state.run(&DelConfig { key }).unwrap();
    }
    assert_eq!(get_view(&mut state, "corp"), None);
}

/// A stored password must not be redirected to another server.
#[test]
fn changing_the_destination_clears_the_password() {
    for (fields, password) in [
        (&[("LDAPURI", "ldap://evil.example")][..], None),
        (&[("LDAPURI", "ldap://new.example"), ("BINDPW", "neu")], Some("neu")),
        // The password is stored if it is resubmitted along with the new server.
        (&[("LDAPURI", "ldap://new.example"), ("BINDPW", "geheim")], Some("geheim")),
        (&[("LDAPURI", "ldap://a.example, ldaps://b.example"), ("BINDPW", "")], Some("geheim")),
        (&[("SIZELIMIT", "10")], Some("geheim")),
    ] {
        let mut state = TestState::with_users();
        state.run(&ldap_resolver_request("corp", "", &[])).unwrap();
        configure(&mut state, fields).unwrap();
        let Some(view) = get_view(&mut state, "corp") else { panic!("no resolver") };
        assert_eq!(view.data.contains_key("BINDPW"), password.is_some(), "{fields:?}");
        if let Some(password) = password {
            assert_eq!(secret(&state, "corp", "BINDPW"), password, "{fields:?}");
        }
    }
    let mut state = TestState::with_users();
    state.run(&ldap_resolver_request("corp", "", &[])).unwrap();
    state.run(&DelConfig { key: Some("ldapresolver.LDAPURI.corp".to_owned()) }).unwrap();
    configure(&mut state, &[("LDAPURI", "ldap://evil.example")]).unwrap();
    assert!(!get_view(&mut state, "corp").unwrap().data.contains_key("BINDPW"));
}

#[test]
fn rejects_invalid_fields() {
    let mut state = TestState::with_users();
    state.run(&ldap_resolver_request("corp", "", &[])).unwrap();
    let resolvers = "useridresolver.LDAPIdResolver.IdResolver.corp";
    state.run(&SetRealm { realm: Some("dir".into()), resolvers: Some(resolvers.into()) }).unwrap();
    for (key, problem) in [
        ("ldapresolver.Nonsense.corp", "no such parameter"),
        ("ldapresolver.SIZELIMIT.corp", "a whole number"),
        ("ldapresolver.UIDTYPE.corp", "use system/setResolver"),
        ("ldapresolver.LDAPURI.x", "at least 4 letters"),
        ("sqlresolver.Driver.corp", "another type"),
        ("sqlresolver.Driver.LinOTP_local_admins", "cannot be changed"),
    ] {
        let (key, value) = (key.to_owned(), Some("x".to_owned()));
        let refused =
            state.run(&SetConfig::Single { key: key.clone(), value, kind: None, description: None });
        let Err(Refusal::InvalidParameter { problem: text, .. }) = refused else {
            panic!("{key}: {refused:?}")
        };
        assert!(text.to_string().contains(problem), "{key}: {text}");
    }
    let refused = state.run(&DelConfig { key: Some("ldapresolver.TIMEOUT.corp".to_owned()) });
    assert!(matches!(refused, Err(Refusal::InvalidParameter { .. })), "{refused:?}");
}

#[test]
fn new_resolver_keeps_a_password_that_is_set_before_its_tls_settings() {
    let mut state = TestState::with_users();
    for field in [("BINDPW", "geheim"), ("CACERTIFICATE", "a")] {
        configure(&mut state, &[field]).unwrap();
    }
    assert_eq!(secret(&state, "corp", "BINDPW"), "geheim");
}

#[test]
fn password_is_kept_only_for_the_same_tls_settings() {
    for (key, stored, sent, is_kept) in [
        ("EnforceTLS", Some("True"), "False", false),
        ("EnforceTLS", Some("False"), "0", true),
        ("EnforceTLS", None, "true", true),
        ("only_trusted_certs", None, "False", false),
        ("CACERTIFICATE", None, "", true),
        ("CACERTIFICATE", None, "a", false),
        ("CACERTIFICATE", Some("a"), "", false),
        ("CACERTIFICATE", Some("a\nb"), "a\nc", false),
        ("CACERTIFICATE", Some("a\nb"), "a\r\nb\r\n", true),
    ] {
        let mut state = TestState::with_users();
        state.run(&ldap_resolver_request("corp", "", &[(key, stored)])).unwrap();
        if stored.is_none() {
            state.run(&DelConfig { key: Some(format!("ldapresolver.{key}.corp")) }).unwrap();
        }
        let result =
            state.run(&ldap_resolver_request("corp", "corp", &[("BINDPW", None), (key, Some(sent))]));
        assert_eq!(result.err(), (!is_kept).then_some(Refusal::MissingParameter("BINDPW")), "{key}={sent}");
        assert_eq!(secret(&state, "corp", "BINDPW"), "geheim");
        let resolvers = Some("useridresolver.LDAPIdResolver.IdResolver.corp".into());
        state.run(&SetRealm { realm: Some("dir".into()), resolvers }).unwrap();
        configure(&mut state, &[(key, sent)]).unwrap();
        assert_eq!(
            get_view(&mut state, "corp").unwrap().data.contains_key("BINDPW"),
            is_kept,
            "{key}={sent}"
        );
    }
}
