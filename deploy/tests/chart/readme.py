#!/usr/bin/env python3
"""Regenerates the table of values in the chart's README."""

from pathlib import Path

README = Path(__file__).resolve().parents[2] / "helm/tessera/README.md"


def table() -> str:
    """Builds a Markdown table of the values, their defaults and their comments, in file order."""
    rows, path, comment = [], [], []
    for line in README.with_name("values.yaml").read_text().splitlines():
        stripped = line.strip()
        if stripped.startswith("# -- "):
            comment = [stripped[5:]]
        elif stripped.startswith("# ") and comment:
            comment.append(stripped[2:])
        elif stripped and not stripped.startswith("#"):
            depth = (len(line) - len(line.lstrip())) // 2
            key, value = stripped.split(":", 1)
            path = [*path[:depth], key]
            if comment:
                shown = value.strip() or "see values.yaml"
                rows.append(f"| `{'.'.join(path)}` | `{shown}` | {' '.join(comment)} |")
            comment = []
        else:
            comment = []
    return "\n".join(["| key | default | meaning |", "|---|---|---|", *rows]) + "\n"


def readme() -> str:
    """Returns README.md with an up-to-date values table."""
    begin, end = "<!-- values: written by `deploy/tests/chart/readme.py` -->\n", "<!-- end of values -->\n"
    text = README.read_text()
    head, rest = text.split(begin)
    return head + begin + table() + end + rest.split(end)[1]


if __name__ == "__main__":
    README.write_text(readme())
