//! A secret that is shown once.

use maud::{Html, html};
use tessera_api_http::language::Language;

/// A script reveals the button where the browser offers a clipboard.
pub(crate) fn copyable_secret(language: Language, secret: &str) -> Html {
    html! {
        p.secret.code { (secret) }
        button.button.copy type="button" hidden data-done=(language.say("Copied", "Kopiert")) { (language.say("Copy", "Kopieren")) }
    }
}
