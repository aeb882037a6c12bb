//! Fuzzes the parsers for user, realm, resolver and token names and for durations. Parsed parts must be substrings of
//! the input.

#![no_main]

use libfuzzer_sys::fuzz_target;
use tessera_core::configuration::Configuration;
use tessera_core::decide::directory::user::UserParams;
use tessera_core::decide::tokens::set_properties::TokenProperty;
use tessera_core::resolver::resolver_name::{parse_spec, spec};
use tessera_core::settings::{check, parse_duration};
use tessera_core::text::wildcard::matches_pattern;
use tessera_core::user::RealmName;

fuzz_target!(|input: (String, String, String)| {
    let (user, realm, res_conf) = input;
    let params = UserParams { user: user.clone(), realm: Some(realm.clone()), res_conf: Some(res_conf) };
    let realms = [(RealmName::from("a"), Default::default())].into();
    let configuration = Configuration { realms, ..Configuration::default() };
    if let Some(parsed) = params.parse(&configuration) {
        assert!(user.contains(parsed.login));
        assert!(params.realm().is_none_or(|name| parsed.realm == Some(RealmName::normalized(name))));
    }
    if let Ok(name) = RealmName::parse(&realm) {
        assert_eq!(RealmName::parse(name.as_str()).as_ref(), Ok(&name));
        assert_eq!(RealmName::normalized(name.as_str()), name);
    }
    if let Some((kind, name)) = parse_spec(&user) {
        assert_eq!(parse_spec(spec(kind, name).as_str()), Some((kind, name)));
    }
    assert!(matches_pattern("*", &user));
    let _ = matches_pattern(&realm, &user);
    let _ = TokenProperty::parse(&realm, &user);
    let _ = parse_duration(&user);
    let _ = check(&realm, &user);
});
