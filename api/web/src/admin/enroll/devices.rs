//! Enrollment pages for phone pairing, passkeys, recovery codes and enrollment links.

use maud::{Html, html};
use tessera_api_http::language::Language;
use tessera_api_http::say;

use crate::components::form::alert;
use crate::components::token::{code_list, passkey_errors};
use crate::components::{Icon, authenticator, hidden_input};

#[derive(Clone, Copy, Debug)]
pub(crate) struct Pairing<'a> {
    pub(crate) serial: &'a str,
    /// The QR code as a `data:` URL.
    pub(crate) image: &'a str,
    /// The QR code's content, offered as a link for use on the phone itself.
    pub(crate) url: &'a str,
    pub(crate) return_url: &'a str,
}

impl Pairing<'_> {
    pub(crate) fn render(&self, language: Language) -> Html {
        let is_privacyidea = authenticator::is_privacyidea_link(self.url);
        let certificate_hint = language.say(
            "The pairing URL needs a certificate from a public CA. The app does not trust the cluster’s own CA.",
            "Die Kopplungs-URL braucht ein Zertifikat einer öffentlichen CA. Der CA des Clusters vertraut die App nicht.",
        );
        html! {
            div.work.person {
                header.head { h1 { (language.say("Pair the phone", "Handy koppeln")) } }
                ol.steps {
                    li.card.step {
                        div.text {
                            h2 { (language.say("Scan the QR code with the app", "QR-Code mit der App scannen")) }
                            p.soft { (authenticator::suitable_apps(language, self.url)) @if is_privacyidea { " " (certificate_hint) } }
                            p.soft { (language.say("The phone generates its own key. Its private key is never sent to the server.", "Das Handy erzeugt einen eigenen Schlüssel. Der private Schlüssel wird nie an den Server gesendet.")) }
                            p { a href=(self.url) { (language.say("Open the app on this device", "Die App auf diesem Gerät öffnen")) } }
                        }
                        img.qr data-secret src=(self.image) alt=(language.say("QR code", "QR-Code"));
                    }
                    li.card.step {
                        div.text {
                            h2 { (language.say("Log in once", "Einmal anmelden")) }
                            p.soft { (say!(language, "{0} is activated once the phone has approved a login.", "{0} wird aktiviert, sobald das Handy eine Anmeldung bestätigt hat.", self.serial)) }
                            @if is_privacyidea { p.soft { (authenticator::refresh_hint(language)) } }
                        }
                    }
                }
                p { a.button.main href=(self.return_url) { (Icon::Check) (language.say("Done", "Fertig")) } }
            }
        }
    }
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Passkey<'a> {
    pub(crate) serial: &'a str,
    /// The credential creation options, as JSON.
    pub(crate) creation_options: &'a str,
    pub(crate) domain: &'a str,
    /// Username and realm.
    pub(crate) owner: (&'a str, &'a str),
    pub(crate) problem: Option<&'a str>,
    pub(crate) csrf: &'a str,
}

impl Passkey<'_> {
    pub(crate) fn render(&self, language: Language) -> Html {
        let wrong_domain = say!(
            language,
            "This page is not served from {0}. Open it on that domain, or have the user register in the \
             self-service portal.",
            "Die Adresse dieser Seite gehört nicht zu {0}. Öffnen Sie die Seite unter dieser Domain oder verweisen Sie den Benutzer auf das Self-Service-Portal.",
            self.domain
        );
        let duplicate = language.say(
            "This device already has a passkey for this user.",
            "Dieses Gerät hat bereits einen Passkey für diesen Benutzer.",
        );
        html! {
            div.work.person {
                header.head { h1 { (language.say("Register the security key", "Schlüssel registrieren")) } }
                form.card.form-card method="post" action="/manage/tokens/new" data-passkey=(self.creation_options) {
                    (hidden_input("csrf_token", self.csrf))
                    (hidden_input("type", "fido2"))
                    (hidden_input("serial", self.serial))
                    (hidden_input("user", self.owner.0))
                    (hidden_input("realm", self.owner.1))
                    (hidden_input("action", "register"))
                    (hidden_input("attestationResponse", ""))
                    (alert(self.problem))
                    (passkey_errors(language, duplicate, &wrong_domain))
                    p { (language.say("Insert the key, select Register, then touch the key.", "Stecken Sie den Schlüssel ein, wählen Sie „Registrieren“ und berühren Sie dann den Schlüssel.")) }
                    div.buttons { button.button.main { (Icon::Fingerprint) (language.say("Register", "Registrieren")) } }
                }
            }
        }
    }
}

pub(crate) fn recovery_codes_page(language: Language, serial: &str, codes: &[String], back: &str) -> Html {
    html! {
        div.work.person {
            header.head { h1 { (language.say("Recovery codes", "Notfallcodes")) } }
            p.soft { (say!(language, "Each code can be used once if the phone is unavailable. Print them or write them down now: they will not be shown again. Serial: {0}", "Jeder Code gilt einmal, falls das Handy nicht verfügbar ist. Drucken oder notieren Sie die Codes jetzt, sie werden nicht erneut angezeigt. Seriennummer: {0}", serial)) }
            (code_list(language, codes))
            p { a.button.main href=(back) { (Icon::Check) (language.say("Done", "Fertig")) } }
        }
    }
}
