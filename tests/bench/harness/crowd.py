"""What a healthy producer and consumer get from a broker that a crowd of others burdens."""

import concurrent.futures
import contextlib
import dataclasses
import os
import pathlib
import signal
import threading

from . import proc
from .session import session

NO_CROWD = {"producers": 0, "paused": 0, "readers": 0}
ALL_THREE = {"producers": 20, "paused": 100, "readers": 400}
# The healthy client uses an otherwise idle cluster on the same machine, so it shares only the processors and the disk with
# the crowd. This is what the machine itself adds to its latency.
CONTROL = "all three, on another cluster"
CROWDS = {
    "alone": {},
    "20 producers wait for a frozen follower": {"producers": 20},
    "100 readers have paused": {"paused": 100},
    "400 consumers read from the disk": {"readers": 400},
    "all three": ALL_THREE,
    CONTROL: ALL_THREE,
    "alone again": {},
}
# 1 GB in batches of 64 KiB.
COLD_PARTITIONS, COLD_BATCHES, RECORDS_PER_BATCH = 50, 300, 60
# A follower that runs this often stays in the ISR, and takes little.
FROZEN_S, THAWED_S = 0.8, 0.03
FORGET_EVERY_S = 0.5
SETTLE_S = 3
# The crowd stands for clients on other machines, so it gets only the processor time that is left. That takes a session of
# its own, where Linux has groups for them: 400 threads of the lowest priority still weigh more than one of the broker.
ELSEWHERE = ["setsid", "sh", "-c", 'echo 19 2>/dev/null >/proc/self/autogroup; exec chrt --idle 0 "$@"', "sh"]


def run(tools, target, say):
    with session(tools, target) as one, session(tools, dataclasses.replace(target, name="control")) as control:
        one.load("create", topic="first", partitions=1)
        controller = one.load("who", topic="first")["controller"]
        follower, leader, frozen = sorted(one.cluster.nodes, key=lambda node: node.number != controller)
        pair = {"replicas": 2, "configs": "min.insync.replicas=1"}
        one.load("create", topic="healthy", partitions=1, on=f"{leader.number},{follower.number}", **pair)
        control.load("create", topic="healthy", partitions=1, **pair)
        one.load("create", topic="busy", partitions=20, on=f"{leader.number},{frozen.number}", **pair)
        one.load("create", topic="cold", partitions=COLD_PARTITIONS, on=leader.number, replicas=1)
        one.load("produce", topic="cold", secs=600, warmup=0, requests=COLD_PARTITIONS * COLD_BATCHES)
        os.sync()
        # Like the crowd, it stands for another machine.
        for thread in os.listdir(f"/proc/{frozen.process.pid}/task"):
            with contextlib.suppress(ProcessLookupError):
                os.sched_setscheduler(int(thread), os.SCHED_IDLE, os.sched_param(0))
        files = list(leader.folder.glob("data/cold-*/*.log"))
        say(f"{'':42}{'ack p50':>10}{'ack p99':>10}{'e2e p99':>10}{'ack p99/alone':>15}{'e2e p99/alone':>15}{'memory':>10}   the crowd")
        alone = None
        for name, crowd in CROWDS.items():
            with contextlib.ExitStack() as stack:
                if crowd.get("producers"):
                    stack.enter_context(repeated(lambda wait: freeze(frozen, wait)))
                if crowd:
                    stack.enter_context(repeated(lambda wait: forget(files, wait)))
                healthy, others = beside(one, leader, {**NO_CROWD, **crowd}, control if name == CONTROL else one)
            times = "".join(f"{healthy[it]:7.1f} ms" for it in ("ack_p50_ms", "ack_p99_ms", "e2e_p99_ms"))
            alone = alone or healthy
            ratios = "".join(f"{healthy[p99] / alone[p99]:15.1f}" for p99 in ("ack_p99_ms", "e2e_p99_ms"))
            say(f"{name:42}{times}{ratios}{healthy['leader_mb']:7.0f} MB"
                f"   writes {others['written_mb_s']:.0f} MB/s, reads {others['read_mb_s']:.0f} MB/s")


def beside(one, leader, crowd, healthy_session):
    """The figures of the healthy clients, and those of the crowd."""
    seconds, address = one.tools.seconds, leader.address

    def burden():
        return one.load("crowd", bootstrap=address, busy="busy", cold="cold", records=COLD_BATCHES * RECORDS_PER_BATCH,
                        warmup=SETTLE_S, secs=seconds + 1, through=ELSEWHERE, **crowd)

    most = [0]

    def look(wait):
        most[0] = max(most[0], proc.rss_bytes(leader.process.pid))
        wait(0.1)

    with concurrent.futures.ThreadPoolExecutor() as pool, repeated(look):
        others = pool.submit(burden)
        healthy = healthy_session.load("latency", topic="healthy", rate=500, warmup=SETTLE_S, secs=seconds)
        return {**healthy, "leader_mb": most[0] / 1e6}, others.result()


@contextlib.contextmanager
def repeated(step):
    """Calls `step` again and again on a thread, with a function that waits."""
    over = threading.Event()

    def repeat():
        while not over.is_set():
            step(over.wait)

    thread = threading.Thread(target=repeat, daemon=True)
    thread.start()
    try:
        yield
    finally:
        over.set()
        thread.join()


def freeze(node, wait):
    node.process.send_signal(signal.SIGSTOP)
    wait(FROZEN_S)
    node.process.send_signal(signal.SIGCONT)
    wait(THAWED_S)


def forget(files, wait):
    drop_from_page_cache(files)
    wait(FORGET_EVERY_S)


def drop_from_page_cache(files: list[pathlib.Path]) -> None:
    for path in files:
        with open(path, "rb") as file:
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
