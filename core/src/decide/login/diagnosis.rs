//! `admin/why`: what keeps a user from logging in.
//!
//! It goes the way of a login as far as that is possible without a PIN and an OTP, and changes nothing.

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

/// Asks what keeps a user from logging in.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Diagnose {
    /// The user.
    pub user: UserParams,
    /// `client`: the address the user logs in from. Without it, policies for certain addresses count as if it were one of them.
    pub client: Option<String>,
}

/// What keeps a user or a token out.
///
/// Of a user with several tokens, the token counts whose reason comes first: the others are further from working.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Reason {
    /// Nothing: the right PIN and OTP let the user in.
    Ready,
    /// Locked after too many wrong PINs or OTPs.
    Locked,
    /// Used as often as allowed.
    UsedUp,
    /// The validity period is over.
    Expired,
    /// The validity period has not begun.
    NotYetValid,
    /// Disabled.
    Disabled,
    /// Waits for its first right code.
    Unconfirmed,
    /// Its phone or key was never connected.
    Unconnected,
    /// A policy does not let the user log in with this token.
    TokenForbidden,
    /// The token is for another part of the interface.
    OutOfScope,
    /// Its limits cannot be read, or the token that it forwards to is gone.
    Damaged,
    /// The user has no token for this realm.
    NoToken,
    /// A policy does not let the user log in.
    UserForbidden,
    /// Another server decides about the user's logins.
    Forwarded,
    /// No user store of the realm knows the login.
    UnknownUser,
    /// Several users have the login.
    AmbiguousUser,
    /// A user store does not answer, and might know more.
    SilentStore,
    /// Active Directory has disabled the account.
    AccountDisabled,
    /// The account has expired in Active Directory.
    AccountExpired,
}

impl Reason {
    /// The name in replies.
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

/// A token of the user.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DiagnosedToken {
    /// Its serial.
    pub serial: Serial,
    /// Its type.
    pub token_type: TokenType,
    /// Its description.
    pub description: Box<str>,
    /// What keeps it out.
    pub reason: Reason,
    /// When its lock ends, if it does so by itself.
    pub locked_until: Option<UnixMillis>,
}

/// What was found out.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Diagnosis {
    /// The login as the user store spells it, or else as sent.
    pub login: String,
    /// The realm the user logs in to, if there is one.
    pub realm: Option<RealmName>,
    /// What keeps the user out.
    pub reason: Reason,
    /// The settings and policy actions by which users log in whom nobody knows, or who have no token.
    pub rules: Vec<&'static str>,
    /// The user's tokens for this realm, ordered by serial.
    pub tokens: Vec<DiagnosedToken>,
    /// Whether the caller may see the audit trail, and in it the last login.
    pub sees_trail: bool,
}

impl Request for Diagnose {
    type Reply = Diagnosis;

    fn decide(&self, cx: &mut Context<'_>) -> Result<Diagnosis, Stop> {
        let address = self.client.as_deref().unwrap_or_default().trim();
        client(address)?;
        // Anyone who may do anything with the tokens of a realm may list them.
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

/// Whether the caller may see the audit trail. API keys get no part of it here, because their scopes may leave it out.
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

    /// The reason for alice and for her tokens after a change of A1.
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
            // A token that may not fail at all is locked.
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
            "it ends the login before passthru"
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
