//! Migrations for data stored by earlier versions.
//!
//! The leader runs each migration once, after all members stop writing the old format. [`Key::Upgrades`] lists the
//! completed ones.

mod exact_ids;
mod key_counters;
mod token_realms;

use std::sync::Arc;

pub use exact_ids::{EXACT_IDS_MIGRATION, FindDamagedIds};
pub use key_counters::{AlignKeyCounters, KEY_COUNTERS_MIGRATION};
pub use token_realms::{
    AUTO_ASSIGN_PATTERNS, FixTokenRealms, REALM_ACTIONS, RealmEvidence, RealmFixCounts, RealmOrigin,
    multi_realm_tokens,
};

use crate::configuration::Configuration;
use crate::context::{Context, Request};
use crate::decide::system::policy::seal;
use crate::decision::Stop;
use crate::record::{IndexKey, Key, PolicyV1, Record, TokenType, UpgradesV1};
use crate::state::StateRead;
use crate::token::with_sealed_server;

pub const TOKEN_REALMS_MIGRATION: &str = "token-realms";

/// The migration that encrypts passwords in URLs.
pub const URL_PASSWORDS_MIGRATION: &str = "url-passwords";

pub const ALL: [&str; 4] =
    [TOKEN_REALMS_MIGRATION, URL_PASSWORDS_MIGRATION, KEY_COUNTERS_MIGRATION, EXACT_IDS_MIGRATION];

#[must_use]
pub fn is_migration_done(state: &dyn StateRead, name: &str) -> bool {
    matches!(
        state.record(&Key::Upgrades).map(|slot| slot.record),
        Some(Record::Upgrades(upgrades)) if upgrades.done.contains(name)
    )
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CompleteMigration {
    pub name: &'static str,
}

impl Request for CompleteMigration {
    type Reply = ();
    const AUDITED: bool = false;

    fn decide(&self, cx: &mut Context<'_>) -> Result<(), Stop> {
        mark_migration_complete(cx, self.name);
        Ok(())
    }
}

/// Marks all migrations as complete, for a cluster created by this version.
pub(crate) fn mark_all_migrations_complete(cx: &mut Context<'_>) {
    let done = ALL.into_iter().map(Into::into).collect();
    cx.view.put(Key::Upgrades, Record::Upgrades(Arc::new(UpgradesV1 { done })));
}

/// Marks a migration as complete. Returns false if it already was.
pub(super) fn mark_migration_complete(cx: &mut Context<'_>, name: &str) -> bool {
    let mut upgrades = match cx.view.get(&Key::Upgrades) {
        Some(Record::Upgrades(upgrades)) => UpgradesV1::clone(&upgrades),
        _ => UpgradesV1::default(),
    };
    let is_new = upgrades.done.insert(name.into());
    if is_new {
        cx.view.put(Key::Upgrades, Record::Upgrades(Arc::new(upgrades)));
    }
    is_new
}

/// Encrypts passwords in upstream server URLs. Format level 1 stored them in plaintext in `remote` tokens and policies.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SealUrls {
    /// The keys of the records that may contain a URL with a plaintext password.
    pub keys: Vec<Key>,
}

impl Request for SealUrls {
    /// Number of records changed.
    type Reply = u64;
    const AUDITED: bool = false;

    fn decide(&self, cx: &mut Context<'_>) -> Result<u64, Stop> {
        let mut sealed = 0;
        for key in &self.keys {
            let fresh = match (key, cx.view.get(key)) {
                (Key::Token(serial), Some(Record::Token(token))) => {
                    let nonce = cx.random.bytes();
                    with_sealed_server(cx.facts.keyring, serial, &token, nonce)?
                        .map(|token| Record::Token(Arc::new(token)))
                }
                (Key::Policy(_), Some(Record::Policy(policy))) => match seal(cx, &policy.action) {
                    Ok(action) if *action != *policy.action => {
                        let action = action.into();
                        Some(Record::Policy(Arc::new(PolicyV1 { action, ..PolicyV1::clone(&policy) })))
                    }
                    // A policy that cannot be parsed has no effect and is left for an administrator to fix.
                    Ok(_) | Err(Stop::Refuse(_)) => None,
                    Err(stop @ (Stop::Ask(_) | Stop::Defect(_))) => return Err(stop),
                },
                _ => None,
            };
            if let Some(fresh) = fresh {
                cx.view.put(key.clone(), fresh);
                sealed += 1;
            }
        }
        Ok(sealed)
    }
}

/// Returns the records that [`SealUrls`] has to check.
#[must_use]
pub fn records_with_urls(state: &dyn StateRead) -> Vec<Key> {
    let (_, mut keys) = state.index(&IndexKey::TokensOfType(TokenType::Remote));
    keys.extend(Configuration::load(state).policies.iter().map(|policy| Key::Policy(policy.name.clone())));
    keys
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::decide::fixtures::{add_policy, add_token};
    use crate::decide::test_state::TestState;
    use crate::record::Feature;
    use crate::record::InfoValue;

    #[test]
    fn passwords_in_urls_are_sealed_once() {
        let mut state = TestState::with_users();
        state.put(Key::FormatLevel, Record::FormatLevel(Feature::Upgrades.level()));
        add_policy(
            &mut state,
            "out",
            "authentication",
            "forward_server=https://me:geheim@otp.example/",
            "corp",
        );
        add_policy(&mut state, "pin", "authentication", "otppin=1", "corp");
        add_token(&mut state, "HERE", None, &["corp"]);
        add_token(&mut state, "REMOTE", None, &["corp"]);
        state.change_token("REMOTE", |token| {
            token.token_type = TokenType::Remote;
            let url = InfoValue::Text("https://me:geheim@otp.example".into());
            token.info.insert("remote.server".into(), url);
        });
        let has_plaintext = |state: &TestState| {
            let policy = state.record(&Key::Policy("out".into())).unwrap().record;
            [format!("{policy:?}"), format!("{:?}", state.token("REMOTE"))]
                .map(|text| text.contains("geheim"))
        };
        assert_eq!(has_plaintext(&state), [true, true]);
        let request = SealUrls { keys: records_with_urls(&state) };
        assert_eq!(request.keys.len(), 3, "other token types have no URL");
        assert_eq!(state.run(&request), Ok(2));
        assert_eq!(has_plaintext(&state), [false, false]);
        assert_eq!(state.run(&request), Ok(0));
    }

    #[test]
    fn completed_migrations_are_recorded() {
        let mut state = TestState::new();
        assert!(!is_migration_done(&state, TOKEN_REALMS_MIGRATION));
        state.run(&CompleteMigration { name: TOKEN_REALMS_MIGRATION }).unwrap();
        state.run(&CompleteMigration { name: "another" }).unwrap();
        assert!(
            is_migration_done(&state, TOKEN_REALMS_MIGRATION)
                && is_migration_done(&state, "another")
                && !is_migration_done(&state, "none")
        );
    }
}
