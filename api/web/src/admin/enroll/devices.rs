//! What follows the form for devices with a key of their own, and for codes on paper.

use maud::{Markup, html};
use tessera_api_http::language::Language;
use tessera_api_http::say;

use crate::components::token::code_list;
use crate::components::{Icon, Timestamp, hidden};

/// What a phone is paired by.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Pairing<'a> {
    /// Serial number.
    pub(crate) serial: &'a str,
    /// The code to scan, as an image in an address (`data:`).
    pub(crate) image: &'a str,
    /// What the code says, for a phone that shows this page.
    pub(crate) url: &'a str,
    /// Where to go on.
    pub(crate) back: &'a str,
}

impl Pairing<'_> {
    /// The page.
    pub(crate) fn show(&self, language: Language) -> Markup {
        html! {
            div.work.person {
                header.head { h1 { (language.say("Pair the phone", "Das Handy koppeln")) } }
                ol.steps {
                    li.card.step {
                        div.text {
                            h2 { (language.say("Scan this with the app", "Das mit der App scannen")) }
                            p.soft { (language.say("The phone sends its own key. Nothing secret stays here.", "Das Handy schickt seinen eigenen Schlüssel. Hier bleibt nichts Geheimes.")) }
                            p { a href=(self.url) { (language.say("Open the app on this device", "Die App auf diesem Gerät öffnen")) } }
                        }
                        img.qr data-secret src=(self.image) alt=(language.say("Code to scan", "Code zum Scannen"));
                    }
                    li.card.step {
                        div.text {
                            h2 { (language.say("Log in once", "Einmal anmelden")) }
                            p.soft { (say!(language, "{0} counts as soon as the phone has confirmed a login.", "{0} zählt, sobald das Handy eine Anmeldung bestätigt hat.", self.serial)) }
                        }
                    }
                }
                p { a.button.main href=(self.back) { (Icon::Check) (language.say("Done", "Fertig")) } }
            }
        }
    }
}

/// A passkey that this browser makes.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Passkey<'a> {
    /// Serial number.
    pub(crate) serial: &'a str,
    /// What the browser is asked for, as JSON.
    pub(crate) wished: &'a str,
    /// The domain of the passkey.
    pub(crate) domain: &'a str,
    /// Who gets it: login and realm.
    pub(crate) owner: (&'a str, &'a str),
    /// Why the last one was refused.
    pub(crate) problem: Option<&'a str>,
    /// The session's secret for forms.
    pub(crate) csrf: &'a str,
}

impl Passkey<'_> {
    /// The page. The browser's problems are in it, hidden until one of them happens.
    pub(crate) fn show(&self, language: Language) -> Markup {
        let elsewhere = say!(
            language,
            "The address of this page does not belong to {0}. Open it under a name below that domain, or let the person register in your portal.",
            "Die Adresse dieser Seite gehört nicht zu {0}. Öffnen Sie sie unter einem Namen dieser Domain, oder lassen Sie die Person sich in Ihrem Portal registrieren.",
            self.domain
        );
        let problems = [
            (
                "InvalidStateError",
                language
                    .say(
                        "This device has a passkey for this person already.",
                        "Dieses Gerät hat schon einen Passkey für diese Person.",
                    )
                    .to_owned(),
            ),
            ("SecurityError", elsewhere),
            (
                "NotAllowedError",
                language
                    .say(
                        "Nobody confirmed it in time, or it was cancelled.",
                        "Niemand hat es rechtzeitig bestätigt, oder es wurde abgebrochen.",
                    )
                    .to_owned(),
            ),
            (
                "",
                language
                    .say("This browser cannot make passkeys.", "Dieser Browser kann keine Passkeys anlegen.")
                    .to_owned(),
            ),
        ];
        html! {
            div.work.person {
                header.head { h1 { (language.say("Connect the security key", "Den Sicherheitsschlüssel verbinden")) } }
                form.card.door method="post" action="/manage/tokens/new" data-passkey=(self.wished) {
                    (hidden("csrf_token", self.csrf))
                    (hidden("type", "fido2"))
                    (hidden("serial", self.serial))
                    (hidden("user", self.owner.0))
                    (hidden("realm", self.owner.1))
                    (hidden("action", "register"))
                    (hidden("attestationResponse", ""))
                    @if let Some(problem) = self.problem { p.problem role="alert" { (problem) } }
                    @for (name, text) in &problems { p.problem role="alert" hidden data-problem=(name) { (text) } }
                    p { (language.say("Plug it in, press the button, then touch the key.", "Einstecken, den Knopf drücken, dann den Schlüssel berühren.")) }
                    noscript { p { (language.say("This step needs JavaScript.", "Dieser Schritt braucht JavaScript.")) } }
                    div.buttons { button.button.main { (Icon::Fingerprint) (language.say("Connect", "Verbinden")) } }
                }
            }
        }
    }
}

/// Recovery codes.
pub(crate) fn codes(language: Language, serial: &str, codes: &[String], back: &str) -> Markup {
    html! {
        div.work.person {
            header.head { h1 { (language.say("Recovery codes", "Notfallcodes")) } }
            p.soft { (say!(language, "Each is good once, for the day the phone is gone. They are shown only now; print them or write them down. Serial: {0}", "Jeder gilt einmal, für den Tag, an dem das Handy weg ist. Sie sind nur jetzt zu sehen; drucken oder aufschreiben. Seriennummer: {0}", serial)) }
            (code_list(codes))
            p { a.button.main href=(back) { (Icon::Check) (language.say("Done", "Fertig")) } }
        }
    }
}

/// A link that was made for somebody: where it went, or the link itself if it was not sent.
pub(crate) fn link(
    language: Language,
    link: &str,
    sent_to: Option<&str>,
    until: &Timestamp,
    back: &str,
) -> Markup {
    html! {
        div.work.person {
            @if let Some(address) = sent_to {
                header.head { h1 { (say!(language, "The link is on its way to {address}", "Der Link ist unterwegs an {address}")) } }
            } @else {
                header.head { h1 { (language.say("Pass this link on yourself", "Geben Sie diesen Link selbst weiter")) } }
                p.soft { (language.say("It was not sent: that needs the person’s address and an e-mail provider that works.",
                    "Er wurde nicht gesendet: Dazu braucht es die Adresse der Person und einen E-Mail-Anbieter, der funktioniert.")) }
                p.code.secret data-secret { (link) }
            }
            p { (language.say("It works once, until ", "Er gilt einmal, bis ")) (until.long(language)) ". "
                (language.say("Delete the token to take it back.", "Löschen Sie das Token, um ihn zurückzunehmen.")) }
            p { a.button.main href=(back) { (Icon::Check) (language.say("Done", "Fertig")) } }
        }
    }
}
