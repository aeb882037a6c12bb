//! The one definition of a login, for the metric, the statistics, events and searches.
//!
//! A login is accepted or rejected once, in the row that gives the client its final answer. A challenge that the client
//! abandons is neither.

use super::action::{ActionClass, AuditAction};
use super::detail::Detail;
use super::event_type::{self as types, EventType};
use super::reason::FailureReason;
use super::search::{Column, Filter, Pattern};

/// How a login ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum LoginOutcome {
    Accepted,
    /// The login was rejected. Holds the reason, if the audit row names one.
    Rejected(Option<FailureReason>),
}

/// What one row says about a login or a sign-in.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LoginResult {
    Accepted,
    Rejected(Option<FailureReason>),
    Challenged,
    /// A retry, or a check while the phone has not answered.
    Repeated,
}

impl LoginResult {
    /// Returns `None` if the row is neither a login nor a sign-in.
    #[must_use]
    pub fn new(class: ActionClass, success: bool, detail: Detail) -> Option<Self> {
        use ActionClass as Class;
        match class {
            Class::Login | Class::AdminSignIn | Class::PortalSignIn => Some(match detail {
                Detail::Repeat => Self::Repeated,
                Detail::Challenge => Self::Challenged,
                Detail::PushConfirmed | Detail::Failure(_) | Detail::Other if success => Self::Accepted,
                Detail::PushConfirmed | Detail::Failure(_) | Detail::Other => Self::Rejected(detail.reason()),
            }),
            // LinOTP's clients let the user in as soon as a poll reports the confirmation.
            Class::Poll => (success && detail == Detail::PushConfirmed).then_some(Self::Accepted),
            Class::SignOut
            | Class::LoginSupport
            | Class::Accounting
            | Class::Read
            | Class::Automatic
            | Class::Change => None,
        }
    }

    #[must_use]
    pub const fn outcome(self) -> Option<LoginOutcome> {
        match self {
            Self::Accepted => Some(LoginOutcome::Accepted),
            Self::Rejected(reason) => Some(LoginOutcome::Rejected(reason)),
            Self::Challenged | Self::Repeated => None,
        }
    }

    /// Returns the name in metrics and replies.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Accepted => "accepted",
            Self::Rejected(_) => "rejected",
            Self::Challenged => "challenged",
            Self::Repeated => "repeated",
        }
    }

    /// Matches the logins that have one of the selected results.
    pub fn filter(is_selected: impl Fn(Self) -> bool) -> Filter {
        Self::filter_in(ActionClass::LOGINS.into_iter(), is_selected)
    }

    pub(super) fn filter_in(
        classes: impl Iterator<Item = ActionClass>,
        is_selected: impl Fn(Self) -> bool,
    ) -> Filter {
        let cases = classes.flat_map(|class| [(class, true), (class, false)]);
        let filters = cases.filter_map(|(class, success)| {
            let details: Vec<Detail> = Detail::all()
                .filter(|detail| Self::new(class, success, *detail).is_some_and(&is_selected))
                .collect();
            (!details.is_empty()).then(|| {
                let details = Filter::matching(Column::ActionDetail, vec![Pattern::meaning(details)]);
                Filter::All(vec![ActionClass::filter(&[class]), Filter::success(success), details])
            })
        });
        Filter::Any(filters.collect())
    }
}

/// Matches the rows with this detail, also of calls that only request a code.
#[must_use]
pub fn with_detail(detail: Detail) -> Filter {
    Filter::matching(Column::ActionDetail, vec![Pattern::meaning(vec![detail])])
}

impl AuditAction {
    /// Returns the event type of a row that has this action and result.
    #[must_use]
    pub const fn event_type(&self, result: Option<LoginResult>) -> &'static EventType {
        use ActionClass::{AdminSignIn, PortalSignIn};
        use LoginResult::{Accepted, Challenged, Rejected, Repeated};
        let Some(result) = result else { return self.event };
        match (self.class, result) {
            (AdminSignIn | PortalSignIn, Accepted) => self.event,
            (AdminSignIn, Rejected(_)) => &types::ADMIN_LOGIN_FAILURE,
            (AdminSignIn, Challenged | Repeated) => &types::ADMIN_LOGIN_CHALLENGE,
            (PortalSignIn, Rejected(_)) => &types::SELFSERVICE_LOGIN_FAILURE,
            (PortalSignIn, Challenged | Repeated) => &types::SELFSERVICE_LOGIN_CHALLENGE,
            (_, Accepted) => &types::LOGIN_SUCCESS,
            (_, Rejected(_)) => &types::LOGIN_FAILURE,
            (_, Challenged) => &types::LOGIN_CHALLENGE,
            (_, Repeated) => &types::LOGIN_REPEAT,
        }
    }
}
