//! The OCRA2 app rollout. The app gets a shared secret, derives its key from that secret and an out-of-band activation
//! code, and then proves possession of the key by answering a challenge.

use data_encoding::{BASE32_NOPAD, HEXLOWER};
use zeroize::Zeroizing;

use super::{SEED_BYTES, build_url, callback, challenge_builder, challenge_data, signature};
use crate::algo::ocra::Suite;
use crate::algo::{HashAlgorithm, pbkdf2, seed};
use crate::decide::directory::user::{identify_user, tokens_of};
use crate::decide::stored::transaction_id::fresh_id;
use crate::policy::catalogue::authentication::{QRTANURL, QRTANURL_INIT};
use crate::record::token_info::set_text;
use crate::secret::{Purpose, Sealed};
use crate::token::challenge;
use crate::token::hmac::requested_seed;
use crate::token::prelude::*;

/// LinOTP's token info key for the rollout phase.
const ROLLOUT: &str = "rollout";
/// LinOTP's token info key for the encrypted shared secret.
pub(crate) const SHARED_SECRET: &str = "sharedSecret";
/// LinOTP's token info key for the activation nonce.
const NONCE: &str = "nonce";

const NONCE_BYTES: usize = 64;
/// Length of the key derivation salt, which is taken from the end of the nonce.
const SALT_BYTES: usize = 8;
const ITERATIONS: u32 = 10_000;
/// The apps expect this length regardless of the suite's hash.
const KEY_BYTES: usize = 32;

/// Returns the last completed phase, or `None` once the rollout is finished.
pub(super) fn phase(info: &TokenInfo) -> Option<&str> {
    token_info::text(info, ROLLOUT)
}

/// Returns true if the token has not been activated yet. Until activation, no response is accepted.
pub(super) fn awaits_activation(info: &TokenInfo) -> bool {
    phase(info) == Some("1")
}

pub(super) fn clear(info: &mut TokenInfo) {
    for key in [ROLLOUT, SHARED_SECRET, NONCE] {
        info.remove(key);
    }
}

/// Phase 2: a correct response completes the roll-out.
pub(super) fn finish(token: &TokenV1) -> Option<TokenV1> {
    if !token.info.contains_key(ROLLOUT) {
        return None;
    }
    let mut token = token.clone();
    clear(&mut token.info);
    Some(token)
}

/// In phase 2, returns the token reset to phase 1 after too many wrong answers, so that the activation has to be
/// repeated.
pub(super) fn reset_activation(token: &TokenV1, settings: &Settings, wrong_answers: u32) -> Option<TokenV1> {
    if phase(&token.info) != Some("2") || wrong_answers < settings.ocra_activation_attempts() {
        return None;
    }
    let mut token = token.clone();
    set_text(&mut token.info, ROLLOUT, "1");
    Some(token)
}

/// Finds the user's only token with a rollout in progress. Used when an activation request has no serial.
pub(super) fn find(cx: &mut Context<'_>, request: &Init) -> Result<Serial, Stop> {
    let Some(user) = identify_user(cx, &request.user)?.into_known_user()? else {
        return Err(Refusal::MissingParameter("serial").into());
    };
    let mut found = Vec::new();
    for serial in tokens_of(cx, &user) {
        let rolling_out = cx
            .view
            .token(&serial)
            .is_some_and(|token| token.token_type == TokenType::Ocra2 && token.info.contains_key(ROLLOUT));
        if rolling_out {
            found.push(serial);
        }
    }
    match <[Serial; 1]>::try_from(found) {
        Ok([serial]) => Ok(serial),
        Err(found) if found.is_empty() => Err(Refusal::NotFound(
            format!("user {} has no ocra2 token with a pending rollout", user.login).into(),
        )
        .into()),
        Err(_) => Err(Refusal::AmbiguousSerial(user.login).into()),
    }
}

/// Phase 0: stores the supplied or generated shared secret. The token stays disabled until it is activated.
pub(super) fn begin(
    cx: &mut Context<'_>,
    request: &Init,
    draft: &mut TokenDraft,
    suite: &Suite,
) -> Result<(), Stop> {
    let secret = requested_seed(cx, request, SEED_BYTES)?
        .ok_or_else(|| Refusal::invalid("genkey", "the rollout requires genkey=1 or an otpkey"))?;
    let sealed = cx.facts.keyring.seal(
        Purpose::Seed,
        &shared_secret_context(draft.serial.as_str()),
        secret.expose().as_bytes(),
        cx.random.bytes(),
    )?;
    clear(&mut draft.token.info);
    set_text(&mut draft.token.info, ROLLOUT, "1");
    set_text(&mut draft.token.info, SHARED_SECRET, &sealed.to_text());
    draft.token.active = false;
    let token_ref = (&draft.serial, &draft.token);
    let callback = callback::url(cx, &QRTANURL_INIT, &request.ocra.callback, token_ref, "")?;
    let parameters = [("sh", secret.expose()), ("os", suite.text.as_str()), ("se", draft.serial.as_str())];
    let import = SecretText::new(build_url("init", &parameters, &callback));
    draft.detail = vec![
        ("sharedsecret", EnrollmentDetail::Text(secret.clone())),
        ("url", EnrollmentDetail::Text(SecretText::new(callback))),
        ("app_import", EnrollmentDetail::Text(import.clone())),
        ("ocraurl", EnrollmentDetail::Code(import)),
    ];
    draft.seed = Some(secret);
    Ok(())
}

/// Phase 1: derives the key, enables the token, and issues a challenge to verify that the app has the same key.
pub(super) fn activate(
    cx: &mut Context<'_>,
    request: &Init,
    draft: &mut TokenDraft,
    suite: &Suite,
    code: &SecretText,
) -> Result<(), Stop> {
    let secret = shared_secret(cx, draft)?;
    let activation = activation_bytes(code)?;
    let nonce: [u8; NONCE_BYTES] = cx.random.bytes();
    let key = derive_key(&secret, &activation, &nonce);
    let nonce = HEXLOWER.encode(&nonce);
    set_text(&mut draft.token.info, ROLLOUT, "2");
    set_text(&mut draft.token.info, NONCE, &nonce);
    draft.token.active = true;
    draft.seed = Some(SecretText::new(HEXLOWER.encode(&key)));

    let message = request.ocra.message.as_deref().unwrap_or_default();
    let challenge = challenge_builder::generate(&mut cx.random, suite, None, message)?;
    let id = fresh_id(cx, 0)?;
    let token_ref = (&draft.serial, &draft.token);
    let callback = callback::url(cx, &QRTANURL, &request.ocra.callback, token_ref, id.as_str())?;
    let mut parameters = vec![
        ("se", draft.serial.as_str()),
        ("no", nonce.as_str()),
        ("tr", id.as_str()),
        ("ch", challenge.as_str()),
    ];
    if !message.is_empty() {
        parameters.push(("me", message));
    }
    let url = build_url("nonce", &parameters, &callback);
    let signature = signature(suite, &key, &url);
    let import = format!("{url}&si={signature}");
    let data = challenge_data(&draft.serial, (&challenge, &callback), message, "");
    let new_challenge = NewChallenge { message: import.clone(), data, attributes: Vec::new() };
    challenge::store(cx, &draft.serial, &draft.token, &id, &new_challenge);
    let text = |value: String| EnrollmentDetail::Text(SecretText::new(value));
    draft.detail = vec![
        ("nonce", text(nonce)),
        ("transactionid", text(id.to_string())),
        ("challenge", text(challenge)),
        ("url", text(callback)),
        ("signature", text(signature)),
        ("app_import", text(import.clone())),
        ("ocraurl", EnrollmentDetail::Code(SecretText::new(import))),
    ];
    Ok(())
}

/// `PBKDF2-HMAC-SHA256(shared secret || activation || nonce without salt, salt)`.
fn derive_key(secret: &[u8], activation: &[u8], nonce: &[u8; NONCE_BYTES]) -> Zeroizing<Vec<u8>> {
    let (head, salt) = nonce.split_at(NONCE_BYTES - SALT_BYTES);
    let password = Zeroizing::new([secret, activation, head].concat());
    pbkdf2::derive(HashAlgorithm::Sha256, &password, salt, ITERATIONS, KEY_BYTES)
}

/// Decodes an activation code: base32 followed by a two-digit hex XOR checksum. Users type it by hand, so mix-ups
/// between `O` and `0` are corrected based on which part they occur in.
fn activation_bytes(code: &SecretText) -> Result<Zeroizing<Vec<u8>>, Refusal> {
    let error = |problem: &str| Refusal::invalid("activationcode", problem);
    let input: Zeroizing<String> =
        Zeroizing::new(code.expose().chars().filter(|c| !matches!(c, '-' | ' ' | '=')).collect());
    let input = Zeroizing::new(input.to_ascii_uppercase());
    let (text, check) = input
        .len()
        .checked_sub(2)
        .and_then(|at| input.split_at_checked(at))
        .ok_or_else(|| error("too short"))?;
    let text = Zeroizing::new(text.replace('0', "O"));
    let bytes = BASE32_NOPAD.decode(text.as_bytes()).map(Zeroizing::new).map_err(|_| error("not base32"))?;
    let sum = bytes.iter().fold(0, |sum, byte| sum ^ byte);
    if bytes.is_empty() || u8::from_str_radix(&check.replace('O', "0"), 16) != Ok(sum) {
        return Err(error("the checksum does not match; check the code for typos"));
    }
    Ok(bytes)
}

/// Decrypts the shared secret from phase 0. Fails unless a rollout is in progress.
fn shared_secret(cx: &Context<'_>, draft: &TokenDraft) -> Result<Zeroizing<Vec<u8>>, Stop> {
    let refuse =
        |problem: &str| Stop::from(Refusal::Invalid(format!("token {}: {problem}", draft.serial).into()));
    let stored = token_info::text(&draft.token.info, SHARED_SECRET)
        .ok_or_else(|| refuse("no rollout is in progress"))?;
    let sealed = Sealed::from_text(stored).ok_or_else(|| refuse("the shared secret is corrupt"))?;
    let text =
        cx.facts.keyring.open(Purpose::Seed, &shared_secret_context(draft.serial.as_str()), &sealed)?;
    seed::key_bytes(&text).map_err(|problem| refuse(&problem.to_string()))
}

/// Returns the associated data for the encrypted shared secret.
pub(crate) fn shared_secret_context(serial: &str) -> String {
    format!("{serial}/{SHARED_SECRET}")
}

#[cfg(test)]
mod tests {
    use super::*;

    const CODE: &str = "GEZDGNBVGY3TQOJQ01";

    #[test]
    fn derives_key_from_secret_activation_code_and_nonce() {
        let secret: Vec<u8> = (0..0x14).collect();
        let nonce: Vec<u8> = (0x80..0xc0).collect();
        let activation = activation_bytes(&SecretText::from(CODE)).unwrap();
        assert_eq!(activation.as_slice(), b"1234567890");
        let key = derive_key(&secret, &activation, &nonce.try_into().unwrap());
        let expected = "bd4df6f5d28366bc59d7bcb91936f41201dbef6768e3754cd02775df6f177064";
        assert_eq!(HEXLOWER.encode(&key), expected);

        // Check a signature and a response made with the derived key.
        let suite = Suite::parse("OCRA-1:HOTP-SHA256-8:C-QA64").unwrap();
        let url = "lseqr://req?tr=12345678901234567&ch=abcdefg&me=abcdefg";
        assert_eq!(
            build_url("req", &[("tr", "12345678901234567"), ("ch", "abcdefg"), ("me", "abcdefg")], ""),
            url
        );
        let expected = "410353f91f61b6fa5685f6172bd3f63ac298448a7d7e5d97a62656c0abd39ebd";
        assert_eq!(signature(&suite, &key, url), expected);
        let question = format!("abcdefg0000{}", "Z".repeat(53));
        let input = crate::algo::ocra::Input { question: &question, ..Default::default() };
        assert_eq!(crate::algo::ocra::code(&suite, &key, &input).unwrap().as_str(), "39056699");
    }

    #[test]
    fn activation_code_parsing_is_lenient() {
        for input in ["gezd-gnbv-gy3t-qojq-o1", "GEZDGNBVGY3TQ0JQ01", "GEZDGNBVGY3TQOJQO1", CODE] {
            let bytes = activation_bytes(&SecretText::from(input)).unwrap();
            assert_eq!(bytes.as_slice(), b"1234567890", "{input}");
        }
        for bad in [
            "",
            "01",
            "0",
            "GEZDGNBVGY3TQOJQ02",
            "GEZDGNBVGY3TQOJR01",
            "GEZDGNBVGY3TQOJQ0X",
            "1EZDGNBV01",
            "ü1",
        ] {
            assert!(activation_bytes(&SecretText::from(bad)).is_err(), "{bad}");
        }
    }
}
