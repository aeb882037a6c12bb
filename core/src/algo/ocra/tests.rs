//! Test vectors from RFC 6287 appendix C, and invalid suites.

use super::*;
use crate::algo::hash::HashAlgorithm;

const KEY64: &[u8] = b"1234567890123456789012345678901234567890123456789012345678901234";

fn suite(text: &str) -> Suite {
    Suite::parse(text).unwrap()
}

/// Checks a response, using the RFC's test key for the suite's hash.
#[track_caller]
fn check(text: &str, input: Input<'_>, expected: &str) {
    let suite = suite(text);
    let length = match suite.hash {
        HashAlgorithm::Sha1 => 20,
        HashAlgorithm::Sha256 => 32,
        HashAlgorithm::Sha512 => 64,
    };
    let code = code(&suite, &KEY64[..length], &input).unwrap();
    assert_eq!(code.as_str(), expected, "{text} {input:?}");
    assert!(verify_code(&suite, &KEY64[..length], &input, expected));
    assert!(!verify_code(&suite, &KEY64[..length], &input, &expected[1..]));
}

fn repeated_digit(digit: usize, length: usize) -> String {
    digit.to_string().repeat(length)
}

#[test]
fn matches_rfc_6287_one_way_vectors() {
    let values = "237653 243178 653583 740991 608993 388898 816933 224598 750600 294470";
    for (digit, value) in values.split(' ').enumerate() {
        let question = &repeated_digit(digit, 8);
        check("OCRA-1:HOTP-SHA1-6:QN08", Input { question, ..Input::default() }, value);
    }
    let values = "65347737 86775851 78192410 71565254 10104329 65983500 70069104 91771096 75011558 08522129";
    for (counter, value) in (0..).zip(values.split(' ')) {
        let input = Input { counter, question: "12345678", pin: b"1234", ..Input::default() };
        check("OCRA-1:HOTP-SHA256-8:C-QN08-PSHA1", input, value);
    }
    let values = "83238735 01501458 17957585 86776967 86807031";
    for (digit, value) in values.split(' ').enumerate() {
        let input = Input { question: &repeated_digit(digit, 8), pin: b"1234", ..Input::default() };
        check("OCRA-1:HOTP-SHA256-8:QN08-PSHA1", input, value);
    }
    let values = "07016083 63947962 70123924 25341727 33203315 34205738 44343969 51946085 20403879 31409299";
    for (digit, value) in values.split(' ').enumerate() {
        let counter = u64::try_from(digit).unwrap();
        let input = Input { counter, question: &repeated_digit(digit, 8), ..Input::default() };
        check("OCRA-1:HOTP-SHA512-8:C-QN08", input, value);
    }
    let values = "95209754 55907591 22048402 24218844 36209546";
    for (digit, value) in values.split(' ').enumerate() {
        let input = Input { question: &repeated_digit(digit, 8), step: 0x0132_d0b6, ..Input::default() };
        check("OCRA-1:HOTP-SHA512-8:QN08-T1M", input, value);
    }
}

#[test]
fn matches_rfc_6287_mutual_vectors() {
    let vectors = [
        ("OCRA-1:HOTP-SHA256-8:QA08", true, "28247970 01984843 65387857 03351211 83412541"),
        ("OCRA-1:HOTP-SHA256-8:QA08", false, "15510767 90175646 33777207 95285278 28934924"),
        ("OCRA-1:HOTP-SHA512-8:QA08", true, "79496648 76831980 12250499 90856481 12761449"),
        ("OCRA-1:HOTP-SHA512-8:QA08-PSHA1", false, "18806276 70020315 01600026 18951020 32528969"),
    ];
    for (suite, by_server, values) in vectors {
        for (number, value) in values.split(' ').enumerate() {
            let (client, server) = (format!("CLI2222{number}"), format!("SRV1111{number}"));
            let question = &if by_server { format!("{client}{server}") } else { format!("{server}{client}") };
            check(suite, Input { question, pin: b"1234", ..Input::default() }, value);
        }
    }
}

#[test]
fn matches_rfc_6287_signature_vectors() {
    let values = "53095496 04110475 31331128 76028668 46554205";
    for (number, value) in values.split(' ').enumerate() {
        let question = &format!("SIG1{number}000");
        check("OCRA-1:HOTP-SHA256-8:QA08", Input { question, ..Input::default() }, value);
    }
    let values = "77537423 31970405 10235557 95213541 65360607";
    for (number, value) in values.split(' ').enumerate() {
        let question = &format!("SIG1{number}00000");
        let input = Input { question, step: 0x0132_d0b6, ..Input::default() };
        check("OCRA-1:HOTP-SHA512-8:QA10-T1M", input, value);
    }
}

/// The expected values were computed with Python's `hmac`, following RFC 6287 section 5.1. The session information is
/// zero-padded, hex digits are decoded, and an OTP length of 0 yields all digits of the number.
#[test]
fn inputs_not_covered_by_rfc_vectors() {
    let session = Input { question: "12345678", session: "session-1", ..Input::default() };
    check("OCRA-1:HOTP-SHA256-8:QN08-S064", session, SESSION_064_RESPONSE);
    check("OCRA-1:HOTP-SHA512-8:QN08-S512", session, OTP_WITH_SESSION_512);
    let hex = |question| Input { question, ..Input::default() };
    check("OCRA-1:HOTP-SHA1-6:QH08", hex("deadBEEF"), HEX_EVEN);
    check("OCRA-1:HOTP-SHA1-6:QH08", hex("abc"), ODD_LENGTH_HEX_RESPONSE);
    check("OCRA-1:HOTP-SHA1-0:QN08", hex("12345678"), UNTRUNCATED_RESPONSE);
    let long = "9".repeat(64);
    check("OCRA-1:HOTP-SHA1-6:QN64", hex(&long), LONG_NUMERIC_CHALLENGE_RESPONSE);
    let pins = Input { question: "1234", pin: b"1234", ..Input::default() };
    check("OCRA-1:HOTP-SHA1-6:QN04-PSHA256", pins, OTP_WITH_SHA256_PIN);
    check("OCRA-1:HOTP-SHA1-6:QN04-PSHA512", pins, PIN_512);
}

#[test]
fn rejects_invalid_inputs() {
    let is_rejected = |text: &str, question: &str| {
        code(&suite(text), b"key", &Input { question, ..Input::default() }).is_none()
    };
    assert!(!is_rejected("OCRA-1:HOTP-SHA1-6:QN08", "12345678"));
    assert!(is_rejected("OCRA-1:HOTP-SHA1-6:QN08", "1234567x"));
    assert!(is_rejected("OCRA-1:HOTP-SHA1-6:QH08", "1234567g"));
    assert!(is_rejected("OCRA-1:HOTP-SHA1-6:QA08", "a\nb"));
    for text in ["QN64", "QH64", "QA64"] {
        let text = format!("OCRA-1:HOTP-SHA1-6:{text}");
        assert!(is_rejected(&text, ""));
        assert!(is_rejected(&text, &"1".repeat(257)));
    }
    let input = Input { question: "1234", session: &"s".repeat(65), ..Input::default() };
    assert_eq!(code(&suite("OCRA-1:HOTP-SHA1-6:QN08-S064"), b"key", &input), None);
}

#[test]
fn suite_parsing_ignores_case_and_order() {
    let full = suite("ocra-1:hotp-sha512-10:T1H30M-S128-psha256-QH40-C");
    assert_eq!((full.hash, full.digits, full.counter), (HashAlgorithm::Sha512, 10, true));
    assert_eq!((full.format, full.challenge_len_max), (ChallengeFormat::Hexadecimal, 40));
    assert_eq!((full.pin, full.session), (Some(HashAlgorithm::Sha256), Some(128)));
    assert_eq!(full.step_seconds, Some(5400));
    let short = suite("OCRA-1:HOTP-SHA1-6:QN08-P-T");
    assert_eq!((short.pin, short.step_seconds), (Some(HashAlgorithm::Sha1), Some(60)));
    for bad in [
        "",
        "OCRA-1",
        "OCRA-1:HOTP-SHA1-6",
        "OCRA-1:HOTP-SHA1-6:QN08:",
        "OCRA-2:HOTP-SHA1-6:QN08",
        "OCRA-1:TOTP-SHA1-6:QN08",
        "OCRA-1:HOTP-MD5-6:QN08",
        "OCRA-1:HOTP-SHA1-3:QN08",
        "OCRA-1:HOTP-SHA1-11:QN08",
        "OCRA-1:HOTP-SHA1-x:QN08",
        "OCRA-1:HOTP-SHA1:QN08",
        "OCRA-1:HOTP-SHA1-6:C",
        "OCRA-1:HOTP-SHA1-6:",
        "OCRA-1:HOTP-SHA1-6:QN03",
        "OCRA-1:HOTP-SHA1-6:QN65",
        "OCRA-1:HOTP-SHA1-6:QN8",
        "OCRA-1:HOTP-SHA1-6:QX08",
        "OCRA-1:HOTP-SHA1-6:Q",
        "OCRA-1:HOTP-SHA1-6:QN08-QN08",
        "OCRA-1:HOTP-SHA1-6:C-C-QN08",
        "OCRA-1:HOTP-SHA1-6:QN08-PMD5",
        "OCRA-1:HOTP-SHA1-6:QN08-S100",
        "OCRA-1:HOTP-SHA1-6:QN08-T0S",
        "OCRA-1:HOTP-SHA1-6:QN08-T1",
        "OCRA-1:HOTP-SHA1-6:QN08-T100S",
        "OCRA-1:HOTP-SHA1-6:QN08-T1Ü",
        "OCRA-1:HOTP-SHA1-6:QN08-X",
    ] {
        assert!(Suite::parse(bad).is_err(), "{bad}");
    }
}

#[test]
fn converts_between_bases() {
    assert_eq!(convert_base("00000000", 10, 16), [0]);
    assert_eq!(convert_base("255", 10, 16), [15, 15]);
    assert_eq!(convert_base("4096", 10, 16), [1, 0, 0, 0]);
    assert_eq!(hex_to_decimal("ff"), "255");
    assert_eq!(hex_to_decimal("ffffffffffffffffffffffffffffffff"), u128::MAX.to_string());
}

const SESSION_064_RESPONSE: &str = "69632050";
const OTP_WITH_SESSION_512: &str = "74071172";
const HEX_EVEN: &str = "354484";
const ODD_LENGTH_HEX_RESPONSE: &str = "997312";
const UNTRUNCATED_RESPONSE: &str = "1539949808";
const LONG_NUMERIC_CHALLENGE_RESPONSE: &str = "178418";
const OTP_WITH_SHA256_PIN: &str = "686119";
const PIN_512: &str = "969979";
