"""Kafka's own tools on transactions that are open, committed, aborted and hanging, and on the files that they leave."""

import json

from suitekit.waiting import eventually

from . import answers, scenes
from .group_tools import CONSOLE_CONSUMER, FORMATTERS
from .tools import TOOL_S, Problem, Tools, dump, expect, step

TWO_HOURS_MS = 7_200_000
# Of the three of `__consumer_offsets`, the one that has the group `done`.
DONE_PARTITION = "2"
SCENES = {
    "done": "init v5; produce v12; stage v5 offset=11; abort v5; produce v12; stage v5 offset=22; commit v5",
    "open": f"init v5; produce v12 time=-{TWO_HOURS_MS}",
    # The coordinator is not told of the partition. Only a broker that does not verify takes that.
    "hanging": f"init v5; produce v11 time=-{TWO_HOURS_MS} until-ok",
}


class TransactionTools(Tools):
    """A scene's transactional id is `NAME.a`, its topic `NAME-topic` and its group `NAME`."""

    def transactions(self, *arguments):
        """The rows of the table that the tool prints, each by the names of its columns."""
        lines = self.call("org.apache.kafka.tools.TransactionsCommand", *arguments).splitlines()
        rows = [[cell.strip() for cell in line.split("\t")] for line in lines if line.strip()]
        return [dict(zip(rows[0], row)) for row in rows[1:]]

    def features(self, *arguments):
        return self.call("org.apache.kafka.tools.FeatureCommand", *arguments)

    def level(self):
        rows = [line.split() for line in self.features("describe").splitlines() if "transaction.version" in line]
        return int(rows[0][rows[0].index("FinalizedVersionLevel:") + 1])

    def play(self, *names):
        plays = [{"name": name, "steps": scenes.steps(SCENES[name]), "own_topic": True, "alone": False} for name in names]
        said = answers.play(self.target, self.java, 2, plays)
        if not all(answer.startswith("ok") for scene in said for answer in scene):
            raise Problem(f"{names}: {said}")

    def start_of_open(self, name):
        (producer,) = self.transactions("describe-producers", "--topic", f"{name}-topic", "--partition", "0")
        return producer["CurrentTransactionStartOffset"]

    def read(self, topic, count, *more):
        arguments = ["--topic", topic, "--from-beginning", "--max-messages", str(count), "--timeout-ms", "20000"]
        return self.call(CONSOLE_CONSUMER, *arguments, *more)


def run(tools):
    for action in (lists, describes, describes_producers, finds_hanging, aborts, terminates):
        step(tools, "kafka-transactions", action)
    for action in (transaction_log_formatter, committed_offsets_formatter):
        step(tools, "console", action)


def run_on_files(tools):
    for action in (dumps_markers, dumps_aborted, dumps_transaction_log, dumps_offsets):
        step(tools, "kafka-dump-log", action)


def set_level(tools, level):
    step(tools, "kafka-features", upgrades if level == 2 else downgrades)


def downgrades(tools):
    same(tools.level(), 2)
    for level in (1, 0):
        expect(tools.features("downgrade", "--feature", f"transaction.version={level}"), f"downgraded to {level}")
        eventually(f"level {level}", lambda: tools.level() == level, TOOL_S, details=tools.level)


def upgrades(tools):
    expect(tools.features("upgrade", "--feature", "transaction.version=2"), "upgraded to 2")
    eventually("level 2", lambda: tools.level() == 2, TOOL_S, details=tools.level)


def lists(tools):
    tools.play("done", "open")
    states = {row["TransactionalId"]: row["TransactionState"] for row in tools.transactions("list")}
    same(states, {"done.a": "CompleteCommit", "open.a": "Ongoing"})
    same([row["TransactionalId"] for row in tools.transactions("list", "--transactional-id-pattern", "op.*")], ["open.a"])
    same(tools.transactions("list", "--duration-filter", str(TWO_HOURS_MS)), [])


def describes(tools):
    (row,) = tools.transactions("describe", "--transactional-id", "open.a")
    shown = [row[column] for column in ("ProducerEpoch", "TransactionState", "TransactionTimeoutMs", "TopicPartitions")]
    same(shown, ["0", "Ongoing", "600000", "open-topic-0"])


def describes_producers(tools):
    same([tools.start_of_open("open"), tools.start_of_open("done")], ["0", "None"])


def finds_hanging(tools):
    """Both transactions have old records; the coordinator knows one of them."""
    brokers = ["--alter", "--entity-type", "brokers", "--entity-default"]
    tools.configs(*brokers, "--add-config", "transaction.partition.verification.enable=false")
    try:
        tools.play("hanging")
    finally:
        tools.configs(*brokers, "--delete-config", "transaction.partition.verification.enable")
    found = tools.transactions("find-hanging", "--broker-id", "1")
    same([(row["Topic"], row["StartOffset"]) for row in found], [("hanging-topic", "0")])


def aborts(tools):
    tools.transactions("abort", "--topic", "hanging-topic", "--partition", "0", "--start-offset", "0")
    same(tools.start_of_open("hanging"), "None")
    same(tools.transactions("find-hanging", "--broker-id", "1"), [])


def terminates(tools):
    tools.transactions("forceTerminateTransaction", "--transactionalId", "open.a")
    eventually("the end of the open transaction", lambda: tools.start_of_open("open") == "None", TOOL_S)


def transaction_log_formatter(tools):
    ends = tools.call("org.apache.kafka.tools.GetOffsetShell", "--topic", "__transaction_state").split()
    count = sum(int(end.rsplit(":", 1)[1]) for end in ends)
    printed = tools.read("__transaction_state", count, "--formatter", f"{FORMATTERS}.TransactionLogMessageFormatter")
    records = json.loads("[" + printed.replace("}{", "},{") + "]")
    states = [one["value"]["data"]["transactionStatus"] for one in records if one["key"]["data"]["transactionalId"] == "done.a"]
    same(states, "Empty Ongoing Ongoing PrepareAbort CompleteAbort Ongoing Ongoing PrepareCommit CompleteCommit".split())


def committed_offsets_formatter(tools):
    for isolation, offset in (("read_uncommitted", 11), ("read_committed", 22)):
        formatter = ["--formatter", f"{FORMATTERS}.OffsetsMessageFormatter", "--isolation-level", isolation]
        expect(tools.read("__consumer_offsets", 1, "--partition", DONE_PARTITION, *formatter), '"group":"done"', f'"offset":{offset},')


def dumps_markers(tools):
    printed = dump(tools, found(tools, "done-topic-0/*.log"), "--print-data-log")
    markers = [line.split("endTxnMarker: ")[1] for line in printed.splitlines() if "endTxnMarker" in line]
    same(markers, ["ABORT coordinatorEpoch: 0", "COMMIT coordinatorEpoch: 0"])
    same(printed.count("isTransactional: true"), 4)


def dumps_aborted(tools):
    expect(dump(tools, found(tools, "done-topic-0/*.txnindex")), "firstOffset: 0 lastOffset: 1 lastStableOffset: 2")


def dumps_transaction_log(tools):
    printed = decoded(tools, "__transaction_state-*/*.log", "--transaction-log-decoder")
    expect(printed, '"transactionalId":"done.a"', '"topic":"done-topic"', '"clientTransactionVersion":2')


def dumps_offsets(tools):
    printed = decoded(tools, "__consumer_offsets-*/*.log", "--offsets-decoder")
    expect(printed, '"group":"done"', "endTxnMarker: ABORT", "endTxnMarker: COMMIT")


def decoded(tools, pattern, decoder):
    printed = dump(tools, found(tools, pattern), decoder)
    # A coordinator writes this record of its own when the quorum is slow to confirm an offset fetch.
    printed = printed.replace(f"Unknown record type {0x5243} ", "")
    for bad in ("Error at offset", "Unknown record type"):
        if bad in printed:
            raise Problem(printed[printed.index(bad) :][:300])
    return printed


def found(tools, pattern):
    paths = sorted(tools.target.data.glob(pattern))
    if not paths:
        raise Problem(f"no {pattern} in {tools.target.data}")
    return paths


def same(seen, good):
    if seen != good:
        raise Problem(f"{seen}, not {good}")
