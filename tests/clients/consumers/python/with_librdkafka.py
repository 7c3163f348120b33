"""librdkafka through confluent-kafka. It needs a group ID, but joins no group. See ../../README.md."""

import sys

from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, TopicPartition


def main(bootstrap: str, rack: str, *topics: str) -> None:
    consumer = Consumer({
        "bootstrap.servers": bootstrap,
        "client.rack": rack,
        "group.id": "unused",
        "enable.auto.commit": False,
        "enable.partition.eof": True,
        "auto.offset.reset": "earliest",
    })
    consumer.assign([TopicPartition(topic, 0, OFFSET_BEGINNING) for topic in topics])
    while True:
        if (message := consumer.poll(1)) is None:
            continue
        if not message.error():
            print("record", message.topic(), message.offset(), (message.value() or b"null").decode(), flush=True)
        elif message.error().code() == KafkaError._PARTITION_EOF:
            print("end", message.topic(), message.offset(), flush=True)
        else:
            print(message.error(), file=sys.stderr)


main(*sys.argv[1:])
