"""The step `transact`: a script of calls, with an answer for each."""

import time

from kafka import KafkaConsumer, KafkaProducer, TopicPartition
from kafka.errors import KafkaError
from kafka.structs import OffsetAndMetadata

import login
from member import POLL_MS

TIMEOUT_S = 30


def transact(bootstrap, request):
    player = Player(login.config(bootstrap), request["id"])
    answers = [player.play(call) for call in request["script"]]
    for producer in player.producers.values():
        producer.close(0)
    return answers


class Player:
    def __init__(self, config, name):
        self.config = config
        self.name = name
        self.producers = {}

    def play(self, call):
        try:
            return getattr(self, call["do"])(self.producers.get(call.get("producer")), call)
        except KafkaError as error:
            return f"{type(error).__name__}: {error}"

    def init(self, _producer, call):
        producer = self.producers[call["producer"]] = KafkaProducer(**self.config, transactional_id=self.name)
        producer.init_transactions()

    def begin(self, producer, _call):
        producer.begin_transaction()

    def send(self, producer, call):
        for value in call["values"]:
            producer.send(call["topic"], value.encode()).get(TIMEOUT_S)

    def commit(self, producer, _call):
        producer.commit_transaction()

    def abort(self, producer, _call):
        producer.abort_transaction()

    def read(self, _producer, call):
        consumer = self.consumer(isolation_level=call["isolation"])
        consumer.assign([TopicPartition(call["topic"], 0)])
        values = [message.value.decode() for message in poll(consumer, call["count"])]
        consumer.close()
        return values

    def copy(self, producer, call):
        consumer = self.consumer(isolation_level="read_committed", group_id=self.name)
        consumer.subscribe([call["topic"]])
        messages = poll(consumer, call["count"])
        producer.begin_transaction()
        self.send(producer, {"topic": call["to"], "values": [message.value.decode().upper() for message in messages]})
        offsets = {TopicPartition(call["topic"], 0): OffsetAndMetadata(messages[-1].offset + 1, "", -1)}
        producer.send_offsets_to_transaction(offsets, consumer.group_metadata())
        (self.commit if call["commit"] else self.abort)(producer, call)
        consumer.close()

    def consumer(self, **more):
        return KafkaConsumer(**self.config, **more, enable_auto_commit=False, auto_offset_reset="earliest", fetch_max_wait_ms=100)


def poll(consumer, count):
    messages, deadline = [], time.monotonic() + TIMEOUT_S
    while len(messages) < count and time.monotonic() < deadline:
        for some in consumer.poll(POLL_MS, max_records=count - len(messages)).values():
            messages += some
    return messages
