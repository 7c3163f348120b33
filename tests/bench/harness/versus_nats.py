"""Raudal beside NATS JetStream. One piece of code measures both; only the encoding of the requests differs."""

import contextlib
import dataclasses
import functools
import itertools
import pathlib
import statistics
import time
from collections.abc import Callable, Iterator
from typing import TypeVar

from suitekit.waiting import eventually

from . import proc, window, wire
from .cluster import Cluster, Node
from .jetstream import Nats, NatsCluster, NatsConnection
from .targets import Raudal

TOPIC = "lone"
VALUE = bytes(range(256))
RECORDS_PER_S = 500
IDLE_S, WARMUP_S = 3, 1
# The pauses of src/probes.rs and src/gap.rs.
START_RETRY_S, FAILOVER_RETRY_S, FAILOVER_INTERVAL_S = 0.002, 0.02, 0.005
# Short, so that a request that is dropped during an election adds little to the pause.
FAILOVER_TIMEOUT_S = 0.1
REQUEST_TIMEOUT_S, GIVE_UP_S = 2, 60
FIGURES = {
    "start_ms": "start to first acknowledged record, ms",
    "idle_mb": "resident memory of an idle node, MB",
    "failover_ms": "longest pause after kill -9 of the leader, ms",
    "p50_us": "lone record: latency p50, µs",
    "p99_us": "lone record: latency p99, µs",
    "cpu_us": "lone record: CPU of three servers, µs",
}

Result = TypeVar("Result")
# Writes one record and waits for its acknowledgement. Raises OSError if there is none.
Write = Callable[[], object]


@dataclasses.dataclass
class RaudalSide:
    binary: pathlib.Path
    load: pathlib.Path
    request: bytes = wire.produce(TOPIC, VALUE)

    def cluster(self, work: pathlib.Path, count: int) -> Cluster:
        return Cluster(Raudal(self.binary), work, count)

    def create_single(self, node: Node) -> None:
        with wire.connect(node.port, REQUEST_TIMEOUT_S) as connection:
            wire.call(connection, wire.create_topic(TOPIC))

    def create_replicated(self, cluster: Cluster) -> Node:
        """Returns the leader. It is the active controller, so that its failure takes a controller election, too."""
        load = functools.partial(window.load, self.load, window.Window(cluster), topic="first")
        load("create", partitions=1)
        controller = load("who")["controller"]
        nodes: list[Node] = sorted(cluster.nodes, key=lambda node: node.number != controller)
        load("create", topic=TOPIC, partitions=1, on=",".join(str(node.number) for node in nodes))
        return nodes[0]

    def route(self, cluster: Cluster, survivor: Node) -> Node:
        with wire.connect(survivor.port, FAILOVER_TIMEOUT_S) as connection:
            leader = wire.leader(connection, TOPIC)
        if leader < 0:
            raise ConnectionError("the partition has no leader")
        return cluster.nodes[leader - 1]

    @contextlib.contextmanager
    def writer(self, node: Node, timeout_s: float) -> Iterator[Write]:
        def write() -> None:
            if error := wire.produce_error(TOPIC, wire.call(connection, self.request)):
                raise ConnectionError(f"Produce failed with error code {error}")

        with wire.connect(node.port, timeout_s) as connection:
            yield write


@dataclasses.dataclass
class NatsSide:
    binary: pathlib.Path

    def cluster(self, work: pathlib.Path, count: int) -> Cluster:
        return NatsCluster(Nats(self.binary), work, count)

    def create_single(self, node: Node) -> None:
        with contextlib.closing(NatsConnection(node.port, REQUEST_TIMEOUT_S)) as connection:
            connection.create_stream(TOPIC, replicas=1)

    def create_replicated(self, cluster: Cluster) -> Node:
        """Returns the stream's leader when both followers have caught up."""

        def attempt() -> Node:
            with contextlib.closing(NatsConnection(cluster.nodes[0].port, REQUEST_TIMEOUT_S)) as connection:
                connection.create_stream(TOPIC, replicas=3)
                group = connection.replication(TOPIC)
            if "leader" not in group or sum(replica["current"] for replica in group.get("replicas", [])) < 2:
                raise ConnectionError(f"the stream is not fully replicated: {group}")
            return cluster.nodes[int(group["leader"].removeprefix("node")) - 1]

        return retry(attempt, FAILOVER_RETRY_S)

    def route(self, cluster: Cluster, survivor: Node) -> Node:
        """Every server forwards to the stream's leader. Looking the leader up first would only lengthen the pause."""
        return survivor

    @contextlib.contextmanager
    def writer(self, node: Node, timeout_s: float) -> Iterator[Write]:
        with contextlib.closing(NatsConnection(node.port, timeout_s)) as connection:
            yield functools.partial(connection.call, connection.message(TOPIC, VALUE))


Side = RaudalSide | NatsSide


def run(sides: dict[str, Side], work: pathlib.Path, pairs: int, seconds: float, say: Callable[[str], None]) -> None:
    # Not measured: it brings the binaries into the page cache.
    for side in sides.values():
        start_ms(side, work)
    rows: dict[str, list[dict[str, float]]] = {name: [] for name in sides}
    for pair in range(pairs):
        for name in reversed(sides) if pair % 2 else sides:
            row = {"start_ms": start_ms(sides[name], work), **replicated(sides[name], work, seconds)}
            rows[name].append(row)
            say(f"pair {pair + 1}, {name}: " + ", ".join(f"{figure} {row[figure]:.1f}" for figure in FIGURES))
    say(f"\n| median (range) of {pairs} pairs | {' | '.join(sides)} | {' / '.join(sides)} |\n|---|---|---|---|")
    for figure, title in FIGURES.items():
        ours, theirs = ([row[figure] for row in rows[name]] for name in sides)
        ratios = [our / their for our, their in zip(ours, theirs, strict=True)]
        say(f"| {title} | {summary(ours, '.0f')} | {summary(theirs, '.0f')} | {summary(ratios, '.3f')} |")


def summary(values: list[float], style: str) -> str:
    return f"{statistics.median(values):{style}} ({min(values):{style}} to {max(values):{style}})"


def retry(attempt: Callable[[], Result], pause_s: float) -> Result:
    """Returns the first result that is not an OSError. The list makes it true."""
    return eventually("a request succeeds", lambda: [attempt()], GIVE_UP_S, pause_s, ignoring=OSError)[0]


def start_ms(side: Side, work: pathlib.Path) -> float:
    cluster = side.cluster(work, 1)
    node = cluster.nodes[0]

    def attempt() -> None:
        side.create_single(node)
        with side.writer(node, REQUEST_TIMEOUT_S) as write:
            write()

    try:
        began = time.monotonic()
        node.start()
        retry(attempt, START_RETRY_S)
        return (time.monotonic() - began) * 1e3
    finally:
        cluster.stop()


def replicated(side: Side, work: pathlib.Path, seconds: float) -> dict[str, float]:
    cluster = side.cluster(work, 3)
    try:
        cluster.start()
        leader = side.create_replicated(cluster)
        time.sleep(IDLE_S)
        row = {"idle_mb": max(cluster.rss_mb())}
        with side.writer(leader, REQUEST_TIMEOUT_S) as write:
            lone_records(cluster, write, WARMUP_S)
            row |= lone_records(cluster, write, seconds)
        return row | {"failover_ms": failover_ms(side, cluster, leader)}
    finally:
        cluster.stop()


def lone_records(cluster: Cluster, write: Write, seconds: float) -> dict[str, float]:
    """Latency counts from the send, or from the due time if the previous response was late."""
    pids, latencies = cluster.pids(), []
    cpu_before = sum(map(proc.exact_cpu_seconds, pids))
    began = time.monotonic()
    for number in range(1, int(seconds * RECORDS_PER_S) + 1):
        since = began + number / RECORDS_PER_S
        if (early := since - time.monotonic()) > 0:
            time.sleep(early)
            since = time.monotonic()
        write()
        latencies.append((time.monotonic() - since) * 1e6)
    cpu = sum(map(proc.exact_cpu_seconds, pids)) - cpu_before
    percentiles = statistics.quantiles(latencies, n=100)
    return {"p50_us": percentiles[49], "p99_us": percentiles[98], "cpu_us": cpu * 1e6 / len(latencies)}


def failover_ms(side: Side, cluster: Cluster, leader: Node) -> float:
    """The longest time between two acknowledgements, from the last before the kill to the 200th after it."""
    survivors = itertools.cycle([node for node in cluster.nodes if node is not leader])
    with side.writer(leader, REQUEST_TIMEOUT_S) as write:
        write()
        acknowledged = [time.monotonic()]
        leader.kill()

    def attempt() -> None:
        with side.writer(side.route(cluster, next(survivors)), FAILOVER_TIMEOUT_S) as write:
            while len(acknowledged) <= 200:
                write()
                acknowledged.append(time.monotonic())
                time.sleep(FAILOVER_INTERVAL_S)

    retry(attempt, FAILOVER_RETRY_S)
    return max(later - earlier for earlier, later in itertools.pairwise(acknowledged)) * 1e3
