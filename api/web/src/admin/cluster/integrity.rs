//! The panel for backups, data consistency and audit log integrity, from local state.

use std::time::{Duration, Instant};

use tessera_core::decide::cluster::key_rotation::current_key;
use tessera_node::Members;

use super::offers;
use crate::admin::context::AdminContext;
use crate::prelude::*;

/// Audit log entries verified per batch.
const BATCH_SIZE: usize = 20_000;
const VERIFY_TIMEOUT: Duration = Duration::from_secs(4);

pub(super) async fn panel(call: &Call, ctx: &AdminContext, members: &Members) -> Result<Html, Failure> {
    let (node, language) = (&call.shared.node, ctx.language);
    let (state, last_backup) = (node.store().view(), node.last_backup().await);
    let gaps = state.audit_gaps();
    let gaps = gaps.after(state.audit_anchor().number);
    let verified = match call.params.number("check")? {
        Some(from) => verify_audit_log(call, language, from).await?,
        None => {
            let last = language.number(node.store().audit_log().status().contiguous_up_to);
            Ok(
                html! { (say!(language, cluster_complete_up_entry_last, last)) (check_link(1, language.say(msg::cluster_verify_all_entries))) },
            )
        }
    };
    Ok(html! {
        section {
            div.head { h2 { (language.say(msg::cluster_data_integrity)) } }
            dl.facts {
                dt { (language.say(msg::cluster_data_consistent)) }
                dd { (consistency(call, ctx, members)) }
                dt { (language.say(msg::cluster_last_backup)) }
                dd {
                    @if let Some(at) = last_backup { (ctx.time(at)) }
                    @else { (StatusStyle::Warn.badge(&language.say(msg::cluster_none_recorded))) }
                }
                dt { (language.say(msg::cluster_cluster_key)) }
                dd {
                    @if let Some((key, _)) = current_key(&*state) { (say!(language, cluster_key_key, key = key.0)) }
                    @if offers(ctx, members, "cluster/keys") { a.act href="/manage/cluster/keys" { (language.say(msg::cluster_rotate_key)) } }
                }
                dt { (language.say(msg::common_audit_log)) }
                dd {
                    @for gap in gaps.iter() {
                        div { (StatusStyle::Warn.badge(&say!(language, cluster_entries_count_last_lost, count = gap.first, last = gap.last))) }
                    }
                    @match verified {
                        Ok(text) => { @if !gaps.is_empty() { (language.say(msg::cluster_otherwise)) } (text) }
                        Err(row) => (StatusStyle::Error.badge(&say!(language, cluster_entry_first_modified_or, first = language.number(row)))),
                    }
                }
            }
        }
    })
}

fn consistency(call: &Call, ctx: &AdminContext, members: &Members) -> Html {
    let (node, language) = (&call.shared.node, ctx.language);
    let is_diverged = members.nodes.iter().any(|(node, _)| node.diverged || !node.diverged_from.is_empty());
    let is_single = !is_diverged && members.nodes.len() < 2;
    let minutes = node.config().cluster.checkpoint_interval.as_secs().div_ceil(60);
    let compare = html! { button.plain { (language.say(msg::cluster_compare_now)) } };
    html! {
        @if is_diverged { (StatusStyle::Error.badge(&language.say(msg::common_no))) }
        @else if is_single { (language.say(msg::cluster_there_only_one_node)) }
        @else if node.store().status().checkpoint.is_none() { (language.say(msg::cluster_not_compared_yet)) }
        @else { (say!(language, cluster_yes_compared_every_count, count = minutes.max(1))) }
        @if !is_single && offers(ctx, members, "cluster/maintenance") {
            (ctx.form("/manage/cluster/compare").wrap("act", &compare))
        }
    }
}

/// Verifies entries starting at `from`, until the end of the log or the timeout. Returns how far it came, or the first entry
/// that is missing or was modified.
async fn verify_audit_log(
    call: &Call,
    language: Language,
    mut from: u64,
) -> Result<Result<Html, u64>, Failure> {
    let started = Instant::now();
    loop {
        let check = call.shared.node.verify_audit(from.max(1), BATCH_SIZE).await;
        let check =
            check.map_err(|error| Refusal::Unavailable(text!(cluster_failed_read_audit_log, error)))?;
        let errors = [check.chain.error.map(|cause| cause.row()), check.error.map(|cause| cause.row())];
        if let Some(first) = errors.into_iter().flatten().min() {
            return Ok(Err(first));
        }
        let (last, is_newest) = (check.chain.verified.number, check.chain.is_complete());
        from = last.saturating_add(1);
        if is_newest || started.elapsed() > VERIFY_TIMEOUT {
            return Ok(Ok(html! {
                (say!(language, cluster_verified_up_entry_last, last = language.number(last)))
                @if !is_newest { (check_link(from, language.say(msg::common_continue))) }
            }));
        }
    }
}

fn check_link(from: u64, text: &str) -> Html {
    html! { a.act href={ "/manage/cluster?check=" (from) } { (text) } }
}
