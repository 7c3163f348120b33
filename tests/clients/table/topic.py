"""A topic with one partition, and the records that a consumer must get from it."""

import contextlib
import functools
from collections.abc import Sequence
from typing import NamedTuple

from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, KafkaException, Message, Producer, TopicPartition
from confluent_kafka.admin import NewTopic
from suitekit.waiting import eventually

from .cluster import WITHIN_S, Cluster


class Record(NamedTuple):
    key: str
    # None in a tombstone.
    value: str | None


class Topic:
    def __init__(self, cluster: Cluster, name: str) -> None:
        self.cluster, self.name = cluster, name
        self.records: dict[int, Record] = {}
        self.written = 0
        self.errors: list[KafkaError] = []

    def create(self, replicas: Sequence[int] = (1, 2, 3), configs: dict[str, object] | None = None) -> "Topic":
        texts = {key: str(value) for key, value in (configs or {}).items()}
        topic = NewTopic(self.name, 1, replica_assignment=[list(replicas)], config=texts)
        self.cluster.admin.create_topics([topic])[self.name].result(WITHIN_S)
        self.end()
        return self

    @functools.cached_property
    def producer(self) -> Producer:
        """It is not idempotent, because compaction keeps the last batch of each idempotent producer."""
        return self.new_producer({})

    def new_producer(self, config: dict[str, object]) -> Producer:
        producer = Producer(self.cluster.config | {"linger.ms": 50} | config)
        producer.list_topics(self.name, WITHIN_S)
        return producer

    def send(self, producer: Producer, key: str | None = None, is_tombstone: bool = False) -> None:
        """The record is added to `records` when it is acknowledged. By default, it has a key of its own."""
        self.written += 1
        record = Record(key or f"key-{self.written}", None if is_tombstone else f"value-{self.written}")

        def on_delivery(error: KafkaError | None, message: Message) -> None:
            if error:
                self.errors.append(error)
            else:
                self.records[message.offset()] = record

        producer.produce(self.name, record.value, record.key, partition=0, on_delivery=on_delivery)

    def flush(self, producer: Producer) -> None:
        if producer.flush(WITHIN_S) or self.errors:
            raise RuntimeError(f"a record for {self.name} was not acknowledged: {self.errors}")

    def await_acknowledgement(self, count: int) -> None:
        eventually(f"{count} records of {self.name} are acknowledged", lambda: len(self.records) >= count, WITHIN_S)

    def write(
        self, count: int = 1, key: str | None = None, is_tombstone: bool = False, producer: Producer | None = None
    ) -> None:
        producer = self.producer if producer is None else producer
        for _ in range(count):
            self.send(producer, key, is_tombstone)
        self.flush(producer)

    def forget(self, offsets: range | set[int]) -> None:
        """Notes that consumers must not get these offsets."""
        self.records = {offset: record for offset, record in self.records.items() if offset not in offsets}

    def reader(self) -> contextlib.AbstractContextManager[Consumer]:
        """A new one each time, because an idle consumer would keep outdated metadata."""
        return contextlib.closing(Consumer(self.cluster.config | {
            "group.id": "suite", "enable.auto.commit": False, "enable.partition.eof": True, "fetch.wait.max.ms": 50,
        }))

    def end(self) -> int:
        def watermarks() -> tuple[int, int]:
            with self.reader() as reader:
                return reader.get_watermark_offsets(TopicPartition(self.name, 0), 5)

        return eventually(f"{self.name} has a leader", watermarks, WITHIN_S, ignoring=KafkaException)[1]

    def served(self) -> dict[int, Record]:
        """The records that the leader serves."""
        records = {}
        with self.reader() as reader:
            reader.assign([TopicPartition(self.name, 0, OFFSET_BEGINNING)])
            while (message := reader.poll(5)) is not None and not message.error():
                records[message.offset()] = Record(message.key().decode(), message.value() and message.value().decode())
        return records

    def await_records(self) -> None:
        what = f"{self.name} has {self.records}"
        eventually(what, lambda: self.served() == self.records, WITHIN_S, 0.3, details=self.served)
