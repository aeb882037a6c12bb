//! Ends challenges when the first factor that opened them changes, because their answers come without one.
//!
//! Challenges have no index by application. So a change of rule leaves a marker, which ends all that were opened before it.

use crate::decide::prelude::*;
use crate::policy::catalogue::authentication::OTPPIN;
use crate::record::SignedOutV1;
use crate::state::txn::Revision;
use crate::user::{ApplicationName, PolicyName};

/// Longer than any challenge can be set to last in practice.
const MARKER_SECONDS: u64 = 365 * 86_400;

/// `None` stands for LinOTP's rules. No resolver has this name, so no administrator's sign-out has the same key.
fn marker_key(application: Option<&ApplicationName>) -> key::SignedOut {
    key::SignedOut(format!("challenges {}", application.map_or("", ApplicationName::as_str)).into())
}

/// Returns true if the first factor has changed since a challenge was opened at this revision.
pub(super) fn has_changed(
    cx: &mut Context<'_>,
    application: Option<&ApplicationName>,
    opened: Revision,
) -> bool {
    cx.view.read(&marker_key(application)).is_some_and(|marker| marker.revision > opened)
}

/// Marks the applications whose first factor this request changes. A deleted one counts, because its name can be reused.
pub(crate) fn follow_writes(cx: &mut Context<'_>) {
    if !cx.view.written_keys().any(|key| matches!(key, Key::Application(_) | Key::Policy(_))) {
        return;
    }
    let before = cx.view.configuration();
    let sets_pin = |policy: &Policy| policy.explicit_value(&OTPPIN).is_some();
    let changes_pin = |name: &PolicyName| {
        let new = cx.view.peek(&key::Policy(name.clone())).map(|new| Policy::compile(name.clone(), new));
        let old = before.policies.get(name).map(AsRef::as_ref);
        old.map(|old| &old.fields) != new.as_ref().map(|new| &new.fields)
            && old.into_iter().chain(&new).any(sets_pin)
    };
    let mut markers = BTreeSet::new();
    for key in cx.view.written_keys() {
        if let Key::Policy(name) = key
            && changes_pin(name)
        {
            markers.insert(marker_key(None));
        } else if let Key::Application(name) = key
            && let Some(old) = before.applications.get(name)
            && cx
                .view
                .peek(key)
                .and_then(|new| new.to_application())
                .is_none_or(|new| new.first_factor != old.record.first_factor)
        {
            markers.insert(marker_key(Some(name)));
        }
    }
    let marker = SignedOutV1 { at: cx.facts.now, expires_at: cx.facts.now.plus_seconds(MARKER_SECONDS) };
    markers.into_iter().for_each(|key| cx.view.put(key, marker));
}
