//! What a form says when it has to be filled in again.

use http::StatusCode;
use tessera_core::user::account::AccountRestriction;
use tessera_texts::Text;

use super::layout::Viewer;
use crate::flow::Flow;
use crate::prelude::*;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum FormError {
    Outage,
    WrongCode,
    /// An error that only needs to be shown.
    Message(Label),
    Other(Text),
}

impl FormError {
    /// Returns the status of a sign-in page with this error. Administrators' scripts look for 401.
    pub(crate) const fn status(&self, flow: &Flow) -> StatusCode {
        match (self, flow) {
            (Self::Outage, _) => StatusCode::SERVICE_UNAVAILABLE,
            (_, Flow::Admin { .. }) => StatusCode::UNAUTHORIZED,
            _ => StatusCode::OK,
        }
    }
}

/// Explains why the directory denies a login although the password is correct.
pub(crate) const fn restriction_text(restriction: AccountRestriction) -> Label {
    match restriction {
        AccountRestriction::PasswordMustChange => msg::portal_must_change_password_first,
        AccountRestriction::PasswordExpired => msg::portal_password_expired_change_in,
        AccountRestriction::Expired => msg::portal_account_expired_contact_help,
        AccountRestriction::LogonHours => msg::portal_account_not_allowed_sign,
        AccountRestriction::Workstation => msg::portal_account_can_only_sign,
        AccountRestriction::Disabled | AccountRestriction::Locked => msg::portal_account_blocked_contact_help,
    }
}

pub(crate) fn error_note(viewer: Viewer<'_>, error: Option<&FormError>) -> Html {
    let Some(error) = error else { return html! {} };
    let text = match error {
        FormError::Outage => msg::portal_details_could_not_checked,
        FormError::WrongCode => msg::common_incorrect_code_wait_for,
        FormError::Message(text) => *text,
        FormError::Other(_) => msg::portal_something_went_wrong,
    };
    html! {
        p.problem role="alert" {
            (viewer.say(text))
            @if let FormError::Other(detail) = error { " " span.soft { (viewer.language.localize(detail)) } }
        }
    }
}
