//! Carries each option of an application from a request to its record, and from there to a file and a reply.

use tessera_proto::{self as proto, GroupChoice, OidcChange, ReplyChoice, SamlChange, SetApplication};

use super::connection::listed_clients;
use super::groups::{self, EVERYONE};
use super::{ApplicationEntry, ApplicationWarning, conflict, key_id, with_current_names};
use crate::configuration::application::{Application, can_carry};
use crate::configuration::radius_client::format_network;
use crate::decide::login::dry_run::overview::Narrowing;
use crate::decide::prelude::*;
use crate::decide::system::radius_clients::known_realm;
use crate::record::{ApplicationKind, ApplicationV1, ConnectionV1, FirstFactor, GroupV1};
use crate::saml::metadata::provider;
use crate::settings::{format_duration, parse_duration};
use crate::text::distinct;

const DAY_SECONDS: u64 = 86_400;
/// A later end would turn the grace period into a permanent exemption.
const GRACE_DAYS_MAX: u64 = 366;
/// A retransmission finds the login's stored reply only for this long, and load balancers allow for no more.
const PUSH_WAIT_SECONDS_MAX: u32 = 60;
const REMEMBER_SECONDS_MAX: u32 = 90 * 86_400;
const TITLE_CHARS_MAX: usize = 64;
const INSTRUCTIONS_CHARS_MAX: usize = 300;

/// Returns the record with the requested rules and the stored connection.
pub(super) fn apply(
    change: &SetApplication,
    cx: &mut Context<'_>,
    stored: Option<&ApplicationV1>,
) -> Result<ApplicationV1, Stop> {
    if change.kind.zip(stored).is_some_and(|(kind, stored)| kind != stored.kind) {
        return Err(conflict("type", text!(error_cannot_changed_add_another)).into());
    }
    let blank = ApplicationV1::linotp(ConnectionV1::default());
    let mut record = stored.cloned().unwrap_or(blank);
    record.enabled = change.enabled.unwrap_or(record.enabled);
    if stored.map(|stored| stored.kind).or(change.kind) == Some(ApplicationKind::Linotp) {
        refuse_rules(change)?;
        return Ok(record);
    }
    record.realm = choose_realm(change, &cx.view.configuration(), stored)?;
    if stored.is_none() {
        let implied = (!listed_clients(change).is_empty()).then_some(ApplicationKind::Radius);
        record.kind = change.kind.or(implied).ok_or(Refusal::MissingParameter("type"))?;
        record.first_factor = FirstFactor::default();
    }
    record.first_factor = change.first_factor.unwrap_or(record.first_factor);
    record.prompts_for_otp = change.otp_prompt.unwrap_or(record.prompts_for_otp);
    if let Some(wait) = &change.push_wait {
        record.push_wait = parse_seconds("push_wait", wait, PUSH_WAIT_SECONDS_MAX)?;
    }
    if let Some(period) = &change.remember {
        record.remember = parse_seconds("remember", period, REMEMBER_SECONDS_MAX)?;
    }
    if let Some(title) = &change.title {
        record.title = one_line("title", title, TITLE_CHARS_MAX)?;
    }
    if let Some(instructions) = &change.instructions {
        record.instructions = one_line("instructions", instructions, INSTRUCTIONS_CHARS_MAX)?;
    }
    if let Some(methods) = &change.methods {
        record.methods = parse_methods(record.kind, methods)?;
    }
    if let Some(day) = &change.grace_until {
        record.grace_until = parse_last_day(day)?;
    }
    if record.grace_until > Some(cx.facts.now.plus_seconds((GRACE_DAYS_MAX + 1) * DAY_SECONDS)) {
        return Err(Refusal::invalid("grace_until", text!(error_must_within_year)).into());
    }
    groups::apply(change, cx, stored, &mut record)?;
    Ok(record)
}

/// An application with LinOTP's rules has none of its own.
fn refuse_rules(change: &SetApplication) -> Result<(), Refusal> {
    let has_text = |text: &Option<String>| text.as_ref().is_some_and(|text| !text.trim().is_empty());
    let claimed = change.oidc.claim_groups.as_deref().and_then(groups::claimed_groups);
    let rules = [
        ("realm", has_text(&change.realm)),
        ("groups", change.groups.as_ref().is_some_and(|all| !all.is_empty())),
        ("first_factor", change.first_factor.is_some()),
        ("otp_prompt", change.otp_prompt == Some(true)),
        ("push_wait", has_text(&change.push_wait)),
        ("remember", has_text(&change.remember)),
        ("title", has_text(&change.title)),
        ("instructions", has_text(&change.instructions)),
        ("methods", has_text(&change.methods.as_ref().map(|all| all.concat()))),
        ("grace_until", has_text(&change.grace_until)),
        ("replies", change.replies.as_ref().is_some_and(|all| !groups::replies(all).is_empty())),
        ("claim_groups", claimed.is_some_and(|all| !all.is_empty())),
    ];
    match rules.into_iter().find(|(_, is_set)| *is_set) {
        Some((name, _)) => Err(Refusal::invalid(name, text!(error_does_not_apply_type))),
        None => Ok(()),
    }
}

/// Returns the request that gives an application its present settings, for files and the history. Stored versions are
/// compared with it, so a new option must be `None` while it has its default.
#[must_use]
pub fn describe(application: &Application) -> SetApplication {
    let Application { record, networks, .. } = application;
    let exact = |group: &GroupV1| GroupChoice::Exact(group_reply(group));
    let replies = record.replies.iter().map(|reply| ReplyChoice::Table {
        group: reply.group.as_ref().map(exact),
        attributes: reply.attributes.to_string(),
    });
    let claims = application.web_client().map(|client| OidcChange {
        claim_email: Some(!client.options.omits_email),
        claim_groups: Some(match &client.options.claimed_groups {
            Some(groups) => groups.iter().map(exact).collect(),
            None => vec![EVERYONE.into()],
        }),
        ..OidcChange::default()
    });
    let claims = claims.unwrap_or_default();
    let saml = application.saml().map(|(client, service)| SamlChange {
        entity_id: Some(service.entity_id.to_string()),
        acs_urls: Some(texts(&client.redirect_uris)),
        metadata: None,
        name_id: Some(service.name_id),
        attributes: Some(service.renamings()),
    });
    let oidc = application.oidc().map(|client| OidcChange {
        redirect_uris: Some(texts(&client.redirect_uris)),
        logout_uris: Some(texts(&client.logout_uris)),
        public: Some(client.is_public),
        algorithm: Some(client.algorithm),
        email_verified: Some(client.email_verified),
        refresh_tokens: client.options.has_refresh_tokens.then_some(true),
        token_lifetime: client.options.token_seconds.map(u64::from),
        ..claims.clone()
    });
    SetApplication {
        kind: Some(record.kind),
        title: Some(record.title.to_string()),
        instructions: Some(record.instructions.to_string()),
        enabled: Some(record.enabled),
        realm: (!record.is_linotp()).then(|| record.realm.to_string()),
        groups: Some(record.groups.iter().map(exact).collect()),
        first_factor: (!record.is_linotp()).then_some(record.first_factor),
        otp_prompt: record.prompts_for_otp.then_some(true),
        push_wait: record.push_wait.map(|seconds| format!("{seconds}s")),
        remember: record.remember.map(|seconds| format_duration(seconds.into())),
        methods: method_names(record),
        grace_until: record.grace_until.map(|end| end.format("%F")),
        replies: Some(replies.collect()),
        radius_clients: Some(texts(&record.connection.radius_clients)),
        address: Some(networks.iter().map(format_network).collect()),
        oidc: oidc.unwrap_or(claims),
        saml: saml.unwrap_or_default(),
        ..SetApplication::default()
    }
}

/// Returns an application as the API lists it. `warnings` give the current names of renamed groups.
#[must_use]
pub fn to_reply(entry: &ApplicationEntry, warnings: &[ApplicationWarning]) -> proto::Application {
    let record = with_current_names(&entry.application.record, warnings);
    let replies = record.replies.iter().map(|reply| proto::ApplicationReply {
        group: reply.group.as_ref().map(|group| group.name.to_string()),
        attributes: reply.attributes.to_string(),
    });
    let keys = record.connection.keys.iter();
    let policies = entry.policies.iter().map(|(name, narrowing)| proto::ApplicationPolicy {
        name: name.to_string(),
        effect: match narrowing {
            Narrowing::Users => "limits_users",
            Narrowing::Tokens => "limits_tokens",
            Narrowing::Forwarding => "forwards",
        }
        .to_owned(),
    });
    let names = |groups: &Vec<GroupV1>| groups.iter().map(|group| group.name.to_string()).collect();
    proto::Application {
        name: entry.application.name.to_string(),
        kind: record.kind.name().to_owned(),
        title: record.title.to_string(),
        instructions: record.instructions.to_string(),
        enabled: record.enabled,
        realm: (!record.is_linotp()).then(|| record.realm.to_string()),
        groups: record.groups.iter().map(group_reply).collect(),
        first_factor: (!record.is_linotp()).then(|| record.first_factor.name().to_owned()),
        otp_prompt: record.prompts_for_otp,
        push_wait: record.push_wait,
        remember: record.remember,
        methods: method_names(&record),
        grace_until: record.grace_until.map(|end| end.format("%F")),
        replies: replies.collect(),
        radius_clients: texts(&record.connection.radius_clients),
        addresses: entry.addresses(),
        policies: policies.collect(),
        oidc: entry.application.oidc().map(|client| proto::ApplicationOidc {
            issuer: entry.issuer.clone(),
            client_id: entry.application.name.to_string(),
            redirect_uris: texts(&client.redirect_uris),
            logout_uris: texts(&client.logout_uris),
            public: client.is_public,
            algorithm: client.algorithm.name().to_owned(),
            email_verified: client.email_verified,
            refresh_tokens: client.options.has_refresh_tokens,
            token_lifetime: client.options.token_lifetime(),
            claim_groups: client.options.claimed_groups.as_ref().map(names),
            claim_email: !client.options.omits_email,
        }),
        saml: entry.application.saml().map(|(client, service)| proto::ApplicationSaml {
            entity_id: service.entity_id.to_string(),
            acs_urls: texts(&client.redirect_uris),
            name_id: service.name_id.name().to_owned(),
            attributes: service.renamings(),
            claim_groups: client.options.claimed_groups.as_ref().map(names),
            claim_email: !client.options.omits_email,
            provider: entry.issuer.as_ref().map(|url| provider(url, entry.application.name.as_str())),
        }),
        keys: keys
            .map(|key| proto::ApplicationKey { id: key_id(key), created: key.created_at.seconds() })
            .collect(),
    }
}

fn texts(all: &[impl ToString]) -> Vec<String> {
    all.iter().map(ToString::to_string).collect()
}

fn group_reply(GroupV1 { resolver, id, name }: &GroupV1) -> proto::ApplicationGroup {
    proto::ApplicationGroup { name: name.to_string(), resolver: resolver.to_string(), id: id.to_string() }
}

fn method_names(record: &ApplicationV1) -> Option<Vec<String>> {
    record.methods.as_ref().map(|all| all.iter().map(|method| method.name().to_owned()).collect())
}

/// Parses token types that are separated by commas or spaces. Returns `None` if there are none.
fn parse_methods(kind: ApplicationKind, lists: &[String]) -> Result<Option<Vec<TokenType>>, Refusal> {
    let find = |name: &str| {
        let found =
            if name.eq_ignore_ascii_case("hotp") { Some(TokenType::Hmac) } else { TokenType::find(name) };
        match found {
            Some(method) if can_carry(kind, method) => Ok(method),
            Some(method) => {
                Err(text!(error_application_type_name_cannot, name = kind.name(), method = method.name()))
            }
            None => Err(text!(error_unknown_token_type_name, name)),
        }
    };
    let methods: Result<Vec<_>, _> =
        lists.join(",").split(',').flat_map(str::split_whitespace).map(find).collect();
    let methods = methods.map_err(|problem| Refusal::invalid("methods", problem))?;
    Ok((!methods.is_empty()).then(|| distinct(methods)))
}

/// Returns `None` for an empty text or no time at all.
fn parse_seconds(parameter: &str, text: &str, max: u32) -> Result<Option<u32>, Refusal> {
    let seconds = if text.trim().is_empty() { Some(0) } else { parse_duration(text) };
    match seconds.and_then(|seconds| u32::try_from(seconds).ok()) {
        Some(seconds) if seconds <= max => Ok((seconds > 0).then_some(seconds)),
        _ => Err(Refusal::invalid(
            parameter,
            text!(error_expected_duration, max = format_duration(max.into())),
        )),
    }
}

/// Parses `YYYY-MM-DD` and returns the last second of that day in UTC, or `None` for an empty text.
fn parse_last_day(text: &str) -> Result<Option<UnixMillis>, Refusal> {
    if text.trim().is_empty() {
        return Ok(None);
    }
    let end = UnixMillis::parse("%F", text.trim()).map(|day| day.plus_seconds(86_400 - 1));
    end.map(Some).ok_or_else(|| Refusal::invalid("grace_until", text!(error_expected_date_as_yyyy)))
}

/// A new application defaults to the realm of an adopted RADIUS client, and then to the default realm.
fn choose_realm(
    change: &SetApplication,
    configuration: &Configuration,
    stored: Option<&ApplicationV1>,
) -> Result<RealmName, Refusal> {
    let adopted = listed_clients(change);
    let mut clients = configuration.radius_clients.iter().filter(|client| adopted.contains(&client.name));
    let requested = change.realm.as_deref().filter(|name| !name.trim().is_empty());
    let realm = requested
        .map(|name| configuration.canonical_realm(name))
        .or_else(|| Some(stored?.realm.clone()))
        .or_else(|| clients.find_map(|client| client.record.realm.clone()))
        .or_else(|| configuration.settings.default_realm())
        .ok_or(Refusal::MissingParameter("realm"))?;
    if realm.as_str() == ADMIN_REALM {
        return Err(Refusal::invalid("realm", text!(error_admin_realm_cannot_applications)));
    }
    known_realm(configuration, realm)
}

fn one_line(name: &'static str, text: &str, chars_max: usize) -> Result<Box<str>, Refusal> {
    let text = text.trim();
    if text.chars().count() > chars_max || text.contains(char::is_control) {
        return Err(Refusal::invalid(name, text!(error_must_one_line_at_most, chars_max)));
    }
    Ok(text.into())
}
