//! Counts tokens by type.

use std::collections::BTreeMap;

use crate::context::{Context, Request};
use crate::decide::rights::granted_realms;
use crate::decision::Stop;
use crate::record::TokenType;

/// Counts the tokens that the administrator may list.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct CountTokenTypes;

impl Request for CountTokenTypes {
    type Reply = BTreeMap<TokenType, u64>;
    const AUDITED: bool = false;
    const NEEDS_READ_BARRIER: bool = true;

    fn decide(&self, cx: &mut Context<'_>) -> Result<Self::Reply, Stop> {
        let granted = granted_realms(cx, &[])?;
        let mut counts = BTreeMap::new();
        if !granted.is_empty() {
            cx.view.untracked_state().for_each_token(|_, token| {
                if granted.covers_token_head(token) {
                    *counts.entry(token.token_type).or_default() += 1;
                }
            });
        }
        Ok(counts)
    }
}
