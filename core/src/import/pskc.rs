//! PSKC (RFC 6030) and Feitian's variant of it.

use std::borrow::Cow;

use data_encoding::{BASE64_NOPAD, HEXLOWER};
use hmac::{Hmac, Mac};
use sha1::Sha1;
use zeroize::Zeroizing;

use super::xml_reader::{Document, Element};
use super::{Device, ImportError, ParsedTokens, Row, normalize};
use crate::algo::cbc::{decrypt, strip_padding};
use crate::algo::pbkdf2::{self, ITERATIONS_MAX, LENGTH_MAX};
use crate::secret::{SecretText, constant_time_eq, keyed_mac};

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
    mac_key: Option<Zeroizing<Vec<u8>>>,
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
        while let Some(element) = document.next_child()? {
            match element.name.as_str() {
                "EncryptionKey" => {
                    let encryption = self.encryption_key(&element)?;
                    self.keys = Some(Keys { encryption_key: encryption, mac_key: None });
                }
                "MACMethod" => self.set_mac_key(&element)?,
                name if name == self.token_element_name => {
                    packages += 1;
                    if let Some(row) = self.parse_package(&mut parsed, &element).transpose() {
                        parsed.add_result(row)?;
                    }
                }
                _ => {}
            }
        }
        if packages == 0 {
            return Err(document.error(&format!("the file has no {} element", self.token_element_name)));
        }
        Ok(parsed)
    }

    fn encryption_key(&self, element: &Element) -> Result<Zeroizing<Vec<u8>>, ImportError> {
        let error = |problem: &str| ImportError::at(element.line, problem.to_owned());
        match (self.protection, element.find("DerivedKey/KeyDerivationMethod")) {
            (KeyProtection::Plain, _) => Err(error("the file is encrypted; provide its key or password")),
            (KeyProtection::Key(key), None) => {
                let key = HEXLOWER.decode(key.expose().trim().to_ascii_lowercase().as_bytes());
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
        let error = |problem: &str| ImportError::at(element.line, problem.to_owned());
        let Some(keys) = &mut self.keys else { return Ok(()) };
        if !is_algorithm(element, "#hmac-sha1") {
            return Err(error("the MAC algorithm is not hmac-sha1"));
        }
        let method =
            element.find("MACKey/EncryptionMethod").ok_or_else(|| error("the MACKey element is missing"))?;
        if !is_aes(method) {
            return Err(error("the MAC key is not encrypted with AES in CBC mode"));
        }
        let cipher = base64_at(element, "MACKey/CipherData/CipherValue")?
            .ok_or_else(|| error("the MAC key has no CipherValue"))?;
        let plain = decrypt(&keys.encryption_key, &cipher).map_err(|problem| error(&problem.to_string()))?;
        keys.mac_key = Some(Zeroizing::new(strip_padding(&plain).to_vec()));
        Ok(())
    }

    /// Parses a key package. Returns `None` if it was skipped.
    fn parse_package(
        &self,
        parsed: &mut ParsedTokens,
        element: &Element,
    ) -> Result<Option<Row>, ImportError> {
        let line_number = element.line;
        let error = |problem: &str| ImportError::at(line_number, problem.to_owned());
        let key = element.child("Key").ok_or_else(|| error("the token has no Key element"))?;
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
        // The algorithms' defaults: 6 digits and SHA-1.
        let parameters = key.child("AlgorithmParameters");
        let mut row = Device::new(kind, serial, &HEXLOWER.encode(&secret));
        let format = parameters.and_then(|parameters| parameters.child("ResponseFormat"));
        let format_attribute = |name: &str| {
            format.and_then(|format| format.attribute(name)).unwrap_or_default().trim().to_ascii_lowercase()
        };
        // Yubikeys are exempt from this check, because their OTPs consist of letters.
        if kind != "yubikey"
            && (!matches!(format_attribute("Encoding").as_str(), "" | "decimal")
                || matches!(format_attribute("CheckDigits").as_str(), "true" | "1"))
        {
            return Err(error("this device's OTPs contain letters or check digits, which are not supported"));
        }
        let length = format.and_then(|format| format.attribute("Length"));
        let length = length.map_or(Ok(if kind == "yubikey" { 44 } else { 6 }), str::parse);
        let suite =
            parameters.and_then(|parameters| parameters.text_at("Suite")).filter(|suite| !suite.is_empty());
        if kind == "ocra2" {
            row.ocra_suite = suite.map(Into::into);
        } else {
            row.otplen = Some(length.map_err(|_| error("the ResponseFormat Length value is not a number"))?);
            let unknown = || error("unknown hash in Suite; expected HMAC-SHA1, HMAC-SHA256 or HMAC-SHA512");
            let hash = suite.map(|suite| normalize::hash(suite).ok_or_else(unknown)).transpose()?;
            row.hashlib = hash.map(Cow::Borrowed);
        }
        row.time_step = number_at(key, "Data/TimeInterval/PlainValue")?.filter(|_| kind == "totp");
        let counter = number_at(key, "Data/Counter/PlainValue")?;
        Ok(Some(Row { line_number, token: row, counter, identity: None }))
    }

    /// Returns the key's decrypted secret, or `None` if it has no secret or more than one.
    fn secret(
        &self,
        line_number: usize,
        serial: &str,
        key: &Element,
    ) -> Result<Option<Zeroizing<Vec<u8>>>, ImportError> {
        let error = |problem: &str| ImportError::at(line_number, problem.to_owned());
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
        let keys = self.keys.as_ref().ok_or_else(|| error("the file has no EncryptionKey"))?;
        let mac_key = keys.mac_key.as_ref().ok_or_else(|| error("the file has no MACMethod"))?;
        let method = key.find("Data/Secret/EncryptedValue/EncryptionMethod");
        if method.is_some_and(|method| !is_aes(method)) {
            return Err(error("the secret is not encrypted with AES in CBC mode"));
        }
        let value_mac = base64_at(key, "Data/Secret/ValueMAC")?.unwrap_or_default();
        let mac: Hmac<Sha1> = keyed_mac(mac_key);
        if !constant_time_eq(&mac.chain_update(&*cipher).finalize().into_bytes(), &value_mac) {
            return Err(error(&format!("The MAC value for {serial} does not fit: a wrong key or password")));
        }
        let plain = decrypt(&keys.encryption_key, &cipher).map_err(|problem| error(&problem.to_string()))?;
        Ok(Some(Zeroizing::new(strip_padding(&plain).to_vec())))
    }
}

/// Derives the encryption key from a password.
fn derive_key_from_password(
    line_number: usize,
    method: &Element,
    password: &SecretText,
) -> Result<Zeroizing<Vec<u8>>, ImportError> {
    let error = |problem: &str| ImportError::at(line_number, problem.to_owned());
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
            let derive = select_prf(parameters).map_err(|unknown| {
                error(&format!("the pseudorandom function '{unknown}' is not supported"))
            })?;
            Ok(derive(password.as_bytes(), &salt, iterations, length))
        }
        _ => Err(error("IterationCount or KeyLength is out of bounds")),
    }
}

type KdfFn = fn(&[u8], &[u8], u32, usize) -> Zeroizing<Vec<u8>>;

/// Selects the PBKDF2 variant (HMAC-SHA-1 by default). If it is unsupported, returns its name as the error.
fn select_prf(parameters: &Element) -> Result<KdfFn, String> {
    let algorithm =
        parameters.child("PRF").and_then(|prf| prf.attribute("Algorithm")).unwrap_or_default().trim();
    let name = algorithm.rsplit(['#', ':']).next().unwrap_or_default();
    match name.to_ascii_lowercase().as_str() {
        "" | "hmac-sha1" => Ok(pbkdf2::with_sha1),
        "hmac-sha256" => Ok(pbkdf2::with_sha256),
        "hmac-sha512" => Ok(pbkdf2::with_sha512),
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
    bytes.map(Some).map_err(|_| ImportError::at(element.line, format!("{path} is not base64")))
}

fn number_at(element: &Element, path: &str) -> Result<Option<u64>, ImportError> {
    let Some(text) = element.text_at(path).filter(|text| !text.is_empty()) else { return Ok(None) };
    text.parse().map(Some).map_err(|_| ImportError::at(element.line, format!("{path} is not a number")))
}

#[cfg(test)]
mod tests;
