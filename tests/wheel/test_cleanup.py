"""However pytest ends, no process and no directory of its clusters remains."""

import os
import signal
import subprocess
import sys
from contextlib import contextmanager, suppress
from pathlib import Path

import pytest
from raudal import Cluster
from suitekit.waiting import eventually

# Each test holds its cluster until the file "finish" exists, so all clusters run at the same time.
SUITE = """
import os, pathlib, time

def test_holds_a_cluster(kafka_cluster):
    worker = str(os.getpid())
    kafka_cluster.kcli("topic", "create", "orders")
    kafka_cluster.kcli("produce", "orders", input=worker)
    {action}
    pathlib.Path(worker + ".ready").touch()
    while not os.path.exists("finish"):
        time.sleep(0.1)
    kafka_cluster.kill(kafka_cluster.leader("orders"))
    assert kafka_cluster.kcli("consume", "orders", "--from-beginning", "-n", 1) == worker + "\\n"
"""
FORK = "if os.fork() == 0: time.sleep(3600); os._exit(0)"
WAIT_S = 180


def programs_of(project):
    """The running raudal and kcli processes that descend from the project's pytest."""
    names = []
    for process in Path("/proc").glob("[0-9]*"):
        with suppress(OSError):
            name = (process / "exe").readlink().name
            if name in ("raudal", "kcli") and os.fsencode(f"TMPDIR={project}/") in (process / "environ").read_bytes():
                names.append(name)
    return names


def remains_of(project):
    return programs_of(project) + list((project / "tmp").iterdir())


@contextmanager
def running_pytest(project, workers, action):
    """Yields pytest's process when each worker has its cluster."""
    (project / "tmp").mkdir()
    (project / "test_suite.py").write_text(SUITE.format(action=action))
    command = [sys.executable, "-m", "pytest", "--basetemp=base", "--exitfirst"]
    if workers > 1:
        command += [f"--numprocesses={workers}", "--dist=each"]
    environment = os.environ | {"TMPDIR": str(project / "tmp")}
    with subprocess.Popen(command, cwd=project, env=environment, start_new_session=True) as process:
        try:
            eventually(
                "all clusters run",
                lambda: len(list(project.glob("*.ready"))) == workers or process.poll() is not None,
                WAIT_S,
            )
            assert programs_of(project).count("raudal") == 3 * workers
            assert len(list((project / "tmp").iterdir())) >= workers
            yield process
        finally:
            with suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)


@pytest.mark.parametrize(("workers", "action"), [(8, ""), (1, FORK)], ids=["eight workers", "forked"])
def test_failovers_pass_and_nothing_remains(tmp_path, workers, action):
    with running_pytest(tmp_path, workers, action) as process:
        (tmp_path / "finish").touch()
        assert process.wait(300) == 0
        assert not remains_of(tmp_path)


@pytest.mark.parametrize(
    ("workers", "action", "kill"),
    [
        pytest.param(8, "", os.kill, id="eight workers"),
        pytest.param(1, FORK, os.kill, id="forked"),
        pytest.param(1, "kafka_cluster.restart(1); kafka_cluster.pause(2)", os.kill, id="restarted and paused"),
        pytest.param(1, "kafka_cluster.restart(1)", os.killpg, id="process group"),
    ],
)
def test_nothing_remains_after_sigkill(tmp_path, workers, action, kill):
    with running_pytest(tmp_path, workers, action) as process:
        kill(process.pid, signal.SIGKILL)
        eventually("the clusters are gone", lambda: not remains_of(tmp_path), WAIT_S)


@pytest.mark.filterwarnings("ignore:.*multi-threaded:DeprecationWarning")
def test_close_in_a_forked_child_leaves_the_cluster_running():
    with Cluster() as cluster:
        if (child := os.fork()) == 0:
            try:
                cluster.close()
                os._exit(0)
            finally:
                os._exit(1)
        assert os.waitpid(child, 0) == (child, 0)
        cluster.kcli("topic", "create", "orders")
    assert not cluster.directory.exists()
