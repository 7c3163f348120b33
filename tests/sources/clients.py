"""Reads and writes a cluster with librdkafka, so that no check depends on the client that it tests."""

import contextlib
import dataclasses
import time
from collections.abc import Iterator, Mapping, Sequence

from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, KafkaException, Message, Producer, TopicPartition
from confluent_kafka.admin import (
    AclBinding,
    AclBindingFilter,
    AclOperation,
    AclPermissionType,
    AdminClient,
    ConfigResource,
    NewTopic,
    ResourcePatternType,
    ResourceType,
)
from suitekit.waiting import eventually

WAIT_S = 180
# The offset and the metadata of each partition.
GroupOffsets = dict[int, tuple[int, str | None]]


@dataclasses.dataclass(frozen=True)
class Record:
    partition: int
    key: bytes
    value: bytes | None
    timestamp: int = dataclasses.field(default_factory=lambda: int(time.time() * 1000))
    headers: tuple[tuple[str, bytes], ...] = ()
    offset: int = -1


class Cluster:
    def __init__(self, address: str) -> None:
        self.address = address
        self.settings = {"bootstrap.servers": address, "log_level": 0}
        self.admin = AdminClient(self.settings)

    def topics(self) -> dict[str, int]:
        """The number of partitions of each topic."""
        return {name: len(it.partitions) for name, it in self.admin.list_topics(timeout=WAIT_S).topics.items()}

    def create(self, topic: str, partitions: int = 1, configs: Mapping[str, str] | None = None) -> None:
        new = NewTopic(topic, partitions, 1, config=dict(configs or {}))
        self.admin.create_topics([new], request_timeout=WAIT_S, operation_timeout=WAIT_S)[topic].result()
        eventually(f"{topic} has leaders", lambda: self.ends(topic), WAIT_S, ignoring=Exception)

    def configs(self, topic: str) -> dict[str, str]:
        resource = ConfigResource("topic", topic)
        described = self.admin.describe_configs([resource], request_timeout=WAIT_S)[resource].result()
        return {key: entry.value for key, entry in described.items()}

    def allow_reading(self, topic: str, principal: str) -> None:
        pattern = ResourceType.TOPIC, topic, ResourcePatternType.LITERAL
        acl = AclBinding(*pattern, principal, "*", AclOperation.READ, AclPermissionType.ALLOW)
        self.admin.create_acls([acl], request_timeout=WAIT_S)[acl].result()

    def acls(self) -> list[AclBinding]:
        pattern = ResourceType.ANY, None, ResourcePatternType.ANY
        everything = AclBindingFilter(*pattern, None, None, AclOperation.ANY, AclPermissionType.ANY)
        return sorted(self.admin.describe_acls(everything, request_timeout=WAIT_S).result())

    def write(self, topic: str, records: Sequence[Record]) -> list[Record]:
        """Returns the records with their offsets, or raises the broker's error."""
        return send(Producer(self.settings | {"compression.type": "gzip"}), topic, records)

    def transact(self, topic: str, records: Sequence[Record], commits: bool) -> list[Record]:
        """Returns the committed records, once the markers are written."""
        producer = Producer(self.settings | {"transactional.id": "writer"})
        producer.init_transactions(WAIT_S)
        producer.begin_transaction()
        written = send(producer, topic, records)
        (producer.commit_transaction if commits else producer.abort_transaction)(WAIT_S)
        last = {record.partition: record.offset for record in written}
        eventually("the markers", lambda: all(self.ends(topic)[p] > last[p] + 1 for p in last), WAIT_S)
        return written if commits else []

    @contextlib.contextmanager
    def consumer(self, group: str = "unused") -> Iterator[Consumer]:
        own = {"group.id": group, "enable.auto.commit": False, "enable.partition.eof": True, "fetch.wait.max.ms": 50}
        with contextlib.closing(Consumer(self.settings | own)) as consumer:
            yield consumer

    def partitions(self, topic: str, offset: int = OFFSET_BEGINNING) -> list[TopicPartition]:
        return [TopicPartition(topic, partition, offset) for partition in range(self.topics()[topic])]

    def ends(self, topic: str) -> list[int]:
        with self.consumer() as consumer:
            return [consumer.get_watermark_offsets(it, WAIT_S)[1] for it in self.partitions(topic)]

    def read(self, topic: str) -> list[Record]:
        """The committed records, by partition and offset."""
        records, partitions = [], self.partitions(topic)
        unfinished = {it.partition for it in partitions}
        with self.consumer() as consumer:
            consumer.assign(partitions)
            while unfinished:
                message = consumer.poll(WAIT_S)
                assert message is not None, f"no end of {topic} in {self.address}"
                if not message.error():
                    headers = tuple(message.headers() or ())
                    content = message.key(), message.value(), message.timestamp()[1], headers
                    records.append(Record(message.partition(), *content, message.offset()))
                elif message.error().code() == KafkaError._PARTITION_EOF:
                    unfinished.discard(message.partition())
                else:
                    raise KafkaException(message.error())
        return in_order(records)

    def commit(self, group: str, topic: str, offsets: GroupOffsets) -> None:
        partitions = [TopicPartition(topic, partition, *position) for partition, position in offsets.items()]

        def attempt() -> bool:
            with self.consumer(group) as consumer:
                return not any(it.error for it in consumer.commit(offsets=partitions, asynchronous=False))

        eventually(f"{group} commits", attempt, WAIT_S, ignoring=KafkaException)

    def committed(self, group: str, topic: str) -> GroupOffsets:
        with self.consumer(group) as consumer:
            found = consumer.committed(self.partitions(topic), WAIT_S)
        return {it.partition: (it.offset, it.metadata) for it in found if it.offset >= 0}


def in_order(records: Sequence[Record]) -> list[Record]:
    return sorted(records, key=lambda record: (record.partition, record.offset))


def send(producer: Producer, topic: str, records: Sequence[Record]) -> list[Record]:
    results: list[tuple[Record, Message]] = []
    for record in records:
        producer.produce(
            topic, record.value, record.key, record.partition, timestamp=record.timestamp, headers=list(record.headers),
            on_delivery=lambda _, message, record=record: results.append((record, message)),
        )
    assert producer.flush(WAIT_S) == 0, f"records for {topic} were not acknowledged"
    for _, message in results:
        if message.error():
            raise KafkaException(message.error())
    return [dataclasses.replace(record, offset=message.offset()) for record, message in results]
