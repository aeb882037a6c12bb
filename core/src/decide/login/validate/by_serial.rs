//! The tokens that a check names by serial.

use std::ops::ControlFlow::{Break, Continue};

use crate::context::Context;
use crate::pattern::matches_pattern;
use crate::record::{IndexKey, OwnerHead};
use crate::user::{Owner, Serial};

/// How many tokens a wild card may make a check scan. Beyond that the request is refused: it needs no authentication and could
/// otherwise keep the node busy.
const WILD_CARD_SCAN_MAX: usize = 50_000;

/// The existing tokens with this serial. A wild card finds none unless all of them have the same owner; otherwise one request
/// could be tried against every token.
pub(super) fn by_serial(cx: &mut Context<'_>, wanted: &str) -> Vec<Serial> {
    if !wanted.contains('*') {
        let serial = Serial::from(wanted);
        return if cx.view.token(&serial).is_some() { vec![serial] } else { Vec::new() };
    }
    let mut serials = scan(cx, wanted);
    let mut owners: Vec<Option<Owner>> = Vec::new();
    // The candidates came from an unrecorded listing, so those that are used are read again.
    serials.retain(|serial| match cx.view.token(serial) {
        Some(token) => {
            if !owners.contains(&token.owner) {
                owners.push(token.owner.clone());
            }
            true
        }
        None => false,
    });
    match owners.as_slice() {
        [Some(owner)] => {
            // A token that is added meanwhile may match as well.
            cx.view.depend_on(IndexKey::TokensOfOwner(owner.clone()));
            serials
        }
        [None] if serials.len() == 1 => serials,
        [] => Vec::new(),
        _ => {
            cx.note("the tokens matched by the wild card do not have the same owner");
            Vec::new()
        }
    }
}

/// Serials that match a pattern; stops once a second owner makes them useless.
fn scan(cx: &mut Context<'_>, pattern: &str) -> Vec<Serial> {
    let prefix = pattern.split('*').next().unwrap_or_default();
    let mut serials = Vec::new();
    let mut owner: Option<Option<OwnerHead<'_>>> = None;
    let mut visited = 0_usize;
    cx.view.unrecorded().tokens(prefix, &mut |serial, _, token, _| {
        if !serial.starts_with(prefix) {
            return Break(());
        }
        visited += 1;
        if visited > WILD_CARD_SCAN_MAX {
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
    if visited > WILD_CARD_SCAN_MAX {
        cx.note("the wild card spans too many tokens");
    }
    serials
}
