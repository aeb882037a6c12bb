"""Finds the components of a program, and their licence texts."""

import html
import json
import os
import platform
import re
import subprocess
import tomllib
from collections.abc import Iterator
from dataclasses import dataclass
from functools import cache
from pathlib import Path
from typing import Any
from urllib.parse import quote

REPOSITORY = Path(__file__).resolve().parents[2]
EXCEPTIONS_FILE = Path(__file__).with_name("exceptions.toml")
EXCEPTIONS = tomllib.loads(EXCEPTIONS_FILE.read_text())
LICENCE_FILE = re.compile(r"licen[cs]e|copying|copyright|notice", re.IGNORECASE)
# Distinguishes a licence from a file that only names one.
GRANT = re.compile(r"hereby\s+grant|permission\s+(to\s+use|is\s+granted)|redistribution\s+and\s+use|may\s+use,", re.IGNORECASE)


@dataclass
class Component:
    name: str
    version: str
    purl: str
    # An SPDX expression. Debian's packages state none.
    licence: str | None
    origin: str
    # By title. Empty only for Tessera's own crates.
    texts: dict[str, str]


def output(*command: str) -> str:
    return subprocess.run(command, cwd=REPOSITORY, stdout=subprocess.PIPE, encoding="utf-8", check=True).stdout.strip()


def read(path: Path) -> str:
    return path.read_text(encoding="utf-8", errors="replace")


@cache
def rust_documents() -> Path:
    directory = Path(output("rustc", "--print", "sysroot")) / "share/doc/rust"
    if not (directory / "COPYRIGHT-library.html").exists():
        raise SystemExit(f"error: {directory} lacks the licences of the standard library; use a toolchain from rustup")
    return directory


def standard_texts(*licences: str) -> dict[str, str]:
    return {f"Standard text of {name}": read(rust_documents() / f"licenses/{name}.txt") for name in licences}


def crates(options: list[str], target: str) -> Iterator[Component]:
    """Yields the crates that `cargo build` links with these options, and what they bundle."""
    # `cargo metadata` alone would merge the features of the whole workspace.
    tree = output("cargo", "tree", "--locked", "--edges=normal,no-proc-macro", "--prefix=none", "--target", target, *options)
    metadata = json.loads(output("cargo", "metadata", "--locked", "--format-version=1", "--filter-platform", target))
    packages = {(package["name"], package["version"]): package for package in metadata["packages"]}
    for key in sorted(set(re.findall(r"^(\S+) v(\S+)", tree, re.MULTILINE))):
        yield crate(packages[key])
        yield from bundled_in(packages[key])


def crate(package: dict[str, Any]) -> Component:
    name, version = package["name"], package["version"]
    purl, licence = f"pkg:cargo/{name}@{quote(version)}", package["license"].replace("/", " OR ")
    if package["source"] is None:
        return Component(name, version, purl, licence, "Part of Tessera", {})
    directory = Path(package["manifest_path"]).parent
    files = sorted(str(Path(parent, file)) for parent, _, files in os.walk(directory) for file in files)
    paths = [file.removeprefix(f"{directory}/") for file in files if not file.endswith((".rs", ".a", ".toml"))]
    texts = {path: read(directory / path) for path in paths if LICENCE_FILE.search(path)}
    origin = f"Source code: https://crates.io/crates/{name}/{version}"
    if not any(GRANT.search(text) for text in texts.values()):
        chosen = EXCEPTIONS["without-text"].get(name)
        if chosen not in licence.split(" OR "):
            raise SystemExit(f"error: {name} {version} ({licence}) has no licence text; choose one in {EXCEPTIONS_FILE}")
        origin += f"\nThe crate has no licence file. Its authors: {', '.join(package['authors'])}"
        texts |= standard_texts(chosen)
    return Component(name, version, purl, licence, origin, texts)


def bundled_in(package: dict[str, Any]) -> Iterator[Component]:
    owner, directory = package["name"], Path(package["manifest_path"]).parent

    def extract(path: str, pattern: str) -> str:
        found = re.search(pattern, read(directory / path), re.DOTALL)
        if not found:
            raise SystemExit(f"error: {path} of {owner} does not match {pattern}; update {EXCEPTIONS_FILE}")
        return ".".join(found.groups())

    compiles_c = any(need["name"] in ("cc", "cmake") and need["kind"] == "build" for need in package["dependencies"])
    if compiles_c and owner not in EXCEPTIONS["bundled"]:
        raise SystemExit(f"error: {owner} compiles C code; list that code in {EXCEPTIONS_FILE}")
    for entry in EXCEPTIONS["bundled"].get(owner, []):
        name, version, licence = entry["name"], extract(*entry["version"]), entry["licence"]
        texts = {entry["text"][0]: extract(*entry["text"])} if "text" in entry else standard_texts(licence)
        yield Component(name, version, f"pkg:generic/{name}@{version}", licence, f"Bundled in {owner}", texts)


def standard_library() -> Component:
    version = output("rustc", "--version").split()[1]
    page = html.unescape(re.sub(r"<[^>]*>", "", read(rust_documents() / "COPYRIGHT-library.html")))
    texts = {"COPYRIGHT-library.html": re.sub(r"\n\s*\n", "\n\n", page)}
    # The page names these licences for the library's own files, without their texts. LLVM's covers compiler-builtins.
    texts |= standard_texts("Apache-2.0", "MIT", "BSD-2-Clause", "Unicode-3.0", "LLVM-exception")
    licence, origin = "(Apache-2.0 OR MIT) AND Unicode-3.0", "The Rust standard library and its dependencies"
    return Component("rust-std", version, f"pkg:generic/rust-std@{version}", licence, origin, texts)


def system_package(package: str) -> Component:
    fields = "${Package} ${Version} ${Architecture} ${source:Package} ${source:Version}"
    name, version, architecture, *source = output("dpkg-query", "--show", "--showformat", fields, package).split()
    system = platform.freedesktop_os_release()
    texts = {"copyright": read(Path("/usr/share/doc", name, "copyright"))}
    for licence in sorted(set(re.findall(r"/usr/share/common-licenses/[\w.-]*\w", texts["copyright"]))):
        texts[licence] = read(Path(licence))
    purl = f"pkg:deb/{system['ID']}/{name}@{quote(version)}?arch={architecture}"
    origin = f"Source code: the source package {' '.join(source)} of {system['PRETTY_NAME']}"
    return Component(name, version, purl, None, origin, texts)


def packages_of_image(root: Path) -> list[str]:
    """Returns the packages of this system from which deploy/image/assemble-root has copied files."""
    originals = [("/" / library.relative_to(root)).resolve() for library in root.rglob("*.so*")]
    # dpkg may know a file with or without /usr.
    patterns = ["*" + str(path).removeprefix("/usr") for path in originals]
    owners = {line.split(": ")[0] for line in output("dpkg-query", "--search", *patterns).splitlines()}
    return sorted(owners | {"ca-certificates"})
