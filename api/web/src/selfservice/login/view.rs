//! Renders the sign-in steps, the enrollment link pages and the help page.

use maud::html;
use tessera_api_http::say;

use crate::components::form::choice;
use crate::components::{Icon, field, hidden};
use crate::selfservice::layout::{FormError, HOME, Layout, PortalPage, Viewer, error_note};
use crate::selfservice::second_factor::view::{Question, passkey_errors};
use crate::selfservice::token::view::TokenCard;

#[derive(Clone, Copy, Debug)]
pub(crate) struct FirstStep<'a> {
    pub(crate) login: &'a str,
    pub(crate) next: &'a str,
    /// Selectable realms; empty to hide the selector.
    pub(crate) realms: &'a [&'a str],
    pub(crate) realm: &'a str,
    pub(crate) has_code_field: bool,
    /// The passkey assertion request and its transaction ID.
    pub(crate) passkey: Option<(&'a str, &'a str)>,
    pub(crate) error: Option<&'a FormError>,
}

impl FirstStep<'_> {
    pub(crate) fn show(&self, reader: Viewer<'_>) -> PortalPage {
        let realms: Vec<(&str, &str)> = self.realms.iter().map(|realm| (*realm, *realm)).collect();
        let body = html! {
            div.card.door {
                form.question method="post" action="/selfservice/login" {
                    (error_note(reader, self.error)) (hidden("next", self.next))
                    (field("username", reader.say("Username", "Benutzername"), "", None, &html! {
                        input.input #username type="text" name="username" value=(self.login) autocomplete="username webauthn"
                            autocapitalize="none" spellcheck="false" required autofocus[self.login.is_empty()];
                    }))
                    (field("password", reader.say("Password", "Passwort"), "", None, &html! {
                        input.input #password type="password" name="password" autocomplete="current-password" required autofocus[!self.login.is_empty()];
                    }))
                    @if self.has_code_field {
                        (field("otp", "Code", reader.say("Leave empty to use another method.", "Leer lassen, um eine andere Methode zu verwenden."), None,
                            &html! { input.input #otp name="otp" autocomplete="one-time-code" aria-describedby="otp-help"; }))
                    }
                    @if realms.len() > 1 { (field("realm", reader.say("Realm", "Bereich"), "", None, &choice("realm", &realms, self.realm))) }
                    button.button.main.wide { (reader.say("Sign in", "Anmelden")) }
                }
                @if let Some((request, transaction)) = self.passkey {
                    p.or { span { (reader.say("or", "oder")) } }
                    form.question method="post" action="/selfservice/login" data-sign=(request) data-anybody {
                        (hidden("next", self.next)) (hidden("transaction", transaction)) (hidden("otp", "")) (passkey_errors(reader))
                        button.button.wide { (Icon::Fingerprint) (reader.say("Use my passkey", "Passkey verwenden")) }
                    }
                }
            }
        };
        let lead = reader.say(
            "Set up and manage your sign-in methods.",
            "Hier richten Sie Ihre Anmeldemethoden ein und verwalten sie.",
        );
        PortalPage::new(Layout::Narrow, reader.say("Sign in", "Anmelden"), lead, body)
    }
}

#[derive(Clone, Debug)]
pub(crate) struct SecondStep<'a> {
    pub(crate) name: &'a str,
    /// Whether a signed-in user is confirming a change.
    pub(crate) is_again: bool,
    pub(crate) address: &'a str,
    /// The preferred method, if it needs a challenge first.
    pub(crate) first: Option<TokenCard>,
    pub(crate) question: Option<Question>,
    pub(crate) others: Vec<TokenCard>,
    pub(crate) may_mend: bool,
    pub(crate) error: Option<FormError>,
}

impl SecondStep<'_> {
    pub(crate) fn show(&self, reader: Viewer<'_>) -> PortalPage {
        let name = self.name;
        let lead = match self.is_again {
            true => reader
                .say(
                    "This change requires your second factor.",
                    "Für diese Änderung brauchen wir Ihren zweiten Faktor.",
                )
                .to_owned(),
            false => say!(
                reader.language,
                "Password accepted. One more step, {name}.",
                "Das Passwort stimmt. Noch ein Schritt."
            ),
        };
        let choose = |way: &TokenCard, class: &str| {
            reader.form(
                self.address,
                "ask",
                "",
                &html! { (hidden("serial", &way.serial)) button.(class) { (way.invitation(reader)) } },
            )
        };
        let body = html! {
            div.card.door {
                (error_note(reader, self.error.as_ref()))
                @if let Some(way) = &self.first { (choose(way, "button main wide")) }
                @match (&self.first, &self.question) {
                    (Some(_), Some(question)) => { p.or { span { (reader.say("or", "oder")) } } (question.show(reader, "")) }
                    (None, Some(question)) => (question.show(reader, "main")),
                    (Some(_), None) => {}
                    (None, None) => p { (reader.say("None of your sign-in methods is available.", "Keine Ihrer Anmeldemethoden ist verfügbar.")) },
                }
            }
            ul.else {
                @for way in &self.others { li { (choose(way, "plain link")) } }
                @if self.may_mend { li { a href="/selfservice/refused" { (reader.say("My codes don’t work", "Meine Codes werden abgelehnt")) } } }
                li { a href="/selfservice/help" {
                    @if self.first.is_none() && self.question.is_none() { (reader.say("Contact the helpdesk", "Helpdesk kontaktieren")) }
                    @else { (reader.say("I can’t use any of these", "Ich habe nichts davon bei mir")) }
                } }
            }
        };
        PortalPage::new(
            Layout::Narrow,
            reader.say("Verify your identity", "Bestätigen Sie, dass Sie es sind"),
            &lead,
            body,
        )
    }
}

/// Renders the help page with the configured helpdesk contact.
pub(crate) fn help(reader: Viewer<'_>, contact: Option<&str>) -> PortalPage {
    let lead = reader.say(
        "After verifying your identity, the helpdesk can give you a temporary password or a link to set up a new \
         phone.",
        "Der Helpdesk prüft Ihre Identität. Danach erhalten Sie ein vorläufiges Passwort oder einen Link für ein \
         neues Handy.",
    );
    let body = html! {
        @if let Some(contact) = contact { p.card.door { (contact) } }
        p.block { a.button href=(HOME) { (reader.say("Back", "Zurück")) } }
    };
    PortalPage::new(
        Layout::Narrow,
        reader.say("Your helpdesk can help", "Ihr Helpdesk hilft weiter"),
        lead,
        body,
    )
}

/// Renders a link's landing page. Only the button redeems the link, because mail scanners open links automatically.
pub(crate) fn link(reader: Viewer<'_>, login: &str, key: &str) -> PortalPage {
    let lead = say!(
        reader.language,
        "This link is for the account {login} and works only once. Have your phone or security key ready.",
        "Für das Konto {login}. Halten Sie Handy oder Schlüssel bereit: Dieser Link gilt nur einmal."
    );
    let content =
        html! { (hidden("key", key)) button.button.main.wide { (reader.say("Get started", "Beginnen")) } };
    let title = reader.say("Set up your sign-in method", "Richten Sie Ihre Anmeldung ein");
    PortalPage::new(
        Layout::Narrow,
        title,
        &lead,
        reader.form("/selfservice/link", "follow", "card door", &content),
    )
}

/// Renders the page for a used, expired or invalid link.
pub(crate) fn spent_link(reader: Viewer<'_>, contact: Option<&str>) -> PortalPage {
    let lead = reader.say(
        "The link has expired or has already been used. Ask your helpdesk for a new one, and let them know if you \
         did not use it yourself.",
        "Er wurde schon benutzt oder ist abgelaufen. Bitten Sie Ihren Helpdesk um einen neuen, und sagen Sie dazu, falls nicht Sie ihn benutzt haben.",
    );
    let body = html! { @if let Some(contact) = contact { p.card.door { (contact) } } };
    PortalPage::new(
        Layout::Narrow,
        reader.say("This link is no longer valid", "Dieser Link gilt nicht mehr"),
        lead,
        body,
    )
}

pub(crate) fn ready(reader: Viewer<'_>) -> PortalPage {
    let lead = reader
        .say("You can close this page and sign in.", "Sie können diese Seite schließen und sich anmelden.");
    PortalPage::new(Layout::Narrow, reader.say("You are all set", "Alles ist eingerichtet"), lead, html! {})
}
