//! Applies `authorization` policies to a login: the realm to search, and whether the user and token are allowed.

use crate::decide::auth_context::{AuthContext, LoginSource};
use crate::decide::challenge::{self, forwarded, origin};
use crate::decide::directory::user::{
    KnownUser, RequestUser, UserLookup, UserParams, UserResolution, identify_user, realms_of, user_by_login,
};
use crate::decide::person::{account_status, block};
use crate::decide::policy_lookup::{
    PolicyTarget, has_explicit_realm, realm_of_owner, resolve_owner, subject, value, value_for_entry_point,
};
use crate::decide::prelude::*;
use crate::decide::rights::grants::lacks_role;
use crate::decision::LoginSubject;
use crate::policy::Identity;
use crate::policy::catalogue::Action;
use crate::policy::catalogue::authorization::{AUTHORIZE, SERIAL, SETREALM, TOKENTYPE};
use crate::policy::condition::pattern::UnanchoredRegex;
use crate::policy::query::Authorization;
use crate::policy::value::{ActionValue, words};
use crate::user::user_input::to_nfc;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct LoginUser {
    /// The lookup result in the effective realm.
    pub(crate) resolution: UserResolution,
    /// The default realm, for requests without a user.
    default_realm: Option<RealmName>,
    /// Whether this is an admin sign-in. If so, only policies that explicitly name the admin realm apply.
    pub(super) is_admin_login: bool,
}

impl LoginUser {
    pub(crate) fn anonymous(cx: &mut Context<'_>) -> Self {
        let default_realm = cx.view.configuration().settings.default_realm();
        Self { resolution: UserResolution::NoUser, default_realm, is_admin_login: false }
    }

    pub(crate) const fn known(user: KnownUser) -> Self {
        Self { resolution: UserResolution::Known(user), default_realm: None, is_admin_login: false }
    }

    /// Returns the subject of a login that names only a token: its owner, or else its realm. `realm` chooses among the
    /// token's realms. Returns `None` if logins are restricted and the owner cannot be looked up.
    pub(super) fn for_token(
        cx: &mut Context<'_>,
        serial: &Serial,
        realm: Option<&RealmName>,
    ) -> Result<Option<Self>, Stop> {
        let (anonymous, configuration) = (Self::anonymous(cx), cx.view.configuration());
        let only_realm = cx.login_rules().realm.clone();
        let realm = realm.or(only_realm.as_ref());
        let is_restricted = cx.login_rules().serial_implies_owner
            || [AUTHORIZE.name, TOKENTYPE.name, SERIAL.name]
                .iter()
                .any(|action| configuration.policies.may_set(Scope::Authorization, action));
        let Some(token) = cx.view.token(serial).filter(|_| is_restricted) else { return Ok(Some(anonymous)) };
        let preferred = realm.or(anonymous.default_realm.as_ref()).cloned();
        let preferred = preferred.filter(|realm| token.is_valid_in(realm));
        if token.owner.is_none() {
            let default_realm = preferred.or_else(|| token.realms.first().cloned());
            return Ok(Some(Self { default_realm, ..anonymous }));
        }
        let Some(mut owner) = resolve_owner(cx, &token)? else {
            cx.audit.serial = serial.as_str().into();
            cx.record_failed_lookup(FailureReason::UnknownUser);
            return Ok(None);
        };
        if let Some(realm) = preferred.filter(|realm| realms_of(cx, &owner.owner).contains(realm)) {
            owner.realm = realm;
        }
        if only_realm.is_some() {
            owner.record_in(&mut cx.audit);
        }
        Ok(Some(Self::known(owner)))
    }

    fn policy_value<T: ActionValue>(
        &self,
        cx: &mut Context<'_>,
        action: &Action<T>,
    ) -> Result<Option<T>, Stop> {
        match self.is_admin_login {
            true => value_for_entry_point(cx, EntryPoint::Admin, action, self.policy_subject()),
            false => value(cx, action, self.policy_subject()),
        }
    }

    /// Looks up the request's user, switching realms if a `setrealm` policy applies. The realm is switched at most
    /// once, and never for administrators or at an application.
    pub(crate) fn find(cx: &mut Context<'_>, params: &UserParams) -> Result<Self, Stop> {
        if let Some(only_realm) = &cx.login_rules().realm {
            // Another realm is kept, and then not admitted: the client would let in that realm's user.
            let realm = Some(params.realm().unwrap_or(only_realm.as_str()).to_owned());
            let resolution = identify_user(cx, &UserParams { realm, ..params.clone() })?;
            return Ok(Self { resolution, default_realm: None, is_admin_login: false });
        }
        let login_user = Self { resolution: identify_user(cx, params)?, ..Self::anonymous(cx) };
        let (submitted, canonical) = match &login_user.resolution {
            UserResolution::NoUser => return Ok(login_user),
            UserResolution::Known(user) => (&user.submitted_login, &user.login),
            UserResolution::Unknown(user)
            | UserResolution::Ambiguous(user)
            | UserResolution::Unavailable(user, _) => (&user.login, &user.login),
        };
        let target = login_user.policy_subject();
        if target.realm.is_some_and(|realm| realm.as_str() == ADMIN_REALM) {
            return login_user.only_with_role(cx);
        }
        // Another realm must not take in a user who is blocked in this one, even while their resolver is down.
        let is_blocked = match login_user.as_known_user() {
            Some(user) => block::find(cx, user)?.is_some(),
            None => target.realm.is_some_and(|realm| block::account_named(cx, canonical, realm).is_some()),
        };
        if is_blocked {
            return Ok(login_user);
        }
        let mapped = match map_unknown_domain(cx, params, &login_user.resolution)? {
            Some(mapped) => Some(mapped),
            None => map_user(cx, params, target, &[submitted, canonical, params.user.trim()])?,
        };
        Ok(Self { resolution: mapped.unwrap_or(login_user.resolution), ..login_user })
    }

    /// Treats a user without a role as unknown in the admin realm. Otherwise a role for one group would let everyone
    /// in its directory log in through that realm, and so evade the policies of their own.
    fn only_with_role(self, cx: &mut Context<'_>) -> Result<Self, Stop> {
        let Some(user) = self.as_known_user() else { return Ok(self) };
        let mut has_role = false;
        for owner in user.owners() {
            let account =
                Identity { resolver: Some(name_of(&owner.resolver)), entry: None, ..user.identity() };
            has_role = has_role || !lacks_role(cx, account)?;
        }
        if has_role {
            return Ok(self);
        }
        cx.note("the user has no role");
        let unknown = RequestUser { login: user.login.clone(), realm: Some(user.realm.clone()) };
        Ok(Self { resolution: UserResolution::Unknown(unknown), ..self })
    }

    /// Like [`Self::find`], for a request that may answer a challenge.
    ///
    /// Some clients omit the realm when answering. If the same client opened the challenge, the login name is resolved
    /// to the owner of the challenged token. For any other client, the name is resolved in the default realm, and the
    /// response must not authenticate a different user who has the same name there.
    pub(crate) fn find_for_transaction(
        cx: &mut Context<'_>,
        params: &UserParams,
        source: &LoginSource,
        transaction: Option<&str>,
    ) -> Result<Self, Stop> {
        let has_only_user =
            params.realm().is_none() && params.resolver().is_none() && !params.user.is_empty();
        if let Some(transaction) = transaction.filter(|_| has_only_user)
            && let Some(realm) = challenged_realm(cx, source, transaction, params.user.trim())?
        {
            return Self::find(cx, &UserParams { realm: Some(realm.to_string()), ..params.clone() });
        }
        Self::find(cx, params)
    }

    pub(crate) fn record_login(&self, cx: &mut Context<'_>) {
        if let Some(user) = self.as_known_user() {
            let owners = user.owners();
            cx.subjects.extend(owners.cloned().map(LoginSubject::User));
        }
    }

    pub(crate) fn policy_subject(&self) -> PolicyTarget<'_> {
        match &self.resolution {
            UserResolution::NoUser => PolicyTarget { user: None, realm: self.default_realm.as_ref() },
            UserResolution::Known(user) => PolicyTarget::user(user),
            UserResolution::Unknown(user)
            | UserResolution::Ambiguous(user)
            | UserResolution::Unavailable(user, _) => {
                let realm = user.realm.as_ref();
                let identity = Identity {
                    login: &user.login,
                    realm: realm.map(RealmName::as_str),
                    ..Identity::default()
                };
                PolicyTarget { user: Some(identity), realm: realm.or(self.default_realm.as_ref()) }
            }
        }
    }

    pub(crate) fn as_known_user(&self) -> Option<&KnownUser> {
        if let UserResolution::Known(user) = &self.resolution { Some(user) } else { None }
    }
}

/// Returns the tokens' owner if the serial stands for them, so that their policies and password can be checked.
pub(super) fn implied_user(
    cx: &mut Context<'_>,
    auth: AuthContext<'_>,
    serials: &[Serial],
) -> Result<Option<KnownUser>, Stop> {
    let Some(serial) =
        serials.first().filter(|_| auth.user.is_none() && cx.login_rules().serial_implies_owner)
    else {
        return Ok(None);
    };
    Ok(LoginUser::for_token(cx, serial, None)?.and_then(|owner| owner.as_known_user().cloned()))
}

/// Returns the realm of a transaction opened by this client, if the user owns one of the challenged tokens.
fn challenged_realm(
    cx: &mut Context<'_>,
    source: &LoginSource,
    transaction: &str,
    login: &str,
) -> Result<Option<RealmName>, Stop> {
    let auth = AuthContext::new(cx, source, None);
    for challenge in challenge::find_by_transaction(cx, transaction) {
        if !origin::is_opened_by(cx, &challenge.id, auth) {
            continue;
        }
        let Some(token) = cx.view.token(&challenge.record.serial) else { continue };
        let Some(owner) = &token.owner else { continue };
        if may_be_login_of(cx, owner, login)? {
            return Ok(origin::realm(cx, &challenge.id).or_else(|| realm_of_owner(cx, &token, owner)));
        }
    }
    if let Some((owner, realm)) =
        forwarded::find(cx, transaction, auth.entry).and_then(|found| found.user.clone())
        && origin::is_opened_by(cx, &forwarded::origin_id(transaction), auth)
        && may_be_login_of(cx, &owner, login)?
    {
        return Ok(Some(realm));
    }
    Ok(None)
}

/// Lets the resolver match the name, since it may accept several spellings of the same name.
fn may_be_login_of(cx: &mut Context<'_>, owner: &Owner, login: &str) -> Result<bool, Stop> {
    Ok(match user_by_login(cx, &owner.resolver, login)? {
        UserLookup::Entry(entry) => entry.user_id == owner.user_id,
        // Stay in this realm, so that the failure does not count against a same-named user in another realm.
        UserLookup::Unavailable(_) => true,
        UserLookup::Absent => false,
    })
}

/// Returns true if the user may log in. If no policy uses `authorize`, only the account status is checked.
pub(crate) fn may_log_in(cx: &mut Context<'_>, login_user: &LoginUser) -> Result<bool, Stop> {
    if let Some(user) = login_user.as_known_user()
        && !account_status::account_status_allows(cx, user)?
    {
        return Ok(false);
    }
    let configuration = cx.view.configuration();
    if !configuration.policies.may_set(Scope::Authorization, AUTHORIZE.name) {
        return Ok(true);
    }
    let subject = subject(cx, login_user.policy_subject())?;
    let (authorization, is_outage) =
        cx.isolating_outages(|cx| configuration.policies.authorize(&subject, login_user.is_admin_login, cx))?;
    cx.resolver_unavailable |= is_outage;
    // A condition that could not be evaluated bars the user only for as long as the outage lasts.
    let reason =
        if is_outage { FailureReason::ResolverUnavailable } else { FailureReason::ClientNotAuthorized };
    match authorization {
        Authorization::Allowed => return Ok(true),
        Authorization::NotListed => {}
        Authorization::Prohibited(policy) => cx.note(&format!("prohibited by policy {}", policy.name)),
    }
    cx.record_failure_reason(reason);
    Ok(false)
}

/// Returns the reason if a policy forbids the user from using this token.
pub(super) fn policy_violation(
    cx: &mut Context<'_>,
    login_user: &LoginUser,
    serial: &Serial,
    token_type: TokenType,
) -> Result<Option<FailureReason>, Stop> {
    if let Some(types) = login_user.policy_value(cx, &TOKENTYPE)? {
        let mut allowed = words(&types).peekable();
        let is_match =
            |allowed: &str| allowed == "*" || allowed.eq_ignore_ascii_case(token_type.stored_name());
        if allowed.peek().is_some() && !allowed.any(is_match) {
            return Ok(Some(FailureReason::TokenTypeNotAuthorized));
        }
    }
    let Some(expression) = login_user.policy_value(cx, &SERIAL)? else { return Ok(None) };
    let search = UnanchoredRegex::parse(&expression)
        .map_err(|error| Refusal::Conflict(format!("policy action {}: {error}", SERIAL.name).into()))?;
    Ok((!search.is_match(serial.as_str())).then_some(FailureReason::SerialNotAuthorized))
}

/// Applies the `setrealm` policy when the domain part of a login name is not a known realm. LinOTP installations use
/// such policies instead of realm aliases.
///
/// If the default realm has a user whose login is the full name including the domain, the realm is changed only by a
/// policy that lists that domain explicitly.
fn map_unknown_domain(
    cx: &mut Context<'_>,
    params: &UserParams,
    in_default_realm: &UserResolution,
) -> Result<Option<UserResolution>, Stop> {
    let Some((login, domain)) = params.split_unknown_domain(&cx.view.configuration()) else {
        return Ok(None);
    };
    let (login, domain) = (to_nfc(login), RealmName::normalized(domain));
    let identity = Identity { login: &login, realm: Some(domain.as_str()), ..Identity::default() };
    let target = PolicyTarget { user: Some(identity), realm: Some(&domain) };
    if !in_default_realm.is_unmatched() && !has_explicit_realm(cx, &SETREALM, target)? {
        return Ok(None);
    }
    map_user(cx, params, target, &[params.user.trim(), &login])
}

/// Looks up each variant of the login name in the realm that a policy selects for `target`. Returns `None` if the realm
/// does not change.
fn map_user(
    cx: &mut Context<'_>,
    params: &UserParams,
    target: PolicyTarget<'_>,
    spellings: &[&str],
) -> Result<Option<UserResolution>, Stop> {
    let Some(realm) = value(cx, &SETREALM, target)?.filter(|realm| !realm.trim().is_empty()) else {
        return Ok(None);
    };
    if target.realm == Some(&cx.view.configuration().canonical_realm(&realm)) {
        return Ok(None);
    }
    let mut resolution = None;
    // Try the first spelling again at the end, so that an unknown user is reported and audited under that spelling.
    let spellings = spellings.iter().filter(|spelling| !spelling.is_empty());
    for spelling in spellings.clone().chain(spellings.take(1)) {
        let mapped = UserParams {
            user: (*spelling).to_owned(),
            realm: Some(String::from(&*realm)),
            res_conf: params.res_conf.clone(),
        };
        resolution = Some(identify_user(cx, &mapped)?);
        if !resolution.as_ref().is_some_and(UserResolution::is_unmatched) {
            break;
        }
    }
    Ok(resolution)
}
