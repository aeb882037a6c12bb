//! Has the linker put the functions of a login side by side, in optimised builds.
//!
//! They are a thirtieth of the program. Left where they fall they lie on far more pages than a processor keeps the addresses of,
//! and it mostly waits for instructions.

use std::path::PathBuf;
use std::{env, fs, io};

const HOT: &str = include_str!("hot-functions.txt");

fn main() -> io::Result<()> {
    println!("cargo::rerun-if-changed=hot-functions.txt");
    let Some(folder) = env::var_os("OUT_DIR").filter(|_| is_wanted()) else { return Ok(()) };
    let path = PathBuf::from(folder).join("hot.ld");
    fs::write(&path, script())?;
    println!("cargo::rustc-link-arg-bins=-T{}", path.display());
    Ok(())
}

/// Only with the linker that comes with the compiler: mold and gold cannot read the script.
fn is_wanted() -> bool {
    let text = |name| env::var(name).unwrap_or_default();
    text("PROFILE") == "release"
        && text("TARGET") == "x86_64-unknown-linux-gnu"
        && text("RUSTC_LINKER").is_empty()
        && !["link-arg", "linker"].iter().any(|flag| text("CARGO_ENCODED_RUSTFLAGS").contains(flag))
}

/// Each function has a section of its own, and another for its jump tables. `.text.hot.*` is what a compiler with a profile has
/// found hot.
fn script() -> String {
    let sections = |kind: &str| {
        let names = HOT.lines().filter(|line| !line.starts_with('#'));
        names.map(|name| format!("*({kind}.{name})\n")).collect::<String>()
    };
    format!(
        "SECTIONS {{ .text.hot : {{ *(.text.hot.*) {} }} }} INSERT BEFORE .text;\n\
         SECTIONS {{ .rodata.hot : {{ *(.rodata.hot.*) {} }} }} INSERT BEFORE .rodata;\n",
        sections(".text"),
        sections(".rodata"),
    )
}
