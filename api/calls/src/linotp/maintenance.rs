//! `/maintenance`: endpoints for operators. Only rejected calls are audited.

use http::StatusCode;
use tessera_core::decide::system::maintenance::SetLogLevel;

use crate::prelude::*;

pub(crate) const SET_LOG_LEVEL: Doc = Doc::new("Sets the log level of all nodes.", &[value::<bool>()])
    .notes(
        "Uses Python's levels: 10 debug, 20 info, 30 warning, 40 error, 50 off. 0 clears the setting. \
         Only rejected calls are audited.",
    )
    .with_params(&[&[
        optional("loggerName", Text, "log target, such as `tessera_raft`; all targets if omitted"),
        optional("level", Number, "the level (default: 0)"),
    ]])
    .differs_from_linotp("Logger names are Tessera's modules.");

pub(crate) async fn set_log_level(call: Call) -> Result<Reply, Failure> {
    let logger = call.params.text("loggerName").unwrap_or_default().to_owned();
    let level = call
        .params
        .number::<u32>("level")
        .map_err(|_| invalid_param("level", "expected a non-negative number"))?;
    call.run(SetLogLevel { logger, level: level.unwrap_or(0) }).await?;
    Ok(reply::value(true))
}

#[derive(Serialize, JsonSchema)]
#[schemars(rename = "MaintenanceStatus")]
struct Status {
    config: Config,
}

#[derive(Serialize, JsonSchema)]
#[schemars(rename = "ConfigEntryCount")]
struct Config {
    /// The number of configuration settings.
    entries: usize,
}

pub(crate) const CHECK_STATUS: Doc =
    Doc::new("Checks whether the replicated store is available.", &[value_with_detail::<bool, Status>()])
        .statuses(&[(500, "The store is unavailable.")])
        .notes("Only rejected calls are audited.");

pub(crate) async fn check_status(call: Call) -> Result<Reply, Failure> {
    let node = &call.shared.node;
    if node.store().barrier().await.is_err() {
        return Ok(Reply::unavailable().status(StatusCode::INTERNAL_SERVER_ERROR));
    }
    let entries = node.configuration().settings.iter().count();
    Ok(reply::success(true, 0, Some(Status { config: Config { entries } })))
}
