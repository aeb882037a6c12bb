//! Renders the pages for a lost phone, a new phone and resync.

use maud::{Html, html};
use tessera_api_http::reply::svg_uri;
use tessera_core::decide::tokens::state::TokenState as State;
use tessera_core::record::TokenType;

use crate::components::form::url_encode;
use crate::components::{Icon, field, hidden_input};
use crate::selfservice::form_error::{FormError, error_note};
use crate::selfservice::layout::{Layout, PortalPage, Viewer};
use crate::selfservice::token::view::TokenCard;

pub(crate) fn replacement_url(method: &TokenCard) -> String {
    format!("/selfservice/new/{}?replaces={}", method.token_type, url_encode(&method.serial))
}

/// An app cannot always be told from a hardware token, and the worse mistake is to leave a lost phone working.
pub(super) fn may_be_on_phone(method: &TokenCard) -> bool {
    matches!(method.kind().icon, Icon::Phone | Icon::Message | Icon::Fingerprint)
        || [TokenType::Totp, TokenType::Hmac].iter().any(|known| known.name() == method.token_type)
}

fn checkbox(viewer: Viewer<'_>, method: &TokenCard, is_checked: bool) -> Html {
    html! { label.tick { input.toggle type="checkbox" name=(checkbox_name(method)) value="true" checked[is_checked] aria-label=(method.name(viewer.language)); } }
}

fn method_list<'m>(viewer: Viewer<'_>, methods: impl IntoIterator<Item = &'m TokenCard>) -> Html {
    html! { ul.card { @for method in methods { (method.list_item(viewer, &html! {})) } } }
}

/// Renders a button that sends these methods to `/selfservice/moved`.
fn replace_button<'m>(
    viewer: Viewer<'_>,
    methods: impl IntoIterator<Item = &'m TokenCard>,
    action: &str,
    button: &Html,
) -> Html {
    let content =
        html! { @for method in methods { (hidden_input(&checkbox_name(method), "true")) } (button) };
    viewer.form("/selfservice/moved", action, "after", &content)
}

pub(super) fn lost_phone_page(
    viewer: Viewer<'_>,
    methods: &[TokenCard],
    error: Option<&FormError>,
) -> PortalPage {
    let content = html! {
        (error_note(viewer, error))
        ul.card { @for method in methods { (method.list_item(viewer, &checkbox(viewer, method, error.is_none() && may_be_on_phone(method)))) } }
        div.buttons { button.button.main { (viewer.say("Disable the selected methods", "Auswahl deaktivieren")) } }
    };
    let lead = viewer.say(
        "Clear any method that is on a device you still have. The selected ones will stop working, and you will be \
         signed out on all other devices.",
        "Wählen Sie die Methoden ab, die auf einem Gerät liegen, das Sie noch haben. Die ausgewählten funktionieren \
         danach nicht mehr, und Sie werden auf allen anderen Geräten abgemeldet.",
    );
    PortalPage::new(
        Layout::Task,
        viewer.say("What was on the lost phone?", "Was war auf dem verlorenen Handy?"),
        lead,
        viewer.form("/selfservice/lost", "block", "block question", &content),
    )
}

/// The page that follows the report of a lost phone.
pub(super) struct Blocked<'a> {
    pub(super) lost: &'a [TokenCard],
    /// The methods that are still enabled.
    pub(super) remaining: &'a [TokenCard],
    /// The lost methods that the user can replace.
    pub(super) replaceable: &'a [TokenCard],
    pub(super) may_add: bool,
}

impl Blocked<'_> {
    pub(super) fn render(&self, viewer: Viewer<'_>) -> PortalPage {
        let label = viewer.say("Set up a replacement", "Ersatz einrichten");
        let body = html! {
            div.block { (method_list(viewer, self.lost)) }
            @if !self.replaceable.is_empty() {
                (replace_button(viewer, self.replaceable, "begin", &html! { button.button.main { (label) } }))
                p.soft.small.hint {
                    (viewer.say("Deleted once the replacement works: ", "Wird gelöscht, sobald der Ersatz funktioniert: "))
                    (self.replaceable.iter().map(|method| method.name(viewer.language)).collect::<Vec<_>>().join(", "))
                }
            } @else if self.may_add {
                p.after { a.button.main href="/selfservice/new" { (label) } }
            } @else {
                p.after { a.button.main.wide href="/selfservice/help" { (viewer.say("Ask the help desk for a replacement", "Helpdesk um Ersatz bitten")) } }
            }
            @if !self.remaining.is_empty() {
                section.block {
                    h2 { (viewer.say("Still enabled", "Weiterhin aktiv")) }
                    (method_list(viewer, self.remaining))
                    p.after { a href="/selfservice/lost" { (viewer.say("One of these was on the phone too", "Eine davon war auch auf dem Handy")) } }
                }
            }
        };
        let lead = viewer
            .say("No one can sign in with these methods.", "Mit diesen Methoden kann sich niemand anmelden.");
        PortalPage::new(Layout::Task, viewer.say("Disabled as lost", "Als verloren deaktiviert"), lead, body)
    }
}

/// Asks for a passkey to be made on the new phone. `hand_over` leads there, and is `None` once it has been followed.
pub(super) fn passkey_page(viewer: Viewer<'_>, old: &[&TokenCard], hand_over: Option<&str>) -> PortalPage {
    let button = html! { button.button.wide.main[hand_over.is_none()] { (viewer.say("This is my new phone: create the passkey", "Dies ist mein neues Handy: Passkey anlegen")) } };
    let body = html! {
        @if let Some(address) = hand_over {
            div.card.form-card {
                p { (viewer.say("Scan this with the new phone’s camera, or open the address there, and sign in.", "Scannen Sie das mit der Kamera des neuen Handys oder öffnen Sie dort die Adresse, und melden Sie sich an.")) }
                img.qr src=(svg_uri(address)) alt=(viewer.say("QR code", "QR-Code"));
                p.code.small #hand-over { (address) }
            }
        }
        (replace_button(viewer, old.iter().copied(), "here", &button))
        section.block {
            h2 { (viewer.say("Deleted once the new passkey works", "Wird gelöscht, sobald der neue Passkey funktioniert")) }
            (method_list(viewer, old.iter().copied()))
        }
    };
    let lead = viewer.say(
        "A passkey stays on the device that creates it, so create it on the new phone.",
        "Ein Passkey bleibt auf dem Gerät, das ihn anlegt. Legen Sie ihn deshalb auf dem neuen Handy an.",
    );
    PortalPage::new(
        Layout::Task,
        viewer.say("Continue on your new phone", "Fahren Sie auf dem neuen Handy fort"),
        lead,
        body,
    )
}

pub(super) fn checkbox_name(method: &TokenCard) -> String {
    format!("old-{}", method.serial)
}

pub(super) fn new_phone_page(
    viewer: Viewer<'_>,
    methods: &[TokenCard],
    error: Option<&FormError>,
) -> PortalPage {
    let is_passkey = |method: &&TokenCard| method.token_type == TokenType::Fido2.name();
    let apps = methods.iter().filter(|method| !is_passkey(method)).count();
    let has_lost = methods.iter().any(|method| method.state == State::Lost);
    let is_checked = |method: &TokenCard| match has_lost {
        true => method.state == State::Lost,
        false => methods.len() == 1 || (apps == 1 && !is_passkey(&method)),
    };
    let content = html! {
        (error_note(viewer, error))
        ul.card { @for method in methods { (method.list_item(viewer, &checkbox(viewer, method, error.is_none() && is_checked(method)))) } }
        @if apps < methods.len() {
            p.soft.small { (viewer.say(
                "Select a passkey unless it is on another device. You can add a new one afterwards.",
                "Wählen Sie einen Passkey aus, sofern er nicht auf einem anderen Gerät liegt. Danach können Sie einen neuen anlegen.",
            )) }
        }
        div.buttons { button.button.main { (viewer.say("Set up the new phone", "Neues Handy einrichten")) } }
    };
    let lead = viewer.say(
        "What you select keeps working until the new phone is set up, and is then deleted.",
        "Was Sie auswählen, funktioniert, bis das neue Handy eingerichtet ist, und wird dann gelöscht.",
    );
    PortalPage::new(
        Layout::Task,
        viewer.say("What was on your old phone?", "Was war auf Ihrem alten Handy?"),
        lead,
        viewer.form("/selfservice/moved", "begin", "block question", &content),
    )
}

/// Renders the resync form, and lists the unusable tokens that a resync would not fix.
pub(crate) fn resync(
    viewer: Viewer<'_>,
    methods: &[TokenCard],
    digits: u32,
    problem: Option<&FormError>,
) -> PortalPage {
    let content = html! {
        (error_note(viewer, problem))
        (field("otp", viewer.say("Current code", "Aktueller Code"), "", None,
            &html! { input.input.digits #otp name="otp" inputmode="numeric" autocomplete="off" required autofocus; }))
        (field("second", viewer.say("Next code", "Nächster Code"),
            viewer.say("Wait for the code to change, or press the button on your token again.", "Warten Sie auf den nächsten Code oder drücken Sie erneut die Taste am Token."), None,
            &html! { input.input.digits #second name="second" inputmode="numeric" autocomplete="one-time-code" data-digits=(digits) aria-describedby="second-help" required; }))
        button.button.main.wide { (viewer.say("Resync", "Synchronisieren")) }
    };
    let unusable: Vec<&TokenCard> = methods.iter().filter(|method| method.state != State::Ready).collect();
    let body = html! {
        @if !unusable.is_empty() { ul.card.block { @for method in unusable { (method.list_item(viewer, &html! {})) } } }
        (viewer.form("/selfservice/refused", "resync", "card form-card", &content))
        p.else { a href="/selfservice/help" { (viewer.say("I still need help", "Ich brauche weitere Hilfe")) } }
    };
    let lead = viewer.say(
        "Your app or token may be out of sync. Enter two consecutive codes to fix this.",
        "Ihre App oder Ihr Token ist möglicherweise nicht synchron. Geben Sie zwei aufeinanderfolgende \
         Codes ein.",
    );
    PortalPage::narrow(viewer.say("Resync your codes", "Codes synchronisieren"), lead, body)
}
