//! The part of a user's page about groups and applications.

use tessera_api_ops::login_outcome::describe;
use tessera_core::decide::diagnosis::{Diagnosis, DiagnosisReason};
use tessera_core::decide::directory::user::UserParams;
use tessera_core::decide::login::dry_run::Outcome;
use tessera_core::decide::users::user_groups::ShowUserGroups;
use tessera_core::decision::availability::Availability;
use tessera_core::resolver::resolver_name::ADMIN_REALM;
use tessera_core::user::ApplicationName;

use crate::admin::context::AdminContext;
use crate::prelude::*;

#[derive(Clone, Debug)]
enum Lookup<T> {
    /// There is nothing to look up, or the caller may not see it.
    Omitted,
    Unknown,
    Found(Vec<T>),
}

impl<T> Lookup<T> {
    fn new(result: Result<Availability<Vec<T>>, Failure>) -> Result<Self, Failure> {
        match result {
            Ok(Availability::Available(found)) => Ok(Self::Found(found)),
            Ok(Availability::Unavailable(_)) => Ok(Self::Unknown),
            Err(Failure::Refused { refusal, .. } | Failure::Unaudited(refusal)) => {
                let is_omitted = matches!(
                    refusal,
                    Refusal::NotAllowed(_) | Refusal::UnknownUser(_) | Refusal::AmbiguousUser(_)
                );
                Ok(if is_omitted { Self::Omitted } else { Self::Unknown })
            }
            Err(other) => Err(other),
        }
    }

    fn section(&self, language: Language, heading: &str, list: impl FnOnce(&[T]) -> Html) -> Html {
        let content = match self {
            Self::Omitted => return html! {},
            Self::Unknown => {
                html! { p.problem { (language.say(msg::user_unknown_because_directory_could)) } }
            }
            Self::Found(found) if found.is_empty() => html! { p.soft { (language.say(msg::user_none)) } },
            Self::Found(found) => list(found),
        };
        html! { section { div.head { h2 { (heading) } } (content) } }
    }
}

#[derive(Clone, Debug)]
pub(super) struct Access {
    groups: Lookup<String>,
    applications: Lookup<(ApplicationName, Outcome)>,
    needs_application: bool,
    may_open_applications: bool,
}

impl Access {
    /// `is_resolved` is false if the user's resolver has already failed to answer.
    pub(super) async fn load(
        call: &Call,
        ctx: &AdminContext,
        user: &UserParams,
        diagnosis: &Diagnosis,
        is_resolved: bool,
    ) -> Result<Self, Failure> {
        let configuration = call.shared.node.configuration();
        let groups = match (ctx.has_right("admin/userlist"), is_resolved) {
            (false, _) => Lookup::Omitted,
            (true, false) => Lookup::Unknown,
            (true, true) => {
                Lookup::new(call.run_as_action("admin/userlist", ShowUserGroups(user.clone())).await)?
            }
        };
        let applications = match (diagnosis.reason, diagnosis.applications.as_slice()) {
            _ if configuration.applications.is_empty() => Lookup::Omitted,
            _ if !is_resolved => Lookup::Unknown,
            (DiagnosisReason::UnknownUser | DiagnosisReason::AmbiguousUser, []) => Lookup::Omitted,
            (_, found) => Lookup::Found(found.to_vec()),
        };
        Ok(Self {
            groups,
            applications,
            // Administrators sign in without an application.
            needs_application: !configuration.has_linotp_callers()
                && user.realm.as_deref() != Some(ADMIN_REALM),
            may_open_applications: ctx.has_right("system/read"),
        })
    }

    /// Returns the page's headline if the applications contradict the diagnosis, which follows LinOTP's rules.
    pub(super) fn headline(
        &self,
        language: Language,
        name: &str,
        passes_diagnosis: bool,
    ) -> Option<(Tone, String)> {
        let applications = if let Lookup::Found(found) = &self.applications { found.as_slice() } else { &[] };
        let is_unknown = matches!(self.applications, Lookup::Unknown)
            || applications.iter().any(|(_, outcome)| matches!(outcome, Outcome::Unknown(_)));
        let total = applications.len();
        let usable = applications
            .iter()
            .filter(|(_, outcome)| matches!(outcome, Outcome::Accepted(_) | Outcome::Forwarded))
            .count();
        Some(match (passes_diagnosis, usable) {
            (false, 0) => return None,
            _ if is_unknown => (Tone::Warn, say!(language, user_not_every_application_could, name)),
            (true, 0) if total > 0 || self.needs_application => {
                (Tone::Error, say!(language, user_name_cannot_log_in, name))
            }
            (true, _) if usable == total => return None,
            _ if usable == total => (Tone::Info, say!(language, user_name_can_log_in, name)),
            _ => (Tone::Info, say!(language, user_name_can_log_in_usable, name, usable, total)),
        })
    }

    pub(super) fn render_groups(&self, language: Language) -> Html {
        self.groups.section(language, language.say(msg::user_groups), |groups| {
            html! { p { (groups.join(", ")) } }
        })
    }

    pub(super) fn render_applications(&self, language: Language) -> Html {
        self.applications.section(language, language.say(msg::common_applications), |applications| {
            html! { ul.card.lines { @for (name, outcome) in applications { (self.application(language, name.as_str(), outcome)) } } }
        })
    }

    fn application(&self, language: Language, name: &str, outcome: &Outcome) -> Html {
        let (style, text) = match outcome {
            Outcome::Accepted(acceptance) if acceptance.factors < 2 => (StatusStyle::Warn, msg::user_allowed),
            Outcome::Accepted(_) => (StatusStyle::Healthy, msg::user_allowed),
            Outcome::Forwarded => (StatusStyle::New, msg::user_forwarded),
            Outcome::Rejected(_) => (StatusStyle::Off, msg::user_no_access),
            Outcome::Unknown(_) => (StatusStyle::Warn, msg::user_unknown),
        };
        html! {
            li {
                div.toolbar {
                    h3 { @if self.may_open_applications { a href={ "/manage/applications/" (url_encode(name)) } { (name) } } @else { (name) } }
                    (style.badge(&language.say(text)))
                }
                p.soft { (describe(outcome, language)) }
            }
        }
    }
}
