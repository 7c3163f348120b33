"""An exactly-once application. Transaction N writes N to each partition of `out`, and commits the offset N + 1."""

import itertools
import subprocess
import sys

from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, Producer, TopicPartition

PARTITIONS = range(8)
TIMEOUT_S = 90
# A batch of this size is synced in place, and not through the journal.
LARGE_BYTES = 100_000


def resume(bootstrap: str) -> tuple[Producer, Consumer, int]:
    """Ends the former writer's transaction, and returns the committed offset with the clients."""
    common = {"bootstrap.servers": bootstrap, "log_level": 0, "reconnect.backoff.max.ms": 500}
    producer = Producer({**common, "transactional.id": "application", "linger.ms": 0})
    producer.init_transactions(TIMEOUT_S)
    own = {"group.id": "application", "enable.auto.commit": False, "enable.partition.eof": True, "check.crcs": True}
    consumer = Consumer({**common, **own, "isolation.level": "read_committed", "fetch.wait.max.ms": 20})
    return producer, consumer, max(consumer.committed([TopicPartition("out", 0)], TIMEOUT_S)[0].offset, 0)


def write(bootstrap: str) -> None:
    """Prints the number of committed transactions after each commit. Some are aborted first."""
    producer, consumer, first = resume(bootstrap)
    for number in itertools.count(first):
        for is_aborted in (True, False) if number % 7 == 0 else (False,):
            producer.begin_transaction()
            for partition in PARTITIONS:
                size = LARGE_BYTES if (number + partition) % 100 == 0 else 100
                producer.produce("out", bytes(size), key=str(-1 if is_aborted else number), partition=partition)
            offsets = [TopicPartition("out", 0, number + 1)]
            producer.send_offsets_to_transaction(offsets, consumer.consumer_group_metadata(), TIMEOUT_S)
            producer.flush(TIMEOUT_S)
            (producer.abort_transaction if is_aborted else producer.commit_transaction)(TIMEOUT_S)
        print(number + 1, flush=True)


def start_writer(bootstrap: str) -> subprocess.Popen[str]:
    """It is a process, so that it can be killed before it sends anything again."""
    return subprocess.Popen([sys.executable, __file__, bootstrap], stdout=subprocess.PIPE, text=True)


def check(bootstrap: str) -> int:
    """Returns the committed offset. Each partition must have exactly the transactions below it."""
    _producer, consumer, committed = resume(bootstrap)
    for partition in PARTITIONS:
        consumer.assign([TopicPartition("out", partition, OFFSET_BEGINNING)])
        numbers = []
        while (message := consumer.poll(TIMEOUT_S)) is not None and not message.error():
            numbers.append(int(message.key()))
        assert message is not None and message.error().code() == KafkaError._PARTITION_EOF, f"out-{partition} stalls"
        assert numbers == list(range(committed)), f"out-{partition} ends with {numbers[-3:]} at offset {committed}"
    consumer.close()
    return committed


if __name__ == "__main__":
    write(sys.argv[1])
