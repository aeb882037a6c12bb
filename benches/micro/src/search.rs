//! Compares the search of a counter window with the `hmac` crate, the bare compression function and OpenSSL.

use std::hint::black_box;
use std::io::ErrorKind;
use std::process::Command;

use tessera_core::algo::HashAlgorithm;
use tessera_core::algo::hotp::Hotp;

use crate::reference::{HASHES, Hash};
use crate::timing::{is_full_run, measure, print_header, print_row};

/// One OTP, and the default windows of HOTP, TOTP and an HOTP resync.
const WINDOWS: [u32; 4] = [1, 10, 20, 1000];
/// The key of RFC 6238 appendix B, and the last six digits of each hash's OTP for counter 1.
const RFC_KEY: &[u8] = b"1234567890123456789012345678901234567890123456789012345678901234";
const RFC_OTPS: [&str; 3] = ["287082", "119246", "693936"];

pub(crate) fn run() {
    let version = openssl(&["version"]);
    println!("{}\n", version.as_deref().map_or("Install `openssl` to compare with it as well.", str::trim));
    let mut columns = vec!["Hash", "Counters", "Tessera", "`hmac` crate", "Compressions only"];
    columns.extend(version.map(|_| "OpenSSL"));
    print_header(&columns);
    for (hash, rfc_otp) in HASHES.into_iter().zip(RFC_OTPS) {
        let key = &RFC_KEY[..hash.key_len];
        assert_eq!(hash.otp(key, 1), rfc_otp);
        let openssl_time = openssl_microseconds(hash);
        for window in WINDOWS {
            let mut times = measure_miss(hash, key, window.into()).to_vec();
            times.extend(openssl_time.map(|time| time * f64::from(window)));
            print_row(&format!("{} | {window}", hash.label), &times);
        }
    }
}

fn measure_miss(hash: Hash, key: &[u8], window: u64) -> [f64; 3] {
    let tessera =
        |otp: &str| Hotp::new(black_box(key), hash.algorithm, 6).unwrap().find(black_box(otp), 0..window);
    let hmac_crate = |otp: &str| hash.find(black_box(key), black_box(otp), 0..window);
    let [last, beyond] = [window - 1, window].map(|counter| hash.otp(key, counter));
    assert_eq!([tessera(&last), hmac_crate(&last)], [Some(window - 1); 2]);
    let tessera_miss = || assert_eq!(tessera(&beyond), None);
    let crate_miss = || assert_eq!(hmac_crate(&beyond), None);
    let compressions = || run_compressions(hash.algorithm, window);
    let functions: [&dyn Fn(); 3] = [&tessera_miss, &crate_miss, &compressions];
    measure(functions)
}

/// Runs only the compressions that a search needs: two for the key and two per counter.
fn run_compressions(hash: HashAlgorithm, window: u64) {
    for _ in 0..2 + 2 * window {
        match hash {
            HashAlgorithm::Sha1 => sha1::block_api::compress(black_box(&mut [1; 5]), black_box(&[[2; 64]])),
            HashAlgorithm::Sha256 => {
                sha2::block_api::compress256(black_box(&mut [1; 8]), black_box(&[[2; 64]]));
            }
            HashAlgorithm::Sha512 => {
                sha2::block_api::compress512(black_box(&mut [1; 8]), black_box(&[[2; 128]]));
            }
        }
    }
}

/// Returns the time that OpenSSL needs for an HMAC of eight bytes, excluding key setup.
fn openssl_microseconds(hash: Hash) -> Option<f64> {
    let output = openssl(&["speed", "-mr", "-seconds", "1", "-bytes", "8", "-hmac", hash.name])?;
    let (_, rest) = output.rsplit_once(&format!(":hmac({}):", hash.name)).unwrap();
    let bytes_per_second: f64 = rest.trim().parse().unwrap();
    Some(8e6 / bytes_per_second)
}

/// Returns the program's output, or `None` if it is not installed. A test run requires it.
fn openssl(arguments: &[&str]) -> Option<String> {
    match Command::new("openssl").args(arguments).output() {
        Ok(output) if output.status.success() => Some(String::from_utf8(output.stdout).unwrap()),
        Err(error) if error.kind() == ErrorKind::NotFound && is_full_run() => None,
        failure => {
            panic!("failed to run `openssl {}`, which needs OpenSSL 3: {failure:?}", arguments.join(" "))
        }
    }
}
