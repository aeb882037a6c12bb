#!/usr/bin/env python3
"""Write a program's bill of materials (sbom.cdx.json), its THIRD-PARTY-NOTICES and the LICENSE into a directory."""

import argparse
import json
import shutil
import tomllib
from pathlib import Path
from typing import Any

from components import REPOSITORY, Component, crates, output, packages_of_image, standard_library, system_package

CARGO_OPTIONS = {
    "tessera": ["--package=tessera"],
    "tessera-client": ["--package=tessera", "--no-default-features"],
    "pam_tessera": ["--package=pam-tessera"],
}
# The C runtime and libgcc, which MinGW links statically.
MINGW_PACKAGES = ["mingw-w64-common", "gcc-mingw-w64-base"]


def bill_of_materials(name: str, version: str, components: list[Component]) -> str:
    def entry(part: Component) -> dict[str, Any]:
        licence = {"expression": part.licence} if part.licence else {"license": {"name": "See THIRD-PARTY-NOTICES"}}
        return {"type": "library", "name": part.name, "version": part.version, "purl": part.purl, "licenses": [licence]}

    bill = {
        "bomFormat": "CycloneDX",
        "specVersion": "1.5",
        "version": 1,
        "metadata": {"component": {"type": "application", "name": name, "version": version}},
        "components": [entry(component) for component in components],
    }
    return json.dumps(bill, indent=1) + "\n"


def notices(name: str, version: str, components: list[Component]) -> str:
    lines = [f"{name} {version} contains the following third-party software. The numbered licence texts follow the list."]
    numbers: dict[str, int] = {}
    for component in components:
        if component.texts:
            licence = f" ({component.licence})" if component.licence else ""
            lines += ["", f"{component.name} {component.version}{licence}", component.origin]
        for title, text in component.texts.items():
            lines.append(f"{title}: text {numbers.setdefault(text.strip(), len(numbers) + 1)}")
    for text, number in numbers.items():
        lines += ["", f" Text {number} ".center(80, "="), "", text]
    return "\n".join(lines) + "\n"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", choices=CARGO_OPTIONS)
    parser.add_argument("directory", type=Path)
    parser.add_argument("--target", help="Rust target of the program (default: this machine)")
    parser.add_argument("--image", type=Path, metavar="ROOT", help="also cover the other files of this root filesystem")
    options = parser.parse_args()

    target = options.target or output("rustc", "--print", "host-tuple")
    components = [*crates(CARGO_OPTIONS[options.program], target), standard_library()]
    if target.endswith("windows-gnu"):
        components += map(system_package, MINGW_PACKAGES)
    if options.image:
        components += map(system_package, packages_of_image(options.image))

    name = "tessera-image" if options.image else options.program
    version = tomllib.loads((REPOSITORY / "Cargo.toml").read_text())["workspace"]["package"]["version"]
    options.directory.mkdir(parents=True, exist_ok=True)
    (options.directory / "sbom.cdx.json").write_text(bill_of_materials(name, version, components))
    (options.directory / "THIRD-PARTY-NOTICES").write_text(notices(name, version, components), encoding="utf-8")
    shutil.copyfile(REPOSITORY / "LICENSE", options.directory / "LICENSE")


if __name__ == "__main__":
    main()
