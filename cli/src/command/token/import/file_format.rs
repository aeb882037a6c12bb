//! The values of `--format`, and format detection.

use anyhow::bail;
use clap::ValueEnum;
use tessera_core::import::detect::{detect_format, unsupported_export};
use tessera_core::secret::SecretText;
use tessera_core::text::charset::decode_text;

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(super) enum FileFormat {
    #[value(name = "aladdin-xml", help = "SafeNet and Aladdin XML")]
    SafeNet,
    /// CSV: serial, key, type, digits or suite, time step, hash
    #[value(name = "oathcsv")]
    OathCsv,
    /// CSV from Yubico's tools, in either of their two formats
    #[value(name = "yubikeycsv")]
    YubikeyCsv,
    /// Feitian XML
    Feitian,
    /// PSKC, RFC 6030
    Pskc,
    /// Daily password tokens: serial and secret, separated by a space
    Dpw,
    #[value(name = "dat", help = "eToken and SafeWord DAT")]
    Dat,
    /// CSV export of privacyIDEA; use pskc for its XML export
    PrivacyideaCsv,
    /// Vendor CSV for Duo: serial, key, time step or counter; or serial, private ID, key
    DuoCsv,
    /// One otpauth:// URI per line
    Otpauth,
    #[value(help = "The users.oath file of pam_oath")]
    PamOath,
    #[value(help = "One user's ~/.google_authenticator file")]
    GoogleAuthenticator,
    /// Keycloak realm export
    Keycloak,
}

impl FileFormat {
    pub(super) fn detect(content: &[u8], encoding: Option<&str>) -> anyhow::Result<Self> {
        let text = SecretText::new(decode_text(content.to_vec(), encoding.unwrap_or_default())?);
        match detect_format(text.expose()).and_then(|format| Self::from_str(format.name(), false).ok()) {
            // Any text with two words per line is detected as `dpw`, so do not trust this result.
            Some(Self::Dpw) => {
                bail!(
                    "failed to detect the file format; pass --format (dpw if these are daily passwords, or oathcsv with --delimiter ' ' for serials and seeds)"
                )
            }
            Some(format) => Ok(format),
            None => bail!(
                unsupported_export(text.expose())
                    .unwrap_or("found no tokens in any known format; pass --format to see why")
            ),
        }
    }
}
