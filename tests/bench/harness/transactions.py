"""Workloads of transactions: small ones, large ones beside idempotent produce, and open ones in an idle cluster."""

import math
import statistics
import time

from . import proc
from .session import session as new_session

# One for each broker to lead.
SMALL_PARTITIONS = 3
# Producers mostly wait, and a JVM compiles what was called often.
WARMING_PRODUCERS = 32
# Each on a topic of its own, so that the disk holds no more than in other workloads.
LARGE_WINDOWS = 3
OPEN_COUNT = 10_000
# Until what the last requests have caused is over: syncs, checkpoints, compilations.
SETTLE_S = 10


def warm(session, protocol):
    """Once in a cluster's life for each protocol."""
    if protocol in session.warm_protocols:
        return
    with session.topic(SMALL_PARTITIONS) as topic:
        session.load("transactions", topic=topic, protocol=protocol, producers=WARMING_PRODUCERS, warmup=0,
                     secs=4 * session.warm_share_s)
    session.warm_protocols.add(protocol)


def small(protocol=2, rate=0):
    def run(session):
        warm(session, protocol)
        row = session.measure("transactions", SMALL_PARTITIONS, protocol=protocol, rate=rate)
        if row["leaders"] != SMALL_PARTITIONS:
            raise RuntimeError(f"{row['leaders']} brokers led the partitions, not {SMALL_PARTITIONS}")
        return row

    return run


def large(session):
    """The generator reads the brokers' CPU time itself, at the very moments between two turns."""
    warm(session, 2)
    pids = ",".join(map(str, session.cluster.pids()))
    pairs = []
    for _ in range(LARGE_WINDOWS):
        session.tools.memory.hold()
        pairs += session.measure("alternate", pids=pids)["pairs"]
    ratios = [pair["transactional"] / pair["idempotent"] for pair in pairs]
    return {
        "over_idempotent": statistics.geometric_mean(ratios),
        "over_idempotent_error": statistics.stdev(ratios) / math.sqrt(len(ratios)),
        "cpu_s_per_gb": statistics.mean(pair["transactional"] for pair in pairs),
        "pairs": pairs,
    }


def idle(tools, target):
    """The same cluster twice. It has had transactions before the first time, so its coordinators are loaded."""
    with new_session(tools, target) as one:
        one.load("create", topic="open", partitions=SMALL_PARTITIONS)
        one.load("transactions", topic="open", producers=WARMING_PRODUCERS, warmup=0, secs=2)
        cpu_before, wakeups_before, rss_before = at_rest(one)
        row = one.load("open", topic="open", count=OPEN_COUNT, timeout=600)
        cpu, wakeups, rss = at_rest(one)
        ongoing = one.load("ongoing")["ongoing"]
        if ongoing != OPEN_COUNT:
            raise RuntimeError(f"{ongoing} transactions are open, not {OPEN_COUNT}")
        return row | {
            "idle_cpu_before_pct": cpu_before, "idle_cpu_pct": cpu,
            "wakeups_before_s": wakeups_before, "wakeups_s": wakeups,
            "rss_sum_before_mb": rss_before, "rss_sum_mb": rss,
            "kb_per_transaction": (rss - rss_before) * 1e3 / OPEN_COUNT,
        }


def at_rest(one):
    """Of all brokers together: percent of a core, wakeups a second, and MB."""
    time.sleep(SETTLE_S)
    pids = one.cluster.pids()

    def used():
        threads = {thread: count for pid in pids for thread, count in proc.wakeups(pid).items()}
        return time.monotonic(), sum(map(proc.exact_cpu_seconds, pids)), threads

    began, cpu_before, threads_before = used()
    time.sleep(one.tools.seconds)
    ended, cpu, threads = used()
    wakeups = sum(count - threads_before.get(thread, 0) for thread, count in threads.items())
    return 100 * (cpu - cpu_before) / (ended - began), wakeups / (ended - began), sum(one.cluster.rss_mb())
