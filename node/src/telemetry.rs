//! Logging to standard error, as text or JSON, and the node's request metrics.
//!
//! Instrument a task that is spawned for a request with [`request_span`], so that its log lines identify the request.

pub(crate) mod metrics;
mod raft_noise;
mod request_context;

use std::sync::{Arc, OnceLock};

use tessera_core::configuration::Configuration;
use tessera_core::decide::system::maintenance::LOG_LEVEL;
use tessera_core::settings::Settings;
use tessera_raft::cluster::Subscription;
use tracing_subscriber::layer::SubscriberExt as _;
use tracing_subscriber::util::{SubscriberInitExt as _, TryInitError};
use tracing_subscriber::{EnvFilter, Layer as _, Registry, reload};

use self::raft_noise::HideRaftNoise;
use self::request_context::WithRequestContext;
pub use self::request_context::{RequestLogContext, request_span};
use crate::config::{LogFormat, LogSection, is_log_level};

/// Replaces the active log filter.
static FILTER: OnceLock<reload::Handle<EnvFilter, Registry>> = OnceLock::new();

#[derive(Debug, thiserror::Error)]
pub enum TelemetryError {
    #[error("invalid log level")]
    InvalidLogLevel(#[from] tracing_subscriber::filter::ParseError),
    #[error("logging is already initialized")]
    AlreadyInitialized(#[from] TryInitError),
}

/// Starts logging for the whole process.
pub fn start(log: &LogSection) -> Result<(), TelemetryError> {
    let (filter, handle) = reload::Layer::new(filter_for(&log.level)?);
    // A failed write would be reported with `eprintln!`, which panics if the log is on a full disk.
    let text = tracing_subscriber::fmt::layer().log_internal_errors(false).with_writer(std::io::stderr);
    let output = match log.format {
        LogFormat::Text => text.map_event_format(WithRequestContext).boxed(),
        LogFormat::Json => {
            text.json().flatten_event(true).with_span_list(false).map_event_format(WithRequestContext).boxed()
        }
    };
    Registry::default().with(filter).with(output).with(HideRaftNoise).try_init()?;
    FILTER.get_or_init(|| handle);
    Ok(())
}

/// The LDAP library warns about each reply that comes after its timeout, and prints the directory's entries. The TLS
/// library warns about each odd handshake, which would let any client fill the log.
fn filter_for(levels: &str) -> Result<EnvFilter, tracing_subscriber::filter::ParseError> {
    EnvFilter::try_new(format!("ldap3::conn=off,rustls=error,{levels}"))
}

/// Applies the replicated log levels (`/maintenance/setLogLevel`) on top of the node's locally configured levels.
pub(crate) async fn watch_log_levels(
    local_levels: String,
    mut changes: Subscription,
    configuration: impl Fn() -> Arc<Configuration>,
) {
    let Some(handle) = FILTER.get() else { return };
    let mut active = local_levels.clone();
    loop {
        let requested = merge_levels(&local_levels, &configuration().settings);
        if requested != active {
            match filter_for(&requested).map(|filter| handle.reload(filter)) {
                Ok(Ok(())) => {}
                Ok(Err(error)) => tracing::warn!(%error, "failed to change the log level"),
                Err(error) => tracing::warn!(error = %error, "the replicated log levels are invalid"),
            }
            active = requested;
        }
        changes.changed().await;
    }
}

/// Appends the replicated log levels to the local ones. For the same target, the later directive wins.
fn merge_levels(local_levels: &str, settings: &Settings) -> String {
    let mut levels = local_levels.to_owned();
    for (key, _) in settings.iter() {
        let Some(level) = settings.text(key.as_str()).filter(|level| is_log_level(level)) else { continue };
        let Some(rest) = key.as_str().strip_prefix(LOG_LEVEL) else { continue };
        if rest.is_empty() {
            levels += &format!(",{level}");
        } else if let Some(logger) = rest.strip_prefix('.') {
            levels += &format!(",{logger}={level}");
        }
    }
    levels
}

#[cfg(test)]
mod tests {
    use tessera_core::record::{SettingV1, SettingValue};

    use super::*;

    #[test]
    fn replicated_log_levels_override_local_ones() {
        let mut settings = Settings::default();
        for (key, value) in [("log_level", "warn"), ("log_level.tessera_raft", "debug"), ("log_levels", "x")]
        {
            let value = SettingValue::Plain(value.into());
            let setting = SettingV1 { value, kind: Box::default(), description: Box::default() };
            settings.insert(key.into(), Arc::new(setting));
        }
        assert_eq!(merge_levels("info", &settings), "info,warn,tessera_raft=debug");
    }

    #[test]
    fn validates_log_levels() {
        for good in ["info", "WARN", "off", "info,tessera_raft=debug", "warn, openraft=error"] {
            assert!(is_log_level(good), "{good}");
        }
        for bad in ["", "loud", "info,", "tessera_raft=", "=info", "tessera_raft=loud"] {
            assert!(!is_log_level(bad), "{bad}");
        }
    }

    /// Runs itself again in a child process, because logging is global.
    #[test]
    #[cfg(target_os = "linux")]
    fn logging_to_a_full_disk_does_not_panic() {
        if std::env::var_os("STDERR_IS_FULL").is_some() {
            start(&LogSection { level: "info".to_owned(), format: LogFormat::Text }).unwrap();
            return tracing::error!("the disk is full");
        }
        let child = std::process::Command::new(std::env::current_exe().unwrap())
            .args(["logging_to_a_full_disk_does_not_panic", "--nocapture"])
            .env("STDERR_IS_FULL", "1")
            .stderr(std::fs::File::options().write(true).open("/dev/full").unwrap())
            .output();
        assert!(String::from_utf8_lossy(&child.unwrap().stdout).contains(" 1 passed"));
    }
}
