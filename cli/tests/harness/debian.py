"""Builds the Debian packages of the program under test."""

import fcntl
import shutil
from pathlib import Path

from harness.paths import PROGRAM, REPOSITORY
from harness.process import require, run

# The script in deploy/debian that builds each package, and its input.
BUILDS = {"tessera": ("build", PROGRAM), "libpam-tessera": ("build-pam", PROGRAM.with_name("libpam_tessera.so"))}


def build_package(name: str, cache: Path) -> Path:
    """Returns the package in the directory `cache`, after building it if it is not there yet."""
    require("cargo-deb", "dpkg-architecture")
    script, binary = BUILDS[name]
    output, pattern = REPOSITORY / "target/debian", f"{name}_*.deb"
    output.mkdir(parents=True, exist_ok=True)
    # The scripts use fixed paths, so even separate test runs must take turns.
    with (output.parent / f"package-{name}.lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not any(cache.glob(pattern)):
            run(REPOSITORY / "deploy/debian" / script, binary, "--fast")
            shutil.copy(max(output.glob(pattern), key=lambda path: path.stat().st_mtime), cache)
    return next(cache.glob(pattern))
