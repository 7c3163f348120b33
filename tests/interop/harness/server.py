"""Starts a fresh server for the run, or takes one that is there."""

import contextlib
import dataclasses
import os
import pathlib
import random
import socket
import struct
import subprocess
import tempfile
import time

START_S = 60
STOP_S = 20
REQUEST_THREADS = "KAFKA_RAUDAL_REQUEST_THREADS"
CLUSTER_ID = "aW50ZXJvcC1jbHVzdGVyLQ"
# Below those that the kernel gives to whoever dials.
PORTS = range(10_240, 28_000)
# The size, API key, version, correlation ID and a null client ID.
API_VERSIONS_REQUEST = struct.pack(">ihhih", 10, 18, 0, 0, -1)

PROPERTIES = """\
process.roles=broker,controller
node.id={node_id}
controller.quorum.voters={node_id}@127.0.0.1:{control_port}
listeners=PLAINTEXT://127.0.0.1:{port},CONTROLLER://127.0.0.1:{control_port}{others}
advertised.listeners=PLAINTEXT://127.0.0.1:{port}{advertised}
controller.listener.names=CONTROLLER
inter.broker.listener.name=PLAINTEXT
log.dirs={data}
offsets.topic.replication.factor=1
transaction.state.log.replication.factor=1
transaction.state.log.min.isr=1
share.coordinator.state.topic.replication.factor=1
share.coordinator.state.topic.min.isr=1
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
    port, control_port = free_port(), free_port()
    data = work / "data"
    properties = work / "server.properties"
    text = PROPERTIES.format(
        node_id=node_id,
        port=port,
        control_port=control_port,
        data=data,
        others="".join(f",{name}://127.0.0.1:{at}" for name, at in listeners.items()),
        advertised="".join(f",{name}://localhost:{at}" for name, at in listeners.items()),
    )
    properties.write_text(text + more)
    command = kafka(kafka_libs, properties) if options.kafka else raudal(options, root, properties)
    log = open(work / "server.log", "wb")
    process = subprocess.Popen(
        command, stdout=log, stderr=subprocess.STDOUT, cwd=work, env=environment()
    )
    try:
        await_port(process, port, work / "server.log")
        yield Target(f"127.0.0.1:{port}", data)
        stop(process)
    finally:
        process.kill()
        process.wait()
        log.close()


def environment() -> dict[str, str]:
    """The server would read KAFKA_* as settings. Only its number of request threads is passed on."""
    return {name: value for name, value in os.environ.items() if name.startswith(REQUEST_THREADS) or not name.startswith("KAFKA_")}


def raudal(options, root, properties):
    binary = pathlib.Path(options.binary or root / "target" / "release" / "raudal").resolve()
    if not binary.is_file():
        raise SystemExit(f"{binary} is missing: run `make build`, or name one with --binary")
    if not options.binary and subprocess.call([root / "tests/fresh", "build", binary]):
        raise SystemExit(1)
    return [str(binary), str(properties)]


def kafka(libs, properties):
    java = ["java", "-Xmx512m", "-cp", f"{libs}/*"]
    storage = [*java, "kafka.tools.StorageTool"]
    subprocess.run(
        [*storage, "format", "-t", CLUSTER_ID, "-c", str(properties)],
        check=True,
        stdout=subprocess.DEVNULL,
    )
    # It reads the keys of identity providers only from places that it is told.
    keys = f"-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls=file:{properties.parent}/keys.json"
    return [*java, keys, "kafka.Kafka", str(properties)]


def await_port(process, port, log):
    """Waits for a response. Raudal binds its port before it registers, and responds only once it is unfenced."""
    deadline = time.monotonic() + START_S
    while time.monotonic() < deadline and process.poll() is None:
        with contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", port), 1) as connection:
            connection.sendall(API_VERSIONS_REQUEST)
            if connection.recv(4096):
                return
        time.sleep(0.05)
    tail = log.read_text(errors="replace")[-3000:]
    raise SystemExit(f"the server did not start (exit code {process.poll()}):\n{tail}")


def stop(process):
    """The clean way; a server that cannot is reported by the exception."""
    if process.poll() is not None:
        raise SystemExit(f"the server ended by itself with exit code {process.returncode}")
    process.terminate()
    process.wait(STOP_S)


def free_port():
    """One that nobody listens on. Chosen by chance, so that test runs side by side do not choose the same."""
    while True:
        with contextlib.suppress(OSError), socket.socket() as probe:
            port = random.choice(PORTS)
            probe.bind(("127.0.0.1", port))
            return port
