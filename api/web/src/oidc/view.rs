//! Renders what an application's sign-in says of the application, its dead ends, and the sign-out.

use maud::{Html, html};
use tessera_api_http::say;
use tessera_core::decide::oidc::authorize::SignInPage;

use crate::components::token::type_label;
use crate::selfservice::layout::{HOME, PortalPage, Viewer, helpdesk, invitation_note};

pub(crate) struct SignInView<'a> {
    pub(crate) viewer: Viewer<'a>,
    pub(crate) sign_in: &'a SignInPage,
}

/// A user who has no second factor that the application accepts.
pub(crate) struct NoMethod<'a> {
    pub(crate) login: &'a str,
    /// The list of methods that the user may set up.
    pub(crate) offers: Option<Html>,
    pub(crate) has_invitation: bool,
    /// Whether the user has a method that they might repair in the portal.
    pub(crate) links_to_portal: bool,
}

impl SignInView<'_> {
    /// Returns the second step's lead, and the links below its form.
    pub(crate) fn second_factor(&self, login: &str) -> (String, Html) {
        let (viewer, name) = (self.viewer, self.sign_in.application.title());
        let links = html! {
            (self.other_account())
            li { details {
                summary.link { (viewer.say("I can’t use any of these", "Ich habe nichts davon bei mir")) }
                p.hint { (viewer.say("Ask your help desk for a new sign-in method.", "Bitten Sie Ihren Helpdesk um eine neue Anmeldemethode.")) }
                (helpdesk(&self.sign_in.login_page))
            } }
        };
        let intro = say!(
            viewer.language,
            "Password accepted. One more step to sign in to {name} as {login}.",
            "Das Passwort stimmt. Noch ein Schritt, um sich als {login} bei {name} anzumelden."
        );
        (intro, links)
    }

    pub(crate) fn no_method(&self, page: &NoMethod<'_>) -> PortalPage {
        let (viewer, application) = (self.viewer, &self.sign_in.application);
        let (name, login) = (application.title(), page.login);
        if let Some(offers) = &page.offers {
            let lead = say!(
                viewer.language,
                "{name} needs a second step for the account {login}. Set one up now, and you will be signed in.",
                "{name} verlangt für das Konto {login} einen zweiten Schritt. Richten Sie ihn jetzt ein, danach sind Sie angemeldet."
            );
            let title = viewer.say("Set up a sign-in method", "Anmeldemethode einrichten");
            return PortalPage::narrow(title, &lead, html! { (offers) ul.else { (self.other_account()) } });
        }
        let lead = say!(
            viewer.language,
            "The account {login} has no working sign-in method that {name} accepts. Your help desk can set one up or unlock it.",
            "Das Konto {login} hat keine nutzbare Anmeldemethode, die {name} akzeptiert. Ihr Helpdesk kann eine einrichten oder entsperren."
        );
        let methods = application.record.methods.iter().flatten();
        let methods: Vec<&str> = methods.map(|method| type_label(viewer.language, *method)).collect();
        let body = html! {
            @if page.has_invitation { div.block { (invitation_note(viewer)) } }
            @if !methods.is_empty() { p.after { (viewer.say("Accepted: ", "Akzeptiert: ")) (methods.join(", ")) } }
            (helpdesk(&self.sign_in.login_page))
            @if page.links_to_portal { (main_link(HOME, viewer.say("Manage my sign-in methods", "Anmeldemethoden verwalten"))) }
            ul.else { (self.other_account()) }
        };
        PortalPage::narrow(
            viewer.say("You need a sign-in method", "Sie brauchen eine Anmeldemethode"),
            &lead,
            body,
        )
    }

    pub(crate) fn no_access(&self, login: &str) -> PortalPage {
        let (language, name) = (self.viewer.language, self.sign_in.application.title());
        let title = say!(language, "You have no access to {name}", "Sie haben keinen Zugriff auf {name}");
        let lead = say!(
            language,
            "The account {login} may not use this application. Ask your help desk for access, or use another account.",
            "Das Konto {login} darf diese Anwendung nicht nutzen. Bitten Sie Ihren Helpdesk um Zugriff oder verwenden Sie ein anderes Konto."
        );
        let body = html! { (helpdesk(&self.sign_in.login_page)) ul.else { (self.other_account()) } };
        PortalPage::narrow(&title, &lead, body)
    }

    pub(crate) fn continue_as(&self, login: &str) -> PortalPage {
        let (viewer, name) = (self.viewer, self.sign_in.application.title());
        let title = say!(viewer.language, "Continue to {name} as {login}", "Als {login} weiter zu {name}");
        let lead = say!(
            viewer.language,
            "Continue only if you have just started {name} on this device. Otherwise, close this page.",
            "Fahren Sie nur fort, wenn Sie {name} gerade auf diesem Gerät gestartet haben. Schließen Sie sonst diese Seite."
        );
        let button = viewer.button(
            &viewer.flow.url("authorize"),
            "continue",
            "main wide",
            viewer.say("Continue", "Weiter"),
        );
        PortalPage::narrow(&title, &lead, html! { div.block { (button) } ul.else { (self.other_account()) } })
    }

    fn other_account(&self) -> Html {
        html! { li { a href=(self.viewer.flow.url("login")) { (self.viewer.say("Use another account", "Anderes Konto verwenden")) } } }
    }
}

fn main_link(address: &str, label: &str) -> Html {
    html! { p.block { a.button.main.wide href=(address) { (label) } } }
}

pub(crate) fn not_pending(viewer: Viewer<'_>, restart_url: &str) -> PortalPage {
    let title = viewer.say("This sign-in is no longer open", "Diese Anmeldung ist nicht mehr offen");
    let lead = viewer.say(
        "You have already completed it, it has expired, or your browser blocks cookies. Open the application again, or continue here.",
        "Sie ist abgeschlossen oder abgelaufen, oder Ihr Browser blockiert Cookies. Öffnen Sie die Anwendung erneut oder fahren Sie hier fort.",
    );
    PortalPage::narrow(title, lead, main_link(restart_url, viewer.say("Continue", "Weiter")))
}

pub(crate) fn sign_out(viewer: Viewer<'_>, login: &str, address: &str) -> PortalPage {
    let lead = say!(
        viewer.language,
        "You are signed in as {login}. To stay signed in, close this page.",
        "Sie sind als {login} angemeldet. Um angemeldet zu bleiben, schließen Sie diese Seite."
    );
    let body = html! { div.block { (viewer.button(address, "leave", "main wide", viewer.say("Sign out", "Abmelden"))) } };
    PortalPage::narrow(viewer.say("Do you want to sign out?", "Möchten Sie sich abmelden?"), &lead, body)
}

pub(crate) fn signed_out(viewer: Viewer<'_>) -> PortalPage {
    let lead = viewer.say(
        "Applications that you have opened may keep you signed in. On a shared computer, sign out of each one.",
        "In bereits geöffneten Anwendungen bleiben Sie möglicherweise angemeldet. Melden Sie sich an einem gemeinsam genutzten Computer auch dort ab.",
    );
    PortalPage::narrow(viewer.say("You are signed out", "Sie sind abgemeldet"), lead, html! {})
}

pub(crate) fn no_session(viewer: Viewer<'_>) -> PortalPage {
    let lead = viewer.say(
        "No session was ended. If you are signed in elsewhere, sign out in that browser.",
        "Es wurde keine Sitzung beendet. Wenn Sie anderswo angemeldet sind, melden Sie sich in jenem Browser ab.",
    );
    PortalPage::narrow(viewer.say("No session was found", "Keine Sitzung gefunden"), lead, html! {})
}
