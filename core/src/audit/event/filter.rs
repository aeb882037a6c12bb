//! Decides which events a sink receives.

use super::Event;
use crate::audit::action::matches_pattern;
use crate::audit::event_type;
use crate::record::SinkFilterV1;

impl SinkFilterV1 {
    #[must_use]
    pub fn matches(&self, event: &Event<'_>) -> bool {
        // A row about a token lists all of the token's realms.
        let is_selected =
            |name: &str| self.realms.iter().any(|realm| realm.as_str().eq_ignore_ascii_case(name));
        self.matches_type(event.kind.code)
            && (self.realms.is_empty() || event.row.realm.split([' ', ',']).any(is_selected))
    }

    fn matches_type(&self, code: &str) -> bool {
        let mut excluded = self.types.iter().filter_map(|pattern| pattern.strip_prefix('!'));
        let mut included = self.types.iter().filter(|pattern| !pattern.starts_with('!')).peekable();
        (included.peek().is_none() || included.any(|pattern| matches_pattern(pattern, code)))
            && !excluded.any(|pattern| matches_pattern(pattern, code))
    }
}

/// Returns true if a filter entry names at least one event type. A typo would otherwise drop events unnoticed.
pub(crate) fn is_known_pattern(pattern: &str) -> bool {
    let pattern = pattern.strip_prefix('!').unwrap_or(pattern);
    event_type::ALL.iter().any(|kind| matches_pattern(pattern, kind.code))
}
