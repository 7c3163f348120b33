"""A Kafka under load moves to Raudal. kcli and a broker of each cluster are killed on the way."""

import contextlib
import time

from confluent_kafka import KafkaError, Producer
from suitekit.launcher import Process

from .. import cluster
from . import records
from .kills import SERVERS
from .programs import Tools, check, running, say, wait_for

RULES = "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\nsuper.users=User:ANONYMOUS\n"
TOPICS = {
    "orders": {"message.timestamp.type": "LogAppendTime", "max.message.bytes": "2000000"},
    "payments": {},
    "prices": {"cleanup.policy": "compact", "segment.ms": "2000", "min.cleanable.dirty.ratio": "0.01"},
}
# The copies have to keep their records for ever too, although no topic says so.
OF_KAFKA = "log.retention.hours=-1\nlog.cleaner.backoff.ms=1000\n"


def run(tools: Tools) -> None:
    with contextlib.ExitStack() as stack:
        kafka = stack.enter_context(cluster.running(tools.kafka, tools.work, properties=SERVERS + RULES + OF_KAFKA))
        raudal = stack.enter_context(cluster.running(tools.raudal, tools.work, properties=SERVERS + RULES))
        old, new = kafka.bootstrap, raudal.bootstrap
        writers = load(old)
        tools.run("-b", old, "acl", "create", "ana", "read", "topic", "orders")
        tools.run("-b", old, "quota", "create", "user", "ana", "produce=1MiB")
        migrate = ["-b", new, "migrate", "run", "--from", old]
        with records.writing(*writers):
            time.sleep(15)
            before = {topic: records.read_as_group(old, f"of-{topic}", topic, 3333) for topic in ("orders", "payments")}
            tools.run("-b", new, "migrate", "plan", "--from", old)
            with running(Process(tools.work / "migrate.log", lambda: [tools.kcli, *migrate])) as copying:
                strike(copying, kafka, raudal)
            say(copying.log.read_text().rstrip())
        tools.run(*migrate, "--cut-over", "--quiet-for", "3s", "--yes")
        compare(contents(old, "read_committed"), contents(new, "read_uncommitted"))
        for topic in TOPICS:
            ends = [records.ends(it, topic) for it in (old, new)]
            check(ends[0] == ends[1], f"{topic} ends at {ends[0]} in Kafka, and at {ends[1]} in Raudal")
        for topic, part in before.items():
            after = records.read_as_group(new, f"of-{topic}", topic, 10**9)
            say(records.check_read_once(f"group of-{topic} in Kafka and Raudal", [part, after], records.read(old, topic)))
        check(refusal(old) == KafkaError.MSG_SIZE_TOO_LARGE, "Kafka still takes records")
        check(refusal(new) is None, "Raudal takes no records")
        say("a late producer: Kafka refuses its record, Raudal takes it")
        settings = tools.run("-b", new, "config", "describe", "topic/orders")
        check(all(word in settings for word in ("LogAppendTime", "retention.ms")), "settings are missing")
        check("ana" in tools.run("-b", new, "acl", "list") and "ana" in tools.run("-b", new, "quota", "list"), "no ana")
        tools.run(*migrate, status=1)
        tools.run("-b", new, "migrate", "reopen", "--from", old, "--yes")
        wait_for("Kafka to take records again", lambda: refusal(old) is None, 30)
        check_marker_passes(tools, old)


def load(bootstrap: str) -> list[records.Writer]:
    """Creates the topics, and returns a writer for each."""
    for topic, configs in TOPICS.items():
        records.create(bootstrap, topic, configs)
    return [
        records.Writer(bootstrap, "orders"),
        records.Writer(bootstrap, "payments", is_transactional=True),
        records.Writer(bootstrap, "prices", key_count=2000),
    ]


def check_marker_passes(tools: Tools, bootstrap: str) -> None:
    """The first of the two limits with which a cut-over closes a topic lets an open transaction end."""
    records.create(bootstrap, "narrow")
    producer = Producer(records.settings(bootstrap, transactional_id="narrow"))
    producer.init_transactions(60)
    producer.begin_transaction()
    producer.produce("narrow", "last", partition=0)
    producer.flush(60)
    tools.run("-b", bootstrap, "config", "set", "topic/narrow", "max.message.bytes=78", line_count=1)
    time.sleep(2)
    producer.commit_transaction(60)
    wait_for("the marker", lambda: len(records.read(bootstrap, "narrow")[0]) == 1, 30)
    say("Kafka ends a transaction under that limit")


def strike(copying: Process, *clusters: cluster.Cluster) -> None:
    def wait_for_copying() -> None:
        before = records.ends(clusters[1].bootstrap, "orders")
        wait_for("records", lambda: all(a > b + 300 for a, b in zip(records.ends(clusters[1].bootstrap, "orders"), before)))

    for one in clusters:
        wait_for_copying()
        say(f"kill -9 broker 2 of {one.target.name}")
        one.nodes[1].kill()
        wait_for_copying()
        one.nodes[1].start()
        one.nodes[1].await_response()
    wait_for_copying()
    say("kill -9 kcli")
    copying.kill()


def contents(bootstrap: str, isolation: str) -> dict[str, list]:
    """The offsets and records of each partition; of a compacted topic the newest of each key."""
    logs = {}
    for topic in TOPICS:
        partitions = records.messages(bootstrap, topic, isolation)
        logs[topic] = [[(it.offset(), records.Record.of(it)) for it in partition] for partition in partitions]
    return logs | {"prices": [{it.key: (offset, it) for offset, it in partition} for partition in logs["prices"]]}


def compare(originals: dict[str, list], copies: dict[str, list]) -> None:
    for topic, partitions in copies.items():
        check(originals[topic] == partitions, f"{topic} differs")
        unit = "keys with the same newest record" if topic == "prices" else "identical records"
        say(f"{topic}: {sum(map(len, partitions)):,} {unit} at the same offsets")


def refusal(bootstrap: str) -> int | None:
    """Writes one record; the code of the error, if it is refused."""
    errors = []
    producer = Producer(records.settings(bootstrap, acks=1))
    producer.produce("orders", "late", on_delivery=lambda error, _: errors.append(error))
    producer.flush(60)
    return errors[0] and errors[0].code()
