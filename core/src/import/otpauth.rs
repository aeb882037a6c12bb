//! Lists of `otpauth://` URIs, one per line, as authenticator apps and scripts export them.

use std::collections::BTreeMap;

use percent_encoding::percent_decode_str;

use super::{Device, ImportError, ImportProblem, ParsedTokens, Row, normalize, numbered_lines};
use crate::secret::SecretText;

const SCHEME: &str = "otpauth://";

pub fn parse(text: &str) -> Result<ParsedTokens, ImportError> {
    let mut parsed = ParsedTokens::with_capacity_for(text);
    for line in numbered_lines(text) {
        let (line_number, line) = line?;
        if is_uri(line) {
            let row = parse_uri(line_number, line, &mut parsed);
            parsed.add_result(row.map_err(|problem| ImportError::new(line_number, problem)))?;
        } else if !line.trim().is_empty() && !line.trim_start().starts_with('#') {
            parsed.skip(line_number, "the line does not start with otpauth://");
        }
    }
    Ok(parsed)
}

#[must_use]
pub fn is_uri(line: &str) -> bool {
    strip_scheme(line).is_some()
}

fn strip_scheme(line: &str) -> Option<&str> {
    let (scheme, rest) = line.trim().trim_matches('"').split_at_checked(SCHEME.len())?;
    scheme.eq_ignore_ascii_case(SCHEME).then_some(rest)
}

fn decode(text: &str) -> String {
    percent_decode_str(text).decode_utf8_lossy().into_owned()
}

/// The query of a URI, by lowercase parameter name.
struct Query(BTreeMap<String, SecretText>);

impl Query {
    fn parse(text: &str) -> Result<Self, ImportProblem> {
        let mut parameters = BTreeMap::new();
        for pair in text.split('&').filter(|pair| !pair.is_empty()) {
            // URIs that were copied from HTML have `&amp;` between their parameters.
            let pair = pair.strip_prefix("amp;").unwrap_or(pair);
            let (name, value) = pair.split_once('=').ok_or("a parameter of the URI has no value")?;
            let value = SecretText::new(decode(&value.replace('+', " ")));
            if parameters.insert(name.to_ascii_lowercase(), value).is_some() {
                return Err("a parameter appears twice in the URI".into());
            }
        }
        Ok(Self(parameters))
    }

    /// Removes and returns a parameter, so that only the ignored ones are left in the end. Returns an empty string if
    /// the parameter is missing.
    fn take(&mut self, name: &str) -> SecretText {
        self.0.remove(name).unwrap_or_default()
    }
}

fn parse_uri(line_number: usize, line: &str, parsed: &mut ParsedTokens) -> Result<Row, ImportProblem> {
    let rest = strip_scheme(line).unwrap_or_default();
    // Reject a second URI on the same line, because its secret could end up in the description.
    if rest.contains(SCHEME) {
        return Err("the line has more than one URI".into());
    }
    let (path, query) = rest.split_once('?').ok_or(ImportProblem::NoKey)?;
    let (type_name, label) = path.split_once('/').unwrap_or((path, ""));
    let kind = normalize::oath_type(type_name).ok_or("the type of the URI is neither hotp nor totp")?;
    let label = decode(label);
    let (label_issuer, account) = label.split_once(':').unwrap_or(("", &label));
    let mut query = Query::parse(query)?;
    if !query.take("encoder").expose().is_empty() {
        return Err("the URI has an 'encoder' parameter, but only decimal OTPs are supported".into());
    }
    let seed = normalize::normalize_seed(query.take("secret").expose(), true)?;
    let mut token = Device::for_account(kind, account.trim(), &seed);
    let digits = normalize::number(query.take("digits").expose(), ImportProblem::InvalidOtpLength)?;
    token.otplen = digits.or(token.otplen);
    let hash = query.take("algorithm");
    if !hash.expose().is_empty() {
        token.hashlib = Some(normalize::hash(hash.expose()).ok_or(ImportProblem::UnknownHash)?.into());
    }
    let issuer = query.take("issuer");
    if let Some(issuer) = [issuer.expose(), label_issuer].into_iter().find(|name| !name.is_empty()) {
        token.description = Some(issuer.to_owned().into());
    }
    let mut counter = None;
    if kind == "totp" {
        let step = normalize::number(query.take("period").expose(), ImportProblem::InvalidTimeStep)?;
        token.time_step = step.or(token.time_step);
    } else {
        counter = normalize::number(query.take("counter").expose(), ImportProblem::InvalidCounter)?;
    }
    query.0.keys().for_each(|name| parsed.notes.ignore(name));
    Ok(Row { line_number, token, counter, identity: None })
}
