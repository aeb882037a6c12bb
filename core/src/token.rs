//! Token types: one file each, their questions and answers (`exchange.rs`), and the registry.
//!
//! A type defines what differs from the others by implementing [`TokenRules`]; the flow of enrolment, login and
//! resynchronisation is in [`crate::decide`]. To add a type: a file here, a variant at the end of [`TokenType`], a line
//! in `token_types!` below.

pub mod challenge;
mod dpw;
mod email;
mod exchange;
pub(crate) mod fido2;
pub(crate) mod forward;
mod hmac;
pub mod init;
mod motp;
pub mod ocra2;
pub(crate) mod phone;
mod profile;
pub(crate) mod push;
mod pw;
mod qr;
mod radius;
mod remote;
mod sms;
mod spass;
mod tan;
mod totp;
pub(crate) mod u2f;
mod voice;
mod yubico;
mod yubikey;

use crate::decide::messages::outbox::Trigger;
pub use exchange::{
    Answered, Answering, Attempt, Decline, Draft, Foretold, Heard, Learned, Memory, Modes, OtpPair, Posed,
    Proof, Rest, Spent, TokenFault, UriNames, Verification,
};
pub(crate) use ocra2::{SHARED_SECRET, shared_secret_place};
pub use profile::Profile;
pub use push::push_wish;
pub use remote::with_sealed_server;
pub(crate) use remote::{claim, is_accepted, mask as mask_server};
pub use yubico::verdict as yubico_verdict;

use std::collections::BTreeMap;

use self::init::Init;
use crate::algo::phone::Paired;
use crate::context::Context;
use crate::decide::authentication::AuthContext;
use crate::decide::pin::Split;
use crate::decision::{Refusal, Stop};
use crate::facts::Question;
use crate::policy::value::OtpPinMode;
use crate::record::{ChallengeV1, InfoValue, TokenInfo, TokenType, TokenV1, UsageV1};
use crate::secret::{Keyring, Purpose, SealError, SecretText};
use crate::settings::Settings;
use crate::typed::without_blanks;
use crate::user::Serial;

/// What a token type does in its own way. The defaults are what most types do.
pub trait TokenRules: Sync {
    /// What is the same for all tokens of the type.
    fn profile(&self) -> &'static Profile;

    /// Sets up the type's part of a token: seed, digits, information.
    ///
    /// # Errors
    /// If a parameter is missing or cannot be used.
    fn enroll(&self, cx: &mut Context<'_>, request: &Init, draft: &mut Draft) -> Result<(), Stop>;

    /// Whether the request completes what an earlier one began: the token keeps its owner, realms and PIN.
    fn completes(&self, request: &Init) -> bool {
        let _ = request;
        false
    }

    /// The existing token that an enrolment without a serial is meant for, if any.
    ///
    /// # Errors
    /// If there is no such token, or several.
    fn find_serial(&self, cx: &mut Context<'_>, request: &Init) -> Result<Option<Serial>, Stop> {
        let _ = (cx, request);
        Ok(None)
    }

    /// Splits what was submitted into PIN and OTP.
    fn split<'p>(
        &self,
        token: &TokenV1,
        mode: OtpPinMode,
        prepend_pin: bool,
        submitted: &'p str,
    ) -> Split<'p> {
        if self.profile().skips_blanks {
            Split::by_groups(submitted, mode, token.digits, prepend_pin)
        } else {
            Split::by_mode(submitted, mode, token.digits, prepend_pin)
        }
    }

    /// Whether the PIN is checked here rather than by the server that checks the OTP.
    fn checks_pin(&self, token: &TokenV1) -> bool {
        let _ = token;
        true
    }

    /// Checks an OTP. Read-only.
    ///
    /// # Errors
    /// If the token cannot be used at all.
    fn verify(&self, attempt: &Attempt<'_>) -> Result<Verification, TokenFault>;

    /// Returns true if the OTP is the one that was accepted last. Types that cannot tell say no.
    ///
    /// # Errors
    /// If the token cannot be used at all.
    fn was_accepted_last(&self, attempt: &Attempt<'_>) -> Result<bool, TokenFault> {
        let _ = attempt;
        Ok(false)
    }

    /// Moves the token past an accepted OTP: nothing else but enrolment writes counters. A counter never goes back.
    fn advance(&self, usage: &mut UsageV1, proof: Proof) {
        usage.next_counter = usage.next_counter.max(proof.counter.saturating_add(1));
        if let Some(shift) = proof.time_shift {
            usage.time_shift = shift;
        }
        remember(usage, proof.memory);
        usage.info.extend(proof.learned.into_iter().map(|Learned { key, value }| (key.into(), value)));
    }

    /// Invalidates the OTPs that may have been used since a backup, for a cluster that is restored from it. Types that
    /// count time invalidate everything up to now.
    ///
    /// # Errors
    /// If the token cannot be used at all.
    fn give_up(&self, token: &TokenV1, usage: &mut UsageV1, spent: Spent<'_>) -> Result<(), TokenFault> {
        let _ = token;
        usage.next_counter = usage.next_counter.saturating_add(spent.counters);
        usage.auto_resync = None;
        Ok(())
    }

    /// Looks for two consecutive OTPs; the proof is that of the second one. Read-only; ignores the `otp` of the
    /// attempt. `None` if they are not found.
    ///
    /// # Errors
    /// If the token cannot be used at all.
    fn resync(&self, attempt: &Attempt<'_>, pair: OtpPair<'_>) -> Result<Option<Proof>, TokenFault> {
        let _ = (attempt, pair);
        Ok(None)
    }

    /// The earlier time step that an OTP belongs to, at most this many seconds ago, and the length of a step. `None` if
    /// there is none, and for types without time steps.
    ///
    /// # Errors
    /// If the token cannot be used at all.
    fn shown_before(&self, attempt: &Attempt<'_>, seconds: u64) -> Result<Option<(u64, u64)>, TokenFault> {
        let _ = (attempt, seconds);
        Ok(None)
    }

    /// This many values, beginning with the currently valid one. Read-only; ignores the `otp` of the attempt.
    ///
    /// # Errors
    /// If the token cannot be used at all, and for types without [`Profile::listing_limit`].
    fn foretell(&self, attempt: &Attempt<'_>, count: u32) -> Result<Foretold, TokenFault> {
        let _ = (attempt, count);
        Err(TokenFault::Unusable("its values cannot be told before they are due"))
    }

    /// What to ask the outside world before an OTP can be checked.
    ///
    /// # Errors
    /// If the token cannot be used at all.
    fn question(&self, attempt: &Attempt<'_>) -> Result<Option<Question>, TokenFault> {
        let _ = attempt;
        Ok(None)
    }

    /// Whether a request with `data` or `challenge` triggers a challenge without any PIN, by serial.
    ///
    /// # Errors
    /// As a policy look-up.
    fn is_challenged_without_pin(&self, cx: &mut Context<'_>, token: &TokenV1) -> Result<bool, Stop> {
        let _ = (cx, token);
        Ok(false)
    }

    /// The token with the key of a phone.
    ///
    /// # Errors
    /// If it has a phone already, and for types without one.
    fn pair(&self, cx: &mut Context<'_>, token: &TokenV1, paired: &Paired) -> Result<TokenV1, Stop> {
        let _ = (cx, token, paired);
        Err(Refusal::Unsupported { operation: "pair", token_type: self.profile().name }.into())
    }

    /// The token without its phone; `None` for types without one.
    fn unpair(&self, token: &TokenV1) -> Option<TokenV1> {
        let _ = token;
        None
    }

    /// What the phone says about a challenge, when the client asks with some text.
    ///
    /// # Errors
    /// If the challenge is damaged.
    fn hear(&self, keyring: &Keyring, earlier: &ChallengeV1, submitted: &str) -> Result<Heard, TokenFault> {
        let _ = (keyring, earlier, submitted);
        Ok(Heard::Nothing)
    }

    /// What its owner should know after a success.
    fn warning(&self, usage: &UsageV1) -> Option<String> {
        let _ = usage;
        None
    }

    /// Whether its device has sent the key by which it is known. Without it nobody can log in, enabled or not.
    fn is_connected(&self, info: &TokenInfo) -> bool {
        let _ = info;
        true
    }

    /// How far the connection of its device is, in LinOTP's word; `None` once it is complete.
    fn unfinished<'t>(&self, info: &'t TokenInfo) -> Option<&'t str> {
        (!self.is_connected(info)).then_some("unpaired")
    }

    /// How many codes are left, for types that have a list of them.
    fn codes_left(&self, usage: &UsageV1) -> Option<usize> {
        let _ = usage;
        None
    }

    /// What a computer needs to check this token without the cluster; `None` for types that cannot be used so.
    fn offline(&self, token: &TokenV1, usage: &UsageV1) -> Option<serde_json::Value> {
        let _ = (token, usage);
        None
    }

    /// How long a challenge blocks the next one, for types where each challenge sends something.
    fn rest(&self, settings: &Settings) -> Option<Rest> {
        let _ = settings;
        None
    }

    /// Called after a successful login with this token.
    ///
    /// # Errors
    /// As a policy look-up.
    fn follow_up(
        &self,
        cx: &mut Context<'_>,
        used: (&Serial, &TokenV1),
        auth: AuthContext<'_>,
        options: &BTreeMap<String, String>,
    ) -> Result<(), Stop> {
        let _ = (cx, used, auth, options);
        Ok(())
    }

    /// Whether a challenge may still be answered after this many wrong answers.
    fn may_answer(&self, settings: &Settings, wrong_answers: u32) -> bool {
        let _ = (settings, wrong_answers);
        true
    }

    /// The data of a challenge that a single request poses and answers, without storing it.
    fn posed_by_client(&self, token: &TokenV1, options: &BTreeMap<String, String>) -> Option<String> {
        let _ = (token, options);
        None
    }

    /// The configured prompt, or else the type's own.
    fn prompt_in(&self, settings: &Settings) -> String {
        let key = format!("{}_CHALLENGE_PROMPT", self.profile().stored_name.to_uppercase());
        settings.text(&key).unwrap_or(self.profile().prompt).to_owned()
    }

    /// Words a challenge.
    ///
    /// # Errors
    /// If the token cannot be challenged.
    fn pose(&self, cx: &mut Context<'_>, trigger: &Trigger<'_>) -> Result<Posed, Stop> {
        let message = self.prompt_in(&cx.view.configuration().settings);
        let data = serde_json::json!({ "serial": trigger.serial.as_str() }).to_string();
        Ok(Posed { message, data, attributes: Vec::new() })
    }

    /// The definition after a success, if it changes.
    fn accepted(&self, token: &TokenV1) -> Option<TokenV1> {
        let _ = token;
        None
    }

    /// The definition after a wrong answer, if it changes; `wrong_answers` is the highest count of any challenge.
    fn refused(&self, token: &TokenV1, settings: &Settings, wrong_answers: u32) -> Option<TokenV1> {
        let _ = (token, settings, wrong_answers);
        None
    }

    /// Changes the length of the time step, in seconds, so that the replay limit keeps its place in time.
    ///
    /// # Errors
    /// If the type has no time step, or does not allow this one.
    fn change_time_step(
        &self,
        token: &mut TokenV1,
        usage: &mut UsageV1,
        seconds: u64,
    ) -> Result<(), Refusal> {
        let _ = usage;
        let seconds = InfoValue::Integer(i64::try_from(seconds).unwrap_or(i64::MAX));
        token.info.insert("timeStep".into(), seconds);
        Ok(())
    }

    /// The `otpauth` URI for the reply to an enrolment; `None` for types without one.
    ///
    /// # Errors
    /// If authenticator apps cannot represent the token; the enrolment then fails.
    fn otpauth_uri(
        &self,
        token: &TokenV1,
        seed: &SecretText,
        names: UriNames<'_>,
    ) -> Result<Option<SecretText>, Refusal> {
        let _ = (token, seed, names);
        Ok(None)
    }
}

impl dyn TokenRules {
    /// An OTP in the form the type compares: the only form allowed in an [`Attempt`] or an [`OtpPair`].
    #[must_use]
    pub fn read_otp(&self, typed: &str) -> SecretText {
        if self.profile().skips_blanks { without_blanks(typed) } else { SecretText::from(typed) }
    }
}

/// A damaged token is refused. A key missing on this node is a problem of the node, which must then not answer.
impl From<TokenFault> for Stop {
    fn from(fault: TokenFault) -> Self {
        match fault {
            TokenFault::Seal(error @ SealError::UnknownKey(_)) => error.into(),
            TokenFault::Seal(SealError::Damaged(_))
            | TokenFault::NoSeed
            | TokenFault::Seed(_)
            | TokenFault::Digits(_)
            | TokenFault::Length(_)
            | TokenFault::Info(_)
            | TokenFault::Unusable(_) => Refusal::Other(fault.to_string()).into(),
        }
    }
}

/// The prompt of the types whose values people read off a device.
const OTP_PROMPT: &str = "Please enter your otp value: ";

/// Applies a change of the automatic resynchronisation's memory.
pub fn remember(usage: &mut UsageV1, memory: Memory) {
    match memory {
        Memory::Keep => {}
        Memory::Remember(seen) => usage.auto_resync = Some(seen),
        Memory::Forget => usage.auto_resync = None,
    }
}

/// Opens a token's seed: the text as it was typed.
///
/// # Errors
/// If there is none, or it does not open.
pub fn seed_text(
    keyring: &Keyring,
    serial: &Serial,
    token: &TokenV1,
) -> Result<zeroize::Zeroizing<Vec<u8>>, TokenFault> {
    let sealed = token.seed.as_ref().ok_or(TokenFault::NoSeed)?;
    Ok(keyring.open(Purpose::Seed, serial.as_str(), sealed)?)
}

/// Opens a token's device PIN; empty if it has none.
///
/// # Errors
/// If it does not open.
pub fn device_pin(
    keyring: &Keyring,
    serial: &Serial,
    token: &TokenV1,
) -> Result<zeroize::Zeroizing<Vec<u8>>, TokenFault> {
    match &token.user_pin {
        Some(sealed) => Ok(keyring.open(Purpose::UserPin, serial.as_str(), sealed)?),
        None => Ok(zeroize::Zeroizing::new(Vec::new())),
    }
}

/// The registry: every type's variant and rules.
macro_rules! token_types {
    ($($variant:ident => $rules:path;)*) => {
        impl TokenType {
            /// All types, in the order in which they were added.
            pub const ALL: &'static [Self] = &[$(Self::$variant),*];

            /// The type's own rules.
            #[must_use]
            pub fn rules(self) -> &'static dyn TokenRules {
                match self {
                    $(Self::$variant => &$rules,)*
                }
            }
        }
    };
}

token_types! {
    Hmac => hmac::Hmac;
    Totp => totp::Totp;
    Pw => pw::Pw;
    Spass => spass::Spass;
    Motp => motp::Motp;
    Dpw => dpw::Dpw;
    Yubikey => yubikey::Yubikey;
    Ocra2 => ocra2::Ocra2;
    Forward => forward::Forward;
    Yubico => yubico::Yubico;
    Sms => sms::Sms;
    Email => email::Email;
    Voice => voice::Voice;
    Remote => remote::Remote;
    Radius => radius::Radius;
    Fido2 => fido2::Fido2;
    U2f => u2f::U2f;
    Qr => qr::Qr;
    Push => push::Push;
    Tan => tan::Tan;
}

impl TokenType {
    /// The type with this name in any case, as parameter or as stored.
    #[must_use]
    pub fn find(name: &str) -> Option<Self> {
        Self::ALL.iter().copied().find(|known| known.rules().profile().name.eq_ignore_ascii_case(name))
    }

    /// The value of the `type` parameter, lower case.
    #[must_use]
    pub fn name(self) -> &'static str {
        self.rules().profile().name
    }

    /// The type as clients see it in listings.
    #[must_use]
    pub fn stored_name(self) -> &'static str {
        self.rules().profile().stored_name
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    /// Detects a file without a registry line, and vice versa.
    #[test]
    fn every_file_of_the_folder_is_a_registered_type() {
        let folder = concat!(env!("CARGO_MANIFEST_DIR"), "/src/token");
        let files: BTreeSet<String> = std::fs::read_dir(folder)
            .unwrap()
            .map(|entry| entry.unwrap().file_name().into_string().unwrap())
            .filter(|name| {
                !["challenge.rs", "exchange.rs", "init.rs", "phone", "phone.rs", "profile.rs"]
                    .contains(&name.as_str())
            })
            .map(|name| name.trim_end_matches(".rs").to_owned())
            .collect();
        let registered: BTreeSet<String> =
            TokenType::ALL.iter().map(|known| known.name().to_owned()).collect();
        assert_eq!(files, registered);
        assert_eq!(registered.len(), TokenType::ALL.len(), "two types have the same name");
    }

    /// The stored form of a type is its position in the enum.
    #[test]
    fn registry_follows_the_stored_order() {
        assert!(TokenType::ALL.is_sorted());
    }

    #[test]
    fn names_are_those_clients_know() {
        let row = |known: TokenType| {
            (
                known.rules().profile().name,
                known.rules().profile().stored_name,
                known.rules().profile().serial_prefix,
                known.rules().profile().modes,
            )
        };
        assert_eq!(row(TokenType::Hmac), ("hmac", "HMAC", "OATH", Modes::Both));
        assert_eq!(row(TokenType::Totp), ("totp", "TOTP", "TOTP", Modes::Both));
        assert_eq!(row(TokenType::Pw), ("pw", "pw", "KIPW", Modes::Both));
        assert_eq!(row(TokenType::Spass), ("spass", "spass", "LSSP", Modes::Authenticate));
        assert_eq!(row(TokenType::Motp), ("motp", "mOTP", "LSMO", Modes::Both));
        assert_eq!(row(TokenType::Dpw), ("dpw", "DPW", "DOTP", Modes::Both));
        assert_eq!(row(TokenType::Yubikey), ("yubikey", "yubikey", "UBAM", Modes::Both));
        assert_eq!(row(TokenType::Ocra2), ("ocra2", "ocra2", "LSO2", Modes::Challenge));
        assert_eq!(row(TokenType::Forward), ("forward", "forward", "LSFW", Modes::Both));
        assert_eq!(row(TokenType::Yubico), ("yubico", "yubico", "UBCM", Modes::Both));
        assert_eq!(row(TokenType::Sms), ("sms", "sms", "LSSM", Modes::Challenge));
        assert_eq!(row(TokenType::Email), ("email", "email", "LSEM", Modes::Challenge));
        assert_eq!(row(TokenType::Voice), ("voice", "voice", "KIVO", Modes::Challenge));
        assert_eq!(row(TokenType::Remote), ("remote", "remote", "LSRE", Modes::Both));
        assert_eq!(row(TokenType::Radius), ("radius", "radius", "LSRA", Modes::Both));
        assert_eq!(row(TokenType::Fido2), ("fido2", "fido2", "FIDO2", Modes::Challenge));
        assert_eq!(row(TokenType::U2f), ("u2f", "u2f", "U2F", Modes::Challenge));
        assert_eq!(row(TokenType::Qr), ("qr", "qr", "LSQR", Modes::Challenge));
        assert_eq!(row(TokenType::Push), ("push", "push", "KIPT", Modes::Challenge));
        assert_eq!(row(TokenType::Tan), ("tan", "tan", "KITN", Modes::Both));
    }

    #[test]
    fn types_are_found_in_any_case() {
        for name in ["hmac", "HMAC", "Hmac"] {
            assert_eq!(TokenType::find(name), Some(TokenType::Hmac), "{name}");
        }
        for name in ["", "hotp", "hmac ", "hmacx"] {
            assert_eq!(TokenType::find(name), None, "{name}");
        }
    }

    #[test]
    fn counter_does_not_go_back_and_does_not_overflow() {
        let rules = TokenType::Hmac.rules();
        let mut usage = UsageV1 { next_counter: 7, ..UsageV1::default() };
        rules.advance(&mut usage, Proof::at(3));
        assert_eq!(usage.next_counter, 7);
        rules.advance(&mut usage, Proof::at(7));
        assert_eq!(usage.next_counter, 8);
        rules.advance(&mut usage, Proof::at(u64::MAX));
        assert_eq!(usage.next_counter, u64::MAX);
    }
}
