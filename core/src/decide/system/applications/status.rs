//! Warnings about applications, and how many of their users are enrolled.

use std::collections::{BTreeMap, BTreeSet};

use super::select;
use crate::configuration::application::{Application, is_second_factor};
use crate::configuration::fields::resolver::CHECK_PASSWORDS;
use crate::context::{Context, Request};
use crate::decide::directory::groups::{self, GroupList};
use crate::decide::rights::granted_realms;
use crate::decide::rollout::application_users::{Enrollment, count_enrolled};
use crate::decide::system::issuer::{self, IssuerProblem};
use crate::decision::Stop;
use crate::policy::catalogue::access::SystemRight;
use crate::policy::catalogue::admin::USERLIST;
use crate::record::{
    ApplicationV1, Channel, FirstFactor, GroupV1, Parameter, ResolverKind, ResolverV1, TokenType,
};
use crate::resolver::roster::Freshness;
use crate::settings::parse_bool;
use crate::time::UnixMillis;
use crate::user::{ApplicationName, ResolverSpec};

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ApplicationWarning {
    NoConnection,
    Issuer(IssuerProblem),
    /// The older of two keys is still valid.
    RotationUnfinished,
    GracePeriod(UnixMillis),
    /// A chosen method is only another password.
    NoSecondFactor(TokenType),
    /// A chosen method needs a message provider, and there is none.
    NoProvider(TokenType),
    /// The first factor is the password, which one of the realm's resolvers cannot check.
    NoPasswordCheck(ResolverSpec),
    /// The same for OpenID Connect, where a passkey can replace the password.
    OnlyPasskeys(ResolverSpec),
    EmptyGroup(GroupV1),
    MissingGroup(GroupV1),
    /// The directory is unavailable, or listed only some users or groups.
    UncheckedGroup(GroupV1),
    /// The stored name still selects `group`, although the directory now calls it `name`.
    RenamedGroup {
        group: GroupV1,
        name: Box<str>,
        /// Another group that has taken the stored name.
        namesake: Option<GroupV1>,
    },
}

/// Returns a copy for display, in which renamed groups have their new names.
#[must_use]
pub fn with_current_names(record: &ApplicationV1, warnings: &[ApplicationWarning]) -> ApplicationV1 {
    let mut record = record.clone();
    for warning in warnings {
        let ApplicationWarning::RenamedGroup { group, name, .. } = warning else { continue };
        let of_replies = record.replies.iter_mut().filter_map(|reply| reply.group.as_mut());
        let claimed = record
            .connection
            .oidc
            .iter_mut()
            .flat_map(|client| client.options.claimed_groups.iter_mut().flatten());
        for stored in
            record.groups.iter_mut().chain(of_replies).chain(claimed).filter(|stored| **stored == *group)
        {
            stored.name.clone_from(name);
        }
    }
    record
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ApplicationStatus {
    /// `None` if the caller may not see the realm's users and tokens.
    pub enrollment: Option<Enrollment>,
    pub warnings: Vec<ApplicationWarning>,
}

/// Checks all applications, or the named one, against the cached user lists.
#[derive(Clone, Debug, Default)]
pub struct CheckApplications {
    pub name: Option<String>,
}

impl Request for CheckApplications {
    type Reply = BTreeMap<ApplicationName, ApplicationStatus>;
    const AUDITED: bool = false;
    const REQUIRED_RIGHT: Option<SystemRight> = Some(SystemRight::Read);
    const NEEDS_READ_BARRIER: bool = true;
    const NEEDS_LONG_TIMEOUT: bool = true;

    fn decide(&self, cx: &mut Context<'_>) -> Result<Self::Reply, Stop> {
        let applications = select(&cx.view.configuration(), self.name.as_deref())?;
        let counts = count_enrolled(cx, &applications)?;
        let mut statuses = BTreeMap::new();
        for (application, enrollment) in applications.iter().zip(counts) {
            let warnings = warnings(cx, application)?;
            statuses.insert(application.name.clone(), ApplicationStatus { enrollment, warnings });
        }
        Ok(statuses)
    }
}

/// For a disabled application, only renamed groups are reported.
pub(crate) fn warnings(
    cx: &mut Context<'_>,
    application: &Application,
) -> Result<Vec<ApplicationWarning>, Stop> {
    use ApplicationWarning as Warning;
    let record = &application.record;
    let mut found = Vec::new();
    let configuration = cx.view.configuration();
    let specs: &[ResolverSpec] =
        configuration.realms.get(&record.realm).map_or(&[], |realm| &realm.resolvers);
    if !record.enabled {
        return group_warnings(cx, record, specs);
    }
    found.extend((!record.is_reachable()).then_some(Warning::NoConnection));
    found.extend(issuer::check(cx, application)?.into_iter().map(Warning::Issuer));
    found.extend((record.connection.keys.len() > 1).then_some(Warning::RotationUnfinished));
    found.extend(record.grace_until.filter(|end| cx.facts.now < *end).map(Warning::GracePeriod));
    let chosen = record.methods.as_deref().unwrap_or_default();
    found.extend(
        chosen.iter().copied().filter(|method| !is_second_factor(*method)).map(Warning::NoSecondFactor),
    );
    for (method, channel) in [
        (TokenType::Sms, Channel::Sms),
        (TokenType::Email, Channel::Email),
        (TokenType::Voice, Channel::Voice),
    ] {
        if chosen.contains(&method) && configuration.providers_of(channel).names.is_empty() {
            found.push(Warning::NoProvider(method));
        }
    }
    if record.first_factor == FirstFactor::Password {
        let sources = specs.iter().filter_map(|spec| configuration.sources.get(spec));
        let unable = sources.filter(|source| !checks_passwords(&source.definition));
        let warning =
            if application.oidc().is_some() { Warning::OnlyPasskeys } else { Warning::NoPasswordCheck };
        found.extend(unable.map(|source| warning(source.spec.clone())));
    }
    found.extend(group_warnings(cx, record, specs)?);
    Ok(found)
}

fn checks_passwords(resolver: &ResolverV1) -> bool {
    let switch = resolver.parameters.get(CHECK_PASSWORDS.key);
    !matches!(resolver.kind, ResolverKind::Scim | ResolverKind::Entra)
        || matches!(switch, Some(Parameter::Plain(text)) if parse_bool(text) == Some(true))
}

fn group_warnings(
    cx: &mut Context<'_>,
    record: &ApplicationV1,
    specs: &[ResolverSpec],
) -> Result<Vec<ApplicationWarning>, Stop> {
    let all: BTreeSet<GroupV1> = record.all_groups().cloned().collect();
    if all.is_empty() || !granted_realms(cx, &[USERLIST.name])?.has_realm(&record.realm) {
        return Ok(Vec::new());
    }
    // Disabling an application must not wait for a slow directory.
    let freshness = if record.enabled { Freshness::Cached } else { Freshness::BestEffort };
    let list = groups::list(cx, specs, freshness)?;
    let mut found: Vec<_> = all.iter().filter_map(|group| rename_warning(&list, group)).collect();
    let warning = |group: GroupV1| match list.get(&group).map(|listed| listed.members) {
        Some(1..) => None,
        _ if !list.is_complete_for(&group.resolver) => Some(ApplicationWarning::UncheckedGroup(group)),
        Some(0) => Some(ApplicationWarning::EmptyGroup(group)),
        None => Some(ApplicationWarning::MissingGroup(group)),
    };
    if record.enabled {
        found.extend(all.into_iter().filter_map(warning));
    }
    Ok(found)
}

fn rename_warning(list: &GroupList, group: &GroupV1) -> Option<ApplicationWarning> {
    let has_name = |other: &GroupV1| other.name.eq_ignore_ascii_case(&group.name);
    let current = list.get(group).filter(|listed| !has_name(&listed.group))?;
    let namesake = list.groups.iter().find(|listed| has_name(&listed.group));
    Some(ApplicationWarning::RenamedGroup {
        group: group.clone(),
        name: current.group.name.clone(),
        namesake: namesake.map(|listed| listed.group.clone()),
    })
}
