"""Configures single brokers: Apache Kafka as the source, and Raudal as the target."""

import functools
import subprocess
from pathlib import Path

from suitekit.launcher import Kafka, Node, Raudal, properties, replication, reserve_port

HERE = Path(__file__).resolve().parent
# A JVM that is killed leaves its temporary files, so they are in its own folder.
JVM_OPTIONS = (
    "-Xmx384m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-XX:-UsePerfData", "-Djava.io.tmpdir=.",
    f"-Dlog4j.configuration=file:{HERE}/log4j.properties",
)
DAY_MS = 86_400_000
SOURCE_RETENTION_MS = 90 * DAY_MS
COMMON = replication(1) + properties({
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users": "User:ANONYMOUS",
    "offsets.topic.num.partitions": 2,
    "transaction.state.log.num.partitions": 2,
    "group.initial.rebalance.delay.ms": 0,
    "log.initial.task.delay.ms": 0,
})
SOURCE = COMMON + properties({
    "log.retention.ms": SOURCE_RETENTION_MS,
    "log.cleaner.backoff.ms": 500,
    "log.cleaner.dedupe.buffer.size": 4 << 20,
    "auto.create.topics.enable": "false",
})
# The retention is explicit, because Raudal's default would count from the time at which a record was copied.
TARGET = COMMON + properties({"log.retention.ms": 7 * DAY_MS, "log.retention.check.interval.ms": 500})


class KafkaWithZooKeeper(Kafka):
    def format(self, configuration: Path) -> None:
        """ZooKeeper assigns the cluster ID."""

    def command(self, configuration: Path) -> list[object]:
        return ["java", *self.jvm_options, "-cp", f"{self.libs}/*", HERE / "KafkaWithZooKeeper.java", configuration]


@functools.cache
def jars(version: str) -> Path:
    return Path(subprocess.check_output([HERE.parent / "tools", "kafka-source", version], text=True).strip())


def with_kraft(version: str, folder: Path) -> Node:
    node = Node(Kafka(jars(version), JVM_OPTIONS), 1, folder)
    node.configure(node.properties([node]) + SOURCE)
    return node


def with_zookeeper(version: str, folder: Path, proxy_port: int | None = None) -> Node:
    """The controller reaches the broker through a listener of its own, and so bypasses the proxy."""
    port, internal_port = reserve_port(), reserve_port()
    node = Node(KafkaWithZooKeeper(jars(version), JVM_OPTIONS), 1, folder, {"PLAINTEXT": port})
    internal = f"INTERNAL://{node.host}:{internal_port}"
    node.configure(SOURCE + properties({
        "broker.id": node.number,
        "log.dirs": node.data,
        "zookeeper.connect": f"{node.host}:{reserve_port()}",
        "zookeeper.session.timeout.ms": 60_000,
        "authorizer.class.name": "kafka.security.authorizer.AclAuthorizer",
        "listeners": f"PLAINTEXT://{node.address},{internal}",
        "advertised.listeners": f"PLAINTEXT://{node.host}:{proxy_port or port},{internal}",
        "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,INTERNAL:PLAINTEXT",
        "inter.broker.listener.name": "INTERNAL",
    }))
    return node


def target(binary: Path, folder: Path) -> Node:
    node = Node(Raudal(binary), 1, folder)
    node.configure(node.properties([node]) + TARGET)
    return node
