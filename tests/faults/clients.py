"""Clients with default timeouts, which note each success."""

import itertools
import logging
import subprocess
import threading
import time
from collections.abc import Callable
from pathlib import Path

from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, KafkaException, Message, Producer, TopicPartition
from nodes import BOOTSTRAP

TOPIC = "load"
# Larger than a packet.
VALUE = "x" * 1500
PAUSE_MS = 250
READ_MAX_S = 90
SETTINGS = {"bootstrap.servers": BOOTSTRAP, "logger": logging.getLogger("librdkafka")}

# A partition and a key.
Record = tuple[int, str]


def retry(call: Callable[[], object]) -> None:
    while True:
        try:
            call()
            return
        except KafkaException as error:
            if not error.args[0].retriable():
                raise
            logging.warning("retrying after %s", error)


class Load:
    def __init__(self, libs: Path, broker_count: int) -> None:
        self.partitions = range(broker_count)
        # Consecutive IDs hash to all partitions of an internal topic, so every broker coordinates one of them.
        ids = [f"client-{number}" for number in self.partitions]
        self.acknowledged: set[Record] = set()
        # The times of success by client, and within a client by whatever can stall on its own.
        self.successes: dict[str, dict[object, list[float]]] = {
            "producer": {partition: [] for partition in self.partitions},
            "transactions": {name: [] for name in ids},
            "group": {pair: [] for pair in itertools.product(ids, self.partitions)},
            "java": {partition: [] for partition in self.partitions},
        }
        threading.Thread(target=self.produce, daemon=True).start()
        threading.Thread(target=self.produce_with_java, args=[libs], daemon=True).start()
        for client, name in itertools.product((self.transact, self.consume), ids):
            threading.Thread(target=client, args=[name], daemon=True).start()

    def note(self, client: str, stream: object, *records: Record) -> None:
        self.acknowledged.update(records)
        self.successes[client][stream].append(time.monotonic())

    def produce(self) -> None:
        def delivered(error: KafkaError | None, message: Message) -> None:
            if error:
                logging.warning("producer: %s", error)
            else:
                self.note("producer", message.partition(), (message.partition(), message.key().decode()))

        producer = Producer({**SETTINGS, "enable.idempotence": True, "acks": "all"})
        for number in itertools.count():
            for partition in self.partitions:
                producer.produce(TOPIC, VALUE, f"producer-{number}", partition, on_delivery=delivered)
            time.sleep(PAUSE_MS / 1000)
            producer.poll(0)

    def produce_with_java(self, libs: Path) -> None:
        source = Path(__file__).with_name("SteadyProducer.java")
        java = ["java", "-Xmx256m", "-XX:TieredStopAtLevel=1", "-XX:-UsePerfData", "-cp", f"{libs}/*", str(source)]
        with open("java.log", "wb") as log:
            command = [*java, BOOTSTRAP, TOPIC, VALUE, str(PAUSE_MS)]
            process = subprocess.Popen(command, stdout=subprocess.PIPE, stderr=log, text=True)
        for line in process.stdout or ():
            partition, key = line.split()
            self.note("java", int(partition), (int(partition), key))

    def transact(self, name: str) -> None:
        producer = Producer({**SETTINGS, "transactional.id": name})
        retry(producer.init_transactions)
        for number in itertools.count():
            records = [(partition, f"{name}-{number}") for partition in self.partitions]
            producer.begin_transaction()
            try:
                for partition, key in records:
                    producer.produce(TOPIC, VALUE, key, partition)
                retry(producer.commit_transaction)
                self.note("transactions", name, *records)
            except KafkaException as error:
                logging.warning("%s aborts after %s", name, error)
                retry(producer.abort_transaction)
            time.sleep(PAUSE_MS / 1000)

    def consume(self, name: str) -> None:
        # With read_committed, the group would repeat each outage of the transactions.
        settings = {"group.id": name, "enable.auto.commit": False, "isolation.level": "read_uncommitted"}
        consumer = Consumer({**SETTINGS, **settings, "auto.offset.reset": "earliest"})
        consumer.subscribe([TOPIC])
        while True:
            read = {message.partition() for message in consumer.consume(1000, PAUSE_MS / 1000) if not message.error()}
            try:
                for offset in consumer.commit(asynchronous=False) if read else ():
                    if offset.partition in read and not offset.error:
                        self.note("group", (name, offset.partition))
            except KafkaException as error:
                logging.warning("group %s: %s", name, error)

    def count_lost(self) -> int:
        """Counts the records acknowledged so far that a new read_committed consumer does not receive."""
        missing = self.acknowledged.copy()
        consumer = Consumer({**SETTINGS, "group.id": "check", "enable.auto.commit": False})
        consumer.assign([TopicPartition(TOPIC, partition, OFFSET_BEGINNING) for partition in self.partitions])
        deadline = time.monotonic() + READ_MAX_S
        while missing and time.monotonic() < deadline:
            messages = consumer.consume(1000, 0.2)
            missing -= {(message.partition(), message.key().decode()) for message in messages if not message.error()}
        return len(missing)
