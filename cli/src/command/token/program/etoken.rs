//! eToken NG-OTP devices: smart cards that show OTPs. Only their vendor's library can write to them.

use tessera_client::{InitRequest, UserRef};

use super::{hex, prompt_for_next_device, random, run, to_alphabet};
use crate::command::prelude::*;

pub(in crate::command::token) const EXAMPLES: &str = "Example:
  tessera token program-etokens --program ./init-etoken --label 'ACME VPN'

These devices can be programmed only with their vendor's library. PROGRAM is your own program or script \
that uses that library. It receives these lines on standard input:
  key=<40 hexadecimal digits>    OTP seed
  userpin=<8 digits>             user PIN of the card
  sopin=<12 digits>              security officer PIN
  label=<text>
It must initialise the connected device, print `serial=<serial number>` and exit with code 0.";

const DIGITS: &str = "0123456789";

#[derive(Args, Debug)]
pub(crate) struct ProgramETokens {
    /// Program that initialises a device using the vendor's library
    #[arg(long, value_name = "PROGRAM")]
    program: Option<PathBuf>,
    /// Card label
    #[arg(long, value_name = "TEXT", default_value = "Tessera")]
    label: String,
    /// Token description
    #[arg(long, value_name = "TEXT")]
    description: Option<String>,
    /// Realm to enroll the tokens in
    #[arg(long, value_name = "REALM")]
    realm: Option<String>,
}

impl ProgramETokens {
    pub(in crate::command::token) async fn run(self, client: &Client, format: Format) -> anyhow::Result<()> {
        let Some(program) = &self.program else {
            let text = "eToken NG-OTP devices require their vendor's library; pass --program (see --help)";
            return Err(usage(text));
        };
        if self.label.contains(['\n', '\r']) {
            return Err(usage("--label must not contain line breaks"));
        }
        while prompt_for_next_device("eToken")? {
            let seed = hex(&*random::<20>()?);
            let (user_pin, officer_pin) = (digits::<8>()?, digits::<12>()?);
            let input =
                format!("key={seed}\nuserpin={user_pin}\nsopin={officer_pin}\nlabel={}\n", self.label);
            let outcome = match run(program, &[], &input) {
                Ok(stdout) => self.enroll(client, &stdout, (seed, &user_pin, &officer_pin)).await,
                Err(problem) => Err(problem),
            };
            match outcome {
                Ok(serial) => {
                    let text = format!("{serial}  user PIN {user_pin}  security officer's PIN {officer_pin}");
                    let value = json!({ "serial": serial, "user_pin": user_pin, "so_pin": officer_pin });
                    output::result(format, &text, &value)?;
                }
                // Continue with the next device.
                Err(problem) => output::error(&format!("{problem:#}")),
            }
        }
        Ok(())
    }

    async fn enroll(
        &self,
        client: &Client,
        stdout: &str,
        (seed, user_pin, officer_pin): (String, &str, &str),
    ) -> anyhow::Result<String> {
        let serial = stdout.lines().find_map(|line| line.trim().strip_prefix("serial="));
        let serial = serial.map(str::trim).filter(|serial| !serial.is_empty());
        let serial = serial.ok_or_else(|| anyhow::anyhow!("the program did not print `serial=…`"))?;
        let extra = [("userpin", user_pin), ("sopin", officer_pin)];
        let request = InitRequest {
            token_type: "hmac".to_owned(),
            serial: Some(serial.to_owned()),
            otpkey: Some(Secret::new(seed)),
            description: self.description.clone(),
            user: self.realm.as_ref().map(|realm| UserRef { realm: Some(realm.clone()), ..UserRef::new("") }),
            extra: extra.map(|(name, pin)| (name.to_owned(), pin.to_owned())).to_vec(),
            ..InitRequest::default()
        };
        Ok(client.init_token(&request).await?.serial)
    }
}

/// Generates uniformly distributed random digits.
fn digits<const N: usize>() -> anyhow::Result<String> {
    let mut unbiased = Vec::with_capacity(N);
    while unbiased.len() < N {
        let bytes = random::<32>()?;
        unbiased.extend(bytes.iter().copied().filter(|byte| *byte < 250).take(N - unbiased.len()));
    }
    Ok(to_alphabet(&unbiased, DIGITS))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pins_are_digits() {
        let pin = digits::<12>().unwrap();
        assert!(pin.len() == 12 && pin.bytes().all(|byte| byte.is_ascii_digit()), "{pin}");
        assert_ne!(digits::<12>().unwrap(), pin);
    }
}
