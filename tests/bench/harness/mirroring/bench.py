"""What each program's own process spends on copying the same records, at the same time, between two lone brokers of Raudal."""

import contextlib
import itertools
import json
import random
import statistics

from confluent_kafka import Producer
from suitekit.launcher import Process

from .. import cluster, proc
from . import records
from .programs import Tools, running, say, wait_for

FILE = """\
clusters = {alias}, B
{alias}.bootstrap.servers = {source}
B.bootstrap.servers = {target}
{alias}->B.enabled = true
B.producer.compression.type = {codec}
"""
# MirrorMaker 2 is cheaper with larger batches than its default.
TUNED = "B.producer.batch.size = 262144\nB.producer.linger.ms = 20\n"
# This copy keeps the topic's name.
SAME_OFFSETS = "preserve.offsets = true\ntopics = events\n"
OWN_TOPICS = ["", "checkpoints.topic.", "heartbeats.topic.", "offset-syncs.topic.", "offset.storage.", "status.storage.", "config.storage."]
PARTITIONS = 6
RECORD_COUNT = 200_000
# The first rounds warm the JVM, and do not count.
WARM_ROUNDS, ROUNDS = 3, 3
# Bytes of a record, bytes of a batch, codec.
SHAPES = [(1000, 16_384, "none"), (1000, 262_144, "lz4"), (100, 1000, "none")]


def run(tools: Tools) -> None:
    say(json.dumps(proc.describe()))
    for shape, tuning in itertools.product(SHAPES, ("", TUNED)):
        with contextlib.ExitStack() as stack:
            source, target = (stack.enter_context(lone(tools, name)).bootstrap for name in ("source", "target"))
            records.create(source, "events", partitions=PARTITIONS)
            programs = {}
            for alias, make in (("ours", tools.ours), ("same", tools.ours), ("theirs", tools.theirs)):
                file = tools.work / f"{alias}.properties"
                factors = "".join(f"{topic}replication.factor = 1\n" for topic in OWN_TOPICS)
                flow = FILE.format(alias=alias, source=source, target=target, codec=shape[2])
                file.write_text(flow + factors + tuning + (SAME_OFFSETS if alias == "same" else ""))
                program = make(file, "B")
                program.log = tools.work / f"{alias}.log"
                programs[alias] = stack.enter_context(running(program))
            rounds = [one_round(shape, programs, source, target) for _ in range(WARM_ROUNDS + ROUNDS)]
            report(shape, "tuned" if tuning else "default", rounds[WARM_ROUNDS:], programs)


def lone(tools: Tools, name: str) -> contextlib.AbstractContextManager[cluster.Cluster]:
    (tools.work / name).mkdir(exist_ok=True)
    return cluster.running(tools.raudal, tools.work / name, count=1, properties="group.initial.rebalance.delay.ms=0\n")


def one_round(shape: tuple[int, int, str], programs: dict[str, Process], source: str, target: str) -> list[float]:
    """Writes records while all programs copy them. Returns the MB for each second of CPU of each."""
    record_bytes, batch_bytes, codec = shape
    before = [proc.exact_cpu_seconds(it.process.pid) for it in programs.values()]
    producer = Producer(records.settings(source, batch_size=batch_bytes, linger_ms=20, compression_type=codec))
    # Half of each value is random.
    values = [random.randbytes(record_bytes // 2).ljust(record_bytes) for _ in range(5000)]
    for number in range(RECORD_COUNT):
        if number % 10_000 == 0:
            producer.poll(0)
            wait_for("room in the producer", lambda: producer.flush(0) < 50_000)
        producer.produce("events", values[number % len(values)], partition=number // 1000 % PARTITIONS)
    producer.flush()
    count = sum(records.ends(source, "events", PARTITIONS))
    for alias in programs:
        copy = "events" if alias == "same" else f"{alias}.events"
        wait_for(f"the copy of {alias}", lambda: sum(records.ends(target, copy, PARTITIONS)) >= count)
    after = [proc.exact_cpu_seconds(it.process.pid) for it in programs.values()]
    return [RECORD_COUNT * record_bytes / 1e6 / (end - start) for start, end in zip(before, after)]


def report(shape: tuple[int, int, str], tuning: str, rounds: list[list[float]], programs: dict[str, Process]) -> None:
    say(f"records of {shape[0]} B in batches of {shape[1]:,} B, {shape[2]}, {tuning} producer:")
    names = ["kcli", "kcli with preserve.offsets", "MirrorMaker 2"]
    for name, program, rates in zip(names, programs.values(), zip(*rounds)):
        ratios = sorted(rate / theirs for rate, (*_, theirs) in zip(rates, rounds))
        say(
            f"  {name}: {statistics.median(rates):,.0f} MB a CPU second, "
            f"ratio {statistics.median(ratios):.1f} ({ratios[0]:.1f} to {ratios[-1]:.1f}), "
            f"{proc.rss_bytes(program.process.pid, 'VmHWM:') / 1e6:.0f} MB of memory"
        )
