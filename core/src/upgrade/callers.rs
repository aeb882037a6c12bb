//! Gives the callers without an application one with LinOTP's rules.
//!
//! Up to 0.4.0, such callers were admitted unless a setting rejected them. That rule lasts until this conversion has
//! committed, so no login fails in between.

use std::collections::BTreeSet;
use std::net::IpAddr;
use std::sync::Arc;

use ipnet::IpNet;

use super::progress;
use crate::audit::AuditRowV1;
use crate::audit::detail::Detail;
use crate::audit::login_outcome::{LoginResult, with_detail};
use crate::audit::search::{Column, Filter, Pattern};
use crate::audit::source::SourceNote;
use crate::configuration::earlier_callers::{CONVERSION, earlier_rule};
use crate::context::{Context, Request};
use crate::decide::login::radius;
use crate::decide::stored::settings::mark_modified;
use crate::decide::system::applications::LINOTP_NETWORKS_MAX;
use crate::decision::Stop;
use crate::record::{ApplicationV1, ConnectionV1, Key, Record};
use crate::settings::{Settings, parse_address};

const DAY_MS: u64 = 86_400_000;
/// Logins count for this long before the newest one.
pub const PERIOD_MS: u64 = 90 * DAY_MS;
/// A log that was cut shorter than this says too little about the callers.
pub const SHORTEST_LOG_MS: u64 = 30 * DAY_MS;

/// Selects the rows in which an HTTP caller without an application has let a user in, or has had a challenge created.
#[must_use]
pub fn logins_without_application() -> Filter {
    let is = |column, text| Filter::matching(column, vec![Pattern::glob(text)]);
    // The phone answers a QR challenge itself, and the caller asks for the result.
    let by_phone = Filter::All(vec![is(Column::Action, "validate/check_t"), is(Column::TokenType, "qr")]);
    let by_poll = Filter::All(vec![is(Column::Action, "validate/check_status"), Filter::success(true)]);
    let others = vec![SourceNote::application_filter("*"), is(Column::Action, radius::ACTION), by_phone];
    let accepted = LoginResult::filter(|result| result == LoginResult::Accepted);
    // One client may request the code that is typed at another.
    let challenged = Filter::All(vec![is(Column::Action, "*validate/*"), with_detail(Detail::Challenge)]);
    Filter::All(vec![Filter::Any(vec![accepted, by_poll, challenged]), Filter::negate(Filter::Any(others))])
}

/// Holds the addresses in the rows of [`logins_without_application`], or `None` if the log cannot tell them all.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ConvertCallers(pub Option<BTreeSet<IpAddr>>);

impl Request for ConvertCallers {
    /// The number of applications written.
    type Reply = usize;
    const AUDITED: bool = false;
    const IS_CONVERSION: bool = true;
    const NEEDS_READ_BARRIER: bool = true;

    fn decide(&self, cx: &mut Context<'_>) -> Result<usize, Stop> {
        let configuration = cx.view.configuration();
        let Some(admits) = earlier_rule(cx.view.untracked_state(), &configuration.settings) else {
            return Ok(0);
        };
        let mut applications = Vec::new();
        if admits {
            let known = self.0.as_ref().filter(|_| !configuration.applications.is_empty());
            let networks = networks(known, &configuration.settings);
            if !networks.is_empty() {
                let record = ApplicationV1::linotp(ConnectionV1 { networks, ..ConnectionV1::default() });
                applications.push((configuration.unused_application_name("linotp"), Arc::new(record)));
            }
        } else {
            // These are disabled, and would no longer be once the setting is gone.
            let implied = configuration.implied_applications.values();
            applications.extend(implied.map(|one| (one.name.clone(), one.record.clone())));
        }
        for (name, record) in &applications {
            let state = if admits {
                "for the callers that had none"
            } else {
                "disabled, for a rejected RADIUS client"
            };
            let action_detail = format!("added application {name} with LinOTP's rules, {state}").into();
            let is_open = record.connection.networks.iter().any(|network| network.ends_with("/0"));
            let info = if is_open { "it admits all addresses, so narrow it" } else { "" }.into();
            cx.rows.push(AuditRowV1 { success: true, action_detail, info, ..AuditRowV1::default() });
            cx.view.put(Key::Application(name.clone()), Record::Application(record.clone()));
        }
        // The earlier rule ends in this transaction. Nodes notice that only if the configuration changes with it.
        progress::complete(cx, [CONVERSION]);
        mark_modified(cx);
        Ok(applications.len())
    }
}

/// Returns all networks unless the callers are known, and few enough to list.
fn networks(known: Option<&BTreeSet<IpAddr>>, settings: &Settings) -> Vec<Box<str>> {
    let listed = known.map(|addresses| {
        // A row has the address that such a host has reported with `client=`, and not the host's own.
        let hosts = settings.client_overriding_hosts().filter(|_| !addresses.is_empty()).unwrap_or_default();
        let parse = |text: &str| parse_address(text).map(IpNet::from).or_else(|| text.trim().parse().ok());
        let own = addresses.iter().map(|address| IpNet::from(address.to_canonical()));
        own.chain(hosts.split(',').filter_map(parse)).map(|network| network.trunc()).collect::<BTreeSet<_>>()
    });
    match listed.filter(|all| all.len() <= LINOTP_NETWORKS_MAX) {
        Some(all) => all.iter().map(|network| network.to_string().into()).collect(),
        None => vec!["0.0.0.0/0".into(), "::/0".into()],
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::audit::reason::FailureReason;
    use crate::configuration::Configuration;
    use crate::configuration::earlier_callers::SETTING;
    use crate::decide::cluster::bootstrap::Bootstrap;
    use crate::decide::directory::user::UserParams;
    use crate::decide::login::validate::Check;
    use crate::decide::test_state::TestState;
    use crate::record::{ApplicationKind, FORMAT_LEVEL, PREVIOUS_LEVEL, RadiusClientV1, RadiusCredential};

    /// Returns a cluster of 0.4.0 with the RADIUS client `wifi`, just after the level has risen.
    fn risen(setting: Option<&str>, has_application: bool) -> TestState {
        let mut state = TestState::with_users().without_callers();
        state.run(&Bootstrap { level: Some(PREVIOUS_LEVEL), ..Bootstrap::default() }).unwrap();
        state.set_format_level(FORMAT_LEVEL);
        if let Some(value) = setting {
            state.set(SETTING, value);
        }
        let (networks, credential) = (vec!["10.0.0.1/32".into()], RadiusCredential::Certificate("a".into()));
        let client = RadiusClientV1 { networks, credential, realm: None, allows_unsigned: false };
        state.put(Key::RadiusClient("wifi".into()), Record::RadiusClient(Arc::new(client)));
        if has_application {
            let base = ApplicationV1::linotp(ConnectionV1::default());
            let record = ApplicationV1 { kind: ApplicationKind::Api, realm: "corp".into(), ..base };
            state.put(Key::Application("linotp".into()), Record::application(record));
        }
        state
    }

    /// Returns whether an HTTP caller at 192.0.2.7, and the RADIUS client, may log users in.
    fn admitted(state: &mut TestState) -> (bool, bool) {
        let check = Check { user: UserParams::login("alice"), pass: Some("1".into()), ..Check::default() };
        state.run(&check).unwrap();
        let configuration = Configuration::load(state);
        (
            state.last_audit().failure_reason() != Some(FailureReason::NoApplication),
            configuration.any_application_of_radius_client("wifi").unwrap().record.enabled,
        )
    }

    fn convert(state: &mut TestState, addresses: Option<&[&str]>) {
        let request =
            ConvertCallers(addresses.map(|all| all.iter().map(|text| text.parse().unwrap()).collect()));
        state.run(&request).unwrap();
        assert_eq!(state.decide(&ConvertCallers(None)).txn.writes, []);
    }

    #[test]
    fn callers_keep_their_verdict_and_strangers_lose_theirs() {
        let (ours, other): (&[&str], &[&str]) = (&["192.0.2.7"], &["192.0.2.8"]);
        for (setting, has_application, logged, before, after) in [
            (None, false, Some(other), true, true),
            (Some("False"), true, Some(ours), true, true),
            (None, true, Some(other), true, false),
            (None, true, Some(&[]), true, false),
            (None, true, None, true, true),
            (Some("True"), false, Some(ours), false, false),
            (Some("banana"), true, None, false, false),
        ] {
            let mut state = risen(setting, has_application);
            assert_eq!(admitted(&mut state), (before, before), "{setting:?} {logged:?}");
            convert(&mut state, logged);
            state.set(SETTING, "False");
            assert_eq!(admitted(&mut state), (after, before), "{setting:?} {logged:?}");
        }
    }

    #[test]
    fn a_host_that_reports_its_users_addresses_is_admitted_under_a_free_name() {
        let mut state = risen(None, true);
        state.set("mayOverwriteClient", "192.0.2.7, 10.1.0.0/16");
        convert(&mut state, Some(&["198.51.100.1"]));
        let record = &Configuration::load(&state).applications[&"linotp-2".into()].record;
        assert_eq!(record.connection.networks.join(" "), "10.1.0.0/16 192.0.2.7/32 198.51.100.1/32");
    }
}
