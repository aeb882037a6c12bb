//! Support for LinOTP's app, which is reached through its vendor's push service.

use data_encoding::BASE64;

use super::{ACTIVE, PushChallengeData, PushResponse, UNPAIRED, append_origin};
use crate::algo::phone::{
    Decision, MESSAGE_MAX, Pairing, PairingResponse, PhoneTokenType, PushChallenge, PushContent,
    transaction_number, verify_decision,
};
use crate::decide::messages::outbox::{DeliveryMode, OtpMessage, send};
use crate::message::template::MessageBody;
use crate::policy::catalogue::authentication::{PUSHTOKEN_CHALLENGE_URL, PUSHTOKEN_PAIRING_URL};
use crate::record::Channel;
use crate::record::token_info::set_text;
use crate::text::base64url;
use crate::token::phone::endpoint::{self, LINOTP_PAIRING_PATH};
use crate::token::phone::pairing::{self, partition_of, server_key};
use crate::token::phone::{
    CHALLENGE_SENT, Callback, KEY_RECEIVED, TOKEN_ID, client_text, phone_refusal, set_state, state,
};
use crate::token::prelude::*;

/// LinOTP's token info keys.
const PUBLIC_KEY: &str = "user_dsa_public_key";
const LOGIN: &str = "user_login";
/// The phone's address at the push service.
const PUSH_ADDRESS: &str = "gda";

/// Starts pairing and adds the pairing URL to the reply.
pub(super) fn begin(cx: &mut Context<'_>, draft: &mut TokenDraft) -> Result<(), Stop> {
    let callback =
        Callback::from_policies(cx, &draft.token, (&PUSHTOKEN_PAIRING_URL, Some(LINOTP_PAIRING_PATH)), None)?;
    endpoint::check(PUSHTOKEN_PAIRING_URL.name, callback.url.as_deref(), LINOTP_PAIRING_PATH)?;
    // Restart an unfinished pairing, because the phone may generate a new key when it scans again.
    if matches!(state(&draft.token.info), KEY_RECEIVED | CHALLENGE_SENT) {
        clear_pairing(&mut draft.token.info);
        set_state(&mut draft.token.info, UNPAIRED);
    }
    // A phone that is already paired has pinned the server's key, so keep the token's partition, which determines that
    // key.
    let partition = match state(&draft.token.info) {
        "" | UNPAIRED => pairing::begin(cx, &mut draft.token)?,
        _ => partition_of(&draft.token),
    };
    let pairing = Pairing {
        kind: PhoneTokenType::Push,
        partition,
        serial: draft.serial.as_str(),
        callback_url: callback.url.as_deref(),
        callback_sms: None,
        digits: None,
    };
    let key = server_key(cx, partition)?;
    let settings = cx.view.configuration();
    let url = pairing.url(settings.settings.app_url_scheme(), &key, false).map_err(phone_refusal)?;
    draft.detail = vec![
        ("pairing_url", EnrollmentDetail::Text(SecretText::new(url.clone()))),
        ("lse_qr_url", EnrollmentDetail::Pairing(0, "Pairing URL", url)),
    ];
    if state(&draft.token.info).is_empty() {
        draft.token.active = false;
        set_state(&mut draft.token.info, UNPAIRED);
    }
    Ok(())
}

/// Stores a phone's key. The request can be repeated with the same key. An already paired phone may only update
/// its address.
pub(super) fn pair(token: &TokenV1, paired: &PairingResponse) -> Result<TokenV1, Stop> {
    let refuse = |text: &str| Err(Refusal::Conflict(text.into()).into());
    let mut token = token.clone();
    let is_other_address =
        token_info::text(&token.info, PUSH_ADDRESS).is_some_and(|known| known != paired.address);
    let key = BASE64.encode(&paired.public_key);
    let is_other_key = token_info::text(&token.info, PUBLIC_KEY) != Some(&key);
    match state(&token.info) {
        UNPAIRED => set_state(&mut token.info, KEY_RECEIVED),
        ACTIVE if is_other_key => {
            return refuse("the token is already paired with another phone: unpair it first");
        }
        KEY_RECEIVED | CHALLENGE_SENT if is_other_key || is_other_address => {
            return refuse("another phone is being paired with the token");
        }
        ACTIVE | KEY_RECEIVED | CHALLENGE_SENT => {}
        _ => return refuse("the token is not awaiting pairing"),
    }
    set_text(&mut token.info, PUSH_ADDRESS, &paired.address);
    if state(&token.info) != ACTIVE {
        token.info.insert(TOKEN_ID.into(), InfoValue::Integer(paired.token_id.into()));
        set_text(&mut token.info, PUBLIC_KEY, &key);
        set_text(&mut token.info, LOGIN, &paired.login);
    }
    Ok(token)
}

pub(super) fn clear_pairing(info: &mut TokenInfo) {
    for key in [TOKEN_ID, PUBLIC_KEY, LOGIN, PUSH_ADDRESS] {
        info.remove(key);
    }
}

fn phone_public_key(token: &TokenV1) -> Option<[u8; 32]> {
    let key = BASE64.decode(token_info::text(&token.info, PUBLIC_KEY)?.as_bytes()).ok()?;
    key.try_into().ok()
}

/// Sends a push request to the phone and returns the data that the phone must sign.
pub(super) fn issue_challenge(
    cx: &mut Context<'_>,
    trigger: &Trigger<'_>,
    text: &str,
) -> Result<String, Stop> {
    let info = &trigger.token.info;
    let number = token_info::number::<u32>(info, TOKEN_ID);
    let Some((number, key)) = number.zip(phone_public_key(trigger.token)) else {
        return Err(Refusal::Conflict("the token is not paired with a phone".into()).into());
    };
    let callback = Callback::from_policies(cx, trigger.token, (&PUSHTOKEN_CHALLENGE_URL, None), None)?;
    let is_login = trigger.options.get("content_type").is_some_and(|kind| kind == "2");
    // The app signs the text, so client-supplied transaction text must not be changed.
    let is_client_text = trigger.auth.entry.rules().is_relayed && client_text(trigger).is_some();
    let mut display = if is_client_text { text.to_owned() } else { append_origin(text, trigger) };
    display.truncate(display.floor_char_boundary(MESSAGE_MAX));
    let request = match (state(info), text.rsplit_once('@')) {
        (KEY_RECEIVED | CHALLENGE_SENT, _) => PushContent::Pairing(trigger.serial.as_str()),
        (_, Some((login, host))) if is_login => PushContent::Login { login, host },
        (_, None) if is_login => {
            return Err(Refusal::invalid("data", "expected a login such as alice@vpn.example.com").into());
        }
        _ => PushContent::Sign(&display),
    };
    let ask = PushChallenge {
        request,
        transaction: transaction_number(trigger.transaction_id.as_str()).unwrap_or_default(),
        now: cx.facts.now.seconds(),
        callback_url: callback.url.as_deref().unwrap_or_default(),
    };
    let server = server_key(cx, partition_of(trigger.token))?;
    let settings = cx.view.configuration();
    let (url, signed) = ask
        .url(settings.settings.app_url_scheme(), &server, (number, &key), cx.random.bytes())
        .map_err(phone_refusal)?;
    let outgoing =
        OtpMessage { channel: Channel::Push, trigger, otp: SecretText::new(url), address_key: PUSH_ADDRESS };
    send(cx, outgoing, DeliveryMode::BeforeReply, |_, _| Ok(MessageBody::Push))?;
    Ok(BASE64.encode(&signed))
}

pub(super) fn has_valid_signature(
    token: &TokenV1,
    data: &PushChallengeData,
    response: &PushResponse,
) -> bool {
    let (decision, signature) = match (&response.accept, &response.reject) {
        (Some(signature), None) => (Decision::Accept, signature),
        (None, Some(signature)) => (Decision::Deny, signature),
        _ => return false,
    };
    let signed = data.sig_base.as_ref().and_then(|text| BASE64.decode(text.as_bytes()).ok());
    let (Some(key), Some(signed), Some(signature)) =
        (phone_public_key(token), signed, base64url::decode(signature))
    else {
        return false;
    };
    verify_decision(&key, &signed, decision, &signature)
}
