//! Lets a page appear before its slow parts have loaded.

use std::time::Duration;

use maud::{Html, html};
use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_texts::{Language, msg};

/// How long the page waits for a slow source. The browser then requests the missing cards with `wait=true`.
const FIRST_TIMEOUT: Duration = Duration::from_millis(150);
/// How long a request with `wait=true` waits.
pub(crate) const FULL_TIMEOUT: Duration = Duration::from_secs(60);

/// Returns how long this request waits for slow sources, and extends its deadline by that.
pub(crate) fn loading_timeout(call: &Call) -> Duration {
    let timeout = if call.params.is_set("wait") { FULL_TIMEOUT } else { FIRST_TIMEOUT };
    call.extend_timeout(timeout);
    timeout
}

/// Waits for one source. A failure affects only the cards that depend on that source.
pub(crate) async fn load<T>(
    timeout: Duration,
    source: impl Future<Output = Result<T, Failure>>,
) -> Loaded<T> {
    match tokio::time::timeout(timeout, source).await {
        Ok(Ok(data)) => Loaded::Ready(data),
        Ok(Err(failure)) => {
            tracing::warn!(?failure, "failed to load a part of a page");
            Loaded::Failed
        }
        Err(_) => Loaded::Pending,
    }
}

/// Data that depends on a source that may be slow or down.
pub(crate) enum Loaded<T> {
    Ready(T),
    Pending,
    Failed,
}

impl<T> Loaded<T> {
    pub(crate) const fn ready(&self) -> Option<&T> {
        match self {
            Self::Ready(data) => Some(data),
            Self::Pending | Self::Failed => None,
        }
    }

    pub(crate) fn render(&self, language: Language, content: impl FnOnce(&T) -> Html) -> Html {
        match self {
            Self::Ready(data) => content(data),
            Self::Pending => html! { p { (pending_link(language)) } },
            Self::Failed => {
                html! { p.soft { (language.say(msg::common_currently_unavailable)) } }
            }
        }
    }
}

/// Renders a placeholder for data that is still loading. The page's JavaScript reloads the enclosing section; without
/// JavaScript, the link reloads the page.
pub(crate) fn pending_link(language: Language) -> Html {
    html! { a.soft data-pending href="?wait=true" { (language.say(msg::loaded_loading)) } }
}
