"""Starts a fresh server for the run, or takes one that is there."""

import contextlib
import dataclasses
import os
import pathlib
import subprocess
import tempfile

from suitekit import launcher

STOP_S = 20
PROPERTIES = launcher.replication(1) + """\
inter.broker.listener.name=PLAINTEXT
authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
super.users=User:ANONYMOUS
"""


@dataclasses.dataclass
class Target:
    bootstrap: str
    # The server's log directory, if it is ours to look into.
    data: pathlib.Path | None = None


def folder(options):
    """Where the server and the run keep their files: temporary, unless somebody wants to look."""
    if options.keep is None:
        return tempfile.TemporaryDirectory(prefix="raudal-interop-")
    os.makedirs(options.keep)
    return contextlib.nullcontext(os.path.abspath(options.keep))


@contextlib.contextmanager
def running(options, root, work, kafka_libs, node_id=1, more="", listeners={}):
    """`listeners` are those beside PLAINTEXT, each with its port; clients find them at localhost."""
    if options.bootstrap:
        yield Target(options.bootstrap)
        return
    ports = {"PLAINTEXT": launcher.reserve_port(), "CONTROLLER": launcher.reserve_port()} | listeners
    node = launcher.Node(program(options, root, work, kafka_libs), node_id, work, ports)
    others = "".join(f",{name}://localhost:{port}" for name, port in listeners.items())
    node.configure(f"{node.properties([node])}advertised.listeners=PLAINTEXT://{node.address}{others}\n{PROPERTIES}{more}")
    with launcher.running([node]):
        yield Target(node.address, node.data)
        node.stop(STOP_S)


def program(options, root, work, kafka_libs):
    if not options.kafka:
        return launcher.Raudal(raudal(options, root))
    # It reads the keys of identity providers only from places that it is told.
    keys = f"-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls=file:{work}/keys.json"
    return launcher.Kafka(kafka_libs, ["-Xmx512m", keys])


def raudal(options, root):
    binary = pathlib.Path(options.binary or root / "target" / "release" / "raudal").resolve()
    if not binary.is_file():
        raise SystemExit(f"{binary} is missing: run `make build`, or name one with --binary")
    if not options.binary and subprocess.call([root / "tests/fresh", "build", binary]):
        raise SystemExit(1)
    return binary
