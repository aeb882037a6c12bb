//! Controls the system account and the systemd units that the Debian package installs for backups.

use std::fs::{self, Permissions};
use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _, chown};
use std::os::unix::process::CommandExt as _;
use std::process::Command;

use tessera_node::keys::secret_file;

use crate::command::prelude::*;

const USER: &str = "tessera-backup";
const SERVICE: &str = "tessera-backup.service";
pub(super) const TIMER: &str = "tessera-backup.timer";

/// The system account that takes the backups.
#[derive(Clone, Copy)]
pub(super) struct Account {
    uid: u32,
    gid: u32,
}

impl Account {
    pub(super) fn find() -> anyhow::Result<Self> {
        let id = |option: &str| -> anyhow::Result<u32> {
            let text = run(Command::new("id").args([option, USER]))
                .context("scheduled backups need the Debian package; without it, run `tessera backup create` from cron")?;
            Ok(text.trim().parse()?)
        };
        Ok(Self { uid: id("-u")?, gid: id("-g")? })
    }

    /// Writes a file that only the account can read.
    pub(super) fn write(self, path: &str, content: &str) -> anyhow::Result<()> {
        secret_file::replace_secret(Path::new(path), content.as_bytes())?;
        self.allow_reading(path)
    }

    pub(super) fn allow_reading(self, path: &str) -> anyhow::Result<()> {
        chown(path, Some(self.uid), Some(self.gid))
            .and_then(|()| fs::set_permissions(path, Permissions::from_mode(0o400)))
            .with_context(|| format!("cannot give {USER} access to {path}"))
    }

    /// Creates the backup directory. The owner of an existing directory is never changed.
    pub(super) fn prepare_directory(self, directory: &Path) -> anyhow::Result<()> {
        let name = directory.display();
        if let Ok(metadata) = fs::metadata(directory) {
            anyhow::ensure!(
                metadata.is_dir() && metadata.uid() == self.uid,
                "{name} exists but is not a directory owned by {USER}; change its owner, or pass a new --directory"
            );
            return Ok(());
        }
        fs::create_dir(directory)
            .and_then(|()| fs::set_permissions(directory, Permissions::from_mode(0o700)))
            .and_then(|()| chown(directory, Some(self.uid), Some(self.gid)))
            .with_context(|| format!("cannot create {name}"))
    }
}

/// Accepts only paths that need no escaping in a unit file and that the service's sandbox can see.
pub(super) fn parse_directory(text: &str) -> Result<PathBuf, String> {
    let is_plain = text.chars().all(|c| c.is_alphanumeric() || "/._-".contains(c));
    if !text.starts_with('/') || !is_plain || text.contains("..") {
        return Err("expected an absolute path made of letters, digits, '.', '_' and '-'".to_owned());
    }
    let path = PathBuf::from(text);
    match ["/home", "/root", "/run/user", "/tmp", "/var/tmp"].iter().find(|hidden| path.starts_with(hidden)) {
        Some(hidden) => Err(format!("the backup service has no access to {hidden}")),
        None => Ok(path),
    }
}

pub(super) fn check_schedule(schedule: &str) -> anyhow::Result<()> {
    run(Command::new("systemd-analyze").args(["calendar", "--", schedule]))
        .context("invalid --schedule")
        .map(drop)
}

/// Lets the service write to `directory`, and changes the timer if a schedule is given.
pub(super) fn configure(directory: &Path, schedule: Option<&str>) -> anyhow::Result<()> {
    let name = directory.display();
    write_systemd_drop_in(
        SERVICE,
        &format!("[Unit]\nRequiresMountsFor={name}\n\n[Service]\nReadWritePaths={name}\n"),
    )?;
    schedule.map_or(Ok(()), |schedule| {
        write_systemd_drop_in(TIMER, &format!("[Timer]\nOnCalendar=\nOnCalendar={schedule}\n"))
    })
}

fn write_systemd_drop_in(unit: &str, settings: &str) -> anyhow::Result<()> {
    let directory = format!("/etc/systemd/system/{unit}.d");
    let path = format!("{directory}/50-tessera.conf");
    fs::create_dir_all(directory)
        .and_then(|()| fs::write(&path, format!("# Written by `tessera backup enable`.\n{settings}")))
        .with_context(|| format!("cannot write {path}"))
}

/// Takes a first backup and then enables the timer. Returns false if systemd is not running, as in a chroot.
pub(super) fn start(account: Account) -> anyhow::Result<bool> {
    let systemctl = |arguments: &[&str]| run(Command::new("systemctl").args(arguments));
    if !Path::new("/run/systemd/system").exists() {
        let mut backup = Command::new(std::env::current_exe()?);
        backup.args(["backup", "run"]).env_clear().uid(account.uid).gid(account.gid);
        run(&mut backup).context("the first backup failed")?;
        systemctl(&["enable", TIMER])?;
        return Ok(false);
    }
    systemctl(&["daemon-reload"])?;
    systemctl(&["start", SERVICE]).context("the first backup failed; see `journalctl -u tessera-backup`")?;
    systemctl(&["enable", "--now", TIMER])?;
    Ok(true)
}

fn run(command: &mut Command) -> anyhow::Result<String> {
    let program = command.get_program().display().to_string();
    let output = command.output().with_context(|| format!("cannot run {program}"))?;
    anyhow::ensure!(
        output.status.success(),
        "{program} failed: {}",
        String::from_utf8_lossy(&output.stderr).trim()
    );
    Ok(String::from_utf8_lossy(&output.stdout).into_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn directories_must_be_usable_in_the_systemd_unit() {
        for path in ["/var/backups/tessera", "/mnt/nas-1/otp_2.d/", "/homes/otp"] {
            assert_eq!(parse_directory(path), Ok(path.into()));
        }
        for path in ["", "backups", "/a b", "/a\nUser=root", "/%h", "/srv/../tmp", "/tmp/a", "/home/a"] {
            assert!(parse_directory(path).is_err(), "{path}");
        }
    }
}
