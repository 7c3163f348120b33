"""What applications leave in the source, and the assertions that the target has it."""

import collections
import itertools
import time
from collections.abc import Sequence

from brokers import DAY_MS, SOURCE_RETENTION_MS
from clients import WAIT_S, Cluster, Record, in_order
from confluent_kafka import KafkaError, KafkaException
from connect import CONNECTOR, FileSink
from sources import Source
from suitekit.waiting import eventually

# All but `orders` have records that the target's default retention would delete. `audit` has its brokers' retention.
TOPICS = {
    "orders": {"max.message.bytes": "2000000"},
    "balances": {"cleanup.policy": "compact"},
    "ledger": {"retention.ms": "-1"},
    "audit": {},
}
SOURCE_DEFAULTS = {"cleanup.policy": "delete", "retention.ms": str(SOURCE_RETENTION_MS), "max.message.bytes": "1048588"}
PARTITIONS = 3
GROUP = "billing"


def month_ago() -> int:
    return int(time.time() * 1000) - 30 * DAY_MS


class Workload:
    def __init__(self, kind: Source, source: Cluster, target: Cluster, sink: FileSink) -> None:
        self.kind, self.source, self.target, self.sink = kind, source, target, sink
        self.acknowledged: dict[str, list[Record]] = {topic: [] for topic in TOPICS}
        self.numbers = itertools.count()

    def create(self) -> None:
        for topic, configs in TOPICS.items():
            self.source.create(topic, PARTITIONS if topic == "orders" else 1, configs)
        if self.kind.has("CreateAcls"):
            self.source.allow_reading("orders", "User:billing")
        for topic in "ledger", "audit":
            self.write(topic, [Record(0, b"key", b"entry %d" % n, month_ago()) for n in range(20)])
        self.write("balances", [Record(0, b"account %d" % (n % 10), b"%d" % n, month_ago()) for n in range(40)])
        # Its timestamp rolls the segment, so that the source compacts the others.
        self.write("balances", [Record(0, b"account 0", None)])
        eventually("the source compacts", lambda: len(self.source.read("balances")) < 40, WAIT_S, 0.5)

    def write(self, topic: str, records: Sequence[Record]) -> None:
        self.acknowledged[topic] += self.source.write(topic, records)

    def orders(self, count: int) -> list[Record]:
        numbers = itertools.islice(self.numbers, count)
        return [Record(n % PARTITIONS, b"%d" % n, b"order %d" % n, headers=(("trace", b"%d" % n),)) for n in numbers]

    def advance(self) -> None:
        """Writes orders, the last of them in an aborted transaction, and commits the group's offsets."""
        self.write("orders", self.orders(60))
        read = {it.partition: (it.offset, f"before {it.key.decode()}") for it in self.acknowledged["orders"]}
        if self.kind.has("EndTxn"):
            for commits in True, False:
                self.acknowledged["orders"] += self.source.transact("orders", self.orders(30), commits)
        self.source.commit(GROUP, "orders", dict(read))

    def await_sink(self) -> None:
        self.sink.await_lines(record.value for record in self.acknowledged["orders"])

    def is_copied(self) -> bool:
        return "orders" in self.target.topics() and self.target.read("orders") == in_order(self.acknowledged["orders"])

    def check_records(self) -> None:
        self.await_retention()
        for topic, acknowledged in self.acknowledged.items():
            found, expected = self.target.read(topic), in_order(acknowledged)
            if TOPICS[topic].get("cleanup.policy") == "compact":
                found, expected = compacted(found), compacted(expected)
            wrong = in_order(list(set(found) ^ set(expected)))[:3]
            assert found == expected, f"{topic} has {len(found)} of {len(expected)} records; these differ: {wrong}"

    def await_retention(self) -> None:
        """Returns once the target has checked every topic's retention: the second check begins after the first."""
        self.target.create("expiring")
        for _ in range(2):
            self.target.write("expiring", [Record(0, b"key", b"value", month_ago())])
            eventually("retention deletes a record", lambda: not self.target.read("expiring"), WAIT_S, 0.5)

    def check_configs(self) -> None:
        for topic, own in TOPICS.items():
            configs, expected = self.target.configs(topic), SOURCE_DEFAULTS | own
            assert (found := {key: configs[key] for key in expected}) == expected, f"{topic} has {found}"

    def check_groups(self) -> None:
        for group in GROUP, f"connect-{CONNECTOR}":
            found, expected = self.target.committed(group, "orders"), self.source.committed(group, "orders")
            assert len(expected) == PARTITIONS and found == expected, f"{group} has {found} instead of {expected}"

    def check_acls(self) -> None:
        found, expected = self.target.acls(), self.source.acls()
        assert expected and found == expected, f"{found} instead of {expected}"

    def check_target_is_open(self) -> None:
        for topic in TOPICS:
            ends = self.source.ends(topic)
            written = self.target.write(topic, self.orders(PARTITIONS) if topic == "orders" else [probe()])
            self.acknowledged[topic] += written
            offsets = [record.offset for record in in_order(written)]
            assert offsets == ends, f"{topic} continues at {offsets}, and the source ends at {ends}"

    def check_sink(self) -> None:
        """The records that were written to the target are the last of each partition, so the sink has read all."""
        with self.sink.running(self.target.address):
            self.await_sink()
        counts = collections.Counter(self.sink.lines())
        counts.subtract(record.value for record in self.acknowledged["orders"] if record.value)
        assert not +counts, f"{counts.total()} lines are repeated or were aborted, such as {list(+counts)[:3]}"

    def check_source_is_closed(self) -> None:
        accepting = [topic for topic in TOPICS if self.source_accepts(topic)]
        assert not accepting, f"{accepting} accept records"

    def check_source_is_open(self) -> None:
        for topic, own in TOPICS.items():
            assert self.source_accepts(topic), f"{topic} rejects records"
            limit = self.source.configs(topic)["max.message.bytes"]
            assert limit == (SOURCE_DEFAULTS | own)["max.message.bytes"], f"{topic} has max.message.bytes={limit}"

    def source_accepts(self, topic: str) -> bool:
        try:
            self.source.write(topic, [probe()])
        except KafkaException as error:
            if error.args[0].code() != KafkaError.MSG_SIZE_TOO_LARGE:
                raise
            return False
        return True


def probe() -> Record:
    """Its batch is smaller than a transaction marker, so only a topic that is fully closed rejects it."""
    return Record(0, b"k", b"v")


def compacted(records: Sequence[Record]) -> list[Record]:
    """Each cluster compacts by itself, so only the last value of each key can be compared."""
    return in_order([it for it in {record.key: record for record in records}.values() if it.value is not None])
