"""The unusual logs. Each function gives a new topic its history, and notes which of its records remain."""

import dataclasses
import time
from collections.abc import Callable
from pathlib import Path

from confluent_kafka import Producer, TopicPartition
from suitekit.waiting import eventually

from .cluster import WITHIN_S
from .standby import standby_of
from .topic import Topic

SEGMENT_MS = 200
SMALL_SEGMENTS = {"segment.ms": SEGMENT_MS}
COMPACTED = SMALL_SEGMENTS | {"cleanup.policy": "compact", "min.cleanable.dirty.ratio": 0}


@dataclasses.dataclass
class Log:
    name: str
    prepare: Callable[[Topic], None]
    has_control: bool = True


def roll() -> None:
    """The next record starts a segment."""
    time.sleep(SEGMENT_MS / 1000 + 0.1)


def write_segments(topic: Topic, count: int) -> None:
    for _ in range(count):
        roll()
        topic.write(5)


def segments(topic: Topic) -> list[Path]:
    """The segment files of broker 1."""
    return sorted((topic.cluster.brokers[1].data / f"{topic.name}-0").glob("*.log"))


def remove_segments(topic: Topic, which: slice) -> None:
    """Restarts broker 1 without them."""
    topic.cluster.brokers[1].stop()
    for segment in segments(topic)[which]:
        for file in segment.parent.glob(f"{segment.stem}.*"):
            file.unlink()
    topic.cluster.start(1)


def await_health(topic: Topic) -> None:
    topic.cluster.kcli("cluster", "health", "--wait", f"{WITHIN_S}s")


def repaired(topic: Topic) -> None:
    topic.create(configs=SMALL_SEGMENTS)
    write_segments(topic, 4)
    # Kafka repairs no segment, but it replicates an empty log again.
    remove_segments(topic, slice(None) if topic.cluster.is_kafka else slice(1, 3))
    if not topic.cluster.is_kafka:
        await_health(topic)
        topic.cluster.restore_leaders()


def lose(topic: Topic, which: slice) -> None:
    topic.create([1], SMALL_SEGMENTS)
    write_segments(topic, 4)
    bases = [int(segment.stem) for segment in segments(topic)] + [topic.end()]
    topic.forget(range(bases[which.start], bases[which.stop or -1]))
    remove_segments(topic, which)
    if not topic.cluster.is_kafka:
        topic.cluster.kcli("partition", "elect-unclean", f"{topic.name}/0", "-y")
        await_health(topic)


def compact(topic: Topic) -> None:
    """Closes the active segment with a new key, and notes that only the last record of each key remains."""
    write_segments(topic, 1)
    latest = {record.key: offset for offset, record in topic.records.items()}
    topic.forget(set(topic.records) - set(latest.values()))


def compacted(topic: Topic) -> None:
    topic.create(configs=COMPACTED).write()
    for leader in (2, 3, 1, 2, 1):
        topic.write(2, key="price")
        topic.cluster.transfer(topic.name, leader)
    topic.write(key="price")
    compact(topic)


def compacted_producers(topic: Topic) -> None:
    topic.create(configs=COMPACTED).write()
    for _ in range(4):
        topic.write(2, key="price", producer=topic.new_producer({"enable.idempotence": True}))
    compact(topic)


def tombstone(topic: Topic) -> None:
    topic.create(configs=COMPACTED).write()
    topic.write(2, key="price")
    topic.write(key="price", is_tombstone=True)
    compact(topic)
    topic.write(is_tombstone=True)


def expired_tombstone(topic: Topic) -> None:
    topic.create(configs=COMPACTED | {"delete.retention.ms": 1}).write()
    for _ in range(3):
        roll()
        topic.write(is_tombstone=True)
    topic.forget(range(1, 4))

    def have_expired() -> bool:
        """Only new records start another compaction."""
        write_segments(topic, 1)
        return topic.served() == topic.records

    eventually(f"the tombstones of {topic.name} expire", have_expired, WITHIN_S)


def transact(topic: Topic, outcomes: list[bool], config: dict[str, object] | None = None) -> None:
    """Commits or aborts a transaction for each outcome, and waits for the last marker."""
    producer: Producer = topic.new_producer({"transactional.id": topic.name} | (config or {}))
    producer.init_transactions(WITHIN_S)
    for commits in outcomes:
        earlier = set(topic.records)
        producer.begin_transaction()
        topic.write(3, producer=producer)
        end = max(topic.records) + 2
        if commits:
            producer.commit_transaction(WITHIN_S)
        else:
            producer.abort_transaction(WITHIN_S)
            topic.forget(set(topic.records) - earlier)
    eventually(f"{topic.name} ends at {end}", lambda: topic.end() == end, WITHIN_S)


def mirrored(topic: Topic) -> None:
    transact(topic, [False, True, False, False, True, False], standby_of(topic.cluster).original_of(topic))


def promoted(topic: Topic) -> None:
    mirrored(topic)
    standby_of(topic.cluster).promote(topic)


def forced(topic: Topic) -> None:
    standby = standby_of(topic.cluster)
    standby.original_of(topic)
    topic.write(5)
    eventually(f"{topic.name} is copied", lambda: topic.end() == 5, WITHIN_S)
    standby.promote(topic, "--force")


def forced_and_written(topic: Topic) -> None:
    forced(topic)
    topic.write(5)


def trim(topic: Topic, start: int) -> None:
    topic.create()
    for _ in range(3):
        topic.write(5)
    [deletion] = topic.cluster.admin.delete_records([TopicPartition(topic.name, 0, start)]).values()
    deletion.result(WITHIN_S)
    topic.forget(range(start))


def tiered(topic: Topic) -> None:
    topic.create(configs=SMALL_SEGMENTS | {"remote.storage.enable": "true", "local.retention.ms": 1})
    write_segments(topic, 4)
    eventually(f"{topic.name} is in the bucket", lambda: int(segments(topic)[0].stem) >= 15, WITHIN_S)


# Those that restart a broker come first, so that the others keep their leaders.
LOGS = [
    Log("repaired", repaired),
    Log("lost", lambda topic: lose(topic, slice(1, 3))),
    Log("lost-end", lambda topic: lose(topic, slice(2, None))),
    Log("compacted", compacted),
    Log("compacted-producers", compacted_producers),
    Log("tombstone", tombstone),
    Log("expired-tombstone", expired_tombstone),
    Log("committed", lambda topic: transact(topic.create(), [True, True])),
    Log("aborted", lambda topic: transact(topic.create(), [False, True, False])),
    Log("trimmed", lambda topic: trim(topic, 7)),
    Log("emptied", lambda topic: trim(topic, 15)),
    Log("tiered", tiered),
    Log("mirrored", mirrored, has_control=False),
    Log("promoted", promoted, has_control=False),
    Log("forced", forced, has_control=False),
    Log("forced-written", forced_and_written, has_control=False),
]
