"""aiokafka without a group. See ../../README.md."""

import asyncio
import sys

from aiokafka import AIOKafkaConsumer, TopicPartition


async def main(bootstrap: str, rack: str, *topics: str) -> None:
    consumer = AIOKafkaConsumer(
        bootstrap_servers=bootstrap, client_rack=rack, auto_offset_reset="earliest", isolation_level="read_committed"
    )
    ends = {TopicPartition(topic, 0): None for topic in topics}
    await consumer.start()
    consumer.assign(list(ends))
    while True:
        for records in (await consumer.getmany(timeout_ms=500)).values():
            for record in records:
                print("record", record.topic, record.offset, (record.value or b"null").decode(), flush=True)
        for partition, reported in ends.items():
            end = consumer.highwater(partition)
            if end not in (None, reported) and await consumer.position(partition) == end:
                ends[partition] = end
                print("end", partition.topic, end, flush=True)


asyncio.run(main(*sys.argv[1:]))
