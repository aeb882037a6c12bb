//! `tessera manual`: manual pages, generated from the same text as `--help`.

use std::path::PathBuf;

use anyhow::Context as _;
use clap::Args;

#[derive(Args, Debug)]
#[command(after_help = "Example:\n  tessera manual /usr/local/share/man/man1")]
pub(crate) struct ManPagesArgs {
    /// Output directory; created if missing
    #[arg(value_name = "DIR")]
    directory: PathBuf,
}

impl ManPagesArgs {
    pub(super) fn run(&self, cli: clap::Command) -> anyhow::Result<()> {
        std::fs::create_dir_all(&self.directory)
            .and_then(|()| clap_mangen::generate_to(cli, &self.directory))
            .with_context(|| format!("cannot write to {}", self.directory.display()))
    }
}
