//! privacyIDEA's resolvers and realms. The expected meanings come from its resolver classes and `lib/realm.py`.

use tessera_migrate::Plan;
use tessera_migrate::plan::ResolverDefinition;
use tessera_migrate::report::{Direction, Kind};

use super::fixture::{Migration, Sample};

const LDAP: &str = "werkldap";
const SQL: &str = "portalsql";
const ONLY_PASSTHRU: &str = "PRAGMA foreign_keys = OFF; DELETE FROM policycondition; DELETE FROM policy;
    INSERT INTO policy (name, active, scope, action, priority) VALUES ('open', 1, 'authentication', 'passthru=userstore', 1)";

async fn set(old: &Sample, key: &str, value: &str) {
    let value = value.replace('\'', "''");
    old.execute(&format!("UPDATE resolverconfig SET Value = '{value}' WHERE Key = '{key}'")).await;
}

fn parameter<'a>(plan: &'a Plan, resolver: &str, key: &str) -> &'a str {
    let resolver = plan.resolvers.iter().find(|known| known.name == resolver).unwrap();
    let ResolverDefinition::External { parameters, .. } = &resolver.definition else { panic!() };
    parameters[key].expose()
}

#[tokio::test]
async fn lenient_parameter_forms_are_translated() {
    let old = Sample::copy("privacyidea");
    let mapping = r#"{"email":"mail","username":"uid"}"#;
    for (resolver, key, value, new_key, expected) in [
        (
            LDAP,
            "LDAPURI",
            "a.example,LDAPS://b.example:636",
            "LDAPURI",
            "ldap://a.example, ldaps://b.example:636",
        ),
        (LDAP, "USERINFO", "{'email':'mail'}", "USERINFO", mapping),
        (LDAP, "USERINFO", "{ \"email\" : \"cn\",\n\"email\": \"mail\", }", "USERINFO", mapping),
        (LDAP, "USERINFO", "email: mail\nphone:\nusername: cn", "USERINFO", mapping),
        (LDAP, "USERINFO", "", "USERINFO", r#"{"username":"uid"}"#),
        (LDAP, "AUTHTYPE", "Anonymous", "BINDDN", ""),
        (LDAP, "LDAPSEARCHFILTER", "", "LDAPSEARCHFILTER", "(uid=*)"),
        (
            SQL,
            "Where",
            "Unit == it's AND mail like %.org",
            "Where",
            r#""Unit" = 'it''s' AND "mail" LIKE '%.org'"#,
        ),
        (SQL, "Map", "{email: mail, 'username': uid,}", "Map", mapping),
        (SQL, "Database", "pi?charset=utf8", "Database", "pi"),
        (SQL, "Database", "pi?sslmode=require", "conParams", "sslmode=require"),
    ] {
        set(&old, key, value).await;
        let mut plan = old.read().await;
        assert_eq!(parameter(&plan, resolver, new_key), expected);
        assert!(!plan.report.entry(Kind::Resolver, resolver).is_loss(), "{value}");
    }
}

#[tokio::test]
async fn stricter_lookups_are_announced() {
    let old = Sample::copy("privacyidea");
    set(&old, "USERINFO", "{email: [mail]}").await;
    old.execute(ONLY_PASSTHRU).await;
    old.execute("UPDATE resolver SET rtype = 'sqlresolver' WHERE name = 'personal'").await;
    let mut plan = old.read().await;
    for (kind, name, resolver) in
        [(Kind::Resolver, LDAP, LDAP), (Kind::Resolver, SQL, SQL), (Kind::Realm, "hauptsitz", "personal")]
    {
        let effect = &plan.report.entry(kind, name).affects[0];
        assert_eq!(effect.direction, Direction::MayReject);
        assert_eq!(effect.logins.resolvers, [resolver]);
    }
}

#[tokio::test]
async fn resolvers_keep_their_search_order() {
    let old = Sample::copy("privacyidea");
    for (change, first) in [
        ("UPDATE resolverrealm SET priority = 0 WHERE id = 1", SQL),
        ("UPDATE resolverrealm SET priority = 1001 WHERE id = 2", "personal"),
        ("UPDATE resolverrealm SET priority = NULL, id = 100 - id", "personal"),
        ("DROP TABLE conditional_access_policies", SQL),
    ] {
        old.execute(change).await;
        assert_eq!(old.read().await.realms["hauptsitz"][0], first, "{change}");
    }
}

/// Two resolvers read one table, with the parameters that `pi-manage config resolver create_internal` writes.
#[tokio::test(flavor = "multi_thread")]
async fn internal_user_store_keeps_its_priorities_and_filters() {
    let migration = Migration::start("privacyidea").await;
    let old = &migration.old;
    let file = format!("{}?timeout=5", old.path("old.sqlite"));
    for (key, value) in [
        ("Driver", "sqlite"),
        ("Server", "/"),
        ("Database", &file),
        ("Table", "users_x"),
        ("Where", "unit == staff"),
    ] {
        set(old, key, value).await;
    }
    old.execute(ONLY_PASSTHRU).await;
    // The hash is `printf password | openssl sha1 -binary | base64`.
    old.execute(
        "UPDATE policy SET resolver = 'portalsql';
         CREATE TABLE users_x (nr INTEGER, login VARCHAR(40), unit TEXT, hash DEFAULT '{SHA}W6ph5Mm5Pz8GgiULbPgzG37mj9g=');
         INSERT INTO users_x (nr, login, unit) VALUES
             (1, 'ulf', 'staff'), (2, 'ulf', 'guests'), (3, 'uta', 'guests'), (4, 'udo', 'staff');
         UPDATE resolver SET rtype = 'sqlresolver' WHERE id = 2;
         DELETE FROM resolverconfig WHERE resolver_id = 2;
         INSERT INTO resolverconfig (resolver_id, Key, Value, Type)
             SELECT 2, Key, replace(Value, '== staff', '== guests'), Type FROM resolverconfig WHERE resolver_id = 3;
         INSERT INTO resolverrealm (resolver_id, realm_id, priority) VALUES (2, 1, 3), (3, 2, 2000)",
    )
    .await;
    let report = migration.run().to_string();
    assert!(report.contains("users_x in the old server's database"), "{report}");
    for (user, realm, expected) in [
        ("ulf", "hauptsitz", true),
        ("ULF", "hauptsitz", true),
        ("uta", "hauptsitz", false),
        ("ulf", "werk", false),
        (r"NT\udo", "werk", true),
    ] {
        assert_eq!(migration.can_log_in(user, realm, "password").await, expected, "{user} {realm}");
    }
}
