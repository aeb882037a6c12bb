//! Enumerates the encrypted fields of every record type, for counting and re-encryption.

use std::sync::Arc;

use crate::policy::forward_server::{ForwardError, SEAL_CONTEXT, replace_sealed};
use crate::record::{
    AdminV1, Channel, ClusterSecretV1, ConfigChangeV1, ForeignPin, InfoValue, InvitationJobV1, Key,
    MessageV1, Parameter, Pin, PolicyV1, ProviderV1, RadiusClientV1, RadiusCredential, Record, ResolverV1,
    SettingV1, SettingValue, SigningKeyV1, SinkV1, TokenV1, UndoEntryV1,
};
use crate::secret::{PinHash, Purpose, Sealed};
use crate::token::{SHARED_SECRET, shared_secret_context};
use crate::user::{ProviderName, SinkName};

/// Receives a secret's purpose, associated data and ciphertext, and optionally returns a replacement.
pub type SealedVisitor<'a, E> = &'a mut dyn FnMut(Purpose, &str, &Sealed) -> Result<Option<Sealed>, E>;

impl Record {
    /// Calls `visit` on each encrypted secret. Returns the updated record, or `None` if nothing was replaced.
    #[expect(clippy::too_many_lines, reason = "lists every record type")]
    pub fn reseal<E>(&self, key: &Key, visit: SealedVisitor<'_, E>) -> Result<Option<Self>, E> {
        Ok(match (self, key) {
            (Self::Token(token), Key::Token(serial)) => {
                reseal_token(token, serial.as_str(), visit)?.map(|token| Self::Token(Arc::new(token)))
            }
            (Self::Undo(entry), _) => reseal_undo_entry(entry, visit)?,
            (Self::Resolver(resolver), Key::Resolver(name)) => {
                reseal_resolver(resolver, name.as_str(), visit)?.map(|new| Self::Resolver(Arc::new(new)))
            }
            (Self::Setting(setting), Key::Setting(name)) => {
                reseal_setting(setting, name.as_str(), visit)?.map(|new| Self::Setting(Arc::new(new)))
            }
            (Self::Admin(admin), Key::Admin(login)) => {
                let password = visit(Purpose::Administrator, login.as_str(), &admin.password)?;
                password.map(|password| Self::Admin(Arc::new(AdminV1 { password })))
            }
            (Self::ClusterSecret(secret), Key::ClusterSecret(name)) => {
                let secret = visit(Purpose::Cluster, name, &secret.secret)?;
                secret.map(|secret| Self::ClusterSecret(Arc::new(ClusterSecretV1 { secret })))
            }
            (Self::ConfigChange(change), Key::ConfigChange(id)) => reseal_config_change(change, id, visit)?,
            (Self::Policy(policy), _) => reseal_policy(policy, visit)?.map(Arc::new).map(Self::Policy),
            (Self::Provider(provider), Key::Provider(channel, name)) => {
                reseal_provider(provider, &provider_encryption_context(*channel, name), visit)?
                    .map(|new| Self::Provider(Arc::new(new)))
            }
            (Self::Message(message), Key::Message(id)) => reseal_message(message, id.as_str(), visit)?,
            (Self::Sink(sink), Key::Sink(name)) => reseal_sink(sink, name, visit)?,
            (_, Key::RadiusClient(name)) => reseal_radius_client(self, name.as_str(), visit)?,
            (Self::InvitationJob(job), _) => reseal_invitation_job(job, visit)?,
            (Self::SigningKeys(keys), _) => reseal_signing_keys(keys, visit)?,
            // These records have no secrets. This arm also covers key/record type mismatches, which cannot occur.
            // It is the one list that a new record cannot miss: also take the other steps in `crate::record`.
            (
                Self::Token(_)
                | Self::Usage(_)
                | Self::Challenge(_)
                | Self::Realm(_)
                | Self::Resolver(_)
                | Self::Setting(_)
                | Self::Admin(_)
                | Self::Revocation(_)
                | Self::ClusterSecret(_)
                | Self::Reply(_)
                | Self::AuditAnchor(_)
                | Self::AuditGaps(_)
                | Self::FormatLevel(_)
                | Self::Nodes(_)
                | Self::Provider(_)
                | Self::Message(_)
                | Self::ReportFloors(_)
                | Self::Sink(_)
                | Self::Application(_)
                | Self::ApplicationV2(_)
                | Self::ApplicationV3(_)
                | Self::SinkCursor(_)
                | Self::SinkFraming(_)
                | Self::OidcSession(_)
                | Self::ProvenSession(_)
                | Self::OidcSubject(_)
                | Self::ResolverHistory(_)
                | Self::MovedAccounts(_)
                | Self::ResolverLinks(_)
                | Self::Blocks(_)
                | Self::Departure(_)
                | Self::Absence(_)
                | Self::ConfigHistory(_)
                | Self::ConfigChange(_)
                | Self::ApiKey(_)
                | Self::Session(_)
                | Self::RadiusClient(_)
                | Self::RadiusClientV2(_)
                | Self::CachedLogin(_)
                | Self::ChallengeOrigin(_)
                | Self::ChallengeOriginV2(_)
                | Self::Quota(_)
                | Self::UsedOtps(_)
                | Self::AdminRecovery(_)
                | Self::Notice(_)
                | Self::Leavers(_)
                | Self::LeaverMark(_)
                | Self::TokenTrust(_)
                | Self::RequiredFactor(_)
                | Self::LastBackup(_)
                | Self::SetupTokens(_)
                | Self::RoleBindings(_)
                | Self::InvitationRecipients(_)
                | Self::MigratedToken(_)
                | Self::MigratedItem(_)
                | Self::LearnedLogins(_)
                | Self::FamiliarNetworks(_)
                | Self::UnfamiliarFailures(_)
                | Self::SourceFailures(_)
                | Self::Counter(_)
                | Self::Increment
                | Self::SourceBlock(_)
                | Self::PasswordHint(_)
                | Self::SignedOut(_)
                | Self::Upgrades(_),
                _,
            ) => None,
        })
    }

    /// Returns true if the record contains an encrypted secret.
    #[must_use]
    pub fn has_sealed(&self, key: &Key) -> bool {
        // Return an error to stop at the first secret.
        self.reseal(key, &mut |_, _, _| Err(())).is_err()
    }

    #[must_use]
    #[expect(clippy::wildcard_enum_match_arm, reason = "only tokens have a PIN")]
    pub fn pin_hash(&self) -> Option<&PinHash> {
        match self {
            Self::Token(token) => hashed(&token.pin),
            Self::Undo(entry) => hashed(&entry.token.pin),
            // Stored replies also contain a `PinHash`, but can be ignored because they expire after a minute.
            _ => None,
        }
    }
}

/// Returns the associated data for a provider's encrypted settings.
#[must_use]
pub fn provider_encryption_context(channel: Channel, name: &ProviderName) -> String {
    format!("{}/{name}", channel.name())
}

/// Returns the associated data for a provider's encrypted password.
#[must_use]
pub fn provider_password_context(provider: &str) -> String {
    format!("{provider}/managed")
}

const fn hashed(pin: &Pin) -> Option<&PinHash> {
    match pin {
        Pin::Hashed(hash) => Some(hash),
        Pin::Unset | Pin::Reversible(_) | Pin::Foreign(_) => None,
    }
}

fn reseal_token<E>(token: &TokenV1, serial: &str, visit: SealedVisitor<'_, E>) -> Result<Option<TokenV1>, E> {
    let mut visit_optional = |purpose, sealed: Option<&Sealed>| match sealed {
        Some(sealed) => visit(purpose, serial, sealed),
        None => Ok(None),
    };
    let seed = visit_optional(Purpose::Seed, token.seed.as_ref())?;
    let user_pin = visit_optional(Purpose::UserPin, token.user_pin.as_ref())?;
    let pin = match &token.pin {
        Pin::Reversible(sealed) => visit_optional(Purpose::UserPin, Some(sealed))?.map(Pin::Reversible),
        Pin::Foreign(foreign) => visit_optional(Purpose::ForeignPin, Some(&foreign.hash))?
            .map(|hash| Pin::Foreign(ForeignPin { salt: foreign.salt, hash })),
        Pin::Unset | Pin::Hashed(_) => None,
    };
    let shared = match token.info.get(SHARED_SECRET) {
        Some(InfoValue::Text(text)) => match Sealed::from_text(text) {
            Some(sealed) => visit(Purpose::Seed, &shared_secret_context(serial), &sealed)?,
            None => None,
        },
        Some(_) | None => None,
    };
    if seed.is_none() && user_pin.is_none() && pin.is_none() && shared.is_none() {
        return Ok(None);
    }
    let mut token = token.clone();
    if let Some(shared) = shared {
        token.info.insert(SHARED_SECRET.into(), InfoValue::Text(shared.to_text().into()));
    }
    token.seed = seed.or(token.seed);
    token.user_pin = user_pin.or(token.user_pin);
    token.pin = pin.unwrap_or(token.pin);
    Ok(Some(token))
}

fn reseal_sink<E>(sink: &SinkV1, name: &SinkName, visit: SealedVisitor<'_, E>) -> Result<Option<Record>, E> {
    let mut changed = None;
    for (kind, sealed) in &sink.secrets {
        if let Some(fresh) = visit(Purpose::Sink, &kind.encryption_context(name), sealed)? {
            changed.get_or_insert_with(|| sink.clone()).secrets.insert(*kind, fresh);
        }
    }
    Ok(changed.map(Arc::new).map(Record::Sink))
}

fn reseal_signing_keys<E>(keys: &[SigningKeyV1], visit: SealedVisitor<'_, E>) -> Result<Option<Record>, E> {
    let mut resealed = keys.to_vec();
    for key in &mut resealed {
        if let Some(fresh) = visit(Purpose::SigningKey, &key.id, &key.private_key)? {
            key.private_key = fresh;
        }
    }
    Ok((resealed != keys).then(|| Record::SigningKeys(resealed.into())))
}

fn reseal_undo_entry<E>(entry: &UndoEntryV1, visit: SealedVisitor<'_, E>) -> Result<Option<Record>, E> {
    let fresh = reseal_token(&entry.token, entry.serial.as_str(), visit)?;
    Ok(fresh.map(|token| Record::Undo(Arc::new(UndoEntryV1 { token, ..entry.clone() }))))
}

fn reseal_resolver<E>(
    resolver: &ResolverV1,
    name: &str,
    visit: SealedVisitor<'_, E>,
) -> Result<Option<ResolverV1>, E> {
    let mut changed = None;
    for (parameter, value) in &resolver.parameters {
        let Parameter::Secret(sealed) = value else { continue };
        let Some(fresh) = visit(Purpose::Resolver, &format!("{name}/{parameter}"), sealed)? else { continue };
        let new = changed.get_or_insert_with(|| resolver.clone());
        new.parameters.insert(parameter.clone(), Parameter::Secret(fresh));
    }
    Ok(changed)
}

fn reseal_provider<E>(
    provider: &ProviderV1,
    context: &str,
    visit: SealedVisitor<'_, E>,
) -> Result<Option<ProviderV1>, E> {
    let config = visit(Purpose::Provider, context, &provider.config)?;
    let managed = match &provider.managed {
        Some(password) => visit(Purpose::Provider, &provider_password_context(context), password)?,
        None => None,
    };
    if config.is_none() && managed.is_none() {
        return Ok(None);
    }
    let mut new = provider.clone();
    new.config = config.unwrap_or(new.config);
    new.managed = managed.or(new.managed);
    Ok(Some(new))
}

fn reseal_radius_client<E>(
    record: &Record,
    name: &str,
    visit: SealedVisitor<'_, E>,
) -> Result<Option<Record>, E> {
    let Some((client, options)) = record.to_radius_client() else { return Ok(None) };
    let RadiusCredential::Secret(secret) = &client.credential else { return Ok(None) };
    let fresh = visit(Purpose::RadiusClient, name, secret)?.map(RadiusCredential::Secret);
    Ok(fresh.map(|credential| {
        Record::radius_client(
            Arc::new(RadiusClientV1 { credential, ..Arc::unwrap_or_clone(client) }),
            options,
        )
    }))
}

fn reseal_message<E>(
    message: &MessageV1,
    id: &str,
    visit: SealedVisitor<'_, E>,
) -> Result<Option<Record>, E> {
    let fresh = visit(Purpose::Message, id, &message.content)?;
    Ok(fresh.map(|content| Record::Message(Arc::new(MessageV1 { content, ..message.clone() }))))
}

fn reseal_invitation_job<E>(job: &InvitationJobV1, visit: SealedVisitor<'_, E>) -> Result<Option<Record>, E> {
    let fresh = visit(Purpose::Message, &InvitationJobV1::seal_context(job.id), &job.link_key)?;
    Ok(fresh.map(|link_key| Record::InvitationJob(Arc::new(InvitationJobV1 { link_key, ..job.clone() }))))
}

fn reseal_config_change<E>(
    change: &ConfigChangeV1,
    version: &str,
    visit: SealedVisitor<'_, E>,
) -> Result<Option<Record>, E> {
    let Some(details) = &change.details else { return Ok(None) };
    let fresh = visit(Purpose::ConfigChange, version, details)?;
    Ok(fresh.map(|fresh| {
        Record::ConfigChange(Arc::new(ConfigChangeV1 { details: Some(fresh), ..change.clone() }))
    }))
}

fn reseal_setting<E>(
    setting: &SettingV1,
    name: &str,
    visit: SealedVisitor<'_, E>,
) -> Result<Option<SettingV1>, E> {
    let SettingValue::Secret(sealed) = &setting.value else { return Ok(None) };
    let fresh = visit(Purpose::Setting, name, sealed)?;
    Ok(fresh.map(|fresh| SettingV1 { value: SettingValue::Secret(fresh), ..setting.clone() }))
}

/// Visits the `forward_server` secrets. An unparsable action is skipped; this should not happen, because such actions
/// are never stored.
fn reseal_policy<E>(policy: &PolicyV1, visit: SealedVisitor<'_, E>) -> Result<Option<PolicyV1>, E> {
    match replace_sealed(&policy.action, |sealed| visit(Purpose::Policy, SEAL_CONTEXT, sealed)) {
        Ok(action) if action == *policy.action => Ok(None),
        Ok(action) => Ok(Some(PolicyV1 { action: action.into(), ..policy.clone() })),
        Err(ForwardError::Items(_)) => Ok(None),
        Err(ForwardError::Seal(error)) => Err(error),
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;
    use std::convert::Infallible;

    use super::*;
    use crate::record::{ResolverKind, TokenInfo, TokenType};
    use crate::secret::{KeyId, Keyring};
    use crate::time::UnixMillis;

    fn sealed(purpose: Purpose, identity: &str) -> Sealed {
        Keyring::new(KeyId(1), &[7; 32]).seal(purpose, identity, b"x", [1; 12]).unwrap()
    }

    /// Builds a policy that contains secrets for two servers.
    fn policy() -> PolicyV1 {
        let text = sealed(Purpose::Policy, SEAL_CONTEXT).to_text();
        let url = format!("radius://a/?encsecret={}", text.replace(':', "%3A"));
        let action = format!("otppin=1, forward_server={url} https://b/ {url}").into();
        PolicyV1 { action, ..PolicyV1::default() }
    }

    fn sample_records() -> Vec<(Key, Record, usize)> {
        let mut info = TokenInfo::new();
        let shared = sealed(Purpose::Seed, "T1/sharedSecret").to_text();
        info.insert("sharedSecret".into(), InfoValue::Text(shared.into()));
        let token = TokenV1 {
            token_type: TokenType::Hmac,
            seed: Some(sealed(Purpose::Seed, "T1")),
            pin: Pin::Reversible(sealed(Purpose::UserPin, "T1")),
            user_pin: Some(sealed(Purpose::UserPin, "T1")),
            owner: None,
            realms: Vec::new(),
            description: "d".into(),
            digits: 6,
            count_window: 10,
            sync_window: 1000,
            fail_count_max: 10,
            active: true,
            created_at: UnixMillis(1),
            info,
        };
        let mut parameters = BTreeMap::new();
        parameters.insert("BINDPW".into(), Parameter::Secret(sealed(Purpose::Resolver, "ad/BINDPW")));
        parameters.insert("LDAPURI".into(), Parameter::Plain("ldap://x".into()));
        let resolver = ResolverV1 { kind: ResolverKind::Ldap, parameters, readonly: false };
        let value = SettingValue::Secret(sealed(Purpose::Setting, "k"));
        let setting = SettingV1 { value, kind: "password".into(), description: "d".into() };
        let admin = AdminV1 { password: sealed(Purpose::Administrator, "root") };
        let secret = ClusterSecretV1 { secret: sealed(Purpose::Cluster, "jwt") };
        vec![
            (Key::Token("T1".into()), Record::Token(Arc::new(token)), 4),
            (Key::Resolver("ad".into()), Record::Resolver(Arc::new(resolver)), 1),
            (Key::Setting("k".into()), Record::Setting(Arc::new(setting)), 1),
            (Key::Admin("root".into()), Record::Admin(Arc::new(admin)), 1),
            (Key::ClusterSecret("jwt".into()), Record::ClusterSecret(Arc::new(secret)), 1),
            (Key::Policy("forward".into()), Record::Policy(Arc::new(policy())), 2),
            (Key::Usage("T1".into()), Record::Usage(Arc::default()), 0),
        ]
    }

    /// Decryption only succeeds if the visitor receives the original purpose and associated data.
    #[test]
    fn visits_and_replaces_every_secret() {
        let (old, new) = (Keyring::new(KeyId(1), &[7; 32]), Keyring::new(KeyId(2), &[8; 32]));
        for (key, record, count) in sample_records() {
            let mut visited = 0;
            let replaced = record
                .reseal(&key, &mut |purpose, identity, sealed| {
                    visited += 1;
                    let plain = old.open(purpose, identity, sealed)?;
                    new.seal(purpose, identity, &plain, [2; 12]).map(Some)
                })
                .unwrap();
            assert_eq!(visited, count, "{key:?}");
            assert_eq!(record.has_sealed(&key), count > 0, "{key:?}");
            let Some(replaced) = replaced else {
                assert_eq!(count, 0, "{key:?}");
                continue;
            };
            let mut opened = 0;
            let same = replaced.reseal(&key, &mut |purpose, identity, sealed| {
                opened += usize::from(new.open(purpose, identity, sealed).unwrap().as_slice() == b"x");
                Ok::<_, Infallible>(None)
            });
            assert_eq!((opened, same), (count, Ok(None)), "{key:?}");
        }
    }

    #[test]
    fn keeps_secrets_that_are_not_replaced() {
        let (key, record, _) = sample_records().remove(0);
        let replaced = record
            .reseal(&key, &mut |purpose, identity, _| {
                let fresh = Sealed { key: KeyId(9), nonce: [0; 12], ciphertext: Box::default() };
                Ok::<_, Infallible>((purpose == Purpose::Seed && identity == "T1").then_some(fresh))
            })
            .unwrap()
            .unwrap();
        let (Record::Token(before), Record::Token(after)) = (&record, &replaced) else { panic!() };
        assert_eq!(after.seed.as_ref().unwrap().key, KeyId(9));
        let expected = TokenV1 { seed: after.seed.clone(), ..(**before).clone() };
        assert_eq!(**after, expected);
    }
}
