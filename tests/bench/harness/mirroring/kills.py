"""MirrorMaker 2 copies one way and kcli the other. Then each takes over from the other. Brokers die all the time."""

import contextlib
import itertools
import pathlib
import subprocess
import time

from confluent_kafka import Consumer, TopicPartition
from suitekit.launcher import Process

from .. import cluster
from . import records
from .programs import HERE, Tools, check, running, say, wait_for

FILE = """\
clusters = kafka, raudal
kafka.bootstrap.servers = {kafka}
raudal.bootstrap.servers = {raudal}
kafka->raudal.enabled = true
raudal->kafka.enabled = true
kafka.consumer.isolation.level = read_committed
raudal.consumer.isolation.level = read_committed
replication.factor = 3
emit.checkpoints.interval.seconds = 2
refresh.groups.interval.seconds = 30
refresh.topics.interval.seconds = 30
offset.storage.partitions = 3
status.storage.partitions = 1
"""
SERVERS = "offsets.topic.num.partitions=3\ntransaction.state.log.num.partitions=3\ngroup.initial.rebalance.delay.ms=0\n"
SERVERS += "broker.session.timeout.ms=6000\nbroker.heartbeat.interval.ms=1000\n"
TOPICS = ["orders", "payments"]
FLOWS = [("kafka", "raudal"), ("raudal", "kafka")]
Clusters = dict[str, cluster.Cluster]


def run(tools: Tools) -> None:
    with contextlib.ExitStack() as stack:
        both = [cluster.running(it, tools.work, properties=SERVERS) for it in (tools.kafka, tools.raudal)]
        clusters = {it.target.name: it for it in map(stack.enter_context, both)}
        file = tools.work / "mm2.properties"
        file.write_text(FILE.format(**{name: it.bootstrap for name, it in clusters.items()}))
        writers = []
        for one, topic in itertools.product(clusters.values(), TOPICS):
            records.create(one.bootstrap, topic)
            writers.append(records.Writer(one.bootstrap, topic, is_transactional=topic == "payments"))
        with records.writing(*writers):
            begun = first_half(tools, file, clusters)
            ours = stack.enter_context(running(tools.ours(file, "raudal")))
            stack.enter_context(running(tools.theirs(file, "kafka")))
            strike(clusters, ours, node=1)
        for source, target in FLOWS:
            for topic in TOPICS:
                compare(clusters, (source, target), topic, begun[target, topic])
        tools.run("mirror", "status", file)
        tools.run("mirror", "verify", file, "--topic", ",".join(TOPICS))
        for source, target in FLOWS:
            move_group(tools, file, clusters, source, target)


def first_half(tools: Tools, file: pathlib.Path, clusters: Clusters) -> dict[tuple[str, str], list[int]]:
    """Returns where the copies end when the programs swap."""
    with running(tools.theirs(file, "raudal")) as theirs, running(tools.ours(file, "kafka")) as ours:
        strike(clusters, ours, node=0)
        say("MirrorMaker 2 is killed, kcli is stopped, and each takes the other's flow")
        theirs.kill()
        ours.stop()
    return {
        (target, topic): records.ends(clusters[target].bootstrap, f"{source}.{topic}")
        for (source, target), topic in itertools.product(FLOWS, TOPICS)
    }


def strike(clusters: Clusters, ours: Process, node: int) -> None:
    """Kills a broker of each cluster, and kcli, each while records flow both ways."""
    wait_for_copying(clusters)
    for name, one in clusters.items():
        say(f"kill -9 broker {node + 1} of {name}")
        one.nodes[node].kill()
        wait_for_copying(clusters)
        one.nodes[node].start()
        one.nodes[node].await_response()
        time.sleep(10)
    say("kill -9 kcli")
    ours.kill()
    ours.start()
    wait_for_copying(clusters)


def wait_for_copying(clusters: Clusters) -> None:
    for (source, target), topic in itertools.product(FLOWS, TOPICS):
        where = (clusters[target].bootstrap, f"{source}.{topic}")
        time.sleep(0.5)
        before = records.ends(*where)
        wait_for(f"records in {where[1]}", lambda: all(a > b for a, b in zip(records.ends(*where), before)))


def compare(clusters: Clusters, flow: tuple[str, str], topic: str, swapped_at: list[int]) -> None:
    """Each record has a copy, in order. Only MirrorMaker 2 may have written one twice."""
    source, target = flow
    originals = records.read(clusters[source].bootstrap, topic)
    # Without aborted records or duplicates for consumers that do not ask for committed ones, too.
    read = lambda: records.read(clusters[target].bootstrap, f"{source}.{topic}", "read_uncommitted")
    wait_for(f"all of {source}.{topic}", lambda: all(set(a) <= set(b) for a, b in zip(originals, read())))
    twice = [0, 0]
    for original, copy, swap in zip(originals, read(), swapped_at):
        firsts: dict[records.Record, int] = {}
        for offset, record in enumerate(copy):
            twice[offset >= swap] += firsts.setdefault(record, offset) != offset
        check(list(firsts) == original, f"{source}.{topic} has other records, or another order")
    theirs, ours = twice if target == "raudal" else reversed(twice)
    count = sum(map(len, originals))
    say(f"{source}.{topic} in {target}: all {count:,} records in order; twice by MirrorMaker 2: {theirs}, by kcli: {ours}")
    check(ours == 0, "kcli has written records twice")


def move_group(tools: Tools, file: pathlib.Path, clusters: Clusters, source: str, target: str) -> None:
    """A group reads a third in the source, a third in the target, and the rest in the source again."""
    here, there, group = clusters[source].bootstrap, clusters[target].bootstrap, f"billing-{source}"
    originals = records.read(here, "payments")
    third = sum(map(len, originals)) // 3
    parts = [records.read_as_group(here, group, "payments", third)]
    tools.run("mirror", "failover", file, "--group", group, "--from", source)
    if target == "raudal":
        check_checkpoints(tools, there, source, group)
    parts.append(records.read_as_group(there, group, f"{source}.payments", third))
    tools.run("mirror", "failover", file, "--group", group, "--from", target)
    parts.append(records.read_as_group(here, group, "payments", 10**9))
    has_duplicates = sum(map(len, records.read(there, f"{source}.payments"))) > sum(map(len, originals))
    if has_duplicates:
        check(set(itertools.chain(*parts)) == set(itertools.chain(*originals)), f"{group} has skipped records")
        say(f"{group}: no record skipped")
    else:
        say(records.check_read_once(f"{group} in {source}, {target} and {source}", parts, originals))


def check_checkpoints(tools: Tools, bootstrap: str, source: str, group: str) -> None:
    """MirrorMaker's own library finds in kcli's checkpoints what the failover has committed."""
    with contextlib.closing(Consumer(records.settings(bootstrap, group_id=group))) as consumer:
        committed = consumer.committed([TopicPartition(f"{source}.payments", p) for p in range(records.PARTITIONS)], 30)
    expected = ["hops 1", *(f"{it.topic}-{it.partition} {it.offset}" for it in committed if it.offset >= 0)]
    command = tools.java(HERE / "Translate.java", bootstrap, source, group)
    wait_for(f"checkpoints {expected}", lambda: subprocess.check_output(command, text=True, stderr=subprocess.DEVNULL).splitlines() == expected, 90)
    say(f"RemoteClusterUtils reads kcli's heartbeats and checkpoints: {', '.join(expected)}")
