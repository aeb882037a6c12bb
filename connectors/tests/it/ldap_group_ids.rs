//! Membership by stable ID, with and without `memberOf`.

use std::collections::BTreeMap;
use std::sync::Arc;

use tessera_core::decision::facts::{Answer, Question};
use tessera_core::resolver::roster::Freshness;
use tessera_core::user::group::{Group, VisibleGroups};

use super::clock::Clock;
use super::ldap::{ldap_resolver, uri};
use super::ldap_groups::add;
use super::slapd::{CONFIGURATION, ROOT, Slapd};
use super::support::TestResolver;

const ALICE: &str = "uid=alice,dc=example";
const BOB: &str = "uid=bob,dc=example";
const VPN: &str = "cn=vpn,dc=example";

async fn add_group(slapd: &Slapd, name: &str, member: &str) {
    add(
        slapd,
        &format!("cn={name},dc=example"),
        &[("objectClass", &["groupOfNames"]), ("member", &[member])],
    )
    .await;
}

/// Returns a user's groups by name, and checks that the roster agrees.
async fn groups(users: &TestResolver, login: &str) -> BTreeMap<String, Arc<Group>> {
    let user_id = users.by_login(login).await.unwrap().unwrap().user_id.clone();
    let answers = (
        users.ask(&Question::UserGroups { resolver: users.resolver.clone(), user_id }).await,
        users
            .ask(&Question::Roster { resolver: users.resolver.clone(), freshness: Freshness::Current })
            .await,
    );
    let (Answer::Groups(VisibleGroups { list: found, .. }), Answer::Roster(roster)) = &answers else {
        panic!("{answers:?}")
    };
    let listed = &roster.users().iter().find(|user| *user.login == *login).unwrap().groups;
    let [found, listed]: [BTreeMap<_, _>; 2] = [found, listed]
        .map(|all| all.iter().map(|group| (group.name.to_string(), Arc::clone(group))).collect());
    assert_eq!(found, listed);
    found
}

async fn readability(users: &TestResolver, group: &Group) -> Answer {
    users.ask(&Question::GroupIsReadable { resolver: users.resolver.clone(), id: group.id.clone() }).await
}

#[tokio::test]
#[ignore = "servers: needs slapd"]
async fn id_follows_a_rename_and_not_the_name() {
    // The clock must run, or the first roster would stay current.
    for overlay in ["overlay memberof", ""] {
        let posix = ("modulepath", "include /etc/ldap/schema/nis.schema\nmodulepath");
        let slapd = Slapd::with_changes(&[("overlay memberof", overlay), posix]);
        add_group(&slapd, "vpn", ALICE).await;
        add_group(&slapd, "outer", VPN).await;
        add(
            &slapd,
            "cn=unix,dc=example",
            &[("objectClass", &["posixGroup"]), ("gidNumber", &["7"]), ("memberUid", &["alice"])],
        )
        .await;
        let users = ldap_resolver(&uri(slapd.port), &[]);
        let before = groups(&users, "alice").await;
        assert_eq!(Vec::from_iter(before.keys()), ["outer", "unix", "vpn"]);
        assert!(groups(&users, "bob").await.is_empty());
        for group in before.values() {
            assert_eq!(readability(&users, group).await, Answer::Verdict(true));
        }

        let (connection, mut ldap) = ldap3::LdapConnAsync::new(&uri(slapd.port)).await.unwrap();
        ldap3::drive!(connection);
        ldap.simple_bind(ROOT.0, ROOT.1).await.unwrap().success().unwrap();
        ldap.modifydn(VPN, "cn=remote", true, None).await.unwrap().success().unwrap();
        add_group(&slapd, "vpn", BOB).await;
        assert_eq!(groups(&users, "alice").await["remote"].id, before["vpn"].id);
        assert_ne!(groups(&users, "bob").await["vpn"].id, before["vpn"].id);
        ldap.delete("cn=remote,dc=example").await.unwrap().success().unwrap();
        assert_eq!(readability(&users, &before["vpn"]).await, Answer::Verdict(false));
    }
}

#[tokio::test]
#[ignore = "servers: needs slapd"]
async fn posix_primary_group_counts_without_a_member_list() {
    for overlay in ["overlay memberof", ""] {
        let posix = ("modulepath", "include /etc/ldap/schema/nis.schema\nmodulepath");
        let slapd = Slapd::with_changes(&[("overlay memberof", overlay), posix]);
        for (name, number) in [("staff", "7"), ("guests", "8")] {
            let attributes = [("objectClass", &["posixGroup"][..]), ("gidNumber", &[number])];
            add(&slapd, &format!("cn={name},dc=example"), &attributes).await;
        }
        let classes = &["inetOrgPerson", "posixAccount"][..];
        let numbers = [("uidNumber", &["8"][..]), ("gidNumber", &["7"])];
        let names = [("cn", &["Pia"][..]), ("sn", &["P"]), ("homeDirectory", &["/home/pia"])];
        add(&slapd, "uid=pia,dc=example", &[&[("objectClass", classes)][..], &numbers, &names].concat())
            .await;
        let users = ldap_resolver(&uri(slapd.port), &[]);
        assert_eq!(Vec::from_iter(groups(&users, "pia").await.keys()), ["staff"]);
        assert!(groups(&users, "bob").await.is_empty());
        slapd.set("uid=pia,dc=example", "gidNumber", "8").await;
        assert_eq!(Vec::from_iter(groups(&users, "pia").await.keys()), ["guests"]);
    }
}

#[tokio::test]
#[ignore = "servers: needs slapd"]
async fn warm_lookup_proves_only_current_memberships() {
    let _clock = Clock::stop();
    let slapd = Slapd::start(0, 1, false);
    add_group(&slapd, "vpn", ALICE).await;
    let users = ldap_resolver(&uri(slapd.port), &[]);
    let expected = Vec::from_iter(groups(&users, "alice").await.into_values());
    assert_eq!(users.by_login("alice").await.unwrap().unwrap().groups.list, expected);
    slapd.set(VPN, "member", BOB).await;
    assert!(users.by_login("alice").await.unwrap().unwrap().groups.list.is_empty());
}

#[tokio::test]
#[ignore = "servers: needs slapd"]
async fn hidden_groups_and_member_lists_are_unreadable() {
    let _clock = Clock::stop();
    for (target, name) in [("dn.exact=cn=vpn,dc=example", VPN), ("attrs=member", "vpn")] {
        let slapd =
            Slapd::with_changes(&[("access to *", &format!("access to {target} by * none\naccess to *"))]);
        add_group(&slapd, "vpn", ALICE).await;
        let root = ldap_resolver(&uri(slapd.port), &[("BINDDN", ROOT.0), ("BINDPW", ROOT.1)]);
        let users = ldap_resolver(&uri(slapd.port), &[]);
        assert_eq!(readability(&users, &groups(&root, "alice").await["vpn"]).await, Answer::Verdict(false));
        assert_eq!(groups(&users, "alice").await[name].is_hidden, name == VPN);
    }
}

/// RFC 2307, section 2.3.
#[tokio::test]
#[ignore = "servers: needs slapd"]
async fn member_uid_holds_the_uid_whatever_the_login_is() {
    let _clock = Clock::stop();
    let slapd = Slapd::with_changes(&[("modulepath", "include /etc/ldap/schema/nis.schema\nmodulepath")]);
    for (name, member) in [("ops", "bob"), ("namesakes", "Brown")] {
        let attributes =
            [("objectClass", &["posixGroup"][..]), ("gidNumber", &["7"]), ("memberUid", &[member])];
        add(&slapd, &format!("cn={name},dc=example"), &attributes).await;
    }
    let users = ldap_resolver(&uri(slapd.port), &[("LOGINNAMEATTRIBUTE", "sn"), ("LDAPFILTER", "(sn=%s)")]);
    assert_eq!(Vec::from_iter(groups(&users, "Brown").await.keys()), ["ops"]);
}

#[tokio::test]
#[ignore = "servers: needs slapd"]
async fn groups_are_found_in_the_whole_naming_context() {
    let _clock = Clock::stop();
    for suffix in ["o=acme,dc=example,dc=com", "o=acme"] {
        let ldif = format!(
            "dn: {suffix}\nobjectClass: organization\n\ndn: ou=people,{suffix}\nobjectClass: organizationalUnit\n\n\
             dn: uid=pia,ou=people,{suffix}\nobjectClass: inetOrgPerson\ncn: Pia\nsn: P\n\n\
             dn: cn=staff,{suffix}\nobjectClass: groupOfNames\nmember: uid=pia,ou=people,{suffix}\n"
        );
        let slapd = Slapd::start_with(&CONFIGURATION.replace("dc=example", suffix), &ldif, false);
        let (base, root) = (format!("ou=people,{suffix}"), format!("cn=root,{suffix}"));
        let users =
            ldap_resolver(&uri(slapd.port), &[("LDAPBASE", &base), ("BINDDN", &root), ("BINDPW", ROOT.1)]);
        assert_eq!(readability(&users, &groups(&users, "pia").await["staff"]).await, Answer::Verdict(true));
    }
}

#[tokio::test]
#[ignore = "servers: needs slapd"]
async fn dynamic_group_has_its_name() {
    let _clock = Clock::stop();
    for attributes in ["member+memberOf", "member"] {
        let slapd = Slapd::with_changes(&[
            ("moduleload memberof", "include /etc/ldap/schema/dyngroup.schema\nmoduleload dynlist"),
            (
                "overlay memberof",
                &format!("overlay dynlist\ndynlist-attrset groupOfURLs memberURL {attributes}"),
            ),
        ]);
        let group =
            [("objectClass", &["groupOfURLs"][..]), ("memberURL", &["ldap:///dc=example??sub?(uid=alice)"])];
        add(&slapd, VPN, &group).await;
        let users = ldap_resolver(&uri(slapd.port), &[]);
        let found = groups(&users, "alice").await;
        assert_eq!(found.contains_key("vpn"), attributes.contains("memberOf"));
        for group in found.values() {
            assert_eq!(readability(&users, group).await, Answer::Verdict(true));
        }
        assert!(groups(&users, "bob").await.is_empty());
    }
}
