//! The audit log. Each request writes one row as part of its own transaction.
//!
//! This module defines the rows, what they mean, and the [`event`]s that sinks receive. `tessera-raft` stores the rows;
//! `tessera-node` signs, expires and delivers them.
//!
//! A new action needs a row in `audit/action/table.rs`. A new column goes into [`search`],
//! `raft/src/audit_log/search.rs` and `api/calls/src/linotp/audit/`.
//!
//! Apart from a failure's code, rows hold only text, which this module both writes and reads: `action/table.rs` says what an action means,
//! `detail.rs` and `source.rs` decode a login's notes, and `login_outcome.rs` defines a login for the metric, the
//! dashboard, searches and events.

pub mod account;
pub mod action;
pub mod detail;
pub mod distinct_logins;
mod encoding;
pub mod event;
pub mod event_type;
pub mod login_method;
pub mod login_outcome;
pub mod reason;
pub mod search;
pub mod signature;
pub mod source;

use std::ops::Deref;

use crate::audit::action::ActionClass;
use crate::audit::detail::Detail;
pub use crate::audit::detail::{CHALLENGE_CREATED, SECOND_FACTOR_NEEDED};
use crate::audit::login_outcome::LoginResult;
use crate::audit::reason::FailureReason;
use crate::audit::signature::SealV1;
use crate::audit::source::SourceNote;
use crate::named_enum;
use serde::{Deserialize, Serialize};
use smol_str::SmolStr;

use crate::record::TokenType;
use crate::time::UnixMillis;

/// Precedes, in a row's `info`, the serial of a token that a finished enrollment has removed.
pub const REPLACES_TOKEN: &str = "replaces token";

/// An audit log row. Its number and its position in the hash chain are assigned when it is applied.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct GenericAuditRow<Text> {
    /// The time at which the request was processed.
    pub at: UnixMillis,
    /// Request path without the leading slash.
    pub action: Text,
    pub success: bool,
    /// Serials of the affected tokens, separated by spaces.
    pub serial: Text,
    pub token_type: Text,
    pub user: Text,
    pub realm: Text,
    /// The administrator, `login@realm (resolver)`, or empty.
    pub administrator: Text,
    /// Reason codes and changed fields.
    pub action_detail: Text,
    pub info: Text,
    /// Host name of the node that handled the request.
    pub server: Text,
    pub client: Text,
    /// The request ID, which also appears in the log and the `X-Request-Id` response header.
    pub request_id: Text,
    /// Whom the row is about, as `resolver:user ID`. Empty if no one was identified.
    /// [`GenericAuditLogRow`] encodes it, so that a row without an account has the short encoding.
    #[serde(skip)]
    pub account: Text,
    /// The code of the [`FailureReason`], encoded like `account`. Rows from before format level 8 have only its message.
    #[serde(skip)]
    pub reason: Text,
}

pub type AuditRowV1 = GenericAuditRow<SmolStr>;

/// Maximum characters in a path, name or address.
const NAME_MAX: usize = 255;
/// Maximum length of the list of tokens in an audit row, in characters. It is larger than LinOTP's database column, so
/// that rows for bulk operations still list their tokens.
const TOKENS_MAX: usize = 4000;
/// Maximum characters in a free-text column.
const TEXT_MAX: usize = 1000;

/// The action of OpenID Connect's token endpoint.
pub const TOKEN_ACTION: &str = "oidc/token";

impl<Text: Deref<Target = str>> GenericAuditRow<Text> {
    #[must_use]
    pub fn class(&self) -> Option<ActionClass> {
        ActionClass::of(&self.action)
    }

    /// Returns `None` if the row is not a login.
    #[must_use]
    pub fn login_result(&self) -> Option<LoginResult> {
        let class = self.class().filter(|class| ActionClass::LOGINS.contains(class))?;
        LoginResult::new(class, self.success, Detail::parse(&self.action_detail))
    }

    /// Returns why an application got no tokens for a sign-in, or `None` for any other row.
    #[must_use]
    pub fn token_failure(&self) -> Option<String> {
        let texts = [&*self.action_detail, &*self.info].into_iter().filter(|text| !text.is_empty());
        (*self.action == *TOKEN_ACTION && !self.success).then(|| texts.collect::<Vec<_>>().join("; "))
    }

    /// Returns `None` unless the row is an accepted login or sign-in.
    #[must_use]
    pub fn login_method(&self) -> Option<login_method::LoginMethod> {
        let class = self.class()?;
        let result = LoginResult::new(class, self.success, Detail::parse(&self.action_detail));
        login_method::LoginMethod::of(class, &self.action_detail, &self.token_type)
            .filter(|_| result == Some(LoginResult::Accepted))
    }

    /// Returns why the login failed, or `None` for a success, a challenge or a row without a reason.
    #[must_use]
    pub fn failure_reason(&self) -> Option<FailureReason> {
        // The details of the cluster's own work can quote other servers.
        let has_reason = !self.success && self.class() != Some(ActionClass::Automatic);
        let stored = FailureReason::from_code(&self.reason);
        has_reason.then(|| stored.or_else(|| FailureReason::from_detail(&self.action_detail)))?
    }

    /// Returns where a login or a RADIUS session came from. In other rows, `info` can begin with any text.
    #[must_use]
    pub fn source(&self) -> SourceNote<'_> {
        match self.class() {
            Some(
                ActionClass::Login | ActionClass::Poll | ActionClass::LoginSupport | ActionClass::Accounting,
            ) => SourceNote::parse(&self.info),
            _ => SourceNote::default(),
        }
    }
}

impl AuditRowV1 {
    /// Truncates overlong fields and appends `…`, because clients control the field lengths.
    #[must_use]
    pub(crate) fn truncated(mut self) -> Self {
        let limits = [
            (&mut self.action, NAME_MAX),
            (&mut self.serial, TOKENS_MAX),
            (&mut self.token_type, TOKENS_MAX),
            (&mut self.user, NAME_MAX),
            (&mut self.realm, NAME_MAX),
            (&mut self.administrator, NAME_MAX),
            (&mut self.action_detail, TEXT_MAX),
            (&mut self.info, TEXT_MAX),
            (&mut self.server, NAME_MAX),
            (&mut self.client, NAME_MAX),
        ];
        // A truncated ID would be someone else's.
        if self.account.len() > TEXT_MAX {
            self.account = SmolStr::default();
        }
        for (text, max_chars) in limits {
            // Check the byte length first: it is a cheap upper bound on the character count.
            if text.len() > max_chars && text.chars().count() > max_chars {
                *text = text.chars().take(max_chars - 1).chain(['\u{2026}']).collect::<String>().into();
            }
        }
        self
    }
}

/// A token count. If a `reporting` policy is set, a row is written whenever the count changes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReportRowV1 {
    pub at: UnixMillis,
    /// The event that changed the count, such as `token_init` for `admin/init`.
    pub event: Box<str>,
    /// The realm, or `/:no realm:/` for tokens without one.
    pub realm: Box<str>,
    /// Which tokens are counted: `total`, `active&assigned` …
    pub status: Box<str>,
    /// The count after the change.
    pub count: u64,
}

const NO_TOKEN_TYPE: &str = "none";

/// Metric labels for a login. No client can choose their values.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LoginLabels {
    /// The token type. It is `none` if no token was involved, and `several` if tokens of more than one type were
    /// involved.
    pub token_type: &'static str,
    /// `accepted`, `rejected` or `challenged`.
    pub result: &'static str,
    pub application: Option<SmolStr>,
}

impl LoginLabels {
    /// Returns the metric label combinations that are expected in every cluster.
    pub fn common_combinations() -> impl Iterator<Item = Self> {
        let types = TokenType::ALL.iter().map(|known| known.name()).chain([NO_TOKEN_TYPE]);
        let results = [LoginResult::Accepted, LoginResult::Rejected(None)].map(LoginResult::name);
        types.flat_map(move |token_type| results.map(|result| Self { token_type, result, application: None }))
    }

    /// Derives the metric labels from a transaction's audit row. Returns `None` if the request is not a login.
    #[must_use]
    pub fn from_rows(rows: &[AuditLogRow]) -> Option<Self> {
        let AuditLogRow::Audit(row) = rows.first()? else { return None };
        let result = row.login_result().filter(|result| *result != LoginResult::Repeated)?.name();
        let mut types = row.token_type.split_whitespace().map(TokenType::find);
        let token_type = match types.next() {
            None => NO_TOKEN_TYPE,
            Some(Some(first)) if types.all(|other| other == Some(first)) => first.name(),
            Some(_) => "several",
        };
        Some(Self { token_type, result, application: row.source().application.map(SmolStr::new) })
    }
}

/// Returns the first action in `rows` that the table lacks.
#[must_use]
pub fn unknown_action(rows: &[AuditLogRow]) -> Option<&str> {
    rows.iter().find_map(|row| {
        let AuditLogRow::Audit(row) = row else { return None };
        row.class().is_none().then_some(&*row.action)
    })
}

pub type AuditLogRow = GenericAuditLogRow<SmolStr>;

/// A row of the append-only audit log. With `Text = &str`, audit rows are decoded without copying.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum GenericAuditLogRow<Text> {
    Audit(GenericAuditRow<Text>),
    Report(ReportRowV1),
    /// A signature over the rows before it.
    Seal(SealV1),
}

impl<Text> GenericAuditLogRow<Text> {
    pub const fn at(&self) -> UnixMillis {
        match self {
            Self::Audit(row) => row.at,
            Self::Report(row) => row.at,
            Self::Seal(row) => row.at,
        }
    }
}

named_enum! {
    /// What is wrong with one node's copy of the audit log.
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    pub enum AuditProblem {
        /// New rows wait in the Raft log.
        Unwritable = "audit_log_unwritable",
        /// Some stored rows cannot be read.
        Unreadable = "audit_log_unreadable",
        /// Rows are missing that the node could not fetch and that are not recorded as lost.
        Incomplete = "audit_log_incomplete",
    }
}

#[cfg(test)]
mod tests {

    use super::*;

    fn login_labels(
        action: &str,
        token_type: &str,
        success: bool,
        detail: &str,
    ) -> Option<(&'static str, &'static str)> {
        let row = AuditRowV1 {
            action: action.into(),
            token_type: token_type.into(),
            success,
            action_detail: detail.into(),
            ..AuditRowV1::default()
        };
        LoginLabels::from_rows(&[AuditLogRow::Audit(row)]).map(|login| (login.token_type, login.result))
    }

    #[test]
    fn truncates_overlong_fields() {
        let name = |length| SmolStr::from("\u{fc}".repeat(length));
        let row = |length| AuditRowV1 { user: name(length), serial: name(length), ..AuditRowV1::default() };
        assert_eq!(row(255).truncated(), row(255));
        let cut = row(256).truncated();
        assert_eq!((cut.user, cut.serial), (format!("{}\u{2026}", name(254)).into(), name(256)));
    }

    #[test]
    fn logins_are_labeled_by_type_and_result() {
        assert_eq!(login_labels("validate/check", "HMAC", true, ""), Some(("hmac", "accepted")));
        assert_eq!(login_labels("validate/check", "TOTP TOTP", true, ""), Some(("totp", "accepted")));
        assert_eq!(
            login_labels("validate/check_s", "totp", false, "wrong otp value"),
            Some(("totp", "rejected"))
        );
        assert_eq!(
            login_labels("validate/check", "hmac", false, "challenge created"),
            Some(("hmac", "challenged"))
        );
        assert_eq!(login_labels("validate/check", "", false, "no token found!"), Some(("none", "rejected")));
        assert_eq!(login_labels("validate/check", "HMAC TOTP", true, ""), Some(("several", "accepted")));
        assert_eq!(login_labels("validate/check", "alice", true, ""), Some(("several", "accepted")));
        let after_outage = "Failed to connect to:ldap, challenge created";
        assert_eq!(login_labels("validate/check", "sms", false, after_outage), Some(("sms", "challenged")));
        assert_eq!(login_labels("admin/init", "hmac", true, ""), None);
        assert_eq!(LoginLabels::from_rows(&[]), None);
    }
}
