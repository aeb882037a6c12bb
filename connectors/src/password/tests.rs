//! Tests with hashes that other programs have computed.

use super::*;

const PASSWORD_WITH_UMLAUTS: &str = "Geheim-Wörter-äöü";

#[track_caller]
fn check(stored: &str, submitted: &str, expected: PasswordVerdict) {
    assert_eq!(
        check_hash(HashSource::File, stored, submitted.as_bytes()),
        expected,
        "{stored} {submitted:?}"
    );
}

#[track_caller]
fn assert_matches_only(stored: &str, password: &str) {
    check(stored, password, PasswordVerdict::Match);
    check(stored, &format!("!{password}"), PasswordVerdict::Mismatch);
    let mut corrupt = stored.to_owned();
    let last = corrupt.pop().unwrap();
    corrupt.push(if last == '.' { '0' } else { '.' });
    check(&corrupt, password, PasswordVerdict::Mismatch);
}

/// Vectors from `openssl passwd -1 -salt …` and glibc's `crypt(3)`.
#[test]
fn md5_crypt_accepts_only_the_right_password() {
    assert_matches_only("$1$abcdefgh$G//4keteveJp0qb8z2DxG/", "password");
    assert_matches_only("$1$abcdefgh$M55TzYaaccxVGbptZWaxX/", "");
    assert_matches_only("$1$abcdefgh$w8efuf/ipST06D/6ll0Jc0", PASSWORD_WITH_UMLAUTS);
    assert_matches_only("$1$abcdefgh$84E8/spazQHWrSgDJeC6U/", "aaaaaaaaa");
    assert_matches_only("$1$abcdefgh$Osgr7x9dpgaPTEJNWhxBi1", &"x".repeat(130));
    assert_matches_only("$1$s$86LMLBF75kT8k49Mbjn6l0", "password");
    assert_matches_only("$1$$I2o9Z7NcvQAKp7wyCTlia0", "password");
}

/// Vectors from glibc's `crypt(3)`.
#[test]
fn des_crypt_accepts_only_the_right_password() {
    assert_matches_only("abJnggxhB/yWI", "password");
    assert_matches_only("abmF1QH4PEr.E", "");
    assert_matches_only("ab6aKIykdvtlk", PASSWORD_WITH_UMLAUTS);
    assert_matches_only("./xZjzHv5vzVE", "password");
    assert_matches_only("./Una9Fi.seRo", "");
    assert_matches_only("zZDDIZ0NOlPzw", "password");
    assert_matches_only("QxWDF46PFmEvU", "été");
}

/// Vector from glibc's `crypt(3)`: the scheme uses only the first eight characters.
#[test]
fn des_crypt_ignores_everything_after_eight_characters() {
    check("abBUNZY4cR2mg", "aaaaaaaa", PasswordVerdict::Match);
    check("abBUNZY4cR2mg", "aaaaaaaaa", PasswordVerdict::Match);
    check("abBUNZY4cR2mg", "aaaaaaa", PasswordVerdict::Mismatch);
}

/// Vectors from the passlib documentation (40000 rounds) and from passlib 1.7.4.
#[test]
fn sha1_crypt_accepts_only_the_right_password() {
    assert_matches_only("$sha1$40000$jtNX3nZ2$hBNaIXkt4wBI2o5rsi8KejSjNqIq", "password");
    assert_matches_only("$sha1$1000$saltstring$FistISjrTWcPSLnAug9KFiCXb5Wx", "");
    assert_matches_only("$sha1$1000$saltstring$4zRtpUd0Uum71B3qbS1qjvpbZP7V", PASSWORD_WITH_UMLAUTS);
    assert_matches_only("$sha1$1000$saltstring$99wxIxA3R0QKfJTwT9Qur3tbrnAv", &"x".repeat(130));
    assert_matches_only("$sha1$1$$DHQjV2WRIIwSz6DbaJ3Nk6GLxuQI", "password");
    let longest_salt = format!("$sha1$12${}$OzJT0aQklID50pokMCdhResuxZL3", "a".repeat(64));
    assert_matches_only(&longest_salt, PASSWORD_WITH_UMLAUTS);
}

/// Vectors from `openssl passwd -5 -salt …` and glibc's `crypt(3)`.
#[test]
fn sha256_crypt_accepts_only_the_right_password() {
    assert_matches_only("$5$saltsalt$gOjOtoMpVhru2uyjeJSEc/JaLQWOXMNmlOnj6T4AtC.", "password");
    assert_matches_only("$5$saltsalt$09agN5RZ2meWdEdnEusqsq5G7RwwghB8jCKoWWADxW/", "");
    assert_matches_only("$5$saltsalt$QEfisszIf8OljVuLk/JLizSAgYKKl.AQOBdsbDg6Fk0", &"x".repeat(130));
    assert_matches_only(
        "$5$rounds=1000$saltsalt$SWuINtOVoR351hh31PztrqdhAyf.Zk0yAGBtoTSWpf7",
        PASSWORD_WITH_UMLAUTS,
    );
    assert_matches_only(
        "$5$0123456789abcdef$PX3YLE5zr/sP/9ZVvgTCBM3Fki2Fw9JDaXBHrVMrrj2",
        PASSWORD_WITH_UMLAUTS,
    );
    assert_matches_only("$5$$CLGZSctXDzltsSzuX0KLDSrRFT56bf20ioi5f8Johv8", PASSWORD_WITH_UMLAUTS);
}

/// Vectors from `openssl passwd -6 -salt …` and glibc's `crypt(3)`.
#[test]
fn sha512_crypt_accepts_only_the_right_password() {
    assert_matches_only(
        "$6$saltsalt$qFmFH.bQmmtXzyBY0s9v7Oicd2z4XSIecDzlB5KiA2/jctKu9YterLp8wwnSq.qc.eoxqOmSuNp2xS0ktL3nh/",
        "password",
    );
    assert_matches_only(
        "$6$saltsalt$qkTgsCrWMTAS9gBGcf9W60sFfH.hU0oTCAOJjhbz5tSp/sU3/xXZK4OFwCtq8lIIdpJ6CatVdOTSHKp97TPkt/",
        "",
    );
    assert_matches_only(
        "$6$saltsalt$yn/TfUr7jeCZCBNjprELMkLG6d/sZaOzU2NMDU.Bek1kXTYEO65IxWn3/mQ.z0oiOKMxFvZABOBCGerQ84LFv/",
        &"x".repeat(130),
    );
    assert_matches_only(
        "$6$rounds=1000$s$yex4Y4IL0I0cAIky9gP/Gjkpxi5941Fr6J4ENQTB/yOnygcZRqPDQ0MsPsjBzJgiu2ofwtfevzu2WEpXeKzPq0",
        PASSWORD_WITH_UMLAUTS,
    );
    assert_matches_only(
        "$6$0123456789abcdef$gwrV2pD0Hn17lT.eV3hYWa61zbmNCUDpvpLdcTIzyoL/6ZmAd4XuS1kuXi9Ey1Yv7.bhJfn0PVFhXgFLYflbo.",
        PASSWORD_WITH_UMLAUTS,
    );
}

/// The expected hash was generated with `openssl passwd -6 -salt saltsalt password`.
#[test]
fn hash_matches_openssl() {
    let expected =
        "$6$saltsalt$qFmFH.bQmmtXzyBY0s9v7Oicd2z4XSIecDzlB5KiA2/jctKu9YterLp8wwnSq.qc.eoxqOmSuNp2xS0ktL3nh/";
    assert_eq!(hash_password("password", "saltsalt").as_deref(), Ok(expected));
    assert!(hash_password("pass\0word", "saltsalt").is_err() && hash_password("x", "a$b").is_err());
}

#[test]
fn unusable_hashes_report_the_reason() {
    use UnusableHash::{Malformed, Shadowed, UnsupportedScheme};
    let checksum = "I2o9Z7NcvQAKp7wyCTlia0";
    for (stored, reason) in [
        ("x", Shadowed),
        ("*", Shadowed),
        ("!", UnsupportedScheme),
        ("*LK*", UnsupportedScheme),
        ("$P$6abcdefghBdnOAcTo80p/1Y9Dg8kIb.", UnsupportedScheme),
        ("{SSHA}abcdef", UnsupportedScheme),
        ("abJnggxhB/yW", UnsupportedScheme),
        ("abJnggxhB/yWI!", UnsupportedScheme),
        ("abJnggxhB/yW!", UnsupportedScheme),
        ("$1$", Malformed),
        ("$1$abcdefgh", Malformed),
        (&format!("$1$abcdefghi${checksum}"), Malformed),
        (&format!("$1$abc efg${checksum}"), Malformed),
        (&format!("$1$abcdefgh${checksum}0"), Malformed),
        ("$sha1$x", Malformed),
        ("$sha1$0$salt$hBNaIXkt4wBI2o5rsi8KejSjNqIq", Malformed),
        ("$sha1$+1$salt$hBNaIXkt4wBI2o5rsi8KejSjNqIq", Malformed),
        ("$5$rounds=999$s$nEGbtphtlxsTfsWNST5XxNk7CJhitu6Lbujs0YxwBn4", Malformed),
        ("$5$rounds=01000$s$nEGbtphtlxsTfsWNST5XxNk7CJhitu6Lbujs0YxwBn4", Malformed),
        ("$5$rounds=1000", Malformed),
        ("$6$", Malformed),
        ("$6$saltsalt$tooshort", Malformed),
    ] {
        check(stored, "password", PasswordVerdict::Unusable(reason));
    }
}

/// The last case is a valid glibc hash, so it can only be rejected for having too many rounds.
#[test]
fn excessive_rounds_are_rejected_without_hashing() {
    for stored in [
        "$sha1$4294967295$jtNX3nZ2$hBNaIXkt4wBI2o5rsi8KejSjNqIq",
        "$sha1$99999999999999999999$jtNX3nZ2$hBNaIXkt4wBI2o5rsi8KejSjNqIq",
        "$5$rounds=999999999$s$nEGbtphtlxsTfsWNST5XxNk7CJhitu6Lbujs0YxwBn4",
        "$6$rounds=1000001$abcdefgh$kO5QXlCzir.j5T6RBIJC.2csKa1z.yisyfDhYivi6J7beOUP0NpqUkIgHqwvJyjRJIjfeyzqhH7IzIRSUa7Yl/",
    ] {
        check(stored, PASSWORD_WITH_UMLAUTS, PasswordVerdict::Unusable(UnusableHash::TooManyRounds));
    }
}

/// Test vectors from passlib 1.7.4 and bcrypt 4.0. The first MySQL vector also appears in the MySQL manual. The
/// WordPress vectors are from `openssl dgst -sha384 -hmac wp-sha384 -binary | base64 -w0` and glibc's `crypt(3)`.
#[test]
fn database_hashes_accept_only_the_right_password() {
    for (password, stored) in [
        ("password", "{SHA}W6ph5Mm5Pz8GgiULbPgzG37mj9g="),
        ("password", "{SSHA}Ixeqctr6CgfwWvR7qi44j5Xc9vMxMjM0NTY3OA=="),
        ("password", "{MD5}X03MO1qnZdYdgyfeuILPmQ=="),
        ("password", "{SMD5}vch7nIlNpRaAWeAOv/uQdzEyMzQ="),
        ("password", "{CRYPT}abJnggxhB/yWI"),
        ("password", "{crypt}abJnggxhB/yWI"),
        ("password", "{ssha}Ixeqctr6CgfwWvR7qi44j5Xc9vMxMjM0NTY3OA=="),
        ("password", "{PKCS5S2}DQIXJU038u4P7FdsuFTY/+35bm41kfjZa57UrdxHp2Mu3qF2uy+ooD+jF5t1tb8J"),
        (
            PASSWORD_WITH_UMLAUTS,
            "{CRYPT}$6$rounds=1000$saltsalt$h76pzOPnGjc2id7rQ4EJ2ngHas2BkiJj4nEk87erZuOXqXoCrGHDwmAp7IaVH2gG19GoTRhEoxmZwi8TowhdH.",
        ),
        ("password", "$P$6abcdefghBdnOAcTo80p/1Y9Dg8kIb."),
        (PASSWORD_WITH_UMLAUTS, "$H$6abcdefghd7pwK.bRsE41kYmfhyNi1."),
        (PASSWORD_WITH_UMLAUTS, "$2b$04$abcdefghijklmnopqrstuuxxIcEPTPK76C9M86Ix8vlVerajunuJK"),
        ("password", "$2y$04$abcdefghijklmnopqrstuughE8Ev8uGFaUgY2cNEySvxngrb/Jzdm"),
        ("password", "$bcrypt-sha256$v=2,t=2b,r=4$abcdefghijklmnopqrstuu$6eeTxYH54oiZ0Z7.zjNaUH4ORExX7RG"),
        (PASSWORD_WITH_UMLAUTS, "$bcrypt-sha256$2b,4$abcdefghijklmnopqrstuu$t3CeVtb4DsPbT6khErCNT2ivi4ujNNC"),
        ("password", "$wp$2y$04$abcdefghijklmnopqrstuuvVcN26Qszf/bgHTEy5wqn1LFLMIFXUq"),
        (PASSWORD_WITH_UMLAUTS, "$wp$2y$04$abcdefghijklmnopqrstuuH8GIkaUKETI.K/hGlg0HKJtQPf4khP6"),
        ("\t password\n", "$wp$2y$04$abcdefghijklmnopqrstuuvVcN26Qszf/bgHTEy5wqn1LFLMIFXUq"),
        ("password", "5d2e19393cc5ef67"),
        ("a b\tc", "7cd2b5942be28759"),
        ("password", "*2470C0C06DEE42FD1618BB99005ADCA2EC9D1E19"),
        (PASSWORD_WITH_UMLAUTS, "*b0fe515cfdb2968fc9599c7f5eb69d6935ba6816"),
        ("password", "_J9.../0zaaJ21YkuNnM"),
        (PASSWORD_WITH_UMLAUTS, "_J9.../0zXJgvg0Li9gs"),
        ("xxxxxxxxxxxxxxxxxxxxxxxxxxxxxx", "_3...abcdh0aDLqwg2kg"),
        ("password", "$1$abcdefgh$G//4keteveJp0qb8z2DxG/"),
    ] {
        let verdict = |password: &str| check_hash(HashSource::Database, stored, password.as_bytes());
        assert_eq!(verdict(password), PasswordVerdict::Match, "{stored}");
        for wrong in [format!("x{password}").as_str(), "", stored] {
            assert_eq!(verdict(wrong), PasswordVerdict::Mismatch, "{stored} {wrong}");
        }
    }
}

/// Unsupported schemes and corrupt hashes never match.
#[test]
fn unusable_database_hashes_report_the_reason() {
    use UnusableHash::{Malformed, TooManyRounds, UnsupportedScheme};
    for (stored, reason) in [
        ("password", UnsupportedScheme),
        ("{PKCS5S2}abc", Malformed),
        ("{PKCS5S2}DQIXJU038u4P7FdsuFTY/+35bm41kfjZ", Malformed),
        ("{FSHP1|8|4096}abc", UnsupportedScheme),
        ("{CLEARTEXT}password", UnsupportedScheme),
        ("$argon2id$v=19$m=8,t=1,p=1$YWJjZGVmZ2g$AAAA", Malformed),
        ("S:74345525559B13C0FAE66956699C66E7F3A35F3EF34761F6E885C504D782", UnsupportedScheme),
        ("0x01004086CEB6", UnsupportedScheme),
        ("{SSHA}W6ph5Mm5Pz8GgiULbPgzG37mj9g=", Malformed),
        ("{SHA}", Malformed),
        ("{SHA}!!", Malformed),
        ("$2b$31$abcdefghijklmnopqrstuuxxIcEPTPK76C9M86Ix8vlVerajunuJK", TooManyRounds),
        ("$2b$04$short", Malformed),
        ("$2b$", Malformed),
        ("$bcrypt-sha256$", Malformed),
        ("$wp$2y$04$short", Malformed),
        ("$wp$P$6abcdefghBdnOAcTo80p/1Y9Dg8kIb.", UnsupportedScheme),
        ("$bcrypt-sha256$v=2,t=9z,r=4$a$b", Malformed),
        ("$P$", Malformed),
        ("$S$z3sgd0QFWPrxFcatYFyibAPMzoFdlBlLIDCxtPSmSUxjCSfhHfid", TooManyRounds),
        ("$argon2id$v=19$m=4194304,t=1,p=1$YWJjZGVmZ2g$AAAAAAAAAAAAAAAAAAAAAA", TooManyRounds),
        ("3|$argon2id$v=19$m=65536,t=9999,p=1$YWJjZGVmZ2g$AAAAAAAAAAAAAAAAAAAAAA", TooManyRounds),
        ("$pbkdf2-sha256$999999999$YWJjZGVmZ2g$SjxNHkTLPuMniXr65oBEULftYixbzmpusi7vJkLXH80", TooManyRounds),
        ("{CRYPT}{CRYPT}abJnggxhB/yWI", UnsupportedScheme),
        ("$P$4abcdefghBdnOAcTo80p/1Y9Dg8kIb.", Malformed),
        ("$P$zabcdefghBdnOAcTo80p/1Y9Dg8kIb.", TooManyRounds),
        ("_zzzz/0zaaJ21YkuNnM0", TooManyRounds),
        ("_..../0zaaJ21YkuNnM0", Malformed),
    ] {
        let verdict = check_hash(HashSource::Database, stored, b"password");
        assert_eq!(verdict, PasswordVerdict::Unusable(reason), "{stored}");
        let problem = find_problem(HashSource::Database, stored);
        assert_eq!(problem.map(|problem| problem.reason), Some(reason), "{stored}");
    }
    assert_eq!(check_hash(HashSource::Database, "", b""), PasswordVerdict::Mismatch);
}

#[test]
fn an_empty_hash_matches_nothing() {
    check("", "", PasswordVerdict::Mismatch);
    check("", "password", PasswordVerdict::Mismatch);
}

#[test]
fn overlong_or_nul_passwords_do_not_match() {
    check("abJnggxhB/yWI", "password\0", PasswordVerdict::Mismatch);
    check("abBUNZY4cR2mg", &"a".repeat(PASSWORD_BYTES_MAX), PasswordVerdict::Match);
    check("abBUNZY4cR2mg", &"a".repeat(PASSWORD_BYTES_MAX + 1), PasswordVerdict::Mismatch);
}

const ARGON2: &str =
    "$argon2id$v=19$m=64,t=2,p=4$0FqLUQrhnFNqzRnj3Dvn3A$W4+MpXzNcs4zwCheLmfdFAhFmWa7VWO1gITBPseJMTw";

/// Vectors from passlib 1.7.4 with eduMFA's handlers, and for `{SHA256}` and `{SHA512}` from `openssl dgst`.
#[test]
fn hashes_of_privacyidea_and_web_applications_are_verified() {
    for stored in [
        "$S$53sgd0QFWPrxFcatYFyibAPMzoFdlBlLIDCxtPSmSUxjCSfhHfid",
        "{SSHA256}aHYvf+vt6JwdBHmVKAQHw2PoLUXlN+Bp7COrpEdSdFyrVWqN0Zrz3jvnfK+V0rqXMmZsrdW6V+o9x7g3JkSotQ==",
        "{ssha512}iJmWCyS2i3/LuBUGLWlaS6jl8b49k0NgqIjtOAotZ7fSUhmRSR8fQEo6YhYI7521ikwipVDlnXTdxcO0tXk+xJ0zBsD4P0fI",
        "{SHA256}U1s6yB2JMXobsV7uE+nUhZFoPTO/ar1DDtci3jxa2TM=",
        "{SHA512}PNFduaXTeiasIs0sBgOQHIZk7/BGm8KxkRLoo993qBLaHFKfM9ZEv7/lhFzy7QgzwvVlyu4l4zA5B5IlK9a3Gw==",
        "535b3ac81d89317a1bb15eee13e9d48591683d33bf6abd430ed722de3c5ad933",
        "535B3AC81D89317A1BB15EEE13E9D48591683D33BF6ABD430ED722DE3C5AD933",
        ARGON2,
        &format!("3|{ARGON2}"),
        &format!("{{ARGON2}}{ARGON2}"),
        "2|$argon2i$v=19$m=64,t=2,p=4$pnTO2fufE4Lw/h8DYIxRag$EfICz0Fo9TsYwgrYYOqGz20MEHAEWmv2Wv8UURFLVBc",
        "$pbkdf2-sha256$10$oRQiZKw1ppRSCuHcm/PeWw$SjxNHkTLPuMniXr65oBEULftYixbzmpusi7vJkLXH80",
        "1|$2$04$fGksZmYo5ajBUvE4f/xZKeHT9f/bCQddacSN83yKA83iO2SOxZxYO",
        // The same salt, with a padding bit set.
        "$2$04$fGksZmYo5ajBUvE4f/xZKfHT9f/bCQddacSN83yKA83iO2SOxZxYO",
    ] {
        let verdict = |password: &str| check_hash(HashSource::Database, stored, password.as_bytes());
        assert_eq!(verdict("Pass-wört1"), PasswordVerdict::Match, "{stored}");
        for wrong in ["Pass-wört2", "Pass-wört1\0", "", stored] {
            assert_eq!(verdict(wrong), PasswordVerdict::Mismatch, "{stored} {wrong}");
        }
        assert!(is_hash(stored), "{stored}");
        assert_eq!(find_problem(HashSource::Database, stored), None, "{stored}");
    }
}

#[test]
fn password_files_may_use_bcrypt() {
    let stored = "$2y$04$abcdefghijklmnopqrstuughE8Ev8uGFaUgY2cNEySvxngrb/Jzdm";
    check(stored, "password", PasswordVerdict::Match);
    check(stored, "Password", PasswordVerdict::Mismatch);
}

#[test]
fn problems_name_the_scheme_but_never_quote_the_value() {
    let name = |stored| find_problem(HashSource::Database, stored).map(|problem| problem.scheme);
    assert_eq!(name("{CRYPT}$y$j9T$salt$checksum"), Some("yescrypt"));
    assert_eq!(name("5f4dcc3b5aa765d61d8327deb882cf99"), Some("hex MD5"));
    assert_eq!(name("$2b$31$short"), Some("bcrypt"));
    for plaintext in ["{secret}word", "$secret$word", "ßecret"] {
        assert_eq!(name(plaintext), Some("unknown format"));
    }
    for no_password in ["", "x", "*", "!", "!$y$j9T$salt$checksum"] {
        assert_eq!(name(no_password), None);
    }
}

#[test]
fn a_bcrypt_checksum_with_its_unused_bits_set_is_reported() {
    let hash = "$2b$04$abcdefghijklmnopqrstuuxxIcEPTPK76C9M86Ix8vlVerajunuJL";
    assert!(bcrypt::verify("password", hash).is_err());
    assert_eq!(find_problem(HashSource::File, hash).unwrap().reason, UnusableHash::Malformed);
}
