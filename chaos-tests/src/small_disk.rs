//! A small disk for one node, used to test disk-full handling.
//!
//! It is a tmpfs that gets filled, so the kernel reports a real `ENOSPC`. Mounting it needs root.

use std::fs::{self, File};
use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context as _, Result, bail};

use crate::process;

/// The disk is much larger than the data written in these tests, because the Raft log allocates space in large chunks.
const DEFAULT_BYTES: u64 = 512 << 20;

/// Name of the file that fills the disk.
const FILLER_FILE: &str = "ballast";

/// Each mount's source name is this prefix followed by the PID of the process that mounted it.
const SOURCE_PREFIX: &str = "tessera-chaos-";

/// A mounted disk; unmounted when dropped.
#[derive(Debug)]
pub struct SmallDisk {
    mount_point: PathBuf,
}

impl SmallDisk {
    pub fn mount(mount_point: &Path) -> Result<Self> {
        Self::mount_with_size(mount_point, DEFAULT_BYTES)
    }

    pub fn mount_with_size(mount_point: &Path, bytes: u64) -> Result<Self> {
        unmount_stale();
        let source = format!("{SOURCE_PREFIX}{}", std::process::id());
        let options = format!("size={bytes},mode=700");
        process::run(Command::new("mount").args(["-t", "tmpfs", "-o", &options, &source]).arg(mount_point))
            .context("failed to mount a tmpfs, which needs root")?;
        Ok(Self { mount_point: mount_point.to_owned() })
    }

    /// Fills all remaining space.
    pub fn fill(&self) -> Result<()> {
        let mut file =
            File::create(self.mount_point.join(FILLER_FILE)).context("failed to create the filler file")?;
        // Write large blocks first, then fill the remainder with small ones.
        for size in [1 << 20, 1 << 12] {
            let block = vec![0x5a; size];
            loop {
                match file.write(&block) {
                    Ok(0) => break,
                    Ok(_) => {}
                    Err(error) if error.kind() == std::io::ErrorKind::StorageFull => break,
                    Err(error) => bail!("failed to fill the disk: {error}"),
                }
            }
        }
        Ok(())
    }

    pub fn release_space(&self) {
        let _ = fs::remove_file(self.mount_point.join(FILLER_FILE));
    }
}

impl Drop for SmallDisk {
    fn drop(&mut self) {
        unmount(&self.mount_point);
    }
}

fn unmount(mount_point: &Path) {
    let _ = Command::new("umount").arg("--lazy").arg(mount_point).output();
}

/// Unmounts disks left behind by killed test runs.
fn unmount_stale() {
    let mounts = fs::read_to_string("/proc/mounts").unwrap_or_default();
    for line in mounts.lines() {
        let mut fields = line.split(' ');
        let (source, mount_point) = (fields.next().unwrap_or_default(), fields.next().unwrap_or_default());
        if let Some(pid) = source.strip_prefix(SOURCE_PREFIX)
            && !Path::new("/proc").join(pid).exists()
        {
            unmount(Path::new(mount_point));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    #[ignore = "deploy: needs mount, and root to run it"]
    fn a_filled_disk_rejects_writes_until_freed() {
        let directory = tempfile::tempdir().unwrap();
        let disk = SmallDisk::mount(directory.path())
            .expect("failed to mount a tmpfs: this test needs `mount` and root; use `./test deploy`");
        disk.fill().unwrap();
        let path = directory.path().join("more");
        let full = fs::write(&path, [1; 8192]).unwrap_err();
        assert_eq!(full.kind(), std::io::ErrorKind::StorageFull);
        disk.release_space();
        fs::write(&path, [1; 8192]).unwrap();
        drop(disk);
        assert!(!path.exists(), "the disk is gone");
    }
}
