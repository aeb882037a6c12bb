//! Historical token counts.
//!
//! Changes are detected by inspecting each decision's writes, so individual requests do not have to report them.

use super::token_counts::{Counts, TokenCounter, TokenStatus, for_each_token_in_realm, is_in_realm};
use crate::audit::detail::format_token_count;
use crate::audit::{AuditLogRow, ReportRowV1};
use crate::context::view::TokenChange;
use crate::decide::person::factor::{awaits_setup, stored_awaits_setup};
use crate::decide::policy_lookup::local_time;
use crate::decide::prelude::*;
use crate::decide::rights::visible_realms;
use crate::policy::action_syntax::{RawValue, parse_items};
use crate::policy::catalogue::Action;
use crate::policy::catalogue::access::{READ, TOKEN_STATUS, TOKEN_TOTAL, TOKEN_USER_TOTAL};
use crate::policy::query::Lookup;
use crate::policy::{NO_REALM, Subject};
use crate::record::{ReportFloorsV1, TokenHead};

/// Records the token counts if a request changed them. Sets `tokennum` in the audit row of an administrative call, and
/// writes the report rows that policies require.
pub(crate) fn record_count_changes(cx: &mut Context<'_>) -> Result<(), Stop> {
    let changes: Vec<TokenChange> = cx.view.token_changes().into_iter().filter(affects_counts).collect();
    if changes.is_empty() {
        return Ok(());
    }
    if cx.facts.caller.administrator.is_some() || cx.session.is_some() {
        audit_token_count(cx, &changes);
    }
    let configuration = cx.view.configuration();
    if !configuration.policies.has_active_policy(Scope::Reporting) {
        return Ok(());
    }
    // The method name is used only to label the report rows.
    let (_, method) = cx.facts.caller.action.split_once('/').unwrap_or_default();
    let affected_realms: BTreeSet<RealmName> = changes
        .iter()
        .flat_map(|change| [&change.before, &change.after])
        .flatten()
        .flat_map(|token| counted_realms(token))
        .collect();
    for realm in affected_realms {
        let statuses = reported_statuses(cx, &realm)?;
        if statuses.is_empty() {
            continue;
        }
        for (status, count) in count(cx, &realm, &statuses, &changes) {
            cx.extra_rows.push(AuditLogRow::Report(ReportRowV1 {
                at: cx.facts.now,
                event: format!("token_{method}").into(),
                realm: realm.as_str().into(),
                status: status.name().into(),
                count,
            }));
        }
    }
    Ok(())
}

/// Returns true if a change can affect any count.
fn affects_counts(change: &TokenChange) -> bool {
    match (&change.before, &change.after) {
        (Some(before), Some(after)) => {
            before.active != after.active
                || before.owner != after.owner
                || before.realms != after.realms
                || awaits_setup(before) != awaits_setup(after)
        }
        (None, None) => false,
        (Some(_), None) | (None, Some(_)) => true,
    }
}

fn counted_realms(token: &TokenV1) -> Vec<RealmName> {
    if token.realms.is_empty() { vec![RealmName::from(NO_REALM)] } else { token.realms.clone() }
}

/// Returns the total number of tokens in this node's state.
pub(crate) fn token_count(cx: &Context<'_>) -> usize {
    let state = cx.view.untracked_state();
    TokenType::ALL.iter().map(|known| state.index_len(&IndexKey::TokensOfType(*known))).sum()
}

/// Adds the total token count to the audit row.
fn audit_token_count(cx: &mut Context<'_>, changes: &[TokenChange]) {
    let stored = token_count(cx);
    let removed = changes.iter().filter(|change| change.after.is_none()).count();
    let new = changes.iter().filter(|change| change.before.is_none()).count();
    let number = format_token_count((stored + new).saturating_sub(removed));
    let detail = &cx.audit.action_detail;
    cx.audit.action_detail =
        if detail.is_empty() { number.into() } else { format!("{detail}, {number}").into() };
}

/// Returns a realm's counts after the request. The reads are not recorded as transaction preconditions, so a concurrent
/// change may be missed.
fn count(
    cx: &Context<'_>,
    realm: &RealmName,
    statuses: &BTreeSet<TokenStatus>,
    changes: &[TokenChange],
) -> Counts {
    let state = cx.view.untracked_state();
    let in_realm = |token: &Option<Arc<TokenV1>>| {
        token.as_deref().is_some_and(|token| is_in_realm(&TokenHead::from(token), realm))
    };
    if statuses.iter().eq([&TokenStatus::TOTAL]) && realm.as_str() != NO_REALM {
        let stored = state.index_len(&IndexKey::TokensInRealm(realm.clone()));
        let removed = changes.iter().filter(|change| in_realm(&change.before)).count();
        let new = changes.iter().filter(|change| in_realm(&change.after)).count();
        let total = u64::try_from((stored + new).saturating_sub(removed)).unwrap_or(u64::MAX);
        return Counts::from([(TokenStatus::TOTAL, total)]);
    }
    let changed: BTreeSet<&str> = changes.iter().map(|change| change.serial.as_str()).collect();
    let mut tally = TokenCounter::default();
    for_each_token_in_realm(state, realm, &mut |serial, token| {
        if !changed.contains(serial) {
            tally.add(statuses, token, stored_awaits_setup(state, serial, token));
        }
    });
    for token in changes.iter().filter_map(|change| change.after.as_deref()) {
        let head = TokenHead::from(token);
        if is_in_realm(&head, realm) {
            tally.add(statuses, &head, awaits_setup(token));
        }
    }
    tally.counts(statuses)
}

/// Returns the token statuses that policies select for reporting, for a realm or [`NO_REALM`].
///
/// Policies for the realm take precedence over wildcard policies. Policies with equal precedence are combined.
pub(crate) fn reported_statuses(
    cx: &mut Context<'_>,
    realm: &RealmName,
) -> Result<BTreeSet<TokenStatus>, Stop> {
    let configuration = cx.view.configuration();
    let lookup = Lookup::whole_scope(Scope::Reporting);
    // Omit user and client, because the report does not depend on who changed the token.
    let subject = Subject { realm: Some(realm.as_str()), time: Some(local_time(cx)), ..Subject::default() };
    let mut statuses = BTreeSet::new();
    for found in configuration.policies.select(&lookup, &subject, cx)? {
        let items = parse_items(&found.policy.fields.action).unwrap_or_default();
        for (key, value) in items {
            match (&*key, value) {
                ("*", RawValue::On) => statuses.extend(TokenStatus::ALL),
                (name, RawValue::On | RawValue::Text(_)) if name == TOKEN_TOTAL.name => {
                    statuses.insert(TokenStatus::TOTAL);
                }
                (name, RawValue::On | RawValue::Text(_)) if name == TOKEN_USER_TOTAL.name => {
                    statuses.insert(TokenStatus::USERS);
                }
                (name, RawValue::Text(status)) if name == TOKEN_STATUS.name => match &*status {
                    "*" => statuses.extend(TokenStatus::ALL),
                    status => statuses.extend(TokenStatus::parse(status)),
                },
                _ => {}
            }
        }
    }
    Ok(statuses)
}

/// `system/getReportedStatuses`: lists the reported statuses by realm.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ReportedStatuses {
    /// The raw `realms` parameter.
    pub realms: String,
}

impl Request for ReportedStatuses {
    type Reply = Vec<(RealmName, BTreeSet<TokenStatus>)>;
    const NEEDS_READ_BARRIER: bool = true;

    fn decide(&self, cx: &mut Context<'_>) -> Result<Self::Reply, Stop> {
        let realms = visible_realms(cx, &READ, &self.realms)?;
        cx.audit.success = true;
        realms.into_iter().map(|realm| Ok((realm.clone(), reported_statuses(cx, &realm)?))).collect()
    }
}

/// The numbers of the last deleted report rows. Rows up to and including these are hidden.
pub type DeletionWatermarks = Arc<ReportFloorsV1>;

/// Authorizes a read of the reports and returns the visible realms. The node reads the rows itself.
#[derive(Clone, Debug)]
pub struct ViewReports {
    /// The required permission, in scope `reporting.access`.
    pub action: &'static Action<bool>,
    /// The raw `realms` parameter.
    pub realms: String,
}

impl Request for ViewReports {
    type Reply = (Vec<RealmName>, DeletionWatermarks);
    const NEEDS_READ_BARRIER: bool = true;

    fn decide(&self, cx: &mut Context<'_>) -> Result<Self::Reply, Stop> {
        let realms = visible_realms(cx, self.action, &self.realms)?;
        cx.audit.success = true;
        Ok((realms, cx.view.get(&key::ReportFloors).unwrap_or_default()))
    }
}

/// `reporting/delete_all`, `reporting/delete_before`.
///
/// The audit log is append-only, so deleted rows are only hidden. Audit log retention removes them eventually.
#[derive(Clone, Debug)]
pub struct DeleteReports {
    /// The required permission, in scope `reporting.access`.
    pub action: &'static Action<bool>,
    /// The raw `realms` parameter.
    pub realms: String,
    /// Consecutive report rows to delete, by realm and status. Realms that the caller cannot access are skipped.
    pub rows: BTreeMap<(RealmName, Box<str>), Vec<u64>>,
}

impl Request for DeleteReports {
    /// Number of rows deleted.
    type Reply = u64;

    fn decide(&self, cx: &mut Context<'_>) -> Result<u64, Stop> {
        let realms = visible_realms(cx, self.action, &self.realms)?;
        let mut floors = ReportFloorsV1::clone(&cx.view.get(&key::ReportFloors).unwrap_or_default());
        let mut count = 0;
        for (series, numbers) in self.rows.iter().filter(|((realm, _), _)| realms.contains(realm)) {
            let watermark = floors.deleted.get(series).copied().unwrap_or_default();
            let new = numbers.iter().filter(|number| **number > watermark);
            count += u64::try_from(new.clone().count()).unwrap_or(u64::MAX);
            if let Some(last) = new.max() {
                floors.deleted.insert(series.clone(), *last);
            }
        }
        if count > 0 {
            cx.view.put(key::ReportFloors, floors);
        }
        cx.audit.success = true;
        cx.note(&format!("{count} reports"));
        Ok(count)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::decide::directory::user::UserParams;
    use crate::decide::fixtures::add_policy;
    use crate::decide::test_state::TestState;
    use crate::policy::catalogue::access::{DELETE_ALL, SHOW};
    use crate::token::init::{Init, SeedSource};

    fn reports(state: &TestState) -> Vec<(String, String, u64)> {
        let row = |row: &ReportRowV1| (row.realm.to_string(), row.status.to_string(), row.count);
        state.reports.iter().map(row).collect()
    }

    fn report_row(realm: &str, status: &str, count: u64) -> (String, String, u64) {
        (realm.to_owned(), status.to_owned(), count)
    }

    fn enroll(state: &mut TestState, serial: &str, login: &str) {
        state.caller.action = "admin/init".to_owned();
        state.caller.administrator = Some(crate::decide::fixtures::root_admin());
        let (user, seed) = (UserParams::login(login), SeedSource { provided: None, generate: true });
        let init = Init { serial: Some(serial.to_owned()), seed, user, ..Init::default() };
        state.run(&init).unwrap();
    }

    #[test]
    fn counts_are_reported_when_a_policy_requires_it() {
        let mut state = TestState::with_users();
        enroll(&mut state, "H1", "alice");
        assert_eq!(&*state.last_audit().action_detail, "tokennum = 1");
        assert_eq!(reports(&state), []);
        add_policy(&mut state, "all", "reporting", "token_total", "*");
        let action = "token_status=active&assigned, token_status=inactive, token_total";
        add_policy(&mut state, "corp", "reporting", action, "corp");
        enroll(&mut state, "H2", "bob");
        assert_eq!(
            reports(&state),
            [
                report_row("corp", "total", 2),
                report_row("corp", "inactive", 0),
                report_row("corp", "active&assigned", 2)
            ]
        );
        assert_eq!(&*state.reports[0].event, "token_init");
        state.reports.clear();
        enroll(&mut state, "H3", "carol@lab");
        enroll(&mut state, "H4", "");
        assert_eq!(reports(&state), [report_row("lab", "total", 1), report_row(NO_REALM, "total", 1)]);
        state.reports.clear();
        // Re-enrolling the same token does not change any count.
        enroll(&mut state, "H4", "");
        assert_eq!(reports(&state), []);
    }

    #[test]
    fn deleting_reports_advances_the_watermark() {
        let mut state = TestState::with_users();
        let series = |realm: &str| (RealmName::from(realm), "total".into());
        let rows = BTreeMap::from([(series("corp"), vec![3, 5]), (series("lab"), vec![4])]);
        let delete =
            |realms: &str| DeleteReports { action: &DELETE_ALL, realms: realms.into(), rows: rows.clone() };
        assert_eq!(state.run(&delete("corp")), Ok(2));
        assert_eq!(state.run(&delete("*")), Ok(1));
        assert_eq!(state.run(&delete("*")), Ok(0));
        let view = ViewReports { action: &SHOW, realms: "*".to_owned() };
        let (realms, deleted) = state.run(&view).unwrap();
        assert_eq!(realms, ["corp", "lab", NO_REALM].map(RealmName::from));
        assert_eq!(deleted.deleted, BTreeMap::from([(series("corp"), 5), (series("lab"), 4)]));
    }
}
