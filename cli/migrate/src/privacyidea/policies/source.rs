//! The old server's policies.

use super::actions::{self, Actions};
use super::conditions::{self, Conditions};
use super::name_lists::is_unrestricted;
use super::old_server::OldServer;
use super::users::CaseFlags;
use crate::database::Row;
use crate::names::split_list;
use crate::report::{Direction, Entry, Logins};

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
