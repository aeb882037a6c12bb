//! Which applications a user can log in to, and which policies narrow an application.

use super::{Client, DryRun, Outcome, Report};
use crate::configuration::application::Application;
use crate::decide::directory::user::{KnownUser, UserParams, UserResolution, identify_user, realms_of};
use crate::decide::prelude::*;
use crate::decide::rights::granted_realms;
use crate::policy::catalogue::authentication::FORWARD_SERVER;
use crate::policy::catalogue::authorization::{AUTHORIZE, SERIAL, TOKENTYPE};
use crate::policy::condition::client::RequestClient;
use crate::user::{ApplicationName, PolicyName};

/// Returns the outcome at each of the user's applications, in the realms that the calling administrator may see.
pub(crate) fn visible_applications(
    cx: &mut Context<'_>,
    user: &KnownUser,
) -> Result<Vec<(ApplicationName, Outcome)>, Stop> {
    let mut visible = Vec::new();
    for application in applications_of(cx, user) {
        if may_see_realm(cx, &application.record.realm)? {
            visible.push(application);
        }
    }
    // A diagnosis follows LinOTP's rules anyway, so these applications only complete a list of others.
    if !visible.is_empty() && may_see_realm(cx, &user.realm)? {
        visible
            .extend(cx.view.configuration().all_applications().filter(|one| one.record.is_linotp()).cloned());
    }
    visible.iter().map(|one| Ok((one.name.clone(), report_at(cx, one, user)?.outcome))).collect()
}

/// An outcome reveals the state of tokens, so it needs a permission on those of the realm.
pub(crate) fn may_see_realm(cx: &mut Context<'_>, realm: &RealmName) -> Result<bool, Stop> {
    let params = UserParams { realm: Some(realm.to_string()), ..UserParams::default() };
    match granted_realms(cx, &[]) {
        Ok(granted) => Ok(granted.covers_user(cx, &params, &UserResolution::NoUser)),
        Err(Stop::Refuse(Refusal::NotAllowed(_))) => Ok(false),
        Err(stop) => Err(stop),
    }
}

/// Returns the logins that a test of policies is about: the one from `client`, or without it, one at each of the user's
/// applications and one under LinOTP's rules.
pub(crate) fn logins_to_test(
    cx: &mut Context<'_>,
    user: &UserParams,
    client: RequestClient,
) -> Result<Vec<DryRun>, Stop> {
    let mut logins = Vec::new();
    if client == RequestClient::default()
        && let UserResolution::Known(user) = identify_user(cx, user)?
    {
        logins.extend(applications_of(cx, &user).iter().map(|application| login_at(application, &user)));
    }
    logins.push(DryRun {
        user: user.clone(),
        client: Client::at(&cx.view.configuration(), client),
        method: None,
    });
    Ok(logins)
}

/// Returns the applications whose realm includes the user, ordered by name.
pub(crate) fn applications_of(cx: &mut Context<'_>, user: &KnownUser) -> Vec<Arc<Application>> {
    let realms: Vec<RealmName> = user.owners().flat_map(|owner| realms_of(cx, owner)).collect();
    let configuration = cx.view.configuration();
    configuration.applications.values().filter(|one| realms.contains(&one.record.realm)).cloned().collect()
}

fn login_at(application: &Application, user: &KnownUser) -> DryRun {
    let realm = application.record.is_linotp().then(|| user.realm.to_string());
    let user = UserParams { realm, ..UserParams::login(&user.login) };
    DryRun { user, client: application.name.clone().into(), method: None }
}

/// Evaluates the user's login at one application. Checks no permission.
pub(crate) fn report_at(
    cx: &mut Context<'_>,
    application: &Application,
    user: &KnownUser,
) -> Result<Report, Stop> {
    let login = login_at(application, user);
    let report = login.run(cx)?;
    login.check_without_password(cx, report)
}

/// How a policy limits an application.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Narrowing {
    /// It decides who may log in, from where or when.
    Users,
    /// It allows only some token types or serials.
    Tokens,
    /// Another server checks the factors.
    Forwarding,
}

/// Returns the active policies that can keep someone out whom the application admits.
#[must_use]
pub fn narrowing_policies(
    configuration: &Configuration,
    application: &Application,
) -> Vec<(PolicyName, Narrowing)> {
    let (policies, record) = (&configuration.policies, &application.record);
    let gateways = configuration
        .radius_clients
        .iter()
        .filter(|client| record.connection.radius_clients.contains(&client.name));
    let own: Vec<_> = gateways.flat_map(|client| &client.networks).chain(&application.networks).collect();
    let reaches = |policy: &Policy| {
        let is_anywhere = !record.connection.keys.is_empty() || own.is_empty();
        (record.is_linotp() || policy.realm().specificity(record.realm.as_str()).is_some())
            && (is_anywhere || own.iter().any(|network| policy.may_match_network(network)))
    };
    let is_allow_list = |policy: &Policy| {
        policy.fields.active
            && policy.scope == Some(AUTHORIZE.scope)
            && policy.grants(AUTHORIZE.name)
            && policy.starts_allow_list()
    };
    let listing: Vec<_> = policies.iter().filter(|policy| is_allow_list(policy) && reaches(policy)).collect();
    let lists_everyone = listing.iter().any(|policy| {
        let fields = &policy.fields;
        [&fields.user, &fields.client, &fields.time]
            .iter()
            .all(|text| text.split(['*', ' ', ';']).all(str::is_empty))
    });
    let narrowing = |policy: &Policy| {
        let sets = |scope: Scope, name: &str| {
            policy.scope == Some(scope)
                && policy.parsed_actions().is_ok_and(|items| items.get(name).is_some())
        };
        // An allow list for something else shuts the application out, unless another one covers it.
        if is_allow_list(policy) && !lists_everyone && (listing.is_empty() || reaches(policy)) {
            Some(Narrowing::Users)
        } else if !policy.fields.active || !reaches(policy) {
            None
        } else if policy.prohibits(AUTHORIZE.name) {
            Some(Narrowing::Users)
        } else if sets(TOKENTYPE.scope, TOKENTYPE.name) || sets(SERIAL.scope, SERIAL.name) {
            Some(Narrowing::Tokens)
        } else {
            sets(FORWARD_SERVER.scope, FORWARD_SERVER.name).then_some(Narrowing::Forwarding)
        }
    };
    policies.iter().filter_map(|policy| Some((policy.name.clone(), narrowing(policy)?))).collect()
}
