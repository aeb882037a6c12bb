//! HTTP digest authentication (RFC 7616), including the older form without `qop` (RFC 2069).

use std::fmt::Write as _;

use http_auth::{ChallengeParser, ParamValue};
use md5::Md5;
use sha2::{Digest, Sha256};

#[derive(Clone, Copy)]
pub(super) struct Credentials<'a> {
    pub(super) user: &'a str,
    pub(super) password: &'a str,
}

/// The request line to authenticate.
#[derive(Clone, Copy, Debug)]
pub(super) struct Target<'a> {
    pub(super) method: &'a str,
    /// Path and query.
    pub(super) uri: &'a str,
}

/// Supported hash algorithms, weakest first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Algorithm {
    Md5,
    Sha256,
}

impl Algorithm {
    fn hash(self, parts: &[&str]) -> String {
        let text = parts.join(":");
        let bytes: &[u8] = match self {
            Self::Md5 => &Md5::digest(text),
            Self::Sha256 => &Sha256::digest(text),
        };
        data_encoding::HEXLOWER.encode(bytes)
    }
}

/// A parsed `WWW-Authenticate` challenge.
#[derive(Debug)]
pub(super) struct Challenge {
    parameters: Vec<(String, String)>,
}

impl Challenge {
    pub(super) fn get(&self, requested: &str) -> Option<&str> {
        self.parameters.iter().find(|(name, _)| name == requested).map(|(_, value)| value.as_str())
    }

    /// Returns the algorithm and whether it is a `-sess` variant, or `None` if it is unsupported.
    fn algorithm(&self) -> Option<(Algorithm, bool)> {
        match self.get("algorithm").unwrap_or("MD5").to_ascii_uppercase().as_str() {
            "MD5" => Some((Algorithm::Md5, false)),
            "MD5-SESS" => Some((Algorithm::Md5, true)),
            "SHA-256" => Some((Algorithm::Sha256, false)),
            "SHA-256-SESS" => Some((Algorithm::Sha256, true)),
            _ => None,
        }
    }

    /// Returns whether the response must include `qop=auth`, or `None` if only other `qop` values are offered.
    fn uses_qop(&self) -> Option<bool> {
        match self.get("qop") {
            None => Some(false),
            Some(offered) => offered.split(',').any(|one| one.trim() == "auth").then_some(true),
        }
    }

    /// Builds the `Authorization` value for the first use of the server's nonce.
    fn answer(&self, login: Credentials<'_>, target: Target<'_>, client_nonce: &str) -> Option<String> {
        let (algorithm, is_session_variant) = self.algorithm()?;
        let uses_qop = self.uses_qop()?;
        let (realm, nonce) = (self.get("realm")?, self.get("nonce")?);
        let mut secret = algorithm.hash(&[login.user, realm, login.password]);
        if is_session_variant {
            secret = algorithm.hash(&[&secret, nonce, client_nonce]);
        }
        let request = algorithm.hash(&[target.method, target.uri]);
        let response = if uses_qop {
            algorithm.hash(&[&secret, nonce, "00000001", client_nonce, "auth", &request])
        } else {
            algorithm.hash(&[&secret, nonce, &request])
        };
        let mut header = "Digest ".to_owned();
        let quoted = [
            ("username", login.user),
            ("realm", realm),
            ("nonce", nonce),
            ("uri", target.uri),
            ("response", &response),
        ];
        for (name, value) in quoted.into_iter().chain(self.get("opaque").map(|opaque| ("opaque", opaque))) {
            // Writing to a string cannot fail.
            let _ = write!(header, "{name}=\"{}\", ", value.replace('\\', "\\\\").replace('"', "\\\""));
        }
        if uses_qop || is_session_variant {
            let _ = write!(header, "cnonce=\"{client_nonce}\", ");
        }
        if uses_qop {
            header.push_str("qop=auth, nc=00000001, ");
        }
        let _ = write!(header, "algorithm={}", self.get("algorithm").unwrap_or("MD5"));
        Some(header)
    }
}

/// Builds the `Authorization` value for the strongest supported challenge in the `WWW-Authenticate` headers, if any.
pub(super) fn authorization_header(
    headers: &[&str],
    login: Credentials<'_>,
    target: Target<'_>,
    client_nonce: &str,
) -> Option<String> {
    let mut all: Vec<Challenge> = headers.iter().flat_map(|header| parse_challenges(header)).collect();
    all.sort_by_key(|challenge| std::cmp::Reverse(challenge.algorithm()));
    all.iter().find_map(|challenge| challenge.answer(login, target, client_nonce))
}

/// Parses the digest challenges in a header, up to its first syntax error.
pub(super) fn parse_challenges(header: &str) -> Vec<Challenge> {
    let parameter =
        |(name, value): &(&str, ParamValue<'_>)| (name.to_ascii_lowercase(), value.to_unescaped());
    ChallengeParser::new(header)
        .map_while(Result::ok)
        .filter(|challenge| challenge.scheme.eq_ignore_ascii_case("digest"))
        .map(|challenge| Challenge { parameters: challenge.params.iter().map(parameter).collect() })
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    const LOGIN: Credentials<'static> = Credentials { user: "Mufasa", password: "Circle of Life" };
    const TARGET: Target<'static> = Target { method: "GET", uri: "/dir/index.html" };

    /// RFC 7616, section 3.9.1: the stronger of two challenges is used.
    #[test]
    fn matches_rfc_7616_examples() {
        let challenge = |algorithm: &str| {
            format!(
                "Digest realm=\"http-auth@example.org\", qop=\"auth, auth-int\", algorithm={algorithm}, \
                 nonce=\"7ypf/xlj9XXwfDPEoM4URrv/xwf94BcCAzFZH4GiTo0v\", \
                 opaque=\"FQhe/qaU925kfnzjCev0ciny7QMkPqMAFRtzCUYo5tdS\""
            )
        };
        let client_nonce = "f2/wE4q74E6zIJEtWaHKaf5wv/H5QzzpXusqGemxURZJ";
        let answer = |headers: &[&str]| authorization_header(headers, LOGIN, TARGET, client_nonce).unwrap();
        let (md5, sha256) = (challenge("MD5"), challenge("SHA-256"));
        let md5_response = answer(&[&md5]);
        assert!(md5_response.contains("response=\"8ca523f5e9506fed4657c9700eebdbec\""), "{md5_response}");
        assert!(
            md5_response.contains("opaque=\"FQhe/qaU925kfnzjCev0ciny7QMkPqMAFRtzCUYo5tdS\""),
            "{md5_response}"
        );
        let expected = "response=\"753927fa0e85d155564e2e272a28d1802ca10daf4496794697cf8db5856cb6c1\"";
        let all = format!("Basic realm=\"x\", {md5}, {sha256}");
        for headers in [&[md5.as_str(), &sha256][..], &[&all]] {
            let answer = answer(headers);
            assert!(answer.contains(expected) && answer.ends_with("algorithm=SHA-256"), "{answer}");
        }
    }

    /// RFC 2069, section 2.4. The response in the RFC is wrong; this one was computed with Python's `hashlib`.
    #[test]
    fn supports_rfc_2069_servers() {
        let header = "Digest realm=\"testrealm@host.com\", nonce=\"dcd98b7102dd2f0e8b11d0f600bfb0c093\", \
                      opaque=\"5ccc069c403ebaf9f0171e9517f40e41\"";
        let login = Credentials { user: "Mufasa", password: "CircleOfLife" };
        let answer = authorization_header(&[header], login, TARGET, "x").unwrap();
        assert!(answer.contains("response=\"1949323746fe6a43ef61f9606e7febea\""), "{answer}");
        assert!(!answer.contains("nc=") && !answer.contains("cnonce"), "{answer}");
    }

    #[test]
    fn unsupported_challenges_are_ignored() {
        for header in [
            "",
            "Basic realm=\"x\"",
            "Digest",
            "Digest realm=\"x\"",
            "Digest realm=\"x\", nonce=\"y\", algorithm=SHA-512-256",
            "Digest realm=\"x\", nonce=\"y\", qop=\"auth-int\"",
            "Digest realm=\"x, nonce=\"y",
        ] {
            assert_eq!(authorization_header(&[header], LOGIN, TARGET, "x"), None, "{header}");
        }
    }

    #[test]
    fn quoted_strings_may_contain_separators() {
        let header = r#"Digest realm="a \"b\", c", nonce="n=1,2""#;
        let answer = authorization_header(&[header], LOGIN, TARGET, "x").unwrap();
        assert!(answer.contains(r#"realm="a \"b\", c", nonce="n=1,2""#), "{answer}");
    }
}
