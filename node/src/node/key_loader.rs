//! Loads a running node's key file. A wrapped file is unwrapped only at startup and when it changes.
//!
//! A child process unwraps it. Only local configuration can name the PKCS#11 module or command.

use std::time::{Duration, Instant};

use parking_lot::Mutex;
use tessera_connectors::error_chain;
use tessera_core::decide::system::doctor::KeyFileState;

use crate::config::NodeConfig;
use crate::keys::key_wrap::{WrapError, WrapMethod};
use crate::keys::{ClusterKeys, KeyFileError, StoredKeys, WrappedKeys};

const RETRY_DELAY_MIN: Duration = Duration::from_secs(1);
const RETRY_DELAY_MAX: Duration = Duration::from_secs(60);

#[derive(Debug)]
pub(crate) struct KeyLoader {
    /// Locked while waiting for the HSM, so only the reload job may use it.
    cache: Mutex<Cache>,
    status: Mutex<Status>,
    is_wrap_configured: bool,
}

#[derive(Debug, Default)]
struct Cache {
    opened: Option<(WrappedKeys, ClusterKeys)>,
    failure: Option<Failure>,
}

/// The latest failed attempt to unwrap a file.
#[derive(Debug)]
struct Failure {
    file: WrappedKeys,
    message: String,
    at: Instant,
    retry_delay: Duration,
}

#[derive(Clone, Copy, Debug)]
struct Status {
    /// How the most recently loaded file was wrapped.
    method: Option<WrapMethod>,
    is_readable: bool,
}

impl KeyLoader {
    /// Loads the key file for the first time. Blocks while it waits for the HSM.
    pub(crate) fn open(config: &NodeConfig) -> Result<(Self, ClusterKeys), KeyFileError> {
        let stored = StoredKeys::read(&config.cluster.key_file)?;
        let keys = stored.open(config.unattended_key_wrap().as_ref())?;
        let status = Mutex::new(Status { method: stored.wrap_method(), is_readable: true });
        let is_wrap_configured = config.key_wrap.is_some();
        let mut cache = Cache::default();
        if let StoredKeys::Wrapped(file) = stored {
            cache.opened = Some((file, keys.clone()));
        } else if is_wrap_configured {
            tracing::warn!(
                "[key_wrap] is configured, but the cluster key file is not wrapped; run `tessera key wrap`"
            );
        }
        Ok((Self { cache: Mutex::new(cache), status, is_wrap_configured }, keys))
    }

    /// Returns the keys that the file contains now, or a message for the log. Blocks while it waits for the HSM.
    pub(crate) fn reload(&self, config: &NodeConfig) -> Result<ClusterKeys, String> {
        let stored = StoredKeys::read(&config.cluster.key_file).map_err(|error| error_chain(&error));
        let method = stored.as_ref().ok().and_then(StoredKeys::wrap_method);
        let result = stored.and_then(|stored| self.cache.lock().open(stored, config));
        let mut status = self.status.lock();
        status.is_readable = result.is_ok();
        if result.is_ok() {
            status.method = method;
        }
        result
    }

    pub(crate) fn is_readable(&self) -> bool {
        self.status.lock().is_readable
    }

    pub(crate) fn wrap_method(&self) -> Option<WrapMethod> {
        self.status.lock().method
    }

    pub(crate) fn state(&self) -> KeyFileState {
        match *self.status.lock() {
            Status { is_readable: false, .. } => KeyFileState::Unreadable,
            Status { method: Some(_), .. } => KeyFileState::Wrapped,
            Status { .. } if self.is_wrap_configured => KeyFileState::AwaitingWrap,
            Status { .. } => KeyFileState::Plain,
        }
    }
}

impl Cache {
    fn open(&mut self, stored: StoredKeys, config: &NodeConfig) -> Result<ClusterKeys, String> {
        let file = match stored {
            StoredKeys::Plain(keys) => {
                *self = Self::default();
                return Ok(keys);
            }
            StoredKeys::Wrapped(file) => file,
        };
        if let Some((_, keys)) = self.opened.as_ref().filter(|(opened, _)| *opened == file) {
            return Ok(keys.clone());
        }
        let mut retry_delay = match self.failure.as_ref().filter(|failure| failure.file == file) {
            Some(failure) if failure.at.elapsed() < failure.retry_delay => {
                return Err(failure.message.clone());
            }
            Some(failure) => failure.retry_delay.saturating_mul(2).min(RETRY_DELAY_MAX),
            None => RETRY_DELAY_MIN,
        };
        let wrap = config.reload_key_wrap().map_err(|error| error_chain(&error))?;
        match file.open(wrap.as_ref()) {
            Ok(keys) => {
                tracing::info!("unwrapped the changed cluster key file");
                *self = Self { opened: Some((file, keys.clone())), failure: None };
                Ok(keys)
            }
            Err(error) => {
                // Nothing else would stop the retries from locking the token.
                if matches!(error, WrapError::RejectionNotRecorded { .. }) {
                    retry_delay = Duration::MAX;
                }
                let message = error_chain(&error);
                self.failure =
                    Some(Failure { file, message: message.clone(), at: Instant::now(), retry_delay });
                Err(message)
            }
        }
    }
}
