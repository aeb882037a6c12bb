//! Origins: the page, or the program, that has asked an authenticator.

/// The longest name of a computer, in bytes.
const COMPUTER_NAME_MAX: usize = 255;

/// Whether a web origin belongs to a domain or to one below it. Only `localhost` may do without TLS.
#[must_use]
pub fn is_within(origin: &str, domain: &str) -> bool {
    !domain.is_empty() && secure_host(origin).is_some_and(|host| is_below(host, domain))
}

/// The origin of a URL as browsers write it: lower case, without path and default port. `None` if browsers offer no passkeys
/// there.
#[must_use]
pub fn of_url(url: &str) -> Option<String> {
    let (scheme, rest) = url.trim().split_once("://")?;
    let origin = format!("{scheme}://{}", rest.split(['/', '?', '#']).next()?).to_lowercase();
    let default_port = if origin.starts_with("https:") { ":443" } else { ":80" };
    let origin = origin.strip_suffix(default_port).unwrap_or(&origin);
    secure_host(origin).map(|_| origin.to_owned())
}

/// Whether an origin is a bare name. The credential provider for Windows has no browser, and signs the name of the computer or
/// the relying party's id.
///
/// No web page can produce such an origin: browsers always write a scheme, or else `null`. A program that reaches the
/// authenticator itself could write any origin anyway.
pub(super) fn is_computer_name(origin: &str) -> bool {
    (1..=COMPUTER_NAME_MAX).contains(&origin.len())
        && !origin.eq_ignore_ascii_case("null")
        && origin.chars().all(|c| c.is_alphanumeric() || matches!(c, '-' | '_' | '.'))
}

fn secure_host(origin: &str) -> Option<&str> {
    let (scheme, authority) = origin.split_once("://")?;
    let (host, port) = authority.split_once(':').unwrap_or((authority, "0"));
    let is_plain = port.parse::<u16>().is_ok() && is_computer_name(host);
    (is_plain && (scheme == "https" || (scheme == "http" && is_below(host, "localhost")))).then_some(host)
}

fn is_below(host: &str, domain: &str) -> bool {
    host.strip_suffix(domain).is_some_and(|before| before.is_empty() || before.ends_with('.'))
}
