//! Which groups a login finds in Active Directory, and how many requests that takes.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use tessera_core::decision::facts::{Answer, Question};
use tessera_core::resolver::roster::Freshness;
use tessera_core::user::group::GroupKey;

use super::clock::Clock;
use super::ldap_groups::{values, with_policy_attributes};
use super::ldap_mock::{Domain, Fault, dn};
use super::support::TestResolver;

const GROUPS: [&str; 5] = ["All", "Domain Users", "Newsletter", "Sales", "VPN"];

fn sid(relative_id: u32) -> Vec<u8> {
    [&[1, 2, 0, 0, 0, 0, 0, 5, 21, 0, 0, 0][..], &relative_id.to_le_bytes()].concat()
}

fn join(domain: &mut Domain, member: &str, group: &str) {
    domain.add(member, "memberOf", dn(group));
    domain.add(group, "member", dn(member));
}

/// Bob's groups have three levels and a cycle. `Newsletter` is a distribution group.
fn domain() -> Domain {
    let mut domain = Domain::default();
    for (member, group) in [
        ("bob", "Sales"),
        ("Sales", "All"),
        ("All", "Sales"),
        ("All", "Newsletter"),
        ("Domain Users", "VPN"),
        ("eve", "Admins"),
        ("Admins", "All"),
    ] {
        join(&mut domain, member, group);
    }
    domain.add("bob", "objectSid", sid(1100));
    domain.add("bob", "primaryGroupID", "513");
    for (group, id) in [("Domain Users", 513), ("Sales", 1101), ("All", 1102), ("VPN", 1103)] {
        domain.add(group, "objectSid", sid(id));
        domain.add("bob", "tokenGroups", sid(id));
    }
    domain
}

fn failing(fault: Fault) -> Domain {
    Domain { fault: Some((fault, |search| search.uses("objectSid"))), ..domain() }
}

fn start(domain: Domain) -> (TestResolver, Arc<Mutex<Domain>>) {
    let (resolver, server) = domain.start(&[]);
    (with_policy_attributes(resolver, &["memberOf"]), server)
}

async fn groups(resolver: &TestResolver) -> Vec<String> {
    values(&resolver.by_login("bob").await.unwrap().unwrap(), "memberOf")
        .into_iter()
        .map(str::to_owned)
        .collect()
}

#[tokio::test]
async fn login_costs_one_search_per_level_and_hundred_groups() {
    let _clock = Clock::stop();
    // The user, three levels, and the `tokenGroups` of the user and the bind account.
    for (member, more_groups, own, requests) in
        [("eve", 3000, 0, 6), ("bob", 90, 90, 6), ("bob", 250, 250, 8)]
    {
        let mut domain = domain();
        (0..more_groups).for_each(|number| join(&mut domain, member, &format!("team{number}")));
        let (resolver, server) = start(domain);
        let found = groups(&resolver).await;
        assert_eq!((&found[..5], found.len()), (&GROUPS.map(dn)[..], 5 + own));
        let searches = std::mem::take(&mut server.lock().unwrap().searches);
        assert_eq!(searches.len(), requests);
        assert!(searches.iter().all(|search| !search.uses("member") && (1..=4).contains(&search.time_limit)));
    }
}

#[tokio::test]
async fn groups_cost_nothing_unless_a_rule_needs_them() {
    let _clock = Clock::stop();
    let (resolver, server) = domain().start(&[]);
    let user_id = resolver.by_login("bob").await.unwrap().unwrap().user_id.clone();
    assert_eq!(server.lock().unwrap().searches.len(), 1);
    let answer = resolver.ask(&Question::UserGroups { resolver: resolver.resolver.clone(), user_id }).await;
    assert!(matches!(&answer, Answer::Groups(all) if all.list.len() == GROUPS.len()), "{answer:?}");
    assert_eq!(server.lock().unwrap().searches.len(), 1 + 6);
}

#[tokio::test]
async fn hidden_attributes_hide_no_group() {
    let _clock = Clock::stop();
    for (name, hidden) in [
        ("bob", &["memberOf"][..]),
        ("bob", &["tokenGroups"]),
        ("All", &["nTSecurityDescriptor"]),
        ("Sales", &["memberOf"]),
        ("All", &["distinguishedName"]),
    ] {
        let mut domain = domain();
        domain.entry(name).retain(|attribute, _| !hidden.contains(attribute));
        assert_eq!(groups(&start(domain).0).await, GROUPS.map(dn), "{name} {hidden:?}");
    }
}

fn hide_member_of(domain: &mut Domain, name: &str) {
    domain.entry(name).retain(|attribute, _| !["memberOf", "nTSecurityDescriptor"].contains(attribute));
}

#[tokio::test]
async fn member_of_may_be_hidden_on_any_set_of_entries() {
    let _clock = Clock::stop();
    for set in 0..32 {
        let mut domain = domain();
        for (bit, name) in [(1, "bob"), (2, "Sales"), (4, "All"), (8, "Domain Users")] {
            if set & bit != 0 {
                hide_member_of(&mut domain, name);
            }
        }
        if set & 16 != 0 {
            domain.entry("bob").remove("tokenGroups");
        }
        assert_eq!(groups(&start(domain).0).await, GROUPS.map(dn), "{set:05b}");
    }
}

#[tokio::test]
async fn member_of_may_be_hidden_everywhere_despite_the_access_rights() {
    let _clock = Clock::stop();
    let mut domain = domain();
    for entry in domain.entries.values_mut() {
        entry.retain(|attribute, _| !["memberOf", "tokenGroups"].contains(attribute));
    }
    assert_eq!(groups(&start(domain).0).await, GROUPS.map(dn));
}

#[tokio::test]
async fn member_search_is_paged_beyond_the_size_limit() {
    let _clock = Clock::stop();
    let mut domain = domain();
    (0..1001).for_each(|number| join(&mut domain, "bob", &format!("team{number}")));
    hide_member_of(&mut domain, "bob");
    assert_eq!(groups(&start(domain).0).await.len(), GROUPS.len() + 1001);
}

#[tokio::test]
async fn hidden_member_of_fails_the_lookup_if_members_cannot_be_searched() {
    let _clock = Clock::stop();
    let mut domain = Domain { fault: Some((Fault::Code(3), |search| search.uses("member"))), ..domain() };
    hide_member_of(&mut domain, "All");
    assert!(start(domain).0.by_login("bob").await.unwrap_err().contains("timeLimitExceeded"));
}

#[tokio::test]
async fn hidden_group_does_not_hide_its_parents() {
    let _clock = Clock::stop();
    let mut domain = domain();
    domain.entries.remove(&dn("All"));
    assert_eq!(groups(&start(domain).0).await, GROUPS.map(dn));
}

#[tokio::test]
async fn hidden_security_group_may_be_in_a_hidden_distribution_group() {
    let _clock = Clock::stop();
    let mut domain = domain();
    for (member, group) in [("bob", "Team"), ("Team", "List"), ("List", "Top")] {
        join(&mut domain, member, group);
    }
    domain.entries.retain(|name, _| ![dn("Team"), dn("List")].contains(name));
    domain.add("bob", "tokenGroups", sid(1105));
    domain.add("Newsletter", "objectSid", sid(1104));
    for (group, id) in [("Top", 1106), ("Admins", 1107)] {
        domain.add(group, "objectSid", sid(id));
        // A global security group.
        domain.add(group, "groupType", "-2147483646");
    }
    (0..3000).for_each(|number| join(&mut domain, "eve", &format!("team{number}")));
    domain.entry("eve").remove("memberOf");
    let (users, server) = start(domain);
    let gap = *users.by_login("bob").await.unwrap().unwrap().groups.gaps.values().next().unwrap();
    for (name, expected) in [("Top", true), ("Admins", false)] {
        server.lock().unwrap().searches.clear();
        let (resolver, group) = (users.resolver.clone(), GroupKey::Dn(dn(name).into()));
        let answer = users.ask(&Question::GroupIsHidden { resolver, group, gap }).await;
        assert!(matches!(answer, Answer::Verdict(hidden) if hidden == expected), "{name}: {answer:?}");
        // The group's DN, its member list, and its member.
        assert_eq!(server.lock().unwrap().searches.len(), 3);
    }
}

#[tokio::test]
async fn foreign_and_well_known_groups_are_not_hidden() {
    let _clock = Clock::stop();
    let mut domain = domain();
    domain.add("bob", "memberOf", "CN=Partners,DC=other,DC=example");
    domain.add("bob", "memberOf", "CN=Branch,DC=child,DC=corp,DC=example");
    // S-1-5-32-545 and S-1-5-11.
    domain.add("bob", "tokenGroups", [1, 2, 0, 0, 0, 0, 0, 5, 32, 0, 0, 0, 33, 2, 0, 0]);
    domain.add("bob", "tokenGroups", [1, 1, 0, 0, 0, 0, 0, 5, 11, 0, 0, 0]);
    domain.add("Newsletter", "objectSid", sid(1104));
    assert!(start(domain).0.by_login("bob").await.unwrap().unwrap().groups.gaps.is_empty());
}

#[tokio::test]
async fn ranged_member_of_is_completed_for_logins_and_reported_by_rosters() {
    let _clock = Clock::stop();
    let mut domain = domain();
    domain.entry("All").remove("memberOf");
    domain.add("All", "memberOf;range=0-0", dn("Sales"));
    let (resolver, _) = start(domain);
    assert_eq!(groups(&resolver).await, GROUPS.map(dn));
    let question = Question::Roster { resolver: resolver.resolver.clone(), freshness: Freshness::Current };
    assert!(matches!(resolver.ask(&question).await, Answer::Roster(roster) if roster.lacks_groups));
}

#[tokio::test]
async fn incomplete_group_search_fails_the_lookup() {
    let _clock = Clock::stop();
    for (code, expected) in
        [(3, "timeLimitExceeded"), (4, "size limit"), (10, "referral"), (11, "adminLimitExceeded")]
    {
        let problem = start(failing(Fault::Code(code))).0.by_login("bob").await.unwrap_err();
        assert!(problem.contains(expected), "{problem}");
    }
}

/// A slow group search fails only the affected user's login.
#[tokio::test]
async fn slow_group_search_does_not_block_the_server() {
    let clock = Clock::stop();
    let (mut resolver, server) = start(failing(Fault::NoResponse));
    let searches =
        || server.lock().unwrap().searches.iter().filter(|search| search.uses("objectSid")).count();
    // Advance the clock only once the directory has received all group searches.
    let has_searches = |count| searches() >= count;
    assert!(clock.skip_time_while(|| has_searches(1), resolver.by_login("bob")).await.is_err());
    // Run concurrently, so that no successful response resets the timeout count.
    let lookups =
        futures::future::join3(resolver.by_login("bob"), resolver.by_login("bob"), resolver.by_login("bob"));
    let timed_out = clock.skip_time_while(|| has_searches(4), lookups).await;
    assert!(timed_out.0.is_err() && timed_out.1.is_err() && timed_out.2.is_err(), "{timed_out:?}");
    assert_eq!(searches(), 4);
    assert_eq!(resolver.connectors.status().blocked_servers, 0);
    resolver.resolver.attributes = Arc::default();
    assert!(resolver.by_login("bob").await.unwrap().is_some());
}

#[tokio::test]
async fn connection_test_says_if_it_skipped_users() {
    let _clock = Clock::stop();
    for (seconds, is_sample) in [(0, false), (1, true)] {
        let mut domain = domain();
        domain.add("Newsletter", "objectSid", sid(1104));
        domain.add("eve", "objectSid", sid(1105));
        domain.add("eve", "primaryGroupID", "513");
        domain.add("eve", "tokenGroups", sid(513));
        let (users, server) =
            domain.start(&[("LDAPSEARCHFILTER", "(&(sAMAccountName=*)(primaryGroupID=513))")]);
        let has_started = || server.lock().unwrap().searches.iter().any(|search| search.uses("objectSid"));
        let delay_first_user = async {
            while !has_started() {
                tokio::task::yield_now().await;
            }
            tokio::time::advance(Duration::from_secs(seconds)).await;
            std::future::pending().await
        };
        let answer = tokio::select! {
            answer = users.test() => answer,
            never = delay_first_user => never,
        };
        assert_eq!(format!("{answer:?}").contains("only a sample"), is_sample, "{answer:?}");
    }
}
