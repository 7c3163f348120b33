"""The costs of producer state and of segments on one broker, at N and at 10 N."""

import contextlib
import functools
import pathlib
import time
from collections.abc import Callable, Iterable, Iterator

from suitekit.waiting import eventually

from . import proc, wire
from .cluster import Cluster, running
from .session import Tools

PRODUCERS, SEGMENTS = 2_000, 300
MEASURED_ROLLS = 100
SEGMENT_BYTES, BATCH_BYTES, BATCHES = 4 << 20, 500_000, 400
# Enough for the expiry, and for the allocator to return the memory.
EXPIRY_S = 15
TIMEOUT_S = 60
TOPIC = "state"


def run(tools: Tools, target: object, say: Callable[[str], None], partitions: int) -> None:
    def compare(title: str, count: int, measure: Callable[["Broker", int], dict[str, float]]) -> None:
        say(f"{title:52}{count:10,}{10 * count:10,}")
        results = []
        for size in (count, 10 * count):
            with running(target, tools.work, count=1) as cluster:
                results.append(measure(Broker(cluster), size))
        for name, value in results[0].items():
            say(f"  {name:50}{value:10.1f}{results[1][name]:10.1f}")

    compare(f"Producers, each in {partitions} partitions", PRODUCERS, functools.partial(memory, partitions))
    compare("Producers in one partition", PRODUCERS, snapshots)
    compare("Segments in one partition", SEGMENTS, rolls)


class Broker:
    """The only node of a cluster, with one topic."""

    def __init__(self, cluster: Cluster) -> None:
        self.cluster, self.node = cluster, cluster.nodes[0]

    def restart(self, properties: str = "") -> None:
        self.cluster.stop(wipe=False)
        self.node.configure(self.cluster.text(self.node) + properties)
        self.cluster.start()

    def create_topic(self, partitions: int) -> None:
        with self.connected() as call:
            call(wire.create_topic(TOPIC, partitions))
            write = wire.produce_batch(TOPIC, wire.batch(b""), partitions)
            eventually("the topic has a leader", lambda: not wire.produce_error(TOPIC, call(write)), TIMEOUT_S)

    def produce(self, batches: Iterable[bytes], partitions: int = 1) -> None:
        with self.connected() as call:
            for batch in batches:
                if error := wire.produce_error(TOPIC, call(wire.produce_batch(TOPIC, batch, partitions))):
                    raise RuntimeError(f"a write failed with error code {error}")

    @contextlib.contextmanager
    def connected(self) -> Iterator[Callable[[bytes], bytes]]:
        with wire.connect(self.node.port, TIMEOUT_S) as connection:
            yield lambda frame: wire.call(connection, frame)

    def memory_mb(self, field: str) -> float:
        return float(proc.rss_bytes(self.node.process.pid, field)) / 1e6

    def written_bytes(self) -> int:
        lines = pathlib.Path(f"/proc/{self.node.process.pid}/io").read_text().splitlines()
        return next(int(line.split()[1]) for line in lines if line.startswith("wchar:"))

    def bytes_written_for(self, batches: list[bytes]) -> int:
        """What the broker writes besides the batches, including the next flush."""
        before = self.written_bytes()
        self.produce(batches)
        time.sleep(1.5)
        return self.written_bytes() - before - sum(map(len, batches))


def first_batches(ids: range) -> Iterator[bytes]:
    return (wire.batch(b"v", producer_id) for producer_id in ids)


def memory(partitions: int, broker: Broker, count: int) -> dict[str, float]:
    broker.create_topic(partitions)
    broker.restart()
    idle_peak = broker.memory_mb("VmHWM:")
    time.sleep(1)
    idle = broker.memory_mb("RssAnon:")
    broker.produce(first_batches(range(count)), partitions)
    live = broker.memory_mb("RssAnon:")
    broker.restart("producer.id.expiration.check.interval.ms=500\n")
    live_peak = broker.memory_mb("VmHWM:")
    with broker.connected() as call:
        call(wire.set_on_all_brokers("producer.id.expiration.ms", "1000"))
    time.sleep(EXPIRY_S)
    expired = broker.memory_mb("RssAnon:")
    broker.restart()
    expired_peak = broker.memory_mb("VmHWM:")
    return {
        "added memory, MB": live - idle,
        "added memory after they have expired, MB": expired - idle,
        "added peak of a start, MB": live_peak - idle_peak,
        "added peak of a start after they have expired, MB": expired_peak - idle_peak,
    }


def snapshots(broker: Broker, count: int) -> dict[str, float]:
    broker.restart(f"log.segment.bytes={SEGMENT_BYTES}\n")
    broker.create_topic(1)
    broker.produce(first_batches(range(count)))
    added = broker.bytes_written_for([wire.batch(bytes(BATCH_BYTES))] * BATCHES)
    return {"added writes with segments of 4 MiB, %": 100 * added / (BATCH_BYTES * BATCHES)}


def rolls(broker: Broker, count: int) -> dict[str, float]:
    broker.restart("log.roll.ms=1\n")
    broker.create_topic(1)
    now_ms = int(time.time() * 1e3)
    batches = [wire.batch(b"v", timestamp_ms=now_ms + 3 * number) for number in range(count)]
    broker.bytes_written_for(batches[:-MEASURED_ROLLS])
    return {"bytes written for a roll": broker.bytes_written_for(batches[-MEASURED_ROLLS:]) / MEASURED_ROLLS}
