"""Numbered records, written and read by librdkafka."""

import contextlib
import itertools
import threading
import time
from collections.abc import Iterator
from typing import NamedTuple

from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, KafkaException, Message, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic

from .programs import check

PARTITIONS = 3
PATIENCE_S = 120


class Record(NamedTuple):
    key: bytes
    value: bytes | None
    headers: tuple
    timestamp: int

    @staticmethod
    def of(message: Message) -> "Record":
        return Record(message.key(), message.value(), tuple(message.headers() or ()), message.timestamp()[1])


def settings(bootstrap: str, **more: object) -> dict[str, object]:
    return {"bootstrap.servers": bootstrap, "log_level": 0} | {k.replace("_", "."): v for k, v in more.items()}


def create(bootstrap: str, topic: str, configs: dict[str, str] | None = None, partitions: int = PARTITIONS) -> None:
    admin = AdminClient(settings(bootstrap))
    admin.create_topics([NewTopic(topic, partitions, config=configs or {})], request_timeout=PATIENCE_S)[topic].result()


class Writer(threading.Thread):
    """500 records a second, each with a value of its own. With transactions, every fifth is aborted."""

    def __init__(
        self, bootstrap: str, topic: str, is_transactional: bool = False, key_count: int = 10**9, label: str = ""
    ) -> None:
        super().__init__(daemon=True)
        own = {"transactional_id": topic} if is_transactional else {"compression_type": "lz4"}
        self.producer = Producer(settings(bootstrap, enable_idempotence=True, **own))
        self.topic, self.is_transactional, self.key_count = topic, is_transactional, key_count
        self.label = label or topic
        self.stopping = threading.Event()
        self.error: Exception | None = None

    def run(self) -> None:
        try:
            if self.is_transactional:
                self.producer.init_transactions(PATIENCE_S)
            for turn in itertools.takewhile(lambda _: not self.stopping.wait(0.2), itertools.count()):
                self.write(turn)
            self.producer.flush(PATIENCE_S)
        except (KafkaException, BufferError) as error:
            self.error = error

    def write(self, turn: int) -> None:
        if self.is_transactional:
            self.producer.begin_transaction()
        for number in range(100 * turn, 100 * turn + 100):
            value = f"{self.label} {number} {'x' * 80}"
            self.producer.produce(self.topic, value, str(number % self.key_count), headers={"turn": str(turn)})
        self.producer.poll(0)
        if self.is_transactional:
            self.end(is_committed=turn % 5 != 4)

    def end(self, is_committed: bool) -> None:
        self.producer.flush(PATIENCE_S)
        try:
            (self.producer.commit_transaction if is_committed else self.producer.abort_transaction)(PATIENCE_S)
        except KafkaException as failure:
            if not failure.args[0].txn_requires_abort():
                raise
            self.producer.abort_transaction(PATIENCE_S)


@contextlib.contextmanager
def writing(*writers: Writer) -> Iterator[None]:
    for writer in writers:
        writer.start()
    try:
        yield
    finally:
        for writer in writers:
            writer.stopping.set()
        for writer in writers:
            writer.join(PATIENCE_S)
    for writer in writers:
        check(writer.error is None, f"the writer of {writer.topic}: {writer.error}")


def bounds(bootstrap: str, topic: str, partitions: int = PARTITIONS) -> list[tuple[int, int]]:
    """The start and end offset of each partition. Zeros while the topic is unavailable."""
    with contextlib.closing(Consumer(settings(bootstrap, group_id="unused"))) as consumer:
        try:
            return [consumer.get_watermark_offsets(TopicPartition(topic, p), 10) for p in range(partitions)]
        except KafkaException:
            return [(0, 0)] * partitions


def ends(bootstrap: str, topic: str, partitions: int = PARTITIONS) -> list[int]:
    return [end for _, end in bounds(bootstrap, topic, partitions)]


def read(bootstrap: str, topic: str, isolation: str = "read_committed") -> list[list[Record]]:
    """All records, by partition."""
    return [list(map(Record.of, partition)) for partition in messages(bootstrap, topic, isolation)]


def messages(bootstrap: str, topic: str, isolation: str = "read_committed") -> list[list[Message]]:
    """All records with their offsets, by partition."""
    own = {"enable_auto_commit": False, "enable_partition_eof": True, "check_crcs": True, "isolation_level": isolation}
    records: list[list[Message]] = [[] for _ in range(PARTITIONS)]
    left, deadline = set(range(PARTITIONS)), time.monotonic() + PATIENCE_S
    with contextlib.closing(Consumer(settings(bootstrap, group_id="unused", **own))) as consumer:
        consumer.assign([TopicPartition(topic, partition, OFFSET_BEGINNING) for partition in left])
        while left:
            check(time.monotonic() < deadline, f"{topic} cannot be read to its end")
            for message in consumer.consume(10_000, 0.2):
                if message.error() is None:
                    records[message.partition()].append(message)
                elif message.error().code() == KafkaError._PARTITION_EOF:
                    left.discard(message.partition())
    return records


def read_as_group(bootstrap: str, group: str, topic: str, count: int) -> list[Record]:
    """Joins the group, reads so many records, commits and leaves. Fewer, if none comes for ten seconds."""
    own = {"enable_auto_commit": False, "auto_offset_reset": "earliest"}
    records: list[Record] = []
    with contextlib.closing(Consumer(settings(bootstrap, group_id=group, **own))) as consumer:
        consumer.subscribe([topic])
        while len(records) < count and (message := consumer.poll(10 if records else 60)):
            if message.error() is None:
                records.append(Record.of(message))
        consumer.commit(asynchronous=False)
    return records


def check_read_once(what: str, parts: list[list[Record]], all_records: list[list[Record]]) -> str:
    """What a group has read in several clusters is every record, once."""
    expected = sorted(itertools.chain(*all_records))
    counts = " + ".join(f"{len(part):,}" for part in parts)
    check(sorted(itertools.chain(*parts)) == expected, f"{what}: read {counts} of {len(expected):,} records")
    return f"{what}: {counts} records, each one once"
