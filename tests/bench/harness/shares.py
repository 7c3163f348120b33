"""Workloads of share groups. Each fills a topic, and then a new group accepts its records."""

import contextlib
import statistics
import time

# One for each broker to lead.
PARTITIONS = 3
# Records of 100 bytes, in batches of 16 KiB: about 150 a batch, and three million in all.
RECORD_BYTES, BATCH_BYTES, BATCHES = 100, 16_384, 20_000
CROWD = 200

FULL_FETCHES = {"members": 6, "max_records": 500}
SINGLE_FETCHES = {"members": 6, "max_records": 1, "mode": "record_limit"}
# The members mostly sleep, so that the latency is not that of a queue.
TIMED_COMMITS = {"members": 6, "max_records": 10, "mode": "record_limit", "commit": 1, "work_ms": 1}


@contextlib.contextmanager
def filled(session, partitions=PARTITIONS, batches=BATCHES):
    """The arguments of a load that may consume a full topic: its name and its number of records."""
    with session.topic(partitions) as topic:
        # There is one connection for each leader.
        row = session.load("produce", topic=topic, secs=120, warmup=0, size=RECORD_BYTES, batch=BATCH_BYTES,
                           requests=batches // min(partitions, len(session.cluster.nodes)))
        yield {"topic": topic, "records": row["records"]}


def warm(session, backlog, load):
    """Runs the load on new groups until the target has compiled what it needs."""
    deadline = time.monotonic() + 2 * session.warm_share_s
    while (left := deadline - time.monotonic()) > 0:
        session.load("share", secs=left, warmup=0, **backlog, **load)


def steady(load, warmup):
    """Ends after the window, or when the topic has been consumed."""
    def run(session):
        with filled(session) as backlog:
            warm(session, backlog, load)
            row = session.load("share", profiled=True, secs=session.tools.seconds, warmup=warmup, **backlog, **load)
        if not row["records"]:
            raise RuntimeError("the share group received no records")
        # Microseconds for a record are seconds for a million.
        return row | {"cpu_s_per_million": row["cpu_us_per_record"], "records_a_fetch": row["records"] / row["fetches"]}

    return run


def crowd(session):
    """Slow members with the default `max.poll.records`: four full fetches would take all locks of the partition."""
    with filled(session, partitions=1) as backlog:
        row = session.load("share", profiled=True, secs=session.tools.seconds, warmup=0, members=CROWD,
                           max_records=500, work_ms=2, **backlog)
    counts = row.pop("by_member")
    return row | {
        "members_served": sum(count > 0 for count in counts),
        "member_records_min": min(counts),
        "member_records_median": statistics.median(counts),
        "member_records_max": max(counts),
        "busiest_over_mean": max(counts) / statistics.mean(counts),
    }
