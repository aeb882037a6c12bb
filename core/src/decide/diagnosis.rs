//! `admin/why`: explains why a user cannot log in.
//!
//! A [dry run](super::login::dry_run) decides. This module names its outcome and adds the state of each token.

mod reason;

use std::net::IpAddr;

pub use self::reason::DiagnosisReason;
use crate::audit::account::Accounts;
use crate::audit::search::Filter;
use crate::audit::source::SourceNote;
use crate::decide::admins::audit_access::visible_logins;
use crate::decide::auth_context::AuthContext;
use crate::decide::directory::user::{
    KnownUser, UserParams, UserResolution, identify_user, resolver_ref, tokens_of,
};
use crate::decide::login::application::has_pin;
use crate::decide::login::dry_run::overview::visible_applications;
use crate::decide::login::dry_run::{Client, DryRun, Outcome, Rejection, Report};
use crate::decide::person::enrollment::{Enrollment, Reason};
use crate::decide::person::factor::is_unverified;
use crate::decide::person::required::is_forwarding_blocked;
use crate::decide::person::{PersonStatus, departure};
use crate::decide::pin::otp_pin_mode;
use crate::decide::policy_lookup::parse_simulated_client;
use crate::decide::prelude::*;
use crate::decide::protection::status::ProtectionStatus;
use crate::decide::rights::{granted_realms, user_access_denied};
use crate::decide::tokens::link_issuer::usable_invitation;
use crate::decide::tokens::state::{TokenState, TokenStates};
use crate::decide::usage::limits::{UnusableReason, UsageContext, find_unusable_reason};
use crate::decide::usage::lockout::Lock;
use crate::decide::user_status::UserStatus;
use crate::decision::facts::Answer;
use crate::decision::unless_refused;
use crate::message::RecipientProblem;
use crate::policy::catalogue::admin;
use crate::policy::value::OtpPinMode;
use crate::record::{FirstFactor, TokenHead};
use crate::resolver::hash_problem::HashProblem;
use crate::token::forward;
use crate::user::account::AccountRestriction;
use crate::user::{ApplicationName, ResolverName};

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Diagnose {
    pub user: UserParams,
    /// `client`: the address the user logs in from. If absent, policies restricted by address are assumed to match.
    pub client: Option<String>,
    pub application: Option<ApplicationName>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DiagnosedToken {
    pub serial: Serial,
    pub token_type: TokenType,
    pub description: Box<str>,
    /// The state that lists show. `reason` also knows the login at hand.
    pub state: TokenState,
    pub reason: DiagnosisReason,
    /// When the lock expires, if it is temporary.
    pub locked_until: Option<UnixMillis>,
    pub recipient_problem: Option<RecipientProblem>,
}

/// An invitation whose link still works.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct OpenInvitation {
    pub token_type: TokenType,
    pub expires_at: UnixMillis,
    /// Whether the administrator set a PIN, which a new invitation would not inherit.
    pub has_pin: bool,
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
    pub hash_problem: Option<HashProblem>,
    /// The settings and policy actions that let this user log in despite being unknown or having no token.
    pub rules: Vec<&'static str>,
    /// Whether the user still needs a second factor because of a token that they no longer have here.
    pub has_former_factor: bool,
    /// The resolver of a linked account whose token counts as the user's, although they cannot log in with it.
    pub linked_resolver: Option<ResolverName>,
    /// `None` for a login that means nobody.
    pub person: Option<PersonStatus>,
    /// The status that the user list shows. `None` if there is no such user, or an outage may hide their tokens.
    pub status: Option<UserStatus>,
    /// The user's tokens for this realm, ordered by serial.
    pub tokens: Vec<DiagnosedToken>,
    /// Selects the user's logins in the audit log; `None` if the caller may not see them.
    pub logins: Option<Filter>,
    /// Tells which of those logins may be someone else's.
    pub accounts: Accounts,
    /// False if a policy replaces or ignores the token PIN.
    pub uses_token_pin: bool,
    pub invitation: Option<OpenInvitation>,
    pub protection: ProtectionStatus,
    /// The application that the request names, or that its address belongs to.
    pub application: Option<ApplicationName>,
    /// The dry run's result, which `reason` names.
    pub outcome: Outcome,
    /// The outcome at `application`, or else at each of the user's applications in the realms that the caller may see.
    pub applications: Vec<(ApplicationName, Outcome)>,
}

impl Request for Diagnose {
    type Reply = Diagnosis;
    const NEEDS_READ_BARRIER: bool = true;

    fn decide(&self, cx: &mut Context<'_>) -> Result<Diagnosis, Stop> {
        let entered = parse_simulated_client(self.client.as_deref().unwrap_or_default())?;
        // Any permission on a realm's tokens implies permission to list them.
        let granted = granted_realms(cx, &[])?;
        let configuration = cx.view.configuration();
        let (mut user, mut client) = (self.user.clone(), Client::at(&configuration, entered));
        if let Some(name) = &self.application {
            let missing = || Refusal::NotFound(text!(common_application_name_not_found, name));
            let record = &configuration.application(name).ok_or_else(missing)?.record;
            client.radius_client.take_if(|gateway| !record.connection.radius_clients.contains(gateway));
            client.application = Some(name.clone());
            user.realm = user.realm.or_else(|| (!record.is_linotp()).then(|| record.realm.to_string()));
        }
        let named = cx.uncached(|cx| identify_user(cx, &user))?;
        if named == UserResolution::NoUser {
            return Err(Refusal::MissingParameter("user").into());
        }
        let report = DryRun { user: user.clone(), client, method: None }.diagnose(cx)?;
        if !granted.covers_user(cx, &user, &report.user) {
            return Err(user_access_denied(&admin::SHOW, &self.user));
        }
        let address = entered.address.map(|address| address.to_string()).unwrap_or_default();
        let mut diagnosis = cx.as_login_from(&address, |cx| describe(cx, &report, entered.address))?;
        let serials: Vec<&Serial> = diagnosis.tokens.iter().map(|token| &token.serial).collect();
        diagnosis.logins =
            visible_logins(cx, (&user, &report.user), &serials)?.map(|logins| match &report.application {
                Some(name) => Filter::All(vec![logins, SourceNote::application_filter(name.as_str())]),
                None => logins,
            });
        diagnosis.applications = match (report.application, &report.user, &named) {
            (Some(name), ..) => vec![(name, report.outcome)],
            // `setrealm` can lead to a realm without the user, which does not keep them from their applications.
            (None, UserResolution::Known(user), _) | (None, _, UserResolution::Known(user)) => {
                visible_applications(cx, user)?
            }
            (None, ..) => Vec::new(),
        };
        if diagnosis.hash_problem.is_some() {
            diagnosis.applications.iter_mut().for_each(|(_, outcome)| reject_password_login(outcome));
        }
        cx.audit.action_detail = diagnosis.reason.name().into();
        cx.audit.success = true;
        Ok(diagnosis)
    }
}

fn protection_status(cx: &mut Context<'_>, user: &KnownUser, client: Option<IpAddr>) -> ProtectionStatus {
    let serials = tokens_of(cx, user);
    // Networks are learned for a token's owner, who may be the user's entry in another resolver.
    let owner = serials.first().and_then(|serial| cx.view.token(serial)?.owner.clone());
    ProtectionStatus::load(cx, owner.as_ref().unwrap_or(&user.owner), &serials, client)
}

fn describe(cx: &mut Context<'_>, report: &Report, client: Option<IpAddr>) -> Result<Diagnosis, Stop> {
    let (login, realm) = report.user.login_and_realm().unwrap_or_default();
    let (login, realm) = (login.to_owned(), realm.cloned());
    let mut found = Diagnosis {
        login,
        realm,
        reason: match (&report.user, &report.outcome) {
            (UserResolution::Ambiguous(_), _) => DiagnosisReason::AmbiguousUser,
            (UserResolution::Unavailable(..), _) => DiagnosisReason::ResolverUnavailable,
            (_, Outcome::Unknown(cause)) if cause.is_outage() => DiagnosisReason::ResolverUnavailable,
            _ => DiagnosisReason::UnknownUser,
        },
        password_problem: None,
        hash_problem: None,
        rules: report.rules.iter().map(|rule| rule.name()).collect(),
        tokens: Vec::new(),
        has_former_factor: false,
        linked_resolver: None,
        person: None,
        status: None,
        logins: None,
        accounts: Accounts::default(),
        uses_token_pin: true,
        invitation: None,
        protection: ProtectionStatus::default(),
        application: report.application.clone(),
        outcome: report.outcome.clone(),
        applications: Vec::new(),
    };
    found.person = match (&report.user, &found.realm) {
        (UserResolution::Known(user), _) => Some(PersonStatus::load(cx, user)?),
        (UserResolution::Unknown(user), Some(realm)) => PersonStatus::of_absent(cx, &user.login, realm),
        (UserResolution::Unavailable(..), _) => Some(PersonStatus::because(Reason::Outage)),
        _ => None,
    };
    let UserResolution::Known(user) = &report.user else { return Ok(found) };
    user.record_in(&mut cx.audit);
    let is_unknown = found.person.as_ref().is_some_and(|person| person.reason == Reason::Outage);
    found.status = if is_unknown { None } else { Some(UserStatus::load(cx, user)?) };
    found.protection = protection_status(cx, user, client);
    found.tokens = diagnose_tokens(cx, report, user, &found.protection);
    if let Some((serial, token, expires_at)) = usable_invitation(cx, user)? {
        let has_pin = has_pin(cx, &serial, &token)?;
        found.invitation = Some(OpenInvitation { token_type: token.token_type, expires_at, has_pin });
    }
    let of_password = inspect_password(cx, user, report, &mut found)?;
    found.uses_token_pin = find_pin_mode(cx, user)? == OtpPinMode::TokenPin;
    let enrollment = Enrollment::load(cx, user)?;
    found.has_former_factor = enrollment.has_former_factor;
    found.linked_resolver =
        enrollment.resolver.filter(|_| enrollment.reason == Reason::LinkedToken).map(|spec| spec.resolver());
    found.accounts = Accounts::new(user.owners());
    let of_tokens = match found.tokens.iter().map(|token| token.reason).min() {
        Some(best) => best,
        None if is_forwarding_blocked(cx, user)? => DiagnosisReason::Disabled,
        None => DiagnosisReason::NoToken,
    };
    found.reason = name_outcome(report, of_tokens, of_password);
    Ok(found)
}

fn name_outcome(
    report: &Report,
    of_tokens: DiagnosisReason,
    of_password: Option<DiagnosisReason>,
) -> DiagnosisReason {
    match &report.outcome {
        Outcome::Forwarded if report.rules.is_empty() => DiagnosisReason::Forwarded,
        Outcome::Accepted(_) | Outcome::Forwarded => of_password.unwrap_or(of_tokens),
        Outcome::Unknown(cause) if cause.is_outage() => DiagnosisReason::ResolverUnavailable,
        Outcome::Rejected(Rejection::Error(_)) if !report.rules.is_empty() => of_tokens,
        Outcome::Unknown(_) | Outcome::Rejected(Rejection::Error(_)) => DiagnosisReason::UserForbidden,
        Outcome::Rejected(Rejection::Reason(reason)) => match DiagnosisReason::for_failure(*reason) {
            Some(named @ DiagnosisReason::TokenForbidden) if report.application.is_some() => named,
            Some(named) if named > DiagnosisReason::NoToken || of_tokens == DiagnosisReason::Ready => named,
            None if of_tokens == DiagnosisReason::Ready => DiagnosisReason::UserForbidden,
            Some(_) | None => of_tokens,
        },
    }
}

fn find_pin_mode(cx: &mut Context<'_>, user: &KnownUser) -> Result<OtpPinMode, Stop> {
    let auth = AuthContext::direct(cx, EntryPoint::Validate, Some(user));
    // Without a client address, policies for different clients can conflict, so fall back to the default mode.
    Ok(unless_refused(otp_pin_mode(cx, auth, &[]))?.unwrap_or(OtpPinMode::TokenPin))
}

fn diagnose_tokens(
    cx: &mut Context<'_>,
    report: &Report,
    user: &KnownUser,
    protection: &ProtectionStatus,
) -> Vec<DiagnosedToken> {
    let now = cx.facts.now;
    let mut tokens = Vec::new();
    for serial in tokens_of(cx, user) {
        let Some(token) = cx.view.token(&serial) else { continue };
        let usage = cx.view.usage(&serial);
        let network_lock = protection.lock_for_client(&serial);
        let objection = match report.tokens.iter().find(|(tried, _)| *tried == serial) {
            Some((_, Outcome::Rejected(Rejection::Reason(reason)))) => DiagnosisReason::for_failure(*reason),
            _ => None,
        };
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
            Ok(None) if token.token_type.rules().codes_left(&usage) == Some(0) => DiagnosisReason::UsedUp,
            Ok(None) => objection
                .filter(|reason| *reason < DiagnosisReason::NoToken)
                .unwrap_or(DiagnosisReason::Ready),
            Err(_) => DiagnosisReason::Corrupt,
        };
        let is_suspended = departure::find(cx, &serial, Some(&user.entry)).is_some();
        let states = TokenStates::new(cx.view.untracked_state(), now);
        tokens.push(DiagnosedToken {
            state: states.of((serial.as_str(), &TokenHead::from(&*token)), &usage, is_suspended),
            recipient_problem: report.recipient_problems.get(&serial).cloned(),
            serial,
            token_type: token.token_type,
            description: token.description.clone(),
            reason: if is_suspended { DiagnosisReason::Suspended } else { reason },
            locked_until: Lock::from_usage(token.fail_count_max, &usage, now)
                .end()
                .max(network_lock.and_then(|lock| lock.locked_until)),
        });
    }
    tokens
}

/// Notes the password's problems in `found`. Returns a reason that replaces the dry run's result, which assumes that the
/// hash can be verified.
fn inspect_password(
    cx: &mut Context<'_>,
    user: &KnownUser,
    report: &Report,
    found: &mut Diagnosis,
) -> Result<Option<DiagnosisReason>, Stop> {
    let restriction = user.entry.account.restriction.map(AccountRestriction::reason);
    // The lesser reasons reject every login, so they are not problems of the password.
    found.password_problem = restriction
        .and_then(DiagnosisReason::for_failure)
        .filter(|reason| *reason >= DiagnosisReason::AccountLocked);
    let resolver = resolver_ref(cx, &user.owner.resolver).filter(|resolver| {
        matches!(resolver.definition.kind, ResolverKind::Passwd | ResolverKind::Sql)
            && resolver.spec.resolver().as_str() != crate::resolver::resolver_name::LOCAL_ADMIN_RESOLVER
    });
    let Some(resolver) = resolver else { return Ok(None) };
    let answer = cx.ask(Question::InspectPasswordHash { resolver, user_id: user.owner.user_id.clone() })?;
    let reason = if let Answer::HashInspected(problem) = answer {
        let reason = problem.map(|_| DiagnosisReason::UnverifiablePassword);
        (found.password_problem, found.hash_problem) = (found.password_problem.or(reason), *problem);
        reason
    } else {
        Some(DiagnosisReason::ResolverUnavailable)
    };
    let has_other_method = report
        .tokens
        .iter()
        .any(|(_, outcome)| matches!(outcome, Outcome::Accepted(_)) && !needs_password(outcome));
    Ok(reason.filter(|_| needs_password(&report.outcome) && !has_other_method))
}

/// Corrects an outcome for a user whose hash cannot be verified.
fn reject_password_login(outcome: &mut Outcome) {
    if needs_password(outcome) {
        *outcome = Outcome::Rejected(Rejection::Reason(FailureReason::PasswordCheckRefused));
    }
}

fn needs_password(outcome: &Outcome) -> bool {
    matches!(outcome, Outcome::Accepted(accepted) if accepted.first_factor == Some(FirstFactor::Password))
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;
    use crate::decide::fixtures::{add_admins, add_policy, add_policy_for, add_token, root_admin};
    use crate::decide::test_state::TestState;
    use crate::record::{InfoValue, Key, PolicyV1, Record, TokenV1, UNVERIFIED_KEY};
    use crate::user::PolicyName;

    fn state() -> TestState {
        let mut state = TestState::with_users();
        add_token(&mut state, "A1", Some(("staff", "u1")), &["corp"]);
        state
    }

    #[track_caller]
    fn run_diagnosis(state: &mut TestState, login: &str, client: &str) -> Diagnosis {
        let request =
            Diagnose { user: UserParams::login(login), client: Some(client.to_owned()), application: None };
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
        assert!(run_diagnosis(&mut state, &"e".repeat(513), "").rules.is_empty());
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
        let request =
            Diagnose { user: UserParams::login("alice"), client: Some("vpn".to_owned()), application: None };
        assert!(matches!(state.run(&request), Err(refusal) if refusal.to_string().contains("'vpn'")));
        assert_eq!(state.run(&Diagnose::default()), Err(Refusal::MissingParameter("user")));
    }

    #[test]
    fn only_a_row_without_an_account_is_uncertain() {
        let mut state = state();
        let found = run_diagnosis(&mut state, "alice", "");
        let mut row = state.last_audit().clone();
        assert_eq!(&*row.account, "staff:u1");
        assert!(!found.accounts.is_uncertain(&row));
        row.account = "".into();
        assert!(found.accounts.is_uncertain(&row));
    }

    #[test]
    fn requires_permission_in_the_users_realm() {
        let mut state = state();
        add_admins(&mut state);
        state.caller.administrator = Some(root_admin());
        assert!(run_diagnosis(&mut state, "alice", "").logins.is_some());
        add_policy_for(&mut state, "a", "audit", "view", "eve");
        add_policy(&mut state, "p", "admin", "enable", "lab");
        let request = |login| Diagnose { user: UserParams::login(login), ..Diagnose::default() };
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
