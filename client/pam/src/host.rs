//! Keeps the PAM module's I/O from affecting the host process that loaded the module.

use std::ffi::c_int;
use std::fs::File;
use std::mem::MaybeUninit;
use std::os::fd::AsRawFd;
use std::os::unix::fs::OpenOptionsExt;
use std::{io, iter, ptr, thread};

use crate::Failure;

const STACK_BYTES: usize = 2 * 1024 * 1024;
/// This constant has the same value in glibc and musl.
const PTHREAD_CANCEL_DISABLE: c_int = 1;

unsafe extern "C" {
    fn pthread_setcancelstate(state: c_int, previous: *mut c_int) -> c_int;
}

/// Runs `work` on a thread that has all signals blocked, and waits for that thread to exit.
///
/// The host's signal handlers never run on the thread, a SIGPIPE that it raises is discarded, and the caller's
/// stack size does not matter.
///
/// If no thread can be spawned, or fewer than `descriptors` file descriptors are free, the login is rejected rather
/// than reported as an outage. The caller of a program such as `su` can lower its resource limits, and must not be able
/// to fake an outage that way.
pub(crate) fn run_isolated<T: Send>(
    descriptors: usize,
    work: impl FnOnce() -> Result<T, Failure> + Send,
) -> Result<T, Failure> {
    let _stdio = reserve_closed_stdio();
    iter::repeat_with(open_placeholder_fd)
        .take(descriptors)
        .collect::<io::Result<Vec<_>>>()
        .map_err(|error| Failure::Rejected(format!("failed to allocate file descriptors: {error}")))?;
    thread::scope(|scope| {
        with_signals_blocked(|| thread_builder().spawn_scoped(scope, work))
            .map_err(|error| Failure::Rejected(format!("failed to start a thread: {error}")))?
            .join()
            .map_err(|_| Failure::rejected("the worker thread panicked"))?
    })
}

/// Sets the stack size explicitly, because the default comes from an environment variable.
pub(crate) fn thread_builder() -> thread::Builder {
    thread::Builder::new().name("pam_tessera".to_owned()).stack_size(STACK_BYTES)
}

/// Reserves any of file descriptors 0 to 2 that the host process has closed. Otherwise a socket could reuse one of them
/// and receive the host's output.
pub(crate) fn reserve_closed_stdio() -> Vec<File> {
    iter::from_fn(|| open_placeholder_fd().ok())
        .take_while(|file| file.as_raw_fd() <= libc::STDERR_FILENO)
        .collect()
}

/// Opens a placeholder file descriptor on which reads and writes fail, just as they would on a closed descriptor.
fn open_placeholder_fd() -> io::Result<File> {
    File::options().read(true).custom_flags(libc::O_PATH).open("/")
}

fn with_signals_blocked<T>(action: impl FnOnce() -> T) -> T {
    let (mut all, mut previous) = (MaybeUninit::zeroed(), MaybeUninit::zeroed());
    // SAFETY: both pointers refer to signal sets that are valid for reading and writing.
    unsafe {
        libc::sigfillset(all.as_mut_ptr());
        libc::pthread_sigmask(libc::SIG_BLOCK, all.as_ptr(), previous.as_mut_ptr());
    }
    let result = action();
    // SAFETY: `previous` holds the mask that was saved above.
    unsafe { libc::pthread_sigmask(libc::SIG_SETMASK, previous.as_ptr(), ptr::null_mut()) };
    result
}

/// Defers thread cancellation (`pthread_cancel`) until this guard is dropped. Cancelling a thread inside Rust code
/// aborts the process.
pub(crate) struct CancellationGuard {
    previous: c_int,
}

impl CancellationGuard {
    pub(crate) fn new() -> Self {
        let mut previous = 0;
        // SAFETY: the pointer is valid for writing.
        unsafe { pthread_setcancelstate(PTHREAD_CANCEL_DISABLE, &raw mut previous) };
        Self { previous }
    }
}

impl Drop for CancellationGuard {
    fn drop(&mut self) {
        // SAFETY: the pointer is valid for writing, and the function is not a cancellation point.
        unsafe { pthread_setcancelstate(self.previous, &raw mut self.previous) };
    }
}
