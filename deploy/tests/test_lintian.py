"""Checks the Debian packages against Debian's policy."""

import pytest

from harness.process import attempt, require

# Lintian findings that are not defects outside Debian's archive.
ACCEPTED = [
    "bogus-mail-host",
    "initial-upload-closes-no-bugs",
    # cargo-deb puts the full licence text in the copyright file.
    "copyright-file-contains-full-apache-2-license",
    "copyright-not-using-common-license-for-apache2",
    "copyright-without-copyright-notice",
    # Lintian recognizes libyaml by one error message, which the crate yaml-rust2 shares.
    "embedded-library libyaml",
]


# Lintian needs minutes for the debug build of the server.
@pytest.mark.parametrize(
    "fixture", [pytest.param("package", marks=pytest.mark.long), pytest.param("pam_package", marks=pytest.mark.deploy)]
)
def test_lintian_finds_no_defects(fixture, request):
    require("lintian")
    done = attempt("lintian", "--allow-root", "--tag-display-limit", "0", request.getfixturevalue(fixture))
    # 2 means that there are findings. After any other error the output is empty, which would look like a clean package.
    assert done.returncode in (0, 2), f"lintian failed: {done.stderr}"
    lines = [line for line in done.stdout.splitlines() if line.startswith(("E:", "W:"))]
    serious = [line for line in lines if not any(tag in line for tag in ACCEPTED)]
    assert not serious, "\n".join(serious)
