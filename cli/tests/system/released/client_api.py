"""Lists the public API of the crate `client` from rustdoc's JSON, so that a breaking change removes a line.

A compatible change only adds lines. Whatever this module cannot describe is an error, so that nothing goes unguarded.
"""

import json
import os
import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from harness.paths import REPOSITORY, TARGET
from harness.process import run

# Programs cannot name these, and they vary with the compiler.
UNSTABLE_TRAITS = {"std::Freeze", "std::UnsafeUnpin", "std::TrivialClone"}
FACADES = {"core": "std", "alloc": "std", "serde_core": "serde"}
JSON_OUTPUT = ["-Zunstable-options", "--output-format=json"]


def client_api(checkout: Path = REPOSITORY) -> set[str]:
    # RUSTC_BOOTSTRAP would make cargo rebuild the dependencies in the usual directory.
    target = TARGET / "client-api"
    environment = os.environ | {"RUSTC_BOOTSTRAP": "tessera_client", "RUSTDOCFLAGS": " ".join(JSON_OUTPUT)}
    package = ["--locked", "--package=tessera-client", f"--target-dir={target}"]
    output = target / "doc/tessera_client.json"
    output.unlink(missing_ok=True)
    messages = run("cargo", "doc", "--no-deps", "--message-format=json", *package, cwd=checkout, env=environment)
    crate = Crate(output)
    lines = crate.lines()
    # The types of a dependency are different types in its next incompatible version.
    for name, version in re.findall(r'#([\w-]+)@((?:0\.)*\d+)[^"]*"', messages):
        if name.replace("-", "_") in crate.exposed_crates:
            lines.add(f"dependency {name} {version}")
    return lines


def tagged(value: Any) -> tuple[str, Any]:
    """Splits a serialized Rust enum into its variant and content."""
    return (value, None) if isinstance(value, str) else next(iter(value.items()))


class Crate:
    def __init__(self, file: Path) -> None:
        document = json.loads(file.read_text())
        self.index, self.paths = ({int(key): item for key, item in document[part].items()} for part in ("index", "paths"))
        self.exports = sorted(self.exported(self.index[document["root"]], ""), key=lambda export: -len(export[0]))
        self.names = {item["id"]: path for path, item in self.exports}
        self.exposed_crates: set[str] = set()

    def lines(self) -> set[str]:
        return {line for path, item in self.exports for line in self.describe(path, item)}

    def items(self, ids: list[int | None]) -> list[Any]:
        return [self.index[number] for number in ids if number is not None]

    def exported(self, module: Any, prefix: str) -> Iterator[tuple[str, Any]]:
        for item in self.items(module["inner"]["module"]["items"]):
            name = item["name"]
            if use := item["inner"].get("use"):
                assert use["id"] in self.index and not use["is_glob"], f"cannot describe the re-export of {use['source']}"
                name, item = use["name"], self.index[use["id"]]
            if "module" in item["inner"]:
                yield from self.exported(item, f"{prefix}{name}::")
            else:
                yield prefix + name, item

    def describe(self, path: str, item: Any) -> Iterator[str]:
        kind, inner = tagged(item["inner"])
        is_exhaustive = "non_exhaustive" not in item["attrs"]
        match kind:
            case "struct" | "variant":
                yield f"{path}: {kind}{self.generics(inner)}"
                shape, content = tagged(inner["kind"])
                ids = content if shape == "tuple" else content["fields"] if content else []
                yield from (f"{path}.{one['name']}: {self.type(one['inner']['struct_field'])}" for one in self.items(ids))
                if is_exhaustive and None not in ids and not (isinstance(content, dict) and content["has_stripped_fields"]):
                    yield f"{path}: exhaustive {shape} {{{', '.join(sorted(one['name'] for one in self.items(ids)))}}}"
            case "enum":
                yield f"{path}: enum{self.generics(inner)}"
                variants = self.items(inner["variants"])
                for variant in variants:
                    yield from self.describe(f"{path}::{variant['name']}", variant)
                if is_exhaustive and not inner["has_stripped_variants"]:
                    # Casts and a derived `Ord` depend on the order.
                    yield f"{path}: exhaustive {{{', '.join(variant['name'] for variant in variants)}}}"
            case "function":
                yield f"{path}: {self.signature(inner)}"
                if inner["header"]["is_const"]:
                    yield f"{path}: const fn"
            case "constant" | "assoc_const" | "type_alias" | "assoc_type":
                yield f"{path}: {kind}{self.generics(inner)} {self.type(inner['type'])}"
            case _:
                raise AssertionError(f"cannot describe the {kind} {path}")
        for block in self.items(inner.get("impls", [])):
            yield from self.implementation(path, block["inner"]["impl"])

    def implementation(self, path: str, block: Any) -> Iterator[str]:
        if block["blanket_impl"] or block["is_negative"]:
            return
        members, path = self.items(block["items"]), path + self.generics(block)
        if block["trait"]:
            if (trait := self.path(block["trait"])) in UNSTABLE_TRAITS:
                return
            yield (path := f"{path}: impl {trait} for {self.type(block['for'])}")
            members = [member for member in members if "assoc_type" in member["inner"]]
        for member in members:
            yield from self.describe(f"{path}::{member['name']}", member)

    def signature(self, function: Any) -> str:
        inputs = ", ".join("self: " * (name == "self") + self.type(value) for name, value in function["sig"]["inputs"])
        qualifiers = "".join(f"{word} " for word in ("async", "unsafe") if function["header"][f"is_{word}"])
        return f"{qualifiers}fn{self.generics(function)}({inputs}) -> {self.type(function['sig']['output'])}"

    def generics(self, inner: Any) -> str:
        generics, parts = inner.get("generics", {}), []
        for parameter in generics.get("params", []):
            kind, content = tagged(parameter["kind"])
            if kind == "lifetime":
                parts.append(" + ".join([parameter["name"], *content["outlives"]]))
            elif not content["is_synthetic"]:
                parts.append(f"{parameter['name']}: {self.bounds(content['bounds'])}")
        for predicate in (one["bound_predicate"] for one in generics.get("where_predicates", [])):
            parts.append(f"{self.type(predicate['type'])}: {self.bounds(predicate['bounds'])}")
        return f"<{', '.join(parts)}>" if parts else ""

    def bounds(self, bounds: list[Any]) -> str:
        return " + ".join(sorted(map(self.type, bounds)))

    def path(self, path: Any) -> str:
        """Omits the modules of other crates, because rustdoc reports the private ones."""
        if not (name := self.names.get(path["id"])):
            known = self.paths.get(path["id"])
            assert known and known["crate_id"], f"{path['path']} is part of the API, but is not exported"
            crate = FACADES.get(known["path"][0], known["path"][0])
            self.exposed_crates.add(crate)
            name = f"{crate}::{known['path'][-1]}"
        return name + (self.type(path["args"]) if path["args"] else "")

    def type(self, value: Any) -> str:
        """Formats a type, a bound or generic arguments."""
        kind, inner = tagged(value or {"tuple": []})
        match kind:
            case "primitive" | "generic" | "lifetime" | "outlives":
                return inner
            case "type" | "equality":
                return self.type(inner)
            case "resolved_path":
                return self.path(inner)
            case "borrowed_ref":
                lifetime = f"{inner['lifetime']} " if inner["lifetime"] else ""
                return f"&{lifetime}{'mut ' * inner['is_mutable']}{self.type(inner['type'])}"
            case "tuple":
                return f"({', '.join(map(self.type, inner))})"
            case "function_pointer":
                return self.signature(inner)
            case "slice":
                return f"[{self.type(inner)}]"
            case "array":
                return f"[{self.type(inner['type'])}; {inner['len']}]"
            case "impl_trait":
                return f"impl {self.bounds(inner)}"
            case "dyn_trait":
                return f"dyn {' + '.join(sorted(self.path(one['trait']) for one in inner['traits']))}"
            case "trait_bound":
                return "?" * (inner["modifier"] == "maybe") + self.path(inner["trait"])
            case "parenthesized":
                return f"({', '.join(map(self.type, inner['inputs']))}) -> {self.type(inner['output'])}"
            case "angle_bracketed":
                constraints = [f"{one['name']} = {self.type(one['binding'])}" for one in inner["constraints"]]
                arguments = [*map(self.type, inner["args"]), *constraints]
                return f"<{', '.join(arguments)}>" if arguments else ""
        raise AssertionError(f"cannot describe {value}")
