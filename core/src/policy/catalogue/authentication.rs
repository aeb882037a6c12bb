//! Scope `authentication`: how users are authenticated.

use super::AllowedValues::{ListOf, OneOf, Range};
use super::actions;
use crate::policy::scope::Scope::Authentication;
use crate::policy::value::{AuthCache, LockDuration, OtpPinMode, OtpSeparator, WordList};

type Text = Box<str>;

/// The longest wait for another server, which leaves its user time to answer a push.
pub(crate) const FORWARD_SECONDS_MAX: i64 = 60;

actions! { DEFINITIONS in Authentication;
    /// Selects what users enter before the OTP: the token PIN (0, `token_pin`), their resolver password (1, password),
    /// nothing (2, `only_otp`), or anything (3, `ignore_pin`).
    OTPPIN: OtpPinMode = "otppin",
        OneOf(&["0", "1", "2", "3", "token_pin", "password", "only_otp", "ignore_pin"]);
    /// A separator character, such as "," (written in quotes). After the PIN or password, users may type the separator
    /// followed by their OTP, or by push, sms, email or phone to request a challenge.
    OTP_SEPARATOR: OtpSeparator = "otp_separator";
    /// Space-separated protocols that RADIUS clients may use besides PAP. They work only for HOTP and TOTP tokens that
    /// either have no PIN or store their PIN encrypted.
    ///
    /// # Details
    ///
    /// These protocols do not work with directory passwords, challenges, push, tokens other than HOTP and TOTP,
    /// forwarding, automatic resynchronization or the rules for users without a token. At most 100 OTPs ahead are
    /// tried. If the protocol is not allowed or the user has no suitable token, the login is rejected without
    /// counting a failure. `mschapv2` replies carry 128-bit MPPE keys, or error 691.
    RADIUS_CHAP: WordList = "radius_chap", ListOf(&["chap", "mschapv2"]);
    /// Users without a token log in with their resolver password.
    PASSTHRU: bool = "passthru";
    /// Users without a token are accepted without any credential check.
    PASS_ON_NO_TOKEN: bool = "passOnNoToken";
    /// `mfa_login=false` lets a local administrator who has no token sign in with the password alone, as plugins must.
    ///
    /// The policy has to name both the account and the realm `linotp_admins`. Other administrators always need a token.
    MFA_LOGIN: bool = "mfa_login";
    /// Space-separated token types that issue a challenge when only the PIN is sent; `*` means all types.
    ///
    /// # Details
    ///
    /// The client answers with the OTP and the reply's `transactionid` or `state`, at any node but through the same
    /// entry point. Sending the PIN and OTP together still works. A wrong response always raises the fail counter.
    /// With `otppin=ignore_pin`, any input triggers a challenge, and also counts as a failure if it could have been
    /// an OTP.
    ///
    /// A `forward` token is challenged if its own type or its target's is listed. Listing `remote` or `radius` relays
    /// the other server's challenges. If Tessera checks such a token's PIN, the PIN alone prompts for the OTP.
    CHALLENGE_RESPONSE: Text = "challenge_response";
    /// Space-separated servers to forward logins to: `radius://host:port/?secret=...`, HTTP or HTTPS URLs. The
    /// secret is stored encrypted and shown as encsecret.
    ///
    /// # Details
    ///
    /// The user's local tokens are ignored unless you add `forward_on_no_token` or `forward_learn`.
    ///
    /// An HTTP server receives all request parameters as a form, and its `detail` reaches the client unchanged.
    /// Add `?verify_ssl_certificate=false` to accept any certificate.
    ///
    /// The server that issues a challenge checks its answer, and receives the polls for it. Add
    /// `?service_account=NAME&secret=PASSWORD` to forward `triggerchallenge` too, as that administrator of privacyIDEA.
    /// Such a URL cannot also have `user:password@`. Without a service account, Tessera challenges its own tokens.
    ///
    /// A RADIUS server receives a PAP request, and the `State` of its challenge becomes the `transactionid`.
    /// Percent-encode commas, spaces, `&` and `%` in the secret. Replies from another machine need a
    /// Message-Authenticator, unless the URL has `allow_unsigned=true`. That stays until you set it to `false`.
    ///
    /// The next server is tried if one is unreachable, returns HTTP 502 or 503, or sends no RADIUS reply within its
    /// share of the timeout. A late Access-Accept still counts, so a rejection from the next server waits until the
    /// earlier one has timed out. Each node tries unresponsive servers, and unresponsive addresses of a host name, last
    /// until they answer again.
    ///
    /// A password in a URL is encrypted too. An `encsecret` works only on the same cluster, and only an Owner may use
    /// it with a URL that no stored policy has. Other administrators must enter the secret again.
    FORWARD_SERVER: Text = "forward_server";
    /// Logins are forwarded only for users without a token.
    FORWARD_ON_NO_TOKEN: bool = "forward_on_no_token";
    /// The `forward_server` of this policy asks for a push, so its answer to a password alone counts as both factors.
    ///
    /// # Details
    ///
    /// Use this action for a service such as Duo, and only if that service never accepts a login without a second factor.
    /// Without the action, an application rejects a password alone, even if the other server has accepted it. The action
    /// has no effect on the `forward_server` of another policy, or on a sign-in in the browser.
    ///
    /// A login waits 60 seconds for the server, unless this policy also has `forward_timeout`. A code or a method must follow
    /// the password after a comma, as in `password,123456` or `password,phone`. Tessera sends the two fields of OpenVPN's static
    /// challenge in the same form.
    FORWARD_PUSH: bool = "forward_push";
    /// When `forward_server` accepts a login, the user's token in Tessera is updated to match, so that Tessera can take
    /// over later.
    ///
    /// # Details
    ///
    /// A policy with both actions outranks every other policy's `forward_server`. It also outranks the
    /// `forward_on_no_token` of a policy that was migrated or has its own server.
    FORWARD_LEARN: bool = "forward_learn";
    /// How many seconds to wait for `forward_server`. The default is 3.6.
    ///
    /// # Details
    ///
    /// The timeout covers all servers together, and your clients must wait longer. Without this action, a login
    /// waits only 1.5 seconds if every server has timed out three times in a row and none has been slow before. The
    /// same goes for the servers of `remote` and `radius` tokens.
    FORWARD_TIMEOUT: i64 = "forward_timeout", Range(1, FORWARD_SECONDS_MAX);
    /// The URL that receives responses from OCRA2 apps. Add more URLs as `qrtanurl.<id>`.
    ///
    /// # Details
    ///
    /// The placeholders are `<serial>`, `<transactionid>`, `<user>` and `<password>`. The last two come from the
    /// request parameters `callback.user` and `callback.password`. A request selects a URL with `callback.id`, or
    /// none with `no_callback`. The same applies to `qrtanurl_init`.
    QRTANURL: Text = "qrtanurl";
    /// The URL that receives rollout confirmations from OCRA2 apps. Add more URLs as `qrtanurl_init.<id>`.
    QRTANURL_INIT: Text = "qrtanurl_init";
    /// Space-separated token types for which clients receive offline authentication data.
    ///
    /// # Details
    ///
    /// A client that sends `use_offline=true` receives the token's public key in `detail.offline`, or in
    /// `offline_info` from `/validate/check_status`.
    ///
    /// The Windows and PAM plugins of privacyIDEA receive a passkey's public key (`fido2`) or hashes of the next 100
    /// OTPs (`hmac`). Refills end when the token is disabled or locked, or gets a new PIN or owner.
    SUPPORT_OFFLINE: WordList = "support_offline", ListOf(&["qr", "u2f", "forward", "fido2", "hmac"]);
    /// How long and how many times a client may reuse the PIN and OTP of a successful login, such as 10s/2. The maximum
    /// is one day.
    ///
    /// # Details
    ///
    /// Without a count, as in `8h`, reuse is unlimited for that time. It applies to RADIUS, PAM and
    /// `/validate/check`, for the same user, client address and Calling-Station-Id, but never to a challenge
    /// response, a push or an empty password. The cluster stores a keyed hash. Blocking the token or changing the
    /// PIN, password or cluster key ends the reuse at once.
    AUTH_CACHE: AuthCache = "auth_cache";
    /// How long a token stays locked after too many failures: seconds, or a duration such as 15m. 0 disables automatic
    /// unlocking.
    ///
    /// The duration doubles with each consecutive lock, up to one day.
    ///
    /// # Details
    ///
    /// This overrides the setting `DefaultLockEnds`. The policy is matched against the token's owner, or against the
    /// realms of an unassigned token. An existing lock keeps its duration, but an indefinite lock gets one at the
    /// next login attempt. If the policy cannot be evaluated, the failure still counts and the lock is indefinite for
    /// now.
    LOCK_ENDS: LockDuration = "lock_ends";
    /// A token that has reached its usage limit or the end of its validity is disabled at the next attempt.
    DISABLE_ON_AUTHENTICATION_EXCEED: bool = "disable_on_authentication_exceed";
    /// A token that has reached its usage limit or the end of its validity is deleted at the next login attempt.
    DELETE_ON_AUTHENTICATION_EXCEED: bool = "delete_on_authentication_exceed";
    /// Forward tokens do not change their target's fail counter.
    NO_FAILCOUNTER_FORWARDING: bool = "forwardtoken:no_failcounter_forwarding";
    /// Whether FIDO2 authenticators verify their user at login: required, preferred or discouraged.
    FIDO2_USER_VERIFICATION: WordList = "fido2_user_verification_requirement",
        OneOf(&["required", "preferred", "discouraged"]);
    /// Lets a passkey sign in alone although it was never used with the password. For directories that check no passwords.
    ///
    /// # Details
    ///
    /// An invitation link is then the whole account, and the help desk can sign in as these users. See
    /// [passkeys](tokens.md#without-a-password).
    FIDO2_WITHOUT_PASSWORD: bool = "fido2_without_password";
    /// Among the matching policies that have a priority, the lowest number wins, however specific the others are.
    ///
    /// # Details
    ///
    /// See [priorities](policy-matching.md#priorities).
    PRIORITY: i64 = "policy_priority";
}

actions! { MESSAGES in Authentication;
    /// After a successful login with an SMS token the next OTP is sent immediately.
    AUTOSMS: bool = "autosms";
    /// When validating by serial, the `challenge` parameter may be used to trigger an SMS without the PIN.
    TRIGGER_SMS: bool = "trigger_sms";
    /// Text of an SMS, with the placeholders `<otp>`, `<serial>` and `<transactionid>`.
    SMSTEXT: Text = "smstext";
    /// A request cannot override the text of an SMS.
    ENFORCE_SMSTEXT: bool = "enforce_smstext";
    /// Space-separated SMS providers, tried in order.
    SMS_PROVIDER: Text = "sms_provider";
    /// Send SMS to the user's number in the resolver instead of the number stored in the token.
    SMS_DYNAMIC_MOBILE_NUMBER: bool = "sms_dynamic_mobile_number";
    /// Space-separated e-mail providers, tried in order.
    EMAIL_PROVIDER: Text = "email_provider";
    /// Text of an e-mail, with the placeholders `<otp>`, `<serial>` and `${attribute}`.
    EMAILTEXT: Text = "emailtext";
    /// Subject of an e-mail, with the same placeholders as emailtext.
    EMAILSUBJECT: Text = "emailsubject";
    /// Send e-mail to the user's address in the resolver instead of the address stored in the token.
    DYNAMIC_EMAIL_ADDRESS: bool = "dynamic_email_address";
    /// Space-separated voice providers, tried in order.
    VOICE_PROVIDER: Text = "voice_provider";
    /// Text of a voice call, with the placeholder `{otp}`.
    VOICE_MESSAGE: Text = "voice_message";
    /// The language of voice calls.
    VOICE_LANGUAGE: Text = "voice_language";
    /// Call the phone number that the resolver returns for the user, instead of the number stored in the token.
    VOICE_DYNAMIC_MOBILE_NUMBER: bool = "voice_dynamic_mobile_number";
    /// Space-separated push providers, tried in order.
    PUSH_PROVIDER: Text = "push_provider";
}

actions! { APPS in Authentication;
    /// The URL that receives pairing responses for QR tokens. By default, it is derived from the public URL.
    ///
    /// # Details
    ///
    /// Point it at `/validate/pair`.
    QRTOKEN_PAIRING_URL: Text = "qrtoken_pairing_callback_url";
    /// The SMS number that receives pairing responses for QR tokens.
    QRTOKEN_PAIRING_SMS: Text = "qrtoken_pairing_callback_sms";
    /// The URL that receives challenge responses for QR tokens. By default, it is derived from the public URL.
    ///
    /// # Details
    ///
    /// Point it at `/validate/check_t`.
    QRTOKEN_CHALLENGE_URL: Text = "qrtoken_challenge_callback_url";
    /// The SMS number that receives challenge responses for QR tokens.
    QRTOKEN_CHALLENGE_SMS: Text = "qrtoken_challenge_callback_sms";
    /// ID of a pairing certificate. Accepted for LinOTP's clients, but has no effect.
    QRTOKEN_PAIRING_CERT: Text = "qrtoken_pairing_cert";
    /// The URL that receives pairing responses for push tokens. By default, it is derived from the public URL.
    ///
    /// # Details
    ///
    /// Point it at `/ttype/push` for the privacyIDEA Authenticator, or at `/validate/pair` for LinOTP's app.
    /// Enrollment fails if it names the wrong endpoint. Unknown paths are accepted, because a proxy may rewrite them.
    PUSHTOKEN_PAIRING_URL: Text = "pushtoken_pairing_callback_url";
    /// The URL that receives challenge responses for push tokens. Required for challenges.
    PUSHTOKEN_CHALLENGE_URL: Text = "pushtoken_challenge_callback_url";
    /// How users confirm a login in the privacyIDEA Authenticator: by picking one of three buttons (presence), with a
    /// single tap (plain), or by typing a code from the phone (code), which suits VPNs.
    ///
    /// # Details
    ///
    /// The default is `presence`: the login shows a letter, and picking the wrong button ends the login. Each request
    /// needs its own confirmation. The setting `PUSH_CHALLENGE_PROMPT` replaces the app's default prompt.
    /// A passkey that approves a login has a number to match, unless this is `plain`. At an application with
    /// `--push-wait`, the default is `plain`.
    PUSH_CONFIRMATION: WordList = "push_confirmation", OneOf(&["presence", "plain", "code"]);
    /// How many seconds a login waits for confirmation, for clients that cannot poll.
    ///
    /// # Details
    ///
    /// Use this with `push_confirmation=plain`, and give the client a longer timeout. With a letter or a code,
    /// Tessera replies immediately, because the user needs to see the reply.
    /// A RADIUS request without a password always waits, by default for 30 seconds. An application's `--push-wait` takes
    /// the place of this action.
    PUSH_WAIT: i64 = "push_wait", Range(0, 60);
    /// A push token or passkey is disabled when its owner reports a login attempt as fraudulent.
    ///
    /// # Details
    ///
    /// The report is recorded in the audit log even without this action.
    PUSH_ALARM: bool = "push_alarm";
}
