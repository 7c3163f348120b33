"""The step `share`."""

import time

import login
from confluent_kafka import AcknowledgeType, ShareConsumer

TIMEOUT_S = 30


def share(bootstrap, request):
    config = {**login.config(bootstrap), "group.id": request["group"], "share.acknowledgement.mode": "explicit"}
    delivered = []
    deadline = time.monotonic() + TIMEOUT_S
    with ShareConsumer(config) as consumer:
        consumer.subscribe([request["topic"]])
        while len(delivered) < request["count"] and time.monotonic() < deadline:
            for message in consumer.poll(0.1):
                if message.error():
                    raise RuntimeError(message.error())
                delivered.append([message.offset(), message.delivery_count(), message.value().decode()])
                consumer.acknowledge(message, outcome(message, request))
            for error in filter(None, consumer.commit_sync(TIMEOUT_S).values()):
                raise error
    return delivered


def outcome(message, request):
    if message.offset() == request["release"] and message.delivery_count() == 1:
        return AcknowledgeType.RELEASE
    return AcknowledgeType.REJECT if message.offset() == request["reject"] else AcknowledgeType.ACCEPT
