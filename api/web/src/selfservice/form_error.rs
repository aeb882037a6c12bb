//! What a form says when it has to be filled in again.

use http::StatusCode;
use maud::{Html, html};
use tessera_core::user::account::AccountRestriction;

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
    Other(String),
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

const fn restriction_text(restriction: AccountRestriction) -> (&'static str, &'static str) {
    match restriction {
        AccountRestriction::PasswordMustChange => (
            "You must change your password first. Change it in Windows, then sign in here with the new one.",
            "Sie müssen zuerst Ihr Passwort ändern. Ändern Sie es in Windows und melden Sie sich dann hier an.",
        ),
        AccountRestriction::PasswordExpired => (
            "Your password has expired. Change it in Windows, then sign in here with the new one.",
            "Ihr Passwort ist abgelaufen. Ändern Sie es in Windows und melden Sie sich dann hier an.",
        ),
        AccountRestriction::Expired => (
            "Your account has expired. Contact your help desk.",
            "Ihr Konto ist abgelaufen. Wenden Sie sich an Ihren Helpdesk.",
        ),
        AccountRestriction::LogonHours => (
            "Your account is not allowed to sign in at this time.",
            "Mit Ihrem Konto ist die Anmeldung zu dieser Zeit nicht erlaubt.",
        ),
        AccountRestriction::Workstation => (
            "Your account can only sign in on certain computers. Contact your help desk.",
            "Ihr Konto ist auf bestimmte Computer beschränkt. Wenden Sie sich an Ihren Helpdesk.",
        ),
        AccountRestriction::Disabled | AccountRestriction::Locked => (
            "Your account is blocked. Contact your help desk.",
            "Ihr Konto ist gesperrt. Wenden Sie sich an Ihren Helpdesk.",
        ),
    }
}

pub(crate) fn error_note(viewer: Viewer<'_>, error: Option<&FormError>) -> Html {
    let Some(error) = error else { return html! {} };
    let (english, german) = text(error);
    html! {
        p.problem role="alert" {
            (viewer.say(english, german))
            @if let FormError::Other(detail) = error { " " span.soft lang="en" { (detail) } }
        }
    }
}

#[expect(clippy::too_many_lines, reason = "a table of texts")]
const fn text(error: &FormError) -> (&'static str, &'static str) {
    match error {
        FormError::Credentials => (
            "Sign-in failed. Check your details and try again.",
            "Die Anmeldung ist fehlgeschlagen. Prüfen Sie Ihre Eingaben und versuchen Sie es erneut.",
        ),
        FormError::Password => (
            "Incorrect username or password. Try again.",
            "Benutzername oder Passwort ist falsch. Versuchen Sie es erneut.",
        ),
        FormError::NoAdminToken => (
            "You need a token to sign in. Ask an Owner for an enrollment link.",
            "Zur Anmeldung brauchen Sie ein Token. Bitten Sie einen Inhaber um einen Link zur Einrichtung.",
        ),
        FormError::SignedOut => (
            "You have been signed out. Sign in to continue.",
            "Sie wurden abgemeldet. Melden Sie sich an, um fortzufahren.",
        ),
        FormError::SignedOutOnSubmit => (
            "You have been signed out, so nothing was saved. Sign in and try again.",
            "Sie wurden abgemeldet, daher wurde nichts gespeichert. Melden Sie sich an und versuchen Sie es erneut.",
        ),
        FormError::WrongPinOrCode => (
            "Incorrect PIN or code. Wait for the next code and try again.",
            "PIN oder Code ist falsch. Warten Sie auf den nächsten Code und versuchen Sie es erneut.",
        ),
        FormError::NothingSelected => {
            ("Select at least one sign-in method.", "Wählen Sie mindestens eine Anmeldemethode.")
        }
        FormError::Outage => (
            "Your details could not be checked because a service is unavailable. Try again later.",
            "Ihre Angaben konnten nicht geprüft werden, weil ein Dienst nicht verfügbar ist. Versuchen Sie es später erneut.",
        ),
        FormError::SignInExpired => (
            "Your sign-in has expired. Start again.",
            "Ihre Anmeldung ist abgelaufen. Beginnen Sie von vorn.",
        ),
        FormError::SetupEnded => (
            "This setup has expired or was continued elsewhere. If you started from a link, open that link again. \
             Otherwise, sign in and start again.",
            "Diese Einrichtung ist abgelaufen oder wurde anderswo fortgesetzt. Falls Sie über einen Link begonnen haben, \
             öffnen Sie ihn erneut. Melden Sie sich sonst an und beginnen Sie von vorn.",
        ),
        FormError::InvitationEnded => (
            "The time for getting recovery codes through your link is over. Sign in with your new method to get them.",
            "Die Zeit, in der Ihr Link Notfallcodes erzeugen kann, ist vorbei. Melden Sie sich dafür mit Ihrer neuen Methode an.",
        ),
        FormError::WrongRecoveryCode => (
            "This recovery code is incorrect or has already been used. Try another one from your list.",
            "Dieser Notfallcode ist falsch oder wurde schon verwendet. Nehmen Sie einen anderen aus Ihrer Liste.",
        ),
        FormError::OutdatedForm => (
            "This page was out of date, for example after a sign-in in another tab. Try again.",
            "Diese Seite war veraltet, etwa nach einer Anmeldung in einem anderen Tab. Versuchen Sie es erneut.",
        ),
        FormError::Restricted(restriction) => restriction_text(*restriction),
        FormError::WrongCode => (
            "Incorrect code. Wait for the next one and try again.",
            "Der Code ist falsch. Warten Sie auf den nächsten und versuchen Sie es erneut.",
        ),
        FormError::ResyncFailed => (
            "These codes do not match any of your devices. Enter two consecutive codes from the correct account in \
             your app.",
            "Diese Codes passen zu keinem Ihrer Geräte. Geben Sie zwei aufeinanderfolgende Codes des richtigen Kontos ein.",
        ),
        FormError::Passkey => (
            "That passkey was not accepted. Try again or use another method.",
            "Der Passkey wurde nicht akzeptiert. Versuchen Sie es erneut oder mit einer anderen Methode.",
        ),
        FormError::PasswordNeeded => (
            "The first time, enter your username and password, then use your passkey. After that, the passkey is enough.",
            "Geben Sie beim ersten Mal Benutzername und Passwort ein und verwenden Sie dann Ihren Passkey. Danach genügt der Passkey.",
        ),
        FormError::Pending => ("Your phone has not responded yet.", "Ihr Handy hat noch nicht geantwortet."),
        FormError::ChallengeClosed => (
            "The request was declined or has expired. Try again.",
            "Die Anfrage wurde abgelehnt oder ist abgelaufen. Versuchen Sie es erneut.",
        ),
        FormError::ChallengeFailed => (
            "We could not reach you. Try again or use another method.",
            "Wir konnten Sie nicht erreichen. Versuchen Sie es erneut oder mit einer anderen Methode.",
        ),
        FormError::InvalidPin => (
            "That PIN does not meet the requirements. Choose another one.",
            "Diese PIN erfüllt die Anforderungen nicht. Wählen Sie eine andere.",
        ),
        FormError::PinMismatch => (
            "The PINs do not match. Enter them again.",
            "Die PINs stimmen nicht überein. Geben Sie sie erneut ein.",
        ),
        FormError::TooManyTokens => (
            "You cannot add any more sign-in methods. Delete one or contact your help desk.",
            "Weitere Anmeldemethoden sind nicht erlaubt. Löschen Sie eine oder wenden Sie sich an Ihren Helpdesk.",
        ),
        FormError::RateLimited => (
            "Too many requests or codes were sent to you. Try again later or contact your help desk.",
            "Es wurden zu viele Anfragen oder Codes gesendet. Versuchen Sie es später erneut oder fragen Sie den Helpdesk.",
        ),
        FormError::TokenUnavailable => (
            "No available token matches this number. Check it and try again.",
            "Kein freies Token hat diese Nummer. Prüfen Sie sie und versuchen Sie es noch einmal.",
        ),
        FormError::Other(_) => ("Something went wrong.", "Ein Fehler ist aufgetreten."),
    }
}
