//! Stores how far an upgrade has come: the completed conversions, and the format level.

use std::sync::Arc;

use crate::context::{Context, Request};
use crate::decision::Stop;
use crate::record::{Key, UpgradesV1, key};
use crate::state::{StateRead, level_of};

pub(super) fn completed(state: &dyn StateRead) -> Option<Arc<UpgradesV1>> {
    state.stored(&key::Upgrades)
}

pub(super) fn is_complete(state: &dyn StateRead, name: &str) -> bool {
    completed(state).is_some_and(|list| list.done.contains(name))
}

pub(super) fn complete(cx: &mut Context<'_>, names: impl IntoIterator<Item = &'static str>) {
    let mut list = Arc::unwrap_or_clone(cx.view.committed(&key::Upgrades).unwrap_or_default());
    list.done.extend(names.into_iter().map(Into::into));
    cx.view.put(key::Upgrades, list);
}

/// Marks the conversion of this name as done.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Complete(pub &'static str);

impl Request for Complete {
    type Reply = ();
    const AUDITED: bool = false;
    const IS_CONVERSION: bool = true;

    fn decide(&self, cx: &mut Context<'_>) -> Result<(), Stop> {
        complete(cx, [self.0]);
        Ok(())
    }
}

/// Raises the format level, which shuts out the nodes that do not support it. A level never falls.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RaiseLevel(pub u32);

impl Request for RaiseLevel {
    type Reply = ();
    const IS_CONVERSION: bool = true;

    fn decide(&self, cx: &mut Context<'_>) -> Result<(), Stop> {
        cx.view.read(&Key::FormatLevel);
        let active = level_of(cx.view.untracked_state());
        cx.skip_commit();
        if self.0 > active {
            cx.view.put(key::FormatLevel, self.0);
            cx.audit.success = true;
            cx.note(&format!("format level {active} raised to {}", self.0));
        }
        Ok(())
    }
}
