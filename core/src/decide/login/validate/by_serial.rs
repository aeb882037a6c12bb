//! Selects tokens by serial for a check.

use std::ops::ControlFlow::{Break, Continue};

use crate::decide::login::application::drop_administrators_tokens;
use crate::decide::prelude::*;
use crate::record::OwnerHead;
use crate::text::wildcard::matches_pattern;

/// Maximum number of tokens to scan for a wildcard serial before rejecting the request. Without a limit, an
/// unauthenticated request could tie up the node.
const WILDCARD_SCAN_MAX: usize = 50_000;

/// Returns the tokens that match a serial. A wildcard matches nothing unless all matches have the same owner; otherwise
/// one guess could be tried against every token.
pub(super) fn find_by_serial(cx: &mut Context<'_>, pattern: &str) -> Vec<Serial> {
    if !pattern.contains('*') {
        let serial = Serial::from(pattern);
        return if cx.view.token(&serial).is_some() { vec![serial] } else { Vec::new() };
    }
    let mut serials = find_matching_serials(cx, pattern);
    let mut owners: Vec<Option<Owner>> = Vec::new();
    // The scan does not record transaction preconditions, so read each matching token again through the view, which
    // does.
    serials.retain(|serial| {
        let Some(token) = cx.view.token(serial) else { return false };
        if !owners.contains(&token.owner) {
            owners.push(token.owner.clone());
        }
        true
    });
    match owners.as_slice() {
        [Some(owner)] => {
            drop_administrators_tokens(cx, &mut serials);
            // Depend on the owner's token index, because a concurrently added token could also match.
            cx.view.depend_on(IndexKey::TokensOfOwner(owner.clone()));
            serials
        }
        [None] if serials.len() == 1 => serials,
        [] => Vec::new(),
        _ => {
            cx.note("the tokens matched by the wildcard do not have the same owner");
            Vec::new()
        }
    }
}

/// Returns the serials that match a pattern. Stops as soon as the matches have more than one owner.
fn find_matching_serials(cx: &mut Context<'_>, pattern: &str) -> Vec<Serial> {
    let prefix = pattern.split('*').next().unwrap_or_default();
    let mut serials = Vec::new();
    let mut owner: Option<Option<OwnerHead<'_>>> = None;
    let mut visited = 0_usize;
    cx.view.untracked_state().tokens(prefix, &mut |serial, _, token, _| {
        if !serial.starts_with(prefix) {
            return Break(());
        }
        visited += 1;
        if visited > WILDCARD_SCAN_MAX {
            serials.clear();
            return Break(());
        }
        if !matches_pattern(pattern, serial) {
            return Continue(());
        }
        serials.push(serial.into());
        match owner {
            Some(first) if first != token.owner || first.is_none() => return Break(()),
            Some(_) => {}
            None => owner = Some(token.owner),
        }
        Continue(())
    });
    if visited > WILDCARD_SCAN_MAX {
        cx.note("the wildcard matches too many tokens");
    }
    serials
}
