//! `/system/config/…`: the configuration history and configuration files. Tessera extension.

use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_http::reply::{self, Reply};
use tessera_api_ops::config_params::{audit_action, rollback_target};
use tessera_api_ops::impact;
use tessera_core::decide::config::{ApplyConfig, ChangeOptions, ChangeSummary, RollbackConfig};
use tessera_core::decision::Refusal;
use tessera_core::secret::SecretText;
use tessera_proto as proto;

fn change(change: ChangeSummary) -> proto::ConfigChange {
    let ChangeSummary { version, at, administrator, client, action, first_items, item_count } = change;
    proto::ConfigChange {
        version,
        time: at.format("%FT%TZ"),
        administrator,
        client,
        action,
        first_items,
        item_count,
    }
}

pub(crate) async fn history(
    call: Call,
    request: proto::GetConfigHistory,
) -> Result<proto::ConfigHistory, Failure> {
    let page = call.run(request).await?;
    let changes = page.changes.into_iter().map(change).collect();
    Ok(proto::ConfigHistory { oldest: page.oldest, current: page.current, changes, has_more: page.has_more })
}

pub(crate) async fn diff(call: Call, request: proto::DiffConfig) -> Result<proto::ConfigDiff, Failure> {
    let diff = call.run(request).await?;

    Ok(proto::ConfigDiff { from: diff.from, to: diff.to, change: diff.change.map(change), items: diff.items })
}

pub(crate) async fn rollback(
    call: Call,
    request: proto::RollbackConfig,
) -> Result<proto::ConfigReport, Failure> {
    let options = request.options;
    let request = RollbackConfig { target: rollback_target(&request)?, options };
    impact::check_factors(&call, request, options).await?;
    let changes = call.run_as_action(audit_action("config/rollback", options), request).await?;
    let impact = impact::of_rollback(&call, request, &changes).await?;
    Ok(proto::ConfigReport { impact: impact.as_ref().map(impact::reply), ..changes })
}

pub(crate) async fn export(call: Call, request: proto::ExportConfig) -> Result<Reply, Failure> {
    call.run(request).await.map(reply::value)
}

pub(crate) async fn apply(
    mut call: Call,
    request: proto::ApplyConfig,
) -> Result<proto::ConfigReport, Failure> {
    let document = match call.params.take_file("file") {
        Some((_, bytes)) => {
            SecretText::new(String::from_utf8(bytes).map_err(|_| Refusal::invalid("file", "expected UTF-8"))?)
        }
        None => call.params.take_secret("file").ok_or(Refusal::MissingParameter("file"))?,
    };
    let options = request.options;
    let request = ApplyConfig { document, prune: request.prune, options };
    impact::check_factors(&call, request.clone(), options).await?;
    let draft = options
        .dry_run
        .then(|| ApplyConfig { options: ChangeOptions { dry_run: false, ..options }, ..request.clone() });
    let changes = call.run_as_action(audit_action("config/apply", options), request).await?;
    let impact = match draft.filter(|_| !changes.items.is_empty()) {
        Some(draft) => Some(impact::reply(&impact::preview(&call, draft).await?.1)),
        None => None,
    };
    Ok(proto::ConfigReport { impact, ..changes })
}
