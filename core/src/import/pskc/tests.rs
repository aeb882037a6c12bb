//! Tests based on the examples in RFC 6030 (figures 2, 6 and 7).

use super::super::summarize;
use data_encoding::BASE64;

use super::*;

const SEED: &str = "3132333435363738393031323334353637383930";

/// RFC 6030 figure 2, with a plaintext secret, device information and a counter.
const PLAIN_FILE: &str = r#"<?xml version="1.0" encoding="UTF-8"?>
<KeyContainer Version="1.0" Id="exampleID1" xmlns="urn:ietf:params:xml:ns:keyprov:pskc">
  <KeyPackage>
    <DeviceInfo><Manufacturer>Manufacturer</Manufacturer><SerialNo>987654321</SerialNo></DeviceInfo>
    <CryptoModuleInfo><Id>CM_ID_001</Id></CryptoModuleInfo>
    <Key Id="12345678" Algorithm="urn:ietf:params:xml:ns:keyprov:pskc:hotp">
      <Issuer>Issuer</Issuer>
      <AlgorithmParameters><ResponseFormat Length="8" Encoding="DECIMAL"/></AlgorithmParameters>
      <Data>
        <Secret><PlainValue>MTIzNDU2Nzg5MDEyMzQ1Njc4OTA=
        </PlainValue></Secret>
        <Counter><PlainValue>42</PlainValue></Counter>
      </Data>
    </Key>
  </KeyPackage>
</KeyContainer>"#;

/// Builds the encrypted example from RFC 6030 figure 6 (pre-shared key) or figure 7 (password).
fn encrypted_file(key: &str, mac_key: &str, secret: &str, mac: &str) -> String {
    format!(
        r#"<?xml version="1.0" encoding="UTF-8"?>
<pskc:KeyContainer Version="1.0" xmlns:pskc="urn:ietf:params:xml:ns:keyprov:pskc"
    xmlns:xenc="http://www.w3.org/2001/04/xmlenc#" xmlns:ds="http://www.w3.org/2000/09/xmldsig#">
  <pskc:EncryptionKey>{key}</pskc:EncryptionKey>
  <pskc:MACMethod Algorithm="http://www.w3.org/2000/09/xmldsig#hmac-sha1">
    <pskc:MACKey>
      <xenc:EncryptionMethod Algorithm="http://www.w3.org/2001/04/xmlenc#aes128-cbc"/>
      <xenc:CipherData><xenc:CipherValue>{mac_key}</xenc:CipherValue></xenc:CipherData>
    </pskc:MACKey>
  </pskc:MACMethod>
  <pskc:KeyPackage>
    <pskc:DeviceInfo><pskc:SerialNo>987654321</pskc:SerialNo></pskc:DeviceInfo>
    <pskc:Key Id="12345678" Algorithm="urn:ietf:params:xml:ns:keyprov:pskc:totp">
      <pskc:AlgorithmParameters>
        <pskc:Suite>HMAC-SHA256</pskc:Suite><pskc:ResponseFormat Encoding="DECIMAL" Length="8"/>
      </pskc:AlgorithmParameters>
      <pskc:Data>
        <pskc:Secret>
          <pskc:EncryptedValue>
            <xenc:EncryptionMethod Algorithm="http://www.w3.org/2001/04/xmlenc#aes128-cbc"/>
            <xenc:CipherData><xenc:CipherValue>{secret}</xenc:CipherValue></xenc:CipherData>
          </pskc:EncryptedValue>
          <pskc:ValueMAC>{mac}</pskc:ValueMAC>
        </pskc:Secret>
        <pskc:TimeInterval><pskc:PlainValue>60</pskc:PlainValue></pskc:TimeInterval>
      </pskc:Data>
    </pskc:Key>
  </pskc:KeyPackage>
</pskc:KeyContainer>"#
    )
}

fn key_protected_file() -> String {
    encrypted_file(
        "<ds:KeyName>Pre-shared-key</ds:KeyName>",
        "ESIzRFVmd4iZABEiM0RVZgKn6WjLaTC1sbeBMSvIhRejN9vJa2BOlSaMrR7I5wSX",
        "AAECAwQFBgcICQoLDA0OD+cIHItlB3Wra1DUpxVvOx2lef1VmNPCMl8jwZqIUqGv",
        "Su+NvtQfmvfJzF6bmQiJqoLRExc=",
    )
}

fn password_protected_file() -> String {
    let method = "http://www.rsasecurity.com/rsalabs/pkcs/schemas/pkcs-5v2-0#pbkdf2";
    let key = format!(
        "<xenc11:DerivedKey xmlns:xenc11=\"http://www.w3.org/2009/xmlenc11#\">\
         <xenc11:KeyDerivationMethod Algorithm=\"{method}\"><pkcs5:PBKDF2-params xmlns:pkcs5=\"x\">\
         <Salt><Specified>Ej7/PEpyEpw=</Specified></Salt><IterationCount>1000</IterationCount>\
         <KeyLength>16</KeyLength><PRF/></pkcs5:PBKDF2-params></xenc11:KeyDerivationMethod>\
         </xenc11:DerivedKey>"
    );
    encrypted_file(
        &key,
        "2GTTnLwM3I4e5IO5FkufoOEiOhNj91fhKRQBtBJYluUDsPOLTfUvoU2dStyOwYZx",
        "oTvo+S22nsmS2Z/RtcoF8Hfh+jzMe0RkiafpoDpnoZTjPYZu6V+A4aEn032yCr4f",
        "LP6xMvjtypbfT9PdkJhBZ+D6O4w=",
    )
}

fn key() -> KeyProtection {
    KeyProtection::Key(SecretText::from("12345678901234567890123456789012"))
}

#[track_caller]
fn first_error(text: &str, protection: &KeyProtection) -> String {
    match parse(text, protection, false) {
        Err(problem) => problem.to_string(),
        Ok(parsed) => parsed.failures.first().unwrap().to_string(),
    }
}

#[test]
fn parses_plaintext_secrets() {
    let parsed = parse(PLAIN_FILE, &KeyProtection::Plain, false).unwrap();
    assert_eq!(summarize(&parsed), [format!("3 hmac 987654321 {SEED} len=8 count=42 desc=imported")]);
    let without_device = PLAIN_FILE
        .replace("<SerialNo>987654321</SerialNo>", "")
        .replace("<Manufacturer>Manufacturer</Manufacturer>", "");
    let parsed = parse(&without_device, &KeyProtection::Plain, false).unwrap();
    assert!(summarize(&parsed)[0].contains("hmac 12345678 "), "{:?}", summarize(&parsed));
}

#[test]
fn decrypts_secrets_with_key() {
    let expected = [format!("11 totp 987654321 {SEED} len=8 hash=sha256 step=60 desc=imported")];
    assert_eq!(summarize(&parse(&key_protected_file(), &key(), false).unwrap()), expected);
    let grouped = KeyProtection::Key(SecretText::from("1234 5678 9012 3456 7890 1234 5678 9012"));
    assert_eq!(summarize(&parse(&key_protected_file(), &grouped, false).unwrap()), expected);
    let wrong = KeyProtection::Key(SecretText::from("12345678901234567890123456789013"));
    assert!(first_error(&key_protected_file(), &wrong).contains("The MAC value for 987654321 does not fit"));
    assert!(first_error(&key_protected_file(), &KeyProtection::Plain).contains("is encrypted"));
    assert!(
        first_error(&key_protected_file(), &KeyProtection::Key(SecretText::from("xyz")))
            .contains("not hexadecimal")
    );
    assert!(
        first_error(&key_protected_file(), &KeyProtection::Key(SecretText::from("1234")))
            .contains("16, 24 or 32")
    );
    assert!(
        first_error(&key_protected_file(), &KeyProtection::Password(SecretText::from("qwerty")))
            .contains("with a key")
    );
}

#[test]
fn decrypts_secrets_with_password() {
    let password = KeyProtection::Password(SecretText::from("qwerty"));
    assert!(summarize(&parse(&password_protected_file(), &password, false).unwrap())[0].contains(SEED));
    let wrong = KeyProtection::Password(SecretText::from("qwertz"));
    assert!(first_error(&password_protected_file(), &wrong).contains("does not fit"));
    for bad_password in ["short", &"x".repeat(65), "passwörd"] {
        let bad_password = KeyProtection::Password(SecretText::from(bad_password));
        assert!(first_error(&password_protected_file(), &bad_password).contains("6 to 64 ASCII"));
    }
    assert!(first_error(&password_protected_file(), &key()).contains("with a password"));
    let slow = password_protected_file().replace(">1000<", ">1000000000<");
    assert!(first_error(&slow, &password).contains("out of bounds"));
    let other = password_protected_file().replace("#pbkdf2", "#scrypt");
    assert!(first_error(&other, &password).contains("not pbkdf2"));
}

/// Generated with Python's `hashlib.pbkdf2_hmac("sha256", …)` and `openssl enc -aes-256-cbc`.
#[test]
fn supports_longer_keys_and_other_hashes() {
    let prf = "<PRF Algorithm=\"http://www.w3.org/2001/04/xmldsig-more#hmac-sha256\"/>";
    let text = password_protected_file()
        .replace("<PRF/>", prf)
        .replace("<KeyLength>16<", "<KeyLength>32<")
        .replace("aes128-cbc", "aes256-cbc")
        .replace(
            "2GTTnLwM3I4e5IO5FkufoOEiOhNj91fhKRQBtBJYluUDsPOLTfUvoU2dStyOwYZx",
            "AAECAwQFBgcICQoLDA0ODyWIC1L11yRdJDKuvsVL1d34WxJTVbSqn+lpK4OZSAoM",
        )
        .replace(
            "oTvo+S22nsmS2Z/RtcoF8Hfh+jzMe0RkiafpoDpnoZTjPYZu6V+A4aEn032yCr4f",
            "EBESExQVFhcYGRobHB0eH99RytHxNNpTWW24syty5l6V0/RSLBmTlvbErvaSl7lV",
        )
        .replace("LP6xMvjtypbfT9PdkJhBZ+D6O4w=", "HAa8vfTNL244oZlBgvZoiLJ/eaQ=");
    let password = KeyProtection::Password(SecretText::from("qwerty"));
    assert!(summarize(&parse(&text, &password, false).unwrap())[0].contains(SEED));
    let unknown = text.replace("hmac-sha256\"/>", "hmac-md5\"/>");
    assert!(first_error(&unknown, &password).contains("'hmac-md5' is not supported"));
}

/// The first example in RFC 6030 also omits the algorithm parameters.
#[test]
fn a_key_without_parameters_defaults_to_six_digit_otps() {
    let parameters =
        "<AlgorithmParameters><ResponseFormat Length=\"8\" Encoding=\"DECIMAL\"/></AlgorithmParameters>";
    let parsed = parse(&PLAIN_FILE.replace(parameters, ""), &KeyProtection::Plain, false).unwrap();
    assert_eq!(summarize(&parsed), [format!("3 hmac 987654321 {SEED} len=6 count=42 desc=imported")]);
}

/// Checks the intermediate keys, which do not appear in the parsed rows.
#[test]
fn derived_and_mac_keys_match_vectors() {
    let hex = |text: &str| HEXLOWER_PERMISSIVE.decode(text.as_bytes()).unwrap();
    let derived = pbkdf2::derive(HashAlgorithm::Sha1, b"qwerty", &hex("123eff3c4a72129c"), 1000, 16);
    assert_eq!(HEXLOWER_PERMISSIVE.encode(&derived), "651e63cd57008476af1ff6422cd02e41");
    for (key, cipher, mac_key) in [
        (
            hex("12345678901234567890123456789012"),
            "ESIzRFVmd4iZABEiM0RVZgKn6WjLaTC1sbeBMSvIhRejN9vJa2BOlSaMrR7I5wSX",
            "1122334455667788990011223344556677889900",
        ),
        (
            derived.to_vec(),
            "2GTTnLwM3I4e5IO5FkufoOEiOhNj91fhKRQBtBJYluUDsPOLTfUvoU2dStyOwYZx",
            "bdaab8d648e850d25a3289364f7d7eaaf53ce581",
        ),
        (
            hex("4a057f6ab6fcb57ab5408e46a9835e68"),
            "OdudVkgsZywiwE1HqPGOJtHmBl+6HzJkylgDrZU9gcflyCddzO+cxEwzYIlOiwrE",
            "845f6a9dc0054eb70ab017294fb43ff07b27a1e2",
        ),
    ] {
        let plain = decrypt(&key, &BASE64.decode(cipher.as_bytes()).unwrap()).unwrap();
        assert_eq!(HEXLOWER_PERMISSIVE.encode(strip_padding(&plain)), mac_key);
    }
}

#[test]
fn parses_ocra_suite() {
    let text = encrypted_file(
        "<ds:KeyName>k</ds:KeyName>",
        "OdudVkgsZywiwE1HqPGOJtHmBl+6HzJkylgDrZU9gcflyCddzO+cxEwzYIlOiwrE",
        "VHdEP8TXnMmE3yiAnB5Fx+SQ85UXCNAxH7IyOixJpUZHMk9GTdFYWNsxZp8jVpfp",
        "uQ1Bef+XVXHQoW4ZzyQ/cv/9zYA=",
    )
    .replace("pskc:totp\"", "pskc:OCRA\"")
    .replace("HMAC-SHA256", "OCRA-1:HOTP-SHA1-6:QN08");
    let key = KeyProtection::Key(SecretText::from("4A057F6AB6FCB57AB5408E46A9835E68"));
    let expected = "11 ocra2 987654321 ec63936268e7e86637e72c81d0a54e3b649754c8 suite=OCRA-1:HOTP-SHA1-6:QN08 \
                    desc=imported";
    assert_eq!(summarize(&parse(&text, &key, false).unwrap()), [expected]);
}

#[test]
fn errors_name_the_unsupported_feature() {
    let changed = |from: &str, to: &str| key_protected_file().replace(from, to);
    for (text, expected) in [
        (changed("#hmac-sha1", "#hmac-md5"), "not HMAC with SHA-1 or SHA-2"),
        (changed("xmlenc#aes128-cbc", "xmlenc#tripledes-cbc"), "not encrypted with AES"),
        (changed("Su+NvtQf", "AAAAAAAA"), "does not fit"),
        (changed("<pskc:ValueMAC>Su+NvtQfmvfJzF6bmQiJqoLRExc=</pskc:ValueMAC>", ""), "does not fit"),
        (changed("pskc:totp", "pskc:securid"), "'securid' is not supported"),
        (changed("Length=\"8\"", "Length=\"x\""), "is not a number"),
        (changed("pskc:MACMethod", "pskc:Other"), "no MACMethod"),
        (changed("pskc:EncryptionKey", "pskc:Other"), "no EncryptionKey"),
        (changed("pskc:KeyPackage", "pskc:Other"), "no KeyPackage"),
        (changed("pskc:KeyContainer", "pskc:Other"), "not KeyContainer"),
    ] {
        let message = first_error(&text, &key());
        assert!(message.contains(expected), "{message}");
    }
    let both = PLAIN_FILE.replace(
        "</PlainValue></Secret>",
        "</PlainValue><EncryptedValue><CipherData><CipherValue>AAAA</CipherValue></CipherData></EncryptedValue>\
         </Secret>",
    );
    assert_eq!(parse(&both, &KeyProtection::Plain, false).unwrap().skipped.len(), 1);
    let broken = PLAIN_FILE.replace("MTIz", "M!Iz");
    assert_eq!(first_error(&broken, &KeyProtection::Plain), "line 6: Data/Secret/PlainValue is not base64");
}

#[test]
fn serials_are_checked_on_request() {
    let with_serial = |serial: &str| PLAIN_FILE.replace("987654321", serial);
    for (serial, rows) in [("FT1a0123abCD", 1), ("FT1a0123abC", 0), ("F-1a0123abCD", 0), ("FT1a0123abCX", 0)]
    {
        let parsed = parse(&with_serial(serial), &KeyProtection::Plain, true).unwrap();
        assert_eq!((parsed.rows.len(), parsed.skipped.len()), (rows, 1 - rows), "{serial}");
    }
}

#[test]
fn parses_feitian_element_names() {
    let text = PLAIN_FILE
        .replace("KeyPackage", "Device")
        .replace("<Key Id=", "<Key KeyId=")
        .replace(
            "Algorithm=\"urn:ietf:params:xml:ns:keyprov:pskc:hotp\"",
            "KeyAlgorithm=\"http://x/pskc#totp\"",
        )
        .replace("KeyContainer", "keyContainer");
    let parsed = parse_feitian(&text).unwrap();
    assert_eq!(summarize(&parsed), [format!("3 totp 987654321 {SEED} len=8 count=42 desc=imported")]);
}
