//! Records the commit for `--version`, and sets the stack size on Windows.

use std::env::var;
use std::path::Path;
use std::process::Command;

const STACK_BYTES: usize = 8 * 1024 * 1024;

fn main() {
    println!("cargo::rerun-if-changed=build.rs");
    println!("cargo::rerun-if-env-changed=TESSERA_COMMIT");
    let commit = var("TESSERA_COMMIT").ok().filter(|commit| !commit.is_empty()).or_else(checked_out_commit);
    println!("cargo::rustc-env=TESSERA_BUILD_COMMIT={}", commit.as_deref().unwrap_or("unknown"));
    // The default of 1 MiB is too small for parsing the command line in an unoptimised build.
    if var("CARGO_CFG_WINDOWS").is_ok() {
        let is_msvc = var("CARGO_CFG_TARGET_ENV").is_ok_and(|name| name == "msvc");
        let option = if is_msvc { "/STACK:" } else { "-Wl,--stack," };
        println!("cargo::rustc-link-arg-bins={option}{STACK_BYTES}");
    }
}

fn checked_out_commit() -> Option<String> {
    // Every commit would compile the program and its tests again.
    if var("PROFILE").is_ok_and(|profile| profile == "debug") {
        return None;
    }
    // A source archive may have been unpacked inside an unrelated repository.
    git(&["ls-files", "--error-unmatch", "build.rs"])?;
    for name in ["HEAD", "logs/HEAD"] {
        let path = git(&["rev-parse", "--git-path", name])?;
        // Cargo would run this script for every build if the file were missing.
        if Path::new(&path).exists() {
            println!("cargo::rerun-if-changed={path}");
        }
    }
    git(&["rev-parse", "--short=8", "HEAD"])
}

fn git(arguments: &[&str]) -> Option<String> {
    let output = Command::new("git").args(arguments).output().ok()?;
    output.status.success().then(|| String::from_utf8_lossy(&output.stdout).trim().to_owned())
}
