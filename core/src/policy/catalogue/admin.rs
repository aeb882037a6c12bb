//! Scope `admin`: what administrators may do with tokens and users, in the realms of the policy.

use super::{actions, family};
use crate::policy::scope::Scope::Admin;

actions! { DEFINITIONS in Admin;
    /// Administrators may enable tokens.
    ENABLE: bool = "enable";
    /// Administrators may disable tokens and end the sessions of users.
    DISABLE: bool = "disable";
    /// Administrators may remove tokens.
    REMOVE: bool = "remove";
    /// Administrators may reset fail counters.
    RESET: bool = "reset";
    /// Administrators may resynchronise tokens.
    RESYNC: bool = "resync";
    /// Administrators may assign tokens. Both the token and the user must be in the policy's realms.
    ASSIGN: bool = "assign";
    /// Administrators may unassign tokens.
    UNASSIGN: bool = "unassign";
    /// Administrators may replace lost tokens.
    LOST_TOKEN: bool = "losttoken";
    /// Administrators may copy the PIN of a token to another one.
    COPY_TOKEN_PIN: bool = "copytokenpin";
    /// Administrators may copy the owner of one token to another token.
    COPY_TOKEN_USER: bool = "copytokenuser";
    /// Administrators may unpair a token from its app.
    UNPAIR: bool = "unpair";
    /// Administrators may look up when a TOTP token generated an OTP.
    TOTP_LOOKUP: bool = "totp_lookup";
    /// Administrators may look up the owner of a token.
    TOKEN_OWNER: bool = "tokenowner";
    /// Administrators may view a token's challenges.
    CHECK_STATUS: bool = "checkstatus";
    /// Administrators may trigger a user's challenges and check OTPs without the PIN. Intended for the service accounts
    /// of plug-ins.
    TRIGGER_CHALLENGE: bool = "triggerchallenge";
    /// Administrators may change the properties of tokens: description, phone number, windows, OTP length, validity,
    /// counters and their limits.
    SET: bool = "set";
    /// Administrators may set the PIN of tokens.
    SET_OTP_PIN: bool = "setOTPPIN";
    /// Administrators may set the device PIN of mOTP tokens.
    SET_MOTP_PIN: bool = "setMOTPPIN";
    /// Administrators may set the device PIN of OCRA2 tokens.
    SET_OCRA_PIN: bool = "setOCRAPIN";
    /// Administrators may set a token's realms. The policy must cover both the old and the new realms.
    MANAGE_TOKEN: bool = "manageToken";
    /// Administrators may import token files into a realm.
    IMPORT: bool = "import";
    /// Administrators may look up a token by OTP.
    GET_SERIAL: bool = "getserial";
    /// Administrators may list the users of a realm.
    USERLIST: bool = "userlist";
    /// Administrators may fetch OTP values of tokens.
    GETOTP: bool = "getotp";
    /// Administrators may list tokens. Granting any other admin action in a realm also grants this action.
    SHOW: bool = "show";
}

family! { INIT in Admin, "init": bool, "Administrators may enroll tokens of type ", ".";
    "DPW" "EMAIL" "FIDO2" "FORWARD" "HMAC" "MOTP" "OCRA2" "PUSH" "PW" "QR" "RADIUS" "REMOTE" "SMS" "SPASS" "TAN"
    "TOTP" "U2F" "VOICE" "YUBICO" "YUBIKEY"
}

/// Returns the `init<TYPE>` action name for a token type.
#[must_use]
pub fn init_action_name(token_type: &str) -> String {
    format!("init{}", token_type.to_uppercase())
}

/// A legacy alias of `initHMAC`. It is not listed but still accepted in policies.
pub const INIT_ETNG: &str = "initETNG";
