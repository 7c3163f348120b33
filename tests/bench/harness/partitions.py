"""Three brokers with very many partitions that all hold records: killed, idle, stopped, deleting, and full."""

import os
import time

from . import lives
from .session import session

TOPICS = 10
# Longer than the minute between two checkpoints.
IDLE_S = 62
# A minute until the broker looks for logs at rest, and the time to list their folders.
REST_S = 90
FULL_DISK_MB = 32
# Each look at a wide topic costs the broker that is being timed.
PATIENT = {"timeout": 900, "patience": 800, "pause": 0.25}


def run(tools, target, say, count):
    width = count // TOPICS
    topics = [f"wide-{number}" for number in range(TOPICS)]
    # The quorum's files are not on the disk that is replaced in the end.
    with session(tools, target, properties="auto.leader.rebalance.enable=false\nmetadata.log.dir=quorum\n") as one:
        cluster = one.cluster

        def back_in_sync(node):
            began = time.monotonic()
            node.start()
            node.await_open_port()
            for topic in topics:
                one.load("ready", topic=topic, partitions=width, **PATIENT)
            return time.monotonic() - began

        def failover_ms(node, before=lambda: None):
            topic = f"led-by-{node.number}"
            ids = [node.number] + [other.number for other in cluster.nodes if other is not node]
            one.load("create", topic=topic, partitions=1, on=",".join(map(str, ids)))

            def kill():
                before()
                node.kill()

            return max(one.load("gap", on_start=kill, topic=topic, warmup=1, secs=8)["gap_ms"])

        for number, topic in enumerate(topics):
            one.load("create", topic=topic, partitions=width, **PATIENT)
            one.load("each", topic=topic, timeout=900)
            say(f"{(number + 1) * width:,} partitions hold a record")
        controller = one.load("who", topic=topics[0])["controller"]
        first, second = (node for node in cluster.nodes if node.number != controller)
        second.kill()
        say(f"killed right after that, back in sync: {back_in_sync(second):.1f} s")
        time.sleep(REST_S)
        say(f"idle: {lives.idle_cpu_pct(one, IDLE_S) / 3:.1f} % of a core for each node, {max(cluster.rss_mb()):.0f} MB")

        began = time.monotonic()
        first.stop(seconds=None)
        is_clean = (first.folder / "data" / ".kafka_cleanshutdown").exists()
        say(f"stop: {time.monotonic() - began:.1f} s, {'clean' if is_clean else 'NOT clean'}")
        say(f"back in sync after it: {back_in_sync(first):.1f} s")

        say(f"failover after kill -9: {failover_ms(second):.0f} ms")
        say(f"back in sync after it: {back_in_sync(second):.1f} s")

        deleted = topics.pop()
        gap_ms = failover_ms(first, lambda: one.load("delete", topic=deleted))
        say(f"failover right after {width:,} partitions were deleted: {gap_ms:.0f} ms")
        say(f"with a full disk: {lines_with_full_disk(cluster, first)} lines in a minute, in the logs of all nodes")
        fenced_count = sum(node.output().count('why="session timed out"') for node in cluster.nodes)
        say(f"brokers that were fenced for silence in all this: {fenced_count}")
        cluster.kill_all()
        say("removing the files")


def lines_with_full_disk(cluster, node):
    """Starts the node with an empty disk, of which it alone knows, and which is full after some thousand partitions."""
    mount = f'mount -t tmpfs -o size={FULL_DISK_MB}m tmpfs data && exec "$@"'
    node.start(["unshare", "--map-root-user", "--mount", "sh", "-c", mount, "sh"])
    node.until("the disk is full", lambda: "no room left on the disk" in node.output(), IDLE_S, pause_s=1)
    # It is fenced meanwhile, and leaves the ISRs that it had joined.
    time.sleep(15)
    before = sum(one.output().count("\n") for one in cluster.nodes)
    time.sleep(60)
    cluster.check_running()
    return sum(one.output().count("\n") for one in cluster.nodes) - before
