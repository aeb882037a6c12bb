//! Generates backup file names and deletes old backups from a directory.

use std::fs::{self, DirEntry};
use std::io;

use tessera_core::time::UnixMillis;
use tessera_node::backup::{self, BackupSecret};

use crate::command::prelude::*;
use crate::exit;

/// The suffix of a backup that is still being written.
const PARTIAL_SUFFIX: &str = ".part";
/// A partial file that is unchanged for this long was left behind by a crash.
const ABANDONED_AFTER: Duration = Duration::from_secs(86_400);
const NAME_ATTEMPTS_MAX: u64 = 60;

/// Returns the path for a backup taken at `at`. If that name is in use, the following seconds are tried.
pub(super) fn next_path(directory: &Path, at: UnixMillis) -> PathBuf {
    let is_free = |name: &String| {
        !directory.join(name).exists() && !directory.join(format!("{name}{PARTIAL_SUFFIX}")).exists()
    };
    let mut names = (0..NAME_ATTEMPTS_MAX).map(|seconds| file_name(at.plus_seconds(seconds)));
    directory.join(names.find(is_free).unwrap_or_else(|| file_name(at)))
}

fn file_name(at: UnixMillis) -> String {
    at.format("tessera-%Y%m%dT%H%M%SZ.backup")
}

fn is_generated_name(name: &str) -> bool {
    name.replace(|c: char| c.is_ascii_digit(), "0") == "tessera-00000000T000000Z.backup"
}

/// Deletes all but the newest `keep` valid backups of `cluster`. Never deletes `latest`.
///
/// A file is counted or deleted only if it has a generated name and can be read completely with `secret`. Backups are
/// ordered by revision rather than by file name, because the timestamps in the names may come from an incorrect clock.
pub(super) fn prune(
    directory: &Path,
    latest: &Path,
    cluster: &str,
    secret: &BackupSecret,
    keep: usize,
) -> anyhow::Result<()> {
    let entries = fs::read_dir(directory).with_context(|| format!("cannot list {}", directory.display()))?;
    let mut good = Vec::new();
    for entry in entries.flatten().filter(|entry| entry.file_type().is_ok_and(|kind| kind.is_file())) {
        let Ok(name) = entry.file_name().into_string() else { continue };
        if is_generated_name(&name) {
            match backup::inspect(&entry.path(), secret, None) {
                Ok(content) if content.header.cluster == cluster => {
                    good.push((content.header.revision, entry.path() == latest, name));
                }
                Ok(_) => output::note(&format!("{name} skipped: it belongs to another cluster")),
                Err(error) => {
                    output::note(&format!("{name} skipped: {}", exit::explain_error(&error.into())));
                }
            }
        } else if name.strip_suffix(PARTIAL_SUFFIX).is_some_and(is_generated_name) && is_abandoned(&entry) {
            remove(directory, &name)?;
        }
    }
    good.sort();
    let mut outdated = good.iter().rev().skip(keep).filter(|(_, is_latest, _)| !is_latest);
    outdated.try_for_each(|(_, _, name)| remove(directory, name))
}

fn is_abandoned(entry: &DirEntry) -> bool {
    let modified = entry.metadata().and_then(|metadata| metadata.modified());
    modified.is_ok_and(|at| at.elapsed().is_ok_and(|age| age > ABANDONED_AFTER))
}

fn remove(directory: &Path, name: &str) -> anyhow::Result<()> {
    match fs::remove_file(directory.join(name)) {
        Ok(()) => output::note(&format!("{name} removed")),
        // Another machine that shares the directory may already have deleted the file.
        Err(error) if error.kind() == io::ErrorKind::NotFound => {}
        Err(error) => return Err(error).with_context(|| format!("cannot remove {name}")),
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_in_use_are_skipped() {
        let directory = tempfile::tempdir().unwrap();
        for name in ["tessera-20261122T025954Z.backup", "tessera-20261122T025955Z.backup.part"] {
            fs::write(directory.path().join(name), "").unwrap();
        }
        let path = next_path(directory.path(), UnixMillis::from_seconds(1_795_316_394));
        assert_eq!(path, directory.path().join("tessera-20261122T025956Z.backup"));
    }
}
