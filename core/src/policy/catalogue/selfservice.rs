//! Scope `selfservice`: what users may do with their own tokens. Everything is denied unless a policy allows it.

use super::AllowedValues::{OneOf, Range};
use super::{actions, family};
use crate::policy::scope::Scope::Selfservice;
use crate::policy::value::IntOrDuration;

type Text = Box<str>;

actions! { DEFINITIONS in Selfservice;
    /// Users may assign themselves an unassigned token.
    ASSIGN: bool = "assign";
    /// Users may unassign a token.
    UNASSIGN: bool = "unassign";
    /// Users may delete a token.
    DELETE: bool = "delete";
    /// Users may disable a token.
    DISABLE: bool = "disable";
    /// Users may enable a token.
    ENABLE: bool = "enable";
    /// Users may resynchronise a token.
    RESYNC: bool = "resync";
    /// Users may test a token.
    VERIFY: bool = "verify";
    /// Users may reset a token's fail counter.
    RESET: bool = "reset";
    /// Users may set a token's PIN, and must set one during enrollment.
    SET_OTP_PIN: bool = "setOTPPIN";
    /// Users may set a token's description.
    SET_DESCRIPTION: bool = "setDescription";
    /// Users may set the device PIN of an mOTP token.
    SET_MOTP_PIN: bool = "setMOTPPIN";
    /// Users may view the history of their tokens.
    HISTORY: bool = "history";
    /// Users may look up a token by OTP.
    GET_SERIAL: bool = "getserial";
    /// Users may activate a QR token.
    ACTIVATE_QR_TOKEN: bool = "activate_QRToken";
    /// Users may activate a push token.
    ACTIVATE_PUSH_TOKEN: bool = "activate_PushToken";
    /// Users may activate an OCRA2 token.
    ACTIVATE_OCRA2: bool = "activate_OCRA2";
    /// A legacy alias of `activate_OCRA2`.
    ACTIVATE_QR2: bool = "activateQR2";
}

actions! { SETTINGS in Selfservice;
    /// Minimum length of a PIN that users set.
    OTP_PIN_MIN_LENGTH: i64 = "otp_pin_minlength", Range(0, 99);
    /// Maximum length of a PIN that users set.
    OTP_PIN_MAX_LENGTH: i64 = "otp_pin_maxlength", Range(0, 99);
    /// The character classes that a PIN must contain: c letters, n digits, s special characters, o others.
    ///
    /// A leading '-' forbids all other characters. With a leading '+', one character from any listed class is enough.
    OTP_PIN_CONTENTS: Text = "otp_pin_contents";
    /// The OTP length of HMAC tokens that users enroll themselves.
    HMAC_OTPLEN: i64 = "hmac_otplen", OneOf(&["6", "8"]);
    /// The hash algorithm for HMAC tokens that users enroll: 1 SHA-1, 2 SHA-256, 3 SHA-512.
    HMAC_HASHLIB: i64 = "hmac_hashlib", OneOf(&["1", "2", "3"]);
    /// The OTP length of TOTP tokens that users enroll themselves.
    TOTP_OTPLEN: i64 = "totp_otplen", OneOf(&["6", "8"]);
    /// The hash algorithm for TOTP tokens that users enroll: 1 SHA-1, 2 SHA-256, 3 SHA-512.
    TOTP_HASHLIB: i64 = "totp_hashlib", OneOf(&["1", "2", "3"]);
    /// The time step of TOTP tokens that users enroll, in seconds.
    TOTP_TIMESTEP: i64 = "totp_timestep", OneOf(&["30", "60"]);
    /// If 0, an SMS token must use the user's number from the resolver.
    EDIT_SMS: i64 = "edit_sms", OneOf(&["0", "1"]);
    /// If 0, an e-mail token must use the user's address from the resolver.
    EDIT_EMAIL: i64 = "edit_email", OneOf(&["0", "1"]);
    /// All users sign in with their password and a token. Without this action, only those who have a token need it.
    ///
    /// # Details
    ///
    /// This action, `mfa_3_fields` and the page texts are needed before the user is known, so only a policy's client
    /// and time limit them.
    ///
    /// With `mfa_login=false` or `fresh_factor=0`, the policy's users sign in with their password alone, unless another
    /// policy turns the action on.
    MFA_LOGIN: bool = "mfa_login";
    /// The login page has a separate field for the OTP.
    MFA_3_FIELDS: bool = "mfa_3_fields";
    /// Users without a token log in with just their password, even if an OTP is otherwise required.
    MFA_PASS_ON_NO_TOKEN: bool = "mfa_passOnNoToken";
    /// Users may add, remove or unlock tokens and set PINs only if they have verified a second factor within this
    /// period (for example, 10m). The default is five minutes, and 0 disables the check.
    FRESH_FACTOR: IntOrDuration = "fresh_factor";
    /// Helpdesk contact details shown to users.
    HELPDESK_TEXT: Text = "helpdesk_text";
    /// Text shown at the bottom of every page.
    FOOTER_TEXT: Text = "footer_text";
    /// URL of the legal notice (imprint).
    IMPRINT_URL: Text = "imprint_url";
    /// URL of the privacy notice.
    PRIVACY_NOTICE_URL: Text = "privacy_notice_url";
}

family! { ENROLL in Selfservice, "enroll": bool, "Users may enroll tokens of type ", ".";
    "DPW" "EMAIL" "FIDO2" "FORWARD" "HMAC" "MOTP" "OCRA2" "PUSH" "PW" "QR" "RADIUS" "REMOTE" "SMS" "SPASS" "TAN"
    "TOTP" "YUBICO"
}
