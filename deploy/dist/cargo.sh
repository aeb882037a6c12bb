# shellcheck shell=bash
# How Cargo is called for programs that are shipped. Sourced in the repository's root.

target=$(realpath -m "${CARGO_TARGET_DIR:-target}")
host=$(rustc --print host-tuple)
# Further options for the compiler, which callers of cargo_build may set.
rustc_flags=()

# cargo_build PLATFORM CARGO-OPTION...
# The result has no timestamps or local paths. A Linux program is linked against the C library in TESSERA_SYSROOT, if that is set.
cargo_build() {
    local platform=$1 registry=${CARGO_HOME:-$HOME/.cargo}
    local rust=("--remap-path-prefix=$PWD=/tessera" "--remap-path-prefix=$registry=/cargo" "${rustc_flags[@]}")
    local c=("-ffile-prefix-map=$registry=/cargo" "-ffile-prefix-map=$target=/target")
    if [[ $platform == "$host" && -n ${TESSERA_SYSROOT:-} ]]; then
        c+=("--sysroot=$TESSERA_SYSROOT")
        # Without -B, Debian's GCC prefers its own C library to that of the sysroot.
        rust+=("-Clink-arg=--sysroot=$TESSERA_SYSROOT" "-Clink-arg=-B$TESSERA_SYSROOT/usr/lib64")
        # This machine's libgcc_s and libpam refer to its newer glibc, but the program will load those of the machine it runs on.
        rust+=("-Clink-arg=-Wl,--allow-shlib-undefined")
    fi
    # An explicit --target keeps these flags from applying to build scripts and procedural macros.
    CARGO_ENCODED_RUSTFLAGS=$(IFS=$'\x1f' && echo "${rust[*]}") CFLAGS=${c[*]@Q} CC_SHELL_ESCAPED_FLAGS=1 \
        SOURCE_DATE_EPOCH=${SOURCE_DATE_EPOCH:-0} cargo build --locked --target "$platform" "${@:2}"
}
