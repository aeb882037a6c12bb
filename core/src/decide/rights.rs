//! Administrator permissions.
//!
//! A scope with no active policy is open to all administrators (`open_scopes.rs`). Once it has one, administrators who
//! match no policy are denied. Permissions in scope `admin` are per realm; all others are [`system_wide`].

pub(crate) mod device_routes;
pub(crate) mod escalation;
mod event_sinks;
pub(crate) mod grants;
mod open_scopes;
mod protected_accounts;
pub(crate) mod reach;
mod system_wide;
pub(crate) mod token_effects;
pub mod token_selection;

use self::token_selection::Selection;
use super::policy_lookup::{PolicyTarget, subject};
use crate::decide::directory::user::{UserParams, UserResolution};
use crate::decide::prelude::*;
use crate::decision::unless_refused;
use crate::policy::NO_REALM;
use crate::policy::catalogue::{Action, admin};
use crate::policy::query::Lookup;
use crate::record::TokenHead;

pub(crate) use event_sinks::{lacks_audit_scope, require_sink_rights};
pub use protected_accounts::IsProtected;
pub(crate) use protected_accounts::{
    has_all_rights, limiting_grants, protected_owners, require_all_rights, require_unprotected_tokens,
    require_unprotected_users,
};
pub use system_wide::{Permission, Right};
pub(crate) use system_wide::{has_cluster_right, require};

/// Actions that reveal or test a token's secrets, or affect its owner's sessions or limits. They may leave the token
/// unchanged, so [`escalation`] does not catch them.
const GUARDED_ACTIONS: [&str; 9] = [
    admin::CHECK_STATUS.name,
    admin::COPY_TOKEN_PIN.name,
    admin::DISABLE.name,
    admin::GETOTP.name,
    admin::GET_SERIAL.name,
    admin::REMOVE.name,
    admin::RESET.name,
    admin::RESYNC.name,
    admin::TOTP_LOOKUP.name,
];

pub(crate) fn require_system_right(cx: &mut Context<'_>, right: SystemRight) -> Result<(), Stop> {
    require(cx, right.action())
}

/// Turns the refusal of a permission check into `false`.
pub(crate) fn is_permitted(check: Result<(), Stop>) -> Result<bool, Stop> {
    Ok(unless_refused(check)?.is_some())
}

/// Returns the requested realms whose counts the administrator may see.
///
/// The request is a comma-separated list. Empty means all realms, and `*` also includes tokens without a realm. Unknown
/// and forbidden realms are dropped. Fails if none remain or the action is not permitted.
pub(crate) fn visible_realms(
    cx: &mut Context<'_>,
    action: &Action<bool>,
    requested: &str,
) -> Result<Vec<RealmName>, Stop> {
    require(cx, action)?;
    let configuration = cx.view.configuration();
    let mut granted = Vec::new();
    if let Some(administrator) = &cx.facts.caller.administrator {
        let subject = subject(cx, PolicyTarget::administrator(administrator))?;
        let lookup = Lookup { skip_false_actions: true, ..Lookup::strict(action.scope, action.name) };
        for found in configuration.policies.select(&lookup, &subject, cx)? {
            granted.push(found.policy.realm());
        }
    }
    let visible = |realm: &&RealmName| {
        granted.is_empty() || granted.iter().any(|column| column.specificity(realm.as_str()).is_some())
    };
    let requested: Vec<RealmName> = requested
        .split(',')
        .map(str::trim)
        .filter(|name| !name.is_empty())
        .map(RealmName::normalized)
        .collect();
    let all = requested.is_empty() || requested.iter().any(|name| name.as_str() == "*");
    let mut result: Vec<RealmName> = configuration
        .realms
        .keys()
        .filter(visible)
        .filter(|realm| all || requested.contains(realm))
        .cloned()
        .collect();
    if requested.iter().any(|name| matches!(name.as_str(), "*" | NO_REALM)) {
        result.push(RealmName::from(NO_REALM));
    }
    if result.is_empty() && !requested.is_empty() {
        let names: Vec<&str> = requested.iter().map(RealmName::as_str).collect();
        let text = text!(error_these_realms_do_not, names = names.join(", "));
        return Err(Refusal::NotAllowed(text).into());
    }
    Ok(result)
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum GrantedRealms {
    /// The permission covers all realms, and tokens without a realm.
    Everywhere,
    /// The permission covers only these realms and the users in their resolvers.
    Limited {
        /// The realms listed in the policies, in lower case. They may not all exist.
        realms: BTreeSet<Box<str>>,
        resolvers: BTreeSet<Box<str>>,
    },
}

/// Returns the realms in which the caller may perform any of `actions`, or any action at all if the list is empty.
pub(crate) fn granted_realms(cx: &mut Context<'_>, actions: &[&str]) -> Result<GrantedRealms, Stop> {
    let configuration = cx.view.configuration();
    if !configuration.policies.has_active_policy(Scope::Admin) {
        return Ok(GrantedRealms::Everywhere);
    }
    let mut realms: BTreeSet<Box<str>> = BTreeSet::new();
    if let Some(administrator) = &cx.facts.caller.administrator {
        let subject = subject(cx, PolicyTarget::administrator(administrator))?;
        let lookup = Lookup { skip_false_actions: true, ..Lookup::whole_scope(Scope::Admin) };
        let lookups = actions.iter().map(|action| Lookup { action: Some(action), ..lookup });
        let lookups: Vec<Lookup<'_>> = if actions.is_empty() { vec![lookup] } else { lookups.collect() };
        for lookup in lookups {
            for found in configuration.policies.select(&lookup, &subject, cx)? {
                realms.extend(
                    found.policy.realm().covered(configuration.realms.keys()).into_iter().map(Box::from),
                );
            }
        }
    }
    if realms.contains("*") {
        return Ok(GrantedRealms::Everywhere);
    }
    let existing = realms.iter().filter_map(|name| configuration.realms.get(&RealmName::from(&**name)));
    let resolvers = existing.flat_map(|realm| &realm.resolvers).map(|spec| name_of(spec).into()).collect();
    Ok(GrantedRealms::Limited { realms, resolvers })
}

/// Like [`granted_realms`], and makes [`token_effects`] check the request's token writes against this permission.
pub(crate) fn use_permission(cx: &mut Context<'_>, actions: &[&str]) -> Result<GrantedRealms, Stop> {
    cx.token_permissions.insert(actions.iter().map(|action| (*action).to_owned()).collect());
    granted_realms(cx, actions)
}

impl GrantedRealms {
    pub(crate) fn has_realm(&self, realm: &RealmName) -> bool {
        match self {
            Self::Everywhere => true,
            Self::Limited { realms, .. } => realms.contains(realm.as_str()),
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        matches!(self, Self::Limited { realms, .. } if realms.is_empty())
    }

    /// Returns true if the token is in a granted realm. A token without a realm requires `Everywhere`.
    pub(crate) fn covers_token(&self, token: &TokenV1) -> bool {
        self.covers_token_head(&TokenHead::from(token))
    }

    pub(crate) fn covers_token_head(&self, token: &TokenHead<'_>) -> bool {
        match self {
            Self::Everywhere => true,
            Self::Limited { realms, .. } => token.realms.iter().any(|realm| realms.contains(realm.as_str())),
        }
    }

    /// Rejects an empty realm list unless the action is granted in all realms, because a token without a realm is valid
    /// everywhere.
    pub(crate) fn check_empty_realm_list(&self, action: &str, realms: &[RealmName]) -> Result<(), Stop> {
        if realms.is_empty() && *self != Self::Everywhere {
            return Err(permission_denied(
                action,
                "all realms (*), which is required because a token without a realm is valid everywhere",
            ));
        }
        Ok(())
    }

    /// Returns true if the caller may manage the user named in a request.
    pub(crate) fn covers_user(
        &self,
        cx: &mut Context<'_>,
        params: &UserParams,
        user: &UserResolution,
    ) -> bool {
        let Self::Limited { resolvers, .. } = self else { return true };
        let configuration = cx.view.configuration();
        let named_realm = params.named_realm(&configuration);
        if named_realm.is_none()
            && !matches!(user, UserResolution::Known(_))
            && let Some(resolver) = params.resolver()
        {
            return resolvers.contains(resolver);
        }
        let realm = match user.login_and_realm() {
            Some((_, realm)) => realm.cloned(),
            None => named_realm.or_else(|| configuration.settings.default_realm()),
        };
        realm.is_some_and(|realm| self.has_realm(&realm))
    }
}

pub(crate) fn permission_denied(action: &str, description: &str) -> Stop {
    Refusal::NotAllowed(text!(error_do_not_action_permission, action, description)).into()
}

/// Requires permission for an action in `realm`, or in all realms if `realm` is `None`.
pub(crate) fn require_realm(
    cx: &mut Context<'_>,
    action: &Action<bool>,
    realm: Option<&RealmName>,
) -> Result<GrantedRealms, Stop> {
    let granted = granted_realms(cx, &[action.name])?;
    if granted == GrantedRealms::Everywhere || realm.is_some_and(|realm| granted.has_realm(realm)) {
        return Ok(granted);
    }
    let target = realm.map_or("tokens without a realm".to_owned(), |realm| format!("realm {realm}"));
    Err(permission_denied(action.name, &target))
}

/// Requires permission for an action in at least one realm.
pub(crate) fn require_any_realm(cx: &mut Context<'_>, action: &Action<bool>) -> Result<GrantedRealms, Stop> {
    let granted = granted_realms(cx, &[action.name])?;
    if granted.is_empty() { Err(permission_denied(action.name, "any realm")) } else { Ok(granted) }
}

/// Requires permission for an action on each token. A nonexistent token is treated as having no realm.
pub(crate) fn require_permission_for_tokens(
    cx: &mut Context<'_>,
    action: &Action<bool>,
    serials: &[Serial],
) -> Result<(), Stop> {
    let granted = use_permission(cx, &[action.name])?;
    for serial in serials {
        if granted != GrantedRealms::Everywhere
            && !cx.view.token(serial).is_some_and(|token| granted.covers_token(&token))
        {
            if cx.audit.serial.is_empty() {
                cx.audit.serial = serial.as_str().into();
            }
            return Err(permission_denied(action.name, &format!("token {serial}")));
        }
    }
    if GUARDED_ACTIONS.contains(&action.name) {
        require_unprotected_tokens(cx, serials)?;
    }
    Ok(())
}

/// Returns a token on which the caller may perform `action`, and records it in the audit row.
pub(crate) fn permitted_token(
    cx: &mut Context<'_>,
    action: &Action<bool>,
    serial: &Serial,
) -> Result<Arc<TokenV1>, Stop> {
    require_permission_for_tokens(cx, action, std::slice::from_ref(serial))?;
    let token = cx.existing_token(serial)?;
    token_selection::audit_tokens(cx, std::slice::from_ref(serial))?;
    Ok(token)
}

/// Requires permission on the target of a forwarding token, because wrong OTPs count against the target.
pub(crate) fn require_forward_target_permission(cx: &mut Context<'_>, serial: &Serial) -> Result<(), Stop> {
    if cx.session.is_some() {
        return Ok(());
    }
    let name = admin::init_action_name(TokenType::Forward.name());
    let granted = granted_realms(cx, &[&name])?;
    if granted == GrantedRealms::Everywhere
        || cx.view.token(serial).is_some_and(|token| granted.covers_token(&token))
    {
        return require_unprotected_tokens(cx, std::slice::from_ref(serial));
    }
    Err(permission_denied(&name, &format!("token {serial}")))
}

/// Requires permission to change a smart card's PINs. This is the same permission as for enrolling the token.
pub(crate) fn require_smart_card_access(
    cx: &mut Context<'_>,
    serial: &Serial,
    token: &TokenV1,
) -> Result<(), Stop> {
    let name = admin::init_action_name(token.token_type.name());
    if use_permission(cx, &[&name, admin::INIT_ETNG])?.covers_token(token) {
        return Ok(());
    }
    Err(permission_denied(&name, &format!("token {serial}")))
}

pub(crate) fn user_access_denied(action: &Action<bool>, params: &UserParams) -> Stop {
    permission_denied(action.name, &describe_user(params))
}

pub(crate) fn require_user(
    cx: &mut Context<'_>,
    action: &Action<bool>,
    params: &UserParams,
    user: &UserResolution,
) -> Result<(), Stop> {
    let granted = use_permission(cx, &[action.name])?;
    if !granted.covers_user(cx, params, user) {
        return Err(user_access_denied(action, params));
    }
    if let UserResolution::Known(user) = user
        && GUARDED_ACTIONS.contains(&action.name)
    {
        require_unprotected_users(cx, &user.owners().cloned().collect())?;
    }
    Ok(())
}

/// Requires permission on the selected tokens if a serial was given, otherwise on the user.
///
/// The error echoes the serial as sent, because a wildcard may match tokens that the caller must not learn about.
pub(crate) fn require_permission_for_selection(
    cx: &mut Context<'_>,
    action: &Action<bool>,
    selection: &Selection,
    selected: &token_selection::SelectedTokens,
) -> Result<(), Stop> {
    let Some(requested) = selection.serial_pattern() else {
        require_user(cx, action, &selection.user, &selected.user)?;
        return Ok(selected.user.require_available()?);
    };
    let named = [Serial::from(requested)];
    let serials = if selected.serials.is_empty() { &named } else { selected.serials.as_slice() };
    match require_permission_for_tokens(cx, action, serials) {
        Err(Stop::Refuse(Refusal::NotAllowed(_))) => {
            Err(permission_denied(action.name, &format!("token {requested}")))
        }
        outcome => outcome,
    }
}

/// Requires permission to enroll a token and returns the granted realms. At least one realm must be granted, and the
/// user and any existing token must be in a granted realm.
pub(crate) fn require_enroll_permission(
    cx: &mut Context<'_>,
    token_type: TokenType,
    params: &UserParams,
    user: &UserResolution,
    existing: Option<&TokenV1>,
) -> Result<GrantedRealms, Stop> {
    let name = admin::init_action_name(token_type.name());
    let mut actions = vec![name.as_str()];
    if token_type == TokenType::Hmac {
        actions.push(admin::INIT_ETNG);
    }
    let granted = use_permission(cx, &actions)?;
    if granted.is_empty() {
        return Err(permission_denied(&name, "any realm"));
    }
    let has_target = *user != UserResolution::NoUser || params.realm().is_some();
    if has_target && !granted.covers_user(cx, params, user) {
        return Err(permission_denied(&name, &describe_user(params)));
    }
    match existing {
        Some(token) if !granted.covers_token(token) => Err(permission_denied(&name, "this token")),
        _ => Ok(granted),
    }
}

fn describe_user(params: &UserParams) -> String {
    match (params.user.as_str(), params.realm()) {
        ("", Some(realm)) => format!("realm {realm}"),
        ("", None) => "the default realm".to_owned(),
        (user, Some(realm)) => format!("user {user} in realm {realm}"),
        (user, None) => format!("user {user}"),
    }
}
