//! Fuzzes the policy action parser. Rewriting an action field must preserve its items.

#![no_main]

use libfuzzer_sys::fuzz_target;
use tessera_core::policy::Scope;
use tessera_core::policy::action_syntax::{ActionMap, RawValue, quoted, replace_legacy_names};
use tessera_core::policy::forward_server::{replace_sealed, seal_secrets, servers};
use tessera_core::policy::validate::check_actions;

fuzz_target!(|text: &str| {
    let Ok(items) = ActionMap::parse(text) else { return };
    for scope in Scope::ALL {
        let _ = check_actions(scope.name(), &items);
    }
    let _ = replace_legacy_names(text);
    // A value round-trips unless it contains both kinds of quotes.
    for (_, written) in items.iter() {
        if let RawValue::Text(value) = written
            && !(value.contains('"') && value.contains('\''))
        {
            let again =
                ActionMap::parse(&format!("k={}", quoted(value))).expect("a quoted value should parse");
            assert_eq!(again.get("k"), Some(written));
        }
    }
    let sealed =
        seal_secrets(text, |_| Ok::<_, ()>("sealed".to_owned())).expect("the action field should parse");
    let _ = servers(text);
    let same = replace_sealed(text, |_| Ok::<_, ()>(None)).expect("the action field should parse");
    assert_eq!(same, text);
    let after = ActionMap::parse(&sealed).expect("a rewritten field should parse");
    for (key, written) in items.iter().filter(|(key, _)| *key != "forward_server") {
        assert_eq!(after.get(key), Some(written));
    }
});
