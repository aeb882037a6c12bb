//! `/auth`: test pages that submit a login like any other client and reveal only the result.

use std::sync::Arc;

use http::StatusCode;
use tessera_api_http::reply::{ReplyOutcome, svg_uri};
use tessera_core::decide::challenge::ChallengedToken;
use tessera_core::decide::login::validate::{Check, Verdict};
use tessera_core::decide::selfservice::login_page::LoginPageInfo;
use tessera_core::decide::selfservice::verify_factor::responds_out_of_band;
use tessera_core::record::{ChallengeV1, Key, Record};
use tessera_core::secret::constant_time_eq;
use tessera_core::state::StateRead as _;

use super::layout::{PortalLayout, PortalPage, Viewer};
use crate::components::text_field;
use crate::flow::Flow;
use crate::prelude::*;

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
    let viewer = Viewer::anonymous(&call, &Flow::Portal);
    let content = render(&call, viewer, challenge, accepted.filter(|_| challenge.is_none()));
    let info = LoginPageInfo::default();
    Ok(PortalLayout { is_bare: true, ..PortalLayout::new(&call, &info) }
        .page(viewer, &content)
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
async fn challenge_for_ticket(call: &Call) -> Result<Option<Arc<ChallengeV1>>, Failure> {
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

fn render(
    call: &Call,
    viewer: Viewer<'_>,
    challenge: Option<&ChallengedToken>,
    accepted: Option<bool>,
) -> PortalPage {
    let (address, user) = (format!("/{}", call.caller.action), call.params.text("user").unwrap_or_default());
    let has_separate_pin_field = address == "/auth/index3";
    let accepts_challenge_data = PATHS.iter().skip(3).any(|path| *path == address);
    let oob_challenge =
        challenge.filter(|challenge| TokenType::find(challenge.token_type).is_some_and(responds_out_of_band));
    let ticket =
        oob_challenge.and_then(|open| ticket(call, open.transaction_id.as_str())).unwrap_or_default();
    let poll_url =
        oob_challenge.map(|open| format!("{address}?transactionid={}&ticket={ticket}", open.transaction_id));
    let secret = |name: &str, label: &str| {
        let input = html! { input.input id=(name) name=(name) type="password" autocomplete="off"; };
        field(name, label, "", None, &input)
    };
    let verdict = accepted.map(|accepted| match accepted {
        true => (Tone::Success, viewer.say(msg::portal_login_successful)),
        false => (Tone::Error, viewer.say(msg::portal_login_failed)),
    });
    let pages = [
        ("/auth/index", viewer.say(msg::portal_pin_and_code_in)),
        ("/auth/index3", viewer.say(msg::portal_pin_and_code_in_separate)),
        ("/auth/challenge-response", viewer.say(msg::portal_challenge_response)),
    ];
    let body = html! {
        form.card.form-card method="post" action=(address) data-wait=[poll_url] {
            @if let Some((tone, title)) = verdict { div role="status" { (Note::new(tone, title, "").inline()) } }
            @if let Some(challenge) = challenge {
                @let message = challenge.message.as_str();
                @let code = challenge.enrollment_url().or(Some(message).filter(|message| message.contains("://")));
                (hidden_input("user", user)) (hidden_input("transactionid", challenge.transaction_id.as_str())) (hidden_input("ticket", &ticket))
                @if let Some(code) = code { img.qr.large src=(svg_uri(code)) alt=(viewer.say(msg::common_qr_code)); }
                @if !message.is_empty() && code != Some(message) { p { (message) } }
                (secret("pass", viewer.say(msg::common_response)))
            } @else {
                (text_field("user", viewer.say(msg::common_username), "", user))
                (secret("pass", if has_separate_pin_field || accepts_challenge_data { viewer.say(msg::common_pin) } else { viewer.say(msg::portal_pin_and_code) }))
                @if has_separate_pin_field { (secret("otp", viewer.say(msg::common_code))) }
                @if accepts_challenge_data { (text_field("data", viewer.say(msg::portal_challenge_data), "", "")) }
            }
            button.button.main.wide { (viewer.say(msg::portal_check)) }
        }
        ul.else { @for (other, name) in pages { @if other != address { li { a href=(other) { (name) } } } } }
    };
    let lead = viewer.say(msg::common_real_login_uses_up);
    PortalPage::narrow(viewer.say(msg::portal_test_login), lead, body)
}
