//! The OTP credentials in a Keycloak realm export, or in one of its `-users-N.json` files.
//!
//! An export may be a single line, so rows are numbered by the user's position in the file.

use std::fmt;

use data_encoding::HEXLOWER;
use serde::Deserialize;
use serde::de::{Deserializer, Error as _, SeqAccess, Visitor};

use super::{Device, ImportError, ImportProblem, ParsedTokens, Row, normalize};
use crate::secret::SecretText;

/// Limits the memory that a single user can take while parsing.
const CREDENTIALS_PER_USER_MAX: usize = 1000;

#[derive(Deserialize)]
struct Realm {
    #[serde(default, deserialize_with = "read_users")]
    users: ParsedTokens,
    /// Users of an external store that Keycloak has not imported.
    #[serde(default, rename = "federatedUsers", deserialize_with = "read_users")]
    federated_users: ParsedTokens,
}

#[derive(Deserialize)]
struct User {
    id: Option<String>,
    username: Option<String>,
    enabled: Option<bool>,
    #[serde(default, deserialize_with = "read_credentials")]
    credentials: Vec<Credential>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Credential {
    #[serde(rename = "type")]
    kind: String,
    user_label: Option<String>,
    /// This field and the next are JSON documents inside strings.
    secret_data: Option<String>,
    credential_data: Option<String>,
}

#[derive(Deserialize)]
struct SecretData {
    value: String,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct OtpData {
    sub_type: String,
    digits: u32,
    counter: Option<u64>,
    period: Option<u64>,
    algorithm: String,
    secret_encoding: Option<String>,
}

pub fn parse(text: &str) -> Result<ParsedTokens, ImportError> {
    let text = text.trim_start_matches('\u{feff}');
    // Accept only one realm, because different realms can have different users with the same name.
    let realm = if text.trim_start().starts_with('[') {
        serde_json::from_str(text).map(|[realm]: [Realm; 1]| realm)
    } else {
        serde_json::from_str(text)
    };
    // Do not pass on the JSON library's error message, because it can quote a value, which may be a secret.
    let Realm { users: mut parsed, federated_users } = realm.map_err(|error| {
        let column = error.column();
        let problem = format!(
            "unexpected JSON in column {column}; expected one realm, as written by kc.sh export --realm"
        );
        ImportError::new(error.line().max(1), problem)
    })?;
    federated_users.notes.ignored.iter().for_each(|name| parsed.notes.ignore(name));
    federated_users.failures.into_iter().for_each(|error| parsed.record_error(error));
    federated_users.skipped.into_iter().for_each(|row| parsed.skip(row.line_number, row.reason));
    parsed.notes.unlisted.failed += federated_users.notes.unlisted.failed;
    parsed.notes.unlisted.skipped += federated_users.notes.unlisted.skipped;
    federated_users.rows.into_iter().try_for_each(|row| parsed.add(row))?;
    if parsed.rows.is_empty() && parsed.failures.is_empty() {
        let problem =
            "the export has no OTP credentials; use kc.sh export, because the admin console omits users";
        return Err(ImportError::new(1, problem));
    }
    Ok(parsed)
}

/// Passes each element of an array to a function, so that the array is never in memory as a whole.
struct ForEach<'f, T>(&'f mut dyn FnMut(T) -> Result<(), ImportProblem>);

impl<'de, T: Deserialize<'de>> Visitor<'de> for ForEach<'_, T> {
    type Value = ();

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("an array")
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut elements: A) -> Result<(), A::Error> {
        while let Some(element) = elements.next_element()? {
            (self.0)(element).map_err(A::Error::custom)?;
        }
        Ok(())
    }
}

fn read_users<'de, D: Deserializer<'de>>(deserializer: D) -> Result<ParsedTokens, D::Error> {
    let (mut parsed, mut position) = (ParsedTokens::default(), 0);
    deserializer.deserialize_seq(ForEach(&mut |user: User| {
        position += 1;
        for credential in &user.credentials {
            if matches!(credential.kind.as_str(), "otp" | "totp" | "hotp") {
                let row = parse_otp(position, &user, credential)
                    .map_err(|problem| ImportError::new(position, problem));
                parsed.add_result(row).map_err(|error| error.problem)?;
            } else {
                parsed.notes.ignore(&credential.kind);
            }
        }
        Ok(())
    }))?;
    Ok(parsed)
}

fn read_credentials<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<Credential>, D::Error> {
    let mut credentials = Vec::new();
    deserializer.deserialize_seq(ForEach(&mut |credential: Credential| {
        credentials.push(credential);
        if credentials.len() > CREDENTIALS_PER_USER_MAX { Err("too many credentials".into()) } else { Ok(()) }
    }))?;
    Ok(credentials)
}

fn parse_otp(position: usize, user: &User, credential: &Credential) -> Result<Row, ImportProblem> {
    // A federated user has only an ID, in the form `f:<provider>:<login>`.
    let federated_login = || Some(user.id.as_deref()?.strip_prefix("f:")?.split_once(':')?.1);
    let login = user.username.as_deref().or_else(federated_login).ok_or("the user has no username")?;
    let (Some(secret), Some(data)) = (&credential.secret_data, &credential.credential_data) else {
        return Err("the credential has no secretData; use kc.sh export of a current Keycloak".into());
    };
    let SecretData { value } = serde_json::from_str(secret).map_err(|_| "secretData is malformed")?;
    let secret = SecretText::new(value);
    let data: OtpData = serde_json::from_str(data).map_err(|_| "credentialData is malformed")?;
    let seed = match data.secret_encoding.as_deref() {
        // By default, the secret's characters are used directly as the key, even if they look like base32.
        None => SecretText::new(HEXLOWER.encode(secret.expose().as_bytes())),
        Some(name) if name.eq_ignore_ascii_case("base32") => {
            normalize::normalize_seed(secret.expose(), true)?
        }
        Some(_) => return Err("unknown secretEncoding; expected BASE32".into()),
    };
    let kind = normalize::oath_type(&data.sub_type).ok_or("the subType is neither hotp nor totp")?;
    let mut token = Device::for_account(kind, login, &seed);
    token.otplen = Some(data.digits);
    token.hashlib = Some(normalize::hash(&data.algorithm).ok_or(ImportProblem::UnknownHash)?.into());
    token.time_step = token.time_step.map(|default| data.period.unwrap_or(default));
    token.is_disabled = user.enabled == Some(false);
    if let Some(label) = credential.user_label.clone().filter(|label| !label.is_empty()) {
        token.description = Some(label.into());
    }
    Ok(Row { line_number: position, token, counter: data.counter.filter(|_| kind == "hmac"), identity: None })
}
