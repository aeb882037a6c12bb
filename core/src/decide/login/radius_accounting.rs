//! Writes RADIUS accounting events to the audit log.

use super::radius::find_radius_client;
use crate::algo::radius::accounting::{AccountingEvent, AccountingStatus};
use crate::audit::source::SourceNote;
use crate::decide::prelude::*;
use crate::user::RadiusClientName;

pub const ACTION: &str = "radius/accounting";

/// Records an event. The user is not looked up, so that accounting never depends on a resolver.
#[derive(Clone, Debug)]
pub struct RecordAccounting {
    pub radius_client: RadiusClientName,
    pub event: AccountingEvent,
}

impl Request for RecordAccounting {
    type Reply = ();

    fn decide(&self, cx: &mut Context<'_>) -> Result<(), Stop> {
        let (configuration, event) = (cx.view.configuration(), &self.event);
        let client = find_radius_client(&configuration, self.radius_client.as_str())?;
        if let Some(realm) = &client.record.realm {
            cx.audit.realm = realm.as_str().into();
        }
        let status = match event.status {
            AccountingStatus::Start => "session started",
            AccountingStatus::Stop => "session ended",
            AccountingStatus::On => "gateway started",
            AccountingStatus::Off => "gateway stopped",
        };
        cx.audit.success = true;
        cx.audit.action_detail = status.into();
        cx.audit.user = event.user.as_deref().unwrap_or_default().into();
        let application = configuration.any_application_of_radius_client(client.name.as_str());
        let source = SourceNote {
            application: application.map(|application| application.name.as_str()),
            radius_client: Some(client.name.as_str()),
            station: event.station.as_deref(),
        };
        let mut details = Vec::from_iter(source.text());
        details.extend(event.session.as_ref().map(|session| format!("session {session}")));
        details.extend(event.addresses.iter().map(|address| format!("address {address}")));
        details.extend(event.seconds.map(|seconds| format!("{seconds} s")));
        details.extend(event.bytes_from_user.map(|bytes| format!("{bytes} bytes in")));
        details.extend(event.bytes_to_user.map(|bytes| format!("{bytes} bytes out")));
        details.extend(event.terminate_cause.map(|cause| format!("cause {cause}")));
        cx.note(&details.join(", "));
        Ok(())
    }
}
