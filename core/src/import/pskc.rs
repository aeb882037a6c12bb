//! PSKC (RFC 6030) and Feitian's variant of it.

use std::borrow::Cow;

use data_encoding::{BASE64_NOPAD, HEXLOWER_PERMISSIVE};
use hmac::Hmac;
use sha1::Sha1;
use sha2::{Sha224, Sha256, Sha384, Sha512};
use zeroize::Zeroizing;

use super::device::LastUse;
use super::xml_reader::{Document, Element};
use super::{Device, ImportError, ParsedTokens, Row, normalize};
use crate::algo::cbc::{decrypt, strip_padding};
use crate::algo::pbkdf2::{self, ITERATIONS_MAX, LENGTH_MAX};
use crate::algo::{HashAlgorithm, mac};
use crate::secret::{SecretText, constant_time_eq};
use crate::user::user_input::strip_whitespace;

/// The elements of a token that the parser reads. All others are reported as ignored.
const KNOWN_ELEMENTS: &[&str] = &[
    "DeviceInfo",
    "SerialNo",
    "Key",
    "AlgorithmParameters",
    "Usage",
    "Suite",
    "ResponseFormat",
    "Data",
    "Secret",
    "Counter",
    "TimeInterval",
    "TimeDrift",
    "PlainValue",
    "EncryptedValue",
    "EncryptionMethod",
    "CipherData",
    "CipherValue",
    "ValueMAC",
];

/// How the secrets in a file are encrypted.
#[derive(Clone, Debug, Default)]
pub enum KeyProtection {
    #[default]
    Plain,
    /// A hex-encoded pre-shared key (RFC 6030 section 6.1).
    Key(SecretText),
    /// A password (RFC 6030 section 6.2).
    Password(SecretText),
}

/// Parses a PSKC file. If `checks_serials` is set, a token is skipped unless its serial consists of four letters or
/// digits followed by eight hex digits.
pub fn parse(
    text: &str,
    protection: &KeyProtection,
    checks_serials: bool,
) -> Result<ParsedTokens, ImportError> {
    Parser { token_element_name: "KeyPackage", id: "Id", protection, checks_serials, keys: None }.read(text)
}

/// Parses a Feitian file, which is unencrypted PSKC with different element names.
pub fn parse_feitian(text: &str) -> Result<ParsedTokens, ImportError> {
    let protection = &KeyProtection::Plain;
    Parser { token_element_name: "Device", id: "KeyId", protection, checks_serials: false, keys: None }
        .read(text)
}

/// The encryption and MAC keys for an encrypted file.
struct Keys {
    encryption_key: Zeroizing<Vec<u8>>,
    mac_key: Option<(MacFn, Zeroizing<Vec<u8>>)>,
}

type MacFn = fn(&[u8], &[u8]) -> Vec<u8>;

const MAC_ALGORITHMS: [(&str, MacFn); 5] = [
    ("#hmac-sha1", mac::<Hmac<Sha1>>),
    ("#hmac-sha224", mac::<Hmac<Sha224>>),
    ("#hmac-sha256", mac::<Hmac<Sha256>>),
    ("#hmac-sha384", mac::<Hmac<Sha384>>),
    ("#hmac-sha512", mac::<Hmac<Sha512>>),
];

/// The serial of the most recently parsed device, and the ID of that device's first key.
#[derive(Default)]
struct FirstKey {
    serial: Box<str>,
    id: String,
}

struct Parser<'a> {
    /// Name of the element that holds a token.
    token_element_name: &'static str,
    /// Name of the key ID attribute.
    id: &'static str,
    protection: &'a KeyProtection,
    checks_serials: bool,
    keys: Option<Keys>,
}

impl Parser<'_> {
    fn read(mut self, text: &str) -> Result<ParsedTokens, ImportError> {
        let mut document = Document::open(text)?;
        if !document.root.eq_ignore_ascii_case("KeyContainer") {
            return Err(document.error("the root element is not KeyContainer"));
        }
        let mut parsed = ParsedTokens::default();
        let mut packages = 0_usize;
        let mut first_key = FirstKey::default();
        while let Some(element) = document.next_child()? {
            if element.has_name("EncryptionKey") {
                self.keys = Some(Keys { encryption_key: self.encryption_key(&element)?, mac_key: None });
            } else if element.has_name("MACMethod") {
                self.set_mac_key(&element)?;
            } else if element.has_name(self.token_element_name) {
                packages += 1;
                self.read_package(&mut parsed, &element, &mut first_key)?;
            } else {
                parsed.notes.ignore(&element.name);
            }
        }
        if packages == 0 {
            return Err(document.error(&format!("the file has no {} element", self.token_element_name)));
        }
        Ok(parsed)
    }

    fn encryption_key(&self, element: &Element) -> Result<Zeroizing<Vec<u8>>, ImportError> {
        let error = |problem: &str| ImportError::new(element.line, problem.to_owned());
        match (self.protection, element.find("DerivedKey/KeyDerivationMethod")) {
            (KeyProtection::Plain, _) => Err(error("the file is encrypted; provide its key or password")),
            (KeyProtection::Key(key), None) => {
                let key = HEXLOWER_PERMISSIVE.decode(strip_whitespace(key.expose()).expose().as_bytes());
                key.map(Zeroizing::new).map_err(|_| error("the pre-shared key is not hexadecimal"))
            }
            (KeyProtection::Password(password), Some(method)) => {
                derive_key_from_password(element.line, method, password)
            }
            (KeyProtection::Key(_), Some(_)) => {
                Err(error("the file is encrypted with a password, not with a key"))
            }
            (KeyProtection::Password(_), None) => {
                Err(error("the file is encrypted with a key, not with a password"))
            }
        }
    }

    fn set_mac_key(&mut self, element: &Element) -> Result<(), ImportError> {
        let error = |problem: &str| ImportError::new(element.line, problem.to_owned());
        let Some(keys) = &mut self.keys else { return Ok(()) };
        let (_, mac) = MAC_ALGORITHMS
            .into_iter()
            .find(|(name, _)| is_algorithm(element, name))
            .ok_or_else(|| error("the MAC algorithm is not HMAC with SHA-1 or SHA-2"))?;
        let method =
            element.find("MACKey/EncryptionMethod").ok_or_else(|| error("the MACKey element is missing"))?;
        if !is_aes(method) {
            return Err(error("the MAC key is not encrypted with AES in CBC mode"));
        }
        let cipher = base64_at(element, "MACKey/CipherData/CipherValue")?
            .ok_or_else(|| error("the MAC key has no CipherValue"))?;
        let plain = decrypt(&keys.encryption_key, &cipher).map_err(|problem| error(&problem.to_string()))?;
        keys.mac_key = Some((mac, Zeroizing::new(strip_padding(&plain).to_vec())));
        Ok(())
    }

    fn read_package(
        &self,
        parsed: &mut ParsedTokens,
        package: &Element,
        first_key: &mut FirstKey,
    ) -> Result<(), ImportError> {
        package.record_unknown(KNOWN_ELEMENTS, &mut parsed.notes);
        if package.child("Key").is_none() {
            parsed.record_error(ImportError::new(package.line, "the token has no Key element"));
        }
        for key in package.children.iter().filter(|child| child.has_name("Key")) {
            let Some(mut row) = self.parse_key(parsed, package, key).transpose() else { continue };
            if let Ok(Row { token, .. }) = &mut row {
                // A device's additional keys, such as the one in a YubiKey's second slot, need their own serials.
                let id = key.attribute(self.id).unwrap_or_default().trim();
                if token.serial != first_key.serial {
                    *first_key = FirstKey { serial: token.serial.clone(), id: id.to_owned() };
                } else if id != first_key.id {
                    token.serial = format!("{}_{id}", token.serial).into();
                }
            }
            parsed.add_result(row)?;
        }
        Ok(())
    }

    /// Parses one key of a package. Returns `None` if it was skipped.
    fn parse_key(
        &self,
        parsed: &mut ParsedTokens,
        element: &Element,
        key: &Element,
    ) -> Result<Option<Row>, ImportError> {
        let line_number = element.line;
        let error = |problem: &str| ImportError::new(line_number, problem.to_owned());
        if is_algorithm(key, ":pin") {
            parsed.skip(line_number, "this key is the PIN of a device, not a token");
            return Ok(None);
        }
        let device = element.child("DeviceInfo").filter(|device| !device.children.is_empty());
        let serial = match device {
            Some(device) => device.text_at("SerialNo").unwrap_or_default(),
            None => key.attribute(self.id).unwrap_or_default().trim(),
        };
        if serial.is_empty() || (self.checks_serials && !is_oath_serial(serial)) {
            parsed.skip(
                line_number,
                "the serial is missing or is not four letters followed by eight hex digits",
            );
            return Ok(None);
        }
        let Some(secret) = self.secret(line_number, serial, key)? else {
            parsed.skip(line_number, "expected exactly one plain or encrypted secret");
            return Ok(None);
        };
        let kind = token_type(key)
            .map_err(|unknown| error(&format!("the algorithm '{unknown}' is not supported")))?;
        // Unless the file says otherwise, the algorithms' defaults apply: 6 digits and SHA-1.
        let parameters = key.child("AlgorithmParameters");
        let mut row = Device::new(kind, serial, &HEXLOWER_PERMISSIVE.encode(&secret));
        // Drafts of the standard put the format under `Usage`, and name the encoding attribute `Format`.
        let format =
            key.find("AlgorithmParameters/ResponseFormat").or_else(|| key.find("Usage/ResponseFormat"));
        let format_attribute = |name: &str| {
            format.and_then(|format| format.attribute(name)).unwrap_or_default().trim().to_ascii_lowercase()
        };
        // Yubikeys are exempt from this check, because their OTPs consist of letters.
        if kind != "yubikey"
            && (["Encoding", "Format"]
                .iter()
                .any(|name| !matches!(format_attribute(name).as_str(), "" | "decimal"))
                || matches!(format_attribute("CheckDigits").as_str(), "true" | "1"))
        {
            return Err(error("this device's OTPs contain letters or check digits, which are not supported"));
        }
        let length = format.and_then(|format| format.attribute("Length"));
        let length = length.map_or(Ok(if kind == "yubikey" { 44 } else { 6 }), str::parse);
        let suite =
            parameters.and_then(|parameters| parameters.text_at("Suite")).filter(|suite| !suite.is_empty());
        let privacyidea_hash =
            parameters.and_then(|parameters| parameters.child("Suite")?.attribute("hashalgo"));
        let suite = suite.or(privacyidea_hash);
        if kind == "ocra2" {
            row.ocra_suite = suite.map(Into::into);
        } else {
            row.otplen = Some(length.map_err(|_| error("the ResponseFormat Length value is not a number"))?);
            let unknown = || error("unknown hash in Suite; expected HMAC-SHA1, HMAC-SHA256 or HMAC-SHA512");
            let hash = suite.map(|suite| normalize::hash(suite).ok_or_else(unknown)).transpose()?;
            row.hashlib = hash.map(Cow::Borrowed);
        }
        let counter = self.number(serial, key, "Counter")?;
        if kind == "totp" {
            row.time_step = self.number(serial, key, "TimeInterval")?;
            if privacyidea_hash.is_some() {
                read_privacyidea_clock(key, counter, &mut row)?;
            } else if let Some(drift) = key.find("Data/TimeDrift") {
                parsed.notes.ignore(&drift.name);
            }
        }
        Ok(Some(Row { line_number, token: row, counter, identity: None }))
    }

    /// Returns a plain or encrypted number from the key's `Data` element.
    fn number(&self, serial: &str, key: &Element, name: &str) -> Result<Option<u64>, ImportError> {
        let Some(value) = key.child("Data").and_then(|data| data.child(name)) else { return Ok(None) };
        let invalid = || ImportError::new(value.line, format!("Data/{name} is not a number"));
        let Some(cipher) = base64_at(value, "EncryptedValue/CipherData/CipherValue")? else {
            return match value.text_at("PlainValue").unwrap_or(value.text.trim()) {
                "" => Ok(None),
                text => text.parse().map(Some).map_err(|_| invalid()),
            };
        };
        let bytes = self.decrypt_value(value.line, serial, value, &cipher)?;
        // Some vendors encrypt decimal digits, others a big-endian integer.
        let decimal = std::str::from_utf8(&bytes)
            .ok()
            .filter(|text| !text.starts_with('+'))
            .and_then(|text| text.parse().ok());
        let big_endian =
            || bytes.iter().try_fold(0_u64, |number, byte| Some(number.checked_mul(256)? | u64::from(*byte)));
        decimal.or_else(big_endian).map(Some).ok_or_else(invalid)
    }

    /// Returns the key's decrypted secret, or `None` if it has no secret or more than one.
    fn secret(
        &self,
        line_number: usize,
        serial: &str,
        key: &Element,
    ) -> Result<Option<Zeroizing<Vec<u8>>>, ImportError> {
        let error = |problem: &str| ImportError::new(line_number, problem.to_owned());
        let plain = base64_at(key, "Data/Secret/PlainValue")?;
        let cipher = base64_at(key, "Data/Secret/EncryptedValue/CipherData/CipherValue")?;
        let cipher = match (plain, cipher) {
            (Some(_), None) if key.text_at("Data/Secret/PlainValue").is_some_and(is_hexadecimal) => {
                return Err(error("the PlainValue appears to be hex, but must be base64"));
            }
            (Some(plain), None) => return Ok(Some(plain)),
            (None, Some(cipher)) => cipher,
            (Some(_), Some(_)) | (None, None) => return Ok(None),
        };
        key.find("Data/Secret")
            .map(|secret| self.decrypt_value(line_number, serial, secret, &cipher))
            .transpose()
    }

    /// Verifies the MAC in `value` and decrypts `cipher`.
    fn decrypt_value(
        &self,
        line_number: usize,
        serial: &str,
        value: &Element,
        cipher: &[u8],
    ) -> Result<Zeroizing<Vec<u8>>, ImportError> {
        let error = |problem: &str| ImportError::new(line_number, problem.to_owned());
        let keys = self.keys.as_ref().ok_or_else(|| error("the file has no EncryptionKey"))?;
        let (mac, mac_key) = keys.mac_key.as_ref().ok_or_else(|| error("the file has no MACMethod"))?;
        let method = value.find("EncryptedValue/EncryptionMethod");
        if method.is_some_and(|method| !is_aes(method)) {
            return Err(error("the secret is not encrypted with AES in CBC mode"));
        }
        let value_mac = base64_at(value, "ValueMAC")?.unwrap_or_default();
        if !constant_time_eq(&mac(mac_key, cipher), &value_mac) {
            return Err(error(&format!("The MAC value for {serial} does not fit: a wrong key or password")));
        }
        let plain = decrypt(&keys.encryption_key, cipher).map_err(|problem| error(&problem.to_string()))?;
        Ok(Zeroizing::new(strip_padding(&plain).to_vec()))
    }
}

/// privacyIDEA exports the last used time step as the counter, and the drift in seconds instead of steps.
fn read_privacyidea_clock(
    key: &Element,
    counter: Option<u64>,
    token: &mut Device,
) -> Result<(), ImportError> {
    token.last_use = counter.filter(|step| *step > 0).map(|step| Box::new(LastUse::Step(step)));
    let drift = key.text_at("Data/TimeDrift/PlainValue").filter(|text| *text != "None").unwrap_or_default();
    let whole_seconds = drift.split('.').next().unwrap_or_default();
    let seconds = normalize::number::<i64>(whole_seconds, "Data/TimeDrift is not a number".into())
        .map_err(|problem| ImportError::new(key.line, problem))?;
    // privacyIDEA records up to one step of drift even if the device's clock is correct, so ignore drift that small.
    token.time_shift = seconds.filter(|seconds| seconds.unsigned_abs() > token.time_step.unwrap_or(30));
    Ok(())
}

/// Derives the encryption key from a password.
fn derive_key_from_password(
    line_number: usize,
    method: &Element,
    password: &SecretText,
) -> Result<Zeroizing<Vec<u8>>, ImportError> {
    let error = |problem: &str| ImportError::new(line_number, problem.to_owned());
    if !is_algorithm(method, "#pbkdf2") {
        return Err(error("the key derivation method is not pbkdf2"));
    }
    let password = password.expose();
    if !(6..=64).contains(&password.len()) || !password.is_ascii() {
        return Err(error("the password must be 6 to 64 ASCII characters"));
    }
    let parameters =
        method.child("PBKDF2-params").ok_or_else(|| error("the PBKDF2-params element is missing"))?;
    let salt = base64_at(parameters, "Salt/Specified")?
        .ok_or_else(|| error("the Salt/Specified element is missing"))?;
    let number = |name| number_at(parameters, name)?.ok_or_else(|| error(&format!("{name} is missing")));
    let (iterations, length) = (number("IterationCount")?, number("KeyLength")?);
    let iterations = u32::try_from(iterations).ok().filter(|count| (1..=ITERATIONS_MAX).contains(count));
    let length = usize::try_from(length).ok().filter(|length| (1..=LENGTH_MAX).contains(length));
    match (iterations, length) {
        (Some(iterations), Some(length)) => {
            let hash = select_prf(parameters).map_err(|unknown| {
                error(&format!("the pseudorandom function '{unknown}' is not supported"))
            })?;
            Ok(pbkdf2::derive(hash, password.as_bytes(), &salt, iterations, length))
        }
        _ => Err(error("IterationCount or KeyLength is out of bounds")),
    }
}

/// Selects the PBKDF2 variant (HMAC-SHA-1 by default). If it is unsupported, returns its name as the error.
fn select_prf(parameters: &Element) -> Result<HashAlgorithm, String> {
    let algorithm =
        parameters.child("PRF").and_then(|prf| prf.attribute("Algorithm")).unwrap_or_default().trim();
    let name = algorithm.rsplit(['#', ':']).next().unwrap_or_default();
    match name.to_ascii_lowercase().as_str() {
        "" | "hmac-sha1" => Ok(HashAlgorithm::Sha1),
        "hmac-sha256" => Ok(HashAlgorithm::Sha256),
        "hmac-sha512" => Ok(HashAlgorithm::Sha512),
        _ => Err(name.chars().take(80).collect()),
    }
}

/// Returns true for any AES-CBC algorithm. The key length later determines which one is used.
fn is_aes(method: &Element) -> bool {
    ["#aes128-cbc", "#aes192-cbc", "#aes256-cbc"].iter().any(|known| is_algorithm(method, known))
}

/// Returns true if the element's algorithm URI ends with `suffix`.
fn is_algorithm(element: &Element, suffix: &str) -> bool {
    element.attribute("Algorithm").is_some_and(|algorithm| algorithm.to_ascii_lowercase().ends_with(suffix))
}

/// Maps a key's algorithm to a token type, ignoring the varying URI prefix. Returns `Err(name)` if unsupported.
fn token_type(key: &Element) -> Result<&'static str, String> {
    let algorithm = key.attribute("Algorithm").or_else(|| key.attribute("KeyAlgorithm")).unwrap_or_default();
    let name = algorithm.rsplit([':', '#', '/']).next().unwrap_or_default().trim();
    match name.to_ascii_lowercase().as_str() {
        "hotp" => Ok("hmac"),
        "totp" => Ok("totp"),
        "ocra" => Ok("ocra2"),
        "yubikey-aes" => Ok("yubikey"),
        _ => Err(name.chars().take(80).collect()),
    }
}

/// Returns true if `text` looks like a hex key of typical length. Base64 text is very unlikely to match.
fn is_hexadecimal(text: &str) -> bool {
    matches!(text.len(), 32 | 40 | 64 | 128) && text.bytes().all(|digit| digit.is_ascii_hexdigit())
}

fn is_oath_serial(serial: &str) -> bool {
    serial.len() == 12
        && serial.split_at_checked(4).is_some_and(|(letters, digits)| {
            letters.bytes().all(|byte| byte.is_ascii_alphanumeric())
                && digits.bytes().all(|byte| byte.is_ascii_hexdigit())
        })
}

/// Decodes the base64 text at `path`, ignoring whitespace.
fn base64_at(element: &Element, path: &str) -> Result<Option<Zeroizing<Vec<u8>>>, ImportError> {
    let Some(text) = element.text_at(path) else { return Ok(None) };
    let compact: Zeroizing<String> = Zeroizing::new(text.split_whitespace().collect());
    let bytes = BASE64_NOPAD.decode(compact.trim_end_matches('=').as_bytes()).map(Zeroizing::new);
    bytes.map(Some).map_err(|_| ImportError::new(element.line, format!("{path} is not base64")))
}

fn number_at(element: &Element, path: &str) -> Result<Option<u64>, ImportError> {
    let Some(text) = element.text_at(path).filter(|text| !text.is_empty()) else { return Ok(None) };
    text.parse().map(Some).map_err(|_| ImportError::new(element.line, format!("{path} is not a number")))
}

#[cfg(test)]
mod tests;
