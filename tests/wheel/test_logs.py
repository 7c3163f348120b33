"""The report of a failed test has its brokers' logs."""

import os
import re
import subprocess
import sys
from pathlib import Path
from xml.etree import ElementTree

import pytest

SUITE = """
import pytest, raudal

def log(cluster, text):
    with open(cluster.directory / "node-1/server.log", "a") as file:
        print(text, file=file)

@pytest.fixture(scope="module")
def shared():
    with raudal.Cluster() as cluster:
        yield cluster

@pytest.fixture
def failing_setup():
    with raudal.Cluster(topics=["seeded"]):
        raise RuntimeError

@pytest.fixture
def failing_teardown(kafka_broker):
    yield
    raise RuntimeError

def test_passes(kafka_broker): pass

@pytest.mark.xfail
def test_fails_as_expected(kafka_broker): assert False

def test_call(kafka_cluster):
    kafka_cluster.restart(2)
    assert False

def test_setup(failing_setup): pass

def test_teardown(failing_teardown): pass

@pytest.mark.raudal(topics=["not a name"])
def test_invalid_topic(kafka_broker): pass

def test_without_a_cluster(): assert False

def test_earlier(shared):
    log(shared, "EARLIER")

def test_later(shared):
    log(shared, "LATER")
    assert False

def test_verbose(shared):
    log(shared, "\\n".join(f"line {number}" for number in range(100_000)))
    assert False
"""


@pytest.fixture(scope="module", params=[[], ["--numprocesses=1"]], ids=["one process", "xdist"])
def run(request, tmp_path_factory):
    """The output of the suite, the failures in its JUnit XML by test, and its TMPDIR."""
    project, temporary = tmp_path_factory.mktemp("project"), tmp_path_factory.mktemp("tmp")
    (project / "test_suite.py").write_text(SUITE)
    command = [sys.executable, "-m", "pytest", "-Werror", "--basetemp=base", "--junit-xml=junit.xml", *request.param]
    environment = os.environ | {"TMPDIR": str(temporary)}
    result = subprocess.run(command, cwd=project, env=environment, capture_output=True, text=True)
    assert (result.returncode, result.stderr) == (1, ""), result.stdout
    cases = ElementTree.parse(project / "junit.xml").iter("testcase")
    return result.stdout, {case.get("name"): "".join(case.itertext()) for case in cases}, temporary


def kept_logs(failure):
    (directory,) = re.findall(r"The whole logs are kept in (.*)", failure)
    return Path(directory)


@pytest.mark.parametrize("name", ["test_call", "test_setup", "test_teardown", "test_invalid_topic"])
def test_a_failure_in_any_phase_has_the_logs(run, name):
    output, failures, _ = run
    assert "serving clients" in failures[name]
    assert "serving clients" in (kept_logs(failures[name]) / "node-1.log").read_text()
    assert str(kept_logs(failures[name])) in output


def test_every_node_has_its_log_across_restarts(run):
    _, failures, _ = run
    logs = sorted(kept_logs(failures["test_call"]).iterdir())
    assert [log.read_text().count("serving clients") for log in logs] == [1, 2, 1]


def test_a_shared_cluster_shows_the_end_of_what_it_logged_during_the_test(run):
    _, failures, _ = run
    later, verbose = failures["test_later"], failures["test_verbose"]
    assert "\nLATER\n" in later and "EARLIER" not in later
    assert "only the last lines:\nline " in verbose and "\nline 99999\n" in verbose and len(verbose) < 30_000
    whole = (kept_logs(later) / "node-1.log").read_text()
    assert [whole.count(text) for text in ("EARLIER", "LATER", "\nline 0\n")] == [1, 1, 1]


def test_only_the_logs_of_failed_tests_remain(run):
    _, failures, temporary = run
    assert "Raudal broker logs" not in failures["test_without_a_cluster"]
    kept = {kept_logs(text) for text in failures.values() if "Raudal broker logs" in text}
    assert set(temporary.iterdir()) == kept and len(kept) == 5
