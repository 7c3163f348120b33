"""Transactions on a server of their own, whose level changes: Kafka's tools, real clients, raw requests."""

import concurrent.futures
import re

from . import answers, server, transaction_tools
from .matrix import ask, first

# Markers carry the coordinator's epoch, which would rise if an overloaded machine had the broker fenced.
PROPERTIES = """\
group.initial.rebalance.delay.ms=0
offsets.topic.num.partitions=3
transaction.state.log.num.partitions=3
broker.session.timeout.ms=120000
"""
# Kafka looks for timeouts every 10 s unless told otherwise.
KAFKA_PROPERTIES = "transaction.abort.timed.out.transaction.cleanup.interval.ms=200\n"
# Those that choose their protocol by the level are tried at level 0 too.
HAS_BOTH_PROTOCOLS = ["java", "franz-go"]
# How clients say that another producer has taken the transactional id.
FENCED = re.compile("fenced|old epoch|newer producer", re.IGNORECASE)


def running(options, root, work, installed):
    more = PROPERTIES + (KAFKA_PROPERTIES if options.kafka else "")
    return server.running(options, root, work, installed.kafka_libs, more=more)


def run(options, installed, clients, root, work, report):
    work.mkdir()
    writer = next(client for client in installed.clients if client.name == "franz-go")
    with running(options, root, work, installed) as target:
        tools = transaction_tools.TransactionTools(target, installed.java, report)
        if options.only in (None, "tools"):
            transaction_tools.run(tools)
        for level in (0, 2):
            transaction_tools.set_level(tools, level)
            chosen = [client for client in clients if level == 2 or client.name in HAS_BOTH_PROTOCOLS]
            with concurrent.futures.ThreadPoolExecutor() as pool:
                list(pool.map(lambda client: play(target, client, writer, level, report), chosen))
        if options.only in (None, "answers"):
            answers.compare(answers.ask(target, installed.java, options.kafka), report, options.kafka)
    if options.only in (None, "tools"):
        transaction_tools.run_on_files(tools)


def play(target, client, writer, level, report):
    name = f"transact-{client.name}-{level}"
    topics = [f"{name}-{topic}" for topic in ("one", "two", "copy")]
    created, failure = ask(target, writer, "create", {"topics": topics, "partitions": 1})
    steps = script(*topics)
    calls = [call for step in steps.values() for call, _ in step]
    request = {"id": name, "protocol": "consumer" if level == 2 else "classic", "script": calls}
    said, failure = [], failure or first(created)
    if not failure:
        said, failure = ask(target, client, "transact", request)
    said = iter(said)
    for step, expected in steps.items():
        wrong = [f"{call}: {answer}" for (call, good), answer in zip(expected, said) if not fits(answer, good)]
        report.add(f"{client.name}, level {level}", step, failure or "; ".join(wrong) or None)


def fits(answer, good):
    return isinstance(answer, str) and bool(FENCED.search(answer)) if good is FENCED else answer == good


def script(one, two, copy):
    """Step → its calls, each with the answer that it must have. Each topic ends with a committed record."""

    def do(verb, producer="old", good=None, **more):
        return {"do": verb, "producer": producer, **more}, good

    def write(producer, *values):
        return [do("begin", producer), *(do("send", producer, topic=topic, values=values) for topic in (one, two))]

    def read(topic, isolation, values):
        return do("read", topic=topic, isolation=isolation, count=len(values.split()), good=values.split())

    def copied(count, commit):
        return do("copy", "new", topic=one, to=copy, spare=two, count=count, commit=commit)

    return {
        "commit": [do("init"), *write("old", "c1", "c2"), do("commit")],
        "abort": [*write("old", "a1", "a2"), do("abort"), *write("old", "c3"), do("commit")],
        "fencing": [*write("old", "z1"), do("init", "new"), *write("new", "c4"), do("commit", good=FENCED), do("commit", "new")],
        "read_committed": [read(topic, "read_committed", "c1 c2 c3 c4") for topic in (one, two)],
        "read_uncommitted": [read(one, "read_uncommitted", "c1 c2 a1 a2 c3 z1 c4")],
        # Each copy is a new member, which goes on from the offset that a transaction committed.
        "offsets": [
            copied(2, True),
            copied(1, False),
            copied(2, True),
            read(copy, "read_committed", "C1 C2 C3 C4"),
            read(copy, "read_uncommitted", "C1 C2 C3 C3 C4"),
        ],
    }
