"""Workloads for three brokers that are 1 ms apart, with clients and a mirror at round trips of up to 100 ms."""

import contextlib
import dataclasses
import functools
import pathlib
import time
from collections.abc import Iterator
from typing import Any

from suitekit.launcher import properties
from suitekit.waiting import eventually

from . import cluster as clusters
from . import delay, targets
from .session import Session, Tools
from .workloads import COST, SPEED, Bar, Workload, at_least

Row = dict[str, Any]

ZONE_MS = 1
ROUND_TRIPS_MS = (ZONE_MS, 30, 100)
# The kernel sizes all of Kafka's socket buffers, and a follower fetches as much as Raudal's leader has in flight.
KAFKA_SETTINGS = {
    "socket.send.buffer.bytes": -1,
    "socket.receive.buffer.bytes": -1,
    "replica.socket.receive.buffer.bytes": -1,
    "replica.fetch.max.bytes": 16 << 20,
    "replica.fetch.response.max.bytes": 16 << 20,
    "log.initial.task.delay.ms": 1000,
}
# One broker leads all partitions, so a client has one connection, as in the measurement of the link alone.
REPLICAS = "1,2,3"
LARGE_BATCH_BYTES = 1_000_000
STORED_BATCH_BYTES = 256 << 10
CONSUMED_BYTES, MIRRORED_BYTES = 200_000_000, 600_000_000
MIRROR_START_S = 30
# Round trips limit the rate of requests, so the JIT compiler takes longer than on loopback.
KAFKA_WARM_S = 170


def port(node: int, round_trip_ms: int) -> int:
    """Fixed ports are safe, because the network namespace is private."""
    return 10_000 + 10 * round_trip_ms + node


def bootstrap(round_trip_ms: int) -> str:
    return f"{delay.address(round_trip_ms)}:{port(1, round_trip_ms)}"


def warmup_s(round_trip_ms: int) -> float:
    """The time that TCP gets to open its windows."""
    return 0.5 + 15 * round_trip_ms / 1e3


class ZonedCluster(clusters.Cluster):
    """Each broker has a listener for each round trip, and replicates over the shortest."""

    def text(self, node: clusters.Node) -> str:
        lines = super().text(node).splitlines()
        settings = dict(line.split("=", 1) for line in lines if not line.startswith("#"))
        settings["inter.broker.listener.name"] = f"MS{ZONE_MS}"
        settings["listener.security.protocol.map"] = "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT"
        for ms in ROUND_TRIPS_MS:
            settings["listeners"] += f",MS{ms}://{delay.LOCAL_ADDRESS}:{port(node.number, ms)}"
            settings["advertised.listeners"] += f",MS{ms}://{delay.address(ms)}:{port(node.number, ms)}"
            settings["listener.security.protocol.map"] += f",MS{ms}:PLAINTEXT"
        return properties(settings)


@dataclasses.dataclass
class ZonedSession:
    session: Session
    link: delay.DelayedLink

    def warm(self) -> None:
        """Uses the code paths of all workloads. The load leaves processor time to the JIT compilers."""
        share = self.session.warm_share_s
        near = {"bootstrap": bootstrap(ZONE_MS), "warmup": 0}
        # Two rounds, because each new kind of request makes the JVM discard some compiled code.
        for _ in range(2):
            self.session.load("consume", topic=self.consumed_topic, secs=share / 2, partition_bytes=1, **near)
            with self.session.topic(1, on=REPLICAS) as topic:
                self.session.load("produce", topic=topic, secs=share / 2, size=1024, batch=16_384, **near)
                self.session.load("produce", topic=topic, secs=2 * share, size=256, batch=0, connections=4, **near)

    @functools.cached_property
    def consumed_topic(self) -> str:
        return self.fill("consumed", 12, CONSUMED_BYTES)

    @functools.cached_property
    def mirrored_topic(self) -> str:
        return self.fill("mirrored", 1, MIRRORED_BYTES)

    def fill(self, topic: str, partitions: int, size_bytes: int) -> str:
        self.session.load("create", topic=topic, partitions=partitions, replicas=1, on=1,
                          configs="min.insync.replicas=1")
        self.session.load("produce", topic=topic, secs=60, warmup=0, size=1024, batch=STORED_BATCH_BYTES,
                          requests=size_bytes // STORED_BATCH_BYTES)
        return topic

    def write(self, kind: str, ms: int, **arguments: int) -> Row:
        row: Row = self.session.measure(kind, 1, {"on": REPLICAS}, warmup_s(ms), bootstrap=bootstrap(ms), **arguments)
        return row

    def latency(self) -> Row:
        """A record needs two round trips: from the producer to the leader, and from there to the followers."""
        round_trip_ms = self.link.measure("ping", ZONE_MS, 0.5)
        row = self.write("produce", ZONE_MS, size=256, batch=0, inflight=1)
        return row | {"above_link_ms": row["ack_p50_ms"] - 2 * round_trip_ms}

    def produce(self, ms: int, batch_bytes: int) -> Row:
        return self.write("produce", ms, size=1024, batch=batch_bytes)

    def consume(self, ms: int) -> Row:
        # The first pass brings back pages that the kernel has evicted.
        self.session.load("consume", topic=self.consumed_topic, once=1, secs=60, warmup=0)
        row: Row = self.session.load("consume", profiled=True, topic=self.consumed_topic, bootstrap=bootstrap(ms),
                                     secs=self.session.tools.seconds, warmup=warmup_s(ms))
        return row

    def mirror(self, ms: int) -> Row:
        """A single broker mirrors one partition from the cluster. The figure is the growth of its log."""
        flow = {"clusters": "A,B", "A.bootstrap.servers": bootstrap(ms), "A->B.enabled": "true",
                "A->B.topics": self.mirrored_topic, "replication.factor": "1"}
        self.session.load("consume", topic=self.mirrored_topic, once=1, secs=60, warmup=0)
        target = dataclasses.replace(self.session.target, name="mirror")
        copy = clusters.Cluster(target, self.session.tools.work, count=1)
        flow["B.bootstrap.servers"] = copy.bootstrap
        with open(copy.nodes[0].configuration, "a") as file:
            file.write("group.initial.rebalance.delay.ms=0\n")
            file.write(properties(flow, "raudal.mirror."))
        log = copy.nodes[0].folder / "data" / f"A.{self.mirrored_topic}-0"
        try:
            copy.start()
            copy.nodes[0].until("the mirror copies a record", lambda: size(log), MIRROR_START_S, pause_s=0.01)
            before, began = await_size(log, 0.1 * MIRRORED_BYTES, warmup_s(ms)), time.monotonic()
            after = await_size(log, 0.95 * MIRRORED_BYTES, self.session.tools.seconds)
            return {SPEED: (after - before) / 1e6 / (time.monotonic() - began), "rss_mb": copy.rss_mb()[0]}
        finally:
            copy.stop()


def size(log: pathlib.Path) -> int:
    return sum(segment.stat().st_size for segment in log.glob("*.log"))


def await_size(log: pathlib.Path, size_bytes: float, timeout_s: float) -> int:
    """Waits until the log has this size or the time is up, and returns its size."""
    with contextlib.suppress(TimeoutError):
        eventually("the log grows", lambda: size(log) >= size_bytes, timeout_s, pause_s=0.01)
    return size(log)


@contextlib.contextmanager
def session(tools: Tools, target: targets.Kafka | targets.Raudal) -> Iterator[Session]:
    cluster = ZonedCluster(target, tools.work)
    try:
        cluster.start()
        yield Session(tools, target, cluster)
    finally:
        cluster.stop()


def link_table(link: delay.DelayedLink) -> str:
    lines = ["| link alone | measured round trip, ms | one connection, MB/s |", "|---|---|---|"]
    for ms in ROUND_TRIPS_MS:
        round_trip_ms, speed = link.measure("ping", ms, 0.5), link.measure("stream", ms, 2 * warmup_s(ms))
        lines.append(f"| {ms} ms | {round_trip_ms:.2f} | {speed:.0f} |")
    return "\n".join(lines)


THROUGHPUT = {SPEED: at_least(1, 1), COST: None}
ALL = [
    Workload("latency", {"ack_p50_ms": None, "above_link_ms": Bar("<=", 0.5, 0.2, is_own=True)}, ZonedSession.latency),
    Workload("produce_16KiB", THROUGHPUT, functools.partial(ZonedSession.produce, ms=ZONE_MS, batch_bytes=16_384)),
    *(Workload(f"produce_{ms}ms", THROUGHPUT,
               functools.partial(ZonedSession.produce, ms=ms, batch_bytes=LARGE_BATCH_BYTES))
      for ms in (ZONE_MS, 100)),
    *(Workload(f"consume_{ms}ms", THROUGHPUT, functools.partial(ZonedSession.consume, ms=ms)) for ms in ROUND_TRIPS_MS),
    *(Workload(f"mirror_{ms}ms", {SPEED: None, "rss_mb": None}, functools.partial(ZonedSession.mirror, ms=ms),
               is_raudal_only=True) for ms in ROUND_TRIPS_MS),
]
