//! Wraps and unwraps a data key with a PKCS#11 token or an external command.
//!
//! Both run in a child process with a timeout, so a library that hangs or crashes cannot harm the node. The settings
//! come only from the local configuration: a key file, which may come from a peer or a backup, never names a program.

mod pkcs11;
mod pkcs11_helper;
mod process;

use std::io;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitStatus};
use std::time::Duration;

use data_encoding::BASE64;
use rustix::process::{Resource, Rlimit, setrlimit};
use zeroize::Zeroizing;

pub use self::pkcs11::Pkcs11Key;
pub use self::pkcs11_helper::{HELPER_FLAG, run_helper};
use crate::keys::entropy::NoEntropy;
use crate::keys::secret_file::FileError;

use tessera_core::named_enum;

/// The random AES-256 key that encrypts one version of the key file.
pub(crate) type DataKey = Zeroizing<[u8; 32]>;

/// The `[key_wrap]` section of a configuration file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KeyWrap {
    pub backend: Backend,
    /// The time limit for each call of the token or command.
    pub timeout: Duration,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Backend {
    Pkcs11(Pkcs11Key),
    /// Filters from standard input to standard output. A node that only reads its key file needs no `wrap`.
    Command {
        wrap: Option<CommandLine>,
        unwrap: CommandLine,
    },
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CommandLine {
    /// An absolute path.
    pub program: String,
    pub arguments: Vec<String>,
}

named_enum! {
    /// The kind of [`Backend`] that wrapped a key file.
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    pub enum WrapMethod {
        Pkcs11 = "pkcs11",
        Command = "command",
    }
}

#[derive(Debug, thiserror::Error)]
pub enum WrapError {
    #[error("the configuration has no [key_wrap] section for the method '{}'", .0.name())]
    NotConfigured(WrapMethod),
    #[error("key_wrap.wrap_command is not set")]
    NoWrapCommand,
    #[error("failed to run {program}")]
    Run {
        program: String,
        #[source]
        source: io::Error,
    },
    #[error("{program} timed out after {} s (key_wrap.timeout_seconds)", timeout.as_secs())]
    Timeout { program: String, timeout: Duration },
    #[error("{program} failed ({status}){}{message}", if message.is_empty() { "" } else { ": " })]
    Failed { program: String, status: ExitStatus, message: String },
    #[error("{0} did not return a key")]
    NotAKey(String),
    #[error("{0} did not encrypt its input")]
    NotEncrypted(String),
    #[error("the file was wrapped with a different key, or has been modified")]
    WrongKey,
    #[error("the file has too many keys; remove unused ones with `tessera key remove`")]
    TooManyKeys,
    /// The module, token or key is unusable.
    #[error("{0}")]
    Pkcs11(String),
    #[error("key_wrap.pkcs11_pin_file")]
    PinFile(#[source] FileError),
    #[error("{0} must contain the PIN as one line of UTF-8 text")]
    MalformedPin(PathBuf),
    #[error("the PKCS#11 token rejected the PIN in {0}")]
    PinRejected(PathBuf),
    #[error(
        "the PKCS#11 token rejected the PIN in {pin_file} earlier, and more attempts could lock it; correct the \
         PIN, or delete {marker} to try it again"
    )]
    PinRejectedEarlier { pin_file: PathBuf, marker: PathBuf },
    #[error("the PKCS#11 token rejected the PIN, and a restart will try it again: failed to write {marker}")]
    RejectionNotRecorded {
        marker: PathBuf,
        #[source]
        source: io::Error,
    },
    #[error(transparent)]
    NoEntropy(#[from] NoEntropy),
}

impl KeyWrap {
    #[must_use]
    pub const fn method(&self) -> WrapMethod {
        match self.backend {
            Backend::Pkcs11(_) => WrapMethod::Pkcs11,
            Backend::Command { .. } => WrapMethod::Command,
        }
    }

    #[must_use]
    pub const fn can_wrap(&self) -> bool {
        !matches!(self.backend, Backend::Command { wrap: None, .. })
    }

    /// Makes rejected PINs be recorded in `dir`, unless another directory is configured. For unattended callers.
    pub(crate) fn with_default_state_dir(mut self, dir: &Path) -> Self {
        if let Backend::Pkcs11(key) = &mut self.backend {
            key.state_dir.get_or_insert_with(|| dir.to_owned());
        }
        self
    }

    pub(crate) fn wrap_key(&self, key: &DataKey) -> Result<Vec<u8>, WrapError> {
        disable_core_dumps();
        let command = match &self.backend {
            Backend::Pkcs11(token) => return token.encrypt(key, self.timeout),
            Backend::Command { wrap, .. } => wrap.as_ref().ok_or(WrapError::NoWrapCommand)?,
        };
        let text = Zeroizing::new(BASE64.encode(key.as_slice()));
        let wrapped = command.run(text.as_bytes(), self.timeout)?;
        let contains = |part: &[u8]| wrapped.windows(part.len()).any(|window| window == part);
        if wrapped.is_empty() || contains(text.as_bytes()) || contains(key.as_slice()) {
            return Err(WrapError::NotEncrypted(command.program.clone()));
        }
        Ok(wrapped.to_vec())
    }

    pub(crate) fn unwrap_key(&self, wrapped: &[u8]) -> Result<DataKey, WrapError> {
        disable_core_dumps();
        match &self.backend {
            Backend::Pkcs11(token) => token.decrypt(wrapped, self.timeout),
            Backend::Command { unwrap, .. } => {
                let text = unwrap.run(wrapped, self.timeout)?;
                let bytes = BASE64.decode(text.trim_ascii()).ok().map(Zeroizing::new);
                let key = bytes.and_then(|bytes| bytes.as_slice().try_into().ok());
                key.map(Zeroizing::new).ok_or_else(|| WrapError::NotAKey(unwrap.program.clone()))
            }
        }
    }
}

impl CommandLine {
    fn run(&self, input: &[u8], timeout: Duration) -> Result<Zeroizing<Vec<u8>>, WrapError> {
        let mut command = Command::new(&self.program);
        command.args(&self.arguments).stderr(std::process::Stdio::piped());
        process::run(command, &self.program, input, timeout)
    }
}

/// A core dump of this process or its children would put unwrapped keys on disk.
fn disable_core_dumps() {
    if let Err(error) = setrlimit(Resource::Core, Rlimit { current: Some(0), maximum: Some(0) }) {
        tracing::warn!(%error, "failed to disable core dumps");
    }
}
