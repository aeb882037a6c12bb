"""A pytest plug-in with the cluster fixtures. It also checks the tier marks, and shows the logs when a test fails."""

import contextlib
from collections.abc import Callable, Generator, Iterator
from pathlib import Path
from typing import Any

import pytest

from harness.cluster import Cluster
from harness.debian import build_package
from harness.process import LOGS

# See ./test.
TIERS = ("servers", "deploy", "benches", "long", "kubernetes", "platforms", "artefacts", "soak")


def pytest_configure(config: pytest.Config) -> None:
    for tier in TIERS:
        config.addinivalue_line("markers", f"{tier}: runs in `./test {tier}`")


@pytest.hookimpl(tryfirst=True)
def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    """Runs before `-m` deselects anything, because a test without a tier would never run."""
    if wrong := [item.nodeid for item in items if len({mark.name for mark in item.iter_markers()} & set(TIERS)) != 1]:
        raise pytest.UsageError(*(f"{name} needs exactly one of the marks {', '.join(TIERS)}" for name in wrong))


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport() -> Generator[None, pytest.TestReport, pytest.TestReport]:
    report = yield
    if report.failed:
        for log in sorted(LOGS):
            with contextlib.suppress(OSError):
                report.sections.append((str(log), log.read_text(errors="replace")[-3000:]))
    return report


@pytest.fixture
def tmp_path(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Replaces pytest's fixture, which deletes the directory inside the sandbox, along with whatever is mounted there."""
    return tmp_path_factory.mktemp("case")


@pytest.fixture(scope="module")
def directory(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A temporary directory that the cases of a file share."""
    return tmp_path_factory.mktemp("file")


@pytest.fixture(scope="module")
def new_cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Callable[..., Cluster]]:
    """Takes the arguments of `Cluster` after the directory. The clusters end with the file."""
    with contextlib.ExitStack() as clusters:

        def new(size: int = 1, **options: Any) -> Cluster:
            return clusters.enter_context(Cluster(tmp_path_factory.mktemp("cluster"), size, **options))

        yield new


@pytest.fixture(scope="module")
def cluster(new_cluster: Callable[..., Cluster]) -> Cluster:
    """One running node, over HTTP. A file that needs something else overrides this fixture."""
    return new_cluster().create().start()


@pytest.fixture(scope="module")
def package(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The Debian package of the program, built once per run."""
    return build_package("tessera", tmp_path_factory.getbasetemp())


@pytest.fixture(scope="module")
def pam_package(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The Debian package of the PAM module, built once per run."""
    return build_package("libpam-tessera", tmp_path_factory.getbasetemp())
