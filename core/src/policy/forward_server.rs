//! Parsing of the `forward_server` action and encryption of its secrets.
//!
//! Secrets are never stored, shown, exported or audited in plaintext. A RADIUS secret is a URL parameter, and an HTTP
//! secret is the password in `user:password@host`. Both kinds are encrypted and stored in the `encsecret` parameter.

use std::convert::Infallible;

use percent_encoding::{NON_ALPHANUMERIC, percent_decode_str, percent_encode};
use tessera_texts::Text;

use super::action_syntax::{RawValue, parse_items, quoted, split};
use super::catalogue::authentication::FORWARD_SERVER;
use crate::local_host::needs_signed_replies;
use crate::secret::Sealed;
use crate::secret::url_password::UrlParts;
use crate::settings::parse_switch;
use crate::text::url::Url;

/// The associated data that the encrypted secrets are bound to.
pub const SEAL_CONTEXT: &str = "forward_server";

const SECRET: &str = "secret";
const SEALED_SECRET_PARAM: &str = "encsecret";
const ALLOW_UNSIGNED: &str = "allow_unsigned";

/// An error from rewriting the secrets in an action field.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ForwardError<E> {
    #[error(transparent)]
    Items(#[from] Text),
    #[error("failed to encrypt the secret")]
    Seal(E),
}

/// Encrypts the secrets in `forward_server` URLs, including HTTP passwords. The rest of the action string is unchanged.
pub fn seal_secrets<E>(
    action: &str,
    mut seal: impl FnMut(&str) -> Result<String, E>,
) -> Result<String, ForwardError<E>> {
    rewrite(action, |url| seal_url(url, &mut seal))
}

/// Replaces each encrypted secret with the result of `visit`, for key rotation. Malformed values are skipped.
pub fn replace_sealed<E>(
    action: &str,
    mut visit: impl FnMut(&Sealed) -> Result<Option<Sealed>, E>,
) -> Result<String, ForwardError<E>> {
    rewrite(action, |url| {
        let Some(sealed) = parse_sealed_secret(url) else { return Ok(None) };
        let Some(fresh) = visit(&sealed)? else { return Ok(None) };
        Ok(Some(with_sealed_secret(url, &fresh.to_text())))
    })
}

/// Reverses [`seal_secrets`]. Every secret becomes a `secret` parameter, unless `open` cannot decrypt it.
pub(crate) fn unseal_secrets<S: AsRef<[u8]>>(action: &str, open: impl Fn(&Sealed) -> Option<S>) -> String {
    let unseal = |url: &str| Some(with_secret(url, SECRET, open(&parse_sealed_secret(url)?)?.as_ref()));
    rewrite(action, |url| Ok::<_, Infallible>(unseal(url))).unwrap_or_else(|_| action.to_owned())
}

/// Returns the URLs that carry an encrypted secret.
pub(crate) fn sealed_urls(action: &str) -> Vec<String> {
    urls_where(action, |url| parse_sealed_secret(url).is_some())
}

fn urls_where(action: &str, applies: impl Fn(&str) -> bool) -> Vec<String> {
    let mut urls = Vec::new();
    let collect = |url: &str| {
        urls.extend(applies(url).then(|| url.to_owned()));
        Ok::<_, Infallible>(None)
    };
    // A malformed action forwards nothing.
    rewrite(action, collect).map(|_| urls).unwrap_or_default()
}

/// Accepts unsigned replies from the RADIUS servers that must sign only by default, if `applies` to their URL.
#[must_use]
pub fn allow_unsigned(action: &str, applies: impl Fn(&str) -> bool) -> String {
    let waive = |url: &str| {
        let (base, query) = url.split_once('?').unwrap_or((url, ""));
        let separator = if query.is_empty() { "" } else { "&" };
        (must_sign(url) == Some(true) && query_parameter(query, ALLOW_UNSIGNED).is_none() && applies(url))
            .then(|| format!("{base}?{ALLOW_UNSIGNED}=true{separator}{query}"))
    };
    rewrite(action, |url| Ok::<_, Infallible>(waive(url))).unwrap_or_else(|_| action.to_owned())
}

/// Keeps `allow_unsigned` for the servers that the `stored` action names too.
pub(crate) fn keep_exceptions(action: &str, stored: &str) -> String {
    let waived = urls_where(stored, |url| must_sign(url) == Some(false));
    allow_unsigned(action, |url| waived.iter().any(|old| old.split('?').next() == url.split('?').next()))
}

fn must_sign(url: &str) -> Option<bool> {
    let Server::Radius { require_message_authenticator, .. } = parse_server(url)? else { return None };
    Some(require_message_authenticator)
}

/// A server named by `forward_server`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Server {
    /// A server with LinOTP's HTTP API.
    Http {
        /// Scheme, host, port and path.
        url: String,
        /// True unless the query has `verify_ssl_certificate=false`.
        verify_tls: bool,
        /// The URL's password, if it is stored encrypted.
        password: Option<Sealed>,
    },
    Radius {
        /// The host name or IP address.
        host: String,
        /// Defaults to 1812.
        port: u16,
        /// `None` if the secret is missing or malformed.
        secret: Option<Sealed>,
        /// Whether replies must have a Message-Authenticator.
        require_message_authenticator: bool,
    },
}

/// Parses the server list, skipping URLs with an unsupported scheme or no host.
#[must_use]
pub fn servers(value: &str) -> Vec<Server> {
    value.split_whitespace().filter_map(parse_server).collect()
}

fn parse_server(url: &str) -> Option<Server> {
    let (base, query) = url.split_once('?').unwrap_or((url, ""));
    let Url { scheme, authority, tail, .. } = Url::parse(base)?;
    match scheme {
        "http" | "https" if !authority.is_empty() => {
            let skips_verify = |pair: &str| pair.eq_ignore_ascii_case("verify_ssl_certificate=false");
            let is_user_only = UrlParts::parse(base).is_some_and(|parts| parts.password.is_none());
            Some(Server::Http {
                url: base.to_owned(),
                verify_tls: !query.split('&').any(skips_verify),
                password: parse_sealed_secret(url).filter(|_| is_user_only),
            })
        }
        "radius" if matches!(tail, "" | "/") => {
            let (host, port) = host_and_port(authority)?;
            let allows_unsigned =
                query_parameter(query, ALLOW_UNSIGNED).map(|word| parse_switch(word) == Some(true));
            let require_message_authenticator = needs_signed_replies(&host, allows_unsigned);
            Some(Server::Radius {
                host,
                port,
                secret: parse_sealed_secret(url),
                require_message_authenticator,
            })
        }
        _ => None,
    }
}

/// Returns the name and password in `?service_account=NAME&secret=PASSWORD`. A URL has only one secret, so it cannot
/// also have a user.
pub(crate) fn service_account(url: &str) -> Option<(String, Sealed)> {
    let (_, query) =
        url.split_once('?').filter(|(base, _)| base.starts_with("http") && !base.contains('@'))?;
    let name = percent_decode_str(query_parameter(query, "service_account")?).decode_utf8_lossy();
    Some((name.into_owned(), parse_sealed_secret(url)?))
}

const RADIUS_PORT: u16 = 1812;

/// Parses `host`, `host:port`, `[address]` or `[address]:port`.
pub fn host_and_port(authority: &str) -> Option<(String, u16)> {
    let (host, port) = match authority.strip_prefix('[').and_then(|rest| rest.split_once(']')) {
        Some((address, "")) => (address, None),
        Some((address, rest)) => (address, Some(rest.strip_prefix(':')?)),
        None => authority.split_once(':').map_or((authority, None), |(host, port)| (host, Some(port))),
    };
    let port = port.map_or(Some(RADIUS_PORT), |port| port.parse().ok().filter(|port| *port != 0))?;
    (!host.is_empty()).then(|| (host.to_owned(), port))
}

/// Returns the first value of a query parameter.
fn query_parameter<'a>(query: &'a str, name: &str) -> Option<&'a str> {
    query.split('&').find_map(|pair| pair.strip_prefix(name)?.strip_prefix('='))
}

/// Extracts the encrypted secret from a URL.
fn parse_sealed_secret(url: &str) -> Option<Sealed> {
    let (_, query) = url.split_once('?')?;
    let value = query_parameter(query, SEALED_SECRET_PARAM)?;
    Sealed::from_text(&percent_decode_str(value).decode_utf8_lossy())
}

/// Rewrites each `forward_server` URL for which `change` returns a replacement.
fn rewrite<E>(
    action: &str,
    mut change: impl FnMut(&str) -> Result<Option<String>, E>,
) -> Result<String, ForwardError<E>> {
    let mut fields = Vec::new();
    for piece in split(action)? {
        let value = parse_items(piece)?.into_iter().find_map(|(key, raw)| match raw {
            RawValue::Text(value) if *key == *FORWARD_SERVER.name => Some(value),
            RawValue::Text(_) | RawValue::On | RawValue::Off => None,
        });
        let rewritten = match value {
            Some(value) => rewrite_urls(&value, &mut change).map_err(ForwardError::Seal)?,
            None => None,
        };
        fields.push(match rewritten {
            Some(urls) => {
                let space = if piece.starts_with(' ') { " " } else { "" };
                format!("{space}{}={}", FORWARD_SERVER.name, quoted(&urls))
            }
            None => piece.to_owned(),
        });
    }
    Ok(fields.join(","))
}

/// Rewrites a space-separated list of URLs. Returns `None` if none changed.
fn rewrite_urls<E>(
    urls: &str,
    change: &mut impl FnMut(&str) -> Result<Option<String>, E>,
) -> Result<Option<String>, E> {
    let mut changed = false;
    let mut all = Vec::new();
    for url in urls.split_whitespace() {
        let rewritten = change(url)?;
        changed |= rewritten.is_some();
        all.push(rewritten.unwrap_or_else(|| url.to_owned()));
    }
    Ok(changed.then(|| all.join(" ")))
}

/// Encrypts a URL's secret, which extends to the next `&` or the end of the URL. `#` has no special meaning.
fn seal_url<E>(url: &str, seal: &mut impl FnMut(&str) -> Result<String, E>) -> Result<Option<String>, E> {
    if let Some(parts) = UrlParts::parse(url).filter(|_| url.starts_with("http"))
        && let Some(password) = parts.decoded_password()
    {
        return Ok(Some(with_sealed_secret(&parts.without_password(), &seal(&password)?)));
    }
    let Some((_, query)) = url.split_once('?') else { return Ok(None) };
    let Some(secret) = query_parameter(query, SECRET) else { return Ok(None) };
    let clear = percent_decode_str(secret).decode_utf8_lossy();
    Ok(Some(with_sealed_secret(url, &seal(&clear)?)))
}

fn with_sealed_secret(url: &str, sealed: &str) -> String {
    with_secret(url, SEALED_SECRET_PARAM, sealed.as_bytes())
}

/// Appends a secret to the URL, dropping any old secret and duplicate parameters.
fn with_secret(url: &str, parameter: &str, secret: &[u8]) -> String {
    let (base, query) = url.split_once('?').unwrap_or((url, ""));
    let key_of = |pair: &str| pair.split_once('=').map_or(pair.to_owned(), |(key, _)| key.to_owned());
    let mut params: Vec<&str> = Vec::new();
    for pair in query.split('&').filter(|pair| !pair.is_empty()) {
        let key = key_of(pair);
        if key != SECRET && key != SEALED_SECRET_PARAM && !params.iter().any(|earlier| key_of(earlier) == key)
        {
            params.push(pair);
        }
    }
    let last = format!("{parameter}={}", percent_encode(secret, NON_ALPHANUMERIC));
    let pairs: Vec<&str> = params.into_iter().chain(std::iter::once(last.as_str())).collect();
    format!("{base}?{}", pairs.join("&"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::secret::KeyId;
    use std::convert::Infallible;

    /// Fakes encryption by reversing each secret, so that tests can see which parts were encrypted.
    fn sealed(action: &str) -> String {
        let reverse = |plain: &str| Ok::<_, Infallible>(plain.chars().rev().collect::<String>());
        seal_secrets(action, reverse).unwrap()
    }

    #[test]
    fn sealing_changes_only_the_secrets() {
        for (action, expected) in [
            (
                "forward_server=radius://127.0.0.1:1812/?secret=geheim1",
                "forward_server=radius://127.0.0.1:1812/?encsecret=1mieheg",
            ),
            (
                "forward_server=radius://radius_server:1812/?secret=kjD28fSER9cW#SS1VlsCCE$#SAGH#$RRVE",
                "forward_server=radius://radius_server:1812/?encsecret=EVRR%24%23HGAS%23%24ECCslV1SS%23Wc9RESf82Djk",
            ),
            ("forward_server = radius://h/?secret=abc", "forward_server=radius://h/?encsecret=cba"),
            (
                "smstext=\"a,b <otp>\", forward_server=radius://h/?secret=x,otppin = 1",
                "smstext=\"a,b <otp>\", forward_server=radius://h/?encsecret=x,otppin = 1",
            ),
            (
                "forward_server=radius://a?x=1&secret=%41%2C&x=2&y=3 https://b/",
                "forward_server=radius://a?x=1&y=3&encsecret=%2CA https://b/",
            ),
            ("forward_server='radius://a?secret=p,q'", "forward_server=radius://a?encsecret=q%2Cp"),
            ("forward_server=https://me:pw%40@h/x?y=1", "forward_server=https://me@h/x?y=1&encsecret=%40wp"),
            (
                "forward_server=https://me:pw@h radius://a",
                "forward_server=https://me@h?encsecret=wp radius://a",
            ),
            ("forward_server=radius://a?secret=a+b", "forward_server=radius://a?encsecret=b%2Ba"),
            ("forward_server=radius://a?encsecret=old&secret=new", "forward_server=radius://a?encsecret=wen"),
        ] {
            assert_eq!(sealed(action), expected, "{action}");
        }
        for untouched in [
            "forward_server = radius://h/?encsecret=1%3A2 , otppin=1,,",
            "forward_server=https://h/path?secrets=1",
            "forward_server=https://h/path",
            "forward_server=https://me@h/path",
            "smstext=\"?secret=1\"",
            "smstext=forward_server=radius://h/?secret=abc",
            "",
        ] {
            assert_eq!(sealed(untouched), untouched);
        }
        assert_eq!(
            sealed(&sealed("forward_server=radius://h/?secret=abc")),
            "forward_server=radius://h/?encsecret=cba"
        );
    }

    fn sample() -> Sealed {
        Sealed { key: KeyId(3), nonce: [9; 12], ciphertext: vec![0xc0, 0xff, 0xee].into_boxed_slice() }
    }

    #[test]
    fn sealed_secrets_are_found_and_replaced() {
        let text = sample().to_text();
        let action =
            format!("otppin=1, forward_server=radius://a/?encsecret={} https://b/", text.replace(':', "%3A"));
        let mut visited = Vec::new();
        let same = replace_sealed(&action, |sealed| {
            visited.push(sealed.clone());
            Ok::<_, Infallible>(None)
        });
        assert_eq!((same.as_ref(), visited), (Ok(&action), vec![sample()]));
        let fresh = Sealed { key: KeyId(4), ..sample() };
        let replaced = replace_sealed(&action, |_| Ok::<_, Infallible>(Some(fresh.clone()))).unwrap();
        assert_eq!(replaced, action.replace("=3%3A", "=4%3A"));
        let foreign = "forward_server=radius://a/?encsecret=0102%3A0304";
        assert_eq!(
            replace_sealed(foreign, |_| Ok::<_, Infallible>(Some(fresh.clone()))).as_deref(),
            Ok(foreign)
        );
    }

    #[test]
    fn an_exception_stays_with_its_server() {
        let stored = "forward_server=radius://a/?allow_unsigned=true&encsecret=1 radius://b/?encsecret=1";
        for (urls, expected) in [
            ("radius://a/?secret=x", "radius://a/?allow_unsigned=true&secret=x"),
            ("radius://a/?allow_unsigned=false", "radius://a/?allow_unsigned=false"),
            ("radius://b/?secret=x radius://c/", "radius://b/?secret=x radius://c/"),
        ] {
            let action = keep_exceptions(&format!("forward_server={urls}"), stored);
            assert_eq!(action, format!("forward_server={expected}"));
        }
    }

    #[test]
    fn parses_server_urls() {
        let http = |url: &str, verifies| {
            vec![Server::Http { url: url.to_owned(), verify_tls: verifies, password: None }]
        };
        let server = |host: &str, port, signs| {
            vec![Server::Radius {
                host: host.to_owned(),
                port,
                secret: None,
                require_message_authenticator: signs,
            }]
        };
        let radius = |host: &str, port| server(host, port, true);
        for (value, expected) in [
            ("https://a.example/validate/check", http("https://a.example/validate/check", true)),
            ("http://a:8080?x=1", http("http://a:8080", true)),
            ("https://a/?verify_ssl_certificate=false", http("https://a/", false)),
            ("https://a/?x=1&verify_ssl_certificate=False&y", http("https://a/", false)),
            ("https://a/?verify_ssl_certificate=true", http("https://a/", true)),
            ("radius://a", radius("a", 1812)),
            ("radius://a:1645/?secret=x", radius("a", 1645)),
            ("radius://[2001:db8::1]:1813", radius("2001:db8::1", 1813)),
            ("radius://[::1]/", server("::1", 1812, false)),
            ("radius://a?x&allow_unsigned=True", server("a", 1812, false)),
            ("radius://a?allow_unsigned=ture", radius("a", 1812)),
            ("radius://[::1]?allow_unsigned=false", radius("::1", 1812)),
            ("ftp://x radius:// radius://a:0 radius://a:port radius://a/path https://", Vec::new()),
        ] {
            assert_eq!(servers(value), expected, "{value}");
        }
        let sealed = format!("radius://a/?encsecret={}", sample().to_text().replace(':', "%3A"));
        let [Server::Radius { secret, .. }] = &*servers(&sealed) else { panic!("{sealed}") };
        assert_eq!(*secret, Some(sample()));
        for (user, expected) in [("me@", Some(sample())), ("me:old@", None), ("", None)] {
            let sealed = sealed.replace("radius://", &format!("https://{user}"));
            let [Server::Http { password, .. }] = &*servers(&sealed) else { panic!("{sealed}") };
            assert_eq!(*password, expected, "{user}");
        }
    }
}
