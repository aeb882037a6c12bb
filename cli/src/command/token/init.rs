//! `tessera token init`: enroll a token of any type.

use qrcode::render::unicode::Dense1x2;
use qrcode::{EcLevel, QrCode};
use serde_json::Map;
use tessera_client::{InitRequest, TokenSelector};
use tessera_core::algo::otpauth::OtpParameters;
use tessera_core::import::{Row, normalize_seed, otpauth};
use tessera_core::policy::nondefault_otp_parameters::APP_WARNING;

use super::list::show_request_for_serial;
use super::{OwnerOptions, TYPES, changes};
use crate::command::prelude::*;
use crate::exit::UsageError;
use crate::terminal;

pub(super) const EXAMPLES: &str = "Examples:
  tessera token init --type totp --owner alice --realm demo --pin 1234
  tessera token init --type totp --owner bob --verify
  tessera token init --type totp --hashlib sha256 --digits 8 \\
    --otpkey 3132333435363738393031323334353637383930
  tessera token init --type motp --otpkey 0123456789abcdef --device-pin 6666
  tessera token init --type pw --otpkey 'correct horse' --once --owner alice
  tessera token init --type spass --pin 'battery staple' --owner alice
  tessera token init --type dpw --otpkey 12341234123412341234123412341234
  tessera token init --type yubikey --otpkey 9163508031b20d2fbb1868954e041729 \\
    --public-uid ecebeeejedecebeg
  tessera token init --type yubico --yubico-id vvincredible --owner alice
  tessera token init --type sms --phone '+49 170 111' --pin 1234 --owner alice
  tessera token init --type email --email alice@example.org --owner alice
  tessera token init --type forward --forward-to OATH0001 --owner alice
  tessera token init --type remote --owner alice --pin 1234 \\
    --param remote.server=https://otp.example.com --param remote.serial=OATH7
  tessera token init --type radius --owner alice --param radius.user=alice \\
    --param radius.server=10.0.0.5 --param radius.secret=s3cret
  tessera token init --type ocra2 --owner alice \\
    --suite OCRA-1:HOTP-SHA256-8:QN08
  tessera token init --type ocra2 --genkey --shared-secret --owner alice
  tessera token init --type fido2 --owner alice --pin 1234
  tessera token init --type push --owner alice --pin 1234
  tessera token init --type tan --owner alice --pin 1234";
/// Forces black on white regardless of the terminal theme, because many scanners cannot read inverted QR codes.
const BLACK_ON_WHITE: &str = "\u{1b}[30;107m";
const RESET_COLORS: &str = "\u{1b}[0m";

#[derive(Args, Debug)]
pub(crate) struct Init {
    /// Token type; most authenticator apps use totp [default: hmac, or the type of an otpauth:// URI]
    #[arg(long = "type", value_name = "TYPE", value_parser = TYPES)]
    token_type: Option<String>,
    /// Serial number [default: generated]
    ///
    /// A generated serial starts with a prefix for the type: OATH (hmac), TOTP, LSMO (motp), KIPW (pw), LSSP (spass),
    /// DOTP (dpw), UBAM (yubikey), UBCM (yubico), LSO2 (ocra2), LSSM (sms), LSEM (email), KIVO (voice), FIDO2, U2F,
    /// KIPT (push), LSQR (qr), KITN (tan), LSRE (remote), LSRA (radius) or LSFW (forward).
    #[arg(long)]
    serial: Option<String>,
    /// Seed in hexadecimal or base32, or an otpauth:// URI; for `dpw` tokens, the secret text;
    /// for `pw` tokens, the password
    ///
    /// A password may have up to 255 characters. For `yubikey` tokens, pass the AES key as 32 hexadecimal digits.
    #[arg(long, value_name = "SEED", conflicts_with = "genkey")]
    otpkey: Option<String>,
    /// Generate the seed on the server and show it once; required to replace an existing token's seed
    ///
    /// An HOTP or TOTP seed is as long as its hash: 20, 32 or 64 bytes.
    #[arg(long)]
    genkey: bool,
    /// Make the used OTPs of this seed valid again, for a device that was reprogrammed with it
    #[arg(long, requires = "otpkey")]
    reset_counter: bool,
    /// Keep the token pending until `token verify` confirms an OTP; until then it does not count as the
    /// owner's token
    #[arg(long)]
    verify: bool,
    /// OTP length
    ///
    /// HOTP and TOTP tokens support 6 or 8 digits.
    #[arg(long, value_name = "NUMBER")]
    digits: Option<u32>,
    /// Hash algorithm: sha1, sha256 or sha512
    #[arg(long, value_name = "HASH")]
    hashlib: Option<String>,
    /// PIN to enter before the OTP
    #[arg(long)]
    pin: Option<String>,
    /// Description
    #[arg(long, value_name = "TEXT")]
    description: Option<String>,
    /// Additional parameter by its API name; may be repeated
    #[arg(long, value_name = "NAME=VALUE", value_parser = parse_parameter)]
    param: Vec<(String, String)>,
    #[command(flatten)]
    type_options: TypeOptions,
    #[command(flatten)]
    owner: OwnerOptions,
}

/// Options that apply only to certain token types.
#[derive(Args, Debug)]
struct TypeOptions {
    /// totp: time step in seconds
    ///
    /// The step is 30 or 60 seconds. The token's `CountWindow` is measured in steps.
    #[arg(long, value_name = "SECONDS")]
    time_step: Option<u32>,
    /// PIN to enter on the device, for `motp` and `ocra2` tokens
    #[arg(long, value_name = "PIN")]
    device_pin: Option<String>,
    /// pw, spass: allow only one successful login
    #[arg(long)]
    once: bool,
    /// yubikey: public ID, the modhex prefix of every OTP
    ///
    /// An empty value means that the key types no prefix, so its OTPs have 32 characters. Without this option, they
    /// must have 48 characters, or as many as `--digits` says.
    #[arg(long, value_name = "MODHEX")]
    public_uid: Option<String>,
    /// forward: serial number of the token that checks the OTPs
    #[arg(long, value_name = "SERIAL")]
    forward_to: Option<String>,
    /// yubico: the 12-character prefix of every OTP
    #[arg(long, value_name = "ID")]
    yubico_id: Option<String>,
    /// sms, voice: phone number to send OTPs to
    #[arg(long, value_name = "NUMBER")]
    phone: Option<String>,
    /// email: address to send OTPs to
    #[arg(long, value_name = "ADDRESS")]
    email: Option<String>,
    /// ocra2: OCRA suite, such as OCRA-1:HOTP-SHA256-8:QN08
    ///
    /// All suites of RFC 6287 are supported. The default is the setting `OcraDefaultSuite`, or else
    /// `OCRA-1:HOTP-SHA256-8:C-QN08`. An existing token keeps its suite.
    #[arg(long, value_name = "SUITE")]
    suite: Option<String>,
    /// ocra2: start a rollout and show the shared secret for the app
    ///
    /// The token stays disabled until you run the command again with `--genkey` and `--activation-code`.
    #[arg(long, requires = "genkey")]
    shared_secret: bool,
    /// ocra2: continue a rollout with the app's activation code
    ///
    /// This derives the key, enables the token and issues a challenge. The correct response completes the rollout.
    /// After three wrong responses (`OcraMaxChallengeRequests`), repeat this step.
    #[arg(long, value_name = "CODE", conflicts_with = "shared_secret")]
    activation_code: Option<String>,
    /// ocra2: message for the challenge in the second rollout phase
    #[arg(long, value_name = "TEXT", requires = "activation_code")]
    message: Option<String>,
}

impl TypeOptions {
    /// Returns the options as API parameters.
    fn parameters(self, token_type: &str) -> Vec<(String, String)> {
        let is_ocra = token_type.eq_ignore_ascii_case("ocra2");
        let flag_value = |is_set: bool| is_set.then(|| "1".to_owned());
        let all = [
            ("timeStep", self.time_step.map(|step| step.to_string())),
            (if is_ocra { "ocrapin" } else { "otppin" }, self.device_pin),
            ("onetime", flag_value(self.once)),
            ("public_uid", self.public_uid),
            ("forward.serial", self.forward_to),
            ("yubico.tokenid", self.yubico_id),
            ("phone", self.phone),
            ("email_address", self.email),
            ("ocrasuite", self.suite),
            ("sharedsecret", flag_value(self.shared_secret)),
            ("activationcode", self.activation_code),
            ("message", self.message),
        ];
        all.into_iter().filter_map(|(name, value)| Some((name.to_owned(), value?))).collect()
    }
}

/// The length of an 80-bit key in base32. A shorter string is more likely to be mistyped hex than base32.
const BASE32_LEN_MIN: usize = 16;

/// Sets an option to the value from the URI. Fails if the command line specifies a different value.
fn merge_option<T: PartialEq>(flag: &str, option: &mut Option<T>, in_uri: Option<T>) -> Result<(), String> {
    if option.is_some() && *option != in_uri {
        return Err(format!("the URI conflicts with {flag}"));
    }
    *option = in_uri;
    Ok(())
}

impl Init {
    fn token_type(&self) -> &str {
        self.token_type.as_deref().unwrap_or("hmac")
    }

    /// Converts a base32 key or an `otpauth://` URI into the hexadecimal key and the parameters that the API expects.
    fn convert_otpkey(&mut self) -> Result<(), String> {
        let is_oath =
            ["hmac", "totp", "ocra2"].iter().any(|name| self.token_type().eq_ignore_ascii_case(name));
        let Some(key) = self.otpkey.as_mut().filter(|key| is_oath && key.len() >= BASE32_LEN_MIN) else {
            return Ok(());
        };
        if !otpauth::is_uri(key) {
            *key = normalize_seed(key, false)?.expose().to_owned();
            return Ok(());
        }
        let parsed = otpauth::parse(key).map_err(|error| error.problem.to_string())?;
        let [Row { token, counter, .. }] = parsed.rows.as_slice() else {
            return Err(parsed
                .failures
                .first()
                .map_or_else(|| "expected one URI".to_owned(), |error| error.problem.to_string()));
        };
        *key = token.seed.expose().to_owned();
        self.token_type.iter_mut().chain(&mut self.hashlib).for_each(|name| name.make_ascii_lowercase());
        let time_step = token.time_step.map(|seconds| u32::try_from(seconds).unwrap_or(u32::MAX));
        merge_option("--type", &mut self.token_type, Some(token.token_type.to_string()))?;
        merge_option("--digits", &mut self.digits, token.otplen)?;
        merge_option("--hashlib", &mut self.hashlib, token.hashlib.as_deref().map(str::to_owned))?;
        merge_option("--time-step", &mut self.type_options.time_step, time_step)?;
        self.param.extend(counter.map(|counter| ("counter".to_owned(), counter.to_string())));
        Ok(())
    }

    /// Returns true if the token type supports a random seed and no seed or activation code was given.
    fn lacks_seed(&self) -> bool {
        const RANDOM_SEED_TYPES: [&str; 3] = ["hmac", "totp", "ocra2"];
        const SEED_PARAMETERS: [&str; 3] = ["otpkey", "genkey", "activationcode"];
        let has_seed = self.otpkey.is_some()
            || self.genkey
            || self.type_options.activation_code.is_some()
            || self.param.iter().any(|(name, _)| SEED_PARAMETERS.contains(&name.as_str()));
        !has_seed && RANDOM_SEED_TYPES.iter().any(|name| self.token_type().eq_ignore_ascii_case(name))
    }

    async fn default_to_random_seed(&mut self, client: &Client) -> anyhow::Result<()> {
        if self.lacks_seed() {
            // A new seed invalidates the existing device, so it must be requested explicitly.
            if let Some(serial) = &self.serial
                && !client.show_tokens(&show_request_for_serial(serial)).await?.rows.is_empty()
            {
                let text = format!("token {serial} already exists; pass --genkey to replace its seed");
                return Err(usage(text));
            }
            self.genkey = true;
        }
        Ok(())
    }

    pub(super) async fn run(mut self, client: &Client, format: Format) -> anyhow::Result<()> {
        self.convert_otpkey().map_err(|problem| UsageError(format!("--otpkey: {problem}")))?;
        self.default_to_random_seed(client).await?;
        let existing = self.serial.as_deref().map(TokenSelector::serial);
        let verify = self.verify.then(|| ("verify".to_owned(), "1".to_owned()));
        // U2F enrollment has two phases; the second one carries the key's response.
        let is_first_phase = self.token_type().eq_ignore_ascii_case("u2f")
            && self.param.iter().all(|(name, _)| name != "phase");
        let phase = is_first_phase.then(|| ("phase".to_owned(), "registration1".to_owned()));
        let reset = self.reset_counter.then(|| ("reset_counter".to_owned(), "1".to_owned()));
        let flags = verify.into_iter().chain(phase).chain(reset).collect();
        let token_type = self.token_type().to_owned();
        let extra = [self.type_options.parameters(&token_type), flags, self.param].concat();
        let request = InitRequest {
            user: self.owner.user(),
            token_type,
            serial: self.serial,
            otpkey: self.otpkey.map(Secret::new),
            genkey: self.genkey,
            otplen: self.digits,
            hashlib: self.hashlib,
            pin: self.pin.map(Secret::new),
            description: self.description,
            extra,
        };
        let token =
            changes::track(client, existing.as_slice(), &secrets(&request), client.init_token(&request))
                .await?;
        let display = |secret: &Option<Secret>| secret.as_ref().map(|secret| secret.expose().to_owned());
        let (seed, url) = (display(&token.otpkey), display(&token.enrollment_url));
        let extra_fields = extra_fields(&token.detail);
        let parameters = url.as_deref().and_then(OtpParameters::from_uri);
        // Warn only for a generated seed. A supplied seed usually belongs to a hardware token, not to an app.
        if request.genkey && parameters.is_some_and(|parameters| !parameters.is_default()) {
            output::note(&format!("warning: {APP_WARNING}"));
        }
        if format == Format::Json {
            let mut value = json!({ "serial": token.serial, "otpkey": seed, "enrollment_url": url });
            for (name, field) in &extra_fields {
                output::add_field(&mut value, name, field);
            }
            return output::json(&value);
        }
        output::line(&token.serial);
        for text in seed.iter().chain(&url) {
            output::line(text);
        }
        for (name, value) in &extra_fields {
            output::line(&format!("{name}: {}", text(value)));
        }
        if let Some(url) = url.or_else(|| display(&token.pairing_url))
            && let Some(width) = output::terminal_width()
            && terminal::enable_escape_sequences(&std::io::stdout())
            && let Some(code) = qr_code(&url, width)
        {
            output::print_raw(code.as_bytes());
        }
        Ok(())
    }
}

/// Names the secrets that the request sets.
fn secrets(request: &InitRequest) -> Vec<&'static str> {
    let seed = (request.genkey || request.otpkey.is_some()).then_some("seed");
    seed.into_iter().chain(request.pin.as_ref().map(|_| "pin")).collect()
}

fn parse_parameter(text: &str) -> Result<(String, String), &'static str> {
    let (name, value) = text.split_once('=').ok_or("expected NAME=VALUE")?;
    Ok((name.to_owned(), value.to_owned()))
}

/// Selects the type-specific response fields to print: strings, code lists and the browser's registration
/// request.
fn extra_fields(detail: &Map<String, Value>) -> Map<String, Value> {
    let should_print = |name: &str, value: &Value| match value {
        Value::String(text) => name != "serial" && !text.is_empty(),
        Value::Array(_) => true,
        Value::Object(_) => name == "registerrequest",
        Value::Null | Value::Bool(_) | Value::Number(_) => false,
    };
    let fields = detail.iter().filter(|(name, value)| should_print(name, value));
    fields.map(|(name, value)| (name.clone(), value.clone())).collect()
}

fn text(value: &Value) -> String {
    match value {
        Value::String(text) => text.clone(),
        Value::Array(codes) => codes.iter().map(text).collect::<Vec<_>>().join(" "),
        Value::Null | Value::Bool(_) | Value::Number(_) | Value::Object(_) => value.to_string(),
    }
}

/// Renders the QR code with two rows of modules per line of text. Returns `None` if it is wider than `width`.
fn qr_code(text: &str, width: usize) -> Option<String> {
    // The lowest error correction level gives the smallest symbol, and is enough on a screen.
    let code = QrCode::with_error_correction_level(text, EcLevel::L).ok()?;
    let image = code.render::<Dense1x2>().build();
    let fits = image.lines().all(|line| line.chars().count() <= width);
    fits.then(|| image.lines().flat_map(|line| [BLACK_ON_WHITE, line, RESET_COLORS, "\n"]).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn type_specific_strings_are_printed_but_images_are_not() {
        let detail = json!({
            "serial": "S", "url": "", "sharedsecret": "00", "ocraurl": { "value": "x", "img": "y" },
        });
        let fields = extra_fields(detail.as_object().unwrap());
        assert_eq!(Value::Object(fields), json!({ "sharedsecret": "00" }));
    }
}
