//! Keeps `sudo` from leaving files that the service cannot open. Changing their owner afterwards would not survive a kill.

use std::os::unix::fs::MetadataExt as _;
use std::path::Path;
use std::{io, panic, thread};

use rustix::process::{Gid, Uid, geteuid};

use super::StoppedNodeError;

/// Runs `work` as the user who owns the node's files, if this process runs as root.
pub(super) fn as_owner<T: Send, E: Into<StoppedNodeError> + Send>(
    data_dir: &Path,
    work: impl FnOnce() -> Result<T, E> + Send,
) -> Result<T, StoppedNodeError> {
    // The directory itself may be a volume that belongs to root.
    let metadata = data_dir.join("wal.lock").metadata().or_else(|_| data_dir.metadata());
    let Some(metadata) = metadata.ok().filter(|metadata| geteuid().is_root() && metadata.uid() != 0) else {
        return work().map_err(Into::into);
    };
    let owner = (Uid::from_raw(metadata.uid()), Gid::from_raw(metadata.gid()));
    // A rescued copy may be in a place that only root can reach, where no service uses it.
    let is_reachable = run_as(owner, || data_dir.read_dir().is_ok())?;
    if is_reachable { run_as(owner, work)? } else { work() }.map_err(Into::into)
}

fn run_as<T: Send>(
    (user, group): (Uid, Gid),
    work: impl FnOnce() -> T + Send,
) -> Result<T, StoppedNodeError> {
    let switch_and_work = || switch_thread(user, group).map(|()| work());
    let result = thread::scope(|scope| {
        let thread = thread::Builder::new().spawn_scoped(scope, switch_and_work)?;
        thread.join().unwrap_or_else(|payload| panic::resume_unwind(payload))
    });
    result.map_err(StoppedNodeError::SwitchUser)
}

/// On Linux, each thread has its own credentials, which the threads that it starts inherit.
#[cfg(target_os = "linux")]
fn switch_thread(user: Uid, group: Gid) -> io::Result<()> {
    rustix::thread::set_thread_res_gid(group, group, group)?;
    Ok(rustix::thread::set_thread_res_uid(user, user, user)?)
}

#[cfg(not(target_os = "linux"))]
fn switch_thread(_: Uid, _: Gid) -> io::Result<()> {
    Err(io::ErrorKind::Unsupported.into())
}
