//! Reports forward tokens whose target is disabled. They work on the old server, but not in Tessera.

use std::collections::BTreeSet;

use serde_json::Value;
use tessera_core::record::token_info::FORWARD_SERIAL;

use crate::plan::Plan;
use crate::report::{Direction, Kind, Logins};

pub(crate) fn report(plan: &mut Plan) {
    let disabled: BTreeSet<_> =
        plan.tokens.iter().filter(|token| !token.active).map(|token| &*token.serial).collect();
    for token in plan.tokens.iter().filter(|token| token.active && token.token_type == "forward") {
        let target = token.info.get(FORWARD_SERIAL).and_then(Value::as_str);
        if let Some(target) = target.filter(|target| disabled.contains(target)) {
            plan.report
                .entry(Kind::Token, &token.serial)
                .note(format!(
                    "works only while its target {target} is enabled; unassign and enable that token"
                ))
                .affect(Direction::MayReject, Logins::with_token(&token.serial, token.owner.as_ref()));
        }
    }
}
