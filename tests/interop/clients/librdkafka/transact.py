"""The step `transact`: a script of calls, with an answer for each."""

import time

from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition

import login

TIMEOUT_S = 30


def transact(bootstrap, request):
    player = Player(login.config(bootstrap), request)
    return [player.play(call) for call in request["script"]]


class Player:
    def __init__(self, config, request):
        self.config = config
        self.request = request
        self.producers = {}

    def play(self, call):
        try:
            return getattr(self, call["do"])(self.producers.get(call.get("producer")), call)
        except KafkaException as error:
            return str(error)

    def init(self, _producer, call):
        producer = self.producers[call["producer"]] = Producer({**self.config, "transactional.id": self.request["id"]})
        producer.init_transactions(TIMEOUT_S)

    def begin(self, producer, _call):
        producer.begin_transaction()

    def send(self, producer, call):
        # Otherwise it looks for a new topic only once a second.
        producer.list_topics(call["topic"], TIMEOUT_S)
        for value in call["values"]:
            producer.produce(call["topic"], value)
        producer.flush(TIMEOUT_S)

    def commit(self, producer, _call):
        producer.commit_transaction(TIMEOUT_S)

    def abort(self, producer, _call):
        producer.abort_transaction(TIMEOUT_S)

    def read(self, _producer, call):
        consumer = self.consumer({"isolation.level": call["isolation"]})
        consumer.assign([TopicPartition(call["topic"], 0, 0)])
        values = [message.value().decode() for message in poll(consumer, call["count"])]
        consumer.close()
        return values

    def copy(self, producer, call):
        consumer = self.consumer({"isolation.level": "read_committed", "group.protocol": self.request["protocol"]})
        consumer.subscribe([call["topic"]])
        messages = poll(consumer, call["count"])
        producer.begin_transaction()
        self.send(producer, {"topic": call["to"], "values": [message.value().upper() for message in messages]})
        offsets = [TopicPartition(call["topic"], 0, messages[-1].offset() + 1)]
        producer.send_offsets_to_transaction(offsets, consumer.consumer_group_metadata(), TIMEOUT_S)
        (self.commit if call["commit"] else self.abort)(producer, call)
        consumer.close()

    def consumer(self, more):
        own = {"group.id": self.request["id"], "enable.auto.commit": False, "auto.offset.reset": "earliest"}
        return Consumer({**self.config, **own, "fetch.wait.max.ms": 100, **more})


def poll(consumer, count):
    messages, deadline = [], time.monotonic() + TIMEOUT_S
    while len(messages) < count and time.monotonic() < deadline:
        messages += consumer.consume(1, 0.1)
        if messages and messages[-1].error():
            raise KafkaException(messages[-1].error())
    return messages
