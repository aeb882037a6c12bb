//! Lists and lifts the blocks that password spraying has caused.

use std::cmp::Reverse;

pub use tessera_proto::{ListBlockedSources, UnblockSource};

use crate::context::login_origin::Source;
use crate::decide::prelude::*;
use crate::decide::protection::spraying;
use crate::record::SourceBlockV1;

impl Request for ListBlockedSources {
    /// Each source with its block, newest first.
    type Reply = Vec<(Arc<str>, SourceBlockV1)>;
    const NEEDS_READ_BARRIER: bool = true;
    const REQUIRED_RIGHT: Option<SystemRight> = Some(SystemRight::Read);

    fn decide(&self, cx: &mut Context<'_>) -> Result<Self::Reply, Stop> {
        let all = cx.view.untracked_state().records(key::SourceBlock("".into()));
        let active = all.filter(|(_, block)| cx.facts.now < block.expires_at);
        let mut blocks: Vec<_> = active.map(|(key, block)| (key.0, block)).collect();
        blocks.sort_by_key(|(_, block)| Reverse(block.blocked_at));
        cx.audit.success = true;
        Ok(blocks)
    }
}

impl Request for UnblockSource {
    /// False if the source was not blocked.
    type Reply = bool;
    const REQUIRED_RIGHT: Option<SystemRight> = Some(SystemRight::Write);

    fn decide(&self, cx: &mut Context<'_>) -> Result<bool, Stop> {
        let source = Source::parse(required(Some(&self.source), "source")?.trim())
            .ok_or_else(|| Refusal::invalid("source", text!(error_must_ip_address_or)))?;
        cx.audit.action_detail = source.to_string().into();
        cx.audit.success = spraying::active_block(cx, source).is_some();
        if cx.audit.success {
            cx.view.delete(spraying::block_key(source));
        } else {
            cx.note("the source is not blocked");
        }
        Ok(cx.audit.success)
    }
}
