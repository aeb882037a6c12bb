"""Finds and unpacks the files of the release under test."""

import os
import platform
from pathlib import Path

from harness.paths import TARGET
from harness.process import run

DIRECTORY = Path(os.environ.get("TESSERA_ARTEFACTS", TARGET / "artefacts")).resolve()
MACHINE = platform.machine()

CHECKSUMS = f"SHA256SUMS-{MACHINE}"
DEB, PAM_DEB = "tessera_*.deb", "libpam-tessera_*.deb"
RPM, PAM_RPM = "tessera-*.rpm", "pam_tessera-*.rpm"
ARCHIVE, CLIENT = "tessera-[0-9]*.tar.gz", "tessera-client-*.tar.gz"
IMAGE, CHART = "tessera-image-*.tar", "tessera-*.tgz"


def find(pattern, directory=DIRECTORY):
    found = list(directory.glob(pattern))
    assert len(found) == 1, f"expected one {pattern} in {directory}, found {found}"
    return found[0]


def unpack(pattern, directory):
    """Unpacks an archive without its top directory."""
    directory.mkdir(parents=True, exist_ok=True)
    run("tar", "--extract", "--strip-components=1", "--file", find(pattern), "--directory", directory)
    return directory
