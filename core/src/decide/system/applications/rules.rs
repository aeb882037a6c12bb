//! Validates who may log in at an application, and how.

use serde::Deserialize;
use tessera_texts::text;

use super::connection::RADIUS_ONLY;
use super::oidc::OIDC_ONLY;
use super::{SetApplication, conflict};
use crate::configuration::Configuration;
use crate::context::Context;
use crate::decide::directory::groups;
use crate::decide::system::radius_clients::known_realm;
use crate::decision::{Refusal, Stop};
use crate::policy::radius_reply::RadiusReply;
use crate::record::{
    ApplicationKind, ApplicationV1, ConnectionV1, FirstFactor, GroupReplyV1, GroupV1, TokenType, WordingV1,
};
use crate::resolver::resolver_name::{ADMIN_REALM, name_of};
use crate::time::UnixMillis;
use crate::user::RealmName;

const ENTRIES_MAX: usize = 64;
const TEXT_BYTES_MAX: usize = 1024;
const DAY_SECONDS: u64 = 86_400;
/// A later end would turn the grace period into a permanent exemption.
const GRACE_DAYS_MAX: u64 = 366;
const TITLE_CHARS_MAX: usize = 64;
const INSTRUCTIONS_CHARS_MAX: usize = 300;

#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(untagged)]
pub enum GroupChoice {
    /// A name, DN or ID. A name that the application already has keeps its group, even if another has taken the name.
    Named(String),
    Exact(GroupV1),
}

#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ReplyChoice {
    /// `None` means every user.
    pub group: Option<GroupChoice>,
    pub attributes: String,
}

/// Parses token types that are separated by commas or spaces.
pub fn parse_methods(text: &str) -> Result<Vec<TokenType>, Refusal> {
    let find = |name: &str| {
        let found =
            if name.eq_ignore_ascii_case("hotp") { Some(TokenType::Hmac) } else { TokenType::find(name) };
        found.ok_or_else(|| Refusal::invalid("methods", text!(error_unknown_token_type_name, name)))
    };
    text.split(',').flat_map(str::split_whitespace).map(find).collect()
}

/// Parses `YYYY-MM-DD` and returns the last second of that day in UTC, or `None` for an empty text.
pub fn parse_last_day(text: &str) -> Result<Option<UnixMillis>, Refusal> {
    if text.trim().is_empty() {
        return Ok(None);
    }
    let end = UnixMillis::parse("%F", text.trim()).map(|day| day.plus_seconds(86_400 - 1));
    end.map(Some).ok_or_else(|| Refusal::invalid("grace_until", text!(error_expected_date_as_yyyy)))
}

#[must_use]
pub fn format_last_day(end: UnixMillis) -> String {
    end.format("%Y-%m-%d")
}

impl SetApplication {
    pub(super) fn apply_rules(
        &self,
        cx: &mut Context<'_>,
        stored: Option<&ApplicationV1>,
    ) -> Result<ApplicationV1, Stop> {
        if self.kind.zip(stored).is_some_and(|(kind, stored)| kind != stored.kind) {
            return Err(conflict("type", text!(error_cannot_changed_add_another)).into());
        }
        if stored.map(|stored| stored.kind).or(self.kind) == Some(ApplicationKind::Linotp) {
            return Ok(self.linotp_record(stored)?);
        }
        let configuration = cx.view.configuration();
        let realm = self.choose_realm(&configuration, stored)?;
        let mut record = match stored {
            Some(stored) => ApplicationV1 { realm, ..stored.clone() },
            None => self.defaults(realm)?,
        };
        record.enabled = self.enabled.unwrap_or(record.enabled);
        record.first_factor = self.first_factor.unwrap_or(record.first_factor);
        record.prompts_for_otp = self.prompts_for_otp.unwrap_or(record.prompts_for_otp);
        if let Some(title) = &self.title {
            record.wording.title = one_line("title", title, TITLE_CHARS_MAX)?;
        }
        if let Some(instructions) = &self.instructions {
            record.wording.instructions = one_line("instructions", instructions, INSTRUCTIONS_CHARS_MAX)?;
        }
        if let Some(methods) = &self.methods {
            record.methods = checked_methods(record.kind, methods)?;
        }
        record.grace_until = self.grace_until.unwrap_or(record.grace_until);
        if record.grace_until > Some(cx.facts.now.plus_seconds((GRACE_DAYS_MAX + 1) * DAY_SECONDS)) {
            return Err(Refusal::invalid("grace_until", text!(error_must_within_year)).into());
        }
        let is_same_realm = stored.is_some_and(|stored| stored.realm == record.realm);
        // Once a resolver has left the realm, a name means the realm's group, and replies must not stay behind.
        let of_replies = self.replies.iter().flatten().filter_map(|reply| reply.group.as_ref());
        let has_names = self
            .groups
            .iter()
            .flatten()
            .chain(of_replies)
            .chain(self.claimed_groups.iter().flatten().flatten())
            .any(|choice| matches!(choice, GroupChoice::Named(_)));
        let is_usable = |group: &GroupV1| {
            (is_same_realm && !has_names) || is_in_realm(&configuration, &record.realm, group)
        };
        let known = record.all_groups().filter(|group| is_usable(group)).cloned().collect();
        let finder = GroupFinder { realm: &record.realm, known };
        if let Some(choices) = &self.groups {
            record.groups = finder.groups(cx, "groups", choices)?;
        }
        if let Some(choices) = &self.replies {
            record.replies = finder.replies(cx, record.kind, choices)?;
        }
        match (&self.claimed_groups, record.kind) {
            (Some(choices), ApplicationKind::Oidc) => {
                let groups =
                    choices.as_ref().map(|choices| finder.groups(cx, "claim_groups", choices)).transpose()?;
                record.connection.oidc.get_or_insert_default().options.claimed_groups = groups;
            }
            (None, ApplicationKind::Oidc) if stored.is_none() => {
                record.connection.oidc.get_or_insert_default().options.claimed_groups = Some(Vec::new());
            }
            (Some(Some(_)), _) => return Err(Refusal::invalid("claim_groups", OIDC_ONLY).into()),
            (Some(None) | None, _) => {}
        }
        if let Some(group) = record.all_groups().find(|group| !is_usable(group)) {
            let problem = text!(
                error_group_name_resolver_resolver,
                name = group.name,
                resolver = group.resolver,
                realm = record.realm
            );
            return Err(Refusal::invalid("groups", problem).into());
        }
        Ok(record)
    }

    fn linotp_record(&self, stored: Option<&ApplicationV1>) -> Result<ApplicationV1, Refusal> {
        let rules = [
            ("realm", self.realm.as_ref().is_some_and(|name| !name.trim().is_empty())),
            ("groups", self.groups.as_ref().is_some_and(|all| !all.is_empty())),
            ("first_factor", self.first_factor.is_some()),
            ("otp_prompt", self.prompts_for_otp == Some(true)),
            ("title", self.title.as_ref().is_some_and(|text| !text.trim().is_empty())),
            ("instructions", self.instructions.as_ref().is_some_and(|text| !text.trim().is_empty())),
            ("methods", self.methods.as_ref().is_some_and(|all| !all.is_empty())),
            ("grace_until", self.grace_until.flatten().is_some()),
            ("replies", self.replies.as_ref().is_some_and(|all| !all.is_empty())),
            ("claim_groups", self.claimed_groups.iter().flatten().any(|all| !all.is_empty())),
        ];
        if let Some((name, _)) = rules.into_iter().find(|(_, is_set)| *is_set) {
            return Err(Refusal::invalid(name, text!(error_does_not_apply_type)));
        }
        let record = stored.cloned().unwrap_or_else(|| ApplicationV1::linotp(ConnectionV1::default()));
        Ok(ApplicationV1 { enabled: self.enabled.unwrap_or(record.enabled), ..record })
    }

    fn defaults(&self, realm: RealmName) -> Result<ApplicationV1, Refusal> {
        let implied = self.radius_clients.iter().flatten().next().map(|_| ApplicationKind::Radius);
        Ok(ApplicationV1 {
            kind: self.kind.or(implied).ok_or(Refusal::MissingParameter("type"))?,
            enabled: true,
            connection: ConnectionV1::default(),
            realm,
            groups: Vec::new(),
            first_factor: FirstFactor::default(),
            methods: None,
            grace_until: None,
            replies: Vec::new(),
            prompts_for_otp: false,
            wording: WordingV1::default(),
        })
    }

    /// A new application defaults to the realm of an adopted RADIUS client, and then to the default realm.
    fn choose_realm(
        &self,
        configuration: &Configuration,
        stored: Option<&ApplicationV1>,
    ) -> Result<RealmName, Refusal> {
        let adopted = self.radius_clients.as_deref().unwrap_or_default();
        let mut clients = configuration.radius_clients.iter().filter(|client| adopted.contains(&client.name));
        let requested = self.realm.as_deref().filter(|name| !name.trim().is_empty());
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
}

fn one_line(name: &'static str, text: &str, chars_max: usize) -> Result<Box<str>, Refusal> {
    let text = text.trim();
    if text.chars().count() > chars_max || text.contains(char::is_control) {
        return Err(Refusal::invalid(name, text!(error_must_one_line_at_most, chars_max)));
    }
    Ok(text.into())
}

fn checked_methods(kind: ApplicationKind, methods: &[TokenType]) -> Result<Option<Vec<TokenType>>, Refusal> {
    if let Some(method) = methods.iter().find(|method| !kind.can_carry(**method)) {
        let problem = text!(error_application_type_name_cannot, name = kind.name(), method = method.name());
        return Err(Refusal::invalid("methods", problem));
    }
    Ok((!methods.is_empty()).then(|| distinct(methods.to_vec())))
}

/// Removes repetitions and keeps the order.
fn distinct<T: PartialEq>(all: Vec<T>) -> Vec<T> {
    let mut kept = Vec::new();
    for element in all {
        if !kept.contains(&element) {
            kept.push(element);
        }
    }
    kept
}

fn is_in_realm(configuration: &Configuration, realm: &RealmName, group: &GroupV1) -> bool {
    let mut specs = configuration.realms.get(realm).into_iter().flat_map(|realm| &realm.resolvers);
    specs.any(|spec| name_of(spec) == group.resolver.as_str())
}

fn check_size(parameter: &str, size: usize, max: usize, unit: &str) -> Result<(), Refusal> {
    if size > max {
        Err(Refusal::invalid(parameter, text!(error_at_most_max_unit, max, unit)))
    } else {
        Ok(())
    }
}

struct GroupFinder<'a> {
    realm: &'a RealmName,
    /// The groups that the application has. They need no directory, so it stays editable during an outage.
    known: Vec<GroupV1>,
}

impl GroupFinder<'_> {
    fn groups(
        &self,
        cx: &mut Context<'_>,
        parameter: &str,
        choices: &[GroupChoice],
    ) -> Result<Vec<GroupV1>, Stop> {
        check_size(parameter, choices.len(), ENTRIES_MAX, "groups")?;
        choices
            .iter()
            .map(|choice| self.find(cx, parameter, choice))
            .collect::<Result<Vec<_>, _>>()
            .map(distinct)
    }

    fn replies(
        &self,
        cx: &mut Context<'_>,
        kind: ApplicationKind,
        choices: &[ReplyChoice],
    ) -> Result<Vec<GroupReplyV1>, Stop> {
        if kind != ApplicationKind::Radius && !choices.is_empty() {
            return Err(Refusal::invalid("replies", RADIUS_ONLY).into());
        }
        check_size("replies", choices.len(), ENTRIES_MAX, "entries")?;
        let mut replies = Vec::new();
        for ReplyChoice { group, attributes } in choices {
            let attributes = attributes.trim();
            check_size("replies", attributes.len(), TEXT_BYTES_MAX, "bytes in an entry")?;
            if attributes.is_empty() || attributes.contains(char::is_control) {
                return Err(Refusal::invalid("replies", text!(error_expected_one_line_attributes)).into());
            }
            RadiusReply::parse(attributes)
                .map_err(|expected| Refusal::invalid("replies", format!("expected {expected}")))?;
            let group = group.as_ref().map(|choice| self.find(cx, "replies", choice)).transpose()?;
            replies.push(GroupReplyV1 { group, attributes: attributes.into() });
        }
        Ok(replies)
    }

    fn find(&self, cx: &mut Context<'_>, parameter: &str, choice: &GroupChoice) -> Result<GroupV1, Stop> {
        let text = match choice {
            GroupChoice::Named(text) => text.trim(),
            GroupChoice::Exact(group) => {
                check_size(
                    parameter,
                    group.id.len().max(group.name.len()),
                    TEXT_BYTES_MAX,
                    "bytes in a name or ID",
                )?;
                return Ok(group.clone());
            }
        };
        let matching = self.known.iter().filter(|group| {
            let local = text.strip_prefix(group.resolver.as_str()).and_then(|rest| rest.strip_prefix('/'));
            local == Some(&*group.id) || local.unwrap_or(text).eq_ignore_ascii_case(&group.name)
        });
        let matching: Vec<&GroupV1> = distinct(matching.collect());
        if let &[only] = matching.as_slice() {
            return Ok(only.clone());
        }
        groups::find(cx, self.realm, text).map_err(|stop| match stop {
            Stop::Refuse(Refusal::InvalidParameter { problem, .. }) => {
                Refusal::invalid(parameter, problem).into()
            }
            Stop::Refuse(_) | Stop::Ask(_) | Stop::Defect(_) => stop,
        })
    }
}
