"""A secured cluster under default Java clients, and the recovery of an empty broker under that load."""

import contextlib
import dataclasses
import json
import os
import pathlib
import shutil
import ssl
import subprocess
import threading
import time
from collections.abc import Callable, Iterator
from typing import Any

from . import targets, window
from .cluster import Cluster, Node
from .session import Session, Tools

Row = dict[str, Any]

SOURCE = pathlib.Path(__file__).resolve().parent.parent / "clients" / "Production.java"
# Three Kafka brokers and the clients sustain this rate on two cores without saturating them.
RECORDS_S = 1000
BACKLOG_BYTES = 5 * 10**9
# The clients run in a JVM too, so both targets get this warm-up in addition to their own.
CLIENTS_WARM_S = 15
SETTLE_S = 3
CLIENTS_TIMEOUT_S = 1800

# These lines override the common ones. The listener with the name PLAINTEXT serves the application with SASL_SSL.
SECURITY = """\
listener.security.protocol.map=PLAINTEXT:SASL_SSL,SSL:SSL,CONTROLLER:SSL
inter.broker.listener.name=SSL
listener.name.ssl.ssl.client.auth=required
listener.name.controller.ssl.client.auth=required
ssl.truststore.type=PEM
ssl.truststore.location={certificate}
sasl.enabled.mechanisms=SCRAM-SHA-512
listener.name.plaintext.scram-sha-512.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;
authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
super.users=User:CN=localhost
metadata.log.dir={metadata}
"""


class SecuredCluster(Cluster):
    """The metadata log has a directory of its own, so that the quorum keeps its voter when a broker loses its disk."""

    def text(self, node: Node) -> str:
        common: str = super().text(node)
        return common + SECURITY.format(certificate=self.certificate, metadata=node.folder / "metadata")


@dataclasses.dataclass
class JavaClients:
    process: subprocess.Popen[str]
    log: pathlib.Path

    def call(self, command: str) -> Row:
        assert self.process.stdin and self.process.stdout
        with contextlib.suppress(BrokenPipeError):
            os.write(self.process.stdin.fileno(), f"{command}\n".encode())
        for line in self.process.stdout:
            if line.startswith("{"):
                return dict(json.loads(line))
        raise RuntimeError(f"the Java clients ended during `{command}`: {self.log.read_text()[:1500]}")


def run(tools: Tools, target: targets.Kafka | targets.Raudal) -> Row:
    session = Session(tools, target, SecuredCluster(target, tools.work, is_encrypted=True))
    for node in session.cluster.nodes:
        node.tls = ssl.create_default_context(cafile=session.cluster.certificate)
    try:
        session.cluster.start()
        with java_clients(session) as clients:
            row = steady(session, clients)
            if tools.profiler:
                tools.profiler.name += "-recovery"
            return row | {f"recovery_{name}": value for name, value in recovery(session, clients).items()}
    finally:
        session.cluster.stop()


@contextlib.contextmanager
def java_clients(session: Session) -> Iterator[JavaClients]:
    cluster, log = session.cluster, session.cluster.folder / "clients.log"
    command = ["java", "-Xms512M", "-Xmx512M", "-XX:+UseSerialGC", f"-Dlog4j.configuration=file:{targets.LOG4J}"]
    command += ["-cp", f"{session.tools.kafka.libs}/*", str(SOURCE)]
    command += [cluster.bootstrap, cluster.encrypted["bootstrap"], str(cluster.certificate)]
    with (
        open(log, "w") as errors,
        subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=errors, text=True) as process,
    ):
        watchdog = threading.Timer(CLIENTS_TIMEOUT_S, process.kill)
        try:
            watchdog.start()
            yield JavaClients(process, log)
        finally:
            watchdog.cancel()
            process.kill()


def steady(session: Session, clients: JavaClients) -> Row:
    """The warm-up is long, because the JIT compiler selects code by the number of its calls, and the rate is low."""
    clients.call("create")
    clients.call(f"rate {RECORDS_S}")
    clients.call("start")
    time.sleep(CLIENTS_WARM_S + 2.5 * session.target.warm_s)
    row = measure(session, clients, lambda: time.sleep(session.tools.seconds))
    if row["consumed_per_group"] < 0.9 * row["records"]:
        raise RuntimeError(f"a group consumed {row['consumed_per_group']} of {row['records']} records on average")
    return row | {"offered_records_s": RECORDS_S}


def recovery(session: Session, clients: JavaClients) -> Row:
    """The window opens when the empty broker listens, which leaves out the start of a JVM."""
    node = session.cluster.nodes[-1]
    node.stop()
    clients.call("await-isr 2")
    shutil.rmtree(node.data)
    session.target.format(node.configuration)
    clients.call(f"rate {RECORDS_S // 10}")
    clients.call(f"fill {BACKLOG_BYTES}")
    os.sync()
    clients.call(f"rate {RECORDS_S}")
    time.sleep(SETTLE_S)
    node.start()
    node.await_open_port()
    row = measure(session, clients, lambda: clients.call("await-isr 3"))
    copied = sum(segment.stat().st_size for segment in node.folder.glob("data/*/*.log"))
    if copied < BACKLOG_BYTES:
        raise RuntimeError(f"node {node.number} is in sync with only {copied} bytes")
    return row | {"copied_gb": copied / 1e9}


def measure(session: Session, clients: JavaClients, wait: Callable[[], object]) -> Row:
    seen = session.window()
    seen.open()
    try:
        clients.call("report")
        wait()
        measured = clients.call("report")
    finally:
        seen.close()
    return dict(window.figures(measured, seen.result))
