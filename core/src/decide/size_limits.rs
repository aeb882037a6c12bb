//! Size limits for stored strings. Every decision is checked before commit, because nodes keep all records in memory.
//!
//! Individual requests may impose lower limits. An oversized value that is already stored is accepted as long as
//! it does not grow, so that its record remains editable.

use crate::context::view::View;
use crate::decide::prelude::*;
use crate::record::{InfoValue, Parameter, PolicyV1, RadiusCredential, ResolverV1, SettingValue, TokenInfo};
use crate::secret::Sealed;
use crate::settings::branding::LOGO_KEY;

/// Limit for a phone number, including punctuation. All limits in this module are in bytes.
const PHONE_LEN_MAX: usize = 64;
/// Limit for an e-mail address (RFC 5321 section 4.5.3.1.3).
const EMAIL_MAX: usize = 254;
/// Limit for a name or a keyword.
const NAME_MAX: usize = 255;
/// Limit for a description, PIN, URL or remote token parameter.
const LINE_MAX: usize = 2048;
/// Size limit for all other token values. The longest such values are keys, and passkeys that include a certificate.
const VALUE_MAX: usize = 16 * 1024;
/// Limit for a setting, a list, or a token's entire info map.
const TEXT_MAX: usize = 64 * 1024;
/// Limit for a string of up to [`TEXT_MAX`] bytes after encoding it or encrypting its secrets.
const ENCODED_MAX: usize = 4 * TEXT_MAX;
/// The size of the authentication tag that encryption adds.
const TAG_BYTES: usize = 16;

/// Receives a field's name, length and limit.
type FieldVisitor<'a> = &'a mut dyn FnMut(&str, usize, usize);

/// Rejects the pending writes if any field exceeds its limit.
pub(crate) fn check_writes(view: &View<'_>) -> Result<(), Refusal> {
    view.pending_records().try_for_each(|(key, record)| {
        check(&|visit| visit_record(key, record, visit), &|visit| {
            if let Some(stored) = view.untracked_state().record(key) {
                visit_record(key, &stored.record, visit);
            }
        })
    })
}

/// Checks a single token, for bulk requests that continue after a failure.
pub(crate) fn check_token(token: &TokenV1, stored: Option<&TokenV1>) -> Result<(), Refusal> {
    check(&|visit| visit_token(token, visit), &|visit| {
        if let Some(stored) = stored {
            visit_token(stored, visit);
        }
    })
}

fn check(new: &dyn Fn(FieldVisitor<'_>), stored: &dyn Fn(FieldVisitor<'_>)) -> Result<(), Refusal> {
    let mut result = Ok(());
    new(&mut |name, length, limit| {
        if length <= limit || result.is_err() {
            return;
        }
        let mut was_already_too_long = false;
        stored(&mut |stored_name, stored_length, _| {
            was_already_too_long |= stored_name == name && stored_length >= length;
        });
        if !was_already_too_long {
            let problem = text!(error_value_length_bytes_long, length, limit);
            result = Err(Refusal::invalid(name.chars().take(NAME_MAX).collect::<String>(), problem));
        }
    });
    result
}

#[expect(clippy::wildcard_enum_match_arm, reason = "most records have no free text")]
fn visit_record(key: &Key, record: &Record, visit: FieldVisitor<'_>) {
    if let Key::Realm(name) = key {
        visit("realm", name.as_str().len(), NAME_MAX);
    } else if let Key::Resolver(name) = key {
        visit("name", name.as_str().len(), NAME_MAX);
    }
    match record {
        Record::Token(token) => visit_token(token, visit),
        Record::Usage(usage) => visit_info(&usage.info, visit),
        Record::Challenge(challenge) => {
            visit("message", challenge.message.len(), TEXT_MAX);
            visit("data", challenge.data.len(), ENCODED_MAX);
        }
        Record::Realm(realm) => {
            visit("resolvers", realm.resolvers.iter().map(|spec| spec.as_str().len()).sum(), TEXT_MAX);
        }
        Record::Resolver(resolver) => visit_resolver(resolver, visit),
        Record::Setting(setting) => {
            let name = if let Key::Setting(name) = key { name.as_str() } else { "value" };
            match &setting.value {
                SettingValue::Plain(text) if name == LOGO_KEY => visit(name, text.len(), ENCODED_MAX),
                SettingValue::Plain(text) => visit(name, text.len(), TEXT_MAX),
                SettingValue::Secret(sealed) => visit(name, sealed_length(sealed), TEXT_MAX),
            }
            visit("type", setting.kind.len(), NAME_MAX);
            visit("description", setting.description.len(), LINE_MAX);
        }
        Record::Policy(policy) => visit_policy(policy, visit),
        Record::Provider(provider) => {
            visit("class", provider.class.len(), NAME_MAX);
            visit("timeout", provider.timeout.len(), NAME_MAX);
            visit("config", sealed_length(&provider.config), ENCODED_MAX);
            visit("managed", provider.managed.as_ref().map_or(0, sealed_length), LINE_MAX);
        }
        Record::Message(message) => visit("message", sealed_length(&message.content), ENCODED_MAX),
        Record::ApiKey(key) => visit("scopes", key.scopes.iter().map(|scope| scope.len()).sum(), LINE_MAX),
        Record::RadiusClient(_) | Record::RadiusClientV2(_) => {
            if let Some((client, _)) = record.to_radius_client()
                && let RadiusCredential::Secret(secret) = &client.credential
            {
                visit("secret", sealed_length(secret), LINE_MAX);
            }
        }
        Record::ChallengeOrigin(origin) => {
            visit("calling_station_id", origin.station.as_deref().map_or(0, str::len), LINE_MAX);
        }
        Record::ChallengeOriginV2(origin) => {
            visit("calling_station_id", origin.base.station.as_deref().map_or(0, str::len), LINE_MAX);
        }
        // The others hold only numbers, hashes and strings whose length is limited elsewhere.
        _ => {}
    }
}

fn visit_policy(policy: &PolicyV1, visit: FieldVisitor<'_>) {
    visit("active", policy.active.len(), NAME_MAX);
    visit("scope", policy.scope.len(), NAME_MAX);
    visit("action", policy.action.len(), ENCODED_MAX);
    visit("realm", policy.realm.len(), TEXT_MAX);
    visit("user", policy.user.len(), TEXT_MAX);
    visit("client", policy.client.len(), TEXT_MAX);
    visit("time", policy.time.len(), TEXT_MAX);
}

fn visit_resolver(resolver: &ResolverV1, visit: FieldVisitor<'_>) {
    // A managed resolver stores its users in a parameter, which has its own limit.
    let limit = if resolver.readonly { usize::MAX } else { ENCODED_MAX };
    for (name, value) in &resolver.parameters {
        visit("parameter name", name.len(), NAME_MAX);
        match value {
            Parameter::Plain(text) => visit(name, text.len(), limit),
            Parameter::Secret(sealed) => visit(name, sealed_length(sealed), limit),
        }
    }
}

fn visit_token(token: &TokenV1, visit: FieldVisitor<'_>) {
    visit("description", token.description.len(), LINE_MAX);
    visit("otpkey", token.seed.as_ref().map_or(0, sealed_length), VALUE_MAX);
    visit("userpin", token.user_pin.as_ref().map_or(0, sealed_length), LINE_MAX);
    if let Pin::Reversible(pin) = &token.pin {
        visit("pin", sealed_length(pin), LINE_MAX);
    }
    visit_info(&token.info, visit);
}

fn visit_info(info: &TokenInfo, visit: FieldVisitor<'_>) {
    let mut total = 0_usize;
    for (name, value) in info {
        let length = match value {
            InfoValue::Text(text) | InfoValue::Json(text) => text.len(),
            InfoValue::Integer(_) => 0,
        };
        let limit = match &**name {
            "phone" => PHONE_LEN_MAX,
            "email_address" => EMAIL_MAX,
            _ if name.starts_with("remote.") || name.starts_with("radius.") => LINE_MAX,
            _ => VALUE_MAX,
        };
        visit("token info key", name.len(), NAME_MAX);
        visit(name, length, limit);
        // Cap each length, so that an oversized stored value cannot exhaust the overall limit.
        total = total.saturating_add(name.len().min(NAME_MAX) + length.min(limit));
    }
    visit("token information", total, TEXT_MAX);
}

fn sealed_length(sealed: &Sealed) -> usize {
    sealed.ciphertext.len().saturating_sub(TAG_BYTES)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::context::{Context, Request};
    use crate::decide::test_state::TestState;
    use crate::decision::Stop;
    use crate::token::init::Init;
    use crate::user::Serial;

    /// Stores a string of the given length in the info of token `S`.
    struct StoreInfo(String, usize);

    impl Request for StoreInfo {
        type Reply = ();

        fn decide(&self, cx: &mut Context<'_>) -> Result<(), Stop> {
            let serial = Serial::from("S");
            let mut token = TokenV1::clone(&cx.view.token(&serial).unwrap());
            token.info.insert(self.0.as_str().into(), InfoValue::Text("1".repeat(self.1).into()));
            cx.view.put_token(&serial, token);
            Ok(())
        }
    }

    fn state() -> TestState {
        let mut state = TestState::with_users();
        let (token_type, serial) = (Some("spass".to_owned()), Some("S".to_owned()));
        state.run(&Init { token_type, serial, ..Init::default() }).unwrap();
        state
    }

    fn can_store(state: &mut TestState, name: &str, length: usize) -> bool {
        state.run(&StoreInfo(name.to_owned(), length)).is_ok()
    }

    #[test]
    fn enforces_per_field_limits() {
        for (name, limit) in [("phone", 64), ("email_address", 254), ("remote.user", 2048), ("other", 16_384)]
        {
            let mut state = state();
            assert!(!can_store(&mut state, name, limit + 1), "{name}");
            assert!(!state.token("S").info.contains_key(name));
            assert!(can_store(&mut state, name, limit), "{name}");
        }
        assert!(!can_store(&mut state(), &"n".repeat(256), 1));
    }

    #[test]
    fn enforces_total_token_info_size_limit() {
        let mut state = state();
        assert_eq!(
            ["a", "b", "c", "d"].map(|name| can_store(&mut state, name, 16_384)),
            [true, true, true, false]
        );
    }

    #[test]
    fn oversized_stored_value_may_stay_or_shrink() {
        let mut state = state();
        let phone = InfoValue::Text("1".repeat(1_000_000).into());
        state.change_token("S", |token| drop(token.info.insert("phone".into(), phone)));
        assert!(can_store(&mut state, "other", 10));
        assert!(!can_store(&mut state, "phone", 1_000_001));
        assert!(!can_store(&mut state, "email_address", 1000));
        assert!(can_store(&mut state, "phone", 1000));
    }
}
