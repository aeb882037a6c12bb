//! What a form says when it has to be filled in again.

use http::StatusCode;
use maud::{Html, html};
use tessera_core::user::account::AccountRestriction;
use tessera_texts::{Label, Text, msg};

use super::layout::Viewer;
use crate::flow::Flow;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum FormError {
    /// The username, password or code is wrong. The page does not reveal which.
    Credentials,
    /// The username or password is wrong.
    Password,
    NoAdminToken,
    SignedOut,
    /// A form was submitted after the session had ended.
    SignedOutOnSubmit,
    /// The password is correct, but the directory denies the login because of an account restriction.
    Restricted(AccountRestriction),
    Outage,
    SignInExpired,
    /// The session ended in the middle of an enrollment.
    SetupEnded,
    /// The session of an invitation ended after its token was set up.
    InvitationEnded,
    OutdatedForm,
    WrongCode,
    WrongRecoveryCode,
    WrongPinOrCode,
    NothingSelected,
    ResyncFailed,
    Passkey,
    PasswordNeeded,
    Pending,
    /// The request was declined or has expired.
    ChallengeClosed,
    ChallengeFailed,
    InvalidPin,
    PinMismatch,
    TooManyTokens,
    RateLimited,
    TokenUnavailable,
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

const fn restriction_text(restriction: AccountRestriction) -> Label {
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
    html! {
        p.problem role="alert" {
            (viewer.say(text(error)))
            @if let FormError::Other(detail) = error { " " span.soft { (viewer.language.localize(detail)) } }
        }
    }
}

const fn text(error: &FormError) -> Label {
    match error {
        FormError::Credentials => msg::portal_sign_in_failed_check,
        FormError::Password => msg::portal_incorrect_username_or_password,
        FormError::NoAdminToken => msg::portal_need_token_sign_in,
        FormError::SignedOut => msg::portal_been_signed_out_sign,
        FormError::SignedOutOnSubmit => msg::portal_been_signed_out_so,
        FormError::WrongPinOrCode => msg::portal_incorrect_pin_or_code,
        FormError::NothingSelected => msg::portal_select_at_least_one,
        FormError::Outage => msg::portal_details_could_not_checked,
        FormError::SignInExpired => msg::portal_sign_in_expired_start,
        FormError::SetupEnded => msg::portal_setup_expired_or_continued,
        FormError::InvitationEnded => msg::portal_time_for_getting_recovery,
        FormError::WrongRecoveryCode => msg::portal_recovery_code_incorrect_or,
        FormError::OutdatedForm => msg::portal_page_out_date_for,
        FormError::Restricted(restriction) => restriction_text(*restriction),
        FormError::WrongCode => msg::common_incorrect_code_wait_for,
        FormError::ResyncFailed => msg::portal_these_codes_do_not,
        FormError::Passkey => msg::portal_passkey_not_accepted_try,
        FormError::PasswordNeeded => msg::portal_first_time_enter_username,
        FormError::Pending => msg::portal_phone_not_responded_yet,
        FormError::ChallengeClosed => msg::portal_request_declined_or_expired,
        FormError::ChallengeFailed => msg::portal_we_could_not_reach,
        FormError::InvalidPin => msg::portal_pin_does_not_meet,
        FormError::PinMismatch => msg::portal_pins_do_not_match,
        FormError::TooManyTokens => msg::portal_cannot_add_any_more,
        FormError::RateLimited => msg::portal_too_many_requests_or,
        FormError::TokenUnavailable => msg::portal_no_available_token_matches,
        FormError::Other(_) => msg::portal_something_went_wrong,
    }
}
