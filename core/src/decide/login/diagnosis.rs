//! `admin/why`: explains why a user cannot log in.
//!
//! Follows the login path as far as possible without a PIN or OTP, and changes nothing.

use std::net::IpAddr;

use super::authorize::{LoginUser, may_log_in, policy_violation};
use super::forward_server::is_forwarded;
use super::token_ownership::Enrollment;
use super::tokenless_user::tokenless_rules;
use super::unknown_user;
use super::verdict::UsedToken;
use crate::account::AccountRestriction;
use crate::audit::account::Accounts;
use crate::audit::search::Filter;
use crate::context::{Context, Request};
use crate::decide::admins::audit_access::visible_logins;
use crate::decide::auth_context::AuthContext;
use crate::decide::directory::account_status::BlockReason;
use crate::decide::directory::user::{KnownUser, UserParams, UserResolution, tokens_of};
use crate::decide::pin::otp_pin_mode;
use crate::decide::policy_lookup::parse_simulated_client;
use crate::decide::protection::{self, status::ProtectionStatus};
use crate::decide::rights::{granted_realms, user_access_denied};
use crate::decide::tokens::trust::required::is_blocked;
use crate::decide::tokens::verify_enrollment::is_unverified;
use crate::decide::usage::limits::{UnusableReason, UsageContext, find_unusable_reason};
use crate::decide::usage::lockout::Lock;
use crate::decision::{Refusal, Stop};
use crate::policy::catalogue::admin;
use crate::policy::catalogue::authentication::PASSTHRU;
use crate::policy::value::OtpPinMode;
use crate::record::{EntryPoint, TokenType};
use crate::time::UnixMillis;
use crate::token::forward;
use crate::user::{RealmName, Serial};

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Diagnose {
    pub user: UserParams,
    /// `client`: the address the user logs in from. If absent, policies restricted by address are assumed to match.
    pub client: Option<String>,
}

/// The reason a user or token cannot log in.
///
/// Variants are ordered from least to most severe. If the user has several tokens, the least severe reason is reported.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum DiagnosisReason {
    /// No problem: the correct PIN and OTP will be accepted.
    Ready,
    /// Locked after too many wrong PINs or OTPs.
    Locked,
    /// The usage limit has been reached.
    UsedUp,
    Expired,
    NotYetValid,
    Disabled,
    /// The user has not yet confirmed enrollment by entering a code.
    Unconfirmed,
    /// The phone or security key was never paired.
    Unpaired,
    /// A policy does not let the user log in with this token.
    TokenForbidden,
    /// The token is restricted to a different entry point.
    OutOfScope,
    /// The token's limits cannot be parsed, or its forward target no longer exists.
    Corrupt,
    NoToken,
    /// A policy does not let the user log in.
    UserForbidden,
    /// The given address is blocked for password spraying.
    SourceBlocked,
    Forwarded,
    UnknownUser,
    AmbiguousUser,
    /// A resolver is unavailable, so the result may be incomplete.
    ResolverUnavailable,
    AccountDisabled,
    AccountExpired,
    /// The account is locked. This variant and the ones below apply only if logins require the directory password.
    AccountLocked,
    PasswordExpired,
    PasswordMustChange,
}

macro_rules! reason_names {
    ($($variant:ident = $name:literal,)*) => {
        impl DiagnosisReason {
            #[must_use]
            pub const fn name(self) -> &'static str {
                match self { $(Self::$variant => $name,)* }
            }

            #[must_use]
            pub fn from_name(name: &str) -> Option<Self> {
                match name { $($name => Some(Self::$variant),)* _ => None }
            }
        }
    };
}

reason_names! {
    Ready = "ready",
    Locked = "locked",
    UsedUp = "used_up",
    Expired = "expired",
    NotYetValid = "not_yet_valid",
    Disabled = "disabled",
    Unconfirmed = "unconfirmed",
    Unpaired = "unconnected",
    TokenForbidden = "token_forbidden",
    OutOfScope = "out_of_scope",
    Corrupt = "damaged",
    NoToken = "no_token",
    UserForbidden = "user_forbidden",
    SourceBlocked = "source_blocked",
    Forwarded = "forwarded",
    UnknownUser = "unknown_user",
    AmbiguousUser = "ambiguous_user",
    ResolverUnavailable = "silent_store",
    AccountDisabled = "account_disabled",
    AccountExpired = "account_expired",
    AccountLocked = "account_locked",
    PasswordExpired = "password_expired",
    PasswordMustChange = "password_must_change",
}

impl From<UnusableReason> for DiagnosisReason {
    fn from(reason: UnusableReason) -> Self {
        match reason {
            UnusableReason::Inactive => Self::Disabled,
            UnusableReason::Locked => Self::Locked,
            UnusableReason::RealmMismatch | UnusableReason::OutOfScope => Self::OutOfScope,
            UnusableReason::NotYetValid => Self::NotYetValid,
            UnusableReason::CountExceeded | UnusableReason::SuccessCountExceeded => Self::UsedUp,
            UnusableReason::Expired => Self::Expired,
        }
    }
}

impl From<BlockReason> for DiagnosisReason {
    fn from(block_reason: BlockReason) -> Self {
        match block_reason {
            BlockReason::Disabled => Self::AccountDisabled,
            BlockReason::Expired => Self::AccountExpired,
            BlockReason::Deleted => Self::UnknownUser,
            BlockReason::Unverified => Self::ResolverUnavailable,
        }
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DiagnosedToken {
    pub serial: Serial,
    pub token_type: TokenType,
    pub description: Box<str>,
    pub reason: DiagnosisReason,
    /// When the lock expires, if it is temporary.
    pub locked_until: Option<UnixMillis>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Diagnosis {
    /// The canonical login name, or the submitted one if the user was not found.
    pub login: String,
    /// The realm the user logs in to, if there is one.
    pub realm: Option<RealmName>,
    pub reason: DiagnosisReason,
    /// The reason why the directory rejects the user's password. Reported even if the user's logins do not require
    /// the password.
    pub password_problem: Option<DiagnosisReason>,
    /// The settings and policy actions that let this user log in despite being unknown or having no token.
    pub rules: Vec<&'static str>,
    /// Whether the user still needs a second factor because of a token that they no longer have here.
    pub has_former_factor: bool,
    /// The user's tokens for this realm, ordered by serial.
    pub tokens: Vec<DiagnosedToken>,
    /// Selects the user's logins in the audit log; `None` if the caller may not see them.
    pub logins: Option<Filter>,
    /// Tells which of those logins may be someone else's.
    pub accounts: Accounts,
    /// False if a policy replaces or ignores the token PIN.
    pub uses_token_pin: bool,
    pub protection: ProtectionStatus,
}

impl Request for Diagnose {
    type Reply = Diagnosis;

    fn decide(&self, cx: &mut Context<'_>) -> Result<Diagnosis, Stop> {
        let address = self.client.as_deref().unwrap_or_default().trim();
        let client = parse_simulated_client(address)?;
        // Any permission on a realm's tokens implies permission to list them.
        let granted = granted_realms(cx, &[])?;
        cx.simulated_client = Some(client.address.map(|address| address.to_string()).unwrap_or_default());
        cx.nas = client.nas;
        let login_user = LoginUser::find(cx, &self.user)?;
        if login_user.resolution == UserResolution::NoUser {
            return Err(Refusal::MissingParameter("user").into());
        }
        if !granted.covers_user(cx, &self.user, &login_user.resolution) {
            return Err(user_access_denied(&admin::SHOW, &self.user));
        }
        let mut diagnosis = diagnose(cx, &self.user, &login_user, client.address)?;
        if let Some(user) = login_user.as_known_user() {
            diagnosis.has_former_factor = Enrollment::load(cx, user)?.has_former_factor;
            diagnosis.accounts = Accounts::new(user.owners());
        }
        // The caller's permissions depend on the caller's own address.
        (cx.simulated_client, cx.nas) = (None, None);
        let serials: Vec<&Serial> = diagnosis.tokens.iter().map(|token| &token.serial).collect();
        diagnosis.logins = visible_logins(cx, (&self.user, &login_user.resolution), &serials)?;
        cx.audit.action_detail = diagnosis.reason.name().into();
        cx.audit.success = true;
        Ok(diagnosis)
    }
}

fn protection_status(
    cx: &mut Context<'_>,
    login_user: &LoginUser,
    client: Option<IpAddr>,
) -> ProtectionStatus {
    let is_enabled = cx.view.configuration().protection.is_enabled() && protection::is_supported(cx);
    let Some(user) = login_user.as_known_user().filter(|_| is_enabled) else {
        return ProtectionStatus::default();
    };
    let serials = tokens_of(cx, user);
    // Networks are learned for a token's owner, who may be the user's entry in another resolver.
    let owner = serials.first().and_then(|serial| cx.view.token(serial)?.owner.clone());
    ProtectionStatus::load(cx, owner.as_ref().unwrap_or(&user.owner), &serials, client)
}

fn login_and_realm(resolution: &UserResolution) -> (String, Option<RealmName>) {
    match resolution {
        UserResolution::Known(user) => (user.login.clone(), Some(user.realm.clone())),
        UserResolution::Unknown(user)
        | UserResolution::Ambiguous(user)
        | UserResolution::Unavailable(user, _) => (user.login.clone(), user.realm.clone()),
        UserResolution::NoUser => (String::new(), None),
    }
}

fn diagnose(
    cx: &mut Context<'_>,
    params: &UserParams,
    login_user: &LoginUser,
    client: Option<IpAddr>,
) -> Result<Diagnosis, Stop> {
    let (login, realm) = login_and_realm(&login_user.resolution);
    let protection = protection_status(cx, login_user, client);
    let (mut rules, mut tokens) = (Vec::new(), Vec::new());
    let (mut password_problem, mut pin_mode) = (None, OtpPinMode::TokenPin);
    let reason = match &login_user.resolution {
        UserResolution::Known(user) => {
            password_problem = find_password_problem(user);
            pin_mode = find_pin_mode(cx, user)?;
            tokens = diagnose_tokens(cx, login_user, user, &protection)?;
            let best_reason = tokens.iter().map(|token| token.reason).min();
            if let Some(block_reason) = BlockReason::check_user(cx, user)? {
                block_reason.into()
            } else if protection.client_blocked_until.is_some() {
                DiagnosisReason::SourceBlocked
            } else if !may_log_in(cx, login_user)? {
                match cx.login.is_outage() {
                    true => DiagnosisReason::ResolverUnavailable,
                    false => DiagnosisReason::UserForbidden,
                }
            } else if (is_forwarded(cx, user)? || tokens.is_empty()) && is_blocked(cx, user)? {
                DiagnosisReason::Disabled
            } else if is_forwarded(cx, user)? {
                DiagnosisReason::Forwarded
            } else if let Some(best_reason) = best_reason {
                // Logins ignore an unconfirmed token, so an invited user may still count as having none.
                if tokens.iter().all(|token| token.reason == DiagnosisReason::Unconfirmed) {
                    let owned = Enrollment::load(cx, user)?;
                    rules = tokenless_rules(cx, user, &owned)?;
                }
                match password_problem {
                    Some(problem) if pin_mode == OtpPinMode::Password => problem,
                    Some(_) | None => best_reason,
                }
            } else if cx.resolver_unavailable {
                DiagnosisReason::ResolverUnavailable
            } else {
                let owned = Enrollment::load(cx, user)?;
                rules = tokenless_rules(cx, user, &owned)?;
                password_problem
                    .filter(|_| rules.contains(&PASSTHRU.name))
                    .unwrap_or(DiagnosisReason::NoToken)
            }
        }
        UserResolution::Unavailable(..) => DiagnosisReason::ResolverUnavailable,
        UserResolution::Ambiguous(_) => DiagnosisReason::AmbiguousUser,
        UserResolution::Unknown(_) | UserResolution::NoUser if cx.resolver_unavailable => {
            DiagnosisReason::ResolverUnavailable
        }
        UserResolution::Unknown(_) | UserResolution::NoUser => {
            if let UserResolution::Unknown(user) = &login_user.resolution
                && unknown_user::is_accepted(cx, params, user)?
                && may_log_in(cx, login_user)?
            {
                rules.push("PassOnUserNotFound");
            }
            DiagnosisReason::UnknownUser
        }
    };
    Ok(Diagnosis {
        login,
        realm,
        reason,
        password_problem,
        rules,
        tokens,
        has_former_factor: false,
        logins: None,
        accounts: Accounts::default(),
        uses_token_pin: pin_mode == OtpPinMode::TokenPin,
        protection,
    })
}

fn find_password_problem(user: &KnownUser) -> Option<DiagnosisReason> {
    match user.entry.account.restriction? {
        AccountRestriction::Locked => Some(DiagnosisReason::AccountLocked),
        AccountRestriction::PasswordExpired => Some(DiagnosisReason::PasswordExpired),
        AccountRestriction::PasswordMustChange => Some(DiagnosisReason::PasswordMustChange),
        AccountRestriction::Disabled
        | AccountRestriction::Expired
        | AccountRestriction::LogonHours
        | AccountRestriction::Workstation => None,
    }
}

fn find_pin_mode(cx: &mut Context<'_>, user: &KnownUser) -> Result<OtpPinMode, Stop> {
    let auth = AuthContext::direct(cx, EntryPoint::Validate, Some(user));
    match otp_pin_mode(cx, auth, &[]) {
        Ok(mode) => Ok(mode),
        // Without a client address, policies for different clients can conflict, so fall back to the default mode.
        Err(Stop::Refuse(_)) => Ok(OtpPinMode::TokenPin),
        Err(stop @ (Stop::Ask(_) | Stop::Defect(_))) => Err(stop),
    }
}

fn diagnose_tokens(
    cx: &mut Context<'_>,
    login_user: &LoginUser,
    user: &KnownUser,
    protection: &ProtectionStatus,
) -> Result<Vec<DiagnosedToken>, Stop> {
    let now = cx.facts.now;
    let mut tokens = Vec::new();
    for serial in tokens_of(cx, user) {
        let Some(token) = cx.view.token(&serial) else { continue };
        let usage = cx.view.usage(&serial);
        let network_lock = protection.lock_for_client(&serial);
        let used = UsedToken { serial, token_type: token.token_type };
        let usage_context = UsageContext { now, realm: Some(&user.realm), entry: EntryPoint::Validate };
        let reason = match find_unusable_reason(&token, &usage, usage_context) {
            Ok(Some(UnusableReason::Inactive) | None)
                if !token.token_type.rules().has_paired_device(&token.info) =>
            {
                DiagnosisReason::Unpaired
            }
            Ok(Some(UnusableReason::Inactive)) if is_unverified(&token.info) => DiagnosisReason::Unconfirmed,
            Ok(Some(unusable)) => unusable.into(),
            Ok(None) if forward::find(cx, &token).is_err() => DiagnosisReason::Corrupt,
            Ok(None) if policy_violation(cx, login_user, &used.serial, used.token_type)?.is_some() => {
                DiagnosisReason::TokenForbidden
            }
            Ok(None) if network_lock.is_some() => DiagnosisReason::Locked,
            Ok(None) => DiagnosisReason::Ready,
            Err(_) => DiagnosisReason::Corrupt,
        };
        tokens.push(DiagnosedToken {
            serial: used.serial,
            token_type: used.token_type,
            description: token.description.clone(),
            reason,
            locked_until: Lock::from_usage(token.fail_count_max, &usage, now)
                .end()
                .max(network_lock.and_then(|lock| lock.locked_until)),
        });
    }
    Ok(tokens)
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;
    use crate::decide::fixtures::{add_admins, add_policy, add_policy_for, add_token, root_admin};
    use crate::record::{InfoValue, Key, PolicyV1, Record, TokenV1, UNVERIFIED_KEY};
    use crate::test_state::TestState;
    use crate::user::PolicyName;

    fn state() -> TestState {
        let mut state = TestState::with_users();
        add_token(&mut state, "A1", Some(("staff", "u1")), &["corp"]);
        state
    }

    #[track_caller]
    fn run_diagnosis(state: &mut TestState, login: &str, client: &str) -> Diagnosis {
        let request = Diagnose { user: UserParams::login(login), client: Some(client.to_owned()) };
        let found = state.run(&request).unwrap();
        assert_eq!(&*state.last_audit().action_detail, found.reason.name());
        found
    }

    /// Applies `change` to token A1 and returns the diagnosis reasons for alice and her tokens.
    fn diagnose_after_change(change: impl FnOnce(&mut TokenV1)) -> (DiagnosisReason, Vec<DiagnosisReason>) {
        let mut state = state();
        state.change_token("A1", change);
        let found = run_diagnosis(&mut state, "alice", "");
        (found.reason, found.tokens.iter().map(|token| token.reason).collect())
    }

    #[test]
    fn each_token_state_maps_to_a_reason() {
        let info = |key: &'static str, value: &'static str| {
            diagnose_after_change(move |token| {
                token.info.insert(key.into(), InfoValue::Text(value.into()));
            })
        };
        for (found, expected) in [
            (diagnose_after_change(|_| {}), DiagnosisReason::Ready),
            (diagnose_after_change(|token| token.active = false), DiagnosisReason::Disabled),
            // A token with a failure limit of zero is locked.
            (diagnose_after_change(|token| token.fail_count_max = 0), DiagnosisReason::Locked),
            (info("validity_period_end", "01/01/20 00:00"), DiagnosisReason::Expired),
            (info("validity_period_start", "01/01/60 00:00"), DiagnosisReason::NotYetValid),
            (info("validity_period_end", "soon"), DiagnosisReason::Corrupt),
            (info("scope", r#"{"path":["userservice"]}"#), DiagnosisReason::OutOfScope),
        ] {
            assert_eq!(found, (expected, vec![expected]));
        }
        let mut state = state();
        state.change_token("A1", |token| {
            token.info.insert("count_auth_max".into(), InfoValue::Integer(3));
        });
        state.change_usage("A1", |usage| usage.count_auth = Some(3));
        assert_eq!(run_diagnosis(&mut state, "alice", "").reason, DiagnosisReason::UsedUp);
    }

    #[test]
    fn reports_the_least_severe_token_problem() {
        let mut state = state();
        state.change_token("A1", |token| token.active = false);
        add_token(&mut state, "A2", Some(("staff", "u1")), &["corp"]);
        assert_eq!(run_diagnosis(&mut state, "alice", "").reason, DiagnosisReason::Ready);
        state.change_usage("A2", |usage| usage.fail_count = 10);
        let found = run_diagnosis(&mut state, "alice", "");
        assert_eq!((found.reason, &*found.login), (DiagnosisReason::Locked, "alice"));
        assert_eq!(found.realm, Some(RealmName::from("corp")));
    }

    #[test]
    fn reports_fallback_rules_until_the_first_token_is_confirmed() {
        let mut state = state();
        add_policy(&mut state, "p", "authentication", "passthru", "corp");
        state.change_token("A1", |token| token.active = false);
        assert!(run_diagnosis(&mut state, "alice", "").rules.is_empty());
        state.change_token("A1", |token| {
            token.info.insert(UNVERIFIED_KEY.into(), InfoValue::Text("awaited".into()));
        });
        let found = run_diagnosis(&mut state, "alice", "");
        assert_eq!((found.reason, found.rules), (DiagnosisReason::Unconfirmed, vec!["passthru"]));
    }

    #[test]
    fn reports_fallback_rules_for_users_without_a_token() {
        let mut state = state();
        let found = run_diagnosis(&mut state, "bob", "");
        assert_eq!((found.reason, found.rules), (DiagnosisReason::NoToken, vec![]));
        add_policy(&mut state, "p", "authentication", "passthru", "corp");
        assert_eq!(run_diagnosis(&mut state, "bob", "").rules, ["passthru"]);
        state.set("PassOnUserNoToken", "True");
        assert_eq!(
            run_diagnosis(&mut state, "bob", "").rules,
            ["PassOnUserNoToken"],
            "the setting takes precedence over passthru"
        );

        let found = run_diagnosis(&mut state, "eve", "");
        assert_eq!((found.reason, found.rules), (DiagnosisReason::UnknownUser, vec![]));
        state.set("PassOnUserNotFound", "True");
        assert_eq!(run_diagnosis(&mut state, "eve", "").rules, ["PassOnUserNotFound"]);
        state.unavailable_resolvers.insert(TestState::spec("staff"));
        assert_eq!(run_diagnosis(&mut state, "eve", "").reason, DiagnosisReason::ResolverUnavailable);
    }

    #[test]
    fn policies_are_evaluated_for_the_given_client() {
        let mut state = state();
        let policy = |action: &str| {
            Record::Policy(Arc::new(PolicyV1 {
                scope: "authorization".into(),
                action: action.into(),
                realm: "*".into(),
                client: "10.0.0.0/8".into(),
                ..PolicyV1::default()
            }))
        };
        state.put(Key::Policy(PolicyName::from("vpn")), policy("authorize"));
        assert_eq!(run_diagnosis(&mut state, "alice", "10.1.2.3").reason, DiagnosisReason::Ready);
        assert_eq!(run_diagnosis(&mut state, "alice", "192.0.2.1").reason, DiagnosisReason::UserForbidden);
        assert_eq!(run_diagnosis(&mut state, "alice", "").reason, DiagnosisReason::Ready);
        state.put(Key::Policy(PolicyName::from("vpn")), policy("tokentype=totp"));
        assert_eq!(run_diagnosis(&mut state, "alice", "10.1.2.3").reason, DiagnosisReason::TokenForbidden);
        assert_eq!(run_diagnosis(&mut state, "alice", "").reason, DiagnosisReason::TokenForbidden);
        assert_eq!(run_diagnosis(&mut state, "alice", "192.0.2.1").reason, DiagnosisReason::Ready);
        let request = Diagnose { user: UserParams::login("alice"), client: Some("vpn".to_owned()) };
        assert!(matches!(state.run(&request), Err(refusal) if refusal.to_string().contains("'vpn'")));
        assert_eq!(state.run(&Diagnose::default()), Err(Refusal::MissingParameter("user")));
    }

    #[test]
    fn rows_are_attributed_only_from_format_level_6() {
        for (level, account) in [(5, ""), (6, "staff:u1")] {
            let mut state = state();
            state.set_format_level(level);
            let found = run_diagnosis(&mut state, "alice", "");
            assert_eq!(&*state.last_audit().account, account);
            assert_eq!(found.accounts.is_uncertain(state.last_audit()), level == 5);
        }
    }

    #[test]
    fn requires_permission_in_the_users_realm() {
        let mut state = state();
        add_admins(&mut state);
        state.caller.administrator = Some(root_admin());
        assert!(run_diagnosis(&mut state, "alice", "").logins.is_some());
        add_policy_for(&mut state, "a", "audit", "view", "eve");
        add_policy(&mut state, "p", "admin", "enable", "lab");
        let request = |login| Diagnose { user: UserParams::login(login), client: None };
        assert!(matches!(state.run(&request("alice")), Err(Refusal::NotAllowed(_))));
        assert!(matches!(state.run(&request("nobody")), Err(Refusal::NotAllowed(_))));
        add_policy(&mut state, "p", "admin", "enable", "corp");
        assert_eq!(run_diagnosis(&mut state, "alice", "").reason, DiagnosisReason::Ready);
        assert_eq!(run_diagnosis(&mut state, "alice", "").logins, None);
        // Now alice logs in to a realm where the caller has no rights.
        add_policy(&mut state, "s", "authorization", "setrealm=lab", "*");
        assert!(matches!(state.run(&request("alice")), Err(Refusal::NotAllowed(_))));
    }
}
