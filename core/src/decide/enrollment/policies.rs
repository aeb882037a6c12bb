//! Applies policies of scope `enrollment` to new tokens: token limits, PINs and authenticator app labels.

use crate::decide::directory::user::{KnownUser, UserParams, realms_of_resolver};
use crate::decide::pin::store_pin;
use crate::decide::policy_lookup::{PolicyTarget, named_value, resolve_owner_or_fail, value};
use crate::decide::prelude::*;
use crate::message::template::fill;
use crate::policy::catalogue::Action;
use crate::policy::catalogue::enrollment::{
    MAXTOKEN, OTP_PIN_ENCRYPT, OTP_PIN_RANDOM, OTP_PIN_RANDOM_CONTENT, TOKENCOUNT, TOKENISSUER, TOKENLABEL,
    max_token_action_for_type,
};
use crate::policy::value::ActionValue;
use crate::secret::random;
use crate::state::serials;

/// In realms with up to this many tokens, every counted token is recorded as a transaction precondition.
///
/// This stops two nodes from exceeding a limit by enabling tokens concurrently. In larger realms, only concurrent
/// additions and removals cause a conflict.
const EXACT_COUNT_MAX: usize = 512;

const PIN_LENGTH_MAX: i64 = 99;
/// Minimum length of a PIN that is sent by email.
const MAILED_PIN_LENGTH: i64 = 6;

/// The user and realms that enrollment policies are evaluated for.
///
/// The realms come from the first of these sources that is available: the user's realm, the requested realm, the realms
/// of the requested resolver, the default realm.
#[derive(Clone, Debug)]
pub(crate) struct EnrollmentScope {
    user: Option<KnownUser>,
    realms: Vec<RealmName>,
}

impl EnrollmentScope {
    /// Derives the scope from request parameters.
    pub(crate) fn new(cx: &mut Context<'_>, user: Option<&KnownUser>, params: &UserParams) -> Self {
        let configuration = cx.view.configuration();
        let realms = match (user, params.realm(), params.resolver()) {
            (Some(user), _, _) => return Self::for_user(user),
            (None, Some(realm), _) => vec![configuration.canonical_realm(realm)],
            (None, None, Some(resolver)) => realms_of_resolver(&configuration, resolver).collect(),
            (None, None, None) => configuration.settings.default_realm().into_iter().collect(),
        };
        Self { user: None, realms }
    }

    pub(crate) fn for_user(user: &KnownUser) -> Self {
        Self { user: Some(user.clone()), realms: vec![user.realm.clone()] }
    }

    /// Derives the scope from a token's owner and realms. The resolver is queried only if a policy could depend on the
    /// owner.
    pub(crate) fn for_token(cx: &mut Context<'_>, token: &TokenV1) -> Result<Self, Stop> {
        let configuration = cx.view.configuration();
        let realms = match token.realms.as_slice() {
            [] => configuration.settings.default_realm().into_iter().collect(),
            realms => realms.to_vec(),
        };
        let needs_owner = configuration.policies.has_active_policy(Scope::Enrollment);
        let user = if needs_owner { resolve_owner_or_fail(cx, token)? } else { None };
        Ok(Self { user, realms })
    }

    /// Returns the subject for policy lookups in `realm`.
    pub(crate) fn subject<'w>(&'w self, realm: &'w RealmName) -> PolicyTarget<'w> {
        match &self.user {
            Some(user) => PolicyTarget { realm: Some(realm), ..PolicyTarget::user(user) },
            None => PolicyTarget::realm(realm),
        }
    }

    /// Returns the action's value in the first realm that sets it.
    pub(crate) fn first_value<T: ActionValue>(
        &self,
        cx: &mut Context<'_>,
        action: &Action<T>,
    ) -> Result<Option<T>, Stop> {
        Ok(self.values(cx, action)?.into_iter().next())
    }

    /// Returns the action's value in each realm that sets it.
    fn values<T: ActionValue>(&self, cx: &mut Context<'_>, action: &Action<T>) -> Result<Vec<T>, Stop> {
        let mut values = Vec::new();
        for realm in &self.realms {
            values.extend(value(cx, action, self.subject(realm))?);
        }
        Ok(values)
    }
}

/// Checks all limits for one new, active token in the user's realm.
pub(crate) fn check_limits_for_user(
    cx: &mut Context<'_>,
    user: &KnownUser,
    serial: &Serial,
    token_type: TokenType,
) -> Result<(), Stop> {
    let scope = EnrollmentScope::for_user(user);
    check_owner_limits(cx, &scope, &BTreeMap::from([(serial.clone(), token_type)]))?;
    check_realm_limits(cx, &scope, &BTreeSet::from([serial.clone()]), &scope.realms)
}

/// Checks that the new tokens keep their owner within `maxtoken` and `maxtoken<TYPE>`. No token is counted twice.
pub(crate) fn check_owner_limits(
    cx: &mut Context<'_>,
    policy_scope: &EnrollmentScope,
    incoming: &BTreeMap<Serial, TokenType>,
) -> Result<(), Stop> {
    let Some(user) = &policy_scope.user else { return Ok(()) };
    if !cx.view.configuration().policies.has_active_policy(Scope::Enrollment) {
        return Ok(());
    }
    let mut all = incoming.clone();
    let owned = cx.view.owned_tokens(&user.owner).filter(|(_, token)| token.owner.is_some());
    all.extend(owned.map(|(serial, token)| (serial, token.token_type)));
    let type_count = |token_type: &TokenType| all.values().filter(|other| *other == token_type).count();
    let types: BTreeMap<TokenType, usize> =
        incoming.values().map(|token_type| (*token_type, type_count(token_type))).collect();
    check_owner_token_limits(cx, policy_scope, all.len(), types)
}

/// Checks an owner's total and per-type token counts against the limits.
pub(crate) fn check_owner_token_limits(
    cx: &mut Context<'_>,
    policy_scope: &EnrollmentScope,
    total: usize,
    counts_by_type: impl IntoIterator<Item = (TokenType, usize)>,
) -> Result<(), Stop> {
    let login = policy_scope.user.as_ref().map_or("", |user| &user.login);
    if exceeds_limit(cx, policy_scope, MAXTOKEN.name, total)? {
        return Err(Refusal::TooManyTokens(text!(error_user_login_reached_token, login)).into());
    }
    for (token_type, count) in counts_by_type {
        let name = token_type.name();
        if exceeds_limit(cx, policy_scope, &max_token_action_for_type(name), count)? {
            let text = text!(error_user_login_reached_limit, login, name);
            return Err(Refusal::TooManyTokensOfType(text).into());
        }
    }
    Ok(())
}

/// Returns true if `count` exceeds the lowest limit among the realms. A negative limit means unlimited.
fn exceeds_limit(
    cx: &mut Context<'_>,
    policy_scope: &EnrollmentScope,
    action: &str,
    count: usize,
) -> Result<bool, Stop> {
    let mut limit: Option<i64> = None;
    for realm in &policy_scope.realms {
        let found = named_value::<i64>(cx, Scope::Enrollment, action, policy_scope.subject(realm))?;
        limit = [limit, found.filter(|max| *max >= 0)].into_iter().flatten().min();
    }
    Ok(limit.is_some_and(|max| i64::try_from(count).unwrap_or(i64::MAX) > max))
}

/// Checks that the new active tokens keep each realm within its `tokencount` limit. No token is counted twice.
pub(crate) fn check_realm_limits(
    cx: &mut Context<'_>,
    policy_scope: &EnrollmentScope,
    incoming: &BTreeSet<Serial>,
    realms: &[RealmName],
) -> Result<(), Stop> {
    for realm in realms {
        let Some(max) = value(cx, &TOKENCOUNT, policy_scope.subject(realm))? else { continue };
        if is_far_from_limit(cx, realm, incoming.len(), max) {
            continue;
        }
        let count = count_active_tokens(cx, realm, incoming).saturating_add(incoming.len());
        if i64::try_from(count).unwrap_or(i64::MAX) > max {
            let refusal = realm_full_error(realm, max);
            return Err(
                if cx.session.is_some() { Refusal::RealmFull((&refusal).into()) } else { refusal }.into()
            );
        }
    }
    Ok(())
}

pub(crate) fn realm_full_error(realm: &RealmName, max: i64) -> Refusal {
    Refusal::NotAllowed(text!(error_realm_realm_reached_limit, realm, max))
}

/// Returns true if `added` tokens fit below `max` even if all the others are active. Counting those reads each of them,
/// which a bulk change would repeat for every token or batch.
pub(crate) fn is_far_from_limit(cx: &mut Context<'_>, realm: &RealmName, added: usize, max: i64) -> bool {
    let index = IndexKey::TokensInRealm(realm.clone());
    let most = cx.view.untracked_state().index_len(&index).saturating_add(added);
    cx.view.depend_on(index);
    i64::try_from(most).is_ok_and(|most| most <= max)
}

/// Counts the active tokens in a realm that are not in `excluded`.
pub(crate) fn count_active_tokens(
    cx: &mut Context<'_>,
    realm: &RealmName,
    excluded: &BTreeSet<Serial>,
) -> usize {
    let members = cx.view.index(&IndexKey::TokensInRealm(realm.clone()));
    let exact = members.len() <= EXACT_COUNT_MAX;
    let is_active = |serial: &Serial| {
        let token =
            if exact { cx.view.token(serial) } else { cx.view.untracked_state().stored_token(serial) };
        token.is_some_and(|token| token.active)
    };
    serials(members).filter(|serial| !excluded.contains(serial)).filter(is_active).count()
}

/// Returns a random PIN if a policy requires one. It overrides any PIN in the request.
pub(crate) fn random_pin(
    cx: &mut Context<'_>,
    policy_scope: &EnrollmentScope,
) -> Result<Option<SecretText>, Stop> {
    let length = policy_scope.values(cx, &OTP_PIN_RANDOM)?.into_iter().max().unwrap_or(0);
    if length > 0 { generate_pin(cx, policy_scope, length).map(Some) } else { Ok(None) }
}

/// Generates a random PIN to be emailed to the user.
pub(crate) fn generate_email_pin(
    cx: &mut Context<'_>,
    policy_scope: &EnrollmentScope,
) -> Result<SecretText, Stop> {
    let length = policy_scope.values(cx, &OTP_PIN_RANDOM)?.into_iter().max().unwrap_or(0);
    generate_pin(cx, policy_scope, length.max(MAILED_PIN_LENGTH))
}

fn generate_pin(
    cx: &mut Context<'_>,
    policy_scope: &EnrollmentScope,
    length: i64,
) -> Result<SecretText, Stop> {
    let length = u32::try_from(length.min(PIN_LENGTH_MAX)).unwrap_or(0);
    let content =
        policy_scope.values(cx, &OTP_PIN_RANDOM_CONTENT)?.into_iter().find(|content| !content.is_empty());
    let alphabet = random::alphabet(content.as_deref().unwrap_or_default());
    Ok(random::generate(&mut cx.random, length, &alphabet))
}

/// Hashes a PIN, or encrypts it if the request or a policy asks for that. Uses the policies of the token's realms,
/// falling back to `policy_scope`.
pub(crate) fn stored_pin(
    cx: &mut Context<'_>,
    policy_scope: &EnrollmentScope,
    serial: &Serial,
    pin: &SecretText,
    storage: PinStorage<'_>,
) -> Result<Pin, Stop> {
    let realms = if storage.realms.is_empty() { policy_scope.realms.as_slice() } else { storage.realms };
    let effective_scope = EnrollmentScope { user: policy_scope.user.clone(), realms: realms.to_vec() };
    let policy_encrypts = effective_scope.values(cx, &OTP_PIN_ENCRYPT)?.contains(&1);
    Ok(store_pin(cx, serial, pin.expose(), storage.reversible || policy_encrypts)?)
}

#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct PinStorage<'a> {
    /// Whether the request asks for the PIN to be encrypted instead of hashed.
    pub(crate) reversible: bool,
    pub(crate) realms: &'a [RealmName],
}

/// Returns the issuer and account name shown in authenticator apps.
pub(crate) fn app_labels(
    cx: &mut Context<'_>,
    policy_scope: &EnrollmentScope,
    serial: &Serial,
    description: &str,
) -> Result<(String, String), Stop> {
    let login = policy_scope.user.as_ref().map_or("", |user| user.login.as_str());
    let realm = policy_scope.user.as_ref().map_or("", |user| user.display_realm.as_str());
    let value_of = |placeholder: &str| match placeholder {
        "<u>" => Some(login),
        "<r>" => Some(realm),
        "<s>" => Some(serial.as_str()),
        "<d>" => Some(description),
        _ => None,
    };
    let first_non_empty = |texts: Vec<Box<str>>| texts.into_iter().find(|text| !text.is_empty());
    let issuer = match first_non_empty(policy_scope.values(cx, &TOKENISSUER)?) {
        Some(issuer) => fill(&issuer, value_of),
        None => cx.view.configuration().settings.site_name().to_owned(),
    };
    let account = match first_non_empty(policy_scope.values(cx, &TOKENLABEL)?) {
        Some(label) => fill(&label, value_of),
        None if login.is_empty() => serial.to_string(),
        None => login.to_owned(),
    };
    Ok((issuer, account))
}

/// Checks realm limits for tokens about to be enabled. Tokens that are already enabled are skipped.
pub(crate) fn check_enable_limits(cx: &mut Context<'_>, serials: &[Serial]) -> Result<(), Stop> {
    let mut incoming: BTreeMap<RealmName, BTreeSet<Serial>> = BTreeMap::new();
    for serial in serials {
        let Some(token) = cx.view.token(serial).filter(|token| !token.active) else { continue };
        for realm in &token.realms {
            incoming.entry(realm.clone()).or_default().insert(serial.clone());
        }
    }
    for (realm, tokens) in &incoming {
        let Some(token) = tokens.first().and_then(|serial| cx.view.token(serial)) else { continue };
        let policy_scope = EnrollmentScope::for_token(cx, &token)?;
        check_realm_limits(cx, &policy_scope, tokens, std::slice::from_ref(realm))?;
    }
    Ok(())
}
