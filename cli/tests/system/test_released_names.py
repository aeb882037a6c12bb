"""Every public name and reply field of a release still exists."""

import pytest

from released.archive import freeze, missing_lines
from released.names import is_hidden_alias

pytestmark = pytest.mark.deploy


def test_no_name_is_gone(tmp_path):
    gone = [name for name in missing_lines(freeze("names.txt", tmp_path)) if not is_hidden_alias(name)]
    assert not gone, "\n".join(gone)


def test_only_accepted_names_count_as_aliases():
    assert is_hidden_alias("cli tessera app create")
    for name in ("gone", "token gone", "why gone", "token list --gone", "token check --gone", "app add --type gone"):
        assert not is_hidden_alias(f"cli tessera {name}")


def test_no_reply_field_is_gone_or_has_another_type(tmp_path):
    gone = missing_lines(freeze("fields.txt", tmp_path))
    assert not gone, "\n".join(gone)
