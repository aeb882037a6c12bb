//! `ANY /validate/simplecheck`: replies with an ASCII smiley such as `:-)`, which PAM modules compare byte for byte.

use std::convert::identity;

use tessera_api_http::call::Call;
use tessera_api_http::endpoint_doc::{Content, Doc, USER};
use tessera_api_http::error::Failure;
use tessera_api_http::reply::{Reply, ReplyOutcome};
use tessera_core::decide::login::validate::Verdict;

use super::check::{self, OPTIONS};
use super::idempotency::{self, hide_refusal};
use super::response::prompt;

const ACCEPTED: &str = ":-)";
const REJECTED: &str = ":-(";

pub(crate) const SIMPLECHECK: Doc =
    Doc::new("Checks a user's OTP and returns `:-)` or `:-(`.", &[Content::Other("text/html")])
        .notes("A challenge returns `:-(` followed by the transaction ID and the prompt.")
        .with_params(&[USER, OPTIONS])
        .extra_params("an option specific to the token type")
        .idempotent();

pub(crate) async fn simplecheck(mut call: Call) -> Result<Reply, Failure> {
    let mut request = check::read(&mut call);
    request.source.is_text_only = true;
    match idempotency::run(&call, request, identity).await {
        Ok(verdict) => Ok(render(&verdict)),
        Err(failure) => hide_refusal(failure, || Reply::html(REJECTED).outcome(ReplyOutcome::Rejected)),
    }
}

fn render(verdict: &Verdict) -> Reply {
    if verdict.accepted() {
        return Reply::html(ACCEPTED);
    }
    let remote = verdict.remote_challenge();
    let remote = remote.as_ref().map(|(transaction, message)| (transaction.as_str(), message.as_str()));
    let text = match verdict.challenge.as_ref().map(prompt).or(remote) {
        None => REJECTED.to_owned(),
        Some((transaction, message)) => format!("{REJECTED} {transaction} {message}").trim_end().to_owned(),
    };
    Reply::html(text).outcome(ReplyOutcome::Rejected)
}

#[cfg(test)]
mod tests {
    use tessera_core::decide::challenge::{ChallengeReply, ChallengedToken};
    use tessera_core::user::{Serial, TransactionId};

    use super::*;

    #[test]
    fn reply_bodies_match_byte_for_byte() {
        assert_eq!(&render(&Verdict::default()).body[..], b":-(");
        let one = ChallengedToken {
            transaction_id: TransactionId::from("18318002572596029"),
            message: "Please enter your otp value: ".to_owned(),
            serial: Serial::from("HA"),
            token_type: "HMAC",
            description: String::new(),
            attributes: Vec::new(),
        };
        let challenge = Some(ChallengeReply::One(one.clone()));
        let reply = render(&Verdict { challenge, ..Verdict::default() });
        assert_eq!(&reply.body[..], b":-( 18318002572596029 Please enter your otp value:");
        let transaction_id = TransactionId::from("72357964811218");
        let challenge = Some(ChallengeReply::Several { transaction_id, challenges: vec![one.clone(), one] });
        let reply = render(&Verdict { challenge, ..Verdict::default() });
        assert_eq!(&reply.body[..], b":-( 72357964811218 Multiple challenges submitted.");
    }
}
