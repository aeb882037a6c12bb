//! The choice of language, which all parts of the UI share.

use tessera_api_http::auth::cookie::with_cookie;
use tessera_api_http::page_request::LANGUAGE_COOKIE;

use crate::prelude::*;

/// Renders a button for each language but the `current` one.
pub(crate) fn other_languages(current: Language, class: &str) -> Html {
    html! {
        @for other in Language::ALL.into_iter().filter(|other| *other != current) {
            button.(class) name="language" value=(other.code()) lang=(other.code()) { (other.name()) }
        }
    }
}

/// `POST …/language`: stores the language in a cookie and redirects back.
pub(crate) async fn set_language(call: Call) -> Result<Reply, Failure> {
    let language = call.params.text("language").and_then(Language::from_code).unwrap_or_default();
    let line = format!("{LANGUAGE_COOKIE}={}; Max-Age=31536000; Path=/; SameSite=Lax", language.code());
    let back = call.page_request.safe_redirect_target(&call.page_request.address);
    Ok(with_cookie(see_other(back), &line))
}
