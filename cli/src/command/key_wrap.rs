//! Finds the `[key_wrap]` settings for commands that read or write a wrapped key file.

use tessera_node::config::KeyWrapSource;
use tessera_node::keys::StoredKeys;
use tessera_node::keys::key_wrap::KeyWrap;

use crate::command::prelude::*;

const DEFAULT_CONFIG: &str = "/etc/tessera/node.toml";

#[derive(Args, Debug)]
pub(crate) struct WrapOptions {
    /// File with the `[key_wrap]` settings for a wrapped key file [default: /etc/tessera/node.toml]
    #[arg(long, value_name = "FILE")]
    pub(super) config: Option<PathBuf>,
}

impl WrapOptions {
    pub(super) fn load(&self) -> anyhow::Result<KeyWrap> {
        match &self.config {
            Some(path) => load(path),
            None => load(Path::new(DEFAULT_CONFIG))
                .context("pass a file with the [key_wrap] settings as --config"),
        }
    }

    /// Returns the settings if `stored` is wrapped.
    pub(super) fn load_for(&self, stored: &StoredKeys) -> anyhow::Result<Option<KeyWrap>> {
        stored.wrap_method().map(|_| self.load()).transpose()
    }
}

pub(super) fn load(path: &Path) -> anyhow::Result<KeyWrap> {
    let wrap = KeyWrapSource::new(path, std::env::vars()).load()?;
    wrap.with_context(|| format!("{} has no [key_wrap] section", path.display()))
}
