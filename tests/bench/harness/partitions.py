"""Three brokers with very many partitions that all hold records: idle, stopped, killed, and deleting."""

import os
import time

from . import lives
from .session import session

TOPICS = 10
# Longer than the minute between two checkpoints.
IDLE_S = 62
# Each look at a wide topic costs the broker that is being timed.
PATIENT = {"timeout": 900, "patience": 800, "pause": 0.25}


def run(tools, target, say, count):
    width = count // TOPICS
    topics = [f"wide-{number}" for number in range(TOPICS)]
    with session(tools, target, properties="auto.leader.rebalance.enable=false\n") as one:
        cluster = one.cluster

        def back_in_sync(node):
            began = time.monotonic()
            cluster.start_node(node)
            cluster.await_port(node)
            for topic in topics:
                one.load("ready", topic=topic, partitions=width, **PATIENT)
            return time.monotonic() - began

        def failover_ms(node, before=lambda: None):
            topic = f"led-by-{node.number}"
            ids = [node.number] + [other.number for other in cluster.nodes if other is not node]
            one.load("create", topic=topic, partitions=1, on=",".join(map(str, ids)))

            def kill():
                before()
                cluster.kill(node)

            return max(one.load("gap", on_start=kill, topic=topic, warmup=1, secs=8)["gap_ms"])

        for number, topic in enumerate(topics):
            one.load("create", topic=topic, partitions=width, **PATIENT)
            one.load("each", topic=topic, timeout=900)
            say(f"{(number + 1) * width:,} partitions hold a record")
        os.sync()
        time.sleep(5)
        say(f"idle: {lives.idle_cpu_pct(one, IDLE_S) / 3:.1f} % of a core for each node, {max(cluster.rss_mb()):.0f} MB")

        controller = one.load("who", topic=topics[0])["controller"]
        first, second = (node for node in cluster.nodes if node.number != controller)
        began = time.monotonic()
        first.process.terminate()
        first.process.wait()
        is_clean = (first.folder / "data" / ".kafka_cleanshutdown").exists()
        say(f"stop: {time.monotonic() - began:.1f} s, {'clean' if is_clean else 'NOT clean'}")
        say(f"back in sync after it: {back_in_sync(first):.1f} s")

        say(f"failover after kill -9: {failover_ms(second):.0f} ms")
        say(f"back in sync after it: {back_in_sync(second):.1f} s")

        deleted = topics.pop()
        gap_ms = failover_ms(first, lambda: one.load("delete", topic=deleted))
        say(f"failover right after {width:,} partitions were deleted: {gap_ms:.0f} ms")
        lines = max(len((node.folder / "server.log").read_text().splitlines()) for node in cluster.nodes)
        say(f"longest log of a node: {lines:,} lines")
        cluster.kill_all()
