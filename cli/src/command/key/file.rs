//! The subcommands of `tessera key` that work on a local key file.

use data_encoding::HEXLOWER;
use tessera_core::secret::KeyId;
use tessera_node::keys::key_wrap::WrapMethod;
use tessera_node::keys::{ClusterKeys, StoredKeys};

use crate::command::key_wrap::{self, WrapOptions};
use crate::command::prelude::*;

#[derive(Debug, Subcommand)]
pub(crate) enum FileCommand {
    /// Generate the key file for a new cluster; copy it to every node.
    #[command(after_help = "Example:\n  tessera key new /etc/tessera/cluster.key\n\n\
        Keep a copy in a safe place: the seeds in a data directory or backup cannot be decrypted without \
        this file.")]
    New {
        /// Cluster key file
        #[arg(value_parser = output::file())]
        file: PathBuf,
        /// Wrap the key file with the `[key_wrap]` settings in this file
        #[arg(long, value_name = "FILE")]
        config: Option<PathBuf>,
    },
    /// Add a random key to a key file; copy the file to every node before `tessera key rotate`.
    ///
    /// Nodes reload their key file every two seconds. A wrapped file stays wrapped. If a running node cannot unwrap
    /// it, the node keeps its current keys and retries at least once a minute.
    #[command(after_help = "Example:\n  tessera key add cluster.key")]
    Add(KeyFile),
    /// Remove a key from a key file once `tessera key status` shows that it is not needed.
    ///
    /// If you remove a key too early, running nodes keep it in memory but cannot restart. Keep a copy for as long as
    /// you keep backups that need it.
    #[command(after_help = "Example:\n  tessera key remove cluster.key 1")]
    Remove {
        #[command(flatten)]
        target: KeyFile,
        /// ID of the key to remove
        id: u32,
    },
    /// List the key IDs and key check values in a key file, without revealing the keys.
    Show {
        /// Cluster key file
        file: PathBuf,
    },
    /// Encrypt a key file with a key in an HSM or KMS; the node can keep running.
    #[command(after_help = "Examples:\n  tessera key wrap /etc/tessera/cluster.key\n  \
        tessera key wrap cluster.key --config node.toml --from old-hsm.toml\n\n\
        First add a [key_wrap] section to the node's configuration. The file is replaced only after the \
        result has been unwrapped successfully.")]
    Wrap {
        #[command(flatten)]
        target: KeyFile,
        /// File with the previous `[key_wrap]` settings, when moving to another wrapping key
        ///
        /// Keep the old wrapping key for older backups.
        #[arg(long, value_name = "FILE")]
        from: Option<PathBuf>,
    },
    /// Write an unencrypted copy of a wrapped key file.
    #[command(after_help = "Example:\n  tessera key unwrap cluster.key /media/safe/cluster.key\n\n\
        Anyone with the copy and a data directory can read every seed, without the HSM.")]
    Unwrap {
        #[command(flatten)]
        source: KeyFile,
        /// File to create; must not exist
        copy: PathBuf,
    },
}

#[derive(Args, Debug)]
pub(crate) struct KeyFile {
    /// Cluster key file
    file: PathBuf,
    #[command(flatten)]
    settings: WrapOptions,
}

impl FileCommand {
    pub(super) fn run(self, format: Format) -> anyhow::Result<()> {
        match self {
            Self::New { file, config } => {
                let wrap = config.as_deref().map(key_wrap::load).transpose()?;
                StoredKeys::new(ClusterKeys::generate()?, wrap.as_ref())?.create(&file)?;
                report(format, &file, &format!("cluster key file: {}", file.display()))
            }
            Self::Add(target) => {
                let KeyId(id) = target.change(|keys| Ok(keys.add()?))?;
                let text =
                    format!("key {id} added to {}; copy the file to every node", target.file.display());
                report(format, &target.file, &text)
            }
            Self::Remove { target, id } => {
                let path = target.file.display();
                target.change(|keys| {
                    keys.remove(KeyId(id)).map_err(|problem| anyhow::anyhow!("{path}: key {id} {problem}"))
                })?;
                report(format, &target.file, &format!("key {id} removed from {path}"))
            }
            Self::Show { file } if format == Format::Json => show_json(&file),
            Self::Show { file } => show_table(&file),
            Self::Wrap { target, from } => target.wrap(from.as_deref(), format),
            Self::Unwrap { source, copy } => {
                let stored = StoredKeys::read(&source.file)?;
                stored.open(source.settings.load_for(&stored)?.as_ref())?.create(&copy)?;
                report(format, &copy, &format!("unencrypted cluster key file: {}", copy.display()))
            }
        }
    }
}

/// Prints `text`, or describes the written file as JSON.
fn report(format: Format, file: &Path, text: &str) -> anyhow::Result<()> {
    if format == Format::Json {
        return show_json(file);
    }
    output::line(text);
    Ok(())
}

fn show_json(file: &Path) -> anyhow::Result<()> {
    let stored = StoredKeys::read(file)?;
    let keys = stored
        .check_values()
        .into_iter()
        .map(|(id, check)| json!({ "id": id.0, "check": HEXLOWER.encode(&check) }));
    output::json(&json!({
        "file": file.to_string_lossy(),
        "keys": keys.collect::<Vec<_>>(),
        "key_wrap": stored.wrap_method().map(WrapMethod::name),
    }))
}

fn show_table(file: &Path) -> anyhow::Result<()> {
    let stored = StoredKeys::read(file)?;
    let rows =
        stored.check_values().into_iter().map(|(id, check)| vec![id.0.to_string(), HEXLOWER.encode(&check)]);
    output::table(&["KEY", "CHECK VALUE"], rows);
    if let Some(method) = stored.wrap_method() {
        output::note(&format!("The file is wrapped ({}).", method.name()));
    }
    Ok(())
}

impl KeyFile {
    /// Changes the keys in the file. A wrapped file stays wrapped.
    fn change<T>(&self, change: impl FnOnce(&mut ClusterKeys) -> anyhow::Result<T>) -> anyhow::Result<T> {
        let stored = StoredKeys::read(&self.file)?;
        let wrap = self.settings.load_for(&stored)?;
        anyhow::ensure!(
            wrap.is_some() || self.settings.config.is_none(),
            "{} is not wrapped; run `tessera key wrap` first, or omit --config",
            self.file.display()
        );
        let mut keys = stored.open(wrap.as_ref())?;
        let result = change(&mut keys)?;
        StoredKeys::new(keys, wrap.as_ref())?.replace(&self.file)?;
        Ok(result)
    }

    fn wrap(&self, previous_config: Option<&Path>, format: Format) -> anyhow::Result<()> {
        let stored = StoredKeys::read(&self.file)?;
        let wrap = self.settings.load()?;
        let previous = previous_config.map(key_wrap::load).transpose()?;
        let keys = stored.open(previous.as_ref().or(Some(&wrap)))?;
        StoredKeys::new(keys, Some(&wrap))?.replace(&self.file)?;
        let text = format!("{} is now wrapped ({})", self.file.display(), wrap.method().name());
        report(format, &self.file, &text)?;
        output::note("Repeat this on every node. Before any restart, check `tessera doctor`.");
        if stored.wrap_method().is_none() {
            output::note(
                "Then rotate the key: old copies and freed disk blocks still contain it unencrypted.",
            );
        }
        Ok(())
    }
}
