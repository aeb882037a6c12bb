//! Maps privacyIDEA's token types to Tessera's.

pub(super) const TYPES: [(&str, &str); 19] = [
    ("hotp", "hmac"),
    ("paper", "hmac"),
    ("totp", "totp"),
    ("motp", "motp"),
    ("pw", "pw"),
    ("registration", "pw"),
    ("spass", "spass"),
    ("yubikey", "yubikey"),
    ("yubico", "yubico"),
    ("sms", "sms"),
    ("email", "email"),
    ("remote", "remote"),
    ("radius", "radius"),
    ("tan", "tan"),
    ("push", "push"),
    ("edupush", "push"),
    ("u2f", "u2f"),
    ("webauthn", "fido2"),
    ("passkey", "fido2"),
];

pub(super) fn tessera_type(old: &str) -> Option<&'static str> {
    TYPES.iter().find(|(name, _)| name.eq_ignore_ascii_case(old)).map(|(_, new)| *new)
}

/// Returns the type name as used in policies. Returns `None` for `paper` and `registration`, so that a rule for one of
/// them is not widened to the more general type that replaces it.
pub(super) fn policy_type(old: &str) -> Option<String> {
    let is_narrow = ["paper", "registration"].iter().any(|name| name.eq_ignore_ascii_case(old));
    tessera_type(old).filter(|_| !is_narrow).map(str::to_uppercase)
}
