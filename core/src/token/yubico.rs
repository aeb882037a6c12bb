//! `yubico`: a Yubikey verified by Yubico's validation service or a self-hosted server.

use data_encoding::BASE64;
use zeroize::Zeroizing;

use super::OtpPair;
use crate::algo::HashAlgorithm;
use crate::algo::yubikey::is_modhex;
use crate::decision::facts::{Answer, Question};
use crate::secret::constant_time_eq;
use crate::token::prelude::*;

pub(super) struct Yubico;

/// LinOTP's token info key for the public ID.
const TOKEN_ID: &str = "yubico.tokenid";
const ID_CHARS: usize = 12;
/// OTP length with and without the public ID.
const OTP_CHARS: u32 = 44;
const CODE_CHARS: usize = 32;
/// The default for `yubico.url`. Yubico's four legacy host names now point to the same service.
const URL: &str = "https://api.yubico.com/wsapi/2.0/verify";

impl TokenRules for Yubico {
    fn profile(&self) -> &'static Profile {
        const PROFILE: Profile = Profile::new("yubico", "yubico", "UBCM", LoginModes::Both);
        &PROFILE
    }

    fn enroll(&self, _: &mut Context<'_>, request: &Init, draft: &mut TokenDraft) -> Result<(), Stop> {
        let id = request.yubico_id.as_deref().ok_or(Refusal::MissingParameter(TOKEN_ID))?;
        let id: String = id.chars().take(ID_CHARS).collect();
        if id.chars().count() < ID_CHARS {
            let problem = text!(error_expected_first_id_chars, id_chars = ID_CHARS);
            return Err(Refusal::invalid(TOKEN_ID, problem).into());
        }
        draft.token.info.insert(TOKEN_ID.into(), InfoValue::Text(id.into()));
        draft.token.digits = OTP_CHARS;
        Ok(())
    }

    /// Queries the validation server only if the OTP starts with this token's public ID.
    fn question(&self, attempt: &Attempt<'_>) -> Result<Option<Question>, TokenError> {
        let Some(otp) = matching_otp(attempt) else { return Ok(None) };
        let client_id = attempt.settings.yubico_client_id();
        let (Some(client_id), Some(secret)) = (client_id, secret(attempt)?) else {
            return Err(TokenError::Unusable("yubico.id and yubico.secret are not configured"));
        };
        let (urls, client_id) = (urls(attempt.settings)?, client_id.to_owned());
        Ok(Some(Question::ValidateYubico { urls, client_id, secret, otp }))
    }

    /// An inconclusive reply is a server failure and does not count as a failed attempt.
    fn verify(&self, attempt: &Attempt<'_>) -> Result<Verification, TokenError> {
        match (attempt.answer, secret(attempt)?, matching_otp(attempt)) {
            (Some(Answer::Yubico { nonce, body }), Some(secret), Some(otp)) => {
                let is_correct = verdict(body, otp.expose(), nonce, &secret)
                    .ok_or(TokenError::Unusable("the validation server's reply was inconclusive"))?;
                Ok(Verification::accept_if(is_correct, Proof::with_counter(1)))
            }
            (Some(Answer::Unavailable(_)), ..) => {
                Err(TokenError::Unusable("no Yubico validation server responded"))
            }
            _ => Ok(Verification::WRONG),
        }
    }

    fn resync(&self, _: &Attempt<'_>, _: OtpPair<'_>) -> Result<Option<Proof>, TokenError> {
        Err(TokenError::Unusable("Yubico tokens cannot be resynchronized"))
    }
}

/// Returns the OTP if it starts with the token's public ID. The OTP is lowercased in case Caps Lock was on.
///
/// Malformed OTPs are rejected locally, because the server would not sign its reply to them.
fn matching_otp(attempt: &Attempt<'_>) -> Option<SecretText> {
    let id = token_info::text(&attempt.token.info, TOKEN_ID).filter(|id| id.len() >= ID_CHARS)?;
    let begin = attempt.otp.get(..id.len())?;
    let otp = SecretText::new(attempt.otp.to_ascii_lowercase());
    let is_complete = otp.expose().len() >= ID_CHARS + CODE_CHARS;
    let is_modhex = is_modhex(otp.expose());
    (begin.eq_ignore_ascii_case(id) && is_complete && is_modhex).then_some(otp)
}

/// Returns the validation URLs. Rejects Yubico's legacy HTTP URL, which would send the OTP in plaintext.
fn urls(settings: &Settings) -> Result<Vec<String>, TokenError> {
    let Some(configured) = settings.yubico_urls() else { return Ok(vec![URL.to_owned()]) };
    let urls: Vec<String> =
        configured.split(',').map(|url| url.trim().to_owned()).filter(|url| !url.is_empty()).collect();
    if urls.iter().any(|url| url.starts_with("http://") && url.contains("yubico.com")) {
        return Err(TokenError::Unusable("yubico.url: Yubico's servers require https"));
    }
    Ok(urls)
}

/// Returns the base64-encoded API key. An empty key counts as unset, because anyone could sign with it.
fn secret(attempt: &Attempt<'_>) -> Result<Option<SecretText>, TokenError> {
    let Some(text) = attempt.settings.decrypted_value("yubico.secret", attempt.keyring)? else {
        return Ok(None);
    };
    let text = SecretText::from(text.expose().trim());
    decode_api_key(&text).ok_or(TokenError::Unusable("yubico.secret is not base64"))?;
    Ok((!text.expose().is_empty()).then_some(text))
}

fn decode_api_key(secret: &SecretText) -> Option<Zeroizing<Vec<u8>>> {
    BASE64.decode(secret.expose().as_bytes()).map(Zeroizing::new).ok()
}

/// Returns whether the server accepted the OTP, or `None` if the reply is inconclusive.
///
/// The reply must be signed, match this request and report on the OTP itself (Yubico validation protocol 2.0).
/// `REPLAYED_REQUEST` is inconclusive, because the real result was sent in reply to another request with the same
/// nonce. Yubico's server omits the OTP and nonce for `BAD_OTP`, and old versions omit them for every status except
/// `OK`.
#[must_use]
pub fn verdict(body: &str, otp: &str, nonce: &str, secret: &SecretText) -> Option<bool> {
    let key = decode_api_key(secret).filter(|key| !key.is_empty())?;
    let value = |prefix: &str| body.lines().find_map(|line| line.trim().strip_prefix(prefix));
    let signature = BASE64.decode(value("h=")?.as_bytes()).ok()?;
    let echoes = [(value("nonce="), nonce), (value("otp="), otp)];
    let matches_request = echoes.iter().all(|&(echo, sent)| echo == Some(sent));
    let is_for_other_request = echoes.iter().any(|&(echo, sent)| echo.is_some_and(|echo| echo != sent));
    let is_signed = |line: &&str| line.contains('=') && !line.starts_with("h=");
    let mut lines: Vec<&str> = body.lines().map(str::trim).filter(is_signed).collect();
    lines.sort_unstable();
    let expected = HashAlgorithm::Sha1.hmac(&key, lines.join("&").as_bytes());
    match value("status=")? {
        _ if !constant_time_eq(&expected, &signature) || is_for_other_request => None,
        "OK" if matches_request => Some(true),
        "BAD_OTP" | "REPLAYED_OTP" => Some(false),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const OTP: &str = "vvincredibletrerdegkkrkkneieultcjdghrejjbckh";
    const NONCE: &str = "askjdnkajsndjkasndkjsnad";

    /// The signature comes from `printf 'nonce=…&otp=…&sl=25&status=OK&t=…' | openssl dgst -sha1 -hmac secret -binary |
    /// base64`.
    fn reply(status: &str, signature: &str) -> String {
        format!(
            "h={signature}\r\nt=2026-11-22T02:00:00Z0123\r\notp={OTP}\r\nnonce={NONCE}\r\nsl=25\r\nstatus={status}\r\n\r\n"
        )
    }

    #[test]
    fn requires_signed_reply_matching_request() {
        let key = SecretText::from("c2VjcmV0");
        let check = |body: &str| verdict(body, OTP, NONCE, &key);
        assert_eq!(check(&reply("OK", SIGNED_OK)), Some(true));
        assert_eq!(check(&reply("REPLAYED_OTP", REPLAYED_REPLY_SIGNATURE)), Some(false));
        assert_eq!(check(&reply("OK", REPLAYED_REPLY_SIGNATURE)), None, "tampered");
        assert_eq!(check(&reply("REPLAYED_OTP", SIGNED_OK)), None, "tampered");
        assert_eq!(check(&reply("OK", "")), None);
        assert_eq!(check(&reply("OK", SIGNED_OK).replace("h=", "x=")), None);
        assert_eq!((check("status=OK"), check("")), (None, None));
        let body = reply("OK", SIGNED_OK);
        assert_eq!(verdict(&body, OTP, "another nonce", &key), None);
        assert_eq!(verdict(&body, &OTP.replace('v', "c"), NONCE, &key), None);
        for other in ["YW5vdGhlcg==", "", "?"] {
            assert_eq!(verdict(&body, OTP, NONCE, &SecretText::from(other)), None, "{other}");
        }
    }

    /// Mimics `sendResp(S_BAD_OTP, …)` in `ykval-verify.php`. Signatures are computed as above.
    #[test]
    fn rejection_may_omit_otp_and_nonce() {
        let key = SecretText::from("c2VjcmV0");
        let check = |status: &str, signature: &str, more: &str| {
            let body =
                format!("h={signature}\r\nt=2026-11-22T02:00:00Z0123\r\n{more}status={status}\r\n\r\n");
            verdict(&body, OTP, NONCE, &key)
        };
        assert_eq!(check("BAD_OTP", "iJyGYI5YLUnEXRqqrZghnug6q4I=", ""), Some(false));
        assert_eq!(check("REPLAYED_OTP", "d6wpWKw9UayYIGJfR66qf8Qllcg=", ""), Some(false));
        assert_eq!(check("OK", "WOUhvm3F/GTVZUg7yLFkSyxyxWc=", ""), None, "OK requires OTP and nonce");
        assert_eq!(check("BAD_OTP", "WOUhvm3F/GTVZUg7yLFkSyxyxWc=", ""), None, "tampered");
        let other_signature = "LGnreWOkM+y3jVKpvL9tvFBfF0w=";
        assert_eq!(check("BAD_OTP", other_signature, "nonce=another\r\n"), None, "reply to another request");
    }

    const SIGNED_OK: &str = "wAkSCXBszAsgFYZpZY+zhhviOz4=";
    const REPLAYED_REPLY_SIGNATURE: &str = "Bqq5TFG1M1ZvTSGws54CB7agXRA=";
}
