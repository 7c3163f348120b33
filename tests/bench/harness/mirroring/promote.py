"""Planned promotions of a mirror topic under a steady producer: from Kafka, and between Raudal clusters and back."""

import collections
import contextlib
import itertools
import pathlib
import re
import threading
import time

from confluent_kafka import KafkaError, KafkaException, Message, Producer

from .. import cluster, targets
from . import records
from .kills import SERVERS
from .programs import Tools, check, running, say, wait_for

FILE = """\
clusters = A, B
A.bootstrap.servers = {A}
B.bootstrap.servers = {B}
A->B.enabled = true
B->A.enabled = {is_reversible}
preserve.offsets = true
topics = orders
replication.factor = 3
"""
TOPIC, GROUP = "orders", "billing"


class SwitchingWriter(threading.Thread):
    """Writes a record to each partition every 10 ms. After the first rejection, it retries in the target."""

    def __init__(self, source: str, target: str, label: str) -> None:
        super().__init__(daemon=True)
        own = {"enable_idempotence": True, "acks": "all"}
        self.producers = [Producer(records.settings(it, **own)) for it in (source, target)]
        self.topic, self.label = TOPIC, label
        self.stopping = threading.Event()
        self.error: Exception | None = None
        # The time of each acknowledgement, and the record with its offset.
        self.acknowledged: list[tuple[float, Message]] = []
        self.rejections: list[str] = []
        self.pending: dict[int, str] = {}

    def run(self) -> None:
        try:
            for turn in itertools.takewhile(lambda _: not self.stopping.wait(0.01), itertools.count()):
                self.pending = self.pending or {p: f"{self.label} {turn} {p}" for p in range(records.PARTITIONS)}
                producer = self.producers[bool(self.rejections)]
                for partition, value in list(self.pending.items()):
                    producer.produce(TOPIC, value, value, partition=partition, on_delivery=self.on_delivery)
                producer.flush()
        except KafkaException as error:
            self.error = error

    def on_delivery(self, error: KafkaError | None, message: Message) -> None:
        if error:
            self.rejections.append(error.name())
        else:
            self.acknowledged.append((time.monotonic(), message))
            del self.pending[message.partition()]

    def wait_for_records(self, count: int) -> None:
        goal = len(self.acknowledged) + count
        wait_for("acknowledgements", lambda: self.error is not None or len(self.acknowledged) >= goal)


def run(tools: Tools) -> None:
    for source in (tools.kafka, tools.raudal):
        say(f"-- from {source.name} to raudal")
        run_from(tools, source)


def run_from(tools: Tools, source: targets.Kafka | targets.Raudal) -> None:
    is_reversible = source is tools.raudal
    with contextlib.ExitStack() as stack:
        addresses = {}
        for alias, target in (("A", source), ("B", tools.raudal)):
            (tools.work / alias).mkdir(exist_ok=True)
            nodes = cluster.running(target, tools.work / alias, properties=SERVERS)
            addresses[alias] = stack.enter_context(nodes).bootstrap
        file = tools.work / "promote.properties"
        file.write_text(FILE.format(**addresses, is_reversible=str(is_reversible).lower()))
        records.create(addresses["A"], TOPIC)
        for alias in "BA" if is_reversible else "B":
            stack.enter_context(running(tools.ours(file, alias)))
        acknowledged: list[Message] = []
        parts = []
        for old, new in ("AB", "BA") if is_reversible else ("AB",):
            if old == "B":
                tools.run("mirror", "reverse", file, "--from", "A", "--topic", TOPIC, "--yes")
            writer = SwitchingWriter(addresses[old], addresses[new], label=old)
            with records.writing(writer):
                writer.wait_for_records(600)
                parts.append(records.read_as_group(addresses[old], GROUP, TOPIC, 500))
                promote(tools, file, old, writer)
            acknowledged += [message for _, message in writer.acknowledged]
            check_offsets(addresses[new], acknowledged)
        parts.append(records.read_as_group(addresses[new], GROUP, TOPIC, 10**9))
        say(records.check_read_once(f"group {GROUP}", parts, records.read(addresses[new], TOPIC)))


def promote(tools: Tools, file: pathlib.Path, source: str, writer: SwitchingWriter) -> None:
    first = len(writer.acknowledged) - 1
    output = tools.run("mirror", "promote", file, "--from", source, "--topic", TOPIC, "--yes", "-o", "jsonl")
    writer.wait_for_records(300)
    check(bool(writer.rejections), "the source still accepts records")
    longest = max(b - a for (a, _), (b, _) in itertools.pairwise(writer.acknowledged[first:]))
    pause_ms = re.search(r'"pauseMs": *(\d+)', output)[1]
    say(f"pause: {pause_ms} ms according to kcli, and {longest * 1000:.0f} ms between two acknowledgements")
    say(f"rejections: {dict(collections.Counter(writer.rejections))}")


def check_offsets(bootstrap: str, acknowledged: list[Message]) -> None:
    stored, expected = (
        {(it.partition(), it.offset()): it.value() for it in messages}
        for messages in (itertools.chain(*records.messages(bootstrap, TOPIC)), acknowledged)
    )
    check(len(expected) == len(acknowledged), "an offset was acknowledged twice")
    check(stored == expected, f"the target differs in {sorted(stored.items() ^ expected.items())[:10]}")
    say(f"the target has the {len(stored):,} acknowledged records at their offsets, and no others")
