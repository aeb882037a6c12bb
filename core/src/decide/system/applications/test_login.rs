//! An administrator's test login at an application.

use tessera_proto::TestApplication;
use tessera_texts::text;

use super::find_application;
use crate::configuration::application::LoginClient;
use crate::context::{Context, Request};
use crate::decide::directory::user::{UserParams, tokens_of};
use crate::decide::login::authorize::LoginUser;
use crate::decide::login::radius::RadiusLogin;
use crate::decide::login::validate::{Check, Verdict};
use crate::decide::login::without_pin::effective_token;
use crate::decide::selfservice::session::is_verified_upstream;
use crate::decide::system::radius_clients::TestRadiusClient;
use crate::decision::{Refusal, Stop};
use crate::policy::catalogue::access::SystemRight;
use crate::record::EntryPoint;
use crate::user::TransactionId;

/// Runs a real login as the application. Policies see its first address, or the administrator's if it has none.
/// For OpenID Connect, it checks both factors at once, and issues no session or code.
impl Request for TestApplication {
    /// The login result and the reason recorded in the audit log.
    type Reply = (Verdict, String);
    const REQUIRED_RIGHT: Option<SystemRight> = Some(SystemRight::Write);

    fn on_delivery_failure(reply: Self::Reply, challenge: &TransactionId) -> Self::Reply {
        TestRadiusClient::on_delivery_failure(reply, challenge)
    }

    fn decide(&self, cx: &mut Context<'_>) -> Result<Self::Reply, Stop> {
        let application = find_application(&cx.view.configuration(), &self.name)?;
        if application.record.is_radius() {
            let Some(client) = application.record.connection.radius_clients.first() else {
                return Err(
                    Refusal::Conflict(text!(error_application_name_no_radius, name = self.name)).into()
                );
            };
            let login = RadiusLogin {
                radius_client: client.to_string(),
                user: self.login.user.clone(),
                password: Some(self.login.pass.clone()),
                state: self.login.state.clone(),
                ..RadiusLogin::default()
            };
            return TestRadiusClient(login).decide(cx);
        }
        if application.oidc().is_some() {
            application
                .check_reachable(cx.view.configuration().oidc_issuer())
                .map_err(|problem| Refusal::Conflict(problem.into()))?;
        }
        let source = application.http_entry_point().into();
        let address = application.sample_address().map(|address| address.to_string());
        cx.simulated_client = Some(address.unwrap_or_else(|| cx.facts.caller.client.as_str().to_owned()));
        cx.login.set_client(Some(LoginClient::Application(application)));
        let check = Check {
            user: UserParams::login(&self.login.user),
            pass: Some(self.login.pass.clone()),
            transaction_id: self.login.state.clone(),
            source,
            ..Check::default()
        };
        if check.source.entry == EntryPoint::Oidc && forwards_whole_input(cx, &check)? {
            let problem = text!(error_test_cannot_tell_because);
            return Err(Refusal::Conflict(problem).into());
        }
        let verdict = Verdict { wait: None, ..check.decide(cx)? };
        Ok((verdict, cx.audit.action_detail.to_string()))
    }
}

/// The sign-in page checks the password itself and forwards only the code. A test cannot do the same, because only
/// the other server knows where in the input the code starts.
fn forwards_whole_input(cx: &mut Context<'_>, check: &Check) -> Result<bool, Stop> {
    let found = LoginUser::find(cx, &check.user)?;
    let Some(user) = found.as_known_user() else { return Ok(false) };
    for serial in tokens_of(cx, user) {
        let Some(token) = cx.view.token(&serial).filter(|token| token.active) else { continue };
        let source = effective_token(cx, &token);
        if !source.token_type.rules().checks_pin(&source) {
            return Ok(true);
        }
    }
    is_verified_upstream(cx, user)
}
