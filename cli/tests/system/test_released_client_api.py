"""Programs that were written against a release of the crate `client` still compile."""

import os

import pytest

from harness.process import run
from released.archive import current_lines
from released.client_api import JSON_OUTPUT, Crate
from released.listings import breaks

pytestmark = [pytest.mark.deploy, pytest.mark.no_namespaces]
SAMPLE = """
mod inner {
    #[derive(Clone, Debug)] pub struct Closed { pub a: u8 }
    #[non_exhaustive] pub struct Open { pub b: u8 }
    pub struct Opaque(u16);
    pub enum Choice { One, Two { c: u8 } }
    #[non_exhaustive] pub enum Growing { First }
    impl Opaque { pub const fn get(&self, key: impl Copy) -> Option<u8> { None } }
}
pub use inner::{Choice, Closed, Growing, Opaque, Open};
"""
BREAKING = [
    ("Choice, ", ""),
    ("a: u8", "a: u16"),
    ("a: u8", "a: u8, pub new: u8"),
    ("a: u8", "a: u8, private: u8"),
    ("pub b", "b"),
    ("One,", "One, New,"),
    ("c: u8", "c: u8, new: u8"),
    ("First", "First(u8)"),
    ("pub enum Choice", "#[non_exhaustive] pub enum Choice"),
    ("Clone, ", ""),
    ("(u16)", "(std::rc::Rc<u16>)"),
    ("const fn", "fn"),
    ("&self", "&mut self"),
    ("impl Copy", "impl Copy + Send"),
    ("Option<u8>", "Option<u16>"),
]
COMPATIBLE = [
    ("inner", "moved"),
    ("key", "renamed"),
    ("b: u8", "b: u8, pub new: u8"),
    ("First", "First, New"),
    ("(u16)", "(u32, u8)"),
    ("Clone", "Clone, Default"),
]


def test_no_item_is_gone_or_changed(tmp_path):
    if report := breaks("client-api.txt", current_lines("client-api.txt", tmp_path)):
        pytest.fail(report)


def test_only_breaking_changes_remove_lines(tmp_path):
    changes = BREAKING + COMPATIBLE
    versions = [SAMPLE, *(SAMPLE.replace(*change) for change in changes)]
    (tmp_path / "sample.rs").write_text("".join(f"pub mod v{number} {{{text}}}" for number, text in enumerate(versions)))
    run("rustdoc", "--edition=2024", *JSON_OUTPUT, "sample.rs", cwd=tmp_path, env=os.environ | {"RUSTC_BOOTSTRAP": "1"})
    lines = Crate(tmp_path / "doc/sample.json").lines()
    broken = [
        change for number, change in enumerate(changes, 1) if {line.replace("v0::", f"v{number}::") for line in lines} - lines
    ]
    assert broken == BREAKING
