//! Two-step passkey registration.

use std::net::IpAddr;

use serde_json::{Value, json};

use super::credential::{
    COUNTER_KEY, CREDENTIAL_INFO_KEY, PHASE, PUBLIC_KEY_TYPE, RP_ID, RP_NAME, StoredCredential, USER_HANDLE,
    format_timestamp, without_nulls,
};
use super::login::{Fido2Challenge, is_allowed, policy_choice};
use super::origins::Origins;
use super::response::Attestation;
use crate::algo::webauthn::{Algorithm, Credential, Requirements, WebauthnError, origin};
use crate::decide::directory::user::KnownUser;
use crate::decide::policy_lookup::{PolicyTarget, merged_list, resolve_owner_or_fail, value};
use crate::policy::catalogue::enrollment::{
    FIDO2_ALLOWED_AUTHENTICATORS, FIDO2_ATTESTATION, FIDO2_AUTHENTICATOR_TYPES, FIDO2_ORIGINS,
    FIDO2_RESIDENT_KEY, FIDO2_RP_ID, FIDO2_RP_NAME, FIDO2_USER_VERIFICATION, TOKENLABEL,
};
use crate::policy::value::WordList;
use crate::record::token_info::set_text;
use crate::record::{CREDENTIAL_ID, IndexKey, Key};
use crate::text::base64url;
use crate::text::url::Url;
use crate::token::challenge::validity_seconds;
use crate::token::prelude::*;

/// LinOTP's token info key for the pending challenge.
const CHALLENGE_KEY: &str = "registration_challenge";
const RESPONSE_PARAM: &str = "attestationResponse";
/// Length of challenges and user handles.
const RANDOM_BYTES: usize = 32;

/// Returns the domain of new passkeys: the one that a policy sets, or else the public URL's.
pub(crate) fn passkey_domain(cx: &mut Context<'_>, target: PolicyTarget<'_>) -> Result<Option<String>, Stop> {
    let chosen =
        value(cx, &FIDO2_RP_ID, target)?.map(|raw| domain_of(&raw)).filter(|domain| !domain.is_empty());
    Ok(chosen.or_else(|| public_domain(&cx.view.configuration().settings)))
}

/// Returns the host of the public URL, if browsers allow passkeys there.
pub(crate) fn public_domain(settings: &Settings) -> Option<String> {
    let url = settings.selfservice_base_url().filter(|url| origin::from_url(url).is_some())?;
    Some(domain_of(url)).filter(|domain| domain.parse::<IpAddr>().is_err())
}

/// Extracts the domain from a policy value, which may be a full URL.
pub(crate) fn domain_of(configured: &str) -> String {
    Url::with_default_scheme(configured.trim(), "https").host.trim_end_matches('.').to_lowercase()
}

/// Returns the token's owner, which is required because browsers display the user's name.
fn owner_of(cx: &mut Context<'_>, draft: &TokenDraft) -> Result<KnownUser, Stop> {
    resolve_owner_or_fail(cx, &draft.token)?.ok_or_else(|| Refusal::MissingParameter("user").into())
}

struct RegistrationPolicy {
    rp_id: String,
    rp_name: String,
    user_verification: String,
    resident_key: String,
    attestation: String,
    kinds: Vec<Box<str>>,
    origins: Vec<String>,
}

impl RegistrationPolicy {
    fn load(cx: &mut Context<'_>, owner: &KnownUser, issuer: &str) -> Result<Self, Stop> {
        let subject = PolicyTarget::user(owner);
        let rp_id = passkey_domain(cx, subject)?.ok_or(Refusal::NoRelyingParty)?;
        if rp_id.parse::<IpAddr>().is_ok() {
            let text = text!(error_fido2_rp_id_ip, rp_id);
            return Err(Refusal::Conflict(text).into());
        }
        let rp_name = value(cx, &FIDO2_RP_NAME, subject)?.filter(|name| !name.trim().is_empty());
        let WordList(kinds) = value(cx, &FIDO2_AUTHENTICATOR_TYPES, subject)?.unwrap_or_default();
        // By default, request attestation only if there is an allowlist, because some browsers show an extra prompt for
        // it.
        let has_allowlist = !merged_list(cx, &FIDO2_ALLOWED_AUTHENTICATORS, subject)?.is_empty();
        let attestation = if has_allowlist { "direct" } else { "none" };
        Ok(Self {
            rp_id,
            rp_name: rp_name.map_or_else(|| issuer.to_owned(), String::from),
            user_verification: policy_choice(cx, &FIDO2_USER_VERIFICATION, subject, "preferred")?,
            resident_key: policy_choice(cx, &FIDO2_RESIDENT_KEY, subject, "preferred")?,
            attestation: policy_choice(cx, &FIDO2_ATTESTATION, subject, attestation)?,
            kinds,
            origins: merged_list(cx, &FIDO2_ORIGINS, subject)?.into_iter().map(String::from).collect(),
        })
    }

    fn authenticator_selection(&self) -> Value {
        let attachment = match self.kinds.iter().filter(|kind| &***kind == "client-device").count() {
            _ if self.kinds.is_empty() => None,
            0 => Some("cross-platform"),
            all if all == self.kinds.len() => Some("platform"),
            _ => None,
        };
        without_nulls(json!({
            "authenticatorAttachment": attachment,
            "residentKey": self.resident_key,
            "requireResidentKey": self.resident_key == "required",
            "userVerification": self.user_verification,
        }))
    }
}

/// Starts registration. May be repeated until `finish` succeeds.
pub(super) fn begin(cx: &mut Context<'_>, draft: &mut TokenDraft) -> Result<(), Stop> {
    if draft.token.info.contains_key(CREDENTIAL_INFO_KEY) {
        let text = text!(error_token_serial_already_passkey, serial = draft.serial);
        return Err(Refusal::Conflict(text).into());
    }
    let owner = owner_of(cx, draft)?;
    let policy = RegistrationPolicy::load(cx, &owner, &draft.issuer)?;
    let (handle, existing) = credentials_of(cx, &owner, &policy.rp_id);
    let handle = handle.unwrap_or_else(|| base64url::encode(&cx.random.bytes::<RANDOM_BYTES>()));
    let question = Fido2Challenge {
        challenge: base64url::encode(&cx.random.bytes::<RANDOM_BYTES>()),
        user_verification: policy.user_verification.clone(),
        allowed_algorithms: Algorithm::ALL.map(Algorithm::number).into(),
        origins: policy.origins.clone(),
        refuses_subdomains: false,
    };
    let seconds = validity_seconds(&cx.view.configuration().settings, &draft.token);
    let has_label = value(cx, &TOKENLABEL, PolicyTarget::user(&owner))?.is_some();
    let full_name = full_name(&owner).filter(|_| !has_label);
    let display_name = full_name.as_deref().unwrap_or(&draft.account);
    let algorithms = Algorithm::ALL.map(|alg| json!({ "type": PUBLIC_KEY_TYPE, "alg": alg.number() }));
    let options = without_nulls(json!({
        "rp": { "name": policy.rp_name, "id": policy.rp_id },
        "user": { "name": draft.account, "id": handle, "displayName": display_name },
        "challenge": question.challenge,
        "pubKeyCredParams": algorithms,
        "timeout": seconds.saturating_mul(1000),
        "excludeCredentials": existing,
        "authenticatorSelection": policy.authenticator_selection(),
        "attestation": policy.attestation,
        "extensions": { "credProps": true },
        "hints": (!policy.kinds.is_empty()).then_some(&policy.kinds),
    }));
    draft.detail = vec![("registerrequest", EnrollmentDetail::Json(options.to_string()))];
    for (key, text) in [
        (PHASE, "registration"),
        (RP_ID, &policy.rp_id),
        (RP_NAME, &policy.rp_name),
        (USER_HANDLE, &handle),
        (CHALLENGE_KEY, &question.to_text()),
        ("attestation_conveyance", &policy.attestation),
        ("resident_key_requirement", &policy.resident_key),
    ] {
        set_text(&mut draft.token.info, key, text);
    }
    draft.token.active = false;
    Ok(())
}

fn full_name(owner: &KnownUser) -> Option<String> {
    let attribute = |name: &str| owner.entry.attributes.get(name).map_or("", |text| text.trim());
    let full = format!("{} {}", attribute("givenname"), attribute("surname"));
    Some(full.trim().to_owned()).filter(|name| !name.is_empty())
}

/// Returns the owner's user handle and existing credentials for the domain.
///
/// The authenticator needs these to avoid overwriting a credential or mixing up same-named users in different realms.
fn credentials_of(cx: &mut Context<'_>, owner: &KnownUser, rp_id: &str) -> (Option<String>, Vec<Value>) {
    let (mut handle, mut known) = (None, Vec::new());
    for key in cx.view.index(&IndexKey::TokensOfOwner(owner.owner.clone())) {
        let Key::Token(serial) = key else { continue };
        let Some(token) = cx.view.token(&serial) else { continue };
        let Ok(stored) = StoredCredential::from_token(&token) else { continue };
        if stored.rp_id != rp_id {
            continue;
        }
        handle = handle.or_else(|| token_info::text(&token.info, USER_HANDLE).map(str::to_owned));
        known.push(stored.descriptor());
    }
    (handle, known)
}

/// Verifies the browser's response and stores the credential.
pub(super) fn finish(cx: &mut Context<'_>, draft: &mut TokenDraft, answer: &str) -> Result<(), Stop> {
    let refuse = |problem: String| Stop::from(Refusal::invalid(RESPONSE_PARAM, problem));
    let pending = token_info::text(&draft.token.info, CHALLENGE_KEY).and_then(Fido2Challenge::read);
    let pending = pending.ok_or_else(|| {
        let text = text!(error_no_passkey_registration_pending, serial = draft.serial);
        Stop::from(Refusal::Conflict(text))
    })?;
    let rp_id = token_info::text(&draft.token.info, RP_ID).unwrap_or_default().to_owned();
    let answer = Attestation::read(answer)
        .ok_or_else(|| refuse("expected the browser's response as JSON".to_owned()))?;
    let challenge = base64url::decode(&pending.challenge).unwrap_or_default();
    let owner = owner_of(cx, draft)?;
    // Reload the origins: the first step may be days old, and the configuration may have changed.
    let Origins { listed, allows_subdomains } =
        Origins::for_registration(cx, PolicyTarget::user(&owner), &rp_id)?;
    let origins: Vec<&str> = listed.iter().map(String::as_str).collect();
    let expected = Requirements {
        rp_id: &rp_id,
        origins: &origins,
        allows_subdomains,
        challenge: &challenge,
        requires_user_verification: pending.needs_verification(),
    };
    let new_credential = verify(expected, &pending.challenge, &answer.client_data, &answer.object);
    let new_credential = new_credential.map_err(|cause| refuse(cause.to_string()))?;
    if new_credential.id != answer.id {
        return Err(refuse("the credential ID does not match the attestation".to_owned()));
    }
    let model = format_aaguid(&new_credential.aaguid);
    if !is_allowed(&merged_list(cx, &FIDO2_ALLOWED_AUTHENTICATORS, PolicyTarget::user(&owner))?, &model) {
        return Err(Refusal::Denied(text!(error_authenticator_model_model_cannot, model)).into());
    }
    let id = base64url::encode(&new_credential.id);
    if !cx.view.index(&IndexKey::TokensWithCredential(id.as_str().into())).is_empty() {
        return Err(Refusal::Conflict(text!(error_passkey_already_registered_another)).into());
    }
    let info = &mut draft.token.info;
    let is_required = token_info::text(info, "resident_key_requirement") == Some("required");
    let stored = StoredCredential {
        credential_id: id.clone(),
        public_key: base64url::encode(&new_credential.public_key),
        sign_count: new_credential.status.counter,
        origin: Some(new_credential.origin).filter(|site| origin::is_within_domain(site, &rp_id)),
        rp_id,
        aaguid: model,
        attestation_format: new_credential.format,
        public_key_algorithm: new_credential.algorithm.number(),
        auth_data_flags: new_credential.flags,
        backup_eligible: new_credential.status.may_be_backed_up,
        backed_up: new_credential.status.is_backed_up,
        user_verified_at_reg: new_credential.status.user_verified,
        attestation_cert_b64: new_credential.certificate.map(|bytes| data_encoding::BASE64.encode(&bytes)),
        registered_at: format_timestamp(cx.facts.now),
        transports: answer.transports,
        resident_key: answer.is_resident.unwrap_or(is_required),
    };
    let text = serde_json::to_string(&stored).map_err(|error| refuse(error.to_string()))?;
    info.remove(CHALLENGE_KEY);
    set_text(info, PHASE, "authentication");
    set_text(info, CREDENTIAL_INFO_KEY, &text);
    set_text(info, CREDENTIAL_ID, &id);
    info.insert(COUNTER_KEY.into(), InfoValue::Integer(new_credential.status.counter.into()));
    draft.usage.next_counter = u64::from(new_credential.status.counter).saturating_add(1);
    draft.token.active = true;
    Ok(())
}

/// Verifies a registration. privacyIDEA's plugins pass the challenge to the authenticator without decoding it, so its
/// encoded form is accepted too.
fn verify(
    expected: Requirements<'_>,
    encoded_challenge: &str,
    client_data: &[u8],
    object: &[u8],
) -> Result<Credential, WebauthnError> {
    match expected.verify_registration(client_data, object) {
        Err(WebauthnError::Challenge) => Requirements { challenge: encoded_challenge.as_bytes(), ..expected }
            .verify_registration(client_data, object),
        result => result,
    }
}

fn format_aaguid(aaguid: &[u8; 16]) -> String {
    let hex = data_encoding::HEXLOWER.encode(aaguid);
    let parts = [0..8, 8..12, 12..16, 16..20, 20..32].map(|part| hex.get(part).unwrap_or_default());
    parts.join("-")
}
