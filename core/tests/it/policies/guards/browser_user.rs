//! A person at a browser who signs in as hans, with whatever credentials they have collected.

use serde_json::{Value, json};
use tessera_core::context::Request;
use tessera_core::decide::admin_sign_in::{AdminPasskeySignIn, InAdminSignIn};
use tessera_core::decide::admins::session::AdminLogin;
use tessera_core::decide::enrollment::draft::EnrolledToken;
use tessera_core::decide::login::passkey::{BeginPasskey, CheckPasskey, PasskeyChallenge};
use tessera_core::decide::oidc::authorize::ShowSignIn;
use tessera_core::decide::oidc::request::BrowserRequest;
use tessera_core::decide::oidc::setup::InSetup;
use tessera_core::decide::oidc::sign_in::{InSignIn, OidcSignIn};
use tessera_core::decide::selfservice::change_token::{Change, ChangeToken};
use tessera_core::decide::selfservice::enroll::{EnrollmentStep, FollowLink};
use tessera_core::decide::selfservice::verify_factor::FactorPrompt;
use tessera_core::decide::tokens::enrollment_link::Invite;
use tessera_core::record::TokenType;
use tessera_core::token::Attribute;

use super::single_sign_on::{add_client, browser_request, has_code};
use super::*;
use crate::authenticator::Authenticator;
use crate::policies::site::{answer, enrollment_policy};

pub(super) const PORTAL_POLICY: &str =
    "mfa_login, enrollTOTP, enrollFIDO2, enrollTAN, verify, reset, disable, enable, delete, unassign";

/// What a person can show as a second factor.
pub(super) enum Device {
    Passkey(Box<Authenticator>),
    /// An `otpauth` URI.
    App(String),
    Password(&'static str),
}

pub(super) struct Held {
    pub(super) serial: String,
    pub(super) device: Device,
}

/// The realms `r1` and `lab` share their users, and each has an OpenID Connect application of its name.
pub(super) fn two_realms() -> Site {
    let mut site = site();
    site.state.add_realm("lab", &["res1"]);
    add_client(&mut site, "r1", "r1", None);
    add_client(&mut site, "lab", "lab", None);
    site.state.set("selfservice.url", "https://portal.example.org");
    site.policy(enrollment_policy("fido2_rp_id=example.org")).allow(PORTAL_POLICY);
    site
}

pub(super) fn hans_as_administrator() -> Administrator {
    let (login, realm) = ("hans".to_owned(), ADMIN_REALM.to_owned());
    Administrator { login, lowercase_login: None, realm, resolver: TestState::spec("res1") }
}

fn creation_options(enrolled: &EnrolledToken) -> Option<Value> {
    let [("registerrequest", EnrollmentDetail::Json(text))] = enrolled.detail.as_slice() else { return None };
    serde_json::from_str(text).ok()
}

impl Held {
    fn answer(&mut self, site: &mut Site, outcome: VerifyOutcome) -> Option<(String, Option<String>)> {
        match &mut self.device {
            Device::App(url) => Some((site.code(url), None)),
            Device::Password(text) => Some(((*text).to_owned(), None)),
            Device::Passkey(key) => {
                let challenge = outcome.prompt?.challenge?;
                let (_, Attribute::Json(options)) =
                    challenge.tokens()[0].attributes.iter().find(|(name, _)| name == "signrequest")?
                else {
                    return None;
                };
                Some((
                    key.get(&serde_json::from_str(options).ok()?),
                    Some(challenge.transaction_id().to_string()),
                ))
            }
        }
    }

    /// Opens a challenge and answers it, with `run` deciding both steps.
    fn show(
        &mut self,
        site: &mut Site,
        mut run: impl FnMut(&mut Site, VerifyFactor) -> VerifyOutcome,
    ) -> bool {
        let serial = self.serial.clone();
        let verify = |step| VerifyFactor::new(VerifyPurpose::SignIn, step, Some(serial.clone()));
        let asked = run(site, verify(VerifyStep::Challenge));
        let Some((answer, transaction)) = self.answer(site, asked) else { return false };
        run(site, VerifyFactor { transaction, ..verify(VerifyStep::Answer(answer.as_str().into())) }).accepted
    }

    fn alone(&mut self, challenge: PasskeyChallenge) -> Option<Credentials> {
        let Device::Passkey(key) = &mut self.device else { return None };
        let answer = key.get(&json!({ "rpId": challenge.rp_id, "challenge": challenge.challenge }));
        let transaction_id = Some(challenge.challenge);
        Some(Credentials::Passkey(CheckPasskey {
            transaction_id,
            answer: answer.as_str().into(),
            ..CheckPasskey::default()
        }))
    }
}

impl Site {
    /// Runs a request as an administrator of these realms.
    pub(super) fn by_desk<R: Request>(&mut self, realms: &str, request: &R) -> Result<R::Reply, Refusal> {
        self.as_admin("superadmin").policy(policy_with_action("*").name("desk").scope("admin").realm(realms));
        self.wait(1);
        let reply = self.state.run(request);
        self.state.delete(Key::Policy("desk".into()));
        self.state.caller.administrator = None;
        reply
    }

    fn new_authenticator(&self) -> Box<Authenticator> {
        let is_used = |number: &u8| {
            let id = crate::authenticator::base64url(&[*number; 20]);
            self.state.index_len(&tessera_core::record::IndexKey::TokensWithCredential(id.as_str().into()))
                > 0
        };
        Box::new(Authenticator::new((1..=u8::MAX).find(|number| !is_used(number)).unwrap()))
    }

    /// Enrolls a passkey or an app as the help desk of `realm`, which keeps the device.
    pub(super) fn issue_device(
        &mut self,
        realm: &str,
        method: TokenType,
        login: &str,
    ) -> Result<Held, Refusal> {
        let mut init = Init {
            token_type: Some(method.name().to_owned()),
            user: UserParams::login(&if realm == "*" {
                login.to_owned()
            } else {
                format!("{login}@{realm}")
            }),
            seed: SeedSource { provided: None, generate: method == TokenType::Totp },
            ..Init::default()
        };
        let enrolled = self.by_desk(realm, &init)?;
        let serial = enrolled.serial.to_string();
        let Some(options) = creation_options(&enrolled) else {
            return Ok(Held {
                serial,
                device: Device::App(enrolled.otpauth_url.unwrap().expose().to_owned()),
            });
        };
        let mut key = self.new_authenticator();
        (init.serial, init.attestation) = (Some(serial.clone()), Some(key.create(&options)));
        self.by_desk(realm, &init)?;
        Ok(Held { serial, device: Device::Passkey(key) })
    }

    /// Accepts an invitation from the help desk of `realm`.
    pub(super) fn accept_invitation(&mut self, realm: &str, method: TokenType) -> Result<Held, Refusal> {
        let user = UserParams::login(&format!("hans@{realm}"));
        let token = Init { token_type: Some(method.name().to_owned()), user, ..Init::default() };
        let link = self.by_desk(realm, &Invite { token, send_email: false })?.link;
        let secret = link.expose().split_once("key=").unwrap().1.into();
        let (issued, enrolled) =
            self.run_action(&SessionCredential { kind: SessionKind::Link, secret }, FollowLink)?;
        self.set_up(&SessionCredential { kind: SessionKind::Portal, secret: issued.secret }, enrolled)
    }

    pub(super) fn enroll_in(
        &mut self,
        session: &SessionCredential,
        method: TokenType,
        replaces: Option<&str>,
    ) -> Result<Held, Refusal> {
        let enrolled = self.begin(session, method.name(), replaces)?;
        self.set_up(session, enrolled)
    }

    fn set_up(&mut self, session: &SessionCredential, enrolled: EnrolledToken) -> Result<Held, Refusal> {
        let serial = enrolled.serial.to_string();
        let Some(options) = creation_options(&enrolled) else {
            assert!(self.finish(session, &enrolled, None)?);
            return Ok(Held {
                serial,
                device: Device::App(enrolled.otpauth_url.unwrap().expose().to_owned()),
            });
        };
        let mut key = self.new_authenticator();
        let attestation = Some(key.create(&options));
        self.run_action(
            session,
            EnrollmentStep::Register { serial: Some(serial.clone()), attestation, pin: None },
        )?;
        Ok(Held { serial, device: Device::Passkey(key) })
    }

    /// Returns the request of an application's sign-in that has got past the password.
    pub(super) fn password_at(&mut self, application: &str) -> Option<BrowserRequest> {
        let fields =
            SignInFields { login: "hans".to_owned(), password: PASSWORD.into(), ..SignInFields::default() };
        let first = OidcSignIn(browser_request(application, None), Credentials::Password(fields));
        let progress = self.state.run(&first).ok()?.ok()?;
        Some(browser_request(application, progress.session.map(|issued| issued.secret)))
    }

    pub(super) fn set_up_on_the_way(
        &mut self,
        request: &BrowserRequest,
        method: TokenType,
    ) -> Result<Held, Refusal> {
        let params = Box::new(Init { token_type: Some(method.name().to_owned()), ..Init::default() });
        let begin = EnrollmentStep::Begin { params, replaces: Vec::new() };
        let enrolled = self.state.run(&InSetup(request.clone(), begin))?;
        let serial = enrolled.serial.to_string();
        let Some(options) = creation_options(&enrolled) else {
            let url = enrolled.otpauth_url.unwrap().expose().to_owned();
            let step = VerifyStep::Answer(self.code(&url).as_str().into());
            let first_use = VerifyFactor::new(VerifyPurpose::Test, step, Some(serial.clone()));
            assert!(self.state.run(&InSetup(request.clone(), first_use))?.accepted);
            return Ok(Held { serial, device: Device::App(url) });
        };
        let mut key = self.new_authenticator();
        let attestation = Some(key.create(&options));
        let register = EnrollmentStep::Register { serial: Some(serial.clone()), attestation, pin: None };
        self.state.run(&InSetup(request.clone(), register))?;
        Ok(Held { serial, device: Device::Passkey(key) })
    }

    /// Shows a token to the setup, which accepts what the portal accepts.
    pub(super) fn confirm_on_the_way(&mut self, request: &BrowserRequest, held: &mut Held) -> bool {
        held.show(self, |site, verify| site.state.run(&InSetup(request.clone(), verify)).unwrap_or_default())
    }

    pub(super) fn admin_step(
        &mut self,
        step: VerifyStep,
        serial: &str,
        transaction: Option<String>,
    ) -> VerifyOutcome {
        let verify = VerifyFactor::new(VerifyPurpose::SignIn, step, Some(serial.to_owned()));
        let action = VerifyFactor { transaction: transaction.clone(), ..verify };
        let Some(step) = self.after_admin_password(transaction, action) else {
            return VerifyOutcome::default();
        };
        self.state.run(&step).unwrap_or_default().0
    }

    pub(super) fn after_admin_password<E>(
        &mut self,
        transaction: Option<String>,
        action: E,
    ) -> Option<InAdminSignIn<E>> {
        let admin =
            self.state.run(&AdminLogin { login: "hans".to_owned(), password: "pw-hans".into() }).ok()??;
        Some(InAdminSignIn {
            administrator: hans_as_administrator(),
            session: admin.session,
            transaction,
            action,
        })
    }

    /// Runs the second step of the administrators' page.
    pub(super) fn opens_admin_page(&mut self, held: &mut Held) -> bool {
        held.show(self, |site, verify| {
            site.admin_step(verify.step, &verify.serial.unwrap(), verify.transaction)
        })
    }

    pub(super) fn opens_admin_ui_by_passkey(&mut self, held: &mut Held) -> bool {
        let challenge = self.state.run(&BeginPasskey::default()).unwrap();
        let Some(Credentials::Passkey(passkey)) = held.alone(challenge) else { return false };
        matches!(self.state.run(&AdminPasskeySignIn(passkey)), Ok(Ok(_)))
    }

    pub(super) fn change_in(
        &mut self,
        session: &SessionCredential,
        serial: &str,
        change: Change,
    ) -> Result<bool, Refusal> {
        self.run_action(session, ChangeToken { serial: Some(serial.to_owned()), change })
    }

    pub(super) fn portal_by_passkey(&mut self, held: &mut Held) -> Option<SessionCredential> {
        let credentials = held.alone(self.state.run(&BeginPasskey::default()).ok()?)?;
        let (issued, _) = self.state.run(&SignIn { kind: SessionKind::Portal, credentials }).ok()??;
        Some(SessionCredential { kind: SessionKind::Portal, secret: issued.secret })
    }

    pub(super) fn portal_by_password(&mut self, realm: &str, held: &mut Held) -> Option<SessionCredential> {
        let (mut session, _) =
            self.start_sign_in(SessionKind::Portal, &format!("hans@{realm}"), "", false)?;
        let asked = self.step(&mut session, VerifyStep::Challenge, Some(&held.serial), None);
        let (answer, id) = held.answer(self, asked)?;
        let step = VerifyStep::Answer(answer.as_str().into());
        self.step(&mut session, step, Some(&held.serial), id.as_deref()).accepted.then_some(session)
    }

    pub(super) fn opens_by_passkey(&mut self, application: &str, held: &mut Held) -> bool {
        let page = self.state.run(&ShowSignIn(browser_request(application, None))).unwrap().unwrap();
        let Some(credentials) = held.alone(page.login_page.passkey.unwrap()) else { return false };
        let reply = self.state.run(&OidcSignIn(browser_request(application, None), credentials));
        matches!(reply, Ok(Ok(progress)) if has_code(progress.exit.as_ref()))
    }

    pub(super) fn opens_by_password(&mut self, application: &str, held: &mut Held) -> bool {
        let Some(request) = self.password_at(application) else { return false };
        let mut exit = None;
        held.show(self, |site, verify| {
            let (outcome, progress) = site.state.run(&InSignIn(request.clone(), verify)).unwrap_or_default();
            exit = progress.exit;
            outcome
        });
        has_code(exit.as_ref())
    }

    /// Answers the challenges of a client's login with a passkey.
    pub(super) fn answer_at(&mut self, entry: EntryPoint, asked: Verdict, held: &mut Held) -> bool {
        let prompt = FactorPrompt { challenge: asked.challenge, prompt: "", types: Vec::new() };
        let (signed, id) =
            held.answer(self, VerifyOutcome { prompt: Some(prompt), ..VerifyOutcome::default() }).unwrap();
        self.log_in_at(entry, answer("hans", &signed, &id.unwrap())).accepted()
    }

    pub(super) fn opens_admin_ui(&mut self, held: &Held) -> bool {
        let Device::App(url) = &held.device else { return false };
        let code = self.code(url);
        [PIN, ""].into_iter().any(|pin| {
            matches!(
                self.try_admin_sign_in("res1", &[pin, &code].concat()),
                Ok(SecondFactorResult::Accepted(..))
            )
        })
    }
}
