"""Every public name and reply field of a release still exists."""

import pytest

from released.archive import current_lines
from released.listings import NOT_COVERED, breaks, without_fields
from released.names import is_hidden_alias

pytestmark = pytest.mark.deploy
# The starts of the lines for which CHANGELOG.md has an upgrade step.
REMOVED = (
    "cli tessera doctor --from",
    "cli tessera doctor --full",
    "cli tessera doctor --upgrade",
    "cli tessera token import --strict",
)


@pytest.fixture(scope="module")
def names(directory):
    return current_lines("names.txt", directory)


@pytest.fixture(scope="module")
def fields(directory):
    return current_lines("fields.txt", directory)


def is_announced(line):
    return line.startswith(REMOVED)


def test_no_name_is_gone(names):
    if report := breaks("names.txt", names, lambda line: is_announced(line) or is_hidden_alias(line)):
        pytest.fail(report)


def test_only_accepted_names_count_as_aliases():
    assert is_hidden_alias("cli tessera app create")
    for name in ("gone", "token gone", "why gone", "token list --gone", "token check --gone", "app add --type gone"):
        assert not is_hidden_alias(f"cli tessera {name}")


def test_no_reply_field_is_gone_or_has_another_type(fields):
    if report := breaks("fields.txt", fields, is_announced):
        pytest.fail(report)


def test_every_command_and_route_has_a_call_or_a_reason(names, fields):
    uncovered = without_fields(names, fields)
    assert not (new := sorted(uncovered - NOT_COVERED.keys())), f"add calls to released/calls.txt for {new}"
    assert not (stale := sorted(NOT_COVERED.keys() - uncovered)), f"remove {stale} from released/listings.py"


@pytest.mark.parametrize(
    ("part", "old", "new", "now"),
    [
        ("fields.txt", "/a: .b number", "/a: .b integer", None),
        ("fields.txt", "/a: .b integer", "/a: .b number", "/a: .b number"),
        ("fields.txt", "/a: .b string", "/a: .c string", "gone"),
        ("names.txt", "metric a gauge", "metric a counter", "metric a counter"),
    ],
)
def test_a_break_names_the_release_and_the_current_line(tmp_path, part, old, new, now):
    (tmp_path / "1.0").mkdir()
    (tmp_path / "1.0" / part).write_text(old)
    assert breaks(part, {new}, frozen=tmp_path).splitlines()[1:] == ([f"release 1.0: {old}", f"    now: {now}"] if now else [])
