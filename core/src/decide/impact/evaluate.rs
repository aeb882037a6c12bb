//! Runs each distinct login before and after a draft, and compares the outcomes.

use smol_str::SmolStr;

use super::Draft;
use super::callers::{Callers, lost_connection};
use super::lookups::{LOOKUPS_MAX, Lookups};
use super::report::{Effect, Impact, Omission, Person, Service, Uncertainty};
use super::unevaluated::unevaluated_changes;
use crate::audit::account::account_of;
use crate::audit::distinct_logins::DistinctLogins;
use crate::decide::directory::user::{UserParams, UserResolution};
use crate::decide::login::dry_run::{Acceptance, Client, DryRun, Outcome, Rejection, Report};
use crate::decide::prelude::*;
use crate::decide::rights::granted_realms;
use crate::decision::facts::{Answer, is_api_key};
use crate::policy::catalogue::admin::CHECK_STATUS;
use crate::record::FirstFactor;

/// The number of pairs of person and client that take a few seconds.
const CASES_MAX: usize = 30_000;

type Cases = BTreeMap<(Person, Client), Usage>;

/// What the audit rows of one login name at one client hold.
#[derive(Default)]
struct Usage {
    methods: Vec<TokenType>,
    accounts: BTreeSet<SmolStr>,
}

impl Usage {
    /// Returns true if the dry run did not find the person who logged in.
    fn is_missing_from(&self, report: &Report) -> bool {
        if let UserResolution::Known(user) = &report.user {
            // The resolver may have been renamed.
            let mut ids = self.accounts.iter().filter_map(|account| Some(account.split_once(':')?.1));
            return ids.any(|id| user.owners().all(|owner| owner.user_id.as_str() != id));
        }
        matches!(report.user, UserResolution::Unknown(_))
            && (!self.accounts.is_empty() || matches!(report.outcome, Outcome::Rejected(_)))
    }
}

#[derive(Clone, Debug)]
pub struct EvaluateImpact {
    pub draft: Draft,
    pub logins: DistinctLogins,
}

impl Request for EvaluateImpact {
    type Reply = Impact;
    /// The draft's request has been audited.
    const AUDITED: bool = false;
    const NEEDS_READ_BARRIER: bool = true;
    const QUESTIONS_MAX: usize = 2 * LOOKUPS_MAX;
    const REQUIRED_RIGHT: Option<SystemRight> = Some(SystemRight::Write);

    fn decide(&self, cx: &mut Context<'_>) -> Result<Impact, Stop> {
        // An API key's scopes can exclude the audit log.
        let hides_names = cx.facts.caller.administrator.as_ref().is_some_and(is_api_key);
        let mut impact = Impact { hides_names, ..Impact::default() };
        let granted = granted_realms(cx, &[CHECK_STATUS.name])?;
        let (realms, hidden): (BTreeSet<_>, BTreeSet<_>) =
            self.draft.before.realms.keys().partition(|realm| granted.has_realm(realm));
        if hidden.iter().any(|realm| realm.as_str() != ADMIN_REALM) {
            impact.omissions.insert(Omission::OtherRealms);
        }
        if realms.is_empty() || self.logins.logins.is_empty() {
            return Ok(impact);
        }
        let mut lookups = Lookups::load(cx, &self.draft)?;
        let renamed = lookups.renamed_accounts(cx, &self.logins.logins)?;
        let cases = self.cases(&realms, &renamed, &mut impact.omissions);
        // Lookups make the node decide again, so the people who need one come before the bulk of the work.
        let (listed, unlisted): (Vec<_>, Vec<_>) =
            cases.iter().partition(|((person, _), _)| lookups.is_listed(&person.login));
        let (mut evaluated, mut accounts, mut moves_logins) = (BTreeSet::new(), BTreeMap::new(), false);
        for part in [unlisted, listed] {
            for ((person, client), usage) in part {
                let mut replay = Replay {
                    cx: &*cx,
                    lookups: &mut lookups,
                    answers: Vec::new(),
                    account: usage.accounts.first().cloned(),
                    is_moved: false,
                };
                let effect = match replay.effect(&self.draft, person, client, usage) {
                    Ok(effect) => effect,
                    Err(Interruption::Unknown(cause)) => Some(Effect::Unknown(cause)),
                    Err(Interruption::Stop(stop)) => return Err(stop),
                };
                moves_logins |= replay.is_moved;
                accounts.extend(replay.account.map(|account| (person.clone(), account)));
                if !matches!(effect, Some(Effect::Unknown(_))) {
                    evaluated.insert(person.clone());
                }
                if let Some(effect) = effect {
                    let group = (effect, service(&self.draft.before, client));
                    impact.affected.entry(group).or_default().insert(person.clone());
                }
            }
            lookups.ask_open(cx)?;
        }
        // An account that is in several realms is one person.
        for people in impact.affected.values_mut().chain([&mut evaluated]) {
            let mut seen = BTreeSet::new();
            people.retain(|person| accounts.get(person).is_none_or(|account| seen.insert(account.clone())));
        }
        impact.evaluated = evaluated.len();
        if !cases.is_empty() {
            impact.omissions.extend(unevaluated_changes(&self.draft, moves_logins));
            impact.omissions.extend(other_times(&self.draft).into_iter().chain(lost_aliases(&self.draft)));
        }
        Ok(impact)
    }
}

impl EvaluateImpact {
    fn cases(
        &self,
        realms: &BTreeSet<&RealmName>,
        renamed: &BTreeMap<&str, String>,
        omissions: &mut BTreeSet<Omission>,
    ) -> Cases {
        let (mut cases, mut callers) = (Cases::new(), Callers::new(&self.draft));
        omissions.extend(self.logins.is_truncated.then_some(Omission::TooManyLogins));
        for login in &self.logins.logins {
            let realm = RealmName::from(login.realm.as_str());
            // A login by serial lists all of the token's realms.
            if login.user.is_empty() || login.realm.contains(' ') {
                omissions.insert(Omission::WithoutUser);
            } else if cases.len() >= CASES_MAX {
                omissions.insert(Omission::TooManyLogins);
            } else if realms.contains(&realm) {
                let name = renamed.get(login.account.as_str()).map_or(login.user.as_str(), String::as_str);
                let person = Person { login: name.to_owned(), realm };
                let usage = cases.entry((person, callers.client_of(login))).or_default();
                usage.methods.extend(login.method);
                usage.accounts.extend((!login.account.is_empty()).then(|| login.account.clone()));
            }
        }
        cases
    }
}

enum Interruption {
    Unknown(Uncertainty),
    Stop(Stop),
}

/// The dry runs for one person at one client.
struct Replay<'a, 'c, 'd> {
    cx: &'a Context<'c>,
    lookups: &'a mut Lookups<'d>,
    answers: Vec<(Question, Answer)>,
    account: Option<SmolStr>,
    /// True if the login would be accepted in another realm or application.
    is_moved: bool,
}

impl Replay<'_, '_, '_> {
    fn effect(
        &mut self,
        draft: &Draft,
        person: &Person,
        client: &Client,
        usage: &Usage,
    ) -> Result<Option<Effect>, Interruption> {
        // The audit log does not say whether the request named the realm. Assume that it did only where it had to.
        let mut login =
            DryRun { user: UserParams::login(&person.login), client: client.clone(), method: None };
        let mut before = self.run(&login, &draft.before)?;
        let is_in_realm = matches!(&before.user, UserResolution::Known(user) if user.realm == person.realm);
        let application = before.application.as_ref().and_then(|name| draft.before.applications.get(name));
        if !is_in_realm && application.is_none_or(|application| application.record.is_linotp()) {
            login.user.realm = Some(person.realm.to_string());
            before = self.run(&login, &draft.before)?;
        }
        if let UserResolution::Known(user) = &before.user {
            self.account = Some(account_of(&user.owner));
        }
        if !matches!(before.outcome, Outcome::Rejected(_))
            && let Some(effect) = lost_connection(draft, client)
        {
            return Ok(Some(effect));
        }
        let after = self.run(&login, &draft.after)?;
        let realm = |report: &Report| report.user.login_and_realm()?.1.cloned();
        self.is_moved = !matches!(after.outcome, Outcome::Rejected(_))
            && (realm(&before) != realm(&after) || before.application != after.application);
        let missing = usage.is_missing_from(&before).then_some(Effect::Unknown(Uncertainty::UserNotFound));
        Ok(compare(&before.outcome, &after.outcome, &usage.methods).or(missing))
    }

    fn run(&mut self, login: &DryRun, configuration: &Arc<Configuration>) -> Result<Report, Interruption> {
        while self.answers.len() < LOOKUPS_MAX {
            match login.run_with(self.cx, configuration, &self.answers) {
                Err(Stop::Ask(question)) => {
                    let answer = self.lookups.answer(self.cx, &question).map_err(Interruption::Unknown)?;
                    self.answers.push((question, answer));
                }
                result => return result.map_err(Interruption::Stop),
            }
        }
        Err(Interruption::Unknown(Uncertainty::TooManyLookups))
    }
}

/// Returns the most serious difference for someone who used these methods.
fn compare(before: &Outcome, after: &Outcome, used: &[TokenType]) -> Option<Effect> {
    use Outcome::{Accepted, Forwarded, Rejected, Unknown};
    match (before, after) {
        (Unknown(reason), _) | (_, Unknown(reason)) => Some(Effect::Unknown(Uncertainty::Outage(*reason))),
        (Rejected(_), Rejected(_)) | (Forwarded, Forwarded) => None,
        (_, Rejected(Rejection::Reason(reason))) => Some(Effect::Rejected(Some(*reason))),
        (_, Rejected(Rejection::Error(_))) => Some(Effect::Rejected(None)),
        (_, Forwarded) => Some(Effect::Forwarded),
        (Rejected(_), Accepted(new)) => Some(Effect::Admitted(new.factors)),
        (Forwarded, Accepted(new)) if new.factors < 2 => Some(Effect::FewerFactors(new.factors)),
        (Forwarded, Accepted(_)) => Some(Effect::OtherInput),
        (Accepted(old), Accepted(new)) if is_unchecked(new) && !is_unchecked(old) => Some(Effect::Unchecked),
        (Accepted(old), Accepted(new)) => {
            let mut lost = old.methods.iter().filter(|method| !new.methods.contains(method));
            if new.factors < old.factors {
                Some(Effect::FewerFactors(new.factors))
            } else if new.first_factor == Some(FirstFactor::Application)
                && matches!(old.first_factor, Some(FirstFactor::Password | FirstFactor::Pin))
            {
                Some(Effect::FirstFactorDelegated)
            } else if lost.any(|method| used.is_empty() || used.contains(method)) {
                Some(Effect::OtherMethod)
            } else {
                (old.first_factor != new.first_factor || old.factors != new.factors)
                    .then_some(Effect::OtherInput)
            }
        }
    }
}

fn is_unchecked(acceptance: &Acceptance) -> bool {
    acceptance.first_factor == Some(FirstFactor::Application) && acceptance.factors < 2
}

fn service(configuration: &Configuration, client: &Client) -> Service {
    let application = match (&client.radius_client, &client.application) {
        (Some(name), _) => configuration.application_of_radius_client(name.as_str()),
        (None, Some(name)) => configuration.applications.get(name),
        (None, None) => client.address.and_then(|address| configuration.application_at(address)),
    };
    match application {
        Some(application) => Service::Application(application.name.clone()),
        None => client.radius_client.clone().map_or(Service::Http, Service::RadiusClient),
    }
}

fn other_times(draft: &Draft) -> Option<Omission> {
    let [before, after] = [&draft.before, &draft.after].map(|configuration| {
        let timed = configuration.policies.active().filter(|policy| {
            matches!(policy.scope, Some(Scope::Authentication | Scope::Authorization | Scope::Enrollment))
                && policy.fields.has_time_window()
        });
        timed.map(|policy| policy.record.clone()).collect::<Vec<_>>()
    });
    (!before.is_empty() || !after.is_empty())
        .then_some(Omission::OtherTimes { is_window_changed: before != after })
}

fn lost_aliases(draft: &Draft) -> Option<Omission> {
    let mut aliases = draft.before.realm_aliases.iter();
    aliases
        .any(|(alias, realm)| draft.after.realm_aliases.get(alias) != Some(realm))
        .then_some(Omission::Aliases)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::context::assumption::TokenlessRule;

    #[test]
    fn delegating_the_only_factor_leaves_a_login_unchecked() {
        let [password, delegated] = [FirstFactor::Password, FirstFactor::Application].map(|factor| {
            let rule = Some(TokenlessRule::GracePeriod);
            Outcome::Accepted(Acceptance {
                first_factor: Some(factor),
                methods: Vec::new(),
                factors: 1,
                rule,
            })
        });
        assert_eq!(compare(&password, &delegated, &[]), Some(Effect::Unchecked));
        assert_eq!(compare(&delegated, &delegated, &[]), None);
    }
}
