"""Three brokers in the racks a, b and c, and what an operator does with them."""

import contextlib
import subprocess
from collections.abc import Iterator
from pathlib import Path

from confluent_kafka import KafkaException
from confluent_kafka.admin import AdminClient
from harness import install
from suitekit import launcher
from suitekit.waiting import eventually

from . import TESTS
from .clients import tool

WITHIN_S = 90
RACKS = {1: "a", 2: "b", 3: "c"}
# The suite itself uses the listener PEERS, so that it still reaches a broker that the consumers cannot reach.
LISTENERS = ["PLAINTEXT", "PEERS", "CONTROLLER"]
SETTINGS = {
    "listener.security.protocol.map": ",".join(f"{name}:PLAINTEXT" for name in LISTENERS),
    "inter.broker.listener.name": "PEERS",
    "replica.selector.class": "org.apache.kafka.common.replica.RackAwareReplicaSelector",
    "auto.create.topics.enable": "false",
    "auto.leader.rebalance.enable": "false",
    "offsets.topic.num.partitions": 1,
    "transaction.state.log.num.partitions": 1,
    "group.initial.rebalance.delay.ms": 0,
    "log.cleaner.backoff.ms": 300,
    "log.cleaner.dedupe.buffer.size": 8_000_000,
    "log.retention.check.interval.ms": 500,
    "remote.log.manager.task.interval.ms": 500,
}


def kafka_settings(bucket: Path) -> dict[str, object]:
    return {
        # Raudal's defaults, so that one bound suits the pauses of both.
        "broker.session.timeout.ms": 3000,
        "broker.heartbeat.interval.ms": 500,
        "log.initial.task.delay.ms": 500,
        "remote.log.storage.system.enable": "true",
        "remote.log.storage.manager.class.name": "org.apache.kafka.server.log.remote.storage.LocalTieredStorage",
        "remote.log.storage.manager.class.path": f"{tool('kafka-tiered-storage')}/*",
        "remote.log.metadata.manager.listener.name": "PEERS",
        "rlmm.config.remote.log.metadata.topic.num.partitions": 1,
        "rsm.config.dir": bucket,
    }


class Cluster:
    def __init__(self, programs: Path, is_kafka: bool, work: Path) -> None:
        self.programs, self.is_kafka, self.work = programs, is_kafka, work
        # It stops what the logs need beside the brokers.
        self.cleanup = contextlib.ExitStack()
        (bucket := work / "bucket").mkdir()
        if is_kafka:
            log4j = f"-Dlog4j.configuration=file:{TESTS}/interop/harness/log4j.properties"
            server = launcher.Kafka(install.kafka_libs(TESTS.parent), [*install.JVM_OPTIONS, log4j])
            settings = kafka_settings(bucket)
        else:
            server, settings = launcher.Raudal(programs / "raudal"), {"raudal.remote.url": bucket.as_uri()}
        self.brokers = {
            number: launcher.Node(server, number, work / f"broker-{number}", reserve_ports()) for number in RACKS
        }
        nodes = list(self.brokers.values())
        for node in nodes:
            own = launcher.properties(SETTINGS | settings | {"broker.rack": RACKS[node.number]})
            node.configure(node.properties(nodes) + launcher.replication(3) + own)
        self.peers = ",".join(f"{node.host}:{node.ports['PEERS']}" for node in nodes)
        self.config = {"bootstrap.servers": self.peers, "log_level": 0, "reconnect.backoff.max.ms": 500}
        self.admin = AdminClient(self.config)

    @contextlib.contextmanager
    def running(self) -> Iterator["Cluster"]:
        with launcher.running(list(self.brokers.values())), self.cleanup:
            self.await_replicas()
            yield self

    def kcli(self, *words: object) -> None:
        run_kcli(self.programs, *words, "--bootstrap-server", self.peers)

    def transfer(self, topic: str, leader: int) -> None:
        """Makes a broker the leader, and the preferred one."""
        self.kcli("partition", "transfer", topic, "--to", leader)

    def start(self, number: int) -> None:
        """Starts a stopped broker, and waits until it leads its partitions again."""
        self.brokers[number].start()
        self.brokers[number].await_response()
        self.restore_leaders()

    def restore_leaders(self) -> None:
        self.await_replicas()
        eventually("a preferred election", lambda: self.kcli("partition", "elect-preferred") or True,
                   WITHIN_S, 1, ignoring=RuntimeError)

    def await_replicas(self) -> None:
        def are_in_sync() -> bool:
            metadata = self.admin.list_topics(timeout=5)
            partitions = [partition for topic in metadata.topics.values() for partition in topic.partitions.values()]
            return len(metadata.brokers) == 3 and all(len(one.isrs) == len(one.replicas) for one in partitions)

        eventually("all replicas are in sync", are_in_sync, WITHIN_S, 0.3, ignoring=KafkaException)


def reserve_ports() -> dict[str, int]:
    return {name: launcher.reserve_port() for name in LISTENERS}


def run_kcli(programs: Path, *words: object) -> None:
    command = [str(word) for word in [programs / "kcli", *words]]
    done = subprocess.run(
        command, stdin=subprocess.DEVNULL, capture_output=True, text=True, env=launcher.environment(), timeout=300
    )
    if done.returncode:
        raise RuntimeError(f"{' '.join(command)} exited with code {done.returncode}: {done.stdout}{done.stderr}")
