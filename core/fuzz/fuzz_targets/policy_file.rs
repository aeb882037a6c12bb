//! Fuzzes the policy file parser. Imported policies must survive an export and re-import.

#![no_main]

use std::sync::Arc;

use libfuzzer_sys::fuzz_target;
use tessera_core::policy::Policy;
use tessera_core::policy::import_export::{export, import};
use tessera_core::user::PolicyName;

fuzz_target!(|file: &str| {
    let Ok(policies) = import(file) else { return };
    for (name, record) in policies {
        // Skip names and values that the file format cannot represent.
        let plain = name.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'_');
        let texts =
            [&record.action, &record.realm, &record.user, &record.client, &record.time, &record.scope];
        if !plain || texts.iter().any(|text| text.contains(['\'', '\r', '\n']) || text.trim().is_empty()) {
            continue;
        }
        let before = Policy::compile(PolicyName::from(name), Arc::new(record));
        let again = import(&export([&before])).expect("an exported file should parse");
        let (name, record) = again.into_iter().next().expect("the export should contain one policy");
        let after = Policy::compile(PolicyName::from(name), Arc::new(record));
        assert_eq!((after.name, after.fields), (before.name, before.fields));
    }
});
