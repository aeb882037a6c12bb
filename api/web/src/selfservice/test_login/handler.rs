//! `/auth`: test pages that submit a login like any other client and reveal only the result.

use std::sync::Arc;

use http::StatusCode;
use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_http::reply::{Reply, ReplyOutcome, svg_uri, web_page};
use tessera_core::decide::login::validate::{Check, Verdict};
use tessera_core::decide::selfservice::verify_factor::responds_out_of_band;
use tessera_core::record::{Key, Record, TokenType};
use tessera_core::secret::{SecretText, constant_time_eq};
use tessera_core::state::StateRead as _;

use super::view::TestLoginPage;
use crate::brand::Brand;
use crate::flow::Flow;
use crate::selfservice::layout::{Navigation, PortalLayout, Viewer};

/// LinOTP's test pages. All but the first three ask for the PIN and issue a challenge.
pub(crate) const PATHS: [&str; 8] = [
    "/auth/",
    "/auth/index",
    "/auth/index3",
    "/auth/challenge-response",
    "/auth/challenge_response",
    "/auth/qrtoken",
    "/auth/pushtoken",
    "/auth/ocra2",
];

/// `ANY /auth/…`.
pub(crate) async fn page(mut call: Call) -> Result<Reply, Failure> {
    let address = format!("/{}", call.caller.action);
    let issued = challenge_for_ticket(&call).await?;
    if !call.page_request.is_post && call.params.has("ticket") {
        let is_pending = issued.is_some_and(|issued| issued.open);
        return Ok(Reply::empty(
            if is_pending { StatusCode::NO_CONTENT } else { StatusCode::OK },
            ReplyOutcome::Ok,
        ));
    }
    let (verdict, accepted, outcome) = match issued {
        _ if !call.page_request.is_post => (None, None, ReplyOutcome::Ok),
        // The phone has responded. Treat the request as rejected for rate limiting. Otherwise each page reload would
        // count as a success and cancel out failed guesses.
        Some(issued) if !issued.open => (None, Some(issued.valid), ReplyOutcome::Rejected),
        _ => {
            let verdict = check(&mut call).await?;
            let accepted = verdict.accepted();
            (Some(verdict), Some(accepted), if accepted { ReplyOutcome::Ok } else { ReplyOutcome::Rejected })
        }
    };
    let challenge = verdict.as_ref().and_then(|verdict| verdict.challenges().first());
    let code = challenge.and_then(|challenge| {
        challenge
            .enrollment_url()
            .or(Some(challenge.message.as_str()).filter(|message| message.contains("://")))
    });
    let oob_challenge =
        challenge.filter(|challenge| TokenType::find(challenge.token_type).is_some_and(responds_out_of_band));
    let ticket = oob_challenge
        .and_then(|challenge| ticket(&call, challenge.transaction_id.as_str()))
        .unwrap_or_default();
    let (image, wait) = (
        code.map(svg_uri),
        oob_challenge
            .map(|challenge| format!("{address}?transactionid={}&ticket={ticket}", challenge.transaction_id)),
    );
    let page = TestLoginPage {
        address: &address,
        user: call.params.text("user").unwrap_or_default(),
        has_separate_pin_field: address == "/auth/index3",
        accepts_challenge_data: PATHS.iter().skip(3).any(|path| *path == address),
        accepted: accepted.filter(|_| challenge.is_none()),
        challenge: challenge.map(|challenge| {
            (
                challenge.transaction_id.as_str(),
                if code == Some(&challenge.message) { "" } else { challenge.message.as_str() },
            )
        }),
        image: image.as_deref(),
        poll_url: wait.as_deref(),
        ticket: &ticket,
    };
    let viewer = Viewer::anonymous(&call, &Flow::Portal);
    Ok(web_page(
        PortalLayout {
            brand: Brand::load(&call.shared.node.configuration()),
            site: "Tessera",
            navigation: Navigation::None,
            ..PortalLayout::default()
        }
        .page(viewer, &page.render(viewer)),
    )
    .outcome(outcome))
}

async fn check(call: &mut Call) -> Result<Verdict, Failure> {
    let mut parts = ["pass", "otp"].map(|name| call.params.take_secret(name).unwrap_or_default());
    if !call.shared.node.configuration().settings.prepends_pin() {
        parts.reverse();
    }
    let request = Check {
        user: call.user(),
        pass: Some(SecretText::new(parts.iter().map(SecretText::expose).collect::<String>())),
        transaction_id: call.params.get_owned("transactionid"),
        options: call.params.get_owned("data").map(|text| ("data".to_owned(), text)).into_iter().collect(),
        ..Check::default()
    };
    match call.run_as_action("validate/check", request).await {
        Err(Failure::Refused { .. }) => Ok(Verdict::default()),
        result => result,
    }
}

/// Returns a ticket that authenticates polling requests, so that the PIN need not be embedded in the page.
fn ticket(call: &Call, transaction: &str) -> Option<String> {
    let digest = call.shared.node.keyring().fingerprint(format!("test login {transaction}").as_bytes());
    Some(tessera_core::text::base64url::encode(&digest.ok()?))
}

/// Returns the requested challenge if the request has a valid ticket for it.
async fn challenge_for_ticket(
    call: &Call,
) -> Result<Option<Arc<tessera_core::record::ChallengeV1>>, Failure> {
    let (Some(id), Some(sent)) = (call.params.non_empty("transactionid"), call.params.non_empty("ticket"))
    else {
        return Ok(None);
    };
    if !ticket(call, id).is_some_and(|expected| constant_time_eq(expected.as_bytes(), sent.as_bytes())) {
        return Ok(None);
    }
    let state = call.shared.node.store().barrier().await.map_err(|error| Failure::Run(error.into()))?;
    let Some(Record::Challenge(challenge)) = state.record(&Key::Challenge(id.into())).map(|slot| slot.record)
    else {
        return Ok(None);
    };
    Ok(Some(challenge))
}
