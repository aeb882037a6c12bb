//! Signing in: the password, the second factor, a link, and where to turn without any of them.

use maud::html;
use tessera_api_http::say;

use crate::components::form::choice;
use crate::components::{Icon, field, hidden};
use crate::selfservice::layout::{FormError, HOME, Layout, PortalPage, Viewer, error_note};
use crate::selfservice::second_factor::view::{Question, passkey_errors};
use crate::selfservice::token::view::TokenCard;

/// The first step.
#[derive(Clone, Copy, Debug)]
pub(crate) struct FirstStep<'a> {
    /// What was typed before.
    pub(crate) login: &'a str,
    /// Where to go afterwards.
    pub(crate) next: &'a str,
    /// Realms to choose from; none for no choice.
    pub(crate) realms: &'a [&'a str],
    /// The one that is chosen.
    pub(crate) realm: &'a str,
    /// Whether the code is typed on the same page.
    pub(crate) has_code_field: bool,
    /// What a browser signs with a passkey, and its transaction.
    pub(crate) passkey: Option<(&'a str, &'a str)>,
    /// Why the last attempt failed.
    pub(crate) error: Option<&'a FormError>,
}

impl FirstStep<'_> {
    /// The page.
    pub(crate) fn show(&self, reader: Viewer<'_>) -> PortalPage {
        let realms: Vec<(&str, &str)> = self.realms.iter().map(|realm| (*realm, *realm)).collect();
        let body = html! {
            div.card.door {
                form.question method="post" action="/selfservice/login" {
                    (error_note(reader, self.error)) (hidden("next", self.next))
                    (field("username", reader.say("Login", "Benutzername"), "", None, &html! {
                        input.input #username type="text" name="username" value=(self.login) autocomplete="username webauthn"
                            autocapitalize="none" spellcheck="false" required autofocus[self.login.is_empty()];
                    }))
                    (field("password", reader.say("Password", "Passwort"), "", None, &html! {
                        input.input #password type="password" name="password" autocomplete="current-password" required autofocus[!self.login.is_empty()];
                    }))
                    @if self.has_code_field {
                        (field("otp", "Code", reader.say("Leave it empty to confirm in another way.", "Lassen Sie ihn leer, um anders zu bestätigen."), None,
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
            "Set up and look after your ways to log in.",
            "Hier richten Sie Ihre Anmeldewege ein und verwalten sie.",
        );
        PortalPage::new(Layout::Narrow, reader.say("Sign in", "Anmelden"), lead, body)
    }
}

/// The second factor, after the password or before a change.
#[derive(Clone, Debug)]
pub(crate) struct SecondStep<'a> {
    /// What the user is called.
    pub(crate) name: &'a str,
    /// Whether the user is signed in already.
    pub(crate) is_again: bool,
    /// This page, with what follows it in the query.
    pub(crate) address: &'a str,
    /// The way that is offered first, if it begins with a button.
    pub(crate) first: Option<TokenCard>,
    /// What can be answered at once.
    pub(crate) question: Option<Question>,
    /// The other ways.
    pub(crate) others: Vec<TokenCard>,
    /// Whether codes can be put right.
    pub(crate) may_mend: bool,
    /// Why the last attempt failed, unless the question says it.
    pub(crate) error: Option<FormError>,
}

impl SecondStep<'_> {
    /// The page.
    pub(crate) fn show(&self, reader: Viewer<'_>) -> PortalPage {
        let name = self.name;
        let lead = match self.is_again {
            true => reader
                .say(
                    "This change needs your second factor.",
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
                    (None, None) => p { (reader.say("You have no way to log in that works at the moment.", "Sie haben im Moment keinen Anmeldeweg, der funktioniert.")) },
                }
            }
            ul.else {
                @for way in &self.others { li { (choose(way, "plain link")) } }
                @if self.may_mend { li { a href="/selfservice/refused" { (reader.say("My codes are refused", "Meine Codes werden abgelehnt")) } } }
                li { a href="/selfservice/help" {
                    @if self.first.is_none() && self.question.is_none() { (reader.say("Ask the helpdesk", "Den Helpdesk fragen")) }
                    @else { (reader.say("I have none of these with me", "Ich habe nichts davon bei mir")) }
                } }
            }
        };
        PortalPage::new(
            Layout::Narrow,
            reader.say("Confirm that it is you", "Bestätigen Sie, dass Sie es sind"),
            &lead,
            body,
        )
    }
}

/// Where to turn; `contact` is in the site's own words.
pub(crate) fn help(reader: Viewer<'_>, contact: Option<&str>) -> PortalPage {
    let lead = reader.say(
        "They make sure that it is you. Then they give you a temporary password, or a link to set up a new phone.",
        "Er vergewissert sich, dass Sie es sind. Dann erhalten Sie ein vorläufiges Passwort oder einen Link für ein neues Handy.",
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

/// The page of a link. Only its button uses the link up, because mail servers open links to check them.
pub(crate) fn link(reader: Viewer<'_>, login: &str, key: &str) -> PortalPage {
    let lead = say!(
        reader.language,
        "For the account {login}. Have your phone or key at hand: this link works only once.",
        "Für das Konto {login}. Halten Sie Handy oder Schlüssel bereit: Dieser Link gilt nur einmal."
    );
    let content =
        html! { (hidden("key", key)) button.button.main.wide { (reader.say("Begin", "Beginnen")) } };
    let title = reader.say("Set up your login", "Richten Sie Ihre Anmeldung ein");
    PortalPage::new(
        Layout::Narrow,
        title,
        &lead,
        reader.form("/selfservice/link", "follow", "card door", &content),
    )
}

/// A link that is over, or never was one.
pub(crate) fn spent_link(reader: Viewer<'_>, contact: Option<&str>) -> PortalPage {
    let lead = reader.say(
        "It was used, or its time is over. Ask your helpdesk for a new one, and tell them if it was not you who used it.",
        "Er wurde schon benutzt oder ist abgelaufen. Bitten Sie Ihren Helpdesk um einen neuen, und sagen Sie dazu, falls nicht Sie ihn benutzt haben.",
    );
    let body = html! { @if let Some(contact) = contact { p.card.door { (contact) } } };
    PortalPage::new(
        Layout::Narrow,
        reader.say("This link does not work any more", "Dieser Link gilt nicht mehr"),
        lead,
        body,
    )
}

/// The end of what a link is for.
pub(crate) fn ready(reader: Viewer<'_>) -> PortalPage {
    let lead = reader
        .say("You can close this page and log in.", "Sie können diese Seite schließen und sich anmelden.");
    PortalPage::new(Layout::Narrow, reader.say("You are all set", "Alles ist eingerichtet"), lead, html! {})
}
