//! Static properties of token types.

use super::{LoginModes, ResponseMode};
use crate::policy::catalogue::Action;

/// The properties shared by all tokens of a type.
#[derive(Clone, Copy, Debug)]
pub struct Profile {
    /// The value of the `type` parameter, lower case.
    pub name: &'static str,
    /// The name shown in token lists. Client scripts depend on it.
    pub stored_name: &'static str,
    /// The prefix of generated serials, upper case.
    pub serial_prefix: &'static str,
    pub modes: LoginModes,
    /// Whether whitespace in an OTP is ignored, since apps display digits in groups. False for user-chosen values and
    /// values that a remote server checks.
    pub ignores_whitespace: bool,
    /// Whether the token's PIN is checked even if the policy says to ignore the PIN.
    pub always_checks_pin: bool,
    /// Whether the type has a device PIN, which `admin/setPin` changes.
    pub has_device_pin: bool,
    /// Whether a token can be identified by an OTP alone. False if OTPs are checked remotely, depend on a challenge, or
    /// are chosen by users.
    pub supports_otp_lookup: bool,
    /// The policy action that limits how many future OTPs can be listed, or `None` if listing is unsupported.
    pub otp_listing_limit: Option<&'static Action<i64>>,
    /// Whether a resync requires the challenge for each of the two OTPs.
    pub resync_needs_challenges: bool,
    /// Whether a resynchronization may reset the fail counter (setting `DefaultResetFailCount`).
    pub resync_resets_failures: bool,
    /// Whether the PIN alone triggers a challenge. Otherwise the request must contain `data` or `challenge` as well.
    pub pin_triggers_challenge: bool,
    /// Whether a wrong answer counts only against the challenges of its own transaction.
    pub binds_transactions: bool,
    pub response_mode: ResponseMode,
    pub prompt: &'static str,
}

impl Profile {
    pub(super) const fn new(
        name: &'static str,
        stored_name: &'static str,
        serial_prefix: &'static str,
        modes: LoginModes,
    ) -> Self {
        Self {
            name,
            stored_name,
            serial_prefix,
            modes,
            ignores_whitespace: true,
            always_checks_pin: false,
            has_device_pin: false,
            supports_otp_lookup: false,
            otp_listing_limit: None,
            resync_needs_challenges: false,
            resync_resets_failures: false,
            pin_triggers_challenge: false,
            binds_transactions: false,
            response_mode: ResponseMode::ByTransaction,
            prompt: "Otp:",
        }
    }
}
