//! The two steps of an administrator's sign-in through the API. The browser shares the first.

use super::session::{AdminLogin, AdminLoginResult, ExplainedAdminLogin};
use crate::audit::SECOND_FACTOR_NEEDED;
use crate::audit::detail::Step;
use crate::decide::admins::local_accounts::audit_name;
use crate::decide::directory::user::{KnownUser, UserParams, queue_key};
use crate::decide::login::admin_factors::Requirement;
use crate::decide::login::ambiguous_encoding::{EitherReading, decide_either};
use crate::decide::login::attempt::{LoginInput, check_login_if_decodable};
use crate::decide::login::authorize::LoginUser;
use crate::decide::login::grant::{Evidence, Grant};
use crate::decide::login::pipeline::log_in_user;
use crate::decide::login::verdict::Verdict;
use crate::decide::person::administrator::find_account;
use crate::decide::prelude::*;
use crate::decision::facts::Administrator;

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
    Accepted(Grant, Serial),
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

/// Looks up an administrator whose password has been verified, and records them in the audit row.
pub(crate) fn find_administrator(
    cx: &mut Context<'_>,
    admin: &Administrator,
) -> Result<Option<KnownUser>, Stop> {
    cx.audit.user = admin.login.as_str().into();
    cx.audit.realm = admin.realm.as_str().into();
    cx.audit.administrator = audit_name(admin).into();
    // The session is bound to the password hash, which the first step may have replaced. Reading the record makes
    // the commit conflict until this node has applied that change.
    cx.view.read(&Key::Admin(admin.login.as_str().into()));
    let user = find_account(cx, &admin.resolver, &admin.login)?;
    if user.is_none() {
        cx.record_failed_lookup(FailureReason::UnknownUser);
    }
    Ok(user)
}

impl Request for SecondFactor {
    type Reply = SecondFactorResult;

    fn queue_key(&self) -> Option<String> {
        let Administrator { login, realm, .. } = &self.administrator;
        Some(queue_key(&UserParams { realm: Some(realm.clone()), ..UserParams::login(login) }, None))
    }

    fn decide(&self, cx: &mut Context<'_>) -> Result<SecondFactorResult, Stop> {
        let Some(user) = find_administrator(cx, &self.administrator)? else { return Ok(failure(cx)) };
        let mut unchecked = None;
        let outcome = log_in_user(cx, EntryPoint::Admin, &user, |cx, auth| {
            let otp = self.otp.as_ref().filter(|otp| !otp.expose().is_empty());
            unchecked = Some(match (Requirement::load(cx, &user)?, otp) {
                (Requirement::Password, _) => return Ok(Verdict::verified(Evidence::Password)),
                (Requirement::OneOf(tokens), Some(otp)) => {
                    LoginUser::known(user.clone()).record_login(cx);
                    let transaction = self.transaction.as_deref();
                    let login =
                        LoginInput { transaction, is_second_step: true, ..LoginInput::new(auth, otp) };
                    return check_login_if_decodable(cx, login, &tokens);
                }
                (Requirement::OneOf(_), None) => {
                    cx.audit.action_detail = SECOND_FACTOR_NEEDED.into();
                    SecondFactorResult::Needed { prompt: String::new(), transaction: None }
                }
                (Requirement::NoToken, _) => {
                    cx.record_failure_reason(FailureReason::UserHasNoToken);
                    SecondFactorResult::NoToken
                }
            });
            Ok(Verdict::default())
        })?;
        Ok(match (outcome.granted(), outcome.verdict.challenges().first()) {
            (Some((grant, Evidence::Password)), _) => {
                // The password check has already recorded this sign-in.
                cx.skip_commit();
                SecondFactorResult::NotNeeded(grant)
            }
            (Some((grant, Evidence::Token(serial))), _) => SecondFactorResult::Accepted(grant, serial),
            (Some((_, Evidence::Upstream(_) | Evidence::Exemption)), _) => SecondFactorResult::Rejected,
            (None, Some(challenge)) => SecondFactorResult::Needed {
                prompt: challenge.message.to_string(),
                transaction: Some(challenge.transaction_id.to_string()),
            },
            (None, None) => unchecked.unwrap_or(failure(cx)),
        })
    }
}

const fn failure(cx: &Context<'_>) -> SecondFactorResult {
    if cx.login.is_outage() { SecondFactorResult::Unavailable } else { SecondFactorResult::Rejected }
}

impl Request for EitherReading<ExplainedAdminLogin> {
    type Reply = AdminLoginResult;

    fn queue_key(&self) -> Option<String> {
        self.request.queue_key()
    }

    fn decide(&self, cx: &mut Context<'_>) -> Result<Self::Reply, Stop> {
        let Some(other) = &self.alternative else { return self.request.decide(cx) };
        let is_match = |reply: &Self::Reply| matches!(reply, AdminLoginResult::Accepted(_));
        decide_either(cx, [&self.request.0.password, other], is_match, |cx, password| {
            ExplainedAdminLogin(AdminLogin {
                login: self.request.0.login.clone(),
                password: password.clone(),
            })
            .decide(cx)
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::decide::fixtures::{root_admin, state_with_admins};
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
        state.caller.administrator = Some(root_admin());
        state.run(&request).unwrap();
    }

    fn submit_second_factor(state: &mut TestState, otp: Option<&str>) -> SecondFactorResult {
        let request =
            SecondFactor { administrator: root_admin(), otp: otp.map(SecretText::from), transaction: None };
        state.run(&request).unwrap()
    }

    #[test]
    fn the_first_owner_needs_their_token_once_it_is_confirmed() {
        let mut state = state_with_admins();
        let missing = SecondFactorResult::Needed { prompt: String::new(), transaction: None };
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
        assert!(matches!(submit_second_factor(&mut state, Some(CODES[1])), SecondFactorResult::Accepted(..)));
        assert_eq!(submit_second_factor(&mut state, Some(CODES[1])), SecondFactorResult::Rejected);
    }
}
