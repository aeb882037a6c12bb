//! Cross-checks OTPs against `oathtool` from OATH Toolkit.

use std::process::Command;

use tessera_core::algo::HashAlgorithm;
use tessera_core::algo::hotp::Hotp;
use tessera_core::secret::random::Random;

const SEED_COUNT: usize = 1000;
/// The number of additional time steps for which `oathtool` prints an OTP.
const EXTRA_STEPS: u64 = 9;

/// Checks ten time steps for each of 1,000 random seeds, covering every combination of hash, digits and step length.
#[test]
#[ignore = "servers: needs oathtool"]
fn values_agree_with_oathtool() {
    let mut random = Random::new(&[42; 32]);
    for number in 0..SEED_COUNT {
        let (hash, mode) = [
            (HashAlgorithm::Sha1, "sha1"),
            (HashAlgorithm::Sha256, "sha256"),
            (HashAlgorithm::Sha512, "sha512"),
        ][number % 3];
        let digits = [6, 8][number / 3 % 2];
        let step = [30, 60][number / 6 % 2];
        let mut seed = vec![0; 1 + usize::try_from(random.next_below(100)).unwrap()];
        random.fill(&mut seed);
        // Limit times to the year 2106, because some `oathtool` builds reject later dates.
        let time = u64::from(u32::from_be_bytes(random.bytes()));
        let expected = oathtool(mode, digits, step, time, &seed);
        let hotp = Hotp::new(&seed, hash, digits).unwrap();
        let first = time / step;
        let actual: Vec<String> =
            (first..=first + EXTRA_STEPS).map(|counter| hotp.code(counter).as_str().to_owned()).collect();
        assert_eq!(actual, expected, "{mode} {digits} digits {step} s at {time}, seed {seed:02x?}");
    }
}

fn oathtool(mode: &str, digits: u32, step: u64, time: u64, seed: &[u8]) -> Vec<String> {
    let hex: String = seed.iter().map(|byte| format!("{byte:02x}")).collect();
    let output = Command::new("oathtool")
        .arg(format!("--totp={mode}"))
        .args(["-d", &digits.to_string(), "-s", &step.to_string(), "-w", &EXTRA_STEPS.to_string()])
        .args(["-N", &format!("@{time}"), &hex])
        .output()
        .unwrap_or_else(|error| panic!("this test needs oathtool; `./test servers` installs it: {error}"));
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).unwrap().lines().map(str::to_owned).collect()
}
