//! Fuzzes the user, realm, client and time conditions. A list that contains only exclusions must match nothing.

#![no_main]

use std::net::IpAddr;
use std::sync::Arc;

use libfuzzer_sys::fuzz_target;
use tessera_core::decision::Stop;
use tessera_core::policy::condition::client::{ClientCondition, RequestClient};
use tessera_core::policy::condition::realm::RealmCondition;
use tessera_core::policy::condition::time::TimeCondition;
use tessera_core::policy::condition::user::UserCondition;
use tessera_core::policy::{Directory, Identity};
use tessera_core::time::UnixMillis;
use tessera_core::time::time_zone::Zone;
use tessera_core::user::UserEntry;

struct EmptyDirectory;

impl Directory for EmptyDirectory {
    fn find(&mut self, _: &str, _: &str) -> Result<Option<Arc<UserEntry>>, Stop> {
        Ok(None)
    }
}

fn has_only_exclusions(list: &str, separator: char) -> bool {
    list.split(separator).map(str::trim).all(|entry| entry.is_empty() || entry.starts_with(['-', '!']))
}

fuzz_target!(|input: (&str, &str, &str, &str, u64, u32)| {
    let (user, realm, client, time, instant, address) = input;
    let who = Identity {
        login: "hans",
        lowercase_login: None,
        realm: Some("r1"),
        resolver: Some("res1"),
        entry: None,
    };
    if let Ok(condition) = UserCondition::parse(user) {
        let class = condition.specificity(&who, &mut EmptyDirectory).expect("lookups cannot fail");
        assert!(class.is_none() || !has_only_exclusions(user, ','));
    }
    let class = RealmCondition::parse(realm).specificity("r1");
    assert!(class.is_none() || !has_only_exclusions(realm, ','));
    if let Ok(condition) = ClientCondition::parse(client) {
        let class = condition
            .specificity(RequestClient { address: Some(IpAddr::from(address.to_be_bytes())), nas: None });
        assert!(class.is_none() || !has_only_exclusions(client, ','));
    }
    if let Ok(condition) = TimeCondition::parse(time) {
        assert!(
            !condition.matches(Zone::default().wall_time(UnixMillis(instant)))
                || !has_only_exclusions(time, ';')
        );
    }
});
