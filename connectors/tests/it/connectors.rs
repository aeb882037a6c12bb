//! Tests how `Connectors` answers the core's questions.

use std::fs;
use std::path::PathBuf;
use std::sync::Arc;

use tempfile::TempDir;
use tessera_connectors::Connectors;
use tessera_core::decision::facts::{Answer, Question, ResolverTest, SearchTerm};
use tessera_core::import::managed_users::ManagedUser;
use tessera_core::record::{Parameter, ResolverKind, ResolverV1};
use tessera_core::resolver::resolver_name::ResolverRef;
use tessera_core::user::ResolverSpec;

use super::support::{TestResolver, keyring};

fn resolver(kind: ResolverKind, file_name: Option<&str>) -> ResolverRef {
    let parameter = file_name.map(|name| (Box::from("fileName"), Parameter::Plain(name.into())));
    let definition = ResolverV1 { kind, parameters: parameter.into_iter().collect(), readonly: false };
    let spec = ResolverSpec::from("useridresolver.PasswdIdResolver.IdResolver.files");
    ResolverRef { spec, definition: Arc::new(definition), max_age: None, attributes: Arc::default() }
}

fn connectors(files: &[(&str, &str)]) -> (TempDir, Connectors) {
    let dir = tempfile::tempdir().unwrap();
    for (name, content) in files {
        fs::write(dir.path().join(name), content).unwrap();
    }
    let connectors = Connectors::new(PathBuf::from(dir.path()));
    (dir, connectors)
}

async fn user_id(connectors: &Connectors, resolver: &ResolverRef, login: &str) -> Option<String> {
    let question = Question::UserByLogin { resolver: resolver.clone(), login: login.to_owned() };
    match connectors.answer(&question, &keyring()).await {
        Answer::User(user) => user.map(|user| user.user_id.as_str().to_owned()),
        other => panic!("{other:?}"),
    }
}

#[tokio::test]
async fn user_lookups_go_to_the_resolver() {
    let (_dir, connectors) = connectors(&[("users", "alice:abJnggxhB/yWI:7:1:\n")]);
    let files = resolver(ResolverKind::Passwd, Some("%(here)s/users"));
    assert_eq!(user_id(&connectors, &files, "alice").await.as_deref(), Some("7"));
    assert_eq!(user_id(&connectors, &files, "bob").await, None);
    // The fingerprint is the start of the file's `sha256sum`.
    assert_eq!(connectors.status().passwd_file_fingerprints, [("files".to_owned(), 0xb453_e9d7_4066)]);

    for (password, expected) in [("password", true), ("passwort", false), ("", false)] {
        let (resolver, user_id, password) = (files.clone(), "7".into(), password.into());
        let answer =
            connectors.answer(&Question::CheckPassword { resolver, user_id, password }, &keyring()).await;
        assert_eq!(answer, Answer::Verdict(expected));
    }
    let term = SearchTerm { field: "username".to_owned(), pattern: "*".to_owned() };
    let search = Question::SearchUsers { resolver: files.clone(), terms: vec![term] };
    let by_id = Question::UserById { resolver: files.clone(), user_id: "7".into() };
    match (connectors.answer(&search, &keyring()).await, connectors.answer(&by_id, &keyring()).await) {
        (Answer::Users(users), Answer::User(user)) => assert_eq!(users, Vec::from_iter(user)),
        other => panic!("{other:?}"),
    }
    assert_eq!(
        connectors.answer(&Question::LoadResolver { resolver: files }, &keyring()).await,
        Answer::Loaded
    );
}

#[tokio::test]
async fn changed_definition_takes_effect_immediately() {
    let (_dir, connectors) = connectors(&[("one", "alice:x:1:1:\n"), ("two", "alice:x:2:1:\n")]);
    let one = resolver(ResolverKind::Passwd, Some("one"));
    let two = resolver(ResolverKind::Passwd, Some("two"));
    assert_eq!(user_id(&connectors, &one, "alice").await.as_deref(), Some("1"));
    assert_eq!(user_id(&connectors, &two, "alice").await.as_deref(), Some("2"));
    assert_eq!(user_id(&connectors, &one, "alice").await.as_deref(), Some("1"));
}

/// Loading an invalid definition must not replace the one in use.
#[tokio::test]
async fn invalid_definitions_are_reported() {
    let (_dir, connectors) = connectors(&[("users", "alice:x:1:1:\n"), ("empty", "")]);
    for (definition, text) in [
        (resolver(ResolverKind::Passwd, Some("missing")), "unavailable"),
        (resolver(ResolverKind::Passwd, Some("empty")), "no valid lines"),
        (resolver(ResolverKind::Passwd, None), "missing parameter fileName"),
        (resolver(ResolverKind::Passwd, Some(" ")), "missing parameter fileName"),
        (resolver(ResolverKind::Ldap, None), "missing parameter LOGINNAMEATTRIBUTE"),
    ] {
        let by_login = Question::UserByLogin { resolver: definition.clone(), login: "alice".to_owned() };
        for question in [Question::LoadResolver { resolver: definition }, by_login] {
            match connectors.answer(&question, &keyring()).await {
                Answer::ResolverFailed(reason) => assert!(reason.message.contains(text), "{reason}"),
                other => panic!("{other:?}"),
            }
        }
    }
    let users = resolver(ResolverKind::Passwd, Some("users"));
    assert_eq!(user_id(&connectors, &users, "alice").await.as_deref(), Some("1"));
}

#[tokio::test]
async fn administrator_passwords_are_hashed_and_verified() {
    let (_dir, connectors) = connectors(&[]);
    let Answer::Hash(hash) =
        connectors.answer(&Question::HashPassword { password: "geheim".into() }, &keyring()).await
    else {
        panic!("no hash");
    };
    for (password, expected) in [("geheim", true), ("Geheim", false)] {
        let question = Question::VerifyPasswordHash { hash: hash.clone(), password: password.into() };
        assert_eq!(connectors.answer(&question, &keyring()).await, Answer::Verdict(expected));
    }
}

/// Covers both a passwd file whose contents are stored in the cluster, and imported users.
#[tokio::test]
async fn users_stored_in_the_cluster_need_no_file() {
    let user = |id: &str, login: &str, password: &str| ManagedUser {
        userid: id.to_owned(),
        username: login.to_owned(),
        password: password.to_owned(),
        ..ManagedUser::default()
    };
    let users = [user("7", "alice", "abJnggxhB/yWI"), user("8", "bob", "")];
    let users = serde_json::to_string(&users).unwrap();
    for (kind, parameter, text) in [
        (ResolverKind::Passwd, "content", "alice:abJnggxhB/yWI:7:1:\nbob::8:1:\n"),
        (ResolverKind::Sql, "Users", users.as_str()),
    ] {
        let parameters = [("fileName".into(), "/nowhere".into()), (parameter.into(), text.into())];
        let mut resolver = TestResolver::new(super::support::resolver(kind, &parameters.into()));
        Arc::make_mut(&mut resolver.resolver.definition).readonly = true;
        let alice = resolver.by_login("alice").await.unwrap().unwrap();
        assert_eq!(resolver.find_by_id("7").await.unwrap(), Some(alice.clone()));
        assert!(!format!("{alice:?}").contains("abJn"), "{alice:?}");
        assert_eq!(resolver.by_login("carol").await, Ok(None));
        for (login, password, expected) in [
            ("alice", "password", true),
            ("alice", "passwort", false),
            ("alice", "", false),
            ("bob", "", false),
        ] {
            assert_eq!(resolver.accepts(login, password).await, Ok(expected), "{login} {password}");
        }
        assert_eq!(resolver.search(&[("username", "b*")]).await.unwrap(), ["bob"]);
        assert_eq!(
            resolver.search(&[("password", "x")]).await.unwrap().len(),
            2,
            "password must not be a searchable field"
        );
        assert_eq!(resolver.test().await, Answer::ResolverTested(ResolverTest::RowCount(2)));
    }
}
