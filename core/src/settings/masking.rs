//! Masks the secrets in stored configuration, and restores them when a client sends the mask back.
//!
//! Whatever can carry a credential is hidden unless an allow list in this file says that it is public.

use std::ops::Range;

use tessera_texts::text;

use crate::decision::Refusal;
use crate::secret::url_password::{SECRET_MASK, UrlParts};

/// Query parameters, HTTP headers and JSON members whose values are public. `encsecret` is ciphertext.
const PUBLIC_NAMES: &str = "accept account allow_unsigned api_version application_name channel charset client_encoding \
    coding connect_timeout content_type encoding encsecret flash format from lang language message originator realm \
    require_message_authenticator route sender ssl_ca ssl_mode sslmode sslrootcert text timeout to type unix_socket \
    service_account user user_agent username verify_ssl_certificate version";

/// The words that public segments of an endpoint's path consist of.
const PUBLIC_PATH_WORDS: &str = "api aspx audit bin call calls cgi collector event events gateway hook hooks http \
    in ingest json log logs message messages php push raw rest send sendsms services sms tessera text v1 v2 v3 v4 \
    voice webhook webhooks xml";

/// The form of a value, which determines where it can have secrets.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Syntax {
    Public,
    Secret,
    /// Text that may contain URLs, whose credentials, query values and fragments are hidden.
    Text,
    /// The URL of a webhook or a gateway, whose path can be a credential too.
    Endpoint,
    /// `name=value` pairs, joined by `&`.
    Query,
}

impl Syntax {
    /// Classifies a value whose name the administrator has chosen.
    pub(crate) fn of_parameter(name: &str) -> Self {
        if is_listed(PUBLIC_NAMES, &name.trim().replace('-', "_")) { Self::Text } else { Self::Secret }
    }
}

/// Replaces each secret with asterisks.
#[must_use]
pub fn mask(text: &str, syntax: Syntax) -> String {
    let mut masked = text.to_owned();
    for range in secret_ranges(text, syntax).into_iter().rev() {
        masked.replace_range(range, SECRET_MASK);
    }
    masked
}

/// Returns what [`mask`] hides.
pub fn secrets(text: &str, syntax: Syntax) -> impl Iterator<Item = &str> {
    secret_ranges(text, syntax).into_iter().filter_map(|range| text.get(range))
}

/// Returns true if the mask stands in for a secret. Asterisks elsewhere are ordinary text.
pub(crate) fn has_mask(text: &str, syntax: Syntax) -> bool {
    secrets(text, syntax).any(|secret| secret.contains(SECRET_MASK))
}

/// Returns true if `submitted` is `stored` with any of its secrets masked.
pub(crate) fn is_masked_form(submitted: &str, stored: &str, syntax: Syntax) -> bool {
    let mut position = 0;
    let rest = secret_ranges(stored, syntax).into_iter().try_fold(submitted, |rest, range| {
        let rest = rest.strip_prefix(stored.get(position..range.start)?)?;
        position = range.end;
        rest.strip_prefix(SECRET_MASK).or_else(|| rest.strip_prefix(stored.get(range)?))
    });
    rest.is_some() && rest == stored.get(position..)
}

/// Returns the value to store for `field`. A masked value must be otherwise unchanged, because any text around a URL
/// can change the server that receives it.
pub(crate) fn unmask<'a>(
    field: &str,
    submitted: &'a str,
    stored: &'a str,
    syntax: Syntax,
) -> Result<&'a str, Refusal> {
    if submitted.contains(SECRET_MASK) && is_masked_form(submitted.trim(), stored.trim(), syntax) {
        Ok(stored)
    } else if has_mask(submitted, syntax) {
        Err(secret_required(field))
    } else {
        Ok(submitted)
    }
}

pub(crate) fn secret_required(field: &str) -> Refusal {
    Refusal::Invalid(text!(error_field_needs_secret_because, field)).about(field)
}

fn is_listed(list: &str, word: &str) -> bool {
    list.split(' ').any(|listed| listed.eq_ignore_ascii_case(word))
}

/// Returns the positions of the secrets, in order and without overlaps.
fn secret_ranges(text: &str, syntax: Syntax) -> Vec<Range<usize>> {
    const PLACEHOLDERS: &str = "<message> <otp> <password> <phone> <serial> <transactionid> <user>";
    let mut found = Vec::new();
    match syntax {
        Syntax::Public => {}
        _ if text.contains("PRIVATE KEY-----") => found.push(0..text.len()),
        Syntax::Secret => found.push(0..text.len()),
        Syntax::Text => {
            pieces(text, 0, &[' ', '\t', '\r', '\n']).for_each(|word| scan_word(word, &mut found));
        }
        Syntax::Endpoint => scan_url((0, text), syntax, &mut found),
        Syntax::Query => scan_query((0, text), &mut found),
    }
    found.retain(|range| {
        text.get(range.clone()).is_some_and(|secret| !secret.is_empty() && !is_listed(PLACEHOLDERS, secret))
    });
    found.sort_by_key(|range| range.start);
    found.dedup_by(|next, previous| {
        let overlaps = next.start <= previous.end;
        if overlaps {
            previous.end = previous.end.max(next.end);
        }
        overlaps
    });
    found
}

/// A part of a value, with its offset in bytes.
type Piece<'a> = (usize, &'a str);

/// Splits at ASCII separators.
fn pieces<'a>(text: &'a str, mut offset: usize, separators: &'a [char]) -> impl Iterator<Item = Piece<'a>> {
    text.split(separators).map(move |piece| {
        let start = offset;
        offset += piece.len() + 1;
        (start, piece)
    })
}

fn scan_word((offset, word): Piece<'_>, found: &mut Vec<Range<usize>>) {
    let mut word = word.trim_end_matches([',', '"', '\'']);
    // A decrypted `forward_server` secret must be masked even if its URL is malformed.
    for pair in pieces(word, offset, &['?', '&']).skip(1).filter(|(_, pair)| pair.starts_with("secret=")) {
        scan_query(pair, found);
    }
    // A comma separates URLs only before a scheme. Elsewhere it can be part of a secret.
    let starts: Vec<_> = pieces(word, 0, &[',']).filter(|(_, piece)| piece.contains("://")).collect();
    for (start, _) in starts.into_iter().rev() {
        let Some((before, url)) = word.split_at_checked(start) else { continue };
        scan_url((offset + start, url.trim_end_matches(',')), Syntax::Text, found);
        word = before;
    }
}

fn scan_url((offset, url): Piece<'_>, syntax: Syntax, found: &mut Vec<Range<usize>>) {
    let user = url.find("://").map_or(0, |at| at + 3);
    // Proxies can be written without a scheme.
    let relative = format!("://{}", url.get(user..).unwrap_or_default());
    let mut host = user;
    if let Some(parts) = UrlParts::parse(&relative) {
        host = url.len() - parts.after_password.len();
        // A user name without a password can be an API key. Databases and `forward_server` store the password apart.
        let is_http = url.get(..user).is_some_and(|scheme| scheme.to_ascii_lowercase().contains("http"));
        match parts.password.filter(|password| !password.is_empty()) {
            Some(password) => found.push(offset + host - password.len()..offset + host),
            None if is_http && !url.contains("secret=") => found.push(offset + user..offset + host),
            None => {}
        }
    }
    let rest = url.get(host..).unwrap_or_default();
    let (location, query) = rest.split_once(['?', '#']).unwrap_or((rest, ""));
    let end = offset + host + location.len();
    if syntax == Syntax::Endpoint {
        let is_public = |word: &str| word.is_empty() || is_listed(PUBLIC_PATH_WORDS, word);
        let mut segments = pieces(location, offset + host, &['/']).skip(1);
        let unknown = segments.find(|(_, segment)| !segment.split(['.', '-', '_']).all(is_public));
        found.extend(unknown.map(|(start, _)| start..end));
    }
    scan_query((end + 1, query), found);
}

fn scan_query((offset, query): Piece<'_>, found: &mut Vec<Range<usize>>) {
    for (start, pair) in pieces(query, offset, &['&']) {
        // A key without a name can end in Base64 padding.
        let named = pair.split_once('=').filter(|_| pair.trim_end_matches('=').contains('='));
        let (name, value) = named.unwrap_or(("", pair));
        if Syntax::of_parameter(name.trim_start_matches('?')) == Syntax::Secret
            || value.contains(['=', '#'])
            || value == SECRET_MASK
        {
            found.push(start + pair.len() - value.len()..start + pair.len());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::Syntax::{Endpoint, Query, Text};
    use super::*;

    #[test]
    fn hides_all_that_is_not_known_to_be_public_and_restores_it() {
        for (syntax, stored, expected) in [
            (
                Endpoint,
                "https://gw/send?user=acme&pw=a, b&to=<phone>",
                "https://gw/send?user=acme&pw=*&to=<phone>",
            ),
            (Endpoint, "https://gw/services/T0/B0/events?dG9w==", "https://gw/services/*?*"),
            (Endpoint, "https://gw/cgi-bin/sendsms?user=a;pw=b", "https://gw/cgi-bin/sendsms?user=*"),
            (Endpoint, "https://key@gw/#ü", "https://*@gw/#*"),
            (Endpoint, "me:a/b@proxy:3128", "me:*@proxy:3128"),
            (Endpoint, "tls://[::1]:6514", "tls://[::1]:6514"),
            (Text, "'http://a:x,y@b/c?k=1,2,http://d?k=3', e", "'http://a:*@b/c?k=*,http://d?k=*', e"),
            (Text, "radius://a/?secret=x#y?z broken&secret=x", "radius://a/?secret=* broken&secret=*"),
            (Text, "mysql://otp@db/hr?sslmode=require", "mysql://otp@db/hr?sslmode=require"),
            (Text, "-----BEGIN PRIVATE KEY-----", "*"),
            (Text, "why? a=b", "why? a=b"),
            (Query, "ssl-mode=require&sslpassword=x", "ssl-mode=require&sslpassword=*"),
        ] {
            let masked = mask(stored, syntax);
            assert_eq!(masked, expected.replace('*', SECRET_MASK));
            assert_eq!(unmask("url", &masked, stored, syntax), Ok(stored));
        }
    }

    #[test]
    fn a_secret_is_restored_only_into_the_same_value() {
        let stored = "https://gw/?id=7&pw=hush";
        for (submitted, expected) in [
            ("https://gw/?id=7&pw=********", Some(stored)),
            ("******** https://new/", Some("******** https://new/")),
            ("https://other/?id=********&pw=********", None),
            ("https://other/?x=,https://gw/?id=********&pw=********", None),
            ("https://gw/?id=********&pw=h********", None),
        ] {
            assert_eq!(unmask("url", submitted, stored, Text).ok(), expected, "{submitted}");
        }
    }
}
