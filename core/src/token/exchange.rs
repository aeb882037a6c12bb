//! What token types are asked, and what they answer.

use crate::time::{DateTime, UnixMillis};

use crate::algo::hotp::UnsupportedDigits;
use crate::algo::motp::UnsupportedLength;
use crate::facts::{Answer, Facts};
use crate::record::{AutoResync, InfoValue, TokenV1, UsageV1};
use crate::secret::{Keyring, SealError, SecretText};
use crate::seed::SeedError;
use crate::settings::Settings;
use crate::token::challenge::Attribute;
use crate::token::init::Shown;
use crate::token_info::InfoFault;
use crate::user::Serial;

/// How a type takes part in a login.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Modes {
    /// PIN and OTP in one request.
    Authenticate,
    /// A challenge has to be triggered first.
    Challenge,
    /// Either; policies decide which.
    Both,
}

/// An attempt to log in with a token, with the PIN already split off.
#[derive(Clone, Copy, Debug)]
pub struct Attempt<'a> {
    /// The token.
    pub serial: &'a Serial,
    /// Its definition.
    pub token: &'a TokenV1,
    /// Its usage so far.
    pub usage: &'a UsageV1,
    /// The OTP part of what was submitted.
    pub otp: &'a str,
    /// Login and realm of the user who logs in, if the request names one.
    pub login: Option<(&'a str, &'a str)>,
    /// The challenge that is answered, if there is one.
    pub challenge: Option<Answered<'a>>,
    /// The answer to the type's question.
    pub answer: Option<&'a Answer>,
    /// Cluster time.
    pub now: UnixMillis,
    /// The system configuration.
    pub settings: &'a Settings,
    /// The keys the seed is sealed under.
    pub keyring: &'a Keyring,
}

impl<'a> Attempt<'a> {
    /// An OTP by itself: nobody logs in, and it answers no challenge.
    pub(crate) const fn alone(
        (serial, token, usage): (&'a Serial, &'a TokenV1, &'a UsageV1),
        otp: &'a str,
        facts: &Facts<'a>,
        settings: &'a Settings,
    ) -> Self {
        let (now, keyring) = (facts.now, facts.keyring);
        Self { serial, token, usage, otp, login: None, challenge: None, answer: None, now, settings, keyring }
    }
}

/// A challenge that an attempt answers.
#[derive(Clone, Copy, Debug)]
pub struct Answered<'a> {
    /// What the type stored with it.
    pub data: &'a str,
    /// Whether the answer names the transaction.
    pub by_transaction: bool,
    /// When it was posed.
    pub posed_at: UnixMillis,
}

/// Two consecutive OTPs for a resynchronisation.
#[derive(Clone, Copy, Debug)]
pub struct OtpPair<'a> {
    /// The first one.
    pub first: &'a str,
    /// The one the device showed next.
    pub second: &'a str,
    /// The data of the challenges they answer, for types that need one.
    pub challenges: Option<(&'a str, &'a str)>,
}

/// While a challenge is this young, its token is not challenged again: the client is told about the existing one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Rest {
    /// Its length.
    pub seconds: u32,
    /// What the client is told then.
    pub message: &'static str,
}

/// A challenge as worded by a type.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Posed {
    /// The prompt or URL returned to the client.
    pub message: String,
    /// What the type needs to check the answer, JSON text.
    pub data: String,
    /// What else the client is told.
    pub attributes: Vec<(&'static str, Attribute)>,
}

/// How a type recognises that a submission answers a challenge.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Answering {
    /// The request names the transaction; the whole submission is the OTP.
    ByTransaction,
    /// Anything but the PIN alone, while there is a challenge; this includes PIN and OTP together.
    WheneverOpen,
    /// PIN and OTP together at any time; the bare OTP if the request names the transaction.
    Anytime,
    /// By the phone itself. The client only learns what was decided there.
    OnPhone,
    /// As [`Self::ByTransaction`]. A PIN in front of the answer is not needed; if there is one, it has to be right.
    BehindPin,
}

/// What happens to the memory of an automatic resynchronisation.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Memory {
    /// It stays.
    #[default]
    Keep,
    /// It is replaced.
    Remember(AutoResync),
    /// It is cleared.
    Forget,
}

/// What a phone says about a request, when the client asks.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Heard {
    /// Nothing yet.
    Nothing,
    /// It was accepted, and this login may go on; with the challenge's data from then on.
    Accepted(String),
    /// It was declined, or all logins that were waiting for it have gone on.
    Refused,
    /// The client has sent the code that the phone shows.
    Code,
    /// It has sent another one.
    WrongCode,
}

/// Something that the first accepted OTP reveals about the device; kept in the usage's information.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Learned {
    /// LinOTP's key for it.
    pub key: &'static str,
    /// What was learnt.
    pub value: InfoValue,
}

/// Proof that an OTP is right, and how far it moves the token. Has no effect until [`super::TokenRules::advance`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Proof {
    /// The counter or time step of the OTP.
    pub counter: u64,
    /// The drift of the device's clock in seconds, where there is one.
    pub time_shift: Option<i64>,
    /// What the memory of an automatic resynchronisation becomes.
    pub memory: Memory,
    /// What the OTP revealed about the device.
    pub learned: Vec<Learned>,
    /// How long PIN and OTP were, if another server has told them apart.
    pub lengths: Option<Vec<(String, u32)>>,
}

impl Proof {
    /// The OTP of this counter.
    #[must_use]
    pub const fn at(counter: u64) -> Self {
        Self { counter, time_shift: None, memory: Memory::Keep, learned: Vec::new(), lengths: None }
    }

    /// What a type without a counter returns.
    pub const UNCOUNTED: Self = Self::at(0);
}

/// The result of checking an OTP.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Verification {
    /// It is right.
    Accepted(Proof),
    /// It is wrong, or not yet enough.
    Refused(Memory),
    /// The server that decides asks a question in return.
    Asked(Posed),
    /// Its owner says that it is not them who log in.
    Declined {
        /// How.
        reason: Decline,
    },
    /// It is wrong, and the audit row should say why.
    Rejected {
        /// Why.
        reason: String,
        /// Whether it proves that somebody has copied the device: the token is disabled then.
        is_copied: bool,
    },
}

/// Why a token cannot be used at all. Concerns only this token; a login continues with the others.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum TokenFault {
    /// The sealed seed does not open.
    #[error("{0}")]
    Seal(#[from] SealError),
    /// The seed is missing.
    #[error("the token has no seed")]
    NoSeed,
    /// The seed is not what the algorithm needs.
    #[error("{0}")]
    Seed(#[from] SeedError),
    /// The number of digits is not possible.
    #[error("{0}")]
    Digits(#[from] UnsupportedDigits),
    /// The length of a mOTP value is not possible.
    #[error("{0}")]
    Length(#[from] UnsupportedLength),
    /// The token information is not what the type needs.
    #[error("{0}")]
    Info(#[from] InfoFault),
    /// What is stored cannot be used for another reason, which the text names.
    #[error("{0}")]
    Unusable(&'static str),
}

/// A token being set up, before its secrets are sealed.
#[derive(Clone, Debug)]
pub struct Draft {
    /// The token.
    pub serial: Serial,
    /// The definition; a new one with the defaults, or the stored one.
    pub token: TokenV1,
    /// The usage; a new one, or the stored one.
    pub usage: UsageV1,
    /// The new seed, as it will be stored. Setting one resets the counters.
    pub seed: Option<SecretText>,
    /// The new device PIN.
    pub device_pin: Option<SecretText>,
    /// The seed as the reply shows it; `None` for types whose seed does not leave the server.
    pub shown_seed: Option<SecretText>,
    /// What else the reply tells, by its name there.
    pub detail: Vec<(&'static str, Shown)>,
    /// Who issues the token, as devices show it.
    pub issuer: String,
    /// What devices call the token: login, serial or what a policy says.
    pub account: String,
}

impl Draft {
    /// Sets a seed that the reply shows as stored.
    pub fn set_shown_seed(&mut self, seed: SecretText) {
        self.shown_seed = Some(seed.clone());
        self.seed = Some(seed);
    }
}

/// The names in an `otpauth` URI.
#[derive(Clone, Copy, Debug)]
pub struct UriNames<'a> {
    /// The issuer.
    pub issuer: &'a str,
    /// The account: login or serial.
    pub account: &'a str,
}

/// What may have been used between a backup and now.
#[derive(Clone, Copy, Debug)]
pub struct Spent<'a> {
    /// This many OTPs of a token that counts uses.
    pub counters: u64,
    /// All OTPs up to now of a token that counts time.
    pub now: UnixMillis,
    /// The system configuration.
    pub settings: &'a Settings,
}

/// Values in the order in which they become valid.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Foretold {
    /// Of a token that counts its uses: counter and value.
    Counters(Vec<(u64, SecretText)>),
    /// Of a token that counts time.
    Steps {
        /// The time step, its beginning by our clock, and the value.
        values: Vec<(u64, UnixMillis, SecretText)>,
        /// How far the device's clock is ahead, in seconds.
        shift: i64,
        /// The length of a step in seconds.
        length: u64,
    },
    /// Of a token with a password for each day: a moment of the day, and the password.
    Days(Vec<(DateTime, SecretText)>),
}

impl Foretold {
    /// The value that is valid now.
    #[must_use]
    pub fn first(&self) -> Option<&SecretText> {
        match self {
            Self::Counters(values) => values.first().map(|(_, otp)| otp),
            Self::Steps { values, .. } => values.first().map(|(_, _, otp)| otp),
            Self::Days(values) => values.first().map(|(_, otp)| otp),
        }
    }

    /// The number of values.
    #[must_use]
    pub const fn len(&self) -> usize {
        match self {
            Self::Counters(values) => values.len(),
            Self::Steps { values, .. } => values.len(),
            Self::Days(values) => values.len(),
        }
    }

    /// Whether there are none.
    #[must_use]
    pub const fn is_empty(&self) -> bool {
        self.len() == 0
    }
}

/// How a request was turned down on a phone.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Decline {
    /// The user declined.
    Plain,
    /// The user reported that the login is not theirs.
    Alarm,
    /// The user accepted with a button that the login does not show.
    WrongButton,
}
