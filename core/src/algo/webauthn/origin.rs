//! Validates the origin of a request, which identifies the page or program that called the authenticator.

use crate::text::url::Url;

/// Maximum length in bytes.
const COMPUTER_NAME_MAX: usize = 255;

/// Returns true if `origin` belongs to `domain` or a subdomain. TLS is required except for `localhost`.
#[must_use]
pub fn is_within_domain(origin: &str, domain: &str) -> bool {
    !domain.is_empty() && secure_host(origin).is_some_and(|host| is_in_domain(host, domain))
}

/// Returns a URL's origin as browsers serialize it: lowercase, without path or default port. Returns `None` if browsers
/// do not offer passkeys on that origin.
#[must_use]
pub fn from_url(url: &str) -> Option<String> {
    Some(Url::parse(url.trim())?.origin()).filter(|origin| secure_host(origin).is_some())
}

/// Returns true if `origin` is a bare host name. The Windows credential provider does not run in a browser, so it uses
/// the computer name or the relying party ID as the origin.
///
/// A web page cannot produce such an origin, because browsers always send a scheme or `null`. A program with direct
/// access to the authenticator could claim any origin anyway.
pub(super) fn is_computer_name(origin: &str) -> bool {
    (1..=COMPUTER_NAME_MAX).contains(&origin.len())
        && !origin.eq_ignore_ascii_case("null")
        && origin.chars().all(|c| c.is_alphanumeric() || matches!(c, '-' | '_' | '.'))
}

fn secure_host(origin: &str) -> Option<&str> {
    let url @ Url { scheme, host, userinfo: None, tail: "", .. } = Url::parse(origin)? else { return None };
    let is_plain = url.has_valid_port() && is_computer_name(host);
    (is_plain && (scheme == "https" || (scheme == "http" && is_in_domain(host, "localhost")))).then_some(host)
}

fn is_in_domain(host: &str, domain: &str) -> bool {
    host.strip_suffix(domain).is_some_and(|before| before.is_empty() || before.ends_with('.'))
}
