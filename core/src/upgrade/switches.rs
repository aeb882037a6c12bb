//! Deletes the settings that 0.4.0 had and this version has not, and the value 0 of `DefaultLockEnds`.
//!
//! They stay stored until the level rises, because nodes of 0.4.0 read them, and so do the other conversions.

use super::batch::Batch;
use super::progress;
use crate::context::Context;
use crate::decision::Stop;
use crate::record::{Key, Record, SettingValue};
use crate::settings::retired::{RETIRED, is_retired};
use crate::settings::{is_off, parse_duration};
use crate::state::StateRead;

pub(super) const NAME: &str = "switches";
const LOCK_ENDS: &str = "DefaultLockEnds";

/// Returns true if 0.4.0 read this switch as off. Once it is deleted, that is no longer known, and the result is false.
pub(super) fn was_off(state: &dyn StateRead, name: &str) -> bool {
    let stored = state.stored(&Key::Setting(name.into()));
    !progress::is_complete(state, NAME)
        && (stored.is_none() || has_text(stored, |text| text.is_empty() || is_off(text)))
}

/// Returns true if `stored` is a setting in plaintext whose trimmed value passes `test`.
pub(super) fn has_text(stored: Option<Record>, test: impl Fn(&str) -> bool) -> bool {
    matches!(stored, Some(Record::Setting(setting)) if matches!(&setting.value, SettingValue::Plain(text) if test(text.trim())))
}

pub(super) fn find(_: &dyn StateRead) -> Vec<Key> {
    RETIRED.into_iter().chain([LOCK_ENDS]).map(|name| Key::Setting(name.into())).collect()
}

pub(super) fn convert(cx: &mut Context<'_>, batch: &Batch) -> Result<(), Stop> {
    for key in &batch.keys {
        if let (Key::Setting(name), stored @ Some(_)) = (key, cx.view.get(key))
            && (is_retired(name.as_str()) || has_text(stored, |text| parse_duration(text) == Some(0)))
        {
            cx.view.delete(key.clone());
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::decide::test_state::TestState;

    #[test]
    fn retired_settings_and_permanent_locks_are_deleted_once() {
        for (lock, stays) in [("0", false), (" 0m", false), ("1h", true)] {
            let mut state = TestState::new();
            for name in RETIRED {
                state.set(name, "False");
            }
            state.set(LOCK_ENDS, lock);
            let request = Batch::new(convert, find(&state));
            assert_eq!([(); 2].map(|()| state.run(&request).unwrap().0), [11 - usize::from(stays), 0]);
            assert_eq!(state.record(&Key::Setting(LOCK_ENDS.into())).is_some(), stays, "{lock}");
        }
    }
}
