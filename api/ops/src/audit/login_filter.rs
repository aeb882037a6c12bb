//! The audit log filter that lists the logins behind a number on the dashboard.

use tessera_api_http::params::{Params, invalid_param};
use tessera_core::audit::login_outcome::{LoginOutcome, LoginResult};
use tessera_core::audit::reason::FailureReason;
use tessera_core::audit::search::{Column, Filter, Pattern, Query};
use tessera_core::decision::Refusal;
use tessera_core::time::UnixMillis;

const REALMS_MAX: usize = 256;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LoginFilter {
    /// The outcome to match. A rejection with no reason given matches all rejected logins.
    pub outcome: LoginOutcome,
    /// An empty list selects all realms.
    pub realms: Vec<String>,
    pub since: Option<UnixMillis>,
    pub before: Option<UnixMillis>,
}

impl LoginFilter {
    /// Returns `None` if the request has no `logins` parameter.
    pub(super) fn read(params: &Params) -> Result<Option<Self>, Refusal> {
        let invalid = || invalid_param("logins", "expected accepted, rejected or a reason code");
        let outcome = match params.non_empty("logins") {
            None => return Ok(None),
            Some("accepted") => LoginOutcome::Accepted,
            Some("rejected") => LoginOutcome::Rejected(None),
            Some(code) => LoginOutcome::Rejected(Some(FailureReason::from_code(code).ok_or_else(invalid)?)),
        };
        let names = params.non_empty("logins_realms").into_iter().flat_map(|list| list.split(','));
        let realms: Vec<String> = names.map(str::to_owned).collect();
        if realms.len() > REALMS_MAX {
            return Err(invalid_param("logins_realms", format!("at most {REALMS_MAX} realms are allowed")));
        }
        let time = |name| {
            params.number::<u32>(name).map(|seconds| seconds.map(u64::from).map(UnixMillis::from_seconds))
        };
        Ok(Some(Self { outcome, realms, since: time("logins_since")?, before: time("logins_before")? }))
    }

    /// Returns the request parameters that select this filter.
    pub fn params(&self) -> impl Iterator<Item = (&'static str, String)> {
        let outcome = match self.outcome {
            LoginOutcome::Accepted => "accepted",
            LoginOutcome::Rejected(reason) => reason.map_or("rejected", FailureReason::code),
        };
        let seconds = |at: Option<UnixMillis>| at.map(|at| at.seconds().to_string()).unwrap_or_default();
        let params = [
            ("logins", outcome.to_owned()),
            ("logins_realms", self.realms.join(",")),
            ("logins_since", seconds(self.since)),
            ("logins_before", seconds(self.before)),
        ];
        params.into_iter().filter(|(_, value)| !value.is_empty())
    }

    pub(super) fn narrow(&self, query: Query) -> Query {
        let logins = LoginResult::filter(|result| match (self.outcome, result) {
            (LoginOutcome::Rejected(None), LoginResult::Rejected(_)) => true,
            (outcome, _) => result.outcome() == Some(outcome),
        });
        let mut all = vec![logins, query.filter];
        if !self.realms.is_empty() {
            // A login by serial lists all of the token's realms, separated by spaces.
            let as_word = |realm: &String| {
                [realm.clone(), format!("{realm} *"), format!("* {realm}"), format!("* {realm} *")]
            };
            let patterns = self.realms.iter().flat_map(as_word).map(|text| Pattern::glob(&text));
            all.push(Filter::matching(Column::Realm, patterns.collect()));
        }
        let start = query.time_range.start.max(self.since.unwrap_or_default());
        let end = query.time_range.end.min(self.before.unwrap_or(UnixMillis(u64::MAX)));
        Query { filter: Filter::All(all), time_range: start..end, ..query }
    }
}
