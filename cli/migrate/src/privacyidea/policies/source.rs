//! The old server's policies, and what else their meaning depends on.

use std::collections::{BTreeMap, BTreeSet};

use super::actions::{self, Actions};
use super::attributes::Attributes;
use super::conditions::{self, Conditions, is_unrestricted};
use super::users::CaseFlags;
use crate::database::{Database, Row};
use crate::error::MigrationError;
use crate::names::split_list;
use crate::privacyidea::directory::Directory;
use crate::privacyidea::servers::Servers;
use crate::report::{Direction, Entry, Logins};

/// Versions that evaluate policies differently.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Version {
    EduMfa,
    Before3_14,
    Since3_14,
}

pub(super) struct OldServer<'a> {
    pub(super) version: Version,
    pub(super) directory: &'a Directory,
    pub(super) servers: &'a Servers,
    /// The user attributes of each resolver.
    pub(super) attributes: BTreeMap<String, Attributes>,
    /// The types of the existing tokens.
    pub(super) token_types: BTreeSet<String>,
}

impl<'a> OldServer<'a> {
    pub(super) async fn read(
        database: &mut Database,
        directory: &'a Directory,
        servers: &'a Servers,
    ) -> Result<Self, MigrationError> {
        let version = if database.has_table("edumfaserver") {
            Version::EduMfa
        } else if database.has_table("conditional_access_policies") {
            Version::Since3_14
        } else {
            Version::Before3_14
        };
        let options = database.rows("resolverconfig").await?;
        let resolvers = database.rows("resolver").await?;
        let attributes = resolvers
            .iter()
            .map(|row| (row.text("name").to_owned(), Attributes::new(row, &options)))
            .collect();
        let token_types =
            database.distinct("token", "tokentype").await?.iter().map(|name| name.to_lowercase()).collect();
        Ok(Self { version, directory, servers, attributes, token_types })
    }

    pub(super) fn has_tokens(&self, token_type: &str) -> bool {
        self.token_types.contains(token_type)
    }

    pub(super) fn realm_list(&self) -> String {
        Vec::from_iter(self.directory.realms.keys().map(String::as_str)).join(", ")
    }
}

pub(super) struct SourcePolicy<'a> {
    pub(super) row: &'a Row,
    pub(super) name: &'a str,
    pub(super) scope: &'a str,
    pub(super) is_active: bool,
    /// The lowest number wins.
    pub(super) priority: i64,
    pub(super) actions: Actions,
    pub(super) conditions: Conditions,
}

impl<'a> SourcePolicy<'a> {
    pub(super) fn new(row: &'a Row, conditions: &[Row], old: &OldServer<'_>) -> Self {
        let scope = row.text("scope");
        let actions = actions::parse(scope, row.text("action"));
        let is_own =
            |condition: &&Row| condition.flag("active") && condition.text("policy_id") == row.text("id");
        let extra: Vec<&Row> = conditions.iter().filter(is_own).collect();
        let is_permissive =
            scope == "user" || actions.iter().any(|(name, value)| actions::is_permissive(name, value));
        Self {
            row,
            name: row.text("name"),
            scope,
            is_active: row.flag("active"),
            priority: row.text("priority").parse().unwrap_or(1),
            conditions: conditions::translate(
                row,
                &extra,
                old,
                !is_permissive,
                CaseFlags::new(row, &actions),
            ),
            actions,
        }
    }

    pub(super) fn is_unconditional(&self) -> bool {
        let Conditions { record, unsupported, .. } = &self.conditions;
        self.is_active
            && unsupported.is_none()
            && !self.conditions.never_match()
            && [&record.realm, &record.user, &record.client, &record.time]
                .iter()
                .all(|list| is_unrestricted(list))
    }

    /// `passOnNoUser` becomes a setting, which has no conditions.
    pub(super) fn accepts_all_unknown_users(&self) -> bool {
        self.scope == "authentication" && self.has("passOnNoUser", "") && self.is_unconditional()
    }

    pub(super) fn covers_realm(&self, realm: &str) -> bool {
        realm == "*" || split_list(&self.conditions.record.realm).any(|own| own == "*" || own == realm)
    }

    pub(super) fn has(&self, action: &str, value: &str) -> bool {
        self.actions.get(action).is_some_and(|own| own == value)
    }

    pub(super) fn decides_logins(&self) -> bool {
        actions::decide_logins(self.scope, &self.actions)
    }

    /// Returns at least the logins that the policy applied to.
    pub(super) fn logins(&self) -> Logins {
        let clients = Logins::list(self.row.text("client"));
        if self.actions.contains_key("serial") {
            return Logins { clients, ..Logins::all() };
        }
        let flags = if self.row.flag("user_case_insensitive") { "(?i)" } else { "" };
        Logins {
            realms: Logins::list(&self.conditions.record.realm),
            resolvers: self.conditions.resolvers.clone(),
            users: Logins::list(self.row.text("user")).iter().map(|user| format!("{flags}{user}")).collect(),
            clients,
            ..Logins::all()
        }
    }

    pub(super) fn logins_with(&self, token_types: &[&str]) -> Logins {
        Logins { token_types: Logins::with_token_types(token_types).token_types, ..self.logins() }
    }

    /// Reports a loss, and its effect if the policy has one on logins.
    pub(super) fn announce(&self, entry: &mut Entry, reason: &str, direction: Direction, logins: Logins) {
        entry.mark_partial(reason).weakens_security |=
            self.is_active && self.scope != "admin" && direction != Direction::MayReject;
        if self.is_active && self.decides_logins() {
            entry.affect(direction, logins);
        }
    }
}
