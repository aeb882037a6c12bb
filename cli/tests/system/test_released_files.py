"""The frozen files are intact. Without this test, an empty or missing file would turn its guard off."""

import pytest

from released.archive import CHECKSUMS, FROZEN, checksum_line

pytestmark = [pytest.mark.deploy, pytest.mark.no_namespaces]


def test_frozen_files_match_their_checksums():
    found = {checksum_line(file) for file in FROZEN.rglob("*") if file.is_file()}
    wrong = sorted({line.split()[-1] for line in found ^ set(CHECKSUMS.read_text().splitlines())})
    assert not wrong, f"changed, missing or not in {CHECKSUMS.name}: {wrong}. Restore them from Git; only make.py adds files."
