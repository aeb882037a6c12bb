//! Malformed token files must never cause a panic. The fuzz targets test this more extensively.

use proptest::prelude::*;
use tessera_core::import::detect::read_or_suggest_format;
use tessera_core::import::format::{Format, Options};
use tessera_core::import::managed_users::{self, UserFileFormat};
use tessera_core::import::pskc::KeyProtection;
use tessera_core::import::table::TableOptions;
use tessera_core::import::{dpw, etoken, keycloak, oath_csv, pskc, safenet};
use tessera_core::secret::SecretText;
use tessera_core::secret::random::Random;

fn parse_all_formats(text: &str) {
    let _ = etoken::parse(text, text);
    let _ = safenet::parse(text, "auto");
    let key = KeyProtection::Key(SecretText::from("12345678901234567890123456789012"));
    for protection in [KeyProtection::Plain, key] {
        let _ = pskc::parse(text, &protection, true);
    }
    for format in [UserFileFormat::Csv(TableOptions::default()), UserFileFormat::Passwd] {
        let _ = managed_users::parse(text, &format);
    }
    for format in Format::ALL {
        let _ = read_or_suggest_format(format, text, &Options::default(), &mut Random::new(&[1; 32]));
    }
}

/// Building blocks for files of all formats.
fn file_fragment() -> impl Strategy<Value = String> {
    prop_oneof![
        "[ -~\u{a0}-\u{ff}]{0,12}",
        proptest::sample::select(vec![
            ",",
            "\n",
            "\r\n",
            "#",
            "\"",
            ":",
            ";",
            "=",
            " ",
            "\t",
            "1",
            "0",
            "Yubico OTP",
            "OATH-HOTP",
            "totp",
            "ocra2",
            "otpauth://totp/",
            "?secret=",
            "HOTP/T30 ",
            "\" TOTP_AUTH",
            "<Tokens>",
            "</Tokens>",
            "<Token serial=\"1\">",
            "</Token>",
            "<Seed>",
            "</Seed>",
            "<KeyContainer>",
            "</KeyContainer>",
            "<KeyPackage>",
            "</KeyPackage>",
            "<Key Id=\"1\" Algorithm=\"x:hotp\">",
            "</Key>",
            "<Data><Secret><PlainValue>",
            "</PlainValue></Secret></Data>",
            "MTIz",
            "<!DOCTYPE a>",
            "&lt;",
            "&#0;",
            "<![CDATA[",
            "]]>",
            "<!--",
            "-->",
            "sccTokenData:",
            "sccKey=",
            "sccMode=T",
            "sccAuthenticatorId: 1",
        ])
        .prop_map(str::to_owned),
    ]
}

proptest! {
    #[test]
    fn importers_never_panic(pieces in proptest::collection::vec(file_fragment(), 0..60)) {
        parse_all_formats(&pieces.concat());
    }
}

/// Oversized input is rejected early, before it takes noticeable time or memory.
#[test]
fn rejects_malicious_files() {
    let nested = "<a>".repeat(1_000_000);
    let line = "x".repeat(20_000_000);
    let billion_laughs =
        "<!DOCTYPE a [<!ENTITY a \"aaaaaaaaaa\"><!ENTITY b \"&a;&a;&a;\">]><KeyContainer>&b;</KeyContainer>";
    // With this many attributes, a pairwise check for duplicates would take an hour.
    let attributes = format!("<Tokens><Token {}/></Tokens>", "a=\"\" ".repeat(1_000_000));
    for text in [nested.as_str(), line.as_str(), billion_laughs, attributes.as_str()] {
        assert!(pskc::parse(text, &KeyProtection::Plain, false).is_err());
        assert!(safenet::parse(text, "").is_err());
    }
    let nested_element = format!("<KeyContainer>{nested}");
    assert!(pskc::parse(&nested_element, &KeyProtection::Plain, false).is_err());
    for start in ["", r#"{"other":"#, r#"{"users":[{"other":"#, r#"{"users":[{"credentials":[{"other":"#] {
        for level in ["[", r#"{"a":"#] {
            assert!(keycloak::parse(&format!("{start}{}", level.repeat(1_000_000))).is_err());
        }
    }
    assert!(
        oath_csv::parse(&line, &TableOptions::default()).is_err()
            && dpw::parse(&line).is_err()
            && etoken::parse(&line, "").is_err()
    );
}
