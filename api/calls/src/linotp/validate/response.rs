//! Renders the result of a check and its details.

use std::collections::BTreeMap;

use tessera_api_http::reply::{QR_WIDTH, QrOptions, image_tag};
use tessera_core::decide::challenge::{ChallengeReply, ChallengedToken};
use tessera_core::decide::login::detail::LoginDetail;
use tessera_core::decide::login::validate::Verdict;
use tessera_core::token::Attribute;

use super::detail;
use crate::prelude::*;

/// Clients match on this string.
pub(super) const MULTIPLE_CHALLENGES: &str = "Multiple challenges submitted.";

#[derive(Serialize, JsonSchema)]
#[schemars(rename = "LoginChallenge")]
pub(super) struct Challenge<'a> {
    /// Identifies the challenge. Send it with the response.
    transactionid: &'a str,
    // privacyIDEA's clients read this name.
    /// Alias of `transactionid`.
    transaction_id: &'a str,
    /// The prompt for the user.
    message: &'a str,
    linotp_tokenserial: &'a str,
    linotp_tokentype: &'a str,
    linotp_tokendescription: &'a str,
    #[serde(flatten)]
    #[schemars(skip)]
    attributes: Members<Member<'a>>,
}

/// A field specific to the token type.
#[derive(Serialize)]
#[serde(untagged)]
enum Member<'a> {
    Text(&'a str),
    Code { value: &'a str, img: String },
    Json(Value),
}

impl<'a> From<&'a Attribute> for Member<'a> {
    fn from(attribute: &'a Attribute) -> Self {
        match attribute {
            Attribute::Text(text) => Self::Text(text),
            Attribute::Code(url) => Self::Code { value: url, img: image_tag(url, Some(QR_WIDTH), None) },
            Attribute::Seed(url) => {
                Self::Code { value: url.expose(), img: image_tag(url.expose(), Some(QR_WIDTH), None) }
            }
            Attribute::Json(text) => Self::Json(serde_json::from_str(text).unwrap_or_default()),
        }
    }
}

impl<'a> From<&'a ChallengedToken> for Challenge<'a> {
    fn from(token: &'a ChallengedToken) -> Self {
        Self {
            transactionid: token.transaction_id.as_str(),
            transaction_id: token.transaction_id.as_str(),
            message: &token.message,
            linotp_tokenserial: token.serial.as_str(),
            linotp_tokentype: token.token_type,
            linotp_tokendescription: &token.description,
            attributes: Members(
                token.attributes.iter().map(|(name, attribute)| (name.clone(), attribute.into())).collect(),
            ),
        }
    }
}

/// The challenge, plus the audit log's failure reason if a policy exposes it.
#[derive(Serialize)]
struct CheckDetail<'a> {
    #[serde(flatten)]
    challenge: IssuedChallenges<'a>,
    #[serde(flatten)]
    failure: Members<detail::Member>,
}

pub(super) fn prompt(challenge: &ChallengeReply) -> (&str, &str) {
    match challenge {
        ChallengeReply::One(token) => (token.transaction_id.as_str(), &token.message),
        ChallengeReply::Several { transaction_id, .. } => (transaction_id.as_str(), MULTIPLE_CHALLENGES),
    }
}

/// Reads the options for returning a challenge as a QR code. An empty `qr` counts as absent.
pub(super) fn qr_options(params: &Params) -> Option<QrOptions> {
    let form = params.non_empty("qr")?.to_owned();
    Some(QrOptions { form, width: params.number("width").unwrap_or(None), alt: params.get_owned("alt") })
}

fn remote_qr_reply(qr: &QrOptions, verdict: &Verdict) -> Option<Reply> {
    let (transaction, message) = verdict.remote_challenge().filter(|(_, message)| !message.is_empty())?;
    let details = [("transactionid".to_owned(), transaction), ("message".to_owned(), message.clone())];
    Some(qr.reply(&message, Some(&message), &details))
}

fn challenge_qr_reply(qr: &QrOptions, challenge: &ChallengeReply) -> Option<Reply> {
    let (transaction, message) = prompt(challenge);
    if message.is_empty() {
        return None;
    }
    let mut details = vec![
        ("transactionid".to_owned(), transaction.to_owned()),
        ("message".to_owned(), message.to_owned()),
    ];
    if let ChallengeReply::One(token) = challenge {
        details.push(("linotp_tokenserial".to_owned(), token.serial.to_string()));
        details.push(("linotp_tokentype".to_owned(), token.token_type.to_owned()));
        details.push(("linotp_tokendescription".to_owned(), token.description.clone()));
        details.extend(token.attributes.iter().map(|(name, attribute)| match attribute {
            Attribute::Seed(url) => (name.clone(), url.expose().to_owned()),
            Attribute::Text(text) | Attribute::Code(text) | Attribute::Json(text) => {
                (name.clone(), text.clone())
            }
        }));
    }
    let text = challenge.tokens().iter().find_map(ChallengedToken::enrollment_url).unwrap_or(message);
    Some(qr.reply(text, Some(message), &details))
}

/// Builds the reply to a failed login. The reply does not reveal why the login failed.
pub(super) fn login_failed() -> Reply {
    reply::login_result(false).outcome(ReplyOutcome::Rejected)
}

/// Renders a verdict as JSON or as a QR code.
pub(super) fn render(verdict: &Verdict, qr: Option<&QrOptions>) -> Reply {
    let reply = render_with_detail(verdict.accepted(), verdict, qr);
    reply.unwrap_or_else(|| reply::login_result(verdict.accepted())).rejected_unless(verdict.accepted())
}

/// Renders a verdict with a custom `result.value`.
pub(super) fn render_as<V: Serialize>(value: &V, verdict: &Verdict) -> Reply {
    let reply = render_with_detail(value, verdict, None);
    reply.unwrap_or_else(|| reply::success(value, 0, NO_DETAIL)).rejected_unless(verdict.accepted())
}

/// Renders the reply if it has a `detail`.
fn render_with_detail<V: Serialize>(value: V, verdict: &Verdict, qr: Option<&QrOptions>) -> Option<Reply> {
    if let Some(reply) = qr.and_then(|qr| remote_qr_reply(qr, verdict)) {
        return Some(reply);
    }
    if let Some(challenge) = &verdict.challenge {
        return Some(
            qr.and_then(|qr| challenge_qr_reply(qr, challenge))
                .unwrap_or_else(|| render_challenge(value, challenge, verdict)),
        );
    }
    if let Some(members) = detail::from_verdict(verdict) {
        return Some(reply::success(value, 0, Some(members)));
    }
    verdict.auth_info.as_ref().map(|info| reply::success(value, 0, Some(json!({ "auth_info": info }))))
}

fn render_challenge<V: Serialize>(value: V, challenge: &ChallengeReply, verdict: &Verdict) -> Reply {
    let failure = verdict.detail.as_ref().filter(|detail| matches!(detail, LoginDetail::Failure(_)));
    let failure = detail::merge_fields(Vec::new(), failure);
    reply::success(value, 0, Some(CheckDetail { challenge: challenge.into(), failure }))
}

#[derive(Serialize)]
#[serde(untagged)]
enum IssuedChallenges<'a> {
    One(Challenge<'a>),
    Several {
        challenges: BTreeMap<&'a str, Challenge<'a>>,
        transactionid: &'a str,
        transaction_id: &'a str,
        message: &'static str,
    },
}

impl<'a> From<&'a ChallengeReply> for IssuedChallenges<'a> {
    fn from(challenge: &'a ChallengeReply) -> Self {
        match challenge {
            ChallengeReply::One(token) => Self::One(token.into()),
            ChallengeReply::Several { transaction_id, challenges } => {
                let challenges =
                    challenges.iter().map(|token| (token.serial.as_str(), token.into())).collect();
                let id = transaction_id.as_str();
                Self::Several {
                    challenges,
                    transactionid: id,
                    transaction_id: id,
                    message: MULTIPLE_CHALLENGES,
                }
            }
        }
    }
}

/// Returns the `detail` fields that describe a challenge.
pub(crate) fn challenge_fields(challenge: &ChallengeReply) -> serde_json::Map<String, Value> {
    let Ok(Value::Object(members)) = serde_json::to_value(IssuedChallenges::from(challenge)) else {
        return serde_json::Map::new();
    };
    members
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};
    use tessera_api_http::params::{BodyKind, decode};
    use tessera_core::user::{Serial, TransactionId};

    use super::*;

    fn token(serial: &str, transaction: &str) -> ChallengedToken {
        ChallengedToken {
            transaction_id: TransactionId::from(transaction),
            message: "Please enter your otp value: ".to_owned(),
            serial: Serial::from(serial),
            token_type: "HMAC",
            description: String::new(),
            attributes: Vec::new(),
        }
    }

    fn json_of(verdict: &Verdict) -> Value {
        serde_json::from_slice(&render(verdict, None).body).unwrap()
    }

    #[test]
    fn plain_verdicts_have_no_detail() {
        for accepted in [true, false] {
            let value: Value =
                serde_json::from_slice(&render_as(&accepted, &Verdict::default()).body).unwrap();
            assert_eq!(value["result"], json!({"status": true, "value": accepted}));
            assert_eq!((&value["id"], value.get("detail")), (&json!(0), None));
        }
    }

    #[test]
    fn auth_info_is_a_list_of_pairs() {
        let auth_info = Some(vec![("pin_length".to_owned(), 3), ("otp_length".to_owned(), 6)]);
        let value = json_of(&Verdict { auth_info, ..Verdict::default() });
        assert_eq!(value["detail"], json!({"auth_info": [["pin_length", 3], ["otp_length", 6]]}));
    }

    #[test]
    fn challenge_fields_match_linotp() {
        let challenge = Some(ChallengeReply::One(token("HA", "18318002572596029")));
        let value = json_of(&Verdict { challenge, ..Verdict::default() });
        assert_eq!(
            value["detail"],
            json!({"transactionid": "18318002572596029", "transaction_id": "18318002572596029",
                "message": "Please enter your otp value: ",
                "linotp_tokenserial": "HA", "linotp_tokentype": "HMAC", "linotp_tokendescription": ""})
        );
        let attributes = vec![
            ("request".to_owned(), Attribute::Text("10 EUR".to_owned())),
            ("ocraurl".to_owned(), Attribute::Code("lseqr://req?tr=1".to_owned())),
        ];
        let ocra2 = ChallengedToken { attributes, ..token("O", "1") };
        let challenge = Some(ChallengeReply::One(ocra2));
        let value = json_of(&Verdict { challenge, ..Verdict::default() });
        assert_eq!(value["detail"]["request"], "10 EUR");
        let img = image_tag("lseqr://req?tr=1", Some(250), None);
        assert_eq!(value["detail"]["ocraurl"], json!({"value": "lseqr://req?tr=1", "img": img}));
        let challenges = vec![token("HB", "72357964811218.01"), token("HA", "72357964811218.02")];
        let transaction_id = TransactionId::from("72357964811218");
        let challenge = Some(ChallengeReply::Several { transaction_id, challenges });
        let value = json_of(&Verdict { challenge, ..Verdict::default() });
        assert_eq!(value["detail"]["transactionid"], "72357964811218");
        assert_eq!(value["detail"]["transaction_id"], "72357964811218");
        assert_eq!(value["detail"]["message"], "Multiple challenges submitted.");
        assert_eq!(value["detail"]["challenges"]["HB"]["transactionid"], "72357964811218.01");
        assert_eq!(value["detail"]["challenges"]["HA"]["linotp_tokenserial"], "HA");
    }

    /// The expected message is taken from LinOTP.
    #[test]
    fn policy_adds_failure_reason_to_challenge() {
        let detail = Some(LoginDetail::Failure("challenge created".to_owned()));
        let one = ChallengeReply::One(token("HA", "1"));
        let transaction_id = TransactionId::from("2");
        let several = ChallengeReply::Several { transaction_id, challenges: vec![token("HB", "2.01")] };
        for challenge in [one, several] {
            let verdict =
                Verdict { challenge: Some(challenge), detail: detail.clone(), ..Verdict::default() };
            assert_eq!(json_of(&verdict)["detail"]["error"], "challenge created");
            let without_detail = Verdict { detail: None, ..verdict };
            assert_eq!(json_of(&without_detail)["detail"].get("error"), None);
        }
    }

    #[test]
    fn qr_reply_requires_qr_parameter_and_challenge() {
        let params = |query: &str| decode(Some(query), BodyKind::None, b"").unwrap();
        assert!(qr_options(&params("qr=")).is_none());
        let options = qr_options(&params("qr=img&width=99")).unwrap();
        let plain = render(&Verdict::default(), Some(&options));
        assert!(plain.body.starts_with(b"{"));
        let challenge = Some(ChallengeReply::One(token("HA", "1")));
        let image = render(&Verdict { challenge, ..Verdict::default() }, Some(&options));
        let text = std::str::from_utf8(&image.body).unwrap();
        assert!(
            text.starts_with(
                "<img id=\"challenge_qrcode\" alt=\"Please enter your otp value: \" width=99 src="
            )
        );
    }
}
