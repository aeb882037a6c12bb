//! Renders what a new token shows only once: its QR code or its recovery codes.

use maud::{Html, html};

use crate::components::{Icon, authenticator, token};
use crate::selfservice::layout::{Layout, PortalPage, Viewer};
use crate::selfservice::second_factor::view::FactorForm;

/// The page that shows the enrollment QR code. This is the only time that the code is shown.
#[derive(Clone, Copy)]
// Does not implement `Debug`, because it contains a token seed.
pub(crate) struct ScanPage<'a> {
    /// The QR code as a `data:` URL.
    pub(crate) image: &'a str,
    /// The QR code's content, offered as a link for use on the phone itself.
    pub(crate) url: &'a str,
    /// The key for manual entry; empty for apps that use pairing.
    pub(crate) key: &'a str,
    pub(crate) is_replacement: bool,
    pub(crate) factor_form: &'a FactorForm,
}

impl ScanPage<'_> {
    pub(crate) fn render(&self, viewer: Viewer<'_>) -> PortalPage {
        let app_hint = authenticator::suitable_apps(viewer.language, self.url);
        let image = html! { img.qr src=(self.image) alt=(viewer.say("QR code", "QR-Code")); };
        let renew = html! { button.plain.link { (viewer.say("The code has expired? Get a new one", "Code abgelaufen? Neuen erzeugen")) } };
        let body = html! {
            ol.steps data-address=(self.factor_form.address) {
                li.card.step {
                    div.text {
                        h2 { (viewer.say("Add this account to your authenticator app", "Fügen Sie das Konto in Ihrer Authenticator-App hinzu")) }
                        p.soft { (app_hint) " " span.far { (viewer.say("Tap “Add” or “+” in the app, then scan the QR code.", "Tippen Sie dort auf „Hinzufügen“ oder „+“ und scannen Sie den QR-Code.")) } }
                        @if !self.key.is_empty() {
                            details data-secret {
                                summary { (viewer.say("Can’t scan the code?", "Scannen nicht möglich?")) }
                                p { (viewer.say("Type this key into the app: ", "Geben Sie diesen Schlüssel in die App ein: ")) span.code { (self.key) } }
                                (authenticator::manual_settings(viewer.language, self.url))
                            }
                        }
                    }
                    div.scan data-secret {
                        // This page is probably open on the old phone, whose app must not get the account.
                        @if self.is_replacement {
                            p.near { (viewer.say("Scan this with your new phone.", "Scannen Sie das mit Ihrem neuen Handy.")) }
                            (image)
                            a.button.wide.near href=(self.url) { (viewer.say("This is my new phone: open the app", "Dies ist mein neues Handy: App öffnen")) }
                        } @else {
                            a.button.main.wide.near href=(self.url) { (viewer.say("Open the app", "App öffnen")) }
                            p.soft.small.near { (viewer.say("or scan this with another phone", "oder mit einem anderen Handy scannen")) }
                            (image)
                        }
                    }
                }
                li.card.step { div.text {
                    h2 { (if self.key.is_empty() { viewer.say("Approve the request on your phone", "Bestätigen Sie die Anfrage am Handy") }
                        else { viewer.say("Enter the code from the app", "Geben Sie den Code aus der App ein") }) }
                    @if authenticator::is_privacyidea_link(self.url) { p.soft { (authenticator::refresh_hint(viewer.language)) } }
                    (self.factor_form.render(viewer, "main"))
                } }
            }
            p.soft.small.after {
                (viewer.say("Your phone is activated once you complete this step.", "Ihr Handy wird aktiviert, sobald Sie diesen Schritt abschließen."))
                @if self.is_replacement { " " (viewer.say("Your old phone will then no longer work for signing in.", "Mit dem alten Handy können Sie sich danach nicht mehr anmelden.")) }
            }
            // Unlike a key, a pairing code expires.
            @if self.key.is_empty() { div.else { (viewer.form(&self.factor_form.address, "renew", "", &renew)) } }
            (viewer.other_method_link())
        };
        let title = if self.is_replacement {
            viewer.say("Set up your new phone", "Richten Sie Ihr neues Handy ein")
        } else {
            viewer.say("Set up your phone", "Richten Sie Ihr Handy ein")
        };
        PortalPage::new(
            Layout::Secret,
            title,
            viewer.say("Two steps, about a minute.", "Zwei Schritte, etwa eine Minute."),
            body,
        )
    }
}

/// `next` is the page that follows.
pub(crate) fn recovery_codes(viewer: Viewer<'_>, codes: &[String], next: &str) -> PortalPage {
    let lead = viewer.say(
        "Print these codes or write them down, and store them separately from your phone. Each works once. They \
         will not be shown again.",
        "Drucken oder notieren Sie diese Codes und bewahren Sie sie getrennt vom Handy auf. Jeder Code gilt einmal. Die Codes werden nur jetzt angezeigt.",
    );
    let body = html! {
        div.block data-address=(next) { (token::code_list(viewer.language, codes)) }
        p.after { a.button.main href=(next) { (Icon::Check) (viewer.say("I have saved them", "Ich habe sie notiert")) } }
    };
    PortalPage::new(Layout::Secret, viewer.say("Your recovery codes", "Ihre Notfallcodes"), lead, body)
}

/// Renders the last page of an enrollment within an application's sign-in. `offer` leads to recovery codes.
pub(crate) fn before_application(viewer: Viewer<'_>, address: &str, offer: &Html) -> PortalPage {
    let button = viewer.button(
        address,
        "continue",
        "main wide",
        viewer.say("Continue to the application", "Weiter zur Anwendung"),
    );
    PortalPage::narrow(
        viewer.say("Setup complete", "Einrichtung abgeschlossen"),
        viewer.say("Your sign-in method is ready to use.", "Ihre Anmeldemethode ist einsatzbereit."),
        html! { (offer) div.block { (button) } },
    )
}
