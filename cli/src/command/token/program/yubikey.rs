//! YubiKey programming with Yubico's `ykman`.

use clap::ValueEnum;
use tessera_client::{InitRequest, TokenSelector, UserRef};

use super::{hex, prompt_for_next_device, random, run, to_alphabet};
use crate::command::prelude::*;

pub(in crate::command::token) const EXAMPLES: &str = "Examples:
  tessera token program-yubikeys --slot 2
  tessera token program-yubikeys --mode aes --realm demo
  tessera token program-yubikeys --mode oath --print 12345678 > program.sh

The selected slot is overwritten. If programming fails, the token stays disabled and you can program the \
key again.";

/// The modhex alphabet, which YubiKey devices use so that their output does not depend on the keyboard layout.
const MODHEX: &str = "cbdefghijklnrtuv";
/// Maximum length of the public ID, in modhex characters.
const PREFIX_MAX: usize = 32;

/// The kind of credential to program into a slot.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum Mode {
    /// Event-based OTPs (HOTP), or time-based with --challenge-response
    Oath,
    /// Yubico OTP
    Aes,
    /// Static password
    Static,
}

#[derive(Args, Debug)]
pub(crate) struct ProgramYubikeys {
    /// Credential type to program
    ///
    /// The token's serial is `UBOM<key>_<slot>` for `oath`. It starts with UBAM for `aes` (a yubikey token) and with
    /// UBSM for `static` (a pw token).
    #[arg(long, default_value = "oath")]
    mode: Mode,
    /// Slot to program: 1 (short touch) or 2 (long touch)
    #[arg(long, default_value_t = 1, value_parser = clap::value_parser!(u8).range(1..=2))]
    slot: u8,
    /// OTP length in OATH mode: 6 or 8
    #[arg(long, value_name = "NUMBER", default_value_t = 6, value_parser = clap::value_parser!(u8).range(6..=8))]
    digits: u8,
    /// In OATH mode, generate time-based OTPs through a companion app that sends challenges to the YubiKey
    #[arg(long)]
    challenge_response: bool,
    /// aes: public ID that prefixes every OTP, in modhex [default: the key's serial number]
    #[arg(long, value_name = "MODHEX")]
    prefix: Option<String>,
    /// Realm to enroll the tokens in
    #[arg(long, value_name = "REALM")]
    realm: Option<String>,
    /// Path of Yubico's ykman tool
    #[arg(long, value_name = "PROGRAM", default_value = "ykman")]
    program: PathBuf,
    /// Print the commands that program these keys, including secrets, instead of running them
    #[arg(long, num_args = 1.., value_name = "KEY SERIAL")]
    print: Vec<u32>,
}

/// The enrollment request for a key, and the `ykman` invocation that programs it.
struct Plan {
    token: InitRequest,
    /// The `ykman otp` arguments shown by `--print`. They include the secret.
    printed_args: Vec<String>,
    /// The arguments without the secret.
    arguments: Vec<String>,
    /// The input for `ykman`; `None` if it generates the secret itself and prints it.
    input: Option<Secret>,
}

impl ProgramYubikeys {
    pub(in crate::command::token) async fn run(self, client: &Client, format: Format) -> anyhow::Result<()> {
        self.check()?;
        for key in &self.print {
            let plan = self.plan(*key)?;
            client.init_token(&plan.token).await?;
            // Nothing here needs quoting.
            let program = self.program.display();
            output::line(&format!("{program} --device {key} otp {}", plan.printed_args.join(" ")));
        }
        if !self.print.is_empty() {
            return Ok(());
        }
        while prompt_for_next_device("YubiKey")? {
            match self.program_one(client).await {
                Ok(serial) => output::result(format, &serial, &json!({ "serial": serial }))?,
                // Report the error and continue with the next YubiKey.
                Err(problem) => output::error(&format!("{problem:#}")),
            }
        }
        Ok(())
    }

    fn check(&self) -> anyhow::Result<()> {
        let usage_error = |text: &str| Err(usage(text));
        if self.digits == 7 {
            return usage_error("--digits must be 6 or 8");
        }
        if self.challenge_response && self.mode != Mode::Oath {
            return usage_error("--challenge-response requires --mode oath");
        }
        match &self.prefix {
            Some(_) if self.mode != Mode::Aes => usage_error("--prefix requires --mode aes"),
            Some(prefix) if !is_valid_prefix(prefix) => usage_error(
                "--prefix must be an even number of modhex characters (cbdefghijklnrtuv), at most 32",
            ),
            Some(_) | None => Ok(()),
        }
    }

    /// Enrolls the token in a disabled state before programming the key, so that no slot is overwritten if enrollment
    /// fails. Enables the token once the key is programmed.
    async fn program_one(&self, client: &Client) -> anyhow::Result<String> {
        let found = run(&self.program, &["list".to_owned(), "--serials".to_owned()], "")?;
        let serials: Vec<u32> = found.split_whitespace().filter_map(|serial| serial.parse().ok()).collect();
        let key = match *serials.as_slice() {
            [key] => key,
            [] => anyhow::bail!("no YubiKey with a serial number is connected"),
            [..] => anyhow::bail!("{} YubiKeys are connected; unplug all but one", serials.len()),
        };
        let Plan { mut token, arguments, input, .. } = self.plan(key)?;
        token.extra.push(("enable".to_owned(), "false".to_owned()));
        let serial = client.init_token(&token).await?.serial;
        let device = to_strings(&["--device", &key.to_string(), "otp"]);
        let stdin = input.as_ref().map_or("", Secret::expose);
        let stdout = run(&self.program, &[device, arguments].concat(), stdin)?;
        if input.is_none() {
            token.otpkey = Some(parse_key(&stdout)?);
            client.init_token(&token).await?;
        }
        client.enable_tokens(&TokenSelector::serial(&serial)).await?;
        Ok(serial)
    }

    fn plan(&self, key: u32) -> anyhow::Result<Plan> {
        let mut plan = match self.mode {
            Mode::Oath => self.plan_oath(key)?,
            Mode::Aes => self.plan_aes(key)?,
            Mode::Static => self.plan_static(key)?,
        };
        let realm = self.realm.as_ref();
        plan.token.user = realm.map(|realm| UserRef { realm: Some(realm.clone()), ..UserRef::new("") });
        Ok(plan)
    }

    fn plan_oath(&self, key: u32) -> anyhow::Result<Plan> {
        let (slot, digits) = (self.slot.to_string(), self.digits.to_string());
        let seed = random::<20>()?;
        let secret = data_encoding::BASE32.encode(&*seed);
        let mut token = InitRequest {
            otplen: Some(self.digits.into()),
            otpkey: Some(Secret::new(hex(&*seed))),
            ..request("hmac", "UBOM", key, self.slot)
        };
        let (printed, arguments) = if self.challenge_response {
            token.token_type = "TOTP".to_owned();
            token.extra.push(("timeStep".to_owned(), "30".to_owned()));
            // Without `--force`, `ykman` reads the secret from standard input.
            let printed = to_strings(&["chalresp", "--totp", "--force", &slot, &secret]);
            (printed, to_strings(&["chalresp", "--totp", &slot]))
        } else {
            let arguments = to_strings(&["hotp", "--digits", &digits, "--force", &slot]);
            ([&arguments[..], &to_strings(&[&secret])[..]].concat(), arguments)
        };
        Ok(Plan { token, printed_args: printed, arguments, input: Some(ykman_input(&secret)) })
    }

    /// Builds the plan for programming a Yubico OTP slot. `ykman` generates the AES key, which is the only way to keep
    /// it off the command line.
    fn plan_aes(&self, key: u32) -> anyhow::Result<Plan> {
        let slot = self.slot.to_string();
        let (seed, private) = (hex(&*random::<16>()?), hex(&*random::<6>()?));
        let prefix = self.prefix.clone().unwrap_or_else(|| serial_to_prefix(key));
        let base_args = to_strings(&["yubiotp", "--public-id", &prefix]);
        let generated = to_strings(&["--generate-private-id", "--generate-key", "--force", &slot]);
        let secret_args = to_strings(&["--private-id", &private, "--key", &seed, "--force", &slot]);
        let token = InitRequest {
            otpkey: Some(Secret::new(seed)),
            extra: vec![("public_uid".to_owned(), prefix)],
            ..request("yubikey", "UBAM", key, self.slot)
        };
        let (printed, arguments) =
            ([base_args.clone(), secret_args].concat(), [base_args, generated].concat());
        Ok(Plan { token, printed_args: printed, arguments, input: None })
    }

    fn plan_static(&self, key: u32) -> anyhow::Result<Plan> {
        let password = to_alphabet(&*random::<32>()?, MODHEX);
        let arguments = to_strings(&["static", "--force", &self.slot.to_string()]);
        let printed = [&arguments[..], &to_strings(&[&password])[..]].concat();
        let input = Some(ykman_input(&password));
        let otpkey = Some(Secret::new(password));
        let token = InitRequest { otpkey, ..request("pw", "UBSM", key, self.slot) };
        Ok(Plan { token, printed_args: printed, arguments, input })
    }
}

fn to_strings(args: &[&str]) -> Vec<String> {
    args.iter().map(|word| (*word).to_owned()).collect()
}

/// Returns the input for `ykman`: the secret, then a confirmation to overwrite the slot.
fn ykman_input(secret: &str) -> Secret {
    Secret::new(format!("{secret}\ny\n"))
}

/// Extracts the AES key from the output of `ykman`: the only word of 32 hexadecimal digits.
fn parse_key(stdout: &str) -> anyhow::Result<Secret> {
    let is_key = |word: &&str| word.len() == 32 && word.bytes().all(|byte| byte.is_ascii_hexdigit());
    let key = stdout.split_whitespace().find(is_key);
    key.map(Secret::from).ok_or_else(|| anyhow::anyhow!("ykman did not print the key it generated"))
}

fn request(token_type: &str, prefix: &str, key: u32, slot: u8) -> InitRequest {
    InitRequest {
        token_type: token_type.to_owned(),
        serial: Some(format!("{prefix}{key}_{slot}")),
        description: Some(format!("Yubikey {key}, slot {slot}")),
        ..InitRequest::default()
    }
}

/// Encodes the serial number's ASCII digits as modhex. `/validate/check_yubikey` finds the token by this prefix.
fn serial_to_prefix(key: u32) -> String {
    let nibbles: Vec<u8> = key.to_string().bytes().flat_map(|byte| [byte >> 4, byte & 15]).collect();
    to_alphabet(&nibbles, MODHEX)
}

fn is_valid_prefix(text: &str) -> bool {
    text.len().is_multiple_of(2) && text.len() <= PREFIX_MAX && text.chars().all(|c| MODHEX.contains(c))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_prefix_encodes_the_serial_number() {
        assert_eq!(serial_to_prefix(1_382_015), "ebeeejedecebeg");
        assert!(
            is_valid_prefix("ecebeeejedecebeg")
                && !is_valid_prefix("ecebeeejedecebe")
                && !is_valid_prefix("abcd")
        );
    }

    /// The output format of ykman 4 and 5.
    #[test]
    fn parses_the_key_from_ykman_output() {
        let printed = "Using a randomly generated private ID: 7b6c0b7b6c4a\n\
            Using a randomly generated secret key: 095a983a431805c663f6d9aaab144b5c\n";
        assert_eq!(parse_key(printed).unwrap().expose(), "095a983a431805c663f6d9aaab144b5c");
        assert!(parse_key("Using a randomly generated private ID: 7b6c0b7b6c4a").is_err());
    }
}
