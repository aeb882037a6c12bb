"""A disposable copy of this system, for tests that install or configure software. Needs a private mount namespace."""

from pathlib import Path

from harness.process import run


def mount_overlay(directory: Path) -> Path:
    """Mounts an overlay of the root file system that keeps its changes in memory."""
    for name in ("changes", "root"):
        (directory / name).mkdir()
    run("mount", "-t", "tmpfs", "tmpfs", directory / "changes")
    for name in ("upper", "work"):
        (directory / "changes" / name).mkdir()
    layers = f"lowerdir=/,upperdir={directory}/changes/upper,workdir={directory}/changes/work"
    run("mount", "-t", "overlay", "overlay", "-o", layers, directory / "root")
    for name in ("proc", "dev"):
        run("mount", "--rbind", f"/{name}", directory / "root" / name)
    return directory / "root"
