//! `admin/why`: explains why a user cannot log in.
//!
//! Follows the login path as far as possible without a PIN or OTP, and changes nothing.

use super::authorize::{Visitor, may_log_in, violated};
use super::enrollment::Enrollment;
use super::fallback::rules_without_token;
use super::forward::is_forwarded;
use super::validate::UsedToken;
use crate::context::{Context, Request};
use crate::decide::directory::account::Barred;
use crate::decide::directory::user::{Identified, KnownUser, UserParams, tokens_of};
use crate::decide::policies::client;
use crate::decide::rights::{denied_user, granted, require};
use crate::decide::tokens::first_code::is_awaited;
use crate::decide::usage::limits::{Obstacle, Occasion, find_obstacle};
use crate::decide::usage::lock::Lock;
use crate::decision::{Refusal, Stop};
use crate::facts::is_key;
use crate::policy::catalogue::access::VIEW;
use crate::policy::catalogue::admin;
use crate::record::EntryPoint;
use crate::record::TokenType;
use crate::time::UnixMillis;
use crate::token::forward;
use crate::user::{RealmName, Serial};

/// A request to explain why a user cannot log in.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Diagnose {
    pub user: UserParams,
    /// `client`: the address the user logs in from. If absent, policies restricted by address are assumed to match.
    pub client: Option<String>,
}

/// The reason a user or token cannot log in.
///
/// Variants are ordered by how close the token is to working. With several tokens, the lowest variant is reported.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Reason {
    /// No problem: the correct PIN and OTP will be accepted.
    Ready,
    /// Locked after too many wrong PINs or OTPs.
    Locked,
    /// The usage limit has been reached.
    UsedUp,
    Expired,
    NotYetValid,
    Disabled,
    /// The token has not been confirmed with a first code.
    Unconfirmed,
    /// The phone or security key was never paired.
    Unconnected,
    /// A policy does not let the user log in with this token.
    TokenForbidden,
    /// The token is restricted to a different entry point.
    OutOfScope,
    /// The token's limits cannot be parsed, or its forward target no longer exists.
    Damaged,
    /// The user has no token for this realm.
    NoToken,
    /// A policy does not let the user log in.
    UserForbidden,
    /// The user's logins are forwarded to another server.
    Forwarded,
    /// The user is in none of the realm's resolvers.
    UnknownUser,
    /// Several users share the login name.
    AmbiguousUser,
    /// A resolver is unavailable, so the result may be incomplete.
    SilentStore,
    /// Active Directory has disabled the account.
    AccountDisabled,
    /// The account has expired in Active Directory.
    AccountExpired,
}

impl Reason {
    /// Returns the name used in replies.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Ready => "ready",
            Self::Locked => "locked",
            Self::UsedUp => "used_up",
            Self::Expired => "expired",
            Self::NotYetValid => "not_yet_valid",
            Self::Disabled => "disabled",
            Self::Unconfirmed => "unconfirmed",
            Self::Unconnected => "unconnected",
            Self::TokenForbidden => "token_forbidden",
            Self::OutOfScope => "out_of_scope",
            Self::Damaged => "damaged",
            Self::NoToken => "no_token",
            Self::UserForbidden => "user_forbidden",
            Self::Forwarded => "forwarded",
            Self::UnknownUser => "unknown_user",
            Self::AmbiguousUser => "ambiguous_user",
            Self::SilentStore => "silent_store",
            Self::AccountDisabled => "account_disabled",
            Self::AccountExpired => "account_expired",
        }
    }
}

impl From<Obstacle> for Reason {
    fn from(obstacle: Obstacle) -> Self {
        match obstacle {
            Obstacle::Inactive => Self::Disabled,
            Obstacle::Locked => Self::Locked,
            Obstacle::RealmMismatch | Obstacle::OutOfScope => Self::OutOfScope,
            Obstacle::NotYetValid => Self::NotYetValid,
            Obstacle::CountExceeded | Obstacle::SuccessCountExceeded => Self::UsedUp,
            Obstacle::Expired => Self::Expired,
        }
    }
}

impl From<Barred> for Reason {
    fn from(barred: Barred) -> Self {
        match barred {
            Barred::Disabled => Self::AccountDisabled,
            Barred::Expired => Self::AccountExpired,
            Barred::Deleted => Self::UnknownUser,
            Barred::Unverified => Self::SilentStore,
        }
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DiagnosedToken {
    pub serial: Serial,
    pub token_type: TokenType,
    pub description: Box<str>,
    pub reason: Reason,
    /// When the lock expires, if it is temporary.
    pub locked_until: Option<UnixMillis>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Diagnosis {
    /// The canonical login name, or the submitted one if the user was not found.
    pub login: String,
    /// The realm the user logs in to, if there is one.
    pub realm: Option<RealmName>,
    pub reason: Reason,
    /// The settings and policy actions that let this user log in despite being unknown or having no token.
    pub rules: Vec<&'static str>,
    /// The user's tokens for this realm, ordered by serial.
    pub tokens: Vec<DiagnosedToken>,
    /// Whether the caller may view the audit log, and therefore the last login.
    pub sees_trail: bool,
}

impl Request for Diagnose {
    type Reply = Diagnosis;

    fn decide(&self, cx: &mut Context<'_>) -> Result<Diagnosis, Stop> {
        let address = self.client.as_deref().unwrap_or_default().trim();
        client(address)?;
        // Any permission on a realm's tokens implies permission to list them.
        let granted = granted(cx, &[])?;
        let sees_trail = sees_trail(cx)?;
        cx.imagined_client = Some(address.to_owned());
        let visitor = Visitor::find(cx, &self.user)?;
        if visitor.identified == Identified::NoUser {
            return Err(Refusal::MissingParameter("user").into());
        }
        if !granted.has_user(cx, &self.user, &visitor.identified) {
            return Err(denied_user(&admin::SHOW, &self.user));
        }
        let diagnosis = Diagnosis { sees_trail, ..diagnose(cx, &visitor)? };
        cx.audit.action_detail = diagnosis.reason.name().into();
        cx.audit.success = true;
        Ok(diagnosis)
    }
}

/// Returns true if the caller may view the audit log. Always false for API keys, whose scopes may exclude it.
fn sees_trail(cx: &mut Context<'_>) -> Result<bool, Stop> {
    if cx.facts.caller.administrator.as_ref().is_some_and(is_key) {
        return Ok(false);
    }
    match require(cx, &VIEW) {
        Ok(()) => Ok(true),
        Err(Stop::Refuse(_)) => Ok(false),
        Err(stop @ (Stop::Ask(_) | Stop::Defect(_))) => Err(stop),
    }
}

fn diagnose(cx: &mut Context<'_>, visitor: &Visitor) -> Result<Diagnosis, Stop> {
    let (login, realm) = match &visitor.identified {
        Identified::Known(user) => (user.login.clone(), Some(user.realm.clone())),
        Identified::Unknown(user) | Identified::Ambiguous(user) => (user.login.clone(), user.realm.clone()),
        Identified::NoUser => (String::new(), None),
    };
    let mut rules = Vec::new();
    let mut tokens = Vec::new();
    let reason = match &visitor.identified {
        Identified::Known(user) => {
            tokens = tokens_found(cx, visitor, user)?;
            let nearest = tokens.iter().map(|token| token.reason).min();
            if let Some(barred) = Barred::of_user(cx, user)? {
                barred.into()
            } else if !may_log_in(cx, visitor)? {
                Reason::UserForbidden
            } else if is_forwarded(cx, user)? {
                Reason::Forwarded
            } else if let Some(nearest) = nearest {
                nearest
            } else if cx.store_is_silent {
                Reason::SilentStore
            } else {
                let owned = Enrollment::of(cx, user)?.any;
                rules = rules_without_token(cx, user, owned)?;
                Reason::NoToken
            }
        }
        Identified::Ambiguous(_) => Reason::AmbiguousUser,
        Identified::Unknown(_) | Identified::NoUser if cx.store_is_silent => Reason::SilentStore,
        Identified::Unknown(_) | Identified::NoUser => {
            if cx.view.configuration().settings.passes_unknown_users() && may_log_in(cx, visitor)? {
                rules.push("PassOnUserNotFound");
            }
            Reason::UnknownUser
        }
    };
    Ok(Diagnosis { login, realm, reason, rules, tokens, sees_trail: false })
}

fn tokens_found(
    cx: &mut Context<'_>,
    visitor: &Visitor,
    user: &KnownUser,
) -> Result<Vec<DiagnosedToken>, Stop> {
    let now = cx.facts.now;
    let mut tokens = Vec::new();
    for serial in tokens_of(cx, user)? {
        let Some(token) = cx.view.token(&serial) else { continue };
        let usage = cx.view.usage(&serial);
        let used = UsedToken { serial, token_type: token.token_type };
        let occasion = Occasion { now, realm: Some(&user.realm), entry: EntryPoint::Validate };
        let reason = match find_obstacle(&token, &usage, occasion) {
            Ok(Some(Obstacle::Inactive) | None) if !token.token_type.rules().is_connected(&token.info) => {
                Reason::Unconnected
            }
            Ok(Some(Obstacle::Inactive)) if is_awaited(&token.info) => Reason::Unconfirmed,
            Ok(Some(obstacle)) => obstacle.into(),
            Ok(None) if forward::find(cx, &token).is_err() => Reason::Damaged,
            Ok(None) if violated(cx, visitor, &used)?.is_some() => Reason::TokenForbidden,
            Ok(None) => Reason::Ready,
            Err(_) => Reason::Damaged,
        };
        tokens.push(DiagnosedToken {
            serial: used.serial,
            token_type: used.token_type,
            description: token.description.clone(),
            reason,
            locked_until: Lock::of(token.fail_count_max, &usage, now).end(),
        });
    }
    Ok(tokens)
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;
    use crate::decide::sample::{add_admins, add_policy, add_policy_for, add_token, root};
    use crate::record::{InfoValue, Key, PolicyV1, Record, TokenV1};
    use crate::test_state::TestState;
    use crate::user::PolicyName;

    fn state() -> TestState {
        let mut state = TestState::with_users();
        add_token(&mut state, "A1", Some(("staff", "u1")), &["corp"]);
        state
    }

    #[track_caller]
    fn why(state: &mut TestState, login: &str, client: &str) -> Diagnosis {
        let request = Diagnose { user: UserParams::login(login), client: Some(client.to_owned()) };
        let found = state.run(&request).unwrap();
        assert_eq!(&*state.last_audit().action_detail, found.reason.name());
        found
    }

    /// Applies `change` to token A1 and returns the reasons for alice and her tokens.
    fn after(change: impl FnOnce(&mut TokenV1)) -> (Reason, Vec<Reason>) {
        let mut state = state();
        state.change_token("A1", change);
        let found = why(&mut state, "alice", "");
        (found.reason, found.tokens.iter().map(|token| token.reason).collect())
    }

    #[test]
    fn each_state_of_the_only_token_is_a_reason() {
        let info = |key: &'static str, value: &'static str| {
            after(move |token| {
                token.info.insert(key.into(), InfoValue::Text(value.into()));
            })
        };
        for (found, expected) in [
            (after(|_| {}), Reason::Ready),
            (after(|token| token.active = false), Reason::Disabled),
            // A token with a failure limit of zero is locked.
            (after(|token| token.fail_count_max = 0), Reason::Locked),
            (info("validity_period_end", "01/01/20 00:00"), Reason::Expired),
            (info("validity_period_start", "01/01/60 00:00"), Reason::NotYetValid),
            (info("validity_period_end", "soon"), Reason::Damaged),
            (info("scope", r#"{"path":["userservice"]}"#), Reason::OutOfScope),
        ] {
            assert_eq!(found, (expected, vec![expected]));
        }
        let mut state = state();
        state.change_token("A1", |token| {
            token.info.insert("count_auth_max".into(), InfoValue::Integer(3));
        });
        state.change_usage("A1", |usage| usage.count_auth = Some(3));
        assert_eq!(why(&mut state, "alice", "").reason, Reason::UsedUp);
    }

    #[test]
    fn the_token_that_is_closest_to_working_counts() {
        let mut state = state();
        state.change_token("A1", |token| token.active = false);
        add_token(&mut state, "A2", Some(("staff", "u1")), &["corp"]);
        assert_eq!(why(&mut state, "alice", "").reason, Reason::Ready);
        state.change_usage("A2", |usage| usage.fail_count = 10);
        let found = why(&mut state, "alice", "");
        assert_eq!((found.reason, &*found.login), (Reason::Locked, "alice"));
        assert_eq!(found.realm, Some(RealmName::from("corp")));
    }

    #[test]
    fn users_without_a_token_may_have_another_way_in() {
        let mut state = state();
        let found = why(&mut state, "bob", "");
        assert_eq!((found.reason, found.rules), (Reason::NoToken, vec![]));
        add_policy(&mut state, "p", "authentication", "passthru", "corp");
        assert_eq!(why(&mut state, "bob", "").rules, ["passthru"]);
        state.set("PassOnUserNoToken", "True");
        assert_eq!(
            why(&mut state, "bob", "").rules,
            ["PassOnUserNoToken"],
            "the setting takes precedence over passthru"
        );

        let found = why(&mut state, "eve", "");
        assert_eq!((found.reason, found.rules), (Reason::UnknownUser, vec![]));
        state.set("PassOnUserNotFound", "True");
        assert_eq!(why(&mut state, "eve", "").rules, ["PassOnUserNotFound"]);
        state.unavailable.insert(TestState::spec("staff"));
        assert_eq!(why(&mut state, "eve", "").reason, Reason::SilentStore);
    }

    #[test]
    fn policies_count_as_for_a_login_from_the_address() {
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
        assert_eq!(why(&mut state, "alice", "10.1.2.3").reason, Reason::Ready);
        assert_eq!(why(&mut state, "alice", "192.0.2.1").reason, Reason::UserForbidden);
        assert_eq!(why(&mut state, "alice", "").reason, Reason::Ready);
        state.put(Key::Policy(PolicyName::from("vpn")), policy("tokentype=totp"));
        assert_eq!(why(&mut state, "alice", "10.1.2.3").reason, Reason::TokenForbidden);
        assert_eq!(why(&mut state, "alice", "").reason, Reason::TokenForbidden);
        assert_eq!(why(&mut state, "alice", "192.0.2.1").reason, Reason::Ready);
        let request = Diagnose { user: UserParams::login("alice"), client: Some("vpn".to_owned()) };
        assert!(matches!(state.run(&request), Err(Refusal::Other(text)) if text.contains("'vpn'")));
        assert_eq!(state.run(&Diagnose::default()), Err(Refusal::MissingParameter("user")));
    }

    #[test]
    fn rights_are_those_in_the_realm_of_the_user() {
        let mut state = state();
        add_admins(&mut state);
        state.caller.administrator = Some(root());
        assert!(why(&mut state, "alice", "").sees_trail);
        add_policy_for(&mut state, "a", "audit", "view", "eve");
        assert!(!why(&mut state, "alice", "").sees_trail);
        add_policy(&mut state, "p", "admin", "enable", "lab");
        let request = |login| Diagnose { user: UserParams::login(login), client: None };
        assert!(matches!(state.run(&request("alice")), Err(Refusal::NotAllowed(_))));
        assert!(matches!(state.run(&request("nobody")), Err(Refusal::NotAllowed(_))));
        add_policy(&mut state, "p", "admin", "enable", "corp");
        assert_eq!(why(&mut state, "alice", "").reason, Reason::Ready);
        // Now alice logs in to a realm where the caller has no rights.
        add_policy(&mut state, "s", "authorization", "setrealm=lab", "*");
        assert!(matches!(state.run(&request("alice")), Err(Refusal::NotAllowed(_))));
    }
}
