//! Summarizes the audit rows that a rate limit has dropped.

use std::net::IpAddr;

use crate::audit::{AuditLogRow, AuditRowV1};
use crate::configuration::application::LoginClient;
use crate::context::login_origin::identifies;
use crate::decide::prelude::*;

pub const ACTION: &str = "protection/dropped";
/// The senders with the most dropped rows get a summary row each. The others share one.
const NAMED_SENDERS_MAX: usize = 20;

/// The default value represents all senders that are not counted separately.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Sender {
    pub client: Option<IpAddr>,
    /// The end user's address, if the client is a gateway that reported it.
    pub source: Option<IpAddr>,
}

/// Returns true if a gateway or an application relays this login. An application that admits a wide range of addresses
/// without a key does not count, because any stranger there belongs to it.
#[must_use]
pub fn is_from_known_relay(cx: &mut Context<'_>) -> bool {
    let caller = cx.facts.caller;
    // A RADIUS client has no connection, and has proved its secret.
    let Some(address) = caller.connection else { return true };
    let is_application = matches!(cx.login.client(), Some(LoginClient::Application(application))
        if caller.application_key.is_some() || application.networks.iter().any(|range| identifies(range, address)));
    is_application || cx.view.configuration().protection.is_gateway(address)
}

/// The number of dropped rows per sender.
#[derive(Clone, Debug)]
pub struct SummarizeDroppedRows(pub Vec<(Sender, u64)>);

impl Request for SummarizeDroppedRows {
    type Reply = ();
    const AUDITED: bool = false;

    fn decide(&self, cx: &mut Context<'_>) -> Result<(), Stop> {
        let (mut counts, unnamed): (Vec<_>, Vec<_>) =
            self.0.iter().copied().partition(|(sender, _)| sender.client.is_some());
        counts.sort_by_key(|(_, count)| std::cmp::Reverse(*count));
        let smallest = counts.split_off(counts.len().min(NAMED_SENDERS_MAX));
        let others: u64 = smallest.iter().chain(&unnamed).map(|(_, count)| count).sum();
        counts.extend((others > 0).then_some((Sender::default(), others)));
        for (Sender { client, source }, count) in counts {
            let from =
                source.or(client).map_or_else(|| "other addresses".to_owned(), |from| from.to_string());
            cx.extra_rows.push(AuditLogRow::Audit(AuditRowV1 {
                at: cx.facts.now,
                action: ACTION.into(),
                success: true,
                info: format!("requests from {from} that were too frequent to audit: {count}").into(),
                action_detail: from.into(),
                server: cx.facts.caller.server.as_str().into(),
                client: client.map(|client| client.to_string()).unwrap_or_default().into(),
                ..AuditRowV1::default()
            }));
        }
        Ok(())
    }
}
