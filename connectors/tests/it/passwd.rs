//! Tests the passwd resolver against real files.

use std::fs::{self, File};
use std::io::Write;
use std::time::Instant;

use tempfile::TempDir;
use tessera_connectors::password::{HashSource, PasswordVerdict, UnusableHash, check_hash};
use tessera_connectors::resolver::{
    FILE_BYTES_MAX, PasswdResolver, PasswordCheck, ResolverError, UserIdResolver,
};
use tessera_core::decision::facts::{Answer, Question, ResolverTest, SearchTerm};
use tessera_core::record::ResolverKind;
use tessera_core::user::UserId;

use super::support::{self, TEST_TIMEOUT, ask_once};

/// Hashes from `openssl passwd -1 -salt abcdefgh`, `-5 -salt saltsalt` and `crypt(3)`; the password is `password`.
const USERS: &str = "\
# people

alice:$1$abcdefgh$G//4keteveJp0qb8z2DxG/:1000:100:Alice van der Berg,Room 5,0171-1,030-1,alice@corp.example:/home/alice:/bin/sh
bob:$5$saltsalt$gOjOtoMpVhru2uyjeJSEc/JaLQWOXMNmlOnj6T4AtC.:1001:100:Bob:/home/bob:/bin/sh
carol:x:1002:100::/:
dave::1003:100:Dave *Star*,,,,d@x.example
erin:!locked:e-7:100:100%_real
  frank:abJnggxhB/yWI:1005:100:Frank:a:b:c:d:e\r
";

fn open(dir: &TempDir) -> Result<PasswdResolver, ResolverError> {
    PasswdResolver::open("files", dir.path().join("users"))
}

fn resolver(content: &str) -> (TempDir, PasswdResolver) {
    let dir = tempfile::tempdir().unwrap();
    fs::write(dir.path().join("users"), content).unwrap();
    let resolver = open(&dir).unwrap();
    (dir, resolver)
}

/// Returns the id of the only user with this login.
async fn uid_of(resolver: &PasswdResolver, login: &str) -> Option<String> {
    let users = resolver.find_by_login(login).await.unwrap();
    let [user] = &*users else { return None };
    Some(user.user_id.as_str().to_owned())
}

async fn logins(resolver: &PasswdResolver, terms: &[(&str, &str)]) -> String {
    let terms: Vec<_> = terms
        .iter()
        .map(|&(field, pattern)| SearchTerm { field: field.to_owned(), pattern: pattern.to_owned() })
        .collect();
    let (found, _) = resolver.search(&terms).await.unwrap();
    found.iter().map(|entry| entry.login.as_str()).collect::<Vec<_>>().join(" ")
}

#[tokio::test]
async fn a_user_is_found_by_login_and_by_uid() {
    let (_dir, resolver) = resolver(USERS);
    let entry = resolver.find_by_login("alice").await.unwrap().remove(0);
    let attributes: Vec<_> = entry.attributes.iter().map(|(name, value)| format!("{name}={value}")).collect();
    assert_eq!(
        attributes,
        [
            "description=Alice van der Berg,Room 5,0171-1,030-1,alice@corp.example",
            "email=alice@corp.example",
            "givenname=Alice",
            "mobile=0171-1",
            "phone=030-1",
            "surname=van der Berg",
            "userid=1000",
            "username=alice",
        ]
    );
    assert_eq!(resolver.find_by_uid(&UserId::from("1000")).await.unwrap(), Some(entry));
    assert_eq!(uid_of(&resolver, "frank").await.as_deref(), Some("1005"));
    for unknown in ["Alice", "alice ", "", "#", "# people", "1000"] {
        assert_eq!(uid_of(&resolver, unknown).await, None, "{unknown:?}");
    }
    assert_eq!(resolver.find_by_uid(&UserId::from("alice")).await.unwrap(), None);
}

#[tokio::test]
async fn passwords_are_verified_by_uid() {
    let (_dir, resolver) = resolver(USERS);
    let unusable = PasswordVerdict::Unusable;
    for (uid, password, expected) in [
        ("1000", "password", PasswordVerdict::Match),
        ("1000", "Password", PasswordVerdict::Mismatch),
        ("1000", "", PasswordVerdict::Mismatch),
        ("1001", "password", PasswordVerdict::Match),
        ("1005", "password", PasswordVerdict::Match),
        ("1002", "password", unusable(UnusableHash::Shadowed)),
        ("1003", "", PasswordVerdict::Mismatch),
        ("e-7", "password", unusable(UnusableHash::UnsupportedScheme)),
        ("9999", "password", PasswordVerdict::Mismatch),
    ] {
        let verdict = match resolver.check_password(&uid.into(), &password.into()).await.unwrap() {
            PasswordCheck::Decided(verdict) => verdict,
            PasswordCheck::Hash(source, hash) => {
                assert!(matches!(source, HashSource::File));
                check_hash(HashSource::File, hash.expose(), password.as_bytes())
            }
        };
        assert_eq!(verdict, expected, "{uid} {password:?}");
    }
}

#[tokio::test]
async fn searches_follow_the_matching_rules() {
    let (_dir, resolver) = resolver(USERS);
    for (terms, expected) in [
        (&[][..], "alice bob carol dave erin frank"),
        (&[("username", "*")], "alice bob carol dave erin frank"),
        (&[("username", "ALICE")], "alice"),
        (&[("username", "*a*")], "alice carol dave frank"),
        (&[("username", "a%")], ""),
        (&[("userid", "<=1001")], "alice bob"),
        (&[("userid", "<1001")], "alice"),
        (&[("userid", "1001")], "bob"),
        (&[("userid", "between 1001,1003")], "bob carol dave"),
        (&[("userid", "bob")], ""),
        // `description` and `email` both match the raw GECOS field.
        (&[("email", "*@corp.example")], "alice"),
        (&[("email", "alice@corp.example")], ""),
        (&[("description", "bob")], "bob"),
        (&[("description", "100%_REAL")], "erin"),
        (&[("description", "*Star*")], "dave"),
        (&[("surname", "*"), ("username", "a*")], "alice"),
        (&[("SurName", "nobody")], ""),
        // Search terms for unknown fields or for the password are ignored.
        (&[("_", "1734"), ("username", "a*")], "alice"),
        (&[("cryptpass", "x"), ("username", "a*")], "alice"),
        (&[("username", "*a*"), ("userid", ">1002")], "dave frank"),
        (&[("searchTerm", "bob")], "bob"),
        (&[("searchTerm", "1002")], "carol"),
        (&[("searchTerm", "*corp*")], "alice"),
        (&[("searchTerm", "$1$*")], ""),
        (&[("searchTerm", "*a*"), ("username", "d*")], "dave"),
    ] {
        assert_eq!(logins(&resolver, terms).await, expected, "{terms:?}");
    }
    assert_eq!(resolver.search(&[]).await.unwrap().0.len(), 6);
}

async fn warning(dir: &TempDir) -> (u64, String) {
    let file = dir.path().join("users").display().to_string();
    let resolver = support::resolver(ResolverKind::Passwd, &[("fileName".into(), file)].into());
    match ask_once(&Question::TestResolver { resolver }).await {
        Answer::ResolverTested(ResolverTest::RowsWithWarning { rows, problem, .. }) => (rows, problem),
        other => panic!("{other:?}"),
    }
}

#[tokio::test]
async fn last_line_wins_and_shared_login_is_ambiguous() {
    let (dir, resolver) = resolver("a::1:1:first\nb::2:1:\na::3:1:again\nb::2:1:second line\n");
    assert_eq!(resolver.find_by_login("a").await.unwrap().len(), 2);
    assert_eq!(warning(&dir).await, (3, "logins with several IDs cannot log in: 1, starting with a".into()));
    assert_eq!(uid_of(&resolver, "b").await.as_deref(), Some("2"));
    let two = resolver.find_by_uid(&UserId::from("2")).await.unwrap().unwrap();
    assert_eq!(two.attributes["description"], "second line");
}

#[tokio::test]
async fn a_shared_id_has_no_password_and_affects_no_other_user() {
    let (_dir, resolver) = resolver("anna:abJnggxhB/yWI:1:1:\nben:abJnggxhB/yWI:1:1:\ncleo::2:1:\n");
    assert!(resolver.check_password(&"1".into(), &"password".into()).await.is_err());
    assert_eq!(uid_of(&resolver, "cleo").await.as_deref(), Some("2"));
}

#[tokio::test]
async fn an_invalid_line_fails_only_the_lookups_that_it_may_answer() {
    let dir = tempfile::tempdir().unwrap();
    fs::write(dir.path().join("users"), b"short:x:5\nb\xf6b:x:1:1:\n:x:2:1:\ngood::4:1:\n").unwrap();
    let resolver = open(&dir).unwrap();
    assert_eq!(
        warning(&dir).await,
        (1, "invalid lines: 3, starting at line 1 (fewer than five fields)".into())
    );
    for (login, count) in [("good", Some(1)), ("nobody", Some(0)), ("short", None), ("böb", None)] {
        assert_eq!(resolver.find_by_login(login).await.ok().map(|users| users.len()), count, "{login}");
    }
    for (id, exists) in [("4", Some(true)), ("9", Some(false)), ("5", None), ("1", None), ("2", None)] {
        assert_eq!(resolver.find_by_uid(&id.into()).await.ok().map(|user| user.is_some()), exists, "{id}");
    }
}

#[track_caller]
fn assert_rejected(result: &Result<PasswdResolver, ResolverError>, misconfigured: bool) {
    match result {
        Err(error) => assert_eq!(error.is_misconfigured, misconfigured, "{error}"),
        Ok(_) => panic!("should be refused"),
    }
}

#[test]
fn unusable_files_are_rejected() {
    let dir = tempfile::tempdir().unwrap();
    let users = dir.path().join("users");
    assert_rejected(&open(&dir), false);
    for content in ["", "# nobody\n\n", "a:b:c\nd\n"] {
        fs::write(&users, content).unwrap();
        assert_rejected(&open(&dir), true);
    }
    let file = File::create(&users).unwrap();
    file.set_len(FILE_BYTES_MAX + 1).unwrap();
    assert_rejected(&open(&dir), true);
    fs::remove_file(&users).unwrap();
    fs::create_dir(&users).unwrap();
    assert_rejected(&open(&dir), true);
}

#[tokio::test]
async fn all_kinds_of_file_changes_are_detected() {
    let (dir, resolver) = resolver("alice:x:1:1:\n");
    let users = dir.path().join("users");

    // Overwrite the file in place without changing its size, right after the first load.
    fs::write(&users, "carol:x:1:1:\n").unwrap();
    resolver.refresh().unwrap();
    assert_eq!(uid_of(&resolver, "alice").await, None);
    assert_eq!(uid_of(&resolver, "carol").await.as_deref(), Some("1"));

    fs::OpenOptions::new().append(true).open(&users).unwrap().write_all(b"dave:x:2:1:\n").unwrap();
    resolver.refresh().unwrap();
    assert_eq!(uid_of(&resolver, "dave").await.as_deref(), Some("2"));

    let new = dir.path().join("new");
    fs::write(&new, "erin_:x:1:1:\ndave:x:9:1:\n").unwrap();
    fs::rename(&new, &users).unwrap();
    resolver.refresh().unwrap();
    assert_eq!(uid_of(&resolver, "dave").await.as_deref(), Some("9"));
}

#[tokio::test]
async fn file_is_reloaded_automatically() {
    let (dir, resolver) = resolver("alice:x:1:1:\n");
    fs::write(dir.path().join("users"), "bob:x:2:1:\n").unwrap();
    let deadline = Instant::now() + TEST_TIMEOUT;
    while uid_of(&resolver, "bob").await.is_none() {
        assert!(Instant::now() < deadline, "the change was never noticed");
        tokio::task::yield_now().await;
    }
    assert_eq!(uid_of(&resolver, "alice").await, None);
}

#[tokio::test]
async fn users_of_a_deleted_file_are_not_served() {
    let (dir, resolver) = resolver("alice:x:1:1:\n");
    let users = dir.path().join("users");
    fs::remove_file(&users).unwrap();
    assert!(matches!(resolver.refresh(), Err(ResolverError { is_misconfigured: false, .. })));
    assert!(resolver.find_by_login("alice").await.is_err());
    assert!(resolver.check_password(&"1".into(), &"password".into()).await.is_err());
    assert!(resolver.inspect().await.is_err());
    assert_eq!(resolver.content_hash(), None);

    fs::write(&users, "alice:x:5:1:\n").unwrap();
    resolver.refresh().unwrap();
    assert_eq!(uid_of(&resolver, "alice").await.as_deref(), Some("5"));
}

/// Expected value from `printf 'alice:x:1:1:\n' | sha256sum`.
#[test]
fn the_content_hash_is_sha256_of_the_file() {
    let (_dir, resolver) = resolver("alice:x:1:1:\n");
    let hash: String = resolver.content_hash().unwrap().iter().map(|byte| format!("{byte:02x}")).collect();
    assert_eq!(hash, "33ef4d5ff495cae6625027364efaf51eb6da34ed7cd87379d1191a70d36eb887");
}

#[tokio::test]
async fn symbolic_links_are_followed() {
    let dir = tempfile::tempdir().unwrap();
    fs::write(dir.path().join("real"), "alice:x:1:1:\n").unwrap();
    std::os::unix::fs::symlink(dir.path().join("real"), dir.path().join("users")).unwrap();
    let resolver = open(&dir).unwrap();
    assert_eq!(uid_of(&resolver, "alice").await.as_deref(), Some("1"));
}

#[tokio::test]
async fn a_locked_password_is_reported_but_does_not_disable_the_account() {
    let (_dir, resolver) = resolver(USERS);
    for (login, is_locked) in [("erin", true), ("alice", false), ("carol", false)] {
        let account = resolver.find_by_login(login).await.unwrap()[0].account;
        assert_eq!((account.restriction.is_some(), account.is_disabled), (is_locked, false), "{login}");
    }
}

#[tokio::test]
async fn the_groups_of_a_vanished_user_are_unknown() {
    let users = support::resolver(ResolverKind::Passwd, &[("content".into(), "bob::8:1:\n".into())].into());
    let groups_of = |id: &str| Question::UserGroups { resolver: users.clone(), user_id: id.into() };
    assert!(matches!(ask_once(&groups_of("8")).await, Answer::Groups(_)));
    let answer = ask_once(&groups_of("9")).await;
    assert_eq!(answer.resolver_failure().unwrap().message, "the user no longer exists");
}
