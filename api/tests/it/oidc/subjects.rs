//! `sub` stays with a person, and is never reassigned (Core specification, section 2).

use serde_json::Value;

use super::browser::encode;
use super::site::{PASSWORD, RESOLVER, Site, run_cases};
use crate::cases::cases;
use crate::server::Server;
use crate::test_cluster::{records, restore_records};

async fn subject(site: &Site<'_>, user: &str) -> Value {
    Box::pin(site.sign_in(user)).await.1.claims["sub"].clone()
}

/// Each user is `login,ID`.
async fn import(site: &Site<'_>, resolver: &str, users: &[&str]) {
    let rows: Vec<_> = users.iter().map(|user| format!("{user},,,,,,ab0zLCrnwq.LQ")).collect();
    let form = format!("resolver={resolver}&file={}", encode(&rows.join("\n")));
    site.configure("/tools/import_users", &form).await;
}

async fn use_resolver(site: &Site<'_>, name: &str) {
    let spec = RESOLVER.replace(".users", &format!(".{name}"));
    site.configure("/system/setRealm", &format!("realm=office&resolvers={spec}")).await;
}

async fn migrate_to_list(site: &Site<'_>) {
    import(site, "list", &["alice,alice", "bob,2"]).await;
    site.configure("/tools/migrate_resolver", "from=users&to=list").await;
    use_resolver(site, "list").await;
}

async fn replace_token(site: &Site<'_>, serial: &str, user: &str) {
    site.configure("/admin/remove", &format!("serial={serial}")).await;
    site.admin.enroll(serial, &format!("user={user}")).await;
}

async fn survives_renames_migration_and_restores(site: &Site<'_>) {
    let first = subject(site, "alice").await;
    let backup = records(site.node()).await;
    replace_token(site, "alice", "alice").await;
    assert_eq!(subject(site, "alice").await, first);
    restore_records(site.node(), &backup).await;
    migrate_to_list(site).await;
    assert_eq!(subject(site, "alice").await, first);
    site.configure("/system/setResolver", "name=people&previous_name=list&type=sqlresolver").await;
    import(site, "people", &["alicia,alice"]).await;
    site.configure("/admin/unblock", "user=alicia&same_as=alice").await;
    assert_eq!(subject(site, "alicia").await, first);
    restore_records(site.node(), &backup).await;
    site.sql("UPDATE users SET login = 'alicia' WHERE id = '1001'").await;
    site.configure("/admin/unblock", "user=alicia&same_as=alice").await;
    assert_eq!(subject(site, "alicia").await, first);
}

async fn does_not_pass_with_an_id_and_a_reassigned_token(site: &Site<'_>) {
    let first = subject(site, "alice").await;
    site.sql("UPDATE users SET login = 'dave' WHERE id = '1001'").await;
    site.configure("/admin/assign", "serial=alice&user=dave").await;
    assert_ne!(subject(site, "dave").await, first);
}

async fn returns_after_a_deletion_only_with_an_earlier_token(site: &Site<'_>) {
    migrate_to_list(site).await;
    for deletes_resolver in [false, true] {
        let (alice, (mut browser, bob)) = (subject(site, "alice").await, site.sign_in("bob").await);
        if deletes_resolver {
            use_resolver(site, "users").await;
            site.configure("/system/delResolver", "resolver=list").await;
        } else {
            import(site, "list", &["carol,3"]).await;
        }
        import(site, "list", &["alice,alice", "bob,2"]).await;
        use_resolver(site, "list").await;
        browser.open(&site.wiki.url("")).await.assert_no_code("a session of the former holder");
        assert!(!bob.are_valid(site.node()).await);
        replace_token(site, "alice", "alice").await;
        assert_ne!(subject(site, "alice").await, alice);
        assert_eq!(subject(site, "bob").await, bob.claims["sub"]);
    }
}

async fn does_not_pass_with_a_resolvers_name(site: &Site<'_>) {
    migrate_to_list(site).await;
    let first = subject(site, "bob").await;
    site.configure("/system/setResolver", "name=people&previous_name=list&type=sqlresolver").await;
    import(site, "list", &["bob,2"]).await;
    use_resolver(site, "list").await;
    replace_token(site, "bob", "bob").await;
    assert_ne!(subject(site, "bob").await, first);
}

async fn is_not_issued_for_an_id_that_is_the_login(site: &Site<'_>) {
    site.sql("UPDATE users SET id = login WHERE login = 'carol'").await;
    site.admin.enroll("carol", "user=carol").await;
    site.browser().sign_in(&site.wiki.url(""), "carol", PASSWORD, &site.otp()).await.assert_no_code("carol");
    assert!(site.admin.get("/audit/search?rp=1000").await.text().contains("map userid to a column"));
}

cases! {
    a_subject_stays_with_its_person: run_cases(&[Server::start().await]);
    survives_renames_migration_and_restores,
    does_not_pass_with_an_id_and_a_reassigned_token,
    returns_after_a_deletion_only_with_an_earlier_token,
    does_not_pass_with_a_resolvers_name,
    is_not_issued_for_an_id_that_is_the_login,
}
