//! Two-step passkey registration.

use std::net::IpAddr;

use serde_json::json;

use super::answer::Attestation;
use super::credential::{COUNTER, CREDENTIAL, PHASE, RP_ID, RP_NAME, Stored, USER_HANDLE, moment, set_text};
use super::login::{Question, is_allowed};
use super::options::{Creation, Extensions, Known, Person, RelyingParty, Selection, parameters};
use super::origins::Origins;
use crate::algo::webauthn::{Algorithm, Expected, origin};
use crate::base64url;
use crate::context::Context;
use crate::decide::directory::user::KnownUser;
use crate::decide::policies::{Who, known_owner, united, value};
use crate::decision::{Refusal, Stop};
use crate::policy::catalogue::Action;
use crate::policy::catalogue::enrollment::{
    FIDO2_ALLOWED_AUTHENTICATORS, FIDO2_ATTESTATION, FIDO2_AUTHENTICATOR_TYPES, FIDO2_ORIGINS,
    FIDO2_RESIDENT_KEY, FIDO2_RP_ID, FIDO2_RP_NAME, FIDO2_USER_VERIFICATION,
};
use crate::policy::value::Words;
use crate::record::{CREDENTIAL_ID, IndexKey, InfoValue, Key};
use crate::token::Draft;
use crate::token::challenge::validity_seconds;
use crate::token::init::Shown;
use crate::token_info;

/// LinOTP's token info key for the pending challenge.
const ASKED: &str = "registration_challenge";
const ANSWER: &str = "attestationResponse";
/// Length of challenges and user handles.
const RANDOM_BYTES: usize = 32;

/// Extracts the domain from a policy value, which may be a full URL.
pub(crate) fn domain_of(written: &str) -> String {
    let written = written.trim();
    let place = written.split_once("://").map_or(written, |(_, place)| place);
    let host = place.split(['/', ':', '?', '#']).next().unwrap_or_default();
    host.trim_end_matches('.').to_lowercase()
}

/// Returns the first word of a policy value, or `fallback`.
fn word(
    cx: &mut Context<'_>,
    action: &Action<Words>,
    owner: &KnownUser,
    usual: &str,
) -> Result<String, Stop> {
    let written = value(cx, action, Who::user(owner))?.and_then(|Words(words)| words.into_iter().next());
    Ok(written.map_or_else(|| usual.to_owned(), String::from))
}

/// Returns the token's owner, which is required because browsers display the user's name.
fn owner_of(cx: &mut Context<'_>, draft: &Draft) -> Result<KnownUser, Stop> {
    known_owner(cx, &draft.token)?.ok_or_else(|| Refusal::MissingParameter("user").into())
}

/// The policy settings for a user's new passkeys.
struct Wishes {
    rp_id: String,
    rp_name: String,
    verification: String,
    resident: String,
    attestation: String,
    kinds: Vec<Box<str>>,
    origins: Vec<String>,
}

impl Wishes {
    fn of(cx: &mut Context<'_>, owner: &KnownUser, issuer: &str) -> Result<Self, Stop> {
        let who = Who::user(owner);
        let rp_id = value(cx, &FIDO2_RP_ID, who)?.map(|written| domain_of(&written)).unwrap_or_default();
        if rp_id.is_empty() {
            return Err(Refusal::NoRelyingParty.into());
        }
        if rp_id.parse::<IpAddr>().is_ok() {
            let text = format!("fido2_rp_id is the IP address {rp_id}, but passkeys require a domain name");
            return Err(Refusal::Other(text).into());
        }
        let rp_name = value(cx, &FIDO2_RP_NAME, who)?.filter(|name| !name.trim().is_empty());
        let Words(kinds) = value(cx, &FIDO2_AUTHENTICATOR_TYPES, who)?.unwrap_or_default();
        // Requesting attestation causes an extra prompt in some browsers.
        let is_limited = !united(cx, &FIDO2_ALLOWED_AUTHENTICATORS, who)?.is_empty();
        Ok(Self {
            rp_id,
            rp_name: rp_name.map_or_else(|| issuer.to_owned(), String::from),
            verification: word(cx, &FIDO2_USER_VERIFICATION, owner, "preferred")?,
            resident: word(cx, &FIDO2_RESIDENT_KEY, owner, "preferred")?,
            attestation: word(cx, &FIDO2_ATTESTATION, owner, if is_limited { "direct" } else { "none" })?,
            kinds,
            origins: united(cx, &FIDO2_ORIGINS, who)?.into_iter().map(String::from).collect(),
        })
    }
}

/// Starts registration. May be repeated until `finish` succeeds.
pub(super) fn begin(cx: &mut Context<'_>, draft: &mut Draft) -> Result<(), Stop> {
    if draft.token.info.contains_key(CREDENTIAL) {
        let text = format!("token {} already has a passkey: enroll another token", draft.serial);
        return Err(Refusal::Other(text).into());
    }
    let owner = owner_of(cx, draft)?;
    let wishes = Wishes::of(cx, &owner, &draft.issuer)?;
    let (handle, known) = credentials_of(cx, &owner, &wishes.rp_id);
    let handle = handle.unwrap_or_else(|| base64url::encode(&cx.random.bytes::<RANDOM_BYTES>()));
    let question = Question {
        challenge: base64url::encode(&cx.random.bytes::<RANDOM_BYTES>()),
        user_verification: wishes.verification.clone(),
        allowed_algorithms: Algorithm::ALL.map(Algorithm::number).into(),
        origins: wishes.origins,
        refuses_subdomains: false,
    };
    let seconds = validity_seconds(&cx.view.configuration().settings, &draft.token);
    let wished = Creation {
        rp: RelyingParty { name: &wishes.rp_name, id: &wishes.rp_id },
        user: Person { name: &draft.account, id: &handle, display_name: &full_name(&owner, &draft.account) },
        challenge: &question.challenge,
        pub_key_cred_params: parameters(),
        timeout: seconds.saturating_mul(1000),
        exclude_credentials: known,
        authenticator_selection: Selection::new(&wishes.kinds, &wishes.resident, &wishes.verification),
        attestation: &wishes.attestation,
        extensions: Extensions { cred_props: true },
        hints: &wishes.kinds,
    };
    draft.detail = vec![("registerrequest", Shown::Json(json!(wished).to_string()))];
    for (key, text) in [
        (PHASE, "registration"),
        (RP_ID, &wishes.rp_id),
        (RP_NAME, &wishes.rp_name),
        (USER_HANDLE, &handle),
        (ASKED, &question.to_text()),
        ("attestation_conveyance", &wishes.attestation),
        ("resident_key_requirement", &wishes.resident),
    ] {
        set_text(&mut draft.token.info, key, text);
    }
    draft.token.active = false;
    Ok(())
}

/// Returns the display name: the user's full name, unless a policy sets the token label.
fn full_name(owner: &KnownUser, account: &str) -> String {
    let attribute = |name: &str| owner.entry.attributes.get(name).map_or("", |text| text.trim());
    let full = format!("{} {}", attribute("givenname"), attribute("surname"));
    if account != owner.login || full.trim().is_empty() { account.to_owned() } else { full.trim().to_owned() }
}

/// Returns the owner's user handle and existing credentials for the domain.
///
/// These stop an authenticator from overwriting a credential or confusing users who share a login across realms.
fn credentials_of(cx: &mut Context<'_>, owner: &KnownUser, rp_id: &str) -> (Option<String>, Vec<Known>) {
    let (mut handle, mut known) = (None, Vec::new());
    for key in cx.view.index(&IndexKey::TokensOfOwner(owner.owner.clone())) {
        let Key::Token(serial) = key else { continue };
        let Some(token) = cx.view.token(&serial) else { continue };
        let Ok(stored) = Stored::of(&token) else { continue };
        if stored.rp_id != rp_id {
            continue;
        }
        handle = handle.or_else(|| token_info::text(&token.info, USER_HANDLE).map(str::to_owned));
        known.push(stored.into());
    }
    (handle, known)
}

/// Verifies the browser's response and stores the credential.
pub(super) fn finish(cx: &mut Context<'_>, draft: &mut Draft, answer: &str) -> Result<(), Stop> {
    let refuse = |problem: String| Stop::from(Refusal::InvalidParameter { name: ANSWER.to_owned(), problem });
    let asked = token_info::text(&draft.token.info, ASKED).and_then(Question::read);
    let asked = asked.ok_or_else(|| {
        let text = format!("no passkey registration is pending for token {}", draft.serial);
        Stop::from(Refusal::Other(text))
    })?;
    let rp_id = token_info::text(&draft.token.info, RP_ID).unwrap_or_default().to_owned();
    let answer = Attestation::read(answer)
        .ok_or_else(|| refuse("expected the browser's response as JSON".to_owned()))?;
    let challenge = base64url::decode(&asked.challenge).unwrap_or_default();
    let owner = owner_of(cx, draft)?;
    // Reload the origins: the first step may be days old, and the configuration may have changed.
    let Origins { named, allows_subdomains } = Origins::for_registration(cx, Who::user(&owner), &rp_id)?;
    let origins: Vec<&str> = named.iter().map(String::as_str).collect();
    let expected = Expected {
        rp_id: &rp_id,
        origins: &origins,
        allows_subdomains,
        challenge: &challenge,
        is_verification_needed: asked.needs_verification(),
    };
    let made = expected.registration(&answer.client_data, &answer.object);
    let made = made.map_err(|fault| refuse(fault.to_string()))?;
    if made.id != answer.id {
        return Err(refuse("the credential ID does not match the attestation".to_owned()));
    }
    let model = model_name(&made.model);
    if !is_allowed(&united(cx, &FIDO2_ALLOWED_AUTHENTICATORS, Who::user(&owner))?, &model) {
        return Err(Refusal::Other(format!("authenticators of model {model} may not be enrolled")).into());
    }
    let id = base64url::encode(made.id);
    if !cx.view.index(&IndexKey::TokensWithCredential(id.as_str().into())).is_empty() {
        return Err(Refusal::Other("this passkey is already registered to another token".to_owned()).into());
    }
    let info = &mut draft.token.info;
    let is_required = token_info::text(info, "resident_key_requirement") == Some("required");
    let stored = Stored {
        credential_id: id.clone(),
        public_key: base64url::encode(made.public_key),
        sign_count: made.report.counter,
        origin: Some(made.origin).filter(|site| origin::is_within(site, &rp_id)),
        rp_id,
        aaguid: model,
        attestation_format: made.format.to_owned(),
        public_key_algorithm: made.algorithm.number(),
        auth_data_flags: made.flags,
        backup_eligible: made.report.may_be_backed_up,
        backed_up: made.report.is_backed_up,
        user_verified_at_reg: made.report.is_verified,
        attestation_cert_b64: made.certificate.map(|bytes| data_encoding::BASE64.encode(bytes)),
        registered_at: moment(cx.facts.now),
        transports: answer.transports,
        resident_key: answer.is_resident.unwrap_or(is_required),
    };
    let text = serde_json::to_string(&stored).map_err(|error| refuse(error.to_string()))?;
    info.remove(ASKED);
    set_text(info, PHASE, "authentication");
    set_text(info, CREDENTIAL, &text);
    set_text(info, CREDENTIAL_ID, &id);
    info.insert(COUNTER.into(), InfoValue::Integer(made.report.counter.into()));
    draft.usage.next_counter = u64::from(made.report.counter).saturating_add(1);
    draft.token.active = true;
    Ok(())
}

/// Formats an AAGUID as a UUID.
fn model_name(model: &[u8; 16]) -> String {
    let hex = data_encoding::HEXLOWER.encode(model);
    let parts = [0..8, 8..12, 12..16, 16..20, 20..32].map(|part| hex.get(part).unwrap_or_default());
    parts.join("-")
}
