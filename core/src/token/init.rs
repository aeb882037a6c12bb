//! Enrollment request parameters and reply fields.

use std::collections::BTreeMap;

use crate::decide::directory::user::UserParams;
use crate::secret::SecretText;

/// The seed parameters. This is not an enum because a request can set both, although most token types reject that.
#[derive(Clone, Debug, Default)]
pub struct SeedSource {
    /// `otpkey`: a seed supplied by the client.
    pub provided: Option<SecretText>,
    /// `genkey=1`: the server generates the seed.
    pub generate: bool,
}

/// `admin/init`: creates a token, or re-enrolls the one with this serial.
#[derive(Clone, Debug, Default)]
pub struct Init {
    /// `type`, case-insensitive; defaults to `hmac`.
    pub token_type: Option<String>,
    /// `serial`; generated if absent.
    pub serial: Option<String>,
    /// `prefix` for a generated serial; defaults to the type's prefix.
    pub prefix: Option<String>,
    /// `otpkey` and `genkey`.
    pub seed: SeedSource,
    /// `otplen`: the OTP length; defaults to the `DefaultOtpLen` setting.
    pub otplen: Option<u32>,
    /// `hashlib`: the hash algorithm; defaults to `sha1`.
    pub hashlib: Option<String>,
    /// `pin`: the new PIN. If omitted, the PIN is left unchanged.
    pub pin: Option<SecretText>,
    /// `encryptpin=true`: the PIN is stored reversibly.
    pub encrypt_pin: bool,
    /// `user`, `realm`, `resConf`: the owner. If only a realm is given, the token is added to it.
    pub user: UserParams,
    pub description: Option<String>,
    /// `enable`: whether the token is enabled. New tokens are enabled by default.
    pub enable: Option<bool>,
    /// `verify`: the token stays pending until its first correct OTP. A policy can make this the default.
    pub verify: Option<bool>,
    /// `scope`: the token's scope as a JSON string.
    pub scope: Option<String>,
    /// Whether `rollout` was sent. It is shorthand for the scope `{"path":["userservice"]}`.
    pub rollout: bool,
    /// `timeStep` in seconds (totp).
    pub time_step: Option<u64>,
    /// `timeWindow` in seconds (totp); informational only.
    pub time_window: Option<u64>,
    /// `timeShift` in seconds (totp).
    pub time_shift: Option<i64>,
    /// `counter`: the next counter of a device that is already in use (hmac).
    pub counter: Option<u64>,
    /// `reset_counter`: makes the used OTPs of this key valid again.
    pub reset_counter: bool,
    /// Whether `onetime` was sent, which limits the token to one successful login (pw, spass).
    pub single_use: bool,
    /// `otppin` (motp) or `ocrapin` (ocra2): the device PIN.
    pub device_pin: Option<SecretText>,
    /// The `userpin` and `sopin` parameters, for a smart card that also displays OTPs (token type `hmac`).
    pub card_pins: CardPins,
    /// `public_uid`: the modhex prefix of every OTP (yubikey); empty for a key that has none.
    pub public_uid: Option<String>,
    pub ocra: OcraParams,
    /// `forward.serial`: the token whose OTPs are used (forward).
    pub forward_serial: Option<String>,
    /// `yubico.tokenid`: the public identity (yubico).
    pub yubico_id: Option<String>,
    /// `phone`: the phone number that OTPs are sent to, for `sms` and `voice` tokens.
    pub phone: Option<String>,
    /// `email_address`: the address that OTPs are sent to, for `email` tokens.
    pub email_address: Option<String>,
    /// The `remote.…` parameters of a remote token, which specify the server that checks the OTPs.
    pub remote: UpstreamParams,
    /// The `radius.…` parameters, which specify the server that checks the OTPs of a `radius` token.
    pub radius: UpstreamParams,
    /// `phase`: `registration1` or `registration2` (u2f).
    pub phase: Option<String>,
    /// `appid`: the application ID; defaults to the policy value (u2f).
    pub app_id: Option<String>,
    /// `attestationResponse`: the new credential, as JSON text (fido2). If present, the request is the second step of
    /// the registration.
    pub attestation: Option<String>,
}

/// The remote server that verifies a token's OTPs, and the user or token to check there. Empty values are ignored.
#[derive(Clone, Debug, Default)]
pub struct UpstreamParams {
    /// `server`: URLs, or a host with its port.
    pub server: Option<String>,
    /// `path`: overrides the endpoint path appended to the URL.
    pub path: Option<String>,
    /// `user`: the remote login.
    pub user: Option<String>,
    /// `serial`: the serial of the token on the remote server.
    pub serial: Option<String>,
    /// `realm`: the remote realm.
    pub realm: Option<String>,
    /// `resConf`: the remote resolver.
    pub res_conf: Option<String>,
    /// `secret` shared with a RADIUS server.
    pub secret: Option<SecretText>,
    /// `local_checkpin`: whether the PIN is checked locally.
    pub checks_pin: Option<bool>,
    /// `allow_unsigned`: whether a RADIUS server may reply without a Message-Authenticator.
    pub allows_unsigned: Option<bool>,
}

#[derive(Clone, Debug, Default)]
pub struct OcraParams {
    /// `ocrasuite`; defaults to the configured suite.
    pub suite: Option<String>,
    /// Whether `sharedsecret` was sent, which starts the first phase of a rollout.
    pub shared_secret: bool,
    /// `activationcode`, which starts the second phase of a rollout.
    pub activation_code: Option<SecretText>,
    /// `message`: the text to be signed in the second phase of a rollout.
    pub message: Option<String>,
    /// `callback.id` and related parameters: where the app sends its response.
    pub callback: CallbackParams,
}

/// An additional field in an enrollment reply.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum EnrollmentDetail {
    Text(SecretText),
    /// A string that is also shown as a QR code.
    Code(SecretText),
    /// Any other JSON value, as JSON text.
    Json(String),
    /// The display order, description and URL of a pairing link.
    Pairing(u8, &'static str, String),
}

/// A smart card's PINs. Each is `None` if it is unknown or should be left unchanged.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct CardPins {
    /// `userpin`: the PIN that unlocks the smart card.
    pub user: Option<SecretText>,
    /// `sopin`: the security officer PIN, which can reset the user PIN.
    pub security_officer_pin: Option<SecretText>,
}

#[derive(Clone, Debug, Default)]
pub struct CallbackParams {
    /// Whether the request disabled the callback with `no_callback`.
    pub callback_disabled: bool,
    /// `callback.id`: selects one of several configured URLs.
    pub id: Option<String>,
    /// `callback.user`, for the placeholder `<user>`.
    pub user: Option<String>,
    /// `callback.password`, for the placeholder `<password>`.
    pub password: Option<SecretText>,
}

impl CallbackParams {
    #[must_use]
    pub fn from_options(options: &BTreeMap<String, String>) -> Self {
        let option = |name: &str| options.get(name).filter(|text| !text.is_empty());
        Self {
            callback_disabled: options.contains_key("no_callback"),
            id: option("callback.id").cloned(),
            user: option("callback.user").cloned(),
            password: option("callback.password").map(|text| SecretText::from(text.as_str())),
        }
    }
}
