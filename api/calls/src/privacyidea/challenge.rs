//! Challenges in privacyIDEA's `multi_challenge` format.

use serde_json::{Value, json};
use tessera_api_http::reply::png_uri;
use tessera_core::decide::challenge::ChallengedToken;
use tessera_core::decide::login::passkey::PasskeyChallenge;
use tessera_core::decide::login::validate::Verdict;
use tessera_core::record::TokenType;
use tessera_core::token::parse_push_prompt;

use super::{merge, privacyidea_type};

/// Client modes in order of preference.
const MODES: [&str; 3] = ["interactive", "webauthn", "poll"];

/// Returns one entry per challenge that a plugin can display.
pub(super) fn entries(verdict: &Verdict) -> Vec<Value> {
    if let Some(issued) = &verdict.challenge {
        return issued
            .tokens()
            .iter()
            .filter_map(|token| entry(token, issued.transaction_id().as_str()))
            .collect();
    }
    let remote = verdict.detail.iter().filter_map(|detail| detail.remote_challenge());
    remote.map(|(transaction, message)| interactive_entry(&transaction, "", "remote", &message)).collect()
}

/// Builds the `detail` for these entries. The last entry's fields are repeated at the top level.
pub(super) fn detail(entries: &[Value]) -> Value {
    let all = |name| entries.iter().filter_map(|entry| entry.get(name)?.as_str()).collect::<Vec<_>>();
    let mut distinct = all("message");
    distinct.sort_unstable();
    distinct.dedup();
    let mut detail = entries.last().cloned().unwrap_or_else(|| json!({}));
    let summary = json!({
        "multi_challenge": entries,
        "transaction_ids": all("transaction_id"),
        "messages": all("message"),
        "message": distinct.join(", "),
        "preferred_client_mode": MODES.into_iter().find(|mode| all("client_mode").contains(mode)).unwrap_or("interactive"),
    });
    merge(&mut detail, summary);
    detail
}

/// Builds the `detail` for the PAM module.
///
/// If all challenges are pushes, the module polls silently, so the user would never see which button to press. Adding
/// an entry of another type makes the module show the message as a prompt and start polling after the user presses
/// Enter.
pub(super) fn detail_for_pam(verdict: &Verdict, mut entries: Vec<Value>) -> Value {
    let names_button = |token: &&ChallengedToken| {
        token.effective_type() == Some(TokenType::Push) && !parse_push_prompt(&token.message).0.is_empty()
    };
    let mut detail = detail(&entries);
    if let Some(issued) = &verdict.challenge
        && let Some(push) = issued.tokens().iter().find(names_button)
        && entries.iter().all(|entry| entry.get("type").is_some_and(|name| name == "push"))
    {
        let instruction = detail.get("message").and_then(Value::as_str).unwrap_or_default();
        let message = format!("{instruction}, then press Enter: ");
        entries.push(interactive_entry(
            issued.transaction_id().as_str(),
            push.serial.as_str(),
            "prompt",
            &message,
        ));
        merge(&mut detail, json!({ "multi_challenge": entries, "message": message }));
    }
    detail
}

/// Builds eduMFA's challenge for a login without a username.
pub(super) fn usernameless_entry(issued: &PasskeyChallenge) -> Value {
    let PasskeyChallenge { challenge, rp_id, user_verification } = issued;
    let request = json!({ "challenge": challenge, "rpId": rp_id, "userVerification": user_verification });
    let attributes = json!({ "hideResponseInput": false, "webAuthnSignRequest": request });
    let mut entry = interactive_entry(challenge, "", "", "");
    merge(&mut entry, json!({ "client_mode": "webauthn", "attributes": attributes }));
    entry
}

fn interactive_entry(transaction: &str, serial: &str, token_type: &str, message: &str) -> Value {
    json!({
        "transaction_id": transaction,
        "serial": serial,
        "type": privacyidea_type(token_type),
        "client_mode": "interactive",
        "message": message,
    })
}

fn entry(token: &ChallengedToken, transaction: &str) -> Option<Value> {
    let object = |name| serde_json::from_str::<Value>(token.attribute(name)?).ok();
    let extra = match (token.effective_type()?, token.enrollment_url(), object("registerrequest")) {
        (_, Some(link), _) => {
            json!({ "enroll_via_multichallenge": true, "enroll_via_multichallenge_optional": false, "link": link, "image": png_uri(link)? })
        }
        (_, _, Some(options)) => json!({
            "enroll_via_multichallenge": true,
            "enroll_via_multichallenge_optional": false,
            "type": "passkey",
            "client_mode": "webauthn",
            "passkey_registration": options,
        }),
        (TokenType::Push, ..) => push_fields(&token.message),
        (TokenType::Fido2, ..) => json!({
            "client_mode": "webauthn",
            "attributes": { "hideResponseInput": true, "webAuthnSignRequest": with_transports(object("signrequest")?) },
        }),
        (TokenType::Qr, ..) => {
            json!({ "message": "Scan the code with your app, then enter the code it displays", "image": png_uri(&token.message)? })
        }
        (TokenType::Ocra2, ..) => {
            json!({ "message": format!("Enter the response to challenge {}", token.attribute("challenge")?) })
        }
        (TokenType::U2f, ..) => return None,
        _ => json!({}),
    };
    let mut entry =
        interactive_entry(transaction, token.serial.as_str(), token.effective_type()?.name(), &token.message);
    merge(&mut entry, extra);
    Some(entry)
}

fn push_fields(message: &str) -> Value {
    let (button, needs_code) = parse_push_prompt(message);
    let mode = if needs_code { "interactive" } else { "poll" };
    let mut fields = json!({ "client_mode": mode, "attributes": { "hideResponseInput": !needs_code } });
    if !button.is_empty() {
        merge(&mut fields, json!({ "presence_answer": button }));
    }
    fields
}

/// Adds default transports, which privacyIDEA always includes.
fn with_transports(mut request: Value) -> Value {
    if let Some(Value::Object(key)) = request.pointer_mut("/allowCredentials/0") {
        key.entry("transports").or_insert_with(|| json!(["usb", "ble", "nfc", "internal"]));
    }
    request
}
