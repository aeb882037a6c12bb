//! MFA for admin sign-in. A second factor is required if a policy enables it and the administrator has a token.
//!
//! Only the administrator's own tokens are accepted, and rules for regular users do not apply.

use super::attempt::{LoginInput, check_login_if_decodable};
use super::authorize::LoginUser;
use super::grant::{Admission, Evidence, Grant, admit};
use super::token_ownership::{Enrollment, TokenOwnership};
use crate::audit::SECOND_FACTOR_NEEDED;
use crate::audit::detail::Step;
use crate::audit::reason::FailureReason;
use crate::context::{Context, Request};
use crate::decide::admins::local_accounts::audit_name;
use crate::decide::admins::recovery::is_in_grace_period;
use crate::decide::admins::session::AdminLoginResult;
use crate::decide::admins::token_requirement::{is_self_enrolled, needs_token};
use crate::decide::auth_context::AuthContext;
use crate::decide::directory::user::{
    KnownUser, UserLookup, UserParams, queue_key, tokens_of, user_by_login,
};
use crate::decide::policy_lookup::{PolicyTarget, is_on};
use crate::decide::tokens::trust::is_factor;
use crate::decision::Stop;
use crate::decision::facts::Administrator;
use crate::policy::catalogue::authentication::MFA_LOGIN;
use crate::record::{EntryPoint, Key};
use crate::secret::SecretText;
use crate::user::Owner;

/// The password step of a sign-in. Its audit row counts as the sign-in only if [`SecondFactor`] will add none.
#[derive(Clone, Debug)]
pub struct FirstFactor<R>(pub R);

impl<R: Request<Reply = AdminLoginResult>> Request for FirstFactor<R> {
    type Reply = AdminLoginResult;

    fn queue_key(&self) -> Option<String> {
        self.0.queue_key()
    }

    fn decide(&self, cx: &mut Context<'_>) -> Result<Self::Reply, Stop> {
        let result = self.0.decide(cx)?;
        let AdminLoginResult::Accepted(admin) = &result else { return Ok(result) };
        // Without an OTP, the second step writes nothing. Its observations belong to its own request.
        let saved = (cx.audit.clone(), std::mem::take(&mut cx.login), cx.commits);
        let next = SecondFactor { administrator: admin.administrator.clone(), otp: None, transaction: None }
            .decide(cx);
        (cx.audit, cx.login, cx.commits) = saved;
        match next {
            Ok(SecondFactorResult::NotNeeded(_)) => {}
            Ok(_) | Err(Stop::Refuse(_)) => cx.login.step = Some(Step::Intermediate),
            Err(stop @ (Stop::Ask(_) | Stop::Defect(_))) => return Err(stop),
        }
        Ok(result)
    }
}

/// Checks an administrator's second factor. The password must already have been verified.
#[derive(Clone, Debug)]
pub struct SecondFactor {
    pub administrator: Administrator,
    /// The OTP, preceded by the PIN if the token has one.
    pub otp: Option<SecretText>,
    pub transaction: Option<String>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SecondFactorResult {
    NotNeeded(Grant),
    Accepted(Grant),
    Rejected,
    /// The resolver or the server that checks the OTP gave no answer.
    Unavailable,
    /// Administrators need a token, and this one has none that counts.
    NoToken,
    /// A second factor is required and has not been provided yet.
    Needed {
        prompt: String,
        transaction: Option<String>,
    },
}

impl SecondFactor {
    /// Looks up the administrator in the resolver that verified the password. Other resolvers may have a different user
    /// of the same name.
    fn user(&self, cx: &mut Context<'_>) -> Result<Option<KnownUser>, Stop> {
        let Administrator { login, realm, resolver, .. } = &self.administrator;
        let UserLookup::Entry(entry) = user_by_login(cx, resolver, login)? else { return Ok(None) };
        let owner = Owner { resolver: resolver.clone(), user_id: entry.user_id.clone() };
        Ok(Some(KnownUser::new(entry, owner, realm.as_str().into(), login)))
    }
}

impl Request for SecondFactor {
    type Reply = SecondFactorResult;

    fn queue_key(&self) -> Option<String> {
        let Administrator { login, realm, .. } = &self.administrator;
        Some(queue_key(&UserParams { realm: Some(realm.clone()), ..UserParams::login(login) }, None))
    }

    fn decide(&self, cx: &mut Context<'_>) -> Result<SecondFactorResult, Stop> {
        cx.audit.user = self.administrator.login.as_str().into();
        cx.audit.realm = self.administrator.realm.as_str().into();
        cx.audit.administrator = audit_name(&self.administrator).into();
        // The session is bound to the password hash, which the first step may have replaced. Reading the record makes
        // the commit conflict until this node has applied that change.
        cx.view.read(&Key::Admin(self.administrator.login.as_str().into()));
        let Some(user) = self.user(cx)? else {
            cx.record_failed_lookup(FailureReason::UnknownUser);
            return Ok(failure(cx));
        };
        let (auth, login_user) =
            (AuthContext::direct(cx, EntryPoint::Admin, Some(&user)), LoginUser::known(user.clone()));
        let Some(admission) = admit(cx, auth, (&login_user).into())? else {
            return Ok(failure(cx));
        };
        if is_in_grace_period(cx, &user.owner) && !has_own_factor(cx, &user) {
            return grant_by_password(cx, &admission);
        }
        // Fail closed: a policy whose condition could not be evaluated might apply.
        let is_required = cx.view.configuration().policies.mentions(MFA_LOGIN.scope, MFA_LOGIN.name)
            && (is_on(cx, &MFA_LOGIN, PolicyTarget::user(&user))? || cx.resolver_unavailable);
        let needs_token = needs_token(cx, &user)?;
        if !is_required && !needs_token {
            return grant_by_password(cx, &admission);
        }
        let enrollment = Enrollment::load(cx, &user)?;
        let mut tokens = enrollment.trusted_tokens();
        tokens.retain(|serial| !needs_token || !is_self_enrolled(cx, serial));
        if needs_token && tokens.is_empty() {
            cx.record_failure_reason(FailureReason::UserHasNoToken);
            return Ok(SecondFactorResult::NoToken);
        }
        if enrollment.any == TokenOwnership::NoTokens {
            return grant_by_password(cx, &admission);
        }
        let Some(otp) = self.otp.as_ref().filter(|otp| !otp.expose().is_empty()) else {
            cx.audit.action_detail = SECOND_FACTOR_NEEDED.into();
            return Ok(SecondFactorResult::Needed { prompt: String::new(), transaction: None });
        };
        login_user.record_login(cx);
        let login = LoginInput {
            transaction: self.transaction.as_deref(),
            is_second_step: true,
            ..LoginInput::new(auth, otp)
        };
        let verdict = check_login_if_decodable(cx, login, &tokens)?.conclude(cx, &admission)?;
        Ok(match verdict.challenges().first() {
            Some(challenge) => SecondFactorResult::Needed {
                prompt: challenge.message.to_string(),
                transaction: Some(challenge.transaction_id.to_string()),
            },
            None => verdict.grant().map_or(failure(cx), SecondFactorResult::Accepted),
        })
    }
}

const fn failure(cx: &Context<'_>) -> SecondFactorResult {
    if cx.login.is_outage() { SecondFactorResult::Unavailable } else { SecondFactorResult::Rejected }
}

fn has_own_factor(cx: &mut Context<'_>, user: &KnownUser) -> bool {
    tokens_of(cx, user).iter().filter_map(|serial| cx.view.token(serial)).any(|token| is_factor(&token))
}

fn grant_by_password(cx: &mut Context<'_>, admission: &Admission<'_>) -> Result<SecondFactorResult, Stop> {
    let Some(grant) = admission.grant(cx, &Evidence::Password)? else {
        return Ok(SecondFactorResult::Rejected);
    };
    // The password check has already recorded this sign-in.
    cx.skip_commit();
    Ok(SecondFactorResult::NotNeeded(grant))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::decide::fixtures::{add_policy, root_admin, state_with_admins};
    use crate::decide::test_state::TestState;
    use crate::decide::tokens::verify_enrollment::VerifyEnrollment;
    use crate::token::init::{Init, SeedSource};

    /// The RFC 4226 test key in hex, and its first codes.
    const SEED: &str = "3132333435363738393031323334353637383930";
    const CODES: [&str; 2] = ["755224", "287082"];

    fn enroll(state: &mut TestState, verify: Option<bool>) {
        let request = Init {
            serial: Some("A1".to_owned()),
            seed: SeedSource { provided: Some(SEED.into()), generate: false },
            otplen: Some(6),
            user: UserParams { user: "root".into(), realm: Some(root_admin().realm), res_conf: None },
            verify,
            ..Init::default()
        };
        state.run(&request).unwrap();
    }

    fn submit_second_factor(state: &mut TestState, otp: Option<&str>) -> SecondFactorResult {
        let request =
            SecondFactor { administrator: root_admin(), otp: otp.map(SecretText::from), transaction: None };
        state.run(&request).unwrap()
    }

    #[test]
    fn mfa_login_applies_to_administrators_with_a_token() {
        let mut state = state_with_admins();
        let missing = SecondFactorResult::Needed { prompt: String::new(), transaction: None };
        add_policy(&mut state, "p", "authentication", "mfa_login", &root_admin().realm);
        assert!(
            matches!(submit_second_factor(&mut state, None), SecondFactorResult::NotNeeded(_)),
            "without a token"
        );
        enroll(&mut state, Some(true));
        assert!(
            matches!(submit_second_factor(&mut state, None), SecondFactorResult::NotNeeded(_)),
            "the token is not confirmed yet"
        );
        state.run(&VerifyEnrollment { serial: Some("A1".to_owned()), otp: CODES[0].into() }).unwrap();
        assert_eq!(submit_second_factor(&mut state, None), missing);
        assert_eq!(submit_second_factor(&mut state, Some("")), missing);
        assert_eq!(
            submit_second_factor(&mut state, Some(CODES[0])),
            SecondFactorResult::Rejected,
            "the code was already used"
        );
        assert!(matches!(submit_second_factor(&mut state, Some(CODES[1])), SecondFactorResult::Accepted(_)));
        assert_eq!(submit_second_factor(&mut state, Some(CODES[1])), SecondFactorResult::Rejected);
        add_policy(&mut state, "p", "authentication", "mfa_login=false", &root_admin().realm);
        assert!(
            matches!(submit_second_factor(&mut state, None), SecondFactorResult::NotNeeded(_)),
            "without the policy"
        );
    }
}
