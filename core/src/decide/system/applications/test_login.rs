//! An administrator's test login at an application.

use super::find_application;
use crate::configuration::application::LoginClient;
use crate::context::{Context, Request};
use crate::decide::directory::user::UserParams;
use crate::decide::login::radius::RadiusLogin;
use crate::decide::login::validate::{Check, Verdict};
use crate::decide::system::radius_clients::TestRadiusClient;
use crate::decision::{Refusal, Stop};
use crate::policy::catalogue::access::SystemRight;
use crate::record::ApplicationKind;
use crate::secret::SecretText;
use crate::user::TransactionId;

/// Runs a real login as the application. Policies see its first address, or the administrator's if it has none.
/// For OpenID Connect, it checks both factors at once, and issues no session or code.
#[derive(Clone, Debug)]
pub struct TestApplication {
    pub name: String,
    pub user: String,
    pub pass: SecretText,
    /// The challenge being answered.
    pub state: Option<String>,
}

impl Request for TestApplication {
    /// The login result and the reason recorded in the audit log.
    type Reply = (Verdict, String);
    const REQUIRED_RIGHT: Option<SystemRight> = Some(SystemRight::Write);

    fn on_delivery_failure(reply: Self::Reply, challenge: &TransactionId) -> Self::Reply {
        TestRadiusClient::on_delivery_failure(reply, challenge)
    }

    fn decide(&self, cx: &mut Context<'_>) -> Result<Self::Reply, Stop> {
        let application = find_application(&cx.view.configuration(), &self.name)?;
        if application.record.kind == ApplicationKind::Radius {
            let Some(client) = application.record.connection.radius_clients.first() else {
                return Err(
                    Refusal::Conflict(format!("application {} has no RADIUS client", self.name)).into()
                );
            };
            let login = RadiusLogin {
                radius_client: client.to_string(),
                user: self.user.clone(),
                password: Some(self.pass.clone()),
                state: self.state.clone(),
                ..RadiusLogin::default()
            };
            return TestRadiusClient(login).decide(cx);
        }
        if application.oidc().is_some() {
            application
                .check_reachable(cx.view.configuration().oidc_issuer())
                .map_err(|problem| Refusal::Conflict(problem.to_owned()))?;
        }
        let source = application.http_entry_point().into();
        let address = application.networks.first().map(|network| network.addr().to_string());
        cx.simulated_client = Some(address.unwrap_or_else(|| cx.facts.caller.client.as_str().to_owned()));
        cx.login.client = Some(LoginClient::Application(application));
        let check = Check {
            user: UserParams::login(&self.user),
            pass: Some(self.pass.clone()),
            transaction_id: self.state.clone(),
            source,
            ..Check::default()
        };
        let verdict = Verdict { wait: None, ..check.decide(cx)? };
        Ok((verdict, cx.audit.action_detail.to_string()))
    }
}
