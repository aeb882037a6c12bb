//! Parses and tests the settings of applications.

mod logins;

pub use logins::{OtherCallers, other_callers, recent_logins};
use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_http::params::{Params, invalid_param};
use tessera_core::decide::login::radius;
use tessera_core::decide::system::applications::{
    GroupChoice, OidcChange, ReplyChoice, SetApplication, TestApplication, parse_last_day, parse_methods,
};
use tessera_core::decision::Refusal;
use tessera_core::policy::condition::user_list::{escape_group, split_groups};
use tessera_core::record::{ApplicationKind, ApplicationV1, FirstFactor, GroupV1, SigningAlgorithm};
use tessera_core::user::{ApplicationName, RadiusClientName};
use tessera_proto as proto;

use crate::radius_clients::test_result;

const EVERYONE: &str = "*";

/// Reads the parameters of `/system/setApplication`.
pub fn read(params: &mut Params) -> Result<SetApplication, Refusal> {
    let secret = params.take_secret("secret").filter(|secret| !secret.expose().is_empty());
    let text = |name: &str| params.text(name).map(str::to_owned);
    let list = |name: &str| params.has(name).then(|| params.list(name));
    let groups = |names: Vec<String>| {
        names.into_iter().filter(|name| !name.trim().is_empty()).map(GroupChoice::Named).collect()
    };
    let clients = |names: Vec<String>| {
        names.join(",").split(',').flat_map(str::split_whitespace).map(RadiusClientName::from).collect()
    };
    // A URL may contain commas.
    let urls = |lines: Vec<String>| lines.join(" ").split_whitespace().map(str::to_owned).collect();
    Ok(SetApplication {
        name: params.required("name")?.to_owned(),
        is_new: params.flag("new")?,
        expected_version: params.number("version")?,
        kind: choice(params, "type", "expected radius, pam, api, oidc or linotp", ApplicationKind::find)?,
        enabled: params.flag("enabled")?,
        realm: text("realm"),
        groups: list("groups").map(groups),
        first_factor: choice(
            params,
            "first_factor",
            "expected password, pin or application",
            FirstFactor::find,
        )?,
        prompts_for_otp: params.flag("otp_prompt")?,
        title: text("title"),
        instructions: text("instructions"),
        methods: list("methods").map(|names| parse_methods(&names.join(","))).transpose()?,
        grace_until: params.text("grace_until").map(parse_last_day).transpose()?,
        replies: list("replies").map(|lines| parse_replies(&lines.join("\n"))),
        radius_clients: list("radius_clients").map(clients),
        addresses: list("address").map(|addresses| addresses.join(",")),
        secret,
        certificate: text("certificate"),
        nas_identifier: text("nas_identifier"),
        allows_unsigned: params.flag("allow_unsigned")?,
        records_accounting: params.flag("record_accounting")?,
        oidc: OidcChange {
            redirect_uris: list("redirect_uris").map(urls),
            logout_uris: list("logout_uris").map(urls),
            is_public: params.flag("public")?,
            algorithm: choice(params, "algorithm", "expected RS256 or ES256", SigningAlgorithm::find)?,
            email_verified: params.flag("email_verified")?,
            has_refresh_tokens: params.flag("refresh_tokens")?,
            token_seconds: params.number("token_lifetime")?,
            claims_email: params.flag("claim_email")?,
        },
        claimed_groups: list("claim_groups").map(|names| claimed_groups(&names)),
    })
}

fn claimed_groups(lists: &[String]) -> Option<Vec<GroupChoice>> {
    let names: Vec<String> = lists.iter().flat_map(|list| split_groups(list)).collect();
    (names != [EVERYONE]).then(|| names.into_iter().map(GroupChoice::Named).collect())
}

/// Formats the value of `claim_groups`.
#[must_use]
pub fn claimed_groups_text(record: &ApplicationV1) -> String {
    let Some(groups) =
        record.connection.oidc.as_ref().and_then(|client| client.options.claimed_groups.as_ref())
    else {
        return EVERYONE.to_owned();
    };
    groups.iter().map(|group| escape_group(&group_reference(record, group))).collect::<Vec<_>>().join(", ")
}

fn choice<T>(
    params: &Params,
    name: &str,
    expected: &str,
    find: fn(&str) -> Option<T>,
) -> Result<Option<T>, Refusal> {
    params.non_empty(name).map(|text| find(text).ok_or_else(|| invalid_param(name, expected))).transpose()
}

/// Parses lines of the form `GROUP: ATTRIBUTES`. A line without a group applies to everyone.
#[must_use]
pub fn parse_replies(text: &str) -> Vec<ReplyChoice> {
    let parse = |line: &str| {
        let (group, attributes) = line.split_once(": ").unwrap_or((EVERYONE, line));
        let group = (group.trim() != EVERYONE).then(|| GroupChoice::Named(group.trim().to_owned()));
        ReplyChoice { group, attributes: attributes.to_owned() }
    };
    text.lines().filter(|line| !line.trim().is_empty()).map(parse).collect()
}

/// The inverse of [`parse_replies`].
#[must_use]
pub fn replies_text(record: &ApplicationV1) -> String {
    let lines = record.replies.iter().map(|reply| {
        let group = reply.group.as_ref().map(|group| group_reference(record, group));
        format!("{}: {}", group.as_deref().unwrap_or(EVERYONE), reply.attributes)
    });
    lines.collect::<Vec<_>>().join("\n")
}

/// Returns the text that selects one of the application's groups again when a form is submitted.
#[must_use]
pub fn group_reference(record: &ApplicationV1, group: &GroupV1) -> String {
    let is_ambiguous = *group.name == *EVERYONE
        || group.name.contains([':', ',', '=', '\n'])
        || record.all_groups().any(|other| other != group && other.name.eq_ignore_ascii_case(&group.name));
    if is_ambiguous { format!("{}/{}", group.resolver, group.id) } else { group.name.to_string() }
}

/// Runs a real login with the parameters `name`, `user`, `pass` and `state`.
pub async fn run_test(call: &mut Call) -> Result<proto::RadiusTrial, Failure> {
    let request = TestApplication {
        name: call.params.required("name")?.to_owned(),
        user: call.params.required("user")?.to_owned(),
        pass: call.params.take_secret("pass").ok_or(Refusal::MissingParameter("pass"))?,
        state: call.params.get_owned("state"),
    };
    let configuration = call.shared.node.configuration();
    let application = configuration.application(&ApplicationName::from(request.name.as_str()));
    let is_radius = application.is_some_and(|one| one.record.is_radius());
    call.run_as_action(if is_radius { radius::ACTION } else { "validate/check" }, request)
        .await
        .map(test_result)
}
