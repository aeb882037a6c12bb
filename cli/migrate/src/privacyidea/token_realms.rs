//! Decides the realms of an assigned token. In Tessera, the owner can log in to each of them under that realm's policies.

use tessera_core::decide::migration::source::SourceToken;

use super::directory::Directory;
use crate::database::{Database, Row};
use crate::error::MigrationError;
use crate::names::{resolver_name, split_list};
use crate::plan::LostAccess;
use crate::report::{Direction, Entry, Logins};

/// Parts of the action names that decide how a token is checked.
const CHECK_ACTIONS: [&str; 4] = ["otppin", "challenge_response", "push_", "webauthn_"];

/// The realms in which the old server finds a user's token.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Lookup {
    /// privacyIDEA up to 3.10: the token's realms. The policies of the owner's realm decide how it is checked.
    Token,
    /// privacyIDEA 3.14: the realm in which the token was assigned.
    Owner,
    /// eduMFA: the owner's realm, if it is one of the token's.
    Both,
    /// privacyIDEA 3.11 to 3.13, one of which changed the rule.
    Unknown,
}

pub(super) struct TokenRealms<'a> {
    lookup: Lookup,
    directory: &'a Directory,
    /// The realm conditions of the policies with one of [`CHECK_ACTIONS`].
    conditions: Vec<String>,
}

impl<'a> TokenRealms<'a> {
    pub(super) async fn read(
        database: &mut Database,
        directory: &'a Directory,
    ) -> Result<Self, MigrationError> {
        let markers = [
            ("edumfaserver", Lookup::Both),
            ("authentication_log", Lookup::Owner),
            ("tokencontainertemplate", Lookup::Unknown),
        ];
        let lookup =
            markers.iter().find(|(table, _)| database.has_table(table)).map_or(Lookup::Token, |row| row.1);
        let decides_check = |policy: &&Row| {
            policy.flag("active")
                && policy.text("scope") == "authentication"
                && CHECK_ACTIONS.iter().any(|action| policy.text("action").contains(action))
        };
        let policies = database.rows("policy").await?;
        let conditions =
            policies.iter().filter(decides_check).map(|row| row.text("realm").to_owned()).collect();
        Ok(Self { lookup, directory, conditions })
    }

    /// Keeps the realms in which a login with the token means the same as before. `home` is the owner's realm.
    pub(super) fn restrict(
        &self,
        token: &mut SourceToken,
        home: Option<&str>,
        entry: &mut Entry,
    ) -> Option<LostAccess> {
        let owner = token.owner.as_ref()?;
        let logins = || Logins::with_token(&token.serial, Some(owner));
        let Some(home) = home else {
            // A token without a realm would be valid in all realms.
            token.active &= !token.realms.is_empty();
            entry.note(
                "the owner has no realm, so the token works in its own realms, or is disabled if it has none; \
                 logins with the owner's other tokens may change too",
            );
            entry.affect(Direction::Either, logins());
            return None;
        };
        let in_realm = |realm: &str| Logins { realms: vec![realm.to_owned()], ..logins() };
        let mut lost = Vec::new();
        token.realms.retain(|realm| {
            if realm == home {
                return true;
            }
            let mut members = self.directory.realms.get(realm).into_iter().flatten();
            let may_log_in = matches!(self.lookup, Lookup::Token | Lookup::Unknown)
                && members.any(|name| resolver_name(name) == owner.resolver);
            if may_log_in && self.lookup == Lookup::Token && self.checks_alike(home, realm) {
                return true;
            }
            entry.note(format!("removed from the realm {realm}, because its owner's realm is {home}"));
            if may_log_in {
                entry.affect(Direction::MayReject, in_realm(realm));
                lost.push(realm.clone());
            }
            false
        });
        if token.realms.is_empty() {
            token.realms.push(home.to_owned());
            if self.lookup != Lookup::Owner {
                token.active = false;
                entry
                    .note(format!("disabled, because it was not in its owner's realm {home}"))
                    .affect(Direction::MayReject, logins());
            }
        }
        (!lost.is_empty()).then(|| LostAccess {
            serial: token.serial.clone(),
            owner: owner.clone(),
            realms: lost,
        })
    }

    /// Returns true if each relevant policy is known to cover both realms or neither.
    fn checks_alike(&self, first: &str, second: &str) -> bool {
        self.conditions.iter().all(|condition| {
            let covers = |realm: &str| split_list(condition).any(|item| item == "*" || item == realm);
            split_list(condition).all(|item| item == "*" || self.directory.realms.contains_key(item))
                && covers(first) == covers(second)
        })
    }
}
