//! A secret that is shown once.

use maud::{Html, html};
use tessera_texts::{Language, msg};

/// A script reveals the button where the browser offers a clipboard.
pub(crate) fn copyable_secret(language: Language, secret: &str) -> Html {
    html! {
        p.secret.code { (secret) }
        button.button.copy type="button" hidden data-done=(language.say(msg::common_copied)) { (language.say(msg::common_copy)) }
    }
}
