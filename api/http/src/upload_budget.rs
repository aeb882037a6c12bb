//! The memory budget for uploads. It covers both the raw file and the tokens or users parsed from it.

use std::fs;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use tessera_core::import::FILE_BYTES_MAX;
use tessera_node::run_blocking;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::timeout;

use crate::settings::BODY_BYTES_MAX;

const MIB: usize = 1024 * 1024;
/// The maximum total size of concurrent uploads.
const BYTES_MAX: usize = 2 * FILE_BYTES_MAX;
/// Uploads may use only 1/16 of the memory, because each file is copied once, and its parsed contents may be several
/// times larger.
const MEMORY_DIVISOR: usize = 16;
/// The minimum budget, regardless of available memory.
const BYTES_MIN: usize = 16 * MIB;
/// How long an upload waits for memory.
const RESERVE_TIMEOUT: Duration = Duration::from_secs(8);

#[derive(Debug)]
pub struct UploadBudget {
    /// One permit per MiB.
    free_capacity: Arc<Semaphore>,
    bytes: usize,
    timeout: Duration,
}

/// A request's share of the budget. Released on drop.
#[derive(Debug)]
pub struct Reservation {
    available_budget: Arc<Semaphore>,
    timeout: Duration,
    permits: Vec<OwnedSemaphorePermit>,
}

impl UploadBudget {
    /// Sizes the budget for a process limited to `memory` bytes.
    pub fn new(memory: usize) -> Self {
        let bytes = (memory / MEMORY_DIVISOR).clamp(BYTES_MIN, BYTES_MAX);
        Self { free_capacity: Arc::new(Semaphore::new(bytes / MIB)), bytes, timeout: RESERVE_TIMEOUT }
    }

    /// Returns the maximum upload size in bytes.
    pub(crate) fn max_file_size(&self) -> usize {
        self.bytes.min(FILE_BYTES_MAX)
    }

    /// Creates an empty reservation.
    pub(crate) fn reserve(&self) -> Reservation {
        Reservation {
            available_budget: Arc::clone(&self.free_capacity),
            timeout: self.timeout,
            permits: Vec::new(),
        }
    }
}

impl Reservation {
    /// Reserves memory for the bytes received so far. Reserving the announced length would let a slow client starve
    /// others.
    ///
    /// The first MiB does not count against the budget. Returns false on timeout.
    pub(crate) async fn grow(&mut self, length: usize) -> bool {
        while self.permits.len() < length.div_ceil(MIB).saturating_sub(1) {
            let Ok(Ok(permit)) =
                timeout(self.timeout, Arc::clone(&self.available_budget).acquire_owned()).await
            else {
                return false;
            };
            self.permits.push(permit);
        }
        true
    }

    pub(crate) fn release(&mut self) {
        self.permits.clear();
    }
}

/// Buffers a body in 1 MiB chunks, so that it uses no more memory than its [`Reservation`].
///
/// Preallocating the announced length would exceed the budget: the allocator hands out pages that are already
/// resident, so ten stalled clients would tie up enough memory for ten whole files.
#[derive(Debug, Default)]
pub struct BodyBuffer {
    full_chunks: Vec<Vec<u8>>,
    last: Vec<u8>,
}

impl BodyBuffer {
    pub fn new(declared_len: usize) -> Self {
        Self { full_chunks: Vec::new(), last: Vec::with_capacity(declared_len.min(MIB)) }
    }

    pub(crate) const fn len(&self) -> usize {
        self.full_chunks.len() * MIB + self.last.len()
    }

    pub fn add(&mut self, mut data: &[u8]) {
        while let Some((chunk, rest)) = data.split_at_checked(MIB - self.last.len())
            && !rest.is_empty()
        {
            self.last.extend_from_slice(chunk);
            self.full_chunks.push(std::mem::replace(&mut self.last, Vec::with_capacity(MIB)));
            data = rest;
        }
        self.last.extend_from_slice(data);
    }

    pub fn into_vec(self) -> Vec<u8> {
        if self.full_chunks.is_empty() {
            return self.last;
        }
        let mut buffer = Vec::with_capacity(self.len());
        for chunk in self.full_chunks.into_iter().chain([self.last]) {
            buffer.extend_from_slice(&chunk);
        }
        buffer
    }
}

/// Runs `work` inline if the input is small. For a large input, the work is offloaded so that it does not block other
/// requests.
pub fn offload_if_large<T>(length: usize, work: impl FnOnce() -> T) -> T {
    if length > BODY_BYTES_MAX { run_blocking(work) } else { work() }
}

/// Returns the process's memory limit: the cgroup limit or physical memory, whichever is lower.
pub(crate) fn memory_limit() -> usize {
    let groups = fs::read_to_string("/proc/self/cgroup").unwrap_or_default();
    let limits = groups.lines().flat_map(|line| cgroup_limits(Path::new("/sys/fs/cgroup"), line));
    limits.chain(machine_memory()).min().unwrap_or(usize::MAX)
}

/// Reads the limits of a cgroup and its ancestors, given a line in cgroups(7) format. In a container, the cgroup's own
/// path may not exist, in which case its limit is found at the root.
fn cgroup_limits(root: &Path, line: &str) -> Vec<usize> {
    let mut parts = line.splitn(3, ':').skip(1);
    let (Some(controllers), Some(path)) = (parts.next(), parts.next()) else { return Vec::new() };
    let (top, file) = match controllers {
        "" => (root.to_owned(), "memory.max"),
        "memory" => (root.join("memory"), "memory.limit_in_bytes"),
        _ => return Vec::new(),
    };
    let group = top.join(path.trim_start_matches('/'));
    let groups = group.ancestors().take_while(|directory| directory.starts_with(&top));
    groups
        .filter_map(|directory| fs::read_to_string(directory.join(file)).ok()?.trim().parse().ok())
        .collect()
}

fn machine_memory() -> Option<usize> {
    let text = fs::read_to_string("/proc/meminfo").ok()?;
    let total = text.lines().find_map(|line| line.strip_prefix("MemTotal:"))?;
    total.trim().trim_end_matches(" kB").parse::<usize>().ok()?.checked_mul(1024)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reads_cgroup_v1_and_v2_limits() {
        let root = tempfile::tempdir().unwrap();
        let put = |path: &str, text: &str| {
            let file = root.path().join(path);
            fs::create_dir_all(file.parent().unwrap()).unwrap();
            fs::write(file, text).unwrap();
        };
        put("pods/one/memory.max", "max\n");
        put("pods/memory.max", "1073741824\n");
        put("memory/memory.limit_in_bytes", "536870912\n");
        let limits = |line| cgroup_limits(root.path(), line);
        assert_eq!(limits("0::/pods/one"), [1 << 30]);
        assert_eq!(limits("4:memory:/not/seen/from/here"), [1 << 29]);
        assert!(limits("3:cpu,cpuacct:/").is_empty() && limits("").is_empty());
        assert!(memory_limit() > 1 << 24);
    }

    #[test]
    fn buffer_grows_only_as_bytes_arrive() {
        let sent: Vec<u8> = (0..=250).cycle().take(3 * MIB + 5).collect();
        for (length, step) in
            [(0, 1), (9, 1), (MIB, MIB), (MIB + 1, 4096), (3 * MIB + 5, 65_000), (3 * MIB, 3 * MIB)]
        {
            let mut body = BodyBuffer::new(100 * MIB);
            for data in sent[..length].chunks(step) {
                body.add(data);
                let allocated: usize = body.full_chunks.iter().chain([&body.last]).map(Vec::capacity).sum();
                assert!(allocated < body.len() + MIB, "{allocated} for {}", body.len());
            }
            assert_eq!(body.len(), length);
            assert!(body.into_vec() == sent[..length], "{length} in steps of {step}");
        }
    }

    #[tokio::test]
    async fn uploads_queue_when_the_budget_is_exhausted() {
        let uploads = UploadBudget { timeout: Duration::from_millis(50), ..UploadBudget::new(1 << 30) };
        assert_eq!(uploads.max_file_size(), 64 * MIB);
        let (mut one, mut other) = (uploads.reserve(), uploads.reserve());
        assert!(one.grow(50 * MIB).await && other.grow(14 * MIB).await);
        assert!(!other.grow(50 * MIB).await);
        drop(one);
        assert!(other.grow(50 * MIB).await);
        assert_eq!(UploadBudget::new(usize::MAX).max_file_size(), FILE_BYTES_MAX);
    }
}
