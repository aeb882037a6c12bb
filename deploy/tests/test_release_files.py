"""Runs deploy/release/package on tiny stand-in programs. The tier `artefacts` uses the files of a real release."""

import json
import os
import platform
import re
import shutil
import tarfile
import tempfile
import tomllib
from pathlib import Path

import pytest
import yaml

from harness.overlay import mount_overlay
from harness.paths import REPOSITORY
from harness.process import attempt, output_of, run

pytestmark = pytest.mark.deploy
VERSION = tomllib.loads((REPOSITORY / "Cargo.toml").read_text())["workspace"]["package"]["version"]
MACHINE = platform.machine()
LINUX, SUMS = f"{VERSION}-linux-{MACHINE}", f"SHA256SUMS-{MACHINE}"
MAINTAINER, HOMEPAGE, IMAGE = "Zoë O'Neil <zoe@example.com>", "https://example.com/a%20b?c&d", "example.com:5000/mfa/tessera"
PARAMETERS = {"TESSERA_MAINTAINER": MAINTAINER, "TESSERA_HOMEPAGE": HOMEPAGE, "TESSERA_IMAGE": IMAGE, "TESSERA_SIGNING_KEY": ""}


def compile_stand_in(path, *options):
    libraries = ["-Wl,--no-as-needed", "-l:libpthread.so.0", "-lgcc_s"]
    run("cc", Path(__file__).with_name("stand_in.c"), f'-DVERSION="{VERSION}"', *options, *libraries, "-o", path)


def make(programs, output, umask=0o022, **variables):
    environment = os.environ | PARAMETERS | {"SOURCE_DATE_EPOCH": "1700000000"} | variables
    return attempt(REPOSITORY / "deploy/release/package", programs, output, env=environment, umask=umask)


def new_key(algorithm):
    status = run("gpg", "--batch", "--status-fd=1", "--passphrase=", "--quick-generate-key", f"Test {algorithm}", algorithm)
    return re.search(r"KEY_CREATED \w (\w+)", status)[1]


@pytest.fixture(scope="module", autouse=True)
def keyring():
    # The path of the agent's socket must be short.
    with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as os.environ["GNUPGHOME"]:
        yield


@pytest.fixture(scope="module")
def programs(directory):
    programs = directory / "programs"
    (programs / "client").mkdir(parents=True)
    compile_stand_in(programs / "tessera")
    compile_stand_in(programs / "pam_tessera.so", "-shared", "-fPIC")
    for name in ("client/tessera", "client/tessera.exe", "tessera.profdata"):
        shutil.copy(programs / "tessera", programs / name)
    return programs


@pytest.fixture(scope="module")
def release(programs, directory):
    output_of(make(programs, directory / "unsigned"))
    return directory / "unsigned"


@pytest.fixture(scope="module")
def signed(programs, directory):
    output_of(make(programs, directory / "signed release", umask=0o077, TESSERA_SIGNING_KEY=new_key("rsa2048")))
    return directory / "signed release"


def test_checksums_cover_every_file_and_names_have_the_architecture(release):
    names = {path.name for path in release.iterdir()}
    assert set(re.findall(r"(.+): OK", run("sha256sum", "--check", SUMS, cwd=release))) == names - {SUMS}
    assert {name for name in names if not re.search(f"{MACHINE}|amd64|arm64", name)} == {f"tessera-{VERSION}.tgz"}


def test_manual_verifies_a_download_and_rejects_changed_checksums(signed, tmp_path):
    page = (REPOSITORY / "docs/reference/platforms.md").read_text()
    script = re.search(r"<!-- test: signature -->\n```sh\n(.*?)```", page, re.DOTALL)[1].replace("x86_64", MACHINE)
    keys = run("gpg", "--with-colons", "--show-keys", signed / "signing-key.asc")
    script = f"fingerprint={re.search('fpr:+([0-9A-F]+)', keys)[1]}\n{script}"
    download = shutil.copytree(signed, tmp_path / "download")
    run("sh", "-ec", script, cwd=download)
    run("sed", "--in-place", "1d", download / SUMS)
    forged = attempt("sh", "-c", script, cwd=download)
    assert forged.returncode != 0 and "BAD signature" in forged.stderr and ": OK" not in forged.stdout
    other = new_key("nistp256")
    run("gpg", "--yes", "--local-user", other, "--armor", "--detach-sign", download / SUMS)
    run("sh", "-c", f"gpg --armor --export {other} >>signing-key.asc", cwd=download)
    forged = attempt("sh", "-c", script, cwd=download)
    assert forged.returncode != 0 and "Good signature" in forged.stderr and ": OK" not in forged.stdout
    empty = shutil.copytree(signed, tmp_path / "empty", ignore=shutil.ignore_patterns("*tessera*"))
    assert "no file was verified" in attempt("sh", "-c", script, cwd=empty).stderr


def test_second_run_differs_only_in_signatures(release, signed):
    for path in release.iterdir():
        if path.suffix == ".rpm":
            # The header includes the digest of the payload.
            query = ["rpm", "--query", "--queryformat", "%{SHA256HEADER} %{RSAHEADER:pgpsig}", "--package"]
            assert run(*query, signed / path.name).startswith(run(*query, path).replace("(none)", "RSA/SHA256"))
        elif path.name != SUMS:
            run("cmp", path, signed / path.name)


@pytest.mark.parametrize("name", ["tessera", "libpam-tessera"])
def test_deb_suits_debian_10(release, name):
    (package,) = release.glob(f"{name}_*.deb")
    assert run("ar", "t", package).split() == ["debian-binary", "control.tar.xz", "data.tar.xz"]
    assert re.search(r"libc6 \(>= 2\.(\d|1\d)\b.*\| libgcc1", run("dpkg-deb", "--field", package, "Depends"))
    assert run("dpkg-deb", "--field", package, "Maintainer", "Homepage") == f"Maintainer: {MAINTAINER}\nHomepage: {HOMEPAGE}\n"
    assert f"usr/share/doc/{name}/THIRD-PARTY-NOTICES" in run("dpkg-deb", "--contents", package)


@pytest.mark.parametrize("name", ["tessera", "pam_tessera"])
def test_rpm_has_the_parameters_dependencies_and_notices(release, name):
    query = ["rpm", "--query", "--package", release / f"{name}-{VERSION}-1.{MACHINE}.rpm"]
    assert run(*query, "--queryformat", "%{PACKAGER} %{URL} %{PAYLOADCOMPRESSOR}") == f"{MAINTAINER} {HOMEPAGE} xz"
    assert "libgcc_s.so.1()(64bit)" in run(*query, "--requires")
    assert f"/usr/share/doc/{name}/THIRD-PARTY-NOTICES" in run(*query, "--licensefiles")


def test_rpm_restarts_only_on_upgrade_and_keeps_keys(release, tmp_path):
    root = mount_overlay(tmp_path)
    shutil.copy(release / f"tessera-{VERSION}-1.{MACHINE}.rpm", root / "tessera.rpm")
    (root / "run/systemd/system").mkdir(parents=True, exist_ok=True)
    (root / "usr/bin/systemctl").write_text('#!/bin/sh\necho "systemctl $1"\n')

    def calls_during(*options):
        return re.findall(r"systemctl (.+)", run("chroot", root, "rpm", "--nodeps", "--noplugins", *options))

    assert calls_during("--install", "tessera.rpm") == ["daemon-reload"]
    for name in ("tessera", "tessera-backup"):
        assert run("chroot", root, "stat", "--printf=%a %U %G", f"/etc/{name}") == f"750 root {name}"
        (root / "etc" / name / "key").touch()
    assert calls_during("--reinstall", "tessera.rpm") == ["daemon-reload", "try-restart"]
    assert calls_during("--erase", "tessera") == ["stop", "daemon-reload"]
    assert len(list(root.glob("etc/tessera*/key"))) == 2 and not (root / "usr/bin/tessera").exists()
    run("umount", "--recursive", "--lazy", root)


def test_image_follows_the_dockerfile_and_trusts_only_public_cas(release):
    with tarfile.open(release / f"tessera-image-{LINUX}.tar") as image:
        (manifest,) = json.load(image.extractfile("manifest.json"))
        config = json.load(image.extractfile(manifest["Config"]))["config"]
        with tarfile.open(fileobj=image.extractfile(manifest["Layers"][0])) as layer:
            assert {member.name: member.uid for member in layer if member.uid} == {"var/lib/tessera": 65532}
            assert b"GNU LESSER GENERAL PUBLIC" in layer.extractfile("usr/share/doc/tessera/THIRD-PARTY-NOTICES").read()
            trusted = layer.extractfile("etc/ssl/certs/ca-certificates.crt").read().count(b"BEGIN CERTIFICATE")
    assert trusted == len(list(Path("/usr/share/ca-certificates/mozilla").iterdir()))
    assert manifest["RepoTags"] == [f"{IMAGE}:{VERSION}"]
    assert config["User"] == "65532:65532" and "--check-ready" in config["Healthcheck"]["Test"]


def test_chart_has_the_parameters(release):
    chart, values = (yaml.safe_load(run("helm", "show", part, *release.glob("*.tgz"))) for part in ("chart", "values"))
    assert chart["home"] == HOMEPAGE and chart["maintainers"] == [{"name": "Zoë O'Neil", "email": "zoe@example.com"}]
    assert values["image"]["repository"] == IMAGE


def test_each_program_has_its_own_bill_of_materials(release):
    expected = {
        f"tessera-{LINUX}": {"clap", "sqlite"},
        f"tessera-image-{LINUX}": {"clap", "sqlite", "libc6"},
        # The client's operations also describe the commands' options.
        f"pam_tessera-{LINUX}": {"pam-bindings", "clap"},
        f"tessera-client-{LINUX}": {"clap"},
    }
    if MACHINE == "x86_64":
        expected[f"tessera-client-{VERSION}-windows-x86_64"] = {"clap", "windows-sys", "mingw-w64-common"}
    for name, components in expected.items():
        found = {component["name"] for component in json.loads((release / f"{name}.cdx.json").read_text())["components"]}
        assert found & set().union(*expected.values()) == components, name


@pytest.mark.parametrize(
    ("name", "options", "message"),
    [
        ("tessera", ["-DNEW_GLIBC"], "tessera needs glibc 2.34"),
        ("pam_tessera.so", ["-DNEW_GLIBC"], "pam_tessera.so needs glibc 2.34"),
        ("client/tessera", ["-UVERSION", '-DVERSION="0.0.1"'], "does not have the checkout's version"),
        ("tessera", ["-Wl,--no-as-needed", "-lresolv"], "needs libresolv.so.2"),
    ],
)
def test_unsuitable_program_leaves_no_output(programs, tmp_path, name, options, message):
    copy = shutil.copytree(programs, tmp_path / "programs")
    compile_stand_in(copy / name, *options)
    done = make(copy, tmp_path / "output")
    assert done.returncode == 1 and message in done.stderr, done.stderr
    assert list(tmp_path.iterdir()) == [copy]


def test_unusable_key_is_rejected(programs, tmp_path):
    for key, message in ((new_key("ed25519"), "an RSA key"), ("0" * 40, "failed to sign"), ("Test", "a fingerprint")):
        done = make(programs, tmp_path / "output", TESSERA_SIGNING_KEY=key)
        assert done.returncode == 1 and message in done.stderr, done.stderr


def test_existing_files_are_not_replaced(programs):
    assert "exists and is not empty" in make(programs, programs).stderr
