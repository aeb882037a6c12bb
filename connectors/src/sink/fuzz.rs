//! Fuzz targets for the replies of audit sinks.

use super::webhook::splunk_code;
use crate::fuzz::{Target, json};

pub(crate) const TARGETS: &[Target] =
    &[Target { name: "splunk_reply", seeds: &[br#"{"text":"Success","code":0}"#], check: splunk_reply }];

fn splunk_reply(input: &[u8]) -> Option<()> {
    let code = splunk_code(input)?;
    assert!(json(input).is_some_and(|reply| reply.get("code") == Some(&code.into())));
    Some(())
}
