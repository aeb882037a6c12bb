//! Passwd files and imported users.

use std::sync::Arc;

use serde_json::json;
use tessera_core::import::managed_users::ManagedUser;
use tessera_core::record::ResolverKind;

use super::{Contract, PEOPLE, SHARING, Subject};
use crate::support::{TestResolver, resolver};

#[tokio::test]
async fn passwd() {
    let (dir, mut contract) = (tempfile::tempdir().unwrap(), Contract::default());
    let file = |name: &str, content: Option<&[u8]>| {
        let path = dir.path().join(name);
        content.inspect(|content| std::fs::write(&path, content).unwrap());
        TestResolver::new(resolver(
            ResolverKind::Passwd,
            &[("fileName".into(), path.display().to_string())].into(),
        ))
    };
    let people = PEOPLE.map(|person| format!("{}::{}:100:\n", person.login, person.uuid)).concat();
    let subject =
        Subject { has_groups: false, ..Subject::new("file", file("people", Some(people.as_bytes()))) };
    contract.holds_for(&subject).await;
    let shared = SHARING.map(|login| format!("{login}:x:1001:100:\n")).concat();
    contract.rejects_a_shared_id("file", &file("shared", Some(shared.as_bytes()))).await;
    for (name, content) in [
        ("missing", None),
        ("empty", Some(&b""[..])),
        ("name in Latin-1", Some(b"ben::2:100:\nanna::1:100:Anna M\xfcller\n")),
        ("line without an ID", Some(b"anna:::100:\nben::2:100:\n")),
        ("cut off in another line", Some(b"ben::2:100:\ncarla::3")),
    ] {
        contract.fails(name, &file(name, content), "1").await;
    }
    contract.finish();
}

#[tokio::test]
async fn imported_users() {
    let imported = |text: String| {
        let mut users = TestResolver::new(resolver(ResolverKind::Sql, &[("Users".into(), text)].into()));
        Arc::make_mut(&mut users.resolver.definition).readonly = true;
        users
    };
    let user = |login: &str, id: &str| ManagedUser {
        username: login.into(),
        userid: id.into(),
        ..ManagedUser::default()
    };
    let people = json!(PEOPLE.map(|person| user(person.login, person.uuid))).to_string();
    let mut contract = Contract::default();
    contract
        .holds_for(&Subject { has_groups: false, ..Subject::new("imported", imported(people.clone())) })
        .await;
    let shared = json!(SHARING.map(|login| user(login, "1001"))).to_string();
    contract.rejects_a_shared_id("imported", &imported(shared)).await;
    contract.fails("cut off", &imported(people.replace(']', "")), PEOPLE[0].uuid).await;
    contract.finish();
}
