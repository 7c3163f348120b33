"""kafka-python without a group. See ../../README.md."""

import sys

from kafka import KafkaConsumer, TopicPartition


def main(bootstrap: str, rack: str, *topics: str) -> None:
    consumer = KafkaConsumer(
        bootstrap_servers=bootstrap, client_rack=rack, auto_offset_reset="earliest", isolation_level="read_committed"
    )
    ends = {TopicPartition(topic, 0): None for topic in topics}
    consumer.assign(list(ends))
    while True:
        for records in consumer.poll(500).values():
            for record in records:
                print("record", record.topic, record.offset, (record.value or b"null").decode(), flush=True)
        for partition, reported in ends.items():
            if (end := consumer.highwater(partition)) not in (None, reported) and consumer.position(partition) == end:
                ends[partition] = end
                print("end", partition.topic, end, flush=True)


main(*sys.argv[1:])
