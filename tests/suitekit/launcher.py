"""Configures, starts and stops the nodes of Raudal or Apache Kafka, and other programs that run in the background."""

import collections
import contextlib
import dataclasses
import os
import random
import socket
import ssl
import struct
import subprocess
from collections.abc import Callable, Iterator, Mapping, Sequence
from pathlib import Path

from .waiting import eventually

START_S, STOP_S = 180, 60
REQUEST_THREADS = "KAFKA_RAUDAL_REQUEST_THREADS"
CLUSTER_ID = "J7s9e8PPTKOO47PxzI39VA"
# The size, API key, version, correlation ID and a null client ID.
API_VERSIONS_REQUEST = struct.pack(">ihhih", 10, 18, 0, 0, -1)
# The oldest are closed, because a benchmark starts hundreds of clusters.
PLACEHOLDERS: collections.deque[socket.socket] = collections.deque(maxlen=100)

Ports = Mapping[str, int]


def reserve_port() -> int:
    """As in crates/lab/src/ports.rs, a socket that does not listen keeps other tests away while a server is down."""
    placeholder = socket.socket()
    PLACEHOLDERS.append(placeholder)
    while True:
        port = random.randrange(10_240, 28_000)
        with contextlib.suppress(OSError):
            placeholder.bind(("127.0.0.1", port))
            placeholder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            return port


def environment() -> dict[str, str]:
    """A server would read KAFKA_* as settings. Only its number of request threads is passed on."""
    return {k: v for k, v in os.environ.items() if k.startswith(REQUEST_THREADS) or not k.startswith("KAFKA_")}


def properties(settings: Mapping[str, object], prefix: str = "") -> str:
    return "".join(f"{prefix}{key}={value}\n" for key, value in settings.items() if value is not None)


def replication(replicas: int) -> str:
    """The properties for the replication of new and internal topics."""
    topics = ["default", "offsets.topic", "transaction.state.log", "share.coordinator.state.topic"]
    factors = {f"{topic}.replication.factor": replicas for topic in topics}
    return properties(factors | {f"{topic}.min.isr": 2 if replicas >= 3 else 1 for topic in topics[2:]})


class Process:
    """A program that runs in the folder of its log. The log has the output of all its starts."""

    def __init__(self, log: Path, command: Callable[[], Sequence[object]]) -> None:
        """`command` is called for each start."""
        self.log, self.command, self.environment = log.absolute(), command, environment()
        self.process: subprocess.Popen[bytes] | None = None

    def start(self, prefix: Sequence[str] = ()) -> "Process":
        with self.log.open("ab") as log:
            self.process = subprocess.Popen(
                [*prefix, *map(str, self.command())],
                stdin=subprocess.DEVNULL, stdout=log, stderr=log, cwd=self.log.parent, env=self.environment,
            )
        return self

    def kill(self) -> None:
        if self.process:
            self.process.kill()
            self.process.wait()

    def stop(self, seconds: float | None = STOP_S) -> None:
        """Sends SIGTERM. Fails if the program has already exited, or does not exit in time."""
        self.check_running()
        assert self.process
        self.process.terminate()
        self.process.wait(seconds)

    def is_running(self) -> bool:
        return self.process is not None and self.process.poll() is None

    def check_running(self) -> None:
        if not self.is_running():
            raise RuntimeError(f"exited with code {self.process and self.process.returncode}: {self.tail()}")

    def output(self) -> str:
        return self.log.read_text(errors="replace") if self.process else ""

    def tail(self) -> str:
        return f"--- {self.log}\n{self.output()[-3000:]}"

    def until(
        self, what: str, condition: Callable[[], object], seconds: float = START_S, pause_s: float = 0.2
    ) -> None:
        """Calls `eventually`, but fails as soon as the program has exited. An OSError counts as false."""

        def holds() -> object:
            self.check_running()
            return condition()

        eventually(what, holds, seconds, pause_s, ignoring=OSError, details=self.tail)


@dataclasses.dataclass
class Raudal:
    binary: Path

    def format(self, configuration: Path) -> None:
        """Raudal formats an empty directory when it starts."""

    def command(self, configuration: Path) -> list[object]:
        return [self.binary, configuration]


@dataclasses.dataclass
class Kafka:
    libs: Path
    jvm_options: Sequence[str] = ("-Xmx512m",)

    def format(self, configuration: Path) -> None:
        tool = ["java", "-Xmx512m", "-cp", f"{self.libs}/*", "kafka.tools.StorageTool"]
        command = [*tool, "format", "--ignore-formatted", "-t", CLUSTER_ID, "-c", str(configuration)]
        if (done := subprocess.run(command, capture_output=True, text=True)).returncode:
            raise RuntimeError(f"cannot format {configuration}: {done.stdout[-1500:]}{done.stderr[-1500:]}")

    def command(self, configuration: Path) -> list[object]:
        return ["java", *self.jvm_options, "-cp", f"{self.libs}/*", "kafka.Kafka", configuration]


class Node(Process):
    """A server whose folder has server.properties, server.log and data.

    `ports` has the port of each listener, and clients use the first. The listeners determine the node's roles.
    """

    def __init__(
        self, server: Raudal | Kafka, number: int, folder: Path, ports: Ports | None = None, host: str = "127.0.0.1"
    ) -> None:
        self.server, self.number, self.folder, self.host = server, number, folder.absolute(), host
        self.ports = ports or {"PLAINTEXT": reserve_port(), "CONTROLLER": reserve_port()}
        self.port = next(iter(self.ports.values()))
        self.address = f"{host}:{self.port}"
        # Set by a suite whose first listener uses TLS.
        self.tls: ssl.SSLContext | None = None
        self.data, self.configuration = self.folder / "data", self.folder / "server.properties"
        self.data.mkdir(parents=True, exist_ok=True)
        super().__init__(self.folder / "server.log", lambda: self.server.command(self.configuration))

    def properties(self, cluster: Sequence["Node"]) -> str:
        """The node's roles, listeners and quorum. A suite appends its own properties, which may override these."""
        listeners = {name: f"{name}://{self.host}:{port}" for name, port in self.ports.items()}
        advertised = [listener for name, listener in listeners.items() if name != "CONTROLLER"]
        voters = [node for node in cluster if "CONTROLLER" in node.ports]
        return properties({
            "process.roles": ",".join(["broker"] * bool(advertised) + ["controller"] * (self in voters)),
            "node.id": self.number,
            "controller.quorum.voters": ",".join(f"{n.number}@{n.host}:{n.ports['CONTROLLER']}" for n in voters),
            "controller.listener.names": "CONTROLLER",
            "listeners": ",".join(listeners.values()),
            "advertised.listeners": ",".join(advertised) or None,
            "log.dirs": self.data,
        })

    def configure(self, text: str) -> None:
        """Writes the properties file, and formats the node's directories."""
        self.configuration.write_text(text)
        self.server.format(self.configuration)

    def await_response(self, seconds: float = START_S) -> None:
        """Raudal opens its port before it registers, and responds only once it is unfenced."""

        def response() -> bytes:
            connection = socket.create_connection((self.host, self.port), 5)
            with self.tls.wrap_socket(connection, server_hostname=self.host) if self.tls else connection as link:
                link.sendall(API_VERSIONS_REQUEST)
                return link.recv(4096)

        self.until(f"node {self.number} responds", response, seconds, pause_s=0.02)

    def await_open_port(self) -> None:
        """Only for a measurement that includes the rest of the start."""

        def is_open() -> bool:
            with socket.create_connection((self.host, self.port), 1):
                return True

        self.until(f"node {self.number} listens", is_open, pause_s=0.02)


def bootstrap(nodes: Sequence[Node]) -> str:
    return ",".join(node.address for node in nodes)


@contextlib.contextmanager
def running(nodes: Sequence[Node]) -> Iterator[None]:
    """Starts configured brokers, waits until all respond, and kills them at the end."""
    with contextlib.ExitStack() as stack:
        for node in nodes:
            stack.callback(node.start().kill)
        for node in nodes:
            node.await_response()
        yield
