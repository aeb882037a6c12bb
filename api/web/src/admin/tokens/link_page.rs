//! The page shown after an enrollment link has been created.

use maud::{Html, html};
use tessera_api_http::language::Language;
use tessera_api_http::say;

use crate::components::{Icon, Timestamp};

/// Shows where an enrollment link was sent, or the link itself if it was not sent.
pub(crate) fn link_page(
    language: Language,
    link: &str,
    sent_to: Option<&str>,
    until: &Timestamp,
    back: &str,
) -> Html {
    html! {
        div.work.person {
            @if let Some(address) = sent_to {
                header.head { h1 { (say!(language, "Link sent to {address}", "Link an {address} gesendet")) } }
            } @else {
                header.head { h1 { (language.say("Share this link with the user", "Geben Sie diesen Link selbst weiter")) } }
                p.soft { (language.say("The link was not sent. Sending requires the user’s email address and a working email provider.",
                    "Der Link wurde nicht gesendet. Dafür sind die E-Mail-Adresse des Benutzers und ein \
                     funktionierender E-Mail-Anbieter nötig.")) }
                @if link.starts_with('/') {
                    p { (language.say("Put this server’s address before it, or copy ", "Stellen Sie die Adresse dieses Servers voran, oder kopieren Sie "))
                        a href=(link) { (language.say("this link", "diesen Link")) } "." }
                }
                p.code.secret data-secret { (link) }
            }
            p { (language.say("The link can be used once and is valid until ", "Der Einmal-Link ist gültig bis ")) (until.render_long(language)) ". "
                (language.say("To revoke it, delete the token.", "Um ihn zu widerrufen, löschen Sie das Token.")) }
            p { a.button.main href=(back) { (Icon::Check) (language.say("Done", "Fertig")) } }
        }
    }
}
