//! Stores which resolvers have replaced each other. 0.3.0 derived that from their history, which forgets.

use super::batch::Batch;
use crate::context::Context;
use crate::decide::directory::resolver_history::{completed_replacements, read, store_replacements};
use crate::decision::Stop;
use crate::record::Key;
use crate::state::StateRead;

pub(super) fn find(state: &dyn StateRead) -> Vec<Key> {
    Vec::from_iter(state.record(&Key::ResolverHistory).map(|_| Key::ResolverLinks))
}

pub(super) fn convert(cx: &mut Context<'_>, _: &Batch) -> Result<(), Stop> {
    cx.view.read(&Key::ResolverHistory);
    if let (None, Some(history)) = (cx.view.get(&Key::ResolverLinks), read(cx)) {
        store_replacements(cx, completed_replacements(cx, &history));
    }
    Ok(())
}
