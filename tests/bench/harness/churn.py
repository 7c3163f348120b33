"""The clients of the soak test. Each round is a process whose topics, groups and clients have new names."""

import contextlib
import os
import socket
import struct
from typing import Any

from confluent_kafka import Consumer, KafkaError, Producer, ShareConsumer
from confluent_kafka.admin import AdminClient, NewTopic
from suitekit.waiting import eventually

from . import wire

KINDS = ("topics", "idempotent", "transactional", "classic", "consumer", "share", "connections")
# Outlives all rounds, so that the state of their producers and groups is not simply deleted with a topic.
LASTING = "lasting"
PARTITIONS = 3
CONNECTIONS = 8
TIMEOUT_S = 60
SESSION_MS = 10_000
VALUE = bytes(1000)
CLIENT_SETTINGS = {"log_level": 2, "fetch.wait.max.ms": 2000}
WARM_UP_TOPICS, WARM_UP_REQUESTS = 10, 1000
INCREMENTAL_ALTER_CONFIGS, ALTER_CLIENT_QUOTAS = 44, 49
TOPIC_RESOURCE, SET = b"\2", b"\0"
QUOTAS = (("client-id", "request_percentage"), ("client-id", "producer_byte_rate"), ("ip", "connection_creation_rate"))


def set_quotas(port: int) -> None:
    """Sets default quotas that nobody reaches, so that brokers track each client ID and each address."""
    for entity, key in QUOTAS:
        default = struct.pack(">ii", 1, 1) + wire.string(entity) + struct.pack(">hi", -1, 1)
        body = default + wire.string(key) + struct.pack(">d??", 1e9, False, False)
        with wire.connect(port, TIMEOUT_S) as connection:
            response = wire.call(connection, wire.request(ALTER_CLIENT_QUOTAS, 0, body))
        if struct.unpack_from(">8xh", response)[0]:
            raise RuntimeError(f"the quota {key} was rejected: {response!r}")


def fill_event_cache(port: int) -> None:
    """Causes enough events to fill the cache of the event store, which would otherwise grow throughout the run."""
    topics = [f"warm-up-{number}" for number in range(WARM_UP_TOPICS)]
    with wire.connect(port, TIMEOUT_S) as connection:
        for topic in topics:
            wire.call(connection, wire.create_topic(topic))
        for number in range(WARM_UP_REQUESTS):
            change = struct.pack(">i", 1) + wire.string("retention.ms") + SET + wire.string(str(3_600_000 + number))
            resources = b"".join(TOPIC_RESOURCE + wire.string(topic) + change for topic in topics)
            body = struct.pack(">i", len(topics)) + resources + struct.pack(">?", False)
            response = wire.call(connection, wire.request(INCREMENTAL_ALTER_CONFIGS, 0, body))
            if struct.unpack_from(">8xh", response)[0]:
                raise RuntimeError(f"a config change was rejected: {response!r}")


def run_lasting_clients(bootstrap: str) -> None:
    """A producer and a consumer that stay connected. The consumer also follows the topics of all rounds."""
    settings = {"bootstrap.servers": bootstrap, **CLIENT_SETTINGS}
    admin = AdminClient(settings)
    retention = {"retention.ms": "30000", "segment.ms": "10000"}
    admin.create_topics([NewTopic(LASTING, PARTITIONS, config=retention)])[LASTING].result()
    producer = Producer(settings | {"enable.idempotence": True})
    consumer = Consumer(settings | {"group.id": LASTING, "group.protocol": "consumer"})
    consumer.subscribe([LASTING, "^round-.*0"])
    while True:
        send(producer, [LASTING])
        consumer.consume(10_000, 2)


def send(producer: Producer, topics: list[str]) -> None:
    errors: list[KafkaError | None] = []
    for topic in topics:
        for partition in range(PARTITIONS):
            producer.produce(topic, VALUE, partition=partition, on_delivery=lambda error, _: errors.append(error))
    if producer.flush(TIMEOUT_S) or any(errors):
        raise RuntimeError(f"records for {topics} were not acknowledged: {errors}")


class Round:
    """Each of `KINDS` is a method. In every third round, groups and transactions are abandoned, as in a crash."""

    def __init__(self, bootstrap: str, number: int) -> None:
        self.bootstrap, self.number, self.name = bootstrap, number, f"round-{number}"
        self.is_crashing = number % 3 == 0
        self.topic_names = [LASTING]
        self.cleanup = contextlib.ExitStack()
        self.clients: list[Any] = []
        self.admin = self.client(AdminClient, "admin", {})

    def run(self, kinds: list[str]) -> None:
        with self.cleanup:
            for kind in sorted(kinds, key=KINDS.index):
                getattr(self, kind)()
        # Destructors would close the abandoned clients.
        os._exit(0)

    def client(self, constructor: type, kind: str, settings: dict[str, Any]) -> Any:
        common = {"bootstrap.servers": self.bootstrap, "client.id": f"{self.name}-{kind}", **CLIENT_SETTINGS}
        self.clients.append(constructor(common | settings))
        return self.clients[-1]

    def topics(self) -> None:
        topic = NewTopic(self.name, PARTITIONS, config={"retention.ms": str(3_600_000 + self.number)})
        self.admin.create_topics([topic])[self.name].result()
        self.topic_names.append(self.name)
        self.cleanup.callback(lambda: self.admin.delete_topics([self.name])[self.name].result())

    def idempotent(self) -> None:
        codec = ("none", "lz4", "zstd", "gzip", "snappy")[self.number % 5]
        producer = self.client(Producer, "idempotent", {"enable.idempotence": True, "compression.type": codec})
        send(producer, self.topic_names)

    def transactional(self) -> None:
        settings = {"transactional.id": self.name, "transaction.timeout.ms": 3 * SESSION_MS}
        producer = self.client(Producer, "transactional", settings)
        producer.init_transactions(TIMEOUT_S)
        for end in (producer.commit_transaction, None if self.is_crashing else producer.abort_transaction):
            producer.begin_transaction()
            send(producer, self.topic_names)
            if end:
                end(TIMEOUT_S)

    def classic(self) -> None:
        self.consume("classic", {"session.timeout.ms": SESSION_MS})

    def consumer(self) -> None:
        self.consume("consumer", {})

    def consume(self, protocol: str, settings: dict[str, Any]) -> None:
        group = {"group.id": f"{self.name}-{protocol}", "group.protocol": protocol, "auto.offset.reset": "earliest"}
        reading = {"enable.auto.commit": False, "isolation.level": "read_uncommitted"}
        consumer = self.client(Consumer, protocol, group | reading | settings)
        consumer.subscribe(self.topic_names)
        record = consumer.poll(TIMEOUT_S)
        if record is None or record.error():
            raise RuntimeError(f"the {protocol} group received no record: {record and record.error()}")
        consumer.commit(asynchronous=False)
        if self.is_crashing:
            consumer.pause(consumer.assignment())
        else:
            consumer.close()

    def share(self) -> None:
        """A share group never expires, and cannot be deleted with a member. So those that crash join a lasting one."""
        group = f"{LASTING if self.is_crashing else self.name}-share"
        consumer = self.client(ShareConsumer, "share", {"group.id": group})
        consumer.subscribe(self.topic_names)
        eventually("a record for the share group", lambda: not all(r.error() for r in consumer.poll(1)), TIMEOUT_S, 0)
        if not self.is_crashing:
            consumer.commit_sync()
            consumer.close()
            self.admin.delete_consumer_groups([group])[group].result()

    def connections(self) -> None:
        """Each comes from a new address, and ends with a reset during a request, or normally."""
        for address in self.bootstrap.split(","):
            host, port = address.split(":")
            for index in range(CONNECTIONS):
                source = f"127.{self.number >> 8 & 255}.{self.number & 255}.{index + 2}"
                with socket.create_connection((host, int(port)), TIMEOUT_S, (source, 0)) as connection:
                    request = wire.request(wire.API_VERSIONS, 0)
                    wire.call(connection, request)
                    if index % 2:
                        connection.sendall(request[:-1])
                        connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
