//! The portal's layout and shared building blocks.

use maud::{Markup, html};
use tessera_api_http::language::Language;
use tessera_core::user::account::AccountRestriction;

use crate::brand::Brand;
use crate::components::timestamp::zone_note;
use crate::components::{Form, Icon, hidden_input};
use crate::layout::document;

pub(crate) const HOME: &str = "/selfservice/";

#[derive(Clone, Copy, Debug)]
pub(crate) struct Viewer<'a> {
    pub(crate) language: Language,
    /// The CSRF token; empty without a session.
    pub(crate) csrf: &'a str,
}

impl Viewer<'_> {
    pub(crate) const fn say(self, english: &'static str, german: &'static str) -> &'static str {
        self.language.say(english, german)
    }

    pub(crate) fn form(self, address: &str, action_name: &str, class: &str, content: &Markup) -> Markup {
        Form { action: address, csrf: self.csrf }
            .wrap(class, &html! { (hidden_input("do", action_name)) (content) })
    }

    pub(crate) fn button(self, address: &str, action: &str, class: &str, text: &str) -> Markup {
        self.form(address, action, "", &html! { button.button.(class) { (text) } })
    }

    /// Renders a menu item: a form if an action is given, and a link otherwise.
    pub(crate) fn menu_item(
        self,
        address: &str,
        action: Option<&str>,
        icon: Icon,
        (name, hint): (&str, &str),
    ) -> Markup {
        let content = html! { (icon) span { b { (name) } " " span.soft { (hint) } } (Icon::Right) };
        html! {
            li {
                @match action {
                    Some(action) => (self.form(address, action, "", &html! { button.plain.offer { (content) } })),
                    None => a.offer href=(address) { (content) },
                }
            }
        }
    }
}

/// A page's content, without the layout.
#[derive(Clone)]
// A page of the self-service portal. Does not implement `Debug`, because the page may contain a token seed.
pub(crate) struct PortalPage {
    pub(crate) title: String,
    pub(crate) intro: String,
    pub(crate) body: Markup,
    pub(crate) layout: Layout,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Layout {
    Home,
    /// A page for a single task, with a link back to the home page.
    Task,
    Narrow,
}

impl PortalPage {
    pub(crate) fn new(layout: Layout, title: &str, lead: &str, body: Markup) -> Self {
        Self { title: title.to_owned(), intro: lead.to_owned(), body, layout }
    }
}

#[derive(Clone, Debug, Default)]
pub(crate) struct PortalLayout<'a> {
    pub(crate) brand: Brand,
    /// The name of the time zone that the page's times are in.
    pub(crate) zone: String,
    pub(crate) site: &'a str,
    pub(crate) is_signed_in: bool,
    /// A keyword that selects one of the predefined flash messages.
    pub(crate) flash: &'a str,
    pub(crate) footer: Option<&'a str>,
    pub(crate) legal_notice: Option<&'a str>,
    pub(crate) privacy: Option<&'a str>,
    pub(crate) navigation: Navigation,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Navigation {
    #[default]
    Portal,
    /// Only the footer. Nothing points to the portal, which may be disabled.
    Oidc,
    None,
}

impl PortalLayout<'_> {
    pub(crate) fn page(&self, viewer: Viewer<'_>, content: &PortalPage) -> String {
        let is_portal = self.navigation == Navigation::Portal;
        let body = html! {
            header {
                a.brand href=[is_portal.then_some(HOME)] { (self.brand.logo()) (self.site) }
                @if is_portal { a.button.round href="/selfservice/help" aria-label=(viewer.say("Help", "Hilfe")) { (Icon::Question) } }
                @if is_portal && !viewer.csrf.is_empty() { (viewer.button("/selfservice/logout", "leave", "", viewer.say("Sign out", "Abmelden"))) }
            }
            main #main tabindex="-1" {
                (self.brand.banner())
                div.narrow[content.layout == Layout::Narrow] {
                    @if let Some(text) = flash_message(viewer, self.flash) { p.note.good.done role="status" { (Icon::Check) span { (text) } } }
                    @if self.is_signed_in && content.layout != Layout::Home {
                        p.back { a href=(HOME) { (Icon::Left) (viewer.say("Your sign-in methods", "Übersicht")) } }
                    }
                    h1 { (content.title) }
                    @if !content.intro.is_empty() { p.lead { (content.intro) } }
                    (content.body)
                }
            }
            @if self.navigation != Navigation::None { (self.footer(viewer)) }
        };
        document(viewer.language, &self.brand, &content.title, self.site, "calm in-portal", &body)
    }

    fn footer(&self, viewer: Viewer<'_>) -> Markup {
        let other = if viewer.language == Language::English { Language::German } else { Language::English };
        let action =
            if self.navigation == Navigation::Oidc { "/oidc/language" } else { "/selfservice/language" };
        let links = [
            (self.privacy, viewer.say("Privacy", "Datenschutz")),
            (self.legal_notice, viewer.say("Legal notice", "Impressum")),
        ];
        html! {
            footer {
                form method="post" action=(action) {
                    button.plain.link name="language" value=(other.code()) lang=(other.code()) { (other.name()) }
                }
                @for (address, name) in links { @if let Some(address) = address { a href=(address) { (name) } } }
                @if self.is_signed_in { (zone_note(viewer.language, &self.zone)) }
                @if let Some(text) = self.footer { span { (text) } }
            }
        }
    }
}

fn flash_message(viewer: Viewer<'_>, completed_action: &str) -> Option<&'static str> {
    Some(match completed_action {
        "add" => viewer.say(
            "Setup complete. You can now sign in with this method.",
            "Eingerichtet. Sie können sich jetzt damit anmelden.",
        ),
        "try" => viewer.say("Test successful.", "Test erfolgreich."),
        "block" => viewer.say(
            "Disabled. No one can sign in with this method.",
            "Deaktiviert. Niemand kann sich damit anmelden.",
        ),
        "disable" => viewer.say("Sign-in method disabled.", "Methode deaktiviert."),
        "enable" => viewer.say("Sign-in method enabled.", "Methode aktiviert."),
        "reset" => viewer.say("Sign-in method unlocked.", "Methode entsperrt."),
        "delete" => viewer.say("Sign-in method deleted.", "Methode gelöscht."),
        "unassign" => viewer.say("Sign-in method unassigned.", "Zuweisung aufgehoben."),
        "rename" => viewer.say("Name saved.", "Name gespeichert."),
        "pin" => viewer.say("Your PIN has been changed.", "Ihre neue PIN gilt ab sofort."),
        "resync" => viewer.say(
            "Your codes are back in sync. Use the next code to sign in.",
            "Ihre Codes sind wieder synchron. Verwenden Sie den nächsten Code.",
        ),
        "leave" => viewer.say("You are signed out.", "Sie sind abgemeldet."),
        _ => return None,
    })
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum FormError {
    /// The username, password or code is wrong. The page does not reveal which.
    Credentials,
    /// The password is correct, but the directory denies the login because of an account restriction.
    Restricted(AccountRestriction),
    Outage,
    SignInExpired,
    WrongCode,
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

pub(crate) fn error_note(viewer: Viewer<'_>, error: Option<&FormError>) -> Markup {
    let Some(error) = error else { return html! {} };
    let (english, german) = match error {
        FormError::Credentials => (
            "Sign-in failed. Check your details and try again.",
            "Die Anmeldung ist fehlgeschlagen. Prüfen Sie Ihre Eingaben und versuchen Sie es erneut.",
        ),
        FormError::Outage => (
            "Your details could not be checked because a service is unavailable. Try again later.",
            "Ihre Angaben konnten nicht geprüft werden, weil ein Dienst nicht verfügbar ist. Versuchen Sie es später erneut.",
        ),
        FormError::SignInExpired => (
            "Your sign-in has expired. Start again.",
            "Ihre Anmeldung ist abgelaufen. Beginnen Sie von vorn.",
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
    };
    html! {
        p.problem role="alert" {
            (viewer.say(english, german))
            @if let FormError::Other(detail) = error { " " span.soft lang="en" { (detail) } }
        }
    }
}
