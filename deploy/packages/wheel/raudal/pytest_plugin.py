"""The fixtures and the hooks that attach logs to failures. pytest finds them through the wheel's entry point."""

from __future__ import annotations

from collections.abc import Generator, Iterator
from typing import Any

import pytest

from ._cluster import Cluster, start_listeners
from ._logs import ClusterLogs

LOGS_TITLE = "Raudal broker logs"

# Every cluster of this process is watched, including those of the user's own fixtures and of conftest.py.
_watched: list[ClusterLogs] = []
start_listeners.append(lambda cluster: _watched.append(ClusterLogs(cluster.directory)))


@pytest.fixture
def kafka_broker(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> Iterator[Cluster]:
    """One new broker for this test. KAFKA_BOOTSTRAP_SERVERS is set to its address."""
    yield from _exported_cluster(request, monkeypatch, brokers=1)


@pytest.fixture
def kafka_cluster(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> Iterator[Cluster]:
    """Three new brokers for this test. KAFKA_BOOTSTRAP_SERVERS is set to their addresses."""
    yield from _exported_cluster(request, monkeypatch, brokers=3)


def _exported_cluster(
    request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch, brokers: int
) -> Iterator[Cluster]:
    options: dict[str, Any] = {}
    # A function's marker comes first, and overrides those of its class and module.
    for marker in request.node.iter_markers("raudal"):
        if marker.args:
            raise TypeError("pytest.mark.raudal takes only keyword arguments, such as topics=['orders']")
        options = {**marker.kwargs, **options}
    options.setdefault("brokers", brokers)
    with Cluster(**options) as cluster:
        for name, value in cluster.env.items():
            if value:
                monkeypatch.setenv(name, value)
            else:
                monkeypatch.delenv(name, raising=False)
        yield cluster


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line(
        "markers", "raudal(**options): the arguments of raudal.Cluster for kafka_broker and kafka_cluster"
    )


def pytest_runtest_logstart() -> None:
    for logs in list(_watched):
        if logs.is_deleted():
            _watched.remove(logs)
            logs.close()
        else:
            logs.begin_test()


# The outermost wrapper sees the final outcome, after pytest has applied xfail.
@pytest.hookimpl(hookwrapper=True, tryfirst=True)
def pytest_runtest_makereport() -> Generator[None, Any, None]:
    report: pytest.TestReport = (yield).get_result()
    if not report.failed:
        return
    for logs in _watched:
        # JUnit XML includes the sections of a traceback, but not those of a report.
        if add_section := getattr(report.longrepr, "addsection", None):
            add_section(LOGS_TITLE, logs.report())
        else:
            report.sections.append((LOGS_TITLE, logs.report()))


def pytest_unconfigure() -> None:
    while _watched:
        _watched.pop().close()
