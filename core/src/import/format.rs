//! Token file formats and the entry point for parsing them.

use super::duo_csv::{self, TokenModel};
use super::pskc::KeyProtection;
use super::table::TableOptions;
use super::{
    ImportError, ParsedTokens, dpw, duplicates, etoken, google_authenticator, keycloak, oath_csv, otpauth,
    pam_oath, privacyidea_csv, pskc, safenet, yubikey_csv,
};
use crate::named_enum;
use crate::secret::random::Random;

named_enum! {
    /// The format of a token file: the `type` of `admin/loadtokens`.
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    pub enum Format {
        /// `SafeNet` and Aladdin XML.
        SafeNet = "aladdin-xml",
        OathCsv = "oathcsv",
        /// Both CSV dialects of Yubico's tools.
        YubikeyCsv = "yubikeycsv",
        Feitian = "feitian",
        /// PSKC, RFC 6030.
        Pskc = "pskc",
        /// A list of daily password tokens.
        Dpw = "dpw",
        /// `eToken` and `SafeWord` DAT.
        EToken = "dat",
        PrivacyIdeaCsv = "privacyidea-csv",
        /// Token files that vendors supply for Duo.
        DuoCsv = "duo-csv",
        /// A list of `otpauth://` URIs.
        Otpauth = "otpauth",
        /// The `users.oath` file of `pam_oath`.
        PamOath = "pam-oath",
        /// A `~/.google_authenticator` file.
        GoogleAuthenticator = "google-authenticator",
        /// A Keycloak realm export.
        Keycloak = "keycloak",
    }
}

impl Format {
    /// Returns true for LinOTP's formats. Its clients rely on importing nonstandard OTP lengths and time steps, and
    /// files without tokens.
    #[must_use]
    pub const fn is_from_linotp(self) -> bool {
        use Format::{Dpw, EToken, Feitian, OathCsv, Pskc, SafeNet, YubikeyCsv};
        matches!(self, SafeNet | OathCsv | YubikeyCsv | Feitian | Pskc | Dpw | EToken)
    }

    /// Returns true for the formats whose columns can be mapped.
    #[must_use]
    pub const fn is_table(self) -> bool {
        matches!(self, Self::OathCsv | Self::PrivacyIdeaCsv | Self::DuoCsv)
    }
}

#[derive(Clone, Debug, Default)]
pub struct Options {
    /// `aladdin_hashlib`: the hash for all tokens in a `SafeNet` file. If `auto` or empty, it is inferred from the
    /// seed.
    pub hashlib: String,
    /// The key or password of a PSKC file.
    pub protection: KeyProtection,
    /// `pskc_checkserial`: skips serials that are not in the OATH token ID format.
    pub checks_serials: bool,
    /// `startdate`: the epoch of the devices in a DAT file.
    pub start_date: String,
    /// `user`: the owner of a `~/.google_authenticator` file.
    pub owner: String,
    /// `tokentype` and `otplen`: the token type and OTP length for a file in Duo's format, which does not specify them.
    pub model: TokenModel,
    /// `delimiter` and `columns`, for CSV files.
    pub table: TableOptions,
    /// `nonstandard`: allows OTP lengths and time steps that `admin/init` rejects.
    pub allows_nonstandard: bool,
    /// `update`: replaces the seeds and OTP parameters of stored tokens.
    pub updates: bool,
    /// Reports a file without tokens in the notes instead of failing.
    pub allows_empty: bool,
}

/// Parses a token file.
///
/// If a serial appears twice, the later row is rejected. Yubico's logs are chronological, so in that format the last
/// row for a slot wins instead. `random` must be seeded identically each time a file is read, or reimporting it would
/// create duplicate tokens for rows without a serial.
///
/// # Errors
/// Fails if the file as a whole is not in this format, or is too large.
pub fn read(
    format: Format,
    text: &str,
    options: &Options,
    random: &mut Random,
) -> Result<ParsedTokens, ImportError> {
    let mut parsed = match format {
        Format::SafeNet => safenet::parse(text, &options.hashlib),
        Format::OathCsv => oath_csv::parse(text, &options.table),
        Format::YubikeyCsv => yubikey_csv::parse(text, &options.table, random),
        Format::Feitian => pskc::parse_feitian(text),
        Format::Pskc => pskc::parse(text, &options.protection, options.checks_serials),
        Format::Dpw => dpw::parse(text),
        Format::EToken => etoken::parse(text, &options.start_date),
        Format::PrivacyIdeaCsv => privacyidea_csv::parse(text, &options.table),
        Format::DuoCsv => duo_csv::parse(text, options.model, &options.table),
        Format::Otpauth => otpauth::parse(text),
        Format::PamOath => pam_oath::parse(text),
        Format::GoogleAuthenticator => google_authenticator::parse(text, &options.owner),
        Format::Keycloak => keycloak::parse(text),
    }?;
    for row in &mut parsed.rows {
        row.token.may_be_nonstandard = options.allows_nonstandard;
        row.token.may_update = options.updates;
    }
    duplicates::remove(&mut parsed);
    Ok(parsed)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::import::SerialCollision;

    #[test]
    fn format_names_match_api() {
        let names = Format::ALL.map(Format::name);
        assert_eq!(names[..7], ["aladdin-xml", "oathcsv", "yubikeycsv", "feitian", "pskc", "dpw", "dat"]);
        assert_eq!(Format::named("pskc"), Some(Format::Pskc));
        assert_eq!((Format::named("vasco"), Format::named("")), (None, None));
    }

    #[test]
    fn reprogrammed_yubikey_slot_keeps_the_last_key() {
        let line = |slot: &str, key: &str| format!("Yubico OTP,d,{slot},ecebeeejedecebeg,,{key},,,0\n");
        let [old, new, other] = ["11", "22", "33"].map(|byte| byte.repeat(16));
        let text = format!("LOGGING START\n{}{}{}", line("1", &old), line("2", &other), line("1", &new));
        let parsed =
            read(Format::YubikeyCsv, &text, &Options::default(), &mut Random::new(&[1; 32])).unwrap();
        let keys: Vec<&str> = parsed.rows.iter().map(|row| row.token.seed.expose()).collect();
        assert_eq!(keys, [other, new]);
        let skipped: Vec<usize> = parsed.skipped.iter().map(|skipped| skipped.line_number).collect();
        assert_eq!((skipped, parsed.failures.len()), (vec![1, 2], 0));
    }

    /// Each key's public ID is the modhex encoding of `0138` followed by a number.
    #[test]
    fn yubikeys_with_different_public_ids_are_all_kept() {
        let line = |public_id: &str, key: &str| format!("Yubico OTP,d,1,{public_id},,{key},,,0\n");
        let key = |byte: &str| byte.repeat(16);
        let text = [
            line("ecebeeejecec", &key("11")),
            line("ecebeeejeceb", &key("22")),
            line("ECEBEEEJECEC", &key("33")),
            line("ecebeeekecec", &key("44")),
        ];
        let parsed =
            read(Format::YubikeyCsv, &text.concat(), &Options::default(), &mut Random::new(&[1; 32]));
        let parsed = parsed.unwrap();
        let rows: Vec<(usize, &str, SerialCollision)> = parsed
            .rows
            .iter()
            .map(|row| (row.line_number, row.serial(), row.identity.as_ref().unwrap().collision))
            .collect();
        let same = "UBAM808530744_1";
        let other = "UBAM808530745_1";
        assert_eq!(
            rows,
            [
                (2, same, SerialCollision::First),
                (3, same, SerialCollision::Subsequent),
                (4, other, SerialCollision::Unique)
            ]
        );
        assert_eq!(parsed.skipped.iter().map(|skipped| skipped.line_number).collect::<Vec<_>>(), [1]);
        assert_eq!(parsed.failures, []);
    }

    /// This matches LinOTP's behavior. The file does not say whether a slot was rewritten or a different YubiKey was
    /// programmed.
    #[test]
    fn keeps_last_key_without_public_id() {
        let line = |public_id: &str, key: &str| format!("OATH-HOTP,d,1,{public_id},,{key},,,0,0,0,6\n");
        let text =
            [line("cccccccccccc", "11"), line("cccccccccccc", "22"), line("ecebeeejcccc", "33")].concat();
        let parsed =
            read(Format::YubikeyCsv, &text, &Options::default(), &mut Random::new(&[1; 32])).unwrap();
        let line_numbers: Vec<usize> = parsed.rows.iter().map(|row| row.line_number).collect();
        assert_eq!((line_numbers, parsed.failures.len()), (vec![2, 3], 0));
        assert_eq!(parsed.skipped.iter().map(|skipped| skipped.line_number).collect::<Vec<_>>(), [1]);
    }

    #[test]
    fn rejects_duplicate_serial() {
        let text = "A,3132\nB,3132\nA,3133\n";
        let parsed = read(Format::OathCsv, text, &Options::default(), &mut Random::new(&[1; 32])).unwrap();
        let line_numbers: Vec<usize> = parsed.rows.iter().map(|row| row.line_number).collect();
        assert_eq!(line_numbers, [1, 2]);
        let failed: Vec<String> = parsed.failures.iter().map(ToString::to_string).collect();
        assert_eq!(failed, ["line 3: the serial A already appears on line 1"]);
    }
}
