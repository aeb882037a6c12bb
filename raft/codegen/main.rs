//! Compiles `raft/proto/raft.proto` to `tessera.raft.v1.rs`, placed next to the `.proto` file or in the directory given
//! as an argument: `cargo run -p tessera-raft-codegen --features generate`.

use std::env;
use std::error::Error;
use std::path::{Path, PathBuf};

fn main() -> Result<(), Box<dyn Error>> {
    let source = Path::new(env!("CARGO_MANIFEST_DIR")).join("../proto");
    let output = env::args_os().nth(1).map_or_else(|| source.clone(), PathBuf::from);
    let descriptors = protox::compile(["raft.proto"], [source])?;
    tonic_prost_build::configure()
        .bytes(".")
        .emit_rerun_if_changed(false)
        .out_dir(output)
        .compile_fds(descriptors)?;
    Ok(())
}
