//! Argument and result types of the `TokenRules` methods.

use crate::time::UnixMillis;

use crate::algo::hotp::UnsupportedDigits;
use crate::algo::motp::UnsupportedLength;
use crate::algo::seed::SeedError;
use crate::decision::facts::{Answer, Caller, Facts};
use crate::record::token_info::InvalidTokenInfo;
use crate::record::{AutoResync, InfoValue, TokenV1, UsageV1};
use crate::secret::{Keyring, SealError, SecretText};
use crate::settings::Settings;
use crate::token::init::EnrollmentDetail;
use crate::user::Serial;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LoginModes {
    /// PIN and OTP in one request.
    Authenticate,
    /// A challenge has to be triggered first.
    Challenge,
    /// Both modes are supported, and policies select one.
    Both,
}

/// An attempt to log in with a token, with the PIN already split off.
#[derive(Clone, Copy, Debug)]
pub struct Attempt<'a> {
    pub serial: &'a Serial,
    pub token: &'a TokenV1,
    pub usage: &'a UsageV1,
    /// The OTP part of the submitted password.
    pub otp: &'a str,
    /// The user's login and realm, if the request specifies a user.
    pub login: Option<(&'a str, &'a str)>,
    /// The challenge being answered, if any.
    pub challenge: Option<AnsweredChallenge<'a>>,
    /// The answer to the query from `TokenRules::question`.
    pub answer: Option<&'a Answer>,
    /// Cluster time.
    pub now: UnixMillis,
    pub settings: &'a Settings,
    /// The keys for decrypting the seed.
    pub keyring: &'a Keyring,
    pub caller: &'a Caller,
}

impl<'a> Attempt<'a> {
    /// Creates an attempt that checks an OTP without a user or a challenge.
    pub(crate) const fn standalone(
        (serial, token, usage): (&'a Serial, &'a TokenV1, &'a UsageV1),
        otp: &'a str,
        facts: &Facts<'a>,
        settings: &'a Settings,
    ) -> Self {
        let (now, keyring) = (facts.now, facts.keyring);
        Self {
            serial,
            token,
            usage,
            otp,
            login: None,
            challenge: None,
            answer: None,
            now,
            settings,
            keyring,
            caller: facts.caller,
        }
    }
}

#[derive(Clone, Copy, Debug)]
pub struct AnsweredChallenge<'a> {
    /// The type-specific data stored with the challenge.
    pub data: &'a str,
    /// Whether the request included the transaction ID.
    pub found_by_transaction_id: bool,
    pub issued_at: UnixMillis,
}

/// Two consecutive OTPs for a resynchronisation.
#[derive(Clone, Copy, Debug)]
pub struct OtpPair<'a> {
    pub first: &'a str,
    /// The OTP that immediately follows `first`.
    pub second: &'a str,
    /// The challenge data for each OTP, for challenge-response types.
    pub challenges: Option<(&'a str, &'a str)>,
}

/// The period after a challenge during which the client gets the existing challenge instead of a new one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Cooldown {
    pub seconds: u32,
    pub message: &'static str,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NewChallenge {
    /// The prompt or URL returned to the client.
    pub message: String,
    /// JSON data needed to verify the response.
    pub data: String,
    /// Additional fields for the reply.
    pub attributes: Vec<(&'static str, Attribute)>,
}

/// How a token type recognizes a response to a challenge.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ResponseMode {
    /// The request includes the transaction ID, and the entire input is treated as the OTP.
    ByTransaction,
    /// While a challenge is open, all input is treated as a response to it, even a PIN followed by an OTP. The only
    /// exception is the PIN on its own.
    WhileChallengeOpen,
    /// PIN plus OTP is accepted at any time. The OTP alone is accepted if the request names the transaction.
    Anytime,
    /// The phone responds directly, and the client only polls for the result.
    OnPhone,
    /// Like [`Self::ByTransaction`], with an optional leading PIN that must be correct if present.
    OptionalPin,
}

/// A change to the automatic resync state.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum ResyncUpdate {
    #[default]
    Keep,
    Remember(AutoResync),
    Clear,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PhoneStatus {
    Pending,
    /// The user approved, and this login may proceed. Holds the updated challenge data.
    Accepted(String),
    /// The user declined, or the approval has already been consumed.
    Refused,
    /// The client has sent the code that the phone shows.
    Code,
    WrongCode,
}

/// Device data learned from an accepted OTP, to be stored in the usage info.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct InfoUpdate {
    /// LinOTP's token info key.
    pub key: &'static str,
    pub value: InfoValue,
}

/// The result of a successful verification. It has no effect until passed to [`super::TokenRules::advance`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Proof {
    /// The counter or time step of the OTP.
    pub counter: u64,
    /// The drift of the device's clock in seconds, for time-based tokens.
    pub time_shift: Option<i64>,
    pub resync: ResyncUpdate,
    pub info_updates: Vec<InfoUpdate>,
    /// The lengths of the PIN and the OTP, if a remote server split the input.
    pub lengths: Option<Vec<(String, u32)>>,
}

impl Proof {
    #[must_use]
    pub const fn with_counter(counter: u64) -> Self {
        Self {
            counter,
            time_shift: None,
            resync: ResyncUpdate::Keep,
            info_updates: Vec::new(),
            lengths: None,
        }
    }

    /// The `Proof` returned by token types that have no counter.
    pub const NO_COUNTER: Self = Self::with_counter(0);
}

/// The result of checking an OTP.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Verification {
    Accepted(Proof),
    /// The OTP is wrong, or it is the first of the two OTPs needed for a resync.
    Refused(ResyncUpdate),
    /// The remote server responded with a challenge.
    Challenged(NewChallenge),
    Declined(DeclineReason),
    /// Verification failed for a specific reason that should be recorded in the audit log.
    Rejected {
        reason: String,
        /// Whether the device is known to have been cloned, in which case the token is disabled.
        is_cloned: bool,
    },
}

impl Verification {
    /// A wrong OTP that changes nothing.
    pub(super) const WRONG: Self = Self::Refused(ResyncUpdate::Keep);

    pub(super) fn accept_if(is_correct: bool, proof: Proof) -> Self {
        if is_correct { Self::Accepted(proof) } else { Self::WRONG }
    }
}

/// An error that makes one token unusable. The login continues with the user's other tokens.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum TokenError {
    /// The seed failed to decrypt.
    #[error("{0}")]
    Seal(#[from] SealError),
    #[error("the token has no seed")]
    NoSeed,
    #[error("{0}")]
    Seed(#[from] SeedError),
    #[error("{0}")]
    Digits(#[from] UnsupportedDigits),
    #[error("{0}")]
    Length(#[from] UnsupportedLength),
    #[error("{0}")]
    Info(#[from] InvalidTokenInfo),
    /// Any other problem with the stored token.
    #[error("{0}")]
    Unusable(&'static str),
}

/// A token being enrolled, before its secrets are encrypted.
#[derive(Clone, Debug)]
pub struct TokenDraft {
    pub serial: Serial,
    /// The stored definition, or the defaults for a new token.
    pub token: TokenV1,
    /// The stored usage, or the default for a new token.
    pub usage: UsageV1,
    /// The new seed, as it will be stored. Setting one resets the counters.
    pub seed: Option<SecretText>,
    pub device_pin: Option<SecretText>,
    /// The seed to include in the reply. `None` for types whose seed never leaves the server.
    pub reply_seed: Option<SecretText>,
    /// Additional reply fields.
    pub detail: Vec<(&'static str, EnrollmentDetail)>,
    /// The issuer name displayed on devices.
    pub issuer: String,
    /// The account label displayed on devices: the login, the serial or a policy-defined label.
    pub account: String,
}

impl TokenDraft {
    pub fn set_and_reveal_seed(&mut self, seed: SecretText) {
        self.reply_seed = Some(seed.clone());
        self.seed = Some(seed);
    }
}

/// A token that has just got a seed, which an `otpauth` URI takes to its app.
#[derive(Clone, Copy, Debug)]
pub struct NewSeed<'a> {
    pub token: &'a TokenV1,
    pub seed: &'a SecretText,
    pub next_counter: u64,
    pub issuer: &'a str,
    /// The account: login or serial.
    pub account: &'a str,
}

/// The range of OTPs that may have been used since a backup was taken.
#[derive(Clone, Copy, Debug)]
pub struct RestoreWindow<'a> {
    /// The number of OTPs to skip for counter-based tokens.
    pub counters: u64,
    /// Time-based tokens skip all OTPs up to this time.
    pub now: UnixMillis,
    pub settings: &'a Settings,
}

/// Future OTPs in the order in which they become valid.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum UpcomingOtps {
    /// Counter and OTP, for counter-based tokens.
    Counters(Vec<(u64, SecretText)>),
    /// OTPs for time-based tokens.
    Steps {
        /// The time step, its start in server time, and the OTP.
        values: Vec<(u64, UnixMillis, SecretText)>,
        /// How far the device's clock is ahead, in seconds.
        shift: i64,
        /// The length of a step in seconds.
        length: u64,
    },
    /// Date and password, for daily-password tokens.
    Days(Vec<(UnixMillis, SecretText)>),
}

impl UpcomingOtps {
    /// Returns the currently valid OTP.
    #[must_use]
    pub fn first(&self) -> Option<&SecretText> {
        match self {
            Self::Counters(values) => values.first().map(|(_, otp)| otp),
            Self::Steps { values, .. } => values.first().map(|(_, _, otp)| otp),
            Self::Days(values) => values.first().map(|(_, otp)| otp),
        }
    }

    pub(crate) const fn len(&self) -> usize {
        match self {
            Self::Counters(values) => values.len(),
            Self::Steps { values, .. } => values.len(),
            Self::Days(values) => values.len(),
        }
    }
}

/// Why a push request was declined on the phone.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DeclineReason {
    /// The user declined.
    Unspecified,
    /// The user reported that they did not initiate the login.
    NotInitiatedByUser,
    /// The user pressed a different button from the one shown at login.
    WrongButton,
}

/// An additional field in a challenge reply.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Attribute {
    Text(String),
    /// A string that is also rendered as a QR code, in an object with `value` and `img`.
    Code(String),
    /// Any other JSON value, as JSON text.
    Json(String),
    /// Like [`Self::Code`], but contains a seed and is never stored.
    Seed(SecretText),
}
