# shellcheck shell=bash disable=SC2034
# Sourced by the packaging scripts. Changes to the repository's root, and fixes all settings that would affect the output.
set -euo pipefail
shopt -s inherit_errexit
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
umask 022

SOURCE_DATE_EPOCH=${SOURCE_DATE_EPOCH:-$(git log -1 --format=%ct 2>/dev/null || date +%s)}
export SOURCE_DATE_EPOCH LC_ALL=C.UTF-8 TZ=UTC

TARGET_DIR=$(realpath -m "${CARGO_TARGET_DIR:-target}")
TOOLS_DIR=$TARGET_DIR/tools
PATH=$TOOLS_DIR/helm4/bin:$TOOLS_DIR/bin:$PATH
VERSION=$(sed -n 's/^version = "\(.*\)"$/\1/p' Cargo.toml)
MACHINE=$(uname --machine)
IMAGE=${TESSERA_IMAGE:-tessera}

# shellcheck source=.ci/install.sh
source .ci/install.sh

work=$(mktemp --directory)
trap 'rm -rf "$work"' EXIT

fail() {
    echo "error: $*" >&2
    exit 1
}

version_of() { "$1" --version | cut --delimiter ' ' --fields 2; }

# glibc_needed_by ELF-FILE: prints the oldest version of glibc that can load the file.
glibc_needed_by() {
    readelf --version-info --wide "$1" | sed -n -e 's/GLIBC_ABI_DT_RELR/GLIBC_2.36/' -e 's/.*Name: GLIBC_\([^ ]*\).*/\1/p' |
        sort --version-sort | tail --lines 1
}

# reset_times DIRECTORY
reset_times() { find "$1" -exec touch --no-dereference --date "@$SOURCE_DATE_EPOCH" {} +; }

stable_tar() { tar --format gnu --sort name --mtime "@$SOURCE_DATE_EPOCH" --numeric-owner --owner 0 --group 0 "$@"; }
